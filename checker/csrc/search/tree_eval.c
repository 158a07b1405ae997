/* Evaluates the decision trees of many states at once.
 *
 * Most evaluations are answered by the worker's direct-mapped cache, whose key is the tree's version and the classes
 * of the state's rows (tables/row_classes.c). The full key is compared, so a cache hit is exact. The remaining
 * cursors advance in lockstep, which lets their memory accesses overlap.
 */
#include "search/worker.h"

#define BIT_UNROLL 3            /* mask bits handled per loop iteration, without testing whether they exist */
#define VERSION_SALT 0x61c88647 /* maps equal classes of different trees to different cache positions */

/* Sizes a worker's cache to at least twelve entries per tree node, within 64 KiB and 16 MiB. Call only between
 * phases. */
void eval_cache_resize(Worker *worker) {
    u32 bits = 12;
    while (bits < 20 && 1u << bits < (u64)12 * worker->core->node_count) bits++;
    if (bits == worker->eval_cache_bits) return;
    size_t old_bytes = worker->eval_cache ? sizeof(EvalCacheEntry) << worker->eval_cache_bits : 0,
           new_bytes = sizeof(EvalCacheEntry) << bits;
    worker->eval_cache = core_realloc(worker->core, worker->eval_cache, old_bytes, new_bytes);
    memset(worker->eval_cache, 0xff, new_bytes); /* no tree has this version */
    worker->eval_cache_bits = bits;
}

/* Appends a cursor for each set bit; bit 0 stands for instance `first`. May write one cursor past the returned end. */
static inline TreeCursor *append_cursors(TreeCursor *cursor, u32 *rows, u32 first, u64 bits) {
    do
        for (u32 k = 0; k < BIT_UNROLL; k++, bits &= bits - 1) {
            cursor->rows = rows;
            cursor->instance = first + (u32)__builtin_ctzll(bits | (u64)1 << 63);
            cursor += bits != 0;
        }
    while (bits);
    return cursor;
}

/* Returns the cache key of a state for a tree, and its index in a cache of 2^bits entries. */
static inline EvalCacheEntry eval_cache_key(const Tree *tree, const u32 *rows, u32 bits) {
    u64 classes = 0;
#pragma GCC unroll 4
    for (u32 k = 0; k < MAX_CLASSIFIERS; k++)
        classes |= (u64)__atomic_load_n(&tree->row_classes[k][rows[tree->blocks[k]]], __ATOMIC_RELAXED) << 16 * k;
    u32 index = (u32)((classes + (u64)tree->version * VERSION_SALT) * GOLDEN_RATIO >> (64 - bits));
    return (EvalCacheEntry){classes, tree->version, .index = index};
}

/* Sets each cursor to its cached result, or to REF_UNKNOWN if there is none. Collects the cursors that are not final
 * in CursorBatch.selected and returns their number. An unclassified row has class 0, which no entry contains. */
static size_t eval_cache_lookup(const Worker *worker, const CursorBatch *cursors, const Tree *trees) {
    const EvalCacheEntry *cache = worker->eval_cache;
    u32 bits = worker->eval_cache_bits;
    TreeCursor *first = cursors->first, *end = cursors->end, **unresolved = cursors->selected;
    EvalCacheEntry *lookup = cursors->lookups;
    for (const TreeCursor *cursor = first; cursor < end; cursor++, lookup++) {
        *lookup = eval_cache_key(&trees[cursor->instance], cursor->rows, bits);
        __builtin_prefetch(&cache[lookup->index]);
    }
    size_t unresolved_count = 0;
    lookup = cursors->lookups;
    for (TreeCursor *cursor = first; cursor < end; cursor++, lookup++) {
        const EvalCacheEntry *entry = &cache[lookup->index];
        bool is_miss =
            UNLIKELY(entry->row_classes != lookup->row_classes || entry->tree_version != lookup->tree_version);
        unresolved[unresolved_count] = cursor;
        cursor->ref = is_miss ? REF_UNKNOWN : entry->result;
        unresolved_count += is_miss ? 1 : (cursor->ref & REF_READ) != 0;
    }
    return unresolved_count;
}

/* Advances the first `count` selected cursors, one node each per round, until none is at a read node. A node that
 * carries `stop_flag` also stops its cursor. */
static void advance_cursors(const Core *core, const CursorBatch *cursors, size_t count, TreeRef stop_flag) {
    const Node *nodes = core->nodes;
    const Slot *slots = core->slots;
    for (TreeCursor **source = cursors->selected, **advancing = cursors->advancing; count; source = advancing) {
        size_t previous_count = count;
        for (size_t i = count = 0; i < previous_count; i++) {
            const TreeCursor *cursor = advancing[count] = source[i];
            count += (cursor->ref & (REF_READ | stop_flag)) == REF_READ;
        }
        for (size_t i = 0; i < count; i++)
            advancing[i]->ref = node_next(nodes, slots, advancing[i]->ref, advancing[i]->rows);
    }
}

/* Caches the position of a cursor, unless it is unknown, the tree's classifiers are out of date, or a row has no
 * class. */
static void eval_cache_store(Worker *worker, const Tree *tree, const TreeCursor *cursor) {
    if (!tree->version || cursor->ref == REF_UNKNOWN) return;
    for (u32 k = 0; k < MAX_CLASSIFIERS; k++)
        if (!classify_row(worker->core, tree->classifiers[k], cursor->rows[tree->classifiers[k]->block])) return;
    EvalCacheEntry key = eval_cache_key(tree, cursor->rows, worker->eval_cache_bits);
    worker->eval_cache[key.index] = (EvalCacheEntry){key.row_classes, key.tree_version, .result = cursor->ref};
}

/* Advances every cursor to a leaf, a choice, an outcome or REF_UNKNOWN. */
static __attribute__((noinline)) void resolve_cursors(Worker *worker, const CursorBatch *cursors, const Tree *trees) {
    size_t unresolved_count = eval_cache_lookup(worker, cursors, trees), miss_count = 0;
    TreeCursor **selected = cursors->selected;
    for (size_t i = 0; i < unresolved_count; i++) { /* move the cache misses to the front */
        TreeCursor *cursor = selected[i];
        if (cursor->ref != REF_UNKNOWN) continue;
        cursor->ref = trees[cursor->instance].root;
        selected[i] = selected[miss_count], selected[miss_count++] = cursor;
    }
    /* Cache only the part of a path that the row classes determine. */
    advance_cursors(worker->core, cursors, miss_count, REF_UNCACHED);
    for (size_t i = 0; i < miss_count; i++) eval_cache_store(worker, &trees[selected[i]->instance], selected[i]);
    advance_cursors(worker->core, cursors, unresolved_count, 0);
}

/* Evaluates the transitions, or the predicates, in the masks of `states`, and leaves one cursor for each in the
 * worker's CursorBatch. Starts no further state after BATCH_WORK_LIMIT cursors. Returns the number of states
 * handled. */
u32 evaluate_trees(Worker *worker, u32 *const *states, u32 count, bool for_predicates) {
    const Core *core = worker->core;
    CursorBatch *cursors = for_predicates ? &worker->predicate_cursors : &worker->transition_cursors;
    u32 instances = for_predicates ? core->predicate_count : core->transition_count, done = 0;
    size_t mask_offset = for_predicates ? core->predicate_words : core->mask_words;
    TreeCursor *cursor = cursors->first;
    for (const TreeCursor *limit = cursor + BATCH_WORK_LIMIT; done < count && cursor < limit; done++) {
        u32 *rows = states[done];
        const u64 *mask = (const u64 *)(void *)rows - mask_offset;
        for (u32 first = 0; first < instances; first += 64) cursor = append_cursors(cursor, rows, first, *mask++);
    }
    cursors->end = cursor;
    resolve_cursors(worker, cursors, core->trees + (for_predicates ? core->transition_count : 0));
    return done;
}

/* Evaluates one predicate in up to BATCH_SIZE states. With a single tree, the cached results need no cursors. */
void evaluate_predicate_batch(Worker *worker, u32 predicate, u32 *const *states, u32 count, TreeRef *results) {
    const Tree *trees = worker->core->trees + worker->core->transition_count, tree = trees[predicate];
    const EvalCacheEntry *cache = worker->eval_cache;
    u32 bits = worker->eval_cache_bits, unresolved[BATCH_SIZE], unresolved_count = 0;
    for (u32 i = 0; i < count; i++) {
        EvalCacheEntry key = eval_cache_key(&tree, states[i], bits), entry = cache[key.index];
        results[i] = entry.result;
        if (UNLIKELY(entry.row_classes != key.row_classes || entry.tree_version != key.tree_version ||
                     entry.result > REF_TRUE))
            unresolved[unresolved_count++] = i;
    }
    CursorBatch *cursors = &worker->predicate_cursors;
    cursors->end = cursors->first;
    for (u32 k = 0; k < unresolved_count; k++) *cursors->end++ = (TreeCursor){states[unresolved[k]], predicate, 0};
    resolve_cursors(worker, cursors, trees);
    for (u32 k = 0; k < unresolved_count; k++) results[unresolved[k]] = cursors->first[k].ref;
}
