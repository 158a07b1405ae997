/* Evaluates the predicates of the liveness properties in all states, and finds the states at a bound. */
#include "liveness/graph.h"

#include "search/worker.h"

/* Computes, for each row, the set of bound paths whose reads of that row's block agree with the row. Returns false if
 * the sets do not fit in memory. */
static bool match_rows(Graph *graph) {
    const Core *core = graph->core;
    u32 path_count = core->bound_path_count;
    size_t words = graph->bound_words = ((size_t)path_count + 63) / 64;
    graph->bound_matches = graph_alloc(graph, core->block_count * sizeof(u64 *));
    for (size_t i = 0; i < core->bound_reads.count; i++) {
        const BoundRead *read = (const BoundRead *)(void *)core->bound_reads.items + i;
        const Slot *slot = &core->slots[read->slot];
        size_t rows = core->blocks[slot->block].row_count, bytes = rows * words * sizeof(u64);
        u64 **matches = &graph->bound_matches[slot->block];
        if (!*matches && !graph_fits(graph, bytes)) return false;
        if (!*matches) *matches = memset(graph_alloc(graph, bytes), 0xff, bytes);
        u64 *column = *matches + read->path / 64 * rows;
        for (u32 row = 0; row < rows; row++)
            column[row] &= ~((u64)(slot_key(slot, row) != read->value + 1) << read->path % 64);
    }
    graph->last_bound_mask = UINT64_MAX >> (words * 64 - path_count);
    return true;
}

/* Prepares one label for each predicate, and one for the states at a bound. Returns false if memory is exhausted. */
bool graph_set_labels(Graph *graph, const u32 *predicates, u32 count) {
    const Core *core = graph->core;
    size_t bytes = label_words(graph) * sizeof(u64);
    if (!match_rows(graph) || !graph_fits(graph, (count + (size_t)1) * bytes)) return false;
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
    graph_start_loop(graph, 0, graph->state_count);
    return true;
}

/* Labels the states of a batch whose rows all agree with one bound path. */
static void label_bounds(Graph *graph, u32 *const *states, u32 first, u32 count) {
    const Core *core = graph->core;
    for (size_t w = 0; w < graph->bound_words; w++) {
        u64 paths[BATCH_SIZE];
        for (u32 i = 0; i < count; i++) paths[i] = w + 1 < graph->bound_words ? UINT64_MAX : graph->last_bound_mask;
        for (u32 b = 0; b < core->block_count; b++) {
            if (!graph->bound_matches[b]) continue;
            const u64 *column = graph->bound_matches[b] + w * core->blocks[b].row_count;
            for (u32 i = 0; i < count; i++) paths[i] &= column[states[i][b]];
        }
        for (u32 i = 0; i < count; i++) graph->at_bound[(first + i) / 64] |= (u64)(paths[i] != 0) << i % 64;
    }
}

/* Labels the states of a batch in which a predicate is true, and records its misses. */
static void label_predicate(Graph *graph, Worker *worker, u32 predicate, u32 first, u32 count) {
    u32 *const *states = worker->expanding->rows;
    TreeRef results[BATCH_SIZE] = {0};
    evaluate_predicate_batch(worker, predicate, states, count, results);
    u64 *word = graph->labels[graph->label_of[predicate]] + first / 64;
    for (u32 start = 0; start < count; start += 64, word++) {
        u64 unknown = 0;
        *word = 0;
        for (u32 i = 0; i < 64; i += 4) {
            Words32 four;
            memcpy(&four, results + start + i, sizeof four);
            *word |= (u64)collect_signs((Words32)(four == REF_TRUE)) << i;
            unknown |= (u64)collect_signs((Words32)(four == REF_UNKNOWN)) << i;
        }
        for (u32 i; unknown && (i = start + (u32)__builtin_ctzll(unknown)) < count; unknown &= unknown - 1) {
            worker->parent = first + i;
            record_miss(worker, MISS_PREDICATE, predicate, states[i]);
        }
    }
}

/* Labels a batch of states. A batch covers whole words of a label, so no two workers write to the same word. */
static void label_states(Graph *graph, u32 thread, u32 first, u32 end) {
    Worker *worker = &graph->core->workers[thread];
    states_unpack(graph, first, end - first, worker->expanding->rows);
    for (u32 w = 0; w < graph->core->predicate_words; w++)
        for (u64 bits = graph->predicate_mask[w]; bits; bits &= bits - 1)
            label_predicate(graph, worker, w * 64 + (u32)__builtin_ctzll(bits), first, end - first);
    label_bounds(graph, worker->expanding->rows, first, end - first);
}

/* Continues labelling until all states are labelled (STOP_NONE), there are misses or the time slice ends. */
int graph_label(Graph *graph, double seconds) {
    return graph_continue_loop(graph, label_states, monotonic_seconds() + seconds);
}
