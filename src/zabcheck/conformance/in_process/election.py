"""An election that a run takes in one step, held with the votes that the step leaves out.

In the coarse grain of elections the model names the leader and has no votes. Here the servers that take part exchange
notifications until they agree, each as a candidate beside its record, which stays as the model has it.
"""

from __future__ import annotations

from collections import deque
from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.model.zookeeper.ensemble import new_server
from zabcheck.model.zookeeper.protocol import election
from zabcheck.model.zookeeper.state.log import Stored
from zabcheck.model.zookeeper.state.messages import Notification, Role
from zabcheck.model.zookeeper.state.server import Phase
from zabcheck.traces.membership.members import UNBOUNDED

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from zabcheck.conformance.in_process.server import InProcessServer
    from zabcheck.model.zookeeper.state.events import Event
    from zabcheck.model.zookeeper.state.messages import Packet
    from zabcheck.model.zookeeper.state.server import Server


class _VoteOutbox:
    """The outbox of a candidate, from which only votes leave."""

    def __init__(self, sid: int, cast: Callable[[int, int, Notification], None]) -> None:
        self._sid = sid
        self._send_vote = cast

    def send(self, to: int, packet: Packet) -> None:
        """A candidate has no connection yet."""

    def open(self, leader: int) -> None:
        """A candidate opens no connection."""

    def close(self, peer: int) -> None:
        """A candidate closes no connection."""

    def notify(self, to: int, notification: Notification) -> None:
        """Send a vote."""
        self._send_vote(self._sid, to, notification)

    def observe(self, event: Event) -> None:
        """Drop an event: the record tells of it, when it takes the role."""


class ExpandedElection:
    """The candidates, and the votes that are on their way."""

    def __init__(
        self, processes: Iterable[InProcessServer], transmitted: Callable[[int, Notification], Notification]
    ) -> None:
        self._processes = {process.me.sid: process for process in processes}
        self._transmit = transmitted
        self._candidates = {sid: _make_candidate(process) for sid, process in self._processes.items()}
        self._votes: deque[tuple[int, int, Notification]] = deque()

    def run(self) -> None:
        """Begin a round at the servers that look for a leader, and let all answer until no vote is left."""
        for sid, me in self._candidates.items():
            if me.role is Role.LOOKING:
                election.start_round(me, self._make_outbox(sid))
                self._processes[sid].tracer.trace_state_changes(me)
        while self._votes:
            sender, to, notification = self._votes.popleft()
            me, diary = self._candidates[to], self._processes[to].tracer
            diary.on_notification(me, sender, notification)
            election.on_notification(me, sender, notification, self._make_outbox(to))
            if me.role is Role.LOOKING:
                diary.trace_state_changes(me)

    def _make_outbox(self, sid: int) -> _VoteOutbox:
        return _VoteOutbox(sid, self._send_vote)

    def _send_vote(self, sender: int, to: int, notification: Notification) -> None:
        if to in self._candidates:
            self._votes.append((sender, to, self._transmit(sender, notification)))

    def try_finalize(self, leader: int, *sids: int) -> bool:
        """True if these servers found this leader; then they answer with it from now on."""
        for sid in sids:
            me = self._candidates[sid]
            if me.role is Role.LOOKING and me.finalizing:
                election.finalize(me, self._make_outbox(sid))
            if me.elected is None or me.elected.vote.leader != leader:
                return False
        for sid in sids:
            self._processes[sid].round, self._processes[sid].elected = (
                self._candidates[sid].round,
                self._candidates[sid].elected,
            )
        return True


def _make_candidate(process: InProcessServer) -> Server:
    """A server in its part as a candidate, or as one that answers candidates."""
    record = process.me
    me = new_server(replace(record.scope, election="fine", rounds=UNBOUNDED, reduced=False), record.sid)
    me.tree.value = Stored(zxid=record.tree.zxid)
    me.accepted_epoch, me.current_epoch, me.round = (
        record.accepted_epoch,
        record.current_epoch,
        process.round,
    )
    me.role, me.leader = record.role, record.leader
    if record.role is not Role.LOOKING:
        me.elected = process.elected
        if record.phase is Phase.BROADCAST:
            me.update_election_vote(record.epoch if record.is_leading else record.promised_epoch)
    return me
