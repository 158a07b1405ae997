"""Lists the problems of an incident that bear on the status, other than an outage."""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from typing import TYPE_CHECKING

from zabcheck.traces.event import LearnerLost
from zabcheck.traces.history.probes import list_unanswered
from zabcheck.traces.history.reducer import ELECTION_GRACE_SECONDS
from zabcheck.traces.incidents.availability import MAX_JOIN_ATTEMPTS
from zabcheck.traces.incidents.leadership import LeaderGroup
from zabcheck.traces.incidents.missing_logs import find_epoch_without_logs
from zabcheck.traces.incidents.only_copy import (
    find_ahead_of_leader,
    find_detached_quorum,
    find_empty_quorum,
    find_only_copy,
    find_only_copy_on_disk,
)
from zabcheck.traces.results.incident import UnknownStateReason
from zabcheck.traces.results.status import Problem, ProblemKind

if TYPE_CHECKING:
    from zabcheck.traces.history.journal import Journal
    from zabcheck.traces.history.server import ServerHistory
    from zabcheck.traces.incidents.data_loss import DataLossTracker, Fork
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
    yield from _list_disk_problems(incident, histories, disks, members)
    if incident is None:
        return
    # An outage already implies that no write succeeds.
    if incident.stall and not incident.is_outage:
        yield Problem(ProblemKind.WRITES_STALLED, incident.stall.joiners)
    yield from _list_split_brains(incident)
    yield from _list_signs_of_loss(incident, histories, disks, losses)
    yield from _list_duplicate_ids(incident, histories)
    if stuck := _list_stuck_learners(incident, histories, journals):
        yield Problem(ProblemKind.NOT_SERVING, stuck)
    yield from _list_unknown_states(incident)


def _list_disk_problems(
    incident: Incident | None,
    histories: Mapping[int, ServerHistory],
    disks: Mapping[int, DiskHistory],
    members: RecordedEnsemble,
) -> Iterator[Problem]:
    """Yield the losses that the data directories show or suggest."""
    has_logs = incident is not None
    # The logs describe a loss more precisely, so the disks need not repeat it.
    is_loss_logged = incident is not None and incident.loss is not None
    if not is_loss_logged and (holders := find_only_copy_on_disk(disks, members)):
        yield Problem(ProblemKind.ONLY_COPY, holders)
    elif not has_logs and (
        quorum := find_empty_quorum(disks, members) or find_detached_quorum(disks, members)
    ):
        # A wiped quorum can reuse the epoch. Without logs, that looks like directories copied before any write.
        yield Problem(ProblemKind.DETACHED_QUORUM, tuple(sorted(quorum)))
    if unlogged := find_epoch_without_logs(disks, histories, members):
        yield Problem(ProblemKind.EPOCH_WITHOUT_LOGS, unlogged)


def _list_split_brains(incident: Incident) -> Iterator[Problem]:
    if (split := incident.split_brain) is None:
        return
    if split.groups:
        yield Problem(ProblemKind.TWO_LEADERS, tuple(leader for leader, _ in split.groups))
    if split.standalone:
        yield Problem(ProblemKind.STANDALONE_BESIDE_ENSEMBLE, _omit_placeholder(split.standalone, incident))


def _list_signs_of_loss(
    incident: Incident,
    histories: Mapping[int, ServerHistory],
    disks: Mapping[int, DiskHistory],
    losses: DataLossTracker,
) -> Iterator[Problem]:
    """Yield the remaining copy of a probable loss, and the signs of a loss that `Incident.loss` does not explain."""
    loss, fork = incident.loss, losses.fork
    if loss and loss.still_on:
        # A server that keeps the lost data rejects the leader, so this loss also accounts for a fork.
        if loss.is_probable:
            yield Problem(ProblemKind.ONLY_COPY, loss.still_on)
    elif fork and not _is_harmless(fork):
        yield Problem(ProblemKind.TWO_HISTORIES, (fork.rejection.server or 0,), at=fork.rejection.at)
    if loss:
        return  # it explains why a client has seen more than the leader has
    disk_zxids = {sid: disk.last_zxid for sid, disk in disks.items()}
    if incident.leader is not None and incident.leader in histories and not incident.split_brain:
        group = LeaderGroup(histories[incident.leader], frozenset((incident.leader, *incident.followers)))
        if suspected := find_only_copy(histories, group, disk_zxids, trusts_clocks=True):
            yield Problem(ProblemKind.UNMATCHED_WRITES, suspected.still_on)
    if refusal := losses.refusals.find_unexplained(incident.leader, histories, disk_zxids):
        yield Problem(ProblemKind.CLIENT_AHEAD, (refusal.server or 0,), at=refusal.at)


def _is_harmless(fork: Fork) -> bool:
    """Return whether the original history returned, and replaced no transaction of the second."""
    return fork.restoration is not None and not fork.discarded_zxid


def _list_duplicate_ids(incident: Incident, histories: Mapping[int, ServerHistory]) -> Iterator[Problem]:
    """Yield each logged conflict of ids, unless its server is out of service, which the incident reports."""
    for sid, history in histories.items():
        if sid in incident.out:
            continue
        for key, occurrences in history.errors.items():
            if key.activity == "id":
                yield Problem(ProblemKind.DUPLICATE_ID, (sid,), at=occurrences.first.at)


def _list_unknown_states(incident: Incident) -> Iterator[Problem]:
    """Yield what the evidence leaves open about the end of the recording."""
    # In an outage, the absence of a leader is known.
    is_leader_unknown = incident.leader is None and not incident.is_outage
    if is_leader_unknown:
        # A server without an id may run standalone, and then there is no leader to find.
        has_server_without_id = incident.anonymous is not None
        yield Problem(ProblemKind.UNACCOUNTED_SERVER if has_server_without_id else ProblemKind.LEADER_UNKNOWN)
    elif unaccounted := [each.server for each in incident.unaccounted]:
        yield Problem(ProblemKind.UNACCOUNTED_SERVER, _omit_placeholder(unaccounted, incident))
    # These servers last accepted writes apart from the leader, and nothing shows that they have stopped.
    rival_reasons = UnknownStateReason.OTHER_LEADER, UnknownStateReason.EARLIER_STANDALONE
    if rivals := [each.server for each in incident.unaccounted if each.reason in rival_reasons]:
        yield Problem(ProblemKind.POSSIBLE_SPLIT_BRAIN, _omit_placeholder(rivals, incident))


def _omit_placeholder(sids: Iterable[int], incident: Incident) -> tuple[int, ...]:
    """Return the ids without the one that stands for a server whose id is unknown."""
    return tuple(sid for sid in sids if sid != incident.anonymous)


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
    incident: Incident, histories: Mapping[int, ServerHistory], journals: Mapping[int, Journal]
) -> tuple[int, ...]:
    """Return the servers without a log or a probe that connect and fail again and again as the leader's log ends."""
    if incident.leader is None or incident.leader not in histories or incident.leader not in journals:
        return ()  # only the leader's log shows them
    leader, journal = histories[incident.leader], journals[incident.leader]
    end = leader.log_end_time or 0
    failures: Counter[int | None] = Counter()
    for key, occurrences in journal.count_errors(end - ELECTION_GRACE_SECONDS, end).items():
        failures[key.peer] += occurrences.times if key.activity == "learner" else 0
    lost = leader.find_learners(LearnerLost).keys() - histories.keys()
    return tuple(sorted(sid for sid in lost if failures[sid] >= MAX_JOIN_ATTEMPTS))
