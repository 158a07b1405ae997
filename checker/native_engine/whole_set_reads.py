"""Finds the user's transitions that read all of a growing set, and says what to write instead.

Such a set has a new value in nearly every state, so the transition misses in nearly every state. This shows after a
few dozen states, long before `fallback` can measure a miss rate.
"""

from collections import defaultdict
from collections.abc import Iterator
from typing import TYPE_CHECKING

from zabcheck.checker.diagnostics import NoteKind, SearchNote
from zabcheck.checker.dsl.primitives import Cell, SelectingContext, SetOf, get_step_context
from zabcheck.checker.errors import locate_caller

if TYPE_CHECKING:
    from zabcheck.checker.native_engine.table_builder import TableBuilder

# A frozenset field is growing if it has had more values than this, and more than one per this many states.
MAX_FROZENSET_VALUES, STATES_PER_FROZENSET_VALUE = 64, 20


class WholeSetReads:
    """A log of the sets that transitions have read in full."""

    def __init__(self) -> None:
        # The transition whose own code is running, if any.
        self.running: str | None = None
        # By the field of a `SetOf`, then by transition: the first line that read all members.
        self._lines: dict[int, dict[str, str]] = defaultdict(dict)
        # By transition: the fields that it has read in full.
        self._fields: dict[str, set[int]] = defaultdict(set)

    def on_read_parts(self, index: int) -> None:
        """Log a read of all parts of a set. Other step contexts run a shipped step, or repeat a step to test it."""
        if (
            self.running
            and self.running not in self._lines[index]
            and isinstance(get_step_context(), SelectingContext)
        ):
            self._lines[index][self.running] = locate_caller()

    def finish_run(self, fields: set[int]) -> None:
        """Log the fields that the running transition has read in full."""
        if self.running:
            self._fields[self.running] |= fields
        self.running = None

    def list_notes(self, builder: TableBuilder, states: int) -> Iterator[SearchNote]:
        """Yield a note for each transition and growing set that it reads, in a search of ``states`` states so far."""
        transitions = builder.evaluator.model.transitions
        for index, field in enumerate(builder.evaluator.schema.fields if self._fields else ()):
            label, values = field.label, builder.values[index]
            remedy = f"write `choose(s.{label})` to take a member, or `s.{label}.of(Kind, field=value)` to select some"
            if issubclass(field.cell, SetOf) and builder.partitions.is_growing(index, builder.values):
                lines = self._lines[index]
            elif field.cell is Cell and _is_growing_frozenset(values, states):
                lines = {
                    name: transitions[name].where for name, read in self._fields.items() if index in read
                }
                remedy = f"make it a SetOf, change it with .add and .remove, and {remedy}"
            else:
                continue
            # Every step evaluates the constraints first.
            for name in [name for name in lines if transitions[name].is_constraint] or lines:
                advice = (
                    "bound the steps that add members instead" if transitions[name].is_constraint else remedy
                )
                detail = f"reads all of the growing set {label}, which is slow; {advice}"
                yield SearchNote(NoteKind.WHOLE_SET_READ, lines[name], detail, function=name)


def _is_growing_frozenset(values: list[object], states: int) -> bool:
    has_many = len(values) > max(MAX_FROZENSET_VALUES, states // STATES_PER_FROZENSET_VALUE)
    return has_many and type(values[-1]) is frozenset
