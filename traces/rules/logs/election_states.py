"""The FastLeaderElection states that are consistent with a server's log, advanced by the model's own handlers."""

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from zabcheck.formats.zxids import unpack_zxid
from zabcheck.model.transaction import ZERO_ZXID
from zabcheck.model.zookeeper.protocol.election import (
    get_proposed_vote,
    make_notification,
    on_notification,
    prefers_vote,
)
from zabcheck.model.zookeeper.state.log import History, Stored
from zabcheck.model.zookeeper.state.messages import Notification, Role, Vote
from zabcheck.model.zookeeper.state.server import Handler, Membership, Server
from zabcheck.traces.membership.members import is_unset

if TYPE_CHECKING:
    from zabcheck.model.zookeeper.state.events import Event as ModelEvent
    from zabcheck.model.zookeeper.state.messages import Packet
    from zabcheck.traces.event import Notified
    from zabcheck.traces.membership.members import RecordedEnsemble

# A server keeps this many of its votes after they have arrived, because it may still repeat one in a reply.
MAX_RECEIVED_OWN_VOTES = 32

ROLE_BY_NAME = {
    "looking": Role.LOOKING,
    "following": Role.FOLLOWING,
    "leading": Role.LEADING,
    "observing": Role.OBSERVING,
}


class NullOutbox:
    """An outbox that discards everything, because replay takes the sent messages from the logs instead."""

    def send(self, to: int, packet: Packet) -> None:
        pass

    def open(self, leader: int) -> None:
        pass

    def close(self, peer: int) -> None:
        pass

    def notify(self, to: int, notification: Notification) -> None:
        pass

    def observe(self, event: ModelEvent) -> None:
        pass


NULL_OUTBOX = NullOutbox()


@dataclass
class PossibleElectionState:
    """One model state that a LOOKING server may be in, with the votes that it has sent itself in this election."""

    server: Server
    sent_votes: tuple[Notification, ...] = ()
    last_received_index: int = 0  # into `sent_votes`; also 0 before the first vote arrives
    # Better votes that arrived during ``finalizeWait``, which puts them back at the end of the receive queue.
    requeued: tuple[tuple[int, Notification], ...] = ()

    @property
    def expected_own_votes(self) -> tuple[Notification, ...]:
        """The own votes that may arrive next: a repeat of the last one received, or its successor."""
        return self.sent_votes[self.last_received_index : self.last_received_index + 2]

    def copy(self) -> PossibleElectionState:
        """Return a copy that can be advanced without affecting this state."""
        server = self.server
        copied = replace(
            server,
            recvset=dict(server.recvset),
            outofelection=dict(server.outofelection),
            tree=History(server.tree.value),
        )
        return PossibleElectionState(copied, self.sent_votes, self.last_received_index, self.requeued)

    def make_key(self) -> tuple[object, ...]:
        """Return a hashable key that is equal for states with the same future behaviour."""
        server = self.server
        return (
            server.round,
            server.proposal,
            server.finalizing,
            server.role,
            server.membership and server.membership.last_seen.version,
            tuple(server.recvset.values()),
            tuple(server.outofelection.values()),
            self.sent_votes,
            self.last_received_index,
            self.requeued,
        )

    @property
    def electable_leader(self) -> int | None:
        """The leader that the server has elected or is waiting to finalize, if any."""
        server = self.server
        if server.role is not Role.LOOKING:
            return server.elected.vote.leader if server.elected else None
        return server.proposal.leader if server.finalizing and server.proposal else None

    def receive(self, sender: int, vote: Notification) -> list[PossibleElectionState]:
        """Return the possible states after a notification, with any prefix of the requeued votes processed first."""
        orderings = [self]
        if self.requeued:
            first, *others = self.requeued
            orderings += replace(self, requeued=tuple(others)).receive(*first)
        return [after for state in orderings for after in state.process_notification(sender, vote)]

    def process_notification(self, sender: int, vote: Notification) -> list[PossibleElectionState]:
        """Return the possible states if this notification is processed next. A server that has decided ignores it."""
        if self.server.role is not Role.LOOKING:
            return [self]
        after = self.copy()
        server = after.server
        before = (server.round, server.proposal)
        if server.finalizing and prefers_vote(server, vote.vote, get_proposed_vote(server)):
            server.finalizing = False
            with_requeued = replace(after.copy(), requeued=(*self.requeued, (sender, vote)))
            return [with_requeued, *after.process_notification(sender, vote)]
        on_notification(server, sender, vote, NULL_OUTBOX)
        if server.role is Role.LOOKING and (server.round, server.proposal) != before:
            forgotten = max(self.last_received_index - MAX_RECEIVED_OWN_VOTES, 0)
            after.sent_votes = (*self.sent_votes[forgotten:], make_notification(server))
            after.last_received_index -= forgotten
        if server.role is not Role.LOOKING:
            return [after, self]  # the server may not have dequeued the deciding notification yet
        own_vote = server.recvset.get(server.sid)
        if server.finalizing and not (own_vote and own_vote.vote == server.proposal):
            # The model counts the server's own vote at once, but ZooKeeper only counts it when it arrives.
            not_finalizing = after.copy()
            not_finalizing.server.finalizing = False
            return [after, not_finalizing]
        return [after]


def make_looking_server(
    members: RecordedEnsemble, sid: int, epoch: int, last_zxid: int, round_: int
) -> Server:
    """Build a model server that is about to start an election."""
    return Server(
        scope=members,
        handlers={peer: Handler() for peer in members.sids if peer != sid},
        recvset=dict.fromkeys(members.voters),
        outofelection=dict.fromkeys(members.voters),
        sid=sid,
        current_epoch=epoch,
        tree=History(Stored(zxid=unpack_zxid(last_zxid))),
        round=round_,
    )


def list_possible_memberships(
    members: RecordedEnsemble, sid: int, version: int | None
) -> list[Membership | None]:
    """Return the committed and pending configurations that a server which votes with ``version`` may have.

    Logs do not show the pending configuration, so every later one is possible. The list is empty if the version is
    unknown or the server is not a voter in it, and ``[None]`` for a static ensemble.
    """
    if members.config_history is None:
        return [None]
    configs = members.config_history.configurations
    return [
        Membership(committed, last_seen)
        for index, committed in enumerate(configs)
        if committed.version == unpack_zxid(version or 0) and sid in committed.voters
        for last_seen in configs[index:]
    ]


def to_model_notification(event: Notified) -> Notification:
    """Convert a logged notification to the model's type."""
    vote = Vote(event.leader, unpack_zxid(event.zxid), int(event.epoch))
    if is_unset(event.leader):
        vote = Vote(0, ZERO_ZXID, -1)
    elif is_unset(event.epoch):  # for a designated leader
        vote = replace(vote, epoch=-1)
    return Notification(vote, decode_round(event), ROLE_BY_NAME[event.state])


def decode_round(event: Notified) -> int:
    """Return a notification's round as a signed number. A server that has not voted yet sends -1 (``Vote``)."""
    return -1 if is_unset(event.round) else int(event.round)
