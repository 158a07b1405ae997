"""The data model of a sequence diagram, shared by all renderers.

All text is sanitized (`reports.text.sanitize`) but not escaped. Rows are numbered from 1; row 0 denotes the initial
state. Lanes are indices into `Diagram.lanes`.
"""

from dataclasses import dataclass
from typing import TYPE_CHECKING, Literal

from zabcheck.checker.result import FieldChange

if TYPE_CHECKING:
    from zabcheck.checker.result import EnsembleView, Lifecycle

# environment: a step that affects several actors.
# event: a recorded event that is evidence for a finding.
# context: any other recorded event.
RowKind = Literal["step", "fault", "environment", "event", "context"]


@dataclass(frozen=True)
class RowChange(FieldChange):
    """A change to a state field in one row. A ``durable`` field survives a crash."""

    durable: bool = False


@dataclass(frozen=True)
class Row:
    """One model step or recorded event in a sequence diagram."""

    name: str
    detail: str  # the step's arguments, or the event's fields
    sentence: str  # the transition's description, or the event's file and line
    kind: RowKind
    lanes: tuple[int, ...]  # the actors that take the step, or that an environment step affects
    fault: bool = False  # an injected fault, or the event at which a finding was detected
    changes: tuple[RowChange, ...] = ()
    down: frozenset[int] = frozenset()  # lanes whose actor is not running after this row
    remark: str = ""  # commentary shown above the row
    description: str = ""  # the effect of this particular step, if the model narrates it
    time: str = ""  # of a recorded event

    @property
    def label(self) -> str:
        """The text shown next to the row."""
        return f"{self.time} {self.description or self.name}".lstrip()

    @property
    def is_shared(self) -> bool:
        """Whether the row has no single actor, and so is drawn across its lanes, or across all if it has none."""
        return self.kind == "environment" and len(self.lanes) != 1

    @property
    def durable_writes(self) -> tuple[str, ...]:
        """The names of the durable fields that the row changes."""
        return tuple(change.field for change in self.changes if change.durable)


@dataclass(frozen=True)
class Arrow:
    """A message between two lanes. An unknown sender or receiver is ``None``."""

    sender: int | None
    receiver: int | None
    text: str
    sent: int  # row number
    ended: int | None  # the row that removed it from its channel; None if it is still in transit
    received: bool  # a message that ended without being received was lost

    @property
    def has_both_ends(self) -> bool:
        return self.sender is not None and self.receiver is not None


@dataclass(frozen=True)
class BaselineDiff:
    """How each step of a counterexample differs from the same step in the model without the bug."""

    title: str
    # Per row, `SAME_AS_BASELINE` or the difference. Ends at the first step that the baseline does not enable.
    notes: tuple[str, ...]


SAME_AS_BASELINE = ""


@dataclass(frozen=True)
class Diagram:
    """A sequence diagram of a model trace or of recorded events, with the verdict that it illustrates."""

    headline: str
    clause: str  # the violated condition, with its arguments
    facts: tuple[tuple[str, str], ...]  # labelled details of the verdict
    lanes: tuple[str, ...]  # titles
    initial: tuple[tuple[str, str], ...]  # fields and values of the initial state; empty for a recording
    rows: tuple[Row, ...]
    arrows: tuple[Arrow, ...]
    evidence: frozenset[str] = frozenset()  # the fields that the property read
    cycle_from: int | None = None  # in a lasso, the number of rows before the cycle
    lifecycle: Lifecycle | None = None  # of the transaction or lock concerned; None if it has no events
    baseline: BaselineDiff | None = None
    notes: tuple[str, ...] = ()  # shown below the headline, such as the name of a known bug
    views: tuple[EnsembleView, ...] = ()  # the ensemble picture after each row, from row 0
    captions: tuple[str, ...] = ()  # of a walkthrough: the explanation after each row, from row 0
    lifecycles: tuple[Lifecycle, ...] = ()  # of a walkthrough: one per transaction, which a page shows

    def list_key_rows(self) -> list[int]:
        """Return the last row of each caption; without captions, row 0, the faults, the root cause and the last row."""
        last = len(self.rows)
        if self.captions:
            return [n for n in range(last) if self.captions[n] not in ("", self.captions[n + 1])] + [last]
        marked = (number for number, row in enumerate(self.rows, 1) if row.fault or row.remark)
        return sorted({0, *marked, last})

    def get_caption(self, number: int) -> str:
        """Return a walkthrough's caption after row ``number``, or else that row's remark."""
        if self.captions:
            return self.captions[number]
        return self.rows[number - 1].remark if number else ""

    @property
    def is_model_trace(self) -> bool:
        """Whether the rows are model steps, as opposed to recorded events."""
        return bool(self.initial)

    @property
    def subtitles(self) -> tuple[str, ...]:
        """The lines below the headline: the notes, and the clause unless a note or the lifecycle already gives it."""
        if self.lifecycle and self.lifecycle.is_recorded:
            return self.notes
        root_cause = self.lifecycle.reason if self.lifecycle else ""
        is_repeated = self.clause == root_cause or any(self.clause in note for note in self.notes)
        return self.notes if is_repeated else (*self.notes, self.clause)

    @property
    def has_step_descriptions(self) -> bool:
        return any(row.description for row in self.rows)

    @property
    def ends_in_stuttering(self) -> bool:
        """Whether this is a liveness counterexample that stays in its last state forever."""
        return self.cycle_from == len(self.rows)
