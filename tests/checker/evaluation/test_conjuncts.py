"""The native engine memoizes an invariant's conjuncts separately, with the interpreter's results."""

from __future__ import annotations

import runpy
from dataclasses import dataclass
from itertools import product

import pytest

from tests.checker import invariant_forms as forms
from tests.checker import random_invariants as messages
from tests.checker import set_invariant_forms as set_forms
from tests.checker.agreement import agree, facts, interpreted, native, needs_core
from tests.checker.invariant_forms import Scope, build
from zabcheck.checker import ContractError, Limits, Model, Simulation, simulate
from zabcheck.checker.evaluation.conjuncts import ConjunctEvaluator
from zabcheck.checker.native_engine.state_layout import Layout

pytestmark = needs_core

ONE_CONFIGURATION = ((1, "fingerprint"),)


@pytest.fixture(autouse=True)
def no_cross_check(monkeypatch):
    """Skip the comparison with plain objects, which would take most of the time and could hide a missed violation."""
    monkeypatch.setattr("zabcheck.checker.run.has_user_code", lambda _: False)


def count_property_misses(result):
    return result.evaluations - sum(coverage.evaluations for coverage in result.transitions.values())


def get_name(function):
    return function.__name__


@pytest.mark.slow
@pytest.mark.parametrize("predicate", forms.SPLIT, ids=get_name)
def test_misses_grow_with_the_nodes_not_the_states(predicate):
    result = native(build(predicate), Scope(8))
    assert (result.verdict, result.distinct_states) == ("holds", 3**8)
    assert count_property_misses(result) < 700


@pytest.mark.slow
@pytest.mark.parametrize("predicate", [*forms.SPLIT, *forms.ENTANGLED, forms.members], ids=get_name)
def test_agrees_with_the_interpreter(predicate):
    model = build(predicate)
    assert agree(model, Scope(limit=2), configurations=ONE_CONFIGURATION).verdict == "holds"
    assert agree(model, Scope(limit=1), configurations=ONE_CONFIGURATION).verdict == "violated"


@pytest.mark.slow
@pytest.mark.parametrize("predicate", forms.ENTANGLED, ids=get_name)
def test_agrees_even_if_splitting_is_forced(predicate, monkeypatch):
    monkeypatch.setattr(
        "zabcheck.checker.evaluation.conjuncts.ConjunctEvaluator.should_split", lambda *_: True
    )
    assert agree(build(predicate), Scope(limit=1), configurations=ONE_CONFIGURATION).verdict == "violated"


@pytest.mark.slow
def test_conjunct_after_a_false_one_raises_no_error():
    assert agree(build(forms.protected_division), Scope(), all_violations=True).verdict == "violated"


@pytest.mark.parametrize("predicate", forms.FAULTY, ids=get_name)
def test_error_is_the_interpreters(predicate):
    messages = []
    for run in (interpreted, native):
        with pytest.raises(ContractError) as error:
            run(build(predicate), Scope())
        messages.append(str(error.value))
    assert messages[0] == messages[1]


def test_simulation_finds_a_violated_conjunct():
    result = simulate(build(forms.nested), Scope(limit=1), Simulation(seed=1), engine="native")
    assert result.verdict == "violated"


@pytest.mark.slow
def test_symmetry_accepts_an_invariant_whose_conjuncts_are_not_symmetric():
    result = native(forms.symmetric, Scope(), symmetry=True)
    assert (result.verdict, result.symmetric_states) == ("holds", 3**4)


@pytest.mark.slow
@pytest.mark.parametrize("symmetry", [False, True])
@pytest.mark.parametrize("predicate", set_forms.SPLIT, ids=get_name)
def test_misses_grow_with_the_members_not_the_sets(predicate, symmetry):
    result = native(messages.build(predicate), messages.Scope(5), symmetry=symmetry)
    assert result.verdict == "holds"
    assert count_property_misses(result) < result.distinct_states / 2


@pytest.mark.slow
@pytest.mark.parametrize("symmetry", [False, True])
@pytest.mark.parametrize("predicate", set_forms.IN_VAIN, ids=get_name)
def test_stops_splitting_if_each_conjunct_reads_the_whole_set(predicate, symmetry, monkeypatch):
    model, scope = messages.build(predicate), messages.Scope(4)
    result = native(model, scope, symmetry=symmetry)
    monkeypatch.setattr(ConjunctEvaluator, "should_split", lambda *_: False)
    unsplit = native(model, scope, symmetry=symmetry)
    assert facts(result) == facts(unsplit)
    assert count_property_misses(result) < count_property_misses(unsplit) + 50


@pytest.mark.slow
def test_stops_splitting_after_more_evaluations_than_states(monkeypatch):
    monkeypatch.setattr("zabcheck.checker.native_engine.table_builder.MAX_FREE_CONJUNCT_EVALUATIONS", 0)
    result = agree(messages.build(set_forms.pairs), messages.Scope(3), configurations=ONE_CONFIGURATION)
    assert (
        count_property_misses(native(messages.build(set_forms.pairs), messages.Scope(3)))
        < 2 * result.distinct_states
    )


@pytest.mark.slow
@pytest.mark.long_cases("matching-False")
@pytest.mark.parametrize("symmetry", [False, True])
@pytest.mark.parametrize("predicate", [set_forms.operand, set_forms.matching], ids=get_name)
def test_checkpoint_from_before_sets_were_split_resumes(predicate, symmetry, tmp_path, monkeypatch):
    model, scope, path = messages.build(predicate), messages.Scope(3), tmp_path / "run.ckpt"
    with monkeypatch.context() as patch:
        patch.setattr("zabcheck.checker.native_engine.session.Layout", lambda **_: Layout())
        native(model, scope, checkpoint=path, limits=Limits(depth=3), symmetry=symmetry)
    assert facts(native(model, scope, resume=path, symmetry=symmetry)) == facts(
        native(model, scope, symmetry=symmetry)
    )


@pytest.mark.slow
@pytest.mark.long_cases("nested-False")
@pytest.mark.parametrize("was_split", [False, True])
@pytest.mark.parametrize("predicate", [forms.nested, forms.either], ids=get_name)
def test_checkpoint_resumes_whether_or_not_it_was_split(predicate, was_split, tmp_path, monkeypatch):
    model, scope, path = build(predicate), Scope(limit=1), tmp_path / "run.ckpt"
    with monkeypatch.context() as patch:
        if not was_split:  # as in earlier releases
            patch.setattr(
                "zabcheck.checker.evaluation.conjuncts.ConjunctEvaluator.should_split", lambda *_: False
            )
        assert native(model, scope, checkpoint=path, limits=Limits(depth=2)).verdict == "incomplete"
    assert facts(native(model, scope, resume=path)) == facts(interpreted(model, scope))


@pytest.mark.parametrize(("symmetry", "method"), [(False, "_select_member"), (True, "evaluate")])
def test_checkpoint_from_before_sets_were_split_keeps_its_trees(symmetry, method, monkeypatch):
    monkeypatch.setattr("zabcheck.checker.native_engine.session.Layout", lambda **_: Layout())
    monkeypatch.setattr(ConjunctEvaluator, method, lambda *_: pytest.fail("splits more than that release"))
    assert native(messages.build(set_forms.operand), messages.Scope(1), symmetry=symmetry).verdict == "holds"


def test_goal_is_not_split(monkeypatch):
    monkeypatch.setattr(ConjunctEvaluator, "evaluate", lambda *_: pytest.fail("splits a goal"))
    assert native(build(forms.values, "goal"), Scope(2)).distinct_states == 9


@pytest.mark.slow
def test_file_that_was_edited_after_its_import_is_not_split(tmp_path):
    path, source = tmp_path / "edited.py", "def p(s):\n    return all(v <= {} for v in s.x.values())\n"
    path.write_text(source.format(1))
    predicate = runpy.run_path(str(path))["p"]
    path.write_text(source.format(100))
    assert native(build(predicate), Scope()).verdict == "violated"


@dataclass
class Can:
    black: int
    white: int


@pytest.mark.slow
@pytest.mark.parametrize(("limit", "verdict"), [(29, "holds"), (28, "violated")])
def test_initial_states_share_the_evaluations_of_a_property(limit, verdict):
    model = Model("can", "many initial states", Scope)
    model.initial(lambda _: [Can(*beans) for beans in product(range(30), repeat=2)])
    model.transition(name="wait")(lambda _: None)
    model.invariant(name="few")(lambda s: s.white <= limit)
    result = native(model, Scope())
    assert (result.verdict, result.distinct_states, count_property_misses(result)) == (verdict, 900, 30)
