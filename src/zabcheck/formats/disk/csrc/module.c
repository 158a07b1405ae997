/* The Python module, which _native.pyi documents. Each call releases the GIL. */
#define PY_SSIZE_T_CLEAN
#include <Python.h>

#include "disk.h"

#include <stdlib.h>

/* A converter for "O&". The argument keeps the memory alive, and it is immutable. */
static int to_bytes(PyObject *object, void *result) {
    char *data;
    Py_ssize_t size;
    if (PyBytes_AsStringAndSize(object, &data, &size)) return 0;
    *(Bytes *)result = (Bytes){(const u8 *)data, (size_t)size};
    return 1;
}

static bool check_position(Bytes buffer, Py_ssize_t position) {
    if (position >= 0 && (size_t)position <= buffer.size) return true;
    PyErr_SetString(PyExc_IndexError, "the position is outside the buffer");
    return false;
}

static PyObject *module_scan_records(PyObject *Py_UNUSED(module), PyObject *args) {
    Bytes buffer;
    Py_ssize_t position, max_count;
    if (!PyArg_ParseTuple(args, "O&nn", to_bytes, &buffer, &position, &max_count) || !check_position(buffer, position))
        return NULL;
    RecordScan *scan = malloc(sizeof *scan);
    if (!scan) return PyErr_NoMemory();
    Py_BEGIN_ALLOW_THREADS
    scan_records(buffer, (size_t)position, (size_t)max_count, scan);
    Py_END_ALLOW_THREADS
    PyObject *result = Py_BuildValue("ny#y#", (Py_ssize_t)scan->end, (const char *)scan->fingerprints,
                                     (Py_ssize_t)(scan->count * sizeof *scan->fingerprints),
                                     (const char *)scan->headers, (Py_ssize_t)(scan->count * sizeof *scan->headers));
    free(scan);
    return result;
}

static int compare_acl_keys(const void *one, const void *other) { return memcmp(one, other, ACL_KEY_SIZE); }

static bool may_skip(const SnapshotNode *node, u64 zxid, Bytes acl_keys) {
    return !are_equal(node->path, CONFIG_NODE) && get64(node->stat + CZXID) <= zxid &&
           (!acl_keys.data ||
            bsearch(node->acl_key, acl_keys.data, acl_keys.size / ACL_KEY_SIZE, ACL_KEY_SIZE, compare_acl_keys));
}

static PyObject *module_skip_nodes(PyObject *Py_UNUSED(module), PyObject *args) {
    Bytes buffer, acl_keys = {0};
    Py_ssize_t position;
    unsigned long long zxid = UINT64_MAX;
    if (!PyArg_ParseTuple(args, "O&n|KO&", to_bytes, &buffer, &position, &zxid, to_bytes, &acl_keys) ||
        !check_position(buffer, position))
        return NULL;
    Bytes rest = {buffer.data + position, buffer.size - (size_t)position};
    Py_BEGIN_ALLOW_THREADS
    SnapshotNode node;
    for (Bytes next = rest; read_node(&next, &node) && may_skip(&node, zxid, acl_keys);) rest = next;
    Py_END_ALLOW_THREADS
    return PyLong_FromSize_t(buffer.size - rest.size);
}

static PyMethodDef functions[] = {
    {"scan_records", module_scan_records, METH_VARARGS, NULL},
    {"skip_nodes", module_skip_nodes, METH_VARARGS, NULL},
    {NULL, NULL, 0, NULL},
};

static struct PyModuleDef module_def = {
    PyModuleDef_HEAD_INIT, "_native", "The native disk readers.", -1, functions, NULL, NULL, NULL, NULL};

PyMODINIT_FUNC PyInit__native(void) { return PyModule_Create(&module_def); }
