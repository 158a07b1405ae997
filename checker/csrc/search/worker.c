/* A worker: its memory, and what it does not know. */
#include "search/worker.h"

#include <stdlib.h>

#define MISS_LIMIT 4096 /* per worker and phase */

static void walks_open(Walks *walks, size_t size) {
    *walks = (Walks){.first = own_lines(size + 1, sizeof(Walk)),
                     .sought = own_lines(size, sizeof(Sight)),
                     .some = own_lines(size, sizeof(Walk *)),
                     .moving = own_lines(size, sizeof(Walk *))};
}

static void walks_close(Walks *walks) { free(walks->first), free(walks->sought), free(walks->some), free(walks->moving); }

void worker_open(Core *core, Worker *worker) {
    Batch *batches = worker->batches;
    *worker = (Worker){.core = core, .expanded = batches, .made = batches + 1, .keyed = batches + 2};
    worker->states = own_lines((size_t)3 * BATCH * core->pairs, sizeof(Pair));
    for (size_t i = 0; i < 3 * BATCH; i++)
        batches[i / BATCH].rows[i % BATCH] = (u32 *)(worker->states + i * core->pairs + core->words / 2);
    worker->keys = own_lines(BATCH * key_room(core), sizeof(u64));
    sights_fit(worker);
    worker->changes = own_lines(BATCH * core->blocks + AT_ONCE, sizeof(Change));
    walks_open(&worker->transitions, (size_t)WIDE + core->transitions);
    walks_open(&worker->predicates, (size_t)WIDE + core->predicates);
    worker->outbox = own_lines(core->ranks, sizeof(Buffer));
    worker->fired = own_lines(core->transitions, sizeof(u64));
}

void worker_close(Core *core, Worker *worker) {
    free(worker->states), free(worker->keys), free(worker->changes), free(worker->fired);
    walks_close(&worker->transitions), walks_close(&worker->predicates);
    if (worker->sights) core_free(core, worker->sights, sizeof(Sight) << worker->sight_bits);
    core_free(core, worker->hits, worker->hit_room * sizeof(Hit));
    core_free(core, worker->hit_rows, (size_t)worker->hit_room * core->blocks * sizeof(u32));
    core_free(core, worker->misses.items, worker->misses.size);
    for (u32 r = 0; worker->outbox && r < core->ranks; r++) core_free(core, worker->outbox[r].items, worker->outbox[r].size);
    free(worker->outbox);
    *worker = (Worker){0};
}

/* Makes a state the one at hand, with all transitions in its mask and no predicate. */
void worker_load(Worker *worker, const u32 *rows) {
    const Core *core = worker->core;
    worker->loaded = memcpy(worker->expanded->rows[0], rows, core->blocks * sizeof(u32));
    u64 *mask = mask_of(core, worker->loaded);
    for (u32 w = 0; w < core->words; w++) mask[w] = w < core->transition_words ? core->all[w] : 0;
}

size_t miss_size(const Core *core) {
    return (sizeof(Miss) + core->blocks * sizeof(u32) + sizeof(u64) - 1) & ~(sizeof(u64) - 1);
}

void miss(Worker *worker, u32 kind, u32 instance, const u32 *rows) {
    Core *core = worker->core;
    Miss *item = buffer_push(core, &worker->misses, miss_size(core));
    item->kind = kind;
    item->instance = instance;
    item->parent = worker->parent;
    memcpy(item->rows, rows, core->blocks * sizeof(u32));
    if (worker->misses.count >= MISS_LIMIT) atomic_store_explicit(&core->stop, STOP_MISSES, memory_order_relaxed);
}
