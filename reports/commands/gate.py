"""The board of a gate while it runs, and its result at the end."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Self, TextIO

from rich.console import Console
from rich.live import Live
from rich.table import Table
from rich.text import Text

from zabcheck.reports.ci_formats.suite import AGAIN
from zabcheck.reports.commands.guarantees import describe_vacuous
from zabcheck.reports.text.humanize import count
from zabcheck.reports.text.sanitize import bounded
from zabcheck.reports.tty.console import say
from zabcheck.reports.tty.summary import Brief, show_verdict

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from zabcheck.reports.ci_formats.suite import Case, Status

MARKS: dict[Status, tuple[str, str]] = {
    "passed": ("✓", "green"),
    "failed": ("✗", "bold red"),
    "undecided": ("?", "yellow"),
    "mistaken": ("!", "bold red"),
}


WORDS = {
    "failed": "not as expected",
    "mistaken": "that cannot be asked",
    "undecided": "not decided",
    "passed": "as expected",
}
"""The words for each status, in the order of their weight."""


STORY = 3
"""Paragraphs of details in which the story is told: what is wrong comes before it, and what is known of that."""


@dataclass(frozen=True)
class Answer:
    """The answer to a check, and the reason in a few words."""

    status: Status
    said: str
    cached: bool = False
    """True if it was known before"""
    seconds: float = 0.0
    evidence: Mapping[str, str] = field(default_factory=dict)
    """files that show why it is so, by their names"""
    vacuous: Sequence[str] = ()
    """the properties that hold without having been exercised"""
    bounds: Mapping[str, Any] = field(default_factory=dict)

    @property
    def found(self) -> str:
        """The result in a few words, marked if it is vacuous."""
        return self.said + describe_vacuous(self.vacuous)


class Board:
    """A line for each check: one table on a terminal, else a line for each answer as it comes."""

    def __init__(self, checks: Sequence[tuple[str, str]], stream: TextIO, *, quiet: bool) -> None:
        self._checks = checks
        self._states: list[Text] = [Text("")] * len(checks)
        self._found: list[str] = [""] * len(checks)
        self._quiet = quiet
        self._console = Console(file=stream, highlight=False)
        self._live = Live(
            console=self._console, get_renderable=self._table, refresh_per_second=4, transient=True
        )

    def __enter__(self) -> Self:
        if not self._quiet and self._console.is_terminal:
            self._live.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._live.stop()

    def tell(self, number: int, answer: Answer | None) -> None:
        """A check begins, or has its answer."""
        if answer is None:
            self._states[number] = Text("…")
            return
        self._states[number] = Text(*MARKS[answer.status])
        self._found[number] = bounded(answer.found) + (" (as before)" if answer.cached else "")
        if not self._quiet and not self._console.is_terminal:
            title, expected = self._checks[number]
            line = f"{self._states[number]} {bounded(title)}: {self._found[number]}, expected: {bounded(expected)}"
            self._console.print(Text(line), soft_wrap=True)

    def _table(self) -> Table:
        table = Table("", "check", "expected", "found", box=None, pad_edge=False)
        for (title, expected), state, found in zip(self._checks, self._states, self._found, strict=True):
            table.add_row(state, Text(bounded(title)), Text(bounded(expected)), Text(found))
        return table


def brief_of_gate(found: Mapping[str, int], cases: Sequence[Case], evidence: str) -> Brief:
    """The short answer; ``evidence`` is the page that shows why checks failed, if any did."""
    lines = (line for case in _worst_first(cases) for line in case.details.splitlines())
    again = next((line.removeprefix(AGAIN) for line in lines if line.startswith(AGAIN)), "")
    vacuous = sum(case.vacuous for case in cases)
    return Brief(
        f"gate {verdict(found)}",
        claim(found) + (f" ({vacuous} vacuous)" if vacuous else ""),
        story=lambda console: show_cases(console, cases, told=1),
        next=(("the first of them", again),) if again else (),
        open=(f"pages, pictures and runs of what failed: {evidence}",) if evidence else (),
    )


def show_gate(console: Console, brief: Brief, cases: Sequence[Case]) -> None:
    """Print the same with the story of each check that is not as expected."""
    show_verdict(console, brief)
    show_cases(console, cases)
    for sentence in brief.open:
        say(console, Text(sentence), hanging=2)


def claim(found: Mapping[str, int]) -> str:
    """The numbers of checks by their outcome."""
    total = sum(found.values())
    if found.get("passed") == total:
        return f"{count(total, 'check')} as expected"
    (worst, number), *others = ((WORDS[name], found[name]) for name in WORDS if found.get(name))
    return ", ".join(
        (f"{number} of {count(total, 'check')} {worst}", *(f"{n} {words}" for words, n in others))
    )


def show_cases(console: Console, cases: Sequence[Case], told: int | None = None) -> None:
    """Print a line for each check, the failed ones first; so many of them are ``told`` in short, or all whole."""
    for number, case in enumerate(_worst_first(cases)):
        mark, style = MARKS[case.status]
        line = Text(f"{mark} ", style=style).append(case.name, style="none")
        if case.level:
            line.append(f": {case.message}", style="none")
        say(console, line, hanging=2)
        if told is None or (case.status != "passed" and number < told):
            parts = case.details.split("\n\n")[: None if told is None else STORY]
            for passage in "\n".join(parts).splitlines():
                margin = len(passage) - len(passage.lstrip())
                say(console, Text(passage.lstrip()), indent=4 + margin)


def _worst_first(cases: Sequence[Case]) -> list[Case]:
    return sorted(cases, key=lambda case: list(WORDS).index(case.status))


def verdict(found: Mapping[str, int]) -> str:
    """Passed, if every check did."""
    return next((name for name in ("mistaken", "failed", "undecided") if found.get(name)), "passed")


def document(checks: list[dict[str, Any]], found: Mapping[str, int]) -> dict[str, Any]:
    """The result as JSON: nothing of times, so that the same answers are the same file."""
    return {"verdict": verdict(found), "cells": checks}
