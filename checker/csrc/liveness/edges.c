/* Compresses and decompresses the edges of the graph.
 *
 * The edges of GROUP_SIZE consecutive states form a group, which is decoded from its start. A group has these parts:
 *
 *   base      32 bits: the largest target
 *   counts    4 bits per state: its number of edges, or LONG_COUNT; then 32 bits for each such long count
 *   edges     by state, then by instance: ((distance << 1 | reference) << instance_bits | instance) << 2 | size code
 *
 * With reference 0, the distance is base - target. With reference 1, it is the zigzag-encoded difference from the
 * target of the group's previous edge with that instance. Distances are mostly small, because states that are
 * discovered together are similar, and so are their successors under one instance.
 */
#include "liveness/graph.h"

#include "search/worker.h"

#define MIN_SLAB_BYTES ((size_t)4 << 10)
#define MAX_SLAB_BYTES ((size_t)8 << 20)
#define LONG_COUNT 15
#define MIN_INSTANCE_BITS 8 /* enough for most models, which get loops with constant shifts */
#define MAX_HEADER_BYTES (sizeof(u32) + sizeof(u64) + GROUP_SIZE * sizeof(u32))

/* Chooses the sizes of an edge. The largest size holds any distance from the base. */
void edges_choose_layout(Graph *graph) {
    graph->instance_bits = MIN_INSTANCE_BITS;
    while (1u << graph->instance_bits < graph->core->transition_count) graph->instance_bits++;
    u32 fixed_bits = graph->instance_bits + 3, smallest = (fixed_bits + 3 + 7) / 8;
    u32 largest = (fixed_bits + count_bits(graph->state_count) + 7) / 8;
    for (u32 code = 0; code < 4; code++) {
        graph->edge_sizes[code] = code == 3 && largest > smallest + 3 ? largest : smallest + code;
        graph->edge_masks[code] = UINT64_MAX >> (64 - 8 * graph->edge_sizes[code]);
    }
}

/* Ensures that the worker's slab, which lives as long as the graph, has room for `bytes` and then one word. */
static void reserve_slab(GraphWorker *worker, size_t bytes) {
    if (worker->slab_used + bytes + sizeof(u64) <= worker->slab_size) return;
    size_t size = worker->slab ? 2 * worker->slab_size : MIN_SLAB_BYTES;
    size = (size > MAX_SLAB_BYTES ? MAX_SLAB_BYTES : size) + sizeof(u8 *) + bytes + sizeof(u64);
    core_lock();
    u8 *slab = graph_alloc(worker->graph, size);
    if (!graph_fits(worker->graph, 0)) request_stop(worker->graph->core, STOP_MEMORY);
    core_unlock();
    memcpy(slab, &worker->slab, sizeof slab);
    worker->slab = slab, worker->slab_size = size, worker->slab_used = sizeof slab;
}

/* Writes a group's base and counts. Returns the end of the output. */
static u8 *encode_header(u8 *out, u32 base, const u32 *counts) {
    u8 *long_counts = out + sizeof base + sizeof(u64);
    u64 short_counts = 0;
    for (u32 i = 0; i < GROUP_SIZE; i++) {
        short_counts |= (u64)(counts[i] < LONG_COUNT ? counts[i] : LONG_COUNT) << 4 * i;
        memcpy(long_counts, &counts[i], sizeof(u32));
        long_counts += counts[i] < LONG_COUNT ? 0 : sizeof(u32);
    }
    memcpy(out, &base, sizeof base);
    memcpy(out + sizeof base, &short_counts, sizeof short_counts);
    return long_counts;
}

/* Writes the edges of a group. Returns the end of the output. */
static inline u8 *encode_edges(GraphWorker *worker, u32 bits, u8 *out, u32 base, const GraphEdge *edge,
                               const GraphEdge *end) {
    const u64 *sizes = worker->graph->edge_sizes, *masks = worker->graph->edge_masks;
    const u64 limits[3] = {masks[0], masks[1], masks[2]};
    u32 stamp = ++worker->stored_groups;
    for (PreviousEdge *previous_edges = worker->previous_edges; edge < end; edge++) {
        u32 target = edge->target, instance = edge->instance;
        PreviousEdge previous = previous_edges[instance];
        previous_edges[instance] = (PreviousEdge){target, stamp};
        u32 difference = target - previous.target, zigzag = difference << 1 ^ -(difference >> 31);
        u64 from_previous = ((u64)zigzag << 1 | 1) | -(u64)(previous.stamp != stamp), from_base = (u64)(base - target)
                                                                                                  << 1;
        u64 word = ((from_previous < from_base ? from_previous : from_base) << bits | instance) << 2;
        u32 code = (u32)(word > limits[0]) + (word > limits[1]) + (word > limits[2]);
        word |= code;
        memcpy(out, &word, sizeof word);
        out += sizes[code];
    }
    return out;
}

/* Stores the worker's list of edges as those of the states in [first, end). */
void edges_store(GraphWorker *worker, u32 first, u32 end) {
    Graph *graph = worker->graph;
    const GraphEdge *edges = (const GraphEdge *)(void *)worker->edges.items;
    u32 counts[BATCH_SIZE] = {0};
    for (size_t i = 0; i < worker->edges.count; i++) counts[edges[i].source % BATCH_SIZE]++;
    reserve_slab(worker, BATCH_SIZE / GROUP_SIZE * MAX_HEADER_BYTES + worker->edges.count * sizeof(u64));
    u8 *out = worker->slab + worker->slab_used;
    for (u32 group = first / GROUP_SIZE; group <= (end - 1) / GROUP_SIZE; group++) {
        const u32 *group_counts = counts + group * GROUP_SIZE % BATCH_SIZE;
        size_t count = 0;
        u32 base = 0;
        for (u32 i = 0; i < GROUP_SIZE; i++) count += group_counts[i];
        for (size_t i = 0; i < count; i++) base = edges[i].target > base ? edges[i].target : base;
        graph->groups[group] = out;
        out = encode_header(out, base, group_counts);
        out = graph->instance_bits == MIN_INSTANCE_BITS
                  ? encode_edges(worker, MIN_INSTANCE_BITS, out, base, edges, edges + count)
                  : encode_edges(worker, graph->instance_bits, out, base, edges, edges + count);
        edges += count;
    }
    /* Another worker may decode an incomplete group while this one stores further groups. The gap keeps the decoder's
     * last word off their bytes. */
    worker->slab_used = (size_t)(out - worker->slab) + (end % GROUP_SIZE ? sizeof(u64) : 0);
}

/* The inverse of encode_edges. */
static inline void decode_edges(const GraphWorker *worker, u32 bits, const u8 *bytes, u32 base, OutEdge *edge,
                                const OutEdge *end) {
    const u64 *sizes = worker->graph->edge_sizes, *masks = worker->graph->edge_masks;
    for (PreviousEdge *previous_edges = worker->previous_edges; edge < end; edge++) {
        u64 word;
        memcpy(&word, bytes, sizeof word);
        bytes += sizes[word & 3];
        word = (word & masks[word & 3]) >> 2;
        u32 instance = (u32)word & ((1u << bits) - 1), distance = (u32)(word >> bits >> 1);
        u32 from_previous = previous_edges[instance].target + (distance >> 1 ^ -(distance & 1)),
            from_base = base - distance;
        /* Selects without a branch, which would often be mispredicted. */
        u32 target = from_base ^ ((from_base ^ from_previous) & -(u32)(word >> bits & 1));
        previous_edges[instance].target = edge->target = target, edge->instance = instance;
    }
}

/* Decodes the edges of a state and of the states before it in its group. */
void edges_decode(const GraphWorker *worker, u32 last, DecodedGroup *decoded) {
    const Graph *graph = worker->graph;
    const u8 *bytes = graph->groups[last / GROUP_SIZE];
    __builtin_prefetch(bytes + 64), __builtin_prefetch(bytes + 128); /* a group of typical size */
    u32 base;
    u64 short_counts;
    memcpy(&base, bytes, sizeof base);
    memcpy(&short_counts, bytes + sizeof base, sizeof short_counts);
    bytes += sizeof base + sizeof short_counts;
    for (size_t i = 0, start = 0; i < GROUP_SIZE; i++, short_counts >>= 4) {
        u32 count = short_counts & LONG_COUNT;
        if (UNLIKELY(count == LONG_COUNT)) memcpy(&count, bytes, sizeof count), bytes += sizeof count;
        decoded->starts[i + 1] = start += count;
    }
    size_t count = decoded->starts[last % GROUP_SIZE + 1];
    if (count * sizeof(OutEdge) >= decoded->edges.capacity)
        buffer_reserve(graph->core, &decoded->edges, sizeof(OutEdge), count + 1);
    OutEdge *edges = (OutEdge *)(void *)decoded->edges.items;
    if (graph->instance_bits == MIN_INSTANCE_BITS)
        decode_edges(worker, MIN_INSTANCE_BITS, bytes, base, edges, edges + count);
    else
        decode_edges(worker, graph->instance_bits, bytes, base, edges, edges + count);
}

/* Removes the fault edges that the current pass must not follow from the cached states of a group. */
void edges_hide_faults(const Graph *graph, DecodedGroup *decoded) {
    OutEdge *edges = (OutEdge *)(void *)decoded->edges.items;
    for (size_t i = 0, next = 0, kept = 0; i < decoded->count; decoded->starts[++i] = kept)
        for (; next < decoded->starts[i + 1]; next++) {
            OutEdge edge = edges[next];
            if (graph->roles[edge.instance] != ROLE_FAULT ||
                (graph->follows_faults && (!graph->spare || has_bit(graph->spare, edge.target))))
                edges[kept++] = edge;
        }
}

/* Starts the worker's list of edges for a batch that begins at state `first`. If the previous level ended inside that
 * state's group, the list gets the group's edges so far, and the whole group is stored again. */
void edges_reopen_group(GraphWorker *worker, u32 first) {
    DecodedGroup *decoded = worker->decoded; /* not cached, because the group is about to change */
    worker->edges.count = 0;
    if (first % GROUP_SIZE) edges_decode(worker, first - 1, decoded);
    for (u32 source = first - first % GROUP_SIZE; source < first; source++)
        for (EdgeRange range = select_edges(decoded, source); range.next < range.end; range.next++)
            *(GraphEdge *)buffer_push(worker->graph->core, &worker->edges, sizeof(GraphEdge)) =
                (GraphEdge){source, range.next->target, range.next->instance};
}
