"""Writes the model `two-phase-commit` in Promela, with one indivisible step for each instance of a transition."""

from __future__ import annotations


def write_two_phase_commit(rms: int) -> str:
    """Return a program with the same states as the model with ``rms`` resource managers.

    Bit ``i`` of ``sent`` is the prepared message of manager ``i``. The decision stands for the other two messages.
    """
    committed, aborted = (
        " || ".join(f"rm[{i}] == {state}" for i in range(rms)) for state in ("COMMITTED", "ABORTED")
    )
    # Only a step that commits or aborts a manager can violate the invariant. A monitor process would add steps.
    consistent = f"assert(!(({committed}) && ({aborted})))"
    steps = [
        f"decision == WORKING && prepared == {2**rms - 1} -> decision = COMMITTED",
        "decision == WORKING -> decision = ABORTED",
    ]
    for i in range(rms):
        steps += [
            f"rm[{i}] == WORKING -> rm[{i}] = PREPARED; sent = sent | {1 << i}",
            f"rm[{i}] == WORKING -> rm[{i}] = ABORTED; {consistent}",
            f"decision == WORKING && (sent & {1 << i}) -> prepared = prepared | {1 << i}",
            f"decision == COMMITTED -> rm[{i}] = COMMITTED; {consistent}",
            f"decision == ABORTED -> rm[{i}] = ABORTED; {consistent}",
        ]
    options = "\n".join(f"  :: d_step {{ {step} }}" for step in steps)
    return f"""\
mtype = {{ WORKING, PREPARED, COMMITTED, ABORTED }};
mtype rm[{rms}] = WORKING;
mtype decision = WORKING;
short sent, prepared;

active proctype commit() {{
  do
{options}
  od
}}
"""
