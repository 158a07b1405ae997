"""Splitting changes no result for random invariants over a set of messages, with or without symmetry."""

from __future__ import annotations

import runpy

import pytest

from tests.checker.agreement import facts, interpreted, native, needs_core
from tests.checker.random_invariants import InvariantGenerator, Scope, build
from zabcheck.checker import ContractError, Limits, UsageError
from zabcheck.checker.evaluation.conjuncts import ConjunctEvaluator

pytestmark = needs_core


def attempt(run, *arguments, **options):
    """Return the result of a check, or the class of its error."""
    try:
        return run(*arguments, **options)
    except (ContractError, UsageError) as error:
        return type(error)


def summarize(result):
    """Return what symmetry reduction must preserve."""
    if isinstance(result, type):
        return result
    outcome, trace = result.properties["p"], result.counterexample
    return result.verdict, outcome.depth, outcome.vacuous, trace and len(trace.steps)


def describe(result):
    """Return all facts, but only the length of a counterexample: the layout of sets breaks ties between them."""
    return result if isinstance(result, type) else facts(result) | {"counterexample": summarize(result)}


def resume(model, scope, path, **options):
    first = native(model, scope, checkpoint=path, limits=Limits(depth=3), **options)
    return native(model, scope, resume=path, **options) if first.verdict == "incomplete" else first


def compare(seed, folder, monkeypatch):
    """Assert that all searches agree on the invariant of a seed; return the results without and with symmetry."""
    source = folder / f"invariant{seed}.py"
    source.write_text(InvariantGenerator(seed).write_module())
    model, scope = build(runpy.run_path(str(source))["p"]), Scope(3 + (seed % 5 == 0), leader=seed % 2 == 1)
    monkeypatch.setattr(
        "zabcheck.checker.run.has_user_code", lambda _: False
    )  # it could hide a missed violation
    reference = attempt(interpreted, model, scope)
    assert describe(attempt(native, model, scope)) == describe(reference)
    reduced = attempt(native, model, scope, symmetry=True)
    with monkeypatch.context() as patch:
        patch.setattr(ConjunctEvaluator, "should_split", lambda *_: False)
        assert describe(reduced) == describe(attempt(native, model, scope, symmetry=True))
    if reduced is not UsageError:
        assert summarize(reduced) == summarize(reference)
    symmetry = seed % 3 == 0
    resumed = attempt(resume, model, scope, folder / f"{seed}.ckpt", symmetry=symmetry)
    assert summarize(resumed) == summarize(reduced if symmetry else reference)
    return reference, reduced


@pytest.mark.slow
@pytest.mark.long_cases("large")
@pytest.mark.parametrize("seeds", [(7, 8), (6, *range(9, 27))], ids=["small", "large"])
def test_agrees_with_unsplit_evaluation(seeds, tmp_path, monkeypatch):
    results = [compare(seed, tmp_path, monkeypatch)[1] for seed in seeds]
    assert {"holds", "violated"} <= {getattr(result, "verdict", None) for result in results}
