"""Expands a coarse election step into the FastLeaderElection votes that the step omits.

With ``--election coarse`` the model picks the leader in one step. Here the participants exchange notifications until
they agree. Each votes through a temporary copy of its state, so the state compared with the model stays unchanged.
"""

from collections import deque
from collections.abc import Callable, Iterable
from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.formats.wire.election_messages import ElectionDecoder
from zabcheck.implementation.wire.notifications import decode_notification, encode_notification
from zabcheck.model.zookeeper.ensemble import new_server
from zabcheck.model.zookeeper.protocol import election
from zabcheck.model.zookeeper.state.log import Stored
from zabcheck.model.zookeeper.state.messages import Notification, Role
from zabcheck.model.zookeeper.state.server import Phase
from zabcheck.traces.membership.members import UNBOUNDED

if TYPE_CHECKING:
    from zabcheck.conformance.in_process.server import InProcessServer
    from zabcheck.model.zookeeper.state.events import Event
    from zabcheck.model.zookeeper.state.messages import Packet
    from zabcheck.model.zookeeper.state.server import Server


def round_trip_vote(notification: Notification) -> Notification:
    """Encode a vote in the election wire format and decode it again."""
    (vote,) = ElectionDecoder(from_initiator=False).feed(encode_notification(notification, ""))
    decoded = decode_notification(vote)  # type: ignore[arg-type]
    assert decoded is not None  # noqa: S101 - only a server without a database sends an empty vote
    return decoded


class _VoteOutbox:
    """An outbox that forwards election notifications and discards everything else."""

    def __init__(self, sid: int, send_vote: Callable[[int, int, Notification], None]) -> None:
        self._sid = sid
        self._send_vote = send_vote

    def send(self, to: int, packet: Packet) -> None:
        """Do nothing: a candidate has no quorum connection."""

    def open(self, leader: int) -> None:
        """Do nothing: a candidate opens no quorum connection."""

    def close(self, peer: int) -> None:
        """Do nothing: a candidate has no quorum connection."""

    def notify(self, to: int, notification: Notification) -> None:
        """Queue a vote for delivery to server ``to``."""
        self._send_vote(self._sid, to, notification)

    def observe(self, event: Event) -> None:
        """Discard the event: the server itself records its role when it takes it."""


class ExpandedElection:
    """One vote-by-vote election among in-process servers, with votes delivered in FIFO order."""

    def __init__(self, processes: Iterable[InProcessServer]) -> None:
        self._processes = {process.me.sid: process for process in processes}
        self._candidates = {sid: _make_candidate(process) for sid, process in self._processes.items()}
        self._votes: deque[tuple[int, int, Notification]] = deque()

    def run(self) -> None:
        """Start a new round on every LOOKING server and deliver votes until none is in flight."""
        for sid, me in self._candidates.items():
            if me.role is Role.LOOKING:
                election.start_round(me, _VoteOutbox(sid, self._send_vote))
                self._processes[sid].tracer.trace_state_changes(me)
        while self._votes:
            sender, to, notification = self._votes.popleft()
            me, tracer = self._candidates[to], self._processes[to].tracer
            tracer.on_notification(me, sender, notification)
            election.on_notification(me, sender, notification, _VoteOutbox(to, self._send_vote))
            if me.role is Role.LOOKING:
                tracer.trace_state_changes(me)

    def _send_vote(self, sender: int, to: int, notification: Notification) -> None:
        """Queue a vote, passed through the wire encoding, if its receiver takes part in this election."""
        if to in self._candidates:
            self._votes.append((sender, to, round_trip_vote(notification)))

    def try_finalize(self, leader: int, *sids: int) -> bool:
        """Finalize the election on ``sids`` and return whether all chose ``leader``. If so, store their results."""
        for sid in sids:
            me = self._candidates[sid]
            if me.role is Role.LOOKING and me.finalizing:
                election.finalize(me, _VoteOutbox(sid, self._send_vote))
            if me.elected is None or me.elected.vote.leader != leader:
                return False
        for sid in sids:
            process, me = self._processes[sid], self._candidates[sid]
            process.round, process.elected = me.round, me.elected
        return True


def _make_candidate(process: InProcessServer) -> Server:
    """Return a temporary copy of a server's election state, in a scope with fine-grained elections."""
    original = process.me
    me = new_server(replace(original.scope, election="fine", rounds=UNBOUNDED, reduced=False), original.sid)
    me.tree.value = Stored(zxid=original.tree.zxid)
    me.accepted_epoch, me.current_epoch, me.round = (
        original.accepted_epoch,
        original.current_epoch,
        process.round,
    )
    me.role, me.leader = original.role, original.leader
    if original.role is not Role.LOOKING:
        me.elected = process.elected
        if original.phase is Phase.BROADCAST:
            me.update_election_vote(original.epoch if original.is_leading else original.promised_epoch)
    return me
