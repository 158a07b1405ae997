/* A core as one of several ranks: it keeps the states whose fingerprints name it, and puts the others into outboxes.
 *
 * Values have the same ids on all ranks, since all are taught the same. Rows have not: each rank tells all others the
 * contents of its new rows before any state that has them. Python carries the bytes (ranks.py).
 */
#include "search/worker.h"

#define OUTBOXES ((size_t)2 << 20) /* bytes in all outboxes of a worker with which its phase ends */

/* A state on its way is as in a batch: its mask, then its rows. */
size_t letter_size(const Core *core) { return core->pairs * sizeof(Pair); }

/* Bits that neither the seen table nor the choice of the least hash go by. */
u32 owner_of(const Core *core, Hash fingerprint) { return (u32)((u64)(u32)(fingerprint.hi >> 12) * core->ranks >> 32); }

/* Notes the step from the state at hand to the successor under way. */
void leave_trail(Worker *worker) {
    Core *core = worker->core;
    u64 step[2] = {fingerprint_of(core, worker->loaded, NULL).lo, fingerprint_of(core, under_way(worker), NULL).lo};
    if (fwrite(step, sizeof step, 1, core->trail) != 1) core->parents_failed = true;
}

/* Moves the successors that belong to other ranks from the keyed batch into their outboxes. */
void send_away(Worker *worker) {
    Core *core = worker->core;
    Batch *batch = worker->keyed;
    size_t size = letter_size(core), words = core->key_words;
    u32 kept = 0;
    for (u32 i = 0; i < batch->count; i++) {
        u32 *rows = batch->rows[i];
        const u64 *key = worker->keys + i * words;
        u32 owner = owner_of(core, core->store == STORE_EXACT ? fingerprint_of(core, rows, NULL) : (Hash){key[0], key[1]});
        if (owner == core->rank) {
            for (size_t w = 0; w < words; w++) worker->keys[kept * words + w] = key[w];
            worker->fixed[kept] = worker->fixed[i];
            batch->rows[i] = batch->rows[kept];
            batch->rows[kept++] = rows;
            continue;
        }
        Buffer *outbox = &worker->outbox[owner];
        memcpy(buffer_push(core, outbox, size), mask_of(core, rows), size);
        if (outbox->count * size * core->ranks > OUTBOXES) atomic_store_explicit(&core->stop, STOP_TIME, memory_order_relaxed);
    }
    batch->count = kept;
}

/* Notes the numbers here of the next rows of a block of another rank. */
void receive_rows(Core *core, u32 sender, u32 number, const u32 *ids, size_t count) {
    Block *block = &core->block[number];
    for (size_t i = 0; i < count; i++)
        *(u32 *)buffer_push(core, &block->foreign[sender], sizeof(u32)) = row_intern(core, number, ids + i * block->components, true);
}

/* Takes states from another rank as if they had been made here. */
void receive_states(Core *core, u32 sender, const u8 *letters, size_t count) {
    Worker *worker = &core->worker[0];
    size_t size = letter_size(core);
    worker->alone = true;
    for (size_t i = 0; i < count; i++) {
        u32 *rows = under_way(worker);
        memcpy(mask_of(core, rows), letters + i * size, size);
        for (u32 b = 0; b < core->blocks; b++) rows[b] = ((const u32 *)(void *)core->block[b].foreign[sender].items)[rows[b]];
        emit(worker, 1);
    }
    worker_flush(worker);
}
