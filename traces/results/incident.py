"""The health of an ensemble at the end of its logs, as plain data for operator reports.

One incident covers all findings and errors, which often share a cause such as a wiped disk. The field names are
keys of ``validate --json``.
"""

from __future__ import annotations

from dataclasses import dataclass
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Literal

from zabcheck.model.quorums import Majority

if TYPE_CHECKING:
    from collections.abc import Container, Iterator, Mapping

    from zabcheck.traces.event import Hex
    from zabcheck.traces.membership.members import RecordedEnsemble
    from zabcheck.traces.rules.server_status import ServerStatus

# A server whose attempts to join fail this often with the same error is considered stuck.
MAX_JOIN_ATTEMPTS = 3
# A server may be leaderless for this long before it counts as unavailable. An ensemble that is shut down also loses
# its leader, and its last server keeps looking briefly. It logs a notification timeout after 3 seconds and after 6.
ELECTION_GRACE_SECONDS = 5.0
# For logs without timestamps: this many connection attempts outlast the grace period, since the delay doubles.
MAX_CONNECT_ATTEMPTS = 6


@dataclass(frozen=True)
class ReportedError:
    """An error that a server has logged, with its occurrences since the server last served clients."""

    server: int
    about: Literal["start", "stop", "join", "reach", "listen", "id"]
    """The kind of failure.

    The server failed to ``start``, had to ``stop``, failed to ``join`` a leader, failed to ``reach`` another
    server, failed to ``listen`` on its election port, or shares its ``id`` with another server.
    """
    reason: str
    times: int
    first: str
    last: str
    at: str
    """The log location of the first occurrence."""
    to: int | None = None
    address: str | None = None


@dataclass(frozen=True)
class ReplacedDisk:
    """A server that restarted with an empty disk or an older one."""

    server: int
    when: str
    had: Hex
    """The last zxid that its log shows before the restart. It may have had later ones."""
    has: Hex
    """The last zxid on the new disk."""


@dataclass(frozen=True)
class DamagedFile:
    """A damaged file that prevents a server from starting."""

    server: int
    what: str
    """The file name, the position, and a description of the damage."""
    last: Hex | None
    """The last zxid before the damage."""


@dataclass(frozen=True)
class DataLoss:
    """Acknowledged transactions later than ``after`` that are missing from the epoch established at ``when``."""

    after: Hex
    until: Hex
    """The last lost zxid that a log shows. There may have been later ones."""
    when: str
    still_on: tuple[int, ...] = ()
    """Servers that cannot join the ensemble and still have these transactions on disk."""


@dataclass(frozen=True)
class Incident:
    """The leader, availability, errors and data loss of an ensemble at the end of its logs."""

    leader: int | None
    is_outage: bool
    """Whether there has been no leader for longer than an election takes."""
    since: str
    """The time at which the current leader began to serve, or the outage began."""
    followers: tuple[int, ...]
    parted: tuple[tuple[int, str], ...]
    """(server, time) for each follower that disconnected while the ensemble kept running, and did not return."""
    voters: tuple[int, ...]
    needed: int
    """The size of a majority, or 0 if the ensemble does not use majority quorums."""
    left: tuple[int, ...]
    """The voters that may still be running."""
    out: tuple[int, ...]
    """The servers that cannot start or cannot join."""
    complaints: tuple[ReportedError, ...] = ()
    replaced: tuple[ReplacedDisk, ...] = ()
    loss: DataLoss | None = None
    damages: tuple[DamagedFile, ...] = ()
    sound: tuple[int, Hex] | None = None
    """If any disk is damaged: the server with the most recent intact disk, and its last zxid."""
    changed: str | None = None
    """A description of the evidence that the membership changed, or that the servers disagree on it."""

    @property
    def needs_help(self) -> bool:
        """Whether an operator must act: there is an outage, or some server cannot start or join."""
        return self.is_outage or bool(self.out)


def format_log_time(wall: float | None) -> str:
    """Format a timestamp as logs do, to the second.

    Returns an empty string if it is absent or out of range. Omits the date for layouts that have none (year 1970).
    """
    try:
        time = None if wall is None else datetime.fromtimestamp(wall, UTC)
    except (ValueError, OverflowError, OSError):
        time = None
    if time is None:
        return ""
    return time.strftime("%H:%M:%S" if time.year == 1970 else "%Y-%m-%d %H:%M:%S")


def build_incident(statuses: Mapping[int, ServerStatus], members: RecordedEnsemble) -> Incident | None:
    """Summarize the servers' final statuses as an `Incident`; return ``None`` if no server's status is known."""
    if not any(status.status_known for status in statuses.values()):
        return None
    unavailable = {status.server: status for status in statuses.values() if _is_unavailable(status)}
    down = unavailable.keys() | {
        sid for status in unavailable.values() for sid in _find_stopped_peers(status, statuses)
    }
    served = [
        status for status in statuses.values() if status.served_since_start and status.server not in down
    ]
    leader = _find_leader(served, statuses.keys())
    if leader is None:
        unreached = {
            c.to for status in unavailable.values() for c in status.list_complaints() if c.about == "reach"
        }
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
    return Incident(
        leader=leader,
        is_outage=is_outage,
        since=format_log_time(_find_quorum_loss_time(unavailable, down, members) if is_outage else since),
        followers=tuple(sorted({status.server for status in following} - {leader} - departed.keys())),
        parted=tuple(
            (c.server, format_log_time(departed[c.server])) for c in following if c.server in departed
        ),
        voters=members.voters,
        needed=len(members.voters) // 2 + 1 if isinstance(members.quorums, Majority) else 0,
        left=tuple(
            sorted(
                remaining
                | (
                    set(members.voters)
                    & {status.server for status in unavailable.values() if not status.is_stopped}
                )
            )
        ),
        out=tuple(sorted(unavailable)),
        complaints=tuple(c for _, status in sorted(unavailable.items()) for c in status.list_complaints()),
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
            c.last_serving_leader
            for c in statuses
            if c.last_serving_leader is not None and c.last_serving_leader not in with_logs
        ),
        None,
    )


def _find_quorum_loss_time(
    unavailable: Mapping[int, ServerStatus], down: set[int], members: RecordedEnsemble
) -> float | None:
    """Return the time at which the remaining servers ceased to be a quorum, if known."""
    remaining = frozenset(members.voters) - (down - unavailable.keys())
    time = None
    for status in sorted(unavailable.values(), key=lambda c: c.leaderless_since or 0):
        if not members.is_quorum(remaining):
            break
        remaining, time = remaining - {status.server}, status.leaderless_since
    return (
        time
        if time is not None
        else min((c.leaderless_since for c in unavailable.values() if c.leaderless_since), default=None)
    )
