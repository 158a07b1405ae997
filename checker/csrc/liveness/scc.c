/* Completes a pass with Pearce's space-efficient variant of Tarjan's algorithm for strongly connected components.
 * The search is iterative, runs on one thread and can be suspended.
 *
 * Components are completed in reverse topological order, so a component's reachability is known when it is
 * completed.
 *
 * A component is weakly fair if each fair instance is either taken inside it or disabled in one of its states.
 * Strong fairness follows Emerson and Lei: if a strongly fair instance is enabled in a component but never taken
 * inside it, the states that enable it are pruned and the rest is decomposed again.
 */
#include "liveness/graph.h"

#define CLOCK_MASK 0xffff /* the deadline is checked every CLOCK_MASK + 1 steps */

void start_component_search(Graph *graph) {
    graph->needs_rescan = false;
    graph->frames.count = graph->stack.count = 0;
    graph->next_index = 0;
    graph->unvisited_end = graph->state_count;
}

/* Prunes the states that enable a starved instance, and marks the others unvisited so that they are decomposed
 * again. enabled_in_some holds the starved instances. */
static void prune_component(Graph *graph, const u32 *members, size_t count) {
    for (size_t i = 0; i < count; i++) {
        graph->marks[members[i]] = 0;
        u32 instance;
        for (EdgeCursor cursor = open_edges(graph, members[i]); cursor.next < cursor.end;) {
            read_edge(graph, &cursor, &instance);
            if (has_bit(graph->enabled_in_some, instance)) graph->marks[members[i]] = MARK_DONE;
        }
    }
    graph->has_pruned = graph->needs_rescan = true;
}

typedef enum { UNFAIR, FAIR, STARVES_STRONGLY_FAIR } Fairness;

/* Classifies a component whose states are still open. No other open state is a successor of theirs. */
static Fairness classify_component(Graph *graph, const u32 *members, size_t count) {
    u32 words = graph->core->transition_words, instance;
    memset(graph->taken, 0, words * sizeof(u64));
    memset(graph->enabled_in_some, 0, words * sizeof(u64));
    memset(graph->enabled_in_all, 0xff, words * sizeof(u64));
    for (size_t i = 0; i < count; i++) {
        for (EdgeCursor cursor = open_edges(graph, members[i]); cursor.next < cursor.end;) {
            bool is_inside = graph->marks[read_edge(graph, &cursor, &instance)] & MARK_OPEN;
            graph->enabled[instance / 64] |= (u64)1 << instance % 64;
            graph->taken[instance / 64] |= (u64)is_inside << instance % 64;
        }
        for (u32 w = 0; w < words; w++) {
            graph->enabled_in_some[w] |= graph->enabled[w];
            graph->enabled_in_all[w] &= graph->enabled[w];
            graph->enabled[w] = 0;
        }
    }
    Fairness fairness = FAIR;
    for (u32 w = 0; w < words; w++) {
        if (graph->fair[w] & graph->enabled_in_all[w] & ~graph->taken[w]) return UNFAIR;
        if (graph->enabled_in_some[w] &= graph->strongly_fair[w] & ~graph->taken[w]) fairness = STARVES_STRONGLY_FAIR;
    }
    return fairness;
}

/* Completes a component. Its last member is the root, whose marks hold the targets of all members. */
static void close_component(Graph *graph, const u32 *members, size_t count, bool has_fair_edge) {
    u32 root = members[count - 1];
    u16 marks = (graph->marks[root] & MARK_TARGETS) | MARK_DONE;
    graph->next_index -= (u32)count;
    if (graph->pass == PASS_FAIRNESS) {
        /* The graph has no self-loops, so a single state is fair only if a run may stop there. */
        Fairness fairness = count > 1 ? classify_component(graph, members, count) : has_fair_edge ? UNFAIR : FAIR;
        if (fairness == STARVES_STRONGLY_FAIR) {
            prune_component(graph, members, count);
            return;
        }
        if (fairness == FAIR) marks |= MARK_FAIR | REACHES_FAIR;
    }
    for (size_t i = 0; i < count; i++) graph->marks[members[i]] = marks;
    for (size_t i = 0; marks & MARK_FAIR && i < count; i++) graph->rindex[members[i]] = root;
}

/* Appends an item to one of the search's stacks. Returns NULL if the stack would outgrow the memory limit. */
static inline void *push_item(Graph *graph, Buffer *buffer, size_t item_bytes) {
    if ((buffer->count + 1) * item_bytes <= buffer->capacity) return buffer->items + item_bytes * buffer->count++;
    return graph_fits(graph, buffer->capacity) ? buffer_push(graph->core, buffer, item_bytes) : NULL;
}

static bool enter_state(Graph *graph, u32 state) {
    DfsFrame *frame = push_item(graph, &graph->frames, sizeof *frame);
    if (!frame) return false;
    const u8 *group = graph->groups[state / GROUP_SIZE];
    for (size_t line = 0; line < 4; line++) __builtin_prefetch(group + 64 * line); /* a group of typical size */
    graph->rindex[state] = graph->next_index++;
    *frame = (DfsFrame){state, (u32)(find_header(group, state) - group), 0};
    graph->marks[state] |= MARK_OPEN | MARK_ROOT;
    return true;
}

/* Finishes a state whose edges have all been followed. If it is a root, pops and completes its component. */
static bool leave_state(Graph *graph, u32 state, bool has_fair_edge) {
    u32 *top = push_item(graph, &graph->stack, sizeof *top), *stack = (u32 *)(void *)graph->stack.items;
    if (!top) return false;
    *top = state;
    graph->frames.count--;
    if (!(graph->marks[state] & MARK_ROOT)) return true;
    u32 *first = top;
    while (first > stack && graph->rindex[first[-1]] >= graph->rindex[state]) first--;
    graph->stack.count = (size_t)(first - stack);
    close_component(graph, first, (size_t)(top - first) + 1, has_fair_edge);
    return true;
}

/* Follows the edges of the state on top of the DFS stack until one leads to an unvisited state, and enters that state;
 * otherwise finishes the top state. Returns false if memory is exhausted. */
static bool advance_search(Graph *graph) {
    DfsFrame *frame = (DfsFrame *)(void *)graph->frames.items + graph->frames.count - 1;
    u32 state = frame->state;
    u16 *marks = graph->marks;
    const u8 *group = graph->groups[state / GROUP_SIZE];
    EdgeCursor cursor = open_edges_at(graph, group, group + frame->header);
    const u8 *first = cursor.next;
    for (EdgeCursor ahead = cursor; !frame->offset && ahead.next < ahead.end;) {
        u32 target = read_target(graph, &ahead);
        __builtin_prefetch(&marks[target]);
        __builtin_prefetch(&graph->groups[target / GROUP_SIZE]);
    }
    for (cursor.next += frame->offset; cursor.next < cursor.end;) {
        const u8 *edge = cursor.next;
        u32 target = read_target(graph, &cursor);
        if (!(marks[target] & (MARK_OPEN | MARK_DONE))) {
            frame->offset = (u32)(edge - first); /* the edge is examined again after the target is finished */
            return enter_state(graph, target);
        }
        marks[state] |= marks[target] & MARK_TARGETS;
        if (marks[target] & MARK_OPEN && graph->rindex[target] < graph->rindex[state]) {
            graph->rindex[state] = graph->rindex[target];
            marks[state] &= (u16)~MARK_ROOT;
        }
    }
    return leave_state(graph, state, cursor.has_fair_edge);
}

/* Continues the current pass until it ends (STOP_NONE), the deadline passes or memory is exhausted. */
int find_components(Graph *graph, double deadline) {
    for (u32 iteration = 1;; iteration++) {
        if ((iteration & CLOCK_MASK) == 0 && monotonic_seconds() > deadline) return STOP_TIME;
        if (graph->frames.count) {
            if (!advance_search(graph)) return STOP_MEMORY;
        } else if (graph->unvisited_end) {
            u32 state = --graph->unvisited_end;
            if (!(graph->marks[state] & MARK_DONE) && !enter_state(graph, state)) return STOP_MEMORY;
        } else if (graph->needs_rescan) {
            start_component_search(graph);
        } else {
            return STOP_NONE;
        }
    }
}
