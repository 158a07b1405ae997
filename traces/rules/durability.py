"""Survival of committed transactions: they are in every history that went on, and on a quorum of disks.

An activation commits the history that the leader began its epoch with; a write is committed when its client is told so;
and what a client reads was committed before. A leader commits its own proposals, as its recording says, or its log at
DEBUG. A disk may have been copied before the end of that; so what a leader committed is only looked for in histories
that went on into later epochs.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.model.formatting import format_disks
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
from zabcheck.traces.rules.ack_tracker import STALE_ACK_BUG as SCARCE
from zabcheck.traces.rules.ack_tracker import UnderReplicatedCommit, format_sids
from zabcheck.traces.rules.base import Rule, declare_property
from zabcheck.traces.rules.disk_consistency import LOG_GAP_BUG as HOLE
from zabcheck.traces.rules.logs.epochs import ACK_DURABILITY as ACKNOWLEDGED

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from zabcheck.traces.event import Base
    from zabcheck.traces.results.finding import Finding
    from zabcheck.traces.rules.base import EventHandlers, ValidationContext
    from zabcheck.traces.rules.disk_consistency import DiskConsistencyRule, DiskHistory
    from zabcheck.traces.rules.logs.epochs import EpochRule

COMMIT_DURABILITY = "P1s"
INTEGRITY = "Integrity"


class DurabilityRule(Rule):
    """Committed transactions, as far as the recording proves that they were."""

    properties = (
        declare_property(
            COMMIT_DURABILITY,
            "transaction logs, and logs of servers or a client history",
            "Every later history has it; if it began an epoch, or a client knows of it, a quorum of disks has it too.",
        ),
        declare_property(
            INTEGRITY,
            "transaction logs, and the logs of all servers from before the epoch until they vote in it, or later",
            "Each record is of an epoch that a leader activated: before that, nobody broadcasts.",
        ),
    )

    def __init__(self, ledger: ValidationContext, epochs: EpochRule, histories: DiskConsistencyRule) -> None:
        super().__init__(ledger)
        self._epoch_rule = epochs
        self._disk_rule = histories
        self._client_commit_evidence: dict[int, tuple[Base, ...]] = {}
        """by committed zxid of clients, what proves it: the first seen"""
        self._active_leaders: dict[int, Activated] = {}
        """by server that leads, the activation of its epoch"""
        self._last_commit_by_epoch: dict[int, tuple[Activated, Committed]] = {}
        """by epoch, the last that its leader committed"""
        self._rejoins: dict[int | None, SyncInputs] = {}
        """by learner, its latest return to a leader with proposals of that leader's own epoch"""
        self._same_epoch_truncations: list[tuple[SyncInputs, SyncReceived]] = []
        """such returns that ended in TRUNC"""

    def get_handlers(self) -> EventHandlers:
        """The replies to clients, and the commits of leaders."""
        return {
            Operation: self._on_operation,
            Activated: self._on_activated,
            Looking: self._on_leadership_ended,
            Started: self._on_leadership_ended,
            Missing: self._on_leadership_ended,
            Committed: self._on_committed,
            SyncInputs: self._on_sync_inputs,
            SyncReceived: self._on_sync_received,
        }

    def _on_operation(self, event: Operation) -> None:
        if event.ok:
            for zxid in (event.zxid, event.mzxid):
                if zxid:
                    self._client_commit_evidence.setdefault(int(zxid), (event,))

    def _on_activated(self, event: Activated) -> None:
        self._active_leaders[event.server or 0] = event

    def _on_leadership_ended(self, event: Base) -> None:
        self._active_leaders.pop(event.server or 0, None)

    def _on_committed(self, event: Committed) -> None:
        activated = self._active_leaders.get(event.server or 0)
        if activated is not None and event.zxid >> 32 == activated.epoch:
            self._last_commit_by_epoch[int(activated.epoch)] = (activated, event)

    def _on_sync_inputs(self, event: SyncInputs) -> None:
        activated = self._active_leaders.get(event.server or 0)
        if activated is not None and event.peer_last >> 32 == activated.epoch:
            self._rejoins[event.learner] = event

    def _on_sync_received(self, event: SyncReceived) -> None:
        if (inputs := self._rejoins.pop(event.server, None)) and event.mode == "trunc":
            self._same_epoch_truncations.append((inputs, event))

    def finish(self) -> None:
        """Look for every committed transaction in every history."""
        finals = self._disk_rule.get_final_histories()
        self._check_epochs_activated(finals)
        proofs = dict(self._client_commit_evidence)
        for epoch, reign in self._epoch_rule.get_activations().items():
            if reign.initial_zxid is not None:
                self.context.discarded_ranges.append(range(reign.initial_zxid + 1, epoch << 32))
            if reign.initial_zxid and reign.activated:
                shown = (reign.first_sync_inputs or reign.vote, reign.activated)
                proofs[reign.initial_zxid] = tuple(e for e in shown if e)
        for zxid, proof in sorted(proofs.items()):
            if zxid & 0xFFFFFFFF and not self._check_in_later_histories(zxid, proof, finals):
                self._check_on_quorum_of_disks(zxid, proof, finals)
        for activated, committed in self._last_commit_by_epoch.values():
            if committed.zxid not in proofs:
                self._check_in_later_histories(committed.zxid, (activated, committed), finals)
        self._report_discarded_commits()
        self.context.findings[:] = map(self._attach_truncation_cause, self.context.findings)

    def _attach_truncation_cause(self, found: Finding) -> Finding:
        """A loss that nothing else explains, with the TRUNC by which the transaction's own leader took a copy away."""
        if found.property == COMMIT_DURABILITY and found.zxid is not None and found.known_bug is None:
            for inputs, cut in self._same_epoch_truncations:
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

    def _report_discarded_commits(self) -> None:
        """Report transactions that may have been on too few disks, and that a later epoch began without."""
        for found in [*self.context.findings]:
            if (
                isinstance(found, UnderReplicatedCommit)
                and found.doubt
                and self.context.is_discarded(found.zxid or 0)
            ):
                observed = f"{found.zxid} was committed, and a later epoch began without it"
                self.context.add_finding(
                    replace(found, property=COMMIT_DURABILITY, observed=observed, doubt=None)
                )

    def _check_epochs_activated(self, finals: Mapping[int, DiskHistory]) -> None:
        """Look for the activation of every epoch that there are records of."""
        firsts = {epoch: first for h in finals.values() for epoch, first in h.first_by_epoch.items()}
        for epoch, first in sorted(firsts.items()):
            doubt = self._epoch_rule.explain_missing_activation(epoch)
            if not self.context.judge(INTEGRITY, doubt is None):
                self.report(
                    INTEGRITY,
                    observed=f"server {first.server} has {first.zxid}, and nobody activated epoch {epoch}",
                    allowed="records of epochs that a leader activated, before it proposed the first of them",
                    guard=f"some server has a quorum of supporters for epoch {epoch}: none has",
                    events=(first,),
                    doubt=doubt or None,
                )

    def _check_in_later_histories(
        self, zxid: int, proof: tuple[Base, ...], finals: Mapping[int, DiskHistory]
    ) -> bool:
        """True if a transaction is absent from a history that has something of a later epoch."""
        lacking = [h for h in finals.values() if h.contains(zxid) is False]
        gone = [h for h in lacking if h.has_later_epoch(zxid >> 32)]
        if finals.keys() - {h.server for h in lacking}:
            self.context.check_counts[COMMIT_DURABILITY] += 1
        if gone:
            self.context.discarded_ranges.append(range(zxid, zxid + 1))
            self._build_loss_finding(zxid, proof, gone[0])
        return bool(gone)

    def _check_on_quorum_of_disks(
        self, zxid: int, proof: tuple[Base, ...], finals: Mapping[int, DiskHistory]
    ) -> None:
        """The disks of a quorum have it."""
        lacking = [h for h in finals.values() if h.contains(zxid) is False]
        members = self.members.for_zxid(UNSET)
        disks = frozenset(members.voters) & finals.keys()
        without = frozenset(h.server for h in lacking)
        if not disks or disks < frozenset(members.voters):
            return
        if not self.context.judge(COMMIT_DURABILITY, members.is_quorum(disks - without)):
            holders = disks - without
            self.report(
                COMMIT_DURABILITY,
                server=lacking[0].server,
                observed=f"{hex(zxid)} was committed, and is on {format_disks(holders)}",
                allowed="a quorum of disks that have it",
                guard=f"servers with {hex(zxid)} must contain a quorum: they are {format_sids(holders)}",
                events=(*proof, *(h.last_record for h in lacking if h.last_record)),
                doubt=self.context.find_evidence_gap("disk", *(h.server for h in lacking))
                or self._explain_stale_disk_copies(holders, lacking),
                zxid=zxid,
            )

    def _build_loss_finding(self, zxid: int, proof: tuple[Base, ...], history: DiskHistory) -> None:
        epoch = zxid >> 32
        later = history.find_first_record_after(epoch)
        before, after = history.find_unexplained_gap(zxid) or (history.find_last_record_through(epoch), later)
        self.report(
            COMMIT_DURABILITY,
            server=history.server,
            observed=f"{hex(zxid)} was committed, and is absent from the history of server {history.server}, which "
            f"has {later.zxid if later else hex(history.last_zxid)} of a later epoch",
            allowed=f"a history with {hex(zxid)}: every later epoch begins with all that was committed",
            guard=f"the history must have {hex(zxid)} between {before.zxid if before else hex(history.snapshot_zxid)} and "
            f"{after.zxid if after else hex(history.last_zxid)}: it has nothing there",
            events=(*proof, *(r for r in (before, after) if r)),
            known_bug=HOLE
            if before and after and before.zxid >> 32 == after.zxid >> 32
            else self._match_known_bug(zxid),
            doubt=self.context.find_evidence_gap("disk", history.server),
            zxid=zxid,
        )

    def _match_known_bug(self, zxid: int) -> str | None:
        """The bug that loses a transaction like this: who led later had a newer epoch than it had records."""
        if any(
            isinstance(found, UnderReplicatedCommit) and found.zxid == zxid for found in self.context.findings
        ):
            return SCARCE
        if self.context.violation_counts[ACKNOWLEDGED]:
            return "ZOOKEEPER-4646"
        votes = [reign.vote for reign in self._epoch_rule.get_activations().values() if reign.vote]
        ahead = any(vote.epoch > zxid >> 32 and vote.zxid < zxid for vote in votes)
        return "ZOOKEEPER-4643" if ahead else None

    def _explain_stale_disk_copies(self, holders: Iterable[int], lacking: list[DiskHistory]) -> str | None:
        """The reason why a quorum may have it by now: copies of disks that are of an earlier epoch than their logs."""
        older = [
            h.server
            for h in lacking
            if h.epoch_files
            and h.epoch_files.current is not None
            and h.epoch_files.current < self._epoch_rule.find_persisted_epoch(h.server)
        ]
        if not self.members.is_quorum(frozenset(holders) | frozenset(older)):
            return None
        return f"the disks of servers {format_sids(older)} were copied before their logs end: their epochs are earlier ones"
