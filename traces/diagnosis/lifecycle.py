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
MERGE_WINDOW_SECONDS = 10.0
"""Seconds within which several servers do something together."""


class ProcessStopped(e.Base):
    """The end of a process, which no log has: a server was last seen to do something."""


@dataclass
class LifecycleStep:
    """Something that happened, and how all stand afterwards."""

    action: str
    """the words for it, such as ``starts again``"""
    actors: list[str]
    affects_subject: bool
    """true if the transaction is somewhere else afterwards, or another thing is true of it"""
    events: list[Base]
    time: float | None = None
    actor_states: dict[str, Standing] = field(default_factory=dict)
    status: str = ""

    @property
    def description(self) -> str:
        """The sentence."""
        return f"{together(self.actors)} {self.action if len(self.actors) == 1 else of_several(self.action)}".strip()


class LifecycleTracker:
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
        self._actor_states = dict.fromkeys(map(format_server_name, servers), Standing())
        self._servers = frozenset(self._actor_states)
        self._status = ""
        self._leader = ""
        self._leader_epochs: dict[str, int] = {}
        """by server that leads, its epoch"""
        self._snapshot_holders: set[str] = set()
        """servers with a snapshot that has it"""
        self._time: float | None = None
        self._step_recorded = False
        """true if the last event made a turn, or is a part of one"""
        self._failed_read_recorded = False
        """true if a client has looked for it in vain"""
        self.steps: list[LifecycleStep] = []
        self.initial_states: dict[str, Standing] | None = None
        """the standings before the first turn that touches the transaction"""

    def process_event(self, time: float | None, event: Base) -> None:
        """Take the next event, with the time that is shown for it."""
        before, known = dict(self._actor_states), len(self.steps)
        self._step_recorded, self._time = False, time
        EVENT_HANDLERS[type(event)](self, event)
        if not self._step_recorded:
            return
        turn = self.steps[-1]
        if len(self.steps) > known:
            turn.time = time
        if turn.affects_subject and self.initial_states is None:
            self.initial_states = before
        turn.actor_states, turn.status = dict(self._actor_states), self._status

    def _is_tracked_zxid(self, zxid: int | None) -> bool:
        return zxid is not None and self._zxid is not None and int(zxid) == self._zxid

    def _has_transaction(self, who: str) -> bool:
        return bool(self._actor_states[who].place) if who in self._actor_states else False

    def _update_actor(self, who: str, **changes: object) -> None:
        self._actor_states[who] = replace(self._actor_states.get(who, Standing()), **changes)  # type: ignore[arg-type]

    def _set_location(self, who: str, place: str) -> None:
        self._update_actor(who, place=place, durable=place in (DISK, SNAPSHOT))

    def _record_step(self, event: Base, who: str, does: str, *, touches: bool = True) -> None:
        """Add a turn. Servers that do the same at about one time do it together."""
        self._step_recorded = True
        last = self.steps[-1] if self.steps else None
        apart = (self._time or 0) - ((last and last.time) or 0)
        if last is None or last.action != does or apart > MERGE_WINDOW_SECONDS or who not in self._servers:
            self.steps.append(LifecycleStep(does, [who], touches, [event]))
            return
        last.actors += [who] if who not in last.actors else []
        last.affects_subject |= touches
        last.events.append(event)

    # The lives of servers

    def on_stopped(self, event: ProcessStopped) -> None:
        """A process is gone. What it had on disk is known when it starts again."""
        who = format_server_name(event.server)
        self._clear_role(who, down=True)
        self._record_step(event, who, "stops", touches=False)

    def _clear_role(self, who: str, *, down: bool = False) -> None:
        """A server has no part any longer."""
        self._update_actor(who, down=down, role="is down" if down else LOOKING, active=False, idle=not down)
        self._leader_epochs.pop(who, None)

    def on_loaded(self, event: e.Loaded) -> None:
        """The history that a server read from its disk, at a start or after its log was cut."""
        who = format_server_name(event.server)
        before = self._actor_states.get(who, Standing())
        has = self._history_contains_transaction(event.zxid, before)
        if before.down:
            self._clear_role(who)
            self._set_location(who, DISK if has else "")
            self._record_step(event, who, "starts again", touches=bool(before.place))
        elif has and not before.place:
            kept = who in self._snapshot_holders
            self._set_location(who, SNAPSHOT if kept else DISK)
            self._record_step(
                event, who, "reads its disk again, and a snapshot still has it" if kept else "reads its disk"
            )

    def _history_contains_transaction(self, zxid: int, before: Standing) -> bool:
        """True if a history that ends at ``zxid`` has the transaction; one of a later epoch has it if it had before."""
        if self._zxid is None or zxid < self._zxid:
            return False
        return zxid >> 32 == self._zxid >> 32 or bool(before.place)

    def on_election_began(self, event: e.ElectionBegan) -> None:
        """A server votes with the last zxid that it has."""
        who = format_server_name(event.server)
        self._clear_role(who)
        if self._has_transaction(who) and self._zxid is not None and event.zxid < self._zxid:
            self._set_location(who, "")
            self._record_step(event, who, "leaves its leader")

    def on_role_taken(self, event: e.RoleTaken) -> None:
        """A server is elected; others may follow it."""
        if event.role == "leading":
            self._leader = format_server_name(event.server)

    def on_activated(self, event: e.Activated) -> None:
        """An epoch begins: with it, all that its leader has is committed, and all that it lacks is gone."""
        who, epoch = format_server_name(event.server), int(event.epoch)
        if self._leader_epochs.get(who) == epoch:
            return
        for other, standing in self._actor_states.items():
            if standing.active:
                self._update_actor(other, role=LOOKING, active=False, idle=True)
        for sid in event.supporters:
            self._update_actor(format_server_name(sid), role="follows", active=False, idle=False, down=False)
        self._leader, self._leader_epochs = who, {who: epoch}
        self._update_actor(who, role=f"leads epoch {epoch}", active=True, idle=False, down=False)
        before = self._status
        if self._zxid is not None and epoch > self._zxid >> 32 and self.initial_states is not None:
            lost = LOST if before in (COMMITTED, LOST) else DISCARDED
            self._status = COMMITTED if self._has_transaction(who) else lost
        self._record_step(event, who, f"leads epoch {epoch}", touches=self._status != before)

    def on_uptodate(self, event: e.UptodateReceived) -> None:
        """A server follows the leader."""
        self._update_actor(
            format_server_name(event.server), role="follows", active=False, idle=False, down=False
        )

    # The places of the transaction

    def on_snapshot_taken(self, event: e.SnapshotTaken) -> None:
        """A snapshot keeps what a server has, whatever is cut off its log later."""
        if self._has_transaction(who := format_server_name(event.server)):
            self._snapshot_holders.add(who)

    def on_sync_received(self, event: e.SyncReceived) -> None:
        """A learner is brought to what its leader has."""
        who = format_server_name(event.server)
        had, given = self._has_transaction(who), self._has_transaction(self._leader)
        if self._zxid is None:
            return
        if event.mode == "trunc" and event.zxid < self._zxid and had:
            self._set_location(who, "")
            self._record_step(event, who, "is told to cut its log")
        elif event.mode == "snap" and had and not given:
            self._set_location(who, "")
            self._record_step(event, who, "gets a snapshot from its leader")
        elif event.mode != "trunc" and given and not had and event.zxid >= self._zxid:
            self._set_location(who, MEMORY if event.mode == "diff" else SNAPSHOT)
            self._record_step(event, who, f"gets it from {self._leader}")

    def on_first_proposal(self, event: e.FirstProposal) -> None:
        """The first proposal that a learner gets after it has joined."""
        who = format_server_name(event.server)
        if self._is_tracked_zxid(event.zxid) and not self._has_transaction(who):
            self._set_location(who, MEMORY)
            self._record_step(event, who, "gets it from its leader")

    def on_proposed(self, event: e.Record | e.Proposed | e.Sent) -> None:
        """Its leader made it. When that has written it to its own disk shows later."""
        if (
            self._is_tracked_zxid(event.zxid)
            and not self._status
            and self._leader
            and not self._has_transaction(self._leader)
        ):
            self._set_location(self._leader, MEMORY)
            self._record_step(event, self._leader, "proposes it")

    def on_logged(self, event: e.Logged) -> None:
        """A server has it on disk."""
        self._record_ack(event, event.zxid, event.server)

    def on_ack_counted(self, event: e.Counted) -> None:
        """Its leader heard that a server has it on disk."""
        self._record_ack(event, event.zxid, event.sender)

    def _record_ack(self, event: Base, zxid: int | None, sid: int | None) -> None:
        if not self._is_tracked_zxid(zxid) or sid is None:
            return
        who = format_server_name(sid)
        self._acknowledged.add(sid)
        if not self._actor_states.get(who, Standing()).durable:
            self._set_location(who, DISK)
            self._record_step(event, who, "has it on disk")

    def on_committed(self, event: e.Committed | e.Sent) -> None:
        """Its leader commits it. Where that took its own acknowledgement, it has it on disk."""
        if self._is_tracked_zxid(event.zxid) and not self._status:
            if self._has_transaction(self._leader) and not self._is_quorum(frozenset(self._acknowledged)):
                self._set_location(self._leader, DISK)
            self._status = COMMITTED
            self._record_step(
                event,
                self._leader or format_server_name(event.server),
                "has the acknowledgements of a quorum",
            )

    def on_packet(self, event: e.Sent) -> None:
        """A packet on its way. What a leader sends of earlier epochs was decided long before."""
        if event.zxid is None:
            return
        if event.type == "ACK":
            self._record_ack(event, event.zxid, event.server)
        elif self._leader_epochs.get(format_server_name(event.server)) == event.zxid >> 32:
            if event.type == "PROPOSAL":
                self.on_proposed(event)
            elif event.type == "COMMIT":
                self.on_committed(event)

    # Clients

    def on_claim(self, event: e.Claim) -> None:
        """A client believes that it has what is followed, such as a lock, or does so no longer."""
        who = f"client {event.client}"
        if event.of == self._path:
            self._update_actor(who, role=event.belief if event.holds else "", active=event.holds)
            self._record_step(event, who, event.belief if event.holds else f"no longer {event.belief}")

    def on_session_state(self, event: e.SessionState) -> None:
        """A client hears that its session is over: with it goes what it had."""
        who = f"client {event.client}"
        if event.state == "LOST" and who in self._actor_states and self._actor_states[who].active:
            self._update_actor(who, role="", active=False)
            self._record_step(event, who, "hears that its session is over")

    def on_operation(self, event: e.Operation) -> None:
        """A client writes or reads it, or looks for it in vain."""
        who = f"client {event.client}"
        wrote = self._is_tracked_zxid(event.zxid)
        if event.ok and (wrote or self._is_tracked_zxid(event.mzxid)):
            if who not in self._actor_states:
                self._update_actor(who, role="was told that it is written" if wrote else "has read it")
                self._status = self._status or COMMITTED
                self._record_step(event, who, "is told that it is written" if wrote else "reads it")
        elif event.path != self._path or self._path is None:
            return
        elif event.ok is None and event.op in {"create", "set"} and not self._status:
            self._record_step(event, who, "gets no answer")
        elif (
            event.error == "NoNodeError"
            and self._status in {LOST, DISCARDED}
            and not self._failed_read_recorded
        ):
            self._failed_read_recorded = True
            self._record_step(event, who, "does not find it")


def format_server_name(sid: int | None) -> str:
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


EVENT_HANDLERS: dict[type[e.Base], Callable[[LifecycleTracker, Any], None]] = {
    ProcessStopped: LifecycleTracker.on_stopped,
    e.Loaded: LifecycleTracker.on_loaded,
    e.ElectionBegan: LifecycleTracker.on_election_began,
    e.RoleTaken: LifecycleTracker.on_role_taken,
    e.Activated: LifecycleTracker.on_activated,
    e.UptodateReceived: LifecycleTracker.on_uptodate,
    e.SnapshotTaken: LifecycleTracker.on_snapshot_taken,
    e.SyncReceived: LifecycleTracker.on_sync_received,
    e.FirstProposal: LifecycleTracker.on_first_proposal,
    e.Record: LifecycleTracker.on_proposed,
    e.Proposed: LifecycleTracker.on_proposed,
    e.Logged: LifecycleTracker.on_logged,
    e.Counted: LifecycleTracker.on_ack_counted,
    e.Committed: LifecycleTracker.on_committed,
    e.Sent: LifecycleTracker.on_packet,
    e.Operation: LifecycleTracker.on_operation,
    e.Claim: LifecycleTracker.on_claim,
    e.SessionState: LifecycleTracker.on_session_state,
}
"""The method that takes each kind of event."""
