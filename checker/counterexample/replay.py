"""Replay a stored counterexample in the current model.

Steps are matched by transition name and rendered arguments. A trace that no longer ends in a violation rules out
only that schedule: it is no evidence that the property holds.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from zabcheck.checker.counterexample.builder import (
    LivenessViolation,
    ReplayError,
    build_counterexample,
    diff_states,
    render_state,
)
from zabcheck.checker.dsl.model import LIVENESS_KINDS, PropertyKind, ViolationContext
from zabcheck.checker.dsl.property_catalog import NO_ENTRY
from zabcheck.checker.dsl.scope import validate_scope
from zabcheck.checker.errors import UsageError
from zabcheck.checker.evaluation.evaluator import Evaluator, PathStep
from zabcheck.checker.evaluation.selection import build_selection
from zabcheck.checker.result import ReplayResult
from zabcheck.checker.suggestions import suggest_name

if TYPE_CHECKING:
    from zabcheck.checker.dsl.model import Model, Property
    from zabcheck.checker.evaluation.evaluator import State
    from zabcheck.checker.result import Step, Trace


@dataclass(frozen=True)
class ReplayedRun:
    """A run that was taken again, for who wants to take it elsewhere too."""

    evaluator: Evaluator
    path: tuple[PathStep, ...]
    states: tuple[State, ...]
    """the initial state, and the one after each step"""
    result: ReplayResult


def replay_trace(model: Model[Any], scope: Any, written: Trace) -> ReplayedRun:
    """Take the steps of ``written`` in ``model``, as far as that can be done, and decide its property.

    Raises:
        UsageError: the model does not have the property, or the scope makes no sense.
    """
    validate_scope(scope)
    evaluator = Evaluator(model, scope, build_selection(model, scope, (written.property,)))
    path, states, parted, reason = replay_steps(evaluator, written)
    prop, trace = model.properties[model.property_name(written.property)], None
    if not reason:
        trace, reason = _check_violation(evaluator, prop, written, path, states)
    result = ReplayResult(
        model.name,
        prop.name,
        prop.sentence,
        len(written.steps),
        len(path),
        trace,
        parted or reason,
        reason,
        model.glossary.entries.get(prop.name, NO_ENTRY).fault,
        is_witness=prop.kind is PropertyKind.GOAL,
    )
    return ReplayedRun(evaluator, tuple(path), tuple(states), result)


def require_known_steps(evaluator: Evaluator, trace: Trace, source: str) -> None:
    """Raise `UsageError` unless the model defines every step of ``trace``, which was read from ``source``."""
    domains: dict[str, list[dict[str, str]]] = {name: [] for name in evaluator.model.transitions}
    for instance in evaluator.selection.transitions:
        domains[instance.name].append(evaluator.render_arguments(instance))
    for number, step in enumerate(trace.steps, 1):
        name, domain = step.transition, domains.get(step.transition)
        if domain is None:
            problem = f"has no transition {name}{suggest_name(name, domains)}"
        elif step.arguments in domain:
            continue
        elif domain and domain[0].keys() != step.arguments.keys():
            problem = f"declares {name}({', '.join(domain[0])}), not {name}({', '.join(step.arguments)})"
        else:
            problem = f"has no step {_format_call(step)} in this scope"
        raise UsageError(
            f"{source}: step {number}: model {evaluator.model.name} {problem} "
            "(if the model changed, run the command that wrote this file again)"
        )


def build_violation_context(
    model: Model[Any], run: Trace, variants: tuple[str, ...]
) -> ViolationContext[Any]:
    """The property that ``run`` violates, for the remarks of its model, which try it in other scopes."""
    return ViolationContext(
        run.property, lambda scope: replay_trace(model, scope, run).result.trace is not None, variants
    )


def replay_steps(evaluator: Evaluator, written: Trace) -> tuple[list[PathStep], list[State], str, str]:
    """The steps of ``written`` with the states between, the first difference, and why it could not go on."""
    root, parted = _match_initial_state(evaluator, written)
    path: list[PathStep] = []
    states = [root]
    for number, step in enumerate(written.steps, 1):
        way = _match_step(evaluator, states[-1], step)
        if isinstance(way, str):
            return path, states, parted, f"step {number}, {_format_call(step)}, {way}"
        taken, after = way
        if not parted and diff_states(evaluator, states[-1], after) != step.changes:
            parted = f"step {number}, {_format_call(step)}, has another effect"
        path.append(taken)
        states.append(after)
    return path, states, parted, ""


def _match_initial_state(evaluator: Evaluator, written: Trace) -> tuple[State, str]:
    """The initial state in which the run began; the first one if there is none like it."""
    for root in evaluator.initial:
        if render_state(evaluator, root) == written.initial:
            return root, ""
    return evaluator.initial[0], "the initial state is another one"


def _match_step(evaluator: Evaluator, state: State, step: Step) -> tuple[PathStep, State] | str:
    """The step in the model as it is now, with the state that it leads to, or why there is none.

    Several instances may look the same to people; the one is meant that has the effect that was written down.
    """
    known = [
        PathStep(instance, step.choices)
        for instance in evaluator.selection.transitions
        if instance.name == step.transition and evaluator.render_arguments(instance) == step.arguments
    ]
    ways = [(taken, after) for taken in known if (after := evaluator.take_step(state, taken)) is not None]
    if not ways:
        return "is not possible there" if known else "is none that the model has"
    return max(ways, key=lambda way: diff_states(evaluator, state, way[1]) == step.changes)


def _check_violation(
    evaluator: Evaluator, prop: Property, written: Trace, path: list[PathStep], states: list[State]
) -> tuple[Trace | None, str]:
    """The violation at the end of the run, or why there is none."""
    unfulfilled = None
    if prop.kind in LIVENESS_KINDS:
        unfulfilled = _match_liveness_violation(evaluator, prop, written)
        if unfulfilled is None or unfulfilled.since >= len(states):
            return None, f"{prop.name} is not demanded there"
    try:
        trace = build_counterexample(evaluator, prop, states[0], path, unfulfilled)
    except ReplayError:
        return (
            None,
            f"{prop.name} is not {'reached' if prop.kind is PropertyKind.GOAL else 'violated'} at the end",
        )
    if prop.kind is PropertyKind.FINAL and any(
        True for each in evaluator.selection.transitions for _ in evaluator.successors(states[-1], each)
    ):
        return None, "the run can go on from its end"
    return trace, ""


def _match_liveness_violation(
    evaluator: Evaluator, prop: Property, written: Trace
) -> LivenessViolation | None:
    for demand in evaluator.selection.liveness_instances:
        if demand.prop is prop and evaluator.render_arguments(demand.instance) == written.arguments:
            cycle = written.cycle_from if prop.kind is PropertyKind.EVENTUALLY else None
            if prop.kind is PropertyKind.EVENTUALLY and (cycle is None or cycle > len(written.steps)):
                return None
            return LivenessViolation(demand, written.since or 0, cycle)
    return None


def _format_call(step: Step) -> str:
    return f"{step.transition}({', '.join(step.arguments.values())})"
