/* The frontier: the packed states of the current and the next level, stored in chunks and divided into work units. */
#define _GNU_SOURCE
#include "search/worker.h"

#include <sys/mman.h>

#ifndef MAP_POPULATE
#define MAP_POPULATE 0
#endif

#define MIN_UNIT_STATES 256
#define UNITS_PER_WORKER 64 /* target for large levels */
#define SPARE_CHUNKS 4      /* free chunks per worker that are kept between levels */
#define CHUNK_BYTES ((size_t)256 << 10)

/* Returns the size in bytes of a packed state in a new chunk. */
static u32 state_stride(const Core *core) { return core->row_bytes + core->transition_count / 8 + 1; }

/* Returns the bytes of a chunk that hold no states: the header, and padding for the word and vector accesses that
 * reach past the last state. */
static size_t chunk_overhead(const Core *core) { return sizeof(FrontierChunk) + core->block_count + sizeof(Vec128); }

size_t chunk_bytes(const Core *core) {
    size_t minimum = chunk_overhead(core) + core->state_vectors * sizeof(Vec128);
    return minimum > CHUNK_BYTES ? minimum : CHUNK_BYTES;
}

/* Empties a chunk and sets its packing to the current row id widths. */
static void chunk_reset(const Core *core, FrontierChunk *chunk) {
    for (u32 b = 0; b < core->block_count; b++) chunk->widths[b] = (u8)row_width(core->blocks[b].row_capacity);
    chunk->stride = state_stride(core);
    chunk->capacity = (u32)((chunk_bytes(core) - chunk_overhead(core)) / chunk->stride);
    chunk->count = 0;
}

static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "packing keeps only the low bytes of row ids and masks");

/* Unpacks the row ids of `count` states, starting at index `from`. Returns the address of the first state's mask. */
static const u8 *read_rows(const Core *core, const FrontierChunk *chunk, u32 from, u32 *const *states, size_t count) {
    const u8 *bytes = state_at(core, chunk, from);
    for (size_t b = 0, stride = chunk->stride; b < core->block_count; bytes += chunk->widths[b++]) {
        u32 row_mask = (u32)(((u64)1 << 8 * chunk->widths[b]) - 1), word;
#pragma GCC unroll 4
        for (size_t i = 0; i < count; i++) {
            memcpy(&word, bytes + i * stride, sizeof word);
            states[i][b] = word & row_mask;
        }
    }
    return bytes;
}

void chunk_read_state(const Core *core, const FrontierChunk *chunk, u32 index, u32 *rows) {
    read_rows(core, chunk, index, &rows, 1);
}

/* Unpacks the transition masks of a batch, which are `stride` bytes apart. The predicate part of the masks is not
 * written; it must already be zero. */
void load_masks(const Core *core, const u8 *bytes, size_t stride, const StateBatch *batch) {
    size_t count = batch->count, vectors = core->mask_words / 2;
    for (size_t k = 0; k < core->transition_words / 2; k++, bytes += sizeof(Vec128)) {
        Vec128 all = ((const Vec128 *)core->all_instances)[k], stored;
        for (size_t i = 0; i < count; i++) {
            memcpy(&stored, bytes + i * stride, sizeof stored);
            *((Vec128 *)batch->rows[i] - (vectors - k)) = stored & all;
        }
    }
}

/* Unpacks batch->count states of a chunk into a batch. */
void frontier_load(const Core *core, const FrontierChunk *chunk, u32 from, StateBatch *batch) {
    load_masks(core, read_rows(core, chunk, from, batch->rows, batch->count), chunk->stride, batch);
}

/* Takes an empty chunk for the next level. It is linked after `filled`, if given, to keep a worker's states
 * adjacent. */
static FrontierChunk *chunk_acquire(Core *core, FrontierChunk *filled) {
    core_lock();
    FrontierChunk *chunk = core->free_chunks;
    if (chunk)
        core->free_chunks = chunk->next;
    else {
        chunk =
            mmap(NULL, chunk_bytes(core), PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_POPULATE, -1, 0);
        if (chunk == MAP_FAILED) exit_out_of_memory(chunk_bytes(core));
        core->allocated += chunk_bytes(core);
        chunk->next_allocated = core->allocated_chunks;
        core->allocated_chunks = chunk;
    }
    chunk_reset(core, chunk);
    atomic_store_explicit(&chunk->consumed, 0, memory_order_relaxed);
    FrontierChunk **link = filled ? &filled->next : &core->next_chunks;
    chunk->next = *link;
    *link = chunk;
    core_unlock();
    return chunk;
}

/* Packs states and their transition masks into the next level. */
void frontier_append(Worker *worker, u32 *const *states, u32 count) {
    Core *core = worker->core;
    size_t blocks = core->block_count, vectors = core->mask_words / 2, transition_vectors = core->transition_words / 2;
    FrontierChunk *chunk = worker->output_chunk;
    if (!chunk || chunk->stride != state_stride(core)) chunk = chunk_acquire(core, chunk);
    for (u32 i = 0; i < count; i++) {
        if (chunk->count == chunk->capacity) chunk = chunk_acquire(core, chunk);
        u8 *bytes = state_at(core, chunk, chunk->count++);
        const u32 *rows = states[i];
#pragma GCC unroll 2
        for (size_t b = 0; b < blocks; bytes += chunk->widths[b++]) memcpy(bytes, &rows[b], sizeof(u32));
        for (size_t k = 0; k < transition_vectors; k++)
            memcpy(bytes + k * sizeof(Vec128), (const Vec128 *)rows - vectors + k, sizeof(Vec128));
    }
    worker->output_chunk = chunk;
}

/* Unlinks a chunk from the list of all chunks and unmaps it. */
static void chunk_free(Core *core, FrontierChunk **link) {
    FrontierChunk *chunk = *link;
    *link = chunk->next_allocated;
    munmap(chunk, chunk_bytes(core));
    core->allocated -= chunk_bytes(core);
}

/* Unmaps surplus free chunks. Late in a search the levels shrink while the visited set still needs more memory. */
static void frontier_trim(Core *core) {
    u32 kept = 0;
    core->free_chunks = NULL;
    for (FrontierChunk **link = &core->allocated_chunks, *chunk; (chunk = *link);) {
        bool is_free = atomic_load(&chunk->consumed) == chunk->count;
        if (is_free && kept++ >= SPARE_CHUNKS * core->worker_count) {
            chunk_free(core, link);
            continue;
        }
        if (is_free) chunk->next = core->free_chunks, core->free_chunks = chunk;
        link = &chunk->next_allocated;
    }
}

void frontier_clear(Core *core) {
    while (core->allocated_chunks) chunk_free(core, &core->allocated_chunks);
    core->current_chunks = core->next_chunks = core->free_chunks = NULL;
    core->current_level_size = core->previous_level_size = 0;
    core->unit_count = 0;
    for (u32 w = 0; w < core->worker_count; w++) core->workers[w].output_chunk = NULL;
}

static void unit_add(Core *core, WorkUnit unit) {
    if (core->unit_count == core->unit_capacity) {
        u32 size = core->unit_capacity ? core->unit_capacity * 2 : 256;
        core->units =
            core_realloc_zeroed(core, core->units, core->unit_capacity * sizeof(WorkUnit), size * sizeof(WorkUnit));
        core->unit_capacity = size;
    }
    core->units[core->unit_count++] = unit;
}

/* Divides the current level into work units. Adjacent states share rows and successors, so large units keep that
 * data in one CPU's cache. */
void split_level_into_units(Core *core) {
    u64 size =
        (core->current_level_size / (UNITS_PER_WORKER * core->worker_count * MIN_UNIT_STATES) + 1) * MIN_UNIT_STATES;
    core->unit_count = 0;
    for (FrontierChunk *chunk = core->current_chunks; chunk; chunk = chunk->next)
        for (u64 from = 0; from < chunk->count; from += size)
            unit_add(core,
                     (WorkUnit){chunk, (u32)from, from + size < chunk->count ? (u32)(from + size) : chunk->count});
}

/* Makes the next level the current one. */
void advance_level(Core *core) {
    frontier_trim(core);
    core->previous_level_size = core->current_level_size;
    core->current_chunks = core->next_chunks; /* the old level's chunks are already on the free list */
    core->next_chunks = NULL;
    core->current_level_size = 0;
    for (u32 w = 0; w < core->worker_count; w++) {
        core->current_level_size += core->workers[w].new_states;
        core->workers[w].new_states = 0;
        core->workers[w].output_chunk = NULL;
    }
    if (core->rank_count > 1) sort_level(core);
    split_level_into_units(core);
    core->parent_position = 0;
}

void drop_finished_units(Core *core) {
    u32 kept = 0;
    for (u32 i = 0; i < core->unit_count; i++)
        if (core->units[i].begin < core->units[i].end) core->units[kept++] = core->units[i];
    core->unit_count = kept;
}
