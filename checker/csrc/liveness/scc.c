/* Decides liveness with Pearce's space-efficient variant of Tarjan's algorithm for strongly connected components.
 * The search is iterative and can be suspended.
 *
 * Components are completed in reverse topological order, so a component's reachability is known when it is
 * completed. A recovery is violated in a state that reaches no goal. An eventuality is violated in a state that
 * reaches a fair component of the graph without its goal states.
 *
 * A component is weakly fair if each fair instance is either taken inside it or disabled in one of its states.
 * Strong fairness follows Emerson and Lei: if a strongly fair instance is enabled in a component but never taken
 * inside it, the states that enable it are pruned and the rest is decomposed again. A run may still pass through
 * pruned states finitely often, so a final pass recomputes reachability with them included.
 */
#include "liveness/graph.h"

#include <stdlib.h>

#define CLOCK_MASK 0xffff /* the deadline is checked every CLOCK_MASK + 1 steps */

/* Resets the depth-first search for a pass over the states without `excluded_marks`. */
static void start_pass(Graph *graph, u8 excluded_marks, u8 target_marks) {
    graph->excluded_marks = excluded_marks;
    graph->target_marks = target_marks;
    graph->needs_rescan = false;
    graph->frame_count = graph->stack_count = graph->next_root = 0;
    graph->next_index = 1;
    graph->next_component = graph->state_count;
    if (graph->rindex) memset(graph->rindex, 0, graph->state_count * sizeof(u32));
}

/* Starts a query. A recovery searches all states; an eventuality searches only states that are not goals. With
 * `exempt_bounds`, states marked MARK_BOUND count as goals. */
void graph_set_query(Graph *graph, bool is_recovery, u32 goal, u32 when, bool exempt_bounds) {
    graph->is_recovery = is_recovery;
    graph->has_pruned = false;
    graph->predicates[0] = goal;
    graph->predicates[1] = when;
    graph->predicates_done = graph->labelled_count = 0;
    u8 at_bound = exempt_bounds ? MARK_BOUND | MARK_GOAL : MARK_BOUND;
    for (u32 state = 0; graph->marks && state < graph->state_count; state++)
        graph->marks[state] = graph->marks[state] & MARK_BOUND ? at_bound : 0;
    start_pass(graph, is_recovery ? 0 : MARK_GOAL | MARK_PRUNED, is_recovery ? MARK_GOAL : 0);
}

/* Sets MARK_BOUND on the states that match a path of the trie. The nodes are in preorder, three words each: a slot,
 * the value id that the slot must have, and the offset after the node's subtree. A node with offset 0 ends a path. */
void graph_mark_bounds(Graph *graph, const u32 *trie, size_t words) {
    for (u32 state = 0; state < graph->state_count; state++) {
        graph_read_state(graph, state, graph->scratch_rows);
        size_t node = 0;
        while (node < words && trie[node + 2]) {
            const Slot *slot = &graph->core->slots[trie[node]];
            node = slot_key(slot, graph->scratch_rows[slot->block]) == trie[node + 1] + 1 ? node + 3 : trie[node + 2];
        }
        if (node < words) graph->marks[state] |= MARK_BOUND;
    }
}

/* Allocates the per-state arrays on first use. Returns false if they do not fit in memory. */
static bool allocate_search_arrays(Graph *graph) {
    size_t count = graph->state_count;
    if (graph->marks) return true;
    if (!graph_fits(graph, count * (1 + sizeof(u32) + sizeof(DfsFrame) + sizeof(u32)))) return false;
    graph->marks = graph_realloc(graph, NULL, 0, count);
    graph->rindex = graph_realloc(graph, NULL, 0, count * sizeof(u32));
    graph->frames = graph_realloc(graph, NULL, 0, count * sizeof(DfsFrame));
    graph->stack = graph_realloc(graph, NULL, 0, count * sizeof(u32));
    return true;
}

/* Sets `mark` on the states in which a predicate holds, or on all states if it is NO_ID. Returns a stop reason; the
 * next call continues at the same state. */
static int label_states(Graph *graph, u32 predicate, u8 mark, double deadline) {
    Core *core = graph->core;
    Worker *worker = &core->workers[0];
    for (; graph->labelled_count < graph->state_count; graph->labelled_count++) {
        u32 state = graph->labelled_count;
        if (predicate == NO_ID) {
            graph->marks[state] |= mark;
            continue;
        }
        graph_read_state(graph, state, graph->scratch_rows);
        worker_load(worker, graph->scratch_rows);
        TreeRef value = evaluate_predicate(worker, predicate);
        if (value == REF_UNKNOWN) {
            graph->missed_tree = core->transition_count + predicate;
            graph->missed_state = state;
            return STOP_MISSES;
        }
        if (value == REF_TRUE) graph->marks[state] |= mark;
        if ((state & CLOCK_MASK) == CLOCK_MASK && monotonic_seconds() > deadline) {
            graph->labelled_count++;
            return STOP_TIME;
        }
    }
    return STOP_NONE;
}

static bool is_included(const Graph *graph, u32 state) { return !(graph->marks[state] & graph->excluded_marks); }

static void enter_state(Graph *graph, u32 state) {
    graph->rindex[state] = graph->next_index++;
    graph->marks[state] |= MARK_ROOT;
    graph->frames[graph->frame_count++] = (DfsFrame){state, graph->first_edge[state]};
}

/* Prunes the states that enable a starved instance, and marks the others unvisited so that they are decomposed
 * again. classify_component has reduced enabled_in_some to the starved instances. */
static void prune_component(Graph *graph, const u32 *members, u32 count) {
    for (u32 i = 0; i < count; i++) {
        u32 state = members[i], e = graph->first_edge[state], end = graph->first_edge[state + 1];
        while (e < end && !(graph->enabled_in_some[graph->edge_instance[e] / 64] >> graph->edge_instance[e] % 64 & 1))
            e++;
        if (e < end)
            graph->marks[state] |= MARK_PRUNED;
        else
            graph->rindex[state] = 0;
    }
    graph->has_pruned = graph->needs_rescan = true;
}

/* Sets MARK_FAIR and MARK_REACHES on the states of a completed component, or prunes it if it is weakly fair but
 * starves a strongly fair instance. */
static void classify_component(Graph *graph, const u32 *members, u32 count) {
    u32 words = graph->core->transition_words, component = graph->rindex[members[0]];
    bool reaches = false, is_weakly_fair = !graph->target_marks, starves_strong = false;
    memset(graph->taken, 0, words * sizeof(u64));
    memset(graph->enabled_in_some, 0, words * sizeof(u64));
    memset(graph->enabled_in_all, 0xff, words * sizeof(u64));
    for (u32 i = 0; i < count; i++) {
        u32 state = members[i];
        reaches |= (graph->marks[state] & graph->target_marks) != 0;
        memset(graph->enabled, 0, words * sizeof(u64));
        for (u32 e = graph->first_edge[state]; e < graph->first_edge[state + 1]; e++) {
            u32 target = graph->edge_target[e], word = graph->edge_instance[e] / 64;
            u64 bit = (u64)1 << graph->edge_instance[e] % 64;
            graph->enabled[word] |= bit;
            if (!is_included(graph, target)) continue;
            if (graph->rindex[target] == component)
                graph->taken[word] |= bit;
            else
                reaches |= (graph->marks[target] & MARK_REACHES) != 0;
        }
        for (u32 w = 0; w < words; w++) {
            graph->enabled_in_some[w] |= graph->enabled[w];
            graph->enabled_in_all[w] &= graph->enabled[w];
        }
    }
    for (u32 w = 0; w < words; w++) {
        is_weakly_fair = is_weakly_fair && !(graph->fair[w] & graph->enabled_in_all[w] & ~graph->taken[w]);
        graph->enabled_in_some[w] &= graph->strongly_fair[w] & ~graph->taken[w];
        starves_strong |= graph->enabled_in_some[w] != 0;
    }
    if (is_weakly_fair && starves_strong) {
        prune_component(graph, members, count);
        return;
    }
    u8 mark = (u8)((is_weakly_fair ? MARK_FAIR : 0) | (is_weakly_fair || reaches ? MARK_REACHES : 0));
    for (u32 i = 0; i < count; i++) graph->marks[members[i]] |= mark;
}

/* Finishes a state whose edges have all been followed. If it is a root, pops and classifies its component. */
static void leave_state(Graph *graph, u32 state) {
    u32 visit_index = graph->rindex[state], component_start = graph->stack_count;
    graph->stack[graph->stack_count++] = state;
    if (!(graph->marks[state] & MARK_ROOT)) return;
    while (component_start && graph->rindex[graph->stack[component_start - 1]] >= visit_index) component_start--;
    u32 count = graph->stack_count - component_start;
    for (u32 i = component_start; i < graph->stack_count; i++) graph->rindex[graph->stack[i]] = graph->next_component;
    classify_component(graph, graph->stack + component_start, count);
    graph->next_component--;
    graph->next_index -= count;
    graph->stack_count = component_start;
}

/* Follows one edge of the state on top of the DFS stack, or finishes that state. */
static void dfs_step(Graph *graph) {
    DfsFrame *frame = &graph->frames[graph->frame_count - 1];
    u32 state = frame->state;
    if (frame->edge == graph->first_edge[state + 1]) {
        graph->frame_count--;
        leave_state(graph, state);
        return;
    }
    u32 target = graph->edge_target[frame->edge];
    if (is_included(graph, target)) {
        if (!graph->rindex[target]) {
            enter_state(graph, target); /* the edge is examined again after the target is finished */
            return;
        }
        if (graph->rindex[target] < graph->rindex[state]) {
            graph->rindex[state] = graph->rindex[target];
            graph->marks[state] &= (u8)~MARK_ROOT;
        }
    }
    frame->edge++;
}

/* Continues the current pass until all included states are in classified components (STOP_NONE) or the deadline
 * passes. */
static int find_components(Graph *graph, double deadline) {
    for (u32 iteration = 1;; iteration++) {
        if ((iteration & CLOCK_MASK) == 0 && monotonic_seconds() > deadline) return STOP_TIME;
        if (graph->frame_count) {
            dfs_step(graph);
            continue;
        }
        while (graph->next_root < graph->state_count &&
               (graph->rindex[graph->next_root] || !is_included(graph, graph->next_root)))
            graph->next_root++;
        if (graph->next_root < graph->state_count) {
            enter_state(graph, graph->next_root);
            continue;
        }
        if (!graph->needs_rescan) return STOP_NONE;
        graph->needs_rescan = false;
        graph->next_root = 0;
    }
}

/* Swaps rindex with saved_rindex. Building the lasso needs the component numbers of the fairness pass, which the
 * final reachability pass would overwrite. Returns false if the second array does not fit in memory. */
static bool swap_rindex(Graph *graph) {
    size_t size = graph->state_count * sizeof(u32);
    if (!graph->saved_rindex && !graph_fits(graph, size)) return false;
    if (!graph->saved_rindex) graph->saved_rindex = graph_realloc(graph, NULL, 0, size);
    u32 *previous = graph->rindex;
    graph->rindex = graph->saved_rindex;
    graph->saved_rindex = previous;
    return true;
}

/* Continues the query until it is decided (STOP_NONE), a miss needs Python, the time slice ends or memory is
 * exhausted. */
int graph_decide(Graph *graph, double seconds) {
    static const u8 marks[] = {MARK_GOAL, MARK_WHEN};
    double deadline = monotonic_seconds() + seconds;
    if (!allocate_search_arrays(graph)) return STOP_MEMORY;
    for (u32 p = 0; p < 2; p++) {
        if (graph->predicates_done > p) continue;
        int reason = label_states(graph, graph->predicates[p], marks[p], deadline);
        if (reason) return reason;
        graph->predicates_done++;
        graph->labelled_count = 0;
    }
    int reason = find_components(graph, deadline);
    if (!reason && graph->has_pruned && !graph->target_marks) {
        if (!swap_rindex(graph)) return STOP_MEMORY;
        start_pass(graph, MARK_GOAL, MARK_FAIR);
        reason = find_components(graph, deadline);
    }
    if (!reason && graph->has_pruned) swap_rindex(graph);
    return reason;
}

/* Returns the state in [from, to) with the least fingerprint that violates the decided query, or NO_ID. */
u32 graph_find_violation(Graph *graph, u32 from, u32 to) {
    u32 least = NO_ID;
    Hash best = {0, 0};
    for (u32 state = from; state < to; state++) {
        bool reaches = (graph->marks[state] & MARK_REACHES) != 0;
        if (!(graph->marks[state] & MARK_WHEN) || reaches == graph->is_recovery) continue;
        graph_read_state(graph, state, graph->scratch_rows);
        Hash hash = fingerprint_of(graph->core, graph->scratch_rows, NULL);
        if (least != NO_ID && !hash_less(hash, best)) continue;
        least = state;
        best = hash;
    }
    return least;
}
