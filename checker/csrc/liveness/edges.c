/* Stores the edges of the graph in compressed form; graph.h has the functions that read them.
 *
 * The edges of GROUP_SIZE consecutive states form a group. A group starts with its base, the largest target, in 32
 * bits. For each state follow a header and the edges, in the order of their instances.
 *
 *   header   bytes of edges << 1 | whether one of them is fair; one byte, or UINT8_MAX and then eight bytes
 *   edge     ((base - target) << instance_bits | instance) << 2 | index into Graph.edge_sizes
 *
 * States that are discovered together have successors that are discovered together, so most differences are small.
 */
#include "liveness/graph.h"

#include "search/worker.h"

#define MIN_SLAB_BYTES ((size_t)4 << 10)
#define MAX_SLAB_BYTES ((size_t)1 << 20)
#define MAX_HEADER_BYTES (1 + sizeof(u64))

void edges_choose_layout(Graph *graph) {
    while (1u << graph->instance_bits < graph->core->transition_count) graph->instance_bits++;
    u32 smallest = (2 + graph->instance_bits + 4 + 7) / 8;
    for (u32 code = 0; code < 3; code++) graph->edge_sizes[code] = (u8)(smallest + code);
    graph->edge_sizes[3] = (u8)((2 + graph->instance_bits + 32 + 7) / 8);
}

/* Returns room for `bytes` that lives as long as the graph. A word can be read at any of those bytes. */
static u8 *allocate_group(GraphWorker *worker, size_t bytes) {
    if (worker->slab_used + bytes + sizeof(u64) > worker->slab_size) {
        size_t size = worker->slab ? 2 * worker->slab_size : MIN_SLAB_BYTES,
               needed = sizeof(u8 *) + bytes + sizeof(u64);
        size = needed > MAX_SLAB_BYTES / 8 ? needed : size > MAX_SLAB_BYTES ? MAX_SLAB_BYTES : size + needed;
        core_lock();
        u8 *slab = graph_alloc(worker->graph, size);
        if (!graph_fits(worker->graph, 0)) request_stop(worker->graph->core, STOP_MEMORY);
        core_unlock();
        memcpy(slab, &worker->slab, sizeof slab);
        worker->slab = slab, worker->slab_size = size, worker->slab_used = sizeof slab;
    }
    worker->slab_used += bytes;
    return worker->slab + worker->slab_used - bytes;
}

/* Encodes the edges of one state, which start at `*edges`, and advances that pointer. Returns the end of the output. */
static u8 *encode_state(const Graph *graph, u8 *out, u32 state, u32 base, const GraphEdge **edges,
                        const GraphEdge *end) {
    u8 *first = ++out;
    const GraphEdge *edge = *edges;
    const u8 *sizes = graph->edge_sizes;
    bool has_fair_edge = false;
    for (; edge < end && edge->source == state; edge++) {
        u64 word = ((u64)(base - edge->target) << graph->instance_bits | edge->instance) << 2;
        u32 size = (71 - (u32)__builtin_clzll(word | 1)) / 8;
        u32 code = size <= sizes[0] ? 0 : size - sizes[0] < 3 ? size - sizes[0] : 3;
        word |= code;
        memcpy(out, &word, sizeof word);
        out += sizes[code];
        has_fair_edge |= graph->roles[edge->instance] >= ROLE_FAIR;
    }
    *edges = edge;
    u64 header = (u64)(out - first) << 1 | has_fair_edge;
    first[-1] = header < UINT8_MAX ? (u8)header : UINT8_MAX;
    if (header < UINT8_MAX) return out;
    memmove(first + sizeof header, first, header >> 1);
    memcpy(first, &header, sizeof header);
    return out + sizeof header;
}

/* Starts the worker's list of edges for a batch that begins at state `first`. If the previous level ended inside that
 * state's group, the list gets the group's edges so far, and the whole group is stored again. */
void edges_reopen_group(GraphWorker *worker, u32 first) {
    const Graph *graph = worker->graph;
    worker->edges.count = 0;
    for (u32 source = first - first % GROUP_SIZE; source < first; source++)
        for (EdgeCursor cursor = open_edges(graph, source); cursor.next < cursor.end;) {
            GraphEdge *edge = buffer_push(graph->core, &worker->edges, sizeof *edge);
            edge->source = source;
            edge->target = read_edge(graph, &cursor, &edge->instance);
        }
}

/* Stores the worker's list of edges as those of the states in [first, end). */
void edges_store(GraphWorker *worker, u32 first, u32 end) {
    Graph *graph = worker->graph;
    const GraphEdge *edge = (const GraphEdge *)(void *)worker->edges.items, *last = edge + worker->edges.count;
    u8 *encoded = buffer_reserve(graph->core, &worker->encoded, 1,
                                 sizeof(u32) + GROUP_SIZE * MAX_HEADER_BYTES + (worker->edges.count + 1) * sizeof(u64));
    for (u64 group = first - first % GROUP_SIZE; group < end; group += GROUP_SIZE) {
        u32 group_end = group + GROUP_SIZE < end ? (u32)group + GROUP_SIZE : end, base = 0;
        for (const GraphEdge *next = edge; next < last && next->source < group_end; next++)
            base = next->target > base ? next->target : base;
        memcpy(encoded, &base, sizeof base);
        u8 *out = encoded + sizeof base;
        for (u32 state = (u32)group; state < group_end; state++) {
            if (edge == last || edge->source != state) label_add(graph->dead_ends, state);
            out = encode_state(graph, out, state, base, &edge, last);
        }
        size_t bytes = (size_t)(out - encoded);
        graph->groups[group / GROUP_SIZE] = memcpy(allocate_group(worker, bytes), encoded, bytes);
    }
}
