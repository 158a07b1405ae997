"""The default, short report of ``check`` and ``simulate``: the verdict, its counterexample and its caveats."""

from __future__ import annotations

from typing import TYPE_CHECKING

from rich.text import Text

from zabcheck.checker.result import NoteKind
from zabcheck.reports.commands.guarantees import (
    describe_bounds,
    describe_guarantees,
    describe_vacuous,
    list_exercised,
)
from zabcheck.reports.text.humanize import format_bytes, format_count, format_duration, join_with_and
from zabcheck.reports.text.sanitize import sanitize_line
from zabcheck.reports.tty.console import print_wrapped
from zabcheck.reports.tty.size_estimate import SLOW_GROWTH, estimate_remaining_states
from zabcheck.reports.tty.summary import Summary, describe_incomplete
from zabcheck.reports.tty.trace import format_conclusion, print_trace_summary

if TYPE_CHECKING:
    from rich.console import Console

    from zabcheck.checker.result import CheckResult, Trace

# How a counterexample ends, by property kind; for all other kinds the property "is false".
_LIVENESS_FAILURES = {
    "recovery": "cannot become true without faults",
    "eventually": "stays false for ever",
}


def summarize_check(result: CheckResult, walks: str = "") -> Summary:
    """Return the summary of a result. ``walks`` describes the simulation, and is empty for an exhaustive search."""
    trace = result.counterexample or result.witness
    bug_remarks = list_known_bug_remarks(result)
    return Summary(
        result.verdict,
        describe_verdict(result),
        (*bug_remarks, *describe_guarantees(result), *describe_bounds(result)),
        (lambda console: _show_traces(console, result, trace)) if trace else None,
        (
            *_add_undecided_remarks(
                result, tuple(remark for remark in result.remarks if remark not in bug_remarks)
            ),
            *_estimate_state_space(result),
            *result.notes,
        ),
        _describe_search_size(result, walks),
    )


def _show_traces(console: Console, result: CheckResult, trace: Trace) -> None:
    """Print the counterexample or witness, then the other violations if the search looked for all."""
    print_trace_summary(console, trace, format_conclusion(trace, "", describe_trace_ending(trace, result)))
    for other in result.other_violations:
        outcome = result.properties[other.property]
        steps = format_count(len(other.steps), "step")
        claim = f"after {steps} it {describe_violation(other.property, outcome.fault, outcome.sentence)}"
        print_wrapped(console, Text(sanitize_line(claim), style="bold"), indent=0, hanging=2)
        print_trace_summary(
            console, other, format_conclusion(other, "", describe_trace_ending(other, result))
        )


def list_known_bug_remarks(result: CheckResult) -> tuple[str, ...]:
    """Return the remarks that name the known bugs behind the counterexample."""
    return tuple(map(str, result.known_bugs))


def describe_verdict(result: CheckResult) -> str:
    """Return the headline: the checked system, and the property that it violates or those that hold."""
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
        return f"{subject} never reaches {join_with_and(names_by_verdict['unreached'])}"
    if not names_by_verdict["holds"]:
        return (
            f"{subject} reaches {join_with_and(names_by_verdict['reached'])}"
            if names_by_verdict["reached"]
            else f"{subject}, of which no property was asked"
        )
    holding = " and ".join(names_by_verdict["holds"])
    if len(names_by_verdict["holds"]) > 2:
        has_unchecked = any(
            outcome.verdict == "not checked" and outcome.kind != "goal"
            for outcome in result.properties.values()
        )
        holding = (
            f"all {len(names_by_verdict['holds'])} properties{' that were asked' if has_unchecked else ''}"
        )
    cut_states = format_count(result.cut_states, "state")
    cut = f" within its constraints, which end the search at {cut_states}" if result.cut_states else ""
    guarantees = ", and ".join(list_exercised(result).values())
    return f"{guarantees}{'; ' * bool(guarantees)}{subject} keeps {holding}{cut}{describe_vacuous(result.vacuous)}"


def describe_violation(name: str, fault: str, sentence: str) -> str:
    """Return the verb phrase for a violation, such as ``can lose a committed transaction (Durability)``."""
    if fault:
        return f"can {fault} ({name})"
    return sanitize_line(f"breaks {name}: {sentence}" if sentence else f"breaks {name}")


def _add_undecided_remarks(result: CheckResult, remarks: tuple[str, ...]) -> tuple[str, ...]:
    """Return ``remarks`` with a line on undecided properties (after a violation) or unreached goals (after a pass)."""
    if result.counterexample:
        undecided_count = sum(
            outcome.verdict == "incomplete" and outcome.kind != "goal"
            for outcome in result.properties.values()
        )
        reasons = {
            outcome.note for outcome in result.properties.values() if outcome.verdict == "incomplete"
        } - {""}
        reason = "; ".join(sorted(reasons)) or "--property NAME asks one alone"
        undecided = f"not decided: {format_count(undecided_count, 'other property')} ({reason})"
        return (undecided, *remarks) if undecided_count else remarks
    unreached = [name for name, outcome in result.properties.items() if outcome.verdict == "unreached"]
    if result.verdict != "holds" or not unreached:
        return remarks
    return (*remarks, f"never seen within these bounds: {join_with_and(unreached)}")


def _estimate_state_space(result: CheckResult) -> tuple[str, ...]:
    """Extrapolate the total state count from the level sizes, if the result suggests ways around a limit."""
    levels = result.states_by_depth[:-1]
    if len(levels) < 2 or not any(note.kind is NoteKind.REMEDIES for note in result.search_notes):
        return ()
    if (remaining := estimate_remaining_states(levels, SLOW_GROWTH)) is not None:
        factor = max(1, (sum(levels) + remaining) / result.distinct_states)
        memory = format_bytes(factor * result.distinct_states * result.bytes_per_state)
        return (f"by its levels, the whole has roughly {factor:.1f} times these states, in {memory}",)
    growth = levels[-1] / levels[-2]
    return (f"levels still grow ×{growth:.2f}: expect at least twice these states",) if growth > 1 else ()


def _describe_search_size(result: CheckResult, walks: str) -> str:
    """Return the summary's statistics line: states, levels and time, or steps and time for a simulation."""
    if walks:
        return f"{format_count(result.generated_states, 'step')}, {format_duration(result.seconds)}; {walks}"
    size = f"{format_count(result.distinct_states, 'state')}, {format_count(result.depth, 'level')}"
    states = f"{size}, {format_duration(result.seconds)}"
    return f"{states}, one of all that differ in names only" if result.symmetric_states else states


def describe_trace_ending(trace: Trace, result: CheckResult) -> str:
    """Return the phrase for a property's status at the end of a trace, such as ``is false``."""
    if trace is result.witness:
        return "is reached"
    return _LIVENESS_FAILURES.get(result.properties[trace.property].kind, "is false")
