"""The verdict of a search in words: what goes wrong, or holds, and of what; and the short answer around it."""

from __future__ import annotations

from typing import TYPE_CHECKING

from rich.text import Text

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

_LIVENESS_FAILURES = {
    "recovery": "cannot become true without faults",
    "eventually": "stays false for ever",
}
"""The violation at the end of a counterexample, for kinds of which the property is not just false there."""


def summarize_check(result: CheckResult, walks: str = "") -> Summary:
    """The short answer; ``walks`` says which random walks it comes from, if not from an exhaustive search."""
    run = result.counterexample or result.witness
    known = list_known_bug_remarks(result)
    return Summary(
        result.verdict,
        describe_verdict(result),
        (*known, *describe_guarantees(result), *describe_bounds(result)),
        (lambda console: _show_traces(console, result, run)) if run else None,
        (
            *_add_undecided_remarks(result, tuple(each for each in result.remarks if each not in known)),
            *_estimate_state_space(result),
            *result.notes,
        ),
        _describe_search_size(result, walks),
    )


def _show_traces(console: Console, result: CheckResult, run: Trace) -> None:
    """Print how it came, and the same of the other violations, where all were asked for."""
    print_trace_summary(console, run, format_conclusion(run, "", describe_trace_ending(run, result)))
    for other in result.other_violations:
        broken = result.properties[other.property]
        steps = format_count(len(other.steps), "step")
        claim = f"after {steps} it {describe_violation(other.property, broken.fault, broken.sentence)}"
        print_wrapped(console, Text(sanitize_line(claim), style="bold"), indent=0, hanging=2)
        print_trace_summary(
            console, other, format_conclusion(other, "", describe_trace_ending(other, result))
        )


def list_known_bug_remarks(result: CheckResult) -> tuple[str, ...]:
    """The remarks that name the known bug which a counterexample shows."""
    return tuple(map(str, result.known_bugs))


def describe_verdict(result: CheckResult) -> str:
    """The claim of a verdict: a fault or a promise that is kept, and whose."""
    subject, run = sanitize_line(result.subject or result.title), result.counterexample
    if run:
        broken = result.properties[run.property]
        return f"{subject} {describe_violation(run.property, broken.fault, broken.sentence)}"
    if result.verdict == "incomplete":
        return describe_incomplete(subject, "no violation found", result.reason)
    having = {
        verdict: [name for name, each in result.properties.items() if each.verdict == verdict]
        for verdict in ("unreached", "holds", "reached")
    }
    if result.verdict == "violated":
        return f"{subject} never reaches {join_with_and(having['unreached'])}"
    if not having["holds"]:
        return (
            f"{subject} reaches {join_with_and(having['reached'])}"
            if having["reached"]
            else f"{subject}, of which no property was asked"
        )
    kept = " and ".join(having["holds"])
    if len(having["holds"]) > 2:
        unasked = any(
            each.verdict == "not checked" and each.kind != "goal" for each in result.properties.values()
        )
        kept = f"all {len(having['holds'])} properties{' that were asked' if unasked else ''}"
    ended = format_count(result.cut_states, "state")
    cut = f" within its constraints, which end the search at {ended}" if result.cut_states else ""
    guarantees = ", and ".join(list_exercised(result).values())
    return (
        f"{guarantees}{'; ' * bool(guarantees)}{subject} keeps {kept}{cut}{describe_vacuous(result.vacuous)}"
    )


def describe_violation(name: str, fault: str, sentence: str) -> str:
    """The fault of who violates the property ``name``, to stand after its name."""
    if fault:
        return f"can {fault} ({name})"
    return sanitize_line(f"breaks {name}: {sentence}" if sentence else f"breaks {name}")


def _add_undecided_remarks(result: CheckResult, remarks: tuple[str, ...]) -> tuple[str, ...]:
    """Properties that were asked and not decided, those that were not asked, and goals that were never seen."""
    if result.counterexample:
        others = sum(
            each.verdict == "incomplete" and each.kind != "goal" for each in result.properties.values()
        )
        reasons = {each.note for each in result.properties.values() if each.verdict == "incomplete"} - {""}
        why = "; ".join(sorted(reasons)) or "--property NAME asks one alone"
        left = f"not decided: {format_count(others, 'other property')} ({why})"
        return (left, *remarks) if others else remarks
    unreached = [name for name, each in result.properties.items() if each.verdict == "unreached"]
    if result.verdict != "holds" or not unreached:
        return remarks
    return (*remarks, f"never seen within these bounds: {join_with_and(unreached)}")


def _estimate_state_space(result: CheckResult) -> tuple[str, ...]:
    """The size of the whole, as far as its levels tell, to stand before the advice on a search that met a limit."""
    levels = result.states_by_depth[:-1]
    if len(levels) < 2 or not any(note.startswith("what would help") for note in result.notes):
        return ()
    if (left := estimate_remaining_states(levels, SLOW_GROWTH)) is not None:
        times = max(1, (sum(levels) + left) / result.distinct_states)
        memory = format_bytes(times * result.distinct_states * result.bytes_per_state)
        return (f"by its levels, the whole has roughly {times:.1f} times these states, in {memory}",)
    growth = levels[-1] / levels[-2]
    return (f"levels still grow ×{growth:.2f}: expect at least twice these states",) if growth > 1 else ()


def _describe_search_size(result: CheckResult, walks: str) -> str:
    if walks:
        return f"{format_count(result.generated_states, 'step')}, {format_duration(result.seconds)}; {walks}"
    states = f"{format_count(result.distinct_states, 'state')}, {format_count(result.depth, 'level')}, {format_duration(result.seconds)}"
    return f"{states}, one of all that differ in names only" if result.symmetric_states else states


def describe_trace_ending(trace: Trace, result: CheckResult) -> str:
    """The predicate that a run shows of its property, such as ``is false``."""
    if trace is result.witness:
        return "is reached"
    return _LIVENESS_FAILURES.get(result.properties[trace.property].kind, "is false")
