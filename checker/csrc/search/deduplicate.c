/* Filters successors through the visited set.
 *
 * Nearly every access to a large visited set is a CPU cache miss. A two-stage software pipeline hides that latency:
 * the buckets of one batch are prefetched while the next batch is built.
 */
#include "search/worker.h"

/* Inserts the prefetched batch into the visited set, then appends its new states to the frontier and checks their
 * properties. An exclusive worker grows the set as needed; other workers rely on the headroom from prepare_phase. */
static void insert_prefetched_batch(Worker *worker) {
    Core *core = worker->core;
    const StateBatch *batch = worker->prefetched;
    if (worker->exclusive && !visited_reserve(core, batch->count)) core->out_of_memory = true;
    if (core->out_of_memory) return;
    bool is_new[BATCH_SIZE];
    visited_insert_batch(worker, batch->count, is_new);
    u32 new_count = 0, batch_index[BATCH_SIZE], *new_states[BATCH_SIZE];
    for (u32 i = 0; i < batch->count; new_count += is_new[i++])
        batch_index[new_count] = i, new_states[new_count] = batch->rows[i];
    if (!new_count) return;
    /* By the orbit-stabilizer theorem, an orbit has (group order / stabilizer size) states. */
    for (u32 i = 0; core->symmetric && i < new_count; i++)
        worker->orbit_states += core->permutation_count / worker->stabilizer_sizes[batch_index[i]];
    for (u32 i = 0; core->parent_log && i < new_count; i++)
        if (fwrite(&batch->parent_links[batch_index[i]], sizeof(ParentLink), 1, core->parent_log) != 1)
            core->log_write_failed = true;
    worker->new_states += new_count;
    if (worker->exclusive) core->visited.count += new_count;
    frontier_append(worker, new_states, new_count);
    check_new_states(worker, new_states, new_count);
}

/* Inserts the previous batch. Then computes the keys of the batch just filled, routes other ranks' states to their
 * outboxes and prefetches the buckets of the rest. */
void advance_pipeline(Worker *worker) {
    Core *core = worker->core;
    if (worker->consume_successors) {
        worker->consume_successors(worker);
        return;
    }
    insert_prefetched_batch(worker);
    StateBatch *batch = worker->filling;
    worker->filling = worker->prefetched;
    worker->filling->count = 0;
    worker->prefetched = batch;
    if (worker->exclusive) keys_widen_if_needed(core);
    keys_compute(core, batch, worker->keys, worker->stabilizer_sizes);
    if (core->rank_count > 1) route_to_owners(worker);
    visited_prefetch(core, worker->keys, batch->count);
}

/* Drains both stages of the pipeline. */
void worker_flush(Worker *worker) {
    while (worker->filling->count || worker->prefetched->count) advance_pipeline(worker);
}

/* Copies an initial state to successor_rows. It has no parent to inherit results from, so its mask holds all
 * instances. */
void load_initial_state(Worker *worker, const u32 *rows) {
    const Core *core = worker->core;
    memcpy(successor_rows(worker), rows, core->block_count * sizeof(u32));
    memcpy(mask_of(core, successor_rows(worker)), core->all_instances, core->mask_words * sizeof(u64));
}

/* Feeds an initial state into the pipeline, if this rank owns it. Its index takes the place of the parent. */
void add_initial_state(Worker *worker, const u32 *rows, u64 initial_index) {
    const Core *core = worker->core;
    if (owner_rank(core, rows) != core->rank) return;
    load_initial_state(worker, rows);
    worker->filling->parent_links[worker->filling->count] = (ParentLink){.parent = initial_index};
    worker->generated++;
    emit_successors(worker, 1);
}
