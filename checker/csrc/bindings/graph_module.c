/* The Python type `Graph`. Creating one frees the visited set and frontier of a core that has finished its search.
 * _core.pyi documents the methods. */
#include "bindings/module.h"

#include "liveness/graph.h"

#include <stdlib.h>

typedef struct {
    PyObject_HEAD
    CoreObject *owner;
    Graph graph;
} GraphObject;

static void Graph_dealloc(GraphObject *self) {
    graph_close(&self->graph);
    Py_XDECREF((PyObject *)self->owner);
    free_object((PyObject *)self);
}

/* Attaches an empty graph to a core whose search is complete. */
static int Graph_init(GraphObject *self, PyObject *args, PyObject *kwargs) {
    static char *keywords[] = {"core", "roles", "states", "memory_limit", NULL};
    PyObject *owner, *sequence;
    unsigned states;
    unsigned long long memory_limit;
    if (!PyArg_ParseTupleAndKeywords(args, kwargs, "O!OIK", keywords, CoreType, &owner, &sequence, &states,
                                     &memory_limit))
        return -1;
    Py_ssize_t count;
    u32 *roles = parse_u32_array(sequence, &count);
    if (!roles) return -1;
    Core *core = &((CoreObject *)owner)->core;
    bool valid = count == (Py_ssize_t)core->transition_count && core->roots_assigned && !self->owner;
    if (valid) {
        Py_INCREF(owner);
        self->owner = (CoreObject *)owner;
        core->memory_limit = memory_limit;
        if (!graph_open(&self->graph, core, roles, states)) PyErr_NoMemory();
    } else {
        PyErr_SetString(PyExc_ValueError, "build a graph once, after a search, with one role per transition");
    }
    free(roles);
    return PyErr_Occurred() ? -1 : 0;
}

/* Runs graph_build or graph_decide for one time slice, without the GIL. */
static PyObject *run_phase(GraphObject *self, PyObject *args, bool build) {
    double seconds;
    unsigned long long memory_limit;
    if (!PyArg_ParseTuple(args, "dK", &seconds, &memory_limit)) return NULL;
    CoreObject *owner = self->owner;
    owner->core.memory_limit = memory_limit;
    int outcome;
    Py_BEGIN_ALLOW_THREADS
    outcome = build ? graph_build(&self->graph, owner->initial_rows, owner->initial_count, seconds)
                    : graph_decide(&self->graph, seconds);
    Py_END_ALLOW_THREADS
    if (outcome == STOP_FULL) return PyErr_Format(PyExc_ValueError, "the graph has more states than the search found");
    return PyLong_FromLong(outcome);
}

/* Continues building the graph for one time slice; returns a STOP_* code. */
static PyObject *Graph_build(GraphObject *self, PyObject *args) { return run_phase(self, args, true); }

/* Continues deciding the query for one time slice; returns a STOP_* code. */
static PyObject *Graph_decide(GraphObject *self, PyObject *args) { return run_phase(self, args, false); }

/* Asks whether `goal` stays reachable (a recovery), or is reached by every fair run, wherever `when` holds. */
static PyObject *Graph_set_query(GraphObject *self, PyObject *args) {
    int is_recovery, exempt_bounds;
    unsigned goal;
    PyObject *when;
    if (!PyArg_ParseTuple(args, "pIOp", &is_recovery, &goal, &when, &exempt_bounds)) return NULL;
    u32 condition = when == Py_None ? NO_ID : (u32)PyLong_AsUnsignedLong(when);
    u32 predicates = self->owner->core.predicate_count;
    if (PyErr_Occurred() || !check_index(goal, predicates, "predicate")) return NULL;
    if (when != Py_None && !check_index(condition, predicates, "predicate")) return NULL;
    graph_set_query(&self->graph, is_recovery, goal, condition, exempt_bounds);
    Py_RETURN_NONE;
}

/* Returns the tree and the state that caused STOP_MISSES. */
static PyObject *Graph_last_miss(GraphObject *self, PyObject *Py_UNUSED(unused)) {
    Graph *graph = &self->graph;
    graph_read_state(graph, graph->missed_state, graph->scratch_rows);
    return build_miss_tuple(graph->core, graph->missed_tree, graph->scratch_rows);
}

/* Returns the state in [first, end) with the least fingerprint that violates the decided query. */
static PyObject *Graph_find_violation(GraphObject *self, PyObject *args) {
    unsigned from, to;
    if (!PyArg_ParseTuple(args, "II", &from, &to) || !check_index(to, (size_t)self->graph.state_count + 1, "state"))
        return NULL;
    u32 least = graph_find_violation(&self->graph, from, to);
    if (least == NO_ID) Py_RETURN_NONE;
    return PyLong_FromUnsignedLong(least);
}

/* Converts an argument to a state number. Returns -1 with an exception set if it is out of range. */
static int64_t parse_state(const GraphObject *self, PyObject *number) {
    Py_ssize_t state = PyLong_AsSsize_t(number);
    if (PyErr_Occurred() || !check_index(state, self->graph.state_count, "state")) return -1;
    return state;
}

/* Returns whether graph_mark_bounds can traverse the trie without looping or reading out of bounds. */
static bool is_valid_trie(const Core *core, const u32 *trie, Py_ssize_t words) {
    bool valid = words % 3 == 0;
    for (Py_ssize_t node = 0; valid && node < words; node += 3) {
        Py_ssize_t skip = trie[node + 2];
        valid = !skip || (trie[node] < core->slot_count && skip > node && skip <= words && skip % 3 == 0);
    }
    return valid;
}

/* Marks the states that match a trie from bound_trie.encode_trie. Requires an earlier call of decide. */
static PyObject *Graph_mark_bounds(GraphObject *self, PyObject *sequence) {
    Py_ssize_t words;
    u32 *trie = parse_u32_array(sequence, &words);
    if (!trie) return NULL;
    bool valid = self->graph.marks && is_valid_trie(self->graph.core, trie, words);
    if (valid) {
        Py_BEGIN_ALLOW_THREADS
        graph_mark_bounds(&self->graph, trie, (size_t)words);
        Py_END_ALLOW_THREADS
    }
    free(trie);
    if (!valid) return PyErr_Format(PyExc_ValueError, "mark_bounds() needs a finished decide() and a valid trie");
    Py_RETURN_NONE;
}

/* Returns the outgoing edges as (transition instance, target state). */
static PyObject *Graph_edges(GraphObject *self, PyObject *number) {
    const Graph *graph = &self->graph;
    int64_t state = parse_state(self, number);
    if (state < 0) return NULL;
    PyObject *edges = PyList_New(0);
    for (u32 e = graph->first_edge[state]; edges && e < graph->first_edge[state + 1]; e++)
        list_append_steal(&edges, Py_BuildValue("II", graph->edge_instance[e], graph->edge_target[e]));
    return edges;
}

/* Returns a state as one value id per field. */
static PyObject *Graph_value_ids(GraphObject *self, PyObject *number) {
    int64_t state = parse_state(self, number);
    if (state < 0) return NULL;
    graph_read_state(&self->graph, (u32)state, self->graph.scratch_rows);
    return rows_to_value_ids(self->graph.core, self->graph.scratch_rows);
}

/* Returns whether the state reaches a fair component while avoiding the goal; for a recovery, the goal. */
static PyObject *Graph_reaches_target(GraphObject *self, PyObject *number) {
    int64_t state = parse_state(self, number);
    return state < 0 ? NULL : PyBool_FromLong(self->graph.marks[state] & MARK_REACHES);
}

/* Returns the number of the state's component if a fair run can stay in that component. */
static PyObject *Graph_fair_component(GraphObject *self, PyObject *number) {
    int64_t state = parse_state(self, number);
    if (state < 0) return NULL;
    if (!(self->graph.marks[state] & MARK_FAIR)) Py_RETURN_NONE;
    return PyLong_FromUnsignedLong(self->graph.rindex[state]);
}

static PyObject *Graph_state_count(GraphObject *self, PyObject *Py_UNUSED(unused)) {
    return PyLong_FromUnsignedLong(self->graph.state_count);
}

static PyMethodDef methods[] = {
    {"build", (PyCFunction)Graph_build, METH_VARARGS, "build(seconds, memory_limit) -> stop reason"},
    {"set_query", (PyCFunction)Graph_set_query, METH_VARARGS, "set_query(recovery, goal, when or None, exempt_bounds)"},
    {"mark_bounds", (PyCFunction)Graph_mark_bounds, METH_O, "mark_bounds(trie)"},
    {"decide", (PyCFunction)Graph_decide, METH_VARARGS, "decide(seconds, memory_limit) -> stop reason"},
    {"last_miss", (PyCFunction)Graph_last_miss, METH_NOARGS, "last_miss() -> (tree, ids)"},
    {"find_violation", (PyCFunction)Graph_find_violation, METH_VARARGS, "find_violation(first, end) -> state or None"},
    {"edges", (PyCFunction)Graph_edges, METH_O, "edges(state) -> [(instance, state)]"},
    {"value_ids", (PyCFunction)Graph_value_ids, METH_O, "value_ids(state) -> value ids"},
    {"reaches_target", (PyCFunction)Graph_reaches_target, METH_O, "reaches_target(state) -> bool"},
    {"fair_component", (PyCFunction)Graph_fair_component, METH_O, "fair_component(state) -> number or None"},
    {"state_count", (PyCFunction)Graph_state_count, METH_NOARGS, "state_count() -> states"},
    {NULL, NULL, 0, NULL},
};

static PyType_Slot slots[] = {
    {Py_tp_doc, "The states of a completed search and all steps between them except faults."},
    {Py_tp_methods, methods},
    {Py_tp_init, Graph_init},
    {Py_tp_new, PyType_GenericNew},
    {Py_tp_dealloc, Graph_dealloc},
    {0, NULL},
};

PyType_Spec graph_spec = {"zabcheck.checker._core.Graph", sizeof(GraphObject), 0, Py_TPFLAGS_DEFAULT, slots};
