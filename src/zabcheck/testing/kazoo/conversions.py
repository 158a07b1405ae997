"""Lets ``int()`` and ``float()`` of a symbolic number stay symbolic.

Python copies the result of ``__int__`` into a plain `int`. So in code that uses a clock or a random number, calls of
these two builtins are redirected, by renaming the global that they load. Other conversions are rejected, unless the
result is only formatted. Likewise, ``str(data, encoding)`` is redirected so that it keeps the marks of `stamps`.
"""

import ast
import dis
import linecache
from collections.abc import Iterator
from functools import cache
from itertools import islice
from types import CodeType, FrameType

# builtin -> the name under which its replacement is added to `builtins`
REDIRECTED_NAMES = {"int": "_zabcheck_int", "float": "_zabcheck_float", "str": "_zabcheck_str"}

_SOURCE_NAMES = frozenset(
    {"time", "time_ns", "monotonic", "perf_counter", "timestamp", "total_seconds", "random", "uniform"}
    | {"randint", "randrange", "loads"}
)
_ENCODINGS = frozenset({"utf-8", "utf8", "ascii", "latin-1", "latin1"})
_LOGGING_FUNCTIONS = frozenset(
    {"print", "trace", "debug", "info", "warning", "error", "exception", "critical", "log"}
)
_FORMATTING_FUNCTIONS = frozenset({"str", "format", "strftime"})


def redirect_conversions(code: CodeType) -> CodeType:
    """Return ``code`` with its conversions redirected, or ``code`` itself if it has none that concern a clock."""
    constants = tuple(redirect_conversions(x) if isinstance(x, CodeType) else x for x in code.co_consts)
    names = code.co_names
    redirected = set() if _SOURCE_NAMES.isdisjoint(names) else {"int", "float"}
    if "str" in names and any(type(x) is str and x.lower() in _ENCODINGS for x in constants):
        redirected.add("str")
    if not redirected.isdisjoint(names):
        # The low bit of LOAD_GLOBAL's argument marks a call. Any other use, as in isinstance(), needs the real class.
        uses = [one for one in dis.get_instructions(code) if one.opcode in dis.hasname]
        kept = {one.argval for one in uses if not (one.opname == "LOAD_GLOBAL" and (one.arg or 0) & 1)}
        names = tuple(REDIRECTED_NAMES[name] if name in redirected - kept else name for name in names)
    if names == code.co_names and all(new is old for new, old in zip(constants, code.co_consts, strict=True)):
        return code
    return code.replace(co_names=names, co_consts=constants)


def is_only_formatted(frame: FrameType) -> bool:
    """Return whether the value of the expression that ``frame`` is evaluating goes straight into text."""
    return _get_span(frame.f_code, frame.f_lasti) in _find_formatted_spans(_read_source(frame))


def is_only_logged(frame: FrameType) -> bool:
    """Return whether the value of the expression that ``frame`` is evaluating is only printed or logged."""
    return _get_span(frame.f_code, frame.f_lasti) in _find_logged_spans(_read_source(frame))


def _read_source(frame: FrameType) -> str:
    return "".join(linecache.getlines(frame.f_code.co_filename))


@cache
def _get_span(code: CodeType, offset: int) -> tuple[int | None, ...]:
    return next(islice(code.co_positions(), offset // 2, None))


@cache
def _find_formatted_spans(source: str) -> set[tuple[int | None, ...]]:
    """Return the positions of the expressions that are formatted or logged."""
    formatted: list[ast.expr] = []
    for node in ast.walk(ast.parse(source)):
        match node:
            case ast.FormattedValue(value=value) | ast.Call(func=ast.Name(id="str"), args=[value]):
                formatted.append(value)
            case ast.BinOp(left=ast.Constant(value=str() | bytes()), op=ast.Mod(), right=right):
                formatted += [node, *(right.elts if isinstance(right, ast.Tuple) else [right])]
            case ast.Call(
                func=ast.Attribute(attr="format" | "strftime" | "debug" | "info" | "warning" | "error")
            ):
                formatted += node.args
    return set(map(_get_node_span, formatted))


@cache
def _find_logged_spans(source: str) -> set[tuple[int | None, ...]]:
    """Return the positions of the expressions that are logged, directly or through a variable with no other use."""
    nodes = list(ast.walk(ast.parse(source)))
    calls = (node.value for node in nodes if isinstance(node, ast.Expr) and isinstance(node.value, ast.Call))
    logs = (call for call in calls if _get_name(call.func) in _LOGGING_FUNCTIONS)
    logged = {part for call in logs for part in (call, *_iterate_arguments(call))}
    loads = (node for node in nodes if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Load))
    used = {node.id for node in loads if node not in logged}
    for node in nodes:
        match node:
            case ast.Assign(targets=[ast.Name(id=name)], value=value) if name not in used:
                logged.update(_iterate_text_parts(value))
    return set(map(_get_node_span, logged))


def _iterate_arguments(call: ast.Call) -> Iterator[ast.expr]:
    for argument in (*call.args, *(keyword.value for keyword in call.keywords)):
        yield from _iterate_text_parts(argument)


def _iterate_text_parts(node: ast.expr) -> Iterator[ast.expr]:
    """Yield an expression, and those that it formats."""
    yield node
    match node:
        case ast.JoinedStr(values=parts) | ast.Tuple(elts=parts):
            for part in parts:
                yield from _iterate_text_parts(part)
        case ast.FormattedValue(value=value):
            yield from _iterate_text_parts(value)
        case ast.BinOp(left=left, op=ast.Add() | ast.Mod(), right=right):
            yield from _iterate_text_parts(left)
            yield from _iterate_text_parts(right)
        case ast.Call(func=function) if _get_name(function) in _FORMATTING_FUNCTIONS:
            yield from _iterate_arguments(node)


def _get_name(node: ast.expr) -> str:
    return getattr(node, "id", "") or getattr(node, "attr", "")


def _get_node_span(node: ast.expr) -> tuple[int | None, ...]:
    return node.lineno, node.end_lineno, node.col_offset, node.end_col_offset
