"""The time-outs of a server: intervals of an election, and limits in ticks of everything after it.

Only times are decided here. The consequence of a time-out is a function of the model.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from zabcheck.model.zookeeper.state.messages import Role
from zabcheck.model.zookeeper.state.server import Phase

if TYPE_CHECKING:
    from zabcheck.model.zookeeper.state.server import Server

MIN_NOTIFICATION_INTERVAL = 0.2
"""Seconds until a vote is sent again for the first time (``minNotificationInterval``)."""
MAX_NOTIFICATION_INTERVAL = 60.0
"""(``maxNotificationInterval``)"""
FINALIZE_WAIT = 0.2
"""Seconds without a better vote after which an election is over (``finalizeWait``)."""


@dataclass
class Timeouts:
    """The time-outs of one server, and the moments that they count from."""

    tick_seconds: float
    init_limit: int
    sync_limit: int
    notification_interval: float = MIN_NOTIFICATION_INTERVAL
    """seconds until a vote is sent again"""
    last_vote_time: float = 0.0
    """the moment of the last vote, heard or sent"""
    phase_start_time: float = 0.0
    """the moment of entering its phase"""
    observed_state: tuple[Role, Phase, int] | None = None
    """the role, phase and round that the moments are of"""

    def observe_state(self, me: Server, now: float) -> None:
        """Note when a server enters another phase, or round."""
        looking = me.role is Role.LOOKING
        standing = (me.role, me.phase, me.round if looking else 0)
        if standing == self.observed_state:
            return
        if self.observed_state is None or self.observed_state[0] is not me.role:
            self.notification_interval = MIN_NOTIFICATION_INTERVAL
            self.last_vote_time = now
        self.observed_state = standing
        self.phase_start_time = now

    def on_vote_received(self, now: float) -> None:
        """A vote came: wait anew."""
        self.last_vote_time = now

    def get_election_deadline(self, me: Server) -> float:
        """The end of a server's wait in an election, for a better vote or for any."""
        return self.last_vote_time + (FINALIZE_WAIT if me.finalizing else self.notification_interval)

    def back_off(self, now: float) -> None:
        """Wait twice as long the next time, as no server answered."""
        self.notification_interval = min(2 * self.notification_interval, MAX_NOTIFICATION_INTERVAL)
        self.last_vote_time = now

    @property
    def init_timeout(self) -> float:
        """Seconds that discovery and synchronization may take, each."""
        return self.init_limit * self.tick_seconds

    @property
    def sync_timeout(self) -> float:
        """Seconds that a leader and a learner may not hear of each other."""
        return self.sync_limit * self.tick_seconds

    def has_exceeded_init_limit(self, me: Server, now: float) -> bool:
        """True if a server has been in a phase before broadcast for too long; a learner may be, while it hears more."""
        return (
            me.phase is not Phase.BROADCAST
            and not me.connected
            and now - self.phase_start_time > self.init_timeout
        )

    def get_read_timeout(self, *, serving: bool) -> float:
        """Seconds after which the other end of a connection is given up."""
        return self.sync_timeout if serving else self.init_timeout
