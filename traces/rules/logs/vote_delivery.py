"""Checks that every vote which a server receives, or a capture shows, is also in its sender's log.

A LOOKING server also sends each vote to itself, and logs that copy. The copy can be absent if the server died first,
or if the log is truncated at either end. A vote is therefore only checked if the sender's log contains a later vote
that the same track received from that sender. An earlier one is required too, unless the log covers the sender's very
first start.

Votes to and from non-voters are ignored. LOOKING servers, and briefly those that have just decided, send a non-voter
the previous leader with the new round (``WorkerReceiver.run``), and no log has a copy of that. Likewise, a server that
has its new role but still its old vote briefly reports the previous leader in the old round to voters
(``QuorumPeer.setCurrentVote``).
"""

from collections import defaultdict
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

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
from zabcheck.traces.results.details.logs import RoleContradictsLeader, UnsentVote, VoteValue
from zabcheck.traces.rules.base import Rule, Violation, declare_property

if TYPE_CHECKING:
    from zabcheck.traces.rules.base import EventHandlers, ValidationContext

VOTE_DELIVERY = "VoteDelivery"
LEADER_NAMED = "LeaderNamed"


type ObservedVote = Notified | Ballot


@dataclass
class SenderVoteLog:
    """The votes that one server may have sent, according to the copies in its own log."""

    # Each round also has the last vote of the previous one: a reply may combine the new round with the old vote.
    votes_by_round: dict[int, set[VoteValue]] = field(default_factory=lambda: defaultdict(set))
    covers_first_start: bool = False  # the log begins with a start that found no epoch on disk
    last_vote: VoteValue | None = None
    round: int = 0
    awaits_own_vote: bool = False  # no own vote has arrived in the current election
    incomplete_from_round: int | None = None  # the server died while electing, so later votes may be unlogged

    def end_incarnation(self, *, was_electing: bool) -> None:
        """Note that the process or its election ended, possibly before its last votes were logged."""
        if (was_electing or self.awaits_own_vote) and (
            self.incomplete_from_round is None or self.round < self.incomplete_from_round
        ):
            self.incomplete_from_round = self.round
        self.awaits_own_vote, self.round, self.last_vote = False, 0, None

    def record_vote(self, vote: VoteValue, round_: int) -> None:
        """Record the copy of a vote that the server sent to itself."""
        if round_ != self.round and self.last_vote is not None:
            self.votes_by_round[round_].add(self.last_vote)
        self.votes_by_round[round_].add(vote)
        self.last_vote, self.round, self.awaits_own_vote = vote, round_, False

    def record_epoch(self, epoch: int) -> None:
        """Also allow the last vote with the new epoch, which the server may send once more when it leaves its role."""
        if self.last_vote is not None:
            self.votes_by_round[self.round].add(self.last_vote._replace(epoch=epoch))

    def contains(self, event: ObservedVote) -> bool:
        """Return whether the log shows that the server may have sent this vote in this round."""
        return _get_vote_value(event) in self.votes_by_round.get(event.round, ())

    def may_be_unlogged(self, event: ObservedVote) -> bool:
        """Return whether the server may have died before it logged its own copy of this vote."""
        return self.incomplete_from_round is not None and event.round >= self.incomplete_from_round


class VoteDeliveryRule(Rule):
    """Compares received and captured votes with their senders' logs."""

    properties = (
        declare_property(
            VOTE_DELIVERY,
            "logs of two servers, or of one server and a packet capture",
            "The sender's log contains the vote.",
        ),
        declare_property(LEADER_NAMED, "server logs or a packet capture"),
    )

    def __init__(self, context: ValidationContext) -> None:
        super().__init__(context)
        configs = self.members.config_history.configurations if self.members.config_history else ()
        self._permanent_voters = frozenset(self.members.voters).intersection(
            *(config.voters for config in configs)
        )
        self._vote_logs: dict[int, SenderVoteLog] = defaultdict(SenderVoteLog)
        # Both tables are keyed by receiving track and sender. Only LOOKING votes are listed, without direct repeats.
        self._observed_votes: dict[tuple[str, int], list[ObservedVote]] = defaultdict(list)
        self._highest_rounds: dict[tuple[str, int], int] = defaultdict(int)

    def get_handlers(self) -> EventHandlers:
        return {
            Started: lambda event: self._end_incarnation(event.server or 0),
            ElectionRestarted: lambda event: self._end_incarnation(event.server or 0),
            EpochSet: self._on_epoch_set,
            Activated: lambda event: self._vote_logs[event.server or 0].record_epoch(int(event.epoch)),
            ElectionBegan: self._on_election_began,
            Notified: self._on_notified,
            Ballot: lambda event: self._record_observed_vote(event, event.server, event.to),
        }

    def _end_incarnation(self, sid: int) -> None:
        """Close a server's vote log at a restart, an election restart, or the end of the recording."""
        election = self.context.histories.get(sid).find(
            ElectionBegan, unless=(ElectionRestarted, RoleTaken, Started)
        )
        self._vote_logs[sid].end_incarnation(was_electing=election is not None)

    def _on_epoch_set(self, event: EpochSet) -> None:
        """Record a new epoch. Epoch 0 before any vote marks the server's very first start."""
        log = self._vote_logs[event.server or 0]
        log.covers_first_start |= event.epoch == 0 and not log.votes_by_round
        log.record_epoch(int(event.epoch))

    def _on_election_began(self, event: ElectionBegan) -> None:
        """Note that the server's own vote for this election has not been logged yet."""
        self._vote_logs[event.server or 0].awaits_own_vote = True

    def _on_notified(self, event: Notified) -> None:
        """Record a notification as the server's own vote or as a vote observed from a peer."""
        if event.sender != event.server:
            self._record_observed_vote(event, event.sender, event.server)
        elif event.state == "looking":
            self._vote_logs[event.sender].record_vote(_get_vote_value(event), event.round)

    def _record_observed_vote(self, event: ObservedVote, sender: int | None, to: int | None) -> None:
        """Queue a LOOKING vote between two permanent voters for `finish`, or check any other vote at once."""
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
        """Check that a LEADING sender names itself as leader and a FOLLOWING sender names another server."""
        if is_unset(event.round) or event.round < self._highest_rounds[event.track, sender]:
            return  # the sender may have its new role but still its old vote
        self.check(
            LEADER_NAMED,
            (event.leader == sender) == (event.state == "leading"),
            lambda: Violation(
                RoleContradictsLeader(sender, event.state, event.leader), events=(event,), server=sender
            ),
        )

    def finish(self) -> None:
        """Look up each observed vote in its sender's log, within the span that the log is known to cover."""
        for sid in self._vote_logs:
            self._end_incarnation(sid)
        for (_, sender), votes in self._observed_votes.items():
            log = self._vote_logs.get(sender)
            if log is None or self.context.gaps.find("log", sender):
                continue
            logged = [index for index, vote in enumerate(votes) if log.contains(vote)]
            if not logged:
                continue
            for vote in votes[0 if log.covers_first_start else logged[0] : logged[-1]]:
                if not log.may_be_unlogged(vote):
                    self._check_vote_was_sent(vote, sender, log)

    def _check_vote_was_sent(self, vote: ObservedVote, sender: int, log: SenderVoteLog) -> None:
        self.check(
            VOTE_DELIVERY,
            log.contains(vote),
            lambda: Violation(
                UnsentVote(
                    sender,
                    _get_vote_value(vote),
                    int(vote.round),
                    frozenset(log.votes_by_round.get(vote.round, ())),
                ),
                events=(vote,),
                server=sender,
                # After a restart or on a new host, a server may repeat the votes of its unlogged past.
                doubt=self.context.gaps.explain_outside_log(sender, vote),
            ),
        )


def _get_vote_value(event: ObservedVote) -> VoteValue:
    return VoteValue(event.leader, int(event.zxid), int(event.epoch))
