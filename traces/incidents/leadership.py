"""Determines which servers lead at the end of the logs, and detects split brain.

A killed leader's log ends in the same way as a running leader's. A leader is therefore credible only while a quorum
supports it according to the learners' own logs, or to its own where theirs are missing.
"""

from collections.abc import Collection, Mapping
from itertools import combinations
from typing import TYPE_CHECKING, NamedTuple

from msgspec.structs import replace

from zabcheck.traces.event import LearnerCame, LearnerLost, Notified
from zabcheck.traces.history.reducer import ELECTION_GRACE_SECONDS
from zabcheck.traces.history.server import State
from zabcheck.traces.results.incident import SplitBrain

if TYPE_CHECKING:
    from zabcheck.traces.history.server import ServerHistory
    from zabcheck.traces.membership.members import RecordedEnsemble
    from zabcheck.traces.results.inventory import ServerInventory

# The bug by which the members of a superseded configuration elect their own leader.
FORGOTTEN_RECONFIG_BUG = "reconfig-forgotten"
# The tolerated error of the estimated offset between two servers' clocks.
CLOCK_ERROR_SECONDS = 1.0


class LeaderGroup(NamedTuple):
    """A serving leader and the servers that support it, including itself."""

    leader: ServerHistory
    sids: frozenset[int]


def find_leader_groups(
    histories: Mapping[int, ServerHistory], down: Collection[int], members: RecordedEnsemble
) -> list[LeaderGroup]:
    """Return the serving leaders that still have a quorum, the most credible first."""
    leaders = [
        history
        for history in histories.values()
        if history.is_serving and history.last_role == "leading" and history.server not in down
    ]
    groups = [LeaderGroup(leader, _find_supporters(leader, histories, leaders, down)) for leader in leaders]
    # A leader goes on reporting its mode for up to syncLimit ticks after it has lost its quorum.
    responsive = frozenset(members.voters) - {sid for sid, history in histories.items() if history.is_down}
    may_have_quorum = members.may_use_oracle or members.is_quorum(responsive)
    return sorted(
        (
            group
            for group in groups
            if (group.leader.reported_mode and may_have_quorum) or _has_quorum(group, members)
        ),
        key=lambda group: (group.leader.reported_mode is not None, group.leader.disk.epoch),
        reverse=True,
    )


def _find_supporters(
    leader: ServerHistory,
    histories: Mapping[int, ServerHistory],
    leaders: list[ServerHistory],
    down: Collection[int],
) -> frozenset[int]:
    """Return the leader and the servers that follow it, according to their logs or else to its log."""
    connected = leader.find_learners(LearnerCame).keys()
    taken = {
        sid
        for other in leaders
        if other.disk.epoch > leader.disk.epoch
        for sid in other.find_learners(LearnerCame)
    }
    sids = {sid for sid in connected - taken if sid not in histories or not _shows_leader(histories[sid])}
    sids |= {
        history.server
        for history in histories.values()
        if history.is_serving and history.last_served.leader == leader.server
    }
    return frozenset(sids - leader.find_learners(LearnerLost).keys() - set(down)) | {leader.server}


def _shows_leader(history: ServerHistory) -> bool:
    """Return whether the server's own evidence would show that it has no leader, or which one it has."""
    if history.is_serving:
        return history.current.leader is not None
    is_known = history.find_period(*set(State) - {State.STARTING}).state is not State.UNKNOWN
    return bool(history.reported_mode) or (history.logs_every_state and is_known)


def _has_quorum(group: LeaderGroup, members: RecordedEnsemble) -> bool:
    """Return whether the group is a quorum of the ensemble or of the leader's own server list.

    That list may differ from the ensemble's. The servers that activated the leader are a quorum of it.
    """
    activation = group.leader.activation
    return members.is_quorum(group.sids & frozenset(members.voters)) or bool(
        activation and activation.supporters and group.sids >= set(activation.supporters)
    )


def find_rival_leaders(
    groups: list[LeaderGroup],
    histories: Mapping[int, ServerHistory],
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
        if is_superseded or _are_concurrent(newer, older, histories, inventory):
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
        and history.latest_committed.version.epoch <= older.leader.disk.epoch
        and members.is_quorum(older.sids & voters)
        and not members.is_quorum(newer.sids & voters)
    )


def _are_concurrent(
    one: LeaderGroup, other: LeaderGroup, histories: Mapping[int, ServerHistory], inventory: ServerInventory
) -> bool:
    """Return whether both leaders answered ``srvr``, or each group logged a line after the other's activation.

    Groups that never exchanged a message may have any offset between their clocks, so their lines have no order.
    """
    if one.leader.reported_mode and other.leader.reported_mode:
        return True

    def logs_after(group: LeaderGroup, rival: ServerHistory) -> bool:
        return rival.last_served.time is not None and any(
            (inventory.read_last_line_time(sid) or histories[sid].log_end_time or 0)
            > rival.convert_time(rival.last_served.time, sid)
            for sid in group.sids & histories.keys()
            if histories[sid].is_serving and sid in rival.clock_offsets
        )

    return logs_after(one, other.leader) and logs_after(other, one.leader)


def select_leader(
    groups: list[LeaderGroup], served: list[ServerHistory], histories: Mapping[int, ServerHistory]
) -> int | None:
    """Return the leader, given the servers that have served since their start and are not known to be down."""
    if groups and groups[0].leader.reported_mode:
        return groups[0].leader.server
    # Followers of a leader whose own log is missing or does not show its role.
    witnesses = [
        history
        for history in served
        if history.last_served.leader is not None
        and not (
            history.last_served.leader in histories and _shows_leader(histories[history.last_served.leader])
        )
    ]
    witness = max(witnesses, key=lambda history: (history.is_serving, history.disk.epoch), default=None)
    if groups and not (witness and _follows_later_leader(witness, groups[0].leader)):
        return groups[0].leader.server
    # A notification shows the state LEADING also while the leader waits for a quorum.
    leading = max(
        (
            history
            for history in served
            if history.last_role == "leading" and not isinstance(history.last_served.start, Notified)
        ),
        key=lambda history: history.disk.epoch,
        default=None,
    )
    if witness and (leading is None or _follows_later_leader(witness, leading)):
        return witness.last_served.leader
    return leading.server if leading else None


def correct_inferred_leaders(histories: Mapping[int, ServerHistory]) -> dict[int, ServerHistory]:
    """Return the histories with each serving learner assigned to the latest leader that accepted it.

    A follower's log does not name its leader, which is inferred from notifications that may be stale.
    """
    corrected = dict(histories)
    leaders = (history for history in histories.values() if history.is_serving and history.activation)
    for leader in sorted(leaders, key=lambda history: history.disk.epoch):
        for sid in (list_joined_learners(leader) & histories.keys()) - {leader.server}:
            learner, period = histories[sid], histories[sid].current
            inferred = histories.get(period.leader) if period.leader is not None else None
            if (
                period.role in ("following", "observing")
                and not (
                    inferred
                    and inferred.is_serving
                    and inferred.activation
                    and inferred.disk.epoch >= leader.disk.epoch
                )
                and learner.role_event
                and learner.is_serving
                and not _follows_later_leader(learner, leader)
            ):
                corrected[sid] = replace(
                    learner, periods=(*learner.periods[:-1], replace(period, leader=leader.server))
                )
    return corrected


def joined_current_term(history: ServerHistory, leader: ServerHistory) -> bool:
    """Return whether a server serves in the epoch that the leader's evidence ends in, and not in a later one."""
    if not (history.is_serving and leader.is_serving and leader.disk.epoch):
        return False
    return history is leader or bool(leader.reported_mode) or not _follows_later_leader(history, leader)


def list_joined_learners(leader: ServerHistory) -> set[int]:
    """Return the servers that joined a leader in its current role, even if they have left."""
    return {*leader.learners, *(leader.activation.supporters if leader.activation else ())}


def find_departed_learners(leader: ServerHistory, members: RecordedEnsemble) -> dict[int, float]:
    """Return the learners that the leader lost, with the times, except those lost in a shutdown of the ensemble."""
    lost = leader.find_learners(LearnerLost)
    if members.is_quorum(frozenset(members.voters) - lost.keys()):
        return lost
    end = max(lost.values(), default=0.0)
    return {sid: time for sid, time in lost.items() if end - time >= ELECTION_GRACE_SECONDS}


def _follows_later_leader(follower: ServerHistory, leader: ServerHistory) -> bool:
    """Return whether a server, which follows another leader, joined that one after ``leader`` was established.

    Some releases log a follower's epoch only with the first write, so the clocks decide otherwise.
    """
    if not follower.is_serving or follower.disk.epoch > leader.disk.epoch:
        return follower.is_serving
    contact, role = leader.learners.get(follower.server), follower.role_event
    time = contact.wall if contact else leader.last_served.time
    if role is None or role.wall is None or time is None:
        return False
    return role.wall > leader.convert_time(time, follower.server) + CLOCK_ERROR_SECONDS
