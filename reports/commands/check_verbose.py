"""The whole result of a search on the terminal: its properties by kind, transitions, numbers, and the full run."""

from __future__ import annotations

from typing import TYPE_CHECKING

from rich.text import Text

from zabcheck.checker.dsl.scope import typed
from zabcheck.reports.commands.check_summary import brief_of, what_becomes
from zabcheck.reports.commands.guarantees import describe_guarantees
from zabcheck.reports.text.humanize import count, duration, probability_below, rate, size
from zabcheck.reports.tty.console import STYLES, beside, cut, flow, heading, say
from zabcheck.reports.tty.summary import show_verdict
from zabcheck.reports.tty.trace import show_clause, show_steps

if TYPE_CHECKING:
    from rich.console import Console

    from zabcheck.checker.result import CheckResult, PropertyResult, Trace

_OPEN = ("incomplete", "not checked")
_KINDS = {
    "invariant": ("Invariants", "true in every state"),
    "step property": ("Step properties", "true of every step"),
    "assertion": ("Assertions", "true where a step checks them"),
    "final": ("Final states", "true where no step is possible"),
    "goal": ("Goals", "true in some state"),
    "recovery": ("Recovery", "can become true from every state, without faults"),
    "eventually": ("Liveness", "becomes true on every fair run without faults"),
}
"""The heading of each kind of property, and the meaning of the kind."""


def show_result(console: Console, result: CheckResult, *, walks: str = "") -> None:
    """Print all there is to say about ``result``, which comes from random ``walks`` or an exhaustive search."""
    brief = brief_of(result, walks)
    show_verdict(console, brief)
    for remark in (*describe_guarantees(result), *result.remarks):
        say(console, Text(remark), hanging=2)
    for note in result.notes:
        say(console, Text(f"note: {note}"), hanging=2)
    if brief.story and result.counterexample and result.counterexample.followed:
        brief.story(console)
    if result.scope:
        say(console, Text(f"bounds: {typed(result.scope)}"), hanging=2)
    _show_properties(console, result)
    _show_transitions(console, result)
    heading(console, "The search")
    if walks:
        _show_walking(console, result)
    else:
        _show_search(console, result)
    flow(console, count(result.terminal_states, "terminal state"), count(result.deadlocks, "deadlock"))
    if result.witness:
        _show_run(console, "Witness", result.witness, result)
    for run in (result.counterexample, *result.other_violations) if result.counterexample else ():
        _show_run(console, "Counterexample", run, result)


def _show_search(console: Console, result: CheckResult) -> None:
    levels = count(result.depth, "level")
    if result.symmetric_states is None:
        states = f"{count(result.distinct_states, 'distinct state')} in {levels}"
    else:
        orbits = count(result.distinct_states, "orbit")
        states = f"{orbits} in {levels}, standing for {count(result.symmetric_states, 'distinct state')}"
    flow(console, states, f"{count(result.generated_states)} generated")
    workers = count(result.workers, "worker") if result.workers > 1 else ""
    flow(console, duration(result.seconds), rate(result.distinct_states, result.seconds, "states"), workers)
    bytes_each = f"{result.bytes_per_state:.1f} bytes per state" if result.bytes_per_state else ""
    peak = f"{size(result.peak_memory_bytes)} peak"
    flow(console, f"{result.engine} engine", f"{result.store} store", peak, bytes_each)
    if result.evaluations:
        flow(console, f"{count(result.evaluations, 'evaluation')} in Python")
    if result.collision_bound:
        odds = probability_below(result.collision_bound)
        flow(console, f"probability that two states were taken for one: below {odds}")


def _show_walking(console: Console, result: CheckResult) -> None:
    steps = count(result.generated_states, "step")
    flow(console, steps, duration(result.seconds), rate(result.generated_states, result.seconds, "steps"))
    flow(console, f"{result.engine} engine", f"{size(result.peak_memory_bytes)} peak")


def _show_properties(console: Console, result: CheckResult) -> None:
    """The decided properties by kind, and the others in a line for each reason."""
    decided = {name: outcome for name, outcome in result.properties.items() if outcome.verdict not in _OPEN}
    present = {outcome.kind for outcome in decided.values()}
    for kind in sorted(present, key=[*_KINDS, *sorted(present)].index):
        _show_kind(
            console, kind, {name: outcome for name, outcome in decided.items() if outcome.kind == kind}
        )
    if unreached := [name for name, outcome in decided.items() if outcome.verdict == "unreached"]:
        line = Text("reached in no state of this scope: ", style="yellow")
        say(console, line.append(", ".join(unreached)), hanging=2)
    undecided: dict[str, list[str]] = {}
    for name, outcome in result.properties.items():
        if outcome.verdict in _OPEN:
            undecided.setdefault(_why_undecided(outcome, result), []).append(name)
    if undecided:
        heading(console, "Undecided")
    for why, names in undecided.items():
        say(console, Text(f"{why}: ").append(", ".join(names), style="dim"), hanging=2)


def _why_undecided(outcome: PropertyResult, result: CheckResult) -> str:
    if outcome.note:
        return outcome.note
    if result.counterexample:
        return "the search ended with the violation"
    return "not reached so far" if outcome.kind == "goal" else "not violated so far"


def _show_kind(console: Console, kind: str, outcomes: dict[str, PropertyResult]) -> None:
    heading(console, *_KINDS.get(kind, (kind, "")))
    verdict_wide = max(len(outcome.verdict) for outcome in outcomes.values())
    name_wide = max(map(len, outcomes))
    for name, outcome in outcomes.items():
        line = Text(f"{outcome.verdict:<{verdict_wide}}", style=STYLES[outcome.verdict])
        line.append(
            f"  {name:<{name_wide}}  ", style="not dim bold" if outcome.verdict == "violated" else "none"
        )
        said = Text("" if outcome.depth is None else f"level {outcome.depth}: ")
        said.append(outcome.note or outcome.sentence, style="" if outcome.note else "dim")
        beside(console, line, said)


def _show_transitions(console: Console, result: CheckResult) -> None:
    """The times that each transition fired, in as many columns as fit."""
    if not result.transitions:
        return
    heading(console, "Transitions", "how often each fired")
    names = max(map(len, result.transitions))
    numbers = max(len(count(c.fired)) for c in result.transitions.values())
    cells = [
        Text(f"  {name:<{names}}  ").append(
            f"{count(coverage.fired):>{numbers}}", style="cyan" if coverage.fired else "bold yellow"
        )
        for name, coverage in result.transitions.items()
    ]
    columns = max(console.width // (names + numbers + 4), 1)
    rows = -(-len(cells) // columns)
    for row in range(rows):
        cut(console, Text().join(cells[row::rows]))
    if never := [name for name, coverage in result.transitions.items() if not coverage.fired]:
        where = "so far" if result.verdict == "incomplete" else "in this scope"
        say(console, Text(f"never fired {where}: ", style="yellow").append(", ".join(never)), hanging=2)
    for name, coverage in result.transitions.items():
        if coverage.advice:
            say(console, Text().append(name, style="bold").append(f": {coverage.advice}"), hanging=2)


def _show_run(console: Console, title: str, trace: Trace, result: CheckResult) -> None:
    steps = count(len(trace.steps), "step")
    heading(console, f"{title}: {trace.property}", f"{steps} from an initial state")
    show_steps(console, trace, whole=True)
    show_clause(console, trace, result.properties[trace.property].sentence, what_becomes(trace, result))
