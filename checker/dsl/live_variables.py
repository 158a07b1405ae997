"""The variables of a function that are read again after an instruction, before they are given a new value.

Two processes that wait at one place and differ only in other variables have the same future.
"""

from __future__ import annotations

import dis
from functools import cache
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from types import CodeType

NO_FALLTHROUGH_OPS = (
    "RETURN_VALUE",
    "RETURN_CONST",
    "RAISE_VARARGS",
    "RERAISE",
    "JUMP_FORWARD",
    "JUMP_BACKWARD",
)
"""Instructions after which the next one is not run, unless something jumps there; these, and what begins like them."""

LOAD_OPS = ("LOAD_FAST", "DEREF", "LOAD_CLOSURE")
"""Parts of the names of instructions that read variables; some read one and write another."""

STORE_OPS = ("STORE_FAST", "DELETE_FAST", "STORE_DEREF")


@cache
def compute_live_variables(code: CodeType) -> dict[int, frozenset[str]]:
    """For each instruction, by its offset, the names that may be read after it (liveness analysis, backwards)."""
    instructions = list(dis.get_instructions(code))
    places = {instruction.offset: n for n, instruction in enumerate(instructions)}
    nexts: list[list[int]] = []
    for n, one in enumerate(instructions):
        falls = n + 1 < len(instructions) and not one.opname.startswith(NO_FALLTHROUGH_OPS)
        jumps = one.opcode in dis.hasjrel or one.opcode in dis.hasjabs
        nexts.append([*([n + 1] if falls else []), *([places[one.argval]] if jumps else [])])
    for entry in dis.Bytecode(code).exception_entries:  # type: ignore[attr-defined]
        for offset, n in places.items():
            if entry.start <= offset < entry.end:
                nexts[n].append(places[entry.target])
    before = [frozenset[str]()] * len(instructions)
    after = list(before)
    changed = True
    while changed:
        changed = False
        for n in reversed(range(len(instructions))):
            after[n] = frozenset[str]().union(*(before[k] for k in nexts[n]))
            names = instructions[n].argval
            touched = frozenset(names if isinstance(names, tuple) else (names,))
            if instructions[n].opname in STORE_OPS:
                live = after[n] - touched
            elif any(word in instructions[n].opname for word in LOAD_OPS):
                live = after[n] | touched
            else:
                live = after[n]
            changed |= live != before[n]
            before[n] = live
    return {instruction.offset: after[n] for n, instruction in enumerate(instructions)}
