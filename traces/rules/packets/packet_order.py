"""Each connection of a learner with its leader, on the wire: the order of packets, and what they say of one another.

As ``LearnerHandler.run`` and ``Learner.syncWithLeader`` have it: the epoch is agreed on, the learner's history is made
that of the leader, NEWLEADER ends it, and after UPTODATE proposals are acknowledged and committed one by one. Ordered
by the number of the frame, which is right as far as one machine captured all of them.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from zabcheck.traces.event import Closed, Missing, Sent, Unrecognised
from zabcheck.traces.membership.members import is_unset
from zabcheck.traces.results.finding import Finding
from zabcheck.traces.rules.base import Rule, evidence
from zabcheck.traces.rules.connections import (
    COMMITS,
    INFO,
    INFORMS,
    PROPOSALS,
    SYNCS,
    LearnerConnection,
    LearnerConnections,
)
from zabcheck.traces.rules.packets.deferred_findings import Suspicions
from zabcheck.traces.rules.zxid_ranges import Firsts, Runs

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from zabcheck.traces.rules.base import Handlers, Ledger

PACKETS = "PacketOrder"
PROPOSED = "ProposalConsistent"
COMMITTED = "CommitConsistent"
ACKNOWLEDGED = "AckConsistent"
CONTENT = "SyncContent"
ANSWER = "EpochAnswer"

_HISTORY = PROPOSALS | COMMITS
_BROADCAST = _HISTORY | {"PING", "REVALIDATE", "SYNC"}
LEADER: dict[str, dict[str, str]] = {
    "connected": {"LEADERINFO": "epoch"},
    "epoch": dict.fromkeys(SYNCS, "history"),
    "history": dict.fromkeys(_HISTORY, "history") | {"NEWLEADER": "established"},
    "established": dict.fromkeys(_HISTORY | {"PING"}, "established") | {"UPTODATE": "broadcast"},
    "broadcast": dict.fromkeys(_BROADCAST, "broadcast"),
}
"""The packets that a leader may send at each stage, each with the stage after it."""
LEARNER: dict[str, dict[str, str]] = {
    "connecting": dict.fromkeys(INFO, "connected"),
    "connected": {"ACKEPOCH": "promised"},
    "promised": {"ACK": "acknowledged"},
    "acknowledged": dict.fromkeys(("ACK", "PING", "REQUEST", "REVALIDATE"), "acknowledged"),
}
"""The same of a learner."""
NEEDS: dict[str, tuple[str, ...]] = {
    "LEADERINFO": ("connected", "promised", "acknowledged"),
    **dict.fromkeys(SYNCS, ("promised", "acknowledged")),
    "UPTODATE": ("acknowledged",),
    "ACKEPOCH": ("epoch", "history", "established", "broadcast"),
    **dict.fromkeys(("REQUEST", "PING", "REVALIDATE"), ("broadcast",)),
}
"""The stages that the other side must have reached, for packets that answer it."""


@dataclass(eq=False)
class StagedConnection(LearnerConnection):
    """A connection, and how far its two sides are."""

    leader_stage: str = "connected"
    learner_stage: str = "connecting"
    accepted: int | None = None
    """the epoch that the learner had accepted before"""
    epoch: int | None = None
    """that the leader offers"""
    had: int | None = None
    """the last zxid of the learner"""
    sync: Sent | None = None
    last: int | None = None
    """the zxid that the next proposal must follow"""
    overlaps: bool = False
    """a snapshot was sent and no proposal yet: the first ones may be in it already"""
    sent: Runs = field(default_factory=Runs)
    open: Runs = field(default_factory=Runs)
    """proposed and not committed"""
    committed: int | None = None
    first_ack: bool = False
    """true if there was an acknowledgement"""
    last_event: Sent | None = None


class Wire(Rule):
    """The packets of each connection."""

    properties = (
        evidence(PACKETS, "a packet capture"),
        evidence(PROPOSED, "a packet capture", "Each proposal follows the one before, on every connection."),
        evidence(
            COMMITTED,
            "a packet capture",
            "Each COMMIT is of the oldest proposal on its connection that is not committed.",
        ),
        evidence(
            ACKNOWLEDGED,
            "a packet capture",
            "Each acknowledgement is of NEWLEADER or of a proposal that was sent before on its connection.",
        ),
        evidence(CONTENT, "a packet capture"),
        evidence(ANSWER, "a packet capture"),
    )

    def __init__(self, ledger: Ledger) -> None:
        super().__init__(ledger)
        self._links = LearnerConnections(StagedConnection)
        self._suspicions = Suspicions(ledger)
        self._firsts = Firsts()

    def handlers(self) -> Handlers:
        """The packets of quorum connections, and their gaps."""
        return {Sent: self._sent, Closed: self._closed, Missing: self._lost, Unrecognised: self._lost}

    def finish(self) -> None:
        """Nothing more comes."""
        self._suspicions.finish()

    def _lost(self, event: Missing | Unrecognised) -> None:
        self._suspicions.lost(event.track)
        if (link := self._links.at(event.track)) is not None:
            link.broken = True

    def _closed(self, event: Closed) -> None:
        self._suspicions.heard(event.track)
        self._links.close(event.track)

    def _sent(self, event: Sent) -> None:
        self._suspicions.heard(event.track)
        link = self._links.of(event)
        if link.broken:
            return
        by_leader = link.is_leaders(event)
        if not self._in_order(link, event, by_leader=by_leader):
            link.broken = True
            return
        step = (self._STEPS if by_leader else self._ANSWERS).get(event.type)
        if step is not None:
            step(self, link, event)
        link.last_event = event

    def _in_order(self, link: StagedConnection, event: Sent, *, by_leader: bool) -> bool:
        """True if a packet may come at this stage; what must have been said before may come to light later."""
        here, there = link.leader_stage, link.learner_stage
        if not by_leader:
            here, there = there, here
        allowed = (LEADER if by_leader else LEARNER)[here]
        after = allowed.get(event.type)
        if not self.ledger.judge(PACKETS, after is not None):
            self.report(
                PACKETS,
                observed=f"{event.type} between {link}, sent when the sender had reached the stage {here!r}",
                allowed=f"one of {', '.join(sorted(allowed))}",
                guard=f"{event.type} belongs to the stage {here!r}: it does not",
                events=_events(link.last_event, event),
            )
            return False
        both = by_leader and event.type in ("PING", "REVALIDATE")
        needs = () if both else NEEDS.get(event.type, ())
        if not needs or there in needs:
            self.ledger.checked[PACKETS] += 1
        else:
            self._suspicions.hold(
                Finding(
                    property=PACKETS,
                    server=event.server,
                    observed=f"{event.type} between {link}, sent when the other side had only reached the stage "
                    f"{there!r}",
                    allowed=f"{event.type} when the other side has reached the stage {needs[0]!r}",
                    guard=f"stage of the other side, {there!r}, is one of {', '.join(needs)}",
                    events=_events(link.last_event, event),
                ),
                [link.learner_track if by_leader else link.leader_track],
            )
        if by_leader:
            link.leader_stage = str(after)
        else:
            link.learner_stage = str(after)
        return True

    # Discovery

    def _info(self, link: StagedConnection, event: Sent) -> None:
        link.accepted = None if event.zxid is None else event.zxid >> 32

    def _leaderinfo(self, link: StagedConnection, event: Sent) -> None:
        link.epoch = None if event.zxid is None else event.zxid >> 32

    def _ackepoch(self, link: StagedConnection, event: Sent) -> None:
        if event.zxid is not None and not is_unset(event.zxid):
            link.had = event.zxid
        accepted, epoch = link.accepted, link.epoch
        if accepted is None or epoch is None or event.epoch is None:
            return
        again = event.epoch == -1
        if not self.ledger.judge(ANSWER, accepted <= epoch and again == (accepted == epoch)):
            self.report(
                ANSWER,
                server=link.learner,
                observed=f"server {link.learner} had accepted epoch {accepted} and answers epoch {epoch} "
                f"with current epoch {event.epoch}",
                allowed="no answer"
                if accepted > epoch
                else "current epoch -1"
                if accepted == epoch
                else "its current epoch",
                guard=f"epoch -1 if and only if offered == accepted, and offered >= accepted: {epoch}, {accepted}",
                events=_events(link.last_event, event),
            )

    # Synchronization

    def _synchronize(self, link: StagedConnection, event: Sent) -> None:
        link.sync = event
        zxid = event.zxid
        link.last = link.had if event.type == "DIFF" else zxid
        link.overlaps = event.type == "SNAP"
        if link.had is None or zxid is None or event.type == "SNAP":
            return
        had = link.had
        # A learner at zxid epoch:0 has no record of that, so it may be ahead without having anything to cut off.
        fits = zxid < had if event.type == "TRUNC" else zxid >= had or had & 0xFFFFFFFF == 0
        if not self.ledger.judge(CONTENT, fits):
            self.report(
                CONTENT,
                server=link.leader,
                observed=f"{event.type} {zxid} for server {link.learner}, whose last zxid is {hex(had)}",
                allowed="TRUNC to an earlier zxid, DIFF to a later one, or SNAP",
                guard=f"end of the {event.type} is {'before' if event.type == 'TRUNC' else 'not before'} the last "
                f"zxid: {zxid}, {hex(had)}",
                events=(event,),
            )

    def _newleader(self, link: StagedConnection, event: Sent) -> None:
        end = None if link.sync is None else link.sync.zxid
        if link.epoch is not None and event.zxid is not None:
            expected = link.epoch << 32
            if not self.ledger.judge(CONTENT, event.zxid == expected):
                self.report(
                    CONTENT,
                    server=link.leader,
                    observed=f"NEWLEADER {event.zxid} for server {link.learner} after LEADERINFO {hex(expected)}",
                    allowed=f"NEWLEADER {hex(expected)}",
                    guard=f"zxid of NEWLEADER is that of LEADERINFO: {event.zxid} == {hex(expected)}",
                    events=(event,),
                )
        if (
            link.sync is None
            or link.sync.type != "DIFF"
            or link.had is None
            or end is None
            or end <= link.had
        ):
            return
        reached = link.had if link.committed is None else link.committed
        sync = link.sync
        if not self.ledger.judge(CONTENT, reached >= end):
            self.report(
                CONTENT,
                server=link.leader,
                observed=f"DIFF {end} for server {link.learner} is followed by transactions up to {hex(reached)} only",
                allowed=f"all committed transactions up to {end} before NEWLEADER",
                guard=f"last transaction committed before NEWLEADER is not before {end}: {hex(reached)}",
                events=(sync, event),
            )

    # Proposals and what becomes of them

    def _proposal(self, link: StagedConnection, event: Sent) -> None:
        if event.zxid is None:
            return
        zxid, last = event.zxid, link.last
        known = last is None or (link.overlaps and zxid <= last) or self._firsts.follows(last, zxid)
        link.overlaps = False
        if not self.ledger.judge(PROPOSED, known):
            self.report(
                PROPOSED,
                server=link.leader,
                observed=f"{event.type} {zxid} for server {link.learner} comes after {hex(last or 0)}",
                allowed=f"{hex((last or 0) + 1)}, or the first of a later epoch",
                guard=f"zxid is the one before and 1, or the first of a later epoch: {zxid}, {hex(last or 0)}",
                events=_events(link.sync, link.last_event, event),
            )
        self._of_epoch(link, event)
        if last is not None and self._firsts.is_odd(last, zxid):
            text = f"the first proposal of epoch {zxid >> 32} to server {link.learner} is {zxid}"
            self.ledger.remark("epoch does not begin at 1", text, event)
        link.last = zxid
        link.sent.add(zxid)
        if event.type in INFORMS:
            self._commit(link, event)
        else:
            link.open.add(zxid)

    def _of_epoch(self, link: StagedConnection, event: Sent) -> None:
        """After NEWLEADER all is of the leader's epoch, and nothing ever of a later one."""
        if link.epoch is None or event.zxid is None:
            return
        epoch, of = link.epoch, event.zxid >> 32
        old = link.leader_stage == "history"
        if not self.ledger.judge(PROPOSED, of <= epoch if old else of == epoch):
            self.report(
                PROPOSED,
                server=link.leader,
                observed=f"{event.type} {event.zxid} for server {link.learner} in epoch {epoch}",
                allowed=f"proposals of epoch {epoch}{' or earlier' if old else ''}",
                guard=f"epoch of the proposal {'<=' if old else '=='} epoch of the leader: {of}, {epoch}",
                events=(event,),
            )

    def _commit(self, link: StagedConnection, event: Sent) -> None:
        if event.zxid is None:
            return
        zxid = event.zxid
        inform = event.type in INFORMS
        oldest = link.open.first
        if not self.ledger.judge(COMMITTED, oldest is None if inform else zxid == oldest):
            self.report(
                COMMITTED,
                server=link.leader,
                observed=f"{event.type} {zxid} for server {link.learner}, whose oldest uncommitted proposal is "
                f"{'none' if oldest is None else hex(oldest)}",
                allowed="nothing to commit" if oldest is None else f"COMMIT {hex(oldest)}",
                guard=f"zxid is that of the oldest uncommitted proposal: {zxid}, "
                f"{'none' if oldest is None else hex(oldest)}",
                events=_events(link.last_event, event),
            )
        if zxid in link.open:
            link.open.drop_until(zxid)
        link.committed = max(zxid, link.committed or 0)

    def _ack(self, link: StagedConnection, event: Sent) -> None:
        if event.zxid is None:
            return
        zxid = event.zxid
        newleader = link.epoch is not None and zxid == link.epoch << 32
        sent = link.leader_stage in ("established", "broadcast") if newleader else zxid in link.sent
        if sent:
            self.ledger.checked[ACKNOWLEDGED] += 1
        else:
            self._suspicions.hold(
                Finding(
                    property=ACKNOWLEDGED,
                    server=link.learner,
                    observed=f"server {link.learner} acknowledges {zxid}, which leader {link.leader} had not sent it",
                    allowed="ACK of the leader's epoch after NEWLEADER, or of a proposal that was sent",
                    guard=f"{zxid} is among what was sent on this connection: it is not",
                    events=_events(link.last_event, event),
                ),
                [link.leader_track],
            )
        if not link.first_ack:
            link.first_ack = True
            if not newleader:
                text = (
                    f"the first acknowledgement of server {link.learner} in epoch {link.epoch} is of {zxid}, "
                    "not of NEWLEADER, so the leader does not count it (ZOOKEEPER-4685)"
                )
                self.ledger.remark("acknowledged before NEWLEADER", text, event)

    _STEPS: Mapping[str, Callable[[Wire, StagedConnection, Sent], None]] = {
        "LEADERINFO": _leaderinfo,
        **dict.fromkeys(SYNCS, _synchronize),
        "NEWLEADER": _newleader,
        **dict.fromkeys(PROPOSALS, _proposal),
        **dict.fromkeys(COMMITS, _commit),
    }
    _ANSWERS: Mapping[str, Callable[[Wire, StagedConnection, Sent], None]] = {
        **dict.fromkeys(INFO, _info),
        "ACKEPOCH": _ackepoch,
        "ACK": _ack,
    }


def _events(*events: Sent | None) -> tuple[Sent, ...]:
    """The events that there are, each once."""
    return tuple({id(e): e for e in events if e is not None}.values())
