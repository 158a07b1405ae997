/* The methods of `Core` that update and query the tables.
 *
 * Checkpoints and cache entries supply their arguments, and the search follows the stored indexes without bounds
 * checks. Every index is therefore checked here.
 */
#include "bindings/module.h"

#include <stdlib.h>

#define MAX_PATH_CHOICES 16384 /* the search recurses once per choice */

/* Registers a field's next value with its 16-byte hash under each permutation; returns the value id. */
PyObject *Core_add_value(CoreObject *self, PyObject *args) {
    unsigned field;
    Py_buffer hashes;
    if (!PyArg_ParseTuple(args, "Iy*", &field, &hashes)) return NULL;
    Core *core = &self->core;
    bool valid = (size_t)hashes.len == core->permutation_count * sizeof(Hash) && field < core->field_count;
    u32 id = valid ? core_add_value(core, field, hashes.buf) : 0;
    PyBuffer_Release(&hashes);
    if (!valid) return PyErr_Format(PyExc_ValueError, "bad field or hashes");
    return PyLong_FromUnsignedLong(id);
}

/* Returns the slot and the lookup table of a new projection. */
PyObject *Core_add_projection(CoreObject *self, PyObject *args) {
    unsigned field;
    if (!PyArg_ParseTuple(args, "I", &field) || !check_index(field, self->core.field_count, "field")) return NULL;
    u32 slot = core_add_slot(&self->core, field, true);
    return Py_BuildValue("II", slot, self->core.map_count - 1);
}

/* Returns a new lookup table for use with WRITE_APPLY. */
PyObject *Core_add_effect(CoreObject *self, PyObject *args) {
    unsigned field;
    if (!PyArg_ParseTuple(args, "I", &field) || !check_index(field, self->core.field_count, "field")) return NULL;
    return PyLong_FromUnsignedLong(core_add_map(&self->core, field));
}

/* Adds the entry before -> after to a lookup table. */
PyObject *Core_set_map(CoreObject *self, PyObject *args) {
    unsigned map, from_id, to_id;
    if (!PyArg_ParseTuple(args, "III", &map, &from_id, &to_id) || !check_index(map, self->core.map_count, "map"))
        return NULL;
    const ValueMap *table = &self->core.maps[map];
    u32 values = self->core.fields[table->field].value_count;
    if (!check_index(from_id, values, "value") || !check_index(to_id, table->slot ? MAX_ROWS : values, "result"))
        return NULL;
    map_set(&self->core, map, from_id, to_id);
    Py_RETURN_NONE;
}

/* Returns whether a (field, kind, argument) triple writes a known value or applies an effect to a field of `block`. */
static bool is_valid_write(const Core *core, u32 block, const u32 *write) {
    u32 field = write[0], kind = write[1], argument = write[2];
    if (field >= core->field_count || core->fields[field].block != block) return false;
    if (kind == WRITE_SET) return argument < core->fields[field].value_count;
    return kind == WRITE_APPLY && argument < core->map_count && core->maps[argument].field == field &&
           !core->maps[argument].slot;
}

/* Registers flattened (field, kind, argument) writes to one block; returns the op id. */
PyObject *Core_add_op(CoreObject *self, PyObject *args) {
    unsigned block;
    PyObject *writes;
    Py_ssize_t count;
    if (!PyArg_ParseTuple(args, "IO", &block, &writes)) return NULL;
    u32 *triples = parse_u32_array(writes, &count);
    if (!triples) return NULL;
    bool valid = block < self->core.block_count && count % 3 == 0;
    for (Py_ssize_t i = 0; valid && i < count; i += 3) valid = is_valid_write(&self->core, block, triples + i);
    u32 op = valid ? core_add_op(&self->core, block, triples, (u32)(count / 3)) : 0;
    free(triples);
    return valid ? PyLong_FromUnsignedLong(op) : PyErr_Format(PyExc_ValueError, "invalid write");
}

/* Registers a sequence of ops as the writes of one step; returns the leaf id. */
PyObject *Core_add_leaf(CoreObject *self, PyObject *args) {
    PyObject *sequence;
    Py_ssize_t count;
    if (!PyArg_ParseTuple(args, "O", &sequence)) return NULL;
    Core *core = &self->core;
    u32 *ops = parse_indexes(sequence, &count, core->op_count, "op");
    if (!ops) return NULL;
    bool valid = count <= core->block_count; /* the size of Worker.pending_ops relies on this */
    u32 leaf = valid ? core_add_leaf(core, ops, (u32)count) : 0;
    free(ops);
    return valid ? PyLong_FromUnsignedLong(leaf) : PyErr_Format(PyExc_ValueError, "more ops than blocks");
}

/* Converts a flattened path to a malloc'ed array of `steps` pairs. Returns NULL with an exception set unless each step
 * is a read of a slot or an option of a choice. */
static int64_t *parse_path(const Core *core, PyObject *sequence, size_t *steps) {
    Py_ssize_t count, choices = 0;
    int64_t *path = parse_int64_array(sequence, &count);
    if (!path) return NULL;
    bool valid = count % 2 == 0;
    for (Py_ssize_t i = 0; valid && i < count; i += 2) {
        int64_t slot = path[i], id = path[i + 1];
        valid = id >= 0 && id < MAX_ROWS &&
                (slot < 0 ? slot >= -(int64_t)MAX_ROWS && id < -slot && ++choices <= MAX_PATH_CHOICES
                          : slot < core->slot_count);
    }
    *steps = (size_t)count / 2;
    if (valid) return path;
    free(path);
    PyErr_SetString(PyExc_ValueError, choices > MAX_PATH_CHOICES ? "too many choices in one step" : "invalid path");
    return NULL;
}

/* Adds a path that ends in a leaf, -1 (false) or -2 (true); returns false if it contradicts an earlier path. */
PyObject *Core_add_path(CoreObject *self, PyObject *args) {
    unsigned tree;
    PyObject *sequence;
    long outcome; /* -1: disabled or false; -2: true; otherwise the index of a leaf */
    size_t steps;
    if (!PyArg_ParseTuple(args, "IOl", &tree, &sequence, &outcome)) return NULL;
    Core *core = &self->core;
    if (!check_index(tree, core->transition_count + core->predicate_count, "tree")) return NULL;
    bool is_constant = outcome == -1 || (outcome == -2 && tree >= core->transition_count);
    if (!is_constant && !check_index(outcome, tree < core->transition_count ? core->leaf_count : 0, "leaf"))
        return NULL;
    int64_t *path = parse_path(core, sequence, &steps);
    if (!path) return NULL;
    TreeRef ref = outcome == -1 ? REF_FALSE : outcome == -2 ? REF_TRUE : REF_LEAF | (TreeRef)outcome;
    int result = tree_add_path(core, tree, path, steps, ref);
    free(path);
    return PyBool_FromLong(result == 0);
}

/* Records a path on which a bound disabled a step. Its choices are dropped, because every state allows them. */
PyObject *Core_add_bound(CoreObject *self, PyObject *sequence) {
    Core *core = &self->core;
    size_t steps;
    int64_t *path = parse_path(core, sequence, &steps);
    if (!path) return NULL;
    for (const int64_t *step = path; step < path + 2 * steps; step += 2)
        if (step[0] >= 0)
            *(BoundRead *)buffer_push(core, &core->bound_reads, sizeof(BoundRead)) =
                (BoundRead){core->bound_path_count, (u32)step[0], (u32)step[1]};
    core->bound_path_count++;
    free(path);
    Py_RETURN_NONE;
}

/* Returns the slot that a tree reads at the end of a path, or a PATH_* code. */
PyObject *Core_find_next_read(CoreObject *self, PyObject *args) {
    unsigned tree;
    PyObject *sequence;
    size_t steps;
    const Core *core = &self->core;
    if (!PyArg_ParseTuple(args, "IO", &tree, &sequence) ||
        !check_index(tree, core->transition_count + core->predicate_count, "tree"))
        return NULL;
    int64_t *path = parse_path(core, sequence, &steps);
    if (!path) return NULL;
    int64_t slot = tree_find_next_read(core, tree, path, steps);
    free(path);
    return PyLong_FromLongLong(slot);
}

/* Makes a change to any of the fields cause an evaluation of the tree. */
PyObject *Core_watch_fields(CoreObject *self, PyObject *args) {
    unsigned tree;
    PyObject *sequence;
    Py_ssize_t count;
    Core *core = &self->core;
    if (!PyArg_ParseTuple(args, "IO", &tree, &sequence) ||
        !check_index(tree, core->transition_count + core->predicate_count, "tree"))
        return NULL;
    u32 *fields = parse_indexes(sequence, &count, core->field_count, "field");
    for (Py_ssize_t i = 0; fields && i < count; i++) watch_slot(core, fields[i], core->trees[tree].bit);
    free(fields);
    return PyErr_Occurred() ? NULL : Py_NewRef(Py_None);
}

/* Returns whether the lookup tables of a leaf have the entries for these value ids. Appends an item for each missing
 * one to the list `*entries`, unless that is NULL; _core.pyi describes the items. */
static bool has_entries(const Core *core, const Leaf *leaf, const u32 *ids, PyObject **entries) {
    bool is_complete = true;
    for (u32 i = 0; i < leaf->count; i++) {
        const BlockOp *op = &core->ops[leaf->ops[i].op];
        for (const Write *write = op->writes; write < op->writes + op->count; write++) {
            if (write->kind != WRITE_APPLY || map_get(&core->maps[write->argument], ids[write->field]) != NO_ID)
                continue;
            is_complete = false;
            if (*entries) list_append_steal(entries, Py_BuildValue("(III)", 1, write->argument, ids[write->field]));
        }
    }
    return is_complete;
}

/* Evaluates a tree from `ref` on value ids. If the result is REF_UNKNOWN, appends the options taken on the way to the
 * missing edge or entry to the list `*options`, last first. A predicate's choice ends at its first false option. */
static TreeRef trace_miss(const Core *core, bool is_predicate, TreeRef ref, const u32 *ids, PyObject **options) {
    while (ref & REF_READ) {
        const Node *node = &core->nodes[ref & REF_INDEX];
        const Slot *slot = &core->slots[node->slot];
        u32 id = ids[slot->field];
        ref = node_lookup(node, slot->projection_mask ? slot->map_entries[id] : id + 1);
    }
    if (ref & REF_LEAF && !has_entries(core, &core->leaves[ref & REF_INDEX], ids, &(PyObject *){NULL}))
        return REF_UNKNOWN;
    if (!(ref & REF_CHOICE)) return ref;
    const Node *node = &core->nodes[ref & REF_INDEX];
    for (u32 option = 0; option < node->slot; option++) {
        TreeRef result = trace_miss(core, is_predicate, node_follow(node, option), ids, options);
        if (result == REF_UNKNOWN && *options) list_append_steal(options, PyLong_FromUnsignedLong(option));
        if (result == REF_UNKNOWN || (is_predicate && result != REF_TRUE)) return result;
    }
    return REF_TRUE;
}

/* Returns None if a tree covers a state, and otherwise the options that lead to the first missing edge or entry. */
PyObject *Core_find_miss(CoreObject *self, PyObject *args) {
    unsigned tree;
    PyObject *sequence;
    if (!PyArg_ParseTuple(args, "IO", &tree, &sequence)) return NULL;
    const Core *core = &self->core;
    if (!check_index(tree, core->transition_count + core->predicate_count, "tree")) return NULL;
    u32 *ids = parse_value_ids(core, sequence);
    PyObject *options = ids ? PyList_New(0) : NULL;
    bool is_predicate = tree >= core->transition_count;
    bool is_covered = options && trace_miss(core, is_predicate, core->trees[tree].root, ids, &options) != REF_UNKNOWN;
    free(ids);
    if (options && (is_covered || PyList_Reverse(options))) Py_CLEAR(options);
    return is_covered ? Py_NewRef(Py_None) : options;
}

/* Follows a transition's tree from `ref`, and appends an item to the list `*entries` for each lookup that fails;
 * _core.pyi describes the items. Returns false if the tree itself lacks an edge. */
static bool trace_lookups(const Core *core, TreeRef ref, const u32 *ids, PyObject **entries) {
    while (ref & REF_READ) {
        const Node *node = &core->nodes[ref & REF_INDEX];
        const Slot *slot = &core->slots[node->slot];
        u32 id = ids[slot->field], key = slot->projection_mask ? slot->map_entries[id] : id + 1;
        if (!key) {
            if (*entries) list_append_steal(entries, Py_BuildValue("(III)", 0, node->slot, id));
            return true;
        }
        ref = node_lookup(node, key);
    }
    if (ref & REF_CHOICE) {
        const Node *node = &core->nodes[ref & REF_INDEX];
        for (u32 option = 0; option < node->slot; option++)
            if (!trace_lookups(core, node_follow(node, option), ids, entries)) return false;
    } else if (ref & REF_LEAF) {
        has_entries(core, &core->leaves[ref & REF_INDEX], ids, entries);
    }
    return ref != REF_UNKNOWN;
}

/* Returns the entries that a transition needs next in a state, or None if its tree needs a new path. */
PyObject *Core_list_missing_entries(CoreObject *self, PyObject *args) {
    unsigned tree;
    PyObject *sequence;
    const Core *core = &self->core;
    if (!PyArg_ParseTuple(args, "IO", &tree, &sequence) || !check_index(tree, core->transition_count, "transition"))
        return NULL;
    u32 *ids = parse_value_ids(core, sequence);
    PyObject *entries = ids ? PyList_New(0) : NULL;
    bool lacks_path = entries && !trace_lookups(core, core->trees[tree].root, ids, &entries);
    free(ids);
    if (!entries || !lacks_path) return entries;
    Py_DECREF(entries);
    Py_RETURN_NONE;
}

/* Returns whether a tree has a path. */
PyObject *Core_has_paths(CoreObject *self, PyObject *args) {
    unsigned tree;
    if (!PyArg_ParseTuple(args, "I", &tree) ||
        !check_index(tree, self->core.transition_count + self->core.predicate_count, "tree"))
        return NULL;
    return PyBool_FromLong(self->core.trees[tree].root != REF_UNKNOWN);
}
