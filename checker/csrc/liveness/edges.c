/* Stores the edges of the graph in compressed form; graph.h has the functions that read them.
 *
 * The edges of GROUP_SIZE consecutive states form a group. A group starts with a GroupHeader. Each state then has
 * these parts:
 *
 *   header    bytes of the next two parts << 1 | whether an edge is fair; one byte, or UINT8_MAX and then eight bytes
 *   list      a varint: the distance from the list of the edges' instances to the end of the slab
 *   targets   a varint for each edge: the group's base - target
 *
 * A varint is its value << 2 | an index into Graph.varint_sizes. States that are discovered together have successors
 * that are discovered together, so many differences are small. Many states also have equal lists, which they share.
 * Groups fill a slab from its start, and lists from its end.
 */
#include "liveness/graph.h"

#include "search/worker.h"

#define MIN_SLAB_BYTES ((size_t)4 << 10)
#define MAX_SLAB_BYTES ((size_t)8 << 20)
#define MAX_STATE_BYTES (1 + 2 * sizeof(u64)) /* of a header and the distance to a list */
#define MAX_LIST_DISTANCE ((size_t)1 << 30)   /* fits in a four-byte varint */

void edges_choose_layout(Graph *graph) {
    graph->instance_bytes = row_width(graph->core->transition_count | 2);
    for (u32 code = 0; code < 4; code++) graph->varint_sizes[code] = (u8)(code + 1);
    if (graph->state_count > 1 << 30) graph->varint_sizes[3]++;
}

/* Ensures that the worker's slab, which lives as long as the graph, has room for `bytes` and then one word. */
static void reserve_slab(GraphWorker *worker, size_t bytes) {
    if (worker->slab_used + bytes + sizeof(u64) + worker->list_bytes <= worker->slab_size) return;
    size_t size = worker->slab ? 2 * worker->slab_size : MIN_SLAB_BYTES, needed = sizeof(u8 *) + bytes + sizeof(u64);
    if (needed >= MAX_LIST_DISTANCE - MAX_SLAB_BYTES) exit_out_of_memory(needed);
    size = (size > MAX_SLAB_BYTES ? MAX_SLAB_BYTES : size) + needed;
    core_lock();
    u8 *slab = graph_alloc(worker->graph, size + sizeof(u64)); /* a word can be read from any list */
    if (!graph_fits(worker->graph, 0)) request_stop(worker->graph->core, STOP_MEMORY);
    core_unlock();
    memcpy(slab, &worker->slab, sizeof slab);
    worker->slab = slab, worker->slab_size = size, worker->slab_used = sizeof slab, worker->list_bytes = 0;
}

/* Writes a varint, and may overwrite the rest of a word. Returns the end of the varint. */
static inline u8 *write_varint(const u8 *sizes, u8 *out, u32 value) {
    u32 code = (u32)(value >= 1 << 6) + (value >= 1 << 14) + (value >= 1 << 22);
    u64 word = (u64)value << 2 | code;
    memcpy(out, &word, sizeof word);
    return out + sizes[code];
}

/* Compares bytes that are followed by a readable word. Most lists are shorter than a word, which spares the call. */
static inline bool are_equal(const u8 *a, const u8 *b, size_t bytes) {
    if (bytes >= sizeof(u64)) return !memcmp(a, b, bytes);
    u64 first, second;
    memcpy(&first, a, sizeof first), memcpy(&second, b, sizeof second);
    return !((first ^ second) & (((u64)1 << 8 * bytes) - 1));
}

/* The edges of one state while its group is encoded. */
typedef struct {
    const GraphEdge *first, *end;
    u32 list; /* the distance from their instances to the end of the slab */
    bool has_fair_edge;
} StateEdges;

/* Collects the edges of a state, which start at `first`, and finds or stores the list of their instances. Raises
 * `base` to their largest target. */
static inline StateEdges store_list(GraphWorker *worker, u32 state, const GraphEdge *first, u32 *base) {
    const u8 *roles = worker->graph->roles;
    size_t width = worker->graph->instance_bytes, bytes = 0;
    u8 *scratch = worker->slab + worker->slab_used, *slab_end = worker->slab + worker->slab_size;
    StateEdges edges = {first, first, 0, false};
    u32 largest = *base;
    u64 hash = 0;
    for (; edges.end->source == state; edges.end++, bytes += width) {
        GraphEdge edge = *edges.end;
        memcpy(scratch + bytes, &edge.instance, sizeof edge.instance);
        hash = (hash + edge.instance + 1) * GOLDEN_RATIO;
        edges.has_fair_edge |= roles[edge.instance] >= ROLE_FAIR;
        largest = edge.target > largest ? edge.target : largest;
    }
    *base = largest;
    /* An entry may date from an earlier slab, or belong to another list; the comparison decides. */
    u32 *recent = &worker->recent_lists[hash >> (64 - RECENT_LIST_BITS)];
    if (*recent < bytes || *recent > worker->list_bytes || !are_equal(slab_end - *recent, scratch, bytes))
        memmove(slab_end - (*recent = worker->list_bytes += (u32)bytes), scratch, bytes);
    edges.list = *recent;
    return edges;
}

/* Encodes one state. Returns the end of the output. */
static inline u8 *encode_state(const u8 *sizes, u8 *out, StateEdges edges, u32 base) {
    u8 *first = ++out;
    out = write_varint(sizes, out, edges.list);
    for (const GraphEdge *edge = edges.first; edge < edges.end; edge++)
        out = write_varint(sizes, out, base - edge->target);
    u64 header = (u64)(out - first) << 1 | edges.has_fair_edge;
    first[-1] = header < UINT8_MAX ? (u8)header : UINT8_MAX;
    if (header < UINT8_MAX) return out;
    memmove(first + sizeof header, first, header >> 1);
    memcpy(first, &header, sizeof header);
    return out + sizeof header;
}

/* Stores the group of `count` states from `first` on, whose edges start at `edge`. Returns the end of their edges. */
static const GraphEdge *store_group(GraphWorker *worker, u32 first, u32 count, const GraphEdge *edge) {
    Graph *graph = worker->graph;
    StateEdges states[GROUP_SIZE];
    u32 base = 0;
    for (u32 i = 0; i < count; edge = states[i++].end) {
        states[i] = store_list(worker, first + i, edge, &base);
        if (states[i].end == edge) label_add(graph->dead_ends, first + i);
    }
    u8 *out = graph->groups[first / GROUP_SIZE] = worker->slab + worker->slab_used, sizes[4];
    memcpy(sizes, graph->varint_sizes, sizeof sizes); /* a local copy cannot alias the output */
    memcpy(out, &(GroupHeader){base, (u32)(worker->slab_size - worker->slab_used)}, sizeof(GroupHeader));
    out += sizeof(GroupHeader);
    for (u32 i = 0; i < count; i++) out = encode_state(sizes, out, states[i], base);
    worker->slab_used = (size_t)(out - worker->slab);
    return edge;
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
    const Graph *graph = worker->graph;
    ((GraphEdge *)buffer_push(graph->core, &worker->edges, sizeof(GraphEdge)))->source = NO_ID; /* a sentinel */
    reserve_slab(worker, BATCH_SIZE * (MAX_STATE_BYTES + sizeof(GroupHeader)) +
                             worker->edges.count * (graph->instance_bytes + graph->varint_sizes[3]));
    const GraphEdge *edge = (const GraphEdge *)(void *)worker->edges.items;
    for (u64 group = first - first % GROUP_SIZE; group < end; group += GROUP_SIZE)
        edge = store_group(worker, (u32)group, end - group < GROUP_SIZE ? (u32)(end - group) : GROUP_SIZE, edge);
}
