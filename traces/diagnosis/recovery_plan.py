"""Decides whether a recording needs a recovery plan, and takes it from `zabcheck.traces.restart`.

If no quorum serves and the data directories are supplied, a start is advised only as part of a plan. Without them, the
advice assumes that no disk was lost or restored, or is only a backup if the logs contradict that. The status is at best
inconclusive if the disks show signs of a loss, or if a start can lose a commit. That they are not verified to be one
history does not change it, because an ordinary failover leaves such files.
"""

from collections.abc import Mapping, Sequence
from enum import Enum, auto
from typing import TYPE_CHECKING

from zabcheck.formats.zxids import get_counter, get_epoch
from zabcheck.traces.results.advice import Advice, AdviceKind
from zabcheck.traces.results.plan import RecoveryPlan, StepKind
from zabcheck.traces.results.replicas import SkipReason
from zabcheck.traces.results.restart import DiskKind, Doubt, DoubtKind, RestartResult
from zabcheck.traces.results.status import Status

if TYPE_CHECKING:
    from zabcheck.traces.history.server import ServerHistory
    from zabcheck.traces.ingest.recording import OpenRecording
    from zabcheck.traces.results.outcome import Outcome
    from zabcheck.traces.results.plan import Procedure
    from zabcheck.traces.results.recovery import Recovery
    from zabcheck.traces.rules.disks.disk_consistency import DiskHistory


# With these, a start may lose a commit although the search has found no such order.
UNDECIDED_STARTS = (DoubtKind.UNFINISHED, DoubtKind.DUPLICATE_LOG)


class Need(Enum):
    """When a validation needs a plan."""

    ALWAYS = auto()
    UNLESS_SAFE = auto()  # the servers have stopped, and nothing is wrong with the recorded run
    IF_LOSSY = auto()  # only their logs say that they serve, as they also do after a power loss


def find_unfit_servers(
    outcome: Outcome, recording: OpenRecording, disks: Mapping[int, DiskHistory]
) -> set[int]:
    """Return the servers whose supplied directory is damaged, has no transaction log, or may not be read."""
    damaged = {each.server for each in outcome.recoveries if each.reason and not each.is_only_at_risk}
    supplied = {*disks, *recording.layouts}
    unread = {sid for sid, layout in recording.layouts.items() if layout.unread or layout.misplaced}
    return damaged | unread | {sid for sid in supplied if sid not in disks or not disks[sid].record_count}


def needs_plan(
    outcome: Outcome,
    recording: OpenRecording,
    histories: Mapping[int, ServerHistory],
    disks: Mapping[int, DiskHistory],
) -> bool:
    """Return whether supplied disks that no quorum serves need a plan, even if no other advice starts a server."""
    incident, voters = outcome.incident, recording.members.voters
    if (incident and incident.is_outage) or outcome.status is Status.DIVERGED or recording.read_errors:
        return True
    is_known = recording.ensemble or recording.is_standalone or len(recording.layouts) > 1
    if not is_known or {*voters} - recording.layouts.keys():
        return False  # a part of an ensemble, whose other servers may serve
    if recording.files.event_files and not (has_data(recording, disks) or has_other_folders(recording)):
        return False  # a new ensemble of reference servers, whose traces show whether anything was written
    unfit = find_unfit_servers(outcome, recording, disks)
    ends = {(disk.last_zxid, frozenset(disk.directory.epochs.items())) for disk in disks.values()}
    # A disk that was not compared may have a snapshot with writes that no log has.
    skipped = outcome.replicas.skipped if outcome.replicas else ()
    may_differ = len(ends) > 1 or any(each.reason is not SkipReason.EMPTY for each in skipped)
    has_duplicates = any(disk.directory.has_duplicate_logs for disk in disks.values())
    may_lack_writes = (
        has_duplicates or has_other_folders(recording) or _shows_unlogged_writes(histories, disks)
    )
    needs_help = incident and incident.needs_help
    return bool(unfit or needs_help or may_differ or may_lack_writes or _list_other_log_dirs(recording))


def _list_other_log_dirs(recording: OpenRecording) -> tuple[Doubt, ...]:
    """Return a doubt for each disk whose logs are in a folder without the name of its ``dataLogDir``."""
    return tuple(
        Doubt(DoubtKind.UNREAD_FOLDER, (sid,), layout.assumed)
        for sid, layout in recording.layouts.items()
        if layout.assumed
    )


def _shows_unlogged_writes(histories: Mapping[int, ServerHistory], disks: Mapping[int, DiskHistory]) -> bool:
    """Return whether a snapshot or a text log shows a transaction after all transaction logs."""
    stored = (each for disk in disks.values() for each in disk.directory.snapshots)
    # A server has not acknowledged a snapshot that it was still receiving.
    snapshots = [each.event for each in stored if not each.name.endswith(".tmp")]
    shown = (
        *(zxid or 0 for each in snapshots for zxid in (each.zxid, each.digest_zxid)),
        *(history.disk.durable_zxid for history in histories.values()),
    )
    logged = max((disk.highest_zxid_read for disk in disks.values()), default=0)
    return max(filter(get_counter, shown), default=0) > logged


def has_data(recording: OpenRecording, disks: Mapping[int, DiskHistory]) -> bool:
    """Return whether some disk may have a transaction. A SNAP of an empty tree is named after its epoch's start."""
    return any(
        get_counter(disk.last_zxid)
        or disk.record_count
        or (get_epoch(disk.last_zxid) > 1 and not recording.files.event_files)
        for disk in disks.values()
    )


def has_other_folders(recording: OpenRecording) -> bool:
    """Return whether the recording has data that its server does not, or may not, read."""
    has_copies = any(each.copies or each.unread for each in recording.layouts.values())
    return has_copies or bool(recording.unfinished_files)


def build_plan(outcome: Outcome, recording: OpenRecording, need: Need) -> RecoveryPlan:
    """Return the plan, or only the start orders if these show that none is needed. Verifying the disks is slow."""
    if outcome.status is Status.DIVERGED and not (recording.ensemble or recording.is_standalone):
        # There can be neither a plan nor a search, so the disks are not read again.
        doubts = (Doubt(DoubtKind.UNKNOWN_VOTERS, recording.members.voters),)
        return RecoveryPlan(RestartResult(), recording.members.release, doubts=doubts)
    from zabcheck.traces.restart import disks, planner, problem, search  # noqa: PLC0415 - slow to import

    ensemble = problem.StoppedEnsemble(recording, disks.WhatIf())
    search_once = search.cache_searches(search.search_problem)
    restart = search_once(ensemble.repaired_problem)
    # The first step of a plan checks which files a server reads, but a pass cannot.
    unread = _list_other_log_dirs(recording)
    if need is Need.IF_LOSSY and not restart.may_lose_commits:
        undecided = tuple(each for each in restart.limitations if each.kind in UNDECIDED_STARTS)
        return RecoveryPlan(restart, recording.members.release, doubts=(*undecided, *unread))
    if need is Need.UNLESS_SAFE and unread and not restart.is_harmful:
        return RecoveryPlan(restart, recording.members.release, doubts=unread)
    if need is Need.UNLESS_SAFE and _is_every_start_safe(restart) and ensemble.objection is None:
        return RecoveryPlan(restart, recording.members.release)
    return planner.plan_recovery(ensemble, search_once, recording.kept_choice).plan


def _is_every_start_safe(restart: RestartResult) -> bool:
    are_intact = all(disk.kind is DiskKind.INTACT for disk in restart.disks)
    return are_intact and not (restart.limitations or restart.is_harmful or restart.unaccepted_drops)


def withhold_plan(recording: OpenRecording, kind: DoubtKind, detail: str) -> RecoveryPlan:
    """Return a plan that has only the reason why the planner gave no result."""
    return RecoveryPlan(RestartResult(), recording.members.release, doubts=(Doubt(kind, detail=detail),))


def lacks_only_config(plan: RecoveryPlan) -> bool:
    """Return whether every start of the repaired disks keeps everything, but no zoo.cfg confirms the members."""
    is_safe = not any(order.is_harmful or order.dropped for order in plan.restart.orders)
    doubts = {each.kind for each in (*plan.doubts, *plan.restart.limitations)}
    return is_safe and doubts == {DoubtKind.UNKNOWN_VOTERS}


def list_planned_repairs(procedure: Procedure, recoveries: Sequence[Recovery]) -> dict[int, Advice]:
    """Return the whole procedure as the advice of each repaired server, if it only moves files aside."""
    files: dict[int, tuple[str, ...]] = {}
    for step in procedure.steps[1:]:
        for each in step.operations:
            if step.kind is not StepKind.MOVE_FILES or not each.files:
                return {}
            files[each.server] = (*files.get(each.server, ()), *each.files)
    order = procedure.start_order
    return {
        each.server: Advice(
            AdviceKind.MOVE_FILES_ASIDE,
            each.server,
            tuple(sid for sid in order[0] if sid not in files or each.server not in order[0]),
            files=files[each.server],
            needs_backup=True,
            start_order=order,
            is_preventive=bool(each.faults),
        )
        for each in recoveries
        if each.server in files
    }
