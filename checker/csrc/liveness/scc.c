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
    graph->frames.count = graph->successors.count = graph->stack.count = 0;
    graph->next_index = 0;
    graph->unvisited_end = graph->state_count;
}

/* Prunes the states that enable a starved instance, and marks the others unvisited so that they are decomposed
 * again. enabled_in_some holds the starved instances. */
static void prune_component(Graph *graph, const u32 *members, size_t count) {
    for (size_t i = 0; i < count; i++) {
        graph->marks[members[i]] = 0;
        for (EdgeRange range = read_edges(graph->workers, members[i]); range.next < range.end; range.next++)
            if (has_bit(graph->enabled_in_some, range.next->instance)) graph->marks[members[i]] = MARK_DONE;
    }
    graph->has_pruned = graph->needs_rescan = true;
}

typedef enum { UNFAIR, FAIR, STARVES_STRONGLY_FAIR } Fairness;

/* Classifies a component whose states are still open. No other open state is a successor of theirs. */
static Fairness classify_component(Graph *graph, const u32 *members, size_t count) {
    u32 words = graph->core->transition_words;
    memset(graph->taken, 0, words * sizeof(u64));
    memset(graph->enabled_in_some, 0, words * sizeof(u64));
    memset(graph->enabled_in_all, 0xff, words * sizeof(u64));
    for (size_t i = 0; i < count; i++) {
        for (EdgeRange range = read_edges(graph->workers, members[i]); range.next < range.end; range.next++) {
            u32 instance = range.next->instance;
            bool is_inside = graph->marks[range.next->target] & MARK_OPEN;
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
static void close_component(Graph *graph, const u32 *members, size_t count) {
    u32 root = members[count - 1];
    u16 marks = (graph->marks[root] & MARK_TARGETS) | MARK_DONE;
    graph->next_index -= (u32)count;
    if (graph->pass == PASS_FAIRNESS) {
        /* The graph has no self-loops, so a single state is fair only if a run may stop there. */
        Fairness fairness = count > 1                            ? classify_component(graph, members, count)
                            : graph->marks[root] & MARK_MAY_STOP ? FAIR
                                                                 : UNFAIR;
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

/* Accounts for an edge whose target has been visited. */
static inline void follow_edge(Graph *graph, u32 state, u32 target) {
    u16 *marks = graph->marks;
    marks[state] |= marks[target] & MARK_TARGETS;
    if (marks[target] & MARK_OPEN && graph->rindex[target] < graph->rindex[state]) {
        graph->rindex[state] = graph->rindex[target];
        marks[state] &= (u16)~MARK_ROOT;
    }
}

static inline bool is_visited(const Graph *graph, u32 state) { return graph->marks[state] & (MARK_OPEN | MARK_DONE); }

/* Opens a state. Follows its edges to visited states at once, and pushes its other successors. */
static bool enter_state(Graph *graph, u32 state) {
    DfsFrame *frame = push_item(graph, &graph->frames, sizeof *frame);
    if (!frame) return false;
    *frame = (DfsFrame){state, 0};
    graph->rindex[state] = graph->next_index++;
    EdgeRange range = read_edges(graph->workers, state);
    for (const OutEdge *edge = range.next; edge < range.end; edge++) __builtin_prefetch(&graph->marks[edge->target]);
    graph->marks[state] |= MARK_OPEN | MARK_ROOT | (has_fair_edge(graph, range) ? 0 : MARK_MAY_STOP);
    for (u32 *successor; range.next < range.end; range.next++) {
        u32 target = range.next->target;
        if (is_visited(graph, target)) {
            follow_edge(graph, state, target);
            continue;
        }
        if (!(successor = push_item(graph, &graph->successors, sizeof *successor))) return false;
        *successor = target, frame->successor_count++;
        __builtin_prefetch(graph->groups[target / GROUP_SIZE]);
    }
    return true;
}

/* Finishes a state whose edges have all been followed. If it is a root, pops and completes its component. */
static bool leave_state(Graph *graph, u32 state) {
    u32 *top = push_item(graph, &graph->stack, sizeof *top), *stack = (u32 *)(void *)graph->stack.items;
    if (!top) return false;
    *top = state;
    graph->frames.count--;
    if (!(graph->marks[state] & MARK_ROOT)) return true;
    u32 *first = top;
    while (first > stack && graph->rindex[first[-1]] >= graph->rindex[state]) first--;
    graph->stack.count = (size_t)(first - stack);
    close_component(graph, first, (size_t)(top - first) + 1);
    return true;
}

/* Enters the next unvisited successor of the state on top of the DFS stack, or else finishes that state. A successor
 * stays on its stack until it has been visited. Returns false if memory is exhausted. */
static bool advance_search(Graph *graph) {
    DfsFrame *frame = (DfsFrame *)(void *)graph->frames.items + graph->frames.count - 1;
    for (; frame->successor_count; frame->successor_count--, graph->successors.count--) {
        u32 target = ((u32 *)(void *)graph->successors.items)[graph->successors.count - 1];
        if (!is_visited(graph, target)) return enter_state(graph, target);
        follow_edge(graph, frame->state, target);
    }
    return leave_state(graph, frame->state);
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
