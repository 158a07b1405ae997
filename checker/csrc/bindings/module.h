/* Things that the Python types share. */
#ifndef ZABCHECK_MODULE_H
#define ZABCHECK_MODULE_H

#define PY_SSIZE_T_CLEAN
#include <Python.h>

#include "core.h"

typedef struct {
    PyObject_HEAD
    Core core;
    Simulation simulation;
    u32 *initial;
    u32 initials;
} Object;

extern PyTypeObject *CoreType;
extern PyType_Spec graph_spec;

/* A sequence of whole numbers as a malloc'ed array; NULL with an exception set otherwise. */
int64_t *numbers(PyObject *sequence, Py_ssize_t *count);
u32 *small_numbers(PyObject *sequence, Py_ssize_t *count);
bool in_range(Py_ssize_t value, size_t end, const char *what);
/* Frees the memory of an object that holds nothing any more. */
void free_object(PyObject *self);
/* Appends what was just made to a list, which becomes NULL if either was not made. */
void append(PyObject **list, PyObject *item);
PyObject *rows_from(const Block *block, u32 first);
PyObject *ids_of_rows(const Core *core, const u32 *rows);
PyObject *miss_object(const Core *core, u32 tree, const u32 *rows);
void open_workers(Core *core);

/* The sum of what the workers have counted. */
typedef struct {
    u64 generated, terminal, deadlocks, orbit_states, new_states;
} Counters;

Counters counters(const Core *core);

typedef PyObject *Method(Object *self, PyObject *args);
Method Core_fired;
/* checkpoint_module.c */
Method Core_dump, Core_write_frontier, Core_slots, Core_load;
/* exchange_module.c */
Method Core_new_rows, Core_receive_rows, Core_take_outboxes, Core_receive_states, Core_trail_end, Core_sources;

#endif
