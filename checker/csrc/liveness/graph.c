/* Allocates the graph, and runs a task on a range of its states with all workers. */
#define _GNU_SOURCE
#include "liveness/graph.h"

#include <stdlib.h>
#include <sys/mman.h>

#include "search/worker.h"

#define HUGE_PAGE_BYTES ((size_t)2 << 20)

bool graph_fits(const Graph *graph, size_t bytes) { return core_fits(graph->core, graph->core->allocated + bytes); }

/* Allocates zeroed memory that counts towards the limit. Its pages stay uncommitted until they are written. */
void *graph_alloc(Graph *graph, size_t bytes) {
    u8 *memory = calloc(bytes ? bytes : 1, 1);
    if (!memory) exit_out_of_memory(bytes);
#ifdef MADV_HUGEPAGE
    size_t skipped = -(uintptr_t)memory % HUGE_PAGE_BYTES;
    if (bytes >= skipped + HUGE_PAGE_BYTES) madvise(memory + skipped, bytes - skipped, MADV_HUGEPAGE);
#endif
    graph->allocated += bytes, graph->core->allocated += bytes;
    return memory;
}

void graph_free(Graph *graph, void *memory, size_t bytes) {
    graph->allocated -= bytes;
    core_free(graph->core, memory, bytes);
}

static void set_roles(Graph *graph, const u32 *roles) {
    const Core *core = graph->core;
    u64 **masks[] = {&graph->fair,           &graph->strongly_fair, &graph->taken, &graph->enabled_in_some,
                     &graph->enabled_in_all, &graph->enabled};
    u64 *storage = graph_alloc(graph, 6 * core->transition_words * sizeof(u64));
    for (u32 m = 0; m < 6; m++) *masks[m] = storage + m * core->transition_words;
    graph->roles = graph_alloc(graph, core->transition_count);
    for (u32 t = 0; t < core->transition_count; t++) {
        graph->roles[t] = (u8)roles[t];
        if (roles[t] >= ROLE_FAIR) graph->fair[t / 64] |= (u64)1 << t % 64;
        if (roles[t] == ROLE_STRONGLY_FAIR) graph->strongly_fair[t / 64] |= (u64)1 << t % 64;
    }
}

/* Frees the core's visited set and frontier, and allocates a graph with levels of exactly these sizes. Returns false
 * if it does not fit in memory. */
bool graph_open(Graph *graph, Core *core, const u32 *roles, const u32 *level_sizes, u32 level_count) {
    visited_close(core, &core->visited);
    frontier_clear(core);
    *graph = (Graph){
        .core = core, .level_count = level_count, .mask_bytes = (core->transition_count / 64 + 1) * sizeof(u64)};
    graph->level_starts = graph_alloc(graph, ((size_t)level_count + 2) * sizeof(u32));
    for (u32 l = 0; l < level_count; l++) graph->level_starts[l + 1] = graph->state_count += level_sizes[l];
    graph->level_starts[level_count + 1] = graph->state_count;
    set_roles(graph, roles);
    states_choose_layout(graph);
    edges_choose_layout(graph);
    size_t count = graph->state_count;
    graph->state_bytes = count * graph->stride + sizeof(u64);
    graph->index_bytes = index_choose_layout(graph);
    size_t group_bytes = (count / GROUP_SIZE + 1) * sizeof(u8 *);
    if (!graph_fits(graph, graph->index_bytes + group_bytes)) return false;
    u8 *index = graph->index_memory = graph_alloc(graph, graph->index_bytes);
    graph->buckets = (IndexBucket *)(void *)(index + -(uintptr_t)index % sizeof(IndexBucket));
    graph->groups = graph_alloc(graph, group_bytes);
    graph->scratch_rows = graph_alloc(graph, core->block_count * sizeof(u32));
    graph->workers = alloc_isolated(core->worker_count, sizeof(GraphWorker));
    for (u32 w = 0; w < core->worker_count; w++) {
        graph->workers[w].graph = graph;
        graph->workers[w].previous_edges = alloc_isolated(core->transition_count, sizeof(PreviousEdge));
        graph->workers[w].keys = alloc_isolated((size_t)BATCH_SIZE * graph->word_count, sizeof(u64));
    }
    return true;
}

static void free_buffer(Core *core, Buffer *buffer) { core_free(core, buffer->items, buffer->capacity); }

void graph_close(Graph *graph) {
    Core *core = graph->core;
    if (!core) return;
    for (u32 w = 0; graph->workers && w < core->worker_count; w++) {
        GraphWorker *worker = &graph->workers[w];
        free_buffer(core, &worker->edges), free_buffer(core, &worker->deferred);
        for (u8 *slab; (slab = worker->slab); free(slab)) memcpy(&worker->slab, slab, sizeof slab);
        for (u32 i = 0; i < CACHED_GROUPS; i++) free_buffer(core, &worker->decoded[i].edges);
        free(worker->keys), free(worker->previous_edges);
    }
    for (u32 l = 0; graph->labels && l < graph->predicate_count; l++) free(graph->labels[l]);
    for (u32 b = 0; graph->bound_matches && b < core->block_count; b++) free(graph->bound_matches[b]);
    free_buffer(core, &graph->frames), free_buffer(core, &graph->successors), free_buffer(core, &graph->stack);
    void *arrays[] = {graph->workers,      graph->roles,       graph->fair,           graph->level_starts,
                      graph->words,        graph->row_factors, graph->row_widths,     graph->scratch_rows,
                      graph->index_memory, graph->groups,      graph->masks[0],       graph->masks[1],
                      graph->labels,       graph->label_of,    graph->predicate_mask, graph->bound_matches,
                      graph->marks,        graph->rindex,      graph->at_bound};
    for (size_t i = 0; i < sizeof arrays / sizeof *arrays; i++) free(arrays[i]);
    core->allocated -= graph->allocated;
    *graph = (Graph){0};
}

void graph_start_loop(Graph *graph, u32 first, u32 end) {
    atomic_store(&graph->loop_next, first);
    graph->loop_end = end;
    graph->unit_states = MIN_UNIT_STATES;
    graph->has_loop = true;
}

typedef struct {
    Graph *graph;
    BatchTask task;
    double deadline;
} Loop;

/* Claims and processes units until none is left or the phase is stopped. A claimed unit is always finished. */
static void run_units(void *argument, u32 thread) {
    const Loop *loop = argument;
    Graph *graph = loop->graph;
    Core *core = graph->core;
    /* A single worker claims one batch at a time, which lets it stop sooner. */
    u64 size = core->workers[thread].exclusive ? BATCH_SIZE : graph->unit_states;
    u64 first = atomic_load(&graph->loop_next);
    while (first < graph->loop_end && !atomic_load_explicit(&core->stop_reason, memory_order_relaxed)) {
        u64 end = (first / size + 1) * size < graph->loop_end ? (first / size + 1) * size : graph->loop_end;
        if (!atomic_compare_exchange_weak(&graph->loop_next, &first, end)) continue;
        for (u64 batch_end; first < end; first = batch_end) {
            batch_end = (first / BATCH_SIZE + 1) * BATCH_SIZE;
            loop->task(graph, thread, (u32)first, (u32)(batch_end < end ? batch_end : end));
        }
        if (!thread && monotonic_seconds() > loop->deadline) request_stop(core, STOP_TIME);
        first = atomic_load(&graph->loop_next);
    }
}

/* Runs one phase of the loop. Returns STOP_NONE once all states are processed and no miss is pending. */
int graph_continue_loop(Graph *graph, BatchTask task, double deadline) {
    Core *core = graph->core;
    u64 remaining = graph->loop_end - atomic_load(&graph->loop_next);
    u32 workers = core->worker_count < core_thread_limit ? core->worker_count : core_thread_limit;
    if (remaining < (u64)2 * MIN_UNIT_STATES * workers) workers = 1;
    refresh_derived_tables(core);
    for (u32 w = 0; w < workers; w++) eval_cache_resize(&core->workers[w]);
    core->workers[0].exclusive = workers == 1;
    atomic_store(&core->stop_reason, STOP_NONE);
    run_in_threads(workers, run_units, &(Loop){graph, task, deadline});
    gather_misses(core);
    if (!graph_fits(graph, 0)) return STOP_MEMORY;
    if (core->pending_misses.count) return STOP_MISSES;
    return atomic_load(&graph->loop_next) < graph->loop_end ? STOP_TIME : STOP_NONE;
}

/* Retries the pending misses and returns the first one that needs Python, or NULL if none is left. The returned miss
 * stays queued. A predicate's value goes into its label; a transition only completes the tables, because its batch
 * is expanded again. */
const Miss *graph_next_miss(Graph *graph) {
    Core *core = graph->core;
    Worker *worker = &core->workers[0];
    worker->exclusive = true;
    for (; core->pending_index < core->pending_misses.count; core->pending_index++) {
        const Miss *miss = (const Miss *)(void *)(core->pending_misses.items + core->pending_index * miss_size(core));
        worker_load(worker, miss->rows);
        if (miss->kind == MISS_TRANSITION && !probe_branches(worker, find_branches(worker, miss->instance))) return miss;
        if (miss->kind != MISS_PREDICATE) continue;
        TreeRef value = evaluate_predicate(worker, miss->instance);
        if (value == REF_UNKNOWN) return miss;
        if (value == REF_TRUE) label_add(graph->labels[graph->label_of[miss->instance]], (u32)miss->parent);
    }
    return NULL;
}
