/* Distributed search by hash partitioning: each MPI rank owns the states whose fingerprints map to it, and queues
 * all other successors for their owners.
 *
 * Value ids are the same on all ranks, because all ranks receive the same table updates in the same order. Row ids
 * are local, so a rank must send the contents of its new rows before any state that uses them. Python moves the
 * bytes (native_engine/distributed_core.py).
 */
#include "search/worker.h"

#define OUTBOX_LIMIT_BYTES ((size_t)2 << 20) /* approximate size of a worker's outboxes at which the phase ends */

/* Returns the size in bytes of a state in transit. It has the layout of an unpacked state: mask, then row ids. */
size_t state_message_size(const Core *core) { return core->state_vectors * sizeof(Vec128); }

/* Returns the rank that owns a fingerprint. It uses bits 12 to 43 of the high word, which a compact visited set does
 * not store and which are too low to be biased by the choice of the least hash under symmetry. */
u32 owner_rank(const Core *core, Hash fingerprint) {
    return (u32)((u64)(u32)(fingerprint.hi >> 12) * core->rank_count >> 32);
}

/* Appends the step from the current state to the successor being built to the edge log. Each state is identified by
 * the low word of its fingerprint. */
void log_edge(Worker *worker) {
    Core *core = worker->core;
    u64 edge[2] = {fingerprint_of(core, worker->current, NULL).lo,
                   fingerprint_of(core, successor_rows(worker), NULL).lo};
    if (fwrite(edge, sizeof edge, 1, core->edge_log) != 1) core->log_write_failed = true;
}

/* Moves the states that other ranks own from the prefetched batch to their outboxes, and compacts the batch. */
void route_to_owners(Worker *worker) {
    Core *core = worker->core;
    StateBatch *batch = worker->prefetched;
    size_t size = state_message_size(core), words = core->key_words;
    u32 kept = 0;
    for (u32 i = 0; i < batch->count; i++) {
        u32 *rows = batch->rows[i];
        const u64 *key = worker->keys + i * words;
        u32 owner =
            owner_rank(core, core->store == STORE_EXACT ? fingerprint_of(core, rows, NULL) : (Hash){key[0], key[1]});
        if (owner == core->rank) {
            for (size_t w = 0; w < words; w++) worker->keys[kept * words + w] = key[w];
            worker->stabilizer_sizes[kept] = worker->stabilizer_sizes[i];
            batch->rows[i] = batch->rows[kept];
            batch->rows[kept++] = rows;
            continue;
        }
        Buffer *outbox = &worker->outboxes[owner];
        memcpy(buffer_push(core, outbox, size), mask_of(core, rows), size);
        if (outbox->count * size * core->rank_count > OUTBOX_LIMIT_BYTES)
            atomic_store_explicit(&core->stop_reason, STOP_TIME, memory_order_relaxed);
    }
    batch->count = kept;
}

/* Interns the next `count` rows of a sender's block and records their local ids. */
void receive_rows(Core *core, u32 sender, u32 block_id, const u32 *ids, size_t count) {
    Block *block = &core->blocks[block_id];
    for (size_t i = 0; i < count; i++)
        *(u32 *)buffer_push(core, &block->remote_rows[sender], sizeof(u32)) =
            row_intern(core, block_id, ids + i * block->field_count, true);
}

/* Translates received states to local row ids and passes them through the pipeline like local successors. */
void receive_states(Core *core, u32 sender, const u8 *messages, size_t count) {
    Worker *worker = &core->workers[0];
    size_t size = state_message_size(core);
    worker->exclusive = true;
    for (size_t i = 0; i < count; i++) {
        u32 *rows = successor_rows(worker);
        memcpy(mask_of(core, rows), messages + i * size, size);
        for (u32 b = 0; b < core->block_count; b++)
            rows[b] = ((const u32 *)(void *)core->blocks[b].remote_rows[sender].items)[rows[b]];
        emit_successors(worker, 1);
    }
    worker_flush(worker);
}
