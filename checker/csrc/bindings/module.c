/* The extension module and its type `Core`. _core.pyi documents the methods.
 *
 * Only run() releases the GIL; it touches no Python object until it has reacquired it.
 */
#include "bindings/module.h"

#include "liveness/graph.h"

#include <stdlib.h>

/* The codes in the `kinds` argument. A step property is passed as an invariant. */
enum { PREDICATE_INVARIANT, PREDICATE_GOAL, PREDICATE_FINAL, PREDICATE_LIVENESS };

/* ---- Argument conversion ---- */

int64_t *parse_int64_array(PyObject *sequence, Py_ssize_t *count) {
    PyObject *items = PySequence_Tuple(sequence);
    if (!items) return NULL;
    *count = PyTuple_Size(items);
    int64_t *result = malloc((size_t)(*count + 1) * sizeof *result);
    for (Py_ssize_t i = 0; result && i < *count; i++) {
        result[i] = PyLong_AsLongLong(PyTuple_GetItem(items, i));
        if (result[i] == -1 && PyErr_Occurred()) {
            free(result);
            result = NULL;
        }
    }
    Py_DECREF(items);
    return result;
}

u32 *parse_u32_array(PyObject *sequence, Py_ssize_t *count) {
    int64_t *wide = parse_int64_array(sequence, count);
    u32 *result = wide ? malloc((size_t)(*count + 1) * sizeof *result) : NULL;
    for (Py_ssize_t i = 0; result && i < *count; i++) {
        result[i] = (u32)wide[i];
        if (result[i] == wide[i]) continue;
        PyErr_Format(PyExc_OverflowError, "%lld does not fit into 32 bits", (long long)wide[i]);
        free(result);
        result = NULL;
    }
    free(wide);
    return result;
}

bool check_index(Py_ssize_t value, size_t end, const char *description) {
    if (value >= 0 && (size_t)value < end) return true;
    PyErr_Format(PyExc_ValueError, "no such %s: %zd", description, value);
    return false;
}

u32 *parse_indexes(PyObject *sequence, Py_ssize_t *count, size_t end, const char *description) {
    u32 *indexes = parse_u32_array(sequence, count);
    for (Py_ssize_t i = 0; indexes && i < *count; i++)
        if (!check_index(indexes[i], end, description)) free(indexes), indexes = NULL;
    return indexes;
}

u32 *parse_value_ids(const Core *core, PyObject *sequence) {
    Py_ssize_t count;
    u32 *ids = parse_u32_array(sequence, &count);
    bool valid = ids && check_index((Py_ssize_t)core->field_count - 1, (size_t)count, "field");
    for (u32 f = 0; valid && f < core->field_count; f++)
        valid = check_index(ids[f], core->fields[f].value_count, "value");
    if (valid) return ids;
    free(ids);
    return NULL;
}

bool check_searching(const Core *core) {
    if (!core->visited.buckets) PyErr_SetString(PyExc_ValueError, "start or load a search first");
    return core->visited.buckets;
}

void list_append_steal(PyObject **list, PyObject *item) {
    if (!item || PyList_Append(*list, item)) Py_CLEAR(*list);
    Py_XDECREF(item);
}

void free_object(PyObject *self) {
    PyTypeObject *type = Py_TYPE(self);
    ((freefunc)PyType_GetSlot(type, Py_tp_free))(self);
    Py_DECREF(type);
}

/* Returns false with an OverflowError set if `count` exceeds a limit of the engine. */
static bool check_capacity(size_t count, size_t limit, const char *description) {
    if (count <= limit) return true;
    PyErr_Format(PyExc_OverflowError, "the native engine supports at most %zu %s, not %zu", limit, description, count);
    return false;
}

/* ---- Construction and destruction ---- */

static void core_destroy(Core *core) {
    frontier_clear(core);
    visited_close(core, &core->visited);
    if (core->workers)
        for (u32 w = 0; w < core->worker_count; w++) worker_close(core, &core->workers[w]);
    for (u32 f = 0; core->fields && f < core->field_count; f++) {
        free(core->fields[f].hashes), free(core->fields[f].watched_slots), free(core->fields[f].watcher_masks);
    }
    for (u32 t = 0; core->trees && t < core->transition_count + core->predicate_count; t++) {
        for (u32 k = 0; k < MAX_CLASSIFIERS; k++) classifier_release(core, core->trees[t].classifiers[k]);
        free(core->trees[t].slots);
    }
    for (u32 b = 0; core->blocks && b < core->block_count; b++) {
        Block *block = &core->blocks[b];
        free(block->fields), free(block->hashes), free(block->candidates), free(block->ids);
        free(block->hash_prefixes), free(block->index), free(block->rooted_trees);
        for (u32 r = 0; block->remote_rows && r < core->rank_count; r++) free(block->remote_rows[r].items);
        free(block->remote_rows);
    }
    arena_free_all(core);
    for (u32 o = 0; o < core->op_count; o++) free(core->ops[o].writes);
    if (core->parent_log) fclose(core->parent_log);
    if (core->edge_log) fclose(core->edge_log);
    free(core->fields), free(core->blocks), free(core->slots), free(core->maps), free(core->nodes), free(core->ops);
    free(core->leaves), free(core->trees), free(core->write_cache), free(core->masks);
    free(core->mask_index), free(core->all_instances), free(core->final_predicates), free(core->active_predicates),
        free(core->key_width);
    free(core->key_word), free(core->key_shift), free(core->units), free(core->workers),
        free(core->pending_misses.items), free(core->bound_reads.items);
    free(core->owner_blocks), free(core->scratch.items);
    memset(core, 0, sizeof *core);
}

static void Core_dealloc(CoreObject *self) {
    core_destroy(&self->core);
    free(self->initial_rows);
    free_object((PyObject *)self);
}

/* Creates the tables and workers for one query; _core.pyi describes the arguments. */
static int Core_init(CoreObject *self, PyObject *args, PyObject *kwargs) {
    static char *keywords[] = {"block_of",  "transitions", "kinds", "permutations", "workers", "exact",
                               "symmetric", "failed",      "rank",  "ranks",        NULL};
    PyObject *block_of, *kinds;
    unsigned transitions, permutations, workers, failed, rank = 0, ranks = 1;
    int exact, symmetric;
    if (!PyArg_ParseTupleAndKeywords(args, kwargs, "OIOIIppI|II", keywords, &block_of, &transitions, &kinds,
                                     &permutations, &workers, &exact, &symmetric, &failed, &rank, &ranks))
        return -1;
    Core *core = &self->core;
    core_destroy(core);
    Py_ssize_t field_count, predicates;
    u32 *blocks = parse_indexes(block_of, &field_count, NO_ID, "block");
    u32 *kind = blocks ? parse_u32_array(kinds, &predicates) : NULL;
    if (!kind || !check_index(failed, (size_t)field_count, "field") ||
        !check_capacity((size_t)predicates + transitions, MAX_INSTANCES, "instances of transitions and properties")) {
        free(blocks), free(kind);
        return -1;
    }
    core->field_count = (u32)field_count;
    core->transition_count = transitions;
    core->predicate_count = (u32)predicates;
    core->permutation_count = permutations;
    core->worker_count = workers < 1 ? 1 : workers > MAX_WORKERS ? MAX_WORKERS : workers;
    core->transition_words =
        transitions ? (transitions + 127) / 128 * 2 : 2; /* masks are processed in whole 128-bit vectors */
    core->predicate_words = predicates ? (core->predicate_count + 127) / 128 * 2 : 2;
    core->mask_words = core->transition_words + core->predicate_words;
    core->store = exact ? STORE_EXACT : STORE_FINGERPRINT;
    core->symmetric = symmetric;
    core->rank = rank, core->rank_count = ranks;
    core->memory_limit = UINT64_MAX;
    for (u32 f = 0; f < core->field_count; f++)
        if (blocks[f] >= core->block_count) core->block_count = blocks[f] + 1;
    if (!check_capacity(core->block_count, MAX_FIELDS, "records and dict entries")) {
        core->block_count = core->field_count = core->predicate_count = core->worker_count = 0;
        free(blocks), free(kind);
        return -1;
    }
    core->state_vectors = core->mask_words / 2 + (core->block_count + 3) / 4;
    write_cache_grow(core);
    core->fields = core_realloc_zeroed(core, NULL, 0, core->field_count * sizeof(Field));
    core->blocks = core_realloc_zeroed(core, NULL, 0, core->block_count * sizeof(Block));
    for (u32 f = 0; f < core->field_count; f++) {
        Block *block = &core->blocks[blocks[f]];
        block->fields = core_realloc_zeroed(core, block->fields, block->field_count * sizeof(u32),
                                            (block->field_count + 1) * sizeof(u32));
        block->fields[block->field_count] = f;
        core->fields[f] = (Field){.block = blocks[f], .offset = block->field_count++};
    }
    for (u32 f = 0; f < core->field_count; f++) core_add_slot(core, f, false);
    bool fits = true;
    for (u32 b = 0; b < core->block_count; b++) {
        core->blocks[b].remote_rows = core_realloc_zeroed(core, NULL, 0, ranks * sizeof(Buffer));
        fits = fits && check_capacity(core->blocks[b].field_count, MAX_FIELDS, "fields in one record") &&
               check_index(b, core->blocks[b].field_count ? core->block_count : 0, "block");
    }
    core->failed_block = blocks[failed];
    core->trees = core_realloc_zeroed(core, NULL, 0, (transitions + core->predicate_count) * sizeof(Tree));
    core->final_predicates = core_realloc_zeroed(core, NULL, 0, core->predicate_words * sizeof(u64));
    core->active_predicates = core_realloc_zeroed(core, NULL, 0, core->predicate_words * sizeof(u64));
    for (u32 p = 0; p < core->predicate_count; p++) {
        if (kind[p] == PREDICATE_FINAL) core->final_predicates[p / 64] |= (u64)1 << p % 64;
        if (kind[p] <= PREDICATE_GOAL) core->active_predicates[p / 64] |= (u64)1 << p % 64;
    }
    core->all_instances = core_realloc_zeroed(core, NULL, 0, core->mask_words * sizeof(u64));
    for (u32 t = 0; t < transitions + core->predicate_count; t++) {
        bool predicate = t >= transitions;
        core->trees[t].bit = predicate ? core->transition_words * 64 + t - transitions : t;
        core->trees[t].idle_outcome = !predicate || kind[t - transitions] == PREDICATE_GOAL ? REF_FALSE : REF_TRUE;
        core->all_instances[core->trees[t].bit / 64] |= (u64)1 << core->trees[t].bit % 64;
    }
    core->key_width = core_realloc_zeroed(core, NULL, 0, core->block_count * sizeof(u32));
    core->key_word = core_realloc_zeroed(core, NULL, 0, core->block_count * sizeof(u32));
    core->key_shift = core_realloc_zeroed(core, NULL, 0, core->block_count * sizeof(u32));
    core->workers = alloc_isolated(core->worker_count, sizeof(Worker));
    free(blocks), free(kind);
    return fits ? 0 : -1;
}

/* ---- Breadth-first search ---- */

/* Converts a sequence of value ids, one per field, to a malloc'ed array of row ids. Returns NULL on a Python error. */
static u32 *intern_value_ids(Core *core, PyObject *sequence) {
    u32 *ids = parse_value_ids(core, sequence);
    if (!ids) return NULL;
    u32 *rows = calloc(core->block_count, sizeof(u32)), *block_ids = calloc(core->field_count, sizeof(u32));
    for (u32 b = 0; b < core->block_count; b++) {
        for (u32 i = 0; i < core->blocks[b].field_count; i++) block_ids[i] = ids[core->blocks[b].fields[i]];
        rows[b] = row_intern(core, b, block_ids, true);
    }
    free(ids), free(block_ids);
    return rows;
}

/* Registers an initial state, given as value ids. */
static PyObject *Core_add_initial(CoreObject *self, PyObject *ids) {
    Core *core = &self->core;
    u32 *rows = intern_value_ids(core, ids);
    if (!rows) return NULL;
    size_t state_bytes = core->block_count * sizeof(u32), used_bytes = self->initial_count * state_bytes;
    self->initial_rows = realloc(self->initial_rows, used_bytes + state_bytes);
    memcpy((u8 *)self->initial_rows + used_bytes, rows, state_bytes);
    self->initial_count++;
    free(rows);
    Py_RETURN_NONE;
}

void reset_workers(Core *core) {
    for (u32 w = 0; w < core->worker_count; w++) {
        worker_close(core, &core->workers[w]);
        worker_open(core, &core->workers[w]);
    }
}

enum { LOG_NONE, LOG_PARENTS, LOG_EDGES };

/* Starts a search: empties the visited set, sizes it for `expected` states and makes the initial states the next
 * level. The search writes the given log to a temporary file. */
static PyObject *Core_start(CoreObject *self, PyObject *args) {
    unsigned long long expected, memory_limit;
    int log;
    if (!PyArg_ParseTuple(args, "KKi", &expected, &memory_limit, &log)) return NULL;
    Core *core = &self->core;
    frontier_clear(core);
    visited_close(core, &core->visited);
    core->out_of_memory = core->log_write_failed = false;
    core->memory_limit = memory_limit;
    if (core->parent_log) fclose(core->parent_log);
    if (core->edge_log) fclose(core->edge_log);
    core->parent_log = log == LOG_PARENTS ? tmpfile() : NULL;
    core->edge_log = log == LOG_EDGES ? tmpfile() : NULL;
    if (log != LOG_NONE && !core->parent_log && !core->edge_log) return PyErr_SetFromErrno(PyExc_OSError);
    if (!core->roots_assigned) assign_tree_roots(core);
    keys_choose_layout(core);
    reset_workers(core);
    if (!visited_open_for_states(core, expected)) return PyErr_NoMemory();
    refresh_derived_tables(core);
    Worker *worker = &core->workers[0];
    worker->exclusive = true;
    for (u32 i = 0; i < self->initial_count; i++)
        add_initial_state(worker, self->initial_rows + (size_t)i * core->block_count, i);
    worker_flush(worker);
    core->pending_misses.count = core->pending_index = 0;
    if (worker->misses.count) return PyErr_Format(PyExc_ValueError, "evaluate the initial states first");
    Py_RETURN_NONE;
}

/* Tests a loaded search by inserting the initial states. After a false result the core must be discarded. */
static PyObject *Core_has_initial_states(CoreObject *self, PyObject *Py_UNUSED(unused)) {
    Core *core = &self->core;
    if (!check_searching(core)) return NULL;
    Worker *worker = &core->workers[0];
    u64 states = core->visited.count, generated = worker->generated;
    worker->exclusive = true;
    for (u32 i = 0; i < self->initial_count; i++)
        add_initial_state(worker, self->initial_rows + (size_t)i * core->block_count, i);
    worker_flush(worker);
    worker->generated = generated;
    return PyBool_FromLong(core->visited.count == states);
}

/* Makes the queued states the current level and returns their number. */
static PyObject *Core_next_level(CoreObject *self, PyObject *Py_UNUSED(unused)) {
    advance_level(&self->core);
    return PyLong_FromUnsignedLongLong(self->core.current_level_size);
}

/* Continues expanding the current level for one time slice; returns a STOP_* code. */
static PyObject *Core_run(CoreObject *self, PyObject *args) {
    double seconds;
    unsigned long long states, memory;
    if (!PyArg_ParseTuple(args, "dKK", &seconds, &states, &memory) || !check_searching(&self->core)) return NULL;
    self->core.fill_limit = states;
    self->core.memory_limit = memory;
    int outcome;
    Py_BEGIN_ALLOW_THREADS
    outcome = expand_level(&self->core, seconds);
    Py_END_ALLOW_THREADS
    if (self->core.log_write_failed) return PyErr_Format(PyExc_OSError, "cannot write to the temporary directory");
    return PyLong_FromLong(outcome);
}

PyObject *rows_to_value_ids(const Core *core, const u32 *rows) {
    PyObject *ids = PyTuple_New(core->field_count);
    for (u32 f = 0; ids && f < core->field_count; f++) {
        const Field *field = &core->fields[f];
        u32 id = row_ids(&core->blocks[field->block], rows[field->block])[field->offset];
        PyTuple_SetItem(ids, f, PyLong_FromUnsignedLong(id));
    }
    return ids;
}

PyObject *build_miss_tuple(const Core *core, u32 tree, const u32 *rows) {
    PyObject *ids = rows_to_value_ids(core, rows);
    return ids ? Py_BuildValue("IN", tree, ids) : NULL;
}

static u32 tree_of(Core *core, const Miss *miss) {
    if (miss->kind == MISS_TERMINAL) return find_unknown_transition(core, miss->rows);
    return miss->kind == MISS_TRANSITION ? miss->instance : core->transition_count + miss->instance;
}

/* Returns the tree and the state of the first miss that Python must still evaluate. */
static PyObject *Core_next_miss(CoreObject *self, PyObject *Py_UNUSED(unused)) {
    if (!check_searching(&self->core)) return NULL;
    const Miss *miss = next_miss(&self->core);
    if (!miss) Py_RETURN_NONE;
    return build_miss_tuple(&self->core, tree_of(&self->core, miss), miss->rows);
}

/* Enables or disables the evaluation of a predicate. */
static PyObject *Core_set_active(CoreObject *self, PyObject *args) {
    unsigned predicate;
    int active;
    if (!PyArg_ParseTuple(args, "Ip", &predicate, &active) ||
        !check_index(predicate, self->core.predicate_count, "predicate"))
        return NULL;
    u64 bit = (u64)1 << predicate % 64, *word = &self->core.active_predicates[predicate / 64];
    *word = active ? *word | bit : *word & ~bit;
    Py_RETURN_NONE;
}

/* ---- Results ---- */

/* Returns and clears the hits, as [(predicate, value ids)]. Of all workers' hits for a predicate, the one with the
 * least fingerprint is returned. The predicate is None for a state with failed assertions, which the state itself
 * names. */
static PyObject *Core_take_hits(CoreObject *self, PyObject *Py_UNUSED(unused)) {
    Core *core = &self->core;
    PyObject *list = PyList_New(0);
    u32 capacity = 0;
    for (u32 w = 0; w < core->worker_count; w++)
        capacity = core->workers[w].hit_capacity > capacity ? core->workers[w].hit_capacity : capacity;
    for (u32 i = 0; list && i < capacity; i++) {
        u32 best = NO_ID;
        for (u32 w = 0; w < core->worker_count; w++) {
            const PropertyHit *hit = &core->workers[w].hits[i];
            if (i < core->workers[w].hit_capacity && hit->valid &&
                (best == NO_ID || hash_less(hit->fingerprint, core->workers[best].hits[i].fingerprint)))
                best = w;
        }
        if (best == NO_ID) continue;
        PyObject *ids = rows_to_value_ids(core, core->workers[best].hit_rows + (size_t)i * core->block_count);
        list_append_steal(&list,
                          i < core->predicate_count ? Py_BuildValue("IN", i, ids) : Py_BuildValue("ON", Py_None, ids));
        for (u32 w = 0; w < core->worker_count; w++)
            if (i < core->workers[w].hit_capacity) core->workers[w].hits[i].valid = false;
    }
    return list;
}

/* Returns the number of steps taken by each transition instance. */
PyObject *Core_fire_counts(CoreObject *self, PyObject *Py_UNUSED(unused)) {
    Core *core = &self->core;
    PyObject *list = PyList_New(core->transition_count);
    for (u32 t = 0; list && t < core->transition_count; t++) {
        u64 total = 0;
        for (u32 w = 0; w < core->worker_count && core->workers[w].fired; w++) total += core->workers[w].fired[t];
        PyList_SetItem(list, t, PyLong_FromUnsignedLongLong(total));
    }
    return list;
}

Counters sum_counters(const Core *core) {
    Counters sum = {0};
    for (u32 w = 0; core->workers && w < core->worker_count; w++) {
        const Worker *worker = &core->workers[w];
        sum.generated += worker->generated;
        sum.terminal += worker->terminal;
        sum.deadlocks += worker->deadlocks;
        sum.orbit_states += worker->orbit_states;
        sum.new_states += worker->new_states;
    }
    return sum;
}

static PyObject *Core_statistics(CoreObject *self, PyObject *Py_UNUSED(unused)) {
    const Core *core = &self->core;
    Counters sum = sum_counters(core);
    u64 rows = 0;
    for (u32 b = 0; b < core->block_count; b++) rows += core->blocks[b].row_count;
    return Py_BuildValue("{s:K,s:K,s:K,s:K,s:K,s:K,s:I,s:K,s:K}", "states", (u64)core->visited.count, "generated",
                         sum.generated, "terminal", sum.terminal, "deadlocks", sum.deadlocks, "orbit_states",
                         sum.orbit_states, "next_level_states", sum.new_states, "key_bits",
                         64 * core->visited.bucket_words + core->visited.quotient_bits, "allocated", core->allocated,
                         "rows", rows);
}

/* Follows the parent log back from the state at `position` of the last level. `starts` holds the log position of
 * each level's first state. Returns (index of the initial state, [(instance, branch)]). */
static PyObject *Core_read_path(CoreObject *self, PyObject *args) {
    PyObject *sequence;
    unsigned long long position;
    Py_ssize_t count;
    if (!PyArg_ParseTuple(args, "OK", &sequence, &position)) return NULL;
    int64_t *starts = parse_int64_array(sequence, &count);
    if (!starts) return NULL;
    PyObject *steps = PyList_New(0);
    ParentLink link = {0};
    fflush(self->core.parent_log);
    for (Py_ssize_t level = count - 1; steps && level >= 0; level--) {
        if (fseeko(self->core.parent_log, (off_t)(((u64)starts[level] + position) * sizeof link), SEEK_SET) ||
            fread(&link, sizeof link, 1, self->core.parent_log) != 1) {
            Py_CLEAR(steps);
            PyErr_SetFromErrno(PyExc_OSError);
        } else if (level) {
            list_append_steal(&steps, Py_BuildValue("II", link.instance, link.branch));
            position = link.parent;
        }
    }
    free(starts);
    if (!steps) return NULL;
    PyList_Reverse(steps);
    return Py_BuildValue("KN", link.parent, steps);
}

/* Returns the position in the current level of the state with these value ids, or -1. With symmetry, any state of
 * the same orbit matches. */
static PyObject *Core_find_state(CoreObject *self, PyObject *ids) {
    Core *core = &self->core;
    u32 *rows = intern_value_ids(core, ids);
    if (!rows) return NULL;
    Hash wanted = fingerprint_of(core, rows, NULL);
    long long position = 0, found = -1;
    for (FrontierChunk *chunk = core->current_chunks; chunk && found < 0; chunk = chunk->next)
        for (u32 i = 0; i < chunk->count; i++, position++) {
            chunk_read_state(core, chunk, i, rows);
            if (hash_equal(fingerprint_of(core, rows, NULL), wanted)) {
                found = position;
                break;
            }
        }
    free(rows);
    return PyLong_FromLongLong(found);
}

/* Returns the row ids of at most `limit` evenly spaced states of the current level, as bytes. */
static PyObject *Core_sample_rows(CoreObject *self, PyObject *args) {
    unsigned limit;
    if (!PyArg_ParseTuple(args, "I", &limit)) return NULL;
    const Core *core = &self->core;
    u64 interval = core->current_level_size / (limit + (u64)1) + 1, position = 0;
    PyObject *bytes = PyBytes_FromStringAndSize(
        NULL, (Py_ssize_t)(core->current_level_size / interval * core->block_count * sizeof(u32)));
    for (const FrontierChunk *chunk = core->current_chunks; bytes && chunk; chunk = chunk->next)
        for (u32 i = 0; i < chunk->count; i++)
            if (++position % interval == 0)
                chunk_read_state(
                    core, chunk, i,
                    (u32 *)(void *)PyBytes_AsString(bytes) + (position / interval - 1) * core->block_count);
    return bytes;
}

static PyMethodDef methods[] = {
    {"add_value", (PyCFunction)Core_add_value, METH_VARARGS, "add_value(field, hashes) -> id"},
    {"add_projection", (PyCFunction)Core_add_projection, METH_VARARGS, "add_projection(field) -> (slot, map)"},
    {"add_effect", (PyCFunction)Core_add_effect, METH_VARARGS, "add_effect(field) -> map"},
    {"set_map", (PyCFunction)Core_set_map, METH_VARARGS, "set_map(map, from_id, to_id)"},
    {"add_op", (PyCFunction)Core_add_op, METH_VARARGS, "add_op(block, [field, kind, argument, ...]) -> op"},
    {"add_leaf", (PyCFunction)Core_add_leaf, METH_VARARGS, "add_leaf(ops) -> leaf"},
    {"add_path", (PyCFunction)Core_add_path, METH_VARARGS,
     "add_path(tree, [slot, id, ...], outcome) -> whether consistent"},
    {"find_next_read", (PyCFunction)Core_find_next_read, METH_VARARGS, "find_next_read(tree, path) -> slot or code"},
    {"watch_fields", (PyCFunction)Core_watch_fields, METH_VARARGS, "watch_fields(tree, fields)"},
    {"find_miss", (PyCFunction)Core_find_miss, METH_VARARGS, "find_miss(tree, ids) -> options or None"},
    {"list_missing_entries", (PyCFunction)Core_list_missing_entries, METH_VARARGS,
     "list_missing_entries(tree, ids) -> entries or None"},
    {"add_bound", (PyCFunction)Core_add_bound, METH_O, "add_bound(path)"},
    {"has_paths", (PyCFunction)Core_has_paths, METH_VARARGS, "has_paths(tree) -> bool"},
    {"add_initial", (PyCFunction)Core_add_initial, METH_O, "add_initial(ids)"},
    {"start", (PyCFunction)Core_start, METH_VARARGS, "start(expected, memory_limit, log)"},
    {"next_level", (PyCFunction)Core_next_level, METH_NOARGS, "next_level() -> size of the level"},
    {"run", (PyCFunction)Core_run, METH_VARARGS, "run(seconds, state_limit, memory_limit) -> stop reason"},
    {"has_initial_states", (PyCFunction)Core_has_initial_states, METH_NOARGS, "has_initial_states() -> bool"},
    {"next_miss", (PyCFunction)Core_next_miss, METH_NOARGS, "next_miss() -> (tree, ids) or None"},
    {"set_active", (PyCFunction)Core_set_active, METH_VARARGS, "set_active(predicate, on)"},
    {"take_hits", (PyCFunction)Core_take_hits, METH_NOARGS, "take_hits() -> [(predicate or None, ids)]"},
    {"fire_counts", (PyCFunction)Core_fire_counts, METH_NOARGS, "fire_counts() -> per transition instance"},
    {"statistics", (PyCFunction)Core_statistics, METH_NOARGS, "statistics() -> dict"},
    {"read_path", (PyCFunction)Core_read_path, METH_VARARGS,
     "read_path(starts, position) -> (initial, [(instance, branch)])"},
    {"find_state", (PyCFunction)Core_find_state, METH_O, "find_state(ids) -> position in the level, or -1"},
    {"dump", (PyCFunction)Core_dump, METH_NOARGS, "dump() -> the first argument of load"},
    {"write_frontier", (PyCFunction)Core_write_frontier, METH_O, "write_frontier(write)"},
    {"visited_memory", (PyCFunction)Core_visited_memory, METH_NOARGS, "visited_memory() -> memoryview"},
    {"load", (PyCFunction)Core_load, METH_VARARGS, "load(dump, file, memory_limit)"},
    {"sample_rows", (PyCFunction)Core_sample_rows, METH_VARARGS, "sample_rows(limit) -> rows of states, as bytes"},
    {"copy_search", (PyCFunction)Core_copy_search, METH_VARARGS, "copy_search(source, memory_limit) -> bool"},
    {"take_fingerprints", (PyCFunction)Core_take_fingerprints, METH_O, "take_fingerprints(source)"},
    {"set_owner_blocks", (PyCFunction)Core_set_owner_blocks, METH_O, "set_owner_blocks(blocks)"},
    {"take_messages", (PyCFunction)Core_take_messages, METH_NOARGS, "take_messages() -> [(rank, bytes)]"},
    {"receive_message", (PyCFunction)Core_receive_message, METH_VARARGS,
     "receive_message(sender, bytes) -> stop reason"},
    {"sample_steps", (PyCFunction)Core_sample_steps, METH_VARARGS, "sample_steps(limit) -> rows of steps, as bytes"},
    {"edge_log_length", (PyCFunction)Core_edge_log_length, METH_NOARGS, "edge_log_length() -> edges logged"},
    {"find_predecessors", (PyCFunction)Core_find_predecessors, METH_VARARGS,
     "find_predecessors(first, end, targets) -> fingerprints"},
    {NULL, NULL, 0, NULL},
};

/* Shrinks the engine's id limits and quotient by this many bits, so that tests reach them with small models. */
static PyObject *narrow(PyObject *Py_UNUSED(module), PyObject *bits) {
    unsigned long narrowed = PyLong_AsUnsignedLong(bits);
    if (PyErr_Occurred() || !check_index((Py_ssize_t)narrowed, 32, "number of bits")) return NULL;
    core_narrowed_bits = (u32)narrowed;
    Py_RETURN_NONE;
}

/* Sets the most threads that any core of this process runs at once. */
static PyObject *limit_threads(PyObject *Py_UNUSED(module), PyObject *count) {
    unsigned long limit = PyLong_AsUnsignedLong(count);
    if (PyErr_Occurred() || !check_index((Py_ssize_t)limit - 1, MAX_WORKERS, "number of threads")) return NULL;
    core_thread_limit = (u32)limit;
    Py_RETURN_NONE;
}

static PyMethodDef functions[] = {
    {"limit_threads", (PyCFunction)limit_threads, METH_O, "limit_threads(count): run at most this many workers at once"},
    {"narrow", (PyCFunction)narrow, METH_O, "narrow(bits): shrink the id limits by this many bits; for tests"},
    {NULL, NULL, 0, NULL},
};

static PyType_Slot slots[] = {
    {Py_tp_doc, "The memoized tables of one query, and the search that runs on them."},
    {Py_tp_methods, methods},
    {Py_tp_init, Core_init},
    {Py_tp_new, PyType_GenericNew},
    {Py_tp_dealloc, Core_dealloc},
    {0, NULL},
};

static PyType_Spec spec = {"zabcheck.checker._core.Core", sizeof(CoreObject), 0,
                           Py_TPFLAGS_DEFAULT | Py_TPFLAGS_BASETYPE, slots};

PyTypeObject *CoreType;

static struct PyModuleDef module_def = {
    PyModuleDef_HEAD_INIT, "_core", "The native core.", -1, functions, NULL, NULL, NULL, NULL};

PyMODINIT_FUNC PyInit__core(void) {
    PyObject *module = PyModule_Create(&module_def);
    CoreType = (PyTypeObject *)PyType_FromSpec(&spec);
    PyTypeObject *graph_type = (PyTypeObject *)PyType_FromSpec(&graph_spec);
    if (!module || !CoreType || !graph_type || PyModule_AddType(module, CoreType) ||
        PyModule_AddType(module, graph_type))
        return NULL;
    static const struct {
        const char *name;
        long value;
    } constants[] = {
        {"STOP_NONE", STOP_NONE},         {"STOP_MISSES", STOP_MISSES},
        {"STOP_TIME", STOP_TIME},         {"STOP_STATES", STOP_STATES},
        {"STOP_MEMORY", STOP_MEMORY},     {"STOP_MISMATCH", STOP_MISMATCH},
        {"WRITE_SET", WRITE_SET},         {"WRITE_APPLY", WRITE_APPLY},
        {"ROLE_FAULT", ROLE_FAULT},       {"ROLE_UNFAIR", ROLE_UNFAIR},
        {"ROLE_FAIR", ROLE_FAIR},         {"ROLE_STRONGLY_FAIR", ROLE_STRONGLY_FAIR},
        {"PATH_COMPLETE", PATH_COMPLETE}, {"LOG_NONE", LOG_NONE},
        {"LOG_PARENTS", LOG_PARENTS},     {"LOG_EDGES", LOG_EDGES},
    };
    for (size_t i = 0; i < sizeof constants / sizeof *constants; i++)
        PyModule_AddIntConstant(module, constants[i].name, constants[i].value);
    return module;
}
