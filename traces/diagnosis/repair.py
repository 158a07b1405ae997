"""Decides whether it is safe to start a server without the files that prevent its recovery.

`Recovery.repair` keeps every transaction that the directory still holds. But an empty log may once have held
acknowledged transactions, and a default epoch may be lower than the lost one. Neither matters to a server that joins
an established leader, because that leader's quorum intersects the quorum of every commit. So the advice requires the
other servers to be running first.

If those are no quorum, the server takes part in the election. That is advised only for the broken server with the
longest history, if every voter's directory is known and the server keeps its epoch files.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from zabcheck.formats.disk.epoch_files import EPOCH_FILES
from zabcheck.traces.results.status import RECOVERY_PROBLEM_KINDS, ProblemKind, Status
from zabcheck.traces.rules.disks.disk_consistency import EPOCH_FILES as EPOCH_FILES_PROPERTY

if TYPE_CHECKING:
    from zabcheck.traces.membership.members import RecordedEnsemble
    from zabcheck.traces.results.outcome import Outcome
    from zabcheck.traces.results.recovery import Recovery


class Repair(NamedTuple):
    """A directory from which files can be moved aside, and the servers that must be running first."""

    recovery: Recovery
    server: int | None  # unless the directory names no id
    peers: tuple[int, ...]


def find_safe_repair(outcome: Outcome, members: RecordedEnsemble) -> Repair | None:
    """Return the repair of a server by moving files aside, if there is one and nothing contradicts it."""
    recoveries = outcome.recoveries
    repairable = [recovery for recovery in recoveries if recovery.repair]
    if not repairable or _has_other_fault(outcome):
        return None
    target = max(repairable, key=lambda recovery: recovery.repaired_zxid)
    broken = {recovery.server for recovery in recoveries if recovery.reason}
    others = frozenset(members.voters) - broken
    is_complete = {recovery.server for recovery in recoveries}.issuperset(members.voters)
    if not members.is_quorum(others) and not (
        is_complete and len(repairable) == len(broken) and EPOCH_FILES.isdisjoint(target.repair)
    ):
        return None
    server = None if len(members.sids) < 2 and not target.server else target.server
    return Repair(target, server, tuple(sorted(others)))


def _has_other_fault(outcome: Outcome) -> bool:
    """Return whether data may be lost or in conflict."""
    incident = outcome.incident
    if incident and (incident.membership_doubt or incident.replaced):
        return True
    return (
        outcome.status in (Status.DATA_LOSS, Status.DIVERGED)
        or any(each.property != EPOCH_FILES_PROPERTY and not each.doubt_reason for each in outcome.findings)
        or any(
            problem.status is not Status.OUTAGE
            and problem.kind not in (*RECOVERY_PROBLEM_KINDS, ProblemKind.LEADER_UNKNOWN)
            for problem in outcome.problems
        )
    )
