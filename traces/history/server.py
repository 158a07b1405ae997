"""The history of one server, and the queries on it. Times are seconds on the server's own clock."""

from collections.abc import Mapping
from enum import Enum, auto
from itertools import takewhile
from typing import TYPE_CHECKING

from msgspec import Struct

from zabcheck.traces.event import (
    Activated,
    Base,
    ElectionBegan,
    FirstProposal,
    LearnerCame,
    LearnerLost,
    Left,
    Looking,
    Missing,
    Notified,
    RoleTaken,
    Standalone,
    Started,
    Unreached,
    UptodateReceived,
    VoteTimeout,
)
from zabcheck.traces.history.disk import DiskState
from zabcheck.traces.results.server_reports import ServerMode

if TYPE_CHECKING:
    from zabcheck.traces.event import RoleName
    from zabcheck.traces.history.errors import ErrorKey, ErrorOccurrences
    from zabcheck.traces.results.server_reports import ServerReport


# The lines about starts, elections and roles that a log at WARN level lacks.
INFO_EVENTS = (Started, Looking, ElectionBegan, Notified, VoteTimeout, RoleTaken, UptodateReceived, Activated)
# The lines that a server logs while it searches for a leader.
ELECTION_EVENTS = (Left, Looking, Notified, Unreached, VoteTimeout)
# A complete log may still lose a few lines, for example to an asynchronous appender.
MAX_SKIPPED_FRACTION = 0.1


class State(Enum):
    """The state of a server. Only a SERVING server accepts clients."""

    UNKNOWN = auto()  # before the log shows a state, and after a gap
    STARTING = auto()  # the previous process ended at an unknown time
    ELECTING = auto()
    SYNCING = auto()  # in a role that is not established yet
    SERVING = auto()
    STOPPED = auto()  # refused to start, or ended on a fatal error


class Period(Struct, frozen=True):
    """A time in which a server stays in one state. It ends where the next period starts."""

    state: State
    start: Base | None = None  # ``None`` before the log, and for a state that only ``srvr`` output shows
    last: Base | None = None  # the latest event that confirmed the state, such as a repeated fatal error
    previous_time: float | None = None  # of the last event before `start`
    role: RoleName | None = None
    leader: int | None = None
    epoch: int | None = None
    election_zxid: int | None = None  # with which a leader was elected
    refusals: Mapping[int, Unreached] = {}  # by sid: the first connection that a peer refused
    truncated_zxid: int | None = None  # to which a TRUNC has cut the log of a learner

    @property
    def time(self) -> float | None:
        return self.start.wall if self.start else None

    @property
    def last_time(self) -> float | None:
        return self.last.wall if self.last else None


UNKNOWN_PERIOD = Period(State.UNKNOWN)


class ServerHistory(Struct, frozen=True):
    """The periods of one server, and bounded summaries of its log."""

    server: int
    periods: tuple[Period, ...] = (UNKNOWN_PERIOD,)
    latest: dict[type[Base], Base] = {}  # the latest event of each kind, in log order
    candidate: int | None = None  # the leader that the current election leads to
    # Since when the log continuously shows the search for a leader. Failed attempts to join do not interrupt it.
    looking_since: float | None = None
    errors: Mapping[ErrorKey, ErrorOccurrences] = {}  # since the server last served
    votes: Mapping[int, Notified] = {}  # by sender: its latest choice since the server last served or started
    learners: Mapping[int, LearnerCame | LearnerLost] = {}  # as leader, by sid: the latest event
    disk: DiskState = DiskState()
    checked_steps: int = 0
    skipped_steps: int = 0  # checked steps whose required predecessor was not logged
    may_have_log_gap: bool = False  # since the last start, at a file boundary or an omission
    log_end_time: float | None = None
    has_clock_setback: bool = False  # the log's times then do not order its lines with a probe
    has_read_only_mode: bool = False
    # The remaining fields are set after the last event.
    probe: ServerReport | None = None  # unless it proves nothing, or the logs have later evidence
    clock_offsets: Mapping[int, float] = {}  # by sid: its clock minus this one
    # The periods of a crash loop, for which the last of `periods` stands.
    loop_periods: tuple[Period, ...] = ()
    probed_release: str | None = None  # even of a superseded probe, unless the server has started since

    # Periods

    @property
    def current(self) -> Period:
        return self.periods[-1]

    @property
    def logged_periods(self) -> tuple[Period, ...]:
        """The periods, with each run of a crash loop."""
        return (*self.periods[:-1], *self.loop_periods) if self.loop_periods else self.periods

    def find_period(self, *states: State) -> Period:
        """Return the latest period in one of these states, or else an UNKNOWN one."""
        return next((period for period in reversed(self.periods) if period.state in states), UNKNOWN_PERIOD)

    def list_periods_after(self, *states: State) -> list[Period]:
        """Return the periods that follow the latest one in any of these states, latest first."""
        return list(takewhile(lambda period: period.state not in states, reversed(self.periods)))

    @property
    def is_serving(self) -> bool:
        return self.current.state is State.SERVING

    @property
    def is_stopped(self) -> bool:
        return self.current.state is State.STOPPED

    @property
    def has_served_since_start(self) -> bool:
        return self.find_period(State.SERVING, State.STARTING, State.UNKNOWN).state is State.SERVING

    @property
    def last_served(self) -> Period:
        """The latest SERVING period, unless a gap follows it."""
        return self.find_period(State.SERVING, State.UNKNOWN)

    @property
    def last_role(self) -> RoleName | None:
        """The latest role of the current incarnation, even if it has ended."""
        periods = self.list_periods_after(State.STARTING, State.UNKNOWN)
        return next((period.role for period in periods if period.role), None)

    @property
    def leaderless_since(self) -> float | None:
        """The time of the first election or stop since the server last served, across restarts."""
        time = None
        for period in reversed(self.periods):
            if period.state in (State.ELECTING, State.STOPPED):
                time = time if period.time is None else period.time
            # A standalone server that fails at every start also counts as serving in between.
            elif period.state in (State.SERVING, State.UNKNOWN) and not isinstance(period.start, Standalone):
                break
        return time

    @property
    def search_end_time(self) -> float:
        """The end of the log, on the clock of `looking_since`. The clock may have been set back since."""
        event = self.find_last(*ELECTION_EVENTS)
        return max(self.log_end_time or 0, (event and event.wall) or 0)

    # Events

    def find_last(self, *kinds: type[Base]) -> Base | None:
        """Return the latest event of any of these kinds."""
        for kind in reversed(self.latest):
            if kind in kinds:
                return self.latest[kind]
        return None

    def find[EventT: Base](self, kind: type[EventT], unless: tuple[type[Base], ...] = ()) -> EventT | None:
        """Return the latest event of a kind, unless an event of one of the other kinds follows it."""
        event = self.find_last(kind, *unless) if kind in self.latest else None
        return event if isinstance(event, kind) else None

    @property
    def role_event(self) -> RoleTaken | None:
        """The start of the current role, which lasts until the server is LOOKING again."""
        return self.find(RoleTaken, unless=(Looking, Started, Missing))

    @property
    def activation(self) -> Activated | None:
        """The activation of the epoch that the server leads."""
        return self.find(Activated, unless=(Looking, Started, Missing))

    @property
    def is_contiguous_since_start(self) -> bool:
        """Whether the log shows the start of the current process, and no later line can have been lost."""
        return self.find(Started, unless=(Missing,)) is not None and not self.may_have_log_gap

    @property
    def is_standalone(self) -> bool:
        if self.reported_mode:
            return self.reported_mode is ServerMode.STANDALONE
        return self.find(Standalone, unless=(*INFO_EVENTS, Left, FirstProposal)) is not None

    @property
    def logs_info(self) -> bool:
        return any(kind in self.latest for kind in INFO_EVENTS)

    @property
    def is_sampled(self) -> bool:
        """Whether lines are missing throughout the log, rather than in one gap."""
        return self.skipped_steps > max(1, MAX_SKIPPED_FRACTION * self.checked_steps)

    @property
    def logs_every_state(self) -> bool:
        return self.logs_info and not self.is_sampled

    @property
    def has_unlogged_role(self) -> bool:
        """Whether the server acted in a role after the last line about its election."""
        period = self.current
        return period.state is State.ELECTING and period.time is not None and self.looking_since is None

    def is_current_connection(self, event: LearnerLost) -> bool:
        """Return whether a closed connection is the learner's latest one."""
        return event.address == self.learners.get(event.learner or 0, event).address

    def find_learners(self, kind: type[LearnerCame | LearnerLost]) -> dict[int, float]:
        """Return the learners whose latest event is a connection, or a disconnection, each with its time."""
        return {sid: event.wall or 0.0 for sid, event in self.learners.items() if isinstance(event, kind)}

    # Probes

    @property
    def is_down(self) -> bool:
        """Whether the last evidence is a probe that was refused or timed out. The periods show only the log."""
        return self.probe is not None and self.probe.mode is ServerMode.DOWN

    @property
    def reported_mode(self) -> ServerMode | None:
        """The mode with which the server answered its probe."""
        return None if self.probe is None or self.is_down else self.probe.mode

    # Clocks

    def convert_time(self, time: float | None, sid: int) -> float:
        """Convert a time on this server's clock to that of server ``sid``. An unknown time becomes 0."""
        return 0.0 if time is None else time + self.clock_offsets.get(sid, 0.0)

    def to_reference_time(self, time: float | None) -> float | None:
        """Convert a time on this server's clock to the clock of the aligned server with the lowest id."""
        return None if time is None else self.convert_time(time, min(self.clock_offsets, default=self.server))
