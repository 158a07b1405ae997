"""Lets ``int()`` and ``float()`` of a symbolic number stay symbolic.

Python copies the result of ``__int__`` into a plain `int`. So in code that uses a clock or a random number, calls of
these two builtins are redirected, by renaming the global that they load. Other conversions are rejected, unless the
result is only formatted.
"""

from __future__ import annotations

import ast
import dis
import linecache
from functools import cache
from itertools import islice
from types import CodeType, FrameType

# builtin -> the name under which its replacement is added to `builtins`
REDIRECTED_NAMES = {"int": "_zabcheck_int", "float": "_zabcheck_float"}

_SOURCE_NAMES = frozenset(
    {"time", "time_ns", "monotonic", "perf_counter", "timestamp", "total_seconds", "random", "uniform"}
)


def redirect_conversions(code: CodeType) -> CodeType:
    """Return ``code`` with its conversions redirected, or ``code`` itself if it has none that concern a clock."""
    constants = tuple(redirect_conversions(x) if isinstance(x, CodeType) else x for x in code.co_consts)
    names = code.co_names
    if not _SOURCE_NAMES.isdisjoint(names) and not REDIRECTED_NAMES.keys().isdisjoint(names):
        # The low bit of LOAD_GLOBAL's argument marks a call. Any other use, as in isinstance(), needs the real class.
        uses = [one for one in dis.get_instructions(code) if one.opcode in dis.hasname]
        kept = {one.argval for one in uses if not (one.opname == "LOAD_GLOBAL" and (one.arg or 0) & 1)}
        names = tuple(name if name in kept else REDIRECTED_NAMES.get(name, name) for name in names)
    if names == code.co_names and all(new is old for new, old in zip(constants, code.co_consts, strict=True)):
        return code
    return code.replace(co_names=names, co_consts=constants)


def is_only_formatted(frame: FrameType) -> bool:
    """Return whether the value of the expression that ``frame`` is evaluating goes straight into text."""
    source = "".join(linecache.getlines(frame.f_code.co_filename))
    return _get_span(frame.f_code, frame.f_lasti) in _find_formatted_spans(source)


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
            case ast.Call(func=ast.Attribute(attr="format" | "debug" | "info" | "warning" | "error")):
                formatted += node.args
    return {(node.lineno, node.end_lineno, node.col_offset, node.end_col_offset) for node in formatted}
