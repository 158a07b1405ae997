/* Sorts a level of a distributed search by the rows of one block. The order of a level affects no verdict or count.
 *
 * Expansion is fast if adjacent states share rows, because their table entries are then in the CPU cache. One process
 * finds states in such an order. On a rank, the states from other ranks arrive in between, and disturb the order more
 * with every level.
 */
#include "search/worker.h"

#define WINDOW_BYTES ((u64)16 << 20) /* the chunks that are sorted together, and the size of the buffer for that */
#define KEY_COUNT (1u << 13)         /* a state's key is its row id modulo this number */
#define SAMPLE_SIZE 1024             /* in states */

/* The position of a block's key in the packed states of a chunk. */
typedef struct {
    size_t offset;
    u32 mask;
} KeyField;

static KeyField locate_key(const FrontierChunk *chunk, u32 block) {
    KeyField field = {0, (u32)(((u64)1 << 8 * chunk->widths[block]) - 1) & (KEY_COUNT - 1)};
    for (u32 b = 0; b < block; b++) field.offset += chunk->widths[b];
    return field;
}

static inline u32 read_key(const u8 *state, KeyField field) {
    u32 word;
    memcpy(&word, state + field.offset, sizeof word);
    return word & field.mask;
}

/* Returns the block in which the fewest pairs of sampled states agree, which divides the level most finely. */
static u32 choose_block(const Core *core) {
    u64 interval = core->current_level_size / SAMPLE_SIZE + 1, least_pairs = UINT64_MAX;
    u32 best = 0;
    for (u32 block = 0; block < core->block_count; block++) {
        if (core->blocks[block].row_count == 1) continue;
        u32 counts[KEY_COUNT] = {0};
        u64 pairs = 0, i = 0;
        for (const FrontierChunk *chunk = core->current_chunks; chunk; i -= chunk->count, chunk = chunk->next)
            for (KeyField field = locate_key(chunk, block); i < chunk->count; i += interval)
                pairs += counts[read_key(state_at(core, chunk, i), field)]++;
        if (pairs < least_pairs) least_pairs = pairs, best = block;
    }
    return best;
}

/* Sorts the states of the chunks from `first` up to `end`, which have one packing. This counting sort is stable, so
 * that siblings stay adjacent. */
static void sort_chunks(Core *core, FrontierChunk *first, const FrontierChunk *end, KeyField field) {
    size_t stride = first->stride;
    u32 positions[KEY_COUNT] = {0}, total = 0;
    for (const FrontierChunk *chunk = first; chunk != end; chunk = chunk->next)
        for (const u8 *state = state_at(core, chunk, 0), *last = state + chunk->count * stride; state < last;
             state += stride)
            positions[read_key(state, field)]++;
    for (u32 k = 0; k < KEY_COUNT; k++) total += positions[k], positions[k] = total - positions[k];
    core->scratch.count = 0;
    u8 *sorted = buffer_reserve(core, &core->scratch, 1, total * stride + 1);
    for (const FrontierChunk *chunk = first; chunk != end; chunk = chunk->next)
        for (const u8 *state = state_at(core, chunk, 0), *last = state + chunk->count * stride; state < last;
             state += stride)
            memcpy(sorted + positions[read_key(state, field)]++ * stride, state, stride);
    for (FrontierChunk *chunk = first; chunk != end; sorted += chunk->count * stride, chunk = chunk->next)
        memcpy(state_at(core, chunk, 0), sorted, chunk->count * stride);
}

/* Sorts the current level in windows, which take at most a sixteenth of the memory limit. */
void sort_level(Core *core) {
    u64 window = core->memory_limit / 32 < WINDOW_BYTES ? core->memory_limit / 32 : WINDOW_BYTES;
    if (!core->current_chunks || !core->current_chunks->next || window < chunk_bytes(core)) return;
    u32 block = choose_block(core);
    for (FrontierChunk *first = core->current_chunks, *end; first; first = end) {
        u64 bytes = chunk_bytes(core);
        for (end = first->next; end && end->stride == first->stride && (bytes += chunk_bytes(core)) <= window;)
            end = end->next;
        sort_chunks(core, first, end, locate_key(first, block));
    }
}
