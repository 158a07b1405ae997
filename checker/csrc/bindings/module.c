/* The Python type `Core`: teaching, running, asking. Everything here holds the interpreter lock except run() and
 * simulate(), which release it and touch no Python object meanwhile. */
#include "bindings/module.h"

#include "liveness/graph.h"

#include <stdlib.h>

/* ---- arguments ---- */

int64_t *numbers(PyObject *sequence, Py_ssize_t *count) {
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

u32 *small_numbers(PyObject *sequence, Py_ssize_t *count) {
    int64_t *wide = numbers(sequence, count);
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

bool in_range(Py_ssize_t value, size_t end, const char *what) {
    if (value >= 0 && (size_t)value < end) return true;
    PyErr_Format(PyExc_ValueError, "no such %s: %zd", what, value);
    return false;
}

void append(PyObject **list, PyObject *item) {
    if (!item || PyList_Append(*list, item)) Py_CLEAR(*list);
    Py_XDECREF(item);
}

void free_object(PyObject *self) {
    PyTypeObject *type = Py_TYPE(self);
    ((freefunc)PyType_GetSlot(type, Py_tp_free))(self);
    Py_DECREF(type);
}

/* Refuses more of something than the core can number. */
static bool can_hold(size_t count, size_t most, const char *what) {
    if (count <= most) return true;
    PyErr_Format(PyExc_OverflowError, "the native core takes at most %zu %s, not %zu", most, what, count);
    return false;
}

/* ---- making ---- */

static void destroy(Core *core) {
    frontier_clear(core);
    seen_close(core, &core->seen);
    if (core->worker)
        for (u32 w = 0; w < core->workers; w++) worker_close(core, &core->worker[w]);
    for (u32 c = 0; core->component && c < core->components; c++) {
        free(core->component[c].hash), free(core->component[c].watch), free(core->component[c].watch_mask);
    }
    for (u32 t = 0; core->tree && t < core->transitions + core->predicates; t++) {
        for (u32 k = 0; k < LENSES; k++) lens_release(core, core->tree[t].lens[k]);
        free(core->tree[t].slot);
    }
    for (u32 b = 0; core->block && b < core->blocks; b++) {
        Block *block = &core->block[b];
        free(block->member), free(block->hash), free(block->open), free(block->ids);
        free(block->index), free(block->root);
        for (u32 r = 0; block->foreign && r < core->ranks; r++) free(block->foreign[r].items);
        free(block->foreign);
    }
    core_free_packed(core);
    for (u32 o = 0; o < core->ops; o++) free(core->op[o].writes);
    if (core->parents) fclose(core->parents);
    if (core->trail) fclose(core->trail);
    free(core->component), free(core->block), free(core->slot), free(core->map), free(core->node), free(core->op);
    free(core->leaf), free(core->tree), free(core->memo), free(core->masks);
    free(core->mask_index), free(core->all), free(core->final), free(core->active), free(core->width);
    free(core->word), free(core->shift), free(core->units), free(core->worker), free(core->pending.items);
    memset(core, 0, sizeof *core);
}

static void Core_dealloc(Object *self) {
    destroy(&self->core);
    free(self->initial), free(self->simulation.path), free(self->simulation.rows);
    free_object((PyObject *)self);
}

static int Core_init(Object *self, PyObject *args, PyObject *kwargs) {
    static char *names[] = {"block_of", "transitions", "kinds", "permutations", "workers", "exact", "symmetric",
                            "failed", "rank", "ranks", NULL};
    PyObject *block_of, *kinds;
    unsigned transitions, permutations, workers, failed, rank = 0, ranks = 1;
    int exact, symmetric;
    if (!PyArg_ParseTupleAndKeywords(args, kwargs, "OIOIIppI|II", names, &block_of, &transitions, &kinds, &permutations,
                                     &workers, &exact, &symmetric, &failed, &rank, &ranks))
        return -1;
    Core *core = &self->core;
    destroy(core);
    Py_ssize_t components, predicates;
    u32 *blocks = small_numbers(block_of, &components);
    u32 *kind = blocks ? small_numbers(kinds, &predicates) : NULL;
    if (!kind || !can_hold((size_t)predicates + transitions, MOST_INSTANCES, "instances of transitions and properties")) {
        free(blocks), free(kind);
        return -1;
    }
    core->components = (u32)components;
    core->transitions = transitions;
    core->predicates = (u32)predicates;
    core->permutations = permutations;
    core->workers = workers < 1 ? 1 : workers > MOST_WORKERS ? MOST_WORKERS : workers;
    core->transition_words = transitions ? (transitions + 127) / 128 * 2 : 2; /* two words are handled at once */
    core->predicate_words = predicates ? (core->predicates + 127) / 128 * 2 : 2;
    core->words = core->transition_words + core->predicate_words;
    core->store = exact ? STORE_EXACT : STORE_FINGERPRINT;
    core->symmetric = symmetric;
    core->rank = rank, core->ranks = ranks;
    core->memory_limit = UINT64_MAX;
    for (u32 c = 0; c < core->components; c++)
        if (blocks[c] >= core->blocks) core->blocks = blocks[c] + 1;
    if (!can_hold(core->blocks, MOST_FIELDS, "records and members of families")) {
        core->blocks = core->components = core->predicates = core->workers = 0;
        free(blocks), free(kind);
        return -1;
    }
    core->pairs = core->words / 2 + (core->blocks + 3) / 4;
    memo_grow(core);
    core->component = core_resize(core, NULL, 0, core->components * sizeof(Component));
    core->block = core_resize(core, NULL, 0, core->blocks * sizeof(Block));
    for (u32 c = 0; c < core->components; c++) {
        Block *block = &core->block[blocks[c]];
        block->member = core_resize(core, block->member, block->components * sizeof(u32),
                                    (block->components + 1) * sizeof(u32));
        block->member[block->components] = c;
        core->component[c] = (Component){.block = blocks[c], .offset = block->components++};
    }
    for (u32 c = 0; c < core->components; c++) core_add_slot(core, c, false);
    bool fits = true;
    for (u32 b = 0; b < core->blocks; b++) {
        core->block[b].foreign = core_resize(core, NULL, 0, ranks * sizeof(Buffer));
        fits = fits && can_hold(core->block[b].components, MOST_FIELDS, "fields in one record");
    }
    core->failed_block = blocks[failed];
    core->tree = core_resize(core, NULL, 0, (transitions + core->predicates) * sizeof(Tree));
    core->final = core_resize(core, NULL, 0, core->predicate_words * sizeof(u64));
    core->active = core_resize(core, NULL, 0, core->predicate_words * sizeof(u64));
    for (u32 p = 0; p < core->predicates; p++) {
        if (kind[p] == 2) core->final[p / 64] |= (u64)1 << p % 64;
        if (kind[p] < 2) core->active[p / 64] |= (u64)1 << p % 64;
    }
    core->all = core_resize(core, NULL, 0, core->words * sizeof(u64));
    for (u32 t = 0; t < transitions + core->predicates; t++) {
        bool predicate = t >= transitions;
        core->tree[t].bit = predicate ? core->transition_words * 64 + t - transitions : t;
        core->tree[t].idle = !predicate || kind[t - transitions] == 1 ? REF_FALSE : REF_TRUE;
        core->all[core->tree[t].bit / 64] |= (u64)1 << core->tree[t].bit % 64;
    }
    core->width = core_resize(core, NULL, 0, core->blocks * sizeof(u32));
    core->word = core_resize(core, NULL, 0, core->blocks * sizeof(u32));
    core->shift = core_resize(core, NULL, 0, core->blocks * sizeof(u32));
    core->worker = own_lines(core->workers, sizeof(Worker));
    free(blocks), free(kind);
    return fits ? 0 : -1;
}

/* ---- teaching ---- */

static PyObject *Core_add_value(Object *self, PyObject *args) {
    unsigned component;
    Py_buffer hashes;
    if (!PyArg_ParseTuple(args, "Iy*", &component, &hashes)) return NULL;
    Core *core = &self->core;
    bool fits = (size_t)hashes.len == core->permutations * sizeof(Hash) && component < core->components;
    u32 id = fits ? core_add_value(core, component, hashes.buf) : 0;
    PyBuffer_Release(&hashes);
    if (!fits) return PyErr_Format(PyExc_ValueError, "bad component or hashes");
    return PyLong_FromUnsignedLong(id);
}

static PyObject *Core_add_projection(Object *self, PyObject *args) {
    unsigned component;
    if (!PyArg_ParseTuple(args, "I", &component) || !in_range(component, self->core.components, "component"))
        return NULL;
    u32 slot = core_add_slot(&self->core, component, true);
    return Py_BuildValue("II", slot, self->core.maps - 1);
}

static PyObject *Core_add_apply(Object *self, PyObject *args) {
    unsigned component;
    if (!PyArg_ParseTuple(args, "I", &component) || !in_range(component, self->core.components, "component"))
        return NULL;
    return PyLong_FromUnsignedLong(core_add_map(&self->core, component));
}

static PyObject *Core_set_map(Object *self, PyObject *args) {
    unsigned map, from, to;
    if (!PyArg_ParseTuple(args, "III", &map, &from, &to) || !in_range(map, self->core.maps, "map")) return NULL;
    if (!in_range(from, self->core.component[self->core.map[map].component].count, "value")) return NULL;
    map_set(&self->core, map, from, to);
    Py_RETURN_NONE;
}

static PyObject *Core_add_op(Object *self, PyObject *args) {
    unsigned block;
    PyObject *writes;
    Py_ssize_t count;
    if (!PyArg_ParseTuple(args, "IO", &block, &writes)) return NULL;
    u32 *triples = small_numbers(writes, &count);
    if (!triples) return NULL;
    u32 op = core_add_op(&self->core, block, triples, (u32)(count / 3));
    free(triples);
    return PyLong_FromUnsignedLong(op);
}

static PyObject *Core_add_leaf(Object *self, PyObject *args) {
    PyObject *sequence;
    Py_ssize_t count;
    if (!PyArg_ParseTuple(args, "O", &sequence)) return NULL;
    u32 *ops = small_numbers(sequence, &count);
    if (!ops) return NULL;
    u32 leaf = core_add_leaf(&self->core, ops, (u32)count);
    free(ops);
    return PyLong_FromUnsignedLong(leaf);
}

static PyObject *Core_learn(Object *self, PyObject *args) {
    unsigned tree;
    PyObject *sequence;
    long outcome; /* -1: disabled or false, -2: true, otherwise a leaf */
    Py_ssize_t count;
    if (!PyArg_ParseTuple(args, "IOl", &tree, &sequence, &outcome)) return NULL;
    Core *core = &self->core;
    if (!in_range(tree, core->transitions + core->predicates, "tree")) return NULL;
    int64_t *path = numbers(sequence, &count);
    if (!path) return NULL;
    Ref ref = outcome == -1 ? REF_FALSE : outcome == -2 ? REF_TRUE : REF_LEAF | (Ref)outcome;
    int result = tree_learn(core, tree, path, (size_t)count / 2, ref);
    free(path);
    return PyBool_FromLong(result == 0);
}

/* ---- running ---- */

static u32 *rows_of_ids(Core *core, PyObject *sequence) {
    Py_ssize_t count;
    u32 *ids = small_numbers(sequence, &count);
    if (!ids) return NULL;
    u32 *rows = calloc(core->blocks, sizeof(u32)), *part = calloc(core->components, sizeof(u32));
    for (u32 b = 0; b < core->blocks; b++) {
        for (u32 i = 0; i < core->block[b].components; i++) part[i] = ids[core->block[b].member[i]];
        rows[b] = row_intern(core, b, part, true);
    }
    free(ids), free(part);
    return rows;
}

static PyObject *Core_add_initial(Object *self, PyObject *ids) {
    Core *core = &self->core;
    u32 *rows = rows_of_ids(core, ids);
    if (!rows) return NULL;
    size_t state = core->blocks * sizeof(u32), held = self->initials * state;
    self->initial = realloc(self->initial, held + state);
    memcpy((u8 *)self->initial + held, rows, state);
    self->initials++;
    free(rows);
    Py_RETURN_NONE;
}

void open_workers(Core *core) {
    for (u32 w = 0; w < core->workers; w++) {
        worker_close(core, &core->worker[w]);
        worker_open(core, &core->worker[w]);
    }
}

/* Begins a search: an empty seen table (with room for `expected` states), the initial states as first level. With
 * `parents` true, each state's parent goes to a temporary file, for rebuilding a path. */
static PyObject *Core_start(Object *self, PyObject *args) {
    unsigned long long expected, memory_limit;
    int parents;
    if (!PyArg_ParseTuple(args, "KKp", &expected, &memory_limit, &parents)) return NULL;
    Core *core = &self->core;
    frontier_clear(core);
    seen_close(core, &core->seen);
    core->out_of_memory = core->parents_failed = false;
    core->memory_limit = memory_limit;
    FILE **log = core->ranks > 1 ? &core->trail : &core->parents;
    if (*log) fclose(*log);
    *log = parents ? tmpfile() : NULL;
    if (parents && !*log) return PyErr_SetFromErrno(PyExc_OSError);
    if (!core->rooted) core_root(core);
    keys_layout(core);
    open_workers(core);
    if (!seen_open_for(core, expected)) return PyErr_NoMemory();
    rows_refresh(core);
    Worker *worker = &core->worker[0];
    worker->alone = true;
    for (u32 i = 0; i < self->initials; i++) begin_with(worker, self->initial + (size_t)i * core->blocks, i);
    worker_flush(worker);
    core->pending.count = core->pending_at = 0;
    if (worker->misses.count) return PyErr_Format(PyExc_ValueError, "evaluate the initial states first");
    Py_RETURN_NONE;
}

/* Tests a loaded search by inserting the initial states. After a false result the core must be discarded. */
static PyObject *Core_has_initial_states(Object *self, PyObject *Py_UNUSED(unused)) {
    Core *core = &self->core;
    Worker *worker = &core->worker[0];
    u64 states = core->seen.count, generated = worker->generated;
    worker->alone = true;
    for (u32 i = 0; i < self->initials; i++) begin_with(worker, self->initial + (size_t)i * core->blocks, i);
    worker_flush(worker);
    worker->generated = generated;
    return PyBool_FromLong(core->seen.count == states);
}

static PyObject *Core_next_level(Object *self, PyObject *Py_UNUSED(unused)) {
    next_level(&self->core);
    return PyLong_FromUnsignedLongLong(self->core.current_count);
}

static PyObject *Core_run(Object *self, PyObject *args) {
    double seconds;
    unsigned long long states, memory;
    if (!PyArg_ParseTuple(args, "dKK", &seconds, &states, &memory)) return NULL;
    self->core.fill_limit = states;
    self->core.memory_limit = memory;
    int outcome;
    Py_BEGIN_ALLOW_THREADS
    outcome = explore(&self->core, seconds);
    Py_END_ALLOW_THREADS
    if (self->core.parents_failed) return PyErr_Format(PyExc_OSError, "cannot write to the temporary folder");
    return PyLong_FromLong(outcome);
}

PyObject *ids_of_rows(const Core *core, const u32 *rows) {
    PyObject *ids = PyTuple_New(core->components);
    for (u32 c = 0; ids && c < core->components; c++) {
        const Component *component = &core->component[c];
        u32 id = row_ids(&core->block[component->block], rows[component->block])[component->offset];
        PyTuple_SetItem(ids, c, PyLong_FromUnsignedLong(id));
    }
    return ids;
}

/* (tree, value ids): what to evaluate where. */
PyObject *miss_object(const Core *core, u32 tree, const u32 *rows) {
    PyObject *ids = ids_of_rows(core, rows);
    return ids ? Py_BuildValue("IN", tree, ids) : NULL;
}

static u32 tree_of(const Core *core, const Miss *item) {
    return item->kind == MISS_TRANSITION ? item->instance : core->transitions + item->instance;
}

static PyObject *Core_next_miss(Object *self, PyObject *Py_UNUSED(unused)) {
    const Miss *item = next_miss(&self->core);
    if (!item) Py_RETURN_NONE;
    return miss_object(&self->core, tree_of(&self->core, item), item->rows);
}

static PyObject *Core_set_active(Object *self, PyObject *args) {
    unsigned predicate;
    int active;
    if (!PyArg_ParseTuple(args, "Ip", &predicate, &active) || !in_range(predicate, self->core.predicates, "predicate"))
        return NULL;
    u64 bit = (u64)1 << predicate % 64, *word = &self->core.active[predicate / 64];
    *word = active ? *word | bit : *word & ~bit;
    Py_RETURN_NONE;
}

/* ---- asking ---- */

/* [(predicate or None, value ids)], for what decided a property since the last call. The least state by fingerprint
 * stands for all of the same level. None: the state has failed assertions, which the failed field names. */
static PyObject *Core_take_hits(Object *self, PyObject *Py_UNUSED(unused)) {
    Core *core = &self->core;
    PyObject *list = PyList_New(0);
    u32 most = 0;
    for (u32 w = 0; w < core->workers; w++) most = core->worker[w].hit_room > most ? core->worker[w].hit_room : most;
    for (u32 i = 0; list && i < most; i++) {
        u32 best = NO_ID;
        for (u32 w = 0; w < core->workers; w++) {
            const Hit *hit = &core->worker[w].hits[i];
            if (i < core->worker[w].hit_room && hit->set && (best == NO_ID || hash_less(hit->fingerprint, core->worker[best].hits[i].fingerprint)))
                best = w;
        }
        if (best == NO_ID) continue;
        PyObject *ids = ids_of_rows(core, core->worker[best].hit_rows + (size_t)i * core->blocks);
        append(&list, i < core->predicates ? Py_BuildValue("IN", i, ids) : Py_BuildValue("ON", Py_None, ids));
        for (u32 w = 0; w < core->workers; w++)
            if (i < core->worker[w].hit_room) core->worker[w].hits[i].set = false;
    }
    return list;
}

PyObject *Core_fired(Object *self, PyObject *Py_UNUSED(unused)) {
    Core *core = &self->core;
    PyObject *list = PyList_New(core->transitions);
    for (u32 t = 0; list && t < core->transitions; t++) {
        u64 total = 0;
        for (u32 w = 0; w < core->workers && core->worker[w].fired; w++) total += core->worker[w].fired[t];
        PyList_SetItem(list, t, PyLong_FromUnsignedLongLong(total));
    }
    return list;
}

Counters counters(const Core *core) {
    Counters sum = {0};
    for (u32 w = 0; core->worker && w < core->workers; w++) {
        const Worker *worker = &core->worker[w];
        sum.generated += worker->generated;
        sum.terminal += worker->terminal;
        sum.deadlocks += worker->deadlocks;
        sum.orbit_states += worker->orbit_states;
        sum.new_states += worker->new_states;
    }
    return sum;
}

static PyObject *Core_statistics(Object *self, PyObject *Py_UNUSED(unused)) {
    const Core *core = &self->core;
    Counters sum = counters(core);
    u64 rows = 0;
    for (u32 b = 0; b < core->blocks; b++) rows += core->block[b].count;
    return Py_BuildValue("{s:K,s:K,s:K,s:K,s:K,s:K,s:I,s:K,s:K}", "states", (u64)core->seen.count, "generated",
                         sum.generated, "terminal", sum.terminal, "deadlocks", sum.deadlocks, "orbit_states",
                         sum.orbit_states, "following", sum.new_states, "bits",
                         64 * core->seen.words + core->seen.told, "allocated", core->allocated, "rows", rows);
}

/* The path to a state of the search with parents: (which initial state, [(instance, branch)]). `level` counts from
 * 0, `position` within the level; `starts` are the positions of the levels' first states in the log. */
static PyObject *Core_path(Object *self, PyObject *args) {
    PyObject *sequence;
    unsigned long long position;
    Py_ssize_t count;
    if (!PyArg_ParseTuple(args, "OK", &sequence, &position)) return NULL;
    int64_t *starts = numbers(sequence, &count);
    if (!starts) return NULL;
    PyObject *steps = PyList_New(0);
    Origin origin = {0};
    fflush(self->core.parents);
    for (Py_ssize_t level = count - 1; steps && level >= 0; level--) {
        if (fseeko(self->core.parents, (off_t)(((u64)starts[level] + position) * sizeof origin), SEEK_SET) ||
            fread(&origin, sizeof origin, 1, self->core.parents) != 1) {
            Py_CLEAR(steps);
            PyErr_SetFromErrno(PyExc_OSError);
        } else if (level) {
            append(&steps, Py_BuildValue("II", origin.instance, origin.branch));
            position = origin.parent;
        }
    }
    free(starts);
    if (!steps) return NULL;
    PyList_Reverse(steps);
    return Py_BuildValue("KN", origin.parent, steps);
}

/* The position, in the level about to be expanded, of the state with these value ids; -1 when it is not there.
 * With symmetry, of a state in the same orbit. */
static PyObject *Core_find(Object *self, PyObject *ids) {
    Core *core = &self->core;
    u32 *rows = rows_of_ids(core, ids);
    if (!rows) return NULL;
    Hash wanted = fingerprint_of(core, rows, NULL);
    long long position = 0, found = -1;
    for (Chunk *chunk = core->current; chunk && found < 0; chunk = chunk->next)
        for (u32 i = 0; i < chunk->count; i++, position++) {
            state_rows(core, chunk, i, rows);
            if (hash_equal(fingerprint_of(core, rows, NULL), wanted)) {
                found = position;
                break;
            }
        }
    free(rows);
    return PyLong_FromLongLong(found);
}

/* The rows of at most so many states, from all over the level about to be expanded. */
static PyObject *Core_sample(Object *self, PyObject *args) {
    unsigned most;
    if (!PyArg_ParseTuple(args, "I", &most)) return NULL;
    const Core *core = &self->core;
    u64 every = core->current_count / (most + (u64)1) + 1, position = 0;
    PyObject *bytes = PyBytes_FromStringAndSize(NULL, (Py_ssize_t)(core->current_count / every * core->blocks * sizeof(u32)));
    for (const Chunk *chunk = core->current; bytes && chunk; chunk = chunk->next)
        for (u32 i = 0; i < chunk->count; i++)
            if (++position % every == 0)
                state_rows(core, chunk, i, (u32 *)(void *)PyBytes_AsString(bytes) + (position / every - 1) * core->blocks);
    return bytes;
}

/* ---- simulation ---- */

static PyObject *Core_walks(Object *self, PyObject *args) {
    unsigned long long seed, walks;
    unsigned length;
    if (!PyArg_ParseTuple(args, "KKI", &seed, &walks, &length)) return NULL;
    Core *core = &self->core;
    if (!core->rooted) core_root(core);
    open_workers(core);
    rows_refresh(core);
    free(self->simulation.path), free(self->simulation.rows);
    self->simulation = (Simulation){.seed = seed, .walks = walks, .length = length};
    self->simulation.path = calloc((size_t)length * 2 + 2, sizeof(u32));
    self->simulation.rows = calloc(core->blocks, sizeof(u32));
    if (!self->simulation.path || !self->simulation.rows) return PyErr_NoMemory();
    Py_RETURN_NONE;
}

static PyObject *Core_simulate(Object *self, PyObject *args) {
    double seconds;
    if (!PyArg_ParseTuple(args, "d", &seconds)) return NULL;
    Simulation *s = &self->simulation;
    Core *core = &self->core;
    int outcome;
    Py_BEGIN_ALLOW_THREADS
    rows_refresh(core);
    outcome = simulate(core, s, self->initial, self->initials, seconds);
    Py_END_ALLOW_THREADS
    return PyLong_FromLong(outcome);
}

/* The tree that the simulation does not know enough of, with a state, in the form of next_miss. */
static PyObject *Core_walk_miss(Object *self, PyObject *Py_UNUSED(unused)) {
    Core *core = &self->core;
    if (self->simulation.visiting && core->worker[0].misses.count) {
        const Miss *item = (const Miss *)(void *)core->worker[0].misses.items;
        return miss_object(core, tree_of(core, item), item->rows);
    }
    return miss_object(core, self->simulation.instance, self->simulation.rows);
}

/* (walks begun, steps, which initial state, [(instance, branch)], value ids): the walk under way. */
static PyObject *Core_walk(Object *self, PyObject *Py_UNUSED(unused)) {
    Simulation *s = &self->simulation;
    PyObject *steps = PyList_New(0);
    for (u32 i = 0; steps && i + 1 < s->depth; i++)
        append(&steps, Py_BuildValue("II", s->path[2 * i], s->path[2 * i + 1]));
    return Py_BuildValue("KKINN", s->walk, s->steps, s->first, steps, ids_of_rows(&self->core, s->rows));
}

static PyMethodDef methods[] = {
    {"add_value", (PyCFunction)Core_add_value, METH_VARARGS, "add_value(component, hashes) -> id"},
    {"add_projection", (PyCFunction)Core_add_projection, METH_VARARGS, "add_projection(component) -> (slot, map)"},
    {"add_apply", (PyCFunction)Core_add_apply, METH_VARARGS, "add_apply(component) -> map"},
    {"set_map", (PyCFunction)Core_set_map, METH_VARARGS, "set_map(map, from_id, to_id)"},
    {"add_op", (PyCFunction)Core_add_op, METH_VARARGS, "add_op(block, [component, kind, argument, ...]) -> op"},
    {"add_leaf", (PyCFunction)Core_add_leaf, METH_VARARGS, "add_leaf(ops) -> leaf"},
    {"learn", (PyCFunction)Core_learn, METH_VARARGS, "learn(tree, [slot, id, ...], outcome) -> consistent?"},
    {"add_initial", (PyCFunction)Core_add_initial, METH_O, "add_initial(ids)"},
    {"start", (PyCFunction)Core_start, METH_VARARGS, "start(expected, memory_limit, parents)"},
    {"next_level", (PyCFunction)Core_next_level, METH_NOARGS, "next_level() -> states in it"},
    {"run", (PyCFunction)Core_run, METH_VARARGS, "run(seconds, state_limit, memory_limit) -> why it stopped"},
    {"has_initial_states", (PyCFunction)Core_has_initial_states, METH_NOARGS, "has_initial_states() -> bool"},
    {"next_miss", (PyCFunction)Core_next_miss, METH_NOARGS, "next_miss() -> (tree, ids) or None"},
    {"set_active", (PyCFunction)Core_set_active, METH_VARARGS, "set_active(predicate, on)"},
    {"take_hits", (PyCFunction)Core_take_hits, METH_NOARGS, "take_hits() -> [(predicate or None, ids)]"},
    {"fired", (PyCFunction)Core_fired, METH_NOARGS, "fired() -> per transition instance"},
    {"statistics", (PyCFunction)Core_statistics, METH_NOARGS, "statistics() -> dict"},
    {"path", (PyCFunction)Core_path, METH_VARARGS, "path(starts, position) -> (initial, [(instance, branch)])"},
    {"find", (PyCFunction)Core_find, METH_O, "find(ids) -> position in the level, or -1"},
    {"dump", (PyCFunction)Core_dump, METH_NOARGS, "dump() -> what load takes"},
    {"write_frontier", (PyCFunction)Core_write_frontier, METH_O, "write_frontier(write)"},
    {"slots", (PyCFunction)Core_slots, METH_NOARGS, "slots() -> memoryview"},
    {"load", (PyCFunction)Core_load, METH_VARARGS, "load(dump, read, memory_limit)"},
    {"sample", (PyCFunction)Core_sample, METH_VARARGS, "sample(most) -> rows of states, as bytes"},
    {"new_rows", (PyCFunction)Core_new_rows, METH_NOARGS, "new_rows() -> bytes by block"},
    {"receive_rows", (PyCFunction)Core_receive_rows, METH_VARARGS, "receive_rows(sender, block, bytes)"},
    {"take_outboxes", (PyCFunction)Core_take_outboxes, METH_NOARGS, "take_outboxes() -> bytes by rank"},
    {"receive_states", (PyCFunction)Core_receive_states, METH_VARARGS, "receive_states(sender, bytes) -> why to stop"},
    {"trail_end", (PyCFunction)Core_trail_end, METH_NOARGS, "trail_end() -> steps so far"},
    {"sources", (PyCFunction)Core_sources, METH_VARARGS, "sources(first, end, targets) -> fingerprints"},
    {"walks", (PyCFunction)Core_walks, METH_VARARGS, "walks(seed, count, length)"},
    {"simulate", (PyCFunction)Core_simulate, METH_VARARGS, "simulate(seconds) -> why it stopped"},
    {"walk_miss", (PyCFunction)Core_walk_miss, METH_NOARGS, "walk_miss() -> (tree, ids)"},
    {"walk", (PyCFunction)Core_walk, METH_NOARGS, "walk() -> (walks, steps, initial, path, ids)"},
    {NULL, NULL, 0, NULL},
};

static PyObject *narrow(PyObject *Py_UNUSED(module), PyObject *bits) {
    unsigned long narrowed = PyLong_AsUnsignedLong(bits);
    if (PyErr_Occurred() || !in_range((Py_ssize_t)narrowed, 32, "number of bits")) return NULL;
    core_narrowed = (u32)narrowed;
    Py_RETURN_NONE;
}

static PyMethodDef functions[] = {
    {"narrow", (PyCFunction)narrow, METH_O, "narrow(bits): number what is learned in so many bits less; for tests"},
    {NULL, NULL, 0, NULL},
};

static PyType_Slot slots[] = {
    {Py_tp_doc, "An explorer of one problem: taught by Python, run in C."},
    {Py_tp_methods, methods},
    {Py_tp_init, Core_init},
    {Py_tp_new, PyType_GenericNew},
    {Py_tp_dealloc, Core_dealloc},
    {0, NULL},
};

static PyType_Spec spec = {"zabcheck.checker._core.Core", sizeof(Object), 0, Py_TPFLAGS_DEFAULT | Py_TPFLAGS_BASETYPE, slots};

PyTypeObject *CoreType;

static struct PyModuleDef module = {PyModuleDef_HEAD_INIT, "_core", "The native core.", -1, functions, NULL, NULL, NULL, NULL};

PyMODINIT_FUNC PyInit__core(void) {
    PyObject *made = PyModule_Create(&module);
    CoreType = (PyTypeObject *)PyType_FromSpec(&spec);
    PyTypeObject *graph_type = (PyTypeObject *)PyType_FromSpec(&graph_spec);
    if (!made || !CoreType || !graph_type || PyModule_AddType(made, CoreType) || PyModule_AddType(made, graph_type))
        return NULL;
    static const struct {
        const char *name;
        long value;
    } constants[] = {
        {"STOP_NONE", STOP_NONE},     {"STOP_MISSES", STOP_MISSES}, {"STOP_TIME", STOP_TIME},
        {"STOP_STATES", STOP_STATES}, {"STOP_MEMORY", STOP_MEMORY},
        {"WRITE_SET", WRITE_SET},     {"WRITE_APPLY", WRITE_APPLY}, {"WALK_TIME", WALK_TIME},
        {"WALK_MISS", WALK_MISS},     {"WALK_HIT", WALK_HIT},       {"WALK_DONE", WALK_DONE},
        {"ROLE_FAULT", ROLE_FAULT},   {"ROLE_UNFAIR", ROLE_UNFAIR}, {"ROLE_FAIR", ROLE_FAIR},
        {"ROLE_STRONGLY_FAIR", ROLE_STRONGLY_FAIR},
    };
    for (size_t i = 0; i < sizeof constants / sizeof *constants; i++)
        PyModule_AddIntConstant(made, constants[i].name, constants[i].value);
    return made;
}
