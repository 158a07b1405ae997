"""Prints model traces: the steps with their state changes, and the violated or reached property."""

from collections import Counter
from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING

from rich.text import Text

from zabcheck.reports.text.humanize import format_count
from zabcheck.reports.text.lifecycle import EXPECTED_LABEL, format_root_cause
from zabcheck.reports.text.sanitize import sanitize_line, sanitize_name
from zabcheck.reports.text.trace_table import CauseLine, format_trace_table
from zabcheck.reports.text.value_diff import format_diff
from zabcheck.reports.tty.console import print_heading, print_with_prefix, print_wrapped
from zabcheck.reports.tty.summary import Summary, print_verdict

if TYPE_CHECKING:
    from rich.console import Console

    from zabcheck.checker.result import Lifecycle, ScenarioResult, Step, Trace


# The steps that a summary shows. Of a longer trace, it shows the first few and the last ones.
MAX_SUMMARY_STEPS, HEAD_STEPS = 15, 5


class FieldLabels:
    """Maps state fields to short labels: ``servers[s1].role`` becomes ``s1.role`` if that is unambiguous."""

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
        """Turn ``map[key].rest`` into ``key.rest``. Other paths are unchanged."""
        map_name, bracket, rest = field.partition("[")
        key, closed, suffix = rest.partition("].")
        return f"{key}.{suffix}" if map_name and bracket and closed and key.isidentifier() else field

    def __getitem__(self, field: str) -> str:
        return sanitize_name(self._short.get(field, field))


class StepPrinter:
    """Prints the numbered steps of one trace, marking the root cause.

    A step with a description shows its state changes only if ``with_changes`` is set. With ``folds``, one line
    replaces the middle of a long trace.
    """

    def __init__(
        self,
        console: Console,
        initial: Iterable[tuple[str, str]],
        step_count: int,
        lifecycle: Lifecycle | None = None,
        *,
        with_changes: bool = False,
        folds: bool = False,
    ) -> None:
        self._console = console
        self._labels = FieldLabels(name for name, _ in initial)
        self._number_width = len(str(step_count))
        self._lifecycle = lifecycle
        self._with_changes = with_changes
        # The numbers of the steps that are not printed.
        self.folded = (
            range(HEAD_STEPS + 1, HEAD_STEPS + 1 + step_count - MAX_SUMMARY_STEPS) if folds else range(0)
        )

    def print_steps(self, steps: Sequence[Step], first: int = 1) -> None:
        """Print ``steps``, numbered from ``first``."""
        for number, step in enumerate(steps, first):
            if number in self.folded:
                if number == self.folded.start:
                    omitted = f"{format_count(len(self.folded), 'step')} omitted (--verbose shows all)"
                    print_with_prefix(self._console, self._format_number("…"), Text(omitted, style="dim"))
                continue
            prefix = self._format_number(number)
            if step.story:
                print_with_prefix(self._console, prefix, Text(sanitize_line(step.story)))
                prefix = Text(" " * (self._number_width + 2))
            if self._with_changes or not step.story:
                print_with_prefix(self._console, prefix, _format_call(step) + self._format_changes(step))
            if self._lifecycle and number == self._lifecycle.turning_point:
                self._print_root_cause(self._lifecycle)

    def print_unfinished_step(self, step: Step, number: int) -> None:
        """Print a step that an exception ended."""
        changes = self._format_changes(step) if step.changes else Text()
        print_with_prefix(self._console, self._format_number(number), _format_call(step) + changes)

    def _format_number(self, number: int | str) -> Text:
        return Text(f"{number:>{self._number_width}}  ", style="dim")

    def _print_root_cause(self, lifecycle: Lifecycle) -> None:
        """Print why the preceding step is the root cause, and the expected behaviour."""
        prefix = Text(f"{'^':>{self._number_width}}  ")
        print_with_prefix(self._console, prefix, Text(format_root_cause(lifecycle), style="bold red"))
        if lifecycle.expected:
            print_with_prefix(
                self._console,
                Text(" " * len(prefix)),
                Text(f"{EXPECTED_LABEL}: {sanitize_line(lifecycle.expected)}"),
            )

    def _format_changes(self, step: Step) -> Text:
        text = Text()
        for change in step.changes:
            text.append(" · " if text else "", style="dim").append(
                f"{self._labels[change.field]} ", style="dim"
            )
            text.append(
                format_diff(sanitize_line(change.before), sanitize_line(change.after)), style="not dim"
            )
        return text or Text("no change", style="dim")


def _format_call(step: Step) -> Text:
    """Return a step's label without empty parentheses, and the space that follows it."""
    label = step.label if step.arguments else step.label.replace("()", "", 1)
    return Text(sanitize_name(label), style="cyan").append("  ")


def print_trace_steps(
    console: Console, trace: Trace, *, with_changes: bool = False, folds: bool = False
) -> None:
    """Print the steps of ``trace`` as `StepPrinter` does, marking the cycle of a liveness counterexample."""
    total = len(trace.steps)
    printer = StepPrinter(
        console, trace.initial, total, trace.followed, with_changes=with_changes, folds=folds
    )
    cycle_start = total if trace.cycle_from is None else trace.cycle_from
    if cycle_start in printer.folded:
        cycle_start = printer.folded[-1]
    printer.print_steps(trace.steps[:cycle_start])
    if trace.cycle_from is not None:
        if trace.cycle_from == total:
            cycle = "then the system can stay in this state forever"
        elif trace.cycle_from < cycle_start:
            cycle = f"steps {trace.cycle_from + 1} to {total} repeat forever:"
        else:
            cycle = "these steps repeat forever:"
        print_wrapped(console, Text(cycle))
    printer.print_steps(trace.steps[cycle_start:], cycle_start + 1)


def print_trace_summary(console: Console, trace: Trace, ending: str, title: str = "Counterexample") -> None:
    """Print the lifecycle of the trace's transaction or lock or else its steps, followed by ``ending``."""
    total, lifecycle = len(trace.steps), trace.followed
    steps = format_count(total, "step")
    if lifecycle and lifecycle.moments:
        console.print()
        for line in format_trace_table(trace.steps, lifecycle, console.width, title):
            print_wrapped(console, Text(line, style="bold red" * isinstance(line, CauseLine)), indent=0)
        if trace.cycle_from is not None and trace.cycle_from < total:
            cycle = f"The steps from {trace.cycle_from + 1} on repeat forever."
            print_wrapped(console, Text(cycle), indent=0)
        if trace.clause not in ("", lifecycle.reason):
            print_wrapped(console, Text(ending), indent=0, hanging=2)
        console.print()
        return
    print_wrapped(console, Text(f"{title} ({steps}):"), indent=0)
    print_trace_steps(console, trace, folds=True)
    print_wrapped(console, Text(ending), hanging=2)


def print_conclusion(console: Console, trace: Trace, sentence: str, conclusion: str, label: str = "") -> None:
    """Print the line from `format_conclusion`, followed by the state fields that the property read."""
    line = Text(format_conclusion(trace, sentence, conclusion, label))
    line.stylize("bold", 0, len(label or trace.property))
    console.print()
    print_wrapped(console, line)
    print_fields_of_state(console, trace.evidence, trace.initial, indent=4)


def print_fields_of_state(
    console: Console, fields: Sequence[tuple[str, str]], initial: Iterable[tuple[str, str]], indent: int
) -> None:
    """Print ``field = value`` lines, with labels that are unambiguous among the fields of ``initial``."""
    labels = FieldLabels(name for name, _ in initial)
    width = max((len(labels[name]) for name, _ in fields), default=0)
    for name, value in fields:
        fact = Text(f"{labels[name]:<{width}} = ", style="dim").append(sanitize_line(value), style="not dim")
        print_wrapped(console, fact, indent=indent, hanging=2)


def summarize_scenario(scenario: ScenarioResult) -> Summary:
    return Summary("holds" if scenario.holds else "violated", scenario.sentence)


def print_scenario(console: Console, scenario: ScenarioResult) -> None:
    """Print a scripted scenario: its verdict, each act's caption and steps, then whether each claim holds."""
    print_verdict(console, summarize_scenario(scenario))
    total = sum(len(stage.steps) for stage in scenario.acts)
    printer, printed = StepPrinter(console, scenario.initial, total), 0
    for stage in scenario.acts:
        console.print()
        print_wrapped(console, Text(stage.remark), indent=0)
        printer.print_steps(stage.steps, printed + 1)
        printed += len(stage.steps)
    if scenario.stopped:
        console.print()
        print_wrapped(
            console, Text(f"The scenario stopped early: {scenario.stopped}.", style="bold red"), indent=0
        )
    print_heading(console, "Expected outcome")
    for expectation in scenario.claims:
        mark = Text("✓ ", style="green") if expectation.holds else Text("✗ ", style="bold red")
        print_wrapped(console, mark.append(expectation.sentence, style="default not bold"), hanging=2)


def format_arguments(arguments: dict[str, str]) -> str:
    """Return the suffix that names the instance of a property; empty if it has no parameters."""
    return " for " + ", ".join(f"{name} = {value}" for name, value in arguments.items()) if arguments else ""


def format_conclusion(trace: Trace, sentence: str, conclusion: str, label: str = "") -> str:
    """Format a sentence like ``Agreement is false for a = s1 after step 4: ...``.

    ``conclusion`` is the predicate ("is false") and ``sentence`` the property's description. For liveness, the step
    is the one from which the property is required. ``label`` replaces the property's name.
    """
    line = f"{label or trace.property} {conclusion}{format_arguments(trace.arguments)}"
    step = len(trace.steps) if trace.since is None else trace.since
    initially = " in the initial state" if trace.since is None else " from the initial state"
    line += f" after step {step}" if step else initially
    line += f", where {trace.when} is true" if trace.when else ""
    if trace.clause or sentence:
        line += f": {trace.clause or sentence}"
    return line
