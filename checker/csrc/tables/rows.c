/* Collapse compression: interns the value ids of a block as a row, so that a state is one row id per block.
 *
 * Data that depends only on a row is computed once: its hashes, and the instances that it proves idle.
 */
#include "core.h"

static void index_insert(const Core *core, Block *block, u32 row) {
    u64 probe = block->hashes[(size_t)row * core->permutation_count][0];
    while (block->index[probe & block->index_mask]) probe++;
    block->index[probe & block->index_mask] = row + 1;
}

/* Clears a tree's candidate bit in a row of its root block if reads of that row alone lead to the idle outcome. */
static void update_candidate(const Core *core, const Tree *tree, u32 row) {
    u64 *candidates = (u64 *)core->blocks[tree->root_block].candidates + (size_t)row * core->mask_words;
    if (!has_bit(candidates, tree->bit)) return;
    TreeRef ref = tree->root;
    while (ref & REF_READ) {
        const Node *node = &core->nodes[ref & REF_INDEX];
        const Slot *slot = &core->slots[node->slot];
        ref = slot->block == tree->root_block ? node_lookup(node, slot_key(slot, row)) : REF_UNKNOWN;
    }
    if (ref == tree->idle_outcome) candidates[tree->bit / 64] ^= (u64)1 << tree->bit % 64;
}

static void *grow_row_array(Core *core, void *array, const Block *block, size_t item_bytes) {
    return core_realloc(core, array, block->row_count * item_bytes, block->row_capacity * item_bytes);
}

/* Doubles the row capacity of a block. This is the only event that widens row ids in the frontier or in exact keys. */
static void grow_rows(Core *core, Block *block) {
    check_id_limit(block->row_count, MAX_ROWS, "distinct values of a record");
    block->row_capacity = block->row_count ? block->row_count * 2 : 1;
    core->row_bytes += row_width(block->row_capacity) - row_width(block->row_count);
    block->hashes = grow_row_array(core, block->hashes, block, core->permutation_count * sizeof(Vec128));
    if (prefix_count(core))
        block->hash_prefixes = grow_row_array(core, block->hash_prefixes, block, prefix_count(core) * sizeof(u16));
    block->candidates = grow_row_array(core, block->candidates, block, core->mask_words * sizeof(u64));
    block->ids = grow_row_array(core, block->ids, block, block->field_count * sizeof(u32));
    classifiers_grow(core, block);
    for (u32 i = 0; i < block->field_count; i++)
        for (u32 slot = block->fields[i]; slot != NO_ID; slot = core->slots[slot].next_of_field)
            core->slots[slot].ids = block->ids + i;
    block->index =
        memset(grow_row_array(core, block->index, block, 2 * sizeof(u32)), 0, block->row_capacity * (2 * sizeof(u32)));
    block->index_mask = block->row_capacity * 2 - 1;
    for (u32 row = 0; row < block->row_count; row++) index_insert(core, block, row);
}

/* Returns the id of the row with these value ids, adding the row if it is new. Returns NO_ID if the arrays are full
 * and the caller is not exclusive. */
u32 row_intern(Core *core, u32 block_id, const u32 *ids, bool exclusive) {
    Block *block = &core->blocks[block_id];
    size_t permutations = core->permutation_count, bytes = block->field_count * sizeof(u32);
    u64 probe = 0;
    for (u32 i = 0; i < block->field_count; i++)
        probe ^= core->fields[block->fields[i]].hashes[ids[i] * permutations][0];
    for (u32 entry; block->row_count && (entry = block->index[probe & block->index_mask]); probe++)
        if (!memcmp(row_ids(block, entry - 1), ids, bytes)) return entry - 1;
    if (block->row_count == block->row_capacity) {
        if (!exclusive) return NO_ID;
        grow_rows(core, block);
    }
    u32 row = block->row_count++;
    Vec128 *hash = memset(block->hashes + row * permutations, 0, permutations * sizeof(Vec128));
    for (u32 i = 0; i < block->field_count; i++)
        for (size_t p = 0; p < permutations; p++)
            hash[p] ^= core->fields[block->fields[i]].hashes[ids[i] * permutations + p];
    /* The padding repeats the first prefix, so it does not affect the minimum. */
    for (size_t p = 0, count = prefix_count(core); p < count; p++)
        block->hash_prefixes[row * count + p] = (u16)(hash[p < permutations ? p : 0][1] >> 48);
    memcpy(row_ids(block, row), ids, bytes);
    memset(block->candidates + (size_t)row * core->mask_words / 2, 0xff, core->mask_words * sizeof(u64));
    index_insert(core, block, row);
    for (u32 i = 0; i < block->rooted_count; i++) update_candidate(core, &core->trees[block->rooted_trees[i]], row);
    return row;
}

/* Converts a state of a core that has the same value ids but other blocks. `scratch` has room for one id per field. */
void regroup_state(Core *core, const Core *source, const u32 *source_rows, u32 *rows, u32 *scratch) {
    for (u32 b = 0; b < core->block_count; b++) {
        for (u32 i = 0; i < core->blocks[b].field_count; i++) {
            const Field *field = &source->fields[core->blocks[b].fields[i]];
            scratch[i] = row_ids(&source->blocks[field->block], source_rows[field->block])[field->offset];
        }
        rows[b] = row_intern(core, b, scratch, true);
    }
}

/* The candidate masks of one block, offset to one of their vectors. */
typedef struct {
    const Vec128 *candidates;
    size_t block;
} CandidateColumn;

/* Filters one vector of the masks of `count` states, which is at most four, so that the vectors stay in registers. */
static inline void filter_vector(const CandidateColumn *column, const CandidateColumn *end, size_t vectors, size_t k,
                                 u32 *const *states, size_t count) {
    Vec128 masks[4];
    for (size_t i = 0; i < count; i++) masks[i] = *((Vec128 *)states[i] - (vectors - k));
    for (; column < end; column++)
        for (size_t i = 0; i < count; i++) masks[i] &= column->candidates[states[i][column->block] * vectors];
    for (size_t i = 0; i < count; i++) *((Vec128 *)states[i] - (vectors - k)) = masks[i];
}

/* Removes the instances that a single row proves idle from the masks of `states`. Only the given range of mask words
 * is filtered; both of its ends must be even. */
void filter_candidates(const Core *core, u32 *const *states, u32 count, u32 first_word, u32 word_count) {
    size_t vectors = core->mask_words / 2;
    CandidateColumn columns[core->block_count];
    for (size_t k = first_word / 2; k < (first_word + word_count) / 2; k++) {
        CandidateColumn *end = columns;
        for (size_t b = 0; b < core->block_count; b++) {
            const Block *block = &core->blocks[b];
            if (block->rooted_count && core->trees[block->rooted_trees[0]].bit / 128 <= k &&
                k <= core->trees[block->rooted_trees[block->rooted_count - 1]].bit / 128)
                *end++ = (CandidateColumn){block->candidates + k, b};
        }
        size_t i = 0;
        for (; i + 4 <= count; i += 4) filter_vector(columns, end, vectors, k, states + i, 4);
        for (; i < count; i++) filter_vector(columns, end, vectors, k, states + i, 1);
    }
}

/* Assigns each tree to the block of its first read, or to block 0 if it does not start with a read. Call once, after
 * every instance has been evaluated; the root of a tree never changes. */
void assign_tree_roots(Core *core) {
    for (u32 t = 0; t < core->transition_count + core->predicate_count; t++) {
        Tree *tree = &core->trees[t];
        tree->root_block = tree->root & REF_READ ? core->slots[core->nodes[tree->root & REF_INDEX].slot].block : 0;
        tree->candidates_stale = true;
        Block *block = &core->blocks[tree->root_block];
        block->rooted_trees = core_realloc_zeroed(core, block->rooted_trees, block->rooted_count * sizeof(u32),
                                                  (block->rooted_count + 1) * sizeof(u32));
        block->rooted_trees[block->rooted_count++] = t;
    }
    core->roots_assigned = true;
}

/* Updates the candidate masks, row classifiers and affected masks after paths were added. Call only between phases. */
void refresh_derived_tables(Core *core) {
    for (Tree *tree = core->trees; tree < core->trees + core->transition_count + core->predicate_count; tree++) {
        for (u32 row = 0; tree->candidates_stale && row < core->blocks[tree->root_block].row_count; row++)
            update_candidate(core, tree, row);
        tree->candidates_stale = false;
        if (!tree->version) tree_rebuild_classifiers(core, tree);
    }
    if (core->affected_masks_stale) write_cache_refresh_masks(core);
}
