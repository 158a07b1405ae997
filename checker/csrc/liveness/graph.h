/* The state graph on which liveness is decided: all reachable states, and the steps between them except faults.
 *
 * The graph is built after the safety search, whose tables and level sizes it reuses. States are numbered level by
 * level; the order within a level depends on thread scheduling, and no result depends on that order.
 *
 *   graph.c    allocation, and the parallel loop over states
 *   states.c   packs and stores the states
 *   index.c    maps states to their numbers
 *   edges.c    stores the edges in compressed form
 *   build.c    the breadth-first search that finds the states and edges
 *   labels.c   evaluates predicates in all states
 *   queries.c  decides the properties, by passes that compute the states that reach a target
 *   sweeps.c   starts a pass: completes the easy states, on all workers
 *   scc.c      ends a pass: completes the other states, by their strongly connected components
 *
 * bindings/graph_module.c is the Python type.
 */
#ifndef ZABCHECK_GRAPH_H
#define ZABCHECK_GRAPH_H

#include "core.h"

/* How a transition instance takes part in liveness checking. */
enum { ROLE_FAULT, ROLE_UNFAIR, ROLE_FAIR, ROLE_STRONGLY_FAIR };

/* The marks of a state in the current pass. */
enum {
    MARK_TARGETS = 0xff, /* one bit for each kind of target that the state is known to reach */
    MARK_OPEN = 1 << 8,  /* visited, in a component that is not yet complete */
    MARK_DONE = 1 << 9,  /* the target bits are final */
    MARK_ROOT = 1 << 10, /* Pearce's root flag: no edge to an earlier open state has been found */
    MARK_FAIR = 1 << 11, /* a fair run can stay in this state's component forever */
};
#define MAX_TARGETS 8

#define GROUP_SIZE 16 /* consecutive states whose edges are stored together; divides BATCH_SIZE */

#define RECENT_LIST_BITS 16

/* A set of states, one bit each. */
typedef u64 *Label;

/* A 64-bit word of a packed state. Only its used bytes are stored. */
typedef struct {
    u64 mask;
    u32 offset, bytes;
    u32 end_block; /* the word holds the row ids from the previous word's end_block up to this one */
} PackedWord;

#define BUCKET_ENTRIES 8

/* One CPU cache line of the index. */
typedef struct {
    u32 tags[BUCKET_ENTRIES], words[BUCKET_ENTRIES];
} IndexBucket;

typedef struct {
    u32 source, target, instance;
} GraphEdge;

/* A read on a decision-tree path that ended in require_bound. */
typedef struct {
    u32 path, slot, value;
} BoundRead;

/* The private state of one thread while the graph is built. */
typedef struct {
    _Alignas(128) struct Graph *graph;
    u64 *keys; /* the packed states of the prefetched batch, one after the other */
    Hash hashes[BATCH_SIZE];
    Buffer edges;    /* GraphEdge: the edges of the current batch, by source */
    Buffer deferred; /* u32: the first states of batches that had a miss */
    u8 *slab;        /* the newest block of compressed edges; starts with a pointer to the previous one */
    size_t slab_used, slab_size;
    u32 list_bytes;                          /* at the end of the slab */
    u32 recent_lists[1 << RECENT_LIST_BITS]; /* by hash of a list of instances: its distance to the end of the slab */
} GraphWorker;

typedef struct {
    u32 state;
    u32 header; /* the position of the state's header, in bytes from the start of its group */
    u32 offset; /* of the next edge to follow, in bytes from the state's first edge */
} DfsFrame;

typedef struct {
    u32 base;          /* the largest target of the group's edges */
    u32 slab_distance; /* from the group to the end of its slab, in bytes */
} GroupHeader;

/* An iterator over the outgoing edges of a state; see edges.c. */
typedef struct {
    const u8 *next, *end, *instances;
    u32 base;
    bool has_fair_edge;
} EdgeCursor;

typedef struct Graph {
    Core *core;
    GraphWorker *workers;
    u64 allocated; /* the graph's share of Core.allocated, in bytes */

    u8 *roles; /* by transition instance */
    /* Masks of transition instances. `fair` includes the strongly fair ones and owns the memory of all six. */
    u64 *fair, *strongly_fair;
    u64 *taken;                            /* on an edge inside the component being classified */
    u64 *enabled_in_some, *enabled_in_all; /* in the states of that component */
    u64 *enabled;                          /* in one state */

    /* The states. */
    u32 state_count, level_count;
    u32 *level_starts; /* level_count + 1 entries, and state_count once more */
    u8 *states;        /* state_bytes bytes, owned by the caller */
    size_t state_bytes;
    u32 stride; /* bytes per packed state */
    PackedWord *words;
    u32 word_count;
    u64 *row_factors;  /* by block: 2 to the power of its row id's position in a word */
    u8 *row_widths;    /* by block, in bits */
    u32 *scratch_rows; /* one unpacked state */

    /* The index, which is freed once the graph is complete. */
    void *index_memory;
    size_t index_bytes;
    IndexBucket *buckets;
    u64 bucket_count;
    u32 number_mask;      /* the bits of an entry's word that hold a state's number + 1 */
    bool compares_states; /* a lookup compares the stored state, not only hash bits */

    /* The edges. */
    u8 **groups;
    u32 instance_bytes;
    u8 varint_sizes[4]; /* in bytes, by the two lowest bits of a varint */

    /* The breadth-first search. */
    u32 level;    /* the level being expanded */
    u8 *masks[2]; /* by parity of the level: each state's transitions that may be enabled */
    size_t mask_capacities[2], mask_bytes;
    atomic_bool is_inconsistent; /* a level is larger than in the safety search */

    /* The parallel loop over states. */
    u32 loop_end;
    bool has_loop;

    /* The labels. */
    Label at_bound, dead_ends; /* require_bound disables a step; there is no edge */
    Label *labels;             /* one for each predicate of a liveness property */
    u32 predicate_count;
    u32 *label_of;       /* by predicate */
    u64 *predicate_mask; /* the predicates whose value depends on the state */
    /* By block, word and row: the bit set of bound paths that the row agrees with; NULL for a block that none reads. */
    u64 **bound_matches;
    size_t bound_words;
    u64 last_bound_mask; /* the paths in the last word */

    /* The current pass. */
    enum { PASS_CLOSURE, PASS_FAIRNESS, PASS_PREFIXES, PASS_COMPLETE } pass;
    Label targets[MAX_TARGETS]; /* of a closure */
    u32 target_count;
    Label goal, trigger; /* of a query; the trigger may be NULL */
    bool is_recovery, exempt_bounds;
    u32 sweep_count; /* sweeps started in this pass; 0 once they have ended */
    bool has_pruned;
    bool needs_rescan; /* the remainder of a pruned component has yet to be visited */
    u16 *marks;
    /* By state: its lowlink while its component is open, then the component's root. */
    u32 *rindex;
    Buffer frames; /* DfsFrame */
    Buffer stack;  /* u32: finished states whose component is still open */
    u32 next_index;
    u32 unvisited_end; /* all states from this one on have been visited */

    /* Written by all workers. */
    u8 padding[128];
    atomic_ullong loop_next;
    atomic_ullong sweep_progress; /* states visited by the current sweep << 32 | states completed by it */
    atomic_ullong found_count;    /* states that have a number */
} Graph;

/* Processes the states in [first, end), which lie in one aligned range of BATCH_SIZE states. */
typedef void (*BatchTask)(Graph *graph, u32 thread, u32 first, u32 end);

/* graph.c */
bool graph_open(Graph *graph, Core *core, const u32 *roles, const u32 *level_sizes, u32 level_count);
void graph_close(Graph *graph);
bool graph_fits(const Graph *graph, size_t bytes);
void *graph_alloc(Graph *graph, size_t bytes);
void graph_free(Graph *graph, void *memory, size_t bytes);
void graph_start_loop(Graph *graph, u32 first, u32 end);
int graph_continue_loop(Graph *graph, BatchTask task, double deadline);
const Miss *graph_next_miss(Graph *graph);

/* states.c */
static inline u32 count_bits(u64 value) { return value ? 64 - (u32)__builtin_clzll(value) : 0; }
void states_choose_layout(Graph *graph);
void states_unpack(const Graph *graph, u32 first, u32 count, u32 *const *rows);
void states_pack(GraphWorker *worker, const StateBatch *batch);
void states_store(const GraphWorker *worker, size_t i, u32 state);
bool states_match(const GraphWorker *worker, size_t i, u32 state);
/* Unpacks one state into Graph.scratch_rows and returns that array. */
static inline const u32 *graph_read_state(Graph *graph, u32 state) {
    states_unpack(graph, state, 1, &graph->scratch_rows);
    return graph->scratch_rows;
}

/* index.c */
size_t index_choose_layout(Graph *graph);
void index_prefetch(GraphWorker *worker, const StateBatch *batch);
void index_intern(GraphWorker *worker, const StateBatch *batch, u32 *numbers);

/* edges.c */
void edges_choose_layout(Graph *graph);
void edges_reopen_group(GraphWorker *worker, u32 first);
void edges_store(GraphWorker *worker, u32 first, u32 end);

/* Reads the header of a state's edges and advances `bytes` past it. */
static inline u64 read_header(const u8 **bytes) {
    u64 header = *(*bytes)++;
    if (UNLIKELY(header == UINT8_MAX)) memcpy(&header, *bytes, sizeof header), *bytes += sizeof header;
    return header;
}

/* Reads a varint and advances `bytes` past it. */
static inline u32 read_varint(const Graph *graph, const u8 **bytes) {
    u64 word;
    memcpy(&word, *bytes, sizeof word);
    u32 size = graph->varint_sizes[word & 3];
    *bytes += size;
    return (u32)((word & UINT64_MAX >> (64 - 8 * size)) >> 2);
}

/* Returns a cursor for the state of a group whose header is at `bytes`. */
static inline EdgeCursor open_edges_at(const Graph *graph, const u8 *group, const u8 *bytes) {
    u64 header = read_header(&bytes);
    GroupHeader shared;
    memcpy(&shared, group, sizeof shared);
    EdgeCursor cursor = {bytes, bytes + (header >> 1), group + shared.slab_distance, shared.base, header & 1};
    cursor.instances -= read_varint(graph, &cursor.next);
    return cursor;
}

/* Returns the header of the next state in a group. */
static inline const u8 *skip_state(const u8 *bytes) {
    u64 header = read_header(&bytes);
    return bytes + (header >> 1);
}

static inline const u8 *find_header(const u8 *group, u32 state) {
    const u8 *bytes = group + sizeof(GroupHeader);
    for (u32 skipped = state % GROUP_SIZE; skipped; skipped--) bytes = skip_state(bytes);
    return bytes;
}

static inline EdgeCursor open_edges(const Graph *graph, u32 state) {
    const u8 *group = graph->groups[state / GROUP_SIZE];
    return open_edges_at(graph, group, find_header(group, state));
}

/* Returns the target of the next edge and advances the cursor, except for its instances. Requires next < end. */
static inline u32 read_target(const Graph *graph, EdgeCursor *cursor) {
    return cursor->base - read_varint(graph, &cursor->next);
}

/* Like read_target, but also stores the edge's instance. Use only one of the two on a cursor. */
static inline u32 read_edge(const Graph *graph, EdgeCursor *cursor, u32 *instance) {
    memcpy(instance, cursor->instances, sizeof *instance);
    *instance &= UINT32_MAX >> (32 - 8 * graph->instance_bytes);
    cursor->instances += graph->instance_bytes;
    return read_target(graph, cursor);
}

/* build.c */
int graph_build(Graph *graph, const u32 *initial_rows, u32 initial_count, double seconds);

/* labels.c */
static inline size_t label_words(const Graph *graph) { return ((size_t)graph->state_count + 63) / 64; }
static inline void label_add(Label label, u32 state) { label[state / 64] |= (u64)1 << state % 64; }
bool graph_set_labels(Graph *graph, const u32 *predicates, u32 count, const BoundRead *reads, size_t read_count,
                      u32 path_count);
int graph_label(Graph *graph, double seconds);
bool graph_has_dead_end(const Graph *graph, Label goal, Label trigger);

/* sweeps.c and scc.c */
#define REACHES_FAIR 1 /* the target bit of an eventuality */
void start_sweeps(Graph *graph);
int continue_sweeps(Graph *graph, double deadline);
void start_component_search(Graph *graph);
int find_components(Graph *graph, double deadline);

/* queries.c */
bool graph_set_closure(Graph *graph, const u32 *labels, u32 count, u32 exempt_labels);
bool graph_set_query(Graph *graph, bool is_recovery, Label goal, Label trigger, bool exempt_bounds);
int graph_decide(Graph *graph, double seconds);
u32 graph_find_violation(Graph *graph);

#endif
