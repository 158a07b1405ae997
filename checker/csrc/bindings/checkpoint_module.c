/* The methods of `Core` that save and restore a search between phases.
 *
 * A checkpoint has three parts: the tuple from dump, the frontier from write_frontier and the raw visited set from
 * visited_memory. Their layout is a file format (native_engine/persistence/checkpoint.py), so `load` trusts none of
 * them.
 */
#include "bindings/module.h"

#include <stdlib.h>

#define READ_BATCH_STATES 4096 /* frontier states per call of read() */
#define MAX_CAPACITY ((u64)1 << 44) /* in buckets; the size of a visited set in bytes cannot overflow */

/* Returns the value ids of a block's rows, as bytes. */
static PyObject *rows_to_bytes(const Block *block) {
    size_t row_bytes = block->field_count * sizeof(u32);
    return PyBytes_FromStringAndSize((const char *)block->ids, (Py_ssize_t)(block->row_count * row_bytes));
}

/* Returns the tuple that `load` takes: the rows of each block; the number of unexpanded states in the current level
 * and of states in the next; the unresolved misses; the layout and word count of the keys; the count and capacity of
 * the visited set; the fire counts; and the other counters. */
PyObject *Core_dump(CoreObject *self, PyObject *Py_UNUSED(unused)) {
    Core *core = &self->core;
    if (core->out_of_memory) return PyErr_NoMemory(); /* states were dropped, so a checkpoint would be unsound */
    PyObject *blocks = PyList_New(core->block_count);
    for (u32 b = 0; blocks && b < core->block_count; b++) PyList_SetItem(blocks, b, rows_to_bytes(&core->blocks[b]));
    if (!blocks) return NULL;
    u64 counts[2] = {0, 0};
    for (u32 i = 0; i < core->unit_count; i++) counts[0] += core->units[i].end - core->units[i].begin;
    for (FrontierChunk *chunk = core->next_chunks; chunk; chunk = chunk->next) counts[1] += chunk->count;
    const Buffer *unqueued = &core->workers[0].misses;
    size_t item_bytes = miss_size(core),
           pending_bytes = (core->pending_misses.count - core->pending_index) * item_bytes,
           unqueued_bytes = unqueued->count * item_bytes;
    PyObject *misses = PyBytes_FromStringAndSize(NULL, (Py_ssize_t)(pending_bytes + unqueued_bytes));
    if (!misses) return NULL;
    if (pending_bytes)
        memcpy(PyBytes_AsString(misses), core->pending_misses.items + core->pending_index * item_bytes, pending_bytes);
    if (unqueued_bytes) memcpy(PyBytes_AsString(misses) + pending_bytes, unqueued->items, unqueued_bytes);
    PyObject *layout = PyList_New(0);
    for (u32 b = 0; layout && b < core->block_count; b++)
        list_append_steal(&layout, Py_BuildValue("III", core->key_width[b], core->key_word[b], core->key_shift[b]));
    Counters sum = sum_counters(core);
    return Py_BuildValue("NKKNNIKKN(KKKKK)", blocks, counts[0], counts[1], misses, layout, core->key_words,
                         (u64)core->visited.count, (u64)core->visited.capacity, Core_fire_counts(self, NULL),
                         sum.generated, sum.terminal, sum.deadlocks, sum.orbit_states, core->current_level_size);
}

static bool write_states(const Core *core, WorkUnit unit, PyObject *write) {
    size_t count = unit.end - unit.begin;
    PyObject *bytes = PyBytes_FromStringAndSize(NULL, (Py_ssize_t)(count * core->block_count * sizeof(u32)));
    for (size_t i = 0; bytes && i < count; i++)
        chunk_read_state(core, unit.chunk, unit.begin + (u32)i,
                         (u32 *)(void *)PyBytes_AsString(bytes) + i * core->block_count);
    PyObject *written = PyObject_CallFunction(write, "N", bytes);
    Py_XDECREF(written);
    return written;
}

/* Passes the row ids of the states that `dump` counts to `write`. It does so piecewise, because there may be no
 * memory for a copy of the frontier. */
PyObject *Core_write_frontier(CoreObject *self, PyObject *write) {
    const Core *core = &self->core;
    for (u32 i = 0; i < core->unit_count; i++)
        if (!write_states(core, core->units[i], write)) return NULL;
    for (FrontierChunk *chunk = core->next_chunks; chunk; chunk = chunk->next)
        if (!write_states(core, (WorkUnit){chunk, 0, chunk->count}, write)) return NULL;
    Py_RETURN_NONE;
}

/* Reads `count` states into the next level, each with all transitions in its mask. Returns false if the data is
 * invalid. */
static bool read_states(Core *core, u64 count, PyObject *file) {
    Worker *worker = &core->workers[0];
    bool valid = true;
    worker->new_states = count;
    for (u64 batch; valid && (batch = count < READ_BATCH_STATES ? count : READ_BATCH_STATES); count -= batch) {
        Py_ssize_t size = (Py_ssize_t)(batch * core->block_count * sizeof(u32));
        PyObject *bytes = PyObject_CallMethod(file, "read", "n", size);
        valid = bytes && PyBytes_Size(bytes) == size;
        for (u64 i = 0; valid && i < batch; i++) {
            worker_load(worker, (const u32 *)(void *)PyBytes_AsString(bytes) + i * core->block_count);
            for (u32 b = 0; b < core->block_count; b++) valid &= worker->current[b] < core->blocks[b].row_count;
            frontier_append(worker, &worker->current, 1);
        }
        Py_XDECREF(bytes);
    }
    return valid;
}

static PyObject *view_buckets(const VisitedSet *set, int access) {
    return PyMemoryView_FromMemory((char *)set->buckets, (Py_ssize_t)visited_bytes(set), access);
}

/* Returns a view of the visited set's buckets, valid until the search continues. */
PyObject *Core_visited_memory(CoreObject *self, PyObject *Py_UNUSED(unused)) {
    return check_searching(&self->core) ? view_buckets(&self->core.visited, PyBUF_READ) : NULL;
}

/* Reads the buckets of the visited set. Returns false if they are incomplete or invalid. */
static bool read_buckets(const Core *core, PyObject *file) {
    PyObject *size = PyObject_CallMethod(file, "readinto", "N", view_buckets(&core->visited, PyBUF_WRITE));
    bool is_complete = size && PyLong_AsSize_t(size) == visited_bytes(&core->visited);
    Py_XDECREF(size);
    return is_complete && visited_is_valid(&core->visited) && keys_are_valid(core);
}

/* Queues the misses of a checkpoint. Returns false if they are invalid. */
static bool restore_misses(Core *core, const Py_buffer *misses) {
    size_t item_bytes = miss_size(core);
    for (size_t offset = 0; offset + item_bytes <= (size_t)misses->len; offset += item_bytes) {
        Miss *miss = buffer_push(core, &core->pending_misses, item_bytes);
        memcpy(miss, (const u8 *)misses->buf + offset, item_bytes);
        u32 instances = miss->kind == MISS_TRANSITION  ? core->transition_count
                        : miss->kind == MISS_PREDICATE ? core->predicate_count
                                                       : 2;
        if (miss->kind > MISS_TERMINAL || miss->instance >= instances) return false;
        for (u32 b = 0; b < core->block_count; b++)
            if (miss->rows[b] >= core->blocks[b].row_count) return false;
    }
    return (size_t)misses->len % item_bytes == 0;
}

/* Restores a dumped search into a core that already has the tables. Rows are interned in their original order, so
 * they keep their ids. After an error the core has no search. */
PyObject *Core_load(CoreObject *self, PyObject *args) {
    PyObject *blocks, *layout, *fired, *file;
    Py_buffer misses;
    unsigned long long current_count, next_count, memory_limit, states, capacity, generated, terminal, deadlocks,
        orbit_states, level_size;
    unsigned key_words;
    if (!PyArg_ParseTuple(args, "(OKKy*OIKKO(KKKKK))OK", &blocks, &current_count, &next_count, &misses, &layout,
                          &key_words, &states, &capacity, &fired, &generated, &terminal, &deadlocks, &orbit_states,
                          &level_size, &file, &memory_limit))
        return NULL;
    Core *core = &self->core;
    bool valid = self->initial_count && !core->visited.buckets && states <= capacity && capacity < MAX_CAPACITY &&
                 current_count <= level_size && level_size <= states && next_count <= states - level_size;
    if (!valid) {
        PyBuffer_Release(&misses);
        return PyErr_Format(PyExc_ValueError, "inconsistent checkpoint");
    }
    core->memory_limit = memory_limit;
    if (!core->roots_assigned) assign_tree_roots(core);
    for (u32 b = 0; b < core->block_count && valid; b++) {
        Block *block = &core->blocks[b];
        PyObject *bytes = PySequence_GetItem(blocks, b);
        char *data;
        Py_ssize_t size;
        valid = bytes && !PyBytes_AsStringAndSize(bytes, &data, &size) &&
                size % (Py_ssize_t)(block->field_count * sizeof(u32)) == 0;
        u32 count = valid ? (u32)((size_t)size / (block->field_count * sizeof(u32))) : 0;
        for (u32 row = 0; row < count && valid; row++) {
            const u32 *ids = (const u32 *)(void *)(data + (size_t)row * block->field_count * sizeof(u32));
            for (u32 i = 0; i < block->field_count; i++) valid &= ids[i] < core->fields[block->fields[i]].value_count;
            valid = valid && row_intern(core, b, ids, true) == row;
        }
        Py_XDECREF(bytes);
    }
    if (!valid && !PyErr_Occurred()) PyErr_SetString(PyExc_LookupError, "the rows belong to other tables");
    core->key_words = key_words;
    u64 bit = 0; /* the blocks have consecutive ranges of bits, 63 to a word */
    for (u32 b = 0; b < core->block_count && valid; b++) {
        PyObject *entry = PySequence_GetItem(layout, b);
        valid = entry && PyTuple_Check(entry) &&
                PyArg_ParseTuple(entry, "III", &core->key_width[b], &core->key_word[b], &core->key_shift[b]) &&
                core->key_width[b] < 32 && core->key_word[b] == bit / 63 && core->key_shift[b] == bit % 63 &&
                core->key_word[b] + (core->key_shift[b] + core->key_width[b] > 63) < key_words;
        bit += core->key_width[b];
        Py_XDECREF(entry);
    }
    valid = valid && key_words >= 2 && key_words <= (core->store == STORE_EXACT ? max_key_words(core) : 2);
    if (valid) reset_workers(core);
    Py_ssize_t transitions = 0;
    int64_t *counts = valid ? parse_int64_array(fired, &transitions) : NULL;
    valid = counts && transitions == (Py_ssize_t)core->transition_count && restore_misses(core, &misses);
    if (valid && !(valid = visited_open(core, capacity))) PyErr_NoMemory();
    if (valid) {
        core->visited.count = states;
        Worker *worker = &core->workers[0];
        for (u32 t = 0; t < core->transition_count; t++) worker->fired[t] = (u64)counts[t];
        worker->generated = generated;
        worker->terminal = terminal;
        worker->deadlocks = deadlocks;
        worker->orbit_states = orbit_states;
        valid = read_states(core, current_count, file);
        advance_level(core);
        valid = valid && read_states(core, next_count, file) && read_buckets(core, file);
        core->current_level_size = level_size;
        refresh_derived_tables(core);
    }
    free(counts);
    PyBuffer_Release(&misses);
    if (!valid) {
        frontier_clear(core);
        visited_close(core, &core->visited);
        core->pending_misses.count = 0;
        if (!PyErr_Occurred()) PyErr_SetString(PyExc_ValueError, "inconsistent checkpoint");
        return NULL;
    }
    Py_RETURN_NONE;
}
