"""From a path of steps to a trace that people can read, by replaying it in plain Python.

An engine hands over which instance was taken at each step; the replay runs exactly those, so that what is shown was
produced by the model's own functions and by nothing else.
"""

from __future__ import annotations

import dataclasses
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from zabcheck.checker.counterexample.lasso import flaw
from zabcheck.checker.counterexample.lifecycle import followed
from zabcheck.checker.counterexample.message_flow import actors, messages
from zabcheck.checker.dsl.model import Kind, Property
from zabcheck.checker.dsl.primitives import found_by, story
from zabcheck.checker.dsl.values import render, same
from zabcheck.checker.errors import CheckerError
from zabcheck.checker.evaluation.evaluator import Evaluator
from zabcheck.checker.result import Change, Step, Trace

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from zabcheck.checker.evaluation.evaluator import State, Taken
    from zabcheck.checker.evaluation.selection import Demand


@dataclass(frozen=True)
class Unfulfilled:
    """The fault of a run in which a goal is demanded after step ``since``, and never true from there on."""

    demand: Demand
    since: int
    cycle_from: int | None = None
    """for "eventually": after how many steps the cycle begins"""
    overtaken: tuple[str, ...] = ()
    """steps that are possible in the cycle, and are fair, but not strongly, so that it may leave them out"""


class ReplayError(CheckerError):
    """A path that the plain functions do not follow: a defect of the engine, never shown as a counterexample."""


def replay(evaluator: Evaluator, root: State, path: Sequence[Taken]) -> list[State]:
    """All the states of the run that starts in ``root`` and takes ``path``."""
    states = [root]
    for taken in path:
        after = evaluator.take(states[-1], taken)
        if after is None:
            raise ReplayError(f"{taken.instance} is not enabled at step {len(states)} of the replayed path")
        states.append(after)
    return states


def explain(
    evaluator: Evaluator,
    prop: Property,
    root: State,
    path: Sequence[Taken],
    unfulfilled: Unfulfilled | None = None,
) -> Trace:
    """The trace that shows ``prop`` false (a goal: true) at the end of ``path``, after replaying it.

    For liveness, ``unfulfilled`` says what the path shows instead.
    """
    states = replay(evaluator, root, path)
    if unfulfilled and (wrong := flaw(evaluator, unfulfilled, states, path)):
        raise ReplayError(f"the run does not show that {prop.name} is violated: {wrong}")
    arguments, clause, evidence = _verdict(evaluator, prop, states, unfulfilled)
    if prop.kind is Kind.ASSERTION:
        clause = found_by(prop.name, lambda: evaluator.take(states[-2], path[-1]))
    trace = dataclasses.replace(
        told(evaluator, states, path),
        property=prop.name,
        arguments=arguments,
        clause=clause,
        evidence=evidence,
        since=unfulfilled.since if unfulfilled else None,
        when=_named(prop.when) if unfulfilled and prop.when else "",
        cycle_from=unfulfilled.cycle_from if unfulfilled else None,
    )
    return dataclasses.replace(trace, followed=followed(*_in_full(evaluator, states, path), trace))


def _in_full(
    evaluator: Evaluator, states: Sequence[State], path: Sequence[Taken]
) -> tuple[Evaluator, Sequence[State]]:
    """The run with the values of the fields that a search ignores, and an evaluator that has them."""
    if not evaluator.shape.ignored:
        return evaluator, states
    full = Evaluator(evaluator.model, evaluator.scope, evaluator.selection, ignores=False)
    return full, replay(full, full.initial[evaluator.initial.index(states[0])], path)


def told(evaluator: Evaluator, states: Sequence[State], path: Sequence[Taken]) -> Trace:
    """The run through ``states`` as a trace that is about no property."""
    evaluator, states = _in_full(evaluator, states, path)
    return Trace(
        property="",
        arguments={},
        clause="",
        evidence=(),
        initial=initial_fields(evaluator, states[0]),
        steps=tuple(
            step(evaluator, taken, before, after)
            for taken, before, after in zip(path, states, states[1:], strict=False)
        ),
        lanes=tuple(map(evaluator.named, actors(evaluator))),
        messages=messages(evaluator, states, path),
    )


def step(evaluator: Evaluator, taken: Taken, before: State, after: State) -> Step:
    """A step for people: what it is, who takes it, and what it changes."""
    instance, fields = taken.instance, evaluator.shape.fields
    declared = evaluator.model.transitions[instance.name]
    everybody = {evaluator.named(one): one for one in actors(evaluator)}
    actor = declared.actor(instance)
    concerned = instance.arguments if actor is None else (actor,)
    return Step(
        transition=instance.name,
        arguments=evaluator.shown(instance),
        changes=changes(evaluator, before, after),
        choices=taken.choices,
        sentence=declared.sentence,
        story=story(lambda: evaluator.take(before, taken)),
        lanes=tuple(name for name in map(evaluator.named, concerned) if name in everybody),
        environment=actor is None,
        fault=declared.fault,
        durable=tuple(
            field.label
            for field, old, new in zip(fields, before, after, strict=True)
            if field.durable and not same(old, new)
        ),
        down=tuple(name for name, one in everybody.items() if not evaluator.is_running(after, one)),
    )


def initial_fields(evaluator: Evaluator, root: State) -> tuple[tuple[str, str], ...]:
    """All fields of an initial state, by their labels."""
    return tuple(
        (field.label, evaluator.named(value))
        for field, value in zip(evaluator.shape.fields[:-1], root, strict=False)
    )


def shown(arguments: dict[str, Any]) -> dict[str, str]:
    """Arguments as people see them."""
    return {name: render(value) for name, value in arguments.items()}


def changes(evaluator: Evaluator, before: State, after: State) -> tuple[Change, ...]:
    """The fields that differ between two states."""
    return tuple(
        Change(field.label, *_told_apart(old, new))
        for field, old, new in zip(evaluator.shape.fields[:-1], before, after, strict=False)
        if not same(old, new)
    )


def _told_apart(old: object, new: object) -> tuple[str, str]:
    """Two different values as people see them; with their types, where they would look alike."""
    one, other = render(old), render(new)
    return (one, other) if one != other else (repr(old), repr(new))


def _verdict(
    evaluator: Evaluator, prop: Property, states: list[State], unfulfilled: Unfulfilled | None
) -> tuple[dict[str, str], str, tuple[tuple[str, str], ...]]:
    last = states[-1]
    if prop.kind is Kind.STEP or prop.kind is Kind.ASSERTION:
        if prop.name not in last[evaluator.shape.failed]:
            raise ReplayError(f"{prop.name} did not fail in the replayed path")
        found = evaluator.explain_step(states[-2], last, prop) if prop.kind is Kind.STEP else None
        if found is None:
            return {}, "", ()
        instance, answer = found
        return evaluator.shown(instance), _clause(answer), ()
    for candidate, instance in evaluator.selection.predicates:
        if unfulfilled.demand.instance is instance if unfulfilled else candidate is prop:
            answer = evaluator.holds(last, prop, instance)
            if bool(answer) == (prop.kind is Kind.GOAL):
                evidence = tuple(
                    (evaluator.shape.fields[i].label, render(last[i]))
                    for i in evaluator.fields_read(last, prop, instance)
                )
                return evaluator.shown(instance), _clause(answer), evidence
    raise ReplayError(f"{prop.name} does not have the reported verdict at the end of the replayed path")


def _named(function: Callable[..., Any]) -> str:
    """The name that a person has given a function; empty if nobody has."""
    name: str = getattr(function, "__name__", "")
    return name if name.isidentifier() else ""


def _clause(answer: object) -> str:
    return str(answer) if isinstance(answer, str) else ""
