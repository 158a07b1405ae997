"""Keeps the history of every server up to date while the events of a recording arrive."""

from collections import defaultdict
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from zabcheck.formats.zxids import get_epoch
from zabcheck.traces.event import (
    Activated,
    Alarm,
    CallbackRequested,
    Disconnected,
    FirstProposal,
    Missing,
    RoleTaken,
    Standalone,
    Started,
    SyncSent,
    Warned,
)
from zabcheck.traces.history.clocks import ClockAligner
from zabcheck.traces.history.crash_loops import stop_if_looping
from zabcheck.traces.history.journal import Journal
from zabcheck.traces.history.probes import apply_reports
from zabcheck.traces.history.reducer import HISTORY_EVENTS, apply_event, end_log
from zabcheck.traces.history.server import ServerHistory
from zabcheck.traces.history.warnings import WarningHistory
from zabcheck.traces.results.server_reports import ServerMode
from zabcheck.traces.track import is_log_track

if TYPE_CHECKING:
    from zabcheck.traces.event import Base
    from zabcheck.traces.history.gaps import EvidenceGaps
    from zabcheck.traces.results.inventory import ServerInventory


class PerServerState[StateT]:
    """A rule's own state for each server, which the `HistoryTracker` resets when it becomes obsolete."""

    def __init__(self, tracker: HistoryTracker, factory: Callable[[ServerHistory], StateT]) -> None:
        self._tracker = tracker
        self._factory = factory
        self._states: dict[int, StateT] = {}

    def __contains__(self, sid: int) -> bool:
        return sid in self._states

    def get(self, sid: int | None) -> StateT:
        """Return the state for a server, creating it on first use."""
        state = self._states.get(sid or 0)
        return self.reset(sid) if state is None else state

    def reset(self, sid: int | None) -> StateT:
        """Replace the state for a server with a new one, and return that."""
        state = self._states[sid or 0] = self._factory(self._tracker.get(sid))
        return state


class HistoryTracker:
    """The histories, journals, warnings and clocks of all servers. An unidentified server has sid 0.

    The validator passes each event to the tracker after all rules. A rule's handler therefore sees the server as it
    was immediately before the event, for example the role that a restart ends.
    """

    def __init__(self, release: str, gaps: EvidenceGaps, inventory: ServerInventory) -> None:
        self.servers: dict[int, ServerHistory] = {}
        self.warnings: dict[int, WarningHistory] = {}
        self.journals: defaultdict[int, Journal] = defaultdict(Journal)
        self._release = release
        self._gaps = gaps
        self._inventory = inventory
        self._clocks = ClockAligner()
        self._incarnation_states: list[PerServerState[Any]] = []
        self._role_states: list[PerServerState[Any]] = []
        if (sid := inventory.anonymous) is not None and inventory.is_anonymous_standalone:
            self.servers[sid] = ServerHistory(sid, latest={Standalone: Standalone(track="", seq=0)})

    def get(self, sid: int | None) -> ServerHistory:
        """Return a server's history up to the current event."""
        return self.servers.get(sid or 0) or ServerHistory(sid or 0)

    def get_handlers(self) -> dict[type[Base], Callable[[Any], None]]:
        """Return the handler for each event type that bears on a history or a clock."""
        return {
            **dict.fromkeys(HISTORY_EVENTS, self._on_event),
            **dict.fromkeys((SyncSent, Disconnected, CallbackRequested), self._record),
        }

    def create_incarnation_state[StateT](
        self, factory: Callable[[ServerHistory], StateT]
    ) -> PerServerState[StateT]:
        """Return per-server state that is reset after every restart and log gap."""
        state = PerServerState(self, factory)
        self._incarnation_states.append(state)
        return state

    def create_role_state[StateT](self, factory: Callable[[ServerHistory], StateT]) -> PerServerState[StateT]:
        """Return per-server state that is reset after every restart, log gap and new role."""
        state = self.create_incarnation_state(factory)
        self._role_states.append(state)
        return state

    def mark_possible_gap(self, sid: int | None) -> None:
        """Reset the rules' state for a server whose log may lack lines here. Its last known state remains."""
        self.servers[sid or 0] = replace(self.get(sid), may_have_log_gap=True)
        for state in self._incarnation_states:
            state.reset(sid)

    def _record(self, event: Base) -> None:
        self._clocks.add(event)
        self.journals[event.server or 0].add(self.get(event.server), event)

    def _on_event(self, event: Base) -> None:
        history, kind = self.get(event.server), type(event)
        sid = history.server
        if kind is Missing and not is_log_track(event.track):
            if history.activation:  # conservative: a gap in any of the server's tracks may hide its end
                latest = {other: last for other, last in history.latest.items() if other is not Activated}
                self.servers[sid] = replace(history, latest=latest)
            return
        previous = self._gaps.last_events.get(event.track)
        history = replace(history, log_end_time=previous.wall if previous else None)
        self._record(event)
        self.servers[sid] = apply_event(history, event, self._release)
        if kind in (Started, Missing, RoleTaken):
            for state in self._role_states if kind is RoleTaken else self._incarnation_states:
                state.reset(sid)
        elif isinstance(event, (Warned, Alarm)):
            self.warnings.setdefault(sid, WarningHistory(sid)).add(event)
        elif isinstance(event, FirstProposal) and (leader := self.servers[sid].current.leader) is not None:
            self._add_proposal(self.get(leader), int(event.zxid))

    def _add_proposal(self, leader: ServerHistory, zxid: int) -> None:
        """Advance a leader's last zxid to one that its follower received. The leader's own log omits proposals."""
        if leader.is_serving and leader.disk.epoch == get_epoch(zxid) and leader.disk.last_zxid < zxid:
            self.servers[leader.server] = replace(leader, disk=replace(leader.disk, last_zxid=zxid))

    def complete(self) -> dict[int, ServerHistory]:
        """Return the histories as if the logs ended now, with aligned clocks and the servers' ``srvr`` output."""
        gaps = self._gaps
        reports = {
            sid: each for sid, each in self._inventory.reports.items() if each.mode is not ServerMode.UNKNOWN
        }
        groups = self._clocks.align(sid for sid, history in self.servers.items() if history.latest)
        gaps.clock_offsets = {a: {b: group[b] - group[a] for b in group} for group in groups for a in group}
        histories = {}
        for sid in (*self.servers, *sorted({*self._inventory.with_log, *reports} - self.servers.keys())):
            history = end_log(self.get(sid), gaps.last_events.get(gaps.log_tracks.get(sid, "")))
            histories[sid] = replace(history, clock_offsets=gaps.clock_offsets.get(sid, {}))
        histories = apply_reports(histories, reports)
        return {
            sid: stop_if_looping(history, histories, self._inventory) for sid, history in histories.items()
        }
