"""Plans the recovery of a stopped ensemble. Both `validate` and ``check restart`` print this plan.

Each disk that cannot start is repaired, if that keeps all its intact records. If a start order then does harm, or a
disk is still unusable, a copy of the best disk replaces as few others as possible. The planner has no rule of its own
on what is safe: it only proposes disks, and accepts them if their search has no doubt and finds no harm.

If no disk has everything, each that has something of its own is a choice, and replaces all others.
"""

from __future__ import annotations

from dataclasses import replace
from functools import cache
from itertools import chain
from typing import TYPE_CHECKING

from zabcheck.checker.exploration.problem import StopSearch
from zabcheck.formats.errors import UnreadableError
from zabcheck.traces.event import Hex
from zabcheck.traces.restart.losses import list_changed_paths, list_other_znodes
from zabcheck.traces.restart.steps import StepWriter, UnknownFoldersError
from zabcheck.traces.results.plan import Loss, Procedure, RecoveryPlan
from zabcheck.traces.results.restart import DiskKind, Doubt, DoubtKind

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

    from zabcheck.model.transaction import Txn
    from zabcheck.traces.disks.account import Disk
    from zabcheck.traces.restart.problem import RestartProblem, StoppedEnsemble
    from zabcheck.traces.results.restart import RestartResult

MAX_PATHS = 10_000
# ``srvr`` also counts ``/zookeeper/config``, and the root twice.
UNSTORED_NODES = 2
# The doubts that a copy may remove, or that a choice may accept. They ask nothing of the operator until that fails.
DISK_DOUBTS = (
    DoubtKind.CANNOT_START,
    DoubtKind.FAULTY_START,
    DoubtKind.DAMAGED_TREE,
    DoubtKind.NO_QUORUM,
    DoubtKind.UNMODELED_SETTING,
    DoubtKind.DIFFERENT_DATA,
    DoubtKind.REPLACED_HISTORY,
)


def plan_recovery(
    ensemble: StoppedEnsemble,
    search: Callable[[RestartProblem], RestartResult],
    shows_loss: Callable[[], bool],
) -> RecoveryPlan:
    """Return the plan for an ensemble, after its what-if options.

    Args:
        ensemble: the disks.
        search: returns the start orders of a problem, or only its doubts if it cannot be searched.
        shows_loss: whether the recording shows a lost commit. Any transaction may then be the last copy of one.
    """
    return _Planner(ensemble, search, cache(shows_loss)).plan()


class _Planner:
    def __init__(
        self,
        ensemble: StoppedEnsemble,
        search: Callable[[RestartProblem], RestartResult],
        shows_loss: Callable[[], bool],
    ) -> None:
        self._ensemble, self._search, self._shows_loss = ensemble, search, shows_loss
        self._writer = StepWriter(ensemble)
        self._disks = {sid: disk.repaired or disk for sid, disk in ensemble.disks.items()}
        self._problem = ensemble.build_problem(self._disks)

    def plan(self) -> RecoveryPlan:
        ensemble, restart = self._ensemble, self._search(self._problem)
        plan = RecoveryPlan(restart, ensemble.recording.members.release)
        try:
            plan = self._complete(plan)
        except UnknownFoldersError as error:
            plan = replace(plan, doubts=(Doubt(DoubtKind.UNKNOWN_FOLDERS, (error.server,)),))
        except StopSearch as stop:
            plan = replace(plan, doubts=(Doubt(DoubtKind.UNFINISHED, detail=stop.reason),))
        except UnreadableError as error:
            plan = replace(plan, doubts=(Doubt(DoubtKind.UNREADABLE, detail=str(error)),))
        redact = ensemble.recording.redact_message
        return replace(plan, doubts=tuple(replace(each, detail=redact(each.detail)) for each in plan.doubts))

    def _complete(self, plan: RecoveryPlan) -> RecoveryPlan:
        restart = plan.restart
        if self._is_safe(restart):
            return replace(plan, procedure=self._build_procedure(self._disks, None, restart))
        doubts = restart.limitations
        if any(doubt.kind not in (*DISK_DOUBTS, DoubtKind.UNSEEN_COMMITS) for doubt in doubts):
            return replace(plan, doubts=tuple(doubt for doubt in doubts if doubt.kind not in DISK_DOUBTS))
        if self._ensemble.first:
            return replace(plan, doubts=doubts or (Doubt(DoubtKind.HARMFUL_ORDER),))
        choices: list[Procedure] = []
        unseen: tuple[Doubt, ...] = ()
        for source in self._list_sources():
            for disks in self._list_copies(source):
                result = self._search(self._ensemble.build_problem(disks))
                if self._is_safe(result):
                    return replace(plan, procedure=self._build_procedure(disks, source, result))
            # Now that all disks are equal, each order drops just what the source lacks.
            doubts = tuple(each for each in result.limitations if each.kind is not DoubtKind.REPLACED_HISTORY)
            if all(map(self._is_about_missing_logs, doubts)) and not any(
                order.diverged or order.stranded for order in result.orders
            ):
                choices.append(self._build_procedure(disks, source, result))
                unseen = doubts or unseen
        if not choices:
            return replace(plan, doubts=doubts or (Doubt(DoubtKind.HARMFUL_ORDER),))
        trees, what_if = self._ensemble.replicas, self._ensemble.what_if
        has_complete = trees.cleared_servers.difference(what_if.wipe, what_if.restore)
        if has_complete and all(choice.source in trees.incomplete_servers for choice in choices):
            return replace(plan, doubts=(Doubt(DoubtKind.DAMAGED_TREE, trees.incomplete_servers),))
        folders = (self._ensemble.recording.find_folders(sid) for doubt in unseen for sid in doubt.servers)
        return replace(
            plan,
            choices=tuple(sorted(choices, key=self._rank_choice)),
            doubts=unseen,
            log_dirs=tuple(dict.fromkeys(self._writer.format_path(each.logs) for each in folders if each)),
        )

    def _rank_choice(self, choice: Procedure) -> tuple[int, ...]:
        """Put the smallest loss first, unless its tree revives a discarded write."""
        trees = self._ensemble.replicas
        is_odd = choice.source in trees.odd_servers
        is_reviving = any(each.has_discarded_write for each in trees.replicas if each.server == choice.source)
        return is_reviving, choice.loss.path_count, is_odd

    def _is_safe(self, result: RestartResult) -> bool:
        if result.limitations or result.is_harmful:
            return False
        return not (any(order.dropped for order in result.orders) and self._shows_loss())

    def _is_about_missing_logs(self, doubt: Doubt) -> bool:
        return doubt.kind is DoubtKind.UNSEEN_COMMITS and all(
            any(disk.server == sid and disk.lacks_logs for disk in self._ensemble.supplied)
            for sid in doubt.servers
        )

    def _find_lacking(self, disk: Disk) -> set[Txn]:
        """Return the transactions that a disk lacks, and that may be committed."""
        ranges = self._problem.ranges
        lacking = ranges.keys() - self._problem.histories[disk.server]
        return {txn for txn in lacking if ranges[txn].may_be_committed or self._shows_loss()}

    def _list_sources(self) -> list[Disk]:
        """Return the sound disks, except for those that a better one includes. Of equals, prefer the likely leader."""

        def rank(disk: Disk) -> tuple[object, ...]:
            vote = -disk.current_epoch, -disk.last_zxid, disk.snapshot_end <= disk.last_zxid
            is_down = disk.server in self._ensemble.down
            return (
                len(self._find_lacking(disk)),
                not disk.runs,
                *vote,
                is_down,
                disk.kind is DiskKind.REPAIRED,
            )

        sources: list[Disk] = []
        for disk in sorted(
            (each for each in self._disks.values() if each.is_sound and each.last_zxid), key=rank
        ):
            if not any(
                self._find_lacking(better) <= self._find_lacking(disk) and not self._conflict(better, disk)
                for better in sources
            ):
                sources.append(disk)
        return sources

    def _conflict(self, one: Disk, other: Disk) -> bool:
        return self._ensemble.are_in_conflict(self._ensemble.supplied) and self._ensemble.are_in_conflict(
            [one, other]
        )

    def _list_copies(self, source: Disk) -> Iterator[dict[int, Disk]]:
        """Yield the disks after ``source`` has replaced the unsound ones, then all that differ from it, then all."""
        histories = self._problem.histories

        def summarize(disk: Disk) -> tuple[object, ...]:
            return (
                disk.is_sound,
                disk.lacks_logs,
                disk.accepted_epoch,
                disk.current_epoch,
                histories[disk.server],
            )

        others = [
            disk
            for sid, disk in self._disks.items()
            if disk is not source and sid not in self._ensemble.down and disk.kind is not DiskKind.MISSING
        ]
        unsound = [disk for disk in others if not disk.is_sound]
        different = [disk for disk in others if summarize(disk) != summarize(source)]
        fewer = () if self._find_lacking(source) else filter(None, (unsound, different))
        for targets in dict.fromkeys(map(tuple, (*fewer, others))):
            yield self._disks | {
                disk.server: self._ensemble.reader.copy(source, disk.server) for disk in targets
            }

    def _build_procedure(
        self, disks: Mapping[int, Disk], source: Disk | None, result: RestartResult
    ) -> Procedure:
        kept = source or disks[result.orders[0].leaders[0]]
        sid = source.server if source else None
        znode_count = len(kept.build_tree()) + UNSTORED_NODES
        steps = tuple(self._writer.list_steps(disks, sid, znode_count))
        uncompared = tuple(sorted({*self._problem.result.uncompared, *result.uncompared}))
        loss = self._describe_loss(kept, result)
        return Procedure(steps, loss, sid, replace(result, uncompared=uncompared))

    def _describe_loss(self, kept: Disk, result: RestartResult) -> Loss:
        dropped = {each for order in result.orders for each in order.dropped}
        ranges = [
            replace(each, may_be_committed=each.may_be_committed or self._shows_loss())
            for each in self._problem.ranges.values()
            if any(part.first <= each.last <= part.last for part in dropped)
        ]
        doubts = {doubt.kind for doubt in result.limitations}
        rivals: Sequence[Disk] = ()
        if DoubtKind.REPLACED_HISTORY in doubts:
            rivals = [disk for disk in self._ensemble.supplied if self._conflict(kept, disk)]
        relatives = [disk for disk in self._ensemble.supplied if disk not in rivals]
        found = chain(
            list_changed_paths(ranges, relatives), list_other_znodes(kept, rivals) if rivals else ()
        )
        paths = list(dict.fromkeys(found))
        best = result.orders[0]
        return Loss(
            tuple(ranges),
            tuple(map(self._ensemble.recording.redact_znode_path, paths[:MAX_PATHS])),
            len(paths),
            is_other_history=bool(rivals),
            torn=tuple(
                sid for sid, disk in self._disks.items() if disk.cut and disk.last_zxid >= kept.last_zxid
            ),
            after=Hex(kept.covered_or_logged_zxid) if DoubtKind.UNSEEN_COMMITS in doubts else None,
            avoided_by=best.first if ranges and not best.dropped else (),
        )
