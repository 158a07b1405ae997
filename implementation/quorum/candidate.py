"""Feeds received votes and timeouts to the model's ``FastLeaderElection`` handlers.

`zabcheck.model.zookeeper.protocol.election` contains the election logic.
"""

import asyncio
import time
from collections.abc import Callable
from typing import TYPE_CHECKING

from zabcheck.implementation.wire import notifications
from zabcheck.model.zookeeper.protocol import election
from zabcheck.model.zookeeper.state.messages import Role

if TYPE_CHECKING:
    from zabcheck.formats.wire.election_messages import VoteMessage
    from zabcheck.implementation.quorum.outbox import PeerOutbox
    from zabcheck.implementation.quorum.timeouts import Timeouts
    from zabcheck.implementation.tracing.tracer import Tracer
    from zabcheck.implementation.wire.election_channel import ElectionChannel
    from zabcheck.model.zookeeper.state.server import Server


class ElectionDriver:
    """Passes votes to the election handlers and owns the election timer."""

    def __init__(
        self, me: Server, out: PeerOutbox, tracer: Tracer, channel: ElectionChannel, timeouts: Timeouts
    ) -> None:
        self._me = me
        self._out = out
        self._tracer = tracer
        self._channel = channel
        self._timeouts = timeouts
        self._timer: asyncio.TimerHandle | None = None

    def on_vote(self, sender: int, vote: VoteMessage) -> None:
        """Decode, trace and handle a notification from ``sender``."""
        notification = notifications.decode_notification(vote, with_configuration=bool(self._me.membership))
        if notification is None:
            return
        # The previous event in this batch may have ended the server's role.
        election.ensure_round_started(self._me, self._out)
        self._tracer.trace_state_changes(self._me)
        self._tracer.on_notification(self._me, sender, notification)
        # Only voters reset the timer; replies from non-voters could postpone the timeout forever.
        if self._me.role is Role.LOOKING and sender in self._me.voters:
            self._timeouts.on_vote_received(time.monotonic())
        election.on_notification(self._me, sender, notification, self._out)

    def arm_timer(self, on_expiry: Callable[[], None]) -> None:
        """Schedule ``on_expiry`` for the election deadline if the server is LOOKING, replacing any earlier timer."""
        self.cancel_timer()
        if self._me.role is Role.LOOKING:
            delay = max(self._timeouts.get_election_deadline(self._me) - time.monotonic(), 0)
            self._timer = asyncio.get_running_loop().call_later(delay, on_expiry)

    def cancel_timer(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None

    def on_timeout(self) -> None:
        """If the election deadline has passed, finalize the election, or else resend the vote or reconnect."""
        me, now = self._me, time.monotonic()
        if me.role is not Role.LOOKING or now < self._timeouts.get_election_deadline(me):
            return
        if me.finalizing:
            election.finalize(me, self._out)
            return
        if self._channel.has_delivered:
            election.resend_vote(me, self._out)
            self._tracer.on_vote_resent(me, self._timeouts.notification_interval)
        else:
            self._channel.connect_all()
        self._timeouts.back_off(now)
