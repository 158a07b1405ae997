"""Activations of epochs: their leaders and supporters, and the history that a supporter must have afterwards.

An activation names the leader, the epoch and who had acknowledged NEWLEADER. It commits the whole history that the
leader had then. So from its supporters, after a restart, at least that history must come back (ZOOKEEPER-4646, 4643).
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from zabcheck.traces import event as e
from zabcheck.traces.membership.members import is_unset
from zabcheck.traces.rules.base import Rule, declare_property

if TYPE_CHECKING:
    from collections.abc import Mapping

    from zabcheck.traces.rules.base import EventHandlers, ValidationContext

ONE_LEADER_PER_EPOCH = "Leadership2"
ACTIVATION_SUPPORT = "ActivationSupport"
EPOCHS_MONOTONE = "EpochsMonotone"
VOTE_TRUTH = "VoteTruth"
ACK_DURABILITY = "AckDurability"
DISCARDED_STAYS_DISCARDED = "P2"


@dataclass
class LoggedLeadership:
    """A server's time as leader, from its log."""

    leader: int
    vote: e.Notified | None
    """its last vote for itself: with the history that it leads with"""
    start_event: e.Base
    learners: dict[int, e.LearnerCame] = field(default_factory=dict)
    first_sync_inputs: e.SyncInputs | None = None
    """the first decision on a learner: with the last zxid that the leader had then"""
    activated: e.Activated | None = None

    @property
    def initial_zxid(self) -> int | None:
        """The last zxid of the history that it leads with."""
        if self.first_sync_inputs is not None:
            return int(self.first_sync_inputs.last_processed)
        return None if self.vote is None else int(self.vote.zxid)


@dataclass
class Incarnation:
    """A process of a server, as far as its log tells."""

    start_seen: bool = True
    """true if its beginning was seen"""
    loaded: e.Loaded | None = None
    election_start: e.ElectionBegan | None = None
    awaits_first_vote: bool = True
    """no vote since the database was loaded at the start"""
    initial_vote: e.Notified | None = None
    """the last vote for itself at the beginning of an election"""
    highest_round_received: int = 0
    """the highest round that it was told of since its last election was over"""
    highest_past_round: int = 0
    """the highest round that it may have been in by then; votes of these may still come back"""
    leadership: LoggedLeadership | None = None
    in_role: bool = False
    truncated: bool = False
    """it was cut back, or got a snapshot, since its last vote"""
    pending_trunc: e.SyncReceived | None = None
    """the TRUNC after which it is about to read its disk again"""


class EpochRule(Rule):
    """Activations, and the votes of those that took part in them."""

    properties = (
        declare_property(ONE_LEADER_PER_EPOCH, "logs of servers", "In logs, one server activates an epoch."),
        declare_property(
            ACTIVATION_SUPPORT,
            "logs of servers that led",
            "In logs, the supporters of an activation are a quorum with the leader in it, and each had come to it.",
        ),
        declare_property(
            EPOCHS_MONOTONE,
            "logs of servers",
            "The epochs that a server activates, writes and votes with never go down.",
        ),
        declare_property(
            VOTE_TRUTH, "logs of servers", "After a start, that is the last zxid that it read from disk."
        ),
        declare_property(
            ACK_DURABILITY,
            "logs of servers: an activation, and a restart of one of its supporters",
            "After a restart the server votes with no less than that history.",
        ),
        declare_property(
            DISCARDED_STAYS_DISCARDED,
            "the log of a server that was sent TRUNC",
            "After TRUNC a server reads nothing later from its disk.",
            depends_on_membership=False,
        ),
    )

    def __init__(self, ledger: ValidationContext) -> None:
        super().__init__(ledger)
        self._incarnations: dict[int, Incarnation] = {}
        self._activations: dict[int, LoggedLeadership] = {}
        self._votes_after_load: dict[int, list[tuple[e.Loaded, e.ElectionBegan, e.Notified]]] = {}
        """by server: its first votes after its database was read from disk, each with what led to it"""
        self._highest_epochs: dict[int, tuple[int, e.Base]] = {}
        self._earliest_epochs: dict[int, int] = {}
        """by server: the first epoch it was seen in"""
        self._initial_votes: dict[int, list[tuple[e.Notified, int]]] = {}
        """by server: its first votes of elections, each with how often it had got NEWLEADER by then"""
        self._newleader_counts: dict[int, int] = {}
        """by server: how often it got NEWLEADER"""
        self._supported_activations: dict[int, list[e.Activated]] = {}
        """by server: the activations that counted it, other than its own"""

    def get_handlers(self) -> EventHandlers:
        """The events of a server's life, from its log."""
        return {
            e.Missing: self._on_missing,
            e.Started: self._on_started,
            e.Loaded: self._on_loaded,
            e.Looking: self._on_looking,
            e.ElectionBegan: self._on_election_began,
            e.Notified: self._on_notified,
            e.RoleTaken: self._on_role_taken,
            e.LearnerCame: self._on_learner_connected,
            e.SyncInputs: self._on_sync_inputs,
            e.Activated: self._on_activated,
            e.SyncReceived: self._on_sync_received,
            e.NewleaderReceived: self._on_newleader,
            e.EpochSet: lambda event: self._check_epoch_monotonic(event, int(event.epoch)),
        }

    def _get_incarnation(self, event: e.Base) -> Incarnation:
        return self._incarnations.setdefault(event.server or 0, Incarnation(start_seen=False))

    def _on_missing(self, event: e.Missing) -> None:
        if event.track.endswith("/log"):
            self._incarnations[event.server or 0] = Incarnation(start_seen=False)

    def _on_started(self, event: e.Started) -> None:
        self._incarnations[event.server or 0] = Incarnation()

    def _on_loaded(self, event: e.Loaded) -> None:
        life = self._get_incarnation(event)
        if life.start_seen and not life.in_role:
            life.loaded, life.awaits_first_vote = event, True
        cut, life.pending_trunc = life.pending_trunc, None
        if cut is not None and not self.context.judge(DISCARDED_STAYS_DISCARDED, event.zxid <= cut.zxid):
            self.report(
                DISCARDED_STAYS_DISCARDED,
                observed=f"server {event.server} is told to cut its log after {cut.zxid}, and still has {event.zxid}",
                allowed=f"server {event.server} drops what comes after {cut.zxid}, also the snapshots that have it",
                guard=f"zxid after TRUNC <= {cut.zxid}: it is {event.zxid}",
                events=(cut, event),
                known_bug="ZOOKEEPER-1549",
                zxid=event.zxid,
            )

    def _on_looking(self, event: e.Looking) -> None:
        life = self._get_incarnation(event)
        life.in_role, life.leadership = False, None

    def _on_election_began(self, event: e.ElectionBegan) -> None:
        life = self._get_incarnation(event)
        life.election_start = event
        if life.loaded is not None and life.awaits_first_vote:
            loaded = life.loaded
            if not self.context.judge(VOTE_TRUTH, loaded.zxid == event.zxid or is_unset(event.zxid)):
                self.report(
                    VOTE_TRUTH,
                    observed=f"server {event.server} votes with zxid {event.zxid}",
                    allowed=f"a vote with {loaded.zxid}, the last zxid that it read from disk",
                    guard=f"proposed zxid == highest zxid on disk: {event.zxid} == {loaded.zxid}",
                    events=(loaded, event),
                )

    def _on_notified(self, event: e.Notified) -> None:
        life = self._get_incarnation(event)
        if event.my_state in (None, "looking") and not is_unset(event.round):
            life.highest_round_received = max(life.highest_round_received, event.round)
        began = life.election_start
        if event.sender != event.server or event.state != "looking" or began is None:
            return
        truthful = event.leader == event.server and event.zxid == began.zxid
        if not truthful and event.round <= life.highest_past_round:
            return
        life.election_start = None
        if self.members.config_history and is_unset(event.leader):
            life.initial_vote = None  # about to become a voter, and no candidate yet
            return
        ok = self.context.judge(VOTE_TRUTH, truthful)
        if not ok:
            self.report(
                VOTE_TRUTH,
                observed=f"the first vote of server {event.server} is for {event.leader} with {event.zxid}",
                allowed=f"a vote for itself with {began.zxid}, the zxid it begins the election with",
                guard=f"leader, zxid == {event.server}, {began.zxid}: they are {event.leader}, {event.zxid}",
                events=(began, event),
            )
        self._initial_votes.setdefault(event.server, []).append(
            (event, self._newleader_counts.get(event.server, 0))
        )
        if ok:
            self._check_vote_zxid_monotonic(life, event)
            if life.awaits_first_vote and life.loaded is not None:
                self._votes_after_load.setdefault(event.server or 0, []).append((life.loaded, began, event))
            life.initial_vote, life.awaits_first_vote, life.truncated = event, False, False
        self._check_epoch_monotonic(event, int(event.epoch))

    def _check_vote_zxid_monotonic(self, life: Incarnation, event: e.Notified) -> None:
        """Within one process memory only grows, unless a leader cut it back."""
        last = life.initial_vote
        if last is None or life.truncated:
            return
        if not self.context.judge(VOTE_TRUTH, event.zxid >= last.zxid):
            self.report(
                VOTE_TRUTH,
                observed=f"server {event.server} votes with {event.zxid}",
                allowed=f"a vote with {last.zxid} or more: it voted with that before, and was not cut back since",
                guard=f"proposed zxid >= the one before: {event.zxid} >= {last.zxid}",
                events=(last, event),
                doubt=self.context.find_evidence_gap("log", event.server),
            )

    def _check_epoch_monotonic(self, event: e.Base, epoch: int) -> None:
        """An epoch that a server was seen in."""
        server = event.server or 0
        if is_unset(epoch):
            return
        self._earliest_epochs.setdefault(server, epoch)
        before = self._highest_epochs.get(server)
        if before is not None and not self.context.judge(
            EPOCHS_MONOTONE, epoch >= before[0], alias="EpochOrder"
        ):
            self.report(
                EPOCHS_MONOTONE,
                observed=f"server {server} is in epoch {epoch}",
                allowed=f"epoch {before[0]} or later, in which it was before",
                guard=f"epoch >= the one before: {epoch} >= {before[0]}",
                events=(before[1], event),
            )
        if before is None or epoch > before[0]:
            self._highest_epochs[server] = (epoch, event)

    def _on_role_taken(self, event: e.RoleTaken) -> None:
        life = self._get_incarnation(event)
        if life.in_role:  # designated by a change of the ensemble, and not elected
            life.initial_vote = None
        life.in_role, life.awaits_first_vote = True, False
        life.highest_past_round, life.highest_round_received = (
            max(life.highest_past_round + 1, life.highest_round_received),
            0,
        )
        if life.election_start is not None:
            life.election_start = life.initial_vote = None
        if event.role == "leading":
            life.leadership = LoggedLeadership(event.server or 0, life.initial_vote, event)

    def _on_learner_connected(self, event: e.LearnerCame) -> None:
        reign = self._get_incarnation(event).leadership
        if reign is not None:
            reign.learners[event.learner] = event

    def _on_sync_inputs(self, event: e.SyncInputs) -> None:
        reign = self._get_incarnation(event).leadership
        if reign is None or reign.first_sync_inputs is not None or reign.activated is not None:
            return
        reign.first_sync_inputs = event
        vote = reign.vote
        if vote is not None and not self.context.judge(VOTE_TRUTH, event.last_processed == vote.zxid):
            self.report(
                VOTE_TRUTH,
                observed=f"leader {event.server} synchronizes from {event.last_processed}",
                allowed=f"from {vote.zxid}, with which it was elected",
                guard=f"lastProcessedZxid == zxid of its vote: {event.last_processed} == {vote.zxid}",
                events=(vote, event),
                doubt=self.context.find_evidence_gap("log", event.server),
            )

    def _on_activated(self, event: e.Activated) -> None:
        epoch, life = int(event.epoch), self._get_incarnation(event)
        reign = life.leadership or LoggedLeadership(event.server or 0, life.initial_vote, event)
        first = self._activations.get(epoch)
        ok = self.context.judge(ONE_LEADER_PER_EPOCH, first is None, alias="Leadership1")
        if not ok:
            self.report(
                ONE_LEADER_PER_EPOCH,
                observed=f"server {event.server} activates epoch {epoch}",
                allowed=f"another epoch: server {first.leader if first else 0} activated {epoch}",
                guard=f"no epoch is activated twice; {epoch} was",
                events=(*((first.activated,) if first and first.activated else ()), event),
            )
        self._check_supporters(event, reign, known=life.start_seen and life.leadership is not None)
        self._check_epoch_monotonic(event, epoch)
        reign.activated = event
        if ok:
            self._activations[epoch] = reign
            for sid in event.supporters:
                if sid != event.server:
                    self._supported_activations.setdefault(sid, []).append(event)

    def _check_supporters(self, event: e.Activated, reign: LoggedLeadership, *, known: bool) -> None:
        inside, members = frozenset(event.supporters), self.members.for_zxid(event.epoch << 32)
        lacking = None if known else "the beginning of its log is missing"
        if not self.context.judge(
            ACTIVATION_SUPPORT, members.is_quorum(inside) and event.server in inside, alias="ActivationQuorum"
        ):
            self.report(
                ACTIVATION_SUPPORT,
                observed=f"server {event.server} activates epoch {event.epoch} with {_set(inside)}",
                allowed="an activation by the leader and a quorum of voters",
                guard=f"supporters must contain a quorum of {_set(members.voters)} and {event.server}: "
                f"they are {_set(inside)}",
                events=(event,),
            )
        absent = inside - {event.server} - reign.learners.keys()
        if not self.context.judge(ACTIVATION_SUPPORT, not absent, alias="ActivationQuorum"):
            self.report(
                ACTIVATION_SUPPORT,
                observed=f"epoch {event.epoch} is activated with {_set(absent)}, who never came to the leader",
                allowed=f"supporters among {_set(reign.learners.keys() | {event.server})}",
                guard=f"each supporter sent FOLLOWERINFO first; {_set(absent)} did not",
                events=(reign.start_event, event),
                doubt=lacking,
            )

    def _on_sync_received(self, event: e.SyncReceived) -> None:
        life = self._get_incarnation(event)
        life.truncated |= event.mode != "diff"
        life.pending_trunc = event if event.mode == "trunc" else None

    def _on_newleader(self, event: e.NewleaderReceived) -> None:
        self._newleader_counts[event.server or 0] = self._newleader_counts.get(event.server or 0, 0) + 1

    def finish(self) -> None:
        """Compare what supporters had after a restart with what they had acknowledged."""
        for sid, returns in self._votes_after_load.items():
            for back in returns:
                self._check_history_survived_restart(sid, *back)
        for sid, activations in self._supported_activations.items():
            self._check_newleader_count(sid, activations)
            self._check_epoch_persisted(sid, activations)

    def _check_history_survived_restart(
        self, sid: int, loaded: e.Loaded, began: e.ElectionBegan, vote: e.Notified
    ) -> None:
        """A server votes with the epoch on its disk: so it has what that epoch, and those before it, began with."""
        epoch = int(vote.epoch)
        for number, reign in self._activations.items():
            activated, history, shown = (
                reign.activated,
                reign.initial_zxid,
                reign.first_sync_inputs or reign.vote,
            )
            if activated is None or history is None or shown is None:
                continue
            if number > epoch or sid not in activated.supporters:
                continue
            if not self.context.judge(ACK_DURABILITY, vote.zxid >= history):
                self.report(
                    ACK_DURABILITY,
                    server=sid,
                    observed=f"server {sid} acknowledged epoch {number}, which begins with {hex(history)}, and has "
                    f"only {vote.zxid} after a restart",
                    allowed=f"server {sid} has {hex(history)}: what a server acknowledges is on its disk",
                    guard=f"zxid after the restart >= end of the initial history: {vote.zxid} >= {hex(history)}",
                    events=(shown, activated, loaded, began, vote),
                    known_bug="ZOOKEEPER-4646",
                    zxid=history,
                )

    def _check_newleader_count(self, sid: int, activations: list[e.Activated]) -> None:
        """A supporter got NEWLEADER, at least as often as it was counted."""
        if sid not in self._incarnations or self.context.find_evidence_gap("log", sid):
            return
        joined = self._newleader_counts.get(sid, 0)
        if not self.context.judge(ACTIVATION_SUPPORT, joined >= len(activations), alias="ActivationQuorum"):
            self.report(
                ACTIVATION_SUPPORT,
                server=sid,
                observed=f"server {sid} supports {len(activations)} activations, and got NEWLEADER {joined} times",
                allowed="an activation counts the servers that acknowledged NEWLEADER",
                guard=f"NEWLEADER received >= activations that count it: {joined} >= {len(activations)}",
                events=tuple(activations),
                doubt=next(
                    filter(None, (self.context.explain_outside_log(sid, a) for a in activations)), None
                ),
            )

    def _check_epoch_persisted(self, sid: int, activations: list[e.Activated]) -> None:
        """A supporter has written the epoch, and votes with it from then on.

        So the activations of later epochs than that of a vote are due to what the server got after that vote.
        """
        if sid not in self._incarnations or self.context.find_evidence_gap("log", sid):
            return
        for vote, before in self._initial_votes.get(sid, ()):
            later = [a for a in activations if a.epoch > vote.epoch]
            joined = self._newleader_counts.get(sid, 0) - before
            if not self.context.judge(ACK_DURABILITY, joined >= len(later)):
                self.report(
                    ACK_DURABILITY,
                    server=sid,
                    observed=f"server {sid} votes in epoch {int(vote.epoch)}, supports {len(later)} activations of "
                    f"later ones, and gets NEWLEADER {joined} times after that vote",
                    allowed="a vote in the latest epoch whose NEWLEADER it acknowledged before",
                    guard=f"NEWLEADER received after the vote >= activations of later epochs: {joined} >= {len(later)}",
                    events=(*later, vote),
                    doubt=next(filter(None, (self.context.explain_outside_log(sid, a) for a in later)), None),
                )

    def explain_missing_activation(self, epoch: int) -> str | None:
        """True if no server activated an epoch, by the logs of all; if so, what could explain that, or nothing.

        A leader votes in an epoch only after it has led it. So a log that begins with votes in earlier epochs, and
        goes on to votes in this or a later one, would have the activation.
        """
        voters = self.members.before_zxid(epoch << 32).voters
        if epoch in self._activations or not self._activations:
            return None
        if any(
            self._earliest_epochs.get(sid, epoch) >= epoch or self.context.find_evidence_gap("log", sid)
            for sid in voters
        ):
            return None
        behind = [sid for sid in voters if self._highest_epochs[sid][0] < epoch]
        return f"the log of server {behind[0]} may end before" if behind else ""

    def find_persisted_epoch(self, sid: int) -> int:
        """The latest epoch that a server has written to disk, as far as logs tell: it votes in it, or was counted."""
        own, _ = self._highest_epochs.get(sid, (0, None))
        return max(own, *(int(activated.epoch) for activated in self._supported_activations.get(sid, ())), 0)

    def get_activations(self) -> Mapping[int, LoggedLeadership]:
        """The activated epochs, each with its leader's time as such."""
        return self._activations


def _set(sids: Any) -> str:
    return "{" + ", ".join(map(str, sorted(sids))) + "}"
