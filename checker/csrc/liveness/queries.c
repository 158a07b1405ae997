/* Decides recoveries and eventualities. Both reduce to passes that compute which states reach a target.
 *
 * A recovery is violated in a state that reaches no goal. One pass, a closure, decides that for MAX_TARGETS goals.
 *
 * An eventuality is violated in a state that reaches a fair component of the graph without its goal states. The
 * fairness pass finds those components. If it leaves out states, for strong fairness or because they are at a bound, a
 * run may still pass through them finitely often, so the prefix pass recomputes reachability with them included.
 * A run may take finitely many faults too, so for `leads_to` the prefix pass also follows the fault edges.
 */
#include "liveness/graph.h"

/* Shows or hides the fault edges. The groups that the workers have decoded become stale. */
static void set_follows_faults(Graph *graph, bool follows_faults) {
    if (graph->follows_faults == follows_faults) return;
    graph->follows_faults = follows_faults;
    for (u32 w = 0; w < graph->core->worker_count; w++)
        for (u32 i = 0; i < CACHED_GROUPS; i++) graph->workers[w].decoded[i].count = 0;
}

static void start_pass(Graph *graph, int pass) {
    graph->pass = pass;
    set_follows_faults(graph, pass == PASS_PREFIXES && graph->outlasts_faults);
    start_sweeps(graph);
    start_component_search(graph);
}

/* Adds `mark` to those of 64 marks, four to a word, whose bit is set. */
static inline void spread_bits(u64 marks[16], u64 bits, u32 mark) {
    for (u32 i = 0; i < 16; i++) marks[i] |= ((bits >> 4 * i & 15) * 0x0000200040008001u & 0x0001000100010001u) * mark;
}

/* The inverse of spread_bits: returns which of 64 states reach a target. */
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

/* Allocates the per-state arrays on first use. Returns false if they do not fit in memory. */
static bool allocate_marks(Graph *graph) {
    size_t count = label_words(graph) * 64;
    if (graph->marks) return true;
    if (!graph_fits(graph, count * (sizeof(u16) + sizeof(u32)))) return false;
    graph->marks = graph_alloc(graph, count * sizeof(u16));
    graph->rindex = graph_alloc(graph, count * sizeof(u32));
    return true;
}

/* Starts a pass that extends each of the labels to the states that reach it or, with `exempt_bounds`, reach a bound.
 * Returns false if memory is exhausted. */
bool graph_set_closure(Graph *graph, const u32 *labels, u32 count, bool exempt_bounds) {
    if (!allocate_marks(graph)) return false;
    graph->target_count = count;
    for (u32 t = 0; t < count; t++) graph->targets[t] = graph->labels[labels[t]];
    for (size_t w = 0; w < label_words(graph); w++) {
        u64 marks[16] = {0};
        for (u32 t = 0; t < count; t++)
            spread_bits(marks, graph->targets[t][w] | (exempt_bounds ? graph->at_bound[w] : 0), 1u << t);
        memcpy(graph->marks + w * 64, marks, sizeof marks);
    }
    start_pass(graph, PASS_CLOSURE);
    return true;
}

/* Starts a query. For a recovery, the goal must be a closure, and the query is decided at once. With `exempt_bounds`,
 * the fair components of an eventuality exclude the states at a bound. Returns false if memory is exhausted. */
bool graph_set_query(Graph *graph, bool is_recovery, Label goal, Label trigger, Label spare, bool exempt_bounds,
                     bool outlasts_faults) {
    if (!allocate_marks(graph)) return false;
    graph->is_recovery = is_recovery, graph->has_pruned = exempt_bounds, graph->outlasts_faults = outlasts_faults;
    graph->goal = goal, graph->trigger = trigger, graph->spare = spare;
    /* A goal state is complete and reaches nothing, which removes it from the graph. */
    for (size_t w = 0; !is_recovery && w < label_words(graph); w++) {
        u64 marks[16] = {0};
        spread_bits(marks, goal[w] | (exempt_bounds ? graph->at_bound[w] : 0), MARK_DONE);
        memcpy(graph->marks + w * 64, marks, sizeof marks);
    }
    start_pass(graph, is_recovery ? PASS_COMPLETE : PASS_FAIRNESS);
    return true;
}

/* Starts the pass that finds the paths to fair components, through pruned states and perhaps faults too. */
static void start_prefix_pass(Graph *graph) {
    for (u32 state = 0; state < graph->state_count; state++)
        if (!(graph->marks[state] & MARK_FAIR))
            graph->marks[state] = has_bit(graph->goal, state) ? MARK_DONE : 0;
    start_pass(graph, PASS_PREFIXES);
}

static int continue_pass(Graph *graph, double deadline) {
    if (graph->pass == PASS_COMPLETE) return STOP_NONE;
    int reason = continue_sweeps(graph, deadline);
    return reason ? reason : find_components(graph, deadline);
}

/* Continues the closure or query until it is complete (STOP_NONE), the time slice ends or memory is exhausted. */
int graph_decide(Graph *graph, double seconds) {
    double deadline = monotonic_seconds() + seconds;
    int reason = continue_pass(graph, deadline);
    if (!reason && graph->pass == PASS_FAIRNESS && (graph->has_pruned || graph->outlasts_faults)) {
        start_prefix_pass(graph);
        reason = continue_pass(graph, deadline);
    }
    if (reason) return reason;
    for (size_t w = 0; graph->pass == PASS_CLOSURE && w < label_words(graph); w++)
        for (u32 t = 0; t < graph->target_count; t++) graph->targets[t][w] = collect_target_bits(graph, w, t);
    graph->pass = PASS_COMPLETE;
    return STOP_NONE;
}

/* Returns which of the 64 states of a word the query applies to. */
static u64 collect_triggered(const Graph *graph, size_t word) {
    u64 remaining = graph->state_count - word * 64, bits = remaining < 64 ? ((u64)1 << remaining) - 1 : UINT64_MAX;
    return bits & (graph->trigger ? graph->trigger[word] : bits) & (graph->spare ? graph->spare[word] : bits);
}

bool graph_is_triggered(const Graph *graph) {
    for (size_t w = 0; w < label_words(graph); w++)
        if (collect_triggered(graph, w)) return true;
    return false;
}

/* Returns the first state from `state` on that violates the decided query, or NO_ID. */
static u32 find_next_violation(const Graph *graph, u64 state) {
    for (size_t w = state / 64; w < label_words(graph); state = ++w * 64) {
        u64 bits = graph->is_recovery ? ~graph->goal[w] : collect_target_bits(graph, w, 0);
        bits = (bits & collect_triggered(graph, w)) >> state % 64;
        if (bits) return (u32)state + (u32)__builtin_ctzll(bits);
    }
    return NO_ID;
}

/* Returns the state with the least fingerprint on the lowest level that violates the decided query, or NO_ID. */
u32 graph_find_violation(Graph *graph) {
    u32 least = find_next_violation(graph, 0), level = 0;
    if (least == NO_ID) return least;
    while (graph->level_starts[level + 1] <= least) level++;
    Hash best = {UINT64_MAX, UINT64_MAX};
    for (u32 state = least; state < graph->level_starts[level + 1]; state = find_next_violation(graph, state + 1)) {
        Hash hash = fingerprint_of(graph->core, graph_read_state(graph, state), NULL);
        if (hash_less(hash, best)) least = state, best = hash;
    }
    return least;
}
