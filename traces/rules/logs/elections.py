"""Checks FastLeaderElection by replaying each server's logged notifications through the model's handlers.

A server logs every notification that it receives, including its own votes, which it sends to itself. That determines
its proposals, except for two things: how many notifications it had dequeued when it decided, and whether its own vote
had arrived by then. The replay therefore tracks the set of all states that are consistent with the log so far.

The thread that logs notifications is not the election thread. A line may therefore appear after its election has ended.
A notification may also be enqueued after the queue was cleared, and is then processed in the next election. A server's
own vote may likewise arrive in a later election.

When its own vote from an earlier round arrives, a server replies to itself as it would to any peer
(``WorkerReceiver.run``). The proposal may change before that reply is sent, and the reply may combine the new round
with the old proposal.
"""

from dataclasses import dataclass, field, replace
from itertools import product
from typing import TYPE_CHECKING

from zabcheck.model.zookeeper.protocol.election import has_quorum, make_notification, resend_vote, start_round
from zabcheck.traces.event import (
    ElectionBegan,
    ElectionRestarted,
    Missing,
    Notified,
    RoleTaken,
    Started,
    Steered,
    VoteTimeout,
)
from zabcheck.traces.results.details.logs import ReceivedVote, UnexpectedVote, UnsupportedDecision
from zabcheck.traces.rules.base import Rule, Violation, declare_property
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
    from zabcheck.model.zookeeper.state.server import Server
    from zabcheck.traces.history.server import ServerHistory
    from zabcheck.traces.rules.base import EventHandlers, ValidationContext

VOTE_ORDER = "VoteOrder"
DECISION_SUPPORT = "DecisionSupport"
# Per server. No recording has needed more; an election that does is left unchecked.
MAX_POSSIBLE_STATES = 64
# Reached only by a server whose own votes stopped arriving. Its election is left unchecked too.
MAX_SENT_VOTES = 256


@dataclass
class ElectionReplay:
    """The progress of replaying one server's elections from its log."""

    possible_rounds: frozenset[int] | None = frozenset({0})  # None if the log does not determine the round
    start_event: ElectionBegan | None = None
    received_before_first_vote: list[Notified] = field(default_factory=list)
    last_received: Notified | None = None  # while LOOKING
    # May be processed in this election, if it was enqueued after ``leaveInstance`` had cleared the queue.
    last_of_previous_election: Notified | None = None
    # May be processed in this election, because ``WorkerReceiver.run`` tests the state only after logging.
    last_between_elections: Notified | None = None
    previous_election_votes: frozenset[Notification] = frozenset()  # these may still arrive in this election
    just_decided: bool = False  # the next notification may have been received before the decision
    received: list[Notified] = field(default_factory=list)
    states: list[PossibleElectionState] = field(default_factory=list)
    electable_leaders: set[int] = field(default_factory=set)  # on which the election may have ended by now
    pending_self_replies: int = 0  # one for each own vote that arrived in a later round
    is_suspended: bool = False  # until the election ends
    has_too_many_states: bool = False  # the reason for the suspension; the log itself is complete
    skip_next_election: bool = False


def _create_replay(history: ServerHistory) -> ElectionReplay:
    """Create the replay for a new incarnation. The round is only known if the log shows the process start."""
    if history.is_contiguous_since_start:
        return ElectionReplay()
    has_gap = history.may_have_log_gap or history.find(Missing, unless=(Started,)) is not None
    return ElectionReplay(possible_rounds=None, is_suspended=has_gap)


class ElectionRule(Rule):
    """Checks that each server's votes and election results follow from the notifications in its log."""

    properties = (
        declare_property(VOTE_ORDER, "server logs"),
        declare_property(
            DECISION_SUPPORT,
            "server logs",
            "The server has received a quorum of votes for its candidate, or notifications from an established "
            "leader and a quorum.",
        ),
    )

    def __init__(self, context: ValidationContext) -> None:
        super().__init__(context)
        self._replays = context.histories.create_incarnation_state(_create_replay)

    def get_handlers(self) -> EventHandlers:
        return {
            ElectionRestarted: self._on_election_restarted,
            Steered: self._on_steered,
            ElectionBegan: self._on_election_began,
            Notified: self._on_notified,
            VoteTimeout: self._on_vote_timeout,
            RoleTaken: self._on_role_taken,
        }

    def _on_election_restarted(self, event: ElectionRestarted) -> None:
        """Start over at round 0, as the server does after a reconfiguration."""
        replay = self._replays.reset(event.server)
        replay.possible_rounds, replay.is_suspended = frozenset({0}), False

    def _on_steered(self, event: Steered) -> None:
        """Skip the next election, because a debugger has set its round."""
        replay = self._replays.reset(event.server)
        replay.possible_rounds, replay.is_suspended, replay.skip_next_election = None, True, True

    def _on_election_began(self, event: ElectionBegan) -> None:
        """Prepare to replay a new election. A voter's states are only initialized by its first vote."""
        replay = self._replays.get(event.server)
        if replay.skip_next_election:
            replay.skip_next_election = False
            return
        replay.start_event, replay.states, replay.is_suspended, replay.just_decided = event, [], False, False
        replay.electable_leaders = set()
        replay.received = []
        replay.pending_self_replies, replay.has_too_many_states = 0, False
        if event.server not in self.members.voters and not self.members.config_history:
            self._initialize_states(replay, event.server or 0, epoch=-1)

    def _on_notified(self, event: Notified) -> None:
        """Replay a notification, or buffer it if the replay of this election has not started."""
        replay = self._replays.get(event.server)
        if event.sender not in self.members.voters and not self.members.config_history:
            return
        if replay.is_suspended and event.my_state in (None, "looking"):
            replay.last_received = event  # may be processed in the next election, which is replayed again
            if replay.has_too_many_states:
                replay.received.append(event)
        if replay.is_suspended or replay.just_decided or event.my_state not in (None, "looking"):
            replay.last_between_elections, replay.just_decided = event, False
            return
        replay.last_received = event
        if replay.states:
            self._check_and_deliver(replay, event)
        elif (
            replay.start_event is not None
            and _is_own_vote(event)
            and not _is_from_earlier_election(replay, replay.start_event, event)
        ):
            self._start_from_first_vote(replay, event)
        else:
            replay.received_before_first_vote.append(event)

    def _on_vote_timeout(self, event: VoteTimeout) -> None:
        """Let a non-voter count its votes again, as `resend_vote` does. A voter does so when its own vote arrives."""
        replay = self._replays.get(event.server)
        for state in tuple(replay.states):
            if state.electable_leader is None and event.server not in state.server.voters:
                resend_vote((after := state.copy()).server, NULL_OUTBOX)
                if (leader := after.electable_leader) is not None:
                    replay.electable_leaders.add(leader)
                    replay.states.append(after)  # it ignores later votes, so it may end in an earlier round

    def _start_from_first_vote(self, replay: ElectionReplay, event: Notified) -> None:
        """Start the replay from the server's first own vote, which reveals its epoch and possibly its round.

        Rounds restart at 1 after a configuration change (``QuorumPeer.restartLeaderElection``).
        """
        if replay.possible_rounds is None or event.round == 1 or event.round - 1 in replay.possible_rounds:
            replay.possible_rounds = frozenset({event.round - 1})
        self._initialize_states(replay, event.server or 0, int(event.epoch), event.version)
        if not replay.states:
            self._suspend(replay)
            return
        for earlier in replay.received_before_first_vote:
            self._deliver(replay, earlier)
        replay.received_before_first_vote.clear()
        self._check_and_deliver(replay, event)

    def _initialize_states(
        self, replay: ElectionReplay, sid: int, epoch: int, version: int | None = None
    ) -> None:
        """Compute the possible states at the start of an election, with and without leftover notifications."""
        if replay.start_event is None:
            return
        replay.states = []
        # A voter's first vote has determined its round. An observer's can be any that its last election ended in.
        rounds = sorted(replay.possible_rounds or (0,), reverse=True)
        for membership, round_ in product(list_possible_memberships(self.members, sid, version), rounds):
            server = make_looking_server(self.members, sid, epoch, replay.start_event.zxid, round_)
            server.membership = membership
            start_round(server, NULL_OUTBOX)
            replay.states.append(PossibleElectionState(server, (make_notification(server),)))
        if (latest := replay.last_between_elections or replay.last_of_previous_election) is not None:
            replay.pending_self_replies += _is_own_vote(latest)
        for uncertain in filter(None, (replay.last_of_previous_election, replay.last_between_elections)):
            vote = to_model_notification(uncertain)
            replay.states += [
                after for before in replay.states for after in before.receive(uncertain.sender, vote)
            ]
        replay.last_of_previous_election = replay.last_between_elections = None

    def _check_and_deliver(self, replay: ElectionReplay, event: Notified) -> None:
        """Deliver a notification to the replay, or suspend the replay if it is an own vote that the model rejects."""
        if _is_own_vote(event) and not replay.is_suspended and not self._check_own_vote(replay, event):
            self._suspend(replay)
            return
        self._deliver(replay, event)

    def _deliver(self, replay: ElectionReplay, event: Notified) -> None:
        """Advance every possible state by one notification, and deduplicate the results."""
        replay.received.append(event)
        if _is_own_vote(event) and any(event.round < state.server.round for state in replay.states):
            replay.pending_self_replies += 1
        successors: dict[tuple[object, ...], PossibleElectionState] = {}
        for state in replay.states:
            for successor in state.receive(event.sender, to_model_notification(event)):
                successors.setdefault(successor.make_key(), successor)
        replay.states = list(successors.values())
        if len(replay.states) > MAX_POSSIBLE_STATES or any(
            len(state.sent_votes) > MAX_SENT_VOTES for state in replay.states
        ):
            replay.possible_rounds = frozenset(state.server.round for state in replay.states)
            replay.previous_election_votes |= {vote for state in replay.states for vote in state.sent_votes}
            replay.has_too_many_states = True
            self._suspend(replay)
            return
        replay.electable_leaders.update(
            leader for state in replay.states if (leader := state.electable_leader) is not None
        )
        if replay.states:
            replay.possible_rounds = frozenset(state.server.round for state in replay.states)

    def _check_own_vote(self, replay: ElectionReplay, event: Notified) -> bool:
        """Check that the server could have sent itself this vote, and keep only the states in which it could."""
        vote = to_model_notification(event)
        matching = [
            replace(state, last_received_index=state.last_received_index + step)
            for state in replay.states
            for step, sent in enumerate(state.expected_own_votes)
            if is_same_vote(sent, vote)
        ]
        if matching:
            replay.electable_leaders = set()
        elif replay.pending_self_replies and (
            matching := [state for state in replay.states if _may_be_self_reply(replay, state, vote)]
        ):
            replay.pending_self_replies -= 1
        elif any(is_same_vote(notification, vote) for notification in replay.previous_election_votes):
            matching = replay.states
        passed = self.check(
            VOTE_ORDER, bool(matching), lambda: self._build_wrong_vote_violation(replay, event)
        )
        replay.states = matching
        return passed

    def _suspend(self, replay: ElectionReplay) -> None:
        """Stop replaying the current election."""
        replay.states, replay.is_suspended = [], True

    def _on_role_taken(self, event: RoleTaken) -> None:
        """End the election, and check that some possible state elects the logged role and leader."""
        replay = self._replays.get(event.server)
        start_event, states, received = replay.start_event, replay.states, replay.received
        electable = replay.electable_leaders
        maybe_processed = [
            *filter(None, (replay.last_of_previous_election, replay.last_between_elections)),
            *replay.received_before_first_vote,
            *received,
        ]
        sent = [vote for state in states for vote in state.sent_votes]
        if replay.has_too_many_states:
            replay.possible_rounds = frozenset(
                {*(replay.possible_rounds or ()), *map(decode_round, maybe_processed)}
            )
            sent += replay.previous_election_votes
        elif replay.is_suspended or (self.members.config_history and not states):
            replay.possible_rounds = None
        elif start_event is not None and not states and replay.possible_rounds is not None:
            replay.possible_rounds = frozenset(
                {*(round_ + 1 for round_ in replay.possible_rounds), *map(decode_round, maybe_processed)}
            )
        replay.previous_election_votes = frozenset((*sent, *map(to_model_notification, maybe_processed)))
        replay.last_of_previous_election, replay.last_received = replay.last_received, None
        replay.just_decided, replay.has_too_many_states = True, False
        # Votes for the next election can precede its first log line, and must be buffered.
        replay.is_suspended &= replay.skip_next_election
        replay.start_event, replay.states, replay.received, replay.last_between_elections = None, [], [], None
        replay.electable_leaders = set()
        replay.received_before_first_vote.clear()
        if start_event is None or not states or event.server is None:
            return
        leads = event.role == "leading"
        possible = {leader for leader in electable if (leader == event.server) == leads}
        if event.leader is not None:
            possible &= {event.leader}
        self.check(
            DECISION_SUPPORT,
            bool(possible),
            lambda: self._build_unsupported_decision_violation(
                event, start_event, states[0].server, received
            ),
        )
        replay.possible_rounds = (
            frozenset(state.server.round for state in states if state.electable_leader in possible)
            or replay.possible_rounds
        )

    def _build_wrong_vote_violation(self, replay: ElectionReplay, event: Notified) -> Violation:
        """Build the violation for an own vote that no possible state has sent."""
        expected = [vote for state in replay.states for vote in state.expected_own_votes]
        peer_votes = [
            vote for vote in replay.received if vote.sender != event.server and vote.state == "looking"
        ]
        return Violation(
            UnexpectedVote(
                event.server,
                to_model_notification(event).vote,
                int(event.round),
                expected_votes=tuple(notification.vote for notification in expected),
                expected_rounds=frozenset(notification.round for notification in expected),
            ),
            events=(*filter(None, [replay.start_event]), *_keep_last_per_sender(peer_votes), event),
            doubt=self.context.gaps.find("log", event.server),
        )

    def _build_unsupported_decision_violation(
        self, event: RoleTaken, start_event: ElectionBegan, server: Server, received: list[Notified]
    ) -> Violation:
        """Build the violation for an election result that no possible state allows, illustrated by one state."""
        return Violation(
            UnsupportedDecision(
                event.server,
                event.role,
                event.leader,
                candidate=server.proposal.leader if server.proposal else None,
                received=tuple(
                    ReceivedVote(sid, notification.role, notification.vote.leader)
                    for sid, notification in sorted(server.recvset.items())
                    if notification is not None
                ),
                has_quorum=has_quorum(server, server.recvset),
            ),
            events=(start_event, *_keep_last_per_sender(received), event),
            doubt=self.context.gaps.find("log", event.server),
        )


def _is_own_vote(event: Notified) -> bool:
    """Return whether a notification is a vote that the server sent to itself."""
    return event.sender == event.server and event.state == "looking"


def _is_from_earlier_election(replay: ElectionReplay, start_event: ElectionBegan, event: Notified) -> bool:
    """Return whether an own vote that arrives before this election's first one belongs to an earlier election."""
    if replay.possible_rounds is None or event.round > max(replay.possible_rounds):
        return False
    follows = event.round - 1 in replay.possible_rounds or (
        event.round == 1 and 1 not in replay.possible_rounds
    )
    return not (follows and event.leader == event.server and event.zxid == start_event.zxid)


def _may_be_self_reply(replay: ElectionReplay, state: PossibleElectionState, vote: Notification) -> bool:
    """Return whether a vote may be the server's reply to itself: an earlier proposal, in that round or a later one."""
    earlier_votes = (*replay.previous_election_votes, *state.sent_votes)
    return vote.round <= state.server.round and any(
        notification.vote == vote.vote and notification.round <= vote.round for notification in earlier_votes
    )


def is_same_vote(sent: Notification, received: Notification) -> bool:
    """Return whether two notifications carry the same vote in the same round."""
    return sent.vote == received.vote and sent.round == received.round


def _keep_last_per_sender(received: list[Notified]) -> list[Notified]:
    """Return the last notification from each sender, in arrival order."""
    last = {notification.sender: notification for notification in received}
    return sorted(last.values(), key=lambda notification: notification.seq)
