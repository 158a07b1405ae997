"""Reads the value stack of a suspended CPython frame: its partly evaluated expressions, such as a ``for`` iterator.

CPython has no API for the stack of a frame that is not a generator's. It is read with ctypes from
``_PyInterpreterFrame``, whose layout is the same in the versions that `CAN_READ_FRAMES` accepts.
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
    and object.__basicsize__ == 16  # 64-bit, and neither a debug nor a free-threaded build
)

# Byte offsets of PyFrameObject.f_frame, and of stacktop and localsplus in _PyInterpreterFrame.
F_FRAME, STACKTOP, LOCALSPLUS = 24, 64, 72


def read_value_stack(frame: FrameType) -> tuple[int, list[Any]]:
    """Return the instruction offset of a suspended frame and the values on its stack, with ``None`` for NULL slots."""
    code = frame.f_code
    offsets, depths = _compute_stack_depths(code)
    offset = offsets[bisect_right(offsets, frame.f_lasti) - 1]
    frame_address = ctypes.c_void_p.from_address(id(frame) + F_FRAME).value or 0
    top = ctypes.c_int.from_address(frame_address + STACKTOP).value
    first = len({*code.co_varnames, *code.co_cellvars}) + len(code.co_freevars)
    if top < 0:  # inside a call to a C function, whose arguments are still on the stack
        top = first + depths[offset]
    addresses = (
        ctypes.c_void_p.from_address(frame_address + LOCALSPLUS + 8 * n).value for n in range(first, top)
    )
    return offset, [
        ctypes.cast(address, ctypes.py_object).value if address else None for address in addresses
    ]


@cache
def _compute_stack_depths(code: CodeType) -> tuple[list[int], dict[int, int]]:
    """Return the instruction offsets of a code object, and the stack depth before each reachable instruction."""
    instructions = {instruction.offset: instruction for instruction in dis.get_instructions(code)}
    offsets = list(instructions)
    next_offset = dict(pairwise(offsets))
    entries = dis.Bytecode(code).exception_entries  # type: ignore[attr-defined] # missing in typeshed
    worklist = [(0, 0), *((entry.target, entry.depth + 1 + entry.lasti) for entry in entries)]
    depths: dict[int, int] = {}
    while worklist:
        offset, depth = worklist.pop()
        if offset in depths:
            continue
        depths[offset] = depth
        instruction = instructions[offset]
        argument = instruction.arg if instruction.opcode >= dis.HAVE_ARGUMENT else None
        if instruction.opcode in dis.hasjrel or instruction.opcode in dis.hasjabs:
            worklist.append(
                (instruction.argval, depth + dis.stack_effect(instruction.opcode, argument, jump=True))
            )
        if offset in next_offset and not instruction.opname.startswith(NO_FALLTHROUGH_OPS):
            worklist.append(
                (next_offset[offset], depth + dis.stack_effect(instruction.opcode, argument, jump=False))
            )
    return offsets, depths
