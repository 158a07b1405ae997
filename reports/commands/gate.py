"""Output of ``zabcheck gate``: progress while the checks run, and the final result."""

from __future__ import annotations

import io
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import islice
from typing import TYPE_CHECKING, Any, Self, TextIO

from rich.live import Live
from rich.table import Table
from rich.text import Text

from zabcheck.checker.dsl.scope import format_flags
from zabcheck.reports.commands.guarantees import describe_vacuous
from zabcheck.reports.text.humanize import format_count
from zabcheck.reports.text.sanitize import sanitize_line
from zabcheck.reports.tty.console import PlainConsole, print_wrapped
from zabcheck.reports.tty.summary import Field, Summary, print_fields, print_next_commands, print_verdict

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from rich.console import Console

    from zabcheck.reports.ci_formats.suite import Status

STATUS_MARKS: dict[Status, tuple[str, str]] = {
    "passed": ("✓", "green"),
    "failed": ("✗", "bold red"),
    "undecided": ("?", "yellow"),
    "mistaken": ("!", "bold red"),
}


# Most severe first: the first status that occurs is the gate's verdict.
STATUS_DESCRIPTIONS = {
    "mistaken": "could not run",
    "failed": "had an unexpected result",
    "undecided": "had no conclusive result",
    "passed": "had the expected result",
}

# The summary of a failure shows only its first paragraphs: the violation, the known bug and the trace summary.
SUMMARY_PARAGRAPHS = 3
# An interrupt may leave thousands of checks unfinished. The summary only counts those after the first few.
SUMMARY_INTERRUPTED_CHECKS = 10
_LABEL_WIDTH = len("Reproduce")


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
    hint: str = ""  # how to fix a check that could not run
    explanation: str = ""  # of a violation or an outage
    command: str = ""  # reproduces that from the gate file's directory

    @property
    def reason_with_hint(self) -> str:
        return f"{self.reason} ({self.hint})" if self.hint else self.reason

    @property
    def description(self) -> str:
        """The reason and hint, followed by the vacuous properties if there are any."""
        return self.reason_with_hint + describe_vacuous(self.vacuous)


NOT_RUN = GateResult("undecided", "the gate was interrupted")


@dataclass(frozen=True)
class GateEntry:
    """One check in the gate's terminal output."""

    title: str
    location: str  # FILE:LINE of the check's table
    expected: str
    result: GateResult
    command: str = ""  # reproduces an unsuccessful check


class ProgressBoard:
    """Progress of the gate's checks: a transient table on a terminal, otherwise one line per started check.

    Those lines omit the results, which would appear twice in a log that merges standard output and standard error.
    """

    def __init__(self, checks: Sequence[tuple[str, str]], stream: TextIO | None, *, quiet: bool) -> None:
        """``checks`` holds the title and the expectation of each check."""
        self._checks = checks
        self._marks: list[Text] = [Text("")] * len(checks)
        self._descriptions: list[str] = [""] * len(checks)
        self._quiet = quiet
        self._console = PlainConsole(stream or io.StringIO(), None)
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
        if result is not None:
            self._marks[index] = Text(*STATUS_MARKS[result.status])
            self._descriptions[index] = sanitize_line(result.description) + _format_cache_mark(result)
            return
        self._marks[index] = Text("…")
        if not self._quiet and not self._console.is_terminal:
            title = sanitize_line(self._checks[index][0])
            line = f"zabcheck: starting {index + 1} of {len(self._checks)}: {title}"
            with suppress(OSError):  # progress is not worth the gate's results
                self._console.print(Text(line), soft_wrap=True)

    def _render_table(self) -> Table:
        table = Table("", "Check", "Expected", "Actual", box=None, pad_edge=False)
        rows = zip(self._checks, self._marks, self._descriptions, strict=True)
        # Rich lays out all rows before it drops those that do not fit on the screen.
        for (title, expected), mark, description in islice(rows, self._console.height):
            table.add_row(mark, Text(sanitize_line(title)), Text(sanitize_line(expected)), Text(description))
        return table


def summarize_gate(
    counts: Mapping[str, int], entries: Sequence[GateEntry], evidence_page: str, verbose_command: str
) -> Summary:
    """Summarize a gate from its ``counts`` per status. ``evidence_page`` is empty if no check failed."""
    vacuous = sum(entry.result.status == "passed" and bool(entry.result.vacuous) for entry in entries)
    explained = sum(entry.result.status != "passed" and bool(entry.result.explanation) for entry in entries)
    interrupted = sum(entry.result == NOT_RUN for entry in entries)
    is_shortened = explained > 1 or interrupted > SUMMARY_INTERRUPTED_CHECKS
    return Summary(
        f"gate {decide_gate_verdict(counts)}",
        _describe_counts(counts) + (f" ({vacuous} vacuous)" if vacuous else ""),
        print_body=lambda console: _print_cases(console, entries, verbose=False),
        caveats=(Field("Evidence", evidence_page),) if evidence_page else (),
        next_commands=(("Details", verbose_command),) if is_shortened else (),
    )


def print_gate(console: Console, summary: Summary, entries: Sequence[GateEntry]) -> None:
    """Print the verdict and the full details of every check."""
    print_verdict(console, summary)
    _print_cases(console, entries, verbose=True)
    print_fields(console, summary.caveats)


def _describe_counts(counts: Mapping[str, int]) -> str:
    """Describe the number of checks per status, most severe status first."""
    worst, *others = (status for status in STATUS_DESCRIPTIONS if counts.get(status))
    total = format_count(sum(counts.values()), "check")
    return ", ".join(
        (
            f"{counts[worst]:,} of {total} {STATUS_DESCRIPTIONS[worst]}",
            *(
                f"{counts[status]:,} {'inconclusive' if status == 'undecided' else status}"
                for status in others
            ),
        )
    )


def _print_cases(console: Console, entries: Sequence[GateEntry], *, verbose: bool) -> None:
    """Print a block for each unsuccessful check, most severe first, and then a line for each passed check.

    Without ``verbose``, only the first failure is explained, and its explanation is shortened.
    """
    order = list(STATUS_DESCRIPTIONS)
    entries = sorted(entries, key=lambda entry: order.index(entry.result.status))
    unsuccessful = [entry for entry in entries if entry.result.status != "passed"]
    first_explained = next((entry for entry in unsuccessful if entry.result.explanation), None)
    interrupted = 0
    for entry in unsuccessful:
        if not verbose and entry.result == NOT_RUN:
            interrupted += 1
            if interrupted > SUMMARY_INTERRUPTED_CHECKS:
                continue
        console.print()
        _print_comparison(console, entry)
        if verbose or entry is first_explained:
            _print_explanation(console, entry.result.explanation, None if verbose else SUMMARY_PARAGRAPHS)
    if (omitted := interrupted - SUMMARY_INTERRUPTED_CHECKS) > 0:
        console.print()
        console.print(
            Text.assemble(
                STATUS_MARKS["undecided"], f" {format_count(omitted, 'more check')}: {NOT_RUN.reason}"
            )
        )
    passed = entries[len(unsuccessful) :]
    if unsuccessful and passed:
        console.print()
    for entry in passed:
        _print_marked_line(console, entry, f"{entry.title}: {entry.result.description}")
        if verbose and entry.result.bounds:
            print_fields(console, [Field("Bounds", format_flags(entry.result.bounds))])
    if any(entry.result.status == "failed" for entry in entries):
        console.print()  # separates the last check from the path of the evidence


def _print_comparison(console: Console, entry: GateEntry) -> None:
    """Print the location of an unsuccessful check, its expected and actual result, and its reproduce command."""
    result = entry.result
    _print_marked_line(console, entry, f"{entry.location}  {entry.title}")
    prefix = {"mistaken": "error: ", "undecided": "inconclusive: "}.get(result.status, "")
    fields = [
        Field("Expected", entry.expected),
        Field("Actual", prefix + result.reason + describe_vacuous(result.vacuous)),
        *([Field("Action", result.hint)] if result.hint else []),
    ]
    print_fields(console, fields, _LABEL_WIDTH)
    print_next_commands(console, [("Reproduce", entry.command)] if entry.command else [])


def _print_marked_line(console: Console, entry: GateEntry, text: str) -> None:
    """Print ``text`` after the check's status mark. It contains a command line, so it is never wrapped."""
    mark, style = STATUS_MARKS[entry.result.status]
    line = Text.assemble((mark, style), " ", sanitize_line(text), _format_cache_mark(entry.result))
    console.print(line, soft_wrap=True)


def _print_explanation(console: Console, text: str, max_paragraphs: int | None) -> None:
    if text:
        console.print()
    for line in "\n".join(text.split("\n\n")[:max_paragraphs]).splitlines():
        margin = len(line) - len(line.lstrip())
        print_wrapped(console, Text(line.lstrip()), indent=2 + margin, hanging=2)


def _format_cache_mark(result: GateResult) -> str:
    return " (cached)" if result.cached else ""


def decide_gate_verdict(counts: Mapping[str, int]) -> str:
    """Return the overall status. Usage errors take precedence over failures, and failures over undecided checks."""
    return next((status for status in STATUS_DESCRIPTIONS if counts.get(status)), "passed")


def serialize_gate(checks: list[dict[str, Any]], counts: Mapping[str, int]) -> dict[str, Any]:
    """Return the JSON report. It omits durations, so that equal results produce identical files."""
    return {"verdict": decide_gate_verdict(counts), "cells": checks}
