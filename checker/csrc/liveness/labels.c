/* Evaluates the predicates of the liveness properties in all states, and finds the states at a bound. */
#include "liveness/graph.h"

#include "search/worker.h"

/* Prepares one label for each predicate, and one for the states that match the trie. Returns false if they do not fit
 * in memory. */
bool graph_set_labels(Graph *graph, const u32 *predicates, u32 count, const u32 *trie, size_t trie_words) {
    const Core *core = graph->core;
    size_t bytes = label_words(graph) * sizeof(u64);
    if (!graph_fits(graph, (count + (size_t)1) * bytes)) return false;
    graph->labels = graph_alloc(graph, count * sizeof(Label));
    for (u32 l = 0; l < count; l++) graph->labels[l] = graph_alloc(graph, bytes);
    graph->at_bound = graph_alloc(graph, bytes);
    graph->predicate_count = count;
    graph->label_of = graph_alloc(graph, core->predicate_count * sizeof(u32));
    graph->predicate_mask = graph_alloc(graph, core->predicate_words * sizeof(u64));
    for (u32 l = 0; l < count; l++) {
        TreeRef root = core->trees[core->transition_count + predicates[l]].root;
        graph->label_of[predicates[l]] = l;
        if (root == REF_TRUE)
            memset(graph->labels[l], 0xff, bytes);
        else if (root != REF_FALSE)
            label_add(graph->predicate_mask, predicates[l]);
    }
    graph->bound_trie = memcpy(graph_alloc(graph, trie_words * sizeof(u32)), trie, trie_words * sizeof(u32));
    graph->bound_trie_words = trie_words;
    graph_start_loop(graph, 0, graph->state_count);
    return true;
}

/* Returns those of `candidates`, a bit set of `states`, that match a path in the trie's nodes from `node` up to `end`.
 * The nodes are in preorder, three words each: a slot, the value id that the slot must have, and the offset after the
 * node's subtree. A node with offset 0 ends a path. */
static u64 match_bounds(const Graph *graph, u32 *const *states, u64 candidates, size_t node, size_t end) {
    const u32 *trie = graph->bound_trie;
    u64 matches = 0, with_other_value = 0;
    for (u32 previous_slot = NO_ID; node < end && candidates; previous_slot = trie[node], node = trie[node + 2]) {
        if (!trie[node + 2]) return matches | candidates;
        const Slot slot = graph->core->slots[trie[node]];
        u64 tested = trie[node] == previous_slot ? with_other_value : candidates, with_value = 0;
        for (u64 bits = tested; bits; bits &= bits - 1) {
            u32 key = slot_key(&slot, states[__builtin_ctzll(bits)][slot.block]);
            with_value |= bits & -bits & -(u64)(key == trie[node + 1] + 1);
        }
        with_other_value = tested & ~with_value;
        matches |= match_bounds(graph, states, with_value, node + 3, trie[node + 2]);
        candidates &= ~matches;
    }
    return matches;
}

/* Stores the values of the predicates that the cursors hold for `count` states, from state `first` on. */
static void store_values(Graph *graph, Worker *worker, u32 first, u32 count) {
    const CursorBatch *cursors = &worker->predicate_cursors;
    size_t per_state = (size_t)(cursors->end - cursors->first) / count;
    for (size_t p = 0; p < per_state; p++) {
        Label label = graph->labels[graph->label_of[cursors->first[p].instance]];
        const TreeCursor *cursor = cursors->first + p;
        u64 bits = 0;
        for (u32 state = first; cursor < cursors->end; state++, cursor += per_state) {
            bits |= (u64)(cursor->ref == REF_TRUE) << state % 64;
            if (state % 64 == 63 || state == first + count - 1) label[state / 64] |= bits, bits = 0;
            if (!UNLIKELY(cursor->ref == REF_UNKNOWN)) continue;
            worker->parent = state;
            record_miss(worker, MISS_PREDICATE, cursor->instance, cursor->rows);
        }
    }
}

/* Labels a batch of states. A batch covers whole words of a label, so no two workers write to the same word. */
static void label_states(Graph *graph, u32 thread, u32 first, u32 end) {
    Worker *worker = &graph->core->workers[thread];
    u32 *const *states = worker->expanding->rows, count = end - first;
    size_t bytes = graph->core->predicate_words * sizeof(u64);
    states_unpack(graph, first, count, states);
    for (size_t k = 0; k < bytes; k += sizeof(Vec128))
        for (u32 i = 0; i < count; i++) memcpy((u8 *)states[i] - bytes + k, (u8 *)graph->predicate_mask + k, sizeof(Vec128));
    for (u32 done = 0, evaluated; done < count; done += evaluated) {
        evaluated = evaluate_trees(worker, states + done, count - done, true);
        store_values(graph, worker, first + done, evaluated);
    }
    for (size_t k = 0; k < bytes; k += sizeof(Vec128)) /* as load_masks requires */
        for (u32 i = 0; i < count; i++) memset((u8 *)states[i] - bytes + k, 0, sizeof(Vec128));
    for (u32 i = 0; i < count; i += 64) {
        u64 all = count - i < 64 ? ((u64)1 << (count - i)) - 1 : UINT64_MAX;
        graph->at_bound[(first + i) / 64] = match_bounds(graph, states + i, all, 0, graph->bound_trie_words);
    }
}

/* Continues labelling until all states are labelled (STOP_NONE), there are misses or the time slice ends. */
int graph_label(Graph *graph, double seconds) {
    return graph_continue_loop(graph, label_states, monotonic_seconds() + seconds);
}

/* Returns whether a state without edges is in `trigger`, which may be NULL, but not in `goal`. Such a state violates
 * both a recovery and an eventuality. */
bool graph_has_dead_end(const Graph *graph, Label goal, Label trigger) {
    for (size_t w = 0; w < label_words(graph); w++)
        if (graph->dead_ends[w] & ~goal[w] & (trigger ? trigger[w] : UINT64_MAX)) return true;
    return false;
}
