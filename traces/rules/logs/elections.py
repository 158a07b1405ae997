"""FastLeaderElection, server by server: the model's own functions are fed what a server received.

What a server received is in its log, its own votes among it, since a server also votes to itself. So the candidates it
must have had are known, but for two things that no log shows: how many of the received notifications it had read when
it decided, and whether its own vote had come back to it by then. All states that agree with the log so far are kept.

The thread that logs notifications is not the one that looks for a leader. So a line may stand where the election that
it belongs to is over already, and a notification may come into the queue when that has been emptied: then it is read
in the next election. A vote of its own may come back in a later one.

A vote of its own that comes back when it is in a later round it answers, to itself, as it answers others
(``WorkerReceiver.run``). That answer may be sent when the candidate is another one already, and made while the round is
the new one and the candidate still the old one.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any

from zabcheck.model.zookeeper.protocol.election import has_quorum, make_notification, start_round
from zabcheck.traces import event as e
from zabcheck.traces.rules.base import Rule, declare_property
from zabcheck.traces.rules.logs.election_states import (
    NULL_OUTBOX,
    PossibleElectionState,
    decode_round,
    list_possible_memberships,
    make_looking_server,
    to_model_notification,
)

if TYPE_CHECKING:
    from zabcheck.model.zookeeper.state.messages import Notification
    from zabcheck.traces.rules.base import EventHandlers, ValidationContext

VOTE_ORDER = "VoteOrder"
DECISION_SUPPORT = "DecisionSupport"
MAX_POSSIBLE_STATES = 64
"""States of one server that are kept. More were never needed; beyond, an election is not decided."""


@dataclass
class ElectionReplay:
    """A server that looks for a leader, as far as its log tells."""

    possible_rounds: frozenset[int] | None = frozenset({0})
    """the last round it was in is one of these; unknown when its log begins in the middle"""
    start_event: e.ElectionBegan | None = None
    received_before_first_vote: list[e.Notified] = field(default_factory=list)
    """received before its first vote is seen"""
    last_received: e.Notified | None = None
    """the last one received while it looks for a leader"""
    last_of_previous_election: e.Notified | None = None
    """the last one that it received in its election before. It may be read in this one: it may have come into the queue
    when that was emptied already (``leaveInstance``)"""
    last_between_elections: e.Notified | None = None
    """the last one received before it looked for a leader. It may be read all the same: whether to read it is decided
    a moment after it is logged (``WorkerReceiver.run``)"""
    previous_election_votes: frozenset[Notification] = frozenset()
    """votes and answers of its election before: they may come back in this one"""
    just_decided: bool = False
    """nothing was received since its election was over, so what comes may have been logged before that"""
    received: list[e.Notified] = field(default_factory=list)
    states: list[PossibleElectionState] = field(default_factory=list)
    electable_leaders: set[int] = field(default_factory=set)
    """on which leaders the election may have ended by now"""
    pending_self_replies: int = 0
    """number of answers to itself that may still come: one for each vote of its own that came back in a later round"""
    is_suspended: bool = False
    """not followed any more, until the next election begins"""
    skip_next_election: bool = False
    """not followed in the next election either"""


class ElectionRule(Rule):
    """Votes and decisions of every server whose log is there."""

    properties = (
        declare_property(VOTE_ORDER, "logs of servers"),
        declare_property(
            DECISION_SUPPORT,
            "logs of servers",
            "That is a quorum of votes for its candidate, or the word of a leader and a quorum that follows it.",
        ),
    )

    def __init__(self, ledger: ValidationContext) -> None:
        super().__init__(ledger)
        self._replays: dict[int, ElectionReplay] = {}

    def get_handlers(self) -> EventHandlers:
        """The events of an election."""
        return {
            e.Missing: self._on_missing,
            e.Started: self._on_restart,
            e.ElectionRestarted: self._on_restart,
            e.Steered: self._on_steered,
            e.ElectionBegan: self._on_election_began,
            e.Notified: self._on_notified,
            e.RoleTaken: self._on_role_taken,
        }

    def _get_replay(self, event: e.Base) -> ElectionReplay:
        return self._replays.setdefault(event.server or 0, ElectionReplay(possible_rounds=None))

    def _on_missing(self, event: e.Missing) -> None:
        if event.track.endswith("/log"):
            self._replays[event.server or 0] = ElectionReplay(possible_rounds=None, is_suspended=True)

    def _on_restart(self, event: e.Started | e.ElectionRestarted) -> None:
        self._replays[event.server or 0] = ElectionReplay()

    def _on_steered(self, event: e.Steered) -> None:
        self._replays[event.server or 0] = ElectionReplay(
            possible_rounds=None, is_suspended=True, skip_next_election=True
        )

    def _on_election_began(self, event: e.ElectionBegan) -> None:
        me = self._get_replay(event)
        if me.skip_next_election:
            me.skip_next_election = False
            return
        me.start_event, me.states, me.is_suspended, me.just_decided = event, [], False, False
        me.electable_leaders = set()
        me.received = []
        me.pending_self_replies = 0
        if event.server not in self.members.voters and not self.members.config_history:
            self._initialize_states(me, event.server or 0, epoch=-1)

    def _on_notified(self, event: e.Notified) -> None:
        me = self._get_replay(event)
        if event.sender not in self.members.voters and not self.members.config_history:
            return
        if me.is_suspended and event.my_state in (None, "looking"):
            me.last_received = event  # it may be read in the next election, which is followed again
        if me.is_suspended or me.just_decided or event.my_state not in (None, "looking"):
            me.last_between_elections, me.just_decided = event, False
            return
        me.last_received = event
        if me.states:
            self._check_and_deliver(me, event)
        elif (
            me.start_event is not None
            and _is_own_vote(event)
            and not _is_from_earlier_election(me, me.start_event, event)
        ):
            self._start_from_first_vote(me, event)
        else:
            me.received_before_first_vote.append(event)

    def _start_from_first_vote(self, me: ElectionReplay, event: e.Notified) -> None:
        """The first vote for itself tells a server's epoch, and its round if that was unknown.

        Rounds begin at 1 again when the election is started anew, after its configuration changed
        (``QuorumPeer.restartLeaderElection``).
        """
        if me.possible_rounds is None or event.round == 1 or event.round - 1 in me.possible_rounds:
            me.possible_rounds = frozenset({event.round - 1})
        self._initialize_states(me, event.server or 0, event.epoch, event.version)
        if not me.states:
            self._suspend(me)
            return
        for earlier in me.received_before_first_vote:
            self._deliver(me, earlier)
        me.received_before_first_vote.clear()
        self._check_and_deliver(me, event)

    def _initialize_states(
        self, me: ElectionReplay, sid: int, epoch: int, version: int | None = None
    ) -> None:
        """The server's state as it begins a round."""
        if me.start_event is None:
            return
        me.states = []
        for membership in list_possible_memberships(self.members, sid, version):
            server = make_looking_server(
                self.members, sid, epoch, me.start_event.zxid, max(me.possible_rounds or (0,))
            )
            server.membership = membership
            start_round(server, NULL_OUTBOX)
            me.states.append(PossibleElectionState(server, (make_notification(server),)))
        if (latest := me.last_between_elections or me.last_of_previous_election) is not None:
            me.pending_self_replies += _is_own_vote(latest)
        for uncertain in filter(None, (me.last_of_previous_election, me.last_between_elections)):
            vote = to_model_notification(uncertain)
            me.states += [after for before in me.states for after in before.receive(uncertain.sender, vote)]
        me.last_of_previous_election = me.last_between_elections = None

    def _check_and_deliver(self, me: ElectionReplay, event: e.Notified) -> None:
        if _is_own_vote(event) and not self._check_own_vote(me, event):
            self._suspend(me)
            return
        self._deliver(me, event)

    def _deliver(self, me: ElectionReplay, event: e.Notified) -> None:
        """Let a server read a notification, in every state that it may be in."""
        me.received.append(event)
        if _is_own_vote(event) and any(event.round < belief.server.round for belief in me.states):
            me.pending_self_replies += 1
        after: dict[tuple[object, ...], PossibleElectionState] = {}
        for belief in me.states:
            for follower in belief.receive(event.sender, to_model_notification(event)):
                after.setdefault(follower.make_key(), follower)
        me.states = list(after.values())
        if len(me.states) > MAX_POSSIBLE_STATES:
            self._suspend(me)
            return
        me.electable_leaders.update(d for belief in me.states if (d := belief.electable_leader) is not None)
        if me.states:
            me.possible_rounds = frozenset(belief.server.round for belief in me.states)

    def _check_own_vote(self, me: ElectionReplay, event: e.Notified) -> bool:
        """A vote that a server sent to itself has come back: it must be one that the model sent."""
        vote = to_model_notification(event)
        agreeing = [
            replace(belief, last_received_index=belief.last_received_index + step)
            for belief in me.states
            for step, announced in enumerate(belief.expected_own_votes)
            if is_same_vote(announced, vote)
        ]
        if agreeing:
            me.electable_leaders = set()
        elif me.pending_self_replies and (
            agreeing := [b for b in me.states if _may_be_self_reply(me, b, vote)]
        ):
            me.pending_self_replies -= 1
        elif any(is_same_vote(n, vote) for n in me.previous_election_votes):
            agreeing = me.states
        ok = self.context.judge(VOTE_ORDER, bool(agreeing))
        if not ok:
            self._build_wrong_vote_finding(me, event)
        me.states = agreeing
        return ok

    def _suspend(self, me: ElectionReplay) -> None:
        me.states, me.is_suspended = [], True

    def _on_role_taken(self, event: e.RoleTaken) -> None:
        me = self._get_replay(event)
        began, beliefs, decisions, heard = me.start_event, me.states, me.electable_leaders, me.received
        read = [
            *filter(None, (me.last_of_previous_election, me.last_between_elections)),
            *me.received_before_first_vote,
            *heard,
        ]
        if me.is_suspended or (self.members.config_history and not beliefs):
            me.possible_rounds = None
        elif began is not None and not beliefs and me.possible_rounds is not None:
            me.possible_rounds = frozenset({*(r + 1 for r in me.possible_rounds), *map(decode_round, read)})
        me.previous_election_votes = frozenset(n for belief in beliefs for n in belief.sent_votes) | {
            *map(to_model_notification, read)
        }
        me.last_of_previous_election, me.last_received, me.just_decided = me.last_received, None, True
        me.start_event, me.states, me.received, me.last_between_elections = None, [], [], None
        me.electable_leaders = set()
        me.received_before_first_vote.clear()
        if began is None or not beliefs or event.server is None:
            return
        leads = event.role == "leading"
        possible = {d for d in decisions if (d == event.server) == leads}
        if event.leader is not None:
            possible &= {event.leader}
        if not self.context.judge(DECISION_SUPPORT, bool(possible)):
            self._build_unsupported_decision_finding(event, began, beliefs, heard)
        me.possible_rounds = (
            frozenset(b.server.round for b in beliefs if b.electable_leader in possible) or me.possible_rounds
        )

    def _build_wrong_vote_finding(self, me: ElectionReplay, event: e.Notified) -> None:
        expected = sorted({str(n.vote) for b in me.states for n in b.expected_own_votes})
        rounds = sorted({n.round for b in me.states for n in b.expected_own_votes})
        others = [n for n in me.received if n.sender != event.server and n.state == "looking"]
        shown = ([me.start_event] if me.start_event else []) + _keep_last_per_sender(others) + [event]
        self.report(
            VOTE_ORDER,
            server=event.server,
            observed=f"server {event.server} votes {to_model_notification(event).vote} in round {int(event.round)}",
            allowed=f"a vote for {' or '.join(expected) or 'nobody'} in round {_words(rounds)}",
            guard=f"the vote must be the one that follows from what it was told: {_words(expected)}; "
            f"it is {to_model_notification(event).vote}",
            events=tuple(shown),
            doubt=self.context.find_evidence_gap("log", event.server),
        )

    def _build_unsupported_decision_finding(
        self,
        event: e.RoleTaken,
        began: e.ElectionBegan,
        beliefs: list[PossibleElectionState],
        heard: list[e.Notified],
    ) -> None:
        me = beliefs[0].server
        votes = {sid: n for sid, n in me.recvset.items() if n is not None}
        told = ", ".join(f"{sid} {n.role.name} for {n.vote.leader}" for sid, n in sorted(votes.items()))
        self.report(
            DECISION_SUPPORT,
            observed=f"server {event.server} ends its election {event.role}"
            + (f" with leader {event.leader}" if event.leader is not None else ""),
            allowed=f"going on to look: its candidate is {me.proposal.leader if me.proposal else 'none'}"
            f" and it has heard {told or 'nobody'}",
            guard=f"a quorum must support its candidate: {has_quorum(me, me.recvset)}",
            events=(began, *_keep_last_per_sender(heard), event),
            doubt=self.context.find_evidence_gap("log", event.server),
        )


def _is_own_vote(event: e.Notified) -> bool:
    """True if this is a vote of the server itself that comes back."""
    return event.sender == event.server and event.state == "looking"


def _is_from_earlier_election(me: ElectionReplay, began: e.ElectionBegan, event: e.Notified) -> bool:
    """True if a vote of its own is of an election before, when the first of this one has not come back yet."""
    if me.possible_rounds is None or event.round > max(me.possible_rounds):
        return False
    follows = event.round - 1 in me.possible_rounds or (event.round == 1 and 1 not in me.possible_rounds)
    return not (follows and event.leader == event.server and event.zxid == began.zxid)


def _may_be_self_reply(me: ElectionReplay, belief: PossibleElectionState, vote: Notification) -> bool:
    """True if it may have answered itself with this: a candidate that it had, in that round or a later one."""
    had = (*me.previous_election_votes, *belief.sent_votes)
    return vote.round <= belief.server.round and any(
        n.vote == vote.vote and n.round <= vote.round for n in had
    )


def is_same_vote(announced: Notification, seen: Notification) -> bool:
    """True if a vote that comes back is this one; the round is that of its sending."""
    return announced.vote == seen.vote and announced.round == seen.round


def _keep_last_per_sender(heard: list[e.Notified]) -> list[e.Notified]:
    """The last notification of each sender, in the order they came."""
    last = {n.sender: n for n in heard}
    return sorted(last.values(), key=lambda n: n.seq)


def _words(items: list[Any]) -> str:
    return " or ".join(map(str, items)) or "none"
