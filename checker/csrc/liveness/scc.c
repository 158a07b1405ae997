/* Decides liveness with Pearce's space-efficient variant of Tarjan's algorithm for strongly connected components.
 * The search is iterative and can be suspended.
 *
 * Components are completed in reverse topological order, so a component's reachability is known when it is
 * completed. The search starts from the last state and proceeds backwards. Most edges lead to the next level, which
 * is then already complete, so the search reads memory almost sequentially.
 *
 * A recovery is violated in a state that reaches no goal. One pass, a closure, decides that for MAX_TARGETS goals.
 * An eventuality is violated in a state that reaches a fair component of the graph without its goal states.
 *
 * A component is weakly fair if each fair instance is either taken inside it or disabled in one of its states.
 * Strong fairness follows Emerson and Lei: if a strongly fair instance is enabled in a component but never taken
 * inside it, the states that enable it are pruned and the rest is decomposed again. A run may still pass through
 * pruned states finitely often, so a final pass recomputes reachability with them included.
 */
#include "liveness/graph.h"

#define CLOCK_MASK 0xffff /* the deadline is checked every CLOCK_MASK + 1 steps */
#define REACHES_FAIR 1    /* the target bit of an eventuality */

static void start_pass(Graph *graph, int pass) {
    graph->pass = pass;
    graph->needs_rescan = false;
    graph->frames.count = graph->stack.count = 0;
    graph->next_index = 0;
    graph->unvisited_end = graph->state_count;
}

/* Allocates the per-state arrays on first use. Returns false if they do not fit in memory. */
static bool allocate_marks(Graph *graph) {
    size_t count = label_words(graph) * 64;
    if (graph->marks) return true;
    if (!graph_fits(graph, count * (sizeof(u16) + sizeof(u32)))) return false;
    graph->marks = graph_alloc(graph, count * sizeof(u16));
    graph->rindex = graph_alloc(graph, count * sizeof(u32));
    return true;
}

/* Starts a pass that extends each of the labels to the states that reach it. Returns false if memory is exhausted. */
bool graph_set_closure(Graph *graph, const u32 *labels, u32 count) {
    if (!allocate_marks(graph)) return false;
    graph->target_count = count;
    for (u32 t = 0; t < count; t++) graph->targets[t] = graph->labels[labels[t]];
    for (size_t w = 0; w < label_words(graph); w++) {
        u16 *marks = memset(graph->marks + w * 64, 0, 64 * sizeof(u16));
        u64 in_all = UINT64_MAX;
        for (u32 t = 0; t < count; t++) {
            in_all &= graph->targets[t][w];
            for (u64 bits = graph->targets[t][w]; bits; bits &= bits - 1) marks[__builtin_ctzll(bits)] |= (u16)(1 << t);
        }
        for (; in_all; in_all &= in_all - 1) marks[__builtin_ctzll(in_all)] |= MARK_DONE;
    }
    start_pass(graph, PASS_CLOSURE);
    return true;
}

/* Returns 64 states' bits of the label `target` after a pass. */
static u64 collect_target_bits(const Graph *graph, size_t word, u32 target) {
    u64 bits = 0;
    for (u32 i = 0; i < 64; i += 4) {
        u64 four;
        memcpy(&four, graph->marks + word * 64 + i, sizeof four);
        /* The multiplication gathers the lowest bits of the four marks in bits 48 to 51. */
        bits |= ((four >> target & 0x0001000100010001u) * 0x0001000200040008u >> 48 & 15) << i;
    }
    return bits;
}

static u64 get_goal_bits(const Graph *graph, size_t word) {
    return graph->goal[word] | (graph->exempt ? graph->exempt[word] : 0);
}

/* Starts a query; exempt states count as goals. For a recovery, both labels must be closures, and the query is decided
 * at once. With `stops_early`, the query decides only whether a violation exists. Returns false if memory is
 * exhausted. */
bool graph_set_query(Graph *graph, bool is_recovery, Label goal, Label exempt, Label trigger, bool stops_early) {
    if (!allocate_marks(graph)) return false;
    graph->is_recovery = is_recovery, graph->stops_early = stops_early, graph->has_pruned = false;
    graph->goal = goal, graph->exempt = exempt, graph->trigger = trigger;
    /* A goal state is complete and reaches nothing, which removes it from the graph. */
    for (size_t w = 0; !is_recovery && w < label_words(graph); w++) {
        u16 *marks = memset(graph->marks + w * 64, 0, 64 * sizeof(u16));
        for (u64 bits = get_goal_bits(graph, w); bits; bits &= bits - 1) marks[__builtin_ctzll(bits)] = MARK_DONE;
    }
    start_pass(graph, is_recovery ? PASS_COMPLETE : PASS_FAIRNESS);
    return true;
}

/* Starts the pass that finds the paths to fair components, through pruned states too. */
static void start_prefix_pass(Graph *graph) {
    for (u32 state = 0; state < graph->state_count; state++)
        if (!(graph->marks[state] & MARK_FAIR))
            graph->marks[state] = get_goal_bits(graph, state / 64) >> state % 64 & 1 ? MARK_DONE : 0;
    start_pass(graph, PASS_PREFIXES);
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
        if (graph->stops_early && marks & REACHES_FAIR && (!graph->trigger || has_bit(graph->trigger, root)))
            graph->pass = PASS_COMPLETE;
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
    *frame = (DfsFrame){state, 0};
    graph->rindex[state] = graph->next_index++;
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
    u32 state = frame->state, instance;
    u16 *marks = graph->marks;
    EdgeCursor cursor = open_edges(graph, state);
    const u8 *first = cursor.next;
    for (cursor.next += frame->offset; cursor.next < cursor.end;) {
        const u8 *edge = cursor.next;
        u32 target = read_edge(graph, &cursor, &instance);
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

/* Visits an unvisited state while no state is open. If all of its successors are complete, which is the common case,
 * the state is a component of its own and needs no stack. Returns false if memory is exhausted. */
static inline bool visit_root(Graph *graph, u32 state) {
    EdgeCursor cursor = open_edges(graph, state);
    u32 instance;
    u16 in_all = MARK_DONE, in_some = graph->marks[state];
    while (cursor.next < cursor.end) {
        u16 marks = graph->marks[read_edge(graph, &cursor, &instance)];
        in_all &= marks, in_some |= marks;
    }
    bool may_violate = graph->pass == PASS_FAIRNESS && (!cursor.has_fair_edge || in_some & REACHES_FAIR);
    if (!in_all || may_violate) return enter_state(graph, state);
    graph->marks[state] = (in_some & MARK_TARGETS) | MARK_DONE;
    return true;
}

/* Continues the current pass until it ends (STOP_NONE), the deadline passes or memory is exhausted. */
static int find_components(Graph *graph, double deadline) {
    for (u32 iteration = 1; graph->pass != PASS_COMPLETE; iteration++) {
        if ((iteration & CLOCK_MASK) == 0 && monotonic_seconds() > deadline) return STOP_TIME;
        if (graph->frames.count) {
            if (!advance_search(graph)) return STOP_MEMORY;
        } else if (graph->unvisited_end) {
            u32 state = --graph->unvisited_end;
            if (!(graph->marks[state] & MARK_DONE) && !visit_root(graph, state)) return STOP_MEMORY;
        } else if (graph->needs_rescan) {
            start_pass(graph, graph->pass);
        } else {
            break;
        }
    }
    return STOP_NONE;
}

/* Continues the closure or query until it is complete (STOP_NONE), the time slice ends or memory is exhausted. */
int graph_decide(Graph *graph, double seconds) {
    double deadline = monotonic_seconds() + seconds;
    int reason = find_components(graph, deadline);
    if (!reason && graph->pass == PASS_FAIRNESS && graph->has_pruned) {
        start_prefix_pass(graph);
        reason = find_components(graph, deadline);
    }
    if (reason) return reason;
    for (size_t w = 0; graph->pass == PASS_CLOSURE && w < label_words(graph); w++)
        for (u32 t = 0; t < graph->target_count; t++) graph->targets[t][w] = collect_target_bits(graph, w, t);
    graph->pass = PASS_COMPLETE;
    return STOP_NONE;
}

/* Returns the first state from `state` on that violates the decided query, or NO_ID. */
static u32 find_next_violation(const Graph *graph, u64 state) {
    for (size_t w = state / 64; w < label_words(graph); state = ++w * 64) {
        u64 bits = graph->is_recovery ? ~get_goal_bits(graph, w) : collect_target_bits(graph, w, 0);
        bits = (graph->trigger ? bits & graph->trigger[w] : bits) >> state % 64;
        if (!bits) continue;
        state += (u64)__builtin_ctzll(bits);
        return state < graph->state_count ? (u32)state : NO_ID;
    }
    return NO_ID;
}

/* Returns a state that violates the decided query, or NO_ID. Unless the query stops early, that state has the least
 * fingerprint on the lowest level. */
u32 graph_find_violation(Graph *graph) {
    u32 least = find_next_violation(graph, 0), level = 0;
    if (least == NO_ID || graph->stops_early) return least;
    while (graph->level_starts[level + 1] <= least) level++;
    Hash best = {UINT64_MAX, UINT64_MAX};
    for (u32 state = least; state < graph->level_starts[level + 1]; state = find_next_violation(graph, state + 1)) {
        Hash hash = fingerprint_of(graph->core, graph_read_state(graph, state), NULL);
        if (hash_less(hash, best)) least = state, best = hash;
    }
    return least;
}
