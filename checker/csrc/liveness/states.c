/* Stores the states of the graph with bit-packed row ids, in the order of their numbers.
 *
 * The states are written once and then read in order, so the caller may provide a file mapping for them.
 */
#include "liveness/graph.h"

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

/* Packs and hashes a batch of states. */
void states_pack(GraphWorker *worker, const StateBatch *batch) {
    for (size_t first = 0; first < batch->count; first += 4) pack_four_states(worker, batch->rows, first);
}

/* Stores state `i` of the prefetched batch under a number. */
void states_store(const GraphWorker *worker, size_t i, u32 state) {
    const Graph *graph = worker->graph;
    for (size_t w = 0, words = graph->word_count; w < words; w++) {
        u8 *bytes = locate_state(graph, state) + graph->words[w].offset;
        const u64 *key = &worker->keys[i * words + w];
        if (graph->words[w].bytes == sizeof *key)
            memcpy(bytes, key, sizeof *key); /* a constant size needs no call */
        else
            memcpy(bytes, key, graph->words[w].bytes);
    }
}

/* Returns whether a stored state lies in the orbit with this fingerprint. */
static bool is_in_orbit(const Graph *graph, u32 state, Hash fingerprint) {
    u32 storage[graph->core->block_count], *rows = storage;
    states_unpack(graph, state, 1, &rows);
    return hash_equal(fingerprint_of(graph->core, rows, NULL), fingerprint);
}

/* Returns whether a stored state equals state `i` of the prefetched batch or, with symmetry, lies in its orbit. */
bool states_match(const GraphWorker *worker, size_t i, u32 state) {
    const Graph *graph = worker->graph;
    u64 difference = 0;
    for (size_t w = 0, words = graph->word_count; w < words; w++)
        difference |= load_word(locate_state(graph, state), &graph->words[w]) ^ worker->keys[i * words + w];
    return !UNLIKELY(difference) || (graph->core->symmetric && is_in_orbit(graph, state, worker->hashes[i]));
}
