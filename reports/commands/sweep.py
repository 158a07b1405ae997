"""The answers to one question in several scopes, as a table."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from rich.table import Table
from rich.text import Text

from zabcheck.checker.dsl.scope import format_flag
from zabcheck.reports import json
from zabcheck.reports.ci_formats.suite import Case, Suite
from zabcheck.reports.text.humanize import format_count, format_duration
from zabcheck.reports.text.sanitize import sanitize_line
from zabcheck.reports.tty.console import VERDICT_STYLES
from zabcheck.reports.tty.summary import Summary

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from rich.console import Console

    from zabcheck.checker.result import CheckResult

VERDICTS_BY_SEVERITY = ("violated", "incomplete", "holds")
NOT_RUN_MESSAGE = "not asked: interrupted"


@dataclass(frozen=True)
class SweepRow:
    """A scope, by the bounds in which it differs from the others, and its answer; nothing if it was not asked."""

    bounds: Mapping[str, int | str]
    result: CheckResult | None
    command: str
    """the command line that asks it alone"""

    @property
    def verdict(self) -> str:
        """The verdict; what was not asked is not decided."""
        return self.result.verdict if self.result else "incomplete"

    @property
    def explanation(self) -> str:
        """The properties that are violated or vacuous, or the reason why it is not decided."""
        if self.result is None:
            return NOT_RUN_MESSAGE
        broken = [name for name, each in self.result.properties.items() if each.verdict == "violated"]
        vacuous = f"vacuous: {', '.join(self.result.vacuous)}" if self.result.vacuous else ""
        return self.result.reason or ", ".join(broken) or vacuous


def summarize_sweep(model: str, rows: Sequence[SweepRow]) -> Summary:
    """The short answer: the worst verdict, how many have which, and the table."""
    found = Counter(row.verdict for row in rows)
    worst = next(verdict for verdict in VERDICTS_BY_SEVERITY if found[verdict])
    having = ", ".join(f"{verdict} in {found[verdict]}" for verdict in VERDICTS_BY_SEVERITY if found[verdict])
    missing = sum(row.result is None for row in rows)
    left = f" ({missing} not asked)" if missing else ""
    if vacuous := sum(bool(row.result and row.result.vacuous) for row in rows):
        left += f" ({vacuous} vacuous)"
    first = next(row for row in rows if row.verdict == worst)
    return Summary(
        worst,
        f"{model} in {format_count(len(rows), 'scope')}: {having}{left}",
        print_body=lambda console: _print_table(console, rows),
        next_commands=((f"the first that is {worst}" if worst != "holds" else "one alone", first.command),),
    )


def _print_table(console: Console, rows: Sequence[SweepRow]) -> None:
    names = list(rows[0].bounds)
    table = Table(box=None, pad_edge=False, header_style="dim")
    for name in names:
        table.add_column(format_flag(name), justify="right")
    table.add_column("verdict")
    table.add_column("states", justify="right")
    table.add_column("time", justify="right")
    if any(row.explanation for row in rows):
        table.add_column("", overflow="fold")
    for row in rows:
        size = (
            (format_count(row.result.distinct_states), format_duration(row.result.seconds))
            if row.result
            else ("", "")
        )
        verdict = Text(row.verdict, style=VERDICT_STYLES[row.verdict])
        table.add_row(
            *(str(row.bounds[name]) for name in names),
            verdict,
            *size,
            *([Text(sanitize_line(row.explanation))] if row.explanation else []),
        )
    console.print(table)


def build_interrupted_suite(title: str, asked: str) -> Suite:
    """A question that an interruption left, for CI."""
    return Suite(title, (Case("search", "undecided", NOT_RUN_MESSAGE),), (), asked)


def serialize_sweep(verdict: str, rows: Sequence[SweepRow]) -> dict[str, Any]:
    """The table as plain JSON values; ``result`` is what a check of one scope writes."""
    return {
        "verdict": verdict,
        "results": [
            {
                "bounds": dict(row.bounds),
                "verdict": row.verdict,
                "why": row.explanation,
                "result": json.serialize_check_result(row.result) if row.result else None,
            }
            for row in rows
        ],
    }
