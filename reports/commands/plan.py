"""A recovery plan on the terminal and in JSON, as both ``validate`` and ``check restart`` report it."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from rich.text import Text

from zabcheck.reports import json_keys
from zabcheck.reports.json_keys import serialize
from zabcheck.reports.text.plan import (
    describe_loss,
    describe_steps,
    introduce_procedure,
    list_decision_fields,
    list_plan_assumptions,
    list_procedures,
)
from zabcheck.reports.text.plan_commands import list_commands
from zabcheck.reports.text.sanitize import sanitize_line
from zabcheck.reports.tty.console import print_with_prefix
from zabcheck.reports.tty.summary import Field, print_fields

if TYPE_CHECKING:
    from rich.console import Console

    from zabcheck.traces.results.plan import Procedure, RecoveryPlan

LABEL_WIDTH = len("Undecided")


def print_plan(console: Console, plan: RecoveryPlan, *, is_verbose: bool = False) -> None:
    """Print a plan. Unless it is verbose, only the first procedure has its steps."""
    print_fields(console, [Field(*each) for each in list_decision_fields(plan)], LABEL_WIDTH)
    procedures = list_procedures(plan)
    for procedure in procedures if is_verbose else procedures[:1]:
        label, text = introduce_procedure(plan, procedure)
        hidden = "the other choices" if plan.choices else "a plan for pods that start together"
        others = f" (`--verbose` has {hidden})" * (len(procedures) > 1 and not is_verbose)
        print_fields(console, [Field(label, text + others)], LABEL_WIDTH)
        for number, (sentence, lines) in enumerate(describe_steps(procedure.steps), 1):
            text = f"{sentence[0].upper()}{sentence[1:]}{':' if lines else '.'}"
            print_with_prefix(console, Text(f"{number}. ", style="bold"), Text(text))
            for prefix, line in lines:  # a line break would end a command
                console.print(
                    Text(f"       {prefix}", style="dim").append(sanitize_line(line), style="not dim"),
                    soft_wrap=True,
                )


def serialize_plan(plan: RecoveryPlan | None) -> dict[str, Any] | None:
    """Return the value of the key ``plan``."""
    if plan is None:
        return None
    return {
        **(_serialize_procedure(plan.procedure) if plan.procedure else {"steps": [], "loss": None}),
        "alternative": plan.alternative and _serialize_procedure(plan.alternative),
        "ignored_copies": list(plan.ignored_copies),
        "has_earlier_loss": plan.has_earlier_loss,
        "choices": [
            {
                "source": each.source,
                "folder": each.folder,
                "snapshot_source": each.snapshot_source,
                **_serialize_procedure(each),
            }
            for each in plan.choices
        ],
        "doubts": [serialize(doubt, json_keys.DOUBT) for doubt in plan.doubts],
        "assumptions": list_plan_assumptions(plan),
    }


def _serialize_procedure(procedure: Procedure) -> dict[str, Any]:
    steps = [
        {"number": number, "text": str(text)}
        | serialize(step, json_keys.PLAN_STEP)
        | {
            "operations": [
                serialize(operation, json_keys.PLAN_OPERATION) | {"command": command}
                for operation, command in zip(step.operations, list_commands(step), strict=True)
            ]
        }
        for number, (step, text) in enumerate(
            zip(procedure.steps, describe_steps(procedure.steps), strict=True), 1
        )
    ]
    loss = serialize(procedure.loss, json_keys.PLAN_LOSS) | {"text": describe_loss(procedure.loss) or None}
    return {"steps": steps, "loss": loss}
