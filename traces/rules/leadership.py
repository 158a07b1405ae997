"""Determines which servers lead at the end of the logs, and detects split brain.

A killed leader's log ends in the same way as a running leader's. A leader is therefore credible only while a quorum
supports it according to the learners' own logs, or to its own where theirs are missing.
"""

from __future__ import annotations

from itertools import combinations
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.traces.results.incident import SplitBrain

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping

    from zabcheck.traces.membership.members import RecordedEnsemble
    from zabcheck.traces.results.inventory import ServerInventory
    from zabcheck.traces.rules.server_state import ServerStatus

# The bug by which the members of a superseded configuration elect their own leader.
FORGOTTEN_RECONFIG_BUG = "reconfig-forgotten"
# The tolerated error of the estimated offset between two servers' clocks.
CLOCK_ERROR_SECONDS = 1.0


class LeaderGroup(NamedTuple):
    """A serving leader and the servers that support it, including itself."""

    leader: ServerStatus
    sids: frozenset[int]


def find_leader_groups(
    statuses: Mapping[int, ServerStatus], down: Collection[int], members: RecordedEnsemble
) -> list[LeaderGroup]:
    """Return the serving leaders that still have a quorum, the most credible first."""
    leaders = [
        status
        for status in statuses.values()
        if status.is_serving and status.role == "leading" and status.server not in down
    ]
    groups = [LeaderGroup(leader, _find_supporters(leader, statuses, leaders, down)) for leader in leaders]
    return sorted(
        (group for group in groups if group.leader.is_reported or _has_quorum(group, members)),
        key=lambda group: (group.leader.is_reported, group.leader.epoch),
        reverse=True,
    )


def _find_supporters(
    leader: ServerStatus,
    statuses: Mapping[int, ServerStatus],
    leaders: list[ServerStatus],
    down: Collection[int],
) -> frozenset[int]:
    """Return the leader and the servers that follow it, according to their logs or else to its log."""
    connected = leader.find_connected_learners()
    taken = {
        sid for other in leaders if other.epoch > leader.epoch for sid in other.find_connected_learners()
    }
    sids = {sid for sid in connected - taken if sid not in statuses or not statuses[sid].shows_leader}
    sids |= {
        status.server
        for status in statuses.values()
        if status.is_serving and status.last_serving_leader == leader.server
    }
    return frozenset(sids - leader.find_lost_learners().keys() - set(down)) | {leader.server}


def _has_quorum(group: LeaderGroup, members: RecordedEnsemble) -> bool:
    """Return whether the group is a quorum of the ensemble or of the leader's own server list.

    That list may differ from the ensemble's. The servers that activated the leader are a quorum of it.
    """
    activation = group.leader.role_state.activation
    return members.is_quorum(group.sids & frozenset(members.voters)) or bool(
        activation and activation.supporters and group.sids >= set(activation.supporters)
    )


def find_rival_leaders(
    groups: list[LeaderGroup],
    statuses: Mapping[int, ServerStatus],
    members: RecordedEnsemble,
    inventory: ServerInventory,
) -> SplitBrain | None:
    """Return the split brain, if leaders with disjoint quorums serve at the same time."""
    rivals: dict[int, LeaderGroup] = {}
    known_bug = None
    for newer, older in combinations(groups, 2):
        if newer.sids & older.sids:
            continue
        is_superseded = _uses_superseded_config(newer, older, members)
        if is_superseded or _are_concurrent(newer, older, statuses, inventory):
            rivals |= {group.leader.server: group for group in (newer, older)}
            known_bug = FORGOTTEN_RECONFIG_BUG if is_superseded else known_bug
    if not rivals:
        return None
    described = tuple((sid, tuple(sorted(group.sids - {sid}))) for sid, group in sorted(rivals.items()))
    return SplitBrain(described, known_bug=known_bug)


def _uses_superseded_config(newer: LeaderGroup, older: LeaderGroup, members: RecordedEnsemble) -> bool:
    """Return whether the older leader committed a reconfiguration under which only its own group is a quorum."""
    history, voters = members.config_history, frozenset(members.voters)
    return (
        history is not None
        and len(history.configurations) > 1
        and history.latest_committed.version.epoch <= older.leader.epoch
        and members.is_quorum(older.sids & voters)
        and not members.is_quorum(newer.sids & voters)
    )


def _are_concurrent(
    one: LeaderGroup, other: LeaderGroup, statuses: Mapping[int, ServerStatus], inventory: ServerInventory
) -> bool:
    """Return whether both leaders answered ``srvr``, or each group logged a line after the other's activation."""
    if one.leader.is_reported and other.leader.is_reported:
        return True

    def logs_after(group: LeaderGroup, rival: ServerStatus) -> bool:
        return rival.last_serving_start is not None and any(
            (inventory.read_last_line_time(sid) or statuses[sid].log_end_time or 0)
            > rival.convert_time(rival.last_serving_start, sid)
            for sid in group.sids & statuses.keys()
            if statuses[sid].is_serving
        )

    return logs_after(one, other.leader) and logs_after(other, one.leader)


def select_leader(
    groups: list[LeaderGroup], served: list[ServerStatus], statuses: Mapping[int, ServerStatus]
) -> int | None:
    """Return the leader, given the servers that have served since their start and are not known to be down."""
    if groups and groups[0].leader.is_reported:
        return groups[0].leader.server
    # Followers of a leader whose own log is missing or does not show its role.
    witnesses = [
        status
        for status in served
        if status.last_serving_leader is not None
        and not (status.last_serving_leader in statuses and statuses[status.last_serving_leader].shows_leader)
    ]
    witness = max(witnesses, key=lambda status: (status.is_serving, status.epoch), default=None)
    if groups and not (witness and _follows_later_leader(witness, groups[0].leader)):
        return groups[0].leader.server
    leading = max(
        (status for status in served if status.role == "leading"),
        key=lambda status: status.epoch,
        default=None,
    )
    if witness and (leading is None or _follows_later_leader(witness, leading)):
        return witness.last_serving_leader
    return leading.server if leading else None


def _follows_later_leader(follower: ServerStatus, leader: ServerStatus) -> bool:
    """Return whether a server, which follows another leader, joined that one after ``leader`` was established.

    Some releases log a follower's epoch only with the first write, so the clocks decide otherwise.
    """
    if not follower.is_serving or follower.epoch > leader.epoch:
        return follower.is_serving
    contact, role = leader.last_learner_events.get(follower.server), follower.role_state.role_event
    time = contact.wall if contact else leader.last_serving_start
    if role is None or role.wall is None or time is None:
        return False
    return role.wall > leader.convert_time(time, follower.server) + CLOCK_ERROR_SECONDS
