/* Lenses: what a tree can see of the rows of a block.
 *
 * A tree reads a few slots of a block, in which most rows agree with many others: these are a *class*. States whose rows
 * are of the same classes take the same walk, so a worker remembers where its latest walks have led (walks.c). Classes
 * are numbered, not hashed: nothing is taken for anything else. Trees that read the same slots share a lens.
 */
#include "search/worker.h"

#define MOST_SLOTS 64       /* through more, a tree would hardly see the same twice */
#define NO_CLASS UINT16_MAX /* of the rows for which numbers have run out */

/* Adds the blocks of the slots of a tree to a first one; returns how many they are then. */
static u32 blocks_of(const Core *core, const Tree *tree, u32 blocks[LENSES + 2]) {
    u32 count = 1;
    for (u32 i = 0; i < tree->slots; i++) {
        u32 at = 0, block = blocks[count] = core->slot[tree->slot[i]].block;
        while (blocks[at] != block) at++;
        count += at == count;
    }
    return count;
}

/* True if the lenses of a tree are to show a slot: they take the first that it is found to read, while there is room. */
bool tree_shows(Core *core, Tree *tree, u32 slot) {
    u32 at = 0, blocks[LENSES + 2] = {core->slot[slot].block};
    while (at < tree->slots && tree->slot[at] < slot) at++;
    if (at < tree->slots && tree->slot[at] == slot) return true;
    if (tree->slots == MOST_SLOTS || blocks_of(core, tree, blocks) > LENSES) return false;
    tree->slot = core_reserve(core, tree->slot, tree->slots * sizeof(u32), (tree->slots + 1) * sizeof(u32));
    memmove(tree->slot + at + 1, tree->slot + at, (tree->slots++ - at) * sizeof(u32));
    tree->slot[at] = slot;
    tree->stamp = 0;
    return true;
}

static size_t lens_bytes(u32 slots) { return sizeof(Lens) + slots * sizeof(u32); }

/* The lens of a block for those of some slots that are in it. */
static Lens *lens_take(Core *core, u32 number, const u32 *slots, u32 count) {
    Block *block = &core->block[number];
    u32 own[MOST_SLOTS], found = 0;
    for (u32 i = 0; i < count; i++)
        if (core->slot[slots[i]].block == number) own[found++] = slots[i];
    Lens *lens = block->lenses;
    while (lens && (lens->slots != found || memcmp(lens->slot, own, found * sizeof(u32)))) lens = lens->next;
    if (!lens) {
        lens = core_reserve(core, NULL, 0, lens_bytes(found));
        *lens = (Lens){core_resize(core, NULL, 0, block->size * sizeof(u16)), number, .next = block->lenses, .slots = found};
        memcpy(lens->slot, own, found * sizeof(u32));
        block->lenses = lens;
    }
    lens->users++;
    return lens;
}

void lens_release(Core *core, Lens *lens) {
    if (!lens || --lens->users) return;
    Block *block = &core->block[lens->block];
    Lens **link = &block->lenses;
    while (*link != lens) link = &(*link)->next;
    *link = lens->next;
    core_free(core, lens->class, block->size * sizeof(u16));
    core_free(core, lens->index, lens->index_size * sizeof(u32));
    core_free(core, lens, lens_bytes(lens->slots));
}

/* Gives a tree the lenses for its slots, the first one again where they are fewer than LENSES, and a new stamp. */
void tree_focus(Core *core, Tree *tree) {
    u32 blocks[LENSES + 2] = {tree->slots ? core->slot[tree->slot[0]].block : 0}, count = blocks_of(core, tree, blocks);
    for (u32 k = 0; k < LENSES; k++) {
        Lens *old = tree->lens[k];
        tree->lens[k] = lens_take(core, blocks[k < count ? k : 0], tree->slot, tree->slots);
        lens_release(core, old);
    }
    tree->stamp = ++core->stamps;
}

/* The key of a slot in a row. Where a projection is not known yet, only the same value is sure to look the same. */
static u32 shown(const Core *core, u32 slot, u32 row) {
    u32 key = slot_key(&core->slot[slot], row);
    return key ? key : ~slot_id(&core->slot[slot], row);
}

/* The entry in the index of a lens with a row that looks like this one, or the empty one where that belongs. */
static u32 *index_place(const Core *core, const Lens *lens, u32 row) {
    u32 keys[MOST_SLOTS];
    u64 hash = 0;
    for (u32 i = 0; i < lens->slots; i++) hash = (hash + (keys[i] = shown(core, lens->slot[i], row))) * GOLDEN;
    for (hash >>= 40;; hash++) {
        u32 *place = &lens->index[hash & (lens->index_size - 1)], same = 0;
        while (*place && same < lens->slots && shown(core, lens->slot[same], *place - 1) == keys[same]) same++;
        if (!*place || same == lens->slots) return place;
    }
}

static void index_grow(Core *core, Lens *lens) {
    u32 *old = lens->index, size = lens->index_size;
    lens->index_size = size ? 2 * size : 8;
    lens->index = core_resize(core, NULL, 0, lens->index_size * sizeof(u32));
    for (u32 i = 0; i < size; i++)
        if (old[i]) *index_place(core, lens, old[i] - 1) = old[i];
    core_free(core, old, size * sizeof(u32));
}

/* True if a row has a class; it gets one now if it can. */
bool classify(Core *core, Lens *lens, u32 row) {
    u16 class = class_of(lens, row);
    if (class) return class != NO_CLASS;
    core_lock();
    if (2 * lens->classes >= lens->index_size) index_grow(core, lens);
    u32 *place = index_place(core, lens, row);
    if (*place)
        class = class_of(lens, *place - 1);
    else if (lens->classes + 1 < (u32)NO_CLASS >> core_narrowed)
        class = (u16)++lens->classes, *place = row + 1;
    else
        class = NO_CLASS;
    __atomic_store_n(&lens->class[row], class, __ATOMIC_RELAXED);
    core_unlock();
    return class != NO_CLASS;
}
