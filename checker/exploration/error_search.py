"""Finds the shortest trace to an exception that has ended a search or a simulation."""

from collections.abc import Callable
from dataclasses import replace

from zabcheck.checker.errors import SHAPE_ERRORS, CheckerError, ContractError, get_origin
from zabcheck.checker.exploration.problem import Problem
from zabcheck.checker.exploration.watchdog import RESULT_GRACE, run_within_limits

# The limits of the search that shortens a random walk. The state space of a simulation may be infinite.
MAX_STATES, MAX_SECONDS = 2_000_000, 5.0


def add_trace(error: ContractError, problem: Problem, search: Callable[[Problem], object]) -> ContractError:
    """Return the error to report for ``error``, with a trace unless a limit or another error prevents that.

    ``search`` runs an exhaustive search, which looks for a shorter trace than a simulation's walk.
    """
    error = _explain(error)
    if not (problem.is_simulation and (walk := error.trace)):
        return error
    error.trace = replace(walk, is_shortest=False)
    limits = replace(
        problem.options.limits, depth=len(walk.run.steps) + 2, states=MAX_STATES, seconds=MAX_SECONDS
    )
    options = replace(
        problem.options, limits=limits, liveness=False, all_violations=True, cache=False, on_progress=None
    )
    try:
        run_within_limits(
            lambda: search(Problem(problem.model, problem.scope, options, problem.variants, coverage=False)),
            lambda _: None,
            grace=RESULT_GRACE,
            caps_allocations=False,
        )
    except CheckerError as found:
        if isinstance(found, ContractError) and (shortest := _explain(found)).trace:
            return shortest
    return error


def _explain(error: ContractError) -> ContractError:
    """Call the error's ``explain``, and drop it, because it keeps the search alive."""
    origin = get_origin(error)
    if not (origin and origin.explain):
        return error
    explain, origin.explain = origin.explain, None
    try:
        return run_within_limits(explain, lambda _: error, grace=RESULT_GRACE, caps_allocations=False)
    except (CheckerError, MemoryError, *SHAPE_ERRORS) as other:
        # Rebuilding a path can meet an exception that needs no more steps than this one.
        explained = _explain(other) if isinstance(other, ContractError) else error
        return explained if explained.trace else error
