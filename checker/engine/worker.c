/* A worker: its memory, the trees that it follows, many at once, and the predicates that it evaluates. */
#include "worker.h"

#include <stdlib.h>

#define MISS_LIMIT 4096 /* per worker and phase */

static void walks_open(Walks *walks, size_t size) {
    *walks = (Walks){.steps = own_lines(size + 1, sizeof(Step)),
                     .entry = own_lines(size, sizeof(Ref *)),
                     .instance = own_lines(size, sizeof(u32)),
                     .reached = own_lines(size, sizeof(Ref))};
}

static void walks_close(Walks *walks) {
    free(walks->steps), free((void *)walks->entry), free(walks->instance), free(walks->reached);
}

/* Follows all walks to where they lead: a leaf, a choice, an outcome, or unknown. Entries and nodes are asked for in
 * short loops of their own, so that many loads are under way at a time. */
void walks_follow(const Core *core, Walks *walks) {
    const Node *nodes = core->node;
    Step *restrict steps = walks->steps;
    Ref *restrict reached = walks->reached;
    u32 moving = 0;
    for (u32 i = 0; i < walks->count; i++) reached[i] = *walks->entry[i];
    for (u32 i = 0; i < walks->count; i++) {
        steps[moving] = (Step){steps[i].row_at, i, reached[i]};
        moving += (reached[i] & REF_NODE) != 0;
    }
    while (moving) {
        for (u32 i = 0; i < moving; i++) __builtin_prefetch(&nodes[steps[i].at & REF_INDEX]);
        u32 kept = 0;
        for (u32 i = 0; i < moving; i++) {
            Step step = steps[i];
            const Node *node = &nodes[step.at & REF_INDEX];
            reached[step.walk] = step.at = node_edge(node, node_key(node, step.row_at));
            steps[kept] = step;
            kept += (step.at & REF_NODE) != 0;
        }
        moving = kept;
    }
}

void worker_open(Core *core, Worker *worker) {
    *worker = (Worker){.core = core};
    worker->batch.rows = own_lines(BATCH * core->quads, QUAD * sizeof(u32));
    worker->batch.row_at = own_lines(BATCH * core->blocks, sizeof(u32 *));
    worker->batch.enabled = own_lines(BATCH * core->words, sizeof(u64));
    walks_open(&worker->transitions, (size_t)BATCH * core->transitions);
    walks_open(&worker->predicates, (size_t)BATCH * core->predicates);
    worker->settled_at = own_lines(BATCH * core->blocks, sizeof(u32 *));
    size_t row_words = core->quads * QUAD / 2, size = core->words + row_words + key_room(core);
    worker->pending_memory = own_lines(RING, size * sizeof(u64));
    for (u32 i = 0; i < RING; i++) {
        u64 *mask = worker->pending_memory + i * size, *rows = mask + core->words;
        worker->pending[i] = (Pending){.mask = mask, .rows = (u32 *)(void *)rows, .key = rows + row_words};
    }
    worker->made = &worker->pending[0];
    worker->outbox = own_lines(core->ranks, sizeof(Buffer));
    worker->fired = own_lines(core->transitions, sizeof(u64));
}

void worker_close(Core *core, Worker *worker) {
    free(worker->batch.rows), free((void *)worker->batch.row_at), free(worker->batch.enabled);
    walks_close(&worker->transitions), walks_close(&worker->predicates), free((void *)worker->settled_at);
    free(worker->pending_memory), free(worker->fired);
    core_free(core, worker->hits, worker->hit_room * sizeof(Hit));
    core_free(core, worker->hit_rows, (size_t)worker->hit_room * core->blocks * sizeof(u32));
    core_free(core, worker->misses.items, worker->misses.size);
    for (u32 r = 0; worker->outbox && r < core->ranks; r++) core_free(core, worker->outbox[r].items, worker->outbox[r].size);
    free(worker->outbox);
    *worker = (Worker){0};
}

void worker_load(Worker *worker, const u32 *rows) {
    at_hand(worker, 0);
    memcpy(worker->loaded.rows, rows, worker->core->blocks * sizeof(u32));
    point_at(worker->core, rows, worker->loaded.row_at);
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

Ref predicate_value(Worker *worker, u32 predicate) {
    const Core *core = worker->core;
    return descend(worker, core->tree[core->transitions + predicate].root);
}

static void hit(Worker *worker, u32 index, const u32 *rows) {
    Core *core = worker->core;
    if (index >= worker->hit_room) {
        size_t old = worker->hit_room, room = index + (size_t)64, row = core->blocks * sizeof(u32);
        core_lock();
        worker->hits = core_resize(core, worker->hits, old * sizeof(Hit), 2 * room * sizeof(Hit));
        worker->hit_rows = core_resize(core, worker->hit_rows, old * row, 2 * room * row);
        core_unlock();
        worker->hit_room = (u32)(2 * room);
    }
    Hash fingerprint = fingerprint_of(core, rows, NULL);
    Hit *known = &worker->hits[index];
    if (known->set && !hash_less(fingerprint, known->fingerprint)) return;
    worker->hit = true;
    *known = (Hit){true, fingerprint};
    memcpy(worker->hit_rows + (size_t)index * core->blocks, rows, core->blocks * sizeof(u32));
}

void judge(Worker *worker, u32 predicate, Ref value, const u32 *rows) {
    Core *core = worker->core;
    if ((value == REF_TRUE) == (core->goal[predicate] != 0)) {
        if (core->final[predicate]) worker->deadlocks++;
        hit(worker, predicate, rows);
    }
}

/* Begins to evaluate, of the given predicates, those that matter and are active, on the n-th state pointed at. */
void visit(Worker *worker, u32 n, const u32 *rows, const u64 *predicates) {
    Core *core = worker->core;
    const u32 **row_at = worker->settled_at + n * core->blocks;
    worker->settled[n] = worker->predicates.count;
    worker->settled_rows[n] = rows;
    const Tree *trees = core->tree + core->transitions;
    for (u32 w = 0; w < core->predicate_words; w += 2) {
        u64 bits[2] = {predicates[w] & core->active[w], predicates[w + 1] & core->active[w + 1]};
        unsettled(core, row_at, core->transition_words + w, bits);
        walks_begin(core, &worker->predicates, rows, row_at, trees, w, bits);
    }
    u32 failed = rows[core->failed_block];
    if (failed) hit(worker, core->predicates + failed, rows);
}

/* Ends what was begun on so many states. */
void visited(Worker *worker, u32 states) {
    Walks *walks = &worker->predicates;
    walks_follow(worker->core, walks);
    const Tree *trees = worker->core->tree + worker->core->transitions;
    for (u32 walk = 0, n = 0; walk < walks->count; walk++) {
        if (walks->reached[walk] == trees[walks->instance[walk]].idle) continue;
        while (n + 1 < states && worker->settled[n + 1] <= walk) n++;
        if (walks->reached[walk] == REF_UNKNOWN)
            miss(worker, MISS_PREDICATE, walks->instance[walk], worker->settled_rows[n]);
        else
            judge(worker, walks->instance[walk], walks->reached[walk], worker->settled_rows[n]);
    }
    walks->count = 0;
}

void worker_visit(Worker *worker, const u32 *rows, const u64 *predicates) {
    point_at(worker->core, rows, worker->settled_at);
    visit(worker, 0, rows, predicates);
    visited(worker, 1);
}
