"""A recovery plan on the terminal, as both ``validate`` and ``check restart`` print it."""

from __future__ import annotations

from typing import TYPE_CHECKING

from rich.text import Text

from zabcheck.reports.text.plan import introduce_procedure, list_decision_fields
from zabcheck.reports.text.plan_steps import describe_steps
from zabcheck.reports.text.sanitize import sanitize_line
from zabcheck.reports.tty.console import print_with_prefix, print_wrapped
from zabcheck.reports.tty.summary import Field, print_fields

if TYPE_CHECKING:
    from rich.console import Console

    from zabcheck.traces.results.plan import RecoveryPlan

LABEL_WIDTH = len("Undecided")
TEXT_COLUMN = len("  Undecided: ")


def print_plan(console: Console, plan: RecoveryPlan, *, is_verbose: bool = False) -> None:
    """Print a plan. Unless it is verbose, it has the steps of one procedure, and none while a choice is open."""
    for label, text in list_decision_fields(plan):
        if len(label) <= LABEL_WIDTH:
            print_fields(console, [Field(label, text)], LABEL_WIDTH)
        else:  # the name of a copy
            print_wrapped(console, Text(f"{label}:", style="dim"))
            print_wrapped(console, Text(text), indent=TEXT_COLUMN)
    for procedure in plan.procedures if is_verbose else plan.advised_procedures[:1]:
        label, text = introduce_procedure(plan, procedure)
        if plan.alternative and not is_verbose:
            text += " (`--verbose` has a plan for pods that start together)"
        print_fields(console, [Field(label, text)], LABEL_WIDTH)
        for number, (sentence, lines) in enumerate(describe_steps(procedure.steps), 1):
            text = f"{sentence[0].upper()}{sentence[1:]}{':' if lines else '.'}"
            print_with_prefix(console, Text(f"{number}. ", style="bold"), Text(text))
            for prefix, line in lines:  # a line break would end a command
                console.print(
                    Text(f"       {prefix}", style="dim").append(sanitize_line(line), style="not dim"),
                    soft_wrap=True,
                )
