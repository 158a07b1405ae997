/* From successors to new states: a batch waits for its slots in the seen table while the next one is made. */
#include "search/worker.h"

/* Puts the keyed batch into the seen table, and what is new into the frontier. A worker that is alone makes room for
 * it; for the others there is some to spare. */
static void insert(Worker *worker) {
    Core *core = worker->core;
    const Batch *batch = worker->keyed;
    if (worker->alone && !seen_has_room(core, batch->count)) core->out_of_memory = true;
    if (core->out_of_memory) return;
    bool is_new[BATCH];
    seen_insert_all(core, worker->keys, batch->count, is_new);
    u32 found = 0, number[BATCH], *fresh[BATCH];
    for (u32 i = 0; i < batch->count; found += is_new[i++]) number[found] = i, fresh[found] = batch->rows[i];
    if (!found) return;
    for (u32 i = 0; core->symmetric && i < found; i++) worker->orbit_states += core->permutations / worker->fixed[number[i]];
    for (u32 i = 0; core->parents && i < found; i++)
        if (fwrite(&batch->origin[number[i]], sizeof(Origin), 1, core->parents) != 1) core->parents_failed = true;
    worker->new_states += found;
    if (worker->alone) core->seen.count += found;
    frontier_append(worker, fresh, found);
    visit(worker, fresh, found);
}

/* Moves both batches of successors on by one stage. */
void settle(Worker *worker) {
    Core *core = worker->core;
    insert(worker);
    Batch *batch = worker->made;
    worker->made = worker->keyed;
    worker->made->count = 0;
    worker->keyed = batch;
    if (worker->alone) keys_fit(core);
    keys_make(core, batch, worker->keys, worker->fixed);
    if (core->ranks > 1) send_away(worker);
    seen_expect(core, worker->keys, batch->count);
}

void worker_flush(Worker *worker) {
    while (worker->made->count || worker->keyed->count) settle(worker);
}

/* Makes an initial state the successor under way: all instances are to be looked at. */
void start_from(Worker *worker, const u32 *rows) {
    const Core *core = worker->core;
    memcpy(under_way(worker), rows, core->blocks * sizeof(u32));
    memcpy(mask_of(core, under_way(worker)), core->all, core->words * sizeof(u64));
}

/* Adds an initial state, with its number in place of a parent. */
void begin_with(Worker *worker, const u32 *rows, u64 number) {
    const Core *core = worker->core;
    if (owner_of(core, fingerprint_of(core, rows, NULL)) != core->rank) return;
    start_from(worker, rows);
    worker->made->origin[worker->made->count] = (Origin){.parent = number};
    worker->generated++;
    emit(worker, 1);
}
