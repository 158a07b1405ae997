/* Successor generation: finds the enabled transitions of a batch of states and applies their leaves.
 *
 * Evaluation is incremental. A successor inherits its parent's mask, from which the disabled transitions have been
 * removed, and adds the instances that its ops affect (tables/write_cache.c). No other instance is evaluated again.
 */
#include "search/worker.h"

/* The sizes of an unpacked state, in vectors. Passing them by value spares the loops from reloading them after each
 * store, and constant sizes let the compiler unroll the loops. */
typedef struct {
    size_t mask, total;
} StateSize;

static inline StateSize get_state_size(const Core *core) {
    return (StateSize){core->mask_words / 2, core->state_vectors};
}

/* Copies the mask and row ids of an unpacked state. */
static inline void copy_state(StateSize size, u32 *to, const u32 *from) {
    Vec128 *target = (Vec128 *)to - size.mask;
    const Vec128 *source = (const Vec128 *)from - size.mask;
    target[0] = source[0], target[1] = source[1], target[2] = source[2];
    for (size_t k = 3; k < size.total; k++) target[k] = source[k];
}

/* Stores the row of a write-cache entry in a state, and adds the affected instances to the state's mask. */
static inline void apply_entry(StateSize size, const u64 *masks, const WriteCacheEntry *entry, u32 *rows, u32 block) {
    const Vec128 *affected = (const Vec128 *)masks + entry->mask_offset;
    Vec128 *mask = (Vec128 *)rows - size.mask;
    rows[block] = entry->row;
    mask[0] |= affected[0], mask[1] |= affected[1];
    for (size_t k = 2; k < size.mask; k++) mask[k] |= affected[k];
}

/* Applies a leaf to the current state and leaves the result in successor_rows. Returns false on a miss. */
bool build_successor(Worker *worker, const Leaf *leaf) {
    Core *core = worker->core;
    u32 *rows = successor_rows(worker);
    copy_state(get_state_size(core), rows, worker->current);
    for (const LeafOp *op = leaf->ops; op < leaf->ops + leaf->count; op++) {
        const WriteCacheEntry *entry =
            write_cache_get(core, write_cache_key(rows[op->block], op->op), worker->exclusive);
        if (!entry) return false;
        apply_entry(get_state_size(core), core->masks, entry, rows, op->block);
    }
    return true;
}

/* Returns the branches that the current state reaches from `ref`. Those collected earlier stay valid. */
static Branches collect_branches(Worker *worker, TreeRef ref) {
    size_t first = worker->leaves.count;
    bool complete = append_leaves(worker, ref);
    return (Branches){first, (u32)(worker->leaves.count - first), complete};
}

/* Returns the branches of a transition in the current state. Those collected earlier become invalid. */
Branches find_branches(Worker *worker, u32 instance) {
    worker->leaves.count = 0;
    return collect_branches(worker, worker->core->trees[instance].root);
}

/* Returns whether the branches are complete and all of their successors can be built. Emits nothing. */
bool probe_branches(Worker *worker, Branches branches) {
    bool known = branches.complete;
    for (u32 i = 0; i < branches.count; i++) known &= build_successor(worker, branch_leaf(worker, branches, i));
    return known;
}

/* Emits all successors of the current state under one instance. On a miss, emits none and returns false, so that the
 * retry does not count a step twice. */
bool fire_branches(Worker *worker, u32 instance, Branches branches) {
    if (!probe_branches(worker, branches)) return false;
    for (u32 i = 0; i < branches.count; i++) {
        /* This cannot miss after the probe, which also leaves a single successor in place. */
        if (branches.count > 1) build_successor(worker, branch_leaf(worker, branches, i));
        worker->fired[instance]++;
        worker->generated++;
        worker->filling->parent_links[worker->filling->count] = (ParentLink){worker->parent, instance, i};
        if (worker->core->edge_log) log_edge(worker);
        emit_successors(worker, 1);
    }
    return true;
}

/* Makes a state of the expanding batch the current state and returns its index in the batch. */
static u32 select_state(Worker *worker, u32 *rows) {
    u32 index = (u32)((Vec128 *)rows - (Vec128 *)worker->expanding->rows[0]) / worker->core->state_vectors;
    worker->current = rows;
    worker->parent = worker->batch_position + index;
    return index;
}

/* Handles the choices and unknown results among all cursors of the current state; `cursor` is any one of them.
 * Records misses, keeps the branches of each choice for firing and adds their number to `successors`. Returns the
 * first cursor of the next state. */
static TreeCursor *examine_state(Worker *worker, TreeCursor *cursor, u64 *successors) {
    const CursorBatch *cursors = &worker->transition_cursors;
    const u32 *rows = worker->current;
    bool enabled = false, unknown = false;
    while (cursor > cursors->first && cursor[-1].rows == rows) cursor--;
    for (; cursor < cursors->end && cursor->rows == rows; cursor++) {
        if (cursor->ref & REF_CHOICE) {
            Branches branches = collect_branches(worker, cursor->ref);
            worker->choice_branches[cursor - cursors->first] = branches;
            *successors += branches.count;
            if (!branches.count) cursor->ref = branches.complete ? REF_FALSE : REF_UNKNOWN;
        }
        if (cursor->ref == REF_UNKNOWN) record_miss(worker, MISS_TRANSITION, cursor->instance, rows);
        unknown |= cursor->ref == REF_UNKNOWN;
        enabled |= cursor->ref > REF_FALSE;
    }
    if (unknown && !enabled) record_miss(worker, MISS_TERMINAL, 0, rows);
    return cursor;
}

/* Collects the cursors of enabled instances in CursorBatch.selected and returns the end of that list. Clears the
 * mask bits of disabled instances. Truncates the batch once choices yield BATCH_WORK_LIMIT successors. */
static TreeCursor **select_enabled(Worker *worker, u64 *successors) {
    const CursorBatch *cursors = &worker->transition_cursors;
    const Core *core = worker->core;
    TreeCursor **enabled = cursors->selected;
    worker->leaves.count = 0;
    for (TreeCursor *cursor = cursors->first, *examined = cursor, *end = cursors->end; cursor < end; cursor++) {
        if (UNLIKELY(cursor->ref == REF_UNKNOWN || cursor->ref & REF_CHOICE) && cursor >= examined) {
            u32 index = select_state(worker, cursor->rows);
            examined = examine_state(worker, cursor, successors);
            if (*successors >= BATCH_WORK_LIMIT) end = examined, worker->expanding->count = index + 1;
        }
        TreeRef ref = cursor->ref;
        mask_of(core, cursor->rows)[cursor->instance / 64] ^= (u64)(ref == REF_FALSE) << cursor->instance % 64;
        *enabled = cursor;
        enabled += ref > REF_FALSE;
    }
    *successors += (u64)(enabled - cursors->selected);
    return enabled;
}

/* Records the parents and instances of the successors that `count` cursors are about to emit. */
static void link_parents(Worker *worker, TreeCursor *const *cursors, u32 count) {
    ParentLink *links = worker->filling->parent_links + worker->filling->count;
    const Vec128 *first = (const Vec128 *)worker->expanding->rows[0];
    u64 reciprocal = ((u64)1 << 32) / worker->core->state_vectors + 1; /* replaces a division in the loop */
    for (size_t i = 0; i < count; i++) {
        u64 index = (u64)((const Vec128 *)cursors[i]->rows - first) * reciprocal >> 32;
        links[i] = (ParentLink){worker->batch_position + index, cursors[i]->instance, 0};
    }
}

/* Copies the states of `count` cursors to the filling batch and lists their ops. Returns the end of the list. */
static inline PendingOp *copy_parents(const Worker *worker, StateSize size, TreeCursor *const *cursors, u32 count) {
    u32 *const *successors = worker->filling->rows + worker->filling->count;
    const Leaf *leaves = worker->core->leaves;
    PendingOp *end = worker->pending_ops;
    for (size_t i = 0; i < count; i++) {
        Leaf leaf = leaves[cursors[i]->ref & REF_INDEX];
        u32 *rows = successors[i];
        copy_state(size, rows, cursors[i]->rows);
        for (size_t k = 0; k < OP_UNROLL; k++) end[k].rows = rows, end[k].op = leaf.ops[k];
        for (size_t k = OP_UNROLL; UNLIKELY(k < leaf.count); k++) end[k].rows = rows, end[k].op = leaf.ops[k];
        end += leaf.count;
    }
    return end;
}

/* Applies the worker's pending ops, prefetching all write-cache entries first. Returns false on a miss. */
static inline bool apply_ops(const Worker *worker, StateSize size, const PendingOp *end) {
    Core *core = worker->core;
    const WriteCacheEntry *cache = core->write_cache;
    const u64 *masks = core->masks;
    u32 bits = core->write_cache_bits;
    for (PendingOp *pending = worker->pending_ops; pending < end; pending++) {
        pending->key = write_cache_key(pending->rows[pending->op.block], pending->op.op);
        __builtin_prefetch(&cache[pending->home = write_cache_home(bits, pending->key)]);
    }
    for (const PendingOp *next = worker->pending_ops; next < end; next++) {
        PendingOp pending = *next;
        u64 key = pending.key;
        const WriteCacheEntry *entry = &cache[pending.home]; /* in bounds even if the cache has grown since */
        entry += write_cache_load_key(entry) != key;         /* branchless second probe */
        if (UNLIKELY(write_cache_load_key(entry) != key)) {
            if (!(entry = write_cache_get(core, key, worker->exclusive))) return false;
            cache = core->write_cache, masks = core->masks; /* they may have grown */
        }
        apply_entry(size, masks, entry, pending.rows, pending.op.block);
    }
    return true;
}

/* Builds the successors of `count` cursors that are at leaves. Returns false on a miss. The most common sizes of a
 * state get their own copies of the loops. */
static __attribute__((noinline)) bool build_successors(const Worker *worker, TreeCursor *const *cursors, u32 count) {
    StateSize size = get_state_size(worker->core);
    const PendingOp *end = size.total == 5   ? copy_parents(worker, (StateSize){size.mask, 5}, cursors, count)
                           : size.total == 6 ? copy_parents(worker, (StateSize){size.mask, 6}, cursors, count)
                           : size.total == 7 ? copy_parents(worker, (StateSize){size.mask, 7}, cursors, count)
                                             : copy_parents(worker, size, cursors, count);
    if (size.mask == 2) return apply_ops(worker, (StateSize){2, size.total}, end);
    if (size.mask == 3) return apply_ops(worker, (StateSize){3, size.total}, end);
    return apply_ops(worker, size, end);
}

/* The fast path: emits the successors of `count` cursors that are at leaves. The filling batch must have room for
 * them. On a miss, emits none and returns false. */
static bool fire_leaves(Worker *worker, TreeCursor *const *cursors, u32 count) {
    if (!build_successors(worker, cursors, count)) return false;
    for (size_t i = 0; i < count; i++) worker->fired[cursors[i]->instance]++;
    worker->generated += count;
    if (worker->consume_successors) link_parents(worker, cursors, count);
    emit_successors(worker, count);
    return true;
}

/* Fires enabled cursors in order. Runs of leaves use fire_leaves. Choices, runs with a miss, and all steps of a
 * logged search are fired one by one. */
static void fire_enabled(Worker *worker, TreeCursor **next, TreeCursor **end) {
    TreeRef batchable = worker->core->parent_log || worker->core->edge_log ? 0 : REF_LEAF;
    while (next < end) {
        TreeCursor **run_start = next, **batch_end = end - next < BATCH_SIZE - worker->filling->count
                                                         ? end
                                                         : next + BATCH_SIZE - worker->filling->count;
        while (next < batch_end && (*next)->ref & batchable) next++;
        if (next > run_start && fire_leaves(worker, run_start, (u32)(next - run_start))) continue;
        if (next == run_start) next++;
        for (; run_start < next; run_start++) {
            const TreeCursor *cursor = *run_start;
            select_state(worker, cursor->rows);
            Branches branches = cursor->ref & REF_CHOICE
                                    ? worker->choice_branches[cursor - worker->transition_cursors.first]
                                    : collect_branches(worker, cursor->ref);
            if (!fire_branches(worker, cursor->instance, branches))
                record_miss(worker, MISS_TRANSITION, cursor->instance, cursor->rows);
        }
    }
}

/* Collects the states whose masks contain no transition, and returns their number. */
static u32 select_terminal(const Core *core, const StateBatch *batch, u32 **terminal) {
    u32 count = 0;
    for (u32 i = 0; i < batch->count; i++) {
        const Vec128 *mask = (const Vec128 *)mask_of(core, terminal[count] = batch->rows[i]);
        Vec128 enabled = mask[0];
        for (u32 k = 1; k < core->transition_words / 2; k++) enabled |= mask[k];
        count += !vec_any(enabled);
    }
    return count;
}

/* Emits the successors of the expanding batch. Shortens the batch if its states need many evaluations or have many
 * successors. */
void generate_successors(Worker *worker) {
    Core *core = worker->core;
    StateBatch *batch = worker->expanding;
    filter_candidates(core, batch->rows, batch->count, 0, core->transition_words);
    batch->count = evaluate_trees(worker, batch->rows, batch->count, false);
    u64 successors = 0;
    TreeCursor **end = select_enabled(worker, &successors);
    if (successors <= 2 * BATCH_WORK_LIMIT || worker->exclusive || worker->consume_successors) {
        fire_enabled(worker, worker->transition_cursors.selected, end);
    } else {
        /* This many successors could exceed the headroom of the visited set. Defer them to the exclusive worker. */
        for (TreeCursor **cursor = worker->transition_cursors.selected; cursor < end; cursor++)
            record_miss(worker, MISS_TRANSITION, (*cursor)->instance, (*cursor)->rows);
        atomic_store_explicit(&core->stop_reason, STOP_MISSES, memory_order_relaxed);
    }
}

/* Expands up to `count` states of a chunk, starting at index `from`. Returns the number expanded. */
u32 expand_batch(Worker *worker, const FrontierChunk *chunk, u32 from, u32 count) {
    Core *core = worker->core;
    StateBatch *batch = worker->expanding;
    batch->count = count;
    worker->batch_position = core->parent_position;
    frontier_load(core, chunk, from, batch);
    generate_successors(worker);
    u32 *terminal[BATCH_SIZE];
    check_terminal_states(worker, terminal, select_terminal(core, batch, terminal));
    if (core->parent_log) core->parent_position += batch->count;
    return batch->count;
}
