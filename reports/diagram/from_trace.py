"""Diagrams of runs of a model: counterexamples, witnesses and worked examples."""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.reports.diagram.data import SAME_AS_BASELINE, Arrow, BaselineColumn, Diagram, Row, RowChange
from zabcheck.reports.text.lifecycle import format_root_cause
from zabcheck.reports.text.sanitize import sanitize_line, sanitize_name
from zabcheck.reports.tty.trace import FieldLabels, format_conclusion

if TYPE_CHECKING:
    from collections.abc import Iterable

    from zabcheck.checker.result import BaselineComparison, Message, ScenarioResult, Step, Trace


def build_trace_diagram(trace: Trace, sentence: str = "", conclusion: str = "is false") -> Diagram:
    """The diagram of a counterexample or witness; ``what`` becomes of its property, which says ``sentence``."""
    made, course = _RowBuilder(trace.lanes, trace.initial), trace.followed
    facts = [("property", sanitize_line(sentence))] if sentence and trace.clause else []
    facts += [(made.format_field(name), sanitize_line(value)) for name, value in trace.evidence]
    return Diagram(
        headline=f"{sanitize_name(trace.property)} {conclusion}",
        clause=sanitize_line(format_conclusion(trace, sentence, conclusion)),
        facts=tuple(facts),
        lanes=made.titles,
        initial=made.initial,
        rows=tuple(
            made.build_row(
                step, format_root_cause(course) if course and course.turning_point == number else ""
            )
            for number, step in enumerate(trace.steps, 1)
        ),
        arrows=made.build_arrows(trace.messages),
        evidence=frozenset(made.format_field(name) for name, _ in trace.evidence),
        cycle_from=trace.cycle_from,
        followed=course if course and course.moments else None,
        beside=_build_baseline_column(trace.compared, trace.steps) if trace.compared else None,
    )


def _build_baseline_column(compared: BaselineComparison, steps: tuple[Step, ...]) -> BaselineColumn:
    """A comparison as a column: up to the step that is not possible there, and why it is not."""
    notes = [
        SAME_AS_BASELINE if one.words == other.words else sanitize_line(other.words)
        for one, other in zip(steps, compared.steps, strict=False)
    ]
    if compared.refused:
        instead = f"; it does this instead: {compared.instead}" if compared.instead else ""
        notes.append(sanitize_line(f"not possible{instead}"))
    return BaselineColumn(sanitize_line(compared.title), tuple(notes))


def build_scenario_diagram(performance: ScenarioResult) -> Diagram:
    """The diagram of a worked example; each act's remark stands in front of its first step."""
    made = _RowBuilder(performance.lanes, performance.initial)
    rows = [
        made.build_row(step, act.remark if place == 0 else "")
        for act in performance.acts
        for place, step in enumerate(act.steps)
    ]
    claims = [("✓" if claim.holds else "✗", sanitize_line(claim.sentence)) for claim in performance.claims]
    return Diagram(
        headline=sanitize_name(performance.name),
        clause=sanitize_line(performance.stopped or performance.sentence),
        facts=tuple(claims),
        lanes=made.titles,
        initial=made.initial,
        rows=tuple(rows),
        arrows=made.build_arrows(performance.messages),
        followed=performance.followed,
    )


class _RowBuilder:
    """Turns names of lanes and fields into those that are shown."""

    def __init__(self, lanes: tuple[str, ...], initial: tuple[tuple[str, str], ...]) -> None:
        self._lanes = {lane: place for place, lane in enumerate(lanes)}
        self._labels = FieldLabels(name for name, _ in initial)
        self.titles = tuple(format_lane_title(lane) for lane in lanes)
        self.initial = tuple((self.format_field(name), sanitize_line(value)) for name, value in initial)

    def format_field(self, label: str) -> str:
        """The short name of a field."""
        return sanitize_name(self._labels[label])

    def build_row(self, step: Step, remark: str = "") -> Row:
        """A step as a row."""
        return Row(
            name=sanitize_name(step.transition),
            detail=sanitize_line(", ".join(f"{name} = {value}" for name, value in step.arguments.items())),
            sentence=sanitize_line(step.sentence),
            kind="environment" if step.environment else "fault" if step.fault else "step",
            lanes=tuple(self._lanes[lane] for lane in step.lanes),
            fault=step.fault,
            changes=tuple(
                RowChange(
                    self.format_field(c.field),
                    sanitize_line(c.before),
                    sanitize_line(c.after),
                    c.field in step.durable,
                )
                for c in step.changes
            ),
            down=frozenset(self._lanes[lane] for lane in step.down),
            remark=sanitize_line(remark),
            story=sanitize_line(step.story),
        )

    def build_arrows(self, messages: Iterable[Message]) -> tuple[Arrow, ...]:
        """Messages as arrows."""
        return tuple(
            Arrow(
                self._lanes.get(m.sender),
                self._lanes.get(m.receiver),
                sanitize_line(m.text),
                m.sent,
                m.ended,
                m.received,
            )
            for m in messages
        )


def format_lane_title(name: str) -> str:
    """The name of a lane: a bare number is that of a server."""
    return f"s{name}" if name.isdecimal() else sanitize_name(name)
