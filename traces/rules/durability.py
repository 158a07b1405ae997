"""Survival of committed transactions: they are in every history that went on, and on a quorum of disks.

An activation commits the history that the leader began its epoch with; a write is committed when its client is told so;
and what a client reads was committed before. A leader commits its own proposals, as its recording says, or its log at
DEBUG. A disk may have been copied before the end of that; so what a leader committed is only looked for in histories
that went on into later epochs.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.model.formatting import disks_of
from zabcheck.traces.event import (
    Activated,
    Committed,
    Looking,
    Missing,
    Operation,
    Started,
    SyncInputs,
    SyncReceived,
)
from zabcheck.traces.membership.members import UNSET
from zabcheck.traces.rules.ack_tracker import BUG as SCARCE
from zabcheck.traces.rules.ack_tracker import Scarce, named
from zabcheck.traces.rules.base import Rule, evidence
from zabcheck.traces.rules.disk_consistency import BUG as HOLE
from zabcheck.traces.rules.logs.epochs import KEPT as ACKNOWLEDGED

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from zabcheck.traces.event import Base
    from zabcheck.traces.results.finding import Finding
    from zabcheck.traces.rules.base import Handlers, Ledger
    from zabcheck.traces.rules.disk_consistency import Histories, History
    from zabcheck.traces.rules.logs.epochs import Activations

KEPT = "P1s"
ORIGIN = "Integrity"


class Survival(Rule):
    """Committed transactions, as far as the recording proves that they were."""

    properties = (
        evidence(
            KEPT,
            "transaction logs, and logs of servers or a client history",
            "Every later history has it; if it began an epoch, or a client knows of it, a quorum of disks has it too.",
        ),
        evidence(
            ORIGIN,
            "transaction logs, and the logs of all servers from before the epoch until they vote in it, or later",
            "Each record is of an epoch that a leader activated: before that, nobody broadcasts.",
        ),
    )

    def __init__(self, ledger: Ledger, epochs: Activations, histories: Histories) -> None:
        super().__init__(ledger)
        self._epochs = epochs
        self._histories = histories
        self._proofs: dict[int, tuple[Base, ...]] = {}
        """by committed zxid of clients, what proves it: the first seen"""
        self._reigns: dict[int, Activated] = {}
        """by server that leads, the activation of its epoch"""
        self._committed: dict[int, tuple[Activated, Committed]] = {}
        """by epoch, the last that its leader committed"""
        self._returned: dict[int | None, SyncInputs] = {}
        """by learner, its latest return to a leader with proposals of that leader's own epoch"""
        self._cuts: list[tuple[SyncInputs, SyncReceived]] = []
        """such returns that ended in TRUNC"""

    def handlers(self) -> Handlers:
        """The replies to clients, and the commits of leaders."""
        return {
            Operation: self._operation,
            Activated: self._activated,
            Looking: self._ends,
            Started: self._ends,
            Missing: self._ends,
            Committed: self._commits,
            SyncInputs: self._returns,
            SyncReceived: self._synchronized,
        }

    def _operation(self, event: Operation) -> None:
        if event.ok:
            for zxid in (event.zxid, event.mzxid):
                if zxid:
                    self._proofs.setdefault(int(zxid), (event,))

    def _activated(self, event: Activated) -> None:
        self._reigns[event.server or 0] = event

    def _ends(self, event: Base) -> None:
        self._reigns.pop(event.server or 0, None)

    def _commits(self, event: Committed) -> None:
        activated = self._reigns.get(event.server or 0)
        if activated is not None and event.zxid >> 32 == activated.epoch:
            self._committed[int(activated.epoch)] = (activated, event)

    def _returns(self, event: SyncInputs) -> None:
        activated = self._reigns.get(event.server or 0)
        if activated is not None and event.peer_last >> 32 == activated.epoch:
            self._returned[event.learner] = event

    def _synchronized(self, event: SyncReceived) -> None:
        if (inputs := self._returned.pop(event.server, None)) and event.mode == "trunc":
            self._cuts.append((inputs, event))

    def finish(self) -> None:
        """Look for every committed transaction in every history."""
        finals = self._histories.final()
        self._origins(finals)
        proofs = dict(self._proofs)
        for epoch, reign in self._epochs.activations().items():
            if reign.history is not None:
                self.ledger.left_out.append(range(reign.history + 1, epoch << 32))
            if reign.history and reign.activated:
                shown = (reign.inputs or reign.vote, reign.activated)
                proofs[reign.history] = tuple(e for e in shown if e)
        for zxid, proof in sorted(proofs.items()):
            if zxid & 0xFFFFFFFF and not self._is_gone(zxid, proof, finals):
                self._spread(zxid, proof, finals)
        for activated, committed in self._committed.values():
            if committed.zxid not in proofs:
                self._is_gone(committed.zxid, (activated, committed), finals)
        self._left_out()
        self.ledger.findings[:] = map(self._with_cause, self.ledger.findings)

    def _with_cause(self, found: Finding) -> Finding:
        """A loss that nothing else explains, with the TRUNC by which the transaction's own leader took a copy away."""
        if found.property == KEPT and found.zxid is not None and found.known_bug is None:
            for inputs, cut in self._cuts:
                if cut.zxid < found.zxid <= inputs.peer_last and found.zxid >> 32 == inputs.peer_last >> 32:
                    return replace(
                        found,
                        observed=f"leader {inputs.server} told server {cut.server} to cut what it had proposed itself: "
                        f"{found.observed}",
                        events=(*found.events, inputs, cut),
                        known_bug=SCARCE,
                        cause=cut,
                    )
        return found

    def _left_out(self) -> None:
        """Report transactions that may have been on too few disks, and that a later epoch began without."""
        for found in [*self.ledger.findings]:
            if isinstance(found, Scarce) and found.doubt and self.ledger.is_left_out(found.zxid or 0):
                observed = f"{found.zxid} was committed, and a later epoch began without it"
                self.ledger.add(replace(found, property=KEPT, observed=observed, doubt=None))

    def _origins(self, finals: Mapping[int, History]) -> None:
        """Look for the activation of every epoch that there are records of."""
        firsts = {epoch: first for h in finals.values() for epoch, first in h.first.items()}
        for epoch, first in sorted(firsts.items()):
            doubt = self._epochs.never_began(epoch)
            if not self.ledger.judge(ORIGIN, doubt is None):
                self.report(
                    ORIGIN,
                    observed=f"server {first.server} has {first.zxid}, and nobody activated epoch {epoch}",
                    allowed="records of epochs that a leader activated, before it proposed the first of them",
                    guard=f"some server has a quorum of supporters for epoch {epoch}: none has",
                    events=(first,),
                    doubt=doubt or None,
                )

    def _is_gone(self, zxid: int, proof: tuple[Base, ...], finals: Mapping[int, History]) -> bool:
        """True if a transaction is absent from a history that has something of a later epoch."""
        lacking = [h for h in finals.values() if h.has(zxid) is False]
        gone = [h for h in lacking if h.is_past(zxid >> 32)]
        if finals.keys() - {h.server for h in lacking}:
            self.ledger.checked[KEPT] += 1
        if gone:
            self.ledger.left_out.append(range(zxid, zxid + 1))
            self._lost(zxid, proof, gone[0])
        return bool(gone)

    def _spread(self, zxid: int, proof: tuple[Base, ...], finals: Mapping[int, History]) -> None:
        """The disks of a quorum have it."""
        lacking = [h for h in finals.values() if h.has(zxid) is False]
        members = self.members.at(UNSET)
        disks = frozenset(members.voters) & finals.keys()
        without = frozenset(h.server for h in lacking)
        if not disks or disks < frozenset(members.voters):
            return
        if not self.ledger.judge(KEPT, members.is_quorum(disks - without)):
            holders = disks - without
            self.report(
                KEPT,
                server=lacking[0].server,
                observed=f"{hex(zxid)} was committed, and is on {disks_of(holders)}",
                allowed="a quorum of disks that have it",
                guard=f"servers with {hex(zxid)} must contain a quorum: they are {named(holders)}",
                events=(*proof, *(h.top for h in lacking if h.top)),
                doubt=self.ledger.lacks("disk", *(h.server for h in lacking))
                or self._copied_before(holders, lacking),
                zxid=zxid,
            )

    def _lost(self, zxid: int, proof: tuple[Base, ...], history: History) -> None:
        epoch = zxid >> 32
        later = history.after(epoch)
        before, after = history.around(zxid) or (history.latest(epoch), later)
        self.report(
            KEPT,
            server=history.server,
            observed=f"{hex(zxid)} was committed, and is absent from the history of server {history.server}, which "
            f"has {later.zxid if later else hex(history.end)} of a later epoch",
            allowed=f"a history with {hex(zxid)}: every later epoch begins with all that was committed",
            guard=f"the history must have {hex(zxid)} between {before.zxid if before else hex(history.base)} and "
            f"{after.zxid if after else hex(history.end)}: it has nothing there",
            events=(*proof, *(r for r in (before, after) if r)),
            known_bug=HOLE
            if before and after and before.zxid >> 32 == after.zxid >> 32
            else self._looks_like(zxid),
            doubt=self.ledger.lacks("disk", history.server),
            zxid=zxid,
        )

    def _looks_like(self, zxid: int) -> str | None:
        """The bug that loses a transaction like this: who led later had a newer epoch than it had records."""
        if any(isinstance(found, Scarce) and found.zxid == zxid for found in self.ledger.findings):
            return SCARCE
        if self.ledger.violated[ACKNOWLEDGED]:
            return "ZOOKEEPER-4646"
        votes = [reign.vote for reign in self._epochs.activations().values() if reign.vote]
        ahead = any(vote.epoch > zxid >> 32 and vote.zxid < zxid for vote in votes)
        return "ZOOKEEPER-4643" if ahead else None

    def _copied_before(self, holders: Iterable[int], lacking: list[History]) -> str | None:
        """The reason why a quorum may have it by now: copies of disks that are of an earlier epoch than their logs."""
        older = [
            h.server
            for h in lacking
            if h.epochs and h.epochs.current is not None and h.epochs.current < self._epochs.written(h.server)
        ]
        if not self.members.is_quorum(frozenset(holders) | frozenset(older)):
            return None
        return f"the disks of servers {named(older)} were copied before their logs end: their epochs are earlier ones"
