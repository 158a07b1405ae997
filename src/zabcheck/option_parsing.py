"""Builds `Options` and `Limits` from named values: parsed command-line arguments, or a pytest fixture's keywords."""

from argparse import ArgumentTypeError
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

from zabcheck.argument_types import parse_memory
from zabcheck.checker.dsl.scope import format_flag
from zabcheck.checker.errors import UsageError
from zabcheck.checker.exploration.problem import Limits, Options, count_usable_cpus
from zabcheck.checker.native_engine.mpi import MpiWorld
from zabcheck.checker.suggestions import format_suggestion

# Options that select properties and configure the search. Omitted ones take the command line's default.
SEARCH_OPTIONS = (
    *("property", "all_violations", "workers", "store", "symmetry", "no_liveness", "no_cache", "compose"),
    *("max_depth", "max_states", "max_seconds", "max_memory"),
)

# Options that control output. The gate and the pytest fixtures set these themselves.
REPORTING_OPTIONS = {
    *("json", "html", "export", "diagram", "charts", "junit", "sarif", "markdown", "github", "write_test"),
    *("evidence", "quiet", "verbose", "watch", "witness", "checkpoint", "resume"),
}


def parse_limits(values: Mapping[str, Any]) -> Limits:
    """Build `Limits` from the ``max_*`` options. ``max_memory`` is in bytes, or a string such as ``"512M"``."""
    limits = {name: values.get(f"max_{name}") for name in ("depth", "states", "seconds", "memory")}
    if isinstance(limits["memory"], str):
        try:
            limits["memory"] = parse_memory(limits["memory"])
        except ArgumentTypeError as error:
            raise UsageError(f"max_memory: {error}") from error
    return Limits(**limits)


def parse_search_options(values: Mapping[str, Any]) -> Options:
    """Build the `Options` of a search from option values keyed by argparse destination."""
    checkpoint, resume = (values.get(name) for name in ("checkpoint", "resume"))
    return Options(
        properties=as_tuple(values.get("property")),
        all_violations=values.get("all_violations", False),
        limits=parse_limits(values),
        workers=values.get("workers") or (1 if MpiWorld.current else count_usable_cpus()),
        store=values.get("store", "fingerprint"),
        symmetry=values.get("symmetry", False),
        liveness=not values.get("no_liveness"),
        witness=values.get("witness"),
        checkpoint=Path(checkpoint) if checkpoint else None,
        resume=Path(resume) if resume else None,
        cache=not values.get("no_cache"),
        compose=bool(values.get("compose")),
    )


def as_tuple(value: Any) -> tuple[str, ...]:
    """Normalize the value of a repeatable option, which may be ``None``, one value or a list, to a tuple."""
    if value is None:
        return ()
    return tuple(value) if isinstance(value, (list, tuple)) else (value,)


def require_known_options(names: Iterable[str], known: Iterable[str]) -> None:
    """Raise `UsageError` for the first of ``names`` that is not ``known``, spelling it as a command-line flag."""
    for name in names:
        if name not in known:
            flag, flags = format_flag(name), sorted(map(format_flag, known))
            hint = format_suggestion(flag, flags) or f"choose from {', '.join(flags)}"
            raise UsageError(f"unknown option '{flag}'", hint=hint)


def parse_choice_name(value: object) -> str | None:
    """Return the value of ``keep`` as text. A server's id may be given as a number."""
    if value is None:
        return None
    if isinstance(value, bool) or not isinstance(value, str | int):
        raise UsageError(f"--keep: expected one name, got {value!r}", hint="name one of the plan's choices")
    return str(value)
