"""A result as one JSON document. ``docs/command-line.md`` explains its keys, which are only ever added to."""

from __future__ import annotations

import json
from dataclasses import asdict
from typing import TYPE_CHECKING, Any

from zabcheck.format_versions import RESULT
from zabcheck.reports.property_aliases import derive_outcome, find_aliases

if TYPE_CHECKING:
    from zabcheck.checker.result import CheckResult, ScenarioResult, Step, Trace


def serialize_check_result(result: CheckResult, simulation: dict[str, int] | None = None) -> dict[str, Any]:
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
        "counterexample": serialize_trace(result.counterexample),
        "witness": serialize_trace(result.witness),
        "other_violations": [serialize_trace(run) for run in result.other_violations],
    }


def serialize_trace(trace: Trace | None) -> dict[str, Any] | None:
    """A run as plain JSON values."""
    if trace is None:
        return None
    return asdict(trace) | {
        "evidence": dict(trace.evidence),
        "initial": dict(trace.initial),
        "steps": _serialize_steps(trace.steps),
    }


def _serialize_steps(steps: tuple[Step, ...]) -> list[dict[str, Any]]:
    """Steps without their sentences, which ``coverage`` has once for each transition."""
    return [{name: value for name, value in asdict(step).items() if name != "sentence"} for step in steps]


def serialize_scenario(performance: ScenarioResult) -> dict[str, Any]:
    """A script as it was played, as plain JSON values."""
    return asdict(performance) | {
        "holds": performance.holds,
        "initial": dict(performance.initial),
        "acts": [{"remark": act.remark, "steps": _serialize_steps(act.steps)} for act in performance.acts],
    }


def encode_with_versions(document: object) -> bytes:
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
