"""The interpreter's stack of a function that waits: its unfinished expressions, as of a ``for``.

CPython shows them to nobody for a function that is no generator. They are read from where the interpreter has them;
``_PyInterpreterFrame`` is laid out alike in the versions named here.
"""

from __future__ import annotations

import ctypes
import dis
import sys
from bisect import bisect_right
from functools import cache
from itertools import pairwise
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.live_variables import NO_FALLTHROUGH_OPS

if TYPE_CHECKING:
    from types import CodeType, FrameType

CAN_READ_FRAMES = (
    sys.implementation.name == "cpython"
    and (3, 11) <= sys.version_info[:2] <= (3, 13)
    and object.__basicsize__ == 16  # 64 bits, and neither a debug build nor one without the global lock
)
"""True if this interpreter's frames can be read."""

F_FRAME, STACKTOP, LOCALSPLUS = 24, 64, 72
"""Offsets in bytes: of the interpreter's frame in a frame object, and of two fields in that."""


def read_value_stack(frame: FrameType) -> tuple[int, list[Any]]:
    """The offset of the instruction at which a frame waits, and the values on its stack; ``None`` where it is empty."""
    code = frame.f_code
    offsets, depths = _compute_stack_depths(code)
    at = offsets[bisect_right(offsets, frame.f_lasti) - 1]
    inner = ctypes.c_void_p.from_address(id(frame) + F_FRAME).value or 0
    top = ctypes.c_int.from_address(inner + STACKTOP).value
    first = len({*code.co_varnames, *code.co_cellvars}) + len(code.co_freevars)
    if top < 0:  # a function written in C was called: what it was given is still there
        top = first + depths[at]
    places = (ctypes.c_void_p.from_address(inner + LOCALSPLUS + 8 * n).value for n in range(first, top))
    return at, [ctypes.cast(place, ctypes.py_object).value if place else None for place in places]


@cache
def _compute_stack_depths(code: CodeType) -> tuple[list[int], dict[int, int]]:
    """The offsets of a function's instructions, and how many values are on the stack before each."""
    instructions = {one.offset: one for one in dis.get_instructions(code)}
    offsets = list(instructions)
    after = dict(pairwise(offsets))
    entries = dis.Bytecode(code).exception_entries  # type: ignore[attr-defined] # missing in typeshed
    todo = [(0, 0), *((entry.target, entry.depth + 1 + entry.lasti) for entry in entries)]
    depths: dict[int, int] = {}
    while todo:
        at, depth = todo.pop()
        if at in depths:
            continue
        depths[at] = depth
        one = instructions[at]
        argument = one.arg if one.opcode >= dis.HAVE_ARGUMENT else None
        if one.opcode in dis.hasjrel or one.opcode in dis.hasjabs:
            todo.append((one.argval, depth + dis.stack_effect(one.opcode, argument, jump=True)))
        if at in after and not one.opname.startswith(NO_FALLTHROUGH_OPS):
            todo.append((after[at], depth + dis.stack_effect(one.opcode, argument, jump=False)))
    return offsets, depths
