/* From states to their successors: which instances are enabled, and what they make of a state. */
#include "search/worker.h"

static inline void copy_state(const Core *core, u32 *to, u32 *from) {
    Pair *after = (Pair *)mask_of(core, to), *before = (Pair *)mask_of(core, from);
    size_t pairs = core->pairs;
    after[0] = before[0], after[1] = before[1], after[2] = before[2];
    for (size_t k = 3; k < pairs; k++) after[k] = before[k];
}

/* Applies an operation to a state whose mask has so many pairs; false when its effect is not known. A transition that
 * was disabled stays so, and a predicate keeps its value, unless it read something that has changed. */
static inline bool apply(Core *core, Change change, size_t pairs, bool alone) {
    u32 *row = &change.rows[change.op.block];
    u64 key = memo_key(*row, change.op.op);
    const Memo *memo = &core->memo[memo_home(core->memo_bits, key)];
    memo += memo_holds(memo) != key; /* a second look that costs no branch */
    if (RARELY(memo_holds(memo) != key) && !(memo = memo_for(core, key, alone))) return false;
    const Pair *affected = (const Pair *)core->masks + memo->mask;
    Pair *mask = (Pair *)change.rows - pairs;
    *row = memo->row;
    mask[0] |= affected[0], mask[1] |= affected[1];
    for (size_t k = 2; k < pairs; k++) mask[k] |= affected[k];
    return true;
}

/* Makes the successor under way, by a leaf from the state at hand; false when that is not known. */
bool successor(Worker *worker, const Leaf *leaf) {
    Core *core = worker->core;
    u32 *rows = under_way(worker);
    copy_state(core, rows, worker->loaded);
    for (u32 k = 0; k < leaf->count; k++)
        if (!apply(core, (Change){rows, leaf->ops[k]}, core->words / 2, worker->alone)) return false;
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
    worker->made->origin[worker->made->count] = (Origin){worker->parent, worker->instance, worker->branch++};
    if (worker->core->trail) leave_trail(worker);
    emit(worker, 1);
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
    walk(worker, at, fire);
    return worker->knows;
}

/* Makes a state of the batch the one at hand; returns its number there. */
static u32 at_hand(Worker *worker, u32 *rows) {
    u32 index = (u32)((Pair *)rows - (Pair *)worker->expanded->rows[0]) / worker->core->pairs;
    worker->loaded = rows;
    worker->parent = worker->core->parent_position + index;
    return index;
}

/* Looks into the choices of the state at hand, from one of its walks on, and notes what is not known. Adds to the
 * number of successors; returns the first walk of the next state. */
static Walk *examine(Worker *worker, Walk *walk, u64 *successors) {
    const Walks *walks = &worker->transitions;
    const u32 *rows = worker->loaded;
    bool enabled = false, unknown = false;
    while (walk > walks->first && walk[-1].rows == rows) walk--;
    for (; walk < walks->end && walk->rows == rows; walk++) {
        if (walk->at & REF_CHOICE) {
            walk_count(worker, walk->at);
            *successors += worker->leaves;
            if (!worker->leaves) walk->at = worker->knows ? REF_FALSE : REF_UNKNOWN;
        }
        if (walk->at == REF_UNKNOWN) miss(worker, MISS_TRANSITION, walk->instance, rows);
        unknown |= walk->at == REF_UNKNOWN;
        enabled |= walk->at > REF_FALSE;
    }
    if (unknown && !enabled) miss(worker, MISS_TERMINAL, 0, rows);
    return walk;
}

/* Selects the walks of enabled instances, and takes the disabled ones out of the masks. Returns the end of the
 * selection; the batch ends early where choices lead to WIDE successors. */
static Walk **select_enabled(Worker *worker, u64 *successors) {
    const Walks *walks = &worker->transitions;
    const Core *core = worker->core;
    Walk **enabled = walks->some;
    for (Walk *walk = walks->first, *examined = walk, *end = walks->end; walk < end; walk++) {
        if (RARELY(walk->at == REF_UNKNOWN || walk->at & REF_CHOICE) && walk >= examined) {
            u32 index = at_hand(worker, walk->rows);
            examined = examine(worker, walk, successors);
            if (*successors >= WIDE) end = examined, worker->expanded->count = index + 1;
        }
        Ref at = walk->at;
        mask_of(core, walk->rows)[walk->instance / 64] ^= (u64)(at == REF_FALSE) << walk->instance % 64;
        *enabled = walk;
        enabled += at > REF_FALSE;
    }
    *successors += (u64)(enabled - walks->some);
    return enabled;
}

/* Fires walks that have led to leaves, and for whose successors there is room in the batch: all, or none. */
static bool fire_leaves(Worker *worker, Walk *const *walks, u32 count) {
    Core *core = worker->core;
    u32 *const *made = worker->made->rows + worker->made->count;
    Change *changes = worker->changes, *end = changes;
    for (size_t i = 0; i < count; i++) {
        Leaf leaf = core->leaf[walks[i]->at & REF_INDEX];
        u32 *rows = made[i];
        copy_state(core, rows, walks[i]->rows);
        for (size_t k = 0; k < AT_ONCE; k++) end[k] = (Change){rows, leaf.ops[k]};
        for (size_t k = AT_ONCE; RARELY(k < leaf.count); k++) end[k] = (Change){rows, leaf.ops[k]};
        end += leaf.count;
    }
    for (const Change *c = changes; c < end; c++)
        __builtin_prefetch(&core->memo[memo_home(core->memo_bits, memo_key(c->rows[c->op.block], c->op.op))]);
    size_t pairs = core->words / 2;
    for (const Change *c = changes; c < end; c++)
        if (!apply(core, *c, pairs, worker->alone)) return false;
    for (size_t i = 0; i < count; i++) worker->fired[walks[i]->instance]++;
    worker->generated += count;
    emit(worker, count);
    return true;
}

/* Fires enabled walks in their order: leaves many at a time, unless their origins are to be noted. */
static void fire_all(Worker *worker, Walk **next, Walk **end) {
    Ref plain = worker->core->parents || worker->core->trail ? 0 : REF_LEAF;
    while (next < end) {
        Walk **run = next, **full = end - next < BATCH - worker->made->count ? end : next + BATCH - worker->made->count;
        while (next < full && (*next)->at & plain) next++;
        if (next > run && fire_leaves(worker, run, (u32)(next - run))) continue;
        if (next == run) next++;
        for (; run < next; run++) {
            at_hand(worker, (*run)->rows);
            if (!take(worker, (*run)->instance, (*run)->at)) miss(worker, MISS_TRANSITION, (*run)->instance, (*run)->rows);
        }
    }
}

/* Selects the states that have no transition left in their masks; returns their number. */
static u32 select_terminal(const Core *core, const Batch *batch, u32 **terminal) {
    u32 count = 0;
    for (u32 i = 0; i < batch->count; i++) {
        const Pair *mask = (const Pair *)mask_of(core, terminal[count] = batch->rows[i]);
        Pair enabled = mask[0];
        for (u32 k = 1; k < core->transition_words / 2; k++) enabled |= mask[k];
        count += !pair_any(enabled);
    }
    return count;
}

/* Makes the successors of states of a chunk: of `count`, or of fewer where they have many. Returns of how many. */
u32 expand(Worker *worker, const Chunk *chunk, u32 from, u32 count) {
    Core *core = worker->core;
    Batch *batch = worker->expanded;
    batch->count = count;
    frontier_load(core, chunk, from, batch);
    rows_filter(core, batch->rows, count, 0, core->transition_words);
    batch->count = walks_take(worker, batch->rows, count, false);
    u64 successors = 0;
    Walk **end = select_enabled(worker, &successors);
    if (successors <= 2 * WIDE || worker->alone) {
        fire_all(worker, worker->transitions.some, end);
    } else {
        for (Walk **w = worker->transitions.some; w < end; w++) miss(worker, MISS_TRANSITION, (*w)->instance, (*w)->rows);
        atomic_store_explicit(&core->stop, STOP_MISSES, memory_order_relaxed);
    }
    u32 *terminal[BATCH];
    endings(worker, terminal, select_terminal(core, batch, terminal));
    if (core->parents) core->parent_position += batch->count;
    return batch->count;
}
