/* Maps states to their numbers while the graph is built.
 *
 * The index is a lock-free hash table whose buckets are CPU cache lines. An entry is a 32-bit tag from the state's
 * hash, and a word with the state's number + 1 and further hash bits. A worker inserts a state by claiming the first
 * empty tag, storing the state and then publishing the word. It waits for another worker's claim only while it holds
 * none itself.
 *
 * Equal hash bits are taken for equal states, so a lookup reads no stored state. A collision cannot go unnoticed: it
 * loses a state, which makes a level smaller than in the safety search. The caller then builds a graph with
 * Graph.compares_states, which is slower and has no collisions.
 */
#include "liveness/graph.h"

#include <sched.h>

#define INDEX_LOAD 0.83

/* Chooses the number of buckets, and returns the bytes to allocate, with room for alignment. */
size_t index_choose_layout(Graph *graph) {
    graph->number_mask = (u32)(((u64)1 << count_bits(graph->state_count)) - 1);
    /* Each worker may add a batch of states before it notices Graph.is_inconsistent. */
    u64 entries = (u64)((double)graph->state_count / INDEX_LOAD) + (graph->core->worker_count + 1) * BATCH_SIZE;
    graph->bucket_count = entries / BUCKET_ENTRIES;
    return (graph->bucket_count + 1) * sizeof(IndexBucket);
}

static inline IndexBucket *find_home_bucket(const Graph *graph, u64 hash) {
    return graph->buckets + (u64)(((unsigned __int128)hash * graph->bucket_count) >> 64);
}

static inline IndexBucket *find_next_bucket(const Graph *graph, IndexBucket *bucket) {
    return UNLIKELY(++bucket == graph->buckets + graph->bucket_count) ? graph->buckets : bucket;
}

/* The tag 0 marks an empty entry. */
static inline u32 make_tag(u64 hash) {
    u32 tag = (u32)hash >> core_narrowed_bits;
    return tag + !tag;
}

/* Returns the hash bits that follow the tag, in the positions that a number leaves free. */
static inline u32 make_extra_tag(const Graph *graph, u64 hash) {
    return core_narrowed_bits ? 0 : (u32)(hash >> 32) * (graph->number_mask + 1);
}

/* Packs and hashes a batch of states, and prefetches their buckets. */
void index_prefetch(GraphWorker *worker, const StateBatch *batch) {
    const Graph *graph = worker->graph;
    states_pack(worker, batch);
    for (size_t i = 0; graph->core->symmetric && i < batch->count; i++)
        worker->hashes[i] = fingerprint_of(graph->core, batch->rows[i], NULL);
    for (size_t i = 0; i < batch->count; i++) __builtin_prefetch(find_home_bucket(graph, worker->hashes[i].lo), 1, 1);
}

/* Returns the bit set of a bucket's entries that are empty or have the tag. Comparing all at once avoids mispredicted
 * branches. The loads need no ordering: the other entries hold other tags, and a tag never changes. */
static inline __attribute__((no_sanitize("thread"))) u32 select_entries(const IndexBucket *bucket, u32 tag) {
    const volatile Words32 *shared = (const volatile Words32 *)bucket->tags;
    Words32 low = shared[0], high = shared[1]; /* both comparisons must see the same values */
    return collect_signs((Words32)((low == 0) | (low == tag))) | collect_signs((Words32)((high == 0) | (high == tag)))
                                                                     << 4;
}

/* Returns whether the entry was empty and is now claimed; otherwise stores its tag in `found`. */
static inline bool claim_entry(u32 *entry, u32 tag, u32 *found) {
    *found = __atomic_load_n(entry, __ATOMIC_RELAXED);
    return !*found && __atomic_compare_exchange_n(entry, found, tag, false, __ATOMIC_RELAXED, __ATOMIC_RELAXED);
}

/* Returns the level that is being discovered. */
static inline u32 get_new_level(const Graph *graph) { return graph->has_loop ? graph->level + 1 : 0; }

static inline u32 allocate_numbers(GraphWorker *worker, u32 *count) {
    return numbering_allocate(worker, worker->graph->level_starts[get_new_level(worker->graph) + 1], count);
}

/* Stores state `i` of the batch and its mask under a new number, and publishes the claimed entry. Returns the number.
 * A state that the safety search did not count gets NO_ID and is not stored; the graph will be discarded. */
static inline u32 publish_state(GraphWorker *worker, const StateBatch *batch, size_t i, u32 *word, u64 number) {
    Graph *graph = worker->graph;
    u32 level = get_new_level(graph);
    if (UNLIKELY(number >= NO_ID)) {
        atomic_store(&graph->is_inconsistent, true);
        number = 0;
    } else {
        states_store(worker, i, (u32)number);
        u64 *mask =
            (u64 *)(void *)(graph->masks[level % 2] + (number - graph->level_starts[level]) * graph->mask_bytes);
        const u64 *source = mask_of(graph->core, batch->rows[i]);
        for (size_t w = 0, words = graph->mask_bytes / sizeof(u64); w < words; w++) mask[w] = source[w];
    }
    __atomic_store_n(word, make_extra_tag(graph, worker->hashes[i].lo) | (u32)(number + 1), __ATOMIC_RELEASE);
    return (u32)number;
}

/* Returns the number of state `i` of the batch, which is added if it is new. The worker must hold no claim. */
static u32 intern_state(GraphWorker *worker, const StateBatch *batch, size_t i) {
    Graph *graph = worker->graph;
    u64 hash = worker->hashes[i].lo;
    u32 tag = make_tag(hash), found, word;
    for (IndexBucket *bucket = find_home_bucket(graph, hash);; bucket = find_next_bucket(graph, bucket))
        for (u32 entries = select_entries(bucket, tag); entries; entries &= entries - 1) {
            u32 entry = (u32)__builtin_ctz(entries);
            if (claim_entry(&bucket->tags[entry], tag, &found))
                return publish_state(worker, batch, i, &bucket->words[entry], allocate_numbers(worker, &(u32){1}));
            if (found != tag) continue;
            while (!(word = __atomic_load_n(&bucket->words[entry], __ATOMIC_ACQUIRE))) sched_yield();
            u32 number = (word ^ make_extra_tag(graph, hash)) - 1;
            if (number < graph->number_mask && (!graph->compares_states || states_match(worker, i, number)))
                return number;
        }
}

/* Stores the number of each state of the prefetched batch, adding the states that are new. The first two loops handle
 * the common cases, in which the first selected entry of the home bucket is the state's own or is empty. */
void index_intern(GraphWorker *worker, const StateBatch *batch, u32 *numbers) {
    Graph *graph = worker->graph;
    IndexBucket *homes[BATCH_SIZE];
    u32 entries[BATCH_SIZE], unknown[BATCH_SIZE], unknown_count = 0, claimed[BATCH_SIZE], claim_count = 0,
                                                  left_count = 0;
    if (atomic_load_explicit(&graph->is_inconsistent, memory_order_relaxed)) { /* the index could overflow */
        memset(numbers, 0, batch->count * sizeof *numbers);
        return;
    }
    for (u32 i = 0, limit = graph->compares_states ? 0 : graph->number_mask; i < batch->count; i++) {
        u64 hash = worker->hashes[i].lo;
        IndexBucket *bucket = homes[i] = find_home_bucket(graph, hash);
        u32 tag = make_tag(hash), entry = (u32)__builtin_ctz(select_entries(bucket, tag) | 1 << (BUCKET_ENTRIES - 1));
        u32 word = __atomic_load_n(&bucket->words[entry], __ATOMIC_ACQUIRE);
        entries[i] = entry;
        numbers[i] = (word ^ make_extra_tag(graph, hash)) - 1;
        unknown[unknown_count] = i;
        unknown_count +=
            !word | (numbers[i] >= limit) | (__atomic_load_n(&bucket->tags[entry], __ATOMIC_RELAXED) != tag);
    }
    for (u32 k = 0, found; k < unknown_count; k++) {
        u32 i = unknown[k];
        if (claim_entry(&homes[i]->tags[entries[i]], make_tag(worker->hashes[i].lo), &found))
            claimed[claim_count++] = i;
        else
            unknown[left_count++] = i, __builtin_prefetch(homes[i] + 1, 1);
    }
    for (u32 k = 0; k < claim_count;) {
        u32 count = claim_count - k;
        for (u64 number = allocate_numbers(worker, &count); count; count--, number++) {
            u32 i = claimed[k++];
            numbers[i] = publish_state(worker, batch, i, &homes[i]->words[entries[i]], number);
        }
    }
    for (u32 k = 0; k < left_count; k++) numbers[unknown[k]] = intern_state(worker, batch, unknown[k]);
}
