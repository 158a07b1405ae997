/* Hands out the numbers of the level that is being discovered.
 *
 * States that are discovered together share rows and successors. Giving them consecutive numbers speeds up all later
 * work on the graph, so each worker takes its numbers from a range of its own. The numbers must also be dense: once the
 * whole level is reserved, a worker steals from the ranges of the others.
 *
 * A range is filled only under core_lock. It shrinks by compare-and-swap.
 */
#include "liveness/graph.h"

#define RANGE_STATES 16384

static inline u32 count_numbers(u64 range) { return (u32)(range >> 32) - (u32)range; }

/* Takes up to `*count` numbers from the start of a worker's range. Returns the first one and updates the count. */
static u32 take_numbers(GraphWorker *owner, u32 *count) {
    u64 range = atomic_load(&owner->numbers);
    u32 wanted = *count;
    do *count = count_numbers(range) < wanted ? count_numbers(range) : wanted;
    while (*count && !atomic_compare_exchange_weak(&owner->numbers, &range, range + *count));
    return (u32)range;
}

/* Fills the worker's empty range. Returns false if all numbers below `level_end` are in use. */
static bool refill_range(GraphWorker *worker, u32 level_end) {
    Graph *graph = worker->graph;
    core_lock();
    u32 first = graph->reserved_count, count = level_end - first < RANGE_STATES ? level_end - first : RANGE_STATES;
    graph->reserved_count += count;
    for (u32 w = 0; !count && w < graph->core->worker_count; w++) {
        count = (count_numbers(atomic_load(&graph->workers[w].numbers)) + 1) / 2;
        first = take_numbers(&graph->workers[w], &count);
    }
    atomic_store(&worker->numbers, (u64)(first + count) << 32 | first);
    core_unlock();
    return count;
}

/* Allocates between 1 and `*count` consecutive numbers below `level_end`. Returns the first one and updates the count.
 * Returns NO_ID, and leaves the count unchanged, if the level is full. */
u32 numbering_allocate(GraphWorker *worker, u32 level_end, u32 *count) {
    do {
        u32 taken = *count, first = take_numbers(worker, &taken);
        if (taken) {
            *count = taken;
            return first;
        }
    } while (refill_range(worker, level_end));
    return NO_ID;
}

/* Returns the number of states that have a number. Call only between phases. */
u32 numbering_count_states(const Graph *graph) {
    u32 count = graph->reserved_count;
    for (u32 w = 0; w < graph->core->worker_count; w++) count -= count_numbers(atomic_load(&graph->workers[w].numbers));
    return count;
}
