/* Level-synchronous parallel breadth-first search with work stealing.
 *
 * A level is expanded in one or more phases. Between phases a single thread grows the tables and resolves misses. A
 * level is complete only when all of its work units are expanded and all misses are resolved.
 */
#include "search/worker.h"

#define MIN_PHASE_HEADROOM 4096 /* new states that the visited set must be able to take in a phase */
/* Upper bound on the new states that a worker can insert before it adds them to Core.reported_states. */
#define MAX_UNREPORTED_STATES ((size_t)3 * BATCH_WORK_LIMIT + 2 * BATCH_SIZE)
#define CLOCK_INTERVAL 16384 /* successors between deadline checks */

/* Asks all workers to end the phase. The first reason wins. */
void request_stop(Core *core, int reason) {
    int none = STOP_NONE;
    atomic_compare_exchange_strong(&core->stop_reason, &none, reason);
}

static void check_deadline(Core *core) {
    if (monotonic_seconds() > core->deadline) request_stop(core, STOP_TIME);
}

/* Expands the worker's own units and then steals from the others, until none is left or the phase is stopped. */
static void run_worker(void *argument, u32 thread) {
    Core *core = argument;
    Worker *worker = &core->workers[thread];
    u64 generated_at_check = worker->generated, reported = worker->new_states;
    for (u32 drained = 0;
         drained < core->worker_count && !atomic_load_explicit(&core->stop_reason, memory_order_relaxed);) {
        Worker *owner = &core->workers[(thread + drained) % core->worker_count];
        u32 index = atomic_fetch_add(&owner->unit_next, 1);
        if (index >= owner->unit_end) {
            drained++;
            continue;
        }
        WorkUnit *unit = &core->units[index];
        u32 first = unit->begin, position = first;
        u32 chunk_states = unit->chunk->count; /* read now: a fully consumed chunk may be reused at once */
        while (position < unit->end && !atomic_load_explicit(&core->stop_reason, memory_order_relaxed)) {
            u32 batch_size = core->near_state_limit ? 1 : BATCH_SIZE;
            position += expand_batch(worker, unit->chunk, position,
                                     unit->end - position < batch_size ? unit->end - position : batch_size);
            /* Flush at half a batch rather than after every state, so that a small level can still be completed. */
            if (core->near_state_limit && worker->filling->count >= BATCH_SIZE / 2) worker_flush(worker);
            u64 unreported = worker->new_states - reported;
            if (unreported >= BATCH_WORK_LIMIT || worker->exclusive) {
                reported += unreported;
                if (atomic_fetch_add(&core->reported_states, unreported) + unreported >= core->fill_limit)
                    request_stop(core, STOP_FULL);
            }
            if (worker->generated - generated_at_check < CLOCK_INTERVAL) continue;
            generated_at_check = worker->generated;
            check_deadline(core);
        }
        unit->begin = position;
        u32 states = position - first;
        u32 consumed = atomic_fetch_add(&unit->chunk->consumed, states) + states;
        if (consumed == chunk_states) {
            core_lock();
            unit->chunk->next = core->free_chunks;
            core->free_chunks = unit->chunk;
            core_unlock();
        }
        if (worker == core->workers) check_deadline(core);
    }
    worker_flush(worker);
}

/* Replaces the queue of pending misses with the misses that the workers have recorded. */
void gather_misses(Core *core) {
    size_t item_bytes = miss_size(core);
    core->pending_misses.count = core->pending_index = 0;
    for (u32 w = 0; w < core->worker_count; w++) {
        Buffer *misses = &core->workers[w].misses;
        for (size_t i = 0; i < misses->count; i++)
            memcpy(buffer_push(core, &core->pending_misses, item_bytes), misses->items + i * item_bytes, item_bytes);
        misses->count = 0;
    }
}

/* Returns the number of states found so far for the next level. */
u64 count_new_states(const Core *core) {
    u64 total = 0;
    for (u32 w = 0; w < core->worker_count; w++) total += core->workers[w].new_states;
    return total;
}

/* Grows the visited set and sets the fill limit for the next phase, leaving headroom for states that workers have
 * not reported yet. Returns false, with a stop reason, if the state limit or the memory limit has been reached. */
static bool prepare_phase(Core *core, u64 state_limit, u32 workers, int *reason) {
    size_t headroom = workers * MAX_UNREPORTED_STATES;
    while (core->visited.count + MIN_PHASE_HEADROOM + headroom > core->visited.limit)
        if (!visited_grow(core)) {
            *reason = STOP_MEMORY;
            return false;
        }
    if (core->out_of_memory || !core_fits(core, core->allocated + core->worker_count * chunk_bytes(core))) {
        *reason = STOP_MEMORY;
        return false;
    }
    u64 limit = core->visited.limit - headroom;
    if (core->visited.count >= state_limit) {
        *reason = STOP_STATES;
        return false;
    }
    if (!core->near_state_limit) state_limit -= headroom;
    core->fill_limit = limit < state_limit ? limit : state_limit;
    atomic_store(&core->reported_states, core->visited.count);
    return true;
}

/* Expands the current level until it is complete (STOP_NONE), there are misses to resolve, the time slice ends or a
 * limit is reached. The caller passes the state limit in Core.fill_limit. */
int expand_level(Core *core, double seconds) {
    core->deadline = monotonic_seconds() + seconds;
    u64 state_limit = core->fill_limit;
    for (;;) {
        refresh_derived_tables(core);
        keys_widen_if_needed(core);
        /* A small level does not repay the threads, and the logs need a deterministic order. */
        u32 workers = core->worker_count < core_thread_limit ? core->worker_count : core_thread_limit;
        if (core->unit_count < 8 * workers || core->parent_log || core->edge_log) workers = 1;
        core->near_state_limit = core->visited.count + workers * MAX_UNREPORTED_STATES >= state_limit;
        if (core->near_state_limit) workers = 1;
        for (u32 w = 0; w < workers; w++) eval_cache_resize(&core->workers[w]);
        int reason = STOP_NONE;
        if (!prepare_phase(core, state_limit, workers, &reason)) return reason;
        for (u64 w = 0; w < core->worker_count; w++) {
            atomic_store(&core->workers[w].unit_next, (u32)(core->unit_count * w / core->worker_count));
            core->workers[w].unit_end = (u32)(core->unit_count * (w + 1) / core->worker_count);
        }
        atomic_store(&core->stop_reason, STOP_NONE);
        core->workers[0].exclusive = workers == 1;
        u64 before = count_new_states(core);
        run_in_threads(workers, run_worker, core);
        if (workers > 1) core->visited.count += count_new_states(core) - before;
        drop_finished_units(core);
        gather_misses(core);
        if (core->pending_misses.count) return STOP_MISSES;
        if (core->out_of_memory) return STOP_MEMORY;
        int stop = atomic_load(&core->stop_reason);
        if (stop == STOP_TIME) return stop;
        if (!core->unit_count) return STOP_NONE;
    }
}

/* Repeats a missed evaluation with exclusive access. Returns false if Python must evaluate the instance first. */
static bool retry_miss(Core *core, const Miss *miss) {
    Worker *worker = &core->workers[0];
    worker_load(worker, miss->rows);
    if (miss->kind == MISS_TRANSITION) {
        worker->parent = miss->parent;
        return fire_branches(worker, miss->instance, find_branches(worker, miss->instance));
    }
    TreeRef value = evaluate_predicate(worker, miss->instance);
    if (value != REF_UNKNOWN) record_predicate_result(worker, miss->instance, value, miss->rows);
    return value != REF_UNKNOWN;
}

/* Returns a transition whose tree does not cover a state, or NO_ID. A resumed search can have such a transition
 * without a queued miss, because its trees may have been rebuilt. */
u32 find_unknown_transition(Core *core, const u32 *rows) {
    Worker *worker = &core->workers[0];
    worker_load(worker, rows);
    for (u32 t = 0; t < core->transition_count; t++)
        if (!find_branches(worker, t).complete) return t;
    return NO_ID;
}

static bool is_terminal(Core *core, const u32 *rows) {
    Worker *worker = &core->workers[0];
    worker_load(worker, rows);
    for (u32 t = 0; t < core->transition_count; t++)
        if (find_branches(worker, t).count) return false;
    return true;
}

/* Retries the pending misses and returns the first one that needs Python, or NULL if none is left. The returned miss
 * stays queued and is retried by the next call. Whether a state is terminal depends on the misses of its
 * transitions, so a MISS_TERMINAL is first moved to the end of the queue. */
const Miss *next_miss(Core *core) {
    size_t item_bytes = miss_size(core);
    Worker *worker = &core->workers[0];
    worker->exclusive = true;
    for (;; core->pending_index++) {
        if (core->pending_index == core->pending_misses.count) {
            worker_flush(worker);
            if (!worker->misses.count) return NULL;
            gather_misses(core); /* the flush recorded new misses */
        }
        Miss *miss = (Miss *)(void *)(core->pending_misses.items + core->pending_index * item_bytes);
        if (miss->kind == MISS_TERMINAL && !miss->instance) {
            Miss *deferred = buffer_push(core, &core->pending_misses, item_bytes);
            miss = (Miss *)(void *)(core->pending_misses.items + core->pending_index * item_bytes);
            memcpy(deferred, miss, item_bytes);
            deferred->instance = 1;
        } else if (miss->kind == MISS_TERMINAL) {
            if (!is_terminal(core, miss->rows)) continue;
            if (find_unknown_transition(core, miss->rows) != NO_ID) {
                worker_flush(worker);
                return miss;
            }
            check_terminal_states(worker, &worker->current, 1);
        } else if (!retry_miss(core, miss)) {
            worker_flush(worker);
            return miss;
        }
    }
}
