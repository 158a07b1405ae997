"""Reads the value stack of a suspended CPython frame: its partly evaluated expressions, such as a ``for`` iterator.

CPython has no API for the stack of a frame that is not a generator's. It is read with ctypes from
``_PyInterpreterFrame``, whose layout is known only for the interpreters that `CAN_READ_FRAMES` accepts.
"""

import ctypes
import dis
import sys
from bisect import bisect_right
from builtins import id  # noqa: A004 - faster than the replacement in `hashes`
from functools import cache
from itertools import pairwise
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

from zabcheck.checker.dsl.live_variables import NO_FALLTHROUGH_OPS, compute_live_variables
from zabcheck.checker.dsl.values import IdentityCache

if TYPE_CHECKING:
    from types import CodeType, FrameType

CAN_READ_FRAMES = (
    sys.implementation.name == "cpython"
    and sys.version_info[:2] == (3, 15)
    and object.__basicsize__ == 16  # 64-bit, and not a free-threaded build
    and not hasattr(sys, "gettotalrefcount")  # not a debug build
)
READABLE_INTERPRETERS = "64-bit CPython 3.15, not a debug or free-threaded build"

# Byte offsets of PyFrameObject.f_frame, and of stackpointer and localsplus in _PyInterpreterFrame.
F_FRAME, STACKPOINTER, LOCALSPLUS = 24, 64, 80

# Py_TAG_BITS, which is also the tag of an unboxed integer.
TAG_BITS = 3

CALL_OPS = ("CALL", "CALL_KW", "CALL_FUNCTION_EX")

# Checkpoints store state hashes, which include the first line of each function that a thread refers to or is suspended
# in. These functions have moved since 53db6445, and keep the lines that they had there.
_STORED_LINES = {
    "_do_nothing": 86,
    "_expire_timer": 90,
    "_sleep": 96,
    "_make_clock.<locals>.read": 122,
    "_get_result": 346,
    "ModelSocket.stop": 137,
    "ModelSocket.stop.<locals>.<lambda>": 140,
    "_stop_handler": 78,
    "_ClientRun._run_main_thread": 326,
    "_ClientRun._on_exclusive": 400,
    "_ClientRun._on_exclusive.<locals>.<lambda>": 420,
    "CooperativeThread.__init__.<locals>.<lambda>": 68,
    "CooperativeThread.join": 89,
    "CooperativeThread.join.<locals>.<lambda>": 92,
    "_start_untracked_timer.<locals>.<lambda>": 113,
    "Scheduler.spawn": 143,
    "Scheduler.spawn.<locals>.run": 146,
    "Scheduler.wait": 205,
    "Scheduler._block": 223,
    "Scheduler.preempt": 244,
    "Scheduler.preempt.<locals>.<lambda>": 247,
    "Scheduler.sleep": 284,
    "offer_switch": 363,
}
_PACKAGE_DIRECTORY = str(Path(__file__).parent)

_read_word = ctypes.c_size_t.from_address


class Position(NamedTuple):
    """The facts about a suspended frame that depend only on its code and its instruction."""

    label: str
    offset: int
    first_slot: int  # of the value stack, which follows the variables
    depth: int  # of the value stack before the instruction
    operands: slice
    live: tuple[str, ...]  # the variables that may be read before they are assigned


# Keyed by id(), because Python recomputes the hash of a code object for each lookup.
_positions = IdentityCache()


def get_position(frame: FrameType) -> Position:
    """Return the position of a suspended frame."""
    code = frame.f_code
    key = id(code), frame.f_lasti
    entry = _positions.get(key)
    return entry[0] if entry else _positions.store(key, _compute_position(code, frame.f_lasti), code)


def get_stored_line(code: CodeType) -> int:
    """Return the line that distinguishes a function from others of its name in state hashes."""
    if code.co_filename.startswith(_PACKAGE_DIRECTORY):
        return _STORED_LINES.get(code.co_qualname, code.co_firstlineno)
    return code.co_firstlineno


def _compute_position(code: CodeType, last_instruction: int) -> Position:
    offsets, depths = _compute_stack_depths(code)
    offset = offsets[bisect_right(offsets, last_instruction) - 1]
    return Position(
        f"{code.co_qualname} {get_stored_line(code)} {offset}",
        offset,
        len({*code.co_varnames, *code.co_cellvars}) + len(code.co_freevars),
        depths[offset],
        _find_call_operands(code, offset),
        tuple(sorted(compute_live_variables(code)[offset])),
    )


def read_stack_at(frame: FrameType, position: Position) -> list[Any]:
    """Return the values on the stack of a frame that is suspended at ``position``."""
    frame_address = _read_word(id(frame) + F_FRAME).value
    slots = frame_address + LOCALSPLUS
    top = (_read_word(frame_address + STACKPOINTER).value - slots) // 8
    if top < 0:  # inside a call to a C function, whose arguments are still on the stack
        top = position.first_slot + position.depth
    return list(map(_read_slot, range(slots + 8 * position.first_slot, slots + 8 * top, 8)))


def _read_slot(address: int) -> Any:
    bits = _read_word(address).value
    if not bits & TAG_BITS:
        return ctypes.py_object.from_address(address).value if bits else None
    if bits & TAG_BITS == TAG_BITS:
        return bits >> 2
    return ctypes.cast(bits & ~TAG_BITS, ctypes.py_object).value if bits & ~TAG_BITS else None


def _find_call_operands(code: CodeType, offset: int) -> slice:
    """Return the part of the stack that holds the callable and arguments of the call at ``offset``, if it is one.

    A Python function's operands are popped before it runs, so they remain only during a call of C code.
    """
    offsets, depths = _compute_stack_depths(code)
    names = {instruction.offset: instruction.opname for instruction in dis.get_instructions(code)}
    if names[offset] not in CALL_OPS:
        return slice(0)
    after = offsets[offsets.index(offset) + 1]
    return slice(depths[after] - 1, None)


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
        if instruction.opcode in dis.hasjump:
            worklist.append(
                (instruction.argval, depth + dis.stack_effect(instruction.opcode, argument, jump=True))
            )
        if offset in next_offset and not instruction.opname.startswith(NO_FALLTHROUGH_OPS):
            effect = dis.stack_effect(instruction.opcode, argument, jump=False)
            worklist.append((next_offset[offset], depth + effect))
    return offsets, depths
