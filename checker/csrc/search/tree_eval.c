/* Walks down the trees of many states at once. Most are not taken at all: the worker remembers where they lead. */
#include "search/worker.h"

#define SURELY 3 /* bits of a word that are taken without asking whether they are there */
#define APART 0x61c88647 /* keeps the same classes of two trees from the same place */

/* Gives a worker some sights for each node of the trees, up to 16 MiB; between phases only. */
void sights_fit(Worker *worker) {
    u32 bits = 12;
    while (bits < 20 && 1u << bits < 3 * worker->core->nodes) bits++;
    if (bits == worker->sight_bits) return;
    size_t before = worker->sights ? sizeof(Sight) << worker->sight_bits : 0, after = sizeof(Sight) << bits;
    worker->sights = core_reserve(worker->core, worker->sights, before, after);
    memset(worker->sights, 0xff, after); /* no tree has such a stamp */
    worker->sight_bits = bits;
}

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
static inline Sight sight_of(const Tree *tree, const u32 *rows, u32 bits) {
    u64 classes = 0;
#pragma GCC unroll 4
    for (u32 k = 0; k < LENSES; k++) classes = classes << 16 | class_of(tree->lens[k], rows[tree->lens[k]->block]);
    return (Sight){classes, tree->stamp, (Ref)((classes + (u64)tree->stamp * APART) * GOLDEN >> (64 - bits))};
}

/* Brings walks as far as the worker remembers. Selects those that it does not, which are at REF_UNKNOWN then, and
 * those that have further to go; returns their number. No sight has the class 0 of a row that was never asked about. */
static size_t recall(const Worker *worker, const Walks *walks, const Tree *trees) {
    const Sight *sights = worker->sights;
    u32 bits = worker->sight_bits;
    Walk *first = walks->first, *end = walks->end, **others = walks->some;
    Sight *sought = walks->sought;
    for (const Walk *walk = first; walk < end; walk++, sought++) {
        *sought = sight_of(&trees[walk->instance], walk->rows, bits);
        __builtin_prefetch(&sights[sought->at]);
    }
    size_t left = 0;
    sought = walks->sought;
    for (Walk *walk = first; walk < end; walk++, sought++) {
        const Sight *known = &sights[sought->at];
        bool is_other = RARELY(known->classes != sought->classes || known->stamp != sought->stamp);
        others[left] = walk;
        walk->at = is_other ? REF_UNKNOWN : known->at;
        left += is_other ? 1 : (walk->at & REF_NODE) != 0;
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
    Sight sight = sight_of(tree, walk->rows, worker->sight_bits);
    worker->sights[sight.at] = (Sight){sight.classes, sight.stamp, walk->at};
}

/* Brings all walks to where they lead: a leaf, a choice, an outcome, or unknown. */
static __attribute__((noinline)) void finish(Worker *worker, const Walks *walks, const Tree *trees) {
    size_t left = recall(worker, walks, trees), new = 0;
    Walk **some = walks->some;
    for (size_t i = 0; i < left; i++) { /* those that are new to the worker come first */
        Walk *walk = some[i];
        if (walk->at != REF_UNKNOWN) continue;
        walk->at = trees[walk->instance].root;
        some[i] = some[new], some[new++] = walk;
    }
    follow(worker->core, walks, new, REF_FAR);
    for (size_t i = 0; i < new; i++) remember(worker, &trees[some[i]->instance], some[i]);
    follow(worker->core, walks, left, 0);
}

/* Takes a walk for each transition, or each predicate, in the masks of states, in their order. After WIDE walks it goes
 * on to no further state; returns the number of those that it has dealt with. */
u32 walks_take(Worker *worker, u32 *const *states, u32 count, bool of_predicates) {
    const Core *core = worker->core;
    Walks *walks = of_predicates ? &worker->predicates : &worker->transitions;
    u32 instances = of_predicates ? core->predicates : core->transitions, done = 0;
    size_t before = of_predicates ? core->predicate_words : core->words;
    Walk *walk = walks->first;
    for (const Walk *full = walk + WIDE; done < count && walk < full; done++) {
        u32 *rows = states[done];
        const u64 *mask = (const u64 *)(void *)rows - before;
        for (u32 first = 0; first < instances; first += 64) walk = walks_add(walk, rows, first, *mask++);
    }
    walks->end = walk;
    finish(worker, walks, core->tree + (of_predicates ? core->transitions : 0));
    return done;
}
