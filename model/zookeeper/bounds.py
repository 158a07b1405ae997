"""Describes the bounds of a search in words, for the summary of a pass."""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.checker.dsl.scope import format_flags, list_options
from zabcheck.model.formatting import format_count
from zabcheck.model.zookeeper.scope import Scope

if TYPE_CHECKING:
    from collections.abc import Mapping

# By option: what it counts.
NOUNS = {
    "servers": "server",
    "transactions": "write",
    "crashes": "crash",
    "partitions": "partition",
    "timeouts": "timeout",
}
# By option and value: the behaviors that the search leaves out.
_SIMPLIFICATIONS = {
    ("grain", "coarse"): "threads not interleaved",
    ("election", "coarse"): "election in one step",
    ("election", "abstract"): "abstract election",
    ("discovery", "coarse"): "discovery in one step",
    ("start", "serving"): "no faults during startup",
}


def describe_bounds(scope: Scope) -> str:
    """Describe the counts and simplifications of ``scope``, followed by the minor options that it changes."""
    counts = [
        describe_counts({name: getattr(scope, name) for name in NOUNS}),
        format_count(scope.epochs, "epoch"),
        *[format_count(scope.rounds, "election round")] * (scope.election == "fine"),
    ]
    omitted = [text for (name, value), text in _SIMPLIFICATIONS.items() if getattr(scope, name) == value]
    minor = {
        option.name: value
        for option in list_options(Scope)
        if option.metadata["minor"] and (value := getattr(scope, option.name)) != option.default
    }
    return "; ".join(filter(None, (", ".join(counts), ", ".join(omitted), format_flags(minor))))


def describe_counts(counts: Mapping[str, int]) -> str:
    """Describe values of the options in `NOUNS`: ``3 servers, 2 crashes, no timeout``."""
    return ", ".join(
        format_count(count, NOUNS[name]) if count else f"no {NOUNS[name]}" for name, count in counts.items()
    )
