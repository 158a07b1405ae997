/* Predicates on new states, and the states that decide them. */
#include "search/worker.h"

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
    if (value == core->tree[core->transitions + predicate].idle) return;
    worker->deadlocks += has_bit(core->final, predicate);
    hit(worker, predicate, rows);
}

/* Evaluates on each state the predicates in its mask. */
static void evaluate(Worker *worker, u32 *const *states, u32 count) {
    const Tree *trees = worker->core->tree + worker->core->transitions;
    Walks *walks = &worker->predicates;
    for (u32 done = 0; done < count;) {
        done += walks_take(worker, states + done, count - done, true);
        for (const Walk *walk = walks->first; walk < walks->end; walk++) {
            if (!RARELY(walk->at != trees[walk->instance].idle)) continue;
            if (walk->at == REF_UNKNOWN)
                miss(worker, MISS_PREDICATE, walk->instance, walk->rows);
            else
                judge(worker, walk->instance, walk->at, walk->rows);
        }
    }
}

/* States that were expanded have no successor: are they such as may have none? */
void endings(Worker *worker, u32 *const *states, u32 count) {
    const Core *core = worker->core;
    size_t bytes = core->predicate_words * sizeof(u64);
    worker->terminal += count;
    for (u32 i = 0; i < count; i++) memcpy((u8 *)states[i] - bytes, core->final, bytes);
    evaluate(worker, states, count);
    for (u32 i = 0; i < count; i++) memset((u8 *)states[i] - bytes, 0, bytes);
}

/* Judges new states: by their failed assertions, and by the active predicates in their masks. */
void visit(Worker *worker, u32 *const *states, u32 count) {
    const Core *core = worker->core;
    const Pair *active = (const Pair *)core->active;
    for (size_t i = 0, failed = core->failed_block; i < count; i++)
        if (RARELY(states[i][failed])) hit(worker, core->predicates + states[i][failed], states[i]);
    for (size_t k = 0, pairs = core->predicate_words / 2; k < pairs; k++)
        for (size_t i = 0; i < count; i++) ((Pair *)states[i] - pairs)[k] &= active[k];
    rows_filter(core, states, count, core->transition_words, core->predicate_words);
    evaluate(worker, states, count);
}
