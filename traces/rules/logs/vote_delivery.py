"""Votes on their way: what a server receives is what its sender has in its own log.

A server that looks for a leader sends each vote to itself as well, and that copy is in its log. So a vote that another
server has from it, or a capture, must be there. What may be missing is the last one before its death, and what came
behind the end of its log, or before its beginning if older files are gone. Hence a vote is judged only if a later one
from the same sender, received in the same place, is in the sender's log; and an earlier one too, unless the log shows
the sender's very first start.

A server that does not vote is told the leader of the election before, in the new round, by those that look for the
next one, and for a moment even by those that have just found him (``WorkerReceiver.run``). Of that no log has a copy.
For that moment those that vote are told, too, of the leader before, in his round: by a server that has its new role
already, and the old vote still (``QuorumPeer.setCurrentVote``).
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NamedTuple, TypeAlias

from zabcheck.traces.event import (
    Activated,
    Ballot,
    ElectionBegan,
    ElectionRestarted,
    EpochSet,
    Notified,
    RoleTaken,
    Started,
)
from zabcheck.traces.membership.members import is_unset
from zabcheck.traces.rules.base import Rule, declare_property

if TYPE_CHECKING:
    from zabcheck.traces.rules.base import EventHandlers, ValidationContext

VOTE_DELIVERY = "VoteDelivery"
LEADER_NAMED = "LeaderNamed"


class VoteValue(NamedTuple):
    """A candidate, as a vote describes it."""

    leader: int
    zxid: int
    epoch: int


ObservedVote: TypeAlias = Notified | Ballot


@dataclass
class SenderVoteLog:
    """The votes in a server's own log."""

    votes_by_round: dict[int, set[VoteValue]] = field(default_factory=lambda: defaultdict(set))
    """by round, those of it and the last of the round before: an answer may have the new round and the old vote"""
    covers_first_start: bool = False
    """its log begins with its very first start: it had no epoch on disk"""
    last_vote: VoteValue | None = None
    round: int = 0
    is_looking: bool = False
    awaits_own_vote: bool = False
    """none of its votes in this election has come back to it"""
    incomplete_from_round: int | None = None
    """it died before its votes had come back: of this round or a later one its log may lack a vote"""

    def end_incarnation(self) -> None:
        """Its process is over, and what it sent at the end may not be in its log."""
        if (self.is_looking or self.awaits_own_vote) and (
            self.incomplete_from_round is None or self.round < self.incomplete_from_round
        ):
            self.incomplete_from_round = self.round
        self.is_looking, self.awaits_own_vote, self.round, self.last_vote = False, False, 0, None

    def record_vote(self, cast: VoteValue, round_: int) -> None:
        """Its own copy of a vote."""
        if round_ != self.round and self.last_vote is not None:
            self.votes_by_round[round_].add(self.last_vote)
        self.votes_by_round[round_].add(cast)
        self.last_vote, self.round, self.awaits_own_vote = cast, round_, False

    def record_epoch(self, epoch: int) -> None:
        """Its role has an epoch now, and so has its vote; who leaves the role may answer with that once more."""
        if self.last_vote is not None:
            self.votes_by_round[self.round].add(self.last_vote._replace(epoch=epoch))

    def contains(self, event: ObservedVote) -> bool:
        """True if a vote is in its log, or one that a server may make of what is."""
        return _get_vote_value(event) in self.votes_by_round.get(event.round, ())

    def may_be_unlogged(self, event: ObservedVote) -> bool:
        """True if it may have died before it had its own copy of a vote."""
        return self.incomplete_from_round is not None and event.round >= self.incomplete_from_round


class VoteDeliveryRule(Rule):
    """Votes received, and captured, against those sent."""

    properties = (
        declare_property(
            VOTE_DELIVERY,
            "logs of two servers, or of one and a packet capture",
            "The log of the sender has the vote.",
        ),
        declare_property(LEADER_NAMED, "logs of servers, or a packet capture"),
    )

    def __init__(self, ledger: ValidationContext) -> None:
        super().__init__(ledger)
        known = self.members.config_history.configurations if self.members.config_history else ()
        self._permanent_voters = frozenset(self.members.voters).intersection(*(each.voters for each in known))
        """the servers that vote in every configuration"""
        self._vote_logs: dict[int, SenderVoteLog] = defaultdict(SenderVoteLog)
        self._observed_votes: dict[tuple[str, int], list[ObservedVote]] = defaultdict(list)
        """by place and sender, the votes of servers that look for a leader; those sent again left out"""
        self._highest_rounds: dict[tuple[str, int], int] = defaultdict(int)
        """by place and sender, the highest round that it was in"""

    def get_handlers(self) -> EventHandlers:
        """By votes, and what ends the life or the search of a server."""
        return {
            Started: lambda e: self._vote_logs[e.server or 0].end_incarnation(),
            ElectionRestarted: lambda e: self._vote_logs[e.server or 0].end_incarnation(),
            EpochSet: self._on_epoch_set,
            Activated: lambda e: self._vote_logs[e.server or 0].record_epoch(int(e.epoch)),
            ElectionBegan: self._on_election_began,
            RoleTaken: self._on_role_taken,
            Notified: self._on_notified,
            Ballot: lambda e: self._record_observed_vote(e, e.server, e.to),
        }

    def _on_epoch_set(self, event: EpochSet) -> None:
        voter = self._vote_logs[event.server or 0]
        voter.covers_first_start |= event.epoch == 0 and not voter.votes_by_round
        voter.record_epoch(int(event.epoch))

    def _on_election_began(self, event: ElectionBegan) -> None:
        voter = self._vote_logs[event.server or 0]
        voter.is_looking = voter.awaits_own_vote = True

    def _on_role_taken(self, event: RoleTaken) -> None:
        self._vote_logs[event.server or 0].is_looking = False

    def _on_notified(self, event: Notified) -> None:
        if event.sender != event.server:
            self._record_observed_vote(event, event.sender, event.server)
        elif event.state == "looking":
            self._vote_logs[event.sender].record_vote(_get_vote_value(event), event.round)

    def _record_observed_vote(self, event: ObservedVote, sender: int | None, to: int | None) -> None:
        if sender is None or not {sender, to} <= self._permanent_voters:
            return
        if event.state in ("leading", "following"):
            self._check_role_matches_leader(event, sender)
        if not is_unset(event.round):
            self._highest_rounds[event.track, sender] = max(
                self._highest_rounds[event.track, sender], event.round
            )
        if event.state != "looking":
            return
        votes = self._observed_votes[event.track, sender]
        if (
            not votes
            or _get_vote_value(votes[-1]) != _get_vote_value(event)
            or votes[-1].round != event.round
        ):
            votes.append(event)

    def _check_role_matches_leader(self, event: ObservedVote, sender: int) -> None:
        if is_unset(event.round) or event.round < self._highest_rounds[event.track, sender]:
            return
        named = event.leader == sender
        if not self.context.judge(LEADER_NAMED, named == (event.state == "leading")):
            self.report(
                LEADER_NAMED,
                server=sender,
                observed=f"server {sender} says that it is {event.state}, with leader {event.leader}",
                allowed="a leader that names itself, a follower that names another",
                guard=f"(leader == sender) == (it leads): {named} == {event.state == 'leading'}",
                events=(event,),
            )

    def finish(self) -> None:
        """Look for every vote in its sender's log, at the end of which a vote may not have come back either."""
        for ended in self._vote_logs.values():
            ended.end_incarnation()
        for (_, sender), votes in self._observed_votes.items():
            voter = self._vote_logs.get(sender)
            if voter is None or not voter.votes_by_round or self.context.find_evidence_gap("log", sender):
                continue
            known = [place for place, vote in enumerate(votes) if voter.contains(vote)]
            for vote in votes[0 if voter.covers_first_start else known[0] : known[-1]] if known else ():
                if not voter.may_be_unlogged(vote) and not self.context.judge(
                    VOTE_DELIVERY, voter.contains(vote)
                ):
                    self._build_unsent_vote_finding(vote, sender, voter)

    def _build_unsent_vote_finding(self, vote: ObservedVote, sender: int, voter: SenderVoteLog) -> None:
        sent = sorted(voter.votes_by_round.get(vote.round, ()))
        words = " or ".join(f"{c.leader} ({hex(c.zxid)}, epoch {c.epoch})" for c in sent) or "nobody"
        self.report(
            VOTE_DELIVERY,
            server=sender,
            observed=f"a vote of server {sender} for {vote.leader} ({vote.zxid}, epoch {int(vote.epoch)}) in round "
            f"{int(vote.round)} arrives",
            allowed=f"in round {int(vote.round)} it votes, by its own log, for {words}",
            guard=f"the vote must be in the log of server {sender}, as a later one is: it is not",
            events=(vote,),
        )


def _get_vote_value(event: ObservedVote) -> VoteValue:
    return VoteValue(event.leader, int(event.zxid), int(event.epoch))
