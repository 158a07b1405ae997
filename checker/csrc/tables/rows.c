/* Rows: what a block holds, numbered, with all that follows from a row alone. */
#include "core.h"

static void index_put(const Core *core, Block *block, u32 row) {
    u64 at = block->hash[(size_t)row * core->permutations][0];
    while (block->index[at & block->index_mask]) at++;
    block->index[at & block->index_mask] = row + 1;
}

/* Closes an instance in a row of the block where it is rooted, if the row alone leads to nothing being to do. */
static void enter(const Core *core, const Tree *tree, u32 row) {
    u64 *open = (u64 *)core->block[tree->block].open + (size_t)row * core->words;
    if (!has_bit(open, tree->bit)) return;
    Ref at = tree->root;
    while (at & REF_NODE) {
        const Node *node = &core->node[at & REF_INDEX];
        const Slot *slot = &core->slot[node->slot];
        at = slot->block == tree->block ? node_edge(node, slot_key(slot, row)) : REF_UNKNOWN;
    }
    if (at == tree->idle) open[tree->bit / 64] ^= (u64)1 << tree->bit % 64;
}

static void *doubled(Core *core, void *array, const Block *block, size_t item) {
    return core_reserve(core, array, block->count * item, block->size * item);
}

/* Doubles the arrays of a block. Only then can its rows come to need more bits, in the frontier or in exact keys. */
static void grow_rows(Core *core, Block *block) {
    core_number(block->count, MOST_ROWS, "different contents of a record");
    block->size = block->count ? block->count * 2 : 1;
    core->row_bytes += row_width(block->size) - row_width(block->count);
    block->hash = doubled(core, block->hash, block, core->permutations * sizeof(Pair));
    block->open = doubled(core, block->open, block, core->words * sizeof(u64));
    block->ids = doubled(core, block->ids, block, block->components * sizeof(u32));
    for (Lens *lens = block->lenses; lens; lens = lens->next)
        lens->class = core_resize(core, lens->class, block->count * sizeof(u16), block->size * sizeof(u16));
    for (u32 i = 0; i < block->components; i++)
        for (u32 slot = block->member[i]; slot != NO_ID; slot = core->slot[slot].next) core->slot[slot].ids = block->ids + i;
    block->index = memset(doubled(core, block->index, block, 2 * sizeof(u32)), 0, block->size * (2 * sizeof(u32)));
    block->index_mask = block->size * 2 - 1;
    for (u32 row = 0; row < block->count; row++) index_put(core, block, row);
}

/* The number of the row that holds `ids`; NO_ID if arrays would have to move for it and the caller is not alone. */
u32 row_intern(Core *core, u32 number, const u32 *ids, bool alone) {
    Block *block = &core->block[number];
    size_t n = core->permutations, bytes = block->components * sizeof(u32);
    u64 at = 0;
    for (u32 i = 0; i < block->components; i++) at ^= core->component[block->member[i]].hash[ids[i] * n][0];
    for (u32 known; block->count && (known = block->index[at & block->index_mask]); at++)
        if (!memcmp(row_ids(block, known - 1), ids, bytes)) return known - 1;
    if (block->count == block->size) {
        if (!alone) return NO_ID;
        grow_rows(core, block);
    }
    u32 row = block->count++;
    Pair *hash = memset(block->hash + row * n, 0, n * sizeof(Pair));
    for (u32 i = 0; i < block->components; i++)
        for (size_t p = 0; p < n; p++) hash[p] ^= core->component[block->member[i]].hash[ids[i] * n + p];
    memcpy(row_ids(block, row), ids, bytes);
    memset(block->open + (size_t)row * core->words / 2, 0xff, core->words * sizeof(u64));
    index_put(core, block, row);
    for (u32 i = 0; i < block->roots; i++) enter(core, &core->tree[block->root[i]], row);
    return row;
}

/* Takes out of some words of the masks of states the instances that a row settles by itself. */
void rows_filter(const Core *core, u32 *const *states, u32 count, u32 word, u32 words) {
    size_t pairs = core->words / 2;
    for (size_t b = 0; b < core->blocks; b++) {
        const Block *block = &core->block[b];
        if (!block->roots) continue;
        size_t first = core->tree[block->root[0]].bit / 128, last = core->tree[block->root[block->roots - 1]].bit / 128;
        for (size_t k = first > word / 2 ? first : word / 2; k <= last && k < (word + words) / 2; k++) {
            const Pair *open = block->open + k;
#pragma GCC unroll 4
            for (size_t i = 0; i < count; i++) *((Pair *)states[i] - (pairs - k)) &= open[states[i][b] * pairs];
        }
    }
}

/* Once every instance has been evaluated, it is known where its tree begins; that never changes. A tree that does not
 * begin with a read is rooted just anywhere. */
void core_root(Core *core) {
    for (u32 t = 0; t < core->transitions + core->predicates; t++) {
        Tree *tree = &core->tree[t];
        tree->block = tree->root & REF_NODE ? core->slot[core->node[tree->root & REF_INDEX].slot].block : 0;
        tree->dirty = true;
        Block *block = &core->block[tree->block];
        block->root = core_resize(core, block->root, block->roots * sizeof(u32), (block->roots + 1) * sizeof(u32));
        block->root[block->roots++] = t;
    }
    core->rooted = true;
}

/* Brings what is derived from trees up to date with what was learned since; between phases only. */
void rows_refresh(Core *core) {
    for (Tree *tree = core->tree; tree < core->tree + core->transitions + core->predicates; tree++) {
        for (u32 row = 0; tree->dirty && row < core->block[tree->block].count; row++) enter(core, tree, row);
        tree->dirty = false;
        if (!tree->stamp) tree_focus(core, tree);
    }
    if (core->watch_dirty) memo_refresh(core);
}
