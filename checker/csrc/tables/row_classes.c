/* Partitions the rows of a block into equivalence classes by the slots that a decision tree reads.
 *
 * A tree reads few slots, so many rows look the same to it. States whose rows fall into the same classes take the
 * same path through the covered reads, which makes the class ids a sound key for the evaluation cache
 * (search/tree_eval.c). Class ids are interned rather than hashed, so keys cannot collide.
 *
 * A tree covers at most MAX_CLASSIFIED_SLOTS slots in MAX_CLASSIFIERS blocks; further reads are not cached. Trees
 * that read the same slots of a block share one classifier.
 */
#include "search/worker.h"

#define MAX_CLASSIFIED_SLOTS 64 /* with more, a class would rarely recur */
#define NO_CLASS UINT16_MAX     /* given to rows once the class ids are exhausted */

/* Appends the distinct blocks of a tree's slots to blocks[0], which the caller has set. Returns the total count. */
static u32 collect_blocks(const Core *core, const Tree *tree, u32 blocks[MAX_CLASSIFIERS + 2]) {
    u32 count = 1;
    for (u32 i = 0; i < tree->slot_count; i++) {
        u32 index = 0, block = blocks[count] = core->slots[tree->slots[i]].block;
        while (blocks[index] != block) index++;
        count += index == count;
    }
    return count;
}

/* Adds a slot to those that a tree's classifiers cover, and returns whether it is covered. Slots are accepted first
 * come, first served. A new slot invalidates the tree's version. */
bool tree_cover_slot(Core *core, Tree *tree, u32 slot) {
    u32 index = 0, blocks[MAX_CLASSIFIERS + 2] = {core->slots[slot].block};
    while (index < tree->slot_count && tree->slots[index] < slot) index++;
    if (index < tree->slot_count && tree->slots[index] == slot) return true;
    if (tree->slot_count == MAX_CLASSIFIED_SLOTS || collect_blocks(core, tree, blocks) > MAX_CLASSIFIERS) return false;
    tree->slots = core_realloc(core, tree->slots, tree->slot_count * sizeof(u32), (tree->slot_count + 1) * sizeof(u32));
    memmove(tree->slots + index + 1, tree->slots + index, (tree->slot_count++ - index) * sizeof(u32));
    tree->slots[index] = slot;
    tree->version = 0;
    return true;
}

static size_t classifier_bytes(u32 slot_count) { return sizeof(RowClassifier) + slot_count * sizeof(u32); }

/* Finds or creates the classifier for those of `slots` that lie in a block, and takes a reference to it. */
static RowClassifier *classifier_acquire(Core *core, u32 block_id, const u32 *slots, u32 count) {
    Block *block = &core->blocks[block_id];
    u32 block_slots[MAX_CLASSIFIED_SLOTS], slot_count = 0;
    for (u32 i = 0; i < count; i++)
        if (core->slots[slots[i]].block == block_id) block_slots[slot_count++] = slots[i];
    RowClassifier *classifier = block->classifiers;
    while (classifier &&
           (classifier->slot_count != slot_count || memcmp(classifier->slots, block_slots, slot_count * sizeof(u32))))
        classifier = classifier->next;
    if (!classifier) {
        classifier = core_realloc(core, NULL, 0, classifier_bytes(slot_count));
        *classifier = (RowClassifier){core_realloc_zeroed(core, NULL, 0, block->row_capacity * sizeof(u16)), block_id,
                                      .next = block->classifiers, .slot_count = slot_count};
        memcpy(classifier->slots, block_slots, slot_count * sizeof(u32));
        block->classifiers = classifier;
    }
    classifier->ref_count++;
    return classifier;
}

/* Drops a reference and frees the classifier with the last one. Accepts NULL. */
void classifier_release(Core *core, RowClassifier *classifier) {
    if (!classifier || --classifier->ref_count) return;
    Block *block = &core->blocks[classifier->block];
    RowClassifier **link = &block->classifiers;
    while (*link != classifier) link = &(*link)->next;
    *link = classifier->next;
    core_free(core, classifier->row_classes, block->row_capacity * sizeof(u16));
    core_free(core, classifier->index, classifier->index_size * sizeof(u32));
    core_free(core, classifier, classifier_bytes(classifier->slot_count));
}

static void copy_classifiers(Tree *tree) {
    for (u32 k = 0; k < MAX_CLASSIFIERS && tree->classifiers[k]; k++)
        tree->row_classes[k] = tree->classifiers[k]->row_classes, tree->blocks[k] = (u16)tree->classifiers[k]->block;
}

/* Extends the classifiers of a full block to its new row capacity. */
void classifiers_grow(Core *core, Block *block) {
    for (RowClassifier *classifier = block->classifiers; classifier; classifier = classifier->next)
        classifier->row_classes = core_realloc_zeroed(core, classifier->row_classes, block->row_count * sizeof(u16),
                                                      block->row_capacity * sizeof(u16));
    for (u32 t = 0; block->classifiers && t < core->transition_count + core->predicate_count; t++)
        copy_classifiers(&core->trees[t]);
}

/* Gives a tree the classifiers for its current slots and a new version, which invalidates its cache entries. Unused
 * positions repeat the first classifier, so that computing a cache key needs no branch. */
void tree_rebuild_classifiers(Core *core, Tree *tree) {
    u32 blocks[MAX_CLASSIFIERS + 2] = {tree->slot_count ? core->slots[tree->slots[0]].block : 0},
                                 count = collect_blocks(core, tree, blocks);
    for (u32 k = 0; k < MAX_CLASSIFIERS; k++) {
        RowClassifier *old = tree->classifiers[k];
        tree->classifiers[k] = classifier_acquire(core, blocks[k < count ? k : 0], tree->slots, tree->slot_count);
        classifier_release(core, old);
    }
    copy_classifiers(tree);
    tree->version = ++core->last_tree_version;
}

/* Returns the key by which a row is classified for one slot. If the projection has not been evaluated, the key is
 * derived from the field's value id, because only equal values are certain to have equal projections. */
static u32 class_key(const Core *core, u32 slot, u32 row) {
    u32 key = slot_key(&core->slots[slot], row);
    return key ? key : ~slot_id(&core->slots[slot], row);
}

/* Returns the index bucket that holds a row equivalent to `row`, or the empty bucket where it belongs. */
static u32 *index_find(const Core *core, const RowClassifier *classifier, u32 row) {
    u32 keys[MAX_CLASSIFIED_SLOTS];
    u64 hash = 0;
    for (u32 i = 0; i < classifier->slot_count; i++)
        hash = (hash + (keys[i] = class_key(core, classifier->slots[i], row))) * GOLDEN_RATIO;
    for (hash >>= 40;; hash++) {
        u32 *bucket = &classifier->index[hash & (classifier->index_size - 1)], matched = 0;
        while (*bucket && matched < classifier->slot_count &&
               class_key(core, classifier->slots[matched], *bucket - 1) == keys[matched])
            matched++;
        if (!*bucket || matched == classifier->slot_count) return bucket;
    }
}

static void index_grow(Core *core, RowClassifier *classifier) {
    u32 *old = classifier->index, size = classifier->index_size;
    classifier->index_size = size ? 2 * size : 8;
    classifier->index = core_realloc_zeroed(core, NULL, 0, classifier->index_size * sizeof(u32));
    for (u32 i = 0; i < size; i++)
        if (old[i]) *index_find(core, classifier, old[i] - 1) = old[i];
    core_free(core, old, size * sizeof(u32));
}

/* Assigns a class to a row that has none. Returns false if the class ids are exhausted. Thread-safe. */
bool classify_row(Core *core, RowClassifier *classifier, u32 row) {
    u16 class = row_class(classifier, row);
    if (class) return class != NO_CLASS;
    core_lock();
    if (2 * classifier->class_count >= classifier->index_size) index_grow(core, classifier);
    u32 *bucket = index_find(core, classifier, row);
    if (*bucket)
        class = row_class(classifier, *bucket - 1);
    else if (classifier->class_count + 1 < (u32)NO_CLASS >> core_narrowed_bits)
        class = (u16)++classifier->class_count, *bucket = row + 1;
    else
        class = NO_CLASS;
    __atomic_store_n(&classifier->row_classes[row], class, __ATOMIC_RELAXED);
    core_unlock();
    return class != NO_CLASS;
}
