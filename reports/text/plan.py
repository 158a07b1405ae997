"""The text of a recovery plan, apart from its steps: what to find or choose first, and what the steps assume."""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.reports.text.advice import format_advice
from zabcheck.reports.text.choices import describe_loss, describe_source, list_choice_fields
from zabcheck.reports.text.plan_steps import describe_steps
from zabcheck.reports.text.restart import describe_doubts, describe_remedies, list_disk_assumptions

if TYPE_CHECKING:
    from collections.abc import Iterator

    from zabcheck.traces.results.advice import Advice
    from zabcheck.traces.results.plan import Procedure, RecoveryPlan


def list_decision_fields(plan: RecoveryPlan) -> Iterator[tuple[str, str]]:
    """Yield the lines that precede the steps: the doubts and what to find, and the choices."""
    if plan.doubts:
        remedies = describe_remedies(plan.doubts, plan.restart.disks, plan.log_dirs)
        yield "Undecided", describe_doubts(plan.doubts, plan.restart.disks)
        yield "Action", f"{remedies}; start no server yet".removeprefix("; ")
    yield from list_choice_fields(plan)
    if plan.has_earlier_loss:
        yield (
            "Not used",
            "commits were lost earlier, and no step restores them; `zabcheck validate` names their copies",
        )


def introduce_procedure(plan: RecoveryPlan, procedure: Procedure) -> tuple[str, str]:
    """Return the line above the steps, which says when they apply and what they lose."""
    loss = describe_loss(procedure.loss)
    if procedure is plan.alternative:
        return "Or", "if the servers can only start together, as pods do"
    if plan.doubts:
        kept = f"; it keeps {describe_source(procedure)}" if plan.choices[1:] else ""
        return "Fallback", f"only if the logs are gone for good, because it may lose {loss}{kept}"
    if plan.choices:
        return "Plan", f"to keep {describe_source(procedure)}; restart the clients afterwards"
    kept = "some server loads" if plan.has_earlier_loss else "some disk has"
    text = f"may lose {loss}" if loss else f"keeps every transaction that {kept}"
    if procedure.start_order[1:] and not (plan.alternative or procedure.search.is_one_order):
        text += "; no copy was found after which the servers can start together"
    return "Plan", text


def list_plan_assumptions(plan: RecoveryPlan) -> list[str]:
    """Return the conditions on the recording on which the steps depend."""
    texts = (
        text
        for procedure in plan.procedures
        for text in list_disk_assumptions(procedure.search, plan.release, is_plan=True)
    )
    return [*dict.fromkeys(texts)]


def list_remedy_fields(advice: Advice) -> list[tuple[str, str]]:
    """Return the line on a cause that the plan of an action does not remove, if there is one."""
    if advice.remedy is None:
        return []
    return [
        (
            "Also",
            "only where the plan starts the servers, " * advice.remedy.changes_server
            + format_advice(advice.remedy),
        )
    ]


def list_plan_fields(plan: RecoveryPlan) -> Iterator[tuple[str, str]]:
    """Yield the plan as labelled lines, for the reports that have no other layout."""
    yield from list_decision_fields(plan)
    for procedure in plan.advised_procedures:
        yield introduce_procedure(plan, procedure)
        yield from ((f"Step {n}", str(text)) for n, text in enumerate(describe_steps(procedure.steps), 1))
    if assumptions := list_plan_assumptions(plan):
        yield "Assumes", "; ".join(assumptions)


def describe_plan(plan: RecoveryPlan) -> str:
    """Return the steps as one sentence or, if the operator must find or choose something first, that."""
    if plan.procedure:
        return "; ".join(map(str, describe_steps(plan.procedure.steps)))
    return dict(list_decision_fields(plan))["Action"]
