"""Checks that committed transactions survive: in every history that reaches a later epoch, and on a quorum of disks.

Three kinds of evidence prove a commit. An activation commits the epoch's initial history. A successful reply proves
that the client's write, or the write that it read, was committed. A leader's own trace or DEBUG log lists its commits.
A disk may have been copied before the leader's log ends, so commits of the third kind are only required in histories
that continue into later epochs.
"""

from __future__ import annotations

from dataclasses import replace
from functools import cached_property, partial
from typing import TYPE_CHECKING

from zabcheck.traces.event import (
    Activated,
    Committed,
    Hex,
    Operation,
    Record,
    SyncInputs,
    SyncReceived,
)
from zabcheck.traces.membership.members import UNSET
from zabcheck.traces.results.details.disks import (
    CommitMissingFromHistory,
    CommitOnTooFewDisks,
    CommitTruncatedByLeader,
    RecordOfUnactivatedEpoch,
    UnderReplicatedCommitLost,
)
from zabcheck.traces.results.details.doubts import Doubt, StaleDiskCopies
from zabcheck.traces.results.details.kinds import FindingKind
from zabcheck.traces.results.details.logs import UnderReplicatedCommit
from zabcheck.traces.rules.ack_tracker import STALE_ACK_BUG
from zabcheck.traces.rules.base import Rule, Violation, declare_property
from zabcheck.traces.rules.disk_consistency import LOG_GAP_BUG
from zabcheck.traces.rules.logs.epochs import ACK_DURABILITY
from zabcheck.traces.rules.zxid_ranges import ZxidSet

if TYPE_CHECKING:
    from collections.abc import Mapping

    from zabcheck.traces.event import Base
    from zabcheck.traces.results.finding import Finding
    from zabcheck.traces.rules.base import EventHandlers, ValidationContext
    from zabcheck.traces.rules.disk_consistency import DiskConsistencyRule, DiskHistory
    from zabcheck.traces.rules.logs.epochs import EpochRule

COMMIT_DURABILITY = "P1s"
INTEGRITY = "Integrity"


class DurabilityRule(Rule):
    """Looks up every transaction that is known to be committed in the final history of each disk."""

    properties = (
        declare_property(
            COMMIT_DURABILITY,
            "transaction logs, with server logs or a client history",
            "Every later history contains the transaction. If an epoch started with the transaction or a client "
            "observed it, a quorum also has it on disk.",
        ),
        declare_property(
            INTEGRITY,
            "transaction logs, and logs of all servers that span the start of the epoch",
            "Every record belongs to an epoch that a leader has established.",
        ),
    )

    def __init__(
        self, context: ValidationContext, epoch_rule: EpochRule, disk_rule: DiskConsistencyRule
    ) -> None:
        super().__init__(context)
        self._epoch_rule = epoch_rule
        self._disk_rule = disk_rule
        # By zxid, the first reply that proves it.
        self._client_commit_evidence: dict[int, tuple[Base, ...]] = {}
        self._last_commit_by_epoch: dict[int, tuple[Activated, Committed]] = {}
        # By learner: its latest reconnection to a leader whose proposals it already has.
        self._rejoins: dict[int | None, SyncInputs] = {}
        # Rejoins that ended in TRUNC.
        self._same_epoch_truncations: list[tuple[SyncInputs, SyncReceived]] = []

    def get_handlers(self) -> EventHandlers:
        return {
            Operation: self._on_operation,
            Committed: self._on_committed,
            SyncInputs: self._on_sync_inputs,
            SyncReceived: self._on_sync_received,
        }

    def _on_operation(self, event: Operation) -> None:
        """Record the zxids that a successful client reply proves to be committed."""
        if event.ok:
            for zxid in (event.zxid, event.mzxid):
                if zxid:
                    self._client_commit_evidence.setdefault(int(zxid), (event,))

    def _on_committed(self, event: Committed) -> None:
        """Record the latest commit of an active leader in its own epoch."""
        activation = self.context.roles.get(event.server).activation
        if activation is not None and event.zxid >> 32 == activation.epoch:
            self._last_commit_by_epoch[int(activation.epoch)] = (activation, event)

    def _on_sync_inputs(self, event: SyncInputs) -> None:
        """Record a learner that rejoins an active leader with proposals of that leader's epoch."""
        activation = self.context.roles.get(event.server).activation
        if activation is not None and event.peer_last >> 32 == activation.epoch:
            self._rejoins[event.learner] = event

    def _on_sync_received(self, event: SyncReceived) -> None:
        """Record a TRUNC with which a leader removes its own proposals from a rejoining learner."""
        if (inputs := self._rejoins.pop(event.server, None)) and event.mode == "trunc":
            self._same_epoch_truncations.append((inputs, event))

    def finish(self) -> None:
        """Check every committed transaction against every final history."""
        finals = self._disk_rule.get_final_histories()
        self._check_epochs_activated(finals)
        evidence_by_zxid = dict(self._client_commit_evidence)
        for epoch, leadership in self._epoch_rule.get_activations().items():
            if leadership.initial_zxid is not None:
                self.context.discarded.add_range(leadership.initial_zxid + 1, epoch << 32)
            if leadership.initial_zxid and leadership.activated:
                events = (leadership.first_sync_inputs or leadership.vote, leadership.activated)
                evidence_by_zxid[leadership.initial_zxid] = tuple(event for event in events if event)
        for zxid, evidence in sorted(evidence_by_zxid.items()):
            is_transaction = zxid & 0xFFFFFFFF != 0  # counter 0 only marks the start of an epoch
            if is_transaction and self._check_in_later_histories(zxid, evidence, finals):
                self._check_on_quorum_of_disks(zxid, evidence, finals)
        for activation, commit in self._last_commit_by_epoch.values():
            if commit.zxid not in evidence_by_zxid:
                self._check_in_later_histories(commit.zxid, (activation, commit), finals)
        self._report_discarded_commits()
        self.context.findings[:] = map(self._attach_truncation_cause, self.context.findings)

    def _attach_truncation_cause(self, finding: Finding) -> Finding:
        """Attribute an otherwise unexplained lost commit to a TRUNC from the transaction's own leader, if any."""
        zxid = finding.zxid
        if finding.property != COMMIT_DURABILITY or zxid is None or finding.known_bug is not None:
            return finding
        for inputs, trunc in self._same_epoch_truncations:
            if trunc.zxid < zxid <= inputs.peer_last and zxid >> 32 == inputs.peer_last >> 32:
                return replace(
                    finding,
                    detail=CommitTruncatedByLeader(inputs.server, trunc.server, finding.detail),
                    events=(*finding.events, inputs, trunc),
                    known_bug=STALE_ACK_BUG,
                    cause=trunc,
                )
        return finding

    def _report_discarded_commits(self) -> None:
        """Add a definite violation for each inconclusive under-replicated commit that a later epoch discarded."""
        for finding in [*self.context.findings]:
            commit = finding.detail
            if (
                isinstance(commit, UnderReplicatedCommit)
                and finding.doubt_reason
                and self.context.is_discarded(commit.zxid)
            ):
                lost = UnderReplicatedCommitLost(commit)
                self.context.add_finding(
                    replace(finding, property=COMMIT_DURABILITY, detail=lost, doubt_reason=None)
                )

    def _check_epochs_activated(self, finals: Mapping[int, DiskHistory]) -> None:
        """Check that some leader activated each epoch that has records on disk."""
        first_records = {
            epoch: record for history in finals.values() for epoch, record in history.first_by_epoch.items()
        }
        for epoch, record in sorted(first_records.items()):
            self.check(
                INTEGRITY,
                not self._epoch_rule.is_activation_missing(epoch),
                partial(self._build_unactivated_epoch_violation, epoch, record),
            )

    def _build_unactivated_epoch_violation(self, epoch: int, record: Record) -> Violation:
        return Violation(
            RecordOfUnactivatedEpoch(record.server, record.zxid, epoch),
            events=(record,),
            doubt=self._epoch_rule.explain_missing_activation(epoch),
        )

    def _check_in_later_histories(
        self, zxid: int, evidence: tuple[Base, ...], finals: Mapping[int, DiskHistory]
    ) -> bool:
        """Check that every history which reaches a later epoch contains a commit; return false if one does not."""
        lacking = [history for history in finals.values() if history.contains(zxid) is False]
        diverged = [history for history in lacking if history.has_later_epoch(zxid >> 32)]
        # The lookup only counts as a check if some disk may have the transaction.
        may_be_on_disk = len(lacking) < len(finals)
        if diverged:
            self.context.discarded.add_range(zxid, zxid + 1)
            violation = self._build_loss_violation(zxid, evidence, diverged[0])
            self.context.record_failure(COMMIT_DURABILITY, violation, check_count=int(may_be_on_disk))
        elif may_be_on_disk:
            self.context.record_pass(COMMIT_DURABILITY)
        return not diverged

    def _check_on_quorum_of_disks(
        self, zxid: int, evidence: tuple[Base, ...], finals: Mapping[int, DiskHistory]
    ) -> None:
        """Check that a quorum has a committed transaction on disk. Skipped unless all voters' disks are present."""
        members = self.members.for_zxid(UNSET)  # the latest configuration
        voters = frozenset(members.voters)
        if not voters or not voters <= finals.keys():
            return
        lacking = [history for history in finals.values() if history.contains(zxid) is False]
        holders = voters - {history.server for history in lacking}
        self.check(
            COMMIT_DURABILITY,
            members.is_quorum(holders),
            lambda: Violation(
                CommitOnTooFewDisks(Hex(zxid), holders),
                events=(*evidence, *(history.last_record for history in lacking if history.last_record)),
                server=lacking[0].server,
                doubt=self.context.find_evidence_gap("disk", *(history.server for history in lacking))
                or self._explain_stale_disk_copies(holders, lacking),
                zxid=zxid,
            ),
        )

    def _build_loss_violation(self, zxid: int, evidence: tuple[Base, ...], history: DiskHistory) -> Violation:
        """Build the violation for a commit that is absent from a history, with the records around the gap."""
        epoch = zxid >> 32
        later = history.find_first_record_after(epoch)
        before, after = history.find_unexplained_gap(zxid) or (history.find_last_record_through(epoch), later)
        is_gap_within_epoch = before and after and before.zxid >> 32 == after.zxid >> 32
        return Violation(
            CommitMissingFromHistory(
                Hex(zxid),
                history.server,
                later_epoch_zxid=later.zxid if later else Hex(history.last_zxid),
                previous_zxid=before.zxid if before else Hex(history.snapshot_zxid),
                next_zxid=after.zxid if after else Hex(history.last_zxid),
            ),
            events=(*evidence, *(record for record in (before, after) if record)),
            server=history.server,
            known_bug=LOG_GAP_BUG if is_gap_within_epoch else self._match_known_bug(zxid),
            doubt=self.context.find_evidence_gap("disk", history.server),
            zxid=zxid,
        )

    def _match_known_bug(self, zxid: int) -> str | None:
        """Return the known bug that best explains the loss of a committed transaction, if any."""
        if zxid in self._under_replicated_zxids:
            return STALE_ACK_BUG
        if self.context.get_verdict(ACK_DURABILITY) == "violated":
            return "ZOOKEEPER-4646"
        # A later leader was elected with a newer epoch but without this transaction.
        return "ZOOKEEPER-4643" if zxid in self._zxids_skipped_by_votes else None

    @cached_property
    def _under_replicated_zxids(self) -> set[int | None]:
        return {
            item.zxid for item in self.context.findings if item.kind is FindingKind.UNDER_REPLICATED_COMMIT
        }

    @cached_property
    def _zxids_skipped_by_votes(self) -> ZxidSet:
        """The zxids between the last zxid and the epoch of a vote that won an election."""
        zxids = ZxidSet()
        for leadership in self._epoch_rule.get_activations().values():
            if vote := leadership.vote:
                zxids.add_range(vote.zxid + 1, vote.epoch << 32)
        return zxids

    def _explain_stale_disk_copies(self, holders: frozenset[int], lacking: list[DiskHistory]) -> Doubt | None:
        """Return a doubt if disks copied in an earlier epoch than their logs reach could complete a quorum."""
        stale = frozenset(
            history.server
            for history in lacking
            if history.epoch_files
            and history.epoch_files.current is not None
            and history.epoch_files.current < self._epoch_rule.find_persisted_epoch(history.server)
        )
        return StaleDiskCopies(stale) if self.members.is_quorum(holders | stale) else None
