"""The second search of a model that may share objects, which tests whether copying them changes anything.

Only the first search gives results: the second has more states if equal states differ in what they share.
"""

from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.checker.diagnostics import NoteKind, SearchNote
from zabcheck.checker.dsl.model import has_user_code
from zabcheck.checker.errors import UsageError
from zabcheck.checker.evaluation.sharing import CopyDependenceError, track_sharing
from zabcheck.checker.exploration.cross_check import is_urgent
from zabcheck.checker.exploration.early_stop import SEARCH_GRACE, compute_memory_share, memoize_paths
from zabcheck.checker.exploration.problem import Problem, SearchStats
from zabcheck.checker.exploration.watchdog import run_within_limits

if TYPE_CHECKING:
    from zabcheck.checker.evaluation.evaluator import Evaluator
    from zabcheck.checker.exploration.problem import Options

SHARING_RESTART = "the model may keep an object in two places, which needs a test"


def needs_tracking(evaluator: Evaluator) -> bool:
    """Return whether a user's model may have shared an object in the evaluations so far."""
    return evaluator.schema.sharing.is_possible and has_user_code(evaluator.model)


def search_and_test_sharing(problem: Problem, search: Callable[[Problem], SearchStats]) -> SearchStats:
    """Return ``search(problem)``, with a warning if a second search finds a function that depends on copying.

    The search counts as stopped if the second one is necessary and is stopped before it finds one.
    """
    stats = search(problem)
    if is_urgent(stats.stop_reason) or not needs_tracking(problem.evaluator):
        return stats
    options = problem.options
    limits = options.limits if stats.stop_reason else replace(options.limits, states=None)
    options = replace(options, limits=limits, checkpoint=None, resume=None, cache=False)

    def repeat() -> SearchStats:
        # Rebuilding a path takes time, which the second search may use up.
        memoize_paths(stats)
        for name, hit in stats.hits.items():
            if name == options.witness or problem.has_violation([name]):
                hit.build_path()
        if options.symmetry:
            # The extra field is asymmetric if the order of the ids decides which of several equal objects is shared.
            with suppress(UsageError):
                return _search_with_tracking(problem, options, search)
        return _search_with_tracking(problem, replace(options, symmetry=False), search)

    earlier_reason, problem.restart_reason = problem.restart_reason, SHARING_RESTART
    try:
        second = run_within_limits(
            repeat,
            lambda reason: SearchStats(stats.engine, stop_reason=reason),
            grace=SEARCH_GRACE,
            memory_share=compute_memory_share(options),
            caps_allocations=False,
        )
    except CopyDependenceError as found:
        stats.copy_warning = found.warning
        return stats
    finally:
        problem.restart_reason = earlier_reason
    if is_urgent(second.stop_reason):
        stats.stop_reason = second.stop_reason
        repeated = sum(second.states_by_depth)
        stats.search_notes.append(SearchNote(NoteKind.RESTARTED, detail=SHARING_RESTART, states=repeated))
    return stats


def _search_with_tracking(
    problem: Problem, options: Options, search: Callable[[Problem], SearchStats]
) -> SearchStats:
    with track_sharing(problem.model):
        tracked = Problem(
            problem.model,
            problem.scope,
            options,
            problem.variants,
            is_simulation=problem.is_simulation,
            coverage=bool(problem.coverage_goals),
        )
        tracked.started = problem.started
        return search(tracked)
