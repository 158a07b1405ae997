"""Replay a stored counterexample in the current model.

Steps are matched by transition name and rendered arguments. A trace that no longer ends in a violation rules out
only that schedule: it is no evidence that the property holds.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from zabcheck.checker.counterexample.builder import ReplayError, Unfulfilled, changes, explain, initial_fields
from zabcheck.checker.dsl.model import LIVENESS, Kind, Violated
from zabcheck.checker.dsl.property_catalog import NO_ENTRY
from zabcheck.checker.dsl.scope import validate
from zabcheck.checker.errors import UsageError
from zabcheck.checker.evaluation.evaluator import Evaluator, Taken
from zabcheck.checker.evaluation.selection import select
from zabcheck.checker.result import Replay
from zabcheck.checker.suggestions import closest

if TYPE_CHECKING:
    from zabcheck.checker.dsl.model import Model, Property
    from zabcheck.checker.evaluation.evaluator import State
    from zabcheck.checker.result import Step, Trace


@dataclass(frozen=True)
class Rerun:
    """A run that was taken again, for who wants to take it elsewhere too."""

    evaluator: Evaluator
    path: tuple[Taken, ...]
    states: tuple[State, ...]
    """the initial state, and the one after each step"""
    result: Replay


def rerun(model: Model[Any], scope: Any, written: Trace) -> Rerun:
    """Take the steps of ``written`` in ``model``, as far as that can be done, and decide its property.

    Raises:
        UsageError: the model does not have the property, or the scope makes no sense.
    """
    validate(scope)
    evaluator = Evaluator(model, scope, select(model, scope, (written.property,)))
    path, states, parted, reason = taken_again(evaluator, written)
    prop, trace = model.properties[model.property_name(written.property)], None
    if not reason:
        trace, reason = _judge(evaluator, prop, written, path, states)
    result = Replay(
        model.name,
        prop.name,
        prop.sentence,
        len(written.steps),
        len(path),
        trace,
        parted or reason,
        reason,
        model.glossary.entries.get(prop.name, NO_ENTRY).fault,
        is_witness=prop.kind is Kind.GOAL,
    )
    return Rerun(evaluator, tuple(path), tuple(states), result)


def require_known_steps(evaluator: Evaluator, trace: Trace, source: str) -> None:
    """Raise `UsageError` unless the model defines every step of ``trace``, which was read from ``source``."""
    domains: dict[str, list[dict[str, str]]] = {name: [] for name in evaluator.model.transitions}
    for instance in evaluator.selection.transitions:
        domains[instance.name].append(evaluator.shown(instance))
    for number, step in enumerate(trace.steps, 1):
        name, domain = step.transition, domains.get(step.transition)
        if domain is None:
            problem = f"has no transition {name}{closest(name, domains)}"
        elif step.arguments in domain:
            continue
        elif domain and domain[0].keys() != step.arguments.keys():
            problem = f"declares {name}({', '.join(domain[0])}), not {name}({', '.join(step.arguments)})"
        else:
            problem = f"has no step {_words(step)} in this scope"
        raise UsageError(
            f"{source}: step {number}: model {evaluator.model.name} {problem} "
            "(if the model changed, run the command that wrote this file again)"
        )


def violated_by(model: Model[Any], run: Trace, variants: tuple[str, ...]) -> Violated[Any]:
    """The property that ``run`` violates, for the remarks of its model, which try it in other scopes."""
    return Violated(run.property, lambda scope: rerun(model, scope, run).result.trace is not None, variants)


def taken_again(evaluator: Evaluator, written: Trace) -> tuple[list[Taken], list[State], str, str]:
    """The steps of ``written`` with the states between, the first difference, and why it could not go on."""
    root, parted = _root(evaluator, written)
    path: list[Taken] = []
    states = [root]
    for number, step in enumerate(written.steps, 1):
        way = _take(evaluator, states[-1], step)
        if isinstance(way, str):
            return path, states, parted, f"step {number}, {_words(step)}, {way}"
        taken, after = way
        if not parted and changes(evaluator, states[-1], after) != step.changes:
            parted = f"step {number}, {_words(step)}, has another effect"
        path.append(taken)
        states.append(after)
    return path, states, parted, ""


def _root(evaluator: Evaluator, written: Trace) -> tuple[State, str]:
    """The initial state in which the run began; the first one if there is none like it."""
    for root in evaluator.initial:
        if initial_fields(evaluator, root) == written.initial:
            return root, ""
    return evaluator.initial[0], "the initial state is another one"


def _take(evaluator: Evaluator, state: State, step: Step) -> tuple[Taken, State] | str:
    """The step in the model as it is now, with the state that it leads to, or why there is none.

    Several instances may look the same to people; the one is meant that has the effect that was written down.
    """
    known = [
        Taken(instance, step.choices)
        for instance in evaluator.selection.transitions
        if instance.name == step.transition and evaluator.shown(instance) == step.arguments
    ]
    ways = [(taken, after) for taken in known if (after := evaluator.take(state, taken)) is not None]
    if not ways:
        return "is not possible there" if known else "is none that the model has"
    return max(ways, key=lambda way: changes(evaluator, state, way[1]) == step.changes)


def _judge(
    evaluator: Evaluator, prop: Property, written: Trace, path: list[Taken], states: list[State]
) -> tuple[Trace | None, str]:
    """The violation at the end of the run, or why there is none."""
    unfulfilled = None
    if prop.kind in LIVENESS:
        unfulfilled = _unfulfilled(evaluator, prop, written)
        if unfulfilled is None or unfulfilled.since >= len(states):
            return None, f"{prop.name} is not demanded there"
    try:
        trace = explain(evaluator, prop, states[0], path, unfulfilled)
    except ReplayError:
        return None, f"{prop.name} is not {'reached' if prop.kind is Kind.GOAL else 'violated'} at the end"
    if prop.kind is Kind.FINAL and any(
        True for each in evaluator.selection.transitions for _ in evaluator.successors(states[-1], each)
    ):
        return None, "the run can go on from its end"
    return trace, ""


def _unfulfilled(evaluator: Evaluator, prop: Property, written: Trace) -> Unfulfilled | None:
    for demand in evaluator.selection.demands:
        if demand.prop is prop and evaluator.shown(demand.instance) == written.arguments:
            cycle = written.cycle_from if prop.kind is Kind.EVENTUALLY else None
            if prop.kind is Kind.EVENTUALLY and (cycle is None or cycle > len(written.steps)):
                return None
            return Unfulfilled(demand, written.since or 0, cycle)
    return None


def _words(step: Step) -> str:
    return f"{step.transition}({', '.join(step.arguments.values())})"
