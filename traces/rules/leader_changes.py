"""Lists the leader changes, and weighs the evidence for each guarantee at each of them.

The other rules find the violations. A change at which they find none holds only with positive evidence: for the first
guarantee, a bound on the commits before it; for the second, a comparison of histories across it.

Votes bound the commits (see `witnesses`); an omitted proposal then needs logs of release 3.5 or later. If a server's
``version-2`` was replaced while it ran, the change is undecided while that disk lacks the new epoch's writes. The
replacement is invisible once the server has opened another transaction log.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from functools import cached_property
from itertools import chain, pairwise
from math import inf
from typing import TYPE_CHECKING

from zabcheck.formats.zxids import get_counter, get_epoch, make_zxid
from zabcheck.traces.event import Operation, Proposed
from zabcheck.traces.membership.members import UNSET
from zabcheck.traces.results.finding import Fate
from zabcheck.traces.results.guarantees import (
    FIRST_GUARANTEE,
    GUARANTEES,
    SECOND_GUARANTEE,
    ChangeVerdict,
    LeaderChange,
    MissingEvidence,
    UncheckedReason,
)
from zabcheck.traces.results.incident import format_log_time
from zabcheck.traces.results.location import is_from_text_log
from zabcheck.traces.results.server_reports import ServerMode
from zabcheck.traces.rules.base import Rule
from zabcheck.traces.rules.epoch_order import Epoch
from zabcheck.traces.rules.witnesses import Witnesses
from zabcheck.traces.track import is_log_track

if TYPE_CHECKING:
    from zabcheck.traces.event import Base, Notified, Record
    from zabcheck.traces.history.server import ServerHistory
    from zabcheck.traces.results.finding import Finding
    from zabcheck.traces.rules.base import EventHandlers, ValidationContext
    from zabcheck.traces.rules.disks.disk_consistency import DiskConsistencyRule, DiskHistory
    from zabcheck.traces.rules.epoch_order import EpochOrder
    from zabcheck.traces.rules.initial_histories import InitialHistory
    from zabcheck.traces.rules.logs.epochs import EpochRule

# The first transactions of a standalone server and of an ensemble.
FIRST_ZXIDS = (1, make_zxid(1) + 1)


class LeaderChanges(Rule):
    """Query it only after all rules have finished."""

    def __init__(
        self,
        context: ValidationContext,
        epoch_rule: EpochRule,
        disk_rule: DiskConsistencyRule,
        order: EpochOrder,
    ) -> None:
        super().__init__(context)
        self._epoch_rule, self._disk_rule, self._order = epoch_rule, disk_rule, order
        self.witnesses = Witnesses(context, disk_rule, order)
        self._with_proposals: set[int] = set()  # the epochs whose leaders log each proposal
        self._with_replies: set[int] = set()  # the epochs that a client history covers

    def get_handlers(self) -> EventHandlers:
        return {
            Proposed: lambda event: self._with_proposals.add(get_epoch(event.zxid)),
            Operation: self._on_operation,
        }

    def _on_operation(self, event: Operation) -> None:
        if event.ok and event.zxid:
            self._with_replies.add(get_epoch(event.zxid))

    def list_epochs(self) -> list[Epoch]:
        """Return the established epochs that the logs, the disks or a leader's probe show, in order."""
        order, shown = self._order, set[int]()
        if not order.has_reused_numbers:  # a disk does not show to which use of a number its records belong
            archive = self.context.inventory.earlier_archive
            shown |= {epoch for epoch, _ in archive.leaders} if archive else set()
            for disk in self._disk_rule.get_final_histories().values():
                zxids = (*(last.zxid for _, last in disk.contiguous_ranges), *disk.snapshot_zxids)
                shown |= {get_epoch(zxid) for zxid in zxids if get_counter(zxid)}
            probes = self.context.inventory.reports.values()
            shown |= {get_epoch(each.zxid) for each in probes if each.zxid and each.mode is ServerMode.LEADER}
            for _, history in order.list_initial_histories():
                shown |= {history.epoch, get_epoch(history.zxid)} if history.zxid else {history.epoch}
        unlogged = map(Epoch, shown - {epoch.number for epoch in order.epochs})
        return sorted((*order.epochs, *unlogged), key=lambda epoch: (epoch.numbering, epoch.number))

    def find_creation_time(self, histories: Mapping[int, ServerHistory]) -> str | None:
        """Return the time at which the history began, if that was on empty disks. A wipe looks the same."""
        activations = (each.activation for _, each in self._order.list_initial_histories() if not each.zxid)
        disks = self._disk_rule.get_final_histories().values()
        records = (
            first for disk in disks for first, _ in disk.contiguous_ranges if first.zxid in FIRST_ZXIDS
        )
        if (event := next(chain(activations, records), None)) is None:
            return None
        if is_log_track(event.track):
            return format_log_time(histories[event.server or 0].to_reference_time(event.wall))
        time = format_log_time(event.wall)
        return time and f"{time} UTC"

    def list_changes(
        self, findings: Sequence[Finding], lossy_activations: Sequence[Base] = ()
    ) -> Iterator[LeaderChange]:
        """Yield each leader change.

        Args:
            findings: the findings that the evidence supports.
            lossy_activations: the activations of the epochs that began with a reported loss which no finding shows.
        """
        order, epochs = self._order, self.list_epochs()
        histories = {(numbering, each.epoch): each for numbering, each in order.list_initial_histories()}
        violated = self._place_violations(findings, epochs)
        violated[FIRST_GUARANTEE].update(each for each in epochs if each.activation in lossy_activations)
        with_omission = {history.epoch for history in self._list_omitting()}
        for previous, epoch in pairwise(epochs):
            history, activation = histories.get((epoch.numbering, epoch.number)), epoch.activation
            omits_proposal = epoch.number in with_omission
            verdicts = {
                FIRST_GUARANTEE: self._weigh_commits(previous, epoch, history, omits_proposal=omits_proposal),
                SECOND_GUARANTEE: self._weigh_comparisons(previous, epoch, history),
            }
            for name in GUARANTEES:
                if epoch in violated[name]:
                    verdicts[name] = ChangeVerdict("violated")
                elif order.has_reused_numbers:
                    verdicts[name] = ChangeVerdict("undecided", UncheckedReason.OTHER_PROBLEM)
            yield LeaderChange(
                epoch.number,
                history.leader if history else activation.server if activation else None,
                format_log_time(activation.wall if activation else None),
                is_full_restart=self._is_full_restart(previous, epoch),
                omits_proposal=omits_proposal,
                verdicts=verdicts,
            )

    def _list_omitting(self) -> Iterator[InitialHistory]:
        """Yield the initial histories that omit the zxid of some vote, or a record on some disk."""
        disks = self._disk_rule.get_final_histories().values()
        records = (last for disk in disks for _, last in disk.contiguous_ranges)
        events: tuple[Notified | Record, ...] = (*self._epoch_rule.list_initial_votes(), *records)
        for event in events:
            histories = self._order.find_histories(event.zxid, event)
            if get_counter(event.zxid) and (history := histories.find_omitting(event.zxid)):
                yield history

    def _is_full_restart(self, previous: Epoch, epoch: Epoch) -> bool:
        """Event files are never overwritten, so an epoch that they lack is on the disks with which a trace begins."""
        begins_trace = _has_event_file(epoch) and not previous.activation
        return not begins_trace and self.witnesses.is_full_restart(epoch.number)

    def _place_violations(
        self, findings: Sequence[Finding], epochs: Sequence[Epoch]
    ) -> dict[str, set[Epoch]]:
        """Return, by property, the epochs that omit the transaction of a violation, or else follow its epoch."""
        placed: dict[str, set[Epoch]] = defaultdict(set)
        for finding in (each for each in findings if not each.doubt_reason):
            # A finding on another property may show a lost commit too.
            name = FIRST_GUARANTEE if finding.fate is Fate.LOST else finding.property
            if name not in GUARANTEES:
                continue
            zxid = finding.zxid or 0
            numbering = self._order.find_epoch(zxid, finding.events[0]).numbering
            omitting = self._order.find_omitting(zxid, numbering)
            later = [each for each in epochs if (each.numbering, each.number) > (numbering, get_epoch(zxid))]
            found = [each for each in later if omitting and each.number == omitting.epoch] or later
            placed[name].update(found[:1] if zxid else ())
        return placed

    def _find_missing_files(self, guarantee: str) -> MissingEvidence:
        """Return the files that every change needs. A commit or a kept proposal may appear in only one log or disk."""
        voters = set(self.members.for_zxid(UNSET).voters)
        # A rotated log may have no event. The disk then shows what its server keeps, but not what it committed.
        silent = () if guarantee == FIRST_GUARANTEE else self.context.inventory.with_log
        return MissingEvidence(
            server_logs=tuple(sorted(voters.difference(self.context.gaps.log_tracks, silent))),
            transaction_logs=tuple(sorted(voters.difference(self._disk_rule.get_final_histories()))),
        )

    def _list_short_disks(self, history: InitialHistory) -> list[int]:
        """Return the servers whose disks have reached an epoch, but lack its initial history or all its writes.

        Their newest transaction logs were not copied, or were replaced under the server or after its text log ends.
        """
        disks = self._disk_rule.get_final_histories()
        has_writes = any(disk.contains(make_zxid(history.epoch) + 1) for disk in disks.values())

        def is_short(disk: DiskHistory) -> bool:
            lacks_history = bool(get_counter(history.zxid)) and disk.last_zxid < history.zxid
            return lacks_history or (has_writes and disk.last_zxid <= make_zxid(history.epoch))

        return [
            sid
            for sid, disk in disks.items()
            if disk.record_count
            and disk.epoch_files
            and (disk.epoch_files.current or 0) >= history.epoch
            and is_short(disk)
        ]

    @cached_property
    def _first_compared(self) -> float:
        """The first epoch that is known to have started with a commit."""
        return min((each.start for each in self.context.get_compared_epochs(FIRST_GUARANTEE)), default=inf)

    def _weigh_comparisons(
        self, previous: Epoch, epoch: Epoch, history: InitialHistory | None
    ) -> ChangeVerdict:
        if any(missing := self._find_missing_files(SECOND_GUARANTEE)):
            return ChangeVerdict("undecided", UncheckedReason.MISSING_EVIDENCE, missing)
        if not any(epoch.number in each for each in self.context.get_compared_epochs(SECOND_GUARANTEE)):
            reason = UncheckedReason.NO_COMPARISON if epoch.activation else UncheckedReason.UNLOGGED_ELECTION
            return ChangeVerdict("undecided", reason)
        is_covered = self._excludes_other_epochs(previous, epoch.number, history.zxid if history else UNSET)
        if is_covered or _has_event_file(epoch) or not self.witnesses.has_elector_without_past(epoch.number):
            return ChangeVerdict("holds")
        return ChangeVerdict("undecided", UncheckedReason.UNLOGGED_ELECTION)

    def _weigh_commits(
        self, previous: Epoch, epoch: Epoch, history: InitialHistory | None, *, omits_proposal: bool
    ) -> ChangeVerdict:
        missing = self._find_missing_files(FIRST_GUARANTEE)
        if history and (short := self._list_short_disks(history)):
            missing = missing._replace(transaction_logs=tuple(sorted({*missing.transaction_logs, *short})))
        is_traced = previous.number in self._with_proposals or _has_event_file(previous)
        is_witnessed = history is not None and self._is_witnessed(
            previous, history, omits_proposal=omits_proposal
        )
        # An omitted proposal may be the write of a client that has no history.
        is_bounded_by_replies = previous.number in self._with_replies and not omits_proposal
        has_standalone_writes = self.witnesses.has_standalone_writes(previous.number, epoch.number)
        is_bounded = (is_traced or is_witnessed or is_bounded_by_replies) and not has_standalone_writes
        if not is_bounded and (omits_proposal or self._is_full_restart(previous, epoch)):
            missing = missing._replace(epochs=(previous.number,))
        if any(missing):
            return ChangeVerdict("undecided", UncheckedReason.MISSING_EVIDENCE, missing)
        if history is None or not is_bounded:
            return ChangeVerdict("undecided", UncheckedReason.UNLOGGED_ELECTION)
        # A trace also shows that nothing was committed yet. That alone must not pass a recording.
        has_commit = self._first_compared <= epoch.number or (
            self._first_compared < inf
            if is_traced
            else is_witnessed and history.zxid and self.context.get_check_count(FIRST_GUARANTEE)
        )
        if not has_commit:
            return ChangeVerdict("undecided", UncheckedReason.NO_COMPARISON)
        return ChangeVerdict("holds")

    def _is_witnessed(self, previous: Epoch, history: InitialHistory, *, omits_proposal: bool) -> bool:
        """Return whether a history has the bounds of a witness of every quorum; `witnesses` says why that suffices.

        If no log or disk shows an omitted proposal, less evidence suffices. The previous leader's vote then stands for
        all proposals, and the log of a witness may begin while it serves.
        """
        order = self._order

        def is_included(vote: int | None) -> bool:
            # A zxid with counter 0 stands for the initial history of its epoch.
            while vote and vote > history.zxid and not get_counter(vote):
                start = order.find_histories(vote).get(get_epoch(vote))
                vote = start.zxid if start and start.zxid < vote else None
            return vote is not None and vote <= history.zxid

        leaders_vote = None if omits_proposal else self.witnesses.find_leaders_vote(previous.number)
        if history.epoch == previous.number + 1 and is_included(leaders_vote):
            return self._excludes_other_epochs(previous, history.epoch, history.zxid)
        # A server that has restarted may have got another server list. The previous leader's log shows the old quorum.
        bounds = self.witnesses.find_bounds(
            history.epoch, allows_restart=bool(previous.supporters), needs_synchronization=omits_proposal
        )
        # The history may end with a reconfiguration, which changes the quorum for the next proposal.
        first_omitted = max(history.zxid, make_zxid(previous.number)) + 1
        witnesses = {sid for sid, bound in bounds.items() if is_included(bound)}
        if omits_proposal and self.members.may_use_oracle:  # an oracle lets either voter commit alone
            return witnesses.issuperset(self.members.voters)
        return self._meets_every_quorum(witnesses, previous, first_omitted)

    def _excludes_other_epochs(self, previous: Epoch, epoch: int, zxid: int) -> bool:
        """Return whether the logs would show an epoch before this one that a quorum has lost with its disks."""
        return self._meets_every_quorum(self.witnesses.list_covered(epoch), previous, zxid)

    def _meets_every_quorum(self, sids: set[int], previous: Epoch, zxid: int) -> bool:
        servers = previous.members.union(
            previous.voters or (), self.members.sids, self.context.histories.servers
        )
        return bool(sids) and not self._order.is_quorum(previous, servers - sids, zxid)


def _has_event_file(epoch: Epoch) -> bool:
    """Return whether the epoch's leader has traced its own events. An inferred activation has no supporters."""
    return bool(epoch.activation and epoch.supporters and not is_from_text_log(epoch.activation))
