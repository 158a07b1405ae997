"""The default, short report of ``check`` and ``simulate``: the verdict, its counterexample and its caveats."""

from __future__ import annotations

from typing import TYPE_CHECKING

from rich.text import Text

from zabcheck.checker.result import SUITE_NAME, NoteKind, RemarkKind
from zabcheck.reports.commands.guarantees import (
    describe_bounds,
    describe_composition,
    describe_guarantees,
    describe_vacuous,
    list_exercised,
)
from zabcheck.reports.commands.standard_suite import (
    describe_failed_scope,
    describe_suite_guarantees,
    print_scopes,
)
from zabcheck.reports.text.humanize import format_bytes, format_count, format_duration, join_with_and
from zabcheck.reports.text.sanitize import sanitize_line
from zabcheck.reports.tty.console import print_wrapped
from zabcheck.reports.tty.size_estimate import SLOW_GROWTH, estimate_remaining_states
from zabcheck.reports.tty.summary import Field, Summary, describe_incomplete
from zabcheck.reports.tty.trace import format_conclusion, print_trace_summary

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from rich.console import Console

    from zabcheck.checker.result import CheckResult, KnownBug, Trace

# How a counterexample ends, by property kind; for all other kinds the property "is false".
_LIVENESS_FAILURES = {
    "recovery": "cannot become true without faults",
    "eventually": "stays false forever",
}
_CAVEAT_ORDER = ("Warning", "Undecided", "Vacuous", "Not covered", "Assumes", "Note")
_REMARK_LABELS = {
    RemarkKind.VACUOUS: "Vacuous",
    RemarkKind.NOT_COVERED: "Not covered",
    RemarkKind.WARNING: "Warning",
    RemarkKind.ASSUMPTION: "Assumes",
}


def summarize_check(result: CheckResult, walks: str = "") -> Summary:
    """Return the summary of a result. ``walks`` describes the simulation, and is empty for an exhaustive search."""
    if result.model == SUITE_NAME:
        return _summarize_suite(result)
    trace = result.trace
    caveats = (
        *_describe_undecided(result),
        *label_remarks(result),
        *_describe_unreached(result),
        *_estimate_state_space(result),
        *(Field("Note", note) for note in result.notes),
    )
    return Summary(
        result.verdict,
        describe_verdict(result),
        (
            *describe_known_bugs(result.known_bugs),
            *describe_guarantees(result),
            *describe_composition(result),
            *describe_failed_scope(result),
            *describe_bounds(result),
        ),
        (lambda console: _show_traces(console, result, trace)) if trace else None,
        tuple(sorted(caveats, key=lambda field: _CAVEAT_ORDER.index(field.label))),
        Field("Search", _describe_search_size(result, walks)),
    )


def _summarize_suite(result: CheckResult) -> Summary:
    """Return the summary of a suite in which no scope has a violation."""
    caveats = (*label_remarks(result), *(Field("Note", note) for note in result.notes))
    return Summary(
        result.verdict,
        describe_verdict(result),
        tuple(describe_suite_guarantees(result)),
        lambda console: print_scopes(console, result.suite),
        caveats,
        Field("Search", _describe_search_size(result, "")),
    )


def _show_traces(console: Console, result: CheckResult, trace: Trace) -> None:
    """Print the result's trace, then the other violations if the search looked for all."""
    ending = format_conclusion(trace, "", describe_trace_ending(trace, result))
    print_trace_summary(console, trace, ending, get_trace_title(trace, result))
    for other in result.other_violations:
        outcome = result.properties[other.property]
        claim = f"Also, the model {describe_violation(other.property, outcome.fault, outcome.sentence)}"
        print_wrapped(console, Text(sanitize_line(claim), style="bold"), indent=0, hanging=2)
        print_trace_summary(
            console, other, format_conclusion(other, "", describe_trace_ending(other, result))
        )


def describe_known_bugs(bugs: Iterable[KnownBug]) -> tuple[Field, ...]:
    """Return a line for each known bug behind a counterexample, with its affected and fixed releases."""
    return tuple(Field("Known bug", f"{bug.name} ({bug.history})") for bug in bugs)


def label_remarks(result: CheckResult) -> Iterator[Field]:
    """Yield a labelled line for each remark, except those on known bugs."""
    bug_remarks = list_known_bug_remarks(result)
    typed = {remark.text: remark for remark in result.typed_remarks}
    for text in result.remarks:
        if remark := typed.get(text):
            yield Field(_REMARK_LABELS[remark.kind], remark.brief or text)
        elif text not in bug_remarks:
            yield Field("Note", text)


def list_known_bug_remarks(result: CheckResult) -> tuple[str, ...]:
    """Return the remarks that name the known bugs behind the counterexample."""
    return tuple(map(str, result.known_bugs))


def describe_verdict(result: CheckResult) -> str:
    """Return the headline: the checked system, and the property that it violates or those that hold."""
    return _describe_outcome(result) + " (compositional check)" * bool(result.composition)


def _describe_outcome(result: CheckResult) -> str:
    subject, trace = sanitize_line(result.subject or result.title), result.counterexample
    if trace:
        violated = result.properties[trace.property]
        return f"{subject} {describe_violation(trace.property, violated.fault, violated.sentence)}"
    if result.verdict == "incomplete":
        return describe_incomplete(subject, "no violation found", result.stop_reason or result.reason)
    names_by_verdict = {
        verdict: [name for name, outcome in result.properties.items() if outcome.verdict == verdict]
        for verdict in ("unreached", "holds", "reached")
    }
    if result.verdict == "violated":
        return f"{subject} never reaches {join_with_and(names_by_verdict['unreached'])} within the bounds"
    if result.model == SUITE_NAME:
        return f"{subject} passes the standard suite"
    if not names_by_verdict["holds"]:
        return (
            f"{subject} reaches {join_with_and(names_by_verdict['reached'])}"
            if names_by_verdict["reached"]
            else f"{subject} was explored, but no property was checked"
        )
    holding = " and ".join(names_by_verdict["holds"])
    if len(names_by_verdict["holds"]) > 2:
        has_unchecked = any(
            outcome.verdict == "not checked" and outcome.kind != "goal"
            for outcome in result.properties.values()
        )
        holding = f"all {len(names_by_verdict['holds'])}{' checked' if has_unchecked else ''} properties"
    extent = " within the bounds" if result.bounds else ""
    if result.cut_states:
        extent = (
            f" within its constraints, which cut off the search at {format_count(result.cut_states, 'state')}"
        )
    guarantees = ", and ".join(list_exercised(result).values())
    claim = f"{subject} satisfies {holding}{extent}{describe_vacuous(result.vacuous)}"
    return f"{guarantees}; {claim}" if guarantees else claim


def describe_violation(name: str, fault: str, sentence: str) -> str:
    """Return the verb phrase for a violation, such as ``can lose a committed transaction (Durability)``."""
    if fault:
        return f"can {fault} ({name})"
    # The description states the property, not the failure, so it is quoted.
    return sanitize_line(
        f'violates {name} ("{sentence.removesuffix(".")}")' if sentence else f"violates {name}"
    )


def _describe_undecided(result: CheckResult) -> tuple[Field, ...]:
    """Return the line on the properties that a violation left undecided, if there are any."""
    undecided = [outcome for outcome in result.properties.values() if outcome.verdict == "incomplete"]
    count = sum(outcome.kind != "goal" for outcome in undecided)
    if not (result.counterexample and count):
        return ()
    reason = "; ".join(sorted({outcome.note for outcome in undecided} - {""}))
    advice = reason or f"{'name a model, and ' * bool(result.suite)}use --property NAME or --all-violations"
    return (Field("Undecided", f"{format_count(count, 'other property')} ({advice})"),)


def _describe_unreached(result: CheckResult) -> tuple[Field, ...]:
    """Return the line on the goals that a passing search did not reach, except those named under Vacuous."""
    coverage_goals = {goal.name for outcome in result.properties.values() if (goal := outcome.coverage_goal)}
    unreached = [
        name
        for name, outcome in result.properties.items()
        if outcome.verdict == "unreached" and name not in coverage_goals
    ]
    if result.verdict != "holds" or not unreached:
        return ()
    noun, verb = ("goal", "is") if len(unreached) == 1 else ("goals", "are")
    return (Field("Not covered", f"{noun} {join_with_and(unreached)} {verb} not reached within the bounds"),)


def _estimate_state_space(result: CheckResult) -> tuple[Field, ...]:
    """Extrapolate the total state count from the level sizes, if the result suggests ways around a limit."""
    levels = result.states_by_depth[:-1]
    if len(levels) < 2 or not any(note.kind is NoteKind.REMEDIES for note in result.search_notes):
        return ()
    if (remaining := estimate_remaining_states(levels, SLOW_GROWTH)) is not None:
        factor = max(1, (sum(levels) + remaining) / result.distinct_states)
        memory = format_bytes(factor * result.distinct_states * result.bytes_per_state)
        return (
            Field("Note", f"the full state space is about {factor:.1f} times as large and needs {memory}"),
        )
    growth = levels[-1] / levels[-2]
    estimate = f"the frontier still grows ×{growth:.2f} per level; expect at least twice as many states"
    return (Field("Note", estimate),) if growth > 1 else ()


def _describe_search_size(result: CheckResult, walks: str) -> str:
    """Return the summary's statistics: states, depth and time, or steps and time for a simulation."""
    duration = format_duration(result.seconds)
    if walks:
        return f"{format_count(result.generated_states, 'step')}, {duration} ({walks})"
    if result.composition or result.model == SUITE_NAME:
        states = sum(part.distinct_states for part in result.composition) or result.distinct_states
        return f"{format_count(states, 'distinct state')} in total, {duration}"
    reduction = " after symmetry reduction" if result.symmetric_states else ""
    reduction += " after reductions" if result.reductions else ""
    return f"{format_count(result.distinct_states, 'distinct state')}{reduction}, depth {result.depth:,}, {duration}"


def get_trace_title(trace: Trace, result: CheckResult) -> str:
    """Return the heading for one of a result's traces."""
    if trace is result.undecided_run:
        return "Undecided run"
    return "Witness" if trace is result.witness else "Counterexample"


def describe_trace_ending(trace: Trace, result: CheckResult) -> str:
    """Return the phrase for a property's status at the end of a trace, such as ``is false``."""
    if trace is result.witness:
        return "is reached"
    if trace is result.undecided_run:
        return "stays false within the bounds"
    return _LIVENESS_FAILURES.get(result.properties[trace.property].kind, "is false")
