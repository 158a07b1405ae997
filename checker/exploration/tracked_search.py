"""The second search of a model that may share objects, which tests that copying them changes nothing.

Only the first search gives results: the second has more states if equal states differ in what they share.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.checker.diagnostics import NoteKind, SearchNote
from zabcheck.checker.evaluation.sharing import track_sharing
from zabcheck.checker.exploration.cross_check import has_user_code, is_urgent
from zabcheck.checker.exploration.problem import Problem

if TYPE_CHECKING:
    from collections.abc import Callable

    from zabcheck.checker.evaluation.evaluator import Evaluator
    from zabcheck.checker.exploration.problem import SearchStats

SHARING_RESTART = "the model may keep an object in two places, which needs a test"


def needs_tracking(evaluator: Evaluator) -> bool:
    """Return whether a user's model may have shared an object in the evaluations so far."""
    return evaluator.schema.sharing.is_possible and has_user_code(evaluator.model)


def search_and_test_sharing(problem: Problem, search: Callable[[Problem], SearchStats]) -> SearchStats:
    """Return ``search(problem)``, which counts as stopped if a second search is necessary and does not finish.

    Raises:
        ContractError: a function modifies a shared object or depends on its identity.
    """
    stats = search(problem)
    if is_urgent(stats.stop_reason) or not needs_tracking(problem.evaluator):
        return stats
    options = problem.options
    limits = options.limits if stats.stop_reason else replace(options.limits, states=None)
    problem.restart_reason = SHARING_RESTART
    with track_sharing(problem.model):
        tracked = Problem(
            problem.model,
            problem.scope,
            replace(options, limits=limits, checkpoint=None, resume=None, cache=False),
            problem.variants,
            is_simulation=problem.is_simulation,
            coverage=bool(problem.coverage_goals),
        )
        tracked.started = problem.started
        second = search(tracked)
    if is_urgent(second.stop_reason):
        stats.stop_reason = second.stop_reason
        repeated = sum(second.states_by_depth)
        stats.search_notes.append(SearchNote(NoteKind.RESTARTED, detail=SHARING_RESTART, states=repeated))
    return stats
