"""Output of ``zabcheck gate``: progress while the checks run, and the final result."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Self, TextIO

from rich.console import Console
from rich.live import Live
from rich.table import Table
from rich.text import Text

from zabcheck.reports.ci_formats.suite import REPRODUCE_PREFIX
from zabcheck.reports.commands.guarantees import describe_vacuous
from zabcheck.reports.text.humanize import format_count
from zabcheck.reports.text.sanitize import sanitize_line
from zabcheck.reports.tty.console import print_wrapped
from zabcheck.reports.tty.summary import Summary, print_verdict

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from zabcheck.reports.ci_formats.suite import Case, Status

STATUS_MARKS: dict[Status, tuple[str, str]] = {
    "passed": ("✓", "green"),
    "failed": ("✗", "bold red"),
    "undecided": ("?", "yellow"),
    "mistaken": ("!", "bold red"),
}


# Most severe first.
STATUS_DESCRIPTIONS = {
    "failed": "not as expected",
    "mistaken": "that cannot be asked",
    "undecided": "not decided",
    "passed": "as expected",
}

# The summary of a failure shows only its first paragraphs: the violation, the known bug and the trace summary.
SUMMARY_PARAGRAPHS = 3


@dataclass(frozen=True)
class GateResult:
    """The result of one gate check, compared with its expectation."""

    status: Status
    reason: str
    cached: bool = False
    seconds: float = 0.0
    evidence: Mapping[str, str] = field(default_factory=dict)  # file contents by name
    vacuous: Sequence[str] = ()  # names of the properties that hold vacuously
    bounds: Mapping[str, Any] = field(default_factory=dict)

    @property
    def description(self) -> str:
        """The reason, followed by the vacuous properties if there are any."""
        return self.reason + describe_vacuous(self.vacuous)


class ProgressBoard:
    """Progress of the gate's checks: a live table on a terminal, otherwise one line per finished check."""

    def __init__(self, checks: Sequence[tuple[str, str]], stream: TextIO, *, quiet: bool) -> None:
        """``checks`` holds the title and the expectation of each check."""
        self._checks = checks
        self._marks: list[Text] = [Text("")] * len(checks)
        self._descriptions: list[str] = [""] * len(checks)
        self._quiet = quiet
        self._console = Console(file=stream, highlight=False)
        self._live = Live(
            console=self._console, get_renderable=self._render_table, refresh_per_second=4, transient=True
        )

    def __enter__(self) -> Self:
        if not self._quiet and self._console.is_terminal:
            self._live.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._live.stop()

    def update(self, index: int, result: GateResult | None) -> None:
        """Record that a check has finished or, if ``result`` is ``None``, started."""
        if result is None:
            self._marks[index] = Text("…")
            return
        mark = self._marks[index] = Text(*STATUS_MARKS[result.status])
        description = sanitize_line(result.description) + (" (as before)" if result.cached else "")
        self._descriptions[index] = description
        if not self._quiet and not self._console.is_terminal:
            title, expected = map(sanitize_line, self._checks[index])
            self._console.print(Text(f"{mark} {title}: {description}, expected: {expected}"), soft_wrap=True)

    def _render_table(self) -> Table:
        table = Table("", "check", "expected", "found", box=None, pad_edge=False)
        for (title, expected), mark, description in zip(
            self._checks, self._marks, self._descriptions, strict=True
        ):
            table.add_row(mark, Text(sanitize_line(title)), Text(sanitize_line(expected)), Text(description))
        return table


def summarize_gate(counts: Mapping[str, int], cases: Sequence[Case], evidence_page: str) -> Summary:
    """Summarize a gate from its ``counts`` per status. ``evidence_page`` is empty if no check failed."""
    lines = (line for case in _sort_by_severity(cases) for line in case.details.splitlines())
    command = next(
        (line.removeprefix(REPRODUCE_PREFIX) for line in lines if line.startswith(REPRODUCE_PREFIX)), ""
    )
    vacuous = sum(case.vacuous for case in cases)
    return Summary(
        f"gate {decide_gate_verdict(counts)}",
        _describe_counts(counts) + (f" ({vacuous} vacuous)" if vacuous else ""),
        print_body=lambda console: _print_cases(console, cases, max_detailed=1),
        next_commands=(("the first of them", command),) if command else (),
        caveats=(f"pages, pictures and runs of what failed: {evidence_page}",) if evidence_page else (),
    )


def print_gate(console: Console, summary: Summary, cases: Sequence[Case]) -> None:
    """Print the verdict and the full details of every check."""
    print_verdict(console, summary)
    _print_cases(console, cases)
    for sentence in summary.caveats:
        print_wrapped(console, Text(str(sentence)), hanging=2)


def _describe_counts(counts: Mapping[str, int]) -> str:
    """Describe the number of checks per status, most severe status first."""
    total = sum(counts.values())
    if counts.get("passed") == total:
        return f"{format_count(total, 'check')} as expected"
    (worst, number), *others = (
        (STATUS_DESCRIPTIONS[status], counts[status]) for status in STATUS_DESCRIPTIONS if counts.get(status)
    )
    return ", ".join(
        (
            f"{number} of {format_count(total, 'check')} {worst}",
            *(f"{count} {description}" for description, count in others),
        )
    )


def _print_cases(console: Console, cases: Sequence[Case], max_detailed: int | None = None) -> None:
    """Print one line per check, most severe first, with details.

    With ``max_detailed``, only that many unsuccessful checks get details, and those are shortened.
    """
    for index, case in enumerate(_sort_by_severity(cases)):
        mark, style = STATUS_MARKS[case.status]
        line = Text(f"{mark} ", style=style).append(case.name, style="none")
        if case.level:
            line.append(f": {case.message}", style="none")
        print_wrapped(console, line, hanging=2)
        if max_detailed is None or (case.status != "passed" and index < max_detailed):
            paragraphs = case.details.split("\n\n")[: None if max_detailed is None else SUMMARY_PARAGRAPHS]
            for detail in "\n".join(paragraphs).splitlines():
                margin = len(detail) - len(detail.lstrip())
                print_wrapped(console, Text(detail.lstrip()), indent=4 + margin)


def _sort_by_severity(cases: Sequence[Case]) -> list[Case]:
    return sorted(cases, key=lambda case: list(STATUS_DESCRIPTIONS).index(case.status))


def decide_gate_verdict(counts: Mapping[str, int]) -> str:
    """Return the overall status. Usage errors take precedence over failures, and failures over undecided checks."""
    return next((status for status in ("mistaken", "failed", "undecided") if counts.get(status)), "passed")


def serialize_gate(checks: list[dict[str, Any]], counts: Mapping[str, int]) -> dict[str, Any]:
    """Return the JSON report. It omits durations, so that equal results produce identical files."""
    return {"verdict": decide_gate_verdict(counts), "cells": checks}
