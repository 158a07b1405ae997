"""Coverage of the model: the transitions, roles and phases that a recording shows, and those that it does not."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from zabcheck.model.zookeeper import model
from zabcheck.model.zookeeper.state.messages import Role
from zabcheck.model.zookeeper.state.server import Phase
from zabcheck.traces import event as e
from zabcheck.traces.results.outcome import ModelCoverage

if TYPE_CHECKING:
    from collections.abc import Callable

    from zabcheck.traces.rules.base import EventHandlers


TRANSITIONS_BY_EVENT: dict[type[e.Base], tuple[str, ...]] = {
    e.Started: ("restart",),
    e.Notified: ("process_notification",),
    e.Ballot: ("process_notification",),
    e.VoteTimeout: ("resend_notifications",),
    e.Connected: ("connect",),
    e.LearnerCame: ("leader_process_followerinfo",),
    e.SyncSent: ("leader_process_ackepoch", "leader_send_newleader"),
    e.NewleaderReceived: ("learner_process_newleader", "learner_continue_sync"),
    e.Activated: ("leader_process_ack",),
    e.UptodateReceived: ("learner_process_uptodate",),
    e.LearnerLost: ("leader_notice_end",),
    e.Proposed: ("leader_process_request",),
    e.Logged: ("log_thread_write",),
    e.Record: ("log_thread_write",),
    e.Counted: ("leader_process_ack",),
    e.Committed: ("learner_process_commit",),
    e.Applied: ("commit_thread_apply",),
}
"""The transitions that an event of a kind is the trace of."""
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
    """The parts of the model that were seen so far; two of them add up."""

    transitions: set[str] = field(default_factory=set)
    phases: set[tuple[str, str]] = field(default_factory=set)
    _roles: dict[int, str] = field(default_factory=dict)

    def get_handlers(self) -> EventHandlers:
        """Every kind of event that shows a transition."""
        shown: dict[type[e.Base], Callable[[Any], None]] = {
            kind: lambda _, names=names: self.transitions.update(names)  # type: ignore[misc]
            for kind, names in TRANSITIONS_BY_EVENT.items()
        }
        return {
            **shown,
            e.RoleTaken: self._on_role_taken,
            e.PhaseEntered: self._on_phase_entered,
            e.SyncReceived: lambda event: self.transitions.add(TRANSITION_BY_SYNC_MODE[event.mode]),
            e.Left: self._on_role_left,
            e.Sent: lambda event: self.transitions.update(
                {TRANSITION_BY_PACKET[event.type]} if event.type in TRANSITION_BY_PACKET else ()
            ),
            e.Step: lambda event: self.transitions.update({event.transition} if event.transition else ()),
        }

    def _on_role_taken(self, event: e.RoleTaken) -> None:
        self.transitions.update(TRANSITIONS_BY_ROLE.get(event.role, ()))
        self._roles[event.server or 0] = event.role
        self.phases.add((event.role, "discovery"))

    def _on_phase_entered(self, event: e.PhaseEntered) -> None:
        role = event.role or self._roles.get(event.server or 0)
        if role:
            self.phases.add((role, event.phase))

    def _on_role_left(self, event: e.Left) -> None:
        self.transitions.add("leader_lose_quorum" if event.role == "leading" else "learner_notice_end")
        self.phases.add(("looking", "election"))

    def merge(self, other: ModelCoverage) -> None:
        """Count what another recording shows as well."""
        self.transitions.update(other.seen)
        self.phases.update(other.phases)

    def summarize(self) -> ModelCoverage:
        """The parts of the model that were seen, and those that were not."""
        return ModelCoverage(
            seen=tuple(name for name in model.transitions if name in self.transitions),
            never=tuple(name for name in model.transitions if name not in self.transitions),
            phases=tuple(pair for pair in ROLE_PHASES if pair in self.phases),
            never_in=tuple(pair for pair in ROLE_PHASES if pair not in self.phases),
        )


ROLE_PHASES = (
    (Role.LOOKING.value, Phase.ELECTION.value),
    *(
        (role.value, phase.value)
        for role in (Role.LEADING, Role.FOLLOWING, Role.OBSERVING)
        for phase in (Phase.DISCOVERY, Phase.SYNCHRONIZATION, Phase.BROADCAST)
    ),
)
"""The roles that there are, each with its phases."""
