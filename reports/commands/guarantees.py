"""The lines that lead a passing result: the model's guarantees, and the bounds within which they hold."""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.checker.dsl.scope import format_flags
from zabcheck.reports.text.humanize import format_count, format_duration
from zabcheck.reports.tty.summary import Field

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from zabcheck.checker.result import CheckResult


def describe_guarantees(result: CheckResult) -> Iterator[Field]:
    """Describe each guarantee that was exercised, with the situation that exercised it."""
    for name, claim in list_exercised(result).items():
        goal = result.properties[name].coverage_goal
        yield Field("Guarantee", f"{claim} ({name})")
        if goal and goal.sentence:
            yield Field("Evidence", goal.sentence)


def describe_composition(result: CheckResult) -> Iterator[Field]:
    """Describe each part of a compositional check, with its verdict and size."""
    for part in result.composition:
        size = f"{format_count(part.distinct_states, 'state')}, {format_duration(part.seconds)}"
        suffix = "" if part.verdict == "not checked" else f", {size} (checks that {part.claim})"
        yield Field(part.name.capitalize(), part.verdict + suffix)


def describe_scopes(result: CheckResult) -> Iterator[Field]:
    """Describe each scope of the standard suite, with its verdict and the command that checks it alone."""
    return (Field("Scope", f"{scope.name}: {scope.verdict} ({scope.command})") for scope in result.suite)


def list_exercised(result: CheckResult) -> dict[str, str]:
    """Return the claims of the guarantees that hold in a passing result and are not vacuous."""
    claims = result.guarantees if result.verdict == "holds" else {}
    return {name: claim for name, claim in claims.items() if not result.properties[name].vacuous}


def describe_bounds(result: CheckResult) -> tuple[Field, ...]:
    """Return the line with the bounds of a pass; nothing for other verdicts, or for a model without bounds."""
    return (
        (Field("Bounds", format_flags(result.bounds)),) if result.verdict == "holds" and result.bounds else ()
    )


def describe_vacuous(names: Sequence[str]) -> str:
    """Return the suffix that marks a pass as vacuous; empty if there are no ``names``."""
    return f" (vacuous: {', '.join(names)})" if names else ""


def list_context(result: CheckResult) -> tuple[str, ...]:
    """List the sentences that accompany a result in pages and CI reports."""
    commands = (f"{suggestion.purpose}: {suggestion.command}" for suggestion in result.suggestions)
    fields = (
        *describe_guarantees(result),
        *describe_composition(result),
        *describe_scopes(result),
        *describe_bounds(result),
    )
    return (*map(str, fields), *result.remarks, *commands)
