"""Detects a reconfiguration that stops the service although quorums of both configurations run.

A stalled election is named only while it lasts, from a voter's INFO log of release 3.6 or later. A stopped joiner looks
like a stopped voter unless the recording has its vote, or both the old and the pending configuration.

A stalled promotion needs the pending configuration, as a file or in a data directory, and either the previous one or a
log in which the server joins as an observer. The leader's epoch must be known. A probe or the leader's log must also
show the loss of the follower, which the leader notices within ``syncLimit``. Once the voter has rejoined, the status is
inconclusive until the observer has become a follower, or a data directory or probe shows that the promotion has
committed.
"""

from collections.abc import Mapping
from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.formats.zxids import get_epoch, pack_zxid
from zabcheck.traces.event import LearnerCame, LearnerLost, Looking, Started
from zabcheck.traces.history.reducer import ELECTION_GRACE_SECONDS, EXIT_SECONDS
from zabcheck.traces.history.server import ServerHistory, State
from zabcheck.traces.membership.members import is_unset
from zabcheck.traces.results.incident import ReconfigStall, StallKind, UnaccountedServer, UnknownStateReason

if TYPE_CHECKING:
    from zabcheck.model.configuration import Configuration
    from zabcheck.traces.event import Notified
    from zabcheck.traces.membership.members import RecordedEnsemble
    from zabcheck.traces.results.incident import Incident
    from zabcheck.traces.rules.disks.disk_consistency import DiskHistory

BUG_BY_STALL = {
    StallKind.ELECTION: "reconfig-stalls-election",
    StallKind.JOINER_AHEAD: "reconfig-joiner-ahead",
    StallKind.PROMOTION: "reconfig-stalls-promotion",
}


def add_reconfig_stall(
    incident: Incident,
    histories: Mapping[int, ServerHistory],
    members: RecordedEnsemble,
    disks: Mapping[int, DiskHistory],
) -> Incident:
    """Return the incident with the stall in which the logs end, or with the servers that leave one undecided."""
    if incident.is_outage:
        stalls = (_find_stalled_election(each, incident, histories, members) for each in histories.values())
        return replace(incident, stall=next(filter(None, stalls), None))
    config = _find_last_reconfig(histories, members, disks)
    if config is None or incident.leader is None:
        return incident
    leader = histories.get(incident.leader) or ServerHistory(incident.leader)
    learners = leader.learners.items()
    observers = {*incident.observers}
    observers |= {sid for sid, event in learners if isinstance(event, LearnerCame) and event.observer}
    if find_pending_config(histories, members, disks) and _serves_in_epoch_of(
        config, incident, histories, disks
    ):
        incident = _add_stalled_promotion(incident, leader, observers, config)
    if incident.stall:
        return incident
    # A follower that synchronizes activates even a pending configuration, and the leader can miss its ACK of the change
    # (ZOOKEEPER-4685). So the configuration files do not show that a promotion has completed.
    observers |= _find_possible_observers(config, leader, histories, members, disks)
    waiting = sorted(observers & config.voters)
    unaccounted = (UnaccountedServer(sid, UnknownStateReason.STILL_OBSERVING) for sid in waiting)
    return replace(incident, unaccounted=(*incident.unaccounted, *unaccounted))


def _serves_in_epoch_of(
    config: Configuration,
    incident: Incident,
    histories: Mapping[int, ServerHistory],
    disks: Mapping[int, DiskHistory],
) -> bool:
    """Return whether the leader is known to be the one that proposed ``config``. A later one may have discarded it."""
    epochs: list[int | None] = []
    for sid in histories.keys() & {incident.leader, *incident.followers}:
        history, files = histories[sid], disks[sid].epoch_files if sid in disks else None
        probed_zxid = history.probe.zxid if history.probe else None
        epochs += (history.last_served.epoch, get_epoch(probed_zxid or 0), files.current if files else None)
    return config.version.epoch in epochs


def _find_possible_observers(
    config: Configuration,
    leader: ServerHistory,
    histories: Mapping[int, ServerHistory],
    members: RecordedEnsemble,
    disks: Mapping[int, DiskHistory],
) -> set[int]:
    """Return the servers that observed before ``config``, unless they have followed since or it was committed.

    A tree has only committed transactions, and an observer receives no others.
    """
    earlier = members.config_history.get_configs_before(config.version) if members.config_history else ()
    roles = {sid: "observing" for previous in earlier[-1:] for sid in previous.observers}
    roles |= {sid: role for sid, history in histories.items() if (role := history.last_served.role)}
    observers = {sid for sid, role in roles.items() if role == "observing"}
    committed = [disk.last_zxid if sid in observers else disk.snapshot_zxid for sid, disk in disks.items()]
    committed += (history.probe.zxid or 0 for history in histories.values() if history.probe)
    if max(committed, default=0) >= pack_zxid(config.version):
        return set()
    return observers - leader.find_learners(LearnerCame).keys()


def find_pending_config(
    histories: Mapping[int, ServerHistory], members: RecordedEnsemble, disks: Mapping[int, DiskHistory]
) -> Configuration | None:
    """Return the last proposed configuration, unless it was committed or a later epoch was established."""
    configs = members.config_history
    return _find_last_reconfig(histories, members, disks) if configs and configs.pending else None


def _find_last_reconfig(
    histories: Mapping[int, ServerHistory], members: RecordedEnsemble, disks: Mapping[int, DiskHistory]
) -> Configuration | None:
    """Return the last proposed configuration, unless a later epoch has committed or discarded it.

    The epoch of a server that does not serve may be only an attempt.
    """
    last = members.config_history.configurations[-1] if members.config_history else None
    if last is None or not last.version.counter:
        return None
    epochs = [get_epoch(disk.last_zxid) for disk in disks.values()]
    for sid, history in histories.items():
        epochs += (get_epoch(history.disk.last_zxid), history.last_served.epoch or 0)
        if history.is_serving:
            files = disks[sid].epoch_files if sid in disks else None
            epochs += (history.disk.epoch, (files and files.current) or 0)
    return last if max(epochs, default=0) <= last.version.epoch else None


def list_joiner_votes(history: ServerHistory) -> list[Notified]:
    """Return the latest votes that a server has received from those who vote only in its pending configuration.

    A server logs only the votes of its current and its pending voters, and only a server that is not a voter votes for
    no server. If both have the same configuration, such a vote therefore shows a pending one.
    """
    own = history.votes.get(history.server)
    return [
        vote
        for vote in history.votes.values()
        if own
        and own.version
        and is_unset(vote.leader)
        and (vote.version, vote.state) == (own.version, "looking")
    ]


def _find_stalled_election(
    history: ServerHistory,
    incident: Incident,
    histories: Mapping[int, ServerHistory],
    members: RecordedEnsemble,
) -> ReconfigStall | None:
    """Return the stall if a quorum agrees with this voter, which still waits for a joiner that votes for no server."""
    votes = select_running(history, incident, histories)
    own, since = votes.get(history.server), history.looking_since
    if own is None or since is None or is_unset(own.leader) or history.current.state is not State.ELECTING:
        return None
    joiners = [vote for vote in list_joiner_votes(history) if vote.sender in votes]
    voters = [vote for vote in votes.values() if not is_unset(vote.leader)]
    # Without the configuration, the joiners are taken for voters too.
    agreeing = frozenset(sid for sid, vote in votes.items() if vote.leader == own.leader or vote in joiners)
    is_lasting = any((vote.wall or 0) - since >= ELECTION_GRACE_SECONDS for vote in joiners)
    if not (is_lasting and members.is_quorum(agreeing & frozenset(members.voters))):
        return None
    best = max((vote.epoch, vote.zxid) for vote in voters)
    if any(not is_unset(vote.zxid) and (vote.epoch, vote.zxid) > best for vote in joiners):
        kind = StallKind.JOINER_AHEAD
    elif all(vote.state == "looking" and vote.round < each.round for vote in voters for each in joiners):
        # A voter in a role gives up after initLimit. It then starts the next round, and the others follow.
        kind = StallKind.ELECTION
    else:
        return None
    waited_for, running = (tuple(sorted(vote.sender for vote in each)) for each in (joiners, voters))
    return ReconfigStall(kind, waited_for, running, BUG_BY_STALL[kind])


def select_running(
    history: ServerHistory, incident: Incident, histories: Mapping[int, ServerHistory]
) -> dict[int, Notified]:
    """Return the latest votes that a server has received, without those of servers that have stopped since."""
    failures = [
        (key.peer, error.last.seq) for key, error in history.errors.items() if key.activity == "reach"
    ]
    stopped = {*incident.down, *(sid for sid, each in histories.items() if _has_exited(each))}
    return {
        sid: vote
        for sid, vote in history.votes.items()
        if sid not in stopped and not any(peer == sid and seq > vote.seq for peer, seq in failures)
    }


def _has_exited(history: ServerHistory) -> bool:
    """Return whether a server has stopped voting too. A process outlives its log thread, as in ZOOKEEPER-4409."""
    stopped_at = history.current.last_time or 0
    return history.is_stopped and all(
        (vote.wall or 0) - stopped_at < EXIT_SECONDS for vote in history.votes.values()
    )


def _add_stalled_promotion(
    incident: Incident, leader: ServerHistory, observers: set[int], pending: Configuration
) -> Incident:
    """Add the stall if the leader's pending configuration has a quorum only with servers that still observe.

    An observer acknowledges no proposal, and reconnects as a follower as soon as its promotion commits.
    """

    def is_stalled(running: frozenset[int]) -> bool:
        has_quorum = pending.quorums.contains_quorum
        return running != pending.voters and has_quorum(running) and not has_quorum(running - observers)

    # `missing_voters` has no joiner.
    departed = leader.find_learners(LearnerLost).keys() - {*incident.followers, *incident.voters}
    running = pending.voters.difference(incident.missing_voters, incident.down, incident.out, departed)
    if is_stalled(running):
        promoted, voters = tuple(sorted(running & observers)), tuple(sorted(running - observers))
        kind = StallKind.PROMOTION
        return replace(incident, stall=ReconfigStall(kind, promoted, voters, BUG_BY_STALL[kind]))
    if (lost := leader.find(LearnerLost, unless=(Looking, Started))) is None or lost.learner is not None:
        return incident
    known = {
        leader.server,
        *leader.learners,
        *incident.probed,
        *(each.server for each in incident.unaccounted),
    }
    suspects = (
        UnaccountedServer(sid, UnknownStateReason.UNNAMED_LEARNER)
        for sid in sorted(running - known)
        if is_stalled(running - {sid})
    )
    return replace(incident, unaccounted=(*incident.unaccounted, *suspects))
