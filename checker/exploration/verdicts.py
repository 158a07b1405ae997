"""The result that follows from the numbers of a search: verdicts, remarks, and the run that shows a violation."""

from __future__ import annotations

from itertools import chain
from typing import TYPE_CHECKING, cast

from zabcheck.checker.counterexample.builder import explain
from zabcheck.checker.counterexample.replay import violated_by
from zabcheck.checker.dsl.model import LIVENESS, Kind, Property
from zabcheck.checker.dsl.property_catalog import NO_ENTRY, ByName
from zabcheck.checker.dsl.scope import list_main_bounds, options
from zabcheck.checker.exploration.problem import WHO_IS_WHO, peak_memory
from zabcheck.checker.exploration.vacuity import describe_coverage, grouped, listed, vacuous
from zabcheck.checker.result import (
    CheckResult,
    Coverage,
    KnownBug,
    PropertyResult,
    PropertyVerdict,
    Suggestion,
    Trace,
    Verdict,
)

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from zabcheck.checker.exploration.problem import Found, Problem, Tally

BOUNDED = "not required of runs that exhaust a bound"


def conclude(problem: Problem, tally: Tally) -> CheckResult:
    """The result that follows from a tally: verdicts, and the replayed counterexample or witness."""
    selection, found = problem.selection, tally.found
    violated = [p for p in selection.checked if p.kind is not Kind.GOAL and p.name in found]
    notes = {} if _stopped(tally, problem) else vacuous(problem, tally)
    idle = (f"{p.name} is not decided: {p.idle}" for p in selection.checked if p.idle and p.name in notes)
    reason = tally.reason or next(chain(tally.undecided.values(), idle), "") or _beyond_symmetry(problem)
    verdict: Verdict = "violated" if violated else "incomplete" if reason else "holds"
    explicit = {*problem.options.properties, problem.options.witness}
    if verdict == "holds" and any(
        p.kind is Kind.GOAL and p.name in explicit and p.name not in found for p in selection.checked
    ):
        verdict = "violated"
    cut = sum(problem.ended(tally.fired).values())
    violated.sort(key=lambda p: (p.kind in LIVENESS, found[p.name].depth))
    shown = violated if problem.options.all_violations else violated[:1]
    runs = tuple(_trace(problem, p, found[p.name]) for p in shown)
    counterexample = runs[0] if runs else None
    witness = None
    if (name := problem.options.witness) is not None and name in found:
        witness = _trace(problem, problem.model.properties[name], found[name])
    example = violated_by(problem.model, counterexample, problem.variants) if counterexample else None
    said = problem.model.remarks_on(problem.scope, example)
    on_pass = (
        problem.model.remark_on_pass(problem.scope, problem.options.properties) if verdict == "holds" else ()
    )
    properties = _properties(problem, tally, notes)
    holding = {name for name, outcome in properties.items() if outcome.verdict == "holds"}
    return CheckResult(
        model=problem.model.name,
        scope={f.name: getattr(problem.scope, f.name) for f in options(type(problem.scope))},
        variants=problem.variants,
        engine=tally.engine,
        workers=tally.workers,
        store=tally.store,
        verdict=verdict,
        reason=reason if verdict == "incomplete" else "",
        distinct_states=sum(tally.states_by_depth),
        generated_states=tally.generated - cut,
        cut_states=0 if problem.walking else cut,
        depth=len(tally.states_by_depth),
        states_by_depth=tuple(tally.states_by_depth),
        transitions={
            t.name: Coverage(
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
        peak_memory_bytes=peak_memory(),
        bytes_per_state=tally.bytes_per_state,
        collision_bound=tally.collision_bound,
        evaluations=sum(tally.evaluations.values()),
        symmetric_states=tally.symmetric_states,
        notes=tally.notes,
        remarks=(
            *(remark for remark in on_pass if isinstance(remark, str)),
            *_unasked(problem, verdict),
            *_emptiness(problem, tally, notes),
            *grouped({name: BOUNDED for name in properties if name in holding & tally.bounded}),
            *_cut(problem, tally),
            *_overtaken(found[p.name] for p in shown),
            *map(str, said),
        ),
        known_bugs=tuple(remark for remark in said if isinstance(remark, KnownBug)),
        bounds=list_main_bounds(problem.scope),
        guarantees={name: claim for name, claim in problem.model.guarantees.items() if name in holding},
        suggestions=tuple(remark for remark in on_pass if isinstance(remark, Suggestion)),
    )


def _beyond_symmetry(problem: Problem) -> str:
    """The reason why properties that were asked for are not decided, if symmetry is that."""
    unchecked = problem.selection.unchecked
    if names := [name for name, why in unchecked.items() if why == WHO_IS_WHO]:
        return (
            f"--symmetry keeps {listed(names)} from being decided: leave it out, or ask less with --no-liveness or "
            "--property"
        )
    return ""


def _unasked(problem: Problem, verdict: Verdict) -> tuple[str, ...]:
    """Properties that a reader might take for checked, by the reason why they were not."""
    if verdict != "holds":
        return ()
    properties, unchecked = problem.model.properties, problem.selection.unchecked
    return grouped(
        {
            name: f"not asked ({why})"
            for name, why in unchecked.items()
            if properties[name].kind is not Kind.GOAL
        }
    )


def _emptiness(problem: Problem, tally: Tally, notes: dict[str, str]) -> tuple[str, ...]:
    """Remarks on a search that had little to look at: no property, no step, or vacuous properties."""
    if _stopped(tally, problem):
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
    return (*most, *grouped(notes))


def _cut(problem: Problem, tally: Tally) -> Iterator[str]:
    """The states in which a constraint ended the search."""
    for name, many in problem.ended(tally.fired).items():
        states = "1 state, which was" if many == 1 else f"{many:,} states, which were"
        yield (
            f"walks end where constraint {name} is false"
            if problem.walking
            else f"constraint {name} is false in {states} judged, but not gone on from"
        )


def _properties(problem: Problem, tally: Tally, notes: dict[str, str]) -> dict[str, PropertyResult]:
    stopped = _stopped(tally, problem)
    unfinished = tally.reason if problem.options.all_violations else ""

    def judge(prop: Property) -> PropertyResult:
        hit, undecided = tally.found.get(prop.name), tally.undecided.get(prop.name, "")
        decided, opposite = ("reached", "unreached") if prop.kind is Kind.GOAL else ("violated", "holds")
        word = decided if hit else "incomplete" if stopped or undecided else opposite
        holds = word == "holds"
        bounded = BOUNDED if holds and prop.name in tally.bounded else ""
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

    results = ByName[PropertyResult](problem.model.glossary, {})
    for prop in problem.model.properties.values():
        if prop.name in problem.coverage_goals:
            continue
        if prop in problem.selection.checked:
            results[prop.name] = judge(prop)
        elif why := problem.selection.unchecked.get(prop.name):
            word: PropertyVerdict = "incomplete" if why == WHO_IS_WHO else "not checked"
            results[prop.name] = PropertyResult(
                word, prop.kind.value, prop.sentence, note=why, where=prop.where
            )
    return results


def _stopped(tally: Tally, problem: Problem) -> bool:
    """True if part of the space was left out, be it for a limit or because a violation ended the search."""
    return bool(tally.reason) or problem.is_settled(
        p.name for p in problem.selection.checked if p.kind not in LIVENESS and p.name in tally.found
    )


def _overtaken(found: Iterable[Found]) -> tuple[str, ...]:
    """A remark on steps that runs leave out although they are possible again and again: a false alarm for a lock."""
    runs = [each.unfulfilled for each in found if each.unfulfilled]
    if not (steps := list(dict.fromkeys(step for run in runs for step in run.overtaken))):
        return ()
    return (
        f'never taken, though possible again and again: {listed(steps)} (fair="strongly" rules such a run out)',
    )


def _trace(problem: Problem, prop: Property, found: Found) -> Trace:
    root, path = found.path()
    return explain(problem.evaluator, prop, root, path, found.unfulfilled)
