"""Careers of servers: the role of each at the end of its log, since when, and its reasons if it does not serve.

Also roles that came to nothing, and disks that somebody emptied, or replaced by older ones. No protocol survives
that, so what contradicts the time before is no fault of it.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any

from zabcheck.traces import event as e
from zabcheck.traces.membership.members import is_unset
from zabcheck.traces.readers.logs.patterns import logs_sync_details
from zabcheck.traces.results.incident import (
    DamagedFile,
    DataLoss,
    Incident,
    ReplacedDisk,
    ReportedError,
    format_log_time,
)
from zabcheck.traces.rules.base import Rule
from zabcheck.traces.rules.incident_builder import build_incident

if TYPE_CHECKING:
    from zabcheck.traces.results.finding import Finding
    from zabcheck.traces.rules.base import EventHandlers, ValidationContext
    from zabcheck.traces.rules.disk_consistency import DiskConsistencyRule

MAX_DISTINCT_ERRORS = 100
"""Different reasons of a server that are kept."""


@dataclass
class ErrorOccurrences:
    """A reason that a server gave."""

    first: e.Base
    last: e.Base
    count: int = 1


@dataclass
class ServerStatus:
    """A server, as far as its log has told by now."""

    server: int
    role: str = "starting"
    leader: int | None = None
    is_serving: bool = False
    served_since_start: bool = False
    """it has served since it was started"""
    last_serving_start: float | None = None
    """the time since which it serves, or did at last"""
    last_serving_leader: int | None = None
    """the leader with which it did"""
    is_stopped: bool = False
    """it did not start, or ended by itself"""
    status_known: bool = False
    """it was seen in an election, in a role, or stopped"""
    leaderless_since: float | None = None
    """the time since which it has no leader to serve with"""
    looking_since: float | None = None
    """as `since`, but not from before it was started"""
    log_end_time: float | None = None
    epoch: int = 0
    """the latest that it was in"""
    persisted_epoch: int = 0
    """the latest that it has written to disk, as its votes, its activations and its first proposals tell"""
    awaits_first_vote: bool = False
    """it has not voted since it was started"""
    last_known_zxid: int = 0
    """the last zxid that it is known to have"""
    election_zxid: int = 0
    out_of_memory_alarm: e.Alarm | None = None
    """it had no memory left; if nothing follows, it ended by that"""
    is_synchronizing: bool = False
    """it is getting what its leader has"""
    start_event: e.Started | None = None
    role_event: e.RoleTaken | None = None
    """the beginning of its present role"""
    sync_event: e.SyncReceived | None = None
    """the beginning of its synchronization in this role"""
    role_established: bool = False
    """it led an established epoch in this role, or served with its leader"""
    last_learner_events: dict[int, e.LearnerCame | e.LearnerLost] = field(default_factory=dict)
    """by learner, the last that this server, as a leader, saw of it"""
    errors: dict[tuple[Any, ...], ErrorOccurrences] = field(default_factory=dict)

    def mark_serving(self, event: e.Base) -> None:
        """Take note that it serves clients from here on."""
        if not self.is_serving:
            self.last_serving_start, self.leaderless_since, self.looking_since = event.wall, None, None
            self.errors.clear()
        self.is_serving = self.served_since_start = self.status_known = True
        self.is_stopped = self.is_synchronizing = False
        self.last_serving_leader = self.leader

    def mark_leaderless(self, event: e.Base) -> None:
        """Take note that it has no leader."""
        self.leaderless_since = event.wall if self.leaderless_since is None else self.leaderless_since
        self.looking_since = event.wall if self.looking_since is None else self.looking_since
        self.is_serving, self.status_known = False, True

    def find_lost_learners(self) -> dict[int, float]:
        """The learners that it lost and that have not come back, each with the time."""
        return {
            sid: each.wall or 0.0
            for sid, each in self.last_learner_events.items()
            if isinstance(each, e.LearnerLost)
        }

    def record_error(self, event: e.Base, about: str, reason: str | None, *more: Any) -> None:
        """Count a reason that it gives."""
        key = about, strip_exception_class(reason or "no reason given"), *more
        if told := self.errors.get(key):
            told.last, told.count = event, told.count + 1
        elif len(self.errors) < MAX_DISTINCT_ERRORS:
            self.errors[key] = ErrorOccurrences(event, event)

    def count_most_repeated_error(self, about: str) -> int:
        """The number of times that it gave the same reason for something."""
        return max((told.count for key, told in self.errors.items() if key[0] == about), default=0)

    def list_complaints(self) -> list[ReportedError]:
        """The reasons that it gave since it last served."""
        return [
            ReportedError(
                self.server,
                about,
                reason,
                told.count,
                format_log_time(told.first.wall),
                format_log_time(told.last.wall),
                told.first.at,
                *more,
            )
            for (about, reason, *more), told in self.errors.items()
        ]


def strip_exception_class(reason: str) -> str:
    """A reason without the package and class of an exception, if there is more to it."""
    kind, colon, text = reason.partition(": ")
    if " " in kind or not kind.endswith(("Exception", "Error")):
        return reason
    if kind.endswith("UnknownHostException"):
        return "unknown host"
    return text if colon and text else kind.rpartition(".")[2]


class ServerStatusRule(Rule):
    """Follows every server through its log."""

    def __init__(self, ledger: ValidationContext, histories: DiskConsistencyRule) -> None:
        super().__init__(ledger)
        self._disk_rule = histories
        self._damages: dict[int, DamagedFile] = {}
        self._statuses: dict[int, ServerStatus] = {}
        self._replaced_disks: dict[int, tuple[ReplacedDisk, e.Started]] = {}
        self._quorum_zxid_before_replacement = 0
        """the last zxid that a quorum had, by their logs, when a disk was replaced"""
        self._loss: DataLoss | None = None

    def get_handlers(self) -> EventHandlers:
        """The events of a server's life, from its log."""
        return {
            e.Damaged: self._on_damaged,
            e.Started: self._on_started,
            e.Refused: self._on_start_refused,
            e.Alarm: self._on_alarm,
            e.Looking: self._on_looking,
            e.Notified: self._on_notified,
            e.ElectionBegan: self._on_election_began,
            e.RoleTaken: self._on_role_taken,
            e.Left: self._on_role_left,
            e.LearnerCame: self._on_learner_event,
            e.LearnerLost: self._on_learner_event,
            e.Unreached: self._on_connect_failed,
            e.Activated: self._on_activated,
            e.UptodateReceived: self._on_uptodate,
            e.PhaseEntered: self._on_phase_entered,
            e.EpochSet: self._on_epoch_set,
            **dict.fromkeys(
                (e.Loaded, e.FirstProposal, e.LogFileOpened, e.SnapshotTaken, e.SyncReceived),
                self._on_zxid_event,
            ),
        }

    def _get_status(self, event: e.Base) -> ServerStatus:
        return self._statuses.setdefault(event.server or 0, ServerStatus(event.server or 0))

    def _on_damaged(self, event: e.Damaged) -> None:
        place, _, what = event.what.partition(": ")
        what = f"{place.rpartition('/')[2]}: {what.partition('; ')[0]}"
        self._damages.setdefault(event.server or 0, DamagedFile(event.server or 0, what, event.last))

    def _on_started(self, event: e.Started) -> None:
        career = self._get_status(event)
        self._flag_unestablished_role(career, event)
        career.role, career.leader, career.looking_since, career.start_event = "starting", None, None, event
        career.is_serving = career.served_since_start = career.is_stopped = False
        career.awaits_first_vote = True

    def _on_start_refused(self, event: e.Refused) -> None:
        career = self._get_status(event)
        career.leaderless_since = event.wall if career.leaderless_since is None else career.leaderless_since
        career.is_stopped, career.status_known, career.is_serving = True, True, False
        career.record_error(event, "start", event.reason)
        self.context.add_anomaly(
            "start refused", f"server {event.server} did not start: {event.reason}", event
        )

    def _on_alarm(self, event: e.Alarm) -> None:
        self.context.add_anomaly(event.what, f"server {event.server}: {event.text or event.what}", event)
        career = self._get_status(event)
        if event.what == "same id":
            career.record_error(event, "id", "another server has the same id")
        elif event.what == "out of memory":
            career.out_of_memory_alarm = event
        elif event.what == "log thread died":
            career.mark_leaderless(event)
            career.is_stopped = True
            career.record_error(event, "stop", event.text)

    def _on_looking(self, event: e.Looking) -> None:
        career = self._get_status(event)
        self._flag_unestablished_role(career, event)
        career.mark_leaderless(event)

    def _flag_unestablished_role(self, career: ServerStatus, event: e.Base) -> None:
        """Remark a role that came to nothing."""
        elected, career.role_event = career.role_event, None
        if elected is None or career.role_established:
            return
        shown: e.Base = elected
        kind, text = "leader not joined", "had a leader, and got nothing of it"
        if elected.role == "leading":
            kind, text = "epoch not activated", "led, and no quorum joined it"
        elif synced := career.sync_event:
            text = f"began to be synchronized ({synced.mode.upper()}), and did not finish"
            kind, shown = "synchronization not completed", synced
        self.context.add_anomaly(kind, f"server {event.server} {text}", shown, event)

    def _on_notified(self, event: e.Notified) -> None:
        """The last vote for another, or a leader's own word, names whom it will follow."""
        career = self._get_status(event)
        if not career.is_serving and (
            event.state == "leading" or event.sender == event.server != event.leader
        ):
            career.leader = event.leader
        if event.sender == event.server and event.state == "looking" and not is_unset(event.epoch):
            self._detect_stale_disk(career, int(event.epoch))

    def _detect_stale_disk(self, career: ServerStatus, epoch: int) -> None:
        """A vote has the epoch on disk. If that and the last zxid are both from earlier, so is the disk."""
        is_older = epoch < career.persisted_epoch and career.election_zxid < career.last_known_zxid
        if is_older and career.awaits_first_vote and career.election_zxid >> 32 <= epoch:
            self._record_disk_replacement(career, career.election_zxid)
        career.persisted_epoch, career.awaits_first_vote = max(career.persisted_epoch, epoch), False

    def _record_disk_replacement(self, career: ServerStatus, zxid: int) -> None:
        """Take note that a server has another disk than it had, which ends with this zxid."""
        if career.start_event is not None:
            self._quorum_zxid_before_replacement = max(
                self._quorum_zxid_before_replacement, self._find_quorum_zxid()
            )
            found = ReplacedDisk(
                career.server,
                format_log_time(career.start_event.wall),
                e.Hex(career.last_known_zxid),
                e.Hex(zxid),
            )
            self._replaced_disks[career.server] = found, career.start_event
            career.last_known_zxid, career.epoch, career.persisted_epoch = zxid, zxid >> 32, 0

    def _on_election_began(self, event: e.ElectionBegan) -> None:
        self._on_zxid_event(event)
        self._get_status(event).election_zxid = 0 if is_unset(event.zxid) else int(event.zxid)

    def _on_role_taken(self, event: e.RoleTaken) -> None:
        career = self._get_status(event)
        career.role, career.status_known, career.is_synchronizing = event.role, True, False
        career.role_event, career.sync_event, career.role_established = event, None, False
        career.leader = event.server if event.role == "leading" else event.leader or career.leader

    def _on_role_left(self, event: e.Left) -> None:
        career = self._get_status(event)
        reason = event.reason
        if career.is_synchronizing and "timed out" in (reason or ""):
            reason = "it was not synchronized within initLimit"
        if not career.is_serving:
            career.record_error(event, "join", reason)
        career.mark_leaderless(event)
        if "rolled over" in (event.reason or ""):
            text = f"server {event.server} had no zxids left in its epoch, and gave way to a new one ({event.at})"
            if (
                event.wall is not None
                and career.role_event is not None
                and career.role_event.wall is not None
            ):
                due = format_log_time(2 * event.wall - career.role_event.wall)
                text += f" at {format_log_time(event.wall)}; at this rate the next one is full at {due}"
            self.context.add_anomaly("epoch full", text, event)

    def _on_learner_event(self, event: e.LearnerCame | e.LearnerLost) -> None:
        """The end of an older connection may be noticed after the learner has come again."""
        learners = self._get_status(event).last_learner_events
        last = learners.get(event.learner or 0, event)
        if event.learner is not None and (isinstance(event, e.LearnerCame) or event.address == last.address):
            learners[event.learner] = event

    def _on_connect_failed(self, event: e.Unreached) -> None:
        about = "listen" if event.to == event.server else "reach"
        self._get_status(event).record_error(event, about, event.reason, event.to, event.address)

    def _on_uptodate(self, event: e.UptodateReceived) -> None:
        career = self._get_status(event)
        career.role_established = True
        career.mark_serving(event)

    def _on_phase_entered(self, event: e.PhaseEntered) -> None:
        if event.phase == "broadcast" and event.role != "leading":
            self._get_status(event).mark_serving(event)

    def _on_zxid_event(self, event: Any) -> None:
        career = self._get_status(event)
        if not is_unset(event.zxid):
            career.last_known_zxid = max(career.last_known_zxid, int(event.zxid))
            career.epoch = max(career.epoch, career.last_known_zxid >> 32)
        if isinstance(event, e.FirstProposal):
            career.persisted_epoch = max(career.persisted_epoch, int(event.zxid) >> 32)
            leader = self._statuses.get(career.leader or 0)
            if leader is not None and leader.is_serving and leader.epoch == event.zxid >> 32:
                leader.last_known_zxid = max(leader.last_known_zxid, int(event.zxid))
        if isinstance(event, e.SyncReceived):
            career.is_synchronizing, career.sync_event = True, event
        release = career.start_event.release if career.start_event else None
        if isinstance(event, e.FirstProposal) or (
            isinstance(event, e.SyncReceived) and not logs_sync_details(release or self.members.release)
        ):
            career.mark_serving(event)

    def _on_epoch_set(self, event: e.EpochSet) -> None:
        """A server that was in an epoch, and finds no file with it, has another disk than it had."""
        career = self._get_status(event)
        if event.epoch == 0 < career.epoch and not career.served_since_start:
            self._record_disk_replacement(career, 0)
        career.epoch = max(career.epoch, int(event.epoch))

    def _find_quorum_zxid(self) -> int:
        """The last zxid that a quorum has, as far as logs show."""
        had = {sid: career.last_known_zxid for sid, career in self._statuses.items()}
        for zxid in sorted(set(had.values()), reverse=True):
            if self.members.is_quorum(frozenset(sid for sid in had if had[sid] >= zxid)):
                return zxid
        return 0

    def _on_activated(self, event: e.Activated) -> None:
        career = self._get_status(event)
        if (
            self._replaced_disks
            and career.election_zxid < self._quorum_zxid_before_replacement
            and self._loss is None
        ):
            self._loss = DataLoss(
                e.Hex(career.election_zxid),
                e.Hex(self._quorum_zxid_before_replacement),
                format_log_time(event.wall),
            )
        career.role, career.leader, career.role_established = "leading", event.server, True
        career.epoch = career.persisted_epoch = max(career.epoch, int(event.epoch))
        career.mark_serving(event)

    def finish(self) -> None:
        """Take back what contradicts the time before a disk was replaced."""
        ledger = self.context
        explained = (
            [found for found in ledger.findings if self._spans_disk_replacement(found)]
            if self._replaced_disks
            else []
        )
        for found in explained:
            ledger.findings.remove(found)
            tally = ledger.inconclusive_counts if found.doubt else ledger.violation_counts
            tally[found.property] -= 1
            if not ledger.violation_counts[found.property] and not ledger.inconclusive_counts[found.property]:
                ledger.check_counts[found.property] = 0

    def _spans_disk_replacement(self, finding: Finding) -> bool:
        """True if some of what shows it is from before a disk was replaced, and some from that server afterwards."""
        after = [self._is_after_disk_replacement(event) for event in finding.events]
        return any(after) and not all(after)

    def _is_after_disk_replacement(self, event: e.Base) -> bool:
        replaced = self._replaced_disks.get(event.server or 0)
        return replaced is not None and (event.track != replaced[1].track or event.seq >= replaced[1].seq)

    def summarize_incident(self, changed: str | None) -> Incident | None:
        """The state at the end of the logs; ``changed`` says why the ensemble is known to have changed."""
        for sid, career in self._statuses.items():
            latest = self.context.last_events.get(self.context.log_tracks.get(sid, ""))
            career.log_end_time = latest.wall if latest is not None else None
            if (end := career.out_of_memory_alarm) is not None and end is latest:
                career.mark_leaderless(end)
                career.is_stopped = True
                career.record_error(end, "stop", end.text)
        found = build_incident(self._statuses, self.members)
        if found is None:
            return None
        loss = self._loss
        if loss is not None:
            having = tuple(
                sid
                for sid in found.out
                if sid not in self._replaced_disks and self._statuses[sid].last_known_zxid >= loss.until
            )
            loss = replace(loss, still_on=having)
        sound = [
            (h.last_zxid, sid)
            for sid, h in self._disk_rule.get_final_histories().items()
            if sid not in self._damages
        ]
        zxid, server = max(sound, default=(0, 0))
        return replace(
            found,
            replaced=tuple(disk for disk, _ in self._replaced_disks.values()),
            loss=loss,
            changed=changed,
            damages=tuple(self._damages.values()),
            sound=(server, e.Hex(zxid)) if self._damages and zxid else None,
        )
