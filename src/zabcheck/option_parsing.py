"""The options of the command line as words with values: parsed arguments, or the keywords of a fixture of pytest."""

from __future__ import annotations

from argparse import ArgumentTypeError
from pathlib import Path
from typing import TYPE_CHECKING, Any

from zabcheck.argument_types import parse_memory
from zabcheck.checker.dsl.scope import format_flag
from zabcheck.checker.errors import UsageError
from zabcheck.checker.exploration.problem import Limits, Options, count_usable_cpus
from zabcheck.checker.native_engine.mpi import MpiWorld
from zabcheck.checker.suggestions import suggest_name

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

SEARCH_OPTIONS = (
    *("property", "all_violations", "workers", "store", "symmetry", "no_liveness", "no_cache"),
    *("max_depth", "max_states", "max_seconds", "max_memory"),
)
"""The words that say what is to be decided and how; those that are left out have the default of the command line."""

REPORTING_OPTIONS = {
    *("json", "html", "export", "diagram", "charts", "junit", "sarif", "markdown", "github", "write_test"),
    *("evidence", "quiet", "verbose", "watch", "witness", "checkpoint", "resume"),
}
"""The words that say what to do with a result, which a gate and a test decide themselves."""


def parse_limits(words: Mapping[str, Any]) -> Limits:
    """The limits that words give. Memory is in bytes, or a text such as ``"512M"``."""
    given = {name: words.get(f"max_{name}") for name in ("depth", "states", "seconds", "memory")}
    if isinstance(given["memory"], str):
        try:
            given["memory"] = parse_memory(given["memory"])
        except ArgumentTypeError as error:
            raise UsageError(f"max_memory: {error}") from error
    return Limits(**given)


def parse_search_options(words: Mapping[str, Any]) -> Options:
    """The options of a search that words give."""
    checkpoint, resume = (words.get(name) for name in ("checkpoint", "resume"))
    return Options(
        properties=as_tuple(words.get("property")),
        all_violations=words.get("all_violations", False),
        limits=parse_limits(words),
        workers=words.get("workers") or (1 if MpiWorld.current else count_usable_cpus()),
        store=words.get("store", "fingerprint"),
        symmetry=words.get("symmetry", False),
        liveness=not words.get("no_liveness"),
        witness=words.get("witness"),
        checkpoint=Path(checkpoint) if checkpoint else None,
        resume=Path(resume) if resume else None,
        cache=not words.get("no_cache"),
    )


def as_tuple(value: Any) -> tuple[str, ...]:
    """The values of a word that can be given several times."""
    if value is None:
        return ()
    return tuple(value) if isinstance(value, (list, tuple)) else (value,)


def require_known_options(words: Iterable[str], known: Iterable[str]) -> None:
    """Refuse a keyword that is no option, in the words of the command line."""
    for word in words:
        if word not in known:
            raise UsageError(
                f"unknown option {format_flag(word)}{suggest_name(format_flag(word), map(format_flag, known))}"
            )
