"""Checks that a server which has joined an epoch keeps no proposal that this or an earlier epoch started without.

A server writes ``currentEpoch`` only after TRUNC or SNAP has removed such proposals. Its votes, its log events and its
data directory each show a current epoch together with a transaction that the server has. So does the initial history
of an epoch that it leads, and the end of a DIFF or SNAP after which it serves.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.formats.zxids import get_counter, get_epoch, unpack_zxid
from zabcheck.traces.event import (
    ElectionBegan,
    EpochSet,
    Hex,
    Loaded,
    Logged,
    Missing,
    Notified,
    RoleTaken,
    SyncReceived,
    UptodateReceived,
)
from zabcheck.traces.membership.members import is_unset
from zabcheck.traces.results.details.logs import DiscardedProposalKept
from zabcheck.traces.results.outcome import RemovedProposal
from zabcheck.traces.rules.base import Rule, Violation, declare_property
from zabcheck.traces.rules.completed_syncs import CompletedSyncs
from zabcheck.traces.rules.logs.epochs import DISCARDED_STAYS_DISCARDED
from zabcheck.traces.track import is_disk_track

if TYPE_CHECKING:
    from zabcheck.traces.event import Base, Record, Snapshot
    from zabcheck.traces.rules.base import EventHandlers, ValidationContext
    from zabcheck.traces.rules.disks.disk_consistency import DiskConsistencyRule
    from zabcheck.traces.rules.epoch_order import EpochOrder
    from zabcheck.traces.rules.initial_histories import InitialHistory
    from zabcheck.traces.rules.logs.epochs import EpochRule


class KeptTransaction(NamedTuple):
    """Evidence that a server had a transaction while ``epoch`` was its current epoch."""

    server: int | None
    epoch: int
    zxid: int
    events: tuple[Base, ...]


@dataclass
class KnownHistory:
    """What the log events of one server process show about its disk."""

    epoch_set: EpochSet | None = None
    # By epoch, the last transaction that the server has shown since `epoch_set`, and that no TRUNC or SNAP followed.
    last_by_epoch: dict[int, Loaded | ElectionBegan | Logged] = field(default_factory=dict)


class DiscardedProposalRule(Rule):
    """Compares the transactions that each server keeps with the initial histories of the epochs that it has joined."""

    properties = (
        declare_property(
            DISCARDED_STAYS_DISCARDED,
            "a new leader's log or disk, with the log or data directory of a server that joins it",
            "A server that has stored an epoch has no proposal that the epoch started without.",
            depends_on_membership=False,
        ),
    )

    def __init__(
        self,
        context: ValidationContext,
        epoch_rule: EpochRule,
        disk_rule: DiskConsistencyRule,
        order: EpochOrder,
    ) -> None:
        super().__init__(context)
        self._order = order
        self._epoch_rule = epoch_rule
        self._disk_rule = disk_rule
        self._completed = CompletedSyncs(context)
        self._known = context.histories.create_incarnation_state(lambda _: KnownHistory())
        # By server, current epoch and the transaction's epoch. An epoch omits a suffix, so the last one suffices.
        self._kept: dict[tuple[int | None, int, int], KeptTransaction] = {}
        # By zxid and server, the last TRUNC or SNAP that found the server's history of an epoch ending there.
        self._syncs: dict[tuple[int, int], SyncReceived] = {}

    def get_handlers(self) -> EventHandlers:
        return {
            Loaded: self._on_transaction,
            ElectionBegan: self._on_transaction,
            Logged: self._on_transaction,
            SyncReceived: self._on_sync_received,
            EpochSet: self._on_epoch_set,
            UptodateReceived: self._completed.on_uptodate,
            Notified: self._completed.on_notified,
            RoleTaken: self._completed.forget,
            Missing: self._completed.forget,
        }

    def _on_transaction(self, event: Loaded | ElectionBegan | Logged) -> None:
        known, epoch = self._known.get(event.server), get_epoch(event.zxid)
        if is_unset(event.zxid):
            return
        last = known.last_by_epoch.get(epoch)
        if last is None or event.zxid > last.zxid:
            known.last_by_epoch[epoch] = event
        if known.epoch_set and epoch < known.epoch_set.epoch:
            events = known.epoch_set, event
            self._add(KeptTransaction(event.server, int(known.epoch_set.epoch), event.zxid, events))

    def _on_sync_received(self, event: SyncReceived) -> None:
        self._completed.forget(event)
        if event.mode != "diff":
            last_by_epoch = self._known.get(event.server).last_by_epoch
            self._syncs |= {(last.zxid, event.server or 0): event for last in last_by_epoch.values()}
            last_by_epoch.clear()

    @property
    def _may_repeat_zxids(self) -> bool:
        return self._order.has_reused_numbers or bool(self._order.replaced.by_server)

    def _find_omitting(self, zxid: int, event: Base) -> InitialHistory | None:
        history = self._order.find_histories(zxid, event).find_omitting(zxid)
        if not self._may_repeat_zxids:
            history = history or self._completed.initial_histories.find_omitting(zxid)
        return history if history and not history.may_be_stale else None

    def find_removed(self) -> RemovedProposal | None:
        """Return the lowest proposal that an epoch omits and that a TRUNC or SNAP removed from a server."""
        for (zxid, _), sync in sorted(self._syncs.items()):
            omitting = self._find_omitting(zxid, sync) if get_counter(zxid) else None
            if (
                omitting
                and not omitting.doubt
                and (sync.zxid < zxid or (sync.mode == "snap" and get_epoch(sync.zxid) >= omitting.epoch))
            ):
                return RemovedProposal(Hex(zxid), omitting.epoch, sync)
        return None

    def _on_epoch_set(self, event: EpochSet) -> None:
        known = self._known.get(event.server)
        for last in known.last_by_epoch.values():
            self._add(KeptTransaction(event.server, int(event.epoch), last.zxid, (last, event)))
        known.epoch_set, known.last_by_epoch = event, dict(sorted(known.last_by_epoch.items())[-1:])

    def _add(self, kept: KeptTransaction) -> None:
        """Record a kept transaction, unless it is of the current epoch or a later one of its epoch is known."""
        epoch, counter = unpack_zxid(kept.zxid)
        if counter and epoch < kept.epoch:
            key = kept.server, kept.epoch, epoch
            if key not in self._kept or self._kept[key].zxid < kept.zxid:
                self._kept[key] = kept

    def _list_votes_and_disks(self) -> Iterator[KeptTransaction]:
        for vote in self._epoch_rule.list_initial_votes():
            if not (is_unset(vote.zxid) or is_unset(vote.epoch)):
                yield KeptTransaction(vote.server, int(vote.epoch), vote.zxid, (vote,))
        for sid, history in self._disk_rule.get_final_histories().items():
            files, snapshot = history.epoch_files, history.snapshot
            # A SNAP leaves discarded proposals in the log, so only the records after the newest snapshot count.
            if files and files.current and snapshot and snapshot.zxid == history.snapshot_zxids[-1]:
                last_entries: tuple[Snapshot | Record, ...] = (snapshot, *history.last_by_epoch.values())
                for entry in last_entries:
                    yield KeptTransaction(sid, files.current, entry.zxid, (files, entry))

    def _list_revivals(self) -> Iterator[KeptTransaction]:
        """Yield the last transaction of each initial history, if an earlier epoch started without it."""
        for _, history in self._order.list_initial_histories():
            is_certain = not (history.doubt or history.may_be_stale)
            omitting = self._find_omitting(history.zxid, history.events[-1]) if is_certain else None
            if omitting and omitting.epoch < history.epoch:
                server = history.disks[0] if history.disks else history.leader
                yield KeptTransaction(server, history.epoch, history.zxid, history.events)
        for vote, sync in () if self._may_repeat_zxids else self._completed.older_histories:
            omitting = self._find_omitting(sync.zxid, sync)
            if omitting and omitting.epoch <= vote.epoch:
                yield KeptTransaction(sync.server, int(vote.epoch), sync.zxid, (vote, sync))

    def _compare_epoch_starts(self) -> None:
        """Count the disks that continue an epoch's initial history, as a text log or another disk shows it.

        A disagreement is no violation, since a SNAP or a file that was not copied can explain it. It is no pass either.
        """
        if self._order.has_reused_numbers:
            return
        histories = {history.epoch: history for _, history in self._order.list_initial_histories()}
        compared = []
        for disk in self._disk_rule.get_final_histories().values():
            for start in disk.epoch_starts:
                before, history = start.link.before, histories.get(get_epoch(start.first.zxid))
                if history is None or history.disks == (disk.server,):
                    continue
                if not (get_counter(before) and get_counter(history.zxid)):
                    continue
                if before == history.zxid:
                    compared.append((get_epoch(before), history.epoch))
                elif not (start.may_follow_purged_snap and before < history.zxid):
                    return
        for epochs in compared:
            self.context.record_comparison(DISCARDED_STAYS_DISCARDED, *epochs)

    def finish(self) -> None:
        self._compare_epoch_starts()
        for kept in (*self._list_votes_and_disks(), *self._list_revivals()):
            self._add(kept)
        reported: set[tuple[int | None, int]] = set()
        for server, epoch, zxid, events in self._kept.values():
            omitting = self._find_omitting(zxid, events[-1])
            if omitting is None or omitting.epoch > epoch:
                containing = self._order.find_histories(zxid, events[-1]).find_containing(zxid)
                if containing and containing.epoch <= epoch and not containing.disks:
                    self.context.record_comparison(DISCARDED_STAYS_DISCARDED, get_epoch(zxid), epoch)
            elif (server, zxid) not in reported:
                reported.add((server, zxid))
                violation = Violation(
                    DiscardedProposalKept(server, Hex(zxid), epoch, omitting.epoch, Hex(omitting.zxid)),
                    events=(*omitting.events, *events),
                    doubt=omitting.doubt
                    or (self.context.gaps.find("disk", server) if is_disk_track(events[-1].track) else None),
                    zxid=zxid,
                )
                self.context.record_failure(DISCARDED_STAYS_DISCARDED, violation)
