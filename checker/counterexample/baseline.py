"""The steps of a run taken by a model without the bug: up to where it does something else, and to where it refuses."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from zabcheck.checker.counterexample.builder import build_step, build_trace
from zabcheck.checker.counterexample.replay import replay_trace
from zabcheck.checker.evaluation.evaluator import PathStep
from zabcheck.checker.result import BaselineComparison

if TYPE_CHECKING:
    from zabcheck.checker.counterexample.replay import ReplayedRun
    from zabcheck.checker.dsl.model import Model
    from zabcheck.checker.result import Step, Trace


def compare_with_baseline(model: Model[Any], scope: Any, run: Trace, title: str) -> BaselineComparison:
    """The steps of ``run`` as ``model`` takes them in ``scope``, which is without the bug, as ``title`` says."""
    again = replay_trace(model, scope, run)
    steps = build_trace(again.evaluator, again.states, again.path).steps
    pairs = enumerate(zip(run.steps, steps, strict=False), 1)
    parted = next((number for number, (one, other) in pairs if one.words != other.words), None)
    refused = again.result.reason if len(steps) < len(run.steps) else ""
    return BaselineComparison(
        title,
        steps,
        parted,
        refused,
        _describe_alternative_step(again, run.steps[len(steps)]) if refused else "",
    )


def _describe_alternative_step(again: ReplayedRun, refused: Step) -> str:
    """The step that its actor can take in place of the refused one, in words; empty if there is none."""
    evaluator, state = again.evaluator, again.states[-1]
    for instance in evaluator.selection.transitions:
        declared = evaluator.model.transitions[instance.name]
        who = declared.get_actor(instance)
        if declared.fault or who is None or evaluator.render_value(who) not in refused.lanes[:1]:
            continue
        for choices, after in evaluator.successors(state, instance):
            return build_step(evaluator, PathStep(instance, choices), state, after).words
    return ""
