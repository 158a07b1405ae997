"""Computes a server's election deadlines and its ``initLimit`` and ``syncLimit`` timeouts.

The model's handlers determine what happens when a timeout expires.
"""

from dataclasses import dataclass
from typing import TYPE_CHECKING

from zabcheck.model.zookeeper.state.messages import Role
from zabcheck.model.zookeeper.state.server import Phase

if TYPE_CHECKING:
    from zabcheck.model.zookeeper.state.server import Server

# Seconds before a vote is first resent, and the limit of the exponential backoff.
MIN_NOTIFICATION_INTERVAL = 0.2
MAX_NOTIFICATION_INTERVAL = 60.0
# Seconds without a better vote after which an election is finalized (finalizeWait).
FINALIZE_WAIT = 0.2


@dataclass
class Timeouts:
    """The timeouts of one server. Durations are in seconds, and times are on the monotonic clock."""

    tick_seconds: float
    # Both limits are in ticks.
    init_limit: int
    sync_limit: int
    # Current delay before the vote is resent.
    notification_interval: float = MIN_NOTIFICATION_INTERVAL
    # When a vote was last received or sent.
    last_vote_time: float = 0.0
    phase_start_time: float = 0.0
    # (role, phase, election round) at the last call to observe_state().
    observed_state: tuple[Role, Phase, int] | None = None

    def observe_state(self, me: Server, now: float) -> None:
        """Restart the phase timer if the role, phase or round has changed, and the election timer if the role has."""
        looking = me.role is Role.LOOKING
        state = (me.role, me.phase, me.round if looking else 0)
        if state == self.observed_state:
            return
        if self.observed_state is None or self.observed_state[0] is not me.role:
            self.notification_interval = MIN_NOTIFICATION_INTERVAL
            self.last_vote_time = now
        self.observed_state = state
        self.phase_start_time = now

    def on_vote_received(self, now: float) -> None:
        """Restart the election timer."""
        self.last_vote_time = now

    def get_election_deadline(self, me: Server) -> float:
        """Return when ``finalizeWait`` expires or, if the server is not finalizing, when to resend the vote."""
        return self.last_vote_time + (FINALIZE_WAIT if me.finalizing else self.notification_interval)

    def back_off(self, now: float) -> None:
        """Double the notification interval, up to its limit, and restart the election timer."""
        self.notification_interval = min(2 * self.notification_interval, MAX_NOTIFICATION_INTERVAL)
        self.last_vote_time = now

    @property
    def init_timeout(self) -> float:
        """``initLimit * tickTime``: the seconds allowed for each of discovery and synchronization."""
        return self.init_limit * self.tick_seconds

    def has_exceeded_init_limit(self, me: Server, now: float) -> bool:
        """Return whether the server has spent more than `init_timeout` in one phase before broadcast.

        A connected learner is exempt; its read timeout applies instead.
        """
        return (
            me.phase is not Phase.BROADCAST
            and not me.connected
            and now - self.phase_start_time > self.init_timeout
        )

    def get_read_timeout(self, *, serving: bool) -> float:
        """Return the seconds of silence after which to drop a connection. ``syncLimit`` applies once it serves."""
        return self.sync_limit * self.tick_seconds if serving else self.init_timeout
