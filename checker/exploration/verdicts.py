"""The result that follows from the numbers of a search: verdicts, remarks, and the run that shows a violation."""

from __future__ import annotations

from itertools import chain
from typing import TYPE_CHECKING, cast

from zabcheck.checker.counterexample.builder import build_counterexample
from zabcheck.checker.counterexample.replay import build_violation_context
from zabcheck.checker.dsl.model import LIVENESS_KINDS, Property, PropertyKind
from zabcheck.checker.dsl.property_catalog import NO_ENTRY, AliasedDict
from zabcheck.checker.dsl.scope import list_main_bounds, list_options
from zabcheck.checker.exploration.problem import UNDECIDED_UNDER_SYMMETRY, read_peak_memory
from zabcheck.checker.exploration.vacuity import (
    abbreviate_names,
    describe_coverage,
    find_vacuous,
    group_by_reason,
)
from zabcheck.checker.result import (
    CheckResult,
    KnownBug,
    PropertyResult,
    PropertyVerdict,
    Suggestion,
    Trace,
    TransitionCoverage,
    Verdict,
)

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from zabcheck.checker.exploration.problem import Problem, PropertyHit, SearchStats

EXEMPT_AT_BOUND = "not required of runs that exhaust a bound"


def build_result(problem: Problem, tally: SearchStats) -> CheckResult:
    """The result that follows from a tally: verdicts, and the replayed counterexample or witness."""
    selection, found = problem.selection, tally.hits
    violated = [p for p in selection.checked if p.kind is not PropertyKind.GOAL and p.name in found]
    notes = {} if _is_partial(tally, problem) else find_vacuous(problem, tally)
    idle = (f"{p.name} is not decided: {p.idle}" for p in selection.checked if p.idle and p.name in notes)
    reason = (
        tally.reason
        or next(chain(tally.undecided.values(), idle), "")
        or _explain_symmetry_exclusions(problem)
    )
    verdict: Verdict = "violated" if violated else "incomplete" if reason else "holds"
    explicit = {*problem.options.properties, problem.options.witness}
    if verdict == "holds" and any(
        p.kind is PropertyKind.GOAL and p.name in explicit and p.name not in found for p in selection.checked
    ):
        verdict = "violated"
    cut = sum(problem.count_constraint_hits(tally.fired).values())
    violated.sort(key=lambda p: (p.kind in LIVENESS_KINDS, found[p.name].depth))
    shown = violated if problem.options.all_violations else violated[:1]
    runs = tuple(_build_hit_trace(problem, p, found[p.name]) for p in shown)
    counterexample = runs[0] if runs else None
    witness = None
    if (name := problem.options.witness) is not None and name in found:
        witness = _build_hit_trace(problem, problem.model.properties[name], found[name])
    example = (
        build_violation_context(problem.model, counterexample, problem.variants) if counterexample else None
    )
    said = problem.model.remarks_on(problem.scope, example)
    on_pass = (
        problem.model.remark_on_pass(problem.scope, problem.options.properties) if verdict == "holds" else ()
    )
    properties = _build_property_results(problem, tally, notes)
    holding = {name for name, outcome in properties.items() if outcome.verdict == "holds"}
    return CheckResult(
        model=problem.model.name,
        scope={f.name: getattr(problem.scope, f.name) for f in list_options(type(problem.scope))},
        variants=problem.variants,
        engine=tally.engine,
        workers=tally.workers,
        store=tally.store,
        verdict=verdict,
        reason=reason if verdict == "incomplete" else "",
        distinct_states=sum(tally.states_by_depth),
        generated_states=tally.generated - cut,
        cut_states=0 if problem.is_simulation else cut,
        depth=len(tally.states_by_depth),
        states_by_depth=tuple(tally.states_by_depth),
        transitions={
            t.name: TransitionCoverage(
                tally.fired.get(t.name, 0),
                tally.evaluations.get(t.name, 0),
                t.sentence,
                tally.advice.get(t.name, ""),
                t.where,
            )
            for t in problem.model.transitions.values()
            if not t.is_constraint
        },
        properties=properties,
        counterexample=counterexample,
        witness=witness,
        other_violations=runs[1:],
        terminal_states=tally.terminal,
        deadlocks=tally.deadlocks,
        seconds=problem.seconds,
        peak_memory_bytes=read_peak_memory(),
        bytes_per_state=tally.bytes_per_state,
        collision_bound=tally.collision_bound,
        evaluations=sum(tally.evaluations.values()),
        symmetric_states=tally.symmetric_states,
        notes=tally.notes,
        remarks=(
            *(remark for remark in on_pass if isinstance(remark, str)),
            *_describe_unchecked(problem, verdict),
            *_describe_low_coverage(problem, tally, notes),
            *group_by_reason(
                {name: EXEMPT_AT_BOUND for name in properties if name in holding & tally.bounded}
            ),
            *_describe_constraints(problem, tally),
            *_describe_starvation(found[p.name] for p in shown),
            *map(str, said),
        ),
        known_bugs=tuple(remark for remark in said if isinstance(remark, KnownBug)),
        bounds=list_main_bounds(problem.scope),
        guarantees={name: claim for name, claim in problem.model.guarantees.items() if name in holding},
        suggestions=tuple(remark for remark in on_pass if isinstance(remark, Suggestion)),
    )


def _explain_symmetry_exclusions(problem: Problem) -> str:
    """The reason why properties that were asked for are not decided, if symmetry is that."""
    unchecked = problem.selection.unchecked
    if names := [name for name, why in unchecked.items() if why == UNDECIDED_UNDER_SYMMETRY]:
        return (
            f"--symmetry keeps {abbreviate_names(names)} from being decided: leave it out, or ask less with --no-liveness or "
            "--property"
        )
    return ""


def _describe_unchecked(problem: Problem, verdict: Verdict) -> tuple[str, ...]:
    """Properties that a reader might take for checked, by the reason why they were not."""
    if verdict != "holds":
        return ()
    properties, unchecked = problem.model.properties, problem.selection.unchecked
    return group_by_reason(
        {
            name: f"not asked ({why})"
            for name, why in unchecked.items()
            if properties[name].kind is not PropertyKind.GOAL
        }
    )


def _describe_low_coverage(problem: Problem, tally: SearchStats, notes: dict[str, str]) -> tuple[str, ...]:
    """Remarks on a search that had little to look at: no property, no step, or vacuous properties."""
    if _is_partial(tally, problem):
        return ()
    if not problem.model.properties:
        return ("the model has no property, so nothing was decided",)
    steps = [t.name for t in problem.model.transitions.values() if not t.is_constraint]
    transitions, never = len(steps), sum(not tally.fired[name] for name in steps)
    if never == transitions:
        return ("no transition ever fired, so only initial states were looked at",)
    is_preset = problem.model.base is not problem.model  # leaves out transitions on purpose
    most = (
        (f"{never} of {transitions} transitions never fired",)
        if 2 * never > transitions and not is_preset
        else ()
    )
    return (*most, *group_by_reason(notes))


def _describe_constraints(problem: Problem, tally: SearchStats) -> Iterator[str]:
    """The states in which a constraint ended the search."""
    for name, many in problem.count_constraint_hits(tally.fired).items():
        states = "1 state, which was" if many == 1 else f"{many:,} states, which were"
        yield (
            f"walks end where constraint {name} is false"
            if problem.is_simulation
            else f"constraint {name} is false in {states} judged, but not gone on from"
        )


def _build_property_results(
    problem: Problem, tally: SearchStats, notes: dict[str, str]
) -> dict[str, PropertyResult]:
    stopped = _is_partial(tally, problem)
    unfinished = tally.reason if problem.options.all_violations else ""

    def judge(prop: Property) -> PropertyResult:
        hit, undecided = tally.hits.get(prop.name), tally.undecided.get(prop.name, "")
        decided, opposite = (
            ("reached", "unreached") if prop.kind is PropertyKind.GOAL else ("violated", "holds")
        )
        word = decided if hit else "incomplete" if stopped or undecided else opposite
        holds = word == "holds"
        bounded = EXEMPT_AT_BOUND if holds and prop.name in tally.bounded else ""
        return PropertyResult(
            cast("PropertyVerdict", word),
            prop.kind.value,
            prop.sentence,
            hit.depth if hit else None,
            undecided or notes.get(prop.name, "") or bounded or unfinished * (word == "incomplete"),
            prop.where,
            problem.model.glossary.entries.get(prop.name, NO_ENTRY).fault,
            vacuous=holds and prop.name in notes,
            coverage_goal=describe_coverage(problem, tally, prop) if holds else None,
        )

    results = AliasedDict[PropertyResult](problem.model.glossary, {})
    for prop in problem.model.properties.values():
        if prop.name in problem.coverage_goals:
            continue
        if prop in problem.selection.checked:
            results[prop.name] = judge(prop)
        elif why := problem.selection.unchecked.get(prop.name):
            word: PropertyVerdict = "incomplete" if why == UNDECIDED_UNDER_SYMMETRY else "not checked"
            results[prop.name] = PropertyResult(
                word, prop.kind.value, prop.sentence, note=why, where=prop.where
            )
    return results


def _is_partial(tally: SearchStats, problem: Problem) -> bool:
    """True if part of the space was left out, be it for a limit or because a violation ended the search."""
    return bool(tally.reason) or problem.should_stop(
        p.name for p in problem.selection.checked if p.kind not in LIVENESS_KINDS and p.name in tally.hits
    )


def _describe_starvation(found: Iterable[PropertyHit]) -> tuple[str, ...]:
    """A remark on steps that runs leave out although they are possible again and again: a false alarm for a lock."""
    runs = [each.liveness_violation for each in found if each.liveness_violation]
    if not (steps := list(dict.fromkeys(step for run in runs for step in run.starved_steps))):
        return ()
    return (
        f'never taken, though possible again and again: {abbreviate_names(steps)} (fair="strongly" rules such a run out)',
    )


def _build_hit_trace(problem: Problem, prop: Property, found: PropertyHit) -> Trace:
    root, path = found.build_path()
    return build_counterexample(problem.evaluator, prop, root, path, found.liveness_violation)
