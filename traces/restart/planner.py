"""Plans the recovery of a stopped ensemble. Both `validate` and ``check restart`` print this plan.

A *source* is a sound disk, a copy, or a sound snapshot with the logs of another disk. If one source has every
transaction, and `fates` leaves none to the operator, the plan makes every server serve it: by a start order if that
suffices, and else by replacing as few disks as possible. Otherwise each source with a history of its own is a choice.

The planner only proposes steps. No plan leaves this module unless `last_check` accepts it.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from functools import cache
from itertools import product
from typing import TYPE_CHECKING

from zabcheck.checker.exploration.problem import StopSearch
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.zxids import get_counter, get_epoch
from zabcheck.traces.disks.forks import find_fork
from zabcheck.traces.event import Hex
from zabcheck.traces.restart.choice_details import ChoiceDescriber
from zabcheck.traces.restart.choices import keep_choice, name_choices
from zabcheck.traces.restart.fates import UNDECIDED, Fate, Fates
from zabcheck.traces.restart.histories import HistoryComparer
from zabcheck.traces.restart.hosts import are_pods, find_hosts
from zabcheck.traces.restart.last_check import check_plan
from zabcheck.traces.restart.lost_znodes import has_lost_znodes
from zabcheck.traces.restart.search import cache_searches, select_ranges
from zabcheck.traces.restart.steps import StepWriter, UnusableFoldersError, format_path
from zabcheck.traces.results.plan import Loss, Procedure, RecoveryPlan
from zabcheck.traces.results.restart import MISSING_DATA_DOUBTS, DiskKind, Doubt, DoubtKind

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

    from zabcheck.model.transaction import Txn
    from zabcheck.traces.disks.account import Disk
    from zabcheck.traces.ingest.recording import OpenRecording
    from zabcheck.traces.restart.problem import RestartProblem, StoppedEnsemble
    from zabcheck.traces.results.restart import RestartResult, StartOrder

# The doubts that a copy may remove, or that a choice may accept. They ask nothing of the operator until that fails.
DISK_DOUBTS = (
    DoubtKind.CANNOT_START,
    DoubtKind.FAULTY_START,
    DoubtKind.DAMAGED_TREE,
    DoubtKind.LOST_CREATE,
    DoubtKind.GAP,
    DoubtKind.UNLINKED_LOGS,
    DoubtKind.NO_QUORUM,
    DoubtKind.UNMODELED_SETTING,
    DoubtKind.DIFFERENT_DATA,
    DoubtKind.REPLACED_HISTORY,
)


def plan_recovery(
    ensemble: StoppedEnsemble,
    search: Callable[[RestartProblem], RestartResult],
    shows_loss: Callable[[], bool],
    keep: str | None = None,
) -> RecoveryPlan:
    """Return the plan for an ensemble, after its what-if options.

    Args:
        ensemble: the disks.
        search: returns the start orders of a problem, or only its doubts if it cannot be searched.
        shows_loss: whether the recording shows a lost commit.
        keep: the name of the operator's choice.
    """
    search, shows_loss = cache_searches(search), cache(shows_loss)
    plan = RecoveryPlan(search(ensemble.build_problem(ensemble.repaired)), ensemble.recording.members.release)
    hosts = find_hosts(ensemble.recording)
    plan = replace(plan, hosts=tuple(hosts.items()), has_pods=are_pods(hosts.values()))
    try:
        planner = _Planner(ensemble, search, shows_loss)
        plan = replace(plan, needs_choice=planner.has_undecided_ranges())
        proposed = planner.complete(plan)
        fault = check_plan(proposed, ensemble, search)
        doubts = tuple(dict.fromkeys(planner.obstacles)) or (Doubt(DoubtKind.REJECTED_PLAN, detail=fault),)
        plan = replace(plan, doubts=doubts) if fault else proposed
    except UnusableFoldersError as error:
        plan = replace(plan, doubts=(error.doubt,))
    except StopSearch as stop:
        plan = replace(plan, doubts=(Doubt(DoubtKind.UNFINISHED, detail=stop.reason),))
    except UnreadableError as error:
        plan = replace(plan, doubts=(Doubt(DoubtKind.UNREADABLE, detail=str(error)),))
    return keep_choice(name_choices(_redact(plan, ensemble.recording)), keep)


def _redact(plan: RecoveryPlan, recording: OpenRecording) -> RecoveryPlan:
    doubts = tuple(replace(each, detail=recording.redact_message(each.detail)) for each in plan.doubts)
    hosts = tuple((sid, recording.redact_host(host)) for sid, host in plan.hosts)
    return replace(plan, doubts=doubts, hosts=hosts).map_paths(recording.redact_file_path)


class _Planner:
    def __init__(
        self,
        ensemble: StoppedEnsemble,
        search: Callable[[RestartProblem], RestartResult],
        shows_loss: Callable[[], bool],
    ) -> None:
        self._ensemble, self._search, self._shows_loss = ensemble, search, shows_loss
        self._writer = StepWriter(ensemble)
        self._disks = ensemble.repaired
        self._problem = ensemble.build_problem(self._disks, has_copies=True)
        self._doubts = self._problem.result.limitations  # of the latest search
        self.obstacles: tuple[Doubt, ...] = ()  # to the steps that would keep some source
        self._fates = Fates(ensemble, self._problem.ranges, self._problem.histories)
        self._comparer = HistoryComparer(ensemble)
        # If only a copy may be part of the disk, all data is known, and replacing the disk removes the doubt.
        layouts = ensemble.recording.layouts
        self._unclear = {sid for sid, each in layouts.items() if each.unread in each.copies}

    def has_undecided_ranges(self) -> bool:
        return any(fate in UNDECIDED for fate in self._fates.by_txn.values())

    def complete(self, plan: RecoveryPlan) -> RecoveryPlan:
        ensemble = self._ensemble
        doubts = tuple(each for each in self._doubts if not self._may_be_removed(each))
        if any(each.kind not in MISSING_DATA_DOUBTS for each in doubts):
            return replace(plan, doubts=doubts)
        plan = replace(
            plan,
            has_earlier_loss=self._problem.may_hide_records and self._shows_loss(),
            unloaded_records=tuple(
                sid for sid, disk in ensemble.found.items() if self._has_unloaded_records(disk)
            ),
        )
        sources = self._list_sources()
        is_undisputed = len(sources) == 1 and self._is_undisputed(sources[0])
        if is_undisputed:
            procedures = self._list_procedures(sources[0], is_choice=False)
            if best := next(procedures, None):
                plan = replace(plan, procedure=best)
                if best.start_order[1:] and not ensemble.first:
                    with suppress(UnusableFoldersError):  # a start order needs no paths
                        together = (each for each in procedures if not each.start_order[1:])
                        return replace(plan, alternative=next(together, None))
                return plan
        choices = {}
        for source in () if is_undisputed and ensemble.first else sources:
            if choice := next(self._list_procedures(source, is_choice=True), None):
                choices[source] = choice
            else:
                self.obstacles += self._doubts
        if not choices:
            return replace(plan, doubts=self._doubts or (Doubt(DoubtKind.HARMFUL_ORDER),))
        choices = ChoiceDescriber(ensemble, self._comparer, choices).describe_all()
        ranked = [
            choices[source]
            for source in sorted(choices, key=lambda each: self._rank_choice(each, choices[each]))
        ]
        unseen = tuple(each for each in ranked[0].search.limitations if each.kind in MISSING_DATA_DOUBTS)
        folders = (ensemble.recording.find_folders(sid) for doubt in unseen for sid in doubt.servers)
        log_dirs = tuple(dict.fromkeys(format_path(each.logs) for each in folders if each))
        is_only_fallback = bool(unseen) and len(sources) == 1 and not ensemble.what_if.removes_data
        return replace(
            plan, choices=tuple(ranked), doubts=unseen, log_dirs=log_dirs, needs_choice=not is_only_fallback
        )

    def _has_unloaded_records(self, disk: Disk) -> bool:
        """Return whether a SNAP has replaced logged transactions that no supplied history has."""
        if not disk.runs or disk.has_records_from(disk.runs[0].first):
            return False
        held = self._problem.ranges.values()
        is_held = all(any(each.first <= run.last <= each.last for each in held) for run in disk.runs)
        return not is_held or find_fork(disk, disk) is not None

    def _may_be_removed(self, doubt: Doubt) -> bool:
        is_unclear = doubt.kind is DoubtKind.UNREAD_FOLDER and self._unclear.issuperset(doubt.servers)
        return is_unclear or doubt.kind in DISK_DOUBTS

    def _may_be_accepted(self, doubt: Doubt, source: Disk) -> bool:
        """Return whether a choice can name what this doubt puts at risk."""
        # Unreadable logs are given up only for a backup that has all the records that can be read.
        replaceable = {
            disk.server
            for disk in self._ensemble.supplied
            if disk.lacks_logs
            or disk.ends_in_snapshot
            or (source.kind is DiskKind.RESTORED and source.last_zxid >= disk.last_zxid)
        }
        is_fallback = doubt.kind in MISSING_DATA_DOUBTS and replaceable.issuperset(doubt.servers)
        return is_fallback or doubt.kind is DoubtKind.REPLACED_HISTORY

    def _is_undisputed(self, source: Disk) -> bool:
        has_all = self._fates.select(source, Fate.KEPT) == self._fates.by_txn.keys()
        return has_all and not self._ensemble.list_rivals(source)

    def _list_sources(self) -> list[Disk]:
        """Return the sources, except for those that a better one includes. Of equals, prefer the likely leader."""

        def rank(disk: Disk) -> tuple[object, ...]:
            return (
                -len(self._fates.select(disk, Fate.KEPT)),
                -len(self._fates.select(disk, *UNDECIDED)),
                not disk.runs,
                disk.snapshot_end < self._ensemble.unlogged_zxid,
                disk not in self._disks.values(),
                (-disk.current_epoch, -disk.last_zxid),
                disk.server in self._ensemble.down,
                disk.kind is DiskKind.REPAIRED,
            )

        ranked = sorted(self._ensemble.sources, key=rank)
        faulty = [disk for disk in ranked if any(self._exceeds(each, disk) for each in ranked)]
        # A disk with the same data has the same fault, even if its own logs do not show that.
        whole = [
            disk
            for disk in ranked
            if not any(self._includes(each, disk) and self._includes(disk, each) for each in faulty)
        ]
        # Inclusion is not transitive: a disk without logs may fit two histories that contradict each other.
        sources: list[Disk] = []
        for disk in whole:
            if not any(self._includes(each, disk) for each in sources):
                sources = [*(each for each in sources if not self._includes(disk, each)), disk]
        return sources

    def _exceeds(self, better: Disk, disk: Disk) -> bool:
        """Return whether a disk has lost znodes of the other, and has nothing of its own."""
        ensemble = self._ensemble
        return (
            self._has_history_of(better, disk)
            and ensemble.are_rivals(better, disk)
            and not any(ensemble.trees.list_other_znodes(better, disk))
            and has_lost_znodes(disk, better, [*ensemble.supplied, *ensemble.copies.folders])
        )

    def _includes(self, better: Disk, disk: Disk) -> bool:
        return self._has_history_of(better, disk) and not self._ensemble.are_rivals(better, disk)

    def _has_history_of(self, better: Disk, disk: Disk) -> bool:
        if self._comparer.have_fork(better, disk):
            return False
        if all(self._comparer.are_related(better, each) for each in self._ensemble.at_stake):
            return self._fates.has_history_of(better, disk)
        relatives = [*self._comparer.list_relatives(better), disk]
        return Fates.among(self._ensemble, relatives).has_history_of(better, disk)

    def _rank_choice(self, source: Disk, choice: Procedure) -> tuple[int, ...]:
        """Put first a copy that continues all disks, and then the smallest loss, unless a tree is probably wrong."""
        trees, is_disk = self._ensemble.replicas, source.is_as_found
        has_write = is_disk and any(
            each.has_discarded_write for each in trees.replicas if each.server == source.server
        )
        has_write = has_write or self._may_replay_superseded(source)
        lost = sum(each.count for each in choice.loss.ranges)
        return (
            -len(self._fates.select(source, Fate.ONLY_IN_COPY))
            * (not (lost or choice.loss.is_other_history)),
            has_write,
            max(lost, choice.loss.path_count),
            is_disk and source.server in trees.odd_servers,
        )

    def _may_replay_superseded(self, source: Disk) -> bool:
        """Return whether a tree had more than the leader of an epoch, and no other tree is known to have lost that."""
        mismatch, ensemble = source.mismatch, self._ensemble
        if not (mismatch and get_counter(mismatch.zxid) == 1 and mismatch.actual > mismatch.expected):
            return False
        rivals = ensemble.list_rivals(source)
        return not (
            any(has_lost_znodes(each, source, ensemble.at_stake) for each in rivals) or self._shows_loss()
        )

    def _list_targets(self, source: Disk, *, is_choice: bool) -> Iterator[tuple[int, ...]]:
        """Yield the servers whose disks ``source`` replaces: the unusable ones, then all that differ, then all."""

        def summarize(disk: Disk) -> tuple[object, ...]:
            return disk.lacks_logs, disk.accepted_epoch, disk.current_epoch, self._problem.histories[disk]

        disks = {
            sid: disk
            for sid, disk in self._disks.items()
            if sid not in self._ensemble.down and disk.kind is not DiskKind.MISSING
        }
        unusable = {
            sid
            for sid, disk in disks.items()
            if not disk.is_sound or (disk.is_as_found and sid in self._unclear)
        }
        different = {sid for sid, disk in disks.items() if summarize(disk) != summarize(source)}
        others = {sid for sid, disk in disks.items() if disk is not source}
        different |= {sid for sid in others - unusable if self._ensemble.are_rivals(source, disks[sid])}
        # A choice sets aside what it gives up, and does not leave that to a TRUNC. Data that no server has
        # ready goes to several, since the only disk with its end may be set aside between two renames.
        groups = [unusable] * (source in self._disks.values() and not is_choice) + [
            unusable | different,
            unusable | others,
        ]
        yield from dict.fromkeys(
            tuple(sorted(each)) for each in groups[: 1 if self._ensemble.first and not is_choice else None]
        )

    def _list_procedures(self, source: Disk, *, is_choice: bool) -> Iterator[Procedure]:
        """Yield the procedures after which every server has the data of ``source``, the smallest change first."""
        ensemble = self._ensemble
        for targets, epoch in product(
            self._list_targets(source, is_choice=is_choice), (0, ensemble.last_epoch)
        ):
            disks = self._disks | {sid: ensemble.reader.copy(source, sid) for sid in targets}
            disks |= {
                disk.server: replace(disk, accepted_epoch=epoch)
                for disk in ensemble.list_starting(disks)
                if disk.files and disk.accepted_epoch < epoch
            }
            problem = ensemble.build_problem(disks, has_copies=True)
            result = self._search(problem)
            self._doubts = tuple(
                each for each in result.limitations if not (is_choice and self._may_be_accepted(each, source))
            )
            if unfinished := [
                each for each in self._doubts if each.kind is DoubtKind.UNFINISHED and not each.servers
            ]:
                raise StopSearch(unfinished[0].detail)
            first = None if self._doubts else self._choose_first(source, problem, result)
            if first is None or (is_choice and first != ensemble.first):
                continue
            uncompared = tuple(sorted({*self._problem.result.uncompared, *result.uncompared}))
            yield Procedure(
                tuple(self._writer.list_steps(source, targets, epoch, first)),
                self._describe_loss(source, result, ensemble.list_starting(disks)),
                source.server if targets or is_choice else None,
                replace(result, uncompared=uncompared),
                *self._find_origins(source),
            )

    def _find_origins(self, source: Disk) -> tuple[str | None, int | None]:
        """Return `Procedure.folder` and `Procedure.snapshot_source`."""
        folders, end = (
            self._ensemble.copies.folders,
            source.runs[-1].source if source.runs else source.snapshot,
        )
        # By name, because a log that was cut is another source.
        has_end = (each for each in folders if end and any(file.name == end.name for file in each.files))
        copy = (
            folders[each] for each in (source, *(has_end if source.is_combined else ())) if each in folders
        )
        bases = (
            each.server for each in (*self._ensemble.supplied, *folders) if source.snapshot in each.files
        )
        return next(copy, None), next(
            (sid for sid in bases if source.is_combined and sid != source.server), None
        )

    def _choose_first(
        self, source: Disk, problem: RestartProblem, result: RestartResult
    ) -> tuple[int, ...] | None:
        """Return the quorum that must start first, ``()`` if any may, or ``None`` if none leads to ``source``."""
        lacking = problem.ranges.keys() - problem.histories[source]
        safe = [
            order.first
            for order in result.orders
            if order.is_certain
            and select_ranges(problem.ranges, order.dropped) == lacking
            and not (order.diverged or order.stranded or self._reuses_epoch(order, problem.disks))
        ]
        if len(safe) == len(result.orders):
            return self._ensemble.first
        minimal = (each for each in safe if not any({*order.first} < {*each} for order in result.orders))
        return next(minimal, None)

    def _reuses_epoch(self, order: StartOrder, disks: Mapping[int, Disk]) -> bool:
        return all(disks[sid].accepted_epoch < self._ensemble.last_epoch for sid in order.first)

    def _select_revived(self, kept: Disk, rivals: Sequence[Disk]) -> set[Txn]:
        """Return the transactions of a source that a later epoch may omit."""
        ensemble, held = self._ensemble, self._fates.select(kept, *Fate)
        ends = {each.last_zxid for each in ensemble.sources}
        unloaded = [each for each in ensemble.at_stake if each.recovery.reason and each.last_zxid not in ends]
        later = [
            each
            for each in (*rivals, *ensemble.sources, *unloaded)
            if get_epoch(each.last_zxid) > kept.current_epoch
        ]
        revived = self._fates.select(kept, Fate.OMITTED).union(
            *(
                held - self._problem.histories[each]
                for each in later
                if each in (*ensemble.sources, *unloaded)
            )
        )
        # Without a log that links a later epoch to this history, any part of it may be the one that was omitted.
        unlinked = (
            each for each in later if each in rivals and not ensemble.trees.compare([kept, each]).replicas[1:]
        )
        return revived or (held if any(unlinked) else set())

    def _describe_loss(self, kept: Disk, result: RestartResult, starting: Sequence[Disk]) -> Loss:
        """Return the transactions that a source lacks or revives. `ChoiceDescriber` adds the writes and the znodes."""
        ranges, held = self._problem.ranges, self._problem.histories[kept]
        rivals = self._ensemble.list_rivals(kept)
        lacks_logs = any(each.kind in MISSING_DATA_DOUBTS for each in result.limitations)
        torn = {
            disk.server
            for disk in (kept, *self._disks.values())
            if (disk.cut or (disk.is_torn and not disk.ends_in_snapshot)) and disk.last_zxid >= kept.last_zxid
        }
        has_fork = any(self._comparer.have_fork(kept, disk) for disk in self._ensemble.at_stake)
        return Loss(
            tuple(replace(each, may_be_committed=True) for txn, each in ranges.items() if txn not in held),
            is_other_history=has_fork or bool(rivals) or any(map(self._ensemble.list_rivals, starting)),
            torn=tuple(sorted(torn)),
            after=Hex(kept.covered_or_logged_zxid) if lacks_logs else None,
            revived=tuple(ranges[txn] for txn in sorted(self._select_revived(kept, rivals))),
        )
