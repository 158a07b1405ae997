/* The methods of `Core` that exchange rows and states between MPI ranks and search the edge log backwards. */
#include "bindings/module.h"

#include <stdlib.h>

/* Returns, for each block, the value ids of the rows added since the last call. */
PyObject *Core_take_new_rows(CoreObject *self, PyObject *Py_UNUSED(unused)) {
    PyObject *list = PyList_New(0);
    for (u32 b = 0; list && b < self->core.block_count; b++) {
        Block *block = &self->core.blocks[b];
        list_append_steal(&list, rows_to_bytes(block, block->rows_sent));
        block->rows_sent = block->row_count;
    }
    return list;
}

PyObject *Core_receive_rows(CoreObject *self, PyObject *args) {
    Core *core = &self->core;
    unsigned sender, block;
    const char *ids;
    Py_ssize_t size;
    if (!PyArg_ParseTuple(args, "IIy#", &sender, &block, &ids, &size) ||
        !check_index(sender, core->rank_count, "rank") || !check_index(block, core->block_count, "block"))
        return NULL;
    receive_rows(core, sender, block, (const void *)ids, (size_t)size / sizeof(u32) / core->blocks[block].field_count);
    Py_RETURN_NONE;
}

/* Returns the queued states for each rank, and empties the outboxes. */
PyObject *Core_take_outboxes(CoreObject *self, PyObject *Py_UNUSED(unused)) {
    Core *core = &self->core;
    PyObject *list = PyList_New(0);
    for (u32 rank = 0; list && rank < core->rank_count; rank++) {
        size_t count = 0, size = state_message_size(core);
        for (u32 w = 0; w < core->worker_count; w++) count += core->workers[w].outboxes[rank].count;
        PyObject *bytes = PyBytes_FromStringAndSize(NULL, (Py_ssize_t)(count * size));
        for (u32 w = 0; bytes && w < core->worker_count; w++) {
            Buffer *outbox = &core->workers[w].outboxes[rank];
            count -= outbox->count;
            if (outbox->count) memcpy(PyBytes_AsString(bytes) + count * size, outbox->items, outbox->count * size);
            outbox->count = 0;
        }
        list_append_steal(&list, bytes);
    }
    return list;
}

/* Inserts a sender's states. Returns STOP_MEMORY, STOP_MISSES if there are misses to resolve, or STOP_NONE. */
PyObject *Core_receive_states(CoreObject *self, PyObject *args) {
    Core *core = &self->core;
    unsigned sender;
    const char *messages;
    Py_ssize_t size;
    if (!PyArg_ParseTuple(args, "Iy#", &sender, &messages, &size) || !check_index(sender, core->rank_count, "rank"))
        return NULL;
    receive_states(core, sender, (const u8 *)messages, (size_t)size / state_message_size(core));
    return PyLong_FromLong(core->out_of_memory ? STOP_MEMORY : core->workers[0].misses.count ? STOP_MISSES : STOP_NONE);
}

/* Returns the number of edges logged so far. */
PyObject *Core_edge_log_length(CoreObject *self, PyObject *Py_UNUSED(unused)) {
    return PyLong_FromLongLong(self->core.edge_log ? ftello(self->core.edge_log) / (off_t)(2 * sizeof(u64)) : 0);
}

static int compare_u64(const void *a, const void *b) {
    return (*(const u64 *)a > *(const u64 *)b) - (*(const u64 *)a < *(const u64 *)b);
}

/* Returns the sources of those edges in [first, end) of the edge log that lead to one of `targets`, a sorted array.
 * States are identified by the low word of their fingerprint. */
PyObject *Core_find_predecessors(CoreObject *self, PyObject *args) {
    long long first, end;
    const char *targets;
    Py_ssize_t size;
    if (!PyArg_ParseTuple(args, "LLy#", &first, &end, &targets, &size)) return NULL;
    FILE *edge_log = self->core.edge_log;
    u64 edge[2];
    if (!edge_log || fseeko(edge_log, (off_t)first * (off_t)sizeof edge, SEEK_SET))
        return PyErr_SetFromErrno(PyExc_OSError);
    PyObject *list = PyList_New(0);
    for (; list && first < end && fread(edge, sizeof edge, 1, edge_log) == 1; first++)
        if (bsearch(&edge[1], targets, (size_t)size / sizeof(u64), sizeof(u64), compare_u64))
            list_append_steal(&list, PyLong_FromUnsignedLongLong(edge[0]));
    return list;
}
