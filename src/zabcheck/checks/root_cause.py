"""Finds the root cause of a counterexample: its first faulty step, the reason, and the expected behaviour.

The faulty step is the first one that the proved abstract protocol (`zabcheck prove`) forbids. If there is none, it is
the first step that the *baseline*, the same model without its bugs, disables or executes differently. The ZooKeeper
models can differ in harmless ways, so in them a disabled step takes precedence, and the last step is the default.
"""

import dataclasses
from collections.abc import Iterator
from typing import TYPE_CHECKING

from zabcheck.checker.counterexample.builder import explain_trace
from zabcheck.checker.dsl.model import has_user_code
from zabcheck.checker.dsl.model_exceptions import tolerate_errors
from zabcheck.checker.errors import UsageError
from zabcheck.checker.exploration.problem import Options, Problem
from zabcheck.checker.exploration.watchdog import RESULT_GRACE, run_within_limits
from zabcheck.checker.result import Lifecycle, append_remarks, warn_of_explanation_errors

if TYPE_CHECKING:
    from zabcheck.checker.diagnostics import StopReason
    from zabcheck.checker.exploration.query import Query
    from zabcheck.checker.proof.result import RefinementViolation
    from zabcheck.checker.result import BaselineComparison, CheckResult, KnownBug, Trace

ROOT_CAUSE = "the search for the root cause"


def add_root_causes(query: Query, result: CheckResult) -> CheckResult:
    """Return ``result`` with the root cause marked in each counterexample for which one can be found."""
    if (counterexample := result.counterexample) is None:
        return result

    def explain() -> CheckResult:
        trace = locate_root_cause(query, counterexample, result.known_bugs)
        explained = dataclasses.replace(
            result,
            counterexample=trace,
            other_violations=tuple(locate_root_cause(query, trace, ()) for trace in result.other_violations),
        )
        remarks: list[str] = []
        with tolerate_errors(ROOT_CAUSE, remarks):
            remarks.extend(_describe_cause_without_step(query, trace))
        return warn_of_explanation_errors(append_remarks(explained, *remarks))

    def on_stop(reason: StopReason) -> CheckResult:
        return dataclasses.replace(result, remarks=(*result.remarks, f"the root cause is unknown: {reason}"))

    return run_within_limits(explain, on_stop, grace=RESULT_GRACE)


def locate_root_cause(query: Query, trace: Trace, bugs: tuple[KnownBug, ...]) -> Trace:
    """Return ``trace`` with its root cause and its baseline comparison. ``bugs`` are the known bugs that it matches."""
    return (
        explain_trace(trace, ROOT_CAUSE, lambda: _mark_root_cause(query, trace, bugs))
        if trace.steps
        else trace
    )


def _mark_root_cause(query: Query, trace: Trace, bugs: tuple[KnownBug, ...]) -> Trace:
    baseline, violation = _replay_on_baseline(query, trace), _find_refinement_violation(query, trace)
    lifecycle = trace.followed or Lifecycle("", trace.lanes, ())
    number, reason = None, _describe_defect(query, trace, bugs)
    if violation:
        number = len(violation.trace.steps)
        # Prefer the variant's description to a reason that exists only in the abstract protocol's own terms.
        has_plain_reason = violation.plain not in violation.reasons
        reason = violation.plain if has_plain_reason or not reason else reason
    elif (
        baseline
        and baseline.parted
        and query.model.transitions[trace.steps[baseline.parted - 1].transition].is_own
    ):
        number = baseline.parted
    elif baseline:
        default = len(trace.steps) if reason and not _has_only_own_steps(query, trace) else None
        number = len(baseline.steps) + 1 if baseline.refused else baseline.parted or default
    if number is not None:
        lifecycle = lifecycle.with_turning_point(
            number, trace.steps[number - 1].words, reason, _describe_expected_step(baseline, trace, number)
        )
    return dataclasses.replace(trace, followed=lifecycle, compared=baseline)


def _has_only_own_steps(query: Query, trace: Trace) -> bool:
    """Return whether the baseline compares every step by its effect, so that an unmarked step is innocent."""
    return all(query.model.transitions[step.transition].is_own for step in trace.steps)


def _describe_cause_without_step(query: Query, trace: Trace) -> Iterator[str]:
    """Yield a remark if the variant causes the violation but changes no step of the trace, as by disabling another."""
    is_unmarked = trace.followed is not None and trace.followed.turning_point is None
    if (
        trace.compared
        and is_unmarked
        and _has_only_own_steps(query, trace)
        and (reason := _describe_defect(query, trace, ()))
    ):
        yield f"the cause is in no step of the trace, since each is the same {trace.compared.title}: {reason}"


def _describe_defect(query: Query, trace: Trace, bugs: tuple[KnownBug, ...]) -> str:
    """Return the description of the one selected or matched bug as a clause; empty unless there is exactly one.

    A selected variant is no cause if the trace also fails without it, unless it is a matched bug of the release.
    """
    from zabcheck.checker.counterexample.replay import build_violation_context  # noqa: PLC0415 - only for a violation

    defects = tuple(bug.name for bug in bugs)
    if len(query.variants) == 1:
        variant = query.model.variants[query.variants[0]]
        # Unless it is a bug of some release, a variant may consist of its bounds, which `query.scope` has too.
        is_expected = not (bugs or variant.affects) and trace.property in variant.caught_by
        if is_expected or not build_violation_context(query.model, trace, ()).reproduces_in(query.scope):
            defects = query.variants
    if len(defects) != 1:
        return ""
    sentence = query.model.variants[defects[0]].sentence.removesuffix(".")
    return sentence if sentence[1:2].isupper() else sentence[:1].lower() + sentence[1:]


def _describe_expected_step(baseline: BaselineComparison | None, trace: Trace, number: int) -> str:
    """Describe the baseline's step at position ``number``, or at an earlier divergence; empty if it is the same."""
    if baseline is None:
        return ""
    first = min(number, baseline.parted or number)
    if first > len(baseline.steps):
        description = baseline.instead if first == len(baseline.steps) + 1 else ""
    else:
        description = baseline.steps[first - 1].words
    if description in ("", trace.steps[first - 1].words):
        return ""
    return description if first == number else f"in step {first}, {description}"


def _replay_on_baseline(query: Query, trace: Trace) -> BaselineComparison | None:
    """Replay ``trace`` on the model without variants and known bugs. Return ``None`` if the query has none."""
    from zabcheck.checker.counterexample.baseline import compare_with_baseline  # noqa: PLC0415 - only for a violation

    scope = query.model.without_bugs(query.scope)
    if scope == query.varied_scope:
        return None
    return compare_with_baseline(query.model, scope, trace, _name_baseline(query, scope))


def _name_baseline(query: Query, scope: object) -> str:
    """Return the title of the baseline with this scope. Only the built-in models have proposed fixes."""
    model = query.model
    if not (has_user_code(model) or any(transition.is_own for transition in model.transitions.values())):
        return "with the proposed fixes"
    if scope != query.scope:  # `Model.flawless` has removed more than the variants
        return "without the bugs"
    return "without the variants" if len(query.variants) > 1 else "without the variant"


def _find_refinement_violation(query: Query, trace: Trace) -> RefinementViolation | None:
    """Return the first step of ``trace`` that the proved abstract protocol forbids, if any.

    The check does not apply to models without a refinement mapping, or to quorum systems without intersection.
    """
    from zabcheck.model import ZOOKEEPER_MODELS, shipped  # noqa: PLC0415 - as above

    name = query.model.base.name
    if name not in ZOOKEEPER_MODELS or query.model.base is not shipped(name):
        return None
    from zabcheck.model.abstract.refinements import REFINEMENTS  # noqa: PLC0415 - imports the ZooKeeper model

    if name not in REFINEMENTS:
        return None
    from zabcheck.checker.counterexample.replay import replay_trace  # noqa: PLC0415
    from zabcheck.checker.proof.refinement import check_refinement_of_run  # noqa: PLC0415
    from zabcheck.model.abstract import THEORY  # noqa: PLC0415

    replayed = replay_trace(query.model, query.varied_scope, trace)
    problem = Problem(query.model, query.varied_scope, Options((trace.property,)), query.variants)
    try:
        return check_refinement_of_run(
            problem, THEORY, REFINEMENTS[name], replayed.states[0], replayed.path
        ).misstep
    except UsageError:
        return None
