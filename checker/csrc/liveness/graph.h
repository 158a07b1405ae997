/* The state graph on which liveness is decided: all reachable states, and the steps between them. Fault steps are
 * stored only if a query needs them, and only its last pass sees them.
 *
 * The graph is built after the safety search, whose tables and level sizes it reuses. States are numbered level by
 * level; the order within a level depends on thread scheduling, and no result depends on that order.
 *
 *   graph.c      allocation, and the parallel loop over states
 *   states.c     packs and stores the states
 *   numbering.c  hands out the numbers of new states
 *   index.c      maps states to their numbers
 *   edges.c      stores the edges in compressed form
 *   build.c      the breadth-first search that finds the states and edges
 *   labels.c     evaluates predicates in all states
 *   queries.c    decides the properties, by passes that compute the states that reach a target
 *   sweeps.c     starts a pass: completes the easy states, on all workers
 *   scc.c        ends a pass: completes the other states, by their strongly connected components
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
    MARK_TARGETS = 0xff,     /* one bit for each kind of target that the state is known to reach */
    MARK_OPEN = 1 << 8,      /* visited, in a component that is not yet complete */
    MARK_DONE = 1 << 9,      /* the target bits are final */
    MARK_ROOT = 1 << 10,     /* Pearce's root flag: no edge to an earlier open state has been found */
    MARK_FAIR = 1 << 11,     /* a fair run can stay in this state's component forever */
    MARK_MAY_STOP = 1 << 12, /* set with MARK_OPEN: no edge is fair */
};
#define MAX_TARGETS 8

#define GROUP_SIZE 16 /* consecutive states whose edges are stored together; divides BATCH_SIZE */

#define MIN_UNIT_STATES (8 * BATCH_SIZE) /* see Graph.unit_states */

#define CACHED_GROUPS 128 /* decoded groups per worker */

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

typedef struct {
    u32 target, instance;
} OutEdge;

/* The outgoing edges of a state. */
typedef struct {
    const OutEdge *next, *end;
} EdgeRange;

/* The edges of a group in decompressed form. */
typedef struct {
    u32 first, count;              /* the states that are cached */
    size_t starts[GROUP_SIZE + 1]; /* by state: the index of its first edge */
    Buffer edges;                  /* OutEdge */
} DecodedGroup;

/* The latest edge with some instance that a worker has encoded or decoded. */
typedef struct {
    u32 target;
    u32 stamp; /* GraphWorker.stored_groups when the edge was encoded */
} PreviousEdge;

/* The state of one thread. Other threads access only `numbers`. */
typedef struct {
    alignas(128) struct Graph *graph;
    atomic_ullong numbers; /* the range of numbers for its new states: end << 32 | first */
    u64 *keys;             /* the packed states of the prefetched batch, one after the other */
    Hash hashes[BATCH_SIZE];
    Buffer edges;    /* GraphEdge: the edges of the current batch, by source */
    Buffer deferred; /* u32: the first states of batches that had a miss */
    u8 *slab;        /* the newest block of compressed edges; starts with a pointer to the previous one */
    size_t slab_used, slab_size;
    u32 stored_groups;
    PreviousEdge *previous_edges;        /* by instance */
    DecodedGroup decoded[CACHED_GROUPS]; /* a direct-mapped cache */
} GraphWorker;

typedef struct {
    u32 state;
    u32 successor_count; /* its entries on Graph.successors */
} DfsFrame;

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
    bool stores_faults;
    bool follows_faults; /* read_edges includes the faults that end in a `spare` state; see set_follows_faults */
    u32 instance_bits;
    u64 edge_sizes[4], edge_masks[4]; /* by size code: the bytes of an edge, and their bits in a word */

    /* The breadth-first search. */
    u32 level;    /* the level being expanded */
    u8 *masks[2]; /* by parity of the level: each state's transitions that may be enabled */
    size_t mask_capacities[2], mask_bytes;
    atomic_bool is_inconsistent; /* a level is larger than in the safety search */

    /* The parallel loop over states. */
    u32 loop_end;
    u32 unit_states; /* states that a worker claims at once; a multiple of BATCH_SIZE */
    bool has_loop;

    /* The labels. */
    Label at_bound; /* require_bound disables a step */
    Label *labels;  /* one for each predicate of a liveness property */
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
    Label goal, trigger, spare; /* of a query, which applies where the last two are true; either may be NULL */
    bool is_recovery;
    bool outlasts_faults; /* the run may take faults between the trigger and its cycle */
    u32 sweep_count; /* sweeps started in this pass; 0 once they have ended */
    bool has_pruned;
    bool needs_rescan; /* the remainder of a pruned component has yet to be visited */
    u16 *marks;
    /* By state: its lowlink while its component is open, then the component's root. */
    u32 *rindex;
    Buffer frames;     /* DfsFrame */
    Buffer successors; /* u32: the successors that the frames have yet to examine */
    Buffer stack;      /* u32: finished states whose component is still open */
    u32 next_index;
    u32 unvisited_end; /* all states from this one on have been visited */

    /* Written by all workers. */
    u8 padding[128];
    atomic_ullong loop_next;
    atomic_ullong sweep_progress; /* states visited by the current sweep << 32 | states completed by it */
    u32 reserved_count;           /* the numbers below this one are in use or in a worker's range */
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

/* numbering.c */
u32 numbering_allocate(GraphWorker *worker, u32 level_end, u32 *count);
u32 numbering_count_states(const Graph *graph);

/* index.c */
size_t index_choose_layout(Graph *graph);
void index_prefetch(GraphWorker *worker, const StateBatch *batch);
void index_intern(GraphWorker *worker, const StateBatch *batch, u32 *numbers);

/* edges.c */
void edges_choose_layout(Graph *graph);
void edges_reopen_group(GraphWorker *worker, u32 first);
void edges_store(GraphWorker *worker, u32 first, u32 end);
void edges_decode(const GraphWorker *worker, u32 last, DecodedGroup *decoded);
void edges_hide_faults(const Graph *graph, DecodedGroup *decoded);

static inline EdgeRange select_edges(const DecodedGroup *decoded, u32 state) {
    const OutEdge *edges = (const OutEdge *)(void *)decoded->edges.items;
    return (EdgeRange){edges + decoded->starts[state % GROUP_SIZE], edges + decoded->starts[state % GROUP_SIZE + 1]};
}

/* Returns the edges of a state in the complete graph. They stay valid until the worker's next call. */
static inline EdgeRange read_edges(GraphWorker *worker, u32 state) {
    DecodedGroup *decoded = &worker->decoded[state / GROUP_SIZE % CACHED_GROUPS];
    if (state - decoded->first >= decoded->count) {
        /* Decode the rest of a group only on the second request. */
        u32 first = state - state % GROUP_SIZE;
        decoded->count = decoded->first == first ? GROUP_SIZE : state % GROUP_SIZE + 1;
        decoded->first = first;
        edges_decode(worker, first + decoded->count - 1, decoded);
        if (UNLIKELY(worker->graph->stores_faults)) edges_hide_faults(worker->graph, decoded);
    }
    return select_edges(decoded, state);
}

static inline bool has_fair_edge(const Graph *graph, EdgeRange range) {
    while (range.next < range.end && graph->roles[range.next->instance] < ROLE_FAIR) range.next++;
    return range.next < range.end;
}

/* build.c */
int graph_build(Graph *graph, const u32 *initial_rows, u32 initial_count, double seconds);

/* labels.c */
static inline size_t label_words(const Graph *graph) { return ((size_t)graph->state_count + 63) / 64; }
static inline void label_add(Label label, u32 state) { label[state / 64] |= (u64)1 << state % 64; }
bool graph_set_labels(Graph *graph, const u32 *predicates, u32 count);
int graph_label(Graph *graph, double seconds);

/* sweeps.c and scc.c */
#define REACHES_FAIR 1 /* the target bit of an eventuality */
void start_sweeps(Graph *graph);
int continue_sweeps(Graph *graph, double deadline);
void start_component_search(Graph *graph);
int find_components(Graph *graph, double deadline);

/* queries.c */
bool graph_set_closure(Graph *graph, const u32 *labels, u32 count, bool exempt_bounds);
bool graph_set_query(Graph *graph, bool is_recovery, Label goal, Label trigger, Label spare, bool exempt_bounds,
                     bool outlasts_faults);
int graph_decide(Graph *graph, double seconds);
u32 graph_find_violation(Graph *graph);
bool graph_is_triggered(const Graph *graph);

#endif
