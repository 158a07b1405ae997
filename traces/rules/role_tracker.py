"""Tracks each server's role and restarts from its log, on behalf of all rules.

An *incarnation* is one run of a server process. A gap in a log may hide a restart, so it also ends the incarnation.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Generic, Literal, TypeVar

from zabcheck.traces.event import (
    Activated,
    ElectionBegan,
    ElectionRestarted,
    Looking,
    Missing,
    RoleTaken,
    Started,
)

if TYPE_CHECKING:
    from collections.abc import Callable

    from zabcheck.traces.event import Base, RoleName

StateT = TypeVar("StateT")


@dataclass
class RoleState:
    """One server's latest start, election and role, reconstructed from the log events read so far."""

    start_event: Started | None = None
    has_log_gap: bool = False  # since `start_event`, or since the beginning of the log
    may_have_log_gap: bool = False  # since then, at a file boundary or an omission
    is_electing: bool = False
    # The latest role since the start. It stays set while the server is LOOKING again.
    role: RoleName | Literal["starting"] = "starting"
    last_elected_role: RoleName | None = None  # survives restarts
    role_event: RoleTaken | None = None  # cleared by LOOKING and by a restart
    is_in_role: bool = False  # like `role_event`, but also cleared by a log gap
    activation: Activated | None = None  # set while the server is known to lead an activated epoch

    @property
    def start_seen(self) -> bool:
        """Whether the log is complete from the start of the current process."""
        return self.start_event is not None and not self.has_log_gap

    @property
    def is_contiguous_since_start(self) -> bool:
        """Whether `start_seen` holds, and no lines can have been lost unnoticed either."""
        return self.start_seen and not self.may_have_log_gap


class PerServerState(Generic[StateT]):
    """A rule's own state for each server, which the `RoleTracker` resets when it becomes obsolete."""

    def __init__(self, tracker: RoleTracker, factory: Callable[[RoleState], StateT]) -> None:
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


class RoleTracker:
    """The `RoleState` of every server. Events of an unidentified server are filed under sid 0.

    The validator passes each event to the tracker after all rules. A rule's handler therefore sees the server as it
    was immediately before the event, for example the role that a restart ends.
    """

    def __init__(self) -> None:
        self._servers: dict[int, RoleState] = defaultdict(RoleState)
        self._incarnation_states: list[PerServerState[Any]] = []
        self._role_states: list[PerServerState[Any]] = []
        self._handlers: dict[type[Base], Callable[[Any], None]] = {
            Started: self._on_started,
            Missing: self._on_missing,
            Looking: self._on_looking,
            ElectionBegan: self._on_election_began,
            ElectionRestarted: self._on_election_restarted,
            RoleTaken: self._on_role_taken,
            Activated: self._on_activated,
        }

    def get(self, sid: int | None) -> RoleState:
        """Return a server's role state. The same object is updated in place by later events."""
        return self._servers[sid or 0]

    def create_incarnation_state(self, factory: Callable[[RoleState], StateT]) -> PerServerState[StateT]:
        """Return per-server state that is reset after every restart and log gap."""
        state = PerServerState(self, factory)
        self._incarnation_states.append(state)
        return state

    def create_role_state(self, factory: Callable[[RoleState], StateT]) -> PerServerState[StateT]:
        """Return per-server state that is reset after every restart, log gap and new role."""
        state = self.create_incarnation_state(factory)
        self._role_states.append(state)
        return state

    def get_handlers(self) -> dict[type[Base], Callable[[Any], None]]:
        """Return the handler for each event type that changes a role state."""
        return self._handlers

    def mark_possible_gap(self, sid: int | None) -> None:
        """Reset the rules' state for a server whose log may lack lines here. Its last known role remains."""
        self.get(sid).may_have_log_gap = True
        for state in self._incarnation_states:
            state.reset(sid)

    def _on_started(self, event: Started) -> None:
        """Begin a new incarnation without a role."""
        server = self.get(event.server)
        server.start_event, server.has_log_gap, server.is_electing = event, False, False
        server.role, server.role_event, server.may_have_log_gap = "starting", None, False
        self._end_incarnation(event.server)

    def _on_missing(self, event: Missing) -> None:
        """Forget the server's activation and, for a gap in its log, end its incarnation."""
        server = self.get(event.server)
        server.activation = None  # conservative: a gap in any of the server's tracks counts
        if event.track.endswith("/log"):
            server.has_log_gap = True
            self._end_incarnation(event.server)

    def _end_incarnation(self, sid: int | None) -> None:
        """Clear a server's current role and reset the state that rules keep for the incarnation."""
        server = self.get(sid)
        server.is_in_role, server.activation = False, None
        for state in self._incarnation_states:
            state.reset(sid)

    def _on_looking(self, event: Looking) -> None:
        """End the server's current role."""
        server = self.get(event.server)
        server.role_event, server.is_in_role, server.activation = None, False, None

    def _on_election_began(self, event: ElectionBegan) -> None:
        self.get(event.server).is_electing = True

    def _on_election_restarted(self, event: ElectionRestarted) -> None:
        self.get(event.server).is_electing = False

    def _on_role_taken(self, event: RoleTaken) -> None:
        """End the election, record the new role, and reset the state that rules keep per role."""
        server = self.get(event.server)
        server.role = server.last_elected_role = event.role
        server.role_event, server.is_in_role, server.is_electing = event, True, False
        for state in self._role_states:
            state.reset(event.server)

    def _on_activated(self, event: Activated) -> None:
        """Mark the server as the leader of an activated epoch."""
        server = self.get(event.server)
        server.role, server.activation = "leading", event
