/* Memory with a running total, so that a budget can be kept; growable buffers; threads; the clock. */
#define _GNU_SOURCE
#include "core.h"

#include <pthread.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#define SLAB ((size_t)64 << 10)

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

void core_lock(void) { pthread_mutex_lock(&lock); }
void core_unlock(void) { pthread_mutex_unlock(&lock); }

typedef struct {
    void (*task)(void *argument, u32 thread);
    void *argument;
    atomic_uint begun;
} Team;

static void *member(void *argument) {
    Team *team = argument;
    team->task(team->argument, atomic_fetch_add(&team->begun, 1));
    return NULL;
}

/* Runs a task in so many threads, or as many as can be made, and waits for all; the caller is thread 0. */
void in_threads(u32 count, void (*task)(void *argument, u32 thread), void *argument) {
    Team team = {task, argument, 1};
    pthread_t thread[count];
    u32 started = 1;
    while (started < count && !pthread_create(&thread[started], NULL, member, &team)) started++;
    task(argument, 0);
    while (--started) pthread_join(thread[started], NULL);
}

/* True if the core may have so many bytes in all: by its limit, and with a tenth of the machine left to others. */
bool core_fits(const Core *core, u64 bytes) {
    return bytes <= core->memory_limit && bytes <= (u64)sysconf(_SC_PHYS_PAGES) / 10 * 9 * (u64)sysconf(_SC_PAGESIZE);
}

/* Tables are small beside the seen set; if even they do not fit, nothing does. */
void core_exhausted(size_t bytes) {
    fprintf(stderr, "zabcheck: out of memory (%zu bytes)\n", bytes);
    exit(3);
}

/* For tests: how many bits less numbers have. */
u32 core_narrowed = 0;

/* Numbers the next thing of a kind, of which there can be so many. They take tens of gigabytes before that. */
void core_number(u32 number, u32 most, const char *what) {
    if (number < most >> core_narrowed) return;
    fprintf(stderr, "zabcheck: the native core cannot hold more than %u %s: choose smaller bounds\n",
            most >> core_narrowed, what);
    exit(2);
}

/* Zeroed memory that shares no cache line, nor the pair that is fetched together, with anything else. */
void *own_lines(size_t count, size_t item) {
    size_t bytes = (count * item + 127) & ~(size_t)127;
    void *memory = aligned_alloc(128, bytes ? bytes : 128);
    if (!memory) core_exhausted(bytes);
    return memset(memory, 0, bytes ? bytes : 128);
}

/* Resizes. What is new is left alone, and takes no memory of the machine until it is written. */
void *core_reserve(Core *core, void *old, size_t before, size_t after) {
    void *memory = realloc(old, after < sizeof(Pair) ? sizeof(Pair) : after);
    if (!memory) core_exhausted(after);
    core->allocated += after - before;
    return memory;
}

/* Resizes, zeroing what is new. */
void *core_resize(Core *core, void *old, size_t before, size_t after) {
    u8 *memory = core_reserve(core, old, before, after);
    if (after > before) memset(memory + before, 0, after - before);
    return memory;
}

/* Zeroed memory that lasts as long as the core. Thousands of small tables lie on a few pages so, and not among Python's
 * objects, where each would cost a translation of its address. */
void *core_packed(Core *core, size_t bytes) {
    if (!core->slab || core->slab_used + bytes > SLAB) {
        u8 *slab = core_resize(core, NULL, 0, sizeof slab + (bytes > SLAB ? bytes : SLAB));
        memcpy(slab, &core->slab, sizeof slab);
        core->slab = slab;
        core->slab_used = 0;
    }
    core->slab_used += bytes;
    return core->slab + sizeof core->slab + core->slab_used - bytes;
}

void core_free_packed(Core *core) {
    for (u8 *slab; (slab = core->slab); free(slab)) memcpy(&core->slab, slab, sizeof slab);
}

void core_free(Core *core, void *memory, size_t size) {
    free(memory);
    core->allocated -= size;
}

/* Room for one more item of a buffer that belongs to one thread. */
void *buffer_push(Core *core, Buffer *buffer, size_t item) {
    if ((buffer->count + 1) * item > buffer->size) {
        size_t size = buffer->size ? buffer->size * 2 : item * 64;
        core_lock();
        buffer->items = core_resize(core, buffer->items, buffer->size, size);
        core_unlock();
        buffer->size = size;
    }
    return buffer->items + item * buffer->count++;
}

double now(void) {
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (double)t.tv_sec + (double)t.tv_nsec * 1e-9;
}
