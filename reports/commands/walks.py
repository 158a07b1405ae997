"""The lines that describe random walks: how many ran, and what they reached."""

from collections.abc import Iterator
from typing import TYPE_CHECKING

from zabcheck.checker.result import SUITE_NAME, abbreviate_names
from zabcheck.reports.text.humanize import format_count, format_duration
from zabcheck.reports.tty.summary import Field

if TYPE_CHECKING:
    from zabcheck.checker.result import CheckResult


def describe_walks(result: CheckResult) -> Iterator[Field]:
    """Yield the line with the number of walks, if any ran."""
    if (walks := result.walks) is None:
        return
    count = f"{walks.count:,}{' with random options' * bool(walks.drawn)}"
    if result.model == SUITE_NAME:
        yield Field("Walks", f"{count}; a sample, not a proof")
        return
    limit = f", at most {format_count(walks.max_length, 'state')} per walk" if walks.max_length else ""
    shrunk = f"; the trace is shrunk from walk {walks.failed}" if walks.failed else ""
    size = f"{format_count(walks.steps, 'step')}, {format_duration(result.seconds)}"
    yield Field("Walks", f"{count}, {size} (seed {walks.seed}{limit}){shrunk}")


def describe_reached(result: CheckResult) -> Iterator[Field]:
    """Yield the goals and transitions that walks without a violation reached, and name the others."""
    if result.walks is None or result.walks.failed:
        return
    goals = {
        result.labels[name]: outcome.verdict == "reached"
        for name, outcome in result.properties.items()
        if outcome.kind == "goal" and outcome.verdict != "not checked"
    }
    transitions = {name: bool(coverage.fired) for name, coverage in result.transitions.items()}
    parts = []
    for noun, is_reached in (("goal", goals), ("transition", transitions)):
        if is_reached:
            missed = [name for name in is_reached if not is_reached[name]]
            others = f" (not {abbreviate_names(missed)})" if missed else ""
            parts.append(f"{len(is_reached) - len(missed)} of {format_count(len(is_reached), noun)}{others}")
    yield Field("Reached", ", ".join(parts))
