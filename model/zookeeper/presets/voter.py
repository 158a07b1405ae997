"""The model ``fle-voter``: the election part of ``check failover --compose``.

It shows that FastLeaderElection never chooses a candidate that is not eligible (`state.vote_history`), by
rely-guarantee reasoning. One server runs the real handlers. At any time it can receive any notification that
`is_allowed` permits, which covers delay, loss, duplication, and all faults of the other servers. It must in turn send
only such notifications, and decide only for an eligible server. By induction over a run of the ensemble, no server is
the first to break these rules.

Two reductions keep the search small:

- Take any run, and a candidate that is not eligible at its end. Only the candidate's highest vote matters, and the set
  of servers whose lowest vote is no better. The initial states are the worst cases (`list_premises`), each of which
  allows all notifications of the orderings that it stands for. A step compares at most three votes, and each vote
  ranges over `HISTORIES`.
- A server forgets the recorded votes that cannot count toward its current vote (`_forget_votes`).
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from itertools import product
from typing import TYPE_CHECKING

from zabcheck.checker import Cell, Model, UsageError, because, choose, narrate, override_default, require
from zabcheck.checker.dsl.proxy_classes import view_item
from zabcheck.model.properties import MODEL_GLOSSARY
from zabcheck.model.transaction import Zxid
from zabcheck.model.zookeeper import model as zookeeper
from zabcheck.model.zookeeper.bug_attribution import warn_of_release
from zabcheck.model.zookeeper.catalog.versions import FIXED
from zabcheck.model.zookeeper.ensemble import new_server
from zabcheck.model.zookeeper.protocol import election
from zabcheck.model.zookeeper.scope import Scope, describe_release, nonempty_subsets, ordered_voters, voter
from zabcheck.model.zookeeper.state.messages import Notification, Role, Vote
from zabcheck.model.zookeeper.state.vote_history import can_support, is_eligible, rank_vote
from zabcheck.model.zookeeper.transitions.election_narration import describe_election_state

if TYPE_CHECKING:
    from zabcheck.model.broadcast_properties import Verdict
    from zabcheck.model.zookeeper.state.events import Event
    from zabcheck.model.zookeeper.state.messages import Packet
    from zabcheck.model.zookeeper.state.server import Server

# (current epoch, last zxid) pairs. Between two of them, each component can be lower, equal or higher.
HISTORIES = tuple(product((1, 2), (Zxid(1, 1), Zxid(1, 2))))
_BLANK = Notification(election.NULL_VOTE, 0, Role.LOOKING)


@dataclass(frozen=True)
class VoterScope(Scope):
    """The bounds of ``fle-voter``. Only the voters, the rounds and the switches have an effect."""

    election: str = override_default(Scope, "election", "fine")
    phases: str = override_default(Scope, "phases", "election")
    release: str = override_default(Scope, "release", FIXED)


@dataclass(frozen=True)
class Premise:
    """Bounds on the votes that servers cast for themselves in a run. Any server but the candidate may be eligible."""

    highest: Vote  # of the candidate
    lowest: tuple[Vote, ...]  # a server without an entry never votes

    def __str__(self) -> str:
        return f"highest vote {self.highest}, lowest votes [{', '.join(map(str, self.lowest))}]"


@dataclass(frozen=True)
class Ballot:
    """A vote and its round."""

    vote: Vote
    round: int

    def __str__(self) -> str:
        return (
            f"{self.vote.leader} with zxid {self.vote.zxid} and epoch {self.vote.epoch} in round {self.round}"
        )


@dataclass
class State:
    """The servers, of which only one ever runs, and the premise, which is constant."""

    scope: Scope
    servers: dict[int, Server]
    premise: Cell[Premise]


model = Model("fle-voter", "one server's election against any notifications", VoterScope, MODEL_GLOSSARY)
model.called("release")(describe_release)
model.pass_remarks(lambda scope, _selected: warn_of_release(scope))
model.variants = {name: replace(v, needs={}, caught_by=()) for name, v in zookeeper.variants.items()}
model.properties |= {name: zookeeper.properties[name] for name in ("DecisionSupport", "OwnRound")}
model.may_end_anywhere = True  # a run ends when the server decides
leader_eligible = model.assertion("LeaderEligible")
vote_allowed = model.assertion("VoteAllowed")


def list_votes(scope: Scope, sid: int) -> list[Vote]:
    """List the votes for server ``sid``, lowest first."""
    votes = {Vote(sid, zxid, epoch if scope.switches.epoch_files else 0) for epoch, zxid in HISTORIES}
    return sorted(votes, key=rank_vote)


def list_premises(scope: Scope) -> Iterator[Premise]:
    """Yield a premise for each highest vote, and each maximal set of supporters that is not a quorum."""
    minorities = [
        set(sids) for sids in nonempty_subsets(scope.voters) if not scope.is_quorum(frozenset(sids))
    ]
    maximal = [sids for sids in minorities if not any(sids < other for other in minorities)]
    for candidate in scope.voters:
        for supporters in [sids for sids in maximal if candidate in sids] or [{candidate}]:
            for highest in list_votes(scope, candidate):
                possible = (
                    [
                        own
                        for own in list_votes(scope, sid)
                        if sid in supporters or not can_support(own, highest)
                    ]
                    for sid in scope.voters
                )
                yield Premise(highest, tuple(votes[0] for votes in possible if votes))


def may_lead(premise: Premise, scope: Scope, leader: int) -> bool:
    """Return whether ``leader`` can be eligible in a run that satisfies the premise."""
    return leader != premise.highest.leader or is_eligible(scope, premise.highest, premise.lowest)


def may_vote(premise: Premise, sender: int, vote: Vote) -> bool:
    """Return whether ``vote`` is no worse than the sender's lowest, and no better than its candidate's highest."""
    if vote.leader == premise.highest.leader and rank_vote(vote) > rank_vote(premise.highest):
        return False
    return any(own.leader == sender and can_support(own, vote) for own in premise.lowest)


def is_allowed(state: State, sender: int, notification: Notification) -> bool:
    """Return whether ``sender`` may send a notification: the condition that a server relies on and guarantees."""
    if notification.role is Role.LOOKING:
        return state.premise.view(may_vote, sender, notification.vote)
    return state.premise.view(may_lead, state.scope, notification.vote.leader)


class CheckingOutbox:
    """An `Outbox` that checks each notification, and then discards it."""

    def __init__(self, state: State, sid: int) -> None:
        self._state = state
        self._sid = sid

    def notify(self, to: int, notification: Notification) -> None:  # noqa: ARG002 - the receiver is arbitrary
        me = self._state.servers[self._sid]
        vote_allowed.check(
            is_allowed(self._state, self._sid, notification),
            lambda: f"server {me.sid} votes for {notification.vote}, but its vote for itself is {me.vote}",
        )

    def send(self, to: int, packet: Packet) -> None:
        """Discard the packet."""

    def open(self, leader: int) -> None:
        """Do nothing, because the model has no connections."""

    def close(self, peer: int) -> None:
        """Do nothing, because the model has no connections."""

    def observe(self, event: Event) -> None:
        """Discard the event."""


@model.initial
def build_initial_states(scope: Scope) -> Iterator[State]:
    """Yield a state for each premise, in which no server has started."""
    if scope.sids != scope.voters or scope.reconfigurations:
        raise UsageError(
            "the model 'fle-voter' supports only a fixed set of voters",
            hint="omit --observers and --reconfigurations",
        )
    for premise in list_premises(scope):
        servers = {sid: new_server(scope, sid) for sid in scope.voters}
        for me in servers.values():
            me.role = Role.DOWN
        yield State(scope, servers, Cell(premise))


@model.transition(over=voter)
def start_election(state: State, server: int) -> None:
    """A server starts an election in any round, with any history that the premise allows."""
    require(all(me.role is Role.DOWN for me in state.servers.values()))
    me, own = state.servers[server], choose(list_votes(state.scope, server))
    require(state.premise.view(may_vote, server, own))
    me.role, me.round, me.current_epoch = Role.LOOKING, choose(range(state.scope.rounds)), own.epoch
    me.tree.set_zxid(own.zxid)
    election.start_round(me, CheckingOutbox(state, server))
    vote_allowed.check(
        me.vote == own, lambda: f"server {server} changes its vote for itself from {own} to {me.vote}"
    )
    narrate(lambda: f"server {server} starts round {me.round} with zxid {own.zxid} and epoch {own.epoch}")


def list_ballots(scope: Scope) -> list[Ballot]:
    """List all votes in all rounds."""
    votes = (vote for sid in scope.voters for vote in list_votes(scope, sid))
    return [Ballot(vote, round_) for vote in votes for round_ in range(1, scope.rounds + 1)]


def voter_and_ballot(scope: Scope) -> list[tuple[int, Ballot]]:
    """Return the domain of (receiver, ballot) pairs."""
    return list(product(scope.voters, list_ballots(scope)))


def voters_and_ballot(scope: Scope) -> list[tuple[int, int, Ballot]]:
    """Return the domain of (receiver, sender, ballot) triples. With `choose`, a miss would evaluate every ballot."""
    return [(*pair, ballot) for pair in ordered_voters(scope) for ballot in list_ballots(scope)]


def _make_reply(sender: int, ballot: Ballot) -> Notification:
    """Build the notification of a server whose election has ended."""
    return Notification(
        ballot.vote, ballot.round, Role.LEADING if ballot.vote.leader == sender else Role.FOLLOWING
    )


@model.transition(over=voters_and_ballot)
def receive_vote(state: State, receiver: int, sender: int, ballot: Ballot) -> None:
    """A server receives an allowed notification from a LOOKING server."""
    _deliver(state, receiver, {sender: Notification(ballot.vote, ballot.round, Role.LOOKING)})


@model.transition(over=voters_and_ballot)
def receive_reply(state: State, receiver: int, sender: int, ballot: Ballot) -> None:
    """A server receives an allowed notification from a FOLLOWING or LEADING server."""
    _deliver(state, receiver, {sender: _make_reply(sender, ballot)})


@model.transition(over=voter_and_ballot)
def receive_all_replies(state: State, receiver: int, ballot: Ballot) -> None:
    """A server learns of the same leader from all other servers in a row."""
    senders = (sid for sid in state.scope.voters if sid != receiver)
    _deliver(state, receiver, {sender: _make_reply(sender, ballot) for sender in senders})


@model.transition(over=voter)
def resend_notifications(state: State, server: int) -> None:
    """A LOOKING server times out and resends its vote."""
    me = state.servers[server]
    require(me.role is Role.LOOKING and not me.finalizing)
    election.resend_vote(me, CheckingOutbox(state, server))
    narrate(lambda: f"server {server} resends its vote")


@model.transition(over=voter)
def finalize_election(state: State, server: int) -> None:
    """The finalize wait expires without a better vote."""
    me = state.servers[server]
    election.finalize(me, CheckingOutbox(state, server))
    _check_decision(state, me)
    narrate(lambda: f"server {server} ends its election {describe_election_state(me)}")


@model.step_property(name="ElectionKeepsHistory", over=voter)
def keeps_history(before: State, after: State, server: int) -> Verdict:
    """Check that a step changes no epoch, disk or tree, except in `become_leader`, which the Zab part runs too."""
    old, new = _read_history(before.servers[server]), _read_history(me := after.servers[server])
    changed = [name for name in old if old[name] != new[name]]
    if (
        changed and before.servers[server].role is Role.DOWN
    ):  # `start_election` chooses these, and checks them
        changed = [name for name in changed if name not in ("currentEpoch", "last zxid")]
    if changed and me.is_leading:
        if me.is_quorum(frozenset({server})):  # it has established an epoch by itself
            return True
        if after.scope.switches.leader_zxid_early and me.tree.zxid == Zxid(me.epoch, 0):
            changed = [name for name in changed if name != "last zxid"]
    return not changed or because(f"the election changes the {changed[0]} of server {server}")


def _read_history(me: Server) -> dict[str, object]:
    return {
        "acceptedEpoch": me.promised_epoch,
        "currentEpoch": me.current_epoch,
        "disk": me.disk.value,
        "tree": me.tree.log,
        "last zxid": me.tree.zxid,
    }


def _deliver(state: State, receiver: int, notifications: dict[int, Notification]) -> None:
    """Handle one notification from each of the given senders. Not enabled unless all are allowed."""
    me = state.servers[receiver]
    require(me.role is Role.LOOKING)
    require(all(is_allowed(state, sender, notification) for sender, notification in notifications.items()))
    # The finalize wait discards a vote that is no better, which leaves nothing to forget.
    is_discarded = me.finalizing and not any(
        election.beats_proposal(me, n.vote) for n in notifications.values()
    )
    for sender, notification in notifications.items():
        election.on_notification(me, sender, notification, CheckingOutbox(state, receiver))
    if me.role is not Role.LOOKING:
        _check_decision(state, me)
    elif _may_forget_votes(state.scope) and not is_discarded:
        _forget_votes(me, notifications)
    received = (f"'{text}' from server {sender}" for sender, text in notifications.items())
    narrate(lambda: f"server {receiver} receives {' and '.join(received)}, {describe_election_state(me)}")


def _may_forget_votes(scope: Scope) -> bool:
    return scope.may_assume("losing votes") if scope.switches.decides_by_quorum else scope.reduced


def _forget_votes(me: Server, received: dict[int, Notification]) -> None:
    """Drop the recorded notifications, except LOOKING servers' votes that equal the server's own.

    A server's vote only improves within a round, so the others can only help it to follow a leader that a notification
    has announced. That leader is eligible. Each later election is covered by `start_election`.
    """
    votes = me.recvset
    # Only a vote of the current round can change the server's own, and so outdate the others.
    if any(n.role is Role.LOOKING and n.round == me.round for n in received.values()):
        proposal = me.proposal
        outdated = [sid for sid in votes if not view_item(votes, sid, election.is_vote_for, proposal)]
    else:
        outdated = [sid for sid in received if view_item(votes, sid, _is_reply)]
    # With ZOOKEEPER-975, it matters that a server has voted at all.
    keeps_senders = not me.scope.switches.decides_by_quorum
    for sid in outdated:
        votes[sid] = _BLANK if keeps_senders and votes[sid] else None
    for sid in received:
        me.outofelection[sid] = None


def _is_reply(notification: Notification | None) -> bool:
    return notification is not None and notification.role is not Role.LOOKING


def _check_decision(state: State, me: Server) -> None:
    """Check the leader that a server has chosen, and the reply that it sends from now on."""
    leader = me.sid if me.leader is None else me.leader
    leader_eligible.check(
        state.premise.view(may_lead, state.scope, leader),
        lambda: f"server {me.sid} chooses server {leader}, but every quorum has a server with a better vote",
    )
    CheckingOutbox(state, me.sid).notify(leader, election.make_notification(me))
    request = Notification(election.NULL_VOTE, me.round, Role.LOOKING)
    for sender in me.voters:
        if sender != me.sid:
            election.on_notification(me, sender, request, CheckingOutbox(state, me.sid))
