/* The frontier: the states of this level and of the next, in chunks, and the units of work into which a level falls. */
#define _GNU_SOURCE
#include "search/worker.h"

#include <sys/mman.h>

#ifndef MAP_POPULATE
#define MAP_POPULATE 0
#endif

#define UNIT 256  /* states, at least */
#define SHARES 64 /* units of a large level for each worker, at least */
#define SPARE 4 /* chunks of a worker that are kept from one level to the next */
#define CHUNK_BYTES ((size_t)256 << 10)

static u32 stride(const Core *core) { return core->row_bytes + core->transitions / 8 + 1; }

/* A chunk without its states. They are read and written in whole words and pairs, which may reach beyond the last. */
static size_t overhead(const Core *core) { return sizeof(Chunk) + core->blocks + sizeof(Pair); }

size_t chunk_bytes(const Core *core) {
    size_t least = overhead(core) + core->pairs * sizeof(Pair);
    return least > CHUNK_BYTES ? least : CHUNK_BYTES;
}

static void chunk_format(const Core *core, Chunk *chunk) {
    for (u32 b = 0; b < core->blocks; b++) chunk->widths[b] = (u8)row_width(core->block[b].size);
    chunk->stride = stride(core);
    chunk->room = (u32)((chunk_bytes(core) - overhead(core)) / chunk->stride);
    chunk->count = 0;
}

static u8 *state_at(const Core *core, const Chunk *chunk, size_t index) {
    return (u8 *)chunk->widths + core->blocks + index * chunk->stride;
}

_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "numbers and masks are cut off after their low bytes");

/* Reads the rows of so many states; returns the place of the mask of the first. */
static const u8 *read_rows(const Core *core, const Chunk *chunk, u32 from, u32 *const *states, size_t count) {
    const u8 *at = state_at(core, chunk, from);
    for (size_t b = 0, step = chunk->stride; b < core->blocks; at += chunk->widths[b++]) {
        u32 bits = (u32)(((u64)1 << 8 * chunk->widths[b]) - 1), word;
#pragma GCC unroll 4
        for (size_t i = 0; i < count; i++) {
            memcpy(&word, at + i * step, sizeof word);
            states[i][b] = word & bits;
        }
    }
    return at;
}

void state_rows(const Core *core, const Chunk *chunk, u32 index, u32 *rows) { read_rows(core, chunk, index, &rows, 1); }

/* Fills a batch with its count of states of a chunk. The predicates in their masks are left as they are: none. */
void frontier_load(const Core *core, const Chunk *chunk, u32 from, Batch *batch) {
    size_t count = batch->count, step = chunk->stride, pairs = core->words / 2;
    const u8 *at = read_rows(core, chunk, from, batch->rows, count);
    for (size_t k = 0; k < core->transition_words / 2; k++, at += sizeof(Pair)) {
        Pair all = ((const Pair *)core->all)[k], pair;
        for (size_t i = 0; i < count; i++) {
            memcpy(&pair, at + i * step, sizeof pair);
            *((Pair *)batch->rows[i] - (pairs - k)) = pair & all;
        }
    }
}

/* An empty chunk of the next level, behind the one that the worker has filled: its states stay together. */
static Chunk *chunk_take(Core *core, Chunk *filled) {
    core_lock();
    Chunk *chunk = core->free_chunks;
    if (chunk)
        core->free_chunks = chunk->next;
    else {
        chunk = mmap(NULL, chunk_bytes(core), PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_POPULATE, -1, 0);
        if (chunk == MAP_FAILED) core_exhausted(chunk_bytes(core));
        core->allocated += chunk_bytes(core);
        chunk->made = core->made_chunks;
        core->made_chunks = chunk;
    }
    chunk_format(core, chunk);
    atomic_store_explicit(&chunk->consumed, 0, memory_order_relaxed);
    Chunk **link = filled ? &filled->next : &core->following;
    chunk->next = *link;
    *link = chunk;
    core_unlock();
    return chunk;
}

/* Adds states with their masks to the next level. */
void frontier_append(Worker *worker, u32 *const *states, u32 count) {
    Core *core = worker->core;
    size_t blocks = core->blocks, pairs = core->words / 2, of_transitions = core->transition_words / 2;
    Chunk *chunk = worker->output;
    if (!chunk || chunk->stride != stride(core)) chunk = chunk_take(core, chunk);
    for (u32 i = 0; i < count; i++) {
        if (chunk->count == chunk->room) chunk = chunk_take(core, chunk);
        u8 *at = state_at(core, chunk, chunk->count++);
        const u32 *rows = states[i];
#pragma GCC unroll 2
        for (size_t b = 0; b < blocks; at += chunk->widths[b++]) memcpy(at, &rows[b], sizeof(u32));
        for (size_t k = 0; k < of_transitions; k++) memcpy(at + k * sizeof(Pair), (const Pair *)rows - pairs + k, sizeof(Pair));
    }
    worker->output = chunk;
}

/* Gives the memory of a chunk back to the system, and takes it off the list of those made. */
static void chunk_free(Core *core, Chunk **link) {
    Chunk *chunk = *link;
    *link = chunk->made;
    munmap(chunk, chunk_bytes(core));
    core->allocated -= chunk_bytes(core);
}

/* Levels shrink while the seen table still grows: it gets what they no longer need. */
static void frontier_trim(Core *core) {
    u32 kept = 0;
    core->free_chunks = NULL;
    for (Chunk **link = &core->made_chunks, *chunk; (chunk = *link);) {
        bool is_free = atomic_load(&chunk->consumed) == chunk->count;
        if (is_free && kept++ >= SPARE * core->workers) {
            chunk_free(core, link);
            continue;
        }
        if (is_free) chunk->next = core->free_chunks, core->free_chunks = chunk;
        link = &chunk->made;
    }
}

void frontier_clear(Core *core) {
    while (core->made_chunks) chunk_free(core, &core->made_chunks);
    core->current = core->following = core->free_chunks = NULL;
    core->current_count = core->previous_count = 0;
    core->unit_count = 0;
    for (u32 w = 0; w < core->workers; w++) core->worker[w].output = NULL;
}

static void unit_add(Core *core, Unit unit) {
    if (core->unit_count == core->unit_size) {
        u32 size = core->unit_size ? core->unit_size * 2 : 256;
        core->units = core_resize(core, core->units, core->unit_size * sizeof(Unit), size * sizeof(Unit));
        core->unit_size = size;
    }
    core->units[core->unit_count++] = unit;
}

/* Neighbours in a level read the same rows and have the same successors: large units keep them in one cache. */
void units_for_level(Core *core) {
    u64 size = (core->current_count / (SHARES * core->workers * UNIT) + 1) * UNIT;
    core->unit_count = 0;
    for (Chunk *chunk = core->current; chunk; chunk = chunk->next)
        for (u64 from = 0; from < chunk->count; from += size)
            unit_add(core, (Unit){chunk, (u32)from, from + size < chunk->count ? (u32)(from + size) : chunk->count});
}

void next_level(Core *core) {
    frontier_trim(core);
    core->previous_count = core->current_count;
    core->current = core->following; /* the chunks of the old level are on the free list */
    core->following = NULL;
    core->current_count = 0;
    for (u32 w = 0; w < core->workers; w++) {
        core->current_count += core->worker[w].new_states;
        core->worker[w].new_states = 0;
        core->worker[w].output = NULL;
    }
    units_for_level(core);
    core->parent_position = 0;
}

/* Keeps the units that were not begun or not finished. */
void units_compact(Core *core) {
    u32 kept = 0;
    for (u32 i = 0; i < core->unit_count; i++)
        if (core->units[i].from < core->units[i].to) core->units[kept++] = core->units[i];
    core->unit_count = kept;
}
