"""Lists the problems of an incident that bear on the status, other than an outage."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from zabcheck.traces.event import LearnerLost
from zabcheck.traces.history.probes import list_unanswered
from zabcheck.traces.history.reducer import ELECTION_GRACE_SECONDS
from zabcheck.traces.incidents.availability import MAX_JOIN_ATTEMPTS
from zabcheck.traces.incidents.missing_logs import find_epoch_without_logs
from zabcheck.traces.incidents.only_copy import (
    find_ahead_of_leader,
    find_detached_quorum,
    find_empty_quorum,
    find_only_copy_on_disk,
)
from zabcheck.traces.results.incident import UnknownStateReason
from zabcheck.traces.results.status import Problem, ProblemKind

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from zabcheck.traces.history.journal import Journal
    from zabcheck.traces.history.server import ServerHistory
    from zabcheck.traces.incidents.data_loss import DataLossTracker
    from zabcheck.traces.membership.members import RecordedEnsemble
    from zabcheck.traces.results.incident import Incident
    from zabcheck.traces.results.server_reports import ServerReport
    from zabcheck.traces.rules.disks.disk_consistency import DiskHistory


def list_incident_problems(
    incident: Incident | None,
    histories: Mapping[int, ServerHistory],
    disks: Mapping[int, DiskHistory],
    members: RecordedEnsemble,
    losses: DataLossTracker,
    journals: Mapping[int, Journal],
) -> Iterator[Problem]:
    """Yield the problems. Without an incident, only the data directories can show any."""
    if not (incident and incident.loss) and (holders := find_only_copy_on_disk(disks, members)):
        yield Problem(ProblemKind.ONLY_COPY, holders)
    elif incident is None and (
        empty := find_empty_quorum(disks, members) or find_detached_quorum(disks, members)
    ):
        # A wiped quorum can reuse the epoch. Without logs, that looks like directories copied before any write.
        yield Problem(ProblemKind.DETACHED_QUORUM, tuple(sorted(empty)))
    if unlogged := find_epoch_without_logs(disks, histories, members):
        yield Problem(ProblemKind.EPOCH_WITHOUT_LOGS, unlogged)
    if incident is None:
        return
    if incident.stall and not incident.is_outage:
        yield Problem(ProblemKind.WRITES_STALLED, incident.stall.joiners)
    if (split := incident.split_brain) and split.groups:
        yield Problem(ProblemKind.TWO_LEADERS, tuple(leader for leader, _ in split.groups))
    if split and split.standalone:
        named = tuple(sid for sid in split.standalone if sid != incident.anonymous)
        yield Problem(ProblemKind.STANDALONE_BESIDE_ENSEMBLE, named)
    if not (incident.loss and incident.loss.still_on):
        # A fork is harmless if the original history returned and replaced no transaction.
        if (fork := losses.fork) and (fork.restoration is None or fork.discarded_zxid):
            yield Problem(ProblemKind.TWO_HISTORIES, (fork.rejection.server or 0,), at=fork.rejection.at)
    elif incident.loss.is_probable:
        yield Problem(ProblemKind.ONLY_COPY, incident.loss.still_on)
    disk_zxids = {sid: disk.last_zxid for sid, disk in disks.items()}
    if not incident.loss and (
        refusal := losses.refusals.find_unexplained(incident.leader, histories, disk_zxids)
    ):
        yield Problem(ProblemKind.CLIENT_AHEAD, (refusal.server or 0,), at=refusal.at)
    for sid, history in histories.items():
        for key, occurrences in history.errors.items():
            if key.activity == "id" and sid not in incident.out:
                yield Problem(ProblemKind.DUPLICATE_ID, (sid,), at=occurrences.first.at)
    leader = None if incident.leader is None else histories.get(incident.leader)
    if (
        leader
        and leader.server in journals
        and (stuck := _list_stuck_learners(leader, journals[leader.server], histories))
    ):
        yield Problem(ProblemKind.NOT_SERVING, stuck)
    if incident.leader is None and not incident.is_outage:
        yield Problem(
            ProblemKind.LEADER_UNKNOWN if incident.anonymous is None else ProblemKind.UNACCOUNTED_SERVER
        )
    elif incident.unaccounted:
        sids = (item.server for item in incident.unaccounted if item.server != incident.anonymous)
        yield Problem(ProblemKind.UNACCOUNTED_SERVER, tuple(sids))
    rival_reasons = UnknownStateReason.OTHER_LEADER, UnknownStateReason.EARLIER_STANDALONE
    if rivals := [each.server for each in incident.unaccounted if each.reason in rival_reasons]:
        yield Problem(
            ProblemKind.POSSIBLE_SPLIT_BRAIN, tuple(sid for sid in rivals if sid != incident.anonymous)
        )


def list_probe_problems(
    incident: Incident | None,
    histories: Mapping[int, ServerHistory],
    reports: Mapping[int, ServerReport],
    disks: Mapping[int, DiskHistory],
    members: RecordedEnsemble,
) -> Iterator[Problem]:
    """Yield a problem if the leader lacks part of its epoch, or if it or a quorum may have frozen since the logs."""
    if incident is None or incident.leader is None:
        return
    if not incident.loss and (holders := find_ahead_of_leader(incident, disks, reports)):
        yield Problem(ProblemKind.ONLY_COPY, holders)
    if not (silent := list_unanswered(histories, reports)):
        return
    if incident.leader in silent or not members.is_quorum(
        frozenset(members.voters) - silent - {*incident.down}
    ):
        yield Problem(ProblemKind.UNANSWERED_PROBES, tuple(sorted(silent)))


def _list_stuck_learners(
    leader: ServerHistory, journal: Journal, histories: Mapping[int, ServerHistory]
) -> tuple[int, ...]:
    """Return the servers without a log or a probe that connect and fail again and again as the leader's log ends."""
    end = leader.log_end_time or 0
    failures: Counter[int | None] = Counter()
    for key, occurrences in journal.count_errors(end - ELECTION_GRACE_SECONDS, end).items():
        failures[key.peer] += occurrences.times if key.activity == "learner" else 0
    lost = leader.find_learners(LearnerLost).keys() - histories.keys()
    return tuple(sorted(sid for sid in lost if failures[sid] >= MAX_JOIN_ATTEMPTS))
