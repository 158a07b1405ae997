"""The course of a transaction through a recording: who led, who had it where, and from when on that was wrong.

Only what the evidence shows is told. An acknowledgement says that a server has it on disk, a start what it read from
there, and the beginning of an epoch commits all that its leader has.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any

from zabcheck.checker.counterexample.lifecycle import Standing
from zabcheck.traces import event as e
from zabcheck.traces.results.outcome import DISCARDED, LOST

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

    from zabcheck.traces.event import Base

MEMORY, DISK, SNAPSHOT = "in memory", "on disk", "in a snapshot"
COMMITTED = "committed"
LOOKING = "looks for a leader"
AT_ONCE = 10.0
"""Seconds within which several servers do something together."""


class Stopped(e.Base):
    """The end of a process, which no log has: a server was last seen to do something."""


@dataclass
class Turn:
    """Something that happened, and how all stand afterwards."""

    does: str
    """the words for it, such as ``starts again``"""
    who: list[str]
    touches: bool
    """true if the transaction is somewhere else afterwards, or another thing is true of it"""
    events: list[Base]
    time: float | None = None
    standings: dict[str, Standing] = field(default_factory=dict)
    status: str = ""

    @property
    def words(self) -> str:
        """The sentence."""
        return f"{together(self.who)} {self.does if len(self.who) == 1 else of_several(self.does)}".strip()


class Course:
    """One transaction, followed through events that come in the order in which they happened."""

    def __init__(
        self,
        servers: Iterable[int],
        is_quorum: Callable[[frozenset[int]], bool],
        zxid: int | None,
        path: str | None,
    ) -> None:
        self._is_quorum = is_quorum
        self._acknowledged: set[int] = set()
        """servers that had it on disk at some time"""
        self._zxid = zxid
        self._path = path
        self._now = dict.fromkeys(map(name, servers), Standing())
        self._servers = frozenset(self._now)
        self._status = ""
        self._leader = ""
        self._reigns: dict[str, int] = {}
        """by server that leads, its epoch"""
        self._snapshots: set[str] = set()
        """servers with a snapshot that has it"""
        self._time: float | None = None
        self._told = False
        """true if the last event made a turn, or is a part of one"""
        self._is_missed = False
        """true if a client has looked for it in vain"""
        self.turns: list[Turn] = []
        self.began: dict[str, Standing] | None = None
        """the standings before the first turn that touches the transaction"""

    def take(self, time: float | None, event: Base) -> None:
        """Take the next event, with the time that is shown for it."""
        before, known = dict(self._now), len(self.turns)
        self._told, self._time = False, time
        HANDLED[type(event)](self, event)
        if not self._told:
            return
        turn = self.turns[-1]
        if len(self.turns) > known:
            turn.time = time
        if turn.touches and self.began is None:
            self.began = before
        turn.standings, turn.status = dict(self._now), self._status

    def _is(self, zxid: int | None) -> bool:
        return zxid is not None and self._zxid is not None and int(zxid) == self._zxid

    def _has(self, who: str) -> bool:
        return bool(self._now[who].place) if who in self._now else False

    def _set(self, who: str, **changes: object) -> None:
        self._now[who] = replace(self._now.get(who, Standing()), **changes)  # type: ignore[arg-type]

    def _put(self, who: str, place: str) -> None:
        self._set(who, place=place, durable=place in (DISK, SNAPSHOT))

    def _tell(self, event: Base, who: str, does: str, *, touches: bool = True) -> None:
        """Add a turn. Servers that do the same at about one time do it together."""
        self._told = True
        last = self.turns[-1] if self.turns else None
        apart = (self._time or 0) - ((last and last.time) or 0)
        if last is None or last.does != does or apart > AT_ONCE or who not in self._servers:
            self.turns.append(Turn(does, [who], touches, [event]))
            return
        last.who += [who] if who not in last.who else []
        last.touches |= touches
        last.events.append(event)

    # The lives of servers

    def stopped(self, event: Stopped) -> None:
        """A process is gone. What it had on disk is known when it starts again."""
        who = name(event.server)
        self._leaves(who, down=True)
        self._tell(event, who, "stops", touches=False)

    def _leaves(self, who: str, *, down: bool = False) -> None:
        """A server has no part any longer."""
        self._set(who, down=down, role="is down" if down else LOOKING, active=False, idle=not down)
        self._reigns.pop(who, None)

    def loaded(self, event: e.Loaded) -> None:
        """The history that a server read from its disk, at a start or after its log was cut."""
        who = name(event.server)
        before = self._now.get(who, Standing())
        has = self._reaches(event.zxid, before)
        if before.down:
            self._leaves(who)
            self._put(who, DISK if has else "")
            self._tell(event, who, "starts again", touches=bool(before.place))
        elif has and not before.place:
            kept = who in self._snapshots
            self._put(who, SNAPSHOT if kept else DISK)
            self._tell(
                event, who, "reads its disk again, and a snapshot still has it" if kept else "reads its disk"
            )

    def _reaches(self, zxid: int, before: Standing) -> bool:
        """True if a history that ends at ``zxid`` has the transaction; one of a later epoch has it if it had before."""
        if self._zxid is None or zxid < self._zxid:
            return False
        return zxid >> 32 == self._zxid >> 32 or bool(before.place)

    def election(self, event: e.ElectionBegan) -> None:
        """A server votes with the last zxid that it has."""
        who = name(event.server)
        self._leaves(who)
        if self._has(who) and self._zxid is not None and event.zxid < self._zxid:
            self._put(who, "")
            self._tell(event, who, "leaves its leader")

    def elected(self, event: e.RoleTaken) -> None:
        """A server is elected; others may follow it."""
        if event.role == "leading":
            self._leader = name(event.server)

    def activated(self, event: e.Activated) -> None:
        """An epoch begins: with it, all that its leader has is committed, and all that it lacks is gone."""
        who, epoch = name(event.server), int(event.epoch)
        if self._reigns.get(who) == epoch:
            return
        for other, standing in self._now.items():
            if standing.active:
                self._set(other, role=LOOKING, active=False, idle=True)
        for sid in event.supporters:
            self._set(name(sid), role="follows", active=False, idle=False, down=False)
        self._leader, self._reigns = who, {who: epoch}
        self._set(who, role=f"leads epoch {epoch}", active=True, idle=False, down=False)
        before = self._status
        if self._zxid is not None and epoch > self._zxid >> 32 and self.began is not None:
            lost = LOST if before in (COMMITTED, LOST) else DISCARDED
            self._status = COMMITTED if self._has(who) else lost
        self._tell(event, who, f"leads epoch {epoch}", touches=self._status != before)

    def joined(self, event: e.UptodateReceived) -> None:
        """A server follows the leader."""
        self._set(name(event.server), role="follows", active=False, idle=False, down=False)

    # The places of the transaction

    def saved(self, event: e.SnapshotTaken) -> None:
        """A snapshot keeps what a server has, whatever is cut off its log later."""
        if self._has(who := name(event.server)):
            self._snapshots.add(who)

    def synchronized(self, event: e.SyncReceived) -> None:
        """A learner is brought to what its leader has."""
        who = name(event.server)
        had, given = self._has(who), self._has(self._leader)
        if self._zxid is None:
            return
        if event.mode == "trunc" and event.zxid < self._zxid and had:
            self._put(who, "")
            self._tell(event, who, "is told to cut its log")
        elif event.mode == "snap" and had and not given:
            self._put(who, "")
            self._tell(event, who, "gets a snapshot from its leader")
        elif event.mode != "trunc" and given and not had and event.zxid >= self._zxid:
            self._put(who, MEMORY if event.mode == "diff" else SNAPSHOT)
            self._tell(event, who, f"gets it from {self._leader}")

    def proposal(self, event: e.FirstProposal) -> None:
        """The first proposal that a learner gets after it has joined."""
        who = name(event.server)
        if self._is(event.zxid) and not self._has(who):
            self._put(who, MEMORY)
            self._tell(event, who, "gets it from its leader")

    def proposed(self, event: e.Record | e.Proposed | e.Sent) -> None:
        """Its leader made it. When that has written it to its own disk shows later."""
        if self._is(event.zxid) and not self._status and self._leader and not self._has(self._leader):
            self._put(self._leader, MEMORY)
            self._tell(event, self._leader, "proposes it")

    def logged(self, event: e.Logged) -> None:
        """A server has it on disk."""
        self._on_disk(event, event.zxid, event.server)

    def counted(self, event: e.Counted) -> None:
        """Its leader heard that a server has it on disk."""
        self._on_disk(event, event.zxid, event.sender)

    def _on_disk(self, event: Base, zxid: int | None, sid: int | None) -> None:
        if not self._is(zxid) or sid is None:
            return
        who = name(sid)
        self._acknowledged.add(sid)
        if not self._now.get(who, Standing()).durable:
            self._put(who, DISK)
            self._tell(event, who, "has it on disk")

    def committed(self, event: e.Committed | e.Sent) -> None:
        """Its leader commits it. Where that took its own acknowledgement, it has it on disk."""
        if self._is(event.zxid) and not self._status:
            if self._has(self._leader) and not self._is_quorum(frozenset(self._acknowledged)):
                self._put(self._leader, DISK)
            self._status = COMMITTED
            self._tell(event, self._leader or name(event.server), "has the acknowledgements of a quorum")

    def sent(self, event: e.Sent) -> None:
        """A packet on its way. What a leader sends of earlier epochs was decided long before."""
        if event.zxid is None:
            return
        if event.type == "ACK":
            self._on_disk(event, event.zxid, event.server)
        elif self._reigns.get(name(event.server)) == event.zxid >> 32:
            if event.type == "PROPOSAL":
                self.proposed(event)
            elif event.type == "COMMIT":
                self.committed(event)

    # Clients

    def claimed(self, event: e.Claim) -> None:
        """A client believes that it has what is followed, such as a lock, or does so no longer."""
        who = f"client {event.client}"
        if event.of == self._path:
            self._set(who, role=event.belief if event.holds else "", active=event.holds)
            self._tell(event, who, event.belief if event.holds else f"no longer {event.belief}")

    def connected(self, event: e.SessionState) -> None:
        """A client hears that its session is over: with it goes what it had."""
        who = f"client {event.client}"
        if event.state == "LOST" and who in self._now and self._now[who].active:
            self._set(who, role="", active=False)
            self._tell(event, who, "hears that its session is over")

    def operation(self, event: e.Operation) -> None:
        """A client writes or reads it, or looks for it in vain."""
        who = f"client {event.client}"
        wrote = self._is(event.zxid)
        if event.ok and (wrote or self._is(event.mzxid)):
            if who not in self._now:
                self._set(who, role="was told that it is written" if wrote else "has read it")
                self._status = self._status or COMMITTED
                self._tell(event, who, "is told that it is written" if wrote else "reads it")
        elif event.path != self._path or self._path is None:
            return
        elif event.ok is None and event.op in {"create", "set"} and not self._status:
            self._tell(event, who, "gets no answer")
        elif event.error == "NoNodeError" and self._status in {LOST, DISCARDED} and not self._is_missed:
            self._is_missed = True
            self._tell(event, who, "does not find it")


def name(sid: int | None) -> str:
    """The lane of a server."""
    return f"server {sid}"


def of_several(does: str) -> str:
    """A verb and what follows it, of several."""
    verb, space, more = does.partition(" ")
    return f"{ {'is': 'are', 'has': 'have', 'does': 'do'}.get(verb, verb.removesuffix('s')) }{space}{more}"


def together(who: Sequence[str]) -> str:
    """Several of one kind, as the beginning of a sentence: ``servers 1, 2 and 3``."""
    if len(who) < 2:
        return "".join(who)
    kind = who[0].partition(" ")[0]
    *others, last = sorted(one.partition(" ")[2] for one in who)
    return f"{kind}s {', '.join(others)} and {last}"


HANDLED: dict[type[e.Base], Callable[[Course, Any], None]] = {
    Stopped: Course.stopped,
    e.Loaded: Course.loaded,
    e.ElectionBegan: Course.election,
    e.RoleTaken: Course.elected,
    e.Activated: Course.activated,
    e.UptodateReceived: Course.joined,
    e.SnapshotTaken: Course.saved,
    e.SyncReceived: Course.synchronized,
    e.FirstProposal: Course.proposal,
    e.Record: Course.proposed,
    e.Proposed: Course.proposed,
    e.Logged: Course.logged,
    e.Counted: Course.counted,
    e.Committed: Course.committed,
    e.Sent: Course.sent,
    e.Operation: Course.operation,
    e.Claim: Course.claimed,
    e.SessionState: Course.connected,
}
"""The method that takes each kind of event."""
