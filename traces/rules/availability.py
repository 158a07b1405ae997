"""Decides from a server's status whether the server is available at the end of its log.

Unavailability needs positive evidence. A log without INFO lines shows that a server lost its leader but not that the
server found the next one, and a sampled log may omit either.
"""

from __future__ import annotations

import math
import re
from typing import TYPE_CHECKING

from zabcheck.traces.results.incident import UnknownStateReason

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from zabcheck.traces.membership.members import RecordedEnsemble
    from zabcheck.traces.results.inventory import ServerInventory
    from zabcheck.traces.rules.server_state import ErrorOccurrences, ServerStatus

# A server whose attempts to join fail this often with the same error is considered stuck.
MAX_JOIN_ATTEMPTS = 3
# A server may be leaderless for this long before it counts as unavailable. An ensemble that is shut down also loses
# its leader, and its last server keeps looking briefly. It logs a notification timeout after 3 seconds and after 6.
ELECTION_GRACE_SECONDS = 5.0
# The grace period of an election that cannot succeed, because too many voters are known to be stopped.
NO_QUORUM_GRACE_SECONDS = 1.0
# For logs without timestamps: this many connection attempts outlast the grace period, since the delay doubles.
MAX_CONNECT_ATTEMPTS = 6
# Errors that also end a role in which the server was serving, so a repetition does not prove a failure to join.
LOST_CONNECTION_PATTERN = re.compile(
    "EOF|[Cc]onnect|[Ss]ocket|[Tt]imed out|Broken pipe|[Ii]nterrupt|followers|quorum"
)


def is_unavailable(
    status: ServerStatus,
    statuses: Mapping[int, ServerStatus],
    members: RecordedEnsemble,
    inventory: ServerInventory,
) -> bool:
    """Return whether the server has stopped or is stuck at the end of its log, rather than serving or joining."""
    if status.is_serving:
        return False
    if status.is_reported_down or status.disk_error is not None:
        return True
    if status.steps.is_sampled or not status.logs_info:
        return _ends_with_failure(status, inventory) or _lacks_running_quorum(
            status, statuses, members, inventory
        )
    if status.is_stopped or status.count_most_repeated_error("join") >= MAX_JOIN_ATTEMPTS:
        return True
    if status.has_unlogged_role or not status.is_election_logged:
        return False
    if status.role_state.is_in_role and not status.count_most_repeated_error("join"):
        return False  # the first attempt to join is in progress
    if status.log_end_time is None:
        return status.count_most_repeated_error("reach") >= MAX_CONNECT_ATTEMPTS
    if status.looking_since is None:
        return False
    if status.log_end_time - status.looking_since >= ELECTION_GRACE_SECONDS:
        return True
    stopped = {
        *find_stopped_peers(status, statuses),
        *(sid for sid, _ in _list_refusals(status) if sid not in statuses),
    }
    if not status.has_vote_timeout or members.is_quorum(frozenset(members.voters) - stopped):
        return False
    end = inventory.read_last_line_time(status.server) or status.log_end_time
    return end - status.looking_since >= NO_QUORUM_GRACE_SECONDS


def _ends_with_failure(status: ServerStatus, inventory: ServerInventory) -> bool:
    """Return whether the log's last lines are a fatal error or a repeated failure to join."""
    times = [
        occurrences.last.wall
        for (activity, reason, *_), occurrences in status.errors.items()
        if activity == "join"
        and occurrences.count >= MAX_JOIN_ATTEMPTS
        and occurrences.cause is None
        and not LOST_CONNECTION_PATTERN.search(reason)
    ]
    if status.is_stopped:
        times.append(status.stop_time)
    if not times:
        return False
    end = inventory.read_last_line_time(status.server) or status.log_end_time
    return any(time is None or end is None or end - time < status.EXIT_SECONDS for time in times)


def _lacks_running_quorum(
    status: ServerStatus,
    statuses: Mapping[int, ServerStatus],
    members: RecordedEnsemble,
    inventory: ServerInventory,
) -> bool:
    """Return whether the log ends with refused connections to so many peers that no quorum can remain.

    The peers' own logs must have ended before the refusals began, which rules out a restart.
    """
    refusals = [
        (sid, occurrences.first.wall or 0, occurrences.last.wall or 0)
        for sid, occurrences in _list_refusals(status)
        if sid in statuses
    ]
    stopped = {
        sid
        for sid, first, last in refusals
        if last - first >= ELECTION_GRACE_SECONDS
        and (status.log_end_time or 0) - last < ELECTION_GRACE_SECONDS
        and (inventory.read_last_line_time(sid) or math.inf) <= status.convert_time(first, sid)
    }
    return bool(stopped) and not members.is_quorum(frozenset(members.voters) - stopped)


def _list_refusals(status: ServerStatus) -> Iterator[tuple[int, ErrorOccurrences]]:
    """Yield the peers that refused the server's connections since it last served, with the occurrences."""
    for (activity, reason, *peer), occurrences in status.errors.items():
        if activity == "reach" and peer[0] is not None and occurrences.cause is None and "refused" in reason:
            yield peer[0], occurrences


def find_stopped_peers(status: ServerStatus, statuses: Mapping[int, ServerStatus]) -> Iterator[int]:
    """Yield the servers that refused this server's connection after their own logs ended.

    Silence alone does not show that a server is down, because a healthy server may log nothing for a long time.
    """
    for sid, occurrences in _list_refusals(status):
        peer = statuses.get(sid)
        if (
            peer
            and not peer.is_reported
            and status.convert_time(occurrences.last.wall, sid) > (peer.log_end_time or 0)
        ):
            yield sid


def explain_unknown_state(status: ServerStatus) -> UnknownStateReason | None:
    """Return the reason why the log of a server that is not unavailable does not show its state, if there is one.

    A server that served until just before its log ends has a known state, because every shutdown looks like that.
    """
    if status.is_reported:
        return None
    if status.steps.is_sampled or status.has_unlogged_role:
        return UnknownStateReason.SAMPLED_LOG
    if status.is_serving:
        return None
    if not status.logs_info or not (status.status_known or status.role_state.start_event):
        return UnknownStateReason.NO_ROLE_LOGGED
    leaderless_seconds = (status.log_end_time or 0) - (status.looking_since or 0)
    # The assumed voters may be wrong, so an election that waits for stopped peers is no sign of a shutdown.
    is_stalled = status.has_vote_timeout and any(_list_refusals(status))
    grace = NO_QUORUM_GRACE_SECONDS if is_stalled else ELECTION_GRACE_SECONDS
    if status.served_since_start and leaderless_seconds < grace:
        return None
    if status.served_since_start and not status.is_election_logged:
        return UnknownStateReason.NO_ROLE_LOGGED
    return UnknownStateReason.STILL_JOINING
