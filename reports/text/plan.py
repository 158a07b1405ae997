"""The text of a recovery plan, apart from its steps: what to find or choose first, and what the steps assume."""

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from zabcheck.reports.text.inventory import describe_choice, list_inventory_fields
from zabcheck.reports.text.plan_steps import describe_steps
from zabcheck.reports.text.restart import describe_doubts, describe_remedies, list_disk_assumptions
from zabcheck.reports.text.sanitize import quote_spaces

if TYPE_CHECKING:
    from zabcheck.reports.text.plan_steps import AnswerLine
    from zabcheck.traces.results.plan import Loss, Procedure, RecoveryPlan


_CHOOSE = (
    "choose the folder whose tree every server gets, and pass its name to `zabcheck check restart` with "
    "`--keep NAME`; the writes that it lacks are given up, and may have been acknowledged"
)


def list_decision_fields(plan: RecoveryPlan) -> Iterator[tuple[str, str]]:
    """Yield the lines that precede the steps: the doubts, what to find or choose, and the inventory."""
    if reasons := plan.reasons:
        remedies = describe_remedies(reasons, plan.restart.disks, plan.log_dirs)
        yield "Undecided", describe_doubts(reasons, plan.restart.disks)
        remedies = remedies or ("keep another folder" if plan.kept else "")
        if remedies:
            yield "Action", f"{remedies}; start no server yet"
        else:
            yield "Action", f"start no server yet: {_CHOOSE}" if plan.needs_choice else "start no server yet"
        if remedies and plan.needs_choice:
            yield "Otherwise", _CHOOSE
    yield from list_inventory_fields(plan)


def describe_loss(loss: Loss) -> str:
    """Return all that a procedure may give up, as the object of "lose", or ``""``."""
    if loss.is_choice:
        return "every write that the kept folder lacks"
    return (
        "the torn record, which no disk has intact, and which may have been acknowledged" if loss.torn else ""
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
    for choice in plan.choices:
        if choice.name == plan.kept:
            return "Plan", f"to keep {describe_choice(choice)}, and no other; restart the clients afterwards"
    text = f"may lose {loss}" if loss else "keeps every transaction in the supplied files"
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
    return [(label, f"server {text}")] if text and plan.procedures else []


def list_plan_fields(plan: RecoveryPlan, remedies: Sequence[tuple[str, str]] = ()) -> Iterator[AnswerLine]:
    """Yield the plan as labelled lines, for the reports that have no other layout."""
    yield from (*list_decision_fields(plan), *remedies, *list_host_fields(plan))
    for procedure in plan.procedures:
        yield introduce_procedure(plan, procedure)
        yield from ((f"Step {n}", text) for n, text in enumerate(describe_steps(procedure.steps), 1))
    if assumptions := list_plan_assumptions(plan):
        yield "Assumes", "; ".join(assumptions)


def describe_plan(plan: RecoveryPlan, remedies: Sequence[tuple[str, str]] = ()) -> str:
    """Return the steps as one sentence or, if the operator must find or choose something first, that."""
    texts = [text for _, text in remedies]
    if plan.procedure:
        return "; ".join([*texts, *map(str, describe_steps(plan.procedure.steps))])
    fields = dict(list_decision_fields(plan))
    choice = [f"otherwise {_CHOOSE}"] if "Otherwise" in fields else []
    return "; ".join([fields["Action"], *choice, *texts])
