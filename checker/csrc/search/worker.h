/* Internal interfaces of the search. A batch of states passes through these stages:
 *   frontier.c      unpacks the states
 *   tree_eval.c     evaluates their decision trees
 *   choices.c       follows the options of their choices
 *   successors.c    builds the successors
 *   deduplicate.c   inserts the successors into the visited set
 *   predicates.c    checks properties in the new ones
 *
 * bfs.c drives the stages. Each stage is a short loop over the batch. It prefetches the memory that the next stage
 * reads, and filters by incrementing an output index, because a branch would often be mispredicted.
 */
#ifndef ZABCHECK_WORKER_H
#define ZABCHECK_WORKER_H

#include "core.h"

/* A batch ends early at this many cursors or successors. Only an exclusive worker may fire more than twice as many. */
#define BATCH_WORK_LIMIT 2048

/* Follows the edge that a state selects at a read node. */
static inline TreeRef node_next(const Node *nodes, const Slot *slots, TreeRef ref, const u32 *rows) {
    const Node *node = &nodes[ref & REF_INDEX];
    const Slot *slot = &slots[node->slot];
    return node_lookup(node, slot_key(slot, rows[slot->block]));
}

/* Follows the reads of the current state from `ref` to a leaf, a choice, an outcome or REF_UNKNOWN. */
static inline TreeRef descend(const Worker *worker, TreeRef ref) {
    while (ref & REF_READ) ref = node_next(worker->core->nodes, worker->core->slots, ref, worker->current);
    return ref;
}

/* bfs.c */
void request_stop(Core *core, int reason);

/* frontier.c */
static inline u8 *state_at(const Core *core, const FrontierChunk *chunk, size_t index) {
    return (u8 *)chunk->widths + core->block_count + index * chunk->stride;
}
size_t chunk_bytes(const Core *core);
void load_masks(const Core *core, const u8 *bytes, size_t stride, const StateBatch *batch);
void frontier_load(const Core *core, const FrontierChunk *chunk, u32 from, StateBatch *batch);
void drop_finished_units(Core *core);

/* level_order.c */
void sort_level(Core *core);

/* tree_eval.c and worker.c */
void eval_cache_resize(Worker *worker);
u32 evaluate_trees(Worker *worker, u32 *const *states, u32 count, bool for_predicates);
void evaluate_predicate_batch(Worker *worker, u32 predicate, u32 *const *states, u32 count, TreeRef *results);
void record_miss(Worker *worker, u32 kind, u32 instance, const u32 *rows);

/* choices.c */
bool append_leaves(Worker *worker, TreeRef ref);

/* successors.c */
void generate_successors(Worker *worker);
bool probe_branches(Worker *worker, Branches branches);
u32 expand_batch(Worker *worker, const FrontierChunk *chunk, u32 from, u32 count);
bool fire_branches(Worker *worker, u32 instance, Branches branches);

/* deduplicate.c */
void advance_pipeline(Worker *worker);
/* Commits `count` successors, built from successor_rows on, and advances the pipeline when the batch is full. */
static inline void emit_successors(Worker *worker, u32 count) {
    if ((worker->filling->count += count) == BATCH_SIZE) advance_pipeline(worker);
}

/* predicates.c */
void check_terminal_states(Worker *worker, u32 *const *states, u32 count);

#endif
