"""Replay a stored counterexample in the current model.

Steps are matched by transition name and rendered arguments. A trace that no longer ends in a violation rules out
only that schedule: it is no evidence that the property holds.
"""

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any

from zabcheck.checker.counterexample.builder import (
    LivenessViolation,
    ReplayError,
    build_counterexample,
    diff_states,
    list_chosen,
    render_state,
)
from zabcheck.checker.counterexample.prerequisites import PrerequisiteTracker
from zabcheck.checker.counterexample.recovery import Continuation, search_continuations
from zabcheck.checker.dsl.declarations import LIVENESS_KINDS, PropertyKind, ViolationContext
from zabcheck.checker.dsl.property_catalog import NO_ENTRY
from zabcheck.checker.dsl.scope import validate_scope
from zabcheck.checker.errors import UsageError
from zabcheck.checker.evaluation.evaluator import Evaluator, PathStep
from zabcheck.checker.evaluation.selection import build_selection
from zabcheck.checker.result import REFINEMENT_PROPERTY, ReplayResult
from zabcheck.checker.suggestions import format_suggestion

if TYPE_CHECKING:
    from zabcheck.checker.dsl.declarations import Instance, Property
    from zabcheck.checker.dsl.model import Model
    from zabcheck.checker.evaluation.evaluator import State
    from zabcheck.checker.result import Step, Trace


@dataclass(frozen=True)
class ReplayedRun:
    """A replayed trace with its evaluator, path and states, for callers that also run it on another implementation."""

    evaluator: Evaluator
    path: tuple[PathStep, ...]
    states: tuple[State, ...]  # the initial state, then the state after each step
    result: ReplayResult
    is_blocked: bool = False  # whether the model could not take one of the steps
    is_unconfirmed: bool = False  # see `confirm_violation`


def replay_trace(model: Model[Any], scope: Any, stored: Trace, *, by_effect: bool = False) -> ReplayedRun:
    """Replay ``stored`` in ``model`` up to the first disabled step, and evaluate its property at the end.

    With ``by_effect``, the choices of a user's step are found by their effect or values, and not by their indices.

    Raises:
        UsageError: the model lacks the property, or the scope is invalid.
    """
    validate_scope(scope)
    if stored.property == REFINEMENT_PROPERTY and stored.property not in model.properties:
        raise UsageError(
            "the trace ends in a step that the proved protocol forbids, which a replay cannot check",
            hint="run `zabcheck refine` with the same model and bounds, or `zabcheck explore` on the file",
        )
    evaluator = Evaluator(model, scope, build_selection(model, scope, (stored.property,)))
    path, states, difference, reason = replay_steps(evaluator, stored, by_effect=by_effect)
    prop, trace = model.properties[model.property_name(stored.property)], None
    is_blocked = bool(reason)
    if not is_blocked:
        trace, reason = _check_violation(evaluator, prop, stored, path, states)
    result = ReplayResult(
        model.name,
        prop.name,
        prop.sentence,
        max(len(stored.steps), len(path)),
        len(path),
        trace,
        difference or reason,
        reason,
        model.glossary.entries.get(prop.name, NO_ENTRY).fault,
        is_witness=prop.kind is PropertyKind.GOAL,
    )
    return ReplayedRun(evaluator, tuple(path), tuple(states), result, is_blocked)


def confirm_violation(run: ReplayedRun) -> ReplayedRun:
    """Return ``run`` without its trace if the model can recover after it, and mark it if that is unknown."""
    evaluator, trace = run.evaluator, run.result.trace
    prop = evaluator.model.properties[run.result.property]
    if trace is None or prop.kind is not PropertyKind.RECOVERY:
        return run
    violation = _match_liveness_violation(evaluator, prop, trace)
    assert violation is not None  # noqa: S101 - the trace was built from it
    continuation = search_continuations(evaluator, violation.liveness, run.states[-1])
    if not (reason := _describe_recovery(prop, continuation)):
        return replace(run, is_unconfirmed=continuation is Continuation.UNKNOWN)
    difference = run.result.first_difference or reason
    return replace(run, result=replace(run.result, trace=None, reason=reason, first_difference=difference))


def _describe_recovery(prop: Property, continuation: Continuation) -> str:
    """Return why ``continuation`` refutes a violation of ``prop``; empty if it does not."""
    if continuation is Continuation.GOAL:
        return f"{prop.name} can become true after the last step"
    return "a bound can be reached after the last step" if continuation is Continuation.BOUND else ""


def explain_missing_violation(
    evaluator: Evaluator, claim: Trace, path: Sequence[PathStep], states: Sequence[State]
) -> str:
    """Return why a run does not show the violation or goal of ``claim``, whose steps are ignored; empty if it does."""
    prop = evaluator.model.properties[claim.property]
    trace, reason = _check_violation(evaluator, prop, claim, path, states)
    if trace and prop.kind is PropertyKind.RECOVERY:
        violation = _match_liveness_violation(evaluator, prop, trace)
        assert violation is not None  # noqa: S101 - the trace was built from it
        return _describe_recovery(prop, search_continuations(evaluator, violation.liveness, states[-1]))
    return reason


def describe_unknown_step(evaluator: Evaluator, trace: Trace) -> str:
    """Describe the first step of ``trace`` that the model does not define; return ``""`` if there is none."""
    domains: dict[str, list[dict[str, str]]] = {name: [] for name in evaluator.model.transitions}
    for instance in evaluator.selection.transitions:
        domains[instance.name].append(evaluator.render_arguments(instance))
    for number, step in enumerate(trace.steps, 1):
        name, domain, suggestion = step.transition, domains.get(step.transition), ""
        if domain is None:
            problem, suggestion = f"has no transition '{name}'", format_suggestion(name, domains)
        elif step.arguments in domain:
            continue
        elif domain and domain[0].keys() != step.arguments.keys():
            problem = f"declares {name}({', '.join(domain[0])}), not {name}({', '.join(step.arguments)})"
        else:
            problem = f"has no step {_format_call(step)} within these bounds"
        description = f"step {number}: model '{evaluator.model.name}' {problem}"
        return f"{description}; {suggestion}" if suggestion else description
    return ""


def build_violation_context(
    model: Model[Any], trace: Trace, variants: tuple[str, ...]
) -> ViolationContext[Any]:
    """Return the violation shown by ``trace``, with a callback that replays the trace in other scopes."""

    def reproduces_in(scope: Any) -> bool:
        return confirm_violation(replay_trace(model, scope, trace)).result.trace is not None

    def iterate_states(scope: Any) -> Iterator[Any]:
        run = replay_trace(model, scope, trace)
        return map(run.evaluator.load_proxy, run.states)

    return ViolationContext(trace.property, reproduces_in, variants, iterate_states)


def replay_steps(
    evaluator: Evaluator, stored: Trace, *, by_effect: bool = False
) -> tuple[list[PathStep], list[State], str, str]:
    """Replay the steps of ``stored``; return the path, its states, the first difference, and why it stopped early."""
    root_index = find_initial_index(evaluator, stored.initial)
    root = (
        find_closest_root(evaluator, stored.initial) if root_index is None else evaluator.initial[root_index]
    )
    # A field that the model has gained since is no difference from what the trace recorded.
    added = dict(render_state(evaluator, root)).keys() - dict(stored.initial).keys()
    difference = "the initial state differs" if root_index is None else ""
    path: list[PathStep] = []
    states = [root]
    prerequisites = PrerequisiteTracker(evaluator)
    for number, step in enumerate(stored.steps, 1):
        is_own = by_effect and evaluator.model.transitions[step.transition].is_own
        same = _match_effect(evaluator, states[-1], step) if is_own else None
        match = same or _match_step(evaluator, states[-1], step)
        if isinstance(match, str) and (instances := _list_instances(evaluator, step)):
            if prerequisites.skip_if_taken(instances[0]):
                continue
            if early := prerequisites.take_before(states[-1], instances[0]):
                path.append(early[0])
                states.append(early[1])
                match = _match_step(evaluator, states[-1], step)
        if isinstance(match, str):
            return path, states, difference, f"step {number}, {_format_call(step)}, {match}"
        path_step, after = match
        if not difference and not _has_effect(evaluator, states[-1], after, step, added):
            difference = f"step {number}, {_format_call(step)}, has a different effect"
        path.append(path_step)
        states.append(after)
    return path, states, difference, ""


def find_initial_index(evaluator: Evaluator, fields: tuple[tuple[str, str], ...]) -> int | None:
    """Return the index of the initial state that renders as ``fields``, or ``None``. It may have more fields."""
    labels = [field.label for field in evaluator.schema.fields[:-1]]
    if labels and not fields:  # nothing would confirm the match
        return None
    # Older files have the second form.
    for render_root in (evaluator.render_fields, lambda root: map(evaluator.render_value, root)):
        for index, root in enumerate(evaluator.initial):
            if set(zip(labels, render_root(root), strict=False)).issuperset(fields):
                return index
    return None


def find_closest_root(evaluator: Evaluator, fields: tuple[tuple[str, str], ...]) -> State:
    """Return the first initial state that matches the most ``fields``. Scopes can differ in optional fields."""
    labels, wanted = [field.label for field in evaluator.schema.fields[:-1]], set(fields)
    return max(
        evaluator.initial,
        key=lambda root: len(wanted.intersection(zip(labels, evaluator.render_fields(root), strict=False))),
    )


def find_matching_steps(
    evaluator: Evaluator, state: State, instances: Iterable[Instance], matches: Callable[[PathStep], bool]
) -> Iterator[tuple[PathStep, State]]:
    """Yield, for each of ``instances``, its first step that is enabled in ``state`` and matches, with the successor."""
    for instance in instances:
        for choices, after in evaluator.successors(state, instance):
            if matches(step := PathStep(instance, choices)):
                yield step, after
                break


def _list_instances(evaluator: Evaluator, step: Step) -> list[Instance]:
    """Return the transition instances that render like a stored step."""
    return [
        instance
        for instance in evaluator.selection.transitions
        if instance.name == step.transition and evaluator.render_arguments(instance) == step.arguments
    ]


def _match_step(evaluator: Evaluator, state: State, step: Step) -> tuple[PathStep, State] | str:
    """Return the current model's step for a stored one, with its successor, or why there is no such step.

    Several instances may render identically; prefer the one that has the stored effect.
    """
    candidates = _list_instances(evaluator, step)
    enabled = list(
        find_matching_steps(evaluator, state, candidates, lambda found: found.choices == step.choices)
    )
    if not enabled:
        return "is not enabled" if candidates else "does not exist in the model"
    return max(enabled, key=lambda match: _has_effect(evaluator, state, match[1], step))


def _match_effect(evaluator: Evaluator, state: State, step: Step) -> tuple[PathStep, State] | None:
    """Return the step with the stored effect, or else with the stored values. A variant can change the options."""
    enabled = [
        (PathStep(instance, choices), after)
        for instance in _list_instances(evaluator, step)
        for choices, after in evaluator.successors(state, instance)
    ]
    matches = [match for match in enabled if _has_effect(evaluator, state, match[1], step)] or [
        match for match in enabled if list_chosen(evaluator, state, match[0]) == step.chosen
    ]
    return max(matches, key=lambda match: match[0].choices == step.choices, default=None)


def _has_effect(
    evaluator: Evaluator, before: State, after: State, step: Step, skipped: Collection[str] = ()
) -> bool:
    """Return whether a stored step has these changes. Older files have ``repr`` for values that look the same."""
    changes = [change for change in diff_states(evaluator, before, after) if change.field not in skipped]
    # A trace also shows the ignored fields, which states lack.
    compared = [change for change in step.changes if change.field not in evaluator.schema.ignored.values()]
    return len(changes) == len(compared) and all(
        change == stored or (change.field == stored.field and change.before == change.after)
        for change, stored in zip(changes, compared, strict=True)
    )


def _check_violation(
    evaluator: Evaluator, prop: Property, stored: Trace, path: Sequence[PathStep], states: Sequence[State]
) -> tuple[Trace | None, str]:
    """Return ``(trace, "")`` if the replayed path violates ``prop``, else ``(None, reason)``."""
    violation = None
    if prop.kind in LIVENESS_KINDS:
        violation = _match_liveness_violation(evaluator, prop, stored)
        if violation is None or max(violation.since, violation.cycle_from or 0) >= len(states):
            return None, f"the trace has no state from which {prop.name} is required"
    try:
        trace = build_counterexample(evaluator, prop, states[0], path, violation)
    except ReplayError:
        return (
            None,
            f"{prop.name} is not {'reached' if prop.kind is PropertyKind.GOAL else 'violated'} at the end",
        )
    if prop.kind is PropertyKind.FINAL and not evaluator.find_deadlock(states[-1]):
        cause = "a step is enabled" if evaluator.has_successor(states[-1]) else "only a bound disables a step"
        return None, f"{cause} in the last state, so there is no deadlock"
    return trace, ""


def _match_liveness_violation(
    evaluator: Evaluator, prop: Property, stored: Trace
) -> LivenessViolation | None:
    """Rebuild the liveness violation that ``stored`` describes; ``None`` if its instance or cycle is missing."""
    for liveness in evaluator.selection.liveness_instances:
        if liveness.prop is prop and evaluator.render_arguments(liveness.instance) == stored.arguments:
            cycle = stored.cycle_from if prop.kind is PropertyKind.EVENTUALLY else None
            if prop.kind is PropertyKind.EVENTUALLY and cycle is None:
                return None
            return LivenessViolation(liveness, stored.since or 0, cycle)
    return None


def _format_call(step: Step) -> str:
    return f"{step.transition}({', '.join(step.arguments.values())})"
