"""The state that an ensemble is in at the end of its logs, as plain data: the first thing that an operator asks for.

Several findings may have one cause, such as a disk that somebody emptied; that is one incident.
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

MAX_JOIN_ATTEMPTS = 3
"""Attempts to join that end for the same reason, after which a server is not on its way, but stuck."""
ELECTION_GRACE_SECONDS = 5.0
"""Seconds that a server may look for a leader before anybody misses one.

An ensemble that is stopped loses its leader too, and its last server looks on for a moment. Its log shows that each
time that it has waited for votes: after 3 seconds, and after 6.
"""
MAX_CONNECT_ATTEMPTS = 6
"""Attempts to reach another server that take longer than that, if a log has no times: the time between them doubles."""


@dataclass(frozen=True)
class ReportedError:
    """A reason that a server gives, as often as it gave it since it last served."""

    server: int
    about: Literal["start", "stop", "join", "reach", "listen", "id"]
    """it does not start; it ended by itself; it does not come to serve with a leader; it cannot connect to another; it
    cannot listen for elections; another has its id"""
    reason: str
    times: int
    first: str
    last: str
    at: str
    """the place in its log where it was said first"""
    to: int | None = None
    address: str | None = None


@dataclass(frozen=True)
class ReplacedDisk:
    """A server that came back with an empty disk, or an older one."""

    server: int
    when: str
    had: Hex
    """the last zxid that its log shows from before; it may have had later ones"""
    has: Hex
    """the last zxid on the disk that it came back with"""


@dataclass(frozen=True)
class DamagedFile:
    """A file that a server cannot start with."""

    server: int
    what: str
    """file, place, and what is wrong there"""
    last: Hex | None
    """the last zxid before it"""


@dataclass(frozen=True)
class DataLoss:
    """Transactions that were acknowledged, and that the epoch established at ``when`` began without."""

    after: Hex
    until: Hex
    """the last of them that a log shows; there may have been later ones"""
    when: str
    still_on: tuple[int, ...] = ()
    """servers that cannot join, and have them on disk"""


@dataclass(frozen=True)
class Incident:
    """The state of an ensemble at the end of its logs."""

    leader: int | None
    is_outage: bool
    """no leader, for longer than an election takes"""
    since: str
    """the time from which on there is this leader, or none"""
    followers: tuple[int, ...]
    parted: tuple[tuple[int, str], ...]
    """followers that the leader lost while the ensemble went on, and that did not come back, each with the time"""
    voters: tuple[int, ...]
    needed: int
    """the number of voters that a leader needs; 0 if it is not their number that counts"""
    left: tuple[int, ...]
    """voters that may be up and reach each other"""
    out: tuple[int, ...]
    """servers that cannot start, or cannot join"""
    complaints: tuple[ReportedError, ...] = ()
    replaced: tuple[ReplacedDisk, ...] = ()
    loss: DataLoss | None = None
    damages: tuple[DamagedFile, ...] = ()
    sound: tuple[int, Hex] | None = None
    """the server whose sound disk goes furthest, if any is damaged, and the last zxid there"""
    changed: str | None = None
    """the reason why it is known that the ensemble changed, or that its servers have different lists"""

    @property
    def needs_help(self) -> bool:
        """True if somebody has to do something before all is well."""
        return self.is_outage or bool(self.out)


def format_log_time(wall: float | None) -> str:
    """A time as logs write it, to the second; empty if no calendar has it. Some layouts have no date."""
    try:
        time = None if wall is None else datetime.fromtimestamp(wall, UTC)
    except (ValueError, OverflowError, OSError):
        time = None
    if time is None:
        return ""
    return time.strftime("%H:%M:%S" if time.year == 1970 else "%Y-%m-%d %H:%M:%S")


def build_incident(careers: Mapping[int, ServerStatus], members: RecordedEnsemble) -> Incident | None:
    """The state that these servers are in at last; nothing if no log tells of any."""
    if not any(career.status_known for career in careers.values()):
        return None
    out = {career.server: career for career in careers.values() if _is_unavailable(career)}
    gone = out.keys() | {sid for career in out.values() for sid in _find_stopped_peers(career, careers)}
    with_leader = [
        career for career in careers.values() if career.served_since_start and career.server not in gone
    ]
    leader = _find_leader(with_leader, careers.keys())
    if leader is None:
        unreached = {c.to for career in out.values() for c in career.list_complaints() if c.about == "reach"}
        gone |= {sid for sid in unreached if sid is not None and sid not in careers}
    left = frozenset(members.voters) - gone
    is_outage = bool(out.keys() & set(members.voters)) and not members.is_quorum(left)
    if is_outage:
        leader = None
        with_leader = []
    following = [career for career in with_leader if career.last_serving_leader == leader]
    parted = (
        _find_departed_learners(careers[leader], members) if leader is not None and leader in careers else {}
    )
    since = min(
        (career.last_serving_start for career in following if career.last_serving_start is not None),
        default=None,
    )
    return Incident(
        leader=leader,
        is_outage=is_outage,
        since=format_log_time(_find_quorum_loss_time(out, gone, members) if is_outage else since),
        followers=tuple(sorted({career.server for career in following} - {leader} - parted.keys())),
        parted=tuple((c.server, format_log_time(parted[c.server])) for c in following if c.server in parted),
        voters=members.voters,
        needed=len(members.voters) // 2 + 1 if isinstance(members.quorums, Majority) else 0,
        left=tuple(
            sorted(
                left
                | (set(members.voters) & {career.server for career in out.values() if not career.is_stopped})
            )
        ),
        out=tuple(sorted(out)),
        complaints=tuple(c for _, career in sorted(out.items()) for c in career.list_complaints()),
    )


def _find_departed_learners(leader: ServerStatus, members: RecordedEnsemble) -> dict[int, float]:
    """The learners that a leader lost while it led, not because the whole ensemble was stopped."""
    lost = leader.find_lost_learners()
    if members.is_quorum(frozenset(members.voters) - lost.keys()):
        return lost
    end = max(lost.values(), default=0.0)
    return {sid: time for sid, time in lost.items() if end - time >= ELECTION_GRACE_SECONDS}


def _is_unavailable(career: ServerStatus) -> bool:
    """True if a server is not just on its way to serve when its log ends."""
    if career.is_serving:
        return False
    if career.is_stopped or career.count_most_repeated_error("join") >= MAX_JOIN_ATTEMPTS:
        return True
    if career.log_end_time is None:
        return career.count_most_repeated_error("reach") >= MAX_CONNECT_ATTEMPTS
    if career.looking_since is None:
        return False
    return career.log_end_time - career.looking_since >= ELECTION_GRACE_SECONDS


def _find_stopped_peers(career: ServerStatus, careers: Mapping[int, ServerStatus]) -> Iterator[int]:
    """Servers that refused a connection after the end of their logs. One that serves may log nothing for long."""
    for (about, reason, *more), told in career.errors.items():
        other = careers.get(more[0]) if about == "reach" else None
        if other is not None and "refused" in reason and (told.last.wall or 0) > (other.log_end_time or 0):
            yield other.server


def _find_leader(careers: list[ServerStatus], heard: Container[int]) -> int | None:
    """The leader of the latest epoch, or else one that is not heard itself, and that others follow."""
    leading = [career for career in careers if career.role == "leading"]
    if leading:
        return max(leading, key=lambda career: career.epoch).server
    return next(
        (
            c.last_serving_leader
            for c in careers
            if c.last_serving_leader is not None and c.last_serving_leader not in heard
        ),
        None,
    )


def _find_quorum_loss_time(
    out: Mapping[int, ServerStatus], gone: set[int], members: RecordedEnsemble
) -> float | None:
    """The time at which the servers that were left were no quorum any longer."""
    left = frozenset(members.voters) - (gone - out.keys())
    time = None
    for career in sorted(out.values(), key=lambda c: c.leaderless_since or 0):
        if not members.is_quorum(left):
            break
        left, time = left - {career.server}, career.leaderless_since
    return (
        time
        if time is not None
        else min((c.leaderless_since for c in out.values() if c.leaderless_since), default=None)
    )
