"""Live-variable analysis of CPython bytecode.

Two processes that are suspended at the same instruction and differ only in dead variables behave identically, so
their states can be merged.
"""

import dis
from functools import cache
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from types import CodeType

# Opname prefixes of instructions that never continue with the next instruction.
NO_FALLTHROUGH_OPS = (
    "RETURN_VALUE",
    "RAISE_VARARGS",
    "RERAISE",
    "JUMP_FORWARD",
    "JUMP_BACKWARD",
)

# Opname substrings of instructions that read a variable. Superinstructions that also store count as loads, which
# can only enlarge the live set.
LOAD_OPS = ("LOAD_FAST", "DEREF", "LOAD_CLOSURE")

STORE_OPS = ("STORE_FAST", "DELETE_FAST", "STORE_DEREF")


@cache
def compute_live_variables(code: CodeType) -> dict[int, frozenset[str]]:
    """Map each instruction offset to the variables that may be read afterwards before they are reassigned.

    This is the standard backward dataflow analysis, iterated to a fixed point. Exception handlers count as successors.
    """
    instructions = list(dis.get_instructions(code))
    index_by_offset = {instruction.offset: n for n, instruction in enumerate(instructions)}
    successors: list[list[int]] = []
    for n, instruction in enumerate(instructions):
        falls_through = n + 1 < len(instructions) and not instruction.opname.startswith(NO_FALLTHROUGH_OPS)
        jumps = instruction.opcode in dis.hasjump
        successors.append(
            [*([n + 1] if falls_through else []), *([index_by_offset[instruction.argval]] if jumps else [])]
        )
    for entry in dis.Bytecode(code).exception_entries:  # type: ignore[attr-defined]
        for offset, n in index_by_offset.items():
            if entry.start <= offset < entry.end:
                successors[n].append(index_by_offset[entry.target])
    live_in = [frozenset[str]()] * len(instructions)
    live_out = list(live_in)
    changed = True
    while changed:
        changed = False
        for n in reversed(range(len(instructions))):
            live_out[n] = frozenset[str]().union(*(live_in[k] for k in successors[n]))
            names = instructions[n].argval
            touched = frozenset(names if isinstance(names, tuple) else (names,))
            if instructions[n].opname in STORE_OPS:
                live = live_out[n] - touched
            elif any(word in instructions[n].opname for word in LOAD_OPS):
                live = live_out[n] | touched
            else:
                live = live_out[n]
            changed |= live != live_in[n]
            live_in[n] = live
    return {instruction.offset: live_out[n] for n, instruction in enumerate(instructions)}
