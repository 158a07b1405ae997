"""A result as one JSON document. ``docs/command-line.md`` explains its keys, which are only ever added to."""

from __future__ import annotations

import json
from dataclasses import asdict
from typing import TYPE_CHECKING, Any

from zabcheck.format_versions import RESULT
from zabcheck.reports.property_aliases import derive_outcome, find_aliases

if TYPE_CHECKING:
    from zabcheck.checker.result import CheckResult, Performance, Step, Trace


def document(result: CheckResult, simulation: dict[str, int] | None = None) -> dict[str, Any]:
    """``result`` as plain JSON values; ``simulation`` are the numbers of the random walks that it comes from."""
    aliases = find_aliases(result)
    properties = {
        **result.properties,
        **{alias: derive_outcome(result, alias, name) for alias, name in aliases.items()},
    }
    return {
        **vars(result),
        "known_bugs": [asdict(bug) for bug in result.known_bugs],
        "suggestions": [asdict(suggestion) for suggestion in result.suggestions],
        "simulation": simulation,
        "release": result.scope.get("release"),
        "grain": result.scope.get("grain"),
        "transitions": {name: coverage.fired for name, coverage in result.transitions.items()},
        "coverage": {name: asdict(coverage) for name, coverage in result.transitions.items()},
        "properties": {name: outcome.verdict for name, outcome in properties.items()},
        "property_details": {name: asdict(outcome) for name, outcome in properties.items()},
        "property_aliases": aliases,
        "counterexample": trace_document(result.counterexample),
        "witness": trace_document(result.witness),
        "other_violations": [trace_document(run) for run in result.other_violations],
    }


def trace_document(trace: Trace | None) -> dict[str, Any] | None:
    """A run as plain JSON values."""
    if trace is None:
        return None
    return asdict(trace) | {
        "evidence": dict(trace.evidence),
        "initial": dict(trace.initial),
        "steps": _steps(trace.steps),
    }


def _steps(steps: tuple[Step, ...]) -> list[dict[str, Any]]:
    """Steps without their sentences, which ``coverage`` has once for each transition."""
    return [{name: value for name, value in asdict(step).items() if name != "sentence"} for step in steps]


def performance_document(performance: Performance) -> dict[str, Any]:
    """A script as it was played, as plain JSON values."""
    return asdict(performance) | {
        "holds": performance.holds,
        "initial": dict(performance.initial),
        "acts": [{"remark": act.remark, "steps": _steps(act.steps)} for act in performance.acts],
    }


def encode(document: object) -> bytes:
    """Encode a command's result with the format and tool versions; in a list, each entry carries them."""
    return encode_verbatim(_add_versions(document))


def _add_versions(document: object) -> object:
    if isinstance(document, list | tuple):
        return [_add_versions(entry) for entry in document]
    return document | RESULT.fields if isinstance(document, dict) else document


def encode_verbatim(document: object) -> bytes:
    """Encode a JSON document as UTF-8, indented, with a final newline."""
    text = json.dumps(document, indent=2, ensure_ascii=False, allow_nan=False)
    return text.encode("utf-8", "backslashreplace") + b"\n"
