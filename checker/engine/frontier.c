/* The frontier: the states of this level and of the next, in chunks, and the units of work into which a level falls. */
#define _GNU_SOURCE
#include "worker.h"

#include <sys/mman.h>

#define UNIT 256
#define SPARE 4 /* chunks of a worker that are kept from one level to the next */
#define CHUNK_BYTES ((size_t)256 << 10)

size_t chunk_bytes(const Core *core) {
    size_t state = core->blocks * sizeof(u32) + core->transition_words * sizeof(u64);
    return sizeof(Chunk) + state > CHUNK_BYTES ? sizeof(Chunk) + state : CHUNK_BYTES;
}

static void chunk_format(const Core *core, Chunk *chunk, bool wide) {
    u32 rows = core->blocks * (wide ? (u32)sizeof(u32) : (u32)sizeof(u16));
    chunk->wide = wide;
    chunk->stride = ((rows + 3) & ~3u) + core->transition_words * (u32)sizeof(u64);
    chunk->room = (u32)((chunk_bytes(core) - sizeof(Chunk)) / chunk->stride);
    chunk->count = 0;
}

void state_rows(const Core *core, const Chunk *chunk, u32 index, u32 *rows) {
    const void *state = chunk->states + (size_t)index * chunk->stride;
    const u32 *wide = state;
    const u16 *narrow = state;
    if (chunk->wide)
        for (u32 b = 0; b < core->blocks; b++) rows[b] = wide[b];
    else
        for (u32 b = 0; b < core->blocks; b++) rows[b] = narrow[b];
}

const u8 *state_mask(const Core *core, const Chunk *chunk, u32 index) {
    return chunk->states + (size_t)(index + 1) * chunk->stride - core->transition_words * sizeof(u64);
}

static Chunk *chunk_take(Core *core, bool wide) {
    core_lock();
    Chunk *chunk = core->free_chunks;
    if (chunk)
        core->free_chunks = chunk->next;
    else {
        chunk = mmap(NULL, chunk_bytes(core), PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
        if (chunk == MAP_FAILED) core_exhausted(chunk_bytes(core));
        core->allocated += chunk_bytes(core);
        chunk->made = core->made_chunks;
        core->made_chunks = chunk;
    }
    chunk->next = NULL;
    chunk_format(core, chunk, wide);
    atomic_store_explicit(&chunk->consumed, 0, memory_order_relaxed);
    if (core->following_tail)
        core->following_tail->next = chunk;
    else
        core->following = chunk;
    core->following_tail = chunk;
    core_unlock();
    return chunk;
}

/* A state's rows, with their padding. */
void decode(const Core *core, const Chunk *chunk, u32 index, u32 *rows) {
    const void *state = chunk->states + (size_t)index * chunk->stride;
    if (chunk->wide)
        copy_rows(rows, state, core->quads);
    else
        widen_rows(rows, state, core->quads);
    for (u32 b = core->blocks; b < core->quads * QUAD; b++) rows[b] = 0;
}

/* The rows come with their padding. */
void frontier_append(Worker *worker, const u32 *rows, const u64 *transitions) {
    Core *core = worker->core;
    u32 all = any_bits(rows, core->quads);
    Chunk *chunk = worker->output;
    if (!chunk || chunk->count == chunk->room || (all > UINT16_MAX && !chunk->wide))
        chunk = worker->output = chunk_take(core, all > UINT16_MAX);
    void *state = chunk->states + (size_t)chunk->count * chunk->stride; /* the mask overwrites the rows' padding */
    if (chunk->wide)
        copy_rows(state, rows, core->quads);
    else
        narrow_rows(state, rows, core->quads);
    memcpy((u8 *)state_mask(core, chunk, chunk->count++), transitions, core->transition_words * sizeof(u64));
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
    core->current = core->following = core->following_tail = core->free_chunks = NULL;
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

void units_for_level(Core *core) {
    core->unit_count = 0;
    for (Chunk *chunk = core->current; chunk; chunk = chunk->next)
        for (u32 from = 0; from < chunk->count; from += UNIT)
            unit_add(core, (Unit){chunk, from, from + UNIT < chunk->count ? from + UNIT : chunk->count});
    atomic_store(&core->unit_next, 0);
}

void next_level(Core *core) {
    frontier_trim(core);
    core->previous_count = core->current_count;
    core->current = core->following; /* the chunks of the old level are on the free list */
    core->following = core->following_tail = NULL;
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
    atomic_store(&core->unit_next, 0);
}
