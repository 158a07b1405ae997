"""Builds the trace to an exception in a transition or property.

The engine that meets the exception attaches a function that finds the path to its state. The interpreter replays that
path and raises the exception again, so the message and the trace agree even if symmetry has renamed the ids.
"""

import traceback
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.checker.counterexample.builder import (
    ReplayError,
    build_trace,
    diff_states,
    render_state,
    replay_path,
    replay_with_ignored_fields,
)
from zabcheck.checker.dsl.declarations import Property, PropertyKind, Transition
from zabcheck.checker.dsl.primitives import capture_choices
from zabcheck.checker.errors import ContractError, get_origin, is_model_frame
from zabcheck.checker.evaluation.evaluator import find_false_constraint
from zabcheck.checker.result import ErrorTrace, SourceFrame, Step

if TYPE_CHECKING:
    from zabcheck.checker.dsl.declarations import Declaration, Instance
    from zabcheck.checker.evaluation.evaluator import Evaluator, PathStep, State

# The innermost frames that are kept; unbounded recursion has about a thousand.
MAX_FRAMES = 5


class _Failure(NamedTuple):
    """An exception in a state, and the instance that was called. That is a transition if a step property raised it."""

    error: ContractError
    instance: Instance | None = None
    is_step: bool = False


@contextmanager
def attach_path(
    evaluator: Evaluator, build_path: Callable[[Declaration], tuple[State, list[PathStep]]]
) -> Iterator[None]:
    """Give an exception of the model an `ErrorOrigin.explain`, unless an inner block has done so.

    ``build_path`` takes the function that failed, and returns the initial state and the steps to the state in which
    it did. It is called only if the error is reported.
    """
    try:
        yield
    except ContractError as error:
        if (origin := get_origin(error)) and not origin.explain:
            function = origin.function
            origin.explain = lambda: replay_error(evaluator, function, *build_path(function))
        raise


def find_failing_state(evaluator: Evaluator, function: Declaration, states: Iterable[State]) -> int:
    """Return the position of the first of ``states`` in which ``function`` raises an exception."""
    for position, state in enumerate(states):
        if _find_failure(evaluator, function, state):
            return position
    raise ReplayError(f"{function.label} did not raise the exception again")


def _find_failure(evaluator: Evaluator, function: Declaration, state: State) -> _Failure | None:
    """Return the first exception that ``function`` itself raises in ``state``."""
    for failure in _iterate_failures(evaluator, function, state):
        if (origin := get_origin(failure.error)) and origin.function.label == function.label:
            return failure
    return None


def _iterate_failures(evaluator: Evaluator, function: Declaration, state: State) -> Iterator[_Failure]:
    """Evaluate ``function`` in ``state`` as a search does, and yield each error while the evaluator still holds it."""
    selection = evaluator.selection
    kind = function.kind if isinstance(function, Property) else None
    try:
        find_false_constraint(selection.constraints, evaluator.load_proxy(state))
    except ContractError as error:
        yield _Failure(error)
    is_terminal = True
    for instance in selection.transitions:
        is_own = isinstance(function, Transition) and instance.name == function.name
        if is_own or kind in (PropertyKind.STEP, PropertyKind.FINAL):
            try:
                is_terminal &= not list(evaluator.successors(state, instance))
            except ContractError as error:
                is_terminal = False
                yield _Failure(error, instance, is_step=True)
    if kind is PropertyKind.FINAL and not is_terminal:
        return
    for prop, instance in selection.predicates + selection.step_properties:
        if prop.label == function.label:
            try:
                evaluator.evaluate(state, prop, instance)
            except ContractError as error:
                yield _Failure(error, instance)


def replay_error(
    evaluator: Evaluator, function: Declaration, root: State, path: list[PathStep]
) -> ContractError:
    """Replay ``path``, and return the error that its last state raises, with its trace."""
    states = [root]
    # Unlike a walk, a replay also runs the earlier choices of each step, and one of those may raise an exception.
    with attach_path(evaluator, lambda _: (root, path[: len(states) - 1])):
        for taken in path:
            states.append(replay_path(evaluator, states[-1], [taken])[-1])
    run = build_trace(evaluator, states, path)
    evaluator, (*_, last) = replay_with_ignored_fields(evaluator, states, path)
    with capture_choices() as chosen:
        # With renamed ids, another function may be the first to raise an exception in the same step.
        failure = _find_failure(evaluator, function, last) or next(
            _iterate_failures(evaluator, function, last), None
        )
    if failure is None or (origin := get_origin(failure.error)) is None:
        raise ReplayError(f"{function.label} did not raise the exception again")
    error, instance, is_step = failure
    raised_by = origin.function
    step, arguments = None, evaluator.render_arguments(instance) if instance else {}
    if instance and is_step:
        choices, after = evaluator.latest_run
        # A step property fails after a complete step, whereas a transition leaves no successor.
        changes = diff_states(evaluator, last, after) if isinstance(raised_by, Property) else ()
        step, arguments = Step(instance.name, arguments, changes, choices, chosen=tuple(chosen)), {}
    is_stuttering = step is None and isinstance(raised_by, Property) and raised_by.kind is PropertyKind.STEP
    cause = error.__cause__
    frames = traceback.extract_tb(cause.__traceback__ if cause else None)
    error.trace = ErrorTrace(
        run,
        step,
        render_state(evaluator, last),
        raised_by.label + ", given a stuttering step," * is_stuttering,
        arguments,
        type(cause).__name__,
        tuple(
            SourceFrame(f"{frame.filename}:{frame.lineno}", frame.name, frame.line or "")
            for frame in frames
            if is_model_frame(frame.filename, frame.name)
        )[-MAX_FRAMES:],
    )
    return error
