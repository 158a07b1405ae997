"""The step of a violation that is the mistake, why, and what should have happened: found by two comparisons.

The protocol that `zabcheck prove` proves safe says which step it does not allow. Where it has no opinion, the step is
the first that the same model refuses without the bug, or takes otherwise; or else the last, in which the bug shows.
"""

from __future__ import annotations

import dataclasses
from typing import TYPE_CHECKING

from zabcheck.checker.counterexample.lifecycle import Lifecycle
from zabcheck.checker.errors import UsageError
from zabcheck.checker.exploration.problem import Options, Problem

if TYPE_CHECKING:
    from zabcheck.checker.exploration.query import Query
    from zabcheck.checker.proof.result import RefinementViolation
    from zabcheck.checker.result import BaselineComparison, CheckResult, KnownBug, Trace


def add_root_causes(asked: Query, result: CheckResult) -> CheckResult:
    """``result`` with the turning points of its counterexamples, as far as it can be found."""
    if result.counterexample is None:
        return result
    return dataclasses.replace(
        result,
        counterexample=locate_root_cause(asked, result.counterexample, result.known_bugs),
        other_violations=tuple(locate_root_cause(asked, run, ()) for run in result.other_violations),
    )


def locate_root_cause(asked: Query, run: Trace, bugs: tuple[KnownBug, ...]) -> Trace:
    """A run that shows ``bugs``, with its turning point, and with the same steps without them."""
    if not run.steps:
        return run
    other, wrong = _replay_on_baseline(asked, run), _find_refinement_violation(asked, run)
    course = run.followed or Lifecycle("", run.lanes, ())
    number, reason = None, _describe_defect(asked, bugs)
    if wrong:
        number = len(wrong.trace.steps)
        is_told = wrong.plain not in wrong.reasons
        reason = wrong.plain if is_told or not reason else reason
    elif other:
        number = (
            len(other.steps) + 1 if other.refused else other.parted or (len(run.steps) if reason else None)
        )
    if number is not None:
        course = course.with_turning_point(
            number, run.steps[number - 1].words, reason, _describe_expected_step(other, run, number)
        )
    return dataclasses.replace(run, followed=course, compared=other)


def _describe_defect(asked: Query, bugs: tuple[KnownBug, ...]) -> str:
    """The mistake that was asked for, or else found, as its variant says it, for the end of a sentence."""
    flaws = asked.variants or tuple(bug.name for bug in bugs)
    if len(flaws) != 1:
        return ""
    sentence = asked.model.variants[flaws[0]].sentence.removesuffix(".")
    return sentence if sentence[1:2].isupper() else sentence[:1].lower() + sentence[1:]


def _describe_expected_step(other: BaselineComparison | None, run: Trace, number: int) -> str:
    """The step ``number`` as it is without the bug, in words; or an earlier one, if the runs part before it."""
    if other is None:
        return ""
    first = min(number, other.parted or number)
    if first > len(other.steps):
        return other.instead if first == len(other.steps) + 1 else ""
    words = other.steps[first - 1].words
    return words if words != run.steps[first - 1].words else ""


def _replay_on_baseline(asked: Query, run: Trace) -> BaselineComparison | None:
    """The run as the model takes it without its variants and known bugs; nothing if it has none."""
    from zabcheck.checker.counterexample.baseline import compare_with_baseline  # noqa: PLC0415 - only for a violation

    scope = asked.model.without_bugs(asked.scope)
    if scope == asked.varied_scope:
        return None
    return compare_with_baseline(asked.model, scope, run, "with every known bug fixed")


def _find_refinement_violation(asked: Query, run: Trace) -> RefinementViolation | None:
    """The first step that the proved protocol does not allow; nothing where that says nothing of a run.

    Some models are not mapped to it, and it does not speak of ensembles in which two quorums need not meet.
    """
    from zabcheck.model import shipped  # noqa: PLC0415 - as above
    from zabcheck.model.abstract.refinements import REFINEMENTS  # noqa: PLC0415

    name = asked.model.base.name
    if name not in REFINEMENTS or asked.model.base is not shipped(name):
        return None
    from zabcheck.checker.counterexample.replay import replay_trace  # noqa: PLC0415
    from zabcheck.checker.proof.refinement import check_refinement_of_run  # noqa: PLC0415
    from zabcheck.model.abstract import THEORY  # noqa: PLC0415

    again = replay_trace(asked.model, asked.varied_scope, run)
    problem = Problem(asked.model, asked.varied_scope, Options((run.property,)), asked.variants)
    try:
        return check_refinement_of_run(
            problem, THEORY, REFINEMENTS[name], again.states[0], again.path
        ).misstep
    except UsageError:
        return None
