/* The visited set: a lock-free hash set with linear probing and no deletion.
 *
 * The first word of a key is uniformly distributed and is scaled to a home bucket by multiplication, so buckets are
 * sorted by key except for displacement. This has two uses:
 *
 * 1. Growth copies the table front to back and releases the old pages as it goes, so the two tables are never both
 * resident in full.
 *
 * 2. Quotienting. A bucket's position implies the leading bits of its key, so a large table of fingerprints is
 * *compact*: it stores one word per state and distinguishes 64 + quotient_bits bits. This is sound as long as no key
 * is displaced by capacity / 2^quotient_bits buckets or more, which sets the minimum capacity of a compact table.
 */
#define _GNU_SOURCE
#include "core.h"

#include <stdlib.h>
#include <sys/mman.h>

#define MAX_LOAD 0.85       /* load factor at which the table grows */
#define EMERGENCY_LOAD 0.91 /* load factor allowed when there is no memory to grow */
#define MIN_GROWTH 1.2
#define MIN_CAPACITY ((size_t)1 << 16)
#define MAX_DISPLACEMENT ((size_t)8192)            /* at EMERGENCY_LOAD, a key exceeds it with probability < 1e-15 */
#define NORMAL_DISPLACEMENT (MAX_DISPLACEMENT / 2) /* the same bound at MAX_LOAD */
#define QUOTIENT_BITS 12
#define LINE_BUCKETS ((size_t)8)          /* compact buckets per CPU cache line */
#define SEGMENT_BUCKETS ((size_t)1 << 18) /* unit of migration; a whole number of huge pages */
#define GROWTH_DECAY 0.96                 /* typical change of the level growth ratio from one level to the next */

/* The owning rank also implies log2(rank count) bits of a key. More ranks therefore need a shorter quotient, which
 * allows a smaller compact table. */
static u32 choose_quotient_bits(const Core *core) {
    u32 saved_bits = core_narrowed_bits + 31 - (u32)__builtin_clz(core->rank_count);
    return saved_bits < QUOTIENT_BITS - 4 ? QUOTIENT_BITS - saved_bits : 4;
}

/* Returns the number of allocated buckets. Probing does not wrap around; overflow buckets follow the last home
 * bucket. */
size_t visited_bucket_count(const VisitedSet *set) { return set->capacity + 2 * MAX_DISPLACEMENT; }
size_t visited_bytes(const VisitedSet *set) { return visited_bucket_count(set) * set->bucket_words * sizeof(u64); }

/* Returns the parameters of a table with at least `capacity` buckets, without allocating it. The table is compact
 * whenever that takes less memory. */
static VisitedSet plan_table(const Core *core, size_t capacity) {
    VisitedSet set = {.bucket_words = core->key_words, .capacity = capacity < MIN_CAPACITY ? MIN_CAPACITY : capacity};
    size_t min_compact_capacity = NORMAL_DISPLACEMENT << choose_quotient_bits(core);
    if (core->store == STORE_FINGERPRINT && set.capacity >= min_compact_capacity / 2)
        set = (VisitedSet){.bucket_words = 1,
                           .quotient_bits = choose_quotient_bits(core),
                           .capacity = capacity < min_compact_capacity ? min_compact_capacity : capacity};
    set.limit = (size_t)((double)set.capacity * MAX_LOAD);
    return set;
}

/* Allocates the buckets. Returns false if they and `other_bytes` exceed the memory limit, which a table of the
 * minimum capacity ignores, or if mmap fails. */
static bool map_table(Core *core, VisitedSet *set, u64 other_bytes) {
    size_t bytes = visited_bytes(set);
    if (!core_fits(core, other_bytes + bytes) && set->capacity > MIN_CAPACITY) return false;
    set->buckets = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (set->buckets == MAP_FAILED) return false;
#ifdef MADV_HUGEPAGE
    madvise(set->buckets, bytes, MADV_HUGEPAGE);
#endif
    core->allocated += bytes;
    return true;
}

/* Replaces Core.visited with an empty table; the caller closes the old one. Returns false if the table does not fit. */
bool visited_open(Core *core, size_t capacity) {
    VisitedSet set = plan_table(core, capacity);
    if (!map_table(core, &set, core->allocated)) return false;
    core->visited = set;
    return true;
}

/* Returns the capacity for an expected final number of states. A compact table gets only one bucket per state, so
 * that its last growth comes after the largest levels, when the frontier has released much of its memory. */
static size_t capacity_for(const Core *core, size_t states) {
    return plan_table(core, states).quotient_bits ? states : states + states / 4;
}

/* Opens a table for the expected number of states or, if that does not fit, one of the minimum capacity. */
bool visited_open_for_states(Core *core, size_t states) {
    return visited_open(core, capacity_for(core, states) + (1 << 15)) || visited_open(core, 0);
}

void visited_close(Core *core, VisitedSet *set) {
    if (!set->buckets) return;
    core->allocated -= visited_bytes(set);
    munmap(set->buckets, visited_bytes(set));
    set->buckets = NULL;
}

static inline u64 home_bucket(const VisitedSet *set, u64 word) {
    return (u64)(((unsigned __int128)word * set->capacity) >> 64);
}

/* Returns the first of the last MAX_DISPLACEMENT buckets. They stay empty, so probing ends within the table. */
static inline const u64 *find_guard(const VisitedSet *set) {
    return set->buckets + (set->capacity + MAX_DISPLACEMENT) * set->bucket_words;
}

/* Exits the process if a key was stored in the guard. That takes keys that are far from uniformly distributed, which
 * only an edited checkpoint can arrange. */
static inline void check_claimed(const u64 *bucket, const u64 *guard) {
    if (!UNLIKELY(bucket >= guard)) return;
    fputs("zabcheck: error: the visited set is corrupt\nhint: omit --resume, and pass --no-cache\n", stderr);
    _Exit(2);
}

/* Returns whether loaded buckets have the properties on which insertion relies: the guard is empty, each key is
 * completely published and not before its home bucket, and the count covers all keys. */
bool visited_is_valid(const VisitedSet *set) {
    size_t count = 0, words = set->bucket_words;
    for (size_t index = 0, end = visited_bucket_count(set); index < end; index++) {
        const u64 *bucket = set->buckets + index * words;
        if (!bucket[0]) continue;
        if (bucket >= find_guard(set) || !bucket[words - 1]) return false;
        if (!set->quotient_bits && home_bucket(set, bucket[0]) > index) return false;
        count++;
    }
    return count <= set->count;
}

/* Inserts a key into a table that stores whole keys, and returns whether it was new.
 *
 * The first and last words of a key are never 0. A compare-and-swap of the first word claims a bucket, and a release
 * store of the last word publishes the key; a reader whose first word matches spins until then.
 */
static inline bool insert_full_key(const VisitedSet *set, const u64 *key) {
    size_t words = set->bucket_words, home = home_bucket(set, key[0]) * words;
    for (u64 *bucket = set->buckets + home;; bucket += words) {
        u64 first = __atomic_load_n(&bucket[0], __ATOMIC_RELAXED);
        if (!first) {
            u64 empty = 0;
            if (__atomic_compare_exchange_n(&bucket[0], &empty, key[0], false, __ATOMIC_RELAXED, __ATOMIC_RELAXED)) {
                for (u32 i = 1; i + 1 < words; i++) __atomic_store_n(&bucket[i], key[i], __ATOMIC_RELAXED);
                __atomic_store_n(&bucket[words - 1], key[words - 1], __ATOMIC_RELEASE);
                check_claimed(bucket, find_guard(set));
                return true;
            }
            first = empty;
        }
        if (first == key[0]) {
            u64 last;
            while (!(last = __atomic_load_n(&bucket[words - 1], __ATOMIC_ACQUIRE))) {
            }
            bool same = last == key[words - 1];
            for (u32 i = 1; same && i + 1 < words; i++) same = __atomic_load_n(&bucket[i], __ATOMIC_RELAXED) == key[i];
            if (same) return false;
        }
    }
}

/* Returns the word that a compact table stores for a key. The word drops the leading quotient bits of the first key
 * word and takes as many bits from the second. */
static inline u64 compact_key(const VisitedSet *set, const u64 *key) {
    u64 word = key[0] << set->quotient_bits | (key[1] & ((1u << set->quotient_bits) - 1));
    return word + !word;
}

/* Stores a word in a bucket if the bucket is empty, and returns the previous content. A thread with exclusive access
 * needs no atomic instruction. */
static inline u64 claim_bucket(u64 *bucket, u64 word, bool exclusive) {
    u64 found = __atomic_load_n(bucket, __ATOMIC_RELAXED);
    if (found) return found;
    if (exclusive)
        *bucket = word;
    else
        __atomic_compare_exchange_n(bucket, &found, word, false, __ATOMIC_RELAXED, __ATOMIC_RELAXED);
    return found;
}

/* Inserts a word into a compact table, probing from `bucket` on, and returns whether it was new. */
static inline bool insert_word(const VisitedSet *set, size_t position, u64 word, bool exclusive) {
    u64 *bucket = set->buckets + position;
    for (u64 found; (found = claim_bucket(bucket, word, exclusive)); bucket++)
        if (found == word) return false;
    check_claimed(bucket, find_guard(set));
    return true;
}

static inline bool insert_key(const VisitedSet *set, const u64 *key, bool exclusive) {
    if (!set->quotient_bits) return insert_full_key(set, key);
    return insert_word(set, home_bucket(set, key[0]), compact_key(set, key), exclusive);
}

/* Inserts a key and returns whether it was new. The caller updates the count. */
bool visited_insert(const VisitedSet *set, const u64 *key) { return insert_key(set, key, false); }

/* Prefetches the home buckets of a batch of keys, so that their cache misses overlap. */
void visited_prefetch(const Core *core, const u64 *keys, size_t count) {
    const VisitedSet set = core->visited;
    for (size_t i = 0; i < count; i++) {
        const u64 *bucket = &set.buckets[home_bucket(&set, keys[i * core->key_words]) * set.bucket_words];
        __builtin_prefetch(bucket, 1, 1);
        if (!set.quotient_bits) __builtin_prefetch(bucket + LINE_BUCKETS, 1, 1);
    }
}

/* Returns the position of the first bucket from `position` on, within its CPU cache line, that may be empty or hold
 * the word; otherwise that of the next line. Comparing the low halves of all buckets at once avoids mispredicted
 * branches. The loads need no ordering: the skipped buckets hold other words, and a word never changes. */
static inline __attribute__((no_sanitize("thread"))) size_t skip_other_words(const u64 *buckets, size_t position,
                                                                             u64 word) {
    const volatile Words32 *line = (const volatile Words32 *)(buckets + (position & -LINE_BUCKETS));
    Words32 pairs[4] = {line[0], line[1], line[2], line[3]};
    u32 selected = 1 << LINE_BUCKETS;
    for (u32 k = 0; k < 4; k += 2) {
        Words32 halves = {pairs[k][0], pairs[k][2], pairs[k + 1][0], pairs[k + 1][2]};
        selected |= collect_signs((Words32)((halves == 0) | (halves == (u32)word))) << 2 * k;
    }
    return position + (u32)__builtin_ctz(selected >> position % LINE_BUCKETS);
}

/* Inserts a batch into a compact table, in rounds that examine one CPU cache line for each remaining key. A round
 * reads all of its lines before it writes, so equal keys reach the same round, in their order. */
static void insert_compact_batch(const VisitedSet set, const u64 *keys, size_t count, bool *is_new, bool exclusive) {
    u64 words[BATCH_SIZE];
    size_t positions[BATCH_SIZE];
    u32 remaining[BATCH_SIZE], unequal[BATCH_SIZE];
    for (u32 i = 0; i < count; i++) {
        words[i] = compact_key(&set, keys + 2 * i), positions[i] = home_bucket(&set, keys[2 * i]);
        remaining[i] = i, is_new[i] = false;
    }
    while (count) {
        size_t left = 0, unequal_count = 0;
        for (size_t k = 0; k < count; k++) {
            u32 i = remaining[k];
            size_t last = positions[i] | (LINE_BUCKETS - 1),
                   position = skip_other_words(set.buckets, positions[i], words[i]);
            bool is_beyond = position > last;
            u64 found = __atomic_load_n(&set.buckets[position - is_beyond], __ATOMIC_RELAXED);
            positions[i] = position;
            remaining[left] = unequal[unequal_count] = i;
            left += is_beyond, unequal_count += !is_beyond & (found != words[i]);
        }
        for (size_t k = 0; k < left; k++) {
            __builtin_prefetch(set.buckets + positions[remaining[k]], 1);
            __builtin_prefetch(set.buckets + positions[remaining[k]] + LINE_BUCKETS, 1);
        }
        for (size_t k = 0; k < unequal_count; k++)
            is_new[unequal[k]] = insert_word(&set, positions[unequal[k]], words[unequal[k]], exclusive);
        count = left;
    }
}

/* Inserts the worker's prefetched keys and stores whether each was new. Of two equal keys, the first is the new one. */
void visited_insert_batch(const Worker *worker, size_t count, bool *is_new) {
    const VisitedSet set = worker->core->visited;
    if (set.quotient_bits)
        insert_compact_batch(set, worker->keys, count, is_new, worker->exclusive);
    else
        for (size_t i = 0; i < count; i++) is_new[i] = insert_full_key(&set, worker->keys + i * set.bucket_words);
}

/* Shared state of the threads that copy a table into a larger one. */
typedef struct {
    VisitedSet source, target;
    bool exclusive; /* one thread does all the work */
    atomic_size_t next_bucket;
} Migration;

/* Claims and copies segments until none is left, releasing the pages of each. The first word of a compact key is
 * recovered as the largest value, up to the bucket's upper bound, whose low bits match the stored ones. */
static void migrate_segments(void *argument, u32 thread) {
    (void)thread;
    Migration *migration = argument;
    const VisitedSet from = migration->source, to = migration->target;
    u64 bucket_span = UINT64_MAX / from.capacity + 1;
    for (size_t first;
         (first = atomic_fetch_add(&migration->next_bucket, SEGMENT_BUCKETS)) < visited_bucket_count(&from);) {
        size_t end = first + SEGMENT_BUCKETS < visited_bucket_count(&from) ? first + SEGMENT_BUCKETS
                                                                           : visited_bucket_count(&from);
        for (size_t index = first; index < end; index++) {
            const u64 *bucket = from.buckets + index * from.bucket_words;
            if (!bucket[0]) continue;
            u64 upper_bound = (index + 1) * bucket_span;
            u64 key[2] = {
                upper_bound - ((upper_bound - (bucket[0] >> from.quotient_bits)) & UINT64_MAX >> from.quotient_bits),
                bucket[0]};
            insert_key(&to, from.quotient_bits ? key : bucket, migration->exclusive);
        }
        madvise(from.buckets + first * from.bucket_words, (end - first) * from.bucket_words * sizeof(u64),
                MADV_DONTNEED);
    }
}

/* Returns the capacity to grow to. Extrapolates the level sizes to the end of the search, and clamps the growth
 * factor between MIN_GROWTH and 2. */
static size_t estimate_capacity(const Core *core) {
    double capacity = (double)core->visited.capacity, level = (double)core->current_level_size;
    if (capacity < 1 << 20 || !core->previous_level_size) return 2 * core->visited.capacity;
    double states = (double)(core->visited.count - count_new_states(core));
    for (double ratio = level / (double)core->previous_level_size; level >= 1 && states < 2 * capacity; states += level)
        level *= ratio *= GROWTH_DECAY;
    double factor = (double)capacity_for(core, (size_t)states) / capacity;
    return (size_t)(capacity * (factor < MIN_GROWTH ? MIN_GROWTH : factor > 2 ? 2 : factor));
}

/* Grows the table by as much of the estimate as fits in memory; while levels are growing, leaves the frontier room
 * to grow in proportion. If no growth fits, raises the limit to EMERGENCY_LOAD. Returns whether room was gained.
 * Requires exclusive access. */
bool visited_grow(Core *core) {
    VisitedSet *set = &core->visited;
    u64 other_bytes = core->allocated - visited_bytes(set);
    u32 threads = core->worker_count < core_thread_limit ? core->worker_count : core_thread_limit;
    if (set->capacity < SEGMENT_BUCKETS * threads) threads = 1;
    for (size_t extra = estimate_capacity(core) - set->capacity; extra >= set->capacity / 16; extra -= extra / 8) {
        Migration migration = {*set, plan_table(core, set->capacity + extra), threads == 1, 0};
        double growth =
            core->current_level_size > core->previous_level_size ? (double)extra / (double)set->capacity : 0;
        if (!map_table(core, &migration.target, (u64)((double)other_bytes * (1.1 + growth)))) continue;
        run_in_threads(threads, migrate_segments, &migration);
        migration.target.count = set->count;
        visited_close(core, set);
        *set = migration.target;
        return true;
    }
    size_t old_limit = set->limit;
    if (set->capacity >= MAX_DISPLACEMENT << set->quotient_bits)
        set->limit = (size_t)((double)set->capacity * EMERGENCY_LOAD);
    return set->limit > old_limit;
}

/* Grows the table until `extra` more keys fit, and returns whether they do. When memory is exhausted, allows a small
 * overshoot of the limit so that states already in the pipeline are not lost. */
bool visited_reserve(Core *core, size_t extra) {
    VisitedSet *set = &core->visited;
    while (set->count + extra > set->limit)
        if (!visited_grow(core))
            return set->count + extra <= set->limit + set->capacity / (set->quotient_bits ? 200 : 25);
    return true;
}
