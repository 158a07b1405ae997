/* The methods of `Core` by which ranks exchange rows and states, and find the way back from a state. */
#include "bindings/module.h"

#include <stdlib.h>

/* By block, the value ids of the rows that the other ranks were not told of yet. */
PyObject *Core_new_rows(Object *self, PyObject *Py_UNUSED(unused)) {
    PyObject *list = PyList_New(0);
    for (u32 b = 0; list && b < self->core.blocks; b++) {
        Block *block = &self->core.block[b];
        append(&list, rows_from(block, block->told));
        block->told = block->count;
    }
    return list;
}

PyObject *Core_receive_rows(Object *self, PyObject *args) {
    Core *core = &self->core;
    unsigned sender, block;
    const char *ids;
    Py_ssize_t size;
    if (!PyArg_ParseTuple(args, "IIy#", &sender, &block, &ids, &size) || !in_range(sender, core->ranks, "rank") ||
        !in_range(block, core->blocks, "block"))
        return NULL;
    receive_rows(core, sender, block, (const void *)ids, (size_t)size / sizeof(u32) / core->block[block].components);
    Py_RETURN_NONE;
}

/* By rank, the states that wait for it. */
PyObject *Core_take_outboxes(Object *self, PyObject *Py_UNUSED(unused)) {
    Core *core = &self->core;
    PyObject *list = PyList_New(0);
    for (u32 rank = 0; list && rank < core->ranks; rank++) {
        size_t count = 0, size = letter_size(core);
        for (u32 w = 0; w < core->workers; w++) count += core->worker[w].outbox[rank].count;
        PyObject *bytes = PyBytes_FromStringAndSize(NULL, (Py_ssize_t)(count * size));
        for (u32 w = 0; bytes && w < core->workers; w++) {
            Buffer *outbox = &core->worker[w].outbox[rank];
            count -= outbox->count;
            if (outbox->count) memcpy(PyBytes_AsString(bytes) + count * size, outbox->items, outbox->count * size);
            outbox->count = 0;
        }
        append(&list, bytes);
    }
    return list;
}

/* Says whether something is to be learned now (STOP_MISSES), or memory has come to an end. */
PyObject *Core_receive_states(Object *self, PyObject *args) {
    Core *core = &self->core;
    unsigned sender;
    const char *letters;
    Py_ssize_t size;
    if (!PyArg_ParseTuple(args, "Iy#", &sender, &letters, &size) || !in_range(sender, core->ranks, "rank")) return NULL;
    receive_states(core, sender, (const u8 *)letters, (size_t)size / letter_size(core));
    return PyLong_FromLong(core->out_of_memory ? STOP_MEMORY : core->worker[0].misses.count ? STOP_MISSES : STOP_NONE);
}

/* The number of steps in the trail so far. */
PyObject *Core_trail_end(Object *self, PyObject *Py_UNUSED(unused)) {
    return PyLong_FromLongLong(self->core.trail ? ftello(self->core.trail) / (off_t)(2 * sizeof(u64)) : 0);
}

static int by_size(const void *a, const void *b) { return (*(const u64 *)a > *(const u64 *)b) - (*(const u64 *)a < *(const u64 *)b); }

/* The states from which a step in a part of the trail leads to one of some, in order; each by the low half of its
 * fingerprint. */
PyObject *Core_sources(Object *self, PyObject *args) {
    long long first, end;
    const char *targets;
    Py_ssize_t size;
    if (!PyArg_ParseTuple(args, "LLy#", &first, &end, &targets, &size)) return NULL;
    FILE *trail = self->core.trail;
    u64 step[2];
    if (!trail || fseeko(trail, (off_t)first * (off_t)sizeof step, SEEK_SET)) return PyErr_SetFromErrno(PyExc_OSError);
    PyObject *list = PyList_New(0);
    for (; list && first < end && fread(step, sizeof step, 1, trail) == 1; first++)
        if (bsearch(&step[1], targets, (size_t)size / sizeof(u64), sizeof(u64), by_size))
            append(&list, PyLong_FromUnsignedLongLong(step[0]));
    return list;
}
