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
from zabcheck.traces.readers.logs.lines import CAUSED_BY, LogLine, ParseStats
from zabcheck.traces.readers.logs.patterns import MAX_TEXT_CHARS, OWN_ID_PATTERN, match_message, parse_address

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

    from zabcheck.traces.event import Hex, RoleName
    from zabcheck.traces.track import Track

THREAD_MYID_PATTERN = re.compile(r"\[myid[=:](\d{1,18})\]")
SYNC_THREAD_PATTERN = re.compile(r"SyncThread:(\d{1,18})$")

MAX_LEARNER_THREADS = 10_000
"""Threads that are remembered; a leader has two for each learner."""


def parse_server_log(
    lines: Iterable[LogLine | UnreadableError], track: Track, tally: ParseStats | None = None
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
        yield from reader.report_gap(line) if isinstance(line, UnreadableError) else reader.parse_line(line)
    yield from reader.flush()


def reader_of(track: Track, tally: ParseStats | None = None) -> ServerLogParser:
    """The reader that `read` asks line by line, for a log that is still written."""
    return ServerLogParser(track, ParseStats() if tally is None else tally)


def extract_server_id(line: LogLine) -> int | None:
    """The server that wrote a line, by its text, by the name of the thread, or by ``[myid:N]``."""
    found = OWN_ID_PATTERN.match(line.text) or THREAD_MYID_PATTERN.search(line.thread)
    if found:
        return int(found[1])
    return int(line.myid) if line.myid.isascii() and line.myid.isdigit() and len(line.myid) <= 18 else None


@dataclass(slots=True)
class _LearnerState:
    """A learner, as the leader's thread that serves it has described it."""

    sid: int | None = None
    peer_last: Hex | None = None
    is_up_to_date: bool = False
    """true if the learner has what the leader has, so that the DIFF is empty"""
    source: Literal["memory", "disk"] | None = None
    crosses_epoch: bool = False
    awaits_sync: bool = False
    """true from the inputs of the decision until it is sent"""


@dataclass(slots=True)
class _Incarnation:
    """The process that writes the log, as far as the log has told by now."""

    startup_messages: set[str] = field(default_factory=set)
    """the lines of introduction that were there"""
    role: RoleName | None = None
    role_known: bool = False
    """true if `role` is that; a log may begin in the middle of a role"""
    synchronizing: bool = False
    elected_leader: int | None = None
    exit_reason: str | None = None
    start_refused: bool = False
    learners: dict[str, _LearnerState] = field(default_factory=dict)
    """by the name of the thread, or by the sid if the layout has no threads"""

    def set_role(self, role: RoleName | None) -> None:
        """Give the server this role from here on."""
        self.role, self.role_known, self.synchronizing, self.exit_reason = role, True, False, None

    def find_learner(self, line: LogLine, sid: int | None = None) -> _LearnerState:
        """The learner that the thread of this line serves, or the line names.

        If it does neither, it is of the only one that waits; of several, nobody knows which.
        """
        if not line.thread and sid is None:
            waiting = [learner for learner in self.learners.values() if learner.awaits_sync]
            return waiting[0] if len(waiting) == 1 else _LearnerState()
        if len(self.learners) >= MAX_LEARNER_THREADS:
            self.learners.clear()
        return self.learners.setdefault(line.thread or str(sid), _LearnerState())


class ServerLogParser:
    """Goes through a log line by line. Its methods named as words of `log_table` do what these words mean."""

    def __init__(self, track: Track, tally: ParseStats) -> None:
        self.track = track
        self.stats = tally
        self.incarnation = _Incarnation()
        self.has_parsed_line = False
        self.output: list[e.Event] = []
        self.pending_start: tuple[LogLine, str | None] | None = None
        """line and release of an `event.Started` that is kept back, since the release comes later"""
        self.pending_role: tuple[LogLine, RoleName] | None = None
        """line and role of an `event.RoleTaken` that is kept back, since the leader comes later, if at all"""
        self.pending_apply: tuple[LogLine, Hex] | None = None
        """line and zxid of an `event.Applied` that is kept back, since the digest comes later"""

    def parse_line(self, line: LogLine) -> list[e.Event]:
        """The events that this line completes."""
        if self.track.server is None:
            self.track.server = extract_server_id(line)
        self.output = []
        if recognised := match_message(line.outer_class, line.text):
            self.stats.recognised += 1
            row, fields = recognised
            if row.kind in STARTUP_MESSAGES:
                self.on_startup_message(line, row.kind, fields.get("release"))
            else:
                self.dispatch(line, row.kind, fields)
        return self.output

    def report_gap(self, error: UnreadableError) -> list[e.Event]:
        """Something could not be read, so what comes next is in the middle of a life."""
        missing = self.track.create_event(e.Missing, "", what=str(error))
        events = [*self.flush(), missing]
        self.incarnation, self.has_parsed_line = _Incarnation(), False
        return events

    def flush(self) -> list[e.Event]:
        """The events that were kept back."""
        self.output = []
        self.emit_pending()
        return self.output

    def emit_pending(self) -> None:
        """Nothing is kept back any longer."""
        self.emit_pending_start()
        self.emit_pending_role()
        self.emit_pending_apply()

    def dispatch(self, line: LogLine, meaning: type[e.Base] | str, fields: dict[str, Any]) -> None:
        """Take in a line that is no introduction."""
        if not self.has_parsed_line:
            self.has_parsed_line = True
            self.emit(e.Missing, line, what="the log begins in the middle of a life")
        if isinstance(meaning, str):
            MESSAGE_HANDLERS[meaning](self, line, **fields)
        elif meaning is e.Alarm:
            cause = _extract_exception(line) if fields["what"] == "log thread died" else None
            self.emit(meaning, line, text=cause or line.text[:MAX_TEXT_CHARS], **fields)
        else:
            self.emit(meaning, line, **fields)

    def emit(self, kind: type[e.Base], line: LogLine, **fields: Any) -> None:
        """Add an event, after those that had to be before it."""
        self.emit_pending_start()
        self.emit_pending_role()
        if self.pending_apply and self.pending_apply[0].thread == line.thread:
            self.emit_pending_apply()
        self.output.append(self.track.create_event(kind, line.location, wall=line.wall, **fields))  # type: ignore[arg-type]

    # Starts

    def on_startup_message(self, line: LogLine, word: str, release: str | None) -> None:
        """A line that a process writes once, at its beginning. It is of a new one if this one has had it."""
        late = self.pending_start is None and word == "release"
        if (
            not self.has_parsed_line
            or word in self.incarnation.startup_messages
            or not (self.pending_start or late)
        ):
            self.has_parsed_line = True
            self.emit_pending()
            self.incarnation = _Incarnation(role_known=True)
            self.pending_start = (line, None)
        self.incarnation.startup_messages.add(word)
        if self.pending_start and release:
            self.pending_start = (self.pending_start[0], release)

    def emit_pending_start(self) -> None:
        """The start that was kept back is complete."""
        if self.pending_start:
            (line, release), self.pending_start = self.pending_start, None
            self.emit(e.Started, line, release=release)

    def refused(self, line: LogLine) -> None:
        """The server found something on its disk that it cannot go on with."""
        if not self.incarnation.start_refused:
            self.incarnation.start_refused = True
            self.emit(e.Refused, line, reason=_extract_exception(line) or line.text[:MAX_TEXT_CHARS])

    # Roles

    def unreached(self, line: LogLine, address: str, to: int | None = None) -> None:
        """A connection failed; one that names no server is to the leader, unless a name was not resolved."""
        self.emit(
            e.Unreached,
            line,
            to=self.incarnation.elected_leader if to is None else to,
            address=address,
            reason=_extract_exception(line),
        )

    def deaf(self, line: LogLine, address: str | None = None) -> None:
        """A server cannot listen for elections: told as if it did not reach itself."""
        self.emit(e.Unreached, line, to=self.track.server, address=address, reason=_extract_exception(line))

    def looking(self, line: LogLine) -> None:
        """A server has no role; that it left one was told before, unless those lines are missing."""
        if self.incarnation.role is not None:
            self.leave(line)
        self.incarnation.role_known = True
        self.incarnation.elected_leader = None
        self.emit(e.Looking, line)

    def elected(self, _line: LogLine, leader: int) -> None:
        """The leader that an election ends with; the log names it when the role is set."""
        self.incarnation.elected_leader = leader
        self.emit_pending_role()

    def role(self, line: LogLine, role: RoleName) -> None:
        """The role that a server has now; told up to three times."""
        if self.incarnation.role != role:
            self.emit_pending_start()
            self.emit_pending_role()
            self.incarnation.set_role(role)
            self.pending_role = (line, role)

    def emit_pending_role(self) -> None:
        """The role that was kept back is complete."""
        if self.pending_role:
            (line, role), self.pending_role = self.pending_role, None
            self.emit(e.RoleTaken, line, role=role, leader=self.incarnation.elected_leader)

    def phase(
        self,
        line: LogLine,
        role: RoleName,
        phase: e.PhaseName | None = None,
        mode: e.ModeName | None = None,
    ) -> None:
        """Its detailed state. The mode is printed with what changes next, so it may be that of an earlier time.

        It is sure when the phase was synchronization before: then it is what has just been set.
        """
        if role == "looking":
            self.incarnation.synchronizing = False
            self.emit(e.PhaseEntered, line, phase="election", role=role)
        elif phase is None:
            self.role(line, role)
        elif self.incarnation.role == role or not self.incarnation.role_known:
            self.incarnation.role, self.incarnation.role_known = role, True
            self.emit(
                e.PhaseEntered,
                line,
                phase=phase,
                role=role,
                mode=mode if self.incarnation.synchronizing else None,
            )
            self.incarnation.synchronizing = phase == "synchronization"

    def cause(self, line: LogLine) -> None:
        """The reason why a server is going to leave its role."""
        self.incarnation.exit_reason = line.text[:MAX_TEXT_CHARS]

    def leave(self, line: LogLine, role: RoleName | None = None, reason: str | None = None) -> None:
        """A server gives up its role; the first line that says so makes the event."""
        if self.incarnation.role is not None or not self.incarnation.role_known:
            reason = self.incarnation.exit_reason or _extract_exception(line) or reason
            self.emit_pending_apply()
            self.emit(e.Left, line, role=self.incarnation.role or role, reason=reason)
        if _is_commit_without_proposal(line):
            self.emit(e.Alarm, line, what="null proposal", text=line.continuation[0][:MAX_TEXT_CHARS])
        self.incarnation.set_role(None)

    def leave_by_exception(self, line: LogLine) -> None:
        """An exception ended something; an election may also end like that."""
        if self.incarnation.role is not None:
            self.leave(line)

    # Learners of a leader

    def learner(self, line: LogLine, learner: int, info: str = "") -> None:
        """FOLLOWERINFO or OBSERVERINFO arrived."""
        self.incarnation.learners.pop(line.thread or str(learner), None)
        self.incarnation.find_learner(line, learner).sid = learner
        place = line.thread.removeprefix("LearnerHandler-")
        self.emit(
            e.LearnerCame,
            line,
            learner=learner,
            observer=":observer" in info,
            address=parse_address(place) if place != line.thread else None,
        )

    def inputs(self, line: LogLine, learner: int, **zxids: Hex) -> None:
        """The inputs of a leader's decision."""
        state = self.incarnation.find_learner(line, learner)
        state.sid, state.awaits_sync = learner, True
        state.peer_last = zxids["peer_last"]
        state.is_up_to_date = zxids["peer_last"] == zxids["last_processed"]
        state.source, state.crosses_epoch = None, False
        self.emit(e.SyncInputs, line, learner=learner, **zxids)

    def source(self, line: LogLine, learner: int, source: Literal["memory", "disk"]) -> None:
        """The source of the proposals for this learner."""
        self.incarnation.find_learner(line, learner).source = source

    def diff(self, line: LogLine, learner: int, zxid: Hex) -> None:
        """DIFF."""
        state = self.incarnation.find_learner(line, learner)
        state.awaits_sync = False
        source = state.source or ("nothing" if state.is_up_to_date else None)
        self.emit(e.SyncSent, line, learner=learner, mode="diff", zxid=zxid, source=source)

    def trunc(self, line: LogLine, learner: int, zxid: Hex) -> None:
        """TRUNC, or an empty DIFF that is not sent.

        Releases 3.6 to 3.8 print this text for both (``LearnerHandler.queueCommittedProposals``). A learner whose last
        zxid is the beginning of an epoch never gets TRUNC, and the others never this DIFF. It is not sent because such
        a leader has no record on disk that follows the learner's last; it then finds a gap and sends SNAP.
        """
        peer_last = self.incarnation.find_learner(line, learner).peer_last
        if peer_last is not None and peer_last & 0xFFFFFFFF:
            self.emit(e.SyncSent, line, learner=learner, mode="trunc", zxid=zxid)

    def crosses_epoch(self, line: LogLine, learner: int) -> None:
        """TRUNC is not possible; SNAP will follow."""
        state = self.incarnation.find_learner(line, learner)
        state.sid, state.crosses_epoch = learner, True

    def snap(self, line: LogLine, zxid: Hex) -> None:
        """SNAP; the line does not name the learner."""
        state = self.incarnation.find_learner(line)
        if state.sid is not None:
            crosses_epoch, state.crosses_epoch, state.awaits_sync = state.crosses_epoch, False, False
            self.emit(
                e.SyncSent, line, learner=state.sid, mode="snap", zxid=zxid, crosses_epoch=crosses_epoch
            )

    def learner_lost(self, line: LogLine, address: str) -> None:
        """The last words of a thread that served a learner."""
        learner = self.incarnation.learners.pop(line.thread, _LearnerState())
        self.emit(e.LearnerLost, line, learner=learner.sid, address=address)

    def acknowledged(self, line: LogLine, zxid: Hex) -> None:
        """An ACK. That of UPTODATE has the beginning of the epoch as its zxid, where no transaction is."""
        if zxid & 0xFFFFFFFF and line.thread:
            own = SYNC_THREAD_PATTERN.match(line.thread)
            sender = int(own[1]) if own else self.incarnation.learners.get(line.thread, _LearnerState()).sid
            self.emit(e.Counted, line, zxid=zxid, sender=sender)

    # The rest

    def connected(self, line: LogLine, address: str) -> None:
        """A learner reached its leader."""
        self.emit(e.Connected, line, address=address, leader=self.incarnation.elected_leader)

    def applying(self, line: LogLine, zxid: Hex) -> None:
        """A transaction reaches the end of the pipeline."""
        self.emit_pending_apply()
        self.emit_pending_start()
        self.pending_apply = (line, zxid)

    def applied(self, line: LogLine, zxid: Hex, digest: int) -> None:
        """The digest of the tree after a transaction."""
        if self.pending_apply and self.pending_apply[1] == zxid:
            self.pending_apply = None
        self.emit(e.Applied, line, zxid=zxid, digest=digest)

    def emit_pending_apply(self) -> None:
        """The application that was kept back has no digest."""
        if self.pending_apply:
            (line, zxid), self.pending_apply = self.pending_apply, None
            self.emit(e.Applied, line, zxid=zxid)


STARTUP_MESSAGES = ("configured", "started", "release")

MESSAGE_HANDLERS: dict[str, Callable[..., None]] = {
    method.__name__: method
    for method in (
        ServerLogParser.refused,
        ServerLogParser.unreached,
        ServerLogParser.deaf,
        ServerLogParser.looking,
        ServerLogParser.elected,
        ServerLogParser.role,
        ServerLogParser.phase,
        ServerLogParser.cause,
        ServerLogParser.leave,
        ServerLogParser.leave_by_exception,
        ServerLogParser.learner,
        ServerLogParser.inputs,
        ServerLogParser.source,
        ServerLogParser.diff,
        ServerLogParser.trunc,
        ServerLogParser.crosses_epoch,
        ServerLogParser.snap,
        ServerLogParser.learner_lost,
        ServerLogParser.acknowledged,
        ServerLogParser.connected,
        ServerLogParser.applying,
        ServerLogParser.applied,
    )
}
"""The method for each word of the table."""


def _extract_exception(line: LogLine) -> str | None:
    """Return the innermost exception logged with a line, without the wrapper that 3.5 puts around a reason."""
    if not line.continuation:
        return None
    causes = (
        more.removeprefix(CAUSED_BY) for more in reversed(line.continuation) if more.startswith(CAUSED_BY)
    )
    text = next(causes, line.continuation[0]).strip()
    return (
        re.sub(r"^java\.lang\.Exception: (?:shutdown Leader! reason: )?", "", text)[:MAX_TEXT_CHARS] or None
    )


def _is_commit_without_proposal(line: LogLine) -> bool:
    """True if a learner ended because a COMMIT came for which it had no proposal (ZOOKEEPER-4394)."""
    return (
        bool(line.continuation)
        and line.continuation[0].startswith("java.lang.NullPointerException")
        and any('"pif" is null' in more or "Learner.syncWithLeader" in more for more in line.continuation[:2])
    )
