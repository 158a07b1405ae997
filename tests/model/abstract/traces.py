"""Helpers that check refinement along one trace, or along random walks."""

from __future__ import annotations

from random import Random
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.model import LIVENESS_KINDS, PropertyKind
from zabcheck.checker.evaluation.evaluator import PathStep
from zabcheck.checker.exploration.problem import Options, Problem
from zabcheck.checker.proof.refinement import _FailingPath, _RefinementChecker, check_refinement_of_run
from zabcheck.checker.run import run_search
from zabcheck.model.abstract import THEORY
from zabcheck.model.abstract.refinements import REFINEMENTS

if TYPE_CHECKING:
    from collections.abc import Iterable

    from zabcheck.checker.dsl.model import Model
    from zabcheck.checker.proof.result import RefinementResult

QUICK = Options(properties=("Leadership1",))  # one cheap property: these tests are about refinement only


def build_problem(model: Model[Any], scope: Any, *variants: str) -> Problem:
    return Problem(model, model.varied(scope, variants), QUICK, variants)


def refine_counterexample(model: Model[Any], scope: Any, variant: str) -> RefinementResult:
    """Check refinement along a shortest counterexample of a variant."""
    skipped_kinds = (PropertyKind.GOAL, *LIVENESS_KINDS)
    caught_by = tuple(
        name for name in model.variants[variant].caught_by if model.properties[name].kind not in skipped_kinds
    )
    problem = Problem(model, model.varied(scope, (variant,)), Options(caught_by, liveness=False), (variant,))
    # The search also reports the coverage goals of these properties, whose witnesses are not counterexamples.
    hits = [
        hit
        for name, hit in run_search(problem).hits.items()
        if model.properties[name].kind not in skipped_kinds
    ]
    root, path = min(hits, key=lambda hit: hit.depth).build_path()
    return check_refinement_of_run(problem, THEORY, REFINEMENTS[model.name], root, path)


def refine_script(problem: Problem, steps: Iterable[str]) -> RefinementResult:
    """Check refinement along the named steps."""
    instances = {str(instance): instance for instance in problem.selection.transitions}
    path = [PathStep(instances[step]) for step in steps]
    return check_refinement_of_run(
        problem, THEORY, REFINEMENTS[problem.model.base.name], problem.evaluator.initial[0], path
    )


class _RandomWalker(_RefinementChecker):
    def walk_randomly(self, random: Random) -> _FailingPath:
        """Take random walks from an initial to a terminal state, until a violation or a limit."""
        while True:
            root = random.choice(self._problem.evaluator.initial)
            (model, theory), path = self._map_root(root), []
            while options := list(
                zip(self._model_states.list_steps(model), self._expand(model), strict=True)
            ):
                step, edge = random.choice(options)
                path.append(step)
                outcome = self._check_step(edge, theory)
                if isinstance(outcome, tuple):
                    return _FailingPath(root, tuple(path), outcome)
                model, theory = edge.target, outcome
                self._poll()


def refine_random_walks(problem: Problem, edges: int) -> RefinementResult:
    """Check ``edges`` steps of random walks, which reach deep states sooner but can never establish refinement."""
    walker = _RandomWalker(problem, THEORY, REFINEMENTS[problem.model.base.name], edges)
    return walker.run(lambda: walker.walk_randomly(Random(0)))
