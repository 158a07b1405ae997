"""Careers of servers: the role of each at the end of its log, since when, and its reasons if it does not serve.

Also roles that came to nothing, and disks that somebody emptied, or replaced by older ones. No protocol survives
that, so what contradicts the time before is no fault of it.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any

from zabcheck.traces import event as e
from zabcheck.traces.membership.members import is_unset
from zabcheck.traces.readers.logs.patterns import tells_all
from zabcheck.traces.results.incident import Complaint, Damage, Incident, Loss, Replaced, clock, incident
from zabcheck.traces.rules.base import Rule

if TYPE_CHECKING:
    from zabcheck.traces.results.finding import Finding
    from zabcheck.traces.rules.base import Handlers, Ledger
    from zabcheck.traces.rules.disk_consistency import Histories

MOST_REASONS = 100
"""Different reasons of a server that are kept."""


@dataclass
class Told:
    """A reason that a server gave."""

    first: e.Base
    last: e.Base
    times: int = 1


@dataclass
class Career:
    """A server, as far as its log has told by now."""

    server: int
    role: str = "starting"
    leader: int | None = None
    serving: bool = False
    served: bool = False
    """it has served since it was started"""
    joined: float | None = None
    """the time since which it serves, or did at last"""
    followed: int | None = None
    """the leader with which it did"""
    stopped: bool = False
    """it did not start, or ended by itself"""
    tells: bool = False
    """it was seen in an election, in a role, or stopped"""
    since: float | None = None
    """the time since which it has no leader to serve with"""
    tried: float | None = None
    """as `since`, but not from before it was started"""
    last: float | None = None
    epoch: int = 0
    """the latest that it was in"""
    written: int = 0
    """the latest that it has written to disk, as its votes, its activations and its first proposals tell"""
    is_new: bool = False
    """it has not voted since it was started"""
    had: int = 0
    """the last zxid that it is known to have"""
    elected_with: int = 0
    exhausted: e.Alarm | None = None
    """it had no memory left; if nothing follows, it ended by that"""
    synchronizing: bool = False
    """it is getting what its leader has"""
    started: e.Started | None = None
    elected: e.RoleTaken | None = None
    """the beginning of its present role"""
    synced: e.SyncReceived | None = None
    """the beginning of its synchronization in this role"""
    established: bool = False
    """it led an established epoch in this role, or served with its leader"""
    learners: dict[int, e.LearnerCame | e.LearnerLost] = field(default_factory=dict)
    """by learner, the last that this server, as a leader, saw of it"""
    told: dict[tuple[Any, ...], Told] = field(default_factory=dict)

    def serves(self, event: e.Base) -> None:
        """Take note that it serves clients from here on."""
        if not self.serving:
            self.joined, self.since, self.tried = event.wall, None, None
            self.told.clear()
        self.serving = self.served = self.tells = True
        self.stopped = self.synchronizing = False
        self.followed = self.leader

    def looks(self, event: e.Base) -> None:
        """Take note that it has no leader."""
        self.since = event.wall if self.since is None else self.since
        self.tried = event.wall if self.tried is None else self.tried
        self.serving, self.tells = False, True

    def lost(self) -> dict[int, float]:
        """The learners that it lost and that have not come back, each with the time."""
        return {
            sid: each.wall or 0.0 for sid, each in self.learners.items() if isinstance(each, e.LearnerLost)
        }

    def says(self, event: e.Base, about: str, reason: str | None, *more: Any) -> None:
        """Count a reason that it gives."""
        key = about, short(reason or "no reason given"), *more
        if told := self.told.get(key):
            told.last, told.times = event, told.times + 1
        elif len(self.told) < MOST_REASONS:
            self.told[key] = Told(event, event)

    def most(self, about: str) -> int:
        """The number of times that it gave the same reason for something."""
        return max((told.times for key, told in self.told.items() if key[0] == about), default=0)

    def complaints(self) -> list[Complaint]:
        """The reasons that it gave since it last served."""
        return [
            Complaint(
                self.server,
                about,
                reason,
                told.times,
                clock(told.first.wall),
                clock(told.last.wall),
                told.first.at,
                *more,
            )
            for (about, reason, *more), told in self.told.items()
        ]


def short(reason: str) -> str:
    """A reason without the package and class of an exception, if there is more to it."""
    kind, colon, text = reason.partition(": ")
    if " " in kind or not kind.endswith(("Exception", "Error")):
        return reason
    if kind.endswith("UnknownHostException"):
        return "unknown host"
    return text if colon and text else kind.rpartition(".")[2]


class Careers(Rule):
    """Follows every server through its log."""

    def __init__(self, ledger: Ledger, histories: Histories) -> None:
        super().__init__(ledger)
        self._histories = histories
        self._damages: dict[int, Damage] = {}
        self._careers: dict[int, Career] = {}
        self._replaced: dict[int, tuple[Replaced, e.Started]] = {}
        self._committed = 0
        """the last zxid that a quorum had, by their logs, when a disk was replaced"""
        self._loss: Loss | None = None

    def handlers(self) -> Handlers:
        """The events of a server's life, from its log."""
        return {
            e.Damaged: self._damaged,
            e.Started: self._started,
            e.Refused: self._refused,
            e.Alarm: self._alarm,
            e.Looking: self._looking,
            e.Notified: self._notified,
            e.ElectionBegan: self._began,
            e.RoleTaken: self._role,
            e.Left: self._left,
            e.LearnerCame: self._learner,
            e.LearnerLost: self._learner,
            e.Unreached: self._unreached,
            e.Activated: self._activated,
            e.UptodateReceived: self._uptodate,
            e.PhaseEntered: self._phase,
            e.EpochSet: self._epoch,
            **dict.fromkeys(
                (e.Loaded, e.FirstProposal, e.LogFileOpened, e.SnapshotTaken, e.SyncReceived), self._has
            ),
        }

    def _of(self, event: e.Base) -> Career:
        return self._careers.setdefault(event.server or 0, Career(event.server or 0))

    def _damaged(self, event: e.Damaged) -> None:
        place, _, what = event.what.partition(": ")
        what = f"{place.rpartition('/')[2]}: {what.partition('; ')[0]}"
        self._damages.setdefault(event.server or 0, Damage(event.server or 0, what, event.last))

    def _started(self, event: e.Started) -> None:
        career = self._of(event)
        self._remark_end(career, event)
        career.role, career.leader, career.tried, career.started = "starting", None, None, event
        career.serving = career.served = career.stopped = False
        career.is_new = True

    def _refused(self, event: e.Refused) -> None:
        career = self._of(event)
        career.since = event.wall if career.since is None else career.since
        career.stopped, career.tells, career.serving = True, True, False
        career.says(event, "start", event.reason)
        self.ledger.remark("start refused", f"server {event.server} did not start: {event.reason}", event)

    def _alarm(self, event: e.Alarm) -> None:
        self.ledger.remark(event.what, f"server {event.server}: {event.text or event.what}", event)
        career = self._of(event)
        if event.what == "same id":
            career.says(event, "id", "another server has the same id")
        elif event.what == "out of memory":
            career.exhausted = event
        elif event.what == "log thread died":
            career.looks(event)
            career.stopped = True
            career.says(event, "stop", event.text)

    def _looking(self, event: e.Looking) -> None:
        career = self._of(event)
        self._remark_end(career, event)
        career.looks(event)

    def _remark_end(self, career: Career, event: e.Base) -> None:
        """Remark a role that came to nothing."""
        elected, career.elected = career.elected, None
        if elected is None or career.established:
            return
        shown: e.Base = elected
        kind, text = "leader not joined", "had a leader, and got nothing of it"
        if elected.role == "leading":
            kind, text = "epoch not activated", "led, and no quorum joined it"
        elif synced := career.synced:
            text = f"began to be synchronized ({synced.mode.upper()}), and did not finish"
            kind, shown = "synchronization not completed", synced
        self.ledger.remark(kind, f"server {event.server} {text}", shown, event)

    def _notified(self, event: e.Notified) -> None:
        """The last vote for another, or a leader's own word, names whom it will follow."""
        career = self._of(event)
        if not career.serving and (event.state == "leading" or event.sender == event.server != event.leader):
            career.leader = event.leader
        if event.sender == event.server and event.state == "looking" and not is_unset(event.epoch):
            self._voted(career, int(event.epoch))

    def _voted(self, career: Career, epoch: int) -> None:
        """A vote has the epoch on disk. If that and the last zxid are both from earlier, so is the disk."""
        is_older = epoch < career.written and career.elected_with < career.had
        if is_older and career.is_new and career.elected_with >> 32 <= epoch:
            self._came_back(career, career.elected_with)
        career.written, career.is_new = max(career.written, epoch), False

    def _came_back(self, career: Career, zxid: int) -> None:
        """Take note that a server has another disk than it had, which ends with this zxid."""
        if career.started is not None:
            self._committed = max(self._committed, self._on_quorum())
            found = Replaced(career.server, clock(career.started.wall), e.Hex(career.had), e.Hex(zxid))
            self._replaced[career.server] = found, career.started
            career.had, career.epoch, career.written = zxid, zxid >> 32, 0

    def _began(self, event: e.ElectionBegan) -> None:
        self._has(event)
        self._of(event).elected_with = 0 if is_unset(event.zxid) else int(event.zxid)

    def _role(self, event: e.RoleTaken) -> None:
        career = self._of(event)
        career.role, career.tells, career.synchronizing = event.role, True, False
        career.elected, career.synced, career.established = event, None, False
        career.leader = event.server if event.role == "leading" else event.leader or career.leader

    def _left(self, event: e.Left) -> None:
        career = self._of(event)
        reason = event.reason
        if career.synchronizing and "timed out" in (reason or ""):
            reason = "it was not synchronized within initLimit"
        if not career.serving:
            career.says(event, "join", reason)
        career.looks(event)
        if "rolled over" in (event.reason or ""):
            text = f"server {event.server} had no zxids left in its epoch, and gave way to a new one ({event.at})"
            if event.wall is not None and career.elected is not None and career.elected.wall is not None:
                due = clock(2 * event.wall - career.elected.wall)
                text += f" at {clock(event.wall)}; at this rate the next one is full at {due}"
            self.ledger.remark("epoch full", text, event)

    def _learner(self, event: e.LearnerCame | e.LearnerLost) -> None:
        """The end of an older connection may be noticed after the learner has come again."""
        learners = self._of(event).learners
        last = learners.get(event.learner or 0, event)
        if event.learner is not None and (isinstance(event, e.LearnerCame) or event.address == last.address):
            learners[event.learner] = event

    def _unreached(self, event: e.Unreached) -> None:
        about = "listen" if event.to == event.server else "reach"
        self._of(event).says(event, about, event.reason, event.to, event.address)

    def _uptodate(self, event: e.UptodateReceived) -> None:
        career = self._of(event)
        career.established = True
        career.serves(event)

    def _phase(self, event: e.PhaseEntered) -> None:
        if event.phase == "broadcast" and event.role != "leading":
            self._of(event).serves(event)

    def _has(self, event: Any) -> None:
        career = self._of(event)
        if not is_unset(event.zxid):
            career.had = max(career.had, int(event.zxid))
            career.epoch = max(career.epoch, career.had >> 32)
        if isinstance(event, e.FirstProposal):
            career.written = max(career.written, int(event.zxid) >> 32)
            leader = self._careers.get(career.leader or 0)
            if leader is not None and leader.serving and leader.epoch == event.zxid >> 32:
                leader.had = max(leader.had, int(event.zxid))
        if isinstance(event, e.SyncReceived):
            career.synchronizing, career.synced = True, event
        release = career.started.release if career.started else None
        if isinstance(event, e.FirstProposal) or (
            isinstance(event, e.SyncReceived) and not tells_all(release or self.members.release)
        ):
            career.serves(event)

    def _epoch(self, event: e.EpochSet) -> None:
        """A server that was in an epoch, and finds no file with it, has another disk than it had."""
        career = self._of(event)
        if event.epoch == 0 < career.epoch and not career.served:
            self._came_back(career, 0)
        career.epoch = max(career.epoch, int(event.epoch))

    def _on_quorum(self) -> int:
        """The last zxid that a quorum has, as far as logs show."""
        had = {sid: career.had for sid, career in self._careers.items()}
        for zxid in sorted(set(had.values()), reverse=True):
            if self.members.is_quorum(frozenset(sid for sid in had if had[sid] >= zxid)):
                return zxid
        return 0

    def _activated(self, event: e.Activated) -> None:
        career = self._of(event)
        if self._replaced and career.elected_with < self._committed and self._loss is None:
            self._loss = Loss(e.Hex(career.elected_with), e.Hex(self._committed), clock(event.wall))
        career.role, career.leader, career.established = "leading", event.server, True
        career.epoch = career.written = max(career.epoch, int(event.epoch))
        career.serves(event)

    def finish(self) -> None:
        """Take back what contradicts the time before a disk was replaced."""
        ledger = self.ledger
        explained = [found for found in ledger.findings if self._explains(found)] if self._replaced else []
        for found in explained:
            ledger.findings.remove(found)
            tally = ledger.doubtful if found.doubt else ledger.violated
            tally[found.property] -= 1
            if not ledger.violated[found.property] and not ledger.doubtful[found.property]:
                ledger.checked[found.property] = 0

    def _explains(self, finding: Finding) -> bool:
        """True if some of what shows it is from before a disk was replaced, and some from that server afterwards."""
        after = [self._is_after(event) for event in finding.events]
        return any(after) and not all(after)

    def _is_after(self, event: e.Base) -> bool:
        replaced = self._replaced.get(event.server or 0)
        return replaced is not None and (event.track != replaced[1].track or event.seq >= replaced[1].seq)

    def incident(self, changed: str | None) -> Incident | None:
        """The state at the end of the logs; ``changed`` says why the ensemble is known to have changed."""
        for sid, career in self._careers.items():
            latest = self.ledger.latest.get(self.ledger.logs.get(sid, ""))
            career.last = latest.wall if latest is not None else None
            if (end := career.exhausted) is not None and end is latest:
                career.looks(end)
                career.stopped = True
                career.says(end, "stop", end.text)
        found = incident(self._careers, self.members)
        if found is None:
            return None
        loss = self._loss
        if loss is not None:
            having = tuple(
                sid for sid in found.out if sid not in self._replaced and self._careers[sid].had >= loss.until
            )
            loss = replace(loss, still_on=having)
        sound = [(h.end, sid) for sid, h in self._histories.final().items() if sid not in self._damages]
        zxid, server = max(sound, default=(0, 0))
        return replace(
            found,
            replaced=tuple(disk for disk, _ in self._replaced.values()),
            loss=loss,
            changed=changed,
            damages=tuple(self._damages.values()),
            sound=(server, e.Hex(zxid)) if self._damages and zxid else None,
        )
