"""Walks agree with the exhaustive search, and their evaluator with the interpreter."""

from random import Random

import pytest

from tests.checker import liveness_protocols, protocols
from tests.checker.agreement import facts
from tests.checker.exploration.test_liveness import assert_valid_lasso
from tests.checker.sampling import run_examples
from tests.strategies import Scope as Nodes
from tests.strategies import build, liveness_programs
from zabcheck.checker import Limits, Options, Simulation, check, simulate
from zabcheck.checker.counterexample.replay import confirm_violation, replay_trace
from zabcheck.checker.dsl.declarations import LIVENESS_KINDS
from zabcheck.checker.evaluation.incremental import IncrementalEvaluator
from zabcheck.checker.exploration.problem import Problem
from zabcheck.model import EXAMPLES, shipped, zookeeper

pytestmark = pytest.mark.slow

SMALL_MODELS = {name: getattr(liveness_protocols, name) for name in ("lock", "ring", "wire", "commitment")}
SMALLER_SCOPES = {"paxos-commit": {"rms": 1}}


def load(name):
    return SMALL_MODELS.get(name) or shipped(name)


def require_real(model, scope, result):
    """Replay the counterexample from its rendered steps, as `zabcheck replay` does."""
    trace = result.counterexample
    replayed = confirm_violation(replay_trace(model, scope, trace))
    assert (replayed.result.trace is not None, replayed.is_unconfirmed) == (True, False)
    if model.properties[trace.property].kind in LIVENESS_KINDS:
        assert_valid_lasso(model, scope, trace)


@pytest.mark.long_cases(
    "hanoi-None", "paxos-None", "paxos-forgetful", "raft-gullible", "lamport-mutex-None", "paxos-commit-None"
)
@pytest.mark.parametrize(
    ("name", "variant"),
    [(name, variant) for name in (*EXAMPLES, *SMALL_MODELS) for variant in (None, *load(name).variants)],
)
def test_walks_agree_with_the_search_on_the_examples(name, variant):
    model, bounds = load(name), SMALLER_SCOPES.get(name)
    exhaustive = check(model, bounds, Options(all_violations=True), variant=variant)
    assert exhaustive.is_exhaustive
    if holding := tuple(
        prop for prop, outcome in exhaustive.properties.items() if outcome.verdict == "holds"
    ):
        result = simulate(model, bounds, Simulation(walks=40), Options(holding), variant=variant)
        assert (result.verdict, result.walks.count, result.walks.unconfirmed) == ("incomplete", 40, ())
    for prop in (prop for prop, outcome in exhaustive.properties.items() if outcome.verdict == "violated"):
        result = simulate(model, bounds, Simulation(walks=10_000), Options((prop,)), variant=variant)
        assert (prop, result.properties[prop].verdict) == (prop, "violated")
        require_real(model, model.varied(model.scope(**result.scope), result.variants), result)


@pytest.mark.parametrize("examples", [25, pytest.param(80, marks=pytest.mark.long)])
def test_walks_agree_with_the_search_on_random_models(examples):
    """Each property is compared alone, so that none hides another."""

    def compare(program):
        model, scope, found = build(program), Nodes(program.nodes), []
        exhaustive = check(model, scope, Options(all_violations=True, limits=Limits(states=100), cache=False))
        for name, outcome in exhaustive.properties.items() if exhaustive.is_exhaustive else ():
            if outcome.verdict in ("holds", "violated"):
                walks = Simulation(walks=10 if outcome.verdict == "holds" else 1_000)
                result = simulate(model, scope, walks, Options((name,)))
                assert (result.verdict == "violated") == (outcome.verdict == "violated"), name
                if result.counterexample:
                    require_real(model, scope, result)
                found.append((outcome.kind, outcome.verdict))
        return found

    compared = {pair for found in run_examples(compare, liveness_programs(), examples) for pair in found}
    assert {
        (kind, verdict) for kind in ("recovery", "eventually") for verdict in ("holds", "violated")
    } <= compared


def compare_evaluators(model, scope, steps):
    """Compare the successors and predicates along a random run, and return its length."""
    evaluator = Problem(model, scope, Options()).evaluator
    current, random, selection = IncrementalEvaluator(evaluator), Random(0), evaluator.selection
    numbers = frozenset(range(len(selection.transitions)))
    for length in range(steps):
        state = current.save()
        expected = [
            ((number, choices), after)
            for number, instance in enumerate(selection.transitions)
            for choices, after in evaluator.successors(state, instance)
            if after != state
        ]
        # Only the interpreter keeps the failed assertions in the last field.
        found = [(step, after[:-1]) for step, after in current.list_successors(numbers)]
        assert found == [(step, after[:-1]) for step, after in expected]
        assert current.is_at_bound() == bool(evaluator.find_bound(state))
        for index, predicate in enumerate(selection.predicates):
            assert current.holds(index) == bool(evaluator.evaluate(state, *predicate))
        if not expected:
            return length
        (number, choices), after = random.choice(expected)
        assert current.take_first([number], lambda _, position: choices[position]) == (number, choices)  # noqa: B023
        assert (current.save()[:-1], set(current.failed)) == (after[:-1], after[-1])
        if current.failed:
            return length
    return steps


@pytest.mark.parametrize("examples", [30, pytest.param(150, marks=pytest.mark.long)])
def test_the_evaluators_agree_on_random_models(examples):
    lengths = run_examples(
        lambda p: compare_evaluators(build(p), Nodes(p.nodes), 30), liveness_programs(), examples
    )
    assert max(lengths) == 30


@pytest.mark.long_except("2", "5")
@pytest.mark.parametrize("seed", range(6))
def test_the_evaluators_agree_on_zookeeper(seed):
    """The interpreter also validates every value, which the walks of zabcheck's own models omit."""
    options = zookeeper.model.draw_options(Random(seed)) | {"servers": 3, "absent": 0, "epochs": 4}
    assert compare_evaluators(zookeeper.model, zookeeper.Scope(**options, release="fixed"), 100) > 20


@pytest.mark.parametrize(
    ("model", "scope"),
    [
        (protocols.lottery, protocols.Scope(4)),
        (protocols.alternating_bit, protocols.Scope(2)),
        (liveness_protocols.wire, protocols.Scope(bug=True)),
        (zookeeper.model, {"release": "fixed", "servers": 2, "crashes": 2, "epochs": 9}),
    ],
    ids=lambda value: getattr(value, "name", ""),
)
def test_walks_are_the_same_if_every_function_is_called_in_every_step(monkeypatch, model, scope):
    incremental = simulate(model, scope, Simulation(walks=5))
    monkeypatch.setattr(IncrementalEvaluator, "_note_reads", lambda *_: None)
    assert facts(simulate(model, scope, Simulation(walks=5))) == facts(incremental)
