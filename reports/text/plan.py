"""The text of a recovery plan: what to do or find, the numbered steps with their commands, and what they lose."""

from __future__ import annotations

import shlex
from collections import Counter, defaultdict
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.reports.text.advice import format_advice, format_servers
from zabcheck.reports.text.humanize import format_count
from zabcheck.reports.text.load_faults import format_paths
from zabcheck.reports.text.restart import (
    describe_doubts,
    describe_remedies,
    format_ranges,
    list_disk_assumptions,
)
from zabcheck.traces.results.plan import StepKind

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from zabcheck.traces.results.advice import Advice
    from zabcheck.traces.results.plan import Loss, Operation, Procedure, RecoveryPlan, Step


class StepText(NamedTuple):
    """A step as an imperative in lower case, and the commands or copies that it consists of."""

    sentence: str
    lines: Sequence[tuple[str, str]] = ()  # (the servers, unless they are all those of the step; the line)

    def __str__(self) -> str:
        lines = (f"{prefix}`{line}`" for prefix, line in self.lines)
        return f"{self.sentence}: {', '.join(lines)}" if self.lines else self.sentence


def format_command(kind: StepKind, operation: Operation, *, may_be_absent: bool = False) -> str | None:
    """Return the shell command that performs an operation on its server, if one suffices."""
    path, target = operation.path, operation.target or ""
    if kind is StepKind.TRUNCATE:
        return shlex.join(["truncate", "-s", str(operation.size), path])
    if kind is StepKind.MOVE_FILES:
        return shlex.join(["mv", *(f"{path}/{name}" for name in operation.files), target])
    if kind is StepKind.SET_ASIDE:
        return f"test ! -e {shlex.quote(path)} || " * may_be_absent + shlex.join(["mv", path, target])
    return None


def list_commands(step: Step) -> list[str | None]:
    """Return the command of each operation. They have the same form, so that servers with equal paths share one."""
    may_be_absent = not all(each.files for each in step.operations)
    return [format_command(step.kind, each, may_be_absent=may_be_absent) for each in step.operations]


def describe_steps(steps: Sequence[Step]) -> list[StepText]:
    starts = [step for step in steps if step.kind is StepKind.START]
    started = {sid for step in starts for sid in step.servers}
    is_alone = len(steps[0].servers) == 1

    def describe(step: Step) -> StepText:
        servers = "the server" if is_alone else format_servers(step.servers)
        if step.kind is StepKind.BACK_UP:
            return StepText(_describe_backup(step, is_alone=is_alone))
        if step.kind is StepKind.VERIFY:
            result = "a Mode and a" if is_alone else "one leader, and on every server a Mode and the same"
            count = f"Node count: {step.znode_count:,}, less expired ephemerals"
            return StepText(f"wait until `echo srvr | nc HOST PORT` shows {result} {count}")
        if step.kind is not StepKind.START:
            return _describe_change(step, servers)
        if step is not starts[0]:
            return StepText(f"when srvr shows a leader, start {servers}")
        stopped = sorted({*steps[0].servers} - started)
        order = ", in any order" * (len(step.servers) > 1)
        return StepText(
            f"start {servers}{order}" + f"; keep {format_servers(stopped)} stopped" * bool(stopped)
        )

    return [describe(step) for step in steps]


def _describe_backup(step: Step, *, is_alone: bool) -> str:
    paths = [each.path for each in step.operations]
    is_uniform = {*Counter(paths).values()} == {len(step.servers)} and "." not in paths
    folders = format_paths([*dict.fromkeys(paths)]) if is_uniform else "dataDir and dataLogDir"
    relative = "; paths start at the working directory of ZooKeeper" * any(path[0] != "/" for path in paths)
    if is_alone:
        return f"stop the server, keep it stopped, and back up {folders}{relative}"
    return f"stop all servers, keep them stopped, and back up {folders} on each{relative}"


def _describe_change(step: Step, servers: str) -> StepText:
    origin = "the backup" if step.source is None else f"server {step.source}"
    sentence = {
        StepKind.TRUNCATE: f"on {servers}, cut off the torn last record",
        StepKind.MOVE_FILES: f"on {servers}, move the faulty files out of version-2",
        StepKind.SET_ASIDE: f"on {servers}, set the data aside",
    }.get(
        step.kind,
        f"copy these folders from {origin} to {servers}, with the same file owner; each needs its own myid and zoo.cfg",
    )
    sids_by_line: dict[str, list[int]] = defaultdict(list)
    for operation, command in zip(step.operations, list_commands(step), strict=True):
        sids_by_line[command or _describe_copy(operation, step)].append(operation.server)
    lines = [
        (f"{format_servers(sids)}: " * (len(sids) < len(step.servers)), line)
        for line, sids in sids_by_line.items()
    ]
    return StepText(sentence, lines)


def _describe_copy(operation: Operation, step: Step) -> str:
    """Return the source and the target. If a folder is split between two targets, say which files go there."""
    path, target = shlex.quote(operation.path), shlex.quote(operation.target or "")
    parts = [
        each for each in step.operations if (each.server, each.path) == (operation.server, operation.path)
    ]
    if len(parts) > 1:
        return f"{'' if operation.files[0].startswith('log.') else 'all but '}log.* in {path} to {target}"
    return path if path == target else f"{path} to {target}"


def describe_loss(loss: Loss) -> str:
    """Return all that a procedure may give up, or ``""``."""
    parts = []
    paths = format_paths(loss.paths, loss.path_count)
    if loss.is_other_history:
        parts.append(
            f"the writes of another history to {paths}"
            if paths
            else "no znode, but keeps any that another history has deleted or discarded"
        )
    elif loss.ranges:
        count = format_count(sum(each.count for each in loss.ranges), "transaction")
        holders = format_servers(sorted({sid for each in loss.ranges for sid in each.holders}))
        text = f"{count} of {holders} ({format_ranges(loss.ranges)}), which changed {paths or 'no znode'}"
        if not any(each.may_be_committed for each in loss.ranges):
            text += " (not committed, unless a disk was restored)"
        parts.append(
            text + f"; to avoid that, start {format_servers(loss.avoided_by)} first" * bool(loss.avoided_by)
        )
    if loss.torn:
        parts.append("the torn record, which no disk has intact, and which may have been acknowledged")
    if loss.after is not None:
        parts.append(f"any write after zxid {loss.after}, in whole or in part")
    return "; ".join(parts)


def list_decision_fields(plan: RecoveryPlan) -> Iterator[tuple[str, str]]:
    """Yield the lines that precede the steps: the doubts and what to find, or the choices."""
    if plan.doubts:
        remedies = describe_remedies(plan.doubts, plan.restart.disks, plan.log_dirs)
        yield "Undecided", describe_doubts(plan.doubts, plan.restart.disks)
        yield "Action", f"{remedies}; start no server yet".removeprefix("; ")
    elif plan.choices:
        yield (
            "Action",
            "no usable disk has everything, so decide which to keep; restart the clients afterwards",
        )
    for choice in plan.choices if len(plan.choices) > 1 or not plan.doubts else ():
        yield f"Keep {choice.source}", f"loses {describe_loss(choice.loss)}"


def introduce_procedure(plan: RecoveryPlan, procedure: Procedure) -> tuple[str, str]:
    """Return the line above the steps, which says when they apply and what they lose."""
    loss = describe_loss(procedure.loss)
    if plan.doubts:
        kept = f"; it keeps server {procedure.source}" * (len(plan.choices) > 1)
        return "Fallback", f"only if the logs are gone for good, because it may lose {loss}{kept}"
    if plan.choices:
        return "Plan", f"to keep the data of server {procedure.source}"
    return "Plan", f"may lose {loss}" if loss else "keeps every transaction that some disk has"


def list_procedures(plan: RecoveryPlan) -> Sequence[Procedure]:
    return (plan.procedure,) if plan.procedure else plan.choices


def list_plan_assumptions(plan: RecoveryPlan) -> list[str]:
    """Return the conditions on the recording on which the steps depend."""
    texts = (
        text
        for procedure in list_procedures(plan)
        for text in list_disk_assumptions(procedure.search, plan.release)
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
    """Yield the whole plan as labelled lines, for the reports that have no other layout."""
    yield from list_decision_fields(plan)
    for procedure in list_procedures(plan):
        yield introduce_procedure(plan, procedure)
        yield from ((f"Step {n}", str(text)) for n, text in enumerate(describe_steps(procedure.steps), 1))
    if assumptions := list_plan_assumptions(plan):
        yield "Assumes", "; ".join(assumptions)


def describe_plan(plan: RecoveryPlan) -> str:
    """Return the steps as one sentence or, if the operator must find or choose something first, that."""
    if plan.procedure:
        return "; ".join(map(str, describe_steps(plan.procedure.steps)))
    return dict(list_decision_fields(plan))["Action"]
