"""Builds a readable `Trace` from a path by replaying the path in the interpreter.

An engine supplies only the instance and choices of each step. Everything shown is therefore produced by the model's
own functions, and an engine defect cannot yield a false counterexample.
"""

import dataclasses
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from zabcheck.checker.counterexample.ensemble_views import EnsembleViewBuilder
from zabcheck.checker.counterexample.lasso import explain_invalid_lasso
from zabcheck.checker.counterexample.lifecycle import build_lifecycle
from zabcheck.checker.counterexample.message_flow import infer_messages, list_actors
from zabcheck.checker.dsl.declarations import Property, PropertyKind
from zabcheck.checker.dsl.model_exceptions import tolerate_errors
from zabcheck.checker.dsl.primitives import capture_assertion_detail, capture_choices, capture_narration
from zabcheck.checker.dsl.values import is_same_value, render, render_change
from zabcheck.checker.errors import CheckerError
from zabcheck.checker.evaluation.evaluator import Evaluator
from zabcheck.checker.result import FieldChange, Step, Trace

if TYPE_CHECKING:
    from zabcheck.checker.evaluation.evaluator import PathStep, State
    from zabcheck.checker.evaluation.selection import LivenessInstance


@dataclass(frozen=True)
class LivenessViolation:
    """A liveness instance that is triggered after ``since`` steps of a path, and whose goal stays false from there."""

    liveness: LivenessInstance
    since: int
    cycle_from: int | None = None  # for "eventually": the number of steps before the cycle
    # Weakly fair steps that are enabled somewhere in the cycle and never taken; strong fairness would exclude the run.
    starved_steps: tuple[str, ...] = ()
    depends_on_bound: bool = False  # the path explains an inconclusive result, and is no counterexample


class ReplayError(CheckerError):
    """A path that the interpreter cannot reproduce. For a path from an engine, this indicates an engine defect."""

    def __init__(self, message: str) -> None:
        super().__init__(
            message, hint="if the model is deterministic, this is a bug in zabcheck; please report it"
        )


def replay_path(evaluator: Evaluator, root: State, path: Sequence[PathStep]) -> list[State]:
    """Return the states along ``path``, starting with ``root``; raise `ReplayError` if a step is disabled."""
    states = [root]
    for path_step in path:
        after = evaluator.take_step(states[-1], path_step)
        if after is None:
            raise ReplayError(
                f"{path_step.instance} is not enabled at step {len(states)} of the replayed path"
            )
        states.append(after)
    return states


def build_counterexample(
    evaluator: Evaluator,
    prop: Property,
    root: State,
    path: Sequence[PathStep],
    violation: LivenessViolation | None = None,
) -> Trace:
    """Replay ``path`` and return the trace that shows ``prop`` violated (for a goal, reached) at its end.

    For a liveness property, ``violation`` describes the lasso. Raise `ReplayError` if the path does not show the claim.
    """
    states = replay_path(evaluator, root, path)
    if violation and (problem := explain_invalid_lasso(evaluator, violation, states, path)):
        raise ReplayError(f"the replayed path does not violate {prop.name}: {problem}")
    arguments, clause, evidence = _explain_verdict(evaluator, prop, states, violation)
    if prop.kind is PropertyKind.ASSERTION:
        clause = capture_assertion_detail(prop.name, lambda: evaluator.take_step(states[-2], path[-1]))
    trace = dataclasses.replace(
        build_trace(evaluator, states, path),
        property=prop.name,
        arguments=arguments,
        clause=clause,
        evidence=evidence,
        since=violation.since if violation else None,
        when=_get_function_name(prop.when) if violation and prop.when else "",
        cycle_from=violation.cycle_from if violation else None,
    )

    def locate() -> Trace:
        last = evaluator.load_proxy(states[-1])
        lines = evaluator.model.locate_violation(last, prop.name, arguments.values())
        return dataclasses.replace(trace, source_lines=tuple(lines))

    located = explain_trace(trace, "the search for the violation's line", locate)
    return add_lifecycle(*replay_with_ignored_fields(evaluator, states, path), located)


def explain_trace(trace: Trace, subject: str, explain: Callable[[], Trace]) -> Trace:
    """Return ``explain()``, which adds ``subject`` to ``trace``. If that fails, return ``trace`` with the error."""
    errors = list(trace.explanation_errors)
    with tolerate_errors(subject, errors):
        return explain()
    return dataclasses.replace(trace, explanation_errors=tuple(errors))


def add_lifecycle(evaluator: Evaluator, states: Sequence[State], trace: Trace) -> Trace:
    """Return ``trace`` with the timeline of the subject that it concerns."""
    return explain_trace(
        trace,
        "the timeline",
        lambda: dataclasses.replace(trace, followed=build_lifecycle(evaluator, states, trace)),
    )


def replay_with_ignored_fields(
    evaluator: Evaluator, states: Sequence[State], path: Sequence[PathStep]
) -> tuple[Evaluator, Sequence[State]]:
    """Return an evaluator that tracks the ignored fields, and the states of ``path`` with their true values."""
    if not evaluator.schema.ignored:
        return evaluator, states
    full = Evaluator(evaluator.model, evaluator.scope, evaluator.selection, ignores=False)
    return full, replay_path(full, full.initial[evaluator.initial.index(states[0])], path)


def build_trace(evaluator: Evaluator, states: Sequence[State], path: Sequence[PathStep]) -> Trace:
    """Return the trace of a path, without reference to any property."""
    evaluator, states = replay_with_ignored_fields(evaluator, states, path)
    trace = Trace(
        property="",
        arguments={},
        clause="",
        evidence=(),
        initial=render_state(evaluator, states[0]),
        steps=tuple(
            build_step(evaluator, path_step, before, after)
            for path_step, before, after in zip(path, states, states[1:], strict=False)
        ),
        lanes=tuple(map(evaluator.render_value, list_actors(evaluator))),
        messages=infer_messages(evaluator, states, path),
    )
    if (spec := evaluator.model.ensemble_spec) is None:
        return trace
    return explain_trace(
        trace,
        "the picture",
        lambda: dataclasses.replace(trace, views=EnsembleViewBuilder(evaluator, spec).build(states, path)),
    )


def build_step(evaluator: Evaluator, path_step: PathStep, before: State, after: State) -> Step:
    """Describe one step for display: its transition, actors, narration and changed fields."""
    instance, fields = path_step.instance, evaluator.schema.fields
    transition = evaluator.model.transitions[instance.name]
    actors_by_name = {evaluator.render_value(candidate): candidate for candidate in list_actors(evaluator)}
    actor = transition.get_actor(instance)
    concerned = instance.arguments if actor is None else (actor,)
    story, errors = capture_narration(lambda: evaluator.take_step(before, path_step)), list[str]()
    down: list[str] = []
    with tolerate_errors("the list of running actors", errors):
        down = [name for name, each in actors_by_name.items() if not evaluator.is_running(after, each)]
    step = Step(
        transition=instance.name,
        arguments=evaluator.render_arguments(instance),
        changes=diff_states(evaluator, before, after),
        choices=path_step.choices,
        sentence=transition.sentence,
        chosen=list_chosen(evaluator, before, path_step),
        story=story,
        lanes=tuple(name for name in map(evaluator.render_value, concerned) if name in actors_by_name),
        environment=actor is None,
        fault=transition.fault,
        is_cut_short=evaluator.is_cut_short(before, path_step, after),
        durable=tuple(
            field.label
            for field, old, new in zip(fields, before, after, strict=True)
            if field.durable and not is_same_value(old, new)
        ),
        down=tuple(down),
    )
    return dataclasses.replace(step, story=f"{step.words}; {errors[0]}") if errors else step


def list_chosen(evaluator: Evaluator, before: State, step: PathStep) -> tuple[str, ...]:
    """Return the rendered values that the choices of ``step`` select in ``before``."""
    if not step.choices:
        return ()
    with capture_choices() as chosen:
        evaluator.take_step(before, step)
    return tuple(chosen)


def render_state(evaluator: Evaluator, state: State) -> tuple[tuple[str, str], ...]:
    """Return ``(label, rendered value)`` for each field of a state, except the failed assertions."""
    labels = (field.label for field in evaluator.schema.fields[:-1])
    return tuple(zip(labels, evaluator.render_fields(state), strict=False))


def render_named_values(arguments: dict[str, Any]) -> dict[str, str]:
    return {name: render(value) for name, value in arguments.items()}


def diff_states(evaluator: Evaluator, before: State, after: State) -> tuple[FieldChange, ...]:
    """Return the fields that differ between two states, with their rendered values."""
    return tuple(
        FieldChange(field.label, *render_change(old, new))
        for field, old, new in zip(evaluator.schema.fields[:-1], before, after, strict=False)
        if not is_same_value(old, new)
    )


def _explain_verdict(
    evaluator: Evaluator, prop: Property, states: list[State], violation: LivenessViolation | None
) -> tuple[dict[str, str], str, tuple[tuple[str, str], ...]]:
    """Return the arguments, reason and fields read of the instance that decides ``prop`` in the last state."""
    last = states[-1]
    if prop.kind is PropertyKind.STEP or prop.kind is PropertyKind.ASSERTION:
        if prop.name not in last[evaluator.schema.failed_index]:
            raise ReplayError(f"{prop.name} did not fail in the replayed path")
        failure = (
            evaluator.find_false_step_instance(states[-2], last, prop)
            if prop.kind is PropertyKind.STEP
            else None
        )
        if failure is None:
            return {}, "", ()
        instance, result = failure
        return evaluator.render_arguments(instance), _get_clause(result), ()
    for candidate, instance in evaluator.selection.predicates:
        if violation.liveness.instance is instance if violation else candidate is prop:
            result = evaluator.evaluate(last, prop, instance)
            if bool(result) == (prop.kind is PropertyKind.GOAL):
                evidence = tuple(
                    (evaluator.schema.fields[i].label, render(last[i]))
                    for i in evaluator.list_fields_read(last, prop, instance)
                )
                return evaluator.render_arguments(instance), _get_clause(result), evidence
    raise ReplayError(f"{prop.name} does not have the reported verdict at the end of the replayed path")


def _get_function_name(function: Callable[..., Any]) -> str:
    """Return a function's name, or ``""`` for a lambda or another anonymous callable."""
    name: str = getattr(function, "__name__", "")
    return name if name.isidentifier() else ""


def _get_clause(result: object) -> str:
    """Return the reason that a property gave through `because`, or ``""``."""
    return str(result) if isinstance(result, str) else ""
