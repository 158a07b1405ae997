/* A core as one of several ranks: it keeps the states whose fingerprints name it, and puts the others into outboxes.
 *
 * Values have the same ids on all ranks, since all are taught the same. Rows have not: each rank tells all others the
 * contents of its new rows before any state that has them. Python carries the bytes (ranks.py).
 */
#include "worker.h"

#define OUTBOXES ((size_t)2 << 20) /* bytes in all outboxes of a worker with which its phase ends */

/* A state on its way is the beginning of a `Pending`: its mask, then its rows. */
size_t letter_size(const Core *core) { return core->words * sizeof(u64) + core->quads * QUAD * sizeof(u32); }

/* Bits that neither the seen table nor the choice of the least hash go by. */
u32 owner_of(const Core *core, Hash fingerprint) { return (u32)((u64)(u32)(fingerprint.hi >> 12) * core->ranks >> 32); }

/* True if the successor made belongs to another rank, and waits for it now. */
bool send_away(Worker *worker) {
    Core *core = worker->core;
    Hash fingerprint = fingerprint_of(core, worker->made->rows, NULL);
    if (core->trail) {
        u64 step[2] = {fingerprint_of(core, worker->loaded.rows, NULL).lo, fingerprint.lo};
        if (fwrite(step, sizeof step, 1, core->trail) != 1) core->parents_failed = true;
    }
    u32 owner = owner_of(core, fingerprint);
    if (owner == core->rank) return false;
    Buffer *outbox = &worker->outbox[owner];
    size_t size = letter_size(core);
    memcpy(buffer_push(core, outbox, size), worker->made->mask, size);
    if (outbox->count * size * core->ranks > OUTBOXES) atomic_store_explicit(&core->stop, STOP_TIME, memory_order_relaxed);
    return true;
}

/* Notes the numbers here of the next rows of a block of another rank. */
void receive_rows(Core *core, u32 sender, u32 number, const u32 *ids, size_t count) {
    Block *block = &core->block[number];
    for (size_t i = 0; i < count; i++)
        *(u32 *)buffer_push(core, &block->foreign[sender], sizeof(u32)) = row_intern(core, number, ids + i * block->components);
    if (core->store == STORE_EXACT && (block->count - 1) >> core->width[number] && !keys_repack(core))
        core->out_of_memory = true;
}

/* Takes states from another rank as if they had been made here. */
void receive_states(Core *core, u32 sender, const u8 *letters, size_t count) {
    Worker *worker = &core->worker[0];
    size_t size = letter_size(core);
    worker->alone = true;
    for (size_t i = 0; i < count; i++) {
        memcpy(worker->made->mask, letters + i * size, size);
        u32 *rows = worker->made->rows;
        for (u32 b = 0; b < core->blocks; b++) rows[b] = ((const u32 *)(void *)core->block[b].foreign[sender].items)[rows[b]];
        emit(worker);
    }
    worker_flush(worker);
}
