/* Distributed search by hash partitioning: each MPI rank owns the states whose hashes map to it, and queues all other
 * successors for their owners. rank_messages.c encodes the queues.
 *
 * The hash is that of a few blocks, so that a step which changes none of them stays on its rank
 * (native_engine/owner_selection.py). Without such blocks it is the fingerprint.
 */
#include "search/worker.h"

/* A phase ends, so that the outboxes are sent, when one of them holds its share of the first number of states, and at
 * least the second. */
#define MAX_QUEUED_STATES 4096
#define MIN_MESSAGE_STATES 256

/* Stores the ranks that own `count` states. `keys` holds their fingerprints, or is NULL.
 *
 * A rank depends on bits 12 to 43 of the high word of a hash, which a compact visited set does not store and which are
 * too low to be biased by the choice of the least hash under symmetry. */
static void find_owners(const Core *core, const u32 *const *states, const u64 *keys, size_t count, u32 *owners) {
    memset(owners, 0, count * sizeof *owners);
    for (size_t i = 0; !core->owner_block_count && i < count; i++)
        owners[i] = (u32)((keys ? keys[2 * i + 1] : fingerprint_of(core, states[i], NULL).hi) >> 12);
    for (size_t k = 0; k < core->owner_block_count; k++) {
        size_t block = core->owner_blocks[k];
        const Vec128 *hashes = core->blocks[block].hashes; /* without symmetry, one for each row */
        for (size_t i = 0; i < count; i++) owners[i] ^= (u32)(hashes[states[i][block]][1] >> 12);
    }
    for (size_t i = 0, ranks = core->rank_count; i < count; i++) owners[i] = (u32)((u64)owners[i] * ranks >> 32);
}

u32 owner_rank(const Core *core, const u32 *rows) {
    u32 owner;
    find_owners(core, &rows, NULL, 1, &owner);
    return owner;
}

/* Appends the step from the current state to the successor being built to the edge log. Each state is identified by
 * the low word of its fingerprint. */
void log_edge(Worker *worker) {
    Core *core = worker->core;
    u64 edge[2] = {fingerprint_of(core, worker->current, NULL).lo,
                   fingerprint_of(core, successor_rows(worker), NULL).lo};
    if (fwrite(edge, sizeof edge, 1, core->edge_log) != 1) core->log_write_failed = true;
}

/* Appends a state to an outbox, unless Worker.queued_states leads to an equal state there. The rows are compared, so
 * an outdated or truncated position is harmless. */
static inline void queue_state(Worker *worker, Buffer *outbox, u32 *rows, u64 key) {
    Core *core = worker->core;
    size_t size = core->state_vectors * sizeof(Vec128), mask_bytes = core->mask_words * sizeof(u64);
    QueuedState *queued = &worker->queued_states[key >> (64 - QUEUED_STATE_BITS)];
    if (queued->key_bits == (u16)key && queued->position < outbox->count &&
        !memcmp(outbox->items + queued->position * size + mask_bytes, rows, core->block_count * sizeof(u32)))
        return;
    *queued = (QueuedState){(u16)key, (u16)outbox->count};
    memcpy(buffer_push(core, outbox, size), mask_of(core, rows), size);
    if (outbox->count * core->rank_count >= MAX_QUEUED_STATES && outbox->count >= MIN_MESSAGE_STATES)
        request_stop(core, STOP_TIME);
}

/* Moves the states that other ranks own from the prefetched batch to their outboxes, and compacts the batch. */
void route_to_owners(Worker *worker) {
    const Core *core = worker->core;
    StateBatch *batch = worker->prefetched;
    size_t words = core->key_words;
    u64 *keys = worker->keys;
    u32 owners[BATCH_SIZE], remote[BATCH_SIZE], remote_count = 0;
    find_owners(core, (const u32 *const *)batch->rows, core->store == STORE_EXACT ? NULL : keys, batch->count, owners);
    for (u32 i = 0, rank = core->rank; i < batch->count; remote_count += owners[i++] != rank) remote[remote_count] = i;
    for (const u32 *i = remote; i < remote + remote_count; i++)
        queue_state(worker, &worker->outboxes[owners[*i]], batch->rows[*i], keys[*i * words]);
    /* Fill each gap with the last state. The order of a level affects no verdict or count. */
    while (remote_count) {
        u32 gap = remote[--remote_count], last = --batch->count, *rows = batch->rows[gap];
        batch->rows[gap] = batch->rows[last], batch->rows[last] = rows;
        for (size_t w = 0; w < words; w++) keys[gap * words + w] = keys[last * words + w];
        worker->stabilizer_sizes[gap] = worker->stabilizer_sizes[last];
    }
}
