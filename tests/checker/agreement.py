"""Helpers that run the checker and assert that both engines produce the same result."""

from __future__ import annotations

import re
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

from zabcheck.checker import Limits, Model, Options, check, native_available
from zabcheck.checker.diagnostics import NoteKind
from zabcheck.checker.dsl.declarations import PropertyKind
from zabcheck.model_loader import load_model_file

if TYPE_CHECKING:
    from zabcheck.checker import CheckResult
    from zabcheck.checker.diagnostics import StopReason

needs_core = pytest.mark.skipif(not native_available(), reason="the core was not built")

TWO_PHASE_COMMIT: Model[Any] = load_model_file(Path(__file__).parents[1] / "model/two_phase_commit.py")
# Published numbers of distinct states, by number of resource managers.
TWO_PHASE_COUNTS = {3: 288, 5: 8_832, 6: 50_816, 7: 296_448, 8: 1_745_408, 9: 10_340_352}

ENGINES = ("interpreted", pytest.param("native", marks=needs_core))
STORES = ("fingerprint", "exact")
CONFIGURATIONS = tuple((workers, store) for workers in (1, 2) for store in STORES)


def facts(result: CheckResult) -> dict[str, Any]:
    """Return the parts of a result that must not depend on the engine or its configuration."""
    return {
        "verdict": result.verdict,
        "reason": result.reason,
        "stop_reason": result.stop_reason,
        "distinct": result.distinct_states,
        "levels": result.states_by_depth,
        "generated": result.generated_states,
        "cut": result.cut_states,
        "fired": fired(result),
        "properties": {name: (p.verdict, p.depth, p.note) for name, p in result.properties.items()},
        "remarks": result.remarks,
        "terminal": result.terminal_states,
        "deadlocks": result.deadlocks,
        "counterexample": result.counterexample,
        "witness": result.witness,
        "other_violations": result.other_violations,
        "undecided_run": result.undecided_run,
    }


def fired(result: CheckResult) -> dict[str, int]:
    """Return how often each transition fired."""
    return {name: coverage.fired for name, coverage in result.transitions.items()}


def verdicts(result: CheckResult) -> dict[str, str]:
    """Return the verdict on each property."""
    return {name: p.verdict for name, p in result.properties.items()}


def get_stop_reason(result: CheckResult) -> StopReason | None:
    """Return the typed stop reason, after checking that ``reason`` is its text."""
    assert result.reason == str(result.stop_reason or "")
    return result.stop_reason


def mask_line_numbers(text: object) -> str:
    """Replace the line numbers in ``file.py:line``, so that golden files survive edits of the test models."""
    return re.sub(r"\.py:\d+", ".py:N", str(text))


def native(model: Model[Any], scope: Any, *, variant: str | None = None, **options: Any) -> CheckResult:
    """Check with the native engine and no cache. A checkpoint must be resumed, not recomputed."""
    result = check(model, scope, Options(cache=False, **options), engine="native", variant=variant)
    assert NoteKind.CHECKPOINT_STALE not in [note.kind for note in result.search_notes]
    return result


def interpreted(model: Model[Any], scope: Any, *, variant: str | None = None, **options: Any) -> CheckResult:
    """Check with the interpreted engine."""
    return check(model, scope, Options(**options), engine="interpreted", variant=variant)


def agree(
    model: Model[Any],
    scope: Any,
    *,
    configurations: tuple[tuple[int, str], ...] = CONFIGURATIONS,
    **options: Any,
) -> CheckResult:
    """Assert that the native engine, in each configuration, agrees with the interpreter; return the latter's result."""
    reference = interpreted(model, scope, **options)
    for workers, store in configurations:
        result = native(model, scope, workers=workers, store=store, **options)
        assert (result.engine, result.workers, result.store) == ("native", workers, store)
        assert facts(result) == facts(reference), f"{workers} workers, {store} store"
    return reference


def bounded(model: Model[Any], scope: Any, states: int) -> Limits:
    """Return a depth limit that keeps the search to about ``states`` states; no limit if the model is smaller."""
    trial = native(model, scope, limits=Limits(states=states))
    if trial.distinct_states < states:
        return Limits()
    return Limits(depth=max(1, trial.depth - 1))


def first_goal(model: Model[Any]) -> str | None:
    """Return the name of the model's first goal, if any."""
    return next((name for name, p in model.properties.items() if p.kind is PropertyKind.GOAL), None)
