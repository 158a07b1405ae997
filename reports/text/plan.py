"""The text of a recovery plan: what to do or find, the numbered steps with their commands, and what they lose."""

from __future__ import annotations

import shlex
from collections import Counter, defaultdict
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.reports.text.advice import format_advice, format_servers
from zabcheck.reports.text.humanize import format_count
from zabcheck.reports.text.load_faults import format_paths
from zabcheck.reports.text.plan_commands import list_commands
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
            count = f"Node count: {step.znode_count:,}"
            if step.min_znode_count not in (None, step.znode_count):
                count += f", or at least {step.min_znode_count:,} after ephemerals expire"
            return StepText(f"wait until `echo srvr | nc HOST PORT` shows {result} {count}")
        if step.kind is not StepKind.START:
            return _describe_change(step, servers)
        if step is not starts[0]:
            return StepText(f"when srvr shows a Mode on each started server, start {servers}")
        stopped = sorted({*steps[0].servers} - started)
        order = ", and no other yet" if starts[1:] else ", in any order" * (len(step.servers) > 1)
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


def _summarize_change(step: Step, servers: str) -> str:
    operations = step.operations
    if step.kind is StepKind.TRUNCATE:
        is_copy = any(each.is_partial for each in operations)
        return f"on {servers}, cut off the {'repeated or damaged records' if is_copy else 'torn last record'}"
    if step.kind is StepKind.MOVE_FILES:
        parts = {
            "move the faulty files out of version-2": any(each.files for each in operations),
            "raise acceptedEpoch, so that no epoch is used twice": any(
                each.accepted_epoch for each in operations
            ),
        }
        return f"on {servers}, {', and '.join(filter(parts.get, parts))}"
    if step.kind is StepKind.SET_ASIDE and any(each.checksum for each in operations):
        return f"on {servers}{' in turn' * (len(step.servers) > 1)}, verify the copy and use it; stop if this fails"
    if step.kind is StepKind.SET_ASIDE:
        return f"on {servers}, set the data aside"
    if operations[0].archive:
        return "on this machine, unpack the backup"
    origin = "this machine" if step.source is None else f"server {step.source}"
    is_compressed = any(
        name.startswith("log.") and name.endswith(".gz") for each in operations for name in each.files
    )
    return (
        f"copy from {origin} to {servers}, with the same file owner"
        + ", and decompress log.*.gz" * is_compressed
    )


def _describe_change(step: Step, servers: str) -> StepText:
    sids_by_line: dict[str, set[int]] = defaultdict(set)
    for operation, command in zip(step.operations, list_commands(step), strict=True):
        sids_by_line[command or _describe_copy(operation, step)].add(operation.server)
    lines = [
        (f"{format_servers(sorted(sids))}: " * (len(sids) < len(step.servers)), line)
        for line, sids in sids_by_line.items()
    ]
    return StepText(_summarize_change(step, servers), lines)


def _describe_copy(operation: Operation, step: Step) -> str:
    """Return the source and the target. If a folder is split between two targets, say which files go there."""
    path, target = shlex.quote(operation.path), shlex.quote(operation.target or "")
    if not operation.files:
        return f"no file to {target}, but create it"
    if operation.is_partial:
        return f"only {shlex.join(operation.files)} in {path} to {target}"
    parts = [
        each
        for each in step.operations
        if each.files and (each.server, each.path) == (operation.server, operation.path)
    ]
    if len(parts) > 1:
        return f"{'' if operation.files[0].startswith('log.') else 'all but '}log.* in {path} to {target}"
    return f"{path}/* to {target}"


def describe_loss(loss: Loss) -> str:
    """Return all that a procedure may give up, or ``""``."""
    parts = []
    paths = format_paths(loss.paths, loss.path_count)
    if loss.extra_paths:
        parts.append(
            f"no znode, but keeps {format_paths(loss.extra_paths)}, which another tree has lost or deleted"
        )
    elif loss.is_other_history:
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
            text += ", and which a later epoch has discarded"
        parts.append(text)
    if loss.torn:
        parts.append("the torn record, which no disk has intact, and which may have been acknowledged")
    if loss.after is not None:
        parts.append(f"any write after zxid {loss.after}, in whole or in part")
    if loss.revived:
        count = format_count(sum(each.count for each in loss.revived), "transaction")
        revival = f"keeps {count} ({format_ranges(loss.revived)}) that a later epoch may have discarded"
        return (
            f"{'; '.join(parts)}; it also {revival}" if parts else f"nothing that was supplied, but {revival}"
        )
    return "; ".join(parts)


def _name_source(choice: Procedure) -> str:
    name = f"the copy {choice.folder}" if choice.folder else f"server {choice.source}"
    if choice.snapshot_source is None:
        return f"the data of {name}"
    return f"the logs of {name} with a snapshot of server {choice.snapshot_source}"


def list_decision_fields(plan: RecoveryPlan) -> Iterator[tuple[str, str]]:
    """Yield the lines that precede the steps: the doubts and what to find, or the choices."""
    if plan.doubts:
        remedies = describe_remedies(plan.doubts, plan.restart.disks, plan.log_dirs)
        yield "Undecided", describe_doubts(plan.doubts, plan.restart.disks)
        yield "Action", f"{remedies}; start no server yet".removeprefix("; ")
    elif plan.choices:
        first = plan.choices[0]
        reason = "a copy has data that the disks lack" if first.folder else "no usable disk has everything"
        reason = "a later epoch may omit writes" if first.loss.revived and not first.loss.ranges else reason
        decision = "which to keep" if plan.choices[1:] else "whether to accept this"
        yield "Action", f"{reason}, so decide {decision}; restart the clients afterwards"
    for choice in plan.choices if len(plan.choices) > 1 or not plan.doubts else ():
        loss = f"loses {describe_loss(choice.loss) or 'nothing that was supplied'}"
        label = f"Keep {choice.source}" + f"+{choice.snapshot_source}" * (choice.snapshot_source is not None)
        yield ("Keep copy", f"{_name_source(choice)}: {loss}") if choice.folder else (label, loss)
    if plan.has_earlier_loss:
        yield (
            "Not used",
            "commits were lost earlier, and no step restores them; `zabcheck validate` names their copies",
        )
    if plan.ignored_copies:
        yield (
            "Not used",
            f"a later epoch omits some or all writes in {format_paths(plan.ignored_copies)}; keep those files",
        )


def introduce_procedure(plan: RecoveryPlan, procedure: Procedure) -> tuple[str, str]:
    """Return the line above the steps, which says when they apply and what they lose."""
    loss = describe_loss(procedure.loss)
    if procedure is plan.alternative:
        return "Or", "if the servers can only start together, as pods do"
    if plan.doubts:
        kept = f"; it keeps {_name_source(procedure)}" * (len(plan.choices) > 1)
        return "Fallback", f"only if the logs are gone for good, because it may lose {loss}{kept}"
    if plan.choices:
        return "Plan", f"to keep {_name_source(procedure)}"
    kept = "some server loads" if plan.has_earlier_loss else "some disk has"
    text = f"may lose {loss}" if loss else f"keeps every transaction that {kept}"
    if procedure.start_order[1:] and not (plan.alternative or procedure.search.is_one_order):
        text += "; no copy was found after which the servers can start together"
    return "Plan", text


def list_procedures(plan: RecoveryPlan) -> Sequence[Procedure]:
    return [*filter(None, (plan.procedure, plan.alternative)), *plan.choices]


def list_plan_assumptions(plan: RecoveryPlan) -> list[str]:
    """Return the conditions on the recording on which the steps depend."""
    texts = (
        text
        for procedure in list_procedures(plan)
        for text in list_disk_assumptions(procedure.search, plan.release, procedure.loss.ranges)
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
