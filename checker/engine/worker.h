/* The parts of a worker: frontier.c holds the states, worker.c follows the trees of many states at once and evaluates
 * predicates, successors.c expands states, explore.c runs the phases. */
#ifndef ZABCHECK_WORKER_H
#define ZABCHECK_WORKER_H

#include "core.h"

#define WIDE 4096 /* successors of a state, beyond which one thread makes them alone */

/* Begins to follow, for one state, the trees of the instances in two words of a mask. */
static inline void walks_begin(const Core *core, Walks *walks, const u32 *rows, const u32 *const *row_at,
                               const Tree *trees, u32 word, const u64 *masks) {
    u32 count = walks->count;
    for (u32 w = 0; w < 2; w++)
        for (u64 bits = masks[w]; bits; bits &= bits - 1) {
            u32 instance = (word + w) * 64 + (u32)__builtin_ctzll(bits);
            const Tree *tree = &trees[instance];
            const Block *block = &core->block[tree->block];
            walks->entry[count] = &block->entry[(size_t)rows[tree->block] * block->roots + tree->place];
            walks->instance[count] = instance;
            walks->steps[count++].row_at = row_at;
        }
    walks->count = count;
}

/* Points at the ids of a state's rows. */
static inline void point_at(const Core *core, const u32 *rows, const u32 **row_at) {
    for (u32 b = 0; b < core->blocks; b++) row_at[b] = row_ids(&core->block[b], rows[b]);
}

/* The same, for rows that will be read soon. */
static inline void fetch_rows(const Core *core, const u32 *rows, const u32 **row_at) {
    for (u32 b = 0; b < core->blocks; b++) {
        const u32 *ids = row_at[b] = row_ids(&core->block[b], rows[b]);
        __builtin_prefetch(live_before(core, ids));
        __builtin_prefetch(ids + 8);
    }
}

/* Makes a state of the batch the one at hand. */
static inline void at_hand(Worker *worker, u32 index) {
    const Core *core = worker->core;
    worker->loaded.rows = worker->batch.rows + index * core->quads * QUAD;
    worker->loaded.row_at = worker->batch.row_at + index * core->blocks;
    worker->loaded.enabled = worker->batch.enabled + index * core->words;
}

/* The place in a tree to which the reads of the state at hand lead: a leaf, a choice, an outcome, or unknown. */
static inline Ref descend(const Worker *worker, Ref at) {
    while (at & REF_NODE) {
        const Node *node = &worker->core->node[at & REF_INDEX];
        at = node_edge(node, node_key(node, worker->loaded.row_at));
    }
    return at;
}

/* frontier.c */
size_t chunk_bytes(const Core *core);
const u8 *state_mask(const Core *core, const Chunk *chunk, u32 index);
void decode(const Core *core, const Chunk *chunk, u32 index, u32 *rows);
void units_compact(Core *core);

/* worker.c */
void walks_follow(const Core *core, Walks *walks);
void miss(Worker *worker, u32 kind, u32 instance, const u32 *rows);
void visit(Worker *worker, u32 n, const u32 *rows, const u64 *predicates);
void visited(Worker *worker, u32 states);

/* successors.c */
void emit(Worker *worker);
void survey(Worker *worker, const Chunk *chunk, u32 from, u32 count);
void expand(Worker *worker, u32 index);
bool take(Worker *worker, u32 instance, Ref at);
void ending(Worker *worker, const u32 *rows);

#endif
