"""Decides whether it is safe to start a server without the files that prevent its recovery.

`Recovery.repair` keeps every transaction that the directory still holds. But an empty log may once have held
acknowledged transactions, and a default epoch may be lower than the lost one. Neither matters to a server that joins
an established leader, because that leader's quorum intersects the quorum of every commit. So the advice requires the
other servers to be running first.

If those are no quorum, the server takes part in the election. That is advised only for the broken server with the
longest history, if every voter's directory is known and the server keeps its epoch files.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.formats.disk.epoch_files import EPOCH_FILES
from zabcheck.traces.results.advice import Advice, AdviceKind
from zabcheck.traces.results.status import RECOVERY_PROBLEM_KINDS, ProblemKind, Status
from zabcheck.traces.rules.disks.disk_consistency import EPOCH_FILES as EPOCH_FILES_PROPERTY

if TYPE_CHECKING:
    from zabcheck.traces.membership.members import RecordedEnsemble
    from zabcheck.traces.results.incident import Incident
    from zabcheck.traces.results.outcome import Outcome


def add_repair_advice(outcome: Outcome, members: RecordedEnsemble) -> Outcome:
    """Return the outcome with the advice to move files aside, if that repairs a server and nothing contradicts it."""
    incident, recoveries = outcome.incident, outcome.recoveries
    repairable = [recovery for recovery in recoveries if recovery.repair]
    if not repairable or _has_other_fault(outcome):
        return outcome
    target = max(repairable, key=lambda recovery: recovery.repaired_zxid)
    broken = {recovery.server for recovery in recoveries if recovery.reason}
    others = frozenset(members.voters) - broken
    is_complete = {recovery.server for recovery in recoveries}.issuperset(members.voters)
    if not members.is_quorum(others) and not (
        is_complete and len(repairable) == len(broken) and EPOCH_FILES.isdisjoint(target.repair)
    ):
        return outcome
    server = None if len(members.sids) < 2 and not target.server else target.server
    advice = Advice(AdviceKind.MOVE_FILES_ASIDE, server, tuple(sorted(others)), files=target.repair)
    return replace(
        outcome,
        recoveries=tuple(replace(each, advice=advice) if each is target else each for each in recoveries),
        incident=incident and replace_backup_advice(incident, advice),
    )


def replace_backup_advice(incident: Incident, advice: Advice) -> Incident:
    """Return the incident with a repair as its advice, also in ongoing disruptions that have only a backup."""
    disruptions = (
        replace(each, advice=advice)
        if each.is_ongoing and each.advice.kind is AdviceKind.BACK_UP_BEFORE_REPAIR
        else each
        for each in incident.disruptions
    )
    return replace(incident, advice=advice, disruptions=tuple(disruptions))


def _has_other_fault(outcome: Outcome) -> bool:
    """Return whether data may be lost or in conflict, or the incident calls for another step."""
    incident = outcome.incident
    if incident and (incident.membership_doubt or incident.replaced):
        return True
    if incident and incident.advice and incident.advice.kind is not AdviceKind.BACK_UP_BEFORE_REPAIR:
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
