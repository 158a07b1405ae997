/* The Python type `Graph`. Creating one frees the visited set and frontier of a core that has finished its search.
 * _core.pyi documents the methods. */
#include "bindings/module.h"

#include "liveness/graph.h"

#include <stdlib.h>

typedef struct {
    PyObject_HEAD
    CoreObject *owner;
    Graph graph;
    Py_buffer states;
} GraphObject;

static void Graph_dealloc(GraphObject *self) {
    graph_close(&self->graph);
    PyBuffer_Release(&self->states);
    Py_XDECREF((PyObject *)self->owner);
    free_object((PyObject *)self);
}

/* Calls `allocate` for the memory of the packed states. Sets an exception on failure. */
static void attach_states(GraphObject *self, PyObject *allocate) {
    PyObject *storage = PyObject_CallFunction(allocate, "n", (Py_ssize_t)self->graph.state_bytes);
    if (storage && !PyObject_GetBuffer(storage, &self->states, PyBUF_WRITABLE)) {
        if ((size_t)self->states.len < self->graph.state_bytes) PyErr_SetString(PyExc_ValueError, "buffer too small");
        self->graph.states = self->states.buf;
    }
    Py_XDECREF(storage);
}

/* Attaches an empty graph to a core whose search is complete. */
static int Graph_init(GraphObject *self, PyObject *args, PyObject *kwargs) {
    static char *keywords[] = {"core",     "roles",          "level_sizes",   "memory_limit",
                               "allocate", "compare_states", "stores_faults", NULL};
    PyObject *owner, *role_list, *size_list, *allocate;
    int compare_states, stores_faults;
    unsigned long long memory_limit;
    if (!PyArg_ParseTupleAndKeywords(args, kwargs, "O!OOKOpp", keywords, CoreType, &owner, &role_list, &size_list,
                                     &memory_limit, &allocate, &compare_states, &stores_faults))
        return -1;
    Py_ssize_t role_count, level_count;
    u32 *roles = parse_u32_array(role_list, &role_count);
    u32 *level_sizes = roles ? parse_u32_array(size_list, &level_count) : NULL;
    Core *core = &((CoreObject *)owner)->core;
    if (level_sizes && role_count == (Py_ssize_t)core->transition_count && level_count && core->roots_assigned &&
        !self->owner) {
        Py_INCREF(owner);
        self->owner = (CoreObject *)owner;
        core->memory_limit = memory_limit;
        if (!graph_open(&self->graph, core, roles, level_sizes, (u32)level_count))
            PyErr_NoMemory();
        else
            attach_states(self, allocate);
        self->graph.compares_states = compare_states, self->graph.stores_faults = stores_faults;
    } else if (level_sizes) {
        PyErr_SetString(PyExc_ValueError, "build a graph once, after a search, with one role per transition");
    }
    free(roles), free(level_sizes);
    return PyErr_Occurred() ? -1 : 0;
}

/* Returns false with a ValueError set unless the method is called in the right order. */
static bool check_order(bool is_ready, const char *requirement) {
    if (!is_ready) PyErr_Format(PyExc_ValueError, "call %s first", requirement);
    return is_ready;
}

typedef enum { PHASE_BUILD, PHASE_LABEL, PHASE_DECIDE } Phase;

/* Runs a phase for one time slice, without the GIL; returns a STOP_* code. */
static PyObject *run_phase(GraphObject *self, PyObject *args, Phase phase) {
    double seconds;
    unsigned long long memory_limit;
    if (!PyArg_ParseTuple(args, "dK", &seconds, &memory_limit)) return NULL;
    CoreObject *owner = self->owner;
    Graph *graph = &self->graph;
    owner->core.memory_limit = memory_limit;
    int outcome;
    Py_BEGIN_ALLOW_THREADS
    outcome = phase == PHASE_BUILD   ? graph_build(graph, owner->initial_rows, owner->initial_count, seconds)
              : phase == PHASE_LABEL ? graph_label(graph, seconds)
                                     : graph_decide(graph, seconds);
    Py_END_ALLOW_THREADS
    return PyLong_FromLong(outcome);
}

static PyObject *Graph_build(GraphObject *self, PyObject *args) { return run_phase(self, args, PHASE_BUILD); }

static PyObject *Graph_label(GraphObject *self, PyObject *args) {
    return check_order(self->graph.labels, "set_labels()") ? run_phase(self, args, PHASE_LABEL) : NULL;
}

static PyObject *Graph_decide(GraphObject *self, PyObject *args) {
    return check_order(self->graph.marks, "set_closure() or set_query()") ? run_phase(self, args, PHASE_DECIDE) : NULL;
}

static PyObject *Graph_position(GraphObject *self, PyObject *Py_UNUSED(unused)) {
    return PyLong_FromUnsignedLongLong(atomic_load(&self->graph.loop_next));
}

static PyObject *Graph_next_miss(GraphObject *self, PyObject *Py_UNUSED(unused)) {
    const Core *core = self->graph.core;
    const Miss *miss = graph_next_miss(&self->graph);
    if (!miss) Py_RETURN_NONE;
    return build_miss_tuple(core, miss->instance + (miss->kind == MISS_PREDICATE) * core->transition_count, miss->rows);
}

static PyObject *Graph_set_labels(GraphObject *self, PyObject *sequence) {
    Graph *graph = &self->graph;
    Py_ssize_t count;
    if (!check_order(graph->level == graph->level_count, "build()")) return NULL;
    if (graph->bound_matches) return PyErr_Format(PyExc_ValueError, "set the labels once");
    u32 *predicates = parse_indexes(sequence, &count, graph->core->predicate_count, "predicate");
    if (predicates && !graph_set_labels(graph, predicates, (u32)count)) PyErr_NoMemory();
    free(predicates);
    return PyErr_Occurred() ? NULL : Py_NewRef(Py_None);
}

static PyObject *Graph_set_closure(GraphObject *self, PyObject *args) {
    Graph *graph = &self->graph;
    PyObject *sequence;
    int exempt_bounds;
    Py_ssize_t count;
    if (!PyArg_ParseTuple(args, "Op", &sequence, &exempt_bounds)) return NULL;
    u32 *labels = parse_indexes(sequence, &count, graph->predicate_count, "label");
    if (labels && check_index(count - 1, MAX_TARGETS, "target") &&
        !graph_set_closure(graph, labels, (u32)count, exempt_bounds))
        PyErr_NoMemory();
    free(labels);
    return PyErr_Occurred() ? NULL : Py_NewRef(Py_None);
}

/* Converts a label's index, or None, to the label or NULL. Returns false with an exception set on failure. */
static bool parse_label(const Graph *graph, PyObject *number, Label *label) {
    *label = NULL;
    if (number == Py_None) return true;
    Py_ssize_t index = PyLong_AsSsize_t(number);
    if (PyErr_Occurred() || !check_index(index, graph->predicate_count, "label")) return false;
    *label = graph->labels[index];
    return true;
}

static PyObject *Graph_set_query(GraphObject *self, PyObject *args) {
    PyObject *goal_index, *trigger_index, *spare_index;
    Label goal, trigger, spare;
    int is_recovery, exempt_bounds, outlasts_faults;
    if (!PyArg_ParseTuple(args, "pO!OOpp", &is_recovery, &PyLong_Type, &goal_index, &trigger_index, &spare_index,
                          &exempt_bounds, &outlasts_faults) ||
        !parse_label(&self->graph, goal_index, &goal) || !parse_label(&self->graph, trigger_index, &trigger) ||
        !parse_label(&self->graph, spare_index, &spare))
        return NULL;
    if (!graph_set_query(&self->graph, is_recovery, goal, trigger, spare, exempt_bounds, outlasts_faults))
        return PyErr_NoMemory();
    Py_RETURN_NONE;
}

static PyObject *Graph_find_violation(GraphObject *self, PyObject *Py_UNUSED(unused)) {
    if (!check_order(self->graph.goal && self->graph.pass == PASS_COMPLETE, "set_query() and decide()")) return NULL;
    u32 state = graph_find_violation(&self->graph);
    if (state == NO_ID) Py_RETURN_NONE;
    return PyLong_FromUnsignedLong(state);
}

static PyObject *Graph_is_triggered(GraphObject *self, PyObject *Py_UNUSED(unused)) {
    return check_order(self->graph.goal, "set_query()") ? PyBool_FromLong(graph_is_triggered(&self->graph)) : NULL;
}

/* Converts an argument to a state number. Returns -1 with an exception set if it is out of range. */
static int64_t parse_state(const GraphObject *self, PyObject *number) {
    if (!check_order(self->graph.goal, "set_query()")) return -1;
    Py_ssize_t state = PyLong_AsSsize_t(number);
    if (PyErr_Occurred() || !check_index(state, self->graph.state_count, "state")) return -1;
    return state;
}

/* Returns the outgoing edges as (transition instance, target state). */
static PyObject *Graph_edges(GraphObject *self, PyObject *number) {
    const Graph *graph = &self->graph;
    int64_t state = parse_state(self, number);
    if (state < 0) return NULL;
    PyObject *edges = PyList_New(0);
    for (EdgeRange range = read_edges(graph->workers, (u32)state); edges && range.next < range.end; range.next++)
        list_append_steal(&edges, Py_BuildValue("II", range.next->instance, range.next->target));
    return edges;
}

/* Returns a state as one value id per field. */
static PyObject *Graph_value_ids(GraphObject *self, PyObject *number) {
    int64_t state = parse_state(self, number);
    if (state < 0) return NULL;
    return rows_to_value_ids(self->graph.core, graph_read_state(&self->graph, (u32)state));
}

static PyObject *Graph_is_at_bound(GraphObject *self, PyObject *number) {
    int64_t state = parse_state(self, number);
    return state < 0 ? NULL : PyBool_FromLong(has_bit(self->graph.at_bound, (u32)state));
}

/* Returns whether the state reaches a fair component while avoiding the goal. */
static PyObject *Graph_reaches_target(GraphObject *self, PyObject *number) {
    int64_t state = parse_state(self, number);
    return state < 0 ? NULL : PyBool_FromLong(self->graph.marks[state] & MARK_TARGETS);
}

/* Returns the number of the state's component if a fair run can stay in that component. */
static PyObject *Graph_fair_component(GraphObject *self, PyObject *number) {
    int64_t state = parse_state(self, number);
    if (state < 0) return NULL;
    if (!(self->graph.marks[state] & MARK_FAIR)) Py_RETURN_NONE;
    return PyLong_FromUnsignedLong(self->graph.rindex[state]);
}

static PyMethodDef methods[] = {
    {"build", (PyCFunction)Graph_build, METH_VARARGS, "build(seconds, memory_limit) -> stop reason"},
    {"set_labels", (PyCFunction)Graph_set_labels, METH_O, "set_labels(predicates)"},
    {"label", (PyCFunction)Graph_label, METH_VARARGS, "label(seconds, memory_limit) -> stop reason"},
    {"position", (PyCFunction)Graph_position, METH_NOARGS, "position() -> number of states"},
    {"next_miss", (PyCFunction)Graph_next_miss, METH_NOARGS, "next_miss() -> (tree, ids) or None"},
    {"set_closure", (PyCFunction)Graph_set_closure, METH_VARARGS, "set_closure(labels, exempt_bounds)"},
    {"set_query", (PyCFunction)Graph_set_query, METH_VARARGS, "set_query(recovery, goal, trigger, spare, *flags)"},
    {"is_triggered", (PyCFunction)Graph_is_triggered, METH_NOARGS, "is_triggered() -> bool"},
    {"decide", (PyCFunction)Graph_decide, METH_VARARGS, "decide(seconds, memory_limit) -> stop reason"},
    {"find_violation", (PyCFunction)Graph_find_violation, METH_NOARGS, "find_violation() -> state or None"},
    {"edges", (PyCFunction)Graph_edges, METH_O, "edges(state) -> [(instance, state)]"},
    {"value_ids", (PyCFunction)Graph_value_ids, METH_O, "value_ids(state) -> value ids"},
    {"is_at_bound", (PyCFunction)Graph_is_at_bound, METH_O, "is_at_bound(state) -> bool"},
    {"reaches_target", (PyCFunction)Graph_reaches_target, METH_O, "reaches_target(state) -> bool"},
    {"fair_component", (PyCFunction)Graph_fair_component, METH_O, "fair_component(state) -> number or None"},
    {NULL, NULL, 0, NULL},
};

static PyType_Slot slots[] = {
    {Py_tp_doc, "The states of a completed search and the steps between them."},
    {Py_tp_methods, methods},
    {Py_tp_init, Graph_init},
    {Py_tp_new, PyType_GenericNew},
    {Py_tp_dealloc, Graph_dealloc},
    {0, NULL},
};

PyType_Spec graph_spec = {"zabcheck.checker._core.Graph", sizeof(GraphObject), 0, Py_TPFLAGS_DEFAULT, slots};
