"""Computes how many further failures a serving ensemble tolerates."""

from collections.abc import Mapping
from dataclasses import replace
from itertools import chain
from typing import TYPE_CHECKING

from zabcheck.model.quorums import Hierarchical
from zabcheck.traces.event import LearnerLost
from zabcheck.traces.history.reducer import ELECTION_GRACE_SECONDS
from zabcheck.traces.incidents.leadership import find_departed_learners, list_joined_learners

if TYPE_CHECKING:
    from zabcheck.model.quorums import Group, QuorumVerifier
    from zabcheck.traces.history.server import ServerHistory
    from zabcheck.traces.membership.members import RecordedEnsemble
    from zabcheck.traces.results.incident import Incident


def add_tolerance(
    incident: Incident, histories: Mapping[int, ServerHistory], members: RecordedEnsemble
) -> Incident:
    """Return the incident with its missing voters and the number of failures that the serving voters tolerate.

    A voter without evidence does not count as serving. It is missing only if the leader's log covers the whole epoch.
    """
    if incident.leader is None or incident.split_brain or incident.anonymous is not None:
        return incident
    voters, leader = frozenset(members.voters), histories.get(incident.leader)
    missing = {*incident.out, *incident.down, *incident.absent, *(sid for sid, _ in incident.parted)}
    serving = {incident.leader, *incident.followers}
    if leader and leader.is_serving:
        missing |= find_departed_learners(leader, members).keys() - serving
        serving |= list_joined_learners(leader)
        if leader.activation:
            missing |= voters - serving
    if leader:
        stopped_last = _find_stopped_in_shutdown(
            leader, [histories[sid] for sid in serving & histories.keys()]
        )
        stopped_last -= {*incident.out, *incident.down}
        serving, missing = serving | stopped_last, missing - stopped_last
    missing &= voters
    if not missing and not voters <= serving:
        return incident
    return replace(
        incident,
        missing_voters=tuple(sorted(missing)),
        tolerated_failures=count_tolerated_failures(members.quorums, frozenset(serving - missing)),
    )


def _find_stopped_in_shutdown(leader: ServerHistory, serving: list[ServerHistory]) -> set[int]:
    """Return the learners that the leader lost just before the logs end with the loss of the leader itself."""
    ends = [
        history.convert_time(history.leaderless_since, leader.server)
        for history in serving
        if history.has_served_since_start and not history.is_serving
    ]
    lost = leader.find_learners(LearnerLost)
    others = {history.server for history in serving if history.is_serving} - lost.keys() - {leader.server}
    is_shutdown = ends and not (leader.is_serving and others)
    return {sid for sid, time in lost.items() if is_shutdown and max(ends) - time < ELECTION_GRACE_SECONDS}


def count_tolerated_failures(quorums: QuorumVerifier, serving: frozenset[int]) -> int | None:
    """Return how many of the ``serving`` voters may fail, whichever they are, or ``None`` if they are no quorum.

    The worst failures break the cheapest groups first, and a group by its heaviest members.
    """
    remaining = set(serving & quorums.voters)
    if not quorums.contains_quorum(remaining):
        return None
    worst = sorted(remaining)
    if isinstance(quorums, Hierarchical):
        cuts = sorted((_find_cut(quorums, group, remaining) for group in quorums.groups), key=len)
        worst = list(chain.from_iterable(cuts))
    return next(
        (
            count
            for count in range(len(worst))
            if not quorums.contains_quorum(remaining - {*worst[: count + 1]})
        ),
        0,
    )


def _find_cut(quorums: Hierarchical, group: Group, serving: set[int]) -> list[int]:
    """Return a smallest set of servers without which a group has no majority."""
    members, cut = sorted(group.sids & serving, key=quorums.weight), []
    while members and 2 * sum(map(quorums.weight, members)) > quorums.group_weight(group):
        cut.append(members.pop())
    return cut
