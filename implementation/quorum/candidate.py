"""A server in an election: the votes that it hears, and its wait for them (``FastLeaderElection``).

`zabcheck.model.zookeeper.protocol.election` decides what a vote leads to.
"""

from __future__ import annotations

import asyncio
import time
from typing import TYPE_CHECKING

from zabcheck.implementation.wire import notifications
from zabcheck.model.zookeeper.protocol import election
from zabcheck.model.zookeeper.state.messages import Role
from zabcheck.traces import event as kinds

if TYPE_CHECKING:
    from collections.abc import Callable

    from zabcheck.formats.wire.election_messages import VoteMessage
    from zabcheck.implementation.quorum.outbox import PeerOutbox
    from zabcheck.implementation.quorum.timeouts import Patience
    from zabcheck.implementation.tracing.tracer import Diary
    from zabcheck.implementation.wire.election_channel import ElectionChannel
    from zabcheck.model.zookeeper.state.server import Server


class ElectionCandidate:
    """The server's part in elections; it owns their timer."""

    def __init__(
        self, me: Server, out: PeerOutbox, diary: Diary, channel: ElectionChannel, patience: Patience
    ) -> None:
        self._me = me
        self._out = out
        self._diary = diary
        self._channel = channel
        self._patience = patience
        self._timer: asyncio.TimerHandle | None = None

    def hear(self, sender: int, vote: VoteMessage) -> None:
        """Handle a vote."""
        notification = notifications.decoded(vote, with_configuration=bool(self._me.membership))
        if notification is None:
            return
        election.look(self._me, self._out)  # its role may have ended with the event before this one
        self._diary.compare(self._me)
        self._diary.heard(self._me, sender, notification)
        if self._me.role is Role.LOOKING and sender in self._me.voters:  # others may answer without end
            self._patience.heard_vote(time.monotonic())
        election.on_notification(self._me, sender, notification, self._out)

    def arm(self, wake: Callable[[], None]) -> None:
        """Wake up when the election has waited long enough."""
        self.cancel()
        if self._me.role is Role.LOOKING:
            delay = max(self._patience.election_over(self._me) - time.monotonic(), 0)
            self._timer = asyncio.get_running_loop().call_later(delay, wake)

    def cancel(self) -> None:
        """Wake up no more."""
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None

    def waited(self) -> None:
        """Elect the best candidate so far, or send the vote again, if the wait is over."""
        me, now = self._me, time.monotonic()
        if me.role is not Role.LOOKING or now < self._patience.election_over(me):
            return
        if me.finalizing:
            election.finalize(me, self._out)
            return
        if self._channel.has_delivered:
            election.tell_all(me, self._out)
            self._diary.event(kinds.VoteTimeout, milliseconds=int(self._patience.interval * 1000))
            self._diary.own_vote(me)
        else:
            self._channel.connect_all()
        self._patience.back_off(now)
