"""Diagrams of runs of a model: counterexamples, witnesses and worked examples."""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.reports.diagram.data import SAME, Arrow, Beside, Changed, Diagram, Row
from zabcheck.reports.text.lifecycle import mistake
from zabcheck.reports.text.sanitize import bounded, named
from zabcheck.reports.tty.trace import Labels, clause_of

if TYPE_CHECKING:
    from collections.abc import Iterable

    from zabcheck.checker.result import Compared, Message, Performance, Step, Trace


def of_trace(trace: Trace, sentence: str = "", what: str = "is false") -> Diagram:
    """The diagram of a counterexample or witness; ``what`` becomes of its property, which says ``sentence``."""
    made, course = _Maker(trace.lanes, trace.initial), trace.followed
    facts = [("property", bounded(sentence))] if sentence and trace.clause else []
    facts += [(made.field(name), bounded(value)) for name, value in trace.evidence]
    return Diagram(
        headline=f"{named(trace.property)} {what}",
        clause=bounded(clause_of(trace, sentence, what)),
        facts=tuple(facts),
        lanes=made.titles,
        initial=made.initial,
        rows=tuple(
            made.row(step, mistake(course) if course and course.turning_point == number else "")
            for number, step in enumerate(trace.steps, 1)
        ),
        arrows=made.arrows(trace.messages),
        evidence=frozenset(made.field(name) for name, _ in trace.evidence),
        cycle_from=trace.cycle_from,
        followed=course if course and course.moments else None,
        beside=_beside(trace.compared, trace.steps) if trace.compared else None,
    )


def _beside(compared: Compared, steps: tuple[Step, ...]) -> Beside:
    """A comparison as a column: up to the step that is not possible there, and why it is not."""
    notes = [
        SAME if one.words == other.words else bounded(other.words)
        for one, other in zip(steps, compared.steps, strict=False)
    ]
    if compared.refused:
        instead = f"; it does this instead: {compared.instead}" if compared.instead else ""
        notes.append(bounded(f"not possible{instead}"))
    return Beside(bounded(compared.title), tuple(notes))


def of_performance(performance: Performance) -> Diagram:
    """The diagram of a worked example; each act's remark stands in front of its first step."""
    made = _Maker(performance.lanes, performance.initial)
    rows = [
        made.row(step, act.remark if place == 0 else "")
        for act in performance.acts
        for place, step in enumerate(act.steps)
    ]
    claims = [("✓" if claim.holds else "✗", bounded(claim.sentence)) for claim in performance.claims]
    return Diagram(
        headline=named(performance.name),
        clause=bounded(performance.stopped or performance.sentence),
        facts=tuple(claims),
        lanes=made.titles,
        initial=made.initial,
        rows=tuple(rows),
        arrows=made.arrows(performance.messages),
        followed=performance.followed,
    )


class _Maker:
    """Turns names of lanes and fields into those that are shown."""

    def __init__(self, lanes: tuple[str, ...], initial: tuple[tuple[str, str], ...]) -> None:
        self._lanes = {lane: place for place, lane in enumerate(lanes)}
        self._labels = Labels(name for name, _ in initial)
        self.titles = tuple(lane_title(lane) for lane in lanes)
        self.initial = tuple((self.field(name), bounded(value)) for name, value in initial)

    def field(self, label: str) -> str:
        """The short name of a field."""
        return named(self._labels[label])

    def row(self, step: Step, remark: str = "") -> Row:
        """A step as a row."""
        return Row(
            name=named(step.transition),
            detail=bounded(", ".join(f"{name} = {value}" for name, value in step.arguments.items())),
            sentence=bounded(step.sentence),
            kind="environment" if step.environment else "fault" if step.fault else "step",
            lanes=tuple(self._lanes[lane] for lane in step.lanes),
            fault=step.fault,
            changes=tuple(
                Changed(self.field(c.field), bounded(c.before), bounded(c.after), c.field in step.durable)
                for c in step.changes
            ),
            down=frozenset(self._lanes[lane] for lane in step.down),
            remark=bounded(remark),
            story=bounded(step.story),
        )

    def arrows(self, messages: Iterable[Message]) -> tuple[Arrow, ...]:
        """Messages as arrows."""
        return tuple(
            Arrow(
                self._lanes.get(m.sender),
                self._lanes.get(m.receiver),
                bounded(m.text),
                m.sent,
                m.ended,
                m.received,
            )
            for m in messages
        )


def lane_title(name: str) -> str:
    """The name of a lane: a bare number is that of a server."""
    return f"s{name}" if name.isdecimal() else named(name)
