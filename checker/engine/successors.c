/* From states to their successors: which instances are enabled, what they make of a state, and whether that is new. */
#include "worker.h"

/* Notes a state that was not known before. */
static void discovered(Worker *worker, const Pending *pending) {
    Core *core = worker->core;
    worker->new_states++;
    if (worker->credit) worker->credit--;
    frontier_append(worker, pending->rows, pending->mask);
    if (core->symmetric) worker->orbit_states += core->permutations / pending->fixed;
    if (core->parents) {
        Origin origin = {pending->parent, pending->instance, pending->branch};
        if (fwrite(&origin, sizeof origin, 1, core->parents) != 1) core->parents_failed = true;
    }
}

/* Gives their keys to the successors on the ring, and asks for their slots all at once: the processor then translates
 * several addresses at a time, which is most of the wait. */
static void make_keys(Worker *worker) {
    const Core *core = worker->core;
    for (u32 i = 0; i < worker->ring_count; i++) {
        Pending *pending = &worker->pending[(worker->ring_first + i) % RING];
        key_of(core, pending->rows, fingerprint_of(core, pending->rows, &pending->fixed), pending->key);
    }
    for (u32 i = 0; i < worker->ring_count; i++)
        seen_prefetch(&core->seen, worker->pending[(worker->ring_first + i) % RING].key[0]);
    worker->ring_keyed = worker->ring_count;
}

/* Takes the first successors off the ring: those that are new go to the frontier. A worker that is alone makes room
 * for them; the others were granted it beforehand. */
static void settle(Worker *worker) {
    Core *core = worker->core;
    u32 count = worker->ring_keyed, found = 0;
    if (worker->alone && !seen_has_room(core, count)) core->out_of_memory = true;
    const Seen seen = core->seen;
    const Pending *fresh[BATCH];
    for (u32 i = 0; i < count && !core->out_of_memory; i++) {
        fresh[found] = &worker->pending[(worker->ring_first + i) % RING];
        found += seen_insert(&seen, fresh[found]->key);
    }
    for (u32 i = 0; i < found; i++) {
        point_at(core, fresh[i]->rows, worker->settled_at + i * core->blocks);
        discovered(worker, fresh[i]);
    }
    for (u32 i = 0; i < found; i++) visit(worker, i, fresh[i]->rows, fresh[i]->mask + core->transition_words);
    worker->ring_first += count;
    worker->ring_count -= count;
    if (worker->alone) core->seen.count += found;
    visited(worker, found);
    make_keys(worker);
}

void worker_flush(Worker *worker) {
    while (worker->ring_count) settle(worker);
}

/* Puts the successor made on the ring, from where it goes to the seen table a little later. */
void emit(Worker *worker) {
    Pending *pending = worker->made;
    pending->parent = worker->parent;
    pending->instance = worker->instance;
    pending->branch = worker->branch;
    if (++worker->ring_count - worker->ring_keyed == BATCH) settle(worker);
    worker->made = &worker->pending[(worker->ring_first + worker->ring_count) % RING];
}

/* Adds an initial state, the state at hand, with its number in place of a parent. */
void begin_with(Worker *worker, const u32 *rows, u64 number) {
    const Core *core = worker->core;
    if (owner_of(core, fingerprint_of(core, rows, NULL)) != core->rank) return;
    worker_load(worker, rows);
    copy_rows(worker->made->rows, worker->loaded.rows, core->quads);
    copy_mask(worker->made->mask, core->all, core->words);
    worker->parent = number;
    worker->instance = worker->branch = 0;
    worker->generated++;
    emit(worker);
}

static Memo *memo_for(Worker *worker, u32 row, u32 op) {
    Core *core = worker->core;
    Memo *memo = memo_find(core, row, op);
    if (memo || !worker->alone) return memo;
    memo = memo_make(core, row, op);
    u32 number = core->op[op].block; /* a new row may have moved the others */
    worker->loaded.row_at[number] = row_ids(&core->block[number], worker->loaded.rows[number]);
    if (memo && core->store == STORE_EXACT && memo->row >> core->width[number]) {
        worker_flush(worker);
        if (!keys_repack(core)) core->out_of_memory = true;
    }
    return memo;
}

/* Works out what a leaf makes of the state at hand; false when that is not known. A transition that was disabled
 * stays so, and a predicate that was evaluated keeps its value, unless it read something that has changed. */
bool successor(Worker *worker, const Leaf *leaf) {
    Core *core = worker->core;
    u32 words = core->words;
    const LeafOp *ops = core->leaf_ops + leaf->first;
    u32 *next = worker->made->rows;
    u64 *mask = worker->made->mask;
    copy_rows(next, worker->loaded.rows, core->quads);
    copy_mask(mask, worker->loaded.enabled, words);
    for (u32 i = 0; i < leaf->count; i++) {
        u32 number = ops[i].block, old = worker->loaded.rows[number];
        const Memo *memo = memo_for(worker, old, ops[i].op);
        if (!memo) return false;
        next[number] = memo->row;
        __builtin_prefetch(row_hash(&core->block[number], memo->row));
        const u64 *affected = core->masks + (size_t)memo->mask * words;
        mask_or(mask, affected, words);
    }
    return true;
}

/* Calls `fire` for every leaf that the loaded state leads to from `at`; sets `knows` to false at what is unknown. */
void walk(Worker *worker, Ref at, Fire fire) {
    at = descend(worker, at);
    if (at & REF_CHOICE) {
        const Node *node = &worker->core->node[at & REF_INDEX];
        for (u32 i = 0; i < node->slot; i++) walk(worker, node_follow(node, i), fire);
    } else if (at & REF_LEAF) {
        fire(worker, &worker->core->leaf[at & REF_INDEX]);
    } else if (at == REF_UNKNOWN) {
        worker->knows = false;
    }
}

static void count(Worker *worker, const Leaf *leaf) {
    (void)leaf;
    worker->leaves++;
}

static void prove(Worker *worker, const Leaf *leaf) {
    worker->leaves++;
    if (!successor(worker, leaf)) worker->knows = false;
}

/* Counts the leaves that the loaded state leads to. */
void walk_count(Worker *worker, Ref at) {
    worker->leaves = 0;
    worker->knows = true;
    walk(worker, at, count);
}

static void fire(Worker *worker, const Leaf *leaf) {
    if (!successor(worker, leaf)) {
        worker->knows = false;
        return;
    }
    worker->fired[worker->instance]++;
    worker->generated++;
    bool moved = !same_rows(worker->made->rows, worker->loaded.rows, worker->core->quads);
    if (moved && !(worker->core->ranks > 1 && send_away(worker))) emit(worker);
    worker->branch++;
}

/* Fires one instance of the loaded state; false when something about it is not known, and then nothing fired. */
bool take(Worker *worker, u32 instance, Ref at) {
    worker->instance = instance;
    worker->branch = 0;
    worker->knows = true;
    if (at & REF_CHOICE) { /* several branches: all or none */
        worker->leaves = 0;
        walk(worker, at, prove);
        if (!worker->knows) return false;
    }
    if (at & REF_LEAF)
        fire(worker, &worker->core->leaf[at & REF_INDEX]);
    else
        walk(worker, at, fire);
    return worker->knows;
}

/* The loaded state has no successor: is it one that may have none? */
void ending(Worker *worker, const u32 *rows) {
    const Core *core = worker->core;
    worker->terminal++;
    for (u32 p = 0; p < core->predicates; p++) {
        if (!core->final[p]) continue;
        Ref value = predicate_value(worker, p);
        if (value == REF_UNKNOWN)
            miss(worker, MISS_PREDICATE, p, rows);
        else
            judge(worker, p, value, rows);
    }
}

/* Fetches the effects that firing leaves of a state of the batch will look up. */
static inline void foresee(const Worker *worker, u32 index) {
    const Core *core = worker->core;
    const u32 *rows = worker->batch.rows + index * core->quads * QUAD;
    if (!core->memo) return;
    for (u32 walk = worker->first_walk[index]; walk < worker->first_walk[index + 1]; walk++) {
        Ref at = worker->transitions.reached[walk];
        if (!(at & REF_LEAF)) continue;
        const Leaf *leaf = &core->leaf[at & REF_INDEX];
        const LeafOp *ops = core->leaf_ops + leaf->first;
        for (u32 i = 0; i < leaf->count; i++)
            __builtin_prefetch(&core->memo[memo_home(core, memo_key(rows[ops[i].block], ops[i].op))]);
    }
}

/* Loads states of a chunk as the batch and follows the trees of their transitions. */
void survey(Worker *worker, const Chunk *chunk, u32 from, u32 count) {
    const Core *core = worker->core;
    for (u32 i = 0; i < count; i++) {
        at_hand(worker, i);
        decode(core, chunk, from + i, worker->loaded.rows);
        fetch_rows(core, worker->loaded.rows, worker->loaded.row_at);
    }
    Walks *walks = &worker->transitions;
    walks->count = 0;
    for (u32 i = 0; i < count; i++) {
        at_hand(worker, i);
        memcpy(worker->loaded.enabled, state_mask(core, chunk, from + i), core->transition_words * sizeof(u64));
        worker->first_walk[i] = walks->count;
        for (u32 w = 0; w < core->transition_words; w += 2) {
            u64 *bits = worker->loaded.enabled + w;
            unsettled(core, worker->loaded.row_at, w, bits);
            walks_begin(core, walks, worker->loaded.rows, worker->loaded.row_at, core->tree, w, bits);
        }
    }
    worker->first_walk[count] = walks->count;
    walks_follow(core, walks);
    for (u32 i = 0; i < count; i++) foresee(worker, i);
}

/* Makes the successors of a state of the batch. Those before it in the batch may have made rows, and then its own may
 * have moved: it is pointed at them again where they are still to be read. */
void expand(Worker *worker, u32 index) {
    Core *core = worker->core;
    const Walks *walks = &worker->transitions;
    at_hand(worker, index);
    const u32 *rows = worker->loaded.rows;
    u32 first = worker->first_walk[index], end_walk = worker->first_walk[index + 1];
    u64 successors = end_walk - first;
    bool enabled = false, unknown = false;
    for (u32 walk = first; walk < end_walk; walk++) {
        u32 instance = walks->instance[walk];
        Ref *at = &walks->reached[walk];
        if (*at & REF_CHOICE) {
            point_at(core, rows, worker->loaded.row_at);
            walk_count(worker, *at);
            successors += worker->leaves;
            if (!worker->leaves) *at = worker->knows ? REF_FALSE : REF_UNKNOWN;
        }
        if (*at == REF_FALSE) {
            worker->loaded.enabled[instance / 64] &= ~((u64)1 << instance % 64);
        } else if (*at == REF_UNKNOWN) {
            miss(worker, MISS_TRANSITION, instance, rows);
            unknown = true;
        } else {
            enabled = true;
        }
    }
    bool wide = successors > WIDE && !worker->alone;
    for (u32 walk = first; walk < end_walk; walk++) {
        Ref at = walks->reached[walk];
        if (at & (REF_LEAF | REF_CHOICE) && (wide || !take(worker, walks->instance[walk], at)))
            miss(worker, MISS_TRANSITION, walks->instance[walk], rows);
    }
    if (wide) atomic_store_explicit(&core->stop, STOP_MISSES, memory_order_relaxed);
    if (!enabled && unknown) {
        miss(worker, MISS_TERMINAL, 0, rows);
    } else if (!enabled) {
        point_at(core, rows, worker->loaded.row_at);
        ending(worker, rows);
    }
}
