"""The board of a gate while it runs, and its result at the end."""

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


STATUS_DESCRIPTIONS = {
    "failed": "not as expected",
    "mistaken": "that cannot be asked",
    "undecided": "not decided",
    "passed": "as expected",
}
"""The words for each status, in the order of their weight."""


SUMMARY_PARAGRAPHS = 3
"""Paragraphs of details in which the story is told: what is wrong comes before it, and what is known of that."""


@dataclass(frozen=True)
class GateResult:
    """The answer to a check, and the reason in a few words."""

    status: Status
    reason: str
    cached: bool = False
    """True if it was known before"""
    seconds: float = 0.0
    evidence: Mapping[str, str] = field(default_factory=dict)
    """files that show why it is so, by their names"""
    vacuous: Sequence[str] = ()
    """the properties that hold without having been exercised"""
    bounds: Mapping[str, Any] = field(default_factory=dict)

    @property
    def description(self) -> str:
        """The result in a few words, marked if it is vacuous."""
        return self.reason + describe_vacuous(self.vacuous)


class ProgressBoard:
    """A line for each check: one table on a terminal, else a line for each answer as it comes."""

    def __init__(self, checks: Sequence[tuple[str, str]], stream: TextIO, *, quiet: bool) -> None:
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

    def update(self, number: int, answer: GateResult | None) -> None:
        """A check begins, or has its answer."""
        if answer is None:
            self._marks[number] = Text("…")
            return
        self._marks[number] = Text(*STATUS_MARKS[answer.status])
        self._descriptions[number] = sanitize_line(answer.description) + (
            " (as before)" if answer.cached else ""
        )
        if not self._quiet and not self._console.is_terminal:
            title, expected = self._checks[number]
            line = f"{self._marks[number]} {sanitize_line(title)}: {self._descriptions[number]}, expected: {sanitize_line(expected)}"
            self._console.print(Text(line), soft_wrap=True)

    def _render_table(self) -> Table:
        table = Table("", "check", "expected", "found", box=None, pad_edge=False)
        for (title, expected), state, found in zip(
            self._checks, self._marks, self._descriptions, strict=True
        ):
            table.add_row(state, Text(sanitize_line(title)), Text(sanitize_line(expected)), Text(found))
        return table


def summarize_gate(found: Mapping[str, int], cases: Sequence[Case], evidence: str) -> Summary:
    """The short answer; ``evidence`` is the page that shows why checks failed, if any did."""
    lines = (line for case in _sort_by_severity(cases) for line in case.details.splitlines())
    again = next(
        (line.removeprefix(REPRODUCE_PREFIX) for line in lines if line.startswith(REPRODUCE_PREFIX)), ""
    )
    vacuous = sum(case.vacuous for case in cases)
    return Summary(
        f"gate {decide_gate_verdict(found)}",
        _describe_counts(found) + (f" ({vacuous} vacuous)" if vacuous else ""),
        print_body=lambda console: _print_cases(console, cases, told=1),
        next_commands=(("the first of them", again),) if again else (),
        caveats=(f"pages, pictures and runs of what failed: {evidence}",) if evidence else (),
    )


def print_gate(console: Console, brief: Summary, cases: Sequence[Case]) -> None:
    """Print the same with the story of each check that is not as expected."""
    print_verdict(console, brief)
    _print_cases(console, cases)
    for sentence in brief.caveats:
        print_wrapped(console, Text(sentence), hanging=2)


def _describe_counts(found: Mapping[str, int]) -> str:
    """The numbers of checks by their outcome."""
    total = sum(found.values())
    if found.get("passed") == total:
        return f"{format_count(total, 'check')} as expected"
    (worst, number), *others = (
        (STATUS_DESCRIPTIONS[name], found[name]) for name in STATUS_DESCRIPTIONS if found.get(name)
    )
    return ", ".join(
        (f"{number} of {format_count(total, 'check')} {worst}", *(f"{n} {words}" for words, n in others))
    )


def _print_cases(console: Console, cases: Sequence[Case], told: int | None = None) -> None:
    """Print a line for each check, the failed ones first; so many of them are ``told`` in short, or all whole."""
    for number, case in enumerate(_sort_by_severity(cases)):
        mark, style = STATUS_MARKS[case.status]
        line = Text(f"{mark} ", style=style).append(case.name, style="none")
        if case.level:
            line.append(f": {case.message}", style="none")
        print_wrapped(console, line, hanging=2)
        if told is None or (case.status != "passed" and number < told):
            parts = case.details.split("\n\n")[: None if told is None else SUMMARY_PARAGRAPHS]
            for passage in "\n".join(parts).splitlines():
                margin = len(passage) - len(passage.lstrip())
                print_wrapped(console, Text(passage.lstrip()), indent=4 + margin)


def _sort_by_severity(cases: Sequence[Case]) -> list[Case]:
    return sorted(cases, key=lambda case: list(STATUS_DESCRIPTIONS).index(case.status))


def decide_gate_verdict(found: Mapping[str, int]) -> str:
    """Passed, if every check did."""
    return next((name for name in ("mistaken", "failed", "undecided") if found.get(name)), "passed")


def serialize_gate(checks: list[dict[str, Any]], found: Mapping[str, int]) -> dict[str, Any]:
    """The result as JSON: nothing of times, so that the same answers are the same file."""
    return {"verdict": decide_gate_verdict(found), "cells": checks}
