/* Evaluates the predicates of the liveness properties in all states, and finds the states at a bound. */
#include "liveness/graph.h"

#include "search/worker.h"

/* Prepares one label for each predicate, and two for the states that match the trie. Returns false if they do not fit
 * in memory. */
bool graph_set_labels(Graph *graph, const u32 *predicates, u32 count, const u32 *trie, size_t trie_words) {
    const Core *core = graph->core;
    size_t bytes = label_words(graph) * sizeof(u64);
    if (!graph_fits(graph, (count + (size_t)2) * bytes)) return false;
    graph->labels = graph_alloc(graph, (count + (size_t)2) * sizeof(Label));
    for (u32 l = 0; l < count + 2; l++) graph->labels[l] = graph_alloc(graph, bytes);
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

/* Returns whether a state matches a path of the trie. The nodes are in preorder, three words each: a slot, the value
 * id that the slot must have, and the offset after the node's subtree. A node with offset 0 ends a path. */
static bool is_at_bound(const Graph *graph, const u32 *rows) {
    const u32 *trie = graph->bound_trie;
    size_t node = 0;
    while (node < graph->bound_trie_words && trie[node + 2]) {
        const Slot *slot = &graph->core->slots[trie[node]];
        node = slot_key(slot, rows[slot->block]) == trie[node + 1] + 1 ? node + 3 : trie[node + 2];
    }
    return node < graph->bound_trie_words;
}

/* Labels a batch of states. A batch covers whole words of a label, so no two workers write to the same word. */
static void label_states(Graph *graph, u32 thread, u32 first, u32 end) {
    const Core *core = graph->core;
    Worker *worker = &core->workers[thread];
    u32 *const *states = worker->expanding->rows, count = end - first;
    size_t vectors = core->predicate_words / 2;
    states_unpack(graph, first, count, states);
    for (size_t k = 0; k < vectors; k++)
        for (u32 i = 0; i < count; i++) memcpy((Vec128 *)states[i] - vectors + k, graph->predicate_mask + 2 * k, 16);
    const CursorBatch *cursors = &worker->predicate_cursors;
    for (u32 done = 0; done < count;) {
        u32 state = first + done;
        done += evaluate_trees(worker, states + done, count - done, true);
        for (const TreeCursor *cursor = cursors->first; cursor < cursors->end; cursor++) {
            state += cursor->rows != states[state - first]; /* all states have the same number of cursors */
            graph->labels[graph->label_of[cursor->instance]][state / 64] |= (u64)(cursor->ref == REF_TRUE) << state % 64;
            if (!UNLIKELY(cursor->ref == REF_UNKNOWN)) continue;
            worker->parent = state;
            record_miss(worker, MISS_PREDICATE, cursor->instance, cursor->rows);
        }
    }
    for (u32 i = 0; i < count; i++) {
        memset((Vec128 *)states[i] - vectors, 0, vectors * sizeof(Vec128)); /* as load_masks requires */
        if (!is_at_bound(graph, states[i])) continue;
        label_add(graph->labels[graph->predicate_count], first + i);
        label_add(graph->labels[graph->predicate_count + 1], first + i);
    }
}

/* Continues labelling until all states are labelled (STOP_NONE), there are misses or the time slice ends. */
int graph_label(Graph *graph, double seconds) {
    return graph_continue_loop(graph, label_states, monotonic_seconds() + seconds);
}
