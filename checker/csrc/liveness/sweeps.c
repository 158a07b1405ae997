/* Completes the states whose result follows from their successors' marks, by parallel sweeps over all states.
 *
 * A sweep reads memory almost sequentially and costs a fraction of a depth-first search. Edges lead to later and to
 * earlier states, so the sweeps alternate in direction. They end when one completes less than an eighth of the
 * states that it visits, which bounds the total work; scc.c then completes the rest.
 *
 * Marks only gain bits, and each bit is a fact about the graph, so a worker may read a mark that another is writing.
 */
#include "liveness/graph.h"

static inline u16 load_marks(const Graph *graph, u32 state) {
    return __atomic_load_n(&graph->marks[state], __ATOMIC_RELAXED);
}

/* Returns the new marks of an incomplete state. In a closure, a state is complete once it reaches all targets. The
 * loop has no early exit, which lets its cache misses overlap. */
static inline u16 update_marks(const Graph *graph, EdgeRange range, u16 marks) {
    u16 all_targets = graph->pass == PASS_CLOSURE ? (u16)((1 << graph->target_count) - 1) : REACHES_FAIR;
    u16 is_done = MARK_DONE, updated = marks;
    for (const OutEdge *edge = range.next; edge < range.end; edge++) {
        u16 successor = load_marks(graph, edge->target);
        is_done &= successor;
        updated |= successor & MARK_TARGETS;
    }
    /* A state with an incomplete successor or no fair edge may lie in a fair component; scc.c decides. */
    if (graph->pass == PASS_FAIRNESS && !(is_done && has_fair_edge(graph, range))) return marks;
    return updated | (updated == all_targets ? MARK_DONE : is_done);
}

static inline bool is_productive(u64 progress) { return (u64)(u32)progress * 8 >= progress >> 32; }

/* Sweeps one batch. In a backward sweep, the loop's range is mirrored. */
static void sweep_states(Graph *graph, u32 thread, u32 first, u32 end) {
    /* Skip the rest of a sweep that has visited an eighth of the graph to little effect. */
    u64 progress = atomic_load_explicit(&graph->sweep_progress, memory_order_relaxed);
    if (progress >> 32 > graph->state_count / 8 && !is_productive(progress)) return;
    bool is_backward = graph->sweep_count % 2;
    u64 visited = 0, completed = 0;
    for (u32 position = first; position < end; position++) {
        u32 state = is_backward ? graph->state_count - 1 - position : position;
        u16 marks = load_marks(graph, state);
        if (marks & MARK_DONE) continue;
        marks = update_marks(graph, read_edges(&graph->workers[thread], state), marks);
        __atomic_store_n(&graph->marks[state], marks, __ATOMIC_RELAXED);
        visited++, completed += (marks & MARK_DONE) != 0;
    }
    if (visited) atomic_fetch_add(&graph->sweep_progress, visited << 32 | completed);
}

void start_sweeps(Graph *graph) {
    graph->sweep_count = 1;
    graph->sweep_progress = 0;
    graph_start_loop(graph, 0, graph->state_count);
}

/* Continues sweeping until the sweeps end (STOP_NONE) or the deadline passes. */
int continue_sweeps(Graph *graph, double deadline) {
    while (graph->sweep_count) {
        int reason = graph_continue_loop(graph, sweep_states, deadline);
        if (reason) return reason;
        u64 progress = atomic_exchange(&graph->sweep_progress, 0), visited = progress >> 32, completed = (u32)progress;
        graph->sweep_count = completed < visited && is_productive(progress) ? graph->sweep_count + 1 : 0;
        graph_start_loop(graph, 0, graph->state_count);
    }
    return STOP_NONE;
}
