"""Output of a sweep: one query checked in several scopes, shown as a table."""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from rich.table import Table
from rich.text import Text

from zabcheck.checker.dsl.scope import format_flag
from zabcheck.reports import json
from zabcheck.reports.ci_formats.suite import Case, Suite
from zabcheck.reports.commands.guarantees import describe_remedy
from zabcheck.reports.text.humanize import format_count, format_duration
from zabcheck.reports.text.sanitize import sanitize_line
from zabcheck.reports.tty.console import VERDICT_STYLES
from zabcheck.reports.tty.summary import Field, Summary, label_warnings

if TYPE_CHECKING:
    from rich.console import Console

    from zabcheck.checker.result import CheckResult

VERDICTS_BY_SEVERITY = ("violated", "incomplete", "holds")
_TOTAL_WORDS = {"violated": "violated", "incomplete": "inconclusive", "holds": "passed"}
NOT_RUN_MESSAGE = "not run (interrupted)"


@dataclass(frozen=True)
class SweepRow:
    """The result of a sweep in one scope."""

    bounds: Mapping[str, int | str]  # only those that vary in the sweep
    result: CheckResult | None  # None if the sweep was interrupted before this scope
    command: str  # checks this scope alone

    @property
    def verdict(self) -> str:
        """The verdict; ``incomplete`` for a scope that was not checked."""
        return self.result.verdict if self.result is not None else "incomplete"

    @property
    def explanation(self) -> str:
        """The reason for an incomplete result, or else the violated properties."""
        if self.result is None:
            return NOT_RUN_MESSAGE
        labels = self.result.labels
        violated = [
            labels[name] for name, outcome in self.result.properties.items() if outcome.verdict == "violated"
        ]
        return self.result.reason or ", ".join(violated)


def summarize_sweep(model: str, rows: Sequence[SweepRow]) -> Summary:
    """Summarize a sweep: the worst verdict, the number of scopes per verdict, and the table."""
    counts = Counter(row.verdict for row in rows)
    worst = next(verdict for verdict in VERDICTS_BY_SEVERITY if counts[verdict])
    totals = ", ".join(
        f"{counts[verdict]} {word}" for verdict, word in _TOTAL_WORDS.items() if counts[verdict]
    )
    missing = sum(row.result is None for row in rows)
    suffix = f" ({missing} not run)" if missing else ""
    if any(row.result is not None and row.result.composition for row in rows):
        suffix += " (compositional checks)"
    first = next(row for row in rows if row.verdict == worst)
    results = [row.result for row in rows if row.result is not None]
    warnings = tuple(dict.fromkeys(text for result in results for text in result.warnings))
    limits = (
        Field(*caveat)
        for result in results
        for caveat in result.caveats
        if result.verdict == "holds" or caveat.text in result.warnings
    )
    return Summary(
        worst,
        f"{model} with {format_count(len(rows), 'combination')} of bounds: {totals}{suffix}",
        () if first.result is None else describe_remedy(first.result),
        print_body=lambda console: _print_table(console, rows),
        caveats=tuple(dict.fromkeys((*label_warnings(warnings), *limits))),
        warnings=warnings,
        next_commands=(("Details" if worst == "holds" else "Reproduce", first.command),),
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
        statistics = (
            (format_count(row.result.distinct_states), format_duration(row.result.seconds))
            if row.result is not None
            else ("", "")
        )
        verdict = Text(row.verdict, style=VERDICT_STYLES[row.verdict])
        table.add_row(
            *(str(row.bounds[name]) for name in names),
            verdict,
            *statistics,
            *([Text(sanitize_line(row.explanation))] if row.explanation else []),
        )
    console.print(table)


def build_interrupted_suite(title: str, subject: str) -> Suite:
    """Return a CI suite with one undecided case, for a scope that an interrupt left unchecked."""
    return Suite(title, (Case("search", "undecided", NOT_RUN_MESSAGE),), (), subject)


def serialize_sweep(verdict: str, rows: Sequence[SweepRow]) -> dict[str, Any]:
    """Return the JSON report. Each ``result`` is the JSON report of a single check."""
    return {
        "verdict": verdict,
        "results": [
            {
                "bounds": dict(row.bounds),
                "verdict": row.verdict,
                "why": row.explanation,
                "result": json.serialize_check_result(row.result) if row.result is not None else None,
            }
            for row in rows
        ],
    }
