"""Derives the `Incident` of a recording from the status of each server at the end of its log."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.model.quorums import Majority
from zabcheck.traces.results.incident import (
    Incident,
    SplitBrain,
    UnaccountedServer,
    UnknownStateReason,
    format_log_time,
)
from zabcheck.traces.rules.availability import (
    ELECTION_GRACE_SECONDS,
    explain_unknown_state,
    find_stopped_peers,
    is_unavailable,
)
from zabcheck.traces.rules.leadership import find_leader_groups, find_rival_leaders, select_leader
from zabcheck.traces.rules.only_copy import find_only_copy

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping

    from zabcheck.traces.membership.members import RecordedEnsemble
    from zabcheck.traces.results.inventory import ServerInventory
    from zabcheck.traces.rules.server_state import ServerStatus


def build_incident(
    statuses: Mapping[int, ServerStatus],
    members: RecordedEnsemble,
    inventory: ServerInventory,
    disk_zxids: Mapping[int, int],
) -> Incident | None:
    """Summarize the servers' final statuses as an `Incident`; return ``None`` if there is no status.

    ``disk_zxids`` has the last zxid of each supplied data directory.
    """
    if not (inventory.with_log or any(status.status_known for status in statuses.values())):
        return None
    if len(statuses) == 1 and set(members.sids) <= statuses.keys():
        (status,) = statuses.values()
        if status.is_standalone:
            return _build_standalone_incident(status, members, inventory)
    peers = {
        sid: status for sid, status in statuses.items() if not (status.is_standalone and status.is_serving)
    }
    incident = _build_ensemble_incident(peers, members, inventory, disk_zxids, statuses.keys() - peers.keys())
    return _add_standalone_servers(incident, statuses, inventory)


def _build_standalone_incident(
    status: ServerStatus, members: RecordedEnsemble, inventory: ServerInventory
) -> Incident:
    """Return the incident of a standalone server, which counts as its own leader while it serves."""
    sids, is_down = (status.server,), is_unavailable(status, {}, members, inventory)
    reason = None if is_down or status.is_serving else UnknownStateReason.NO_ROLE_LOGGED
    return Incident(
        leader=status.server if status.is_serving else None,
        is_outage=is_down,
        since=format_log_time(status.leaderless_since if is_down else status.last_serving_start),
        followers=(),
        parted=(),
        voters=sids,
        needed=1,
        left=() if is_down else sids,
        out=sids if is_down else (),
        complaints=tuple(status.list_complaints()) if is_down else (),
        is_standalone=True,
        outage_start=status.leaderless_since if is_down else None,
        anonymous=inventory.anonymous,
        unaccounted=(UnaccountedServer(status.server, reason),) if reason else (),
    )


def _add_standalone_servers(
    incident: Incident, statuses: Mapping[int, ServerStatus], inventory: ServerInventory
) -> Incident:
    """Add the servers that run standalone beside others, as a split brain or as unaccounted for.

    A log without an id that ends before the ensemble starts may be left over from a migration.
    """
    standalone = {sid for sid, status in statuses.items() if status.is_standalone and status.is_serving}
    if (sid := inventory.anonymous) is not None and sid in standalone and not statuses[sid].is_reported:
        end = inventory.read_last_line_time(sid)
        starts = [status.start_time for status in statuses.values() if status.server != sid]
        if end is not None and starts and all(start is not None and end < start for start in starts):
            standalone.remove(sid)
            earlier = UnaccountedServer(sid, UnknownStateReason.EARLIER_STANDALONE)
            incident = replace(incident, unaccounted=(*incident.unaccounted, earlier))
    if not standalone:
        return incident
    split = replace(incident.split_brain or SplitBrain(), standalone=tuple(sorted(standalone)))
    return replace(incident, split_brain=split)


def _build_ensemble_incident(
    statuses: Mapping[int, ServerStatus],
    members: RecordedEnsemble,
    inventory: ServerInventory,
    disk_zxids: Mapping[int, int],
    standalone: Collection[int],
) -> Incident:
    """Return the incident of the servers that do not run standalone."""
    unavailable = {
        sid: status
        for sid, status in statuses.items()
        if is_unavailable(status, statuses, members, inventory) and not _rejoined_after_log(status, statuses)
    }
    errors = tuple(error for _, status in sorted(unavailable.items()) for error in status.list_complaints())
    down = unavailable.keys() | {
        sid for status in unavailable.values() for sid in find_stopped_peers(status, statuses)
    }
    unknown = {
        sid: reason
        for sid, status in statuses.items()
        if sid not in down and (reason := explain_unknown_state(status))
    }
    served = [
        status
        for sid, status in statuses.items()
        if status.served_since_start and sid not in {*down, *unknown}
    ]
    groups = find_leader_groups(statuses, down, members)
    leader = select_leader(groups, served, statuses)
    group = next((group for group in groups if group.leader.server == leader), None)
    if leader is None:
        unreached = {error.to for error in errors if error.about == "reach"}
        down |= {sid for sid in unreached if sid is not None and sid not in statuses}
    remaining = frozenset(members.voters) - down - set(standalone)
    is_outage = (
        group is None and bool(unavailable.keys() & set(members.voters)) and not members.is_quorum(remaining)
    )
    if is_outage or leader in down:
        leader, served = None, []
    following = [
        status
        for status in served
        if leader is not None
        and (
            status.last_serving_leader == leader or (status.last_serving_leader is None and status.is_serving)
        )
    ]
    departed = (
        _find_departed_learners(statuses[leader], members)
        if leader is not None and leader in statuses
        else {}
    )
    since = min(
        (
            time
            for status in following
            if (time := status.to_reference_time(status.last_serving_start)) is not None
        ),
        default=None,
    )
    running = {status.server for status in unavailable.values() if not status.is_stopped}
    unknown |= dict.fromkeys(
        inventory.supplied - statuses.keys() - disk_zxids.keys() - set(standalone) - down,
        UnknownStateReason.NO_EVIDENCE,
    )
    if leader is None and not is_outage:
        unknown |= {
            status.server: UnknownStateReason.NO_ROLE_LOGGED
            for status in served
            if not (status.logs_info or status.is_reported)
        }
    vouched = set(_find_vouched_servers(unknown, leader, statuses))
    split_brain = find_rival_leaders(groups, statuses, members, inventory)
    rivals = {sid for head, others in (split_brain.groups if split_brain else ()) for sid in (head, *others)}
    followers = ({status.server for status in following} | vouched) - {leader}
    outage_start = _find_quorum_loss_time(unavailable, down, members) if is_outage else None
    return Incident(
        leader=leader,
        is_outage=is_outage,
        since=format_log_time(outage_start if is_outage else since),
        outage_start=outage_start,
        followers=tuple(sorted(followers - departed.keys())),
        parted=tuple(
            (sid, format_log_time(statuses[leader or 0].to_reference_time(departed[sid])))
            for sid in sorted(followers & departed.keys())
        ),
        voters=members.voters,
        needed=len(members.voters) // 2 + 1 if isinstance(members.quorums, Majority) else 0,
        left=tuple(sorted(remaining | (running & set(members.voters)))),
        out=tuple(sorted(unavailable)),
        complaints=errors,
        loss=None if split_brain else find_only_copy(statuses, group, disk_zxids),
        anonymous=inventory.anonymous,
        absent=tuple(sorted({status.server for status in served} - followers - rivals - {leader}))
        if leader is not None
        else (),
        unaccounted=tuple(
            UnaccountedServer(sid, reason) for sid, reason in sorted(unknown.items()) if sid not in vouched
        ),
        split_brain=split_brain,
        observers=tuple(
            sorted({status.server for status in following if status.role == "observing"} - departed.keys())
        ),
    )


def _rejoined_after_log(status: ServerStatus, statuses: Mapping[int, ServerStatus]) -> bool:
    """Return whether a serving leader accepted the server well after the server's log ends in an election."""
    if status.is_stopped or status.is_reported or status.count_most_repeated_error("join"):
        return False
    return status.log_end_time is not None and any(
        leader.convert_time(leader.last_learner_events[status.server].wall, status.server)
        > status.log_end_time + ELECTION_GRACE_SECONDS
        for leader in statuses.values()
        if leader.is_serving and status.server in leader.find_connected_learners()
    )


def _find_vouched_servers(
    unknown: Mapping[int, UnknownStateReason], leader: int | None, statuses: Mapping[int, ServerStatus]
) -> Iterator[int]:
    """Yield those of the ``unknown`` servers whose state the logs of other servers show."""
    if leader is None or unknown.get(leader) is UnknownStateReason.SAMPLED_LOG:
        return
    if leader in unknown:
        yield leader
    elif leader in statuses:
        for sid, event in statuses[leader].last_learner_events.items():
            # The leader may have been killed, so a later complaint of the learner takes precedence.
            complaint_time = statuses[sid].last_leaderless_time if sid in statuses else None
            if sid in unknown and (complaint_time or 0) <= statuses[leader].convert_time(event.wall, sid):
                yield sid


def _find_departed_learners(leader: ServerStatus, members: RecordedEnsemble) -> dict[int, float]:
    """Return the learners that the leader lost, with the times, except those lost in a shutdown of the ensemble."""
    lost = leader.find_lost_learners()
    if members.is_quorum(frozenset(members.voters) - lost.keys()):
        return lost
    end = max(lost.values(), default=0.0)
    return {sid: time for sid, time in lost.items() if end - time >= ELECTION_GRACE_SECONDS}


def _find_quorum_loss_time(
    unavailable: Mapping[int, ServerStatus], down: set[int], members: RecordedEnsemble
) -> float | None:
    """Return the time at which the remaining servers ceased to be a quorum, if known."""
    remaining = frozenset(members.voters) - (down - unavailable.keys())
    since = {sid: status.to_reference_time(status.leaderless_since) for sid, status in unavailable.items()}
    time = None
    for sid in sorted(since, key=lambda sid: since[sid] or 0):
        if not members.is_quorum(remaining):
            break
        remaining, time = remaining - {sid}, since[sid]
    return time if time is not None else min(filter(None, since.values()), default=None)
