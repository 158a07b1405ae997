"""A recovery plan on the terminal, as both ``validate`` and ``check restart`` print it."""

from collections.abc import Sequence
from typing import TYPE_CHECKING

from rich.text import Text

from zabcheck.reports.text.plan import introduce_procedure, list_decision_fields, list_host_fields
from zabcheck.reports.text.plan_steps import describe_steps
from zabcheck.reports.text.sanitize import replace_controls
from zabcheck.reports.tty.console import print_with_prefix, print_wrapped
from zabcheck.reports.tty.summary import Field, print_fields

if TYPE_CHECKING:
    from rich.console import Console

    from zabcheck.reports.text.plan_steps import StepText
    from zabcheck.traces.results.plan import RecoveryPlan

LABEL_WIDTH = len("Undecided")
TEXT_COLUMN = len("  Undecided: ")
COMMAND_COLUMN = 7


def print_plan(
    console: Console,
    plan: RecoveryPlan,
    remedies: Sequence[tuple[str, str]] = (),
    *,
    is_verbose: bool = False,
) -> None:
    """Print a plan. Unless it is verbose, it has the steps of one procedure."""
    for label, text in (*list_decision_fields(plan), *remedies, *list_host_fields(plan)):
        if len(label) <= LABEL_WIDTH:
            print_fields(console, [Field(label, text)], LABEL_WIDTH)
        else:  # the name of a copy
            print_wrapped(console, Text(f"{label}:", style="dim"))
            print_wrapped(console, Text(text), indent=TEXT_COLUMN)
    advised = (plan.alternative,) if plan.alternative and plan.has_pods else plan.procedures[:1]
    for procedure in plan.procedures if is_verbose else advised:
        introduction = introduce_procedure(plan, procedure, is_alone=not is_verbose)
        print_fields(console, [Field(*introduction)], LABEL_WIDTH)
        for number, step in enumerate(describe_steps(procedure.steps), 1):
            _print_step(console, number, step)


def _print_step(console: Console, number: int, step: StepText) -> None:
    print_with_prefix(console, Text(f"{number}. ", style="bold"), Text(step.heading))
    for servers, lines, _ in step.parts:
        if servers:  # on a line of its own, so that it is not pasted with a command
            print_wrapped(console, Text(f"{servers}:", style="dim"), indent=COMMAND_COLUMN - 2)
        for line in lines:  # any other line break would end a command
            console.print(Text(" " * COMMAND_COLUMN + replace_controls(line)), soft_wrap=True)
