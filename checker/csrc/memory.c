/* Allocation with accounting for the memory limit, an arena, growable buffers, threads and the clock. */
#define _GNU_SOURCE
#include "core.h"

#include <pthread.h>
#include <stdlib.h>
#include <time.h>

#define SLAB_BYTES ((size_t)64 << 10)

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

/* One process-wide mutex guards all shared tables and the allocation counter. */
void core_lock(void) { pthread_mutex_lock(&lock); }
void core_unlock(void) { pthread_mutex_unlock(&lock); }

typedef struct {
    void (*task)(void *argument, u32 thread);
    void *argument;
    atomic_uint next_thread;
} ThreadGroup;

static void *thread_main(void *argument) {
    ThreadGroup *group = argument;
    group->task(group->argument, atomic_fetch_add(&group->next_thread, 1));
    return NULL;
}

/* The most threads that may run at once. It changes between calls into the core, when other processes share the CPUs. */
u32 core_thread_limit = UINT32_MAX;

/* Runs `task` on up to `count` threads and joins them. The caller is thread 0. If a thread cannot be created, fewer
 * are used, so tasks must share their work dynamically. */
void run_in_threads(u32 count, void (*task)(void *argument, u32 threads), void *argument) {
    ThreadGroup group = {task, argument, 1};
    pthread_t threads[count];
    u32 started = 1;
    if (count > core_thread_limit) count = core_thread_limit;
    while (started < count && !pthread_create(&threads[started], NULL, thread_main, &group)) started++;
    task(argument, 0);
    while (--started) pthread_join(threads[started], NULL);
}

/* Returns whether a total of `bytes` is within the limit, which native_engine/memory_budget.py decides. */
bool core_fits(const Core *core, u64 bytes) { return bytes <= core->memory_limit; }

/* Exits the process. The visited set handles its own allocation failures; any other failure leaves no way to
 * continue. */
void exit_out_of_memory(size_t bytes) {
    fprintf(stderr, "zabcheck: error: out of memory (cannot allocate %zu bytes)\nhint: lower the bounds\n", bytes);
    exit(3);
}

/* Test hook: shrinks the id limits, the quotient and the liveness index's tags by this many bits, so that small models
 * reach their limits. */
u32 core_narrowed_bits = 0;

/* Exits the process unless `id` is below `limit`. In practice the tables take tens of gigabytes before a limit is
 * reached. */
void check_id_limit(u32 id, u32 limit, const char *description) {
    if (id < limit >> core_narrowed_bits) return;
    fprintf(stderr, "zabcheck: error: the native engine supports at most %u %s\nhint: lower the bounds\n",
            limit >> core_narrowed_bits, description);
    exit(2);
}

/* Allocates zeroed memory aligned and padded to 128 bytes, which avoids false sharing even with adjacent-line
 * prefetch. The memory does not count towards the limit. */
void *alloc_isolated(size_t count, size_t item_bytes) {
    size_t bytes = (count * item_bytes + 127) & ~(size_t)127;
    void *memory = aligned_alloc(128, bytes ? bytes : 128);
    if (!memory) exit_out_of_memory(bytes);
    return memset(memory, 0, bytes ? bytes : 128);
}

/* Like realloc, with accounting. Added memory is not initialized, so its pages stay uncommitted until they are
 * written. */
void *core_realloc(Core *core, void *old, size_t old_bytes, size_t new_bytes) {
    void *memory = realloc(old, new_bytes < sizeof(Vec128) ? sizeof(Vec128) : new_bytes);
    if (!memory) exit_out_of_memory(new_bytes);
    core->allocated += new_bytes - old_bytes;
    return memory;
}

void *core_realloc_zeroed(Core *core, void *old, size_t old_bytes, size_t new_bytes) {
    u8 *memory = core_realloc(core, old, old_bytes, new_bytes);
    if (new_bytes > old_bytes) memset(memory + old_bytes, 0, new_bytes - old_bytes);
    return memory;
}

/* Allocates zeroed memory that lives as long as the core. Packing thousands of small tables into a few pages avoids
 * the TLB misses that they would cause if scattered among Python's objects. */
void *arena_alloc(Core *core, size_t bytes) {
    if (!core->slab || core->slab_used + bytes > SLAB_BYTES) {
        u8 *slab = core_realloc_zeroed(core, NULL, 0, sizeof slab + (bytes > SLAB_BYTES ? bytes : SLAB_BYTES));
        memcpy(slab, &core->slab, sizeof slab);
        core->slab = slab;
        core->slab_used = 0;
    }
    core->slab_used += bytes;
    return core->slab + sizeof core->slab + core->slab_used - bytes;
}

void arena_free_all(Core *core) {
    for (u8 *slab; (slab = core->slab); free(slab)) memcpy(&core->slab, slab, sizeof slab);
}

void core_free(Core *core, void *memory, size_t size) {
    free(memory);
    core->allocated -= size;
}

/* Makes room for `count` more items and returns the address of the first. The buffer must belong to the calling
 * thread. */
void *buffer_reserve(Core *core, Buffer *buffer, size_t item_bytes, size_t count) {
    if ((buffer->count + count) * item_bytes > buffer->capacity) {
        size_t capacity = buffer->capacity ? buffer->capacity : item_bytes * 64;
        while (capacity < (buffer->count + count) * item_bytes) capacity *= 2;
        core_lock();
        buffer->items = core_realloc_zeroed(core, buffer->items, buffer->capacity, capacity);
        core_unlock();
        buffer->capacity = capacity;
    }
    return buffer->items + item_bytes * buffer->count;
}

/* Appends an uninitialized item and returns its address. */
void *buffer_push(Core *core, Buffer *buffer, size_t item_bytes) {
    void *item = buffer_reserve(core, buffer, item_bytes, 1);
    buffer->count++;
    return item;
}

double monotonic_seconds(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return (double)time.tv_sec + (double)time.tv_nsec * 1e-9;
}
