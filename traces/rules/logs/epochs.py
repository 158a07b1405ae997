"""Activations of epochs: their leaders and supporters, and the history that a supporter must have afterwards.

An activation names the leader, the epoch and who had acknowledged NEWLEADER. It commits the whole history that the
leader had then. So from its supporters, after a restart, at least that history must come back (ZOOKEEPER-4646, 4643).
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from zabcheck.traces import event as e
from zabcheck.traces.membership.members import is_unset
from zabcheck.traces.rules.base import Rule, evidence

if TYPE_CHECKING:
    from collections.abc import Mapping

    from zabcheck.traces.rules.base import Handlers, Ledger

ONE_LEADER = "Leadership2"
SUPPORT = "ActivationSupport"
ORDER = "EpochsMonotone"
TRUTH = "VoteTruth"
KEPT = "AckDurability"
DISCARDED = "P2"


@dataclass
class LeadershipInLog:
    """A server's time as leader, from its log."""

    leader: int
    vote: e.Notified | None
    """its last vote for itself: with the history that it leads with"""
    began: e.Base
    learners: dict[int, e.LearnerCame] = field(default_factory=dict)
    inputs: e.SyncInputs | None = None
    """the first decision on a learner: with the last zxid that the leader had then"""
    activated: e.Activated | None = None

    @property
    def history(self) -> int | None:
        """The last zxid of the history that it leads with."""
        if self.inputs is not None:
            return int(self.inputs.last_processed)
        return None if self.vote is None else int(self.vote.zxid)


@dataclass
class Life:
    """A process of a server, as far as its log tells."""

    known: bool = True
    """true if its beginning was seen"""
    loaded: e.Loaded | None = None
    began: e.ElectionBegan | None = None
    first: bool = True
    """no vote since the database was loaded at the start"""
    vote: e.Notified | None = None
    """the last vote for itself at the beginning of an election"""
    heard: int = 0
    """the highest round that it was told of since its last election was over"""
    reached: int = 0
    """the highest round that it may have been in by then; votes of these may still come back"""
    reign: LeadershipInLog | None = None
    in_role: bool = False
    truncated: bool = False
    """it was cut back, or got a snapshot, since its last vote"""
    cut: e.SyncReceived | None = None
    """the TRUNC after which it is about to read its disk again"""


class Activations(Rule):
    """Activations, and the votes of those that took part in them."""

    properties = (
        evidence(ONE_LEADER, "logs of servers", "In logs, one server activates an epoch."),
        evidence(
            SUPPORT,
            "logs of servers that led",
            "In logs, the supporters of an activation are a quorum with the leader in it, and each had come to it.",
        ),
        evidence(
            ORDER,
            "logs of servers",
            "The epochs that a server activates, writes and votes with never go down.",
        ),
        evidence(TRUTH, "logs of servers", "After a start, that is the last zxid that it read from disk."),
        evidence(
            KEPT,
            "logs of servers: an activation, and a restart of one of its supporters",
            "After a restart the server votes with no less than that history.",
        ),
        evidence(
            DISCARDED,
            "the log of a server that was sent TRUNC",
            "After TRUNC a server reads nothing later from its disk.",
            of_members=False,
        ),
    )

    def __init__(self, ledger: Ledger) -> None:
        super().__init__(ledger)
        self._lives: dict[int, Life] = {}
        self._activations: dict[int, LeadershipInLog] = {}
        self._returns: dict[int, list[tuple[e.Loaded, e.ElectionBegan, e.Notified]]] = {}
        """by server: its first votes after its database was read from disk, each with what led to it"""
        self._epochs: dict[int, tuple[int, e.Base]] = {}
        self._earliest: dict[int, int] = {}
        """by server: the first epoch it was seen in"""
        self._voted: dict[int, list[tuple[e.Notified, int]]] = {}
        """by server: its first votes of elections, each with how often it had got NEWLEADER by then"""
        self._joined: dict[int, int] = {}
        """by server: how often it got NEWLEADER"""
        self._counted: dict[int, list[e.Activated]] = {}
        """by server: the activations that counted it, other than its own"""

    def handlers(self) -> Handlers:
        """The events of a server's life, from its log."""
        return {
            e.Missing: self._missing,
            e.Started: self._started,
            e.Loaded: self._loaded,
            e.Looking: self._looking,
            e.ElectionBegan: self._began,
            e.Notified: self._notified,
            e.RoleTaken: self._role,
            e.LearnerCame: self._learner,
            e.SyncInputs: self._inputs,
            e.Activated: self._activated,
            e.SyncReceived: self._synchronized,
            e.NewleaderReceived: self._newleader,
            e.EpochSet: lambda event: self._epoch(event, int(event.epoch)),
        }

    def _life(self, event: e.Base) -> Life:
        return self._lives.setdefault(event.server or 0, Life(known=False))

    def _missing(self, event: e.Missing) -> None:
        if event.track.endswith("/log"):
            self._lives[event.server or 0] = Life(known=False)

    def _started(self, event: e.Started) -> None:
        self._lives[event.server or 0] = Life()

    def _loaded(self, event: e.Loaded) -> None:
        life = self._life(event)
        if life.known and not life.in_role:
            life.loaded, life.first = event, True
        cut, life.cut = life.cut, None
        if cut is not None and not self.ledger.judge(DISCARDED, event.zxid <= cut.zxid):
            self.report(
                DISCARDED,
                observed=f"server {event.server} is told to cut its log after {cut.zxid}, and still has {event.zxid}",
                allowed=f"server {event.server} drops what comes after {cut.zxid}, also the snapshots that have it",
                guard=f"zxid after TRUNC <= {cut.zxid}: it is {event.zxid}",
                events=(cut, event),
                known_bug="ZOOKEEPER-1549",
                zxid=event.zxid,
            )

    def _looking(self, event: e.Looking) -> None:
        life = self._life(event)
        life.in_role, life.reign = False, None

    def _began(self, event: e.ElectionBegan) -> None:
        life = self._life(event)
        life.began = event
        if life.loaded is not None and life.first:
            loaded = life.loaded
            if not self.ledger.judge(TRUTH, loaded.zxid == event.zxid or is_unset(event.zxid)):
                self.report(
                    TRUTH,
                    observed=f"server {event.server} votes with zxid {event.zxid}",
                    allowed=f"a vote with {loaded.zxid}, the last zxid that it read from disk",
                    guard=f"proposed zxid == highest zxid on disk: {event.zxid} == {loaded.zxid}",
                    events=(loaded, event),
                )

    def _notified(self, event: e.Notified) -> None:
        life = self._life(event)
        if event.my_state in (None, "looking") and not is_unset(event.round):
            life.heard = max(life.heard, event.round)
        began = life.began
        if event.sender != event.server or event.state != "looking" or began is None:
            return
        truthful = event.leader == event.server and event.zxid == began.zxid
        if not truthful and event.round <= life.reached:
            return
        life.began = None
        if self.members.succession and is_unset(event.leader):
            life.vote = None  # about to become a voter, and no candidate yet
            return
        ok = self.ledger.judge(TRUTH, truthful)
        if not ok:
            self.report(
                TRUTH,
                observed=f"the first vote of server {event.server} is for {event.leader} with {event.zxid}",
                allowed=f"a vote for itself with {began.zxid}, the zxid it begins the election with",
                guard=f"leader, zxid == {event.server}, {began.zxid}: they are {event.leader}, {event.zxid}",
                events=(began, event),
            )
        self._voted.setdefault(event.server, []).append((event, self._joined.get(event.server, 0)))
        if ok:
            self._compare(life, event)
            if life.first and life.loaded is not None:
                self._returns.setdefault(event.server or 0, []).append((life.loaded, began, event))
            life.vote, life.first, life.truncated = event, False, False
        self._epoch(event, int(event.epoch))

    def _compare(self, life: Life, event: e.Notified) -> None:
        """Within one process memory only grows, unless a leader cut it back."""
        last = life.vote
        if last is None or life.truncated:
            return
        if not self.ledger.judge(TRUTH, event.zxid >= last.zxid):
            self.report(
                TRUTH,
                observed=f"server {event.server} votes with {event.zxid}",
                allowed=f"a vote with {last.zxid} or more: it voted with that before, and was not cut back since",
                guard=f"proposed zxid >= the one before: {event.zxid} >= {last.zxid}",
                events=(last, event),
                doubt=self.ledger.lacks("log", event.server),
            )

    def _epoch(self, event: e.Base, epoch: int) -> None:
        """An epoch that a server was seen in."""
        server = event.server or 0
        if is_unset(epoch):
            return
        self._earliest.setdefault(server, epoch)
        before = self._epochs.get(server)
        if before is not None and not self.ledger.judge(ORDER, epoch >= before[0], alias="EpochOrder"):
            self.report(
                ORDER,
                observed=f"server {server} is in epoch {epoch}",
                allowed=f"epoch {before[0]} or later, in which it was before",
                guard=f"epoch >= the one before: {epoch} >= {before[0]}",
                events=(before[1], event),
            )
        if before is None or epoch > before[0]:
            self._epochs[server] = (epoch, event)

    def _role(self, event: e.RoleTaken) -> None:
        life = self._life(event)
        if life.in_role:  # designated by a change of the ensemble, and not elected
            life.vote = None
        life.in_role, life.first = True, False
        life.reached, life.heard = max(life.reached + 1, life.heard), 0
        if life.began is not None:
            life.began = life.vote = None
        if event.role == "leading":
            life.reign = LeadershipInLog(event.server or 0, life.vote, event)

    def _learner(self, event: e.LearnerCame) -> None:
        reign = self._life(event).reign
        if reign is not None:
            reign.learners[event.learner] = event

    def _inputs(self, event: e.SyncInputs) -> None:
        reign = self._life(event).reign
        if reign is None or reign.inputs is not None or reign.activated is not None:
            return
        reign.inputs = event
        vote = reign.vote
        if vote is not None and not self.ledger.judge(TRUTH, event.last_processed == vote.zxid):
            self.report(
                TRUTH,
                observed=f"leader {event.server} synchronizes from {event.last_processed}",
                allowed=f"from {vote.zxid}, with which it was elected",
                guard=f"lastProcessedZxid == zxid of its vote: {event.last_processed} == {vote.zxid}",
                events=(vote, event),
                doubt=self.ledger.lacks("log", event.server),
            )

    def _activated(self, event: e.Activated) -> None:
        epoch, life = int(event.epoch), self._life(event)
        reign = life.reign or LeadershipInLog(event.server or 0, life.vote, event)
        first = self._activations.get(epoch)
        ok = self.ledger.judge(ONE_LEADER, first is None, alias="Leadership1")
        if not ok:
            self.report(
                ONE_LEADER,
                observed=f"server {event.server} activates epoch {epoch}",
                allowed=f"another epoch: server {first.leader if first else 0} activated {epoch}",
                guard=f"no epoch is activated twice; {epoch} was",
                events=(*((first.activated,) if first and first.activated else ()), event),
            )
        self._support(event, reign, known=life.known and life.reign is not None)
        self._epoch(event, epoch)
        reign.activated = event
        if ok:
            self._activations[epoch] = reign
            for sid in event.supporters:
                if sid != event.server:
                    self._counted.setdefault(sid, []).append(event)

    def _support(self, event: e.Activated, reign: LeadershipInLog, *, known: bool) -> None:
        inside, members = frozenset(event.supporters), self.members.at(event.epoch << 32)
        lacking = None if known else "the beginning of its log is missing"
        if not self.ledger.judge(
            SUPPORT, members.is_quorum(inside) and event.server in inside, alias="ActivationQuorum"
        ):
            self.report(
                SUPPORT,
                observed=f"server {event.server} activates epoch {event.epoch} with {_set(inside)}",
                allowed="an activation by the leader and a quorum of voters",
                guard=f"supporters must contain a quorum of {_set(members.voters)} and {event.server}: "
                f"they are {_set(inside)}",
                events=(event,),
            )
        absent = inside - {event.server} - reign.learners.keys()
        if not self.ledger.judge(SUPPORT, not absent, alias="ActivationQuorum"):
            self.report(
                SUPPORT,
                observed=f"epoch {event.epoch} is activated with {_set(absent)}, who never came to the leader",
                allowed=f"supporters among {_set(reign.learners.keys() | {event.server})}",
                guard=f"each supporter sent FOLLOWERINFO first; {_set(absent)} did not",
                events=(reign.began, event),
                doubt=lacking,
            )

    def _synchronized(self, event: e.SyncReceived) -> None:
        life = self._life(event)
        life.truncated |= event.mode != "diff"
        life.cut = event if event.mode == "trunc" else None

    def _newleader(self, event: e.NewleaderReceived) -> None:
        self._joined[event.server or 0] = self._joined.get(event.server or 0, 0) + 1

    def finish(self) -> None:
        """Compare what supporters had after a restart with what they had acknowledged."""
        for sid, returns in self._returns.items():
            for back in returns:
                self._kept(sid, *back)
        for sid, activations in self._counted.items():
            self._took_part(sid, activations)
            self._wrote(sid, activations)

    def _kept(self, sid: int, loaded: e.Loaded, began: e.ElectionBegan, vote: e.Notified) -> None:
        """A server votes with the epoch on its disk: so it has what that epoch, and those before it, began with."""
        epoch = int(vote.epoch)
        for number, reign in self._activations.items():
            activated, history, shown = reign.activated, reign.history, reign.inputs or reign.vote
            if activated is None or history is None or shown is None:
                continue
            if number > epoch or sid not in activated.supporters:
                continue
            if not self.ledger.judge(KEPT, vote.zxid >= history):
                self.report(
                    KEPT,
                    server=sid,
                    observed=f"server {sid} acknowledged epoch {number}, which begins with {hex(history)}, and has "
                    f"only {vote.zxid} after a restart",
                    allowed=f"server {sid} has {hex(history)}: what a server acknowledges is on its disk",
                    guard=f"zxid after the restart >= end of the initial history: {vote.zxid} >= {hex(history)}",
                    events=(shown, activated, loaded, began, vote),
                    known_bug="ZOOKEEPER-4646",
                    zxid=history,
                )

    def _took_part(self, sid: int, activations: list[e.Activated]) -> None:
        """A supporter got NEWLEADER, at least as often as it was counted."""
        if sid not in self._lives or self.ledger.lacks("log", sid):
            return
        joined = self._joined.get(sid, 0)
        if not self.ledger.judge(SUPPORT, joined >= len(activations), alias="ActivationQuorum"):
            self.report(
                SUPPORT,
                server=sid,
                observed=f"server {sid} supports {len(activations)} activations, and got NEWLEADER {joined} times",
                allowed="an activation counts the servers that acknowledged NEWLEADER",
                guard=f"NEWLEADER received >= activations that count it: {joined} >= {len(activations)}",
                events=tuple(activations),
                doubt=next(filter(None, (self.ledger.outside(sid, a) for a in activations)), None),
            )

    def _wrote(self, sid: int, activations: list[e.Activated]) -> None:
        """A supporter has written the epoch, and votes with it from then on.

        So the activations of later epochs than that of a vote are due to what the server got after that vote.
        """
        if sid not in self._lives or self.ledger.lacks("log", sid):
            return
        for vote, before in self._voted.get(sid, ()):
            later = [a for a in activations if a.epoch > vote.epoch]
            joined = self._joined.get(sid, 0) - before
            if not self.ledger.judge(KEPT, joined >= len(later)):
                self.report(
                    KEPT,
                    server=sid,
                    observed=f"server {sid} votes in epoch {int(vote.epoch)}, supports {len(later)} activations of "
                    f"later ones, and gets NEWLEADER {joined} times after that vote",
                    allowed="a vote in the latest epoch whose NEWLEADER it acknowledged before",
                    guard=f"NEWLEADER received after the vote >= activations of later epochs: {joined} >= {len(later)}",
                    events=(*later, vote),
                    doubt=next(filter(None, (self.ledger.outside(sid, a) for a in later)), None),
                )

    def never_began(self, epoch: int) -> str | None:
        """True if no server activated an epoch, by the logs of all; if so, what could explain that, or nothing.

        A leader votes in an epoch only after it has led it. So a log that begins with votes in earlier epochs, and
        goes on to votes in this or a later one, would have the activation.
        """
        voters = self.members.until(epoch << 32).voters
        if epoch in self._activations or not self._activations:
            return None
        if any(self._earliest.get(sid, epoch) >= epoch or self.ledger.lacks("log", sid) for sid in voters):
            return None
        behind = [sid for sid in voters if self._epochs[sid][0] < epoch]
        return f"the log of server {behind[0]} may end before" if behind else ""

    def written(self, sid: int) -> int:
        """The latest epoch that a server has written to disk, as far as logs tell: it votes in it, or was counted."""
        own, _ = self._epochs.get(sid, (0, None))
        return max(own, *(int(activated.epoch) for activated in self._counted.get(sid, ())), 0)

    def activations(self) -> Mapping[int, LeadershipInLog]:
        """The activated epochs, each with its leader's time as such."""
        return self._activations


def _set(sids: Any) -> str:
    return "{" + ", ".join(map(str, sorted(sids))) + "}"
