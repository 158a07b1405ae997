"""Output of ``zabcheck gate``: progress while the checks run, and the final result."""

import io
from collections import Counter
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import islice
from typing import TYPE_CHECKING, Any, Self, TextIO

from rich.live import Live
from rich.table import Table
from rich.text import Text

from zabcheck.checker.dsl.scope import format_flags
from zabcheck.checker.result import Caveat, PropertyLabels, format_names
from zabcheck.reports.text.humanize import format_count
from zabcheck.reports.text.sanitize import sanitize_line
from zabcheck.reports.tty.console import PlainConsole, print_wrapped
from zabcheck.reports.tty.summary import (
    Field,
    Summary,
    print_fields,
    print_next_commands,
    print_verdict,
)

if TYPE_CHECKING:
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
    "failed": "failed",
    "undecided": "inconclusive",
    "passed": "passed",
}

# An interrupt may leave thousands of checks unfinished. The summary only counts those after the first few.
SUMMARY_INTERRUPTED_CHECKS = 10


@dataclass(frozen=True)
class GateResult:
    """The result of one gate check, compared with its expectation."""

    status: Status
    reason: str
    cached: bool = False
    seconds: float = 0.0
    evidence: Mapping[str, str] = field(default_factory=dict)  # file contents by name
    vacuous: Sequence[str] = ()  # see `CheckResult.vacuous`
    undecided: Sequence[str] = ()  # see `CheckResult.undecided`
    caveats: Sequence[str] = ()  # as the check's JSON report has them
    counted_caveats: Sequence[str] = ()  # those on the properties of features that are switched off
    inapplicable: str = ""  # the count of those properties, in words
    bounds: Mapping[str, Any] = field(default_factory=dict)
    hint: str = ""  # how to settle a check that is inconclusive or could not run
    explanation: str = ""  # of a violation, an outage or an exception in a model
    command: str = ""  # reproduces that from the gate file's directory
    plan_commands: Sequence[str] = ()  # each is a line of the explanation
    search: str = ""  # the command that searches the shrunk options of a failed walk
    summary: str = ""  # the main part of the explanation
    labels: PropertyLabels = field(default_factory=PropertyLabels)
    not_covered: Sequence[str] = ()  # what a pass leaves out
    assumptions: Sequence[str] = ()
    warning: str = ""  # that the model relies on copying
    merging_warning: str = ""  # that equal states of kazoo code are not merged
    restart_risks: Sequence[str] = ()  # the warnings for servers whose next start would go wrong
    unchecked: Sequence[str] = ()  # names of the guarantees for which a recording has too little evidence
    # The command's `Suite.locations_by_kind`, as (file, line). Files are relative to the gate file's directory.
    locations: Mapping[str, Sequence[tuple[str, int]]] = field(default_factory=dict)

    @property
    def all_caveats(self) -> tuple[Caveat, ...]:
        """The `caveats`, after the warnings that a check can print even if it ends without a result."""
        warnings = (Caveat("Warning", text) for text in (self.warning, self.merging_warning) if text)
        return tuple(dict.fromkeys((*warnings, *map(Caveat.parse, self.caveats))))

    @property
    def shown_caveats(self) -> tuple[Caveat, ...]:
        """`all_caveats`. For a pass, a count replaces the `counted_caveats`, which may explain any other status."""
        kept = tuple(caveat for caveat in self.all_caveats if str(caveat) not in self.counted_caveats)
        if self.status != "passed" or kept == self.all_caveats:
            return self.all_caveats
        return *kept, Caveat("Note", self.inapplicable)

    @property
    def has_evidence(self) -> bool:
        """Whether the check gets a folder in the evidence directory."""
        return self.status != "passed" and self != NOT_RUN

    @property
    def warnings(self) -> tuple[str, ...]:
        return tuple(caveat.text for caveat in self.shown_caveats if caveat.label == "Warning")

    @property
    def reason_with_hint(self) -> str:
        return f"{self.reason} ({self.hint})" if self.hint else self.reason

    @property
    def description(self) -> str:
        return self.reason_with_hint + self.caveat

    @property
    def caveat(self) -> str:
        """The suffix that names a recording's unchecked guarantees. For a pass, it also points to any warning."""
        notes = [f"unchecked: {format_names(self.unchecked, self.labels)}"] if self.unchecked else []
        if self.status == "passed" and self.warnings:
            notes.append("with a warning")
        return "".join(f" ({note})" for note in notes)


NOT_RUN = GateResult("undecided", "the gate was interrupted")


@dataclass(frozen=True)
class GateEntry:
    """One check in the gate's terminal output."""

    title: str
    location: str  # FILE:LINE of the check's table
    expected: str
    result: GateResult
    command: str = ""  # reproduces an unsuccessful check
    expects_failure: bool = False
    search: str = ""  # `GateResult.search`, from the working directory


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
    """Summarize a gate from its ``counts`` per status. ``evidence_page`` is empty if there is no evidence."""
    passed = [entry.result for entry in entries if entry.result.status == "passed"]
    weak_passes = {
        "with unchecked guarantees": sum(bool(result.unchecked) for result in passed),
        "with a warning": sum(bool(result.warnings) for result in passed),
    }
    caveat = ", ".join(f"{count:,} {words}" for words, count in weak_passes.items() if count)
    explained = sum(entry.result.status != "passed" and bool(entry.result.explanation) for entry in entries)
    interrupted = sum(entry.result == NOT_RUN for entry in entries)
    is_shortened = explained > 1 or interrupted > SUMMARY_INTERRUPTED_CHECKS
    return Summary(
        f"gate {decide_gate_verdict(counts)}",
        _describe_counts(counts) + (f" ({caveat})" if caveat else ""),
        print_body=lambda console: _print_cases(console, entries, verbose=False),
        caveats=(Field("Report", evidence_page),) if evidence_page else (),
        next_commands=(("Details", verbose_command),) if is_shortened else (),
        warnings=tuple(dict.fromkeys(text for entry in entries for text in entry.result.warnings)),
    )


def print_gate(console: Console, summary: Summary, entries: Sequence[GateEntry]) -> None:
    """Print the verdict and the full details of every check."""
    print_verdict(console, summary)
    _print_cases(console, entries, verbose=True)
    print_fields(console, summary.caveats)


def _describe_counts(counts: Mapping[str, int]) -> str:
    """Describe the number of checks per status, most severe status first."""
    return ", ".join(
        f"{counts.get(status, 0):,} {description}"
        for status, description in STATUS_DESCRIPTIONS.items()
        if counts.get(status) or status == "passed"
    )


def _print_cases(console: Console, entries: Sequence[GateEntry], *, verbose: bool) -> None:
    """Print a block for each unsuccessful check, most severe first, and then a line for each passed check.

    Without ``verbose``, only the first failure is explained, by its summary, and a warning that several checks share
    is a numbered note at the end.
    """
    counts = Counter(text for entry in entries for text in entry.result.warnings)
    shared = [] if verbose else [Caveat("Warning", text) for text, count in counts.items() if count > 1]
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
        summary = entry.result.summary if entry is first_explained else ""
        _print_failure(console, entry, entry.result.explanation if verbose else summary, shared)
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
        shown = entry.result.all_caveats if verbose else entry.result.shown_caveats
        caveats, references = _separate_shared(shown, shared)
        description = entry.result.description + ", as expected" * entry.expects_failure
        _print_marked_line(console, entry, description + references)
        print_fields(console, caveats)
        if verbose and entry.result.bounds:
            print_fields(console, [Field("Bounds", format_flags(entry.result.bounds))])
    if shared:
        console.print()
        print_fields(console, [Field(label, f"[{n}] {text}") for n, (label, text) in enumerate(shared, 1)])
    if any(entry.result.has_evidence for entry in entries):
        console.print()  # separates the last check from the path of the evidence


def _separate_shared(caveats: Sequence[Caveat], shared: Sequence[Caveat]) -> tuple[list[Field], str]:
    """Return the ``caveats`` to print under a check, and its references to the ``shared`` ones."""
    references = "".join(f" [{number}]" for number, each in enumerate(shared, 1) if each in caveats)
    return [Field(*each) for each in caveats if each not in shared], references


def _print_failure(console: Console, entry: GateEntry, explanation: str, shared: Sequence[Caveat]) -> None:
    """Print the result of an unsuccessful check, ``explanation``, and the command that repeats the check."""
    result = entry.result
    lead = {"mistaken": "error", "undecided": "inconclusive"}.get(
        result.status, f"expected {entry.expected}, got"
    )
    caveats, references = _separate_shared(result.all_caveats, shared)
    _print_marked_line(console, entry, f"{lead}: {result.reason}{result.caveat}{references}")
    for line in explanation.splitlines():
        if line.strip() in result.plan_commands:
            console.print(Text(f"  {line}"), soft_wrap=True)  # a line break would end the command
            continue
        margin = len(line) - len(line.lstrip())
        print_wrapped(console, Text(line.lstrip()), indent=(2 + margin) * bool(line), hanging=2)
    explained = " ".join(explanation.split())
    fields = *(each for each in caveats if each.text not in explained), Field("Action", result.hint)
    width = max(len(field.label) for field in fields)
    print_fields(console, [field for field in fields if field.text], width)
    commands = ("Rerun", entry.command), ("Search", entry.search)
    print_next_commands(console, [(label, command) for label, command in commands if command], width)


def _print_marked_line(console: Console, entry: GateEntry, text: str) -> None:
    """Print ``text`` after the check's status mark, location and title. In a log, it stays on one line."""
    cached = _format_cache_mark(entry.result)
    line = Text.assemble(
        STATUS_MARKS[entry.result.status],
        f" {entry.location}  {sanitize_line(entry.title)}: ",
        sanitize_line(text),
        cached,
    )
    if console.is_terminal:
        print_wrapped(console, line, indent=0, hanging=2)
    else:
        console.print(line, soft_wrap=True)


def _format_cache_mark(result: GateResult) -> str:
    return " (cached)" if result.cached else ""


def decide_gate_verdict(counts: Mapping[str, int]) -> str:
    """Return the overall status. Usage errors take precedence over failures, and failures over undecided checks."""
    return next((status for status in STATUS_DESCRIPTIONS if counts.get(status)), "passed")


def serialize_gate(checks: list[dict[str, Any]], counts: Mapping[str, int]) -> dict[str, Any]:
    """Return the JSON report. It omits durations, so that equal results produce identical files."""
    return {"verdict": decide_gate_verdict(counts), "cells": checks}
