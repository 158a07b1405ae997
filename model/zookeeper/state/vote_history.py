"""The interface between FastLeaderElection and Zab: which servers an election may choose as leader.

A vote can be delivered long after its sender has crashed or followed another leader, so the servers' current
histories do not constrain the outcome. The interface is therefore stated over all votes of a run: a server is
*eligible* once a quorum has entered an election with a vote that is no better than one of that server's own.

``--election abstract`` elects any eligible server, and `presets.voter` checks that the vote-by-vote election elects
no other. Both call `is_eligible`.
"""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import TYPE_CHECKING

from zabcheck.checker import Cell

if TYPE_CHECKING:
    from zabcheck.model.transaction import Zxid
    from zabcheck.model.zookeeper.scope import Scope
    from zabcheck.model.zookeeper.state.messages import Vote


def rank_vote(vote: Vote) -> tuple[int, Zxid, int]:
    """Return the sort key of a vote. It is independent of `is_better_vote`, which is the code under test."""
    return vote.epoch, vote.zxid, vote.leader


def can_support(own: Vote, candidate: Vote) -> bool:
    """Return whether a server whose vote for itself is ``own`` may vote for ``candidate``."""
    return rank_vote(own) <= rank_vote(candidate)


def is_eligible(scope: Scope, highest: Vote, lowest: Iterable[Vote]) -> bool:
    """Return whether a server may lead, given its highest vote for itself and each server's lowest."""
    return scope.is_quorum(frozenset(own.leader for own in lowest if can_support(own, highest)))


@dataclass(frozen=True)
class CastVotes:
    """The votes that servers have cast for themselves. Votes that cannot make another server eligible are dropped."""

    eligible: frozenset[int] = frozenset()
    lowest: tuple[Vote, ...] = ()  # at most one per server, sorted by id
    highest: tuple[Vote, ...] = ()  # likewise

    def __str__(self) -> str:
        lowest, highest = (", ".join(map(str, votes)) for votes in (self.lowest, self.highest))
        return f"eligible {sorted(self.eligible)}, lowest votes [{lowest}], highest votes [{highest}]"


def _add_vote(cast: CastVotes, vote: Vote, scope: Scope) -> CastVotes:
    lowest = {own.leader: own for own in sorted((*cast.lowest, vote), key=rank_vote, reverse=True)}
    highest = {own.leader: own for own in sorted((*cast.highest, vote), key=rank_vote)}
    eligible = cast.eligible | {sid for sid in highest if is_eligible(scope, highest[sid], lowest.values())}
    if eligible.issuperset(scope.voters):
        return CastVotes(eligible)
    return CastVotes(
        eligible,
        tuple(lowest[sid] for sid in sorted(lowest)),
        tuple(highest[sid] for sid in sorted(highest.keys() - eligible)),
    )


def _has_eligible(cast: CastVotes, sid: int) -> bool:
    return sid in cast.eligible


class VoteHistory(Cell[CastVotes]):
    """The history variable that determines the eligible servers. A server never loses its eligibility."""

    def record(self, vote: Vote, scope: Scope) -> None:
        """Record a LOOKING server's vote for itself."""
        self.apply(_add_vote, vote, scope)

    def allows(self, leader: int) -> bool:
        """Return whether an election may end with ``leader`` as its result."""
        return self.view(_has_eligible, leader)
