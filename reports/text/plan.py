"""The text of a recovery plan, apart from its steps: what to find or choose first, and what the steps assume."""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.reports.text.advice import format_servers
from zabcheck.reports.text.choices import describe_loss, describe_source, list_choice_fields
from zabcheck.reports.text.plan_steps import describe_steps
from zabcheck.reports.text.restart import describe_doubts, describe_remedies, list_disk_assumptions
from zabcheck.reports.text.sanitize import quote_spaces

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from zabcheck.traces.results.plan import Procedure, RecoveryPlan


def list_decision_fields(plan: RecoveryPlan) -> Iterator[tuple[str, str]]:
    """Yield the lines that precede the steps: the doubts and what to find, and the choices."""
    if plan.doubts:
        remedies = describe_remedies(plan.doubts, plan.restart.disks, plan.log_dirs)
        yield "Undecided", describe_doubts(plan.doubts, plan.restart.disks)
        yield "Action", f"{remedies}; start no server yet".removeprefix("; ")
    yield from list_choice_fields(plan)
    if plan.has_earlier_loss:
        effect = "a choice may not restore them" if plan.choices else "no step restores them"
        yield "Not used", f"commits were lost earlier, and {effect}; `zabcheck validate` names their copies"
    elif plan.unloaded_records:
        yield (
            "Not used",
            (
                f"records in the logs of {format_servers(plan.unloaded_records)} that no server loads and no step "
                "restores; they may be acknowledged writes if disks were lost or restored, so keep the backup"
            ),
        )


def introduce_procedure(
    plan: RecoveryPlan, procedure: Procedure, *, is_alone: bool = False
) -> tuple[str, str]:
    """Return the line above the steps, which says when they apply and what they lose.

    ``is_alone`` means that the plan's other procedures are not shown.
    """
    loss = describe_loss(procedure.loss)
    if procedure is plan.alternative and not is_alone:
        return "Or", "if the servers can only start together, as pods do"
    if plan.doubts:
        kept = f"; it keeps {describe_source(procedure)}" if plan.choices[1:] else ""
        return "Fallback", f"only if the logs are gone for good, because it may lose {loss}{kept}"
    if plan.choices:
        return "Plan", f"to keep {describe_source(procedure)}; restart the clients afterwards"
    text = f"may lose {loss}" if loss else "keeps every transaction that some server can load"
    if procedure is plan.alternative:
        text += ", even if the pods start together (`--verbose` has a plan with a start order)"
    elif plan.alternative and is_alone:
        text += " (`--verbose` has a plan for pods that start together)"
    elif procedure.start_order[1:] and not (plan.alternative or procedure.search.is_one_order):
        text += "; no copy was found after which the servers can start together"
    return "Plan", text


def list_plan_assumptions(plan: RecoveryPlan) -> list[str]:
    """Return the conditions on the recording on which the steps depend."""
    texts = (
        text
        for procedure in plan.procedures
        for text in list_disk_assumptions(procedure.search, plan.release)
    )
    return [*dict.fromkeys(texts)]


def list_host_fields(plan: RecoveryPlan) -> list[tuple[str, str]]:
    """Return the line that says where the servers of the steps are, if the recording shows that."""
    hosts = dict(plan.hosts)
    pods = {sid: host.partition(".")[0] for sid, host in hosts.items()}
    has_unique_pods = plan.has_pods and len({*pods.values()}) == len(pods)
    label, names = ("Pods", pods) if has_unique_pods else ("Hosts", hosts)
    text = ", ".join(f"{sid} is {quote_spaces(name)}" for sid, name in names.items())
    return [(label, f"server {text}")] if text and plan.advised_procedures else []


def list_plan_fields(
    plan: RecoveryPlan, remedies: Sequence[tuple[str, str]] = ()
) -> Iterator[tuple[str, str]]:
    """Yield the plan as labelled lines, for the reports that have no other layout."""
    yield from (*list_decision_fields(plan), *remedies, *list_host_fields(plan))
    for procedure in plan.advised_procedures:
        yield introduce_procedure(plan, procedure)
        yield from ((f"Step {n}", str(text)) for n, text in enumerate(describe_steps(procedure.steps), 1))
    if assumptions := list_plan_assumptions(plan):
        yield "Assumes", "; ".join(assumptions)


def describe_plan(plan: RecoveryPlan, remedies: Sequence[tuple[str, str]] = ()) -> str:
    """Return the steps as one sentence or, if the operator must find or choose something first, that."""
    texts = [text for _, text in remedies]
    if plan.procedure:
        return "; ".join([*texts, *map(str, describe_steps(plan.procedure.steps))])
    return "; ".join([dict(list_decision_fields(plan))["Action"], *texts])
