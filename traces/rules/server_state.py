"""The state of one server, as `ServerStatusRule` reconstructs it from the server's log."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, ClassVar

from zabcheck.traces.event import LearnerCame, LearnerLost
from zabcheck.traces.results.incident import ErrorCause, ReportedError, format_log_time
from zabcheck.traces.results.server_reports import ServerMode
from zabcheck.traces.rules.log_completeness import StepSequence
from zabcheck.traces.rules.role_tracker import RoleState

if TYPE_CHECKING:
    from zabcheck.traces.event import Alarm, Base, SyncReceived, Warned
    from zabcheck.traces.results.server_reports import ServerReport

ROLE_BY_MODE = {
    ServerMode.LEADER: "leading",
    ServerMode.FOLLOWER: "following",
    ServerMode.OBSERVER: "observing",
}
# The notification timeout doubles up to this limit, so it never exceeds the election's duration by much.
MAX_NOTIFICATION_INTERVAL_SECONDS = 60.0
# Further silence that pauses and connection timeouts may cause during an election.
SILENCE_MARGIN_SECONDS = 10.0
MAX_DISTINCT_ERRORS = 100  # per server
REASON_BY_CAUSE = {
    ErrorCause.UNKNOWN_HOST: "unknown host",
    ErrorCause.SYNC_TIMEOUT: "synchronization did not finish within initLimit",
    ErrorCause.DUPLICATE_ID: "another server has the same id",
    ErrorCause.UNSPECIFIED: "no reason was logged",
}


@dataclass
class ErrorOccurrences:
    """The first and last log event of a recurring error, and the number of occurrences."""

    first: Base
    last: Base
    count: int = 1
    cause: ErrorCause | None = None


@dataclass
class ServerStatus:
    """One server's health, reconstructed from the log events read so far. Times are wall-clock seconds."""

    # After a fatal error, other threads may log for this long before the process ends.
    EXIT_SECONDS: ClassVar[float] = 2.0

    server: int
    role_state: RoleState = field(default_factory=RoleState)  # owned by the `RoleTracker`
    inferred_role: str | None = (
        None  # from a notification or ``srvr``, if the log does not show the role's start
    )
    is_standalone: bool = False
    is_reported: bool = False  # ``srvr`` output confirms that the server runs
    is_reported_down: bool = False  # that output shows that it is not part of a quorum
    logs_info: bool = False  # the log has INFO lines about starts or elections
    steps: StepSequence = field(default_factory=StepSequence)
    is_election_logged: bool = False  # since the server last served or started
    last_election_time: float | None = None  # of the latest line about an election
    has_vote_timeout: bool = False  # in the current election
    has_unlogged_role: bool = False  # the server acted in a role after the last line about its election
    start_time: float | None = None
    leader: int | None = None
    is_serving: bool = False
    served_since_start: bool = False  # true after serving at any time; cleared on restart
    last_serving_start: float | None = None
    last_serving_leader: int | None = None
    is_stopped: bool = False  # refused to start, or terminated itself
    has_exited: bool = False
    stop_time: float | None = None
    last_warning: Warned | None = None  # while stopped, the one that accompanied the fatal error
    disk_error: Warned | None = None  # a full or unwritable disk, with no later write or role
    status_known: bool = False  # the log has shown an election, a role or a stop
    leaderless_since: float | None = None  # survives restarts; cleared when serving resumes
    looking_since: float | None = None  # like `leaderless_since`, but also cleared on restart
    last_leaderless_time: float | None = None
    log_end_time: float | None = None
    clock_offsets: dict[int | None, float] = field(default_factory=dict)  # by sid: its clock minus this one
    epoch: int = 0  # the highest that the server was in
    persisted_epoch: int = (
        0  # the highest on disk, as proved by own votes, activations, UPTODATE and first proposals
    )
    awaits_first_vote: bool = False  # since the last start
    last_known_zxid: int = 0
    election_zxid: int = 0  # at the start of the latest election
    knows_election_zxid: bool = False  # false if the log may lack the start of that election
    out_of_memory_alarm: Alarm | None = None  # taken as the cause of death if the log ends with it
    is_synchronizing: bool = False
    sync_event: SyncReceived | None = None  # in the current role
    role_established: bool = False  # the current role reached activation or UPTODATE
    # As leader, by sid.
    last_learner_events: dict[int, LearnerCame | LearnerLost] = field(default_factory=dict)
    synchronized_learners: set[int] = field(default_factory=set)
    # Since the server last served. Keyed by activity, reason and, for connection errors, the peer's sid and address.
    errors: dict[tuple[Any, ...], ErrorOccurrences] = field(default_factory=dict)

    @property
    def role(self) -> str:
        """The latest role since the last start, or ``"starting"``."""
        return self.inferred_role or self.role_state.role

    @property
    def shows_leader(self) -> bool:
        """Whether the server's own evidence would show that it has no leader, or which one it has."""
        if self.is_serving:
            return self.last_serving_leader is not None
        return self.is_reported or (self.logs_info and self.status_known and not self.steps.is_sampled)

    def convert_time(self, time: float | None, sid: int) -> float:
        """Convert a time on this server's clock to that of server ``sid``. An unknown time becomes 0."""
        return 0.0 if time is None else time + self.clock_offsets.get(sid, 0.0)

    def to_reference_time(self, time: float | None) -> float | None:
        """Convert a time on this server's clock to the clock of the aligned server with the lowest id."""
        reference = min((sid for sid in self.clock_offsets if sid is not None), default=self.server)
        return None if time is None else self.convert_time(time, reference)

    def mark_serving(self, event: Base, *, clear_errors: bool = True) -> None:
        """Record that the server serves clients from this event on, and clear its errors."""
        if self.has_exited and (event.wall or 0) - (self.stop_time or 0) < self.EXIT_SECONDS:
            return
        if not self.is_serving:
            self.last_serving_start, self.looking_since, self.disk_error = event.wall, None, None
        if not self.is_serving and clear_errors:
            self.leaderless_since = None
            self.errors.clear()
        self.is_serving = self.served_since_start = self.status_known = True
        self.is_stopped = self.is_synchronizing = self.has_exited = False
        self.is_election_logged = self.has_unlogged_role = False
        self.last_serving_leader = self.leader

    def extend_election(self, event: Base) -> None:
        """Record an election message. A gap longer than the notification timeout restarts the election timer."""
        last, self.last_election_time = self.last_election_time, event.wall
        if self.looking_since is None or last is None or event.wall is None or self.role_state.is_in_role:
            return
        last = max(last, self.last_leaderless_time or last)
        timeout = min(last - self.looking_since, MAX_NOTIFICATION_INTERVAL_SECONDS)
        # Only a server's log must show the timeouts. Events from other sources have no location.
        if event.at and event.wall - last > timeout + SILENCE_MARGIN_SECONDS:
            self.looking_since = event.wall

    def mark_electing(self, event: Base) -> None:
        """Record that the server is in an election."""
        self.extend_election(event)
        if self.has_unlogged_role:
            self.looking_since = None
        self.mark_leaderless(event)
        self.is_election_logged, self.has_unlogged_role, self.is_standalone = True, False, False

    def mark_stopped(self, event: Base) -> None:
        """Record that the server failed to start or stopped on a fatal error."""
        self.mark_leaderless(event)
        self.is_stopped, self.stop_time = True, event.wall

    def forget_state(self) -> None:
        """Make the server's role and availability unknown. Its epochs and zxids remain valid as lower bounds."""
        self.is_serving = self.served_since_start = self.is_stopped = self.has_exited = False
        self.status_known = self.is_election_logged = self.has_unlogged_role = False
        self.leader = self.last_serving_leader = self.leaderless_since = self.looking_since = None
        self.inferred_role, self.disk_error, self.steps.previous = "starting", None, None
        self.knows_election_zxid = False
        self.errors.clear()
        self.last_learner_events.clear()

    def end_log(self, last_event: Base | None) -> None:
        """Draw the conclusions that depend on the end of the log."""
        self.log_end_time = last_event.wall if last_event is not None else None
        alarm = self.out_of_memory_alarm
        if alarm and not self.is_stopped and last_event and last_event.at == alarm.at:
            self.mark_stopped(alarm)
            self.record_error(alarm, "stop", alarm.text)
        explained = any(activity in ("start", "stop", "join") for activity, *_ in self.errors)
        if self.disk_error and not (self.is_serving or explained):
            self.record_error(self.disk_error, "write", self.disk_error.text)

    def apply_report(self, report: ServerReport) -> None:
        """Replace the state in the log by the mode in ``srvr`` output, unless the log ends with a fatal error."""
        if self.is_stopped and self.logs_info and not self.steps.is_sampled:
            return
        mode = report.mode
        self.is_reported = self.status_known = True
        self.is_reported_down = mode in (ServerMode.NOT_SERVING, ServerMode.READ_ONLY)
        self.is_standalone = mode is ServerMode.STANDALONE
        role = ROLE_BY_MODE.get(mode)
        if not self.is_reported_down and not (self.is_serving and role in (self.role, None)):
            self.last_serving_start, self.last_serving_leader, self.epoch = None, None, 0
            self.errors.clear()
        if report.zxid is not None:
            self.epoch = max(self.epoch, report.zxid >> 32)
        if mode is ServerMode.LEADER:
            self.last_serving_leader = self.server
        self.inferred_role, self.is_stopped = role, False
        self.is_serving = self.served_since_start = not self.is_reported_down

    def find_connected_learners(self) -> set[int]:
        """Return the learners whose last connection to this leader is open."""
        return {sid for sid, event in self.last_learner_events.items() if isinstance(event, LearnerCame)}

    def mark_leaderless(self, event: Base) -> None:
        """Record that the server has no leader, keeping the earliest time of the current outage."""
        self.leaderless_since = event.wall if self.leaderless_since is None else self.leaderless_since
        self.looking_since = event.wall if self.looking_since is None else self.looking_since
        self.is_serving, self.status_known, self.last_leaderless_time = False, True, event.wall

    def find_lost_learners(self) -> dict[int, float]:
        """Return the learners that disconnected from this leader and have not reconnected, each with the time."""
        return {
            sid: event.wall or 0.0
            for sid, event in self.last_learner_events.items()
            if isinstance(event, LearnerLost)
        }

    def record_error(self, event: Base, activity: str, reason: str | ErrorCause | None, *peer: Any) -> None:
        """Count an occurrence of an error in an activity such as ``"start"``, ``"join"`` or ``"reach"``."""
        parsed = reason if isinstance(reason, ErrorCause) else parse_error_message(reason)
        text, cause = (REASON_BY_CAUSE[parsed], parsed) if isinstance(parsed, ErrorCause) else (parsed, None)
        key = activity, text, *peer
        if occurrences := self.errors.get(key):
            occurrences.last, occurrences.count = event, occurrences.count + 1
        elif len(self.errors) < MAX_DISTINCT_ERRORS:
            self.errors[key] = ErrorOccurrences(event, event, cause=cause)

    def count_most_repeated_error(self, activity: str) -> int:
        """Return how often the most frequent error of an activity has occurred."""
        return max(
            (occurrences.count for key, occurrences in self.errors.items() if key[0] == activity), default=0
        )

    def list_complaints(self) -> list[ReportedError]:
        """Return the errors that the server has logged since it last served."""
        return [
            ReportedError(
                self.server,
                activity,
                reason,
                occurrences.count,
                format_log_time(self.to_reference_time(occurrences.first.wall)),
                format_log_time(self.to_reference_time(occurrences.last.wall)),
                occurrences.first.at,
                to=peer[0] if peer else None,
                address=peer[1] if peer else None,
                cause=occurrences.cause,
            )
            for (activity, reason, *peer), occurrences in self.errors.items()
        ]


def parse_error_message(message: str | None) -> str | ErrorCause:
    """Return a server's message without its exception class, or a cause if the remainder would be uninformative."""
    if not message:
        return ErrorCause.UNSPECIFIED
    class_name = message.partition(": ")[0]
    if " " not in class_name and class_name.endswith("UnknownHostException"):
        return ErrorCause.UNKNOWN_HOST  # the message is only the host name
    return strip_exception_class(message)


def strip_exception_class(reason: str) -> str:
    """Shorten a Java exception to its message or, if it has none, to its simple class name."""
    class_name, colon, message = reason.partition(": ")
    if " " in class_name or not class_name.endswith(("Exception", "Error")):
        return reason
    return message if colon and message else class_name.rpartition(".")[2]
