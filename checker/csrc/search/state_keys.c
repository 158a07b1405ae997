/* From a state to its key in the seen table.
 *
 * fingerprint: 128 bits of content hash. exact: the row numbers of all blocks side by side, then mixed by a function
 * that has an inverse, so that equal keys mean equal states and the first word is still spread evenly.
 */
#include "core.h"

#include <stdlib.h>

#define BITS 63 /* of each word; the lowest bit of a stored word is 1 so that it is never 0 */
#define WORD_MASK (((u64)1 << BITS) - 1)

/* The hashes of a state under so many permutations from `first` on: few enough for registers. */
static inline void sum_hashes(const Core *core, const u32 *rows, size_t first, size_t count, Hash *hashes) {
    Pair sums[6] = {0};
    for (size_t b = 0, n = core->permutations; b < core->blocks; b++) {
        const Pair *own = core->block[b].hash + rows[b] * n + first;
        for (size_t p = 0; p < count; p++) sums[p] ^= own[p];
    }
    for (size_t p = 0; p < count; p++) memcpy(hashes + first + p, &sums[p], sizeof(Hash));
}

/* The least hash of a state under all permutations; `fixed`, if given, counts those that leave the state as it is. */
Hash fingerprint_of(const Core *core, const u32 *rows, u32 *fixed) {
    u32 n = core->permutations, p = 0, least = 0, same = 1;
    Hash hash[n];
    for (; p + 6 <= n; p += 6) sum_hashes(core, rows, p, 6, hash);
    for (; p < n; p++) sum_hashes(core, rows, p, 1, hash);
    for (p = 1; p < n; p++) {
        least = hash_less(hash[p], hash[least]) ? p : least;
        same += hash_equal(hash[p], hash[0]);
    }
    if (fixed) *fixed = same;
    return hash[least];
}

static u64 scramble(u64 x, u64 salt) {
    x = (x + salt) * GOLDEN;
    x ^= x >> 32;
    x *= 0xd6e8feb86659fd93u;
    x ^= x >> 32;
    return x & WORD_MASK;
}

/* A cycle of Feistel rounds: each word is changed by its neighbour, the first one last. */
static void mix(u64 *key, u32 words) {
    for (u32 round = 0; round < 2; round++)
        for (u32 i = words; i-- > 0;) key[i] ^= scramble(key[(i + 1) % words], round * 64 + i + 1);
    for (u32 i = 0; i < words; i++) key[i] = key[i] << 1 | 1;
}

static void unmix(u64 *key, u32 words) {
    for (u32 i = 0; i < words; i++) key[i] >>= 1;
    for (u32 round = 2; round-- > 0;)
        for (u32 i = 0; i < words; i++) key[i] ^= scramble(key[(i + 1) % words], round * 64 + i + 1);
}

static void key_pack(const Core *core, const u32 *rows, u64 *key) {
    for (u32 i = 0; i < core->key_words; i++) key[i] = 0;
    for (u32 b = 0; b < core->blocks; b++) {
        u32 word = core->word[b], shift = core->shift[b];
        key[word] |= (u64)rows[b] << shift & WORD_MASK;
        if (shift + core->width[b] > BITS) key[word + 1] |= (u64)rows[b] >> (BITS - shift);
    }
    mix(key, core->key_words);
}

/* Without symmetry, the fingerprints of four states: where a block has its hashes is looked up once for all. */
static inline void hash_four(const Core *core, u32 *const *states, Pair *hashes) {
    Pair sums[4] = {0};
    for (size_t b = 0; b < core->blocks; b++)
        for (size_t i = 0; i < 4; i++) sums[i] ^= core->block[b].hash[states[i][b]];
    for (size_t i = 0; i < 4; i++) hashes[i] = sums[i];
}

/* The keys of a batch, one after another; no word of them is 0. With symmetry, `fixed` as of fingerprint_of. */
void keys_make(const Core *core, const Batch *batch, u64 *keys, u32 *fixed) {
    size_t count = batch->count, i = 0;
    if (core->store == STORE_EXACT) {
        for (; i < count; i++) key_pack(core, batch->rows[i], keys + i * core->key_words);
        return;
    }
    for (; !core->symmetric && i + 4 <= count; i += 4) hash_four(core, batch->rows + i, (Pair *)keys + i);
    for (; i < count; i++) {
        Hash hash = fingerprint_of(core, batch->rows[i], &fixed[i]);
        keys[2 * i] = hash.lo, keys[2 * i + 1] = hash.hi;
    }
    for (i = 0; i < 2 * count; i++) keys[i] += !keys[i];
}

static void unpack(const Core *core, u64 *key, u32 words, const u32 *width, const u32 *word, const u32 *shift,
                   u32 *rows) {
    unmix(key, words);
    for (u32 b = 0; b < core->blocks; b++) {
        u64 bits = key[word[b]] >> shift[b];
        if (shift[b] + width[b] > BITS) bits |= key[word[b] + 1] << (BITS - shift[b]);
        rows[b] = (u32)(bits & (((u64)1 << width[b]) - 1));
    }
}

static u32 bits_for(u32 rows) {
    u32 bits = 1;
    while (((u64)1 << bits) <= rows) bits++;
    return bits;
}

/* Puts the blocks one after another, across the borders of words too; false when they do not fit. */
static bool place_blocks(Core *core, u32 words) {
    u64 at = 0;
    for (u32 b = 0; b < core->blocks; b++) {
        core->word[b] = (u32)(at / BITS);
        core->shift[b] = (u32)(at % BITS);
        at += core->width[b];
    }
    return at <= (u64)words * BITS;
}

void keys_layout(Core *core) {
    core->key_words = 2;
    if (core->store != STORE_EXACT) return;
    for (u32 b = 0; b < core->blocks; b++) core->width[b] = bits_for(core->block[b].count);
    u32 words = 2;
    u32 spare = core->blocks / 16 + 1; /* or a block would outgrow its bits again at once */
    core->width[0] += spare;
    while (!place_blocks(core, words)) words++;
    core->width[0] -= spare;
    /* hand out what is left, largest blocks first: they are the ones that grow */
    for (bool more = true; more;) {
        more = false;
        u32 best = NO_ID;
        for (u32 b = 0; b < core->blocks; b++) {
            u32 slack_b = core->width[b] - bits_for(core->block[b].count);
            u32 slack_best = best == NO_ID ? 0 : core->width[best] - bits_for(core->block[best].count);
            if (core->width[b] < 31 && (best == NO_ID || slack_b < slack_best ||
                                        (slack_b == slack_best && core->block[b].count > core->block[best].count)))
                best = b;
        }
        if (best != NO_ID) {
            core->width[best]++;
            if (place_blocks(core, words))
                more = true;
            else
                core->width[best]--;
        }
    }
    place_blocks(core, words);
    core->key_words = words;
}

/* A block has outgrown its bits: lay the keys out anew and store every state again. */
static bool keys_repack(Core *core) {
    Seen old = core->seen;
    size_t blocks = core->blocks * sizeof(u32);
    u32 *width = malloc(blocks), *word = malloc(blocks), *shift = malloc(blocks), *rows = malloc(blocks);
    memcpy(width, core->width, blocks);
    memcpy(word, core->word, blocks);
    memcpy(shift, core->shift, blocks);
    keys_layout(core);
    u32 words = core->key_words;
    u64 *key = malloc((words + old.words) * sizeof(u64));
    size_t end = seen_end(&old);
    bool opened = seen_open(core, old.capacity);
    if (opened) {
        for (size_t at = 0; at < end; at++) {
            u64 *slot = old.slots + at * old.words;
            if (!slot[0]) continue;
            memcpy(key + words, slot, old.words * sizeof(u64));
            unpack(core, key + words, old.words, width, word, shift, rows);
            key_pack(core, rows, key);
            seen_insert(&core->seen, key);
        }
        core->seen.count = old.count;
        seen_close(core, &old);
    } else {
        core->key_words = old.words;
        memcpy(core->width, width, blocks);
        memcpy(core->word, word, blocks);
        memcpy(core->shift, shift, blocks);
    }
    free(width), free(word), free(shift), free(rows), free(key);
    return opened;
}

/* Sees to it that exact keys have bits for all rows that there is room for; no key may be under way. */
void keys_fit(Core *core) {
    for (u32 b = 0; core->store == STORE_EXACT && !core->out_of_memory && b < core->blocks; b++)
        if ((core->block[b].size - 1) >> core->width[b] && !keys_repack(core)) core->out_of_memory = true;
}
