"""Replays the trace of a stored result, so that the explorer claims only what today's model confirms."""

from collections.abc import Iterable
from typing import TYPE_CHECKING, Any

from zabcheck.checker.counterexample.replay import confirm_violation, replay_steps, replay_trace
from zabcheck.checker.errors import CheckerError
from zabcheck.checker.evaluation.dict_order import restart_on_dict_order
from zabcheck.checker.result import format_step_name
from zabcheck.checker.stepping.stepper import Stepper
from zabcheck.explorer.model_endpoints import OpenedTrace
from zabcheck.reports.explorer.summary import serialize_violation_summary

if TYPE_CHECKING:
    from zabcheck.checker import Model
    from zabcheck.checker.evaluation.evaluator import Evaluator, PathStep
    from zabcheck.checker.result import Trace
    from zabcheck.reports.result_reader import StoredResult


def replay_result(model: Model[Any], scope: Any, result: StoredResult, stored: Trace) -> OpenedTrace:
    """Return the steps of ``stored``, the trace of ``result``, that the model takes, and what they show."""
    is_witness = result.counterexample is None
    label = result.property_labels.get(stored.property, stored.property)
    claim = f"reaches {label}" if is_witness else f"ends in a violation of {label}"
    kind = "witness" if is_witness else "counterexample"

    def doubt(path: tuple[str, ...], headline: str) -> OpenedTrace:
        return OpenedTrace(path, serialize_violation_summary(headline, None), "stored trace", is_doubted=True)

    outdated = f"This result is out of date. Its trace no longer {claim}"
    unconfirmed = f"The explorer cannot confirm that this trace still {claim}"
    try:
        run = restart_on_dict_order(lambda: confirm_violation(replay_trace(model, scope, stored)))
    except CheckerError as error:
        path, obstacle = _follow_steps(model, scope, stored)
        return doubt(path, f"{outdated}: {obstacle}" if obstacle else f"{unconfirmed}: {error.message}")
    path, trace = _name_steps(run.evaluator, run.path), run.result.trace
    if trace is None:
        return doubt(path, f"{outdated}: {run.result.reason}")
    if run.is_unconfirmed:
        return doubt(path, f"{unconfirmed}: too many states follow it. `zabcheck replay` searches them all.")
    # Only the stored timeline has the cause that the check located, but it describes the stored effects.
    timeline = trace.followed if run.result.first_difference else stored.followed
    summary = serialize_violation_summary(result.violation_summary or f"This trace {claim}", timeline)
    return OpenedTrace(path, summary, kind, cycle_from=trace.cycle_from)


def _follow_steps(model: Model[Any], scope: Any, stored: Trace) -> tuple[tuple[str, ...], str]:
    """Return the steps of a trace whose property cannot be replayed, and why they end early (or ``""``)."""
    try:
        evaluator = Stepper(model, scope).evaluator
        path, _, _, obstacle = replay_steps(evaluator, stored)
    except CheckerError:  # the page shows the exception at its state
        return tuple(step.name for step in stored.steps), ""
    return _name_steps(evaluator, path), obstacle


def _name_steps(evaluator: Evaluator, path: Iterable[PathStep]) -> tuple[str, ...]:
    return tuple(
        format_step_name(
            step.instance.name, map(evaluator.render_value, step.instance.arguments), step.choices
        )
        for step in path
    )
