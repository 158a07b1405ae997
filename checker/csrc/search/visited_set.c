/* The set of states found: open addressing, lock-free insertion.
 *
 * The first word of a key is spread evenly over its range and decides the home slot by multiplication, so the slots are
 * in the order of their keys but for displacement. Two things follow. A table moves into a larger one front to back,
 * and gives back its memory on the way. And the place of a slot tells the leading bits of its key: a large table of
 * fingerprints is *compact*, with one word in a slot and `told` more bits in its place.
 */
#define _GNU_SOURCE
#include "core.h"

#include <sys/mman.h>

#define LOAD 0.85          /* at which a table grows */
#define LAST_LOAD 0.91     /* up to which it is filled where it cannot */
#define LEAST_GROWTH 1.2
#define FIRST_CAPACITY ((size_t)1 << 16)
#define REACH ((size_t)8192) /* no key is so far from home: at LAST_LOAD the chance is below 1e-15 for each */
#define NEAR (REACH / 2)     /* the same at LOAD */
#define TOLD 12
#define SEGMENT ((size_t)1 << 18) /* slots that move together: whole huge pages */
#define DECAY 0.96                /* of the ratio between two levels, from one level to the next, in most searches */

/* The rank that has a state tells some bits, too: the more ranks, the smaller a compact table can be. */
static u32 told(const Core *core) {
    u32 fewer = core_narrowed + 31 - (u32)__builtin_clz(core->ranks);
    return fewer < TOLD - 4 ? TOLD - fewer : 4;
}

/* Slots past the capacity take what is displaced from the last homes: there is no wrapping around. */
size_t seen_end(const Seen *seen) { return seen->capacity + 2 * REACH; }
size_t seen_bytes(const Seen *seen) { return seen_end(seen) * seen->words * sizeof(u64); }

/* A table of at least so many slots, without its memory. It is compact as soon as that is the smaller one. */
static Seen planned(const Core *core, size_t capacity) {
    Seen seen = {.words = core->key_words, .capacity = capacity < FIRST_CAPACITY ? FIRST_CAPACITY : capacity};
    size_t least = NEAR << told(core);
    if (core->store == STORE_FINGERPRINT && seen.capacity >= least / 2)
        seen = (Seen){.words = 1, .told = told(core), .capacity = capacity < least ? least : capacity};
    seen.limit = (size_t)((double)seen.capacity * LOAD);
    return seen;
}

/* Gives a table its memory, if the core then stays within its limit with `others` bytes beside it. */
static bool map(Core *core, Seen *seen, u64 others) {
    size_t bytes = seen_bytes(seen);
    if (!core_fits(core, others + bytes) && seen->capacity > FIRST_CAPACITY) return false;
    seen->slots = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (seen->slots == MAP_FAILED) return false;
#ifdef MADV_HUGEPAGE
    madvise(seen->slots, bytes, MADV_HUGEPAGE);
#endif
    core->allocated += bytes;
    return true;
}

/* False when so many slots do not fit into the memory there is. */
bool seen_open(Core *core, size_t capacity) {
    Seen seen = planned(core, capacity);
    if (!map(core, &seen, core->allocated)) return false;
    core->seen = seen;
    return true;
}

/* The slots for so many states in the end. A compact table gets one for each, and so grows once more: when the largest
 * levels are past, and the frontier has given back much of its memory. */
static size_t slots_for(const Core *core, size_t states) { return planned(core, states).told ? states : states + states / 4; }

/* With as many slots as so many expected states want, or else with few. */
bool seen_open_for(Core *core, size_t states) { return seen_open(core, slots_for(core, states) + (1 << 15)) || seen_open(core, 0); }

void seen_close(Core *core, Seen *seen) {
    if (!seen->slots) return;
    core->allocated -= seen_bytes(seen);
    munmap(seen->slots, seen_bytes(seen));
    seen->slots = NULL;
}

static inline u64 seen_home(const Seen *seen, u64 word) { return (u64)(((unsigned __int128)word * seen->capacity) >> 64); }

enum { OLD, NEW, FURTHER };

/* Adds a key unless it is there; with `near`, it gives up beyond the cache lines that were asked for. The first and
 * last words of a key are never 0: the first claims the slot, the last tells that all are written. */
static inline int insert_whole(const Seen *seen, const u64 *key, bool near) {
    size_t words = seen->words, home = seen_home(seen, key[0]) * words;
    for (u64 *slot = seen->slots + home, *end = seen->slots + (home | 7) + 8; !near || slot <= end; slot += words) {
        u64 first = __atomic_load_n(&slot[0], __ATOMIC_RELAXED);
        if (!first) {
            u64 empty = 0;
            if (__atomic_compare_exchange_n(&slot[0], &empty, key[0], false, __ATOMIC_RELAXED, __ATOMIC_RELAXED)) {
                for (u32 i = 1; i + 1 < words; i++) __atomic_store_n(&slot[i], key[i], __ATOMIC_RELAXED);
                __atomic_store_n(&slot[words - 1], key[words - 1], __ATOMIC_RELEASE);
                return NEW;
            }
            first = empty;
        }
        if (first == key[0]) {
            u64 last;
            while (!(last = __atomic_load_n(&slot[words - 1], __ATOMIC_ACQUIRE))) {
            }
            bool same = last == key[words - 1];
            for (u32 i = 1; same && i + 1 < words; i++) same = __atomic_load_n(&slot[i], __ATOMIC_RELAXED) == key[i];
            if (same) return OLD;
        }
    }
    return FURTHER;
}

/* The same in a compact table. */
static inline int insert_compact(const Seen *seen, const u64 *key, bool near) {
    u64 word = key[0] << seen->told | (key[1] & ((1u << seen->told) - 1)), home = seen_home(seen, key[0]);
    word += !word;
    for (u64 *slot = seen->slots + home, *end = seen->slots + (home | 7); !near || slot <= end; slot++) {
        u64 found = __atomic_load_n(slot, __ATOMIC_RELAXED);
        if (!found && __atomic_compare_exchange_n(slot, &found, word, false, __ATOMIC_RELAXED, __ATOMIC_RELAXED)) return NEW;
        if (found == word) return OLD;
    }
    return FURTHER;
}

static inline int insert(const Seen *seen, const u64 *key, bool near) {
    return seen->told ? insert_compact(seen, key, near) : insert_whole(seen, key, near);
}

/* True if a key was new. */
bool seen_insert(const Seen *seen, const u64 *key) { return insert(seen, key, false); }

/* Asks for the lines at the home of a key: for those that are near, or so many times as many. */
static inline __attribute__((always_inline)) void prefetch(const Seen *seen, u64 word, size_t times) {
    const u64 *slot = &seen->slots[seen_home(seen, word) * seen->words];
    for (size_t line = 0; line < times; line++) __builtin_prefetch(slot + 8 * line, 1, 1);
    for (size_t line = times; !seen->told && line < 2 * times; line++) __builtin_prefetch(slot + 8 * line, 1, 1);
}

/* Asks for the slots of a batch of keys all at once: the processor then waits for several at a time. */
void seen_expect(const Core *core, const u64 *keys, size_t count) {
    for (size_t i = 0; i < count; i++) prefetch(&core->seen, keys[i * core->key_words], 1);
}

/* Adds keys that were expected. Those that lie further wait for more lines, together. Of two equal keys the first is
 * the new one. */
void seen_insert_all(const Core *core, const u64 *keys, size_t count, bool *is_new) {
    const Seen seen = core->seen;
    size_t words = core->key_words, later[BATCH], left = 0;
    for (size_t i = 0; i < count; i++) {
        int outcome = insert(&seen, keys + words * i, true);
        is_new[i] = outcome;
        if (outcome == FURTHER) prefetch(&seen, keys[words * (later[left++] = i)], 4);
    }
    for (size_t i = 0; i < left; i++) is_new[later[i]] = insert(&seen, keys + words * later[i], false);
}

typedef struct {
    Seen from, to;
    atomic_size_t next;
} Move;

/* Moves segments until none is left. The key of a compact slot is the last one up to its place that ends as it does. */
static void move_segments(void *argument, u32 thread) {
    (void)thread;
    Move *move = argument;
    const Seen from = move->from, to = move->to;
    u64 step = UINT64_MAX / from.capacity + 1;
    for (size_t first; (first = atomic_fetch_add(&move->next, SEGMENT)) < seen_end(&from);) {
        size_t end = first + SEGMENT < seen_end(&from) ? first + SEGMENT : seen_end(&from);
        for (size_t at = first; at < end; at++) {
            const u64 *slot = from.slots + at * from.words;
            if (!slot[0]) continue;
            u64 place = (at + 1) * step;
            u64 key[2] = {place - ((place - (slot[0] >> from.told)) & UINT64_MAX >> from.told), slot[0]};
            seen_insert(&to, from.told ? key : slot);
        }
        madvise(from.slots + first * from.words, (end - first) * from.words * sizeof(u64), MADV_DONTNEED);
    }
}

/* The slots for the whole search, if its levels go on as levels do; at least a fifth more, at most twice. */
static size_t wanted(const Core *core) {
    double capacity = (double)core->seen.capacity, level = (double)core->current_count;
    if (capacity < 1 << 20 || !core->previous_count) return 2 * core->seen.capacity;
    double states = (double)(core->seen.count - new_states(core));
    for (double ratio = level / (double)core->previous_count; level >= 1 && states < 2 * capacity; states += level)
        level *= ratio *= DECAY;
    double factor = (double)slots_for(core, (size_t)states) / capacity;
    return (size_t)(capacity * (factor < LEAST_GROWTH ? LEAST_GROWTH : factor > 2 ? 2 : factor));
}

/* Makes room, when nobody else looks: as much as is wanted and fits, or else fills up more. While levels grow, the
 * frontier is left room to grow as the table does. */
bool seen_grow(Core *core) {
    Seen *seen = &core->seen;
    u64 others = core->allocated - seen_bytes(seen);
    for (size_t more = wanted(core) - seen->capacity; more >= seen->capacity / 16; more -= more / 8) {
        Move move = {*seen, planned(core, seen->capacity + more), 0};
        double growth = core->current_count > core->previous_count ? (double)more / (double)seen->capacity : 0;
        if (!map(core, &move.to, (u64)((double)others * (1.1 + growth)))) continue;
        in_threads(seen->capacity < SEGMENT * core->workers ? 1 : core->workers, move_segments, &move);
        move.to.count = seen->count;
        seen_close(core, seen);
        *seen = move.to;
        return true;
    }
    size_t before = seen->limit;
    if (seen->capacity >= REACH << seen->told) seen->limit = (size_t)((double)seen->capacity * LAST_LOAD);
    return seen->limit > before;
}

/* Makes room for so many more entries. Where memory has come to an end, what is under way still finds some. */
bool seen_has_room(Core *core, size_t more) {
    Seen *seen = &core->seen;
    while (seen->count + more > seen->limit)
        if (!seen_grow(core)) return seen->count + more <= seen->limit + seen->capacity / (seen->told ? 200 : 25);
    return true;
}
