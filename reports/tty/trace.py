"""A run on the terminal: its steps in words, with all that they change, and its end."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from rich.text import Text

from zabcheck.reports.text.lifecycle import EXPECTED_LABEL, format_lifecycle, format_root_cause
from zabcheck.reports.text.sanitize import sanitize_line, sanitize_name
from zabcheck.reports.text.value_diff import format_diff
from zabcheck.reports.tty.console import print_heading, print_with_prefix, print_wrapped

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from rich.console import Console

    from zabcheck.checker.counterexample.lifecycle import Lifecycle
    from zabcheck.checker.result import ScenarioResult, Step, Trace


MAX_SUMMARY_STEPS = 5
"""Steps at the end of a run that are told where the model does not say what to follow."""


class FieldLabels:
    """Shorter names for fields: ``servers[s1].role`` is ``s1.role`` where no other field could be meant."""

    def __init__(self, fields: Iterable[str]) -> None:
        fields = list(fields)
        shortened = Counter(map(self._strip_map_name, fields))
        self._short = {
            field: short
            for field in fields
            if (short := self._strip_map_name(field)) != field and shortened[short] == 1
        }

    @staticmethod
    def _strip_map_name(field: str) -> str:
        family, bracket, rest = field.partition("[")
        key, closed, below = rest.partition("].")
        return f"{key}.{below}" if family and bracket and closed and key.isidentifier() else field

    def __getitem__(self, field: str) -> str:
        return sanitize_name(self._short.get(field, field))


class StepPrinter:
    """Prints the steps of one run, which are numbered through; ``whole`` with changes even where there are words."""

    def __init__(
        self,
        console: Console,
        initial: Iterable[tuple[str, str]],
        last: int,
        course: Lifecycle | None = None,
        *,
        whole: bool = False,
    ) -> None:
        self._console = console
        self._labels = FieldLabels(name for name, _ in initial)
        self._number_width = len(str(last))
        self._lifecycle = course
        self._with_changes = whole

    def print_steps(self, steps: Sequence[Step], first: int = 1) -> None:
        """Print some steps, of which the first has the number ``first``."""
        for number, step in enumerate(steps, first):
            front = Text(f"{number:>{self._number_width}}  ", style="dim")
            if step.story:
                print_with_prefix(self._console, front, Text(sanitize_line(step.story)))
                front = Text(" " * (self._number_width + 2))
            if self._with_changes or not step.story:
                name = Text(sanitize_name(step.name.removesuffix("()")), style="cyan")
                print_with_prefix(
                    self._console, front, name.append("  ").append_text(self._format_changes(step))
                )
            if self._lifecycle and number == self._lifecycle.turning_point:
                self._print_root_cause(self._lifecycle)

    def _print_root_cause(self, course: Lifecycle) -> None:
        """Print why the step above is the mistake, and what should have happened."""
        front = Text(f"{'^':>{self._number_width}}  ")
        print_with_prefix(self._console, front, Text(format_root_cause(course), style="bold red"))
        if course.expected:
            print_with_prefix(
                self._console,
                Text(" " * len(front)),
                Text(f"{EXPECTED_LABEL}: {sanitize_line(course.expected)}"),
            )

    def _format_changes(self, step: Step) -> Text:
        changed = Text()
        for each in step.changes:
            changed.append(" · " if changed else "", style="dim").append(
                f"{self._labels[each.field]} ", style="dim"
            )
            changed.append(
                format_diff(sanitize_line(each.before), sanitize_line(each.after)), style="not dim"
            )
        return changed or Text("nothing changes", style="dim")


def print_trace_steps(
    console: Console, trace: Trace, *, with_changes: bool = False, last: int | None = None
) -> None:
    """Print the steps of ``trace``, or only so many ``last`` ones, and where it is repeated for ever."""
    total = len(trace.steps)
    shown = StepPrinter(console, trace.initial, total, trace.followed, whole=with_changes)
    first = 0 if last is None else max(total - last, 0)
    turn = total if trace.cycle_from is None else max(trace.cycle_from, first)
    shown.print_steps(trace.steps[first:turn], first + 1)
    if trace.cycle_from is not None:
        stops = trace.cycle_from == total
        since = f" from step {trace.cycle_from + 1} on" if trace.cycle_from < first else ""
        print_wrapped(console, Text("then nothing more has to happen" if stops else f"then for ever{since}:"))
    shown.print_steps(trace.steps[turn:], turn + 1)


def print_trace_summary(console: Console, trace: Trace, ending: str) -> None:
    """Print what is wrong in the end, and how it came: what became of the thing that ``trace`` is about.

    Where that is not known, the last steps stand there, and the ``ending`` below them.
    """
    if trace.followed and trace.followed.moments:
        if trace.clause not in ("", trace.followed.reason):
            print_wrapped(console, Text(sanitize_line(trace.clause)), hanging=2)
        for line in format_lifecycle(trace.followed, console.width):
            print_wrapped(console, Text(line), indent=0)
        return
    print_trace_steps(console, trace, last=MAX_SUMMARY_STEPS)
    print_wrapped(console, Text(ending), hanging=2)


def print_conclusion(console: Console, trace: Trace, sentence: str, what: str) -> None:
    """Print ``what`` (such as "is false") becomes of the property after the last step, for whom, on what evidence.

    For liveness, that is what becomes of it after the step since which it is demanded.
    """
    labels = FieldLabels(name for name, _ in trace.initial)
    line = Text(format_conclusion(trace, sentence, what))
    line.stylize("bold", 0, len(trace.property))
    console.print()
    print_wrapped(console, line)
    wide = max((len(labels[name]) for name, _ in trace.evidence), default=0)
    for name, value in trace.evidence:
        fact = Text(f"{labels[name]:<{wide}} = ", style="dim").append(sanitize_line(value), style="not dim")
        print_wrapped(console, fact, indent=4, hanging=2)


def print_scenario(console: Console, performance: ScenarioResult) -> None:
    """Print a script as it was played: remarks with their steps, then the claims."""
    print_wrapped(
        console,
        Text(f"{performance.name}: ", style="bold").append(performance.sentence, style="not bold"),
        indent=0,
    )
    total = sum(len(act.steps) for act in performance.acts)
    shown, taken = StepPrinter(console, performance.initial, total), 0
    for act in performance.acts:
        console.print()
        print_wrapped(console, Text(act.remark), indent=0)
        shown.print_steps(act.steps, taken + 1)
        taken += len(act.steps)
    if performance.stopped:
        console.print()
        print_wrapped(
            console, Text(f"It goes no further: {performance.stopped}.", style="bold red"), indent=0
        )
    print_heading(console, "In the end")
    for claim in performance.claims:
        mark = Text("✓ ", style="green") if claim.holds else Text("✗ ", style="bold red")
        print_wrapped(console, mark.append(claim.sentence, style="default not bold"), hanging=2)


def format_conclusion(trace: Trace, sentence: str, what: str) -> str:
    """The end of ``trace`` as a sentence: the property, ``what`` is shown of it, and for which arguments."""
    line = f"{trace.property} {what}"
    if trace.arguments:
        line += " for " + ", ".join(f"{name} = {value}" for name, value in trace.arguments.items())
    step = len(trace.steps) if trace.since is None else trace.since
    at_first = " in the initial state" if trace.since is None else " from the initial state on"
    line += f" after step {step}" if step else at_first
    line += f", where {trace.when} is true" if trace.when else ""
    if trace.clause or sentence:
        line += f": {trace.clause or sentence}"
    return line
