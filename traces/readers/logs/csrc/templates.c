/* Matches log records against the templates of templates.py. _templates.pyi documents the module. */
#define PY_SSIZE_T_CLEAN
#include <Python.h>

#include <string.h>

/* The instructions of a template. Any other byte matches itself. MARK is followed by the index of a field's bound. */
enum { DIGIT = 1, DECIMAL, HEXADECIMAL, MARK };
enum { MINUTE, SECOND, FRACTION, THREAD, MESSAGE, FIELD_COUNT };
/* A longer number may exceed what a layout accepts. */
enum { MAX_DECIMAL_DIGITS = 9, MAX_HEXADECIMAL_DIGITS = 16 };

typedef struct {
    const char *start, *end;
} Span;

static bool get_span(PyObject *bytes, Span *span) {
    char *data;
    Py_ssize_t size;
    if (!bytes || PyBytes_AsStringAndSize(bytes, &data, &size)) return false;
    *span = (Span){data, data + size};
    return true;
}

static bool is_digit(char c, bool is_hexadecimal) {
    return (c >= '0' && c <= '9') || (is_hexadecimal && c >= 'a' && c <= 'f');
}

/* Returns the end of the match at the start of `text`, or NULL. An unmarked field is empty. */
static const char *match_template(Span template, Span text, Span fields[FIELD_COUNT]) {
    const char *at = text.start;
    for (int field = 0; field < FIELD_COUNT; field++) fields[field] = (Span){at, at};
    for (const char *code = template.start; code < template.end; code++) {
        if ((unsigned char)*code > MARK) {
            if (at == text.end || *at++ != *code) return NULL;
        } else if (*code == MARK) {
            unsigned bound = ++code < template.end ? (unsigned char)*code : 2 * FIELD_COUNT;
            if (bound >= 2 * FIELD_COUNT) return NULL;
            fields[bound / 2].end = at;
            if (bound % 2 == 0) fields[bound / 2].start = at;
        } else {
            int limit = *code == DECIMAL ? MAX_DECIMAL_DIGITS : *code == HEXADECIMAL ? MAX_HEXADECIMAL_DIGITS : 1;
            const char *first = at;
            while (at < text.end && at - first < limit && is_digit(*at, *code == HEXADECIMAL)) at++;
            if (at == first) return NULL;
        }
    }
    return at;
}

/* Returns the value of decimal digits, and sets `scale` to the power of ten that makes them a fraction. */
static double parse_digits(Span digits, double *scale) {
    double value = 0;
    for (*scale = 1; digits.start < digits.end; *scale *= 10) value = 10 * value + (*digits.start++ - '0');
    return value;
}

static Py_ssize_t get_size(Span span) { return span.end - span.start; }

/* Counts the newlines in `text`, and moves `line` to the position after the last. */
static Py_ssize_t count_lines(Span text, const char **line) {
    Py_ssize_t count = 0;
    for (const char *at; (at = memchr(text.start, '\n', (size_t)get_size(text))); count++) *line = text.start = at + 1;
    return count;
}

static PyObject *merge_records(PyObject *module, PyObject *arguments) {
    PyObject *chunk_object, *keyword_ends, *templates, *parse_minute, *merge;
    Py_ssize_t position, number, index, stop;
    Span chunk, minute = {NULL, NULL};
    if (!PyArg_ParseTuple(arguments, "OnnO!nnO!OO", &chunk_object, &position, &number, &PyList_Type, &keyword_ends,
                          &index, &stop, &PyTuple_Type, &templates, &parse_minute, &merge) ||
        !get_span(chunk_object, &chunk))
        return NULL;
    PyObject *last_run = NULL; /* borrowed from the templates, which are immutable */
    double last_wall = 0, minute_start = 0;
    for (; index < stop; index++) {
        PyObject *item = PyList_GetItem(keyword_ends, index);
        Py_ssize_t keyword_end = item ? PyLong_AsSsize_t(item) : -1;
        if (PyErr_Occurred()) return NULL;
        if (position < 0 || keyword_end > get_size(chunk)) return PyErr_Format(PyExc_IndexError, "outside the chunk");
        if (keyword_end <= position) continue;

        Span fields[FIELD_COUNT], template, record = {chunk.start + position, chunk.end};
        Py_ssize_t skipped = count_lines((Span){record.start, chunk.start + keyword_end}, &record.start);
        PyObject *entry = NULL;
        const char *end = NULL;
        for (Py_ssize_t candidate = 0; !end && candidate < PyTuple_Size(templates); candidate++) {
            entry = PyTuple_GetItem(templates, candidate);
            if (!get_span(PyTuple_GetItem(entry, 0), &template)) return NULL;
            end = match_template(template, record, fields);
        }
        if (!end) break;

        Py_ssize_t size = get_size(fields[MINUTE]);
        if (!minute.start || size != get_size(minute) || memcmp(minute.start, fields[MINUTE].start, (size_t)size)) {
            minute = fields[MINUTE];
            PyObject *parsed = PyObject_CallFunction(parse_minute, "y#", minute.start, size);
            bool is_valid = parsed && parsed != Py_None;
            if (is_valid) minute_start = PyFloat_AsDouble(parsed);
            Py_XDECREF(parsed);
            if (PyErr_Occurred()) return NULL;
            if (!is_valid) break;
        }
        /* The same operations as in parse_wall_time, so that the result is rounded alike. */
        double scale, wall = minute_start + parse_digits(fields[SECOND], &scale);
        double fraction = parse_digits(fields[FRACTION], &scale);
        wall += fraction / scale;

        PyObject *run = PyTuple_GetItem(entry, 1);
        PyObject *merged = run ? PyObject_CallFunction(merge, "Od(y#y#)n", run, wall, fields[THREAD].start,
                                                       get_size(fields[THREAD]), fields[MESSAGE].start,
                                                       get_size(fields[MESSAGE]), number + skipped + 1)
                               : NULL;
        if (!merged) return NULL;
        bool is_merged = merged == Py_True;
        Py_DECREF(merged);
        if (!is_merged) break;
        number += skipped + count_lines((Span){record.start, end}, &record.start);
        position = end - chunk.start;
        last_run = run;
        last_wall = wall;
    }
    return last_run ? Py_BuildValue("nnOd", position, number, last_run, last_wall) : Py_NewRef(Py_None);
}

static PyMethodDef functions[] = {{"merge_records", merge_records, METH_VARARGS, NULL}, {NULL, NULL, 0, NULL}};

static struct PyModuleDef module_def = {
    PyModuleDef_HEAD_INIT, "_templates", "The matcher of log templates.", -1, functions, NULL, NULL, NULL, NULL};

PyMODINIT_FUNC PyInit__templates(void) { return PyModule_Create(&module_def); }
