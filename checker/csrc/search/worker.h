/* The parts of a worker: frontier.c holds the states, walks.c follows the trees of many states at once, successors.c
 * expands states, settle.c tells which successors are new, predicates.c judges those, explore.c runs the phases.
 *
 * Each stage is one short loop over a batch. It asks for the memory that the next stage will read, and selects what that
 * takes by counting, not by a branch that would be guessed wrongly. */
#ifndef ZABCHECK_WORKER_H
#define ZABCHECK_WORKER_H

#include "core.h"

#define WIDE 2048 /* successors with which a batch ends early; more than twice as many, one thread makes alone */

static inline Ref node_next(const Node *nodes, const Slot *slots, Ref at, const u32 *rows) {
    const Node *node = &nodes[at & REF_INDEX];
    const Slot *slot = &slots[node->slot];
    return node_edge(node, slot_key(slot, rows[slot->block]));
}

/* The place in a tree to which the reads of the state at hand lead: a leaf, a choice, an outcome, or unknown. */
static inline Ref descend(const Worker *worker, Ref at) {
    while (at & REF_NODE) at = node_next(worker->core->node, worker->core->slot, at, worker->loaded);
    return at;
}

/* frontier.c */
size_t chunk_bytes(const Core *core);
void frontier_load(const Core *core, const Chunk *chunk, u32 from, Batch *batch);
void units_compact(Core *core);

/* walks.c, worker.c */
void sights_fit(Worker *worker);
u32 walks_take(Worker *worker, u32 *const *states, u32 count, bool of_predicates);
void miss(Worker *worker, u32 kind, u32 instance, const u32 *rows);

/* successors.c */
u32 expand(Worker *worker, const Chunk *chunk, u32 from, u32 count);
bool take(Worker *worker, u32 instance, Ref at);

/* settle.c */
void settle(Worker *worker);
/* Takes so many successors as made, from the one under way on; they go to the seen table a little later. */
static inline void emit(Worker *worker, u32 count) {
    if ((worker->made->count += count) == BATCH) settle(worker);
}

/* predicates.c */
void endings(Worker *worker, u32 *const *states, u32 count);

#endif
