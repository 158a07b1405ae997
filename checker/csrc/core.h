/* The native core: explores any model from what Python has taught it, and knows nothing of any model.
 *
 * A state is a row number per block; a row is a value id per component; Python gives values their ids. What a
 * transition or predicate does is a tree of reads, learned path by path (learned.c). Rows and the effect of a
 * write on a row are computed here once and remembered (rows.c, memo.c), and so is which rows look alike to a tree
 * (lenses.c). seen.c holds the states found, explore.c runs the levels with the help of what worker.h names,
 * exchange.c shares them among ranks, simulate.c takes random walks, module.c is the Python type.
 *
 * Threads: while workers run, no table moves and nothing is learned. They add to the seen table, and under the lock to
 * rows, memo and classes where there is room. Whatever else a worker needs it puts on its list of misses; the lists are
 * worked off by one thread between phases.
 */
#ifndef ZABCHECK_CORE_H
#define ZABCHECK_CORE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

typedef uint8_t u8;
typedef uint16_t u16;
typedef uint32_t u32;
typedef uint64_t u64;

typedef struct {
    u64 lo, hi;
} Hash;

#define GOLDEN 0x9e3779b97f4a7c15u /* spreads small numbers over the high bits of a product */
#define RARELY(condition) __builtin_expect(!!(condition), 0)

/* Two words in one register. Masks, hashes and the rows of a state are whole, aligned pairs. */
typedef u64 Pair __attribute__((vector_size(16), may_alias));
static inline bool pair_any(Pair pair) { return pair[0] | pair[1]; }
static inline bool has_bit(const u64 *mask, u32 bit) { return mask[bit / 64] >> bit % 64 & 1; }

static inline bool hash_less(Hash a, Hash b) { return (a.hi < b.hi) | ((a.hi == b.hi) & (a.lo < b.lo)); }
static inline bool hash_equal(Hash a, Hash b) { return a.lo == b.lo && a.hi == b.hi; }

/* A place in a tree: unknown, an outcome, a node that reads, a node that goes on every way, or a leaf. */
typedef u32 Ref;
enum { REF_UNKNOWN = 0, REF_FALSE = 1, REF_TRUE = 2 };
#define REF_NODE 0x20000000u
#define REF_CHOICE 0x40000000u
#define REF_LEAF 0x80000000u
#define REF_INDEX 0x1fffffffu
#define REF_FAR REF_LEAF /* with REF_NODE: the first on its way that reads what the lenses of the tree do not show */

#define NO_ID 0xffffffffu

/* Rows take up to 31 bits of an exact key. */
#define MOST_ROWS 0x7fffffffu
#define MOST_INSTANCES (1u << 24) /* a mask of them fits on the stack */
#define MOST_FIELDS UINT16_MAX    /* of a record, and of records: what a slot holds of them */
#define MOST_WORKERS 1024

typedef struct {
    u32 key; /* value id + 1; 0 = empty */
    Ref to;  /* REF_UNKNOWN where empty */
} Edge;

/* Reads one slot and goes on by its value, or, as a choice, goes on every way. */
typedef struct {
    Edge *edges;    /* mask + 1 of them, and one more, whose key counts them */
    u32 mask, slot; /* slot: of a choice, the number of its options */
} Node;

/* A component as it is read: whole, or through a projection. No branch tells the two apart. */
typedef struct {
    const u32 *ids; /* the component in the first row of its block */
    const u32 *to;  /* Map.to of the projection, or a 1 */
    u32 mapped;     /* all ones with a projection, or 0 */
    u32 component;
    u32 next; /* another slot of the component, or NO_ID */
    u16 block, stride;
} Slot;

/* A learned function from the value ids of a component to ids: a projection or the effect of an operation. It holds
 * id + 1, or 0 for not known yet, for every value there is. */
typedef struct {
    u32 *to, size;
    u32 component, slot; /* slot: of a projection, or 0 */
} Map;

typedef struct {
    Pair *hash; /* per value and permutation */
    u32 count, size;
    u32 block, offset;
    u32 watches; /* the slots that read this component, each with a mask of the instances that read it so */
    u32 *watch;
    u64 *watch_mask;
} Component;

enum { WRITE_SET, WRITE_APPLY };
typedef struct {
    u32 component, offset, kind, argument;
} Write;

/* The writes of a step to one block. */
typedef struct {
    u32 block, count;
    Write *writes;
} Op;

typedef struct {
    u32 block, op;
} LeafOp;

#define AT_ONCE 4 /* operations of a leaf that are copied together; so many may be read beyond its end */

typedef struct {
    const LeafOp *ops;
    u32 count;
} Leaf;

typedef struct {
    u8 *items;
    size_t count, size;
} Buffer;

/* Slots of one block, and the classes of the rows that agree in them. */
typedef struct Lens {
    u16 *class; /* by row; 0 until it is asked for */
    u32 block, classes;
    struct Lens *next;      /* of the block */
    u32 *index, index_size; /* open addressing: a row of each class, + 1 */
    u32 users, slots, slot[];
} Lens;

#define LENSES 4 /* whose classes fill a word */

/* The rows of a block, with an array for each thing that is known of them. */
typedef struct {
    Pair *hash; /* per permutation */
    Pair *open; /* a mask of all instances but those that the row settles by itself */
    u32 *ids;
    u32 components, count, size;
    u32 *member; /* its components */
    u32 *index;  /* open addressing: row + 1 */
    u32 index_mask;
    u32 roots, *root; /* the trees rooted here, in order */
    Lens *lenses;
    u32 told;        /* rows that the other ranks know */
    Buffer *foreign; /* by rank, the numbers here of its rows */
} Block;

typedef struct {
    u64 key;       /* (row << 32 | op) + 1 */
    u32 row, mask; /* mask: which instances may behave differently; its first pair in Core.masks */
} Memo;

typedef struct {
    Lens *lens[LENSES];
    u32 *slot, slots; /* that its lenses are to show, in order */
    u32 stamp;        /* names the tree with its lenses; 0 while these do not show all the slots */
    Ref root;
    u32 block; /* where it is rooted: the block of its first read */
    u32 bit;  /* in masks: transitions from bit 0, predicates from the next whole word */
    Ref idle; /* the outcome that nothing needs to be done about */
    bool dirty; /* rows may settle it that did not before */
} Tree;

typedef struct Seen {
    u64 *slots;
    size_t count, limit, capacity; /* in slots */
    u32 words, told;               /* of a slot; bits of a key that its place tells, if the table is compact */
} Seen;

/* A piece of the frontier. A state in it is its row numbers, in as few bytes as each block needed when the chunk was
 * begun, then the mask of the transitions to look at. */
typedef struct Chunk {
    struct Chunk *next, *made; /* made: the chunk allocated before this one */
    u32 count, room;           /* in states */
    u32 stride;                /* in bytes */
    atomic_uint consumed;
    u8 widths[]; /* by block; the states follow */
} Chunk;

typedef struct {
    u64 parent;
    u32 kind, instance;
    u32 rows[];
} Miss;
enum { MISS_TRANSITION, MISS_PREDICATE, MISS_TERMINAL };

typedef struct {
    bool set;
    Hash fingerprint;
} Hit;

/* The way of one state down the tree of one instance. */
typedef struct {
    u32 *rows;
    u32 instance;
    Ref at;
} Walk;

/* The place to which a tree leads from rows of these classes. */
typedef struct {
    u64 classes;
    u32 stamp;
    Ref at;
} Sight;

/* An operation that is still to be applied to a successor. */
typedef struct {
    u32 *rows;
    LeafOp op;
} Change;

/* The walks of a batch, in the order of its states. */
typedef struct {
    Walk *first, *end;
    Sight *sought;         /* by walk; at: its place among those of the worker */
    Walk **some, **moving; /* room for selections of them */
} Walks;

struct Core;

#define BATCH 128 /* states expanded together, and successors settled together */

/* An entry in the log of parents, for one state: the place of the one before it in its level, and the step between them. */
typedef struct {
    u64 parent;
    u32 instance, branch;
} Origin;

/* States that a worker holds. Each is known by the address of its rows; before them lies its mask (mask_of). */
typedef struct {
    u32 count;
    u32 *rows[BATCH];
    Origin origin[BATCH]; /* only with a log of parents */
} Batch;

typedef struct Worker {
    _Alignas(128) struct Core *core;
    bool alone; /* may move tables */
    Batch batches[3], *expanded, *made, *keyed; /* keyed: successors whose slots in the seen table were asked for */
    Pair *states;     /* the memory of the batches */
    u64 *keys;        /* of the keyed states, as is the next */
    u32 fixed[BATCH]; /* the permutations that leave it as it is */
    u32 *loaded;      /* the state at hand; its mask: transitions that are enabled or not known yet */
    Walks transitions, predicates;
    Sight *sights; /* of its latest walks: two to the power of sight_bits */
    u32 sight_bits;
    Change *changes;
    atomic_uint unit_next; /* its stretch of the units, with which the others help when they have done theirs */
    u32 unit_end;
    Chunk *output;
    Buffer misses, *outbox; /* outbox: by rank */
    u64 *fired;
    u64 new_states, generated, terminal, deadlocks;
    u64 orbit_states;
    Hit *hits; /* by predicate, then by the row that holds the failed assertions */
    u32 *hit_rows, hit_room;
    u64 parent; /* of the successor under way, as are the next */
    u32 branch, instance;
    bool hit;   /* a property was decided since this was last cleared */
    bool knows; /* out of a walk: whether all of it was known */
    u32 leaves; /* out of a walk */
    void *context; /* of what is called in a walk */
} Worker;

typedef struct {
    Chunk *chunk;
    u32 from, to;
} Unit;

enum { STOP_NONE, STOP_MISSES, STOP_TIME, STOP_FULL, STOP_STATES, STOP_MEMORY };
enum { STORE_FINGERPRINT, STORE_EXACT };

typedef struct Core {
    u32 components, blocks, transitions, predicates, permutations, workers;
    u32 pairs; /* of a state with its mask: at least one each for transitions, predicates and rows */
    u32 transition_words, predicate_words, words; /* of masks: transitions, predicates, both */
    u32 rank, ranks;
    int store;
    bool symmetric;
    u32 failed_block;

    Component *component;
    Block *block;
    Slot *slot;
    u32 slots, slot_size;
    Map *map;
    u32 maps, map_size;
    Node *node;
    u32 nodes, node_size;
    Op *op;
    u32 ops, op_size;
    Leaf *leaf;
    u32 leaves, leaf_size;
    Tree *tree; /* transitions, then predicates */
    bool rooted, watch_dirty;
    u32 stamps;

    Memo *memo;
    u32 memo_bits;
    u64 *masks; /* distinct masks */
    u32 mask_count;
    u32 *mask_index, mask_index_mask;

    u64 *final;  /* predicates to evaluate on states without a successor */
    u64 *active; /* predicates to evaluate on new states */
    u64 *all;    /* a mask of all instances */

    Seen seen;
    u32 key_words;
    u32 *width, *word, *shift; /* exact keys: where a block's row number goes */

    Unit *units;
    u32 unit_count, unit_size;
    Chunk *current, *following, *free_chunks, *made_chunks;
    u64 current_count, previous_count;
    u32 row_bytes; /* of a state in a new chunk */
    atomic_int stop;
    u64 fill_limit;
    bool one_by_one; /* states are expanded so, near a limit on their number */
    double deadline;

    Worker *worker;
    Buffer pending; /* misses under work */
    size_t pending_at;
    FILE *parents, *trail; /* for the way back: the origin of each state; with several ranks, every step */
    u64 parent_position;
    bool parents_failed;
    bool out_of_memory; /* and states were lost */

    u8 *slab; /* the latest one, which begins with the address of the one before */
    size_t slab_used;

    u8 apart[128]; /* all workers write what follows, all the time */
    u64 allocated, memory_limit, memo_count;
    atomic_ullong filled; /* states in the seen table */
} Core;

static inline u64 *mask_of(const Core *core, u32 *rows) { return (u64 *)(void *)rows - core->words; }
/* The successor under way. */
static inline u32 *under_way(const Worker *worker) { return worker->made->rows[worker->made->count]; }

/* memory.c */
_Noreturn void core_exhausted(size_t bytes);
bool core_fits(const Core *core, u64 bytes);
extern u32 core_narrowed;
void core_number(u32 number, u32 most, const char *what);
void *own_lines(size_t count, size_t item);
void *core_resize(Core *core, void *old, size_t before, size_t after);
void *core_reserve(Core *core, void *old, size_t before, size_t after);
void *core_packed(Core *core, size_t bytes);
void core_free_packed(Core *core);
void core_free(Core *core, void *memory, size_t size);
void *buffer_push(Core *core, Buffer *buffer, size_t item);
double now(void);
void core_lock(void);
void core_unlock(void);
void in_threads(u32 count, void (*task)(void *argument, u32 thread), void *argument);

/* seen.c */
size_t seen_end(const Seen *seen);
size_t seen_bytes(const Seen *seen);
bool seen_open(Core *core, size_t capacity);
bool seen_open_for(Core *core, size_t states);
void seen_close(Core *core, Seen *seen);
bool seen_grow(Core *core);
bool seen_has_room(Core *core, size_t more);
bool seen_insert(const Seen *seen, const u64 *key);
void seen_expect(const Core *core, const u64 *keys, size_t count);
void seen_insert_all(const Core *core, const u64 *keys, size_t count, bool *is_new);

/* keys.c */
/* More words than a key can have: no row number takes more than 31 bits. */
static inline u32 key_room(const Core *core) { return core->blocks / 2 + 2; }
void keys_layout(Core *core);
void keys_fit(Core *core);
void keys_make(const Core *core, const Batch *batch, u64 *keys, u32 *fixed);
Hash fingerprint_of(const Core *core, const u32 *rows, u32 *fixed);

/* learned.c */
int tree_learn(Core *core, u32 tree, const int64_t *path, size_t steps, Ref outcome);
u32 core_add_slot(Core *core, u32 component, bool projection);
u32 core_add_map(Core *core, u32 component);
void map_set(Core *core, u32 map, u32 from, u32 to);
u32 core_add_op(Core *core, u32 block, const u32 *writes, u32 count);
u32 core_add_leaf(Core *core, const u32 *ops, u32 count);
u32 core_add_value(Core *core, u32 component, const Hash *hashes);

/* The edge of a key; of 0, which stands for a projection that is not known yet, there is none. */
static inline Ref node_edge(const Node *node, u32 key) {
    for (u32 i = key, step = 1;; i += step++) {
        Edge edge = node->edges[i & node->mask];
        if (!RARELY(edge.key != key) || !edge.key) return edge.to;
    }
}
static inline Ref node_follow(const Node *node, u32 id) { return node_edge(node, id + 1); }
static inline u32 map_get(const Map *map, u32 id) { return map->to[id] - 1; }

/* The value id that a slot reads in a row of its block, and the key that it makes of it. */
static inline u32 slot_id(const Slot *slot, u32 row) { return slot->ids[(size_t)row * slot->stride]; }
static inline u32 slot_key(const Slot *slot, u32 row) {
    u32 id = slot_id(slot, row), projected = id & slot->mapped;
    return slot->to[projected] + (id ^ projected);
}

/* rows.c */
static inline u32 *row_ids(const Block *block, u32 row) { return block->ids + (size_t)row * block->components; }
/* The bytes that the numbers of so many rows take. */
static inline u32 row_width(u32 count) { return count < 2 ? 0 : 4 - (u32)__builtin_clz(count - 1) / 8; }
u32 row_intern(Core *core, u32 block, const u32 *ids, bool alone);
void rows_filter(const Core *core, u32 *const *states, u32 count, u32 word, u32 words);
void rows_refresh(Core *core);
void core_root(Core *core);

/* memo.c */
static inline u64 memo_key(u32 row, u32 op) { return ((u64)row << 32 | op) + 1; }
static inline size_t memo_home(u32 bits, u64 key) { return (size_t)((key * GOLDEN) >> (64 - bits)); }
static inline u64 memo_holds(const Memo *memo) { return __atomic_load_n(&memo->key, __ATOMIC_ACQUIRE); }
void memo_grow(Core *core);
const Memo *memo_for(Core *core, u64 key, bool alone);
void memo_refresh(Core *core);

/* lenses.c */
static inline u16 class_of(const Lens *lens, u32 row) { return __atomic_load_n(&lens->class[row], __ATOMIC_RELAXED); }
bool tree_shows(Core *core, Tree *tree, u32 slot);
void lens_release(Core *core, Lens *lens);
void tree_focus(Core *core, Tree *tree);
bool classify(Core *core, Lens *lens, u32 row);

/* predicates.c */
Ref predicate_value(Worker *worker, u32 predicate);
void judge(Worker *worker, u32 predicate, Ref value, const u32 *rows);
void visit(Worker *worker, u32 *const *states, u32 count);

/* worker.c, successors.c, settle.c, frontier.c, explore.c */
size_t miss_size(const Core *core);
u64 new_states(const Core *core);
void gather_misses(Core *core);
void worker_open(Core *core, Worker *worker);
void worker_close(Core *core, Worker *worker);
void worker_flush(Worker *worker);
void worker_load(Worker *worker, const u32 *rows);
typedef void (*Fire)(Worker *worker, const Leaf *leaf);
void walk(Worker *worker, Ref at, Fire fire);
void walk_count(Worker *worker, Ref at);
bool successor(Worker *worker, const Leaf *leaf);
void start_from(Worker *worker, const u32 *rows);
void begin_with(Worker *worker, const u32 *rows, u64 number);
int explore(Core *core, double seconds);
const Miss *next_miss(Core *core);
void next_level(Core *core);
void units_for_level(Core *core);
void state_rows(const Core *core, const Chunk *chunk, u32 index, u32 *rows);
void frontier_append(Worker *worker, u32 *const *states, u32 count);
void frontier_clear(Core *core);

/* exchange.c */
size_t letter_size(const Core *core);
u32 owner_of(const Core *core, Hash fingerprint);
void leave_trail(Worker *worker);
void send_away(Worker *worker);
void receive_rows(Core *core, u32 sender, u32 block, const u32 *ids, size_t count);
void receive_states(Core *core, u32 sender, const u8 *letters, size_t count);

/* simulate.c */
typedef struct {
    u64 seed, walk, walks, steps;
    u32 length, depth; /* in states */
    u64 random;
    bool walking, visiting; /* visiting: the predicates of the successor under way are still to be evaluated */
    u32 *path; /* (instance, branch) per step */
    u32 *rows;
    u32 instance, first; /* what a miss is about; the initial state of the walk */
} Simulation;
enum { WALK_TIME, WALK_MISS, WALK_HIT, WALK_DONE };
int simulate(Core *core, Simulation *simulation, const u32 *initial, u32 initials, double seconds);

#endif
