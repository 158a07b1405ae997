/* The native engine: an explicit-state model checker that runs on memoized tables and contains no model-specific
 * code. docs/development/engine.md works through an example.
 *
 * Terms:
 *   field      one variable of the state; Python interns its values as dense value ids
 *   block      a group of fields
 *   row        an interned tuple of value ids for one block; a state is one row id per block (collapse compression)
 *   slot       a read of a field, either whole or through a projection
 *   instance   a transition or predicate with its parameters bound; each has one decision tree
 *   leaf       the writes of an enabled transition, as one op per written block
 *   miss       a state for which a tree or value map has no entry yet; Python evaluates the instance and adds one
 *   hit        a state that decides a property: it violates an invariant or reaches a goal
 *   mask       a bit set of instances; a state's mask holds the instances that must still be evaluated in it
 *   phase      a period in which the workers run and Python does not
 *
 * tables/ holds the memoized model, search/ the breadth-first search, liveness/ the state
 * graph and its strongly connected components, and bindings/ the Python types.
 *
 * Concurrency: during a phase the decision trees and value maps are read-only, and no table that is read without the
 * lock is reallocated. Workers insert into the visited set without locking. They add rows, write-cache entries and
 * row classes under core_lock, the first two only into spare capacity. A worker that needs anything else records a
 * miss, and one thread resolves all misses between phases. An `exclusive` worker is the only one running and may
 * reallocate.
 */
#ifndef ZABCHECK_CORE_H
#define ZABCHECK_CORE_H

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#ifdef __SSE2__
#include <emmintrin.h>
#endif

typedef uint8_t u8;
typedef uint16_t u16;
typedef uint32_t u32;
typedef uint64_t u64;

typedef struct {
    u64 lo, hi;
} Hash;

#define GOLDEN_RATIO 0x9e3779b97f4a7c15u /* 2^64 / phi, the multiplier of Fibonacci hashing */
#define UNLIKELY(condition) __builtin_expect(!!(condition), 0)

/* A 128-bit SIMD vector. Masks, hashes and the row ids of a state are padded and aligned to whole vectors. */
typedef u64 Vec128 __attribute__((vector_size(16), may_alias));
static inline bool vec_any(Vec128 vector) { return vector[0] | vector[1]; }

typedef u32 Words32 __attribute__((vector_size(16), may_alias));
/* Returns the highest bit of each of four words, as a bit set. */
static inline u32 collect_signs(Words32 words) {
#ifdef __SSE2__
    return (u32)_mm_movemask_ps((__m128)words);
#else
    return words[0] >> 31 | words[1] >> 31 << 1 | words[2] >> 31 << 2 | words[3] >> 31 << 3;
#endif
}

static inline bool has_bit(const u64 *mask, u32 bit) { return mask[bit / 64] >> bit % 64 & 1; }
static inline u32 count_bits(u64 value) { return value ? 64 - (u32)__builtin_clzll(value) : 0; }

static inline bool hash_less(Hash a, Hash b) { return (a.hi < b.hi) | ((a.hi == b.hi) & (a.lo < b.lo)); }
static inline bool hash_equal(Hash a, Hash b) { return a.lo == b.lo && a.hi == b.hi; }

/* A tagged reference into a decision tree: one of three constants, or a tag and the index of a node or leaf.
 * For a transition, REF_FALSE means disabled. */
typedef u32 TreeRef;
enum { REF_UNKNOWN = 0, REF_FALSE = 1, REF_TRUE = 2 };
#define REF_READ 0x20000000u
#define REF_CHOICE 0x40000000u
#define REF_LEAF 0x80000000u
#define REF_INDEX 0x1fffffffu
/* Combined with REF_READ: the first read on a path that the tree's row classifiers do not cover. */
#define REF_UNCACHED REF_LEAF

#define NO_ID 0xffffffffu

#define MAX_ROWS 0x7fffffffu     /* a row id takes at most 31 bits of an exact key */
#define MAX_INSTANCES (1u << 24) /* a mask must fit on the stack */
#define MAX_FIELDS UINT16_MAX    /* limits both fields per block and blocks; Slot stores them in 16 bits */
#define MAX_WORKERS 1024

typedef struct {
    u32 key;        /* value id + 1, or 0 in an empty bucket */
    TreeRef target; /* REF_UNKNOWN in an empty bucket */
} Edge;

/* An inner node of a decision tree. A read node follows the edge for the value of a slot. A choice node stands for
 * a call of choose(), or in an invariant for a conjunction, and follows all of its edges. */
typedef struct {
    Edge *edges; /* hash table of mask + 1 buckets, then one extra entry whose key is the number of edges */
    u32 mask;
    u32 slot; /* in a choice node, the number of options */
} Node;

/* A read of a field, whole or through a projection. The layout lets slot_key handle both cases without a branch. */
typedef struct {
    const u32 *ids;         /* address of the field in row 0 of its block */
    const u32 *map_entries; /* the projection's ValueMap.entries; for a whole read, the constant 1 */
    u32 projection_mask;    /* all ones for a projection, otherwise 0 */
    u32 field;
    u32 next_of_field; /* next slot that reads the same field, or NO_ID */
    u16 block;
    u16 stride; /* fields per row */
} Slot;

/* A memoized function on the value ids of one field: a projection (view) or an effect (apply). */
typedef struct {
    u32 *entries; /* by value id: result id + 1, or 0 if not evaluated yet */
    u32 capacity; /* at least the field's value count */
    u32 field;
    u32 slot; /* the slot that reads through this projection; 0 for an effect */
} ValueMap;

typedef struct {
    Vec128 *hashes; /* content hashes, by value id and then by permutation */
    u32 value_count, value_capacity;
    u32 block, offset; /* position in the state */
    u32 watch_count;
    u32 *watched_slots; /* slots of this field that some tree reads on a path to its idle outcome */
    u64 *watcher_masks; /* for each watched slot, the mask of those trees */
} Field;

/* A write to one field. The argument is a value id for WRITE_SET and the index of a ValueMap for WRITE_APPLY. */
enum { WRITE_SET, WRITE_APPLY };
typedef struct {
    u32 field, offset, kind, argument;
} Write;

/* All writes of one step to one block: a function from rows to rows, memoized in the write cache. */
typedef struct {
    u32 block, count;
    Write *writes;
} BlockOp;

typedef struct {
    u32 block, op;
} LeafOp;

#define OP_UNROLL 4 /* ops of a leaf that are copied unconditionally; op arrays are padded by this many */

typedef struct {
    const LeafOp *ops;
    u32 count;
} Leaf;

/* A growable array of fixed-size items. */
typedef struct {
    u8 *items;
    size_t count;    /* in items */
    size_t capacity; /* in bytes */
} Buffer;

/* A read on a decision-tree path that ended in require_bound. */
typedef struct {
    u32 path, slot, value;
} BoundRead;

/* Partitions the rows of one block into classes: two rows are equivalent if they agree on all of `slots`. */
typedef struct RowClassifier {
    u16 *row_classes; /* class id by row; 0 until the row is classified */
    u32 block, class_count;
    struct RowClassifier *next; /* next classifier of the same block */
    u32 *index, index_size;     /* open addressing: one representative row of each class, + 1 */
    u32 ref_count, slot_count, slots[];
} RowClassifier;

#define MAX_CLASSIFIERS 4 /* per tree: four 16-bit class ids fill one cache key */

/* The interned rows of one block. The first four arrays are indexed by row id. */
typedef struct {
    Vec128 *hashes;     /* per row and permutation: XOR of the hashes of the row's values */
    u16 *hash_prefixes; /* per row: the top 16 bits of each of these hashes; see prefix_count */
    Vec128 *candidates; /* per row: a mask without the instances that this row alone proves idle */
    u32 *ids;           /* per row: one value id for each field */
    u32 field_count, row_count, row_capacity;
    u32 *fields;
    u32 *index; /* open addressing: row id + 1 */
    u32 index_mask;
    u32 rooted_count, *rooted_trees; /* trees whose first read is in this block, in ascending order */
    RowClassifier *classifiers;
    u32 rows_sent;       /* rows already sent to the other MPI ranks */
    Buffer *remote_rows; /* by rank: maps that rank's row ids to local ones */
} Block;

/* The memoized result of applying an op to a row. */
typedef struct {
    u64 key;         /* (row << 32 | op) + 1, or 0 in an empty bucket */
    u32 row;         /* the resulting row */
    u32 mask_offset; /* into Core.masks, in vectors: the instances whose outcome the op may change */
} WriteCacheEntry;

/* The decision tree of one instance. */
typedef struct {
    /* Copies from the classifiers, so that computing a cache key follows fewer pointers. */
    const u16 *row_classes[MAX_CLASSIFIERS];
    u16 blocks[MAX_CLASSIFIERS];
    u32 version;          /* unique per tree and set of classifiers; 0 while the classifiers are out of date */
    TreeRef idle_outcome; /* the outcome that needs no action: disabled, invariant true or goal false */
    RowClassifier *classifiers[MAX_CLASSIFIERS];
    u32 *slots, slot_count; /* the slots that the classifiers must cover, sorted */
    TreeRef root;
    u32 root_block;        /* block of the first read */
    u32 bit;               /* in masks: transitions start at 0, predicates at word Core.transition_words */
    bool candidates_stale; /* a new path may clear this tree's bit in more rows of Block.candidates */
} Tree;

/* A hash set of state keys; see search/visited_set.c. */
typedef struct VisitedSet {
    u64 *buckets;
    size_t count, limit, capacity; /* in buckets; the table grows when count would exceed limit */
    u32 bucket_words;
    u32 quotient_bits; /* key bits implied by a bucket's position; 0 unless the table is compact */
} VisitedSet;

/* A page of the frontier. Each state is packed as its row ids, in as few bytes as each block needed when the chunk
 * was started, followed by its mask of transitions. */
typedef struct FrontierChunk {
    struct FrontierChunk *next;           /* in a level, or in the free list */
    struct FrontierChunk *next_allocated; /* in the list of all chunks */
    u32 count, capacity;                  /* in states */
    u32 stride;                           /* bytes per state */
    atomic_uint consumed;                 /* states expanded; the chunk is free when this reaches count */
    u8 widths[];                          /* bytes per row id, by block; the states follow */
} FrontierChunk;

/* An evaluation that a worker could not finish. Checkpoints store this struct verbatim. */
typedef struct {
    u64 parent; /* position of the state in its level, for the parent log */
    u32 kind;
    u32 instance; /* for MISS_TERMINAL: 0 when recorded, 1 once moved to the end of the queue */
    u32 rows[];
} Miss;
/* MISS_TERMINAL: no transition is known to be enabled, so the state may turn out to have no successor. */
enum { MISS_TRANSITION, MISS_PREDICATE, MISS_TERMINAL };

/* The least fingerprint among the states that decided one property. */
typedef struct {
    bool valid;
    Hash fingerprint;
} PropertyHit;

/* The position reached while evaluating one instance's tree in one state. */
typedef struct {
    u32 *rows;
    u32 instance;
    TreeRef ref;
} TreeCursor;

/* An entry of a worker's direct-mapped cache of decision-tree evaluations, or a pending lookup in that cache.
 * The key is the tree's version and four 16-bit row classes. */
typedef struct {
    u64 row_classes;
    u32 tree_version;
    union {
        TreeRef result; /* in the cache: a leaf, choice or outcome, or the node at which evaluation continues */
        u32 index;      /* in a lookup: the cache position to probe */
    };
} EvalCacheEntry;

/* An op that has yet to be applied to a successor. */
typedef struct {
    u32 *rows;
    LeafOp op;
    u64 key, home; /* in the write cache */
} PendingOp;

/* The leaves that one state reaches in the tree of one transition, in the order of the options. */
typedef struct {
    size_t first; /* in Worker.leaves */
    u32 count;
    bool complete; /* false if the state also reaches an unknown edge */
} Branches;

/* The cursors of a batch of states, grouped by state. */
typedef struct {
    TreeCursor *first, *end;
    EvalCacheEntry *lookups;            /* one per cursor */
    TreeCursor **selected, **advancing; /* scratch space for subsets of the cursors */
} CursorBatch;

struct Core;

#define BATCH_SIZE 128 /* states that pass through a pipeline stage together */

/* A record of the parent log: how a state was first reached. */
typedef struct {
    u64 parent; /* position of the parent in its level; for an initial state, its own index */
    u32 instance;
    u32 branch; /* index among the instance's enabled branches */
} ParentLink;

/* Unpacked states. A state is addressed by its row ids; its mask lies directly before them (see mask_of). */
typedef struct {
    u32 count;
    u32 *rows[BATCH_SIZE];
    ParentLink parent_links[BATCH_SIZE]; /* valid only with a parent log or Worker.consume_successors */
} StateBatch;

/* An entry of a worker's direct-mapped cache of the states in its outboxes. */
typedef struct {
    u16 key_bits, position;
} QueuedState;
#define QUEUED_STATE_BITS 13 /* the leading bits of a key, which index that cache */

/* The private state of one search thread, aligned to avoid false sharing. */
typedef struct Worker {
    alignas(128) struct Core *core;
    bool exclusive; /* no other worker is running, so this one may reallocate shared tables */
    StateBatch batches[3];
    StateBatch *expanding;            /* frontier states being expanded */
    StateBatch *filling;              /* successors being built */
    StateBatch *prefetched;           /* successors whose visited-set buckets are being prefetched */
    Vec128 *batch_storage;            /* backs all three batches */
    u64 *keys;                        /* visited-set keys of the prefetched states */
    u32 stabilizer_sizes[BATCH_SIZE]; /* per prefetched state: the number of permutations that fix it */
    u32 *current;                     /* the state being evaluated; its mask omits known disabled transitions */
    CursorBatch transition_cursors, predicate_cursors;
    Buffer leaves;              /* of Leaf; backs all Branches */
    Branches *choice_branches;  /* by transition cursor; set only for the cursors that are at a choice */
    EvalCacheEntry *eval_cache; /* 2^eval_cache_bits entries */
    u32 eval_cache_bits;
    struct OptionSpan *choice_cache; /* see search/choices.c; allocated on first use */
    PendingOp *pending_ops;
    atomic_uint unit_next; /* this worker's range of work units, from which idle workers steal */
    u32 unit_end;
    FrontierChunk *output_chunk;
    Buffer misses;
    Buffer *outboxes; /* by rank: unpacked states */
    QueuedState *queued_states;
    u64 *fired;     /* by transition instance */
    u64 new_states; /* found for the next level */
    u64 generated, terminal, deadlocks;
    u64 orbit_states;  /* sum of the orbit sizes of the new states */
    PropertyHit *hits; /* by predicate, followed by one per row of the failed-assertions block */
    u32 *hit_rows, hit_capacity;
    u64 batch_position; /* the parent position of the first state of the expanding batch */
    u64 parent;         /* the parent position of the current state */
    /* If set, replaces advance_pipeline. Successors then carry their parents and instances. */
    void (*consume_successors)(struct Worker *worker);
    void *context; /* for use by consume_successors */
} Worker;

/* A range of states in one chunk; the granularity of work stealing. */
typedef struct {
    FrontierChunk *chunk;
    u32 begin, end;
} WorkUnit;

/* Why a phase ended. STOP_NONE means that the work is complete. STOP_FULL is never returned to Python. Only
 * graph_build returns STOP_MISMATCH. */
enum { STOP_NONE, STOP_MISSES, STOP_TIME, STOP_FULL, STOP_STATES, STOP_MEMORY, STOP_MISMATCH };
enum { STORE_FINGERPRINT, STORE_EXACT };

/* The tables of one query, and the search that runs on them. */
typedef struct Core {
    u32 field_count, block_count, transition_count, predicate_count, permutation_count, worker_count;
    u32 state_vectors; /* size of an unpacked state and its mask; at least 3 (transitions, predicates, row ids) */
    u32 transition_words, predicate_words, mask_words; /* 64-bit words of a mask's two parts, and their sum */
    u32 rank, rank_count;
    u32 *owner_blocks, owner_block_count; /* the blocks that decide the rank of a state; if none, all of them do */
    int store;
    bool symmetric;
    u32 failed_block; /* holds only the set of failed assertions; row 0 is the empty set */

    /* The memoized model. */
    Field *fields;
    Block *blocks;
    Slot *slots;
    u32 slot_count, slot_capacity;
    ValueMap *maps;
    u32 map_count, map_capacity;
    Node *nodes;
    u32 node_count, node_capacity;
    BlockOp *ops;
    u32 op_count, op_capacity;
    Leaf *leaves;
    u32 leaf_count, leaf_capacity;
    Tree *trees; /* transitions, then predicates */
    bool roots_assigned, affected_masks_stale;
    u32 last_tree_version;

    /* The write cache, and the interned masks that its entries refer to. */
    WriteCacheEntry *write_cache;
    u32 write_cache_bits;
    u64 *masks;
    u32 mask_count;
    u32 *mask_index, mask_index_mask;

    u64 *final_predicates;  /* evaluated in states without a successor */
    u64 *active_predicates; /* evaluated in every new state */
    u64 *all_instances;

    VisitedSet visited;
    u32 key_words;
    u32 *key_width, *key_word, *key_shift; /* by block: the size and position of its row id in an exact key */

    /* The frontier. */
    WorkUnit *units;
    u32 unit_count, unit_capacity;
    FrontierChunk *current_chunks, *next_chunks, *free_chunks, *allocated_chunks;
    u64 current_level_size, previous_level_size;
    u32 row_bytes; /* size of a state's packed row ids in a new chunk */
    atomic_int stop_reason;
    u64 fill_limit;        /* on entry to expand_level, the state limit; then the state count that ends a phase */
    bool near_state_limit; /* one worker expands one state at a time, to limit the overshoot */
    double deadline;

    /* A state is at a bound if it agrees with all reads of one of these paths. */
    Buffer bound_reads; /* of BoundRead, ordered by path */
    u32 bound_path_count;

    Worker *workers;
    Buffer scratch; /* bytes, for packing a message and for sorting a level */
    Buffer pending_misses;
    size_t pending_index; /* first unresolved entry of pending_misses */

    /* Temporary files, open only while the search is repeated to rebuild a counterexample. */
    FILE *parent_log;    /* one ParentLink per state */
    FILE *edge_log;      /* instead: the fingerprints of both ends of every step */
    u64 parent_position; /* position in its level of the first state of the expanding batch */
    bool log_write_failed;
    bool out_of_memory; /* states were dropped, so the search can be neither continued nor saved */

    u8 *slab; /* newest slab of the arena; starts with a pointer to the previous one */
    size_t slab_used;

    u8 padding[128];             /* keeps the frequently written counters below off the cache lines above */
    u64 allocated, memory_limit; /* in bytes */
    u64 write_cache_count;
    atomic_ullong reported_states; /* size of the visited set, as far as the workers have reported */
} Core;

/* Returns the mask of an unpacked state. */
static inline u64 *mask_of(const Core *core, u32 *rows) { return (u64 *)(void *)rows - core->mask_words; }
/* Returns the place in which the worker builds its next successor. */
static inline u32 *successor_rows(const Worker *worker) { return worker->filling->rows[worker->filling->count]; }
/* Returns the leaf of one branch. The address is valid until more branches are collected. */
static inline const Leaf *branch_leaf(const Worker *worker, Branches branches, u32 index) {
    return (const Leaf *)(void *)worker->leaves.items + branches.first + index;
}

/* memory.c */
[[noreturn]] void exit_out_of_memory(size_t bytes);
bool core_fits(const Core *core, u64 bytes);
extern u32 core_narrowed_bits;
void check_id_limit(u32 id, u32 limit, const char *description);
void *alloc_isolated(size_t count, size_t item_bytes);
void *core_realloc_zeroed(Core *core, void *old, size_t old_bytes, size_t new_bytes);
void *core_realloc(Core *core, void *old, size_t old_bytes, size_t new_bytes);
void *arena_alloc(Core *core, size_t bytes);
void arena_free_all(Core *core);
void core_free(Core *core, void *memory, size_t size);
void *buffer_reserve(Core *core, Buffer *buffer, size_t item_bytes, size_t count);
void *buffer_push(Core *core, Buffer *buffer, size_t item_bytes);
double monotonic_seconds(void);
void core_lock(void);
void core_unlock(void);
extern u32 core_thread_limit;
void run_in_threads(u32 count, void (*task)(void *argument, u32 thread), void *argument);

/* search/visited_set.c */
size_t visited_bucket_count(const VisitedSet *set);
size_t visited_bytes(const VisitedSet *set);
bool visited_open(Core *core, size_t capacity);
bool visited_open_for_states(Core *core, size_t states);
void visited_close(Core *core, VisitedSet *set);
bool visited_is_valid(const VisitedSet *set);
bool visited_grow(Core *core);
bool visited_reserve(Core *core, size_t more);
bool visited_insert(const VisitedSet *set, const u64 *key);
void visited_prefetch(const Core *core, const u64 *keys, size_t count);
void visited_insert_batch(const Worker *worker, size_t count, bool *is_new);

/* search/state_keys.c */
/* Returns an upper bound on the words of a key, given that a row id takes at most 31 bits. */
static inline u32 max_key_words(const Core *core) { return core->block_count / 2 + 2; }
#define PREFIX_GROUP 32 /* hash prefixes that are processed together: one CPU cache line */
/* Returns the number of hash prefixes per row, including padding. They do not pay off for a small symmetry group. */
static inline size_t prefix_count(const Core *core) {
    size_t order = core->permutation_count;
    return order <= 6 ? 0 : (order + PREFIX_GROUP - 1) / PREFIX_GROUP * PREFIX_GROUP;
}
void keys_choose_layout(Core *core);
void keys_widen_if_needed(Core *core);
bool keys_are_valid(const Core *core);
bool keys_copy_exact(Core *core, const Core *source);
void keys_compute(const Core *core, const StateBatch *batch, u64 *keys, u32 *stabilizer_sizes);
Hash fingerprint_of(const Core *core, const u32 *rows, u32 *stabilizer_size);

/* tables/decision_trees.c */
int tree_add_path(Core *core, u32 tree, const int64_t *path, size_t steps, TreeRef outcome);
enum { PATH_COMPLETE = -1, PATH_UNKNOWN = -2 };
int64_t tree_find_next_read(const Core *core, u32 tree, const int64_t *path, size_t steps);
void watch_slot(Core *core, u32 slot, u32 bit);
u32 core_add_slot(Core *core, u32 field, bool projection);
u32 core_add_map(Core *core, u32 field);
void map_set(Core *core, u32 map, u32 from_id, u32 to_id);
u32 core_add_op(Core *core, u32 block, const u32 *writes, u32 count);
u32 core_add_leaf(Core *core, const u32 *ops, u32 count);
u32 core_add_value(Core *core, u32 field, const Hash *hashes);

/* Returns the target of the edge with this key, using triangular probing. Key 0 stands for a projection that has not
 * been evaluated and yields REF_UNKNOWN. */
static inline TreeRef node_lookup(const Node *node, u32 key) {
    for (u32 probe = key, step = 1;; probe += step++) {
        Edge edge = node->edges[probe & node->mask];
        if (!UNLIKELY(edge.key != key) || !edge.key) return edge.target;
    }
}
static inline TreeRef node_follow(const Node *node, u32 id) { return node_lookup(node, id + 1); }
/* Returns the result for a value id, or NO_ID if it has not been evaluated. */
static inline u32 map_get(const ValueMap *map, u32 id) { return map->entries[id] - 1; }

/* Returns the value id of the slot's field in a row, before any projection. */
static inline u32 slot_id(const Slot *slot, u32 row) { return slot->ids[(size_t)row * slot->stride]; }
/* Returns the edge key for reading a slot in a row: the id of the result + 1, or 0 if the projection is unknown. */
static inline u32 slot_key(const Slot *slot, u32 row) {
    u32 id = slot_id(slot, row), projected = id & slot->projection_mask;
    return slot->map_entries[projected] + (id ^ projected);
}

/* tables/rows.c */
static inline u32 *row_ids(const Block *block, u32 row) { return block->ids + (size_t)row * block->field_count; }
/* Returns the number of bytes needed for a row id below `count`. */
static inline u32 row_width(u32 count) { return count < 2 ? 0 : 4 - (u32)__builtin_clz(count - 1) / 8; }
u32 row_intern(Core *core, u32 block, const u32 *ids, bool exclusive);
void regroup_state(Core *core, const Core *source, const u32 *source_rows, u32 *rows, u32 *scratch);
void filter_candidates(const Core *core, u32 *const *states, u32 count, u32 first_word, u32 word_count);
void refresh_derived_tables(Core *core);
void assign_tree_roots(Core *core);

/* tables/write_cache.c */
static inline u64 write_cache_key(u32 row, u32 op) { return ((u64)row << 32 | op) + 1; }
static inline size_t write_cache_home(u32 bits, u64 key) { return (size_t)((key * GOLDEN_RATIO) >> (64 - bits)); }
static inline u64 write_cache_load_key(const WriteCacheEntry *entry) {
    return __atomic_load_n(&entry->key, __ATOMIC_ACQUIRE);
}
void write_cache_grow(Core *core);
const WriteCacheEntry *write_cache_get(Core *core, u64 key, bool exclusive);
void write_cache_refresh_masks(Core *core);

/* tables/row_classes.c */
static inline u16 row_class(const RowClassifier *classifier, u32 row) {
    return __atomic_load_n(&classifier->row_classes[row], __ATOMIC_RELAXED);
}
bool tree_cover_slot(Core *core, Tree *tree, u32 slot);
void classifier_release(Core *core, RowClassifier *classifier);
void tree_rebuild_classifiers(Core *core, Tree *tree);
void classifiers_grow(Core *core, Block *block);
bool classify_row(Core *core, RowClassifier *classifier, u32 row);

/* search/predicates.c */
TreeRef evaluate_predicate(Worker *worker, u32 predicate);
void record_predicate_result(Worker *worker, u32 predicate, TreeRef value, const u32 *rows);
void check_new_states(Worker *worker, u32 *const *states, u32 count);

/* search/worker.c, successors.c, deduplicate.c, frontier.c and bfs.c */
size_t miss_size(const Core *core);
u64 count_new_states(const Core *core);
void gather_misses(Core *core);
void worker_open(Core *core, Worker *worker);
void worker_close(Core *core, Worker *worker);
void worker_flush(Worker *worker);
void worker_load(Worker *worker, const u32 *rows);
Branches find_branches(Worker *worker, u32 instance);
bool build_successor(Worker *worker, const Leaf *leaf);
void load_initial_state(Worker *worker, const u32 *rows);
void add_initial_state(Worker *worker, const u32 *rows, u64 initial_index);
int expand_level(Core *core, double seconds);
const Miss *next_miss(Core *core);
u32 find_unknown_transition(Core *core, const u32 *rows);
void advance_level(Core *core);
void split_level_into_units(Core *core);
void chunk_read_state(const Core *core, const FrontierChunk *chunk, u32 index, u32 *rows);
void frontier_append(Worker *worker, u32 *const *states, u32 count);
void frontier_clear(Core *core);

/* search/rank_exchange.c */
u32 owner_rank(const Core *core, const u32 *rows);
void log_edge(Worker *worker);
void route_to_owners(Worker *worker);

/* search/rank_messages.c */
void pack_new_rows(Core *core, Buffer *message);
void pack_outboxes(Core *core, u32 rank, Buffer *message);
bool receive_message(Core *core, u32 sender, const u8 *bytes, size_t size);

#endif
