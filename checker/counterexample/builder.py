"""From a path of steps to a trace that people can read, by replaying it in plain Python.

An engine hands over which instance was taken at each step; the replay runs exactly those, so that what is shown was
produced by the model's own functions and by nothing else.
"""

from __future__ import annotations

import dataclasses
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from zabcheck.checker.counterexample.lasso import explain_invalid_lasso
from zabcheck.checker.counterexample.lifecycle import build_lifecycle
from zabcheck.checker.counterexample.message_flow import infer_messages, list_actors
from zabcheck.checker.dsl.model import Property, PropertyKind
from zabcheck.checker.dsl.primitives import capture_assertion_detail, capture_narration
from zabcheck.checker.dsl.values import is_same_value, render
from zabcheck.checker.errors import CheckerError
from zabcheck.checker.evaluation.evaluator import Evaluator
from zabcheck.checker.result import FieldChange, Step, Trace

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from zabcheck.checker.evaluation.evaluator import PathStep, State
    from zabcheck.checker.evaluation.selection import LivenessInstance


@dataclass(frozen=True)
class LivenessViolation:
    """The fault of a run in which a goal is demanded after step ``since``, and never true from there on."""

    liveness: LivenessInstance
    since: int
    cycle_from: int | None = None
    """for "eventually": after how many steps the cycle begins"""
    starved_steps: tuple[str, ...] = ()
    """steps that are possible in the cycle, and are fair, but not strongly, so that it may leave them out"""


class ReplayError(CheckerError):
    """A path that the plain functions do not follow: a defect of the engine, never shown as a counterexample."""


def replay_path(evaluator: Evaluator, root: State, path: Sequence[PathStep]) -> list[State]:
    """All the states of the run that starts in ``root`` and takes ``path``."""
    states = [root]
    for taken in path:
        after = evaluator.take_step(states[-1], taken)
        if after is None:
            raise ReplayError(f"{taken.instance} is not enabled at step {len(states)} of the replayed path")
        states.append(after)
    return states


def build_counterexample(
    evaluator: Evaluator,
    prop: Property,
    root: State,
    path: Sequence[PathStep],
    unfulfilled: LivenessViolation | None = None,
) -> Trace:
    """The trace that shows ``prop`` false (a goal: true) at the end of ``path``, after replaying it.

    For liveness, ``unfulfilled`` says what the path shows instead.
    """
    states = replay_path(evaluator, root, path)
    if unfulfilled and (wrong := explain_invalid_lasso(evaluator, unfulfilled, states, path)):
        raise ReplayError(f"the run does not show that {prop.name} is violated: {wrong}")
    arguments, clause, evidence = _explain_verdict(evaluator, prop, states, unfulfilled)
    if prop.kind is PropertyKind.ASSERTION:
        clause = capture_assertion_detail(prop.name, lambda: evaluator.take_step(states[-2], path[-1]))
    trace = dataclasses.replace(
        build_trace(evaluator, states, path),
        property=prop.name,
        arguments=arguments,
        clause=clause,
        evidence=evidence,
        since=unfulfilled.since if unfulfilled else None,
        when=_get_function_name(prop.when) if unfulfilled and prop.when else "",
        cycle_from=unfulfilled.cycle_from if unfulfilled else None,
    )
    return dataclasses.replace(
        trace, followed=build_lifecycle(*_replay_with_ignored_fields(evaluator, states, path), trace)
    )


def _replay_with_ignored_fields(
    evaluator: Evaluator, states: Sequence[State], path: Sequence[PathStep]
) -> tuple[Evaluator, Sequence[State]]:
    """The run with the values of the fields that a search ignores, and an evaluator that has them."""
    if not evaluator.schema.ignored:
        return evaluator, states
    full = Evaluator(evaluator.model, evaluator.scope, evaluator.selection, ignores=False)
    return full, replay_path(full, full.initial[evaluator.initial.index(states[0])], path)


def build_trace(evaluator: Evaluator, states: Sequence[State], path: Sequence[PathStep]) -> Trace:
    """The run through ``states`` as a trace that is about no property."""
    evaluator, states = _replay_with_ignored_fields(evaluator, states, path)
    return Trace(
        property="",
        arguments={},
        clause="",
        evidence=(),
        initial=render_state(evaluator, states[0]),
        steps=tuple(
            build_step(evaluator, taken, before, after)
            for taken, before, after in zip(path, states, states[1:], strict=False)
        ),
        lanes=tuple(map(evaluator.render_value, list_actors(evaluator))),
        messages=infer_messages(evaluator, states, path),
    )


def build_step(evaluator: Evaluator, taken: PathStep, before: State, after: State) -> Step:
    """A step for people: what it is, who takes it, and what it changes."""
    instance, fields = taken.instance, evaluator.schema.fields
    declared = evaluator.model.transitions[instance.name]
    everybody = {evaluator.render_value(one): one for one in list_actors(evaluator)}
    actor = declared.get_actor(instance)
    concerned = instance.arguments if actor is None else (actor,)
    return Step(
        transition=instance.name,
        arguments=evaluator.render_arguments(instance),
        changes=diff_states(evaluator, before, after),
        choices=taken.choices,
        sentence=declared.sentence,
        story=capture_narration(lambda: evaluator.take_step(before, taken)),
        lanes=tuple(name for name in map(evaluator.render_value, concerned) if name in everybody),
        environment=actor is None,
        fault=declared.fault,
        durable=tuple(
            field.label
            for field, old, new in zip(fields, before, after, strict=True)
            if field.durable and not is_same_value(old, new)
        ),
        down=tuple(name for name, one in everybody.items() if not evaluator.is_running(after, one)),
    )


def render_state(evaluator: Evaluator, root: State) -> tuple[tuple[str, str], ...]:
    """All fields of an initial state, by their labels."""
    return tuple(
        (field.label, evaluator.render_value(value))
        for field, value in zip(evaluator.schema.fields[:-1], root, strict=False)
    )


def render_named_values(arguments: dict[str, Any]) -> dict[str, str]:
    """Arguments as people see them."""
    return {name: render(value) for name, value in arguments.items()}


def diff_states(evaluator: Evaluator, before: State, after: State) -> tuple[FieldChange, ...]:
    """The fields that differ between two states."""
    return tuple(
        FieldChange(field.label, *_render_distinctly(old, new))
        for field, old, new in zip(evaluator.schema.fields[:-1], before, after, strict=False)
        if not is_same_value(old, new)
    )


def _render_distinctly(old: object, new: object) -> tuple[str, str]:
    """Two different values as people see them; with their types, where they would look alike."""
    one, other = render(old), render(new)
    return (one, other) if one != other else (repr(old), repr(new))


def _explain_verdict(
    evaluator: Evaluator, prop: Property, states: list[State], unfulfilled: LivenessViolation | None
) -> tuple[dict[str, str], str, tuple[tuple[str, str], ...]]:
    last = states[-1]
    if prop.kind is PropertyKind.STEP or prop.kind is PropertyKind.ASSERTION:
        if prop.name not in last[evaluator.schema.failed_index]:
            raise ReplayError(f"{prop.name} did not fail in the replayed path")
        found = (
            evaluator.find_false_step_instance(states[-2], last, prop)
            if prop.kind is PropertyKind.STEP
            else None
        )
        if found is None:
            return {}, "", ()
        instance, answer = found
        return evaluator.render_arguments(instance), _get_clause(answer), ()
    for candidate, instance in evaluator.selection.predicates:
        if unfulfilled.liveness.instance is instance if unfulfilled else candidate is prop:
            answer = evaluator.evaluate(last, prop, instance)
            if bool(answer) == (prop.kind is PropertyKind.GOAL):
                evidence = tuple(
                    (evaluator.schema.fields[i].label, render(last[i]))
                    for i in evaluator.list_fields_read(last, prop, instance)
                )
                return evaluator.render_arguments(instance), _get_clause(answer), evidence
    raise ReplayError(f"{prop.name} does not have the reported verdict at the end of the replayed path")


def _get_function_name(function: Callable[..., Any]) -> str:
    """The name that a person has given a function; empty if nobody has."""
    name: str = getattr(function, "__name__", "")
    return name if name.isidentifier() else ""


def _get_clause(answer: object) -> str:
    return str(answer) if isinstance(answer, str) else ""
