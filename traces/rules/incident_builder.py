"""Derives the `Incident` of a recording from the status of each server at the end of its log."""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.model.quorums import Majority
from zabcheck.traces.results.incident import Incident, format_log_time

if TYPE_CHECKING:
    from collections.abc import Container, Iterator, Mapping

    from zabcheck.traces.membership.members import RecordedEnsemble
    from zabcheck.traces.rules.server_status import ServerStatus

# A server whose attempts to join fail this often with the same error is considered stuck.
MAX_JOIN_ATTEMPTS = 3
# A server may be leaderless for this long before it counts as unavailable. An ensemble that is shut down also loses
# its leader, and its last server keeps looking briefly. It logs a notification timeout after 3 seconds and after 6.
ELECTION_GRACE_SECONDS = 5.0
# For logs without timestamps: this many connection attempts outlast the grace period, since the delay doubles.
MAX_CONNECT_ATTEMPTS = 6


def build_incident(statuses: Mapping[int, ServerStatus], members: RecordedEnsemble) -> Incident | None:
    """Summarize the servers' final statuses as an `Incident`; return ``None`` if no server's status is known."""
    if not any(status.status_known for status in statuses.values()):
        return None
    unavailable = {status.server: status for status in statuses.values() if _is_unavailable(status)}
    errors = tuple(error for _, status in sorted(unavailable.items()) for error in status.list_complaints())
    down = unavailable.keys() | {
        sid for status in unavailable.values() for sid in _find_stopped_peers(status, statuses)
    }
    served = [
        status for status in statuses.values() if status.served_since_start and status.server not in down
    ]
    leader = _find_leader(served, statuses.keys())
    if leader is None:
        unreached = {error.to for error in errors if error.about == "reach"}
        down |= {sid for sid in unreached if sid is not None and sid not in statuses}
    remaining = frozenset(members.voters) - down
    is_outage = bool(unavailable.keys() & set(members.voters)) and not members.is_quorum(remaining)
    if is_outage:
        leader = None
        served = []
    following = [status for status in served if status.last_serving_leader == leader]
    departed = (
        _find_departed_learners(statuses[leader], members)
        if leader is not None and leader in statuses
        else {}
    )
    since = min(
        (status.last_serving_start for status in following if status.last_serving_start is not None),
        default=None,
    )
    running = {status.server for status in unavailable.values() if not status.is_stopped}
    return Incident(
        leader=leader,
        is_outage=is_outage,
        since=format_log_time(_find_quorum_loss_time(unavailable, down, members) if is_outage else since),
        followers=tuple(sorted({status.server for status in following} - {leader} - departed.keys())),
        parted=tuple(
            (status.server, format_log_time(departed[status.server]))
            for status in following
            if status.server in departed
        ),
        voters=members.voters,
        needed=len(members.voters) // 2 + 1 if isinstance(members.quorums, Majority) else 0,
        left=tuple(sorted(remaining | (running & set(members.voters)))),
        out=tuple(sorted(unavailable)),
        complaints=errors,
    )


def _find_departed_learners(leader: ServerStatus, members: RecordedEnsemble) -> dict[int, float]:
    """Return the learners that the leader lost, with the times, except those lost in a shutdown of the ensemble."""
    lost = leader.find_lost_learners()
    if members.is_quorum(frozenset(members.voters) - lost.keys()):
        return lost
    end = max(lost.values(), default=0.0)
    return {sid: time for sid, time in lost.items() if end - time >= ELECTION_GRACE_SECONDS}


def _is_unavailable(status: ServerStatus) -> bool:
    """Return whether the server has stopped or is stuck at the end of its log, rather than serving or joining."""
    if status.is_serving:
        return False
    if status.is_stopped or status.count_most_repeated_error("join") >= MAX_JOIN_ATTEMPTS:
        return True
    if status.log_end_time is None:
        return status.count_most_repeated_error("reach") >= MAX_CONNECT_ATTEMPTS
    if status.looking_since is None:
        return False
    return status.log_end_time - status.looking_since >= ELECTION_GRACE_SECONDS


def _find_stopped_peers(status: ServerStatus, statuses: Mapping[int, ServerStatus]) -> Iterator[int]:
    """Yield the servers that refused this server's connection after their own logs ended.

    Silence alone does not show that a server is down, because a healthy server may log nothing for a long time.
    """
    for (kind, reason, *peer), occurrences in status.errors.items():
        other = statuses.get(peer[0]) if kind == "reach" else None
        if (
            other is not None
            and occurrences.cause is None
            and "refused" in reason
            and (occurrences.last.wall or 0) > (other.log_end_time or 0)
        ):
            yield other.server


def _find_leader(statuses: list[ServerStatus], with_logs: Container[int]) -> int | None:
    """Return the leader with the highest epoch, or else a server without a log that others follow."""
    leading = [status for status in statuses if status.role == "leading"]
    if leading:
        return max(leading, key=lambda status: status.epoch).server
    return next(
        (
            status.last_serving_leader
            for status in statuses
            if status.last_serving_leader is not None and status.last_serving_leader not in with_logs
        ),
        None,
    )


def _find_quorum_loss_time(
    unavailable: Mapping[int, ServerStatus], down: set[int], members: RecordedEnsemble
) -> float | None:
    """Return the time at which the remaining servers ceased to be a quorum, if known."""
    remaining = frozenset(members.voters) - (down - unavailable.keys())
    time = None
    for status in sorted(unavailable.values(), key=lambda status: status.leaderless_since or 0):
        if not members.is_quorum(remaining):
            break
        remaining, time = remaining - {status.server}, status.leaderless_since
    return (
        time
        if time is not None
        else min(
            (status.leaderless_since for status in unavailable.values() if status.leaderless_since),
            default=None,
        )
    )
