"""The answers to one question in several scopes, as a table."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from rich.table import Table
from rich.text import Text

from zabcheck.checker.dsl.scope import flag
from zabcheck.reports import json
from zabcheck.reports.ci_formats.suite import Case, Suite
from zabcheck.reports.text.humanize import count, duration
from zabcheck.reports.text.sanitize import bounded
from zabcheck.reports.tty.console import STYLES
from zabcheck.reports.tty.summary import Brief

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from rich.console import Console

    from zabcheck.checker.result import CheckResult

WORST_FIRST = ("violated", "incomplete", "holds")
NOT_ASKED = "not asked: interrupted"


@dataclass(frozen=True)
class Row:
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
    def why(self) -> str:
        """The properties that are violated or vacuous, or the reason why it is not decided."""
        if self.result is None:
            return NOT_ASKED
        broken = [name for name, each in self.result.properties.items() if each.verdict == "violated"]
        vacuous = f"vacuous: {', '.join(self.result.vacuous)}" if self.result.vacuous else ""
        return self.result.reason or ", ".join(broken) or vacuous


def brief_of_sweep(model: str, rows: Sequence[Row]) -> Brief:
    """The short answer: the worst verdict, how many have which, and the table."""
    found = Counter(row.verdict for row in rows)
    worst = next(verdict for verdict in WORST_FIRST if found[verdict])
    having = ", ".join(f"{verdict} in {found[verdict]}" for verdict in WORST_FIRST if found[verdict])
    missing = sum(row.result is None for row in rows)
    left = f" ({missing} not asked)" if missing else ""
    if vacuous := sum(bool(row.result and row.result.vacuous) for row in rows):
        left += f" ({vacuous} vacuous)"
    first = next(row for row in rows if row.verdict == worst)
    return Brief(
        worst,
        f"{model} in {count(len(rows), 'scope')}: {having}{left}",
        story=lambda console: _show_table(console, rows),
        next=((f"the first that is {worst}" if worst != "holds" else "one alone", first.command),),
    )


def _show_table(console: Console, rows: Sequence[Row]) -> None:
    names = list(rows[0].bounds)
    table = Table(box=None, pad_edge=False, header_style="dim")
    for name in names:
        table.add_column(flag(name), justify="right")
    table.add_column("verdict")
    table.add_column("states", justify="right")
    table.add_column("time", justify="right")
    if any(row.why for row in rows):
        table.add_column("", overflow="fold")
    for row in rows:
        size = (count(row.result.distinct_states), duration(row.result.seconds)) if row.result else ("", "")
        verdict = Text(row.verdict, style=STYLES[row.verdict])
        table.add_row(
            *(str(row.bounds[name]) for name in names),
            verdict,
            *size,
            *([Text(bounded(row.why))] if row.why else []),
        )
    console.print(table)


def unasked(title: str, asked: str) -> Suite:
    """A question that an interruption left, for CI."""
    return Suite(title, (Case("search", "undecided", NOT_ASKED),), (), asked)


def document(verdict: str, rows: Sequence[Row]) -> dict[str, Any]:
    """The table as plain JSON values; ``result`` is what a check of one scope writes."""
    return {
        "verdict": verdict,
        "results": [
            {
                "bounds": dict(row.bounds),
                "verdict": row.verdict,
                "why": row.why,
                "result": json.document(row.result) if row.result else None,
            }
            for row in rows
        ],
    }
