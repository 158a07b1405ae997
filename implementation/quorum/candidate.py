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
    from zabcheck.implementation.quorum.timeouts import Timeouts
    from zabcheck.implementation.tracing.tracer import Tracer
    from zabcheck.implementation.wire.election_channel import ElectionChannel
    from zabcheck.model.zookeeper.state.server import Server


class ElectionDriver:
    """The server's part in elections; it owns their timer."""

    def __init__(
        self, me: Server, out: PeerOutbox, diary: Tracer, channel: ElectionChannel, patience: Timeouts
    ) -> None:
        self._me = me
        self._out = out
        self._tracer = diary
        self._channel = channel
        self._timeouts = patience
        self._timer: asyncio.TimerHandle | None = None

    def on_vote(self, sender: int, vote: VoteMessage) -> None:
        """Handle a vote."""
        notification = notifications.decode_notification(vote, with_configuration=bool(self._me.membership))
        if notification is None:
            return
        election.ensure_round_started(
            self._me, self._out
        )  # its role may have ended with the event before this one
        self._tracer.trace_state_changes(self._me)
        self._tracer.on_notification(self._me, sender, notification)
        if self._me.role is Role.LOOKING and sender in self._me.voters:  # others may answer without end
            self._timeouts.on_vote_received(time.monotonic())
        election.on_notification(self._me, sender, notification, self._out)

    def arm_timer(self, wake: Callable[[], None]) -> None:
        """Wake up when the election has waited long enough."""
        self.cancel_timer()
        if self._me.role is Role.LOOKING:
            delay = max(self._timeouts.get_election_deadline(self._me) - time.monotonic(), 0)
            self._timer = asyncio.get_running_loop().call_later(delay, wake)

    def cancel_timer(self) -> None:
        """Wake up no more."""
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None

    def on_timeout(self) -> None:
        """Elect the best candidate so far, or send the vote again, if the wait is over."""
        me, now = self._me, time.monotonic()
        if me.role is not Role.LOOKING or now < self._timeouts.get_election_deadline(me):
            return
        if me.finalizing:
            election.finalize(me, self._out)
            return
        if self._channel.has_delivered:
            election.send_notifications(me, self._out)
            self._tracer.emit(
                kinds.VoteTimeout, milliseconds=int(self._timeouts.notification_interval * 1000)
            )
            self._tracer.trace_own_vote(me)
        else:
            self._channel.connect_all()
        self._timeouts.back_off(now)
