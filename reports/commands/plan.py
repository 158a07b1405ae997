"""A recovery plan in JSON, as both ``validate`` and ``check restart`` report it."""

from typing import TYPE_CHECKING, Any

from zabcheck.reports import json_keys
from zabcheck.reports.json_keys import serialize
from zabcheck.reports.text.plan import describe_loss, list_plan_assumptions
from zabcheck.reports.text.plan_commands import list_commands
from zabcheck.reports.text.plan_steps import describe_steps

if TYPE_CHECKING:
    from zabcheck.traces.results.plan import Procedure, RecoveryPlan


def serialize_plan(plan: RecoveryPlan | None) -> dict[str, Any] | None:
    """Return the value of the key ``plan``."""
    if plan is None:
        return None
    return {
        **(_serialize_procedure(plan.procedure) if plan.procedure else {"steps": [], "loss": None}),
        "alternative": plan.alternative and _serialize_procedure(plan.alternative),
        "ignored_copies": list(plan.ignored_copies),
        "needs_choice": plan.needs_choice,
        "kept": plan.kept,
        "unverified": plan.unverified and serialize(plan.unverified, json_keys.DOUBT),
        "inventory": [serialize(row, json_keys.PLAN_INVENTORY) for row in plan.inventory],
        "choices": [serialize(each, json_keys.PLAN_CHOICE) for each in plan.choices],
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
