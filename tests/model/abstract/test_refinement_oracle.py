"""The memoizing refinement check agrees with a search that memoizes nothing and skips no mapper."""

from __future__ import annotations

from collections import Counter, deque
from dataclasses import replace

import pytest

from tests.model.abstract.traces import build_problem
from zabcheck.checker.evaluation.evaluator import DirectAccessor, State
from zabcheck.checker.proof.finite_model import resolve_step
from zabcheck.checker.proof.formula import exists
from zabcheck.checker.proof.model_states import ModelStates
from zabcheck.checker.proof.read_memo import ReadMemo
from zabcheck.checker.proof.refinement import check_refinement
from zabcheck.checker.proof.theory import NamedFormula
from zabcheck.model import zab
from zabcheck.model.abstract import THEORY
from zabcheck.model.abstract.protocol import acked, committed, e, n, t
from zabcheck.model.abstract.refinements import REFINEMENTS
from zabcheck.model.zookeeper.presets import failover


def execute(theory, structure, steps):
    """Return the state after ``steps``, or None if a guard, an assertion or a claim is false."""
    for name, *arguments in steps:
        step = resolve_step(theory, structure.domain, name, arguments)
        if step.find_false(structure, (*step.transition.guards, *step.transition.assertions)):
            return None
        structure = step.apply_to(structure)
    claims = (*theory.invariant, *theory.safety) if steps else ()
    return structure if all(structure.holds(claim.formula) for claim in claims) else None


def search_plainly(problem, theory, refinement):
    """Return the counts of steps, pairs and theory steps, and the run to the first rejected step."""
    evaluator, scope = problem.evaluator, problem.scope

    def view(state):
        accessor = DirectAccessor(problem.schema)
        accessor.values = list(state)
        return problem.schema.build_proxy(accessor)

    def visit(state, structure, run):
        if (pair := (state, *structure.relations.values())) not in visited:
            visited.add(pair)
            queue.append((state, structure, run))

    visited, queue, taken, count = set(), deque(), Counter(), 0
    for root in evaluator.initial:
        steps = list(refinement.initial_steps(view(root)))
        visit(root, execute(theory, refinement.start(theory, scope), steps), ())
    while queue:
        before, source, run = queue.popleft()
        for instance in evaluator.selection.transitions:
            for _, after in list(evaluator.successors(before, instance)):
                views = view(before), view(after)
                steps = [step for _, f in refinement.list_step_mappers(scope) for step in f(*views, instance)]
                count += 1
                taken.update(step[0] for step in steps)
                target = execute(theory, source, steps)
                expected = [each for f in refinement.list_observers(scope) for each in f(views[1])]
                if target is None or any(any(each.describe_differences(target)) for each in expected):
                    return count, len(visited), taken, (*run, instance.name)
                visit(after, target, (*run, instance.name))
    return count, len(visited), taken, ()


def compare(problem, theory=THEORY):
    refinement = REFINEMENTS[problem.model.base.name]
    result = check_refinement(problem, theory, refinement)
    run = tuple(step.transition for step in result.misstep.trace.steps) if result.misstep else ()
    assert (result.edges, result.pairs, result.taken, run) == search_plainly(problem, theory, refinement)
    return result.verdict


ZAB = (zab.model, zab.Scope(servers=2, timeouts=1, transactions=1, epochs=2))
FAILOVER = (failover.model, failover.FailoverScope(servers=2, election="abstract"))


@pytest.mark.slow
@pytest.mark.long_except("zab-difference", "failover-early-ack")
@pytest.mark.parametrize(
    ("model", "scope", "variants", "verdict"),
    [
        (*ZAB, (), "holds"),
        (*ZAB, ("epoch-reused",), "violated"),
        (*ZAB, ("promise-unrecorded",), "violated"),
        (*FAILOVER, (), "holds"),
        (*FAILOVER, ("acknowledged-before-logged",), "violated"),
        (*FAILOVER, ("ZOOKEEPER-3911",), "violated"),
    ],
    ids=["zab", "zab-guard", "zab-difference", "failover", "failover-early-ack", "failover-3911"],
)
def test_counts_and_first_rejected_step_agree(model, scope, variants, verdict) -> None:
    assert compare(build_problem(model, scope, *variants)) == verdict


@pytest.mark.slow
def test_a_claim_is_evaluated_after_a_change_to_any_of_its_relations() -> None:
    claim = NamedFormula("false", ~exists((n, e, t), acked(n, e, t) & committed(e, t)), "Nothing commits.")
    assert compare(build_problem(*ZAB), replace(THEORY, safety=(claim,))) == "violated"


@pytest.mark.slow
def test_states_with_large_value_ids_stay_distinct() -> None:
    evaluator = build_problem(*FAILOVER).evaluator
    index = [field.label for field in evaluator.schema.fields].index("spent.crashes")
    root, states = evaluator.initial[0], ModelStates(evaluator, ())
    variations = [State([*root[:index], count, *root[index + 1 :]]) for count in range(300)]
    assert [states.add(state) for state in variations * 2] == [*range(300)] * 2
    assert [states.get_state(number) for number in range(300)] == variations


def test_a_function_runs_again_only_if_an_entry_that_it_read_differs() -> None:
    runs = []

    def select(vector):
        runs.append(vector[0])
        return [vector[1 + vector[0]]] * vector[0]

    memo = ReadMemo([select, lambda vector: [vector[2]]])
    vectors = [(0, 5, 6), (0, 5, 7), (1, 5, 7), (1, 9, 7), (1, 9, 8)]
    assert [memo.evaluate(vector) for vector in vectors] == [(6,), (7,), (7, 7), (7, 7), (8, 8)]
    assert runs == [0, 1, 1]


def test_a_function_with_hidden_state_is_rejected() -> None:
    positions = iter([0, 1])
    memo = ReadMemo([lambda vector: [vector[next(positions)]]])
    memo.evaluate((1, 1))
    with pytest.raises(RuntimeError, match="behaved differently"):
        memo.evaluate((2, 1))
