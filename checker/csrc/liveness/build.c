/* Builds the graph by a second breadth-first search, on all workers.
 *
 * The search shares the stages of search/worker.h up to the successors, and then numbers them instead of inserting
 * them into the visited set. Steps that leave the state unchanged or, with symmetry, in its orbit add no edge. Neither
 * do fault steps, unless the graph stores them.
 *
 * Misses are rare, because the safety search has filled the tables. A batch with a miss keeps the states that it has
 * discovered, discards its edges and is expanded again.
 */
#include "liveness/graph.h"

#include "search/worker.h"

#define UNITS_PER_WORKER 16   /* target for large levels */
#define MAX_UNIT_STATES 16384 /* a phase ends only between units */

/* Replaces advance_pipeline's use of the visited set: numbers the previous batch of successors and records their
 * edges, then prefetches for the batch just filled. */
static void number_successors(Worker *worker) {
    GraphWorker *builder = worker->context;
    const Graph *graph = builder->graph;
    StateBatch *batch = worker->prefetched;
    const bool stores_faults = graph->stores_faults;
    u32 numbers[BATCH_SIZE];
    index_intern(builder, batch, numbers);
    GraphEdge *first = buffer_reserve(worker->core, &builder->edges, sizeof *first, BATCH_SIZE), *edge = first;
    for (u32 i = 0; graph->has_loop && i < batch->count; i++) {
        const ParentLink *link = &batch->parent_links[i];
        *edge = (GraphEdge){(u32)link->parent, numbers[i], link->instance};
        edge += (edge->target != edge->source) & ((graph->roles[link->instance] != ROLE_FAULT) | stores_faults);
    }
    builder->edges.count += (size_t)(edge - first);
    worker->prefetched = worker->filling;
    worker->filling = batch;
    batch->count = 0;
    index_prefetch(builder, worker->prefetched);
}

static Worker *attach_worker(Graph *graph, u32 thread) {
    Worker *worker = &graph->core->workers[thread];
    worker->consume_successors = number_successors;
    worker->context = &graph->workers[thread];
    return worker;
}

static void detach_worker(Worker *worker) {
    worker_flush(worker);
    worker->consume_successors = NULL;
}

/* Unpacks states of the current level, with their masks of transitions, into the worker's expanding batch. */
static void load_batch(const Graph *graph, Worker *worker, u32 first, u32 end) {
    const Core *core = graph->core;
    StateBatch *batch = worker->expanding;
    batch->count = end - first;
    worker->batch_position = first;
    states_unpack(graph, first, batch->count, batch->rows);
    size_t position = first - graph->level_starts[graph->level];
    load_masks(core, graph->masks[graph->level % 2] + position * graph->mask_bytes, graph->mask_bytes, batch);
}

static void expand_states(Graph *graph, u32 thread, u32 first, u32 end) {
    GraphWorker *builder = &graph->workers[thread];
    Worker *worker = attach_worker(graph, thread);
    size_t miss_count = worker->misses.count;
    edges_reopen_group(builder, first);
    for (u32 next = first; next < end; next += worker->expanding->count) {
        load_batch(graph, worker, next, end);
        generate_successors(worker);
    }
    detach_worker(worker);
    if (worker->misses.count == miss_count)
        edges_store(builder, first, end);
    else
        *(u32 *)buffer_push(graph->core, &builder->deferred, sizeof first) = first;
}

/* Expands the batches that had misses. Returns false if there are further misses. */
static bool expand_deferred_batches(Graph *graph) {
    Core *core = graph->core;
    core->workers[0].exclusive = true;
    refresh_derived_tables(core);
    for (u32 w = 0; w < core->worker_count; w++)
        for (Buffer *deferred = &graph->workers[w].deferred; deferred->count && !core->workers[0].misses.count;) {
            u32 first = ((u32 *)(void *)deferred->items)[--deferred->count];
            u64 end = ((u64)first / BATCH_SIZE + 1) * BATCH_SIZE;
            expand_states(graph, 0, first, end < graph->loop_end ? (u32)end : graph->loop_end);
        }
    gather_misses(core);
    return !core->pending_misses.count;
}

/* Makes room for the masks of a level. Returns false if they do not fit in memory. */
static bool allocate_masks(Graph *graph, u32 level) {
    size_t bytes = (graph->level_starts[level + 1] - graph->level_starts[level]) * graph->mask_bytes + sizeof(Vec128);
    size_t *capacity = &graph->mask_capacities[level % 2];
    /* Reuse spares the page faults. A much larger array is replaced, because memory peaks in the last levels. */
    if (bytes <= *capacity && bytes >= *capacity / 2) return true;
    if (bytes > *capacity) bytes += bytes / 4;
    graph_free(graph, graph->masks[level % 2], *capacity);
    bool fits = graph_fits(graph, bytes);
    graph->masks[level % 2] = graph_alloc(graph, *capacity = fits ? bytes : 0);
    return fits;
}

/* Starts the loop over the current level. Large units keep the successors of adjacent states together. */
static void start_level(Graph *graph) {
    u32 first = graph->level_starts[graph->level], end = graph->level_starts[graph->level + 1];
    graph_start_loop(graph, first, end);
    u32 share = (end - first) / (UNITS_PER_WORKER * graph->core->worker_count);
    while (graph->unit_states < share && graph->unit_states < MAX_UNIT_STATES) graph->unit_states *= 2;
}

static void add_initial_states(Graph *graph, const u32 *rows, u32 count) {
    Worker *worker = attach_worker(graph, 0);
    for (size_t i = 0; i < count; i++) {
        load_initial_state(worker, rows + i * graph->core->block_count);
        emit_successors(worker, 1);
    }
    detach_worker(worker);
}

/* Checks a level that has been filled, and returns a stop reason. */
static int check_level(const Graph *graph, u32 level) {
    for (u32 b = 0; b < graph->core->block_count; b++)
        if ((u64)(graph->core->blocks[b].row_count - 1) >> graph->row_widths[b]) return STOP_STATES;
    return graph->is_inconsistent || numbering_count_states(graph) != graph->level_starts[level + 1] ? STOP_MISMATCH
                                                                                                     : STOP_NONE;
}

/* Continues building until the graph is complete (STOP_NONE), there are misses, the time slice ends or memory is
 * exhausted. After STOP_STATES, a row id has outgrown its packed width and the caller must start a new graph.
 * STOP_MISMATCH means that the states differ from those of the safety search, as they do after a collision in the
 * index. */
int graph_build(Graph *graph, const u32 *initial_rows, u32 initial_count, double seconds) {
    double deadline = monotonic_seconds() + seconds;
    if (!graph->reserved_count) {
        if (!allocate_masks(graph, 0)) return STOP_MEMORY;
        add_initial_states(graph, initial_rows, initial_count);
        if (check_level(graph, 0)) return STOP_MISMATCH;
    }
    for (; graph->level < graph->level_count; graph->level++, graph->has_loop = false) {
        if (!graph->has_loop) {
            if (!allocate_masks(graph, graph->level + 1)) return STOP_MEMORY;
            start_level(graph);
            if (monotonic_seconds() > deadline) return STOP_TIME;
        }
        if (!expand_deferred_batches(graph)) return STOP_MISSES;
        int reason = graph_continue_loop(graph, expand_states, deadline);
        if (reason || (reason = check_level(graph, graph->level + 1))) return reason;
    }
    graph_free(graph, graph->index_memory, graph->index_bytes);
    graph->index_memory = graph->buckets = NULL, graph->index_bytes = 0;
    return STOP_NONE;
}
