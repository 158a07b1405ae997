"""The parts of a summary that describe the standard suite."""

from __future__ import annotations

from typing import TYPE_CHECKING

from rich.padding import Padding
from rich.table import Table

from zabcheck.reports.commands.guarantees import list_exercised
from zabcheck.reports.text.humanize import format_count, format_duration
from zabcheck.reports.tty.summary import Field

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from rich.console import Console

    from zabcheck.checker.result import CheckResult, ScopeResult


def describe_suite_guarantees(result: CheckResult) -> Iterator[Field]:
    """Describe each guarantee of a passing suite, with all of its properties."""
    claims = list_exercised(result)
    for claim in dict.fromkeys(claims.values()):
        yield Field("Guarantee", f"{claim} ({', '.join(name for name in claims if claims[name] == claim)})")


def describe_failed_scope(result: CheckResult) -> Iterator[Field]:
    """Name the scope that ended the suite, to which ``result`` belongs."""
    for number, scope in enumerate(result.suite, 1):
        if scope.verdict not in ("holds", "not checked"):
            yield Field("Scope", f"{scope.name} ({number} of {len(result.suite)} in the standard suite)")


def print_scopes(console: Console, scopes: Sequence[ScopeResult]) -> None:
    """Print one row per scope."""
    table = Table(box=None, pad_edge=False, header_style="dim")
    table.add_column("scope")
    table.add_column("states", justify="right")
    table.add_column("time", justify="right")
    for scope in scopes:
        table.add_row(scope.name, format_count(scope.distinct_states), format_duration(scope.seconds))
    console.print(Padding(table, (0, 0, 0, 2), expand=False))
