"""The content of a sequence diagram, of a run or of a recording, for all that draw it.

All texts are legible (`reports.text.sanitize`) but not escaped. Rows are counted from 1; row 0 is what was there
before the first of them.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Literal

from zabcheck.checker.result import FieldChange

if TYPE_CHECKING:
    from zabcheck.checker.counterexample.lifecycle import Lifecycle

RowKind = Literal["step", "fault", "environment", "event", "context"]
"""``environment``: something that happens to several. ``event``: of a recording, and part of what shows the finding;
``context``: of a recording, around it."""


@dataclass(frozen=True)
class RowChange(FieldChange):
    """A field of the state that a row changes; a ``durable`` one outlives a crash."""

    durable: bool = False


@dataclass(frozen=True)
class Row:
    """One step or event."""

    name: str
    detail: str
    """its arguments, or what was observed"""
    sentence: str
    """its meaning, or the file and line that it is from"""
    kind: RowKind
    lanes: tuple[int, ...]
    """the lanes that take it; those that it concerns if it is one of the environment"""
    fault: bool = False
    changes: tuple[RowChange, ...] = ()
    down: frozenset[int] = frozenset()
    """lanes of those who do not run after it"""
    remark: str = ""
    """words in front of it: a remark of an example"""
    story: str = ""
    """its effect in words, where the model tells it"""

    @property
    def label(self) -> str:
        """The text beside it in a picture."""
        return self.story or self.name

    @property
    def durable_writes(self) -> tuple[str, ...]:
        """The fields on disk that it changes."""
        return tuple(changed.field for changed in self.changes if changed.durable)


@dataclass(frozen=True)
class Arrow:
    """A message from one lane to another. A lane is ``None`` where nobody knows it."""

    sender: int | None
    receiver: int | None
    text: str
    sent: int
    ended: int | None
    """the row that took it off its channel; ``None`` if it is in transit after the last one"""
    received: bool
    """otherwise it was lost, if it ended"""


@dataclass(frozen=True)
class BaselineColumn:
    """The same steps without the bug, to be read beside those of a run."""

    title: str
    notes: tuple[str, ...]
    """for each row, `SAME` or what is else there; as many as were tried"""


SAME_AS_BASELINE = "the same"


@dataclass(frozen=True)
class Diagram:
    """A run, and what is wrong at the end of it."""

    headline: str
    """the verdict in a few words"""
    clause: str
    """the claim that is false, and its arguments"""
    facts: tuple[tuple[str, str], ...]
    """more about it, each with its name"""
    lanes: tuple[str, ...]
    initial: tuple[tuple[str, str], ...]
    """the state before the first row: fields and values; empty for events"""
    rows: tuple[Row, ...]
    arrows: tuple[Arrow, ...]
    evidence: frozenset[str] = frozenset()
    """the fields that the verdict rests on"""
    cycle_from: int | None = None
    """after this row begins what is repeated for ever; after the last one, where the run may stop there"""
    followed: Lifecycle | None = None
    """the course of the thing that it is about, if that has moments"""
    beside: BaselineColumn | None = None
    known: tuple[str, ...] = ()
    """sentences that belong to the headline, such as the name of the known bug that is seen"""

    @property
    def is_model_trace(self) -> bool:
        """True if the rows are steps of a model, and not events of a recording."""
        return bool(self.initial)

    @property
    def has_step_descriptions(self) -> bool:
        """True if the model says in words what its steps do."""
        return any(row.story for row in self.rows)

    @property
    def ends_in_stuttering(self) -> bool:
        """True if the run may stop for ever after its last row."""
        return self.cycle_from == len(self.rows)
