"""Builds sequence diagrams of model traces: counterexamples, witnesses and scripted scenarios."""

from collections.abc import Iterable
from typing import TYPE_CHECKING

from zabcheck.checker.result import format_chosen
from zabcheck.reports.diagram.data import SAME_AS_BASELINE, Arrow, BaselineDiff, Diagram, Row, RowChange
from zabcheck.reports.text.lifecycle import format_root_cause
from zabcheck.reports.text.sanitize import sanitize_line, sanitize_name
from zabcheck.reports.tty.trace import FieldLabels, format_conclusion

if TYPE_CHECKING:
    from zabcheck.checker.result import BaselineComparison, Message, ScenarioResult, Step, Trace


def build_trace_diagram(trace: Trace, sentence: str = "", conclusion: str = "is false") -> Diagram:
    """Build the diagram of a counterexample or witness.

    ``sentence`` describes the trace's property; ``conclusion`` follows the property's name in the headline.
    """
    builder, lifecycle = _RowBuilder(trace.lanes, trace.initial), trace.followed
    facts = [("Property", sanitize_line(sentence))] if sentence and trace.clause else []
    facts += [(builder.format_field(name), sanitize_line(value)) for name, value in trace.evidence]
    return Diagram(
        headline=f"{sanitize_name(trace.property)} {conclusion}",
        clause=sanitize_line(format_conclusion(trace, sentence, conclusion)),
        facts=tuple(facts),
        lanes=builder.titles,
        initial=builder.initial,
        rows=tuple(
            builder.build_row(
                step, format_root_cause(lifecycle) if lifecycle and lifecycle.turning_point == number else ""
            )
            for number, step in enumerate(trace.steps, 1)
        ),
        arrows=builder.build_arrows(trace.messages),
        evidence=frozenset(builder.format_field(name) for name, _ in trace.evidence),
        cycle_from=trace.cycle_from,
        lifecycle=lifecycle if lifecycle and lifecycle.moments else None,
        baseline=_build_baseline_diff(trace.compared, trace.steps) if trace.compared else None,
        views=trace.views,
    )


def _build_baseline_diff(comparison: BaselineComparison, steps: tuple[Step, ...]) -> BaselineDiff:
    """Compare each step with the bug-free baseline, up to the first step that the baseline does not enable."""
    notes = [
        SAME_AS_BASELINE if step.words == baseline_step.words else sanitize_line(baseline_step.words)
        for step, baseline_step in zip(steps, comparison.steps, strict=False)
    ]
    if comparison.refused:
        instead = f"; instead, {comparison.instead}" if comparison.instead else ""
        notes.append(sanitize_line(f"this step is not enabled{instead}"))
    return BaselineDiff(sanitize_line(comparison.title), tuple(notes))


def build_scenario_diagram(scenario: ScenarioResult) -> Diagram:
    """Build the diagram of a scripted scenario. Each stage's remark precedes the stage's first step."""
    builder = _RowBuilder(scenario.lanes, scenario.initial)
    rows = [
        builder.build_row(step, stage.remark if index == 0 else "")
        for stage in scenario.acts
        for index, step in enumerate(stage.steps)
    ]
    expectations = [
        ("✓" if expectation.holds else "✗", sanitize_line(expectation.sentence))
        for expectation in scenario.claims
    ]
    return Diagram(
        headline=sanitize_name(scenario.name),
        clause=sanitize_line(scenario.stopped or scenario.sentence),
        facts=tuple(expectations),
        lanes=builder.titles,
        initial=builder.initial,
        rows=tuple(rows),
        arrows=builder.build_arrows(scenario.messages),
        lifecycle=scenario.followed,
        views=scenario.views,
        captions=tuple(map(sanitize_line, scenario.captions)),
        lifecycles=scenario.lifecycles,
    )


class _RowBuilder:
    """Converts a trace's steps and messages to rows and arrows, with lane indices and short field labels."""

    def __init__(self, lanes: tuple[str, ...], initial: tuple[tuple[str, str], ...]) -> None:
        self._lanes = {lane: index for index, lane in enumerate(lanes)}
        self._labels = FieldLabels(name for name, _ in initial)
        self.titles = tuple(format_lane_title(lane) for lane in lanes)
        self.initial = tuple((self.format_field(name), sanitize_line(value)) for name, value in initial)

    def format_field(self, label: str) -> str:
        """Return the display label of a state field."""
        return sanitize_name(self._labels[label])

    def build_row(self, step: Step, remark: str = "") -> Row:
        arguments = ", ".join(f"{name} = {value}" for name, value in step.arguments.items())
        return Row(
            name=sanitize_name(step.transition),
            detail=sanitize_line((arguments + format_chosen(step.chosen)).lstrip()),
            sentence=sanitize_line(step.sentence),
            kind="environment" if step.environment else "fault" if step.fault else "step",
            lanes=tuple(self._lanes[lane] for lane in step.lanes),
            fault=step.fault,
            changes=tuple(
                RowChange(
                    self.format_field(change.field),
                    sanitize_line(change.before),
                    sanitize_line(change.after),
                    change.field in step.durable,
                )
                for change in step.changes
            ),
            down=frozenset(self._lanes[lane] for lane in step.down),
            remark=sanitize_line(remark),
            description=sanitize_line(step.story),
        )

    def build_arrows(self, messages: Iterable[Message]) -> tuple[Arrow, ...]:
        return tuple(
            Arrow(
                self._lanes.get(message.sender),
                self._lanes.get(message.receiver),
                sanitize_line(message.text),
                message.sent,
                message.ended,
                message.received,
            )
            for message in messages
        )


def format_lane_title(name: str) -> str:
    """Return a lane's display title. A bare number is a server id and becomes ``s1``."""
    return f"s{name}" if name.isdecimal() else sanitize_name(name)
