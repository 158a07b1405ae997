/* Computes the key of a state in the visited set.
 *
 * Fingerprint store: the XOR of the 128-bit content hashes of all fields (Zobrist hashing). Distinct states can
 * collide; the result of a search reports a bound on that probability.
 *
 * Exact store: the bit-packed row ids, mixed by a bijection. Equal keys imply equal states, and the first word is
 * still uniformly distributed.
 */
#include "core.h"

#include <stdlib.h>

#define KEY_WORD_BITS 63 /* payload per word; the lowest stored bit is always 1, because 0 marks an empty bucket */
#define KEY_WORD_MASK (((u64)1 << KEY_WORD_BITS) - 1)

/* Computes the hashes of a state under `count` permutations, starting at `first`. At most six fit in registers. */
static inline void sum_hashes(const Core *core, const u32 *rows, size_t first, size_t count, Hash *hashes) {
    Vec128 sums[6] = {0};
    for (size_t b = 0, permutations = core->permutation_count; b < core->block_count; b++) {
        const Vec128 *row_hashes = core->blocks[b].hashes + rows[b] * permutations + first;
        for (size_t p = 0; p < count; p++) sums[p] ^= row_hashes[p];
    }
    for (size_t p = 0; p < count; p++) memcpy(hashes + p, &sums[p], sizeof(Hash));
}

typedef int16_t PrefixVector __attribute__((vector_size(16), may_alias));
#define PREFIX_LANES 8
#define GROUP_VECTORS (PREFIX_GROUP / PREFIX_LANES)

static inline const PrefixVector *prefixes_of(const Core *core, size_t block, u32 row) {
    return (const void *)(core->blocks[block].hash_prefixes + row * prefix_count(core));
}

/* XORs the prefixes of `count` rows into `sums`, which hold the top 16 bits of a hash under every permutation. */
static inline void add_prefixes(const Core *core, const PrefixVector *const *rows, size_t count, PrefixVector *sums) {
    for (size_t first = 0, end = prefix_count(core) / PREFIX_LANES; first < end; first += GROUP_VECTORS) {
        PrefixVector group[GROUP_VECTORS];
        memcpy(group, sums + first, sizeof group);
        for (size_t i = 0; i < count; i++)
            for (size_t v = 0; v < GROUP_VECTORS; v++) group[v] ^= rows[i][first + v];
        memcpy(sums + first, group, sizeof group);
    }
}

/* Computes the prefixes of a state. Their sign bits are flipped, because SSE2 compares only signed numbers. */
static inline void sum_prefixes(const Core *core, const u32 *rows, PrefixVector *sums) {
    const PrefixVector *terms[core->block_count];
    for (size_t b = 0; b < core->block_count; b++) terms[b] = prefixes_of(core, b, rows[b]);
    for (size_t v = 0; v < prefix_count(core) / PREFIX_LANES; v++) sums[v] = (PrefixVector){0} + INT16_MIN;
    add_prefixes(core, terms, core->block_count, sums);
}

/* Lists the permutations under which a state's hash has the least prefix, and returns their number. The least hash is
 * among them. There is usually one, unless the state has symmetries of its own. `permutations` needs one spare item. */
static inline u32 find_least_prefixes(const Core *core, const PrefixVector *sums, u32 *permutations) {
    PrefixVector lanes = sums[0];
    for (size_t v = 1; v < prefix_count(core) / PREFIX_LANES; v++) {
        PrefixVector is_less = sums[v] < lanes;
        lanes = (sums[v] & is_less) | (lanes & ~is_less);
    }
    int16_t least = lanes[0];
    for (size_t lane = 1; lane < PREFIX_LANES; lane++) least = lanes[lane] < least ? lanes[lane] : least;
    u32 count = 0;
    for (u32 first = 0; first < core->permutation_count; first += PREFIX_LANES) {
        PrefixVector is_least = sums[first / PREFIX_LANES] == least;
        if (!vec_any((Vec128)is_least)) continue;
        for (u32 p = first; p < first + PREFIX_LANES && p < core->permutation_count; p++) {
            permutations[count] = p;
            count += is_least[p - first] & 1;
        }
    }
    return count;
}

/* Returns the fingerprint of a state: its least hash under all permutations of the symmetric ids.
 *
 * This is the symmetry reduction. All states of an orbit get the same fingerprint, so only the first one found is
 * expanded. That is sound if every transition and property commutes with the permutations, which the table builder
 * checks. If `stabilizer_size` is not NULL, it receives the number of permutations that map the state to itself.
 */
Hash fingerprint_of(const Core *core, const u32 *rows, u32 *stabilizer_size) {
    u32 count = core->permutation_count, least = 0;
    Hash hashes[count];
    if (prefix_count(core)) {
        u32 permutations[count + 1];
        PrefixVector sums[prefix_count(core) / PREFIX_LANES];
        sum_prefixes(core, rows, sums);
        count = find_least_prefixes(core, sums, permutations);
        for (u32 i = 0; i < count; i++) sum_hashes(core, rows, permutations[i], 1, hashes + i);
    } else if (count == 6) {
        sum_hashes(core, rows, 0, 6, hashes);
    } else {
        for (u32 p = 0; p < count; p++) sum_hashes(core, rows, p, 1, hashes + p);
    }
    for (u32 i = 1; i < count; i++) least = hash_less(hashes[i], hashes[least]) ? i : least;
    if (stabilizer_size) {
        /* The permutations that yield any one image form a coset of the stabilizer. */
        *stabilizer_size = 0;
        for (u32 i = 0; i < count; i++) *stabilizer_size += hash_equal(hashes[i], hashes[least]);
    }
    return hashes[least];
}

/* Lists the prefixes that turn one state's sums into another's, and prefetches the new ones. Returns their number. */
static inline size_t list_changes(const Core *core, const u32 *from, const u32 *to, const PrefixVector **terms) {
    u32 blocks[core->block_count + 1];
    size_t count = 0;
    for (u32 b = 0; b < core->block_count; b++) blocks[count] = b, count += from[b] != to[b];
    for (size_t i = 0; i < count; i++) {
        terms[2 * i] = prefixes_of(core, blocks[i], from[blocks[i]]);
        terms[2 * i + 1] = prefixes_of(core, blocks[i], to[blocks[i]]);
        for (size_t v = 0; v < prefix_count(core) / PREFIX_LANES; v += GROUP_VECTORS)
            __builtin_prefetch(terms[2 * i + 1] + v);
    }
    return 2 * count;
}

/* Computes the fingerprints of a batch under a large group, whose hashes do not fit in the CPU cache. The first pass
 * finds each state's least permutation and prefetches the hashes that the second pass adds up. Adjacent states share
 * most rows, so the prefixes are updated rather than recomputed. */
static void hash_symmetric_batch(const Core *core, const StateBatch *batch, Hash *hashes, u32 *stabilizer_sizes) {
    size_t order = core->permutation_count;
    u32 least[BATCH_SIZE], permutations[order + 1];
    PrefixVector sums[prefix_count(core) / PREFIX_LANES];
    const PrefixVector *terms[2 * core->block_count];
    if (batch->count) sum_prefixes(core, batch->rows[0], sums);
    for (size_t i = 0; i < batch->count; i++) {
        const u32 *rows = batch->rows[i];
        size_t changes = i + 1 < batch->count ? list_changes(core, rows, batch->rows[i + 1], terms) : 0;
        least[i] = find_least_prefixes(core, sums, permutations) == 1 ? permutations[0] : NO_ID;
        for (size_t b = 0; b < core->block_count; b++)
            __builtin_prefetch(core->blocks[b].hashes + rows[b] * order + permutations[0], 0, 2);
        add_prefixes(core, terms, changes, sums);
    }
    for (size_t i = 0; i < batch->count; i++) {
        stabilizer_sizes[i] = 1;
        if (least[i] == NO_ID)
            hashes[i] = fingerprint_of(core, batch->rows[i], &stabilizer_sizes[i]);
        else
            sum_hashes(core, batch->rows[i], least[i], 1, hashes + i);
    }
}

/* The round function of mix_key. */
static u64 scramble(u64 x, u64 salt) {
    x = (x + salt) * GOLDEN_RATIO;
    x ^= x >> 32;
    x *= 0xd6e8feb86659fd93u;
    x ^= x >> 32;
    return x & KEY_WORD_MASK;
}

/* Mixes a key with two rounds of a generalized Feistel network, in which each word is XORed with a hash of the next
 * and the first word is updated last. Then sets the low bit of every word. */
static void mix_key(u64 *key, u32 words) {
    for (u32 round = 0; round < 2; round++)
        for (u32 i = words; i-- > 0;) key[i] ^= scramble(key[(i + 1) % words], round * 64 + i + 1);
    for (u32 i = 0; i < words; i++) key[i] = key[i] << 1 | 1;
}

/* The inverse of mix_key. */
static void unmix_key(u64 *key, u32 words) {
    for (u32 i = 0; i < words; i++) key[i] >>= 1;
    for (u32 round = 2; round-- > 0;)
        for (u32 i = 0; i < words; i++) key[i] ^= scramble(key[(i + 1) % words], round * 64 + i + 1);
}

/* Computes the exact key of a state. */
static void key_pack(const Core *core, const u32 *rows, u64 *key) {
    for (u32 i = 0; i < core->key_words; i++) key[i] = 0;
    for (u32 b = 0; b < core->block_count; b++) {
        u32 word = core->key_word[b], shift = core->key_shift[b];
        key[word] |= (u64)rows[b] << shift & KEY_WORD_MASK;
        if (shift + core->key_width[b] > KEY_WORD_BITS) key[word + 1] |= (u64)rows[b] >> (KEY_WORD_BITS - shift);
    }
    mix_key(key, core->key_words);
}

/* Computes the fingerprints of four states without symmetry, loading each block's hash array only once. */
static inline void hash_four_states(const Core *core, u32 *const *states, Vec128 *hashes) {
    Vec128 sums[4] = {0};
    for (size_t b = 0; b < core->block_count; b++)
        for (size_t i = 0; i < 4; i++) sums[i] ^= core->blocks[b].hashes[states[i][b]];
    for (size_t i = 0; i < 4; i++) hashes[i] = sums[i];
}

/* Writes the keys of a batch consecutively to `keys`; no word of a key is 0. With symmetry, also stores each state's
 * stabilizer size. */
void keys_compute(const Core *core, const StateBatch *batch, u64 *keys, u32 *stabilizer_sizes) {
    size_t count = batch->count, i = 0;
    if (core->store == STORE_EXACT) {
        for (; i < count; i++) key_pack(core, batch->rows[i], keys + i * core->key_words);
        return;
    }
    if (prefix_count(core)) hash_symmetric_batch(core, batch, (Hash *)keys, stabilizer_sizes), i = count;
    for (; !core->symmetric && i + 4 <= count; i += 4) hash_four_states(core, batch->rows + i, (Vec128 *)keys + i);
    for (; i < count; i++) {
        Hash hash = fingerprint_of(core, batch->rows[i], &stabilizer_sizes[i]);
        keys[2 * i] = hash.lo, keys[2 * i + 1] = hash.hi;
    }
    for (i = 0; i < 2 * count; i++) keys[i] += !keys[i];
}

/* Recovers the row ids from an exact key that has the given layout. Overwrites the key. */
static void key_unpack(const Core *core, u64 *key, u32 words, const u32 *width, const u32 *word, const u32 *shift,
                       u32 *rows) {
    unmix_key(key, words);
    for (u32 b = 0; b < core->block_count; b++) {
        u64 bits = key[word[b]] >> shift[b];
        if (shift[b] + width[b] > KEY_WORD_BITS) bits |= key[word[b] + 1] << (KEY_WORD_BITS - shift[b]);
        rows[b] = (u32)(bits & (((u64)1 << width[b]) - 1));
    }
}

/* Returns whether every exact key of a loaded visited set consists of existing rows. */
bool keys_are_valid(const Core *core) {
    if (core->store != STORE_EXACT) return true;
    const VisitedSet *set = &core->visited;
    u32 *rows = alloc_isolated(core->block_count, sizeof(u32));
    u64 *key = alloc_isolated(set->bucket_words, sizeof(u64));
    bool valid = true;
    for (size_t index = 0, end = visited_bucket_count(set); valid && index < end; index++) {
        const u64 *bucket = set->buckets + index * set->bucket_words;
        if (!bucket[0]) continue;
        memcpy(key, bucket, set->bucket_words * sizeof(u64));
        key_unpack(core, key, set->bucket_words, core->key_width, core->key_word, core->key_shift, rows);
        for (u32 b = 0; b < core->block_count; b++) valid &= rows[b] < core->blocks[b].row_count;
    }
    free(rows), free(key);
    return valid;
}

static u32 bits_for(u32 row_count) { return count_bits(row_count | 1); }

/* Assigns consecutive bit ranges to the blocks; a range may span two words. Returns whether all fit in `words`. */
static bool place_blocks(Core *core, u32 words) {
    u64 bit = 0;
    for (u32 b = 0; b < core->block_count; b++) {
        core->key_word[b] = (u32)(bit / KEY_WORD_BITS);
        core->key_shift[b] = (u32)(bit % KEY_WORD_BITS);
        bit += core->key_width[b];
    }
    return bit <= (u64)words * KEY_WORD_BITS;
}

/* Chooses the number of words in a key and, for the exact store, the bits of each block. */
void keys_choose_layout(Core *core) {
    core->key_words = 2;
    if (core->store != STORE_EXACT) return;
    for (u32 b = 0; b < core->block_count; b++) core->key_width[b] = bits_for(core->blocks[b].row_count);
    u32 words = 2;
    u32 spare = core->block_count / 16 + 1; /* without slack, the next repack would follow at once */
    core->key_width[0] += spare;
    while (!place_blocks(core, words)) words++;
    core->key_width[0] -= spare;
    /* Distribute the unused bits: first to the block with the least slack, then to the largest, which grows fastest. */
    for (bool widened = true; widened;) {
        widened = false;
        u32 best = NO_ID;
        for (u32 b = 0; b < core->block_count; b++) {
            u32 slack_b = core->key_width[b] - bits_for(core->blocks[b].row_count);
            u32 slack_best = best == NO_ID ? 0 : core->key_width[best] - bits_for(core->blocks[best].row_count);
            if (core->key_width[b] < 31 &&
                (best == NO_ID || slack_b < slack_best ||
                 (slack_b == slack_best && core->blocks[b].row_count > core->blocks[best].row_count)))
                best = b;
        }
        if (best != NO_ID) {
            core->key_width[best]++;
            if (place_blocks(core, words))
                widened = true;
            else
                core->key_width[best]--;
        }
    }
    place_blocks(core, words);
    core->key_words = words;
}

/* Chooses a new key layout and reinserts all visited states into a new table. If that table does not fit in memory,
 * keeps the old layout and returns false. */
static bool keys_repack(Core *core) {
    VisitedSet old = core->visited;
    size_t bytes = core->block_count * sizeof(u32);
    u32 *width = malloc(bytes), *word = malloc(bytes), *shift = malloc(bytes), *rows = malloc(bytes);
    memcpy(width, core->key_width, bytes);
    memcpy(word, core->key_word, bytes);
    memcpy(shift, core->key_shift, bytes);
    keys_choose_layout(core);
    u32 words = core->key_words;
    u64 *key = malloc((words + old.bucket_words) * sizeof(u64));
    size_t end = visited_bucket_count(&old);
    bool opened = visited_open(core, old.capacity);
    if (opened) {
        for (size_t index = 0; index < end; index++) {
            u64 *bucket = old.buckets + index * old.bucket_words;
            if (!bucket[0]) continue;
            memcpy(key + words, bucket, old.bucket_words * sizeof(u64));
            key_unpack(core, key + words, old.bucket_words, width, word, shift, rows);
            key_pack(core, rows, key);
            visited_insert(&core->visited, key);
        }
        core->visited.count = old.count;
        visited_close(core, &old);
    } else {
        core->key_words = old.bucket_words;
        memcpy(core->key_width, width, bytes);
        memcpy(core->key_word, word, bytes);
        memcpy(core->key_shift, shift, bytes);
    }
    free(width), free(word), free(shift), free(rows), free(key);
    return opened;
}

/* Repacks the exact keys if a block's row capacity has outgrown its bits. Keys computed earlier become invalid, so
 * the pipeline must not hold any. */
void keys_widen_if_needed(Core *core) {
    for (u32 b = 0; core->store == STORE_EXACT && !core->out_of_memory && b < core->block_count; b++)
        if ((core->blocks[b].row_capacity - 1) >> core->key_width[b] && !keys_repack(core)) core->out_of_memory = true;
}

/* Fills the visited set with the exact keys of a core that has other blocks. Returns false if it does not fit. */
bool keys_copy_exact(Core *core, const Core *source) {
    const VisitedSet *old = &source->visited;
    u32 *source_rows = alloc_isolated(source->block_count, sizeof(u32));
    u32 *rows = alloc_isolated(core->block_count, sizeof(u32)), *ids = alloc_isolated(core->field_count, sizeof(u32));
    u64 *key = alloc_isolated(max_key_words(core) + old->bucket_words, sizeof(u64));
    bool fits = true;
    /* The first pass only interns the rows, whose number determines the layout of a key. */
    for (int pass = 0; fits && pass < 2; pass++) {
        if (pass) {
            keys_choose_layout(core);
            fits = visited_open(core, old->capacity);
        }
        for (size_t index = 0; fits && index < visited_bucket_count(old); index++) {
            const u64 *bucket = old->buckets + index * old->bucket_words;
            if (!bucket[0]) continue;
            memcpy(key, bucket, old->bucket_words * sizeof(u64));
            key_unpack(source, key, old->bucket_words, source->key_width, source->key_word, source->key_shift,
                       source_rows);
            regroup_state(core, source, source_rows, rows, ids);
            fits = core_fits(core, core->allocated);
            if (!pass) continue;
            key_pack(core, rows, key);
            visited_insert(&core->visited, key);
        }
    }
    core->visited.count = old->count;
    free(source_rows), free(rows), free(ids), free(key);
    return fits;
}
