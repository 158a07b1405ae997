"""Relates the predicted recovery of each data directory to what the logs and probes show about its server.

- A server that cannot start is an outage, or a violation if its epoch files contradict its transaction log. It is
  inconclusive if the server still serves, or if the answer depends on an unknown release.
- A start without some transactions is inconclusive, or a violation for a gap in an undamaged log.
- A start with all transactions is healthy despite a damaged file, usually with a warning.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.formats.zxids import get_counter, get_epoch, make_zxid
from zabcheck.traces.event import Hex
from zabcheck.traces.history.probes import ROLE_BY_MODE
from zabcheck.traces.results.incident import DamagedFile, EvidenceSource
from zabcheck.traces.results.status import RECOVERY_PROBLEM_KINDS, Problem, ProblemKind

if TYPE_CHECKING:
    from zabcheck.traces.results.incident import Incident
    from zabcheck.traces.results.inventory import ServerInventory
    from zabcheck.traces.results.recovery import Recovery
    from zabcheck.traces.rules.disks.disk_consistency import DiskHistory


def _list_serving(incident: Incident | None) -> set[int | None]:
    return {incident.leader, *incident.followers}.difference(incident.out) if incident else set()


def mark_risks(recoveries: Sequence[Recovery], incident: Incident) -> tuple[Recovery, ...]:
    """Return the recoveries with `Recovery.is_only_at_risk`, and without the snapshots that were being written."""
    serving = () if incident.as_of_source is EvidenceSource.SHUTDOWN else _list_serving(incident)
    return tuple(
        replace(
            each,
            is_only_at_risk=bool(each.faults) and not (each.damage or each.lacks_transactions),
            other_damage=tuple(text for text in each.other_damage if text != each.unfinished_snapshot),
        )
        if each.server in serving
        else each
        for each in recoveries
    )


def list_recovery_problems(recoveries: Sequence[Recovery], incident: Incident | None) -> Iterator[Problem]:
    """Yield a problem for each directory on which the server would not start, or lacks or would lack data."""
    serving = _list_serving(incident)
    for recovery in recoveries:
        if recovery.damage:
            yield Problem(ProblemKind.DAMAGED_BY_REPLAY, (recovery.server,))
        if recovery.is_only_at_risk or (recovery.damage and recovery.faults and recovery.starts):
            continue
        is_serving, is_out = recovery.server in serving, incident and recovery.server in incident.out
        if not (recovery.file or recovery.is_certain or is_out or any(each.snapshot for each in recoveries)):
            continue  # transaction logs alone are a valid input
        if not recovery.starts:
            is_down = is_out or (recovery.is_certain and not is_serving)
            kind = ProblemKind.CANNOT_START if is_down else ProblemKind.MAY_NOT_RESTART
        elif recovery.faults:
            kind = ProblemKind.FAULTY_RECOVERY
        elif recovery.reason and (recovery.is_certain or not is_serving):
            kind = ProblemKind.INCOMPLETE_RECOVERY
        else:
            continue
        yield Problem(kind, (recovery.server,))


def list_unsaved_servers(
    incident: Incident | None, disks: Mapping[int, DiskHistory], inventory: ServerInventory
) -> Iterator[Problem]:
    """Yield the servers whose files lack the whole epoch in which they serve writes, as after a deletion.

    A copy may precede the probe, so a disk that lacks only the last transactions shows nothing.
    """
    # A server writes its epoch and a snapshot before it serves.
    wiped = inventory.wiped.intersection(_list_serving(incident))
    yield from (Problem(ProblemKind.UNSAVED_DATA, (sid,)) for sid in sorted(wiped))
    for sid in sorted(inventory.with_log_dir - wiped):
        report, disk = inventory.reports[sid], disks.get(sid)
        is_current = report.mode in ROLE_BY_MODE and (incident is None or sid in incident.probed)
        if not (is_current and report.zxid and get_counter(report.zxid)):
            continue
        epoch, files = get_epoch(report.zxid), disk.epoch_files if disk else None
        has_joined = files is None or files.current in (None, epoch)
        if has_joined and (disk is None or disk.last_zxid <= make_zxid(epoch)):
            yield Problem(ProblemKind.UNSAVED_DATA, (sid,))


def add_damages(
    incident: Incident, recoveries: Sequence[Recovery], disk_zxids: Mapping[int, int]
) -> Incident:
    """Return the incident with the damage behind those problems, and with the most recent of the other disks."""
    problems = list_recovery_problems(recoveries, incident)
    damaged = {problem.servers[0] for problem in problems if problem.kind in RECOVERY_PROBLEM_KINDS}
    damages = tuple(
        DamagedFile(each.server, each.reason, each.last_readable)
        for each in recoveries
        if each.server in damaged
    )
    zxid, server = max(
        ((zxid, sid) for sid, zxid in disk_zxids.items() if sid not in damaged), default=(0, 0)
    )
    return replace(incident, damages=damages, sound=(server, Hex(zxid)) if damages and zxid else None)
