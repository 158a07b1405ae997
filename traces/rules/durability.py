"""Checks that commits survive: in each later epoch's initial history, on the disks that reach one, and on a quorum.

`commits` defines a commit. A disk may have been copied before its server's log ends, so only a commit that an epoch
started with, or that a client observed, is required on a quorum of the final disks.

A loss goes unnoticed if the evidence of the commit is gone:

- Records that are lost from the end of one server's log look uncommitted, unless a snapshot or a server log shows their
  commit. Data directories show an epoch only once it has a transaction.
- Servers that were killed and restored, or that lost all volumes and logs, may leave no sign unless an earlier client
  tries to reconnect.
- Rotation may have removed the server logs of an election, and a purge the first transactions of the new epoch from
  every disk. The guarantees are then not reported to hold.
- Without the log of a new leader, a loss shows only if a learner synchronized with it before its first commit.
- A transaction that was lost before a snapshot is detected only if the records before and after it remain in a log.
- Files that were deleted under a running server are noticed only with its ``srvr`` probe, and only if no record of its
  epoch remains.
"""

from collections.abc import Mapping
from functools import partial
from typing import TYPE_CHECKING

from zabcheck.formats.zxids import get_epoch
from zabcheck.traces.event import Hex, Operation, Record
from zabcheck.traces.membership.members import UNSET
from zabcheck.traces.results.details.disks import (
    CommitMissingFromHistory,
    CommitOnTooFewDisks,
    RecordOfUnactivatedEpoch,
)
from zabcheck.traces.results.details.doubts import Doubt, ExternalDoubt, SnapshotCoversGap, StaleDiskCopies
from zabcheck.traces.results.details.kinds import FindingKind
from zabcheck.traces.results.details.logs import CommitOmittedByEpoch
from zabcheck.traces.rules.base import Rule, Violation, declare_property
from zabcheck.traces.rules.commits import CommitTracker
from zabcheck.traces.rules.disks.disk_consistency import LOG_GAP_BUG
from zabcheck.traces.rules.epoch_order import EpochOrder
from zabcheck.traces.rules.observations import Observations
from zabcheck.traces.rules.replaced_disks import ReplacedDisks

if TYPE_CHECKING:
    from zabcheck.traces.event import Base
    from zabcheck.traces.results.finding import Finding
    from zabcheck.traces.rules.base import ValidationContext
    from zabcheck.traces.rules.commits import Commit
    from zabcheck.traces.rules.disks.disk_consistency import DiskConsistencyRule, DiskHistory
    from zabcheck.traces.rules.initial_histories import InitialHistory
    from zabcheck.traces.rules.logs.epochs import EpochRule

COMMIT_DURABILITY = "P1s"
INTEGRITY = "Integrity"


def _is_read(zxid: int, evidence: tuple[Base, ...]) -> bool:
    return isinstance(evidence[0], Operation) and evidence[0].zxid != zxid


class DurabilityRule(Rule):
    """Looks up every transaction that is known to be committed in the later epochs and in each disk's final history."""

    properties = (
        declare_property(
            COMMIT_DURABILITY,
            "server logs or a client history, with a later leader's log or with transaction logs",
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
        self.replaced = ReplacedDisks(context, epoch_rule, disk_rule)
        self.order = EpochOrder(context, epoch_rule, disk_rule, self.replaced)
        self._observations = Observations(context, self.order, disk_rule)
        self.commits = CommitTracker(context, self.order, self._observations, disk_rule)
        # They collect evidence, and must receive the events too.
        self.trackers = (self.replaced, self.order, self._observations, self.commits)
        # After `finish`: the omitted commits that replaced disks explain. They are lost, but through no server's fault.
        self.lost_with_disks: list[tuple[Commit, InitialHistory]] = []

    def finish(self) -> None:
        """Check every committed transaction against the later epochs and every final history."""
        finals = self._disk_rule.get_final_histories()
        self._check_epochs_activated(finals)
        for commit in self.commits.list_commits():
            # A disk does not show to which use of an epoch number its records belong.
            self._check_commit(commit, {} if self.order.has_reused_numbers else finals)

    def is_explained_by_disks(self, finding: Finding) -> bool:
        """Return whether a finding may compare two disks of one server, or two uses of an epoch number."""
        has_two_histories = bool(self.lost_with_disks) and self.order.has_reused_numbers
        return self.replaced.is_spanned_by(finding) or (
            has_two_histories and len({event.server for event in finding.events}) > 1
        )

    def find_config_doubt(self, finding: Finding) -> Doubt | None:
        """Return a doubt about an activation's quorum if epoch numbers repeat, since zxids select the configuration."""
        is_quorum = finding.kind is FindingKind.ACTIVATION_WITHOUT_QUORUM
        if is_quorum and self.members.config_history and self.order.has_reused_numbers:
            return ExternalDoubt("epoch numbers were reused, so the configuration of this epoch is unknown")
        return None

    def is_discarded(self, zxid: int) -> bool:
        """Return whether a log, capture or disk shows a later epoch without this transaction."""
        return (
            zxid in self.context.omitted_in_captures
            or (
                (omitting := self.order.find_histories(zxid).find_omitting(zxid)) is not None
                and not omitting.doubt
            )
            or any(
                history.has_later_epoch(get_epoch(zxid))
                and history.contains(zxid) is False
                and not self.context.gaps.find("disk", sid)
                for sid, history in self._disk_rule.get_final_histories().items()
            )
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

    def _check_commit(self, commit: Commit, finals: Mapping[int, DiskHistory]) -> None:
        """Check one commit. A loss is reported once, by the first kind of evidence that shows it beyond doubt."""
        context, zxid = self.context, commit.zxid
        # The epochs before a revival rightly lack the proposal. `DiscardedProposalRule` reports the revival.
        is_revival = commit.epoch and self.order.is_revived(zxid, commit.numbering)
        last_exempt = commit.epoch - 1 if is_revival else get_epoch(zxid)
        later_disks = [history for history in finals.values() if history.has_later_epoch(last_exempt)]
        lacking = next((history for history in later_disks if history.contains(zxid) is False), None)
        omitting = self.order.find_omitting(zxid, commit.numbering, commit.epoch)
        if omitting and (
            commit.doubt.is_disk_replaced if commit.doubt else self.order.is_due_to_disks(omitting)
        ):
            self.lost_with_disks.append((commit, omitting))
            return
        # A finding about a disk is void if that disk was replaced.
        is_doubtful = omitting and (commit.doubt or (omitting.doubt and not commit.is_independent))
        if lacking and not (is_doubtful or (omitting and self.replaced.by_server)):
            violation = self._build_loss_violation(zxid, commit.events, lacking)
            context.record_failure(COMMIT_DURABILITY, violation)
            if not violation.doubt:
                return
        if omitting:
            context.record_failure(COMMIT_DURABILITY, self._build_omission_violation(zxid, commit, omitting))
        elif not lacking:
            # The epoch that started with a transaction is no later one.
            is_kept = self.order.find_containing(zxid, commit.numbering, commit.epoch) or any(
                history.has_later_epoch(commit.epoch) and history.contains(zxid) for history in later_disks
            )
            if is_kept and commit.is_independent:
                before = max(get_epoch(zxid), commit.epoch)
                context.record_comparison(COMMIT_DURABILITY, before, before + 1)
            if commit.needs_quorum:
                self._check_on_quorum_of_disks(zxid, commit.events, finals)

    def _build_omission_violation(self, zxid: int, commit: Commit, history: InitialHistory) -> Violation:
        return Violation(
            CommitOmittedByEpoch(
                Hex(zxid),
                history.leader,
                history.epoch,
                Hex(history.zxid),
                _is_read(zxid, commit.events),
                is_probable=commit.doubt is not None,
                has_returned=self.order.has_returned(zxid, commit.numbering),
            ),
            events=(*commit.events, *history.events),
            doubt=commit.doubt or history.doubt,
            zxid=zxid,
        )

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
                CommitOnTooFewDisks(Hex(zxid), holders, _is_read(zxid, evidence)),
                events=(*evidence, *(history.last_record for history in lacking if history.last_record)),
                server=lacking[0].server,
                doubt=self.context.gaps.find("disk", *(history.server for history in lacking))
                or self._explain_stale_disk_copies(zxid, holders, lacking),
                zxid=zxid,
            ),
        )

    def _build_loss_violation(self, zxid: int, evidence: tuple[Base, ...], history: DiskHistory) -> Violation:
        """Build the violation for a commit that is absent from a history, with the records around the gap."""
        epoch = get_epoch(zxid)
        later = history.find_first_record_after(epoch)
        before, after = history.find_unexplained_gap(zxid) or (history.find_last_record_through(epoch), later)
        is_gap_within_epoch = before and after and get_epoch(before.zxid) == get_epoch(after.zxid)
        is_covered = is_gap_within_epoch and zxid <= history.snapshot_zxid
        return Violation(
            CommitMissingFromHistory(
                Hex(zxid),
                history.server,
                later_epoch_zxid=later.zxid if later else Hex(history.last_zxid),
                previous_zxid=Hex(
                    max(before.zxid if before else 0, history.snapshot_zxid * (history.snapshot_zxid < zxid))
                ),
                next_zxid=after.zxid if after else Hex(history.last_zxid),
                is_read=_is_read(zxid, evidence),
            ),
            events=(*evidence, *(record for record in (before, after) if record)),
            server=history.server,
            known_bug=LOG_GAP_BUG if is_gap_within_epoch else None,
            doubt=self.context.gaps.find("disk", history.server)
            or (SnapshotCoversGap(history.server) if is_covered else None),
            zxid=zxid,
        )

    def _explain_stale_disk_copies(
        self, zxid: int, holders: frozenset[int], lacking: list[DiskHistory]
    ) -> Doubt | None:
        """Return a doubt if disks whose copy began before an election could complete a quorum."""
        stale = frozenset(
            history.server
            for history in lacking
            if history.epoch_files
            and (current := history.epoch_files.current) is not None
            and (
                current < self._epoch_rule.find_persisted_epoch(history.server)
                or (current > get_epoch(zxid) and self._observations.has_voted_with(history.server, zxid))
            )
        )
        return StaleDiskCopies(stale) if self.members.is_quorum(holders | stale) else None
