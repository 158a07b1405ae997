/* The methods of `Core` by which a search is saved between two phases, and taken up again. */
#include "bindings/module.h"

#include <stdlib.h>

#define PIECE 4096 /* states of the frontier that are read at a time */

/* The value ids of the rows of a block from one on, as bytes. */
PyObject *rows_from(const Block *block, u32 first) {
    size_t row = block->components * sizeof(u32);
    return PyBytes_FromStringAndSize((const char *)row_ids(block, first), (Py_ssize_t)((block->count - first) * row));
}

/* All of a search but frontier and keys, as `load` takes it: rows by block, the number of states left of the level and
 * found of the next, what was not known, the layout of exact keys, their words and number, and the counters. */
PyObject *Core_dump(Object *self, PyObject *Py_UNUSED(unused)) {
    Core *core = &self->core;
    if (core->out_of_memory) return PyErr_NoMemory(); /* and states are missing */
    PyObject *blocks = PyList_New(core->blocks);
    for (u32 b = 0; blocks && b < core->blocks; b++) PyList_SetItem(blocks, b, rows_from(&core->block[b], 0));
    if (!blocks) return NULL;
    u64 counts[2] = {0, 0};
    for (u32 i = 0; i < core->unit_count; i++) counts[0] += core->units[i].to - core->units[i].from;
    for (Chunk *chunk = core->following; chunk; chunk = chunk->next) counts[1] += chunk->count;
    const Buffer *found = &core->worker[0].misses;
    size_t item = miss_size(core), left = (core->pending.count - core->pending_at) * item, more = found->count * item;
    PyObject *misses = PyBytes_FromStringAndSize(NULL, (Py_ssize_t)(left + more));
    if (!misses) return NULL;
    if (left) memcpy(PyBytes_AsString(misses), core->pending.items + core->pending_at * item, left);
    if (more) memcpy(PyBytes_AsString(misses) + left, found->items, more);
    PyObject *layout = PyList_New(0);
    for (u32 b = 0; layout && b < core->blocks; b++)
        append(&layout, Py_BuildValue("III", core->width[b], core->word[b], core->shift[b]));
    Counters sum = counters(core);
    return Py_BuildValue("NKKNNIKKN(KKKKK)", blocks, counts[0], counts[1], misses, layout, core->key_words,
                         (u64)core->seen.count, (u64)core->seen.capacity, Core_fired(self, NULL), sum.generated,
                         sum.terminal, sum.deadlocks, sum.orbit_states, core->current_count);
}

static bool write_states(const Core *core, Unit unit, PyObject *write) {
    size_t count = unit.to - unit.from;
    PyObject *bytes = PyBytes_FromStringAndSize(NULL, (Py_ssize_t)(count * core->blocks * sizeof(u32)));
    for (size_t i = 0; bytes && i < count; i++)
        state_rows(core, unit.chunk, unit.from + (u32)i, (u32 *)(void *)PyBytes_AsString(bytes) + i * core->blocks);
    PyObject *written = PyObject_CallFunction(write, "N", bytes);
    Py_XDECREF(written);
    return written;
}

/* Gives the rows of the states that `dump` counts to a function, piece by piece: there may be no memory for a copy. */
PyObject *Core_write_frontier(Object *self, PyObject *write) {
    const Core *core = &self->core;
    for (u32 i = 0; i < core->unit_count; i++)
        if (!write_states(core, core->units[i], write)) return NULL;
    for (Chunk *chunk = core->following; chunk; chunk = chunk->next)
        if (!write_states(core, (Unit){chunk, 0, chunk->count}, write)) return NULL;
    Py_RETURN_NONE;
}

/* Makes so many states, as `read` gives them, the next level; false when they make no sense. */
static bool read_states(Core *core, u64 count, PyObject *read) {
    Worker *worker = &core->worker[0];
    bool good = true;
    worker->new_states = count;
    for (u64 piece; good && (piece = count < PIECE ? count : PIECE); count -= piece) {
        Py_ssize_t size = (Py_ssize_t)(piece * core->blocks * sizeof(u32));
        PyObject *bytes = PyObject_CallFunction(read, "n", size);
        good = bytes && PyBytes_Size(bytes) == size;
        for (u64 i = 0; good && i < piece; i++) {
            worker_load(worker, (const u32 *)(void *)PyBytes_AsString(bytes) + i * core->blocks);
            for (u32 b = 0; b < core->blocks; b++) good &= worker->loaded[b] < core->block[b].count;
            frontier_append(worker, &worker->loaded, 1);
        }
        Py_XDECREF(bytes);
    }
    return good;
}

/* The memory of the seen table, to be written to a file or read from one; valid until the search goes on. */
PyObject *Core_slots(Object *self, PyObject *Py_UNUSED(unused)) {
    return PyMemoryView_FromMemory((char *)self->core.seen.slots, (Py_ssize_t)seen_bytes(&self->core.seen), PyBUF_WRITE);
}

/* Puts the misses of a checkpoint back; false when they make no sense. */
static bool take_misses(Core *core, const Py_buffer *misses) {
    size_t item = miss_size(core);
    for (size_t at = 0; at + item <= (size_t)misses->len; at += item) {
        Miss *miss = buffer_push(core, &core->pending, item);
        memcpy(miss, (const u8 *)misses->buf + at, item);
        u32 instances = miss->kind == MISS_TRANSITION ? core->transitions : miss->kind == MISS_PREDICATE ? core->predicates : 2;
        if (miss->kind > MISS_TERMINAL || miss->instance >= instances) return false;
        for (u32 b = 0; b < core->blocks; b++)
            if (miss->rows[b] >= core->block[b].count) return false;
    }
    return (size_t)misses->len % item == 0;
}

/* Takes up a search that was dumped, with its rows in their old order. The keys follow through slots. */
PyObject *Core_load(Object *self, PyObject *args) {
    PyObject *blocks, *layout, *fired, *read;
    Py_buffer misses;
    unsigned long long current, following, memory_limit, states, capacity, generated, terminal, deadlocks, orbit_states, level;
    unsigned words;
    if (!PyArg_ParseTuple(args, "(OKKy*OIKKO(KKKKK))OK", &blocks, &current, &following, &misses, &layout, &words,
                          &states, &capacity, &fired, &generated, &terminal, &deadlocks, &orbit_states, &level,
                          &read, &memory_limit))
        return NULL;
    Core *core = &self->core;
    bool good = true;
    core->memory_limit = memory_limit;
    if (!core->rooted) core_root(core);
    for (u32 b = 0; b < core->blocks && good; b++) {
        Block *block = &core->block[b];
        PyObject *bytes = PySequence_GetItem(blocks, b);
        char *data;
        Py_ssize_t size;
        good = bytes && !PyBytes_AsStringAndSize(bytes, &data, &size) && size % (Py_ssize_t)(block->components * sizeof(u32)) == 0;
        u32 count = good ? (u32)((size_t)size / (block->components * sizeof(u32))) : 0;
        for (u32 row = 0; row < count && good; row++) {
            const u32 *ids = (const u32 *)(void *)(data + (size_t)row * block->components * sizeof(u32));
            for (u32 i = 0; i < block->components; i++) good &= ids[i] < core->component[block->member[i]].count;
            good = good && row_intern(core, b, ids, true) == row;
        }
        Py_XDECREF(bytes);
    }
    core->key_words = words;
    for (u32 b = 0; b < core->blocks && good; b++) {
        PyObject *entry = PySequence_GetItem(layout, b);
        good = entry && PyArg_ParseTuple(entry, "III", &core->width[b], &core->word[b], &core->shift[b]) &&
               core->width[b] < 32 && core->shift[b] < 63 &&
               core->word[b] + (core->shift[b] + core->width[b] > 63) < words;
        Py_XDECREF(entry);
    }
    good = good && words >= 2 && words <= (core->store == STORE_EXACT ? key_room(core) : 2);
    if (good) open_workers(core);
    Py_ssize_t transitions = 0;
    int64_t *counts = good ? numbers(fired, &transitions) : NULL;
    good = counts && transitions == (Py_ssize_t)core->transitions && take_misses(core, &misses);
    if (good && !(good = seen_open(core, capacity))) PyErr_NoMemory();
    if (good) {
        core->seen.count = states;
        Worker *worker = &core->worker[0];
        for (u32 t = 0; t < core->transitions; t++) worker->fired[t] = (u64)counts[t];
        worker->generated = generated;
        worker->terminal = terminal;
        worker->deadlocks = deadlocks;
        worker->orbit_states = orbit_states;
        good = read_states(core, current, read);
        next_level(core);
        good = good && read_states(core, following, read);
        core->current_count = level;
        rows_refresh(core);
    }
    free(counts);
    PyBuffer_Release(&misses);
    if (!good) {
        if (!PyErr_Occurred()) PyErr_SetString(PyExc_ValueError, "inconsistent checkpoint");
        return NULL;
    }
    Py_RETURN_NONE;
}
