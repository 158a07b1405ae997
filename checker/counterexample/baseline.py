"""Replays a counterexample on the model without the bug, to show where the two diverge."""

from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any

from zabcheck.checker.counterexample.builder import build_step, build_trace
from zabcheck.checker.counterexample.replay import find_matching_steps, replay_trace
from zabcheck.checker.diagnostics import abbreviate_names
from zabcheck.checker.result import BaselineComparison

if TYPE_CHECKING:
    from zabcheck.checker.counterexample.replay import ReplayedRun
    from zabcheck.checker.dsl.model import Instance, Model
    from zabcheck.checker.evaluation.evaluator import Evaluator
    from zabcheck.checker.result import Step, Trace


def compare_with_baseline(model: Model[Any], scope: Any, trace: Trace, title: str) -> BaselineComparison:
    """Replay ``trace`` in the bug-free ``scope``; report the first step that differs and the first that is disabled."""
    replayed = replay_trace(model, scope, trace, by_effect=True)
    steps = build_trace(replayed.evaluator, replayed.states, replayed.path).steps
    steps = tuple(map(partial(_describe_difference, replayed.evaluator), trace.steps, steps))
    pairs = enumerate(zip(trace.steps, steps, strict=False), 1)
    first_difference = next(
        (number for number, (original, baseline) in pairs if original.words != baseline.words), None
    )
    disabled_reason = replayed.result.reason if len(steps) < len(trace.steps) else ""
    return BaselineComparison(
        title,
        steps,
        first_difference,
        disabled_reason,
        _describe_alternative_step(replayed, trace.steps[len(steps)]) if disabled_reason else "",
    )


def _describe_difference(evaluator: Evaluator, original: Step, baseline: Step) -> Step:
    """Return ``baseline`` with other words than ``original`` if, and only if, a user's step has another effect.

    The steps of the ZooKeeper models keep their narration. It omits the bookkeeping in which two releases differ.
    """
    if not evaluator.model.transitions[original.transition].is_own:
        return baseline
    ignored = evaluator.schema.ignored.values()
    actual, expected = (
        {change.field: change.after for change in step.changes if change.field not in ignored}
        for step in (original, baseline)
    )
    if actual == expected:
        return replace(baseline, story=original.story, chosen=original.chosen)
    if baseline.story and baseline.story != original.story:
        return baseline
    effects = [
        f"sets {field} to {expected[field]}" if field in expected else f"leaves {field} unchanged"
        for field in actual | expected
        if actual.get(field) != expected.get(field)
    ]
    return replace(baseline, story=f"{baseline.words}, which {abbreviate_names(effects)}")


def _describe_alternative_step(replayed: ReplayedRun, disabled: Step) -> str:
    """Describe what the actor does instead of the disabled step; ``""`` if that is unclear.

    That is another outcome of the same transition, or else the only other step of the actor that is no fault.
    """
    evaluator, state = replayed.evaluator, replayed.states[-1]

    def is_actors_own(instance: Instance) -> bool:
        transition = evaluator.model.transitions[instance.name]
        actor = transition.get_actor(instance)
        return (
            not transition.fault and actor is not None and evaluator.render_value(actor) in disabled.lanes[:1]
        )

    instances = filter(is_actors_own, evaluator.selection.transitions)
    enabled = list(find_matching_steps(evaluator, state, instances, lambda _: True))
    same = [(step, after) for step, after in enabled if step.instance.name == disabled.transition]
    if not same and len(enabled) != 1:
        return ""
    step, after = (same or enabled)[0]
    return build_step(evaluator, step, state, after).words
