/* Walks down the trees of many states at once. Most are not taken at all: the worker remembers where they lead. */
#include "worker.h"

#define SURELY 3 /* bits of a word that are taken without asking whether they are there */
#define APART 0x61c88647 /* keeps the same classes of two trees from the same place */

/* Adds a walk for each bit of a word, whose lowest stands for the instance `first`. */
static inline Walk *walks_add(Walk *walk, u32 *rows, u32 first, u64 bits) {
    do
        for (u32 k = 0; k < SURELY; k++, bits &= bits - 1) {
            walk->rows = rows;
            walk->instance = first + (u32)__builtin_ctzll(bits | (u64)1 << 63);
            walk += bits != 0;
        }
    while (bits);
    return walk;
}

/* A state through the lenses of a tree; at: the place of that among the sights of a worker. */
static inline Sight sight_of(const Tree *tree, const u32 *rows) {
    u64 classes = 0;
#pragma GCC unroll 4
    for (u32 k = 0; k < LENSES; k++) classes = classes << 16 | class_of(tree->lens[k], rows[tree->lens[k]->block]);
    return (Sight){classes, tree->stamp, (Ref)((classes + (u64)tree->stamp * APART) * GOLDEN >> (64 - SIGHT_BITS))};
}

/* Brings walks as far as the worker remembers. Selects those that it does not, which are at REF_UNKNOWN then, and
 * those that have further to go; returns their number. */
static size_t recall(const Sight *sights, const Walks *walks, const Tree *trees) {
    Walk *first = walks->first, *end = walks->end, **others = walks->some;
    Sight *sought = walks->sought;
    for (const Walk *walk = first; walk < end; walk++, sought++) {
        *sought = sight_of(&trees[walk->instance], walk->rows);
        __builtin_prefetch(&sights[sought->at]);
    }
    size_t left = 0;
    sought = walks->sought;
    for (Walk *walk = first; walk < end; walk++, sought++) {
        const Sight *known = &sights[sought->at];
        bool is_other = RARELY(known->classes != sought->classes || known->stamp != sought->stamp);
        others[left] = walk;
        walk->at = is_other ? REF_UNKNOWN : known->at;
        left += is_other ? 1 : (walk->at & REF_FAR) != 0;
    }
    return left;
}

/* Follows the selected walks, a step of each in turn, while they are at nodes that are not of the kind `stop`. */
static void follow(const Core *core, const Walks *walks, size_t count, Ref stop) {
    const Node *nodes = core->node;
    const Slot *slots = core->slot;
    for (Walk **from = walks->some, **moving = walks->moving; count; from = moving) {
        size_t before = count;
        for (size_t i = count = 0; i < before; i++) {
            const Walk *walk = moving[count] = from[i];
            count += (walk->at & (REF_NODE | stop)) == REF_NODE;
        }
        for (size_t i = 0; i < count; i++) moving[i]->at = node_next(nodes, slots, moving[i]->at, moving[i]->rows);
    }
}

static void remember(Worker *worker, const Tree *tree, const Walk *walk) {
    if (!tree->stamp || walk->at == REF_UNKNOWN) return;
    for (u32 k = 0; k < LENSES; k++)
        if (!classify(worker->core, tree->lens[k], walk->rows[tree->lens[k]->block])) return;
    Sight sight = sight_of(tree, walk->rows);
    worker->sights[sight.at] = (Sight){sight.classes, sight.stamp, walk->at};
}

/* Takes a walk for each transition, or each predicate, in the masks of states, in their order. With WIDE walks of
 * transitions it goes on to no further state, and lowers `count`. */
void walks_take(Worker *worker, u32 *const *states, u32 *count, bool of_predicates) {
    const Core *core = worker->core;
    Walks *walks = of_predicates ? &worker->predicates : &worker->transitions;
    u32 word = of_predicates ? core->transition_words : 0, instances = of_predicates ? core->predicates : core->transitions;
    size_t before = core->words - word;
    Walk *walk = walks->first;
    for (u32 i = 0; i < *count; i++) {
        u32 *rows = states[i];
        const u64 *mask = (const u64 *)(void *)rows - before;
        for (u32 first = 0; first < instances; first += 64) walk = walks_add(walk, rows, first, *mask++);
        if (RARELY(walk - walks->first >= WIDE) && !of_predicates) *count = i + 1;
    }
    walks->end = walk;
    const Tree *trees = core->tree + (of_predicates ? core->transitions : 0);
    size_t left = recall(worker->sights, walks, trees), new = 0;
    Walk **some = walks->some;
    for (size_t i = 0; i < left; i++) { /* those that are new to the worker come first */
        if ((walk = some[i])->at != REF_UNKNOWN) continue;
        walk->at = trees[walk->instance].root;
        some[i] = some[new], some[new++] = walk;
    }
    follow(core, walks, new, REF_FAR);
    for (size_t i = 0; i < new; i++) remember(worker, &trees[some[i]->instance], some[i]);
    follow(core, walks, left, 0);
}
