"""Formats the run that leads to an exception in a model: its steps, its last state and the Python lines."""

from io import StringIO
from typing import TYPE_CHECKING

from rich.text import Text

from zabcheck.reports.text.humanize import format_count
from zabcheck.reports.text.sanitize import sanitize_line
from zabcheck.reports.tty.console import create_console, print_wrapped
from zabcheck.reports.tty.trace import StepPrinter, format_arguments, print_fields_of_state

if TYPE_CHECKING:
    from zabcheck.checker.result import ErrorTrace


def format_error_trace(trace: ErrorTrace, *, is_verbose: bool = False) -> str:
    """Format ``trace``. The middle of a long one is folded unless ``is_verbose`` is set."""
    console = create_console(text := StringIO())
    steps, initial = trace.run.steps, trace.run.initial
    total = len(steps) + bool(trace.step)
    if total:
        doubt = "" if trace.is_shortest else "; a shorter one may exist"
        print_wrapped(console, Text(f"Trace to the error ({format_count(total, 'step')}{doubt}):"), indent=0)
    printer = StepPrinter(console, initial, total, with_changes=is_verbose, folds=not is_verbose)
    printer.print_steps(steps)
    if trace.step:
        printer.print_unfinished_step(trace.step, total)
    place = f"step {total}, from this state" if trace.step else "this state" if total else "the initial state"
    ending = f"{trace.function} raises {trace.exception}{format_arguments(trace.arguments)} in {place}:"
    print_wrapped(console, Text(ending[0].upper() + ending[1:]), indent=0, hanging=2)
    print_fields_of_state(console, trace.state, initial, indent=2)
    for frame in trace.frames:
        # Not wrapped, so that terminals and editors can follow the location.
        console.print(Text(sanitize_line(f"{frame.where}, in {frame.function}:")), soft_wrap=True)
        if frame.code:
            console.print(Text(f"  {sanitize_line(frame.code)}"), soft_wrap=True)
    return text.getvalue().rstrip("\n")
