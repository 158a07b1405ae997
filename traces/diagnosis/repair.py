"""Decides whether it is safe to start a server without the files that prevent its recovery.

`Recovery.repair` keeps every transaction that the directory still holds. But an empty log may once have held
acknowledged transactions, and a default epoch may be lower than the lost one. Neither matters to a server that joins
an established leader, because that leader's quorum intersects the quorum of every commit. So the advice requires the
other servers to be running first.
"""

from typing import TYPE_CHECKING

from zabcheck.formats.disk.epoch_files import ACCEPTED_EPOCH, CURRENT_EPOCH, EPOCH_FILES
from zabcheck.traces.results.advice import Advice, AdviceKind
from zabcheck.traces.results.recovery import StartFailure
from zabcheck.traces.results.status import RECOVERY_PROBLEM_KINDS, ProblemKind, Status
from zabcheck.traces.rules.disks.disk_consistency import EPOCH_FILES as EPOCH_FILES_PROPERTY

if TYPE_CHECKING:
    from zabcheck.traces.membership.members import RecordedEnsemble
    from zabcheck.traces.results.outcome import Outcome


def find_safe_repair(outcome: Outcome, members: RecordedEnsemble) -> Advice | None:
    """Return the repair to make first, if the other servers are a quorum."""
    if _has_other_fault(outcome):
        return None
    broken = [each for each in outcome.recoveries if each.reason and not each.is_only_at_risk]
    if (target := next((each for each in broken if each.repair), None)) is None:
        return _repair_epoch_files(outcome, members)
    others = frozenset(members.voters) - {each.server for each in broken}
    is_alone = len(members.voters) < 2 and EPOCH_FILES.isdisjoint(target.repair)
    if not (is_alone or members.is_quorum(others)):
        return None
    server = None if len(members.sids) < 2 and not target.server else target.server
    return Advice(
        AdviceKind.MOVE_FILES_ASIDE,
        server,
        tuple(sorted(others)),
        files=target.repair,
        is_preventive=bool(target.faults),
    )


def _repair_epoch_files(outcome: Outcome, members: RecordedEnsemble) -> Advice | None:
    """Return the repair of the only server that is out, if its disk is missing and its error blames an epoch file.

    The error names one file, but the other may be wrong too.
    """
    incident = outcome.incident
    if incident is None or incident.leader is None or len(incident.out) != 1:
        return None
    (server,) = incident.out
    serving = frozenset({incident.leader, *incident.followers}.intersection(members.voters) - {server})
    failures = {
        item.advice.failure for item in incident.disruptions if item.is_ongoing and server in item.servers
    }
    is_unseen = all(each.server != server for each in outcome.recoveries)
    if not (is_unseen and StartFailure.EPOCH_FILE in failures and members.is_quorum(serving)):
        return None
    return Advice(
        AdviceKind.MOVE_FILES_ASIDE, server, tuple(sorted(serving)), files=(ACCEPTED_EPOCH, CURRENT_EPOCH)
    )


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
