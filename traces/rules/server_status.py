"""Reconstructs each server's status at the end of its log: whether it serves, since when, and if not, why not.

The rule also flags roles that were never established, and detects disks that were wiped or replaced by an older copy.
No protocol tolerates that, so findings that span such a replacement are withdrawn.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any

from zabcheck.traces.event import (
    Activated,
    Alarm,
    Base,
    Damaged,
    ElectionBegan,
    EpochSet,
    FirstProposal,
    Hex,
    LearnerCame,
    LearnerLost,
    Left,
    Loaded,
    LogFileOpened,
    Looking,
    Notified,
    PhaseEntered,
    Refused,
    RoleTaken,
    SnapshotTaken,
    Started,
    SyncReceived,
    Unreached,
    UptodateReceived,
)
from zabcheck.traces.membership.members import is_unset
from zabcheck.traces.readers.data_dir import parse_damage
from zabcheck.traces.readers.logs.patterns import logs_sync_details
from zabcheck.traces.results.details.anomalies import (
    AnomalyKind,
    EpochExhausted,
    EpochNotActivated,
    LeaderNotJoined,
    ServerAlarm,
    StartRefused,
    SyncNotCompleted,
)
from zabcheck.traces.results.incident import (
    DamagedFile,
    DataLoss,
    ErrorCause,
    Incident,
    ReplacedDisk,
    ReportedError,
    format_log_time,
)
from zabcheck.traces.rules.base import Rule
from zabcheck.traces.rules.incident_builder import build_incident
from zabcheck.traces.rules.role_tracker import RoleState

if TYPE_CHECKING:
    from zabcheck.traces.results.finding import Finding
    from zabcheck.traces.rules.base import EventHandlers, ValidationContext
    from zabcheck.traces.rules.disk_consistency import DiskConsistencyRule

MAX_DISTINCT_ERRORS = 100  # per server
# Fragments of the exception messages with which ZooKeeper ends a role.
TIMEOUT_MESSAGE = "timed out"
ROLLOVER_MESSAGE = "rolled over"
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

    server: int
    role_state: RoleState = field(default_factory=RoleState)  # owned by the `RoleTracker`
    leader: int | None = None
    is_serving: bool = False
    served_since_start: bool = False  # true after serving at any time; cleared on restart
    last_serving_start: float | None = None
    last_serving_leader: int | None = None
    is_stopped: bool = False  # refused to start, or terminated itself
    status_known: bool = False  # the log has shown an election, a role or a stop
    leaderless_since: float | None = None  # survives restarts; cleared when serving resumes
    looking_since: float | None = None  # like `leaderless_since`, but also cleared on restart
    log_end_time: float | None = None
    epoch: int = 0  # the highest that the server was in
    persisted_epoch: int = 0  # the highest on disk, as proved by votes, activations and first proposals
    awaits_first_vote: bool = False  # since the last start
    last_known_zxid: int = 0
    election_zxid: int = 0  # at the start of the latest election
    out_of_memory_alarm: Alarm | None = None  # taken as the cause of death if the log ends with it
    is_synchronizing: bool = False
    sync_event: SyncReceived | None = None  # in the current role
    role_established: bool = False  # the current role reached activation or UPTODATE
    # As leader, by sid.
    last_learner_events: dict[int, LearnerCame | LearnerLost] = field(default_factory=dict)
    # Since the server last served. Keyed by activity, reason and, for connection errors, the peer's sid and address.
    errors: dict[tuple[Any, ...], ErrorOccurrences] = field(default_factory=dict)

    @property
    def role(self) -> str:
        """The latest role since the last start, or ``"starting"``."""
        return self.role_state.role

    def mark_serving(self, event: Base) -> None:
        """Record that the server serves clients from this event on, and clear its errors."""
        if not self.is_serving:
            self.last_serving_start, self.leaderless_since, self.looking_since = event.wall, None, None
            self.errors.clear()
        self.is_serving = self.served_since_start = self.status_known = True
        self.is_stopped = self.is_synchronizing = False
        self.last_serving_leader = self.leader

    def mark_leaderless(self, event: Base) -> None:
        """Record that the server has no leader, keeping the earliest time of the current outage."""
        self.leaderless_since = event.wall if self.leaderless_since is None else self.leaderless_since
        self.looking_since = event.wall if self.looking_since is None else self.looking_since
        self.is_serving, self.status_known = False, True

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
                format_log_time(occurrences.first.wall),
                format_log_time(occurrences.last.wall),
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


class ServerStatusRule(Rule):
    """Tracks every server's status through its log, and summarizes the incident at the end."""

    def __init__(self, context: ValidationContext, disk_rule: DiskConsistencyRule) -> None:
        super().__init__(context)
        self._disk_rule = disk_rule
        self._damages: dict[int, DamagedFile] = {}
        self._statuses: dict[int, ServerStatus] = {}
        self._replaced_disks: dict[int, tuple[ReplacedDisk, Started]] = {}
        self._quorum_zxid_before_replacement = 0
        self._loss: DataLoss | None = None

    def get_handlers(self) -> EventHandlers:
        return {
            Damaged: self._on_damaged,
            Started: self._on_started,
            Refused: self._on_start_refused,
            Alarm: self._on_alarm,
            Looking: self._on_looking,
            Notified: self._on_notified,
            ElectionBegan: self._on_election_began,
            RoleTaken: self._on_role_taken,
            Left: self._on_role_left,
            LearnerCame: self._on_learner_event,
            LearnerLost: self._on_learner_event,
            Unreached: self._on_connect_failed,
            Activated: self._on_activated,
            UptodateReceived: self._on_uptodate,
            PhaseEntered: self._on_phase_entered,
            EpochSet: self._on_epoch_set,
            **dict.fromkeys(
                (Loaded, FirstProposal, LogFileOpened, SnapshotTaken, SyncReceived),
                self._on_zxid_event,
            ),
        }

    def _get_status(self, event: Base) -> ServerStatus:
        """Return the status of the event's server, creating it on first use."""
        sid = event.server or 0
        if sid not in self._statuses:
            self._statuses[sid] = ServerStatus(sid, self.context.roles.get(sid))
        return self._statuses[sid]

    def _on_damaged(self, event: Damaged) -> None:
        """Record the first damaged file of each server."""
        sid = event.server or 0
        self._damages.setdefault(sid, DamagedFile(sid, parse_damage(event).summary, event.last))

    def _on_started(self, event: Started) -> None:
        """Reset the status for a new process, after flagging a previous role that was never established."""
        status = self._get_status(event)
        self._flag_unestablished_role(status, event)
        status.leader = status.looking_since = None
        status.is_serving = status.served_since_start = status.is_stopped = False
        status.awaits_first_vote = True

    def _on_start_refused(self, event: Refused) -> None:
        """Mark the server as stopped, and record its reason as an error and an anomaly."""
        status = self._get_status(event)
        status.leaderless_since = event.wall if status.leaderless_since is None else status.leaderless_since
        status.is_stopped, status.status_known, status.is_serving = True, True, False
        status.record_error(event, "start", event.reason)
        self.context.add_anomaly(AnomalyKind.START_REFUSED, StartRefused(event.server, event.reason), event)

    def _on_alarm(self, event: Alarm) -> None:
        """Add an anomaly for an error that the server logged, and update its status if the error is fatal."""
        self.context.add_anomaly(
            AnomalyKind(event.what), ServerAlarm(event.server, event.text or event.what), event
        )
        status = self._get_status(event)
        if event.what == "same id":
            status.record_error(event, "id", ErrorCause.DUPLICATE_ID)
        elif event.what == "out of memory":
            status.out_of_memory_alarm = event
        elif event.what == "log thread died":
            status.mark_leaderless(event)
            status.is_stopped = True
            status.record_error(event, "stop", event.text)

    def _on_looking(self, event: Looking) -> None:
        """Mark the server as leaderless, after flagging a previous role that was never established."""
        status = self._get_status(event)
        self._flag_unestablished_role(status, event)
        status.mark_leaderless(event)

    def _flag_unestablished_role(self, status: ServerStatus, event: Base) -> None:
        """Add an anomaly if the role that this event ends never reached activation or UPTODATE."""
        role_event, sid, sync = status.role_state.role_event, event.server, status.sync_event
        if role_event is None or status.role_established:
            return
        if role_event.role == "leading":
            self.context.add_anomaly(
                AnomalyKind.EPOCH_NOT_ACTIVATED, EpochNotActivated(sid), role_event, event
            )
        elif sync:
            self.context.add_anomaly(
                AnomalyKind.SYNC_NOT_COMPLETED, SyncNotCompleted(sid, sync.mode), sync, event
            )
        else:
            self.context.add_anomaly(AnomalyKind.LEADER_NOT_JOINED, LeaderNotJoined(sid), role_event, event)

    def _on_notified(self, event: Notified) -> None:
        """Infer the server's next leader from its own vote or a LEADING notification, and examine its vote's epoch."""
        status = self._get_status(event)
        if not status.is_serving and (
            event.state == "leading" or event.sender == event.server != event.leader
        ):
            status.leader = event.leader
        if event.sender == event.server and event.state == "looking" and not is_unset(event.epoch):
            self._detect_stale_disk(status, int(event.epoch))

    def _detect_stale_disk(self, status: ServerStatus, epoch: int) -> None:
        """Record a disk replacement if the first vote after a start has both an older epoch and an older zxid."""
        is_older = epoch < status.persisted_epoch and status.election_zxid < status.last_known_zxid
        if is_older and status.awaits_first_vote and status.election_zxid >> 32 <= epoch:
            self._record_disk_replacement(status, status.election_zxid)
        status.persisted_epoch, status.awaits_first_vote = max(status.persisted_epoch, epoch), False

    def _record_disk_replacement(self, status: ServerStatus, zxid: int) -> None:
        """Record that the server restarted with a wiped or older disk that ends at ``zxid``."""
        start = status.role_state.start_event
        if start is None:
            return
        self._quorum_zxid_before_replacement = max(
            self._quorum_zxid_before_replacement, self._find_quorum_zxid()
        )
        disk = ReplacedDisk(
            status.server, format_log_time(start.wall), Hex(status.last_known_zxid), Hex(zxid)
        )
        self._replaced_disks[status.server] = disk, start
        status.last_known_zxid, status.epoch, status.persisted_epoch = zxid, zxid >> 32, 0

    def _on_election_began(self, event: ElectionBegan) -> None:
        """Record the zxid with which the server enters an election."""
        self._on_zxid_event(event)
        self._get_status(event).election_zxid = 0 if is_unset(event.zxid) else int(event.zxid)

    def _on_role_taken(self, event: RoleTaken) -> None:
        """Start a role that is not established yet, and record its leader."""
        status = self._get_status(event)
        status.status_known, status.is_synchronizing = True, False
        status.sync_event, status.role_established = None, False
        status.leader = event.server if event.role == "leading" else event.leader or status.leader

    def _on_role_left(self, event: Left) -> None:
        """Mark the server as leaderless, count a failed attempt to join, and flag a zxid rollover."""
        status = self._get_status(event)
        reason: str | ErrorCause | None = event.reason
        if status.is_synchronizing and TIMEOUT_MESSAGE in (event.reason or ""):
            reason = ErrorCause.SYNC_TIMEOUT
        if not status.is_serving:
            status.record_error(event, "join", reason)
        status.mark_leaderless(event)
        if ROLLOVER_MESSAGE in (event.reason or ""):
            self._flag_epoch_exhausted(status.role_state.role_event, event)

    def _flag_epoch_exhausted(self, role_event: RoleTaken | None, event: Left) -> None:
        """Add an anomaly for a zxid rollover, predicting the next one from the duration of this epoch."""
        time = next_time = None
        if event.wall is not None and role_event is not None and role_event.wall is not None:
            time, next_time = format_log_time(event.wall), format_log_time(2 * event.wall - role_event.wall)
        exhausted = EpochExhausted(event.server, event.at, time, next_time)
        self.context.add_anomaly(AnomalyKind.EPOCH_EXHAUSTED, exhausted, event)

    def _on_learner_event(self, event: LearnerCame | LearnerLost) -> None:
        """Record a learner's connection or disconnection, ignoring the late close of an older connection."""
        learners = self._get_status(event).last_learner_events
        last = learners.get(event.learner or 0, event)
        if event.learner is not None and (isinstance(event, LearnerCame) or event.address == last.address):
            learners[event.learner] = event

    def _on_connect_failed(self, event: Unreached) -> None:
        """Count a failure to connect to a peer, or to listen on the server's own election port."""
        activity = "listen" if event.to == event.server else "reach"
        self._get_status(event).record_error(event, activity, event.reason, event.to, event.address)

    def _on_uptodate(self, event: UptodateReceived) -> None:
        """Mark a learner's role as established and the learner as serving."""
        status = self._get_status(event)
        status.role_established = True
        status.mark_serving(event)

    def _on_phase_entered(self, event: PhaseEntered) -> None:
        """Mark a learner as serving when it enters the broadcast phase."""
        if event.phase == "broadcast" and event.role != "leading":
            self._get_status(event).mark_serving(event)

    def _on_zxid_event(
        self, event: Loaded | ElectionBegan | FirstProposal | LogFileOpened | SnapshotTaken | SyncReceived
    ) -> None:
        """Advance the server's last known zxid, and infer its synchronization and serving state from the event."""
        status = self._get_status(event)
        if not is_unset(event.zxid):
            status.last_known_zxid = max(status.last_known_zxid, int(event.zxid))
            status.epoch = max(status.epoch, status.last_known_zxid >> 32)
        if isinstance(event, FirstProposal):
            status.persisted_epoch = max(status.persisted_epoch, int(event.zxid) >> 32)
            leader = self._statuses.get(status.leader or 0)
            if leader is not None and leader.is_serving and leader.epoch == event.zxid >> 32:
                leader.last_known_zxid = max(leader.last_known_zxid, int(event.zxid))
        if isinstance(event, SyncReceived):
            status.is_synchronizing, status.sync_event = True, event
        start = status.role_state.start_event
        release = start.release if start else None
        # Releases that do not log UPTODATE are assumed to serve once synchronization begins.
        if isinstance(event, FirstProposal) or (
            isinstance(event, SyncReceived) and not logs_sync_details(release or self.members.release)
        ):
            status.mark_serving(event)

    def _on_epoch_set(self, event: EpochSet) -> None:
        """Record an epoch write. Epoch 0 after a higher one means that the server started with a wiped disk."""
        status = self._get_status(event)
        if event.epoch == 0 < status.epoch and not status.served_since_start:
            self._record_disk_replacement(status, 0)
        status.epoch = max(status.epoch, int(event.epoch))

    def _find_quorum_zxid(self) -> int:
        """Return the highest zxid that a quorum is known to have, according to the logs."""
        zxid_by_sid = {sid: status.last_known_zxid for sid, status in self._statuses.items()}
        for zxid in sorted(set(zxid_by_sid.values()), reverse=True):
            if self.members.is_quorum(frozenset(sid for sid in zxid_by_sid if zxid_by_sid[sid] >= zxid)):
                return zxid
        return 0

    def _on_activated(self, event: Activated) -> None:
        """Mark the leader as serving, and record a data loss if it lacks a zxid that a quorum had before a wipe."""
        status = self._get_status(event)
        if (
            self._replaced_disks
            and status.election_zxid < self._quorum_zxid_before_replacement
            and self._loss is None
        ):
            self._loss = DataLoss(
                Hex(status.election_zxid),
                Hex(self._quorum_zxid_before_replacement),
                format_log_time(event.wall),
            )
        status.leader, status.role_established = event.server, True
        status.epoch = status.persisted_epoch = max(status.epoch, int(event.epoch))
        status.mark_serving(event)

    def finish(self) -> None:
        """Withdraw the findings that a replaced disk explains."""
        if self._replaced_disks:
            self.context.withdraw_findings(self._spans_disk_replacement)

    def _spans_disk_replacement(self, finding: Finding) -> bool:
        """Return whether a finding has both events of a server after its disk was replaced and other events."""
        after = [self._is_after_disk_replacement(event) for event in finding.events]
        return any(after) and not all(after)

    def _is_after_disk_replacement(self, event: Base) -> bool:
        """Return whether an event comes from a replaced disk, or from its server's log after the replacement."""
        replaced = self._replaced_disks.get(event.server or 0)
        return replaced is not None and (event.track != replaced[1].track or event.seq >= replaced[1].seq)

    def summarize_incident(self, unknown_membership_reason: str | None) -> Incident | None:
        """Return the state of the ensemble at the end of the logs, or ``None`` if no log shows a status."""
        for sid, status in self._statuses.items():
            last_event = self.context.last_events.get(self.context.log_tracks.get(sid, ""))
            status.log_end_time = last_event.wall if last_event is not None else None
            if (alarm := status.out_of_memory_alarm) is not None and alarm is last_event:
                status.mark_leaderless(alarm)
                status.is_stopped = True
                status.record_error(alarm, "stop", alarm.text)
        incident = build_incident(self._statuses, self.members)
        if incident is None:
            return None
        loss = self._loss
        if loss is not None:
            holders = tuple(
                sid
                for sid in incident.out
                if sid not in self._replaced_disks and self._statuses[sid].last_known_zxid >= loss.until
            )
            loss = replace(loss, still_on=holders)
        undamaged = [
            (history.last_zxid, sid)
            for sid, history in self._disk_rule.get_final_histories().items()
            if sid not in self._damages
        ]
        zxid, server = max(undamaged, default=(0, 0))
        return replace(
            incident,
            replaced=tuple(disk for disk, _ in self._replaced_disks.values()),
            loss=loss,
            changed=unknown_membership_reason,
            damages=tuple(self._damages.values()),
            sound=(server, Hex(zxid)) if self._damages and zxid else None,
        )
