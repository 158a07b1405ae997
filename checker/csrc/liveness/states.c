/* Stores the states of the graph with bit-packed row ids, and maps states to their numbers.
 *
 * The index is a lock-free hash table with linear probing. An entry is 32 bits: a state's number + 1 and, in the
 * remaining bits, a tag from its hash. A matching tag is confirmed against the stored state, so the index never
 * confuses two states. A worker inserts a state by claiming an entry with all number bits set, storing the state and
 * then publishing the number. It waits for another worker's claim only while it holds none itself.
 */
#include "liveness/graph.h"

#include <sched.h>

#define PREFETCHED_ENTRIES 12 /* from the home bucket on */
#define PREFETCH_DISTANCE 16  /* in states; a longer burst of prefetches would stall the CPU */

static u32 count_bits(u64 value) { return value ? 64 - (u32)__builtin_clzll(value) : 0; }

/* Assigns each block's row id to bits of one word. The core lacks at most the rows of the first levels, which the
 * search expanded before it regrouped the blocks. With symmetry, any level may have new rows. */
void states_choose_layout(Graph *graph) {
    const Core *core = graph->core;
    graph->words = graph_alloc(graph, core->block_count * sizeof(PackedWord));
    graph->row_factors = graph_alloc(graph, core->block_count * sizeof(u64));
    graph->row_widths = graph_alloc(graph, core->block_count);
    for (u32 b = 0; b < core->block_count;) {
        u32 used = 0;
        for (; b < core->block_count; used += graph->row_widths[b++]) {
            graph->row_widths[b] = (u8)count_bits(core->symmetric ? MAX_ROWS : core->blocks[b].row_count - 1);
            if (used + graph->row_widths[b] > 64) break;
            graph->row_factors[b] = (u64)1 << used % 64;
        }
        graph->words[graph->word_count++] =
            (PackedWord){used ? UINT64_MAX >> (64 - used) : 0, graph->stride, (used + 7) / 8, b};
        graph->stride += (used + 7) / 8;
    }
    graph->number_mask = (u32)(((u64)1 << count_bits((u64)graph->state_count + 1)) - 1);
}

/* The load may include bytes of the next state, which another worker may be writing; the mask discards them. */
static inline __attribute__((no_sanitize("thread"))) u64 load_word(const u8 *state, const PackedWord *word) {
    u64 value;
    __builtin_memcpy(&value, state + word->offset, sizeof value);
    return value & word->mask;
}

static inline u8 *locate_state(const Graph *graph, u32 state) { return graph->states + (size_t)state * graph->stride; }

/* Unpacks the row ids of `count` consecutive states. */
void states_unpack(const Graph *graph, u32 first, u32 count, u32 *const *rows) {
    const u8 *states = locate_state(graph, first);
    size_t stride = graph->stride, b = 0;
    for (u32 w = 0; w < graph->word_count; w++)
        for (const PackedWord word = graph->words[w]; b < word.end_block; b++) {
            u32 shift = (u32)__builtin_ctzll(graph->row_factors[b]), mask = (u32)(((u64)1 << graph->row_widths[b]) - 1);
            for (size_t i = 0; i < count; i++)
                rows[i][b] = (u32)(load_word(states + i * stride, &word) >> shift) & mask;
        }
}

static inline u64 home_bucket(const Graph *graph, Hash hash) {
    return (u64)(((unsigned __int128)hash.lo * graph->index_capacity) >> 64);
}

static inline u64 next_bucket(const Graph *graph, u64 bucket) {
    return UNLIKELY(bucket + 1 == graph->index_capacity) ? 0 : bucket + 1;
}

/* Packs and hashes four states of a batch, starting at `first`; their independent work overlaps. */
static inline void pack_four_states(GraphWorker *worker, u32 *const *rows, size_t first) {
    const Graph *graph = worker->graph;
    u64 hashes[4] = {GOLDEN_RATIO, GOLDEN_RATIO, GOLDEN_RATIO, GOLDEN_RATIO};
    const u32 *a = rows[first], *b = rows[first + 1], *c = rows[first + 2], *d = rows[first + 3];
    for (size_t w = 0, block = 0, words = graph->word_count; w < words; w++) {
        u64 keys[4] = {0};
        for (size_t end = graph->words[w].end_block; block < end; block++) {
            u64 factor = graph->row_factors[block];
            keys[0] += a[block] * factor, keys[1] += b[block] * factor;
            keys[2] += c[block] * factor, keys[3] += d[block] * factor;
        }
        for (size_t i = 0; i < 4; i++) {
            worker->keys[(first + i) * words + w] = keys[i];
            unsigned __int128 product = (unsigned __int128)(hashes[i] ^ keys[i]) * 0xd6e8feb86659fd93u;
            hashes[i] = ((u64)product ^ (u64)(product >> 64)) * GOLDEN_RATIO;
        }
    }
    for (size_t i = 0; i < 4; i++) worker->hashes[first + i].lo = hashes[i] ^ hashes[i] >> 32;
}

static inline void prefetch_entry(const GraphWorker *worker, size_t i) {
    const u32 *entry = &worker->graph->index[home_bucket(worker->graph, worker->hashes[i])];
    __builtin_prefetch(entry);
    __builtin_prefetch(entry + PREFETCHED_ENTRIES - 1);
}

/* Packs and hashes a batch of states, and prefetches the index entries of the first ones. */
void states_prefetch(GraphWorker *worker, const StateBatch *batch) {
    const Graph *graph = worker->graph;
    for (size_t first = 0; first < batch->count; first += 4) pack_four_states(worker, batch->rows, first);
    for (size_t i = 0; graph->core->symmetric && i < batch->count; i++)
        worker->hashes[i] = fingerprint_of(graph->core, batch->rows[i], NULL);
    for (size_t i = 0; i < PREFETCH_DISTANCE && i < batch->count; i++) prefetch_entry(worker, i);
}

/* Returns whether a stored state lies in the orbit with this fingerprint. */
static bool is_in_orbit(const Graph *graph, u32 state, Hash fingerprint) {
    u32 storage[graph->core->block_count], *rows = storage;
    states_unpack(graph, state, 1, &rows);
    return hash_equal(fingerprint_of(graph->core, rows, NULL), fingerprint);
}

/* Returns whether a stored state equals state `i` of the prefetched batch or, with symmetry, lies in its orbit. */
static inline bool matches_state(const GraphWorker *worker, size_t i, u32 state) {
    const Graph *graph = worker->graph;
    u64 difference = 0;
    for (size_t w = 0, words = graph->word_count; w < words; w++)
        difference |= load_word(locate_state(graph, state), &graph->words[w]) ^ worker->keys[i * words + w];
    return !UNLIKELY(difference) || (graph->core->symmetric && is_in_orbit(graph, state, worker->hashes[i]));
}

static inline u32 make_tag(const Graph *graph, Hash hash) { return (u32)hash.lo & ~graph->number_mask; }

/* Returns the first bucket from `bucket` on that is empty or has the tag, or else one near the end of the table.
 * Comparing eight entries at once avoids most mispredicted branches. The loads need no ordering: the entries that
 * they skip hold other tags, and a tag never changes. */
static inline __attribute__((no_sanitize("thread"))) u64 skip_other_tags(const Graph *graph, u64 bucket, u32 tag) {
    typedef u32 Entries __attribute__((vector_size(16), aligned(4), may_alias));
    for (u32 tag_mask = ~graph->number_mask; bucket + 8 < graph->index_capacity; bucket += 8) {
        const volatile Entries *shared = (const volatile Entries *)(graph->index + bucket);
        Entries entries[2] = {shared[0], shared[1]}; /* both comparisons must see the same values */
        Entries low = (Entries)((entries[0] == 0) | ((entries[0] & tag_mask) == tag)) & (Entries){1, 2, 4, 8};
        Entries high = (Entries)((entries[1] == 0) | ((entries[1] & tag_mask) == tag)) & (Entries){16, 32, 64, 128};
        Vec128 both = (Vec128)(low | high);
        u64 halves = both[0] | both[1];
        if (halves) return bucket + (u32)__builtin_ctz((u32)(halves | halves >> 32));
    }
    return bucket;
}

/* Advances `bucket` to the first entry with the tag and returns that entry. Claims an empty entry instead, if one
 * comes first, and returns 0. */
static inline u32 find_or_claim(const Graph *graph, u64 *bucket, u32 tag) {
    u32 *index = graph->index, number_mask = graph->number_mask;
    for (u64 probe = skip_other_tags(graph, *bucket, tag);; probe = next_bucket(graph, probe)) {
        u32 entry = __atomic_load_n(&index[probe], __ATOMIC_ACQUIRE);
        if (!entry)
            __atomic_compare_exchange_n(&index[probe], &entry, tag | number_mask, false, __ATOMIC_ACQUIRE,
                                        __ATOMIC_ACQUIRE);
        if (entry && (entry ^ tag) > number_mask) continue;
        *bucket = probe;
        return entry;
    }
}

/* Stores state `i` of the batch and its mask under a new number, and publishes the claimed entry. Returns the number.
 * If the level is already full, marks the graph as inconsistent and gives up the claim. */
static u32 publish_state(GraphWorker *worker, const StateBatch *batch, size_t i, u64 bucket, u64 number) {
    Graph *graph = worker->graph;
    u32 level = graph->has_loop ? graph->level + 1 : 0;
    if (number >= graph->level_starts[level + 1]) {
        atomic_store(&graph->is_inconsistent, true);
        __atomic_store_n(&graph->index[bucket], 0, __ATOMIC_RELEASE);
        return 0;
    }
    for (size_t w = 0, words = graph->word_count; w < words; w++)
        memcpy(locate_state(graph, (u32)number) + graph->words[w].offset, &worker->keys[i * words + w],
               graph->words[w].bytes);
    memcpy(graph->masks[level % 2] + (number - graph->level_starts[level]) * graph->mask_bytes,
           mask_of(graph->core, batch->rows[i]), graph->mask_bytes);
    __atomic_store_n(&graph->index[bucket], make_tag(graph, worker->hashes[i]) | (u32)(number + 1), __ATOMIC_RELEASE);
    return (u32)number;
}

/* Returns the number of state `i` of the batch, probing from `bucket` on. The worker must hold no claim. */
static u32 intern_state(GraphWorker *worker, const StateBatch *batch, size_t i, u64 bucket) {
    Graph *graph = worker->graph;
    for (;;) {
        u32 number = find_or_claim(graph, &bucket, make_tag(graph, worker->hashes[i])) & graph->number_mask;
        if (!number) return publish_state(worker, batch, i, bucket, atomic_fetch_add(&graph->found_count, 1));
        if (number == graph->number_mask)
            sched_yield();
        else if (matches_state(worker, i, number - 1))
            return number - 1;
        else
            bucket = next_bucket(graph, bucket);
    }
}

/* Stores the number of each state of the prefetched batch, adding the states that are new. */
void states_intern(GraphWorker *worker, const StateBatch *batch, u32 *numbers) {
    Graph *graph = worker->graph;
    u64 buckets[BATCH_SIZE];
    u32 claimed[BATCH_SIZE], claim_count = 0, found[BATCH_SIZE], found_count = 0, number_mask = graph->number_mask;
    for (u32 i = 0; i < batch->count; i++) {
        if (i + PREFETCH_DISTANCE < batch->count) prefetch_entry(worker, i + PREFETCH_DISTANCE);
        buckets[i] = home_bucket(graph, worker->hashes[i]);
        u32 number = find_or_claim(graph, &buckets[i], make_tag(graph, worker->hashes[i])) & number_mask;
        claimed[claim_count] = found[found_count] = i;
        claim_count += !number, found_count += number != 0;
        numbers[i] = number - 1;
        __builtin_prefetch(locate_state(graph, numbers[i] < graph->state_count ? numbers[i] : 0));
    }
    u64 next = claim_count ? atomic_fetch_add(&graph->found_count, claim_count) : 0;
    for (u32 k = 0; k < claim_count; k++)
        numbers[claimed[k]] = publish_state(worker, batch, claimed[k], buckets[claimed[k]], next + k);
    for (u32 k = 0; k < found_count; k++) {
        u32 i = found[k];
        if (numbers[i] == number_mask - 1 || !matches_state(worker, i, numbers[i]))
            numbers[i] = intern_state(worker, batch, i, buckets[i]);
    }
}
