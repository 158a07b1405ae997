/* The methods of `Core` that continue another core's search, whose fields are grouped into other blocks.
 *
 * Both cores must have the same tables, so that value ids agree, and the source must be between two levels. The work
 * is split in two, so that all MPI ranks can finish the step that may fail before any of them changes its source.
 */
#include "bindings/module.h"

#include <stdlib.h>

/* Returns the core of `object` if it has the same fields and store as `core`; otherwise NULL, with an exception. */
static Core *get_source(const Core *core, PyObject *object) {
    Core *source = PyObject_TypeCheck(object, CoreType) ? &((CoreObject *)object)->core : NULL;
    if (source && source != core && source->field_count == core->field_count && source->store == core->store &&
        source->transition_count == core->transition_count && source->visited.buckets && !source->next_chunks)
        return source;
    PyErr_SetString(PyExc_ValueError, "the search cannot be continued by this core");
    return NULL;
}

static void copy_frontier(Core *core, const Core *source) {
    Worker *worker = &core->workers[0];
    u32 *source_rows = alloc_isolated(source->block_count, sizeof(u32));
    u32 *rows = alloc_isolated(core->block_count, sizeof(u32)), *ids = alloc_isolated(core->field_count, sizeof(u32));
    for (const FrontierChunk *chunk = source->current_chunks; chunk; chunk = chunk->next)
        for (u32 i = 0; i < chunk->count && core_fits(core, core->allocated); i++, worker->new_states++) {
            chunk_read_state(source, chunk, i, source_rows);
            regroup_state(core, source, source_rows, rows, ids);
            worker_load(worker, rows);
            frontier_append(worker, &worker->current, 1);
        }
    free(source_rows), free(rows), free(ids);
    advance_level(core);
    core->previous_level_size = source->previous_level_size;
}

/* Copies the source's current level and counters, and its visited set if the store is exact. Returns false if they
 * exceed the memory limit; the core must then be discarded. */
PyObject *Core_copy_search(CoreObject *self, PyObject *args) {
    PyObject *object;
    unsigned long long memory_limit;
    if (!PyArg_ParseTuple(args, "OK", &object, &memory_limit)) return NULL;
    Core *core = &self->core, *source = get_source(core, object);
    if (!source) return NULL;
    core->memory_limit = memory_limit > source->allocated ? memory_limit - source->allocated : 0;
    if (!core->roots_assigned) assign_tree_roots(core);
    keys_choose_layout(core);
    reset_workers(core);
    Worker *worker = &core->workers[0];
    Counters sum = sum_counters(source);
    worker->generated = sum.generated;
    worker->terminal = sum.terminal;
    worker->deadlocks = sum.deadlocks;
    worker->orbit_states = sum.orbit_states;
    for (u32 w = 0; w < source->worker_count; w++)
        for (u32 t = 0; t < core->transition_count; t++) worker->fired[t] += source->workers[w].fired[t];
    copy_frontier(core, source);
    return PyBool_FromLong(core->current_level_size == source->current_level_size &&
                           (core->store != STORE_EXACT || keys_copy_exact(core, source)));
}

/* Completes copy_search by taking the source's fingerprints, which do not depend on the blocks. */
PyObject *Core_take_fingerprints(CoreObject *self, PyObject *object) {
    Core *core = &self->core, *source = get_source(core, object);
    if (!source) return NULL;
    if (core->store == STORE_FINGERPRINT) {
        core->visited = source->visited;
        source->visited = (VisitedSet){0};
        core->allocated += visited_bytes(&core->visited);
        source->allocated -= visited_bytes(&core->visited);
    }
    Py_RETURN_NONE;
}
