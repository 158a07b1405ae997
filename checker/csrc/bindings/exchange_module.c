/* The methods of `Core` that assign states to MPI ranks, exchange them and search the edge log backwards. */
#include "bindings/module.h"

#include <stdlib.h>

#define MAX_STEPS_PER_STATE 16 /* on average; a sample ends early if it has more */

/* Chooses the blocks that decide the owner of a state. A search must keep the blocks with which it started. */
PyObject *Core_set_owner_blocks(CoreObject *self, PyObject *sequence) {
    Core *core = &self->core;
    Py_ssize_t count;
    u32 *blocks = parse_indexes(sequence, &count, core->permutation_count > 1 ? 0 : core->block_count, "owner block");
    if (!blocks) return NULL;
    free(core->owner_blocks);
    core->owner_blocks = blocks, core->owner_block_count = (u32)count;
    Py_RETURN_NONE;
}

/* Returns (rank, message) for each other rank, and empties the outboxes. */
PyObject *Core_take_messages(CoreObject *self, PyObject *Py_UNUSED(unused)) {
    Core *core = &self->core;
    if (!check_searching(core)) return NULL;
    Buffer *message = &core->scratch;
    message->count = 0;
    pack_new_rows(core, message);
    size_t rows_end = message->count;
    PyObject *list = PyList_New(0);
    for (u32 rank = 0; list && rank < core->rank_count; rank++) {
        if (rank == core->rank) continue;
        message->count = rows_end;
        pack_outboxes(core, rank, message);
        list_append_steal(&list, Py_BuildValue("Iy#", rank, message->items, (Py_ssize_t)message->count));
    }
    return list;
}

/* Inserts the states of a message. Returns STOP_MEMORY, STOP_MISSES if there are misses to resolve, or STOP_NONE. */
PyObject *Core_receive_message(CoreObject *self, PyObject *args) {
    Core *core = &self->core;
    unsigned sender;
    Py_buffer message;
    if (!check_searching(core) || !PyArg_ParseTuple(args, "Iy*", &sender, &message)) return NULL;
    bool valid = sender < core->rank_count && sender != core->rank &&
                 receive_message(core, sender, message.buf, (size_t)message.len);
    PyBuffer_Release(&message);
    if (!valid) return PyErr_Format(PyExc_ValueError, "invalid message from rank %u", sender);
    return PyLong_FromLong(core->out_of_memory ? STOP_MEMORY : core->workers[0].misses.count ? STOP_MISSES : STOP_NONE);
}

/* Appends to `ends` the row ids of both ends of each known step that a transition has in the current state. */
static void record_steps(Worker *worker, u32 instance, Buffer *ends) {
    size_t size = worker->core->block_count * sizeof(u32);
    Branches branches = find_branches(worker, instance);
    for (u32 i = 0; i < branches.count; i++) {
        if (!build_successor(worker, branch_leaf(worker, branches, i))) continue;
        memcpy(buffer_push(worker->core, ends, size), worker->current, size);
        memcpy(buffer_push(worker->core, ends, size), successor_rows(worker), size);
    }
}

/* Returns the row ids of both ends of the known steps from about `limit` evenly spaced states of the current level. */
PyObject *Core_sample_steps(CoreObject *self, PyObject *args) {
    Core *core = &self->core;
    unsigned limit;
    if (!PyArg_ParseTuple(args, "I", &limit) || !check_searching(core)) return NULL;
    Worker *worker = &core->workers[0];
    Buffer ends = {0};
    worker->exclusive = true, worker->current = worker->expanding->rows[0];
    u64 interval = core->current_level_size / (limit + (u64)1) + 1;
    for (const FrontierChunk *chunk = core->current_chunks; chunk; chunk = chunk->next)
        for (u64 i = 0; i < chunk->count && ends.count < (u64)2 * MAX_STEPS_PER_STATE * limit; i += interval) {
            chunk_read_state(core, chunk, (u32)i, worker->current);
            for (u32 t = 0; t < core->transition_count; t++) record_steps(worker, t, &ends);
        }
    PyObject *bytes =
        PyBytes_FromStringAndSize((char *)ends.items, (Py_ssize_t)(ends.count * core->block_count * sizeof(u32)));
    core_free(core, ends.items, ends.capacity);
    return bytes;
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
