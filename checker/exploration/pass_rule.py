"""Decides whether a search without a violation is a pass: it must have tested something, and left no doubt.

Every front end takes its verdict from `require_evidence`. A violation always stays a violation.
"""

import copy
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from zabcheck.checker.diagnostics import StopCause, StopReason
from zabcheck.checker.dsl.declarations import LIVENESS_KINDS, PropertyKind
from zabcheck.checker.dsl.model import DEADLOCK
from zabcheck.checker.dsl.scope import format_flags
from zabcheck.checker.errors import UsageError
from zabcheck.checker.evaluation.assertion_log import explain_discarded
from zabcheck.checker.result import Remark, RemarkKind, append_remarks, format_names

if TYPE_CHECKING:
    from zabcheck.checker.dsl.model import Model
    from zabcheck.checker.exploration.query import Query
    from zabcheck.checker.result import CheckResult, PropertyResult

END_SEARCH = "the model has no `final`, so a second search tests whether a bound explains each end"
UNDECLARED_END = StopReason(
    StopCause.UNDECLARED_END,
    detail="a state has no successor, and is not declared final",
    remedy="add `model.final(lambda s: ...)` with the condition of an intended end, or `lambda s: True` if any "
    "end is intended; otherwise correct the deadlock",
)
NO_PROPERTY = StopReason(
    StopCause.NOTHING_CHECKED,
    detail="no property was checked",
    remedy="put `@model.invariant()` above a function of the state that must always be true",
)
NO_STEP = StopReason(
    StopCause.NOTHING_CHECKED,
    detail="no transition ever fired",
    remedy="raise the bounds, or correct the guards that disable every step in the initial states",
)


def require_evidence(query: Query, result: CheckResult, run: Callable[[Query], CheckResult]) -> CheckResult:
    """Return ``result``, or an incomplete one with the reasons why it is no pass.

    ``run`` repeats the search or the walks for another query. Finished walks keep `CheckResult.has_finished_walks`
    only if they leave no doubt.
    """
    doubts = list(_list_flaws(query, result))
    result = _mark_doubted(result, doubts)
    if not (result.verdict == "holds" or result.has_finished_walks):
        return append_remarks(
            result, *(Remark(RemarkKind.WARNING, text) for text in _list_warnings(query, result))
        )
    if not query.is_part:
        result = replace(result, vacuous=_list_important_vacuous(query, result))
        doubts += (*_explain_vacuous(query.model, result), *_explain_untested(query, result))
    if _may_have_undeclared_end(query, result):
        ends = _search_for_end(query, run, is_simulation=result.walks is not None)
        result = replace(result, seconds=result.seconds + ends.seconds)
        if ends.counterexample and ends.counterexample.property != DEADLOCK:
            del ends.properties[DEADLOCK]
            return ends  # a walk that seeks an end takes further steps
        if ends.counterexample:
            doubts.append(UNDECLARED_END)
            result = _add_end(result, ends)
        elif ends.stop_reason and ends.stop_reason.cause is not StopCause.WALKS_FINISHED:
            doubts.append(ends.stop_reason)
    return _withhold_pass(result, doubts) if doubts else result


def _withhold_pass(result: CheckResult, doubts: list[StopReason]) -> CheckResult:
    """Make the first doubt the reason. The others become remarks, so that one edit can settle all of them."""
    first, *others = doubts
    reason = replace(first, walks=result.walks.count, steps=result.walks.steps) if result.walks else first
    return replace(
        append_remarks(result, *(Remark(RemarkKind.UNDECIDED, each.with_remedy) for each in others)),
        verdict="incomplete",
        reason=str(reason),
        stop_reason=reason,
        doubts=tuple(doubts),
        guarantees={},
        suggestions=(),
    )


def _list_flaws(query: Query, result: CheckResult) -> Iterator[StopReason]:
    """Yield the signs that the search was not of the model that the user means."""
    if query.doubt:
        yield StopReason(StopCause.OTHER, detail=query.doubt)
    if shared := result.copy_warning:
        detail = f"a shared object may change the verdict ({shared.where}: {shared.problem})"
        yield StopReason(StopCause.SHARED_OBJECT, detail=detail, remedy=shared.remedy)
    yield from explain_discarded(result.discarded_failures)


def _mark_doubted(result: CheckResult, flaws: list[StopReason]) -> CheckResult:
    """Mark the properties that the flaws concern. One that names no property concerns all."""
    properties = copy.copy(result.properties)
    for name in {name for flaw in flaws for name in flaw.properties or properties} & properties.keys():
        properties[name] = replace(properties[name], is_doubted=True)
    return replace(result, properties=properties)


def _list_warnings(query: Query, result: CheckResult) -> Iterator[str]:
    """Yield the flaws of a result that is no pass anyway. They may explain its violation, or hide another."""
    yield from (str(flaw) for flaw in (query.doubt, result.copy_warning) if flaw)
    yield from (doubt.with_remedy for doubt in explain_discarded(result.discarded_failures))


def _list_important_vacuous(query: Query, result: CheckResult) -> tuple[str, ...]:
    """Return the vacuous properties that the question is about."""
    important = {*(query.options.properties or _list_main_properties(query.model))}
    important.update(prop.name for prop in query.model.properties.values() if prop.idle)
    return tuple(name for name, outcome in result.properties.items() if outcome.vacuous and name in important)


def _list_main_properties(model: Model[Any]) -> Iterable[str]:
    """Return the guarantees, and what a user has added to a shipped model. Without guarantees, all properties count."""
    if not (guarantees := model.list_guarantees()):
        return model.properties.keys() - model.unused_properties
    has_shipped_guarantees = any(p.is_shipped for p in model.properties.values() if p.name in guarantees)
    added = (p.name for p in model.properties.values() if has_shipped_guarantees and not p.is_shipped)
    return (*guarantees, *added)


def _explain_vacuous(model: Model[Any], result: CheckResult) -> Iterator[StopReason]:
    """Yield the doubts about the properties in `CheckResult.vacuous`. Those that wider bounds settle share one."""
    groups: dict[tuple[str, str], list[str]] = {}
    needed = _merge_unmet_bounds([result.properties[name] for name in result.vacuous])
    for name in result.vacuous:
        outcome = result.properties[name]
        if outcome.coverage_goal and not outcome.coverage_goal.reached and outcome.coverage_goal.unmet:
            why = "the bounds are too small"
            remedy = f"use {format_flags(needed)}, or select other properties with --property"
        else:
            why, remedy = outcome.vacuity.reason, outcome.vacuity.remedy
        groups.setdefault((model.properties[name].idle or why, remedy), []).append(name)
    for (why, remedy), names in groups.items():
        first, *others = names
        detail = f"{result.labels[first]} is vacuous because {why}"
        if others:
            detail += f"; so {'are' if others[1:] else 'is'} {format_names(others, result.labels)}"
        yield StopReason(StopCause.VACUOUS, properties=tuple(names), detail=detail, remedy=remedy)


def _merge_unmet_bounds(outcomes: list[PropertyResult]) -> dict[str, int | str]:
    """Return bounds that reach the coverage goals of all ``outcomes``, as far as the model knows them."""
    merged: dict[str, int | str] = {}
    for goal in (each.coverage_goal for each in outcomes):
        for name, value in goal.unmet.items() if goal and not goal.reached else ():
            earlier = merged.get(name)
            merged[name] = (
                max(value, earlier) if isinstance(value, int) and isinstance(earlier, int) else value
            )
    return merged


def _explain_untested(query: Query, result: CheckResult) -> Iterator[StopReason]:
    """Yield the doubts about properties that were left undecided, and about a check that tested nothing at all."""
    for name in result.undecided:
        outcome = result.properties[name]
        remedy = (
            "change the options that exclude it"
            if outcome.status == "unchecked"
            else "raise --walks or --length, or decide it with `zabcheck check`"
        )
        detail = f"{result.labels[name]} is undecided ({outcome.note})"
        yield StopReason(StopCause.VACUOUS, properties=(name,), detail=detail, remedy=remedy)
    if not (result.vacuous or any(map(_is_evidence, result.properties.values()))):
        yield _explain_no_evidence(query, result)
    elif (result.is_exhaustive or result.walks) and not any(
        each.fired for each in result.transitions.values()
    ):
        yield NO_STEP


def _is_evidence(outcome: PropertyResult) -> bool:
    if outcome.kind == PropertyKind.GOAL.value:
        return outcome.verdict == "reached"
    return outcome.status == "exercised" and not outcome.allows_any_end


def _explain_no_evidence(query: Query, result: CheckResult) -> StopReason:
    """Return `NO_PROPERTY`, or why a property that the model does declare was not tested."""
    for name, prop in query.model.properties.items():
        label, outcome = result.labels[name], result.properties.get(name)
        if outcome is None or outcome.status == "unchecked":
            why = f"{label}: {'not selected' if outcome is None else outcome.note}"
            is_disabled = prop.kind in LIVENESS_KINDS and not query.options.liveness
            remedy = "omit --no-liveness" if is_disabled else f"select it with --property {label}"
        elif outcome.vacuous:
            why, remedy = f"{label} is vacuous because {outcome.vacuity.reason}", outcome.vacuity.remedy
        elif prop.kind is PropertyKind.GOAL:
            why, remedy = f"the goal {label} was not reached", f"raise the bounds, or {NO_PROPERTY.remedy}"
        else:
            continue
        return replace(NO_PROPERTY, detail=f"{NO_PROPERTY.detail} ({why})", remedy=remedy)
    return NO_PROPERTY


def _may_have_undeclared_end(query: Query, result: CheckResult) -> bool:
    """Return whether a state has no successor, and the model does not say which states may.

    A search for goals alone needs no ends: a reached goal has its witness.
    """
    properties = query.model.properties
    selected = {properties[name].kind for name in query.options.properties}
    is_declared = query.model.may_end_anywhere or any(
        prop.kind is PropertyKind.FINAL for prop in properties.values()
    )
    return result.terminal_states > 0 and not is_declared and selected != {PropertyKind.GOAL}


def _search_for_end(query: Query, run: Callable[[Query], CheckResult], *, is_simulation: bool) -> CheckResult:
    """Return a result whose counterexample, if any, leads to an end that no bound explains.

    The engines test for a bound only while they check deadlocks, so this takes a second search. Walks keep their
    properties, because those steer them.
    """
    selected = query.options.properties
    properties = selected and (*selected, DEADLOCK) if is_simulation else (DEADLOCK,)
    options = replace(
        query.options, properties=properties, witness=None, all_violations=False, checkpoint=None, resume=None
    )
    query = replace(query, model=query.model.forbid_ends(), options=options).with_progress_remark(END_SEARCH)
    if options.symmetry:
        with suppress(UsageError):  # a check of deadlocks also needs symmetric bounds
            return run(query)
    return run(replace(query, options=replace(query.options, symmetry=False)))


def _add_end(result: CheckResult, ends: CheckResult) -> CheckResult:
    """Return ``result`` with the trace of ``ends``, and with the property that this trace refers to."""
    properties = copy.copy(result.properties)
    properties[DEADLOCK] = replace(
        ends.properties[DEADLOCK], verdict="incomplete", note="the model declares no final states", where=""
    )
    return replace(result, properties=properties, undecided_run=ends.counterexample)
