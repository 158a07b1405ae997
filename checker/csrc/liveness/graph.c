/* Builds the state graph by a second breadth-first search, which stores every state and its outgoing edges.
 *
 * States are numbered in discovery order, as in the interpreted engine. Fault steps discover states but add no edge,
 * and neither do steps that leave the state unchanged.
 */
#include "liveness/graph.h"

#include <stdlib.h>

#define CLOCK_INTERVAL 4096 /* states and successors between deadline checks */

/* Like core_realloc_zeroed, and also charges the graph's own counter. */
void *graph_realloc(Graph *graph, void *old, size_t old_bytes, size_t new_bytes) {
    graph->allocated += new_bytes - old_bytes;
    return core_realloc_zeroed(graph->core, old, old_bytes, new_bytes);
}

bool graph_fits(const Graph *graph, size_t bytes) {
    return graph->core->allocated + bytes <= graph->core->memory_limit;
}

/* Frees the core's visited set and frontier, and allocates a graph for exactly `states` states. Returns false if
 * they do not fit in memory. */
bool graph_open(Graph *graph, Core *core, const u32 *roles, u32 states) {
    visited_close(core, &core->visited);
    frontier_clear(core);
    *graph = (Graph){.core = core,
                     .state_capacity = states,
                     .wide_rows = core->symmetric,
                     .index_capacity = (u64)states * 3 / 2 + 64};
    for (u32 b = 0; b < core->block_count; b++)
        graph->wide_rows |=
            core->blocks[b].row_count > UINT16_MAX + 1u; /* with symmetry, this search may still add rows */
    graph->stride = core->block_count * (u32)(graph->wide_rows ? sizeof(u32) : sizeof(u16));
    size_t row_bytes = (size_t)states * graph->stride, index_bytes = graph->index_capacity * sizeof(u64);
    size_t offset_bytes = ((size_t)states + 1) * sizeof(u32), mask_bytes = core->transition_words * sizeof(u64);
    if (!graph_fits(graph, row_bytes + index_bytes + offset_bytes)) return false;
    graph->roles = graph_realloc(graph, NULL, 0, core->transition_count);
    u64 **masks[] = {&graph->fair,           &graph->strongly_fair, &graph->taken, &graph->enabled_in_some,
                     &graph->enabled_in_all, &graph->enabled};
    u64 *storage = graph_realloc(graph, NULL, 0, mask_bytes * 6);
    for (u32 m = 0; m < 6; m++) *masks[m] = storage + m * core->transition_words;
    for (u32 t = 0; t < core->transition_count; t++) {
        graph->roles[t] = (u8)roles[t];
        if (roles[t] >= ROLE_FAIR) graph->fair[t / 64] |= (u64)1 << t % 64;
        if (roles[t] == ROLE_STRONGLY_FAIR) graph->strongly_fair[t / 64] |= (u64)1 << t % 64;
    }
    graph->rows = graph_realloc(graph, NULL, 0, row_bytes);
    graph->scratch_rows = graph_realloc(graph, NULL, 0, core->block_count * sizeof(u32));
    graph->index = graph_realloc(graph, NULL, 0, index_bytes);
    graph->first_edge = graph_realloc(graph, NULL, 0, offset_bytes);
    return true;
}

void graph_close(Graph *graph) {
    if (!graph->core) return;
    core_free(graph->core, graph->successors.items, graph->successors.capacity);
    graph->core->allocated -= graph->allocated;
    free(graph->roles), free(graph->fair), free(graph->rows), free(graph->scratch_rows), free(graph->index);
    free(graph->first_edge), free(graph->edge_target), free(graph->edge_instance), free(graph->marks),
        free(graph->rindex);
    free(graph->saved_rindex), free(graph->frames), free(graph->stack);
    *graph = (Graph){0};
}

/* Unpacks the row ids of a state. */
void graph_read_state(const Graph *graph, u32 state, u32 *rows) {
    const u8 *packed = graph->rows + (size_t)state * graph->stride;
    for (u32 b = 0; b < graph->core->block_count; b++)
        rows[b] = graph->wide_rows ? ((const u32 *)(const void *)packed)[b] : ((const u16 *)(const void *)packed)[b];
}

static void store_state(Graph *graph, u32 state, const u32 *rows) {
    u8 *packed = graph->rows + (size_t)state * graph->stride;
    for (u32 b = 0; b < graph->core->block_count; b++)
        if (graph->wide_rows)
            ((u32 *)(void *)packed)[b] = rows[b];
        else
            ((u16 *)(void *)packed)[b] = (u16)rows[b];
}

/* Returns whether a stored state equals a successor or, with symmetry, lies in the same orbit. */
static bool matches_state(Graph *graph, u32 state, const Successor *successor) {
    graph_read_state(graph, state, graph->scratch_rows);
    if (graph->core->symmetric)
        return hash_equal(fingerprint_of(graph->core, graph->scratch_rows, NULL), successor->hash);
    return !memcmp(graph->scratch_rows, successor->rows, graph->core->block_count * sizeof(u32));
}

static u64 home_bucket(const Graph *graph, const Successor *successor) {
    return (u64)(((unsigned __int128)successor->hash.lo * graph->index_capacity) >> 64);
}

/* Returns the number of a state, adding the state if it is new. Returns NO_ID if there are more states than the
 * first search found. */
static u32 intern_state(Graph *graph, const Successor *successor) {
    u64 tag = successor->hash.hi >> 32 << 32;
    for (u64 probe = home_bucket(graph, successor);; probe = probe + 1 == graph->index_capacity ? 0 : probe + 1) {
        u64 entry = graph->index[probe];
        if (!entry) {
            if (graph->state_count == graph->state_capacity) return NO_ID;
            store_state(graph, graph->state_count, successor->rows);
            graph->index[probe] = tag | (graph->state_count + 1);
            return graph->state_count++;
        }
        u32 state = (u32)entry - 1;
        if ((entry ^ tag) >> 32 == 0 && matches_state(graph, state, successor)) return state;
    }
}

static size_t successor_size(const Core *core) {
    return (sizeof(Successor) + core->block_count * sizeof(u32) + sizeof(u64) - 1) & ~(sizeof(u64) - 1);
}

static Successor *successor_at(const Graph *graph, size_t index) {
    return (Successor *)(void *)(graph->successors.items + index * successor_size(graph->core));
}

/* Buffers a successor and prefetches its bucket of the index. */
static void push_successor(Graph *graph, u32 instance, const u32 *rows) {
    Core *core = graph->core;
    Successor *successor = buffer_push(core, &graph->successors, successor_size(core));
    successor->hash = fingerprint_of(core, rows, NULL);
    successor->instance = instance;
    memcpy(successor->rows, rows, core->block_count * sizeof(u32));
    __builtin_prefetch(&graph->index[home_bucket(graph, successor)]);
}

/* Leaf callback: buffers the successor, unless it equals the current state. */
static void collect_successor(Worker *worker, const Leaf *leaf) {
    if (!build_successor(worker, leaf))
        worker->all_known = false;
    else if (memcmp(successor_rows(worker), worker->current, worker->core->block_count * sizeof(u32)))
        push_successor(worker->context, worker->instance, successor_rows(worker));
}

/* Appends an edge. Returns false if memory or the 32-bit edge numbers are exhausted. */
static bool push_edge(Graph *graph, u32 target, u32 instance) {
    if (graph->edge_count == graph->edge_capacity) {
        u64 size = graph->edge_capacity ? (u64)graph->edge_capacity + graph->edge_capacity / 4 : 1 << 16;
        size_t extra_bytes = (size_t)(size - graph->edge_capacity) * 2 * sizeof(u32);
        if (size > UINT32_MAX || !graph_fits(graph, extra_bytes)) return false;
        graph->edge_target =
            graph_realloc(graph, graph->edge_target, graph->edge_capacity * sizeof(u32), size * sizeof(u32));
        graph->edge_instance =
            graph_realloc(graph, graph->edge_instance, graph->edge_capacity * sizeof(u32), size * sizeof(u32));
        graph->edge_capacity = (u32)size;
    }
    graph->edge_target[graph->edge_count] = target;
    graph->edge_instance[graph->edge_count++] = instance;
    return true;
}

/* Interns the buffered successors and adds the edges from `state` to them; `state` is NO_ID for the initial states.
 * Returns a stop reason. */
static int commit_successors(Graph *graph, u32 state) {
    for (size_t i = 0; i < graph->successors.count; i++) {
        const Successor *successor = successor_at(graph, i);
        u32 target = intern_state(graph, successor);
        if (target == NO_ID) return STOP_FULL;
        bool is_edge = state != NO_ID && graph->roles[successor->instance] != ROLE_FAULT;
        /* With symmetry, a step within one orbit is also a stuttering step. */
        if (is_edge && target != state && !push_edge(graph, target, successor->instance)) return STOP_MEMORY;
    }
    return STOP_NONE;
}

/* Adds the successors and edges of one state. On a miss nothing is added, so the state can be expanded again. */
static int expand_state(Graph *graph, u32 state) {
    Core *core = graph->core;
    Worker *worker = &core->workers[0];
    graph_read_state(graph, state, graph->scratch_rows);
    worker_load(worker, graph->scratch_rows);
    filter_candidates(core, &worker->current, 1, 0, core->transition_words);
    const u64 *candidates = mask_of(core, worker->current);
    graph->successors.count = 0;
    for (u32 w = 0; w < core->transition_words; w++)
        for (u64 bits = candidates[w]; bits; bits &= bits - 1) {
            u32 instance = w * 64 + (u32)__builtin_ctzll(bits);
            worker->instance = instance;
            worker->all_known = true;
            for_each_leaf(worker, core->trees[instance].root, collect_successor);
            if (worker->all_known) continue;
            graph->missed_tree = instance;
            graph->missed_state = state;
            return STOP_MISSES;
        }
    graph->first_edge[state] = graph->edge_count;
    return commit_successors(graph, state);
}

/* Continues building until the graph is complete (STOP_NONE), a miss needs Python, the time slice ends or memory is
 * exhausted. STOP_FULL means that there are more states than the first search found. */
int graph_build(Graph *graph, const u32 *initial_rows, u32 initial_count, double seconds) {
    Core *core = graph->core;
    Worker *worker = &core->workers[0];
    double deadline = monotonic_seconds() + seconds;
    worker->exclusive = true;
    worker->context = graph;
    if (!graph->state_count) {
        for (u32 i = 0; i < initial_count; i++) push_successor(graph, 0, initial_rows + (size_t)i * core->block_count);
        if (commit_successors(graph, NO_ID)) return STOP_FULL;
    }
    for (size_t work = 0; graph->expanded_count < graph->state_count; graph->expanded_count++) {
        if (work > CLOCK_INTERVAL) {
            if (monotonic_seconds() > deadline) return STOP_TIME;
            work = 0;
        }
        int reason = expand_state(graph, graph->expanded_count);
        if (reason) return reason;
        work += 1 + graph->successors.count;
    }
    graph->first_edge[graph->state_count] = graph->edge_count;
    core_free(core, graph->index, graph->index_capacity * sizeof(u64));
    graph->allocated -= graph->index_capacity * sizeof(u64);
    graph->index = NULL;
    return STOP_NONE;
}
