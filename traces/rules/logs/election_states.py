"""States that a server may be in while it looks for a leader, with the model's own functions for what it reads."""

from __future__ import annotations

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

ROLE_BY_NAME = {
    "looking": Role.LOOKING,
    "following": Role.FOLLOWING,
    "leading": Role.LEADING,
    "observing": Role.OBSERVING,
}


class NullOutbox:
    """The outbox of a server whose messages are known from elsewhere."""

    def send(self, to: int, packet: Packet) -> None:
        """A packet is not part of an election."""

    def open(self, leader: int) -> None:
        """Nor is a connection."""

    def close(self, peer: int) -> None:
        """Nor its end."""

    def notify(self, to: int, notification: Notification) -> None:
        """Votes are seen in the log of who gets them."""

    def observe(self, event: ModelEvent) -> None:
        """Nothing of an election is a fact of the whole ensemble."""


NULL_OUTBOX = NullOutbox()


@dataclass
class PossibleElectionState:
    """A state that a server may be in, and the votes that it sent to itself in this election."""

    server: Server
    sent_votes: tuple[Notification, ...] = ()
    last_received_index: int = 0
    """index of the one that came back last; at first, of the one that will come first"""
    requeued: tuple[tuple[int, Notification], ...] = ()
    """better votes that came when it had a quorum already: they went to the end of the queue (``finalizeWait``)"""

    @property
    def expected_own_votes(self) -> tuple[Notification, ...]:
        """The votes that may come back now: the same again, or the one behind it."""
        return self.sent_votes[self.last_received_index : self.last_received_index + 2]

    def copy(self) -> PossibleElectionState:
        """The same, to go another way."""
        me = self.server
        copied = replace(
            me,
            recvset=dict(me.recvset),
            outofelection=dict(me.outofelection),
            tree=History(me.tree.value),
        )
        return PossibleElectionState(copied, self.sent_votes, self.last_received_index, self.requeued)

    def make_key(self) -> tuple[object, ...]:
        """Equal for states that behave alike from here on."""
        me = self.server
        return (
            me.round,
            me.proposal,
            me.finalizing,
            me.role,
            me.membership and me.membership.last_seen.version,
            tuple(me.recvset.values()),
            tuple(me.outofelection.values()),
            self.sent_votes,
            self.last_received_index,
            self.requeued,
        )

    @property
    def electable_leader(self) -> int | None:
        """The leader on which the election may end now."""
        me = self.server
        if me.role is not Role.LOOKING:
            return me.elected.vote.leader if me.elected else None
        return me.proposal.leader if me.finalizing and me.proposal else None

    def receive(self, sender: int, vote: Notification) -> list[PossibleElectionState]:
        """The states after a server has read a notification: what it had put back may come before it, or later."""
        ways = [self]
        if self.requeued:
            first, *others = self.requeued
            ways += replace(self, requeued=tuple(others)).receive(*first)
        return [after for way in ways for after in way.process_notification(sender, vote)]

    def process_notification(self, sender: int, vote: Notification) -> list[PossibleElectionState]:
        """The states when it reads this next; after a server has decided it reads none."""
        if self.server.role is not Role.LOOKING:
            return [self]
        after = self.copy()
        me = after.server
        before = (me.round, me.proposal)
        if me.finalizing and prefers_vote(me, vote.vote, get_proposed_vote(me)):
            me.finalizing = False
            later = replace(after.copy(), requeued=(*self.requeued, (sender, vote)))
            return [later, *after.process_notification(sender, vote)]
        on_notification(me, sender, vote, NULL_OUTBOX)
        if me.role is Role.LOOKING and (me.round, me.proposal) != before:
            after.sent_votes += (make_notification(me),)
        if me.role is not Role.LOOKING:
            return [after, self]
        own = me.recvset.get(me.sid)
        if me.finalizing and not (own and own.vote == me.proposal):
            unready = after.copy()
            unready.server.finalizing = False
            return [after, unready]
        return [after]


def make_looking_server(members: RecordedEnsemble, sid: int, epoch: int, last: int, round_: int) -> Server:
    """A server of the model that is about to look for a leader."""
    return Server(
        scope=members,
        handlers={peer: Handler() for peer in members.sids if peer != sid},
        recvset=dict.fromkeys(members.voters),
        outofelection=dict.fromkeys(members.voters),
        sid=sid,
        current_epoch=epoch,
        tree=History(Stored(zxid=unpack_zxid(last))),
        round=round_,
    )


def list_possible_memberships(
    members: RecordedEnsemble, sid: int, version: int | None
) -> list[Membership | None]:
    """The configurations that a server may have which votes with a ``version``: no log says what is pending.

    There are none if that version is not known, or the server is no voter in it.
    """
    if members.config_history is None:
        return [None]
    known = members.config_history.configurations
    return [
        Membership(committed, seen)
        for place, committed in enumerate(known)
        if committed.version == unpack_zxid(version or 0) and sid in committed.voters
        for seen in known[place:]
    ]


def to_model_notification(event: Notified) -> Notification:
    """A recorded notification as the model has it."""
    vote = Vote(event.leader, unpack_zxid(event.zxid), int(event.epoch))
    if is_unset(event.leader):
        vote = Vote(0, ZERO_ZXID, -1)
    elif is_unset(event.epoch):  # for a designated leader
        vote = replace(vote, epoch=-1)
    return Notification(vote, decode_round(event), ROLE_BY_NAME[event.state])


def decode_round(event: Notified) -> int:
    """The round as a server has it: who has just started, and has no vote of a round yet, says -1 (``Vote``)."""
    return -1 if is_unset(event.round) else int(event.round)
