"""The text log of a ZooKeeper server, as events.

At INFO that is its life: starts, elections with every vote that it received, phases, how learners were synchronized,
who acknowledged NEWLEADER. At DEBUG and TRACE single transactions are added. `log_table` knows the lines; here is
what depends on more than one of them, because a log has several lives in it and many threads write it:

- which learner a thread of the leader serves, and what that thread said before;
- that one loss of a role is told in up to five lines, and is one event;
- that a process announces itself in several lines, and starts once.
"""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Literal

from zabcheck.formats.errors import UnreadableError
from zabcheck.traces import event as e
from zabcheck.traces.readers.logs.lines import CAUSED_BY, Line, Tally
from zabcheck.traces.readers.logs.patterns import OWN_ID, TEXT_LIMIT, address, recognise

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

    from zabcheck.traces.event import Hex, RoleName
    from zabcheck.traces.track import Track

MYID = re.compile(r"\[myid[=:](\d{1,18})\]")
OWN_ACK = re.compile(r"SyncThread:(\d{1,18})$")

MOST_THREADS = 10_000
"""Threads that are remembered; a leader has two for each learner."""


def read(
    lines: Iterable[Line | UnreadableError], track: Track, tally: Tally | None = None
) -> Iterator[e.Event]:
    """The events of the log of one server, whose files may follow one another in ``lines``.

    An error among the lines stands for what could not be read there, and becomes `event.Missing`.
    Lines of other classes than `log_table.CLASSES` are ignored, so ``lines`` may be limited to those. A log that does
    not begin with a start gives `event.Missing` first. If the track has no server yet, it gets the one that the log
    names, for the events from there on; `named_in` finds it beforehand.

    Three things to know of these events. A DIFF from disk, and a TRUNC from there, are announced before the leader
    has gone through its log: if it then finds a gap, `event.SyncSent` with SNAP follows for the same learner, and
    only that was sent. Most TRUNCs have no line at the leader at INFO. An `event.Counted` is an acknowledgement that
    arrived, even if the transaction was already committed.
    """
    reader = reader_of(track, tally)
    for line in lines:
        yield from reader.gap(line) if isinstance(line, UnreadableError) else reader.line(line)
    yield from reader.end()


def reader_of(track: Track, tally: Tally | None = None) -> _Reader:
    """The reader that `read` asks line by line, for a log that is still written."""
    return _Reader(track, Tally() if tally is None else tally)


def named_in(line: Line) -> int | None:
    """The server that wrote a line, by its text, by the name of the thread, or by ``[myid:N]``."""
    found = OWN_ID.match(line.text) or MYID.search(line.thread)
    if found:
        return int(found[1])
    return int(line.myid) if line.myid.isascii() and line.myid.isdigit() and len(line.myid) <= 18 else None


@dataclass(slots=True)
class _Learner:
    """A learner, as the leader's thread that serves it has described it."""

    sid: int | None = None
    peer_last: Hex | None = None
    in_step: bool = False
    """true if the learner has what the leader has, so that the DIFF is empty"""
    source: Literal["memory", "disk"] | None = None
    crosses_epoch: bool = False
    waits: bool = False
    """true from the inputs of the decision until it is sent"""


@dataclass(slots=True)
class _Life:
    """The process that writes the log, as far as the log has told by now."""

    announced: set[str] = field(default_factory=set)
    """the lines of introduction that were there"""
    role: RoleName | None = None
    role_known: bool = False
    """true if `role` is that; a log may begin in the middle of a role"""
    synchronizing: bool = False
    elected: int | None = None
    cause: str | None = None
    refused: bool = False
    learners: dict[str, _Learner] = field(default_factory=dict)
    """by the name of the thread, or by the sid if the layout has no threads"""

    def settle(self, role: RoleName | None) -> None:
        """Give the server this role from here on."""
        self.role, self.role_known, self.synchronizing, self.cause = role, True, False, None

    def learner(self, line: Line, sid: int | None = None) -> _Learner:
        """The learner that the thread of this line serves, or the line names.

        If it does neither, it is of the only one that waits; of several, nobody knows which.
        """
        if not line.thread and sid is None:
            waiting = [learner for learner in self.learners.values() if learner.waits]
            return waiting[0] if len(waiting) == 1 else _Learner()
        if len(self.learners) >= MOST_THREADS:
            self.learners.clear()
        return self.learners.setdefault(line.thread or str(sid), _Learner())


class _Reader:
    """Goes through a log line by line. Its methods named as words of `log_table` do what these words mean."""

    def __init__(self, track: Track, tally: Tally) -> None:
        self.track = track
        self.tally = tally
        self.life = _Life()
        self.begun = False
        self.out: list[e.Event] = []
        self.start: tuple[Line, str | None] | None = None
        """line and release of an `event.Started` that is kept back, since the release comes later"""
        self.taken: tuple[Line, RoleName] | None = None
        """line and role of an `event.RoleTaken` that is kept back, since the leader comes later, if at all"""
        self.apply: tuple[Line, Hex] | None = None
        """line and zxid of an `event.Applied` that is kept back, since the digest comes later"""

    def line(self, line: Line) -> list[e.Event]:
        """The events that this line completes."""
        if self.track.server is None:
            self.track.server = named_in(line)
        self.out = []
        if recognised := recognise(line.outer, line.text):
            self.tally.recognised += 1
            row, fields = recognised
            if row.meaning in INTRODUCTIONS:
                self.introduce(line, row.meaning, fields.get("release"))
            else:
                self.understand(line, row.meaning, fields)
        return self.out

    def gap(self, error: UnreadableError) -> list[e.Event]:
        """Something could not be read, so what comes next is in the middle of a life."""
        missing = self.track.event(e.Missing, "", what=str(error))
        events = [*self.end(), missing]
        self.life, self.begun = _Life(), False
        return events

    def end(self) -> list[e.Event]:
        """The events that were kept back."""
        self.out = []
        self.release()
        return self.out

    def release(self) -> None:
        """Nothing is kept back any longer."""
        self.release_start()
        self.release_role()
        self.release_apply()

    def understand(self, line: Line, meaning: type[e.Base] | str, fields: dict[str, Any]) -> None:
        """Take in a line that is no introduction."""
        if not self.begun:
            self.begun = True
            self.emit(e.Missing, line, what="the log begins in the middle of a life")
        if isinstance(meaning, str):
            MEANINGS[meaning](self, line, **fields)
        elif meaning is e.Alarm:
            cause = _exception(line) if fields["what"] == "log thread died" else None
            self.emit(meaning, line, text=cause or line.text[:TEXT_LIMIT], **fields)
        else:
            self.emit(meaning, line, **fields)

    def emit(self, kind: type[e.Base], line: Line, **fields: Any) -> None:
        """Add an event, after those that had to be before it."""
        self.release_start()
        self.release_role()
        if self.apply and self.apply[0].thread == line.thread:
            self.release_apply()
        self.out.append(self.track.event(kind, line.at, wall=line.wall, **fields))  # type: ignore[arg-type]

    # Starts

    def introduce(self, line: Line, word: str, release: str | None) -> None:
        """A line that a process writes once, at its beginning. It is of a new one if this one has had it."""
        late = self.start is None and word == "release"
        if not self.begun or word in self.life.announced or not (self.start or late):
            self.begun = True
            self.release()
            self.life = _Life(role_known=True)
            self.start = (line, None)
        self.life.announced.add(word)
        if self.start and release:
            self.start = (self.start[0], release)

    def release_start(self) -> None:
        """The start that was kept back is complete."""
        if self.start:
            (line, release), self.start = self.start, None
            self.emit(e.Started, line, release=release)

    def refused(self, line: Line) -> None:
        """The server found something on its disk that it cannot go on with."""
        if not self.life.refused:
            self.life.refused = True
            self.emit(e.Refused, line, reason=_exception(line) or line.text[:TEXT_LIMIT])

    # Roles

    def unreached(self, line: Line, address: str, to: int | None = None) -> None:
        """A connection failed; one that names no server is to the leader, unless a name was not resolved."""
        self.emit(
            e.Unreached,
            line,
            to=self.life.elected if to is None else to,
            address=address,
            reason=_exception(line),
        )

    def deaf(self, line: Line, address: str | None = None) -> None:
        """A server cannot listen for elections: told as if it did not reach itself."""
        self.emit(e.Unreached, line, to=self.track.server, address=address, reason=_exception(line))

    def looking(self, line: Line) -> None:
        """A server has no role; that it left one was told before, unless those lines are missing."""
        if self.life.role is not None:
            self.leave(line)
        self.life.role_known = True
        self.life.elected = None
        self.emit(e.Looking, line)

    def elected(self, _line: Line, leader: int) -> None:
        """The leader that an election ends with; the log names it when the role is set."""
        self.life.elected = leader
        self.release_role()

    def role(self, line: Line, role: RoleName) -> None:
        """The role that a server has now; told up to three times."""
        if self.life.role != role:
            self.release_start()
            self.release_role()
            self.life.settle(role)
            self.taken = (line, role)

    def release_role(self) -> None:
        """The role that was kept back is complete."""
        if self.taken:
            (line, role), self.taken = self.taken, None
            self.emit(e.RoleTaken, line, role=role, leader=self.life.elected)

    def phase(
        self,
        line: Line,
        role: RoleName,
        phase: e.PhaseName | None = None,
        mode: e.ModeName | None = None,
    ) -> None:
        """Its detailed state. The mode is printed with what changes next, so it may be that of an earlier time.

        It is sure when the phase was synchronization before: then it is what has just been set.
        """
        if role == "looking":
            self.life.synchronizing = False
            self.emit(e.PhaseEntered, line, phase="election", role=role)
        elif phase is None:
            self.role(line, role)
        elif self.life.role == role or not self.life.role_known:
            self.life.role, self.life.role_known = role, True
            self.emit(
                e.PhaseEntered, line, phase=phase, role=role, mode=mode if self.life.synchronizing else None
            )
            self.life.synchronizing = phase == "synchronization"

    def cause(self, line: Line) -> None:
        """The reason why a server is going to leave its role."""
        self.life.cause = line.text[:TEXT_LIMIT]

    def leave(self, line: Line, role: RoleName | None = None, reason: str | None = None) -> None:
        """A server gives up its role; the first line that says so makes the event."""
        if self.life.role is not None or not self.life.role_known:
            reason = self.life.cause or _exception(line) or reason
            self.release_apply()
            self.emit(e.Left, line, role=self.life.role or role, reason=reason)
        if _stumbled_over_commit(line):
            self.emit(e.Alarm, line, what="null proposal", text=line.more[0][:TEXT_LIMIT])
        self.life.settle(None)

    def leave_by_exception(self, line: Line) -> None:
        """An exception ended something; an election may also end like that."""
        if self.life.role is not None:
            self.leave(line)

    # Learners of a leader

    def learner(self, line: Line, learner: int, info: str = "") -> None:
        """FOLLOWERINFO or OBSERVERINFO arrived."""
        self.life.learners.pop(line.thread or str(learner), None)
        self.life.learner(line, learner).sid = learner
        place = line.thread.removeprefix("LearnerHandler-")
        self.emit(
            e.LearnerCame,
            line,
            learner=learner,
            observer=":observer" in info,
            address=address(place) if place != line.thread else None,
        )

    def inputs(self, line: Line, learner: int, **zxids: Hex) -> None:
        """The inputs of a leader's decision."""
        state = self.life.learner(line, learner)
        state.sid, state.waits = learner, True
        state.peer_last = zxids["peer_last"]
        state.in_step = zxids["peer_last"] == zxids["last_processed"]
        state.source, state.crosses_epoch = None, False
        self.emit(e.SyncInputs, line, learner=learner, **zxids)

    def source(self, line: Line, learner: int, source: Literal["memory", "disk"]) -> None:
        """The source of the proposals for this learner."""
        self.life.learner(line, learner).source = source

    def diff(self, line: Line, learner: int, zxid: Hex) -> None:
        """DIFF."""
        state = self.life.learner(line, learner)
        state.waits = False
        source = state.source or ("nothing" if state.in_step else None)
        self.emit(e.SyncSent, line, learner=learner, mode="diff", zxid=zxid, source=source)

    def trunc(self, line: Line, learner: int, zxid: Hex) -> None:
        """TRUNC, or an empty DIFF that is not sent.

        Releases 3.6 to 3.8 print this text for both (``LearnerHandler.queueCommittedProposals``). A learner whose last
        zxid is the beginning of an epoch never gets TRUNC, and the others never this DIFF. It is not sent because such
        a leader has no record on disk that follows the learner's last; it then finds a gap and sends SNAP.
        """
        peer_last = self.life.learner(line, learner).peer_last
        if peer_last is not None and peer_last & 0xFFFFFFFF:
            self.emit(e.SyncSent, line, learner=learner, mode="trunc", zxid=zxid)

    def crosses_epoch(self, line: Line, learner: int) -> None:
        """TRUNC is not possible; SNAP will follow."""
        state = self.life.learner(line, learner)
        state.sid, state.crosses_epoch = learner, True

    def snap(self, line: Line, zxid: Hex) -> None:
        """SNAP; the line does not name the learner."""
        state = self.life.learner(line)
        if state.sid is not None:
            crosses_epoch, state.crosses_epoch, state.waits = state.crosses_epoch, False, False
            self.emit(
                e.SyncSent, line, learner=state.sid, mode="snap", zxid=zxid, crosses_epoch=crosses_epoch
            )

    def learner_lost(self, line: Line, address: str) -> None:
        """The last words of a thread that served a learner."""
        learner = self.life.learners.pop(line.thread, _Learner())
        self.emit(e.LearnerLost, line, learner=learner.sid, address=address)

    def acknowledged(self, line: Line, zxid: Hex) -> None:
        """An ACK. That of UPTODATE has the beginning of the epoch as its zxid, where no transaction is."""
        if zxid & 0xFFFFFFFF and line.thread:
            own = OWN_ACK.match(line.thread)
            sender = int(own[1]) if own else self.life.learners.get(line.thread, _Learner()).sid
            self.emit(e.Counted, line, zxid=zxid, sender=sender)

    # The rest

    def connected(self, line: Line, address: str) -> None:
        """A learner reached its leader."""
        self.emit(e.Connected, line, address=address, leader=self.life.elected)

    def applying(self, line: Line, zxid: Hex) -> None:
        """A transaction reaches the end of the pipeline."""
        self.release_apply()
        self.release_start()
        self.apply = (line, zxid)

    def applied(self, line: Line, zxid: Hex, digest: int) -> None:
        """The digest of the tree after a transaction."""
        if self.apply and self.apply[1] == zxid:
            self.apply = None
        self.emit(e.Applied, line, zxid=zxid, digest=digest)

    def release_apply(self) -> None:
        """The application that was kept back has no digest."""
        if self.apply:
            (line, zxid), self.apply = self.apply, None
            self.emit(e.Applied, line, zxid=zxid)


INTRODUCTIONS = ("configured", "started", "release")

MEANINGS: dict[str, Callable[..., None]] = {
    method.__name__: method
    for method in (
        _Reader.refused,
        _Reader.unreached,
        _Reader.deaf,
        _Reader.looking,
        _Reader.elected,
        _Reader.role,
        _Reader.phase,
        _Reader.cause,
        _Reader.leave,
        _Reader.leave_by_exception,
        _Reader.learner,
        _Reader.inputs,
        _Reader.source,
        _Reader.diff,
        _Reader.trunc,
        _Reader.crosses_epoch,
        _Reader.snap,
        _Reader.learner_lost,
        _Reader.acknowledged,
        _Reader.connected,
        _Reader.applying,
        _Reader.applied,
    )
}
"""The method for each word of the table."""


def _exception(line: Line) -> str | None:
    """Return the innermost exception logged with a line, without the wrapper that 3.5 puts around a reason."""
    if not line.more:
        return None
    causes = (more.removeprefix(CAUSED_BY) for more in reversed(line.more) if more.startswith(CAUSED_BY))
    text = next(causes, line.more[0]).strip()
    return re.sub(r"^java\.lang\.Exception: (?:shutdown Leader! reason: )?", "", text)[:TEXT_LIMIT] or None


def _stumbled_over_commit(line: Line) -> bool:
    """True if a learner ended because a COMMIT came for which it had no proposal (ZOOKEEPER-4394)."""
    return (
        bool(line.more)
        and line.more[0].startswith("java.lang.NullPointerException")
        and any('"pif" is null' in more or "Learner.syncWithLeader" in more for more in line.more[:2])
    )
