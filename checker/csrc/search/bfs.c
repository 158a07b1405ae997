/* The breadth-first search: phases in which workers expand units, and between them what to do about things not known. */
#include "search/worker.h"

#define LEAST_ROOM 4096 /* new states for which a phase has room at least */
#define UNTOLD ((size_t)3 * WIDE + 2 * BATCH) /* new states that a worker may find before it tells of them */
#define LOOK 16384 /* successors between two looks at the clock */

static void stop_for(Core *core, int reason) {
    int none = STOP_NONE;
    atomic_compare_exchange_strong(&core->stop, &none, reason);
}

static void look_at_the_clock(Core *core) {
    if (now() > core->deadline) stop_for(core, STOP_TIME);
}

static void work(void *argument, u32 thread) {
    Core *core = argument;
    Worker *worker = &core->worker[thread];
    u64 looked = worker->generated, told = worker->new_states;
    for (u32 helped = 0; helped < core->workers && !atomic_load_explicit(&core->stop, memory_order_relaxed);) {
        Worker *owner = &core->worker[(thread + helped) % core->workers];
        u32 index = atomic_fetch_add(&owner->unit_next, 1);
        if (index >= owner->unit_end) {
            helped++;
            continue;
        }
        Unit *unit = &core->units[index];
        u32 first = unit->from, from = first;
        u32 total = unit->chunk->count; /* once consumed, the chunk may be another's */
        while (from < unit->to && !atomic_load_explicit(&core->stop, memory_order_relaxed)) {
            u32 most = core->one_by_one ? 1 : BATCH;
            from += expand(worker, unit->chunk, from, unit->to - from < most ? unit->to - from : most);
            if (core->one_by_one && worker->made->count >= BATCH / 2) worker_flush(worker); /* small levels end whole */
            u64 found = worker->new_states - told;
            if (found >= WIDE || worker->alone) {
                told += found;
                if (atomic_fetch_add(&core->filled, found) + found >= core->fill_limit) stop_for(core, STOP_FULL);
            }
            if (worker->generated - looked < LOOK) continue;
            looked = worker->generated;
            look_at_the_clock(core);
        }
        unit->from = from;
        u32 states = from - first;
        u32 consumed = atomic_fetch_add(&unit->chunk->consumed, states) + states;
        if (consumed == total) {
            core_lock();
            unit->chunk->next = core->free_chunks;
            core->free_chunks = unit->chunk;
            core_unlock();
        }
        if (worker == core->worker) look_at_the_clock(core);
    }
    worker_flush(worker);
}

void gather_misses(Core *core) {
    size_t item = miss_size(core);
    core->pending.count = core->pending_at = 0;
    for (u32 w = 0; w < core->workers; w++) {
        Buffer *misses = &core->worker[w].misses;
        for (size_t i = 0; i < misses->count; i++)
            memcpy(buffer_push(core, &core->pending, item), misses->items + i * item, item);
        misses->count = 0;
    }
}

u64 new_states(const Core *core) {
    u64 total = 0;
    for (u32 w = 0; w < core->workers; w++) total += core->worker[w].new_states;
    return total;
}

/* Room for what workers find before they next tell of it: they do so between two batches. */
static bool ensure_room(Core *core, u64 state_limit, u32 workers, int *why) {
    size_t spare = workers * UNTOLD;
    while (core->seen.count + LEAST_ROOM + spare > core->seen.limit)
        if (!seen_grow(core)) {
            *why = STOP_MEMORY;
            return false;
        }
    if (core->out_of_memory || !core_fits(core, core->allocated + core->workers * chunk_bytes(core))) {
        *why = STOP_MEMORY;
        return false;
    }
    u64 limit = core->seen.limit - spare;
    if (core->seen.count >= state_limit) {
        *why = STOP_STATES;
        return false;
    }
    if (!core->one_by_one) state_limit -= spare;
    core->fill_limit = limit < state_limit ? limit : state_limit;
    atomic_store(&core->filled, core->seen.count);
    return true;
}

/* Runs until the level is done (STOP_NONE), something is to be learned, time is up, or a limit is reached. */
int explore(Core *core, double seconds) {
    core->deadline = now() + seconds;
    u64 state_limit = core->fill_limit;
    for (;;) {
        rows_refresh(core);
        keys_fit(core);
        u32 workers = core->unit_count < 8 * core->workers || core->parents || core->trail ? 1 : core->workers;
        core->one_by_one = core->seen.count + workers * UNTOLD >= state_limit;
        if (core->one_by_one) workers = 1;
        for (u32 w = 0; w < workers; w++) sights_fit(&core->worker[w]);
        int why = STOP_NONE;
        if (!ensure_room(core, state_limit, workers, &why)) return why;
        for (u64 w = 0; w < core->workers; w++) {
            atomic_store(&core->worker[w].unit_next, (u32)(core->unit_count * w / core->workers));
            core->worker[w].unit_end = (u32)(core->unit_count * (w + 1) / core->workers);
        }
        atomic_store(&core->stop, STOP_NONE);
        core->worker[0].alone = workers == 1;
        u64 before = new_states(core);
        in_threads(workers, work, core);
        if (workers > 1) core->seen.count += new_states(core) - before;
        units_compact(core);
        gather_misses(core);
        if (core->pending.count) return STOP_MISSES;
        if (core->out_of_memory) return STOP_MEMORY;
        int stop = atomic_load(&core->stop);
        if (stop == STOP_TIME) return stop;
        if (!core->unit_count) return STOP_NONE;
    }
}

static bool resolve(Core *core, const Miss *item) {
    Worker *worker = &core->worker[0];
    worker_load(worker, item->rows);
    if (item->kind == MISS_TRANSITION) {
        worker->parent = item->parent;
        return take(worker, item->instance, descend(worker, core->tree[item->instance].root));
    }
    Ref value = predicate_value(worker, item->instance);
    if (value != REF_UNKNOWN) judge(worker, item->instance, value, item->rows);
    return value != REF_UNKNOWN;
}

static bool is_terminal(Core *core, const u32 *rows) {
    Worker *worker = &core->worker[0];
    worker_load(worker, rows);
    for (u32 t = 0; t < core->transitions; t++) {
        walk_count(worker, core->tree[t].root);
        if (worker->leaves) return false;
    }
    return true;
}

/* The next miss that only Python can settle, or NULL when all are settled. Whether a state is terminal depends on the
 * misses of its transitions, so those are settled first. */
const Miss *next_miss(Core *core) {
    size_t item = miss_size(core);
    Worker *worker = &core->worker[0];
    worker->alone = true;
    for (;; core->pending_at++) {
        if (core->pending_at == core->pending.count) {
            worker_flush(worker);
            if (!worker->misses.count) return NULL;
            gather_misses(core); /* those found while flushing */
        }
        Miss *found = (Miss *)(void *)(core->pending.items + core->pending_at * item);
        if (found->kind == MISS_TERMINAL && !found->instance) {
            Miss *later = buffer_push(core, &core->pending, item);
            found = (Miss *)(void *)(core->pending.items + core->pending_at * item);
            memcpy(later, found, item);
            later->instance = 1;
        } else if (found->kind == MISS_TERMINAL) {
            if (is_terminal(core, found->rows)) endings(worker, &worker->loaded, 1);
        } else if (!resolve(core, found)) {
            worker_flush(worker);
            return found;
        }
    }
}
