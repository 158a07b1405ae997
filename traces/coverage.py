"""Measures which transitions, roles and phases of the model a recording exercises."""

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from zabcheck.model.zookeeper import model
from zabcheck.model.zookeeper.state.messages import Role
from zabcheck.model.zookeeper.state.server import Phase
from zabcheck.traces.event import (
    Activated,
    Applied,
    Ballot,
    Base,
    Committed,
    Connected,
    Counted,
    LearnerCame,
    LearnerLost,
    Left,
    Logged,
    NewleaderReceived,
    Notified,
    PhaseEntered,
    Proposed,
    Record,
    RoleTaken,
    Sent,
    Started,
    Step,
    SyncReceived,
    SyncSent,
    UptodateReceived,
    VoteTimeout,
)
from zabcheck.traces.results.outcome import ModelCoverage

if TYPE_CHECKING:
    from zabcheck.traces.history.tracker import HistoryTracker
    from zabcheck.traces.rules.base import EventHandlers


# The model transitions for which an event of each type is evidence.
TRANSITIONS_BY_EVENT: dict[type[Base], tuple[str, ...]] = {
    Started: ("restart",),
    Notified: ("process_notification",),
    Ballot: ("process_notification",),
    VoteTimeout: ("resend_notifications",),
    Connected: ("connect",),
    LearnerCame: ("leader_process_followerinfo",),
    SyncSent: ("leader_process_ackepoch", "leader_send_newleader"),
    NewleaderReceived: ("learner_process_newleader", "learner_continue_sync"),
    Activated: ("leader_process_ack",),
    UptodateReceived: ("learner_process_uptodate",),
    LearnerLost: ("leader_notice_end",),
    Proposed: ("leader_process_request",),
    Logged: ("log_thread_write",),
    Record: ("log_thread_write",),
    Counted: ("leader_process_ack",),
    Committed: ("learner_process_commit",),
    Applied: ("commit_thread_apply",),
}
TRANSITIONS_BY_ROLE = {
    "leading": ("finalize_election", "elect"),
    "following": ("process_notification", "join"),
    "observing": ("join",),
}
TRANSITION_BY_SYNC_MODE = {mode: f"learner_process_{mode}" for mode in ("diff", "trunc", "snap")}
TRANSITION_BY_PACKET = {
    "FOLLOWERINFO": "leader_process_followerinfo",
    "OBSERVERINFO": "leader_process_followerinfo",
    "LEADERINFO": "learner_process_leaderinfo",
    "ACKEPOCH": "leader_process_ackepoch",
    "DIFF": "learner_process_diff",
    "TRUNC": "learner_process_trunc",
    "SNAP": "learner_process_snap",
    "NEWLEADER": "learner_process_newleader",
    "UPTODATE": "learner_process_uptodate",
    "PROPOSAL": "learner_process_proposal",
    "COMMIT": "learner_process_commit",
    "INFORM": "observer_process_inform",
    "ACK": "leader_process_ack",
}


@dataclass
class CoverageTracker:
    """Accumulates the covered transitions and phases, from events or from the coverage of other recordings."""

    # Supplies the role for phase events that lack one.
    histories: HistoryTracker | None = None
    transitions: set[str] = field(default_factory=set)
    phases: set[tuple[str, str]] = field(default_factory=set)

    def get_handlers(self) -> EventHandlers:
        """Return a handler for each event type that is evidence of a transition or phase."""
        handlers: dict[type[Base], Callable[[Any], None]] = {
            event_type: lambda _, names=names: self.transitions.update(names)  # type: ignore[misc]
            for event_type, names in TRANSITIONS_BY_EVENT.items()
        }
        return {
            **handlers,
            RoleTaken: self._on_role_taken,
            PhaseEntered: self._on_phase_entered,
            SyncReceived: lambda event: self.transitions.add(TRANSITION_BY_SYNC_MODE[event.mode]),
            Left: self._on_role_left,
            Sent: self._on_packet,
            Step: lambda event: self.transitions.update({event.transition} if event.transition else ()),
        }

    def _on_role_taken(self, event: RoleTaken) -> None:
        """Cover the transitions that end an election in this role, and the role's discovery phase."""
        self.transitions.update(TRANSITIONS_BY_ROLE.get(event.role, ()))
        self.phases.add((event.role, "discovery"))

    def _on_phase_entered(self, event: PhaseEntered) -> None:
        """Cover a phase, in the logged role or else the server's last elected role."""
        elected = self.histories.get(event.server).find(RoleTaken) if self.histories else None
        if role := event.role or (elected and elected.role):
            self.phases.add((role, event.phase))

    def _on_packet(self, event: Sent) -> None:
        if transition := TRANSITION_BY_PACKET.get(event.type):
            self.transitions.add(transition)

    def _on_role_left(self, event: Left) -> None:
        """Cover the transition that ends a role, and the election phase that follows."""
        self.transitions.add("leader_lose_quorum" if event.role == "leading" else "learner_notice_end")
        self.phases.add(("looking", "election"))

    def merge(self, other: ModelCoverage) -> None:
        """Add the coverage of another recording."""
        self.transitions.update(other.seen)
        self.phases.update(other.phases)

    def summarize(self) -> ModelCoverage:
        """Return the covered and uncovered transitions and phases, in the model's order."""
        return ModelCoverage(
            seen=tuple(name for name in model.transitions if name in self.transitions),
            never=tuple(name for name in model.transitions if name not in self.transitions),
            phases=tuple(pair for pair in ROLE_PHASES if pair in self.phases),
            never_in=tuple(pair for pair in ROLE_PHASES if pair not in self.phases),
        )


# Every (role, phase) pair that the protocol has.
ROLE_PHASES = (
    (Role.LOOKING.value, Phase.ELECTION.value),
    *(
        (role.value, phase.value)
        for role in (Role.LEADING, Role.FOLLOWING, Role.OBSERVING)
        for phase in (Phase.DISCOVERY, Phase.SYNCHRONIZATION, Phase.BROADCAST)
    ),
)
