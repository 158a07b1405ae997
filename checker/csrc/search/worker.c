/* Allocation of a worker's buffers, and the recording of misses. */
#include "search/worker.h"

#include <stdlib.h>

#define MAX_MISSES 4096 /* a worker ends the phase when it has recorded this many */

static void cursors_open(CursorBatch *cursors, size_t size) {
    *cursors = (CursorBatch){.first = alloc_isolated(size + 1, sizeof(TreeCursor)),
                             .lookups = alloc_isolated(size, sizeof(EvalCacheEntry)),
                             .selected = alloc_isolated(size, sizeof(TreeCursor *)),
                             .advancing = alloc_isolated(size, sizeof(TreeCursor *))};
}

static void cursors_close(CursorBatch *cursors) {
    free(cursors->first), free(cursors->lookups), free(cursors->selected), free(cursors->advancing);
}

void worker_open(Core *core, Worker *worker) {
    StateBatch *batches = worker->batches;
    *worker = (Worker){.core = core, .expanding = batches, .filling = batches + 1, .prefetched = batches + 2};
    worker->batch_storage = alloc_isolated((size_t)3 * BATCH_SIZE * core->state_vectors, sizeof(Vec128));
    for (size_t i = 0; i < 3 * BATCH_SIZE; i++)
        batches[i / BATCH_SIZE].rows[i % BATCH_SIZE] =
            (u32 *)(worker->batch_storage + i * core->state_vectors + core->mask_words / 2);
    worker->keys = alloc_isolated(BATCH_SIZE * max_key_words(core), sizeof(u64));
    eval_cache_resize(worker);
    worker->pending_ops = alloc_isolated(BATCH_SIZE * core->block_count + OP_UNROLL, sizeof(PendingOp));
    size_t max_cursors = (size_t)BATCH_WORK_LIMIT + core->transition_count;
    cursors_open(&worker->transition_cursors, max_cursors);
    worker->choice_branches = alloc_isolated(max_cursors, sizeof(Branches));
    cursors_open(&worker->predicate_cursors, (size_t)BATCH_WORK_LIMIT + core->predicate_count);
    worker->outboxes = alloc_isolated(core->rank_count, sizeof(Buffer));
    if (core->rank_count > 1) worker->queued_states = alloc_isolated(1 << QUEUED_STATE_BITS, sizeof(QueuedState));
    worker->fired = alloc_isolated(core->transition_count, sizeof(u64));
}

void worker_close(Core *core, Worker *worker) {
    free(worker->batch_storage), free(worker->keys), free(worker->pending_ops), free(worker->fired);
    cursors_close(&worker->transition_cursors), cursors_close(&worker->predicate_cursors);
    if (worker->eval_cache) core_free(core, worker->eval_cache, sizeof(EvalCacheEntry) << worker->eval_cache_bits);
    core_free(core, worker->hits, worker->hit_capacity * sizeof(PropertyHit));
    core_free(core, worker->hit_rows, (size_t)worker->hit_capacity * core->block_count * sizeof(u32));
    core_free(core, worker->leaves.items, worker->leaves.capacity);
    core_free(core, worker->misses.items, worker->misses.capacity);
    for (u32 r = 0; worker->outboxes && r < core->rank_count; r++)
        core_free(core, worker->outboxes[r].items, worker->outboxes[r].capacity);
    free(worker->outboxes), free(worker->queued_states), free(worker->choice_branches), free(worker->choice_cache);
    *worker = (Worker){0};
}

/* Copies a state into the worker and makes it the current state. Its mask holds all transitions and no predicate. */
void worker_load(Worker *worker, const u32 *rows) {
    const Core *core = worker->core;
    worker->current = memcpy(worker->expanding->rows[0], rows, core->block_count * sizeof(u32));
    u64 *mask = mask_of(core, worker->current);
    for (u32 w = 0; w < core->mask_words; w++) mask[w] = w < core->transition_words ? core->all_instances[w] : 0;
}

/* Returns the size in bytes of a Miss with its row ids, rounded up to whole words. */
size_t miss_size(const Core *core) {
    return (sizeof(Miss) + core->block_count * sizeof(u32) + sizeof(u64) - 1) & ~(sizeof(u64) - 1);
}

/* Queues an evaluation to be retried between phases. */
void record_miss(Worker *worker, u32 kind, u32 instance, const u32 *rows) {
    Core *core = worker->core;
    Miss *miss = buffer_push(core, &worker->misses, miss_size(core));
    miss->kind = kind;
    miss->instance = instance;
    miss->parent = worker->parent;
    memcpy(miss->rows, rows, core->block_count * sizeof(u32));
    if (worker->misses.count >= MAX_MISSES)
        atomic_store_explicit(&core->stop_reason, STOP_MISSES, memory_order_relaxed);
}
