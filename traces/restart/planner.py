"""Plans the recovery of a stopped ensemble. Both `validate` and ``check restart`` print this plan.

If the files are verified to be one history, the plan makes every server serve all of it: by a start order if that
suffices, and else by replacing as few disks as possible. Otherwise it has no steps until the operator names a folder.

The planner only proposes steps. No plan leaves this module unless `last_check` accepts it.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import product
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.checker import UsageError
from zabcheck.checker.exploration.problem import StopSearch
from zabcheck.formats.errors import UnreadableError
from zabcheck.model.formatting import join_with_and
from zabcheck.traces.restart.hosts import are_pods, find_hosts
from zabcheck.traces.restart.inventory import take_inventory
from zabcheck.traces.restart.last_check import check_procedure
from zabcheck.traces.restart.one_history import find_failed_condition, list_holders
from zabcheck.traces.restart.replay import RejectedPlanError
from zabcheck.traces.restart.search import cache_searches, select_ranges
from zabcheck.traces.restart.steps import StepWriter, UnusableFoldersError, format_path
from zabcheck.traces.results.plan import Loss, Procedure, RecoveryPlan
from zabcheck.traces.results.restart import DiskKind, Doubt, DoubtKind

if TYPE_CHECKING:
    from zabcheck.traces.disks.account import Disk
    from zabcheck.traces.ingest.recording import OpenRecording
    from zabcheck.traces.restart.problem import RestartProblem, StoppedEnsemble
    from zabcheck.traces.results.restart import RestartResult, StartOrder

# The doubts that a copy may remove. They ask nothing of the operator until that fails.
DISK_DOUBTS = (
    DoubtKind.CANNOT_START,
    DoubtKind.FAULTY_START,
    DoubtKind.DAMAGED_TREE,
    DoubtKind.GAP,
    DoubtKind.NO_QUORUM,
    DoubtKind.UNMODELED_SETTING,
    DoubtKind.DIFFERENT_DATA,
)


class Planned(NamedTuple):
    """A plan, and the folder that the operator has named for it, if any."""

    plan: RecoveryPlan
    kept: Disk | None = None


def plan_recovery(
    ensemble: StoppedEnsemble, search: Callable[[RestartProblem], RestartResult], keep: str | None = None
) -> Planned:
    """Return the plan for an ensemble, after its what-if options. Raise `UsageError` if ``keep`` is no choice.

    Args:
        ensemble: the disks.
        search: returns the start orders of a problem, or only its doubts if it cannot be searched.
        keep: the name of the operator's choice.
    """
    planner, doubt = _Planner(ensemble, cache_searches(search)), None
    try:
        planner.complete(keep)
    except RejectedPlanError as error:
        doubt = Doubt(DoubtKind.REJECTED_PLAN, detail=str(error))
    except UnusableFoldersError as error:
        doubt = error.doubt
    except StopSearch as stop:
        doubt = Doubt(DoubtKind.UNFINISHED, detail=stop.reason)
    except UnreadableError as error:
        doubt = Doubt(DoubtKind.UNREADABLE, detail=str(error))
    plan = replace(planner.plan, doubts=(doubt,)) if doubt else planner.plan
    return Planned(_redact(plan, ensemble.recording), planner.kept)


def _redact(plan: RecoveryPlan, recording: OpenRecording) -> RecoveryPlan:
    def redact(doubt: Doubt) -> Doubt:
        return replace(doubt, detail=recording.redact_message(doubt.detail))

    return replace(
        plan,
        doubts=tuple(map(redact, plan.doubts)),
        unverified=plan.unverified and redact(plan.unverified),
        hosts=tuple((sid, recording.redact_host(host)) for sid, host in plan.hosts),
    ).map_paths(recording.redact_file_path)


class _Planner:
    """Fills in `plan`, so that it has all that is known if a limit or an unreadable file ends the work."""

    def __init__(self, ensemble: StoppedEnsemble, search: Callable[[RestartProblem], RestartResult]) -> None:
        self._ensemble, self._search = ensemble, search
        self._writer, self._disks = StepWriter(ensemble), ensemble.repaired
        self._doubts = ensemble.repaired_problem.result.limitations  # of the latest search
        # If only a copy may be part of the disk, all data is known, and replacing the disk removes the doubt.
        layouts, hosts = ensemble.recording.layouts, find_hosts(ensemble.recording)
        self._unclear = {sid for sid, each in layouts.items() if each.unread in each.copies}
        self.kept: Disk | None = None
        self.plan = RecoveryPlan(
            search(ensemble.repaired_problem),
            ensemble.recording.members.release,
            hosts=tuple(hosts.items()),
            has_pods=are_pods(hosts.values()),
        )

    def complete(self, keep: str | None) -> None:
        ensemble = self._ensemble
        doubts = tuple(each for each in self._doubts if not self._may_be_removed(each))
        if not {*doubts} <= {*ensemble.input_doubts}:
            self.plan = replace(self.plan, doubts=doubts)
        elif ensemble.input_doubts:
            # The correction of an input, such as a server list, may erase the sign of a loss.
            self.plan = replace(self.plan, unverified=ensemble.objection, doubts=ensemble.input_doubts)
        elif unverified := ensemble.find_unverified():
            self._ask(unverified, keep)
        elif keep is not None:
            raise UsageError(f"--keep: there is no choice '{keep}'", hint="the plan needs none; omit --keep")
        else:
            holders = list_holders(ensemble.folders, [*self._disks.values()])
            self._add_steps(sorted(holders, key=self._rank_holder))

    def _may_be_removed(self, doubt: Doubt) -> bool:
        if doubt.kind is DoubtKind.NO_DATA:
            return any(copy.last_zxid for copy in self._ensemble.copies)
        is_unclear = doubt.kind is DoubtKind.UNREAD_FOLDER and self._unclear.issuperset(doubt.servers)
        return is_unclear or doubt.kind in DISK_DOUBTS

    def _rank_holder(self, disk: Disk) -> tuple[object, ...]:
        """Prefer the likely leader."""
        is_down, is_repaired = disk.server in self._ensemble.down, disk.kind is DiskKind.REPAIRED
        return not disk.runs, -disk.current_epoch, -disk.last_zxid, is_down, is_repaired

    def _ask(self, unverified: Doubt, keep: str | None) -> None:
        """Add the inventory and, once the operator has named a folder, the steps that keep it."""
        folders = map(self._ensemble.recording.find_folders, unverified.servers)
        log_dirs = tuple(dict.fromkeys(format_path(each.logs) for each in folders if each))
        self.plan = replace(self.plan, unverified=unverified, log_dirs=log_dirs)
        rows, choices = take_inventory(self._ensemble)
        self.plan = replace(self.plan, inventory=rows, choices=tuple(choices))
        by_name = {choice.name: disk for choice, disk in choices.items()}
        if not choices:
            self.plan = replace(self.plan, doubts=self._doubts or (Doubt(DoubtKind.NO_USABLE_FOLDER),))
        elif keep in by_name:
            self.kept, self.plan = by_name[keep], replace(self.plan, kept=keep)
            self._add_steps([self.kept])
        elif keep is not None:
            raise UsageError(
                f"--keep: there is no choice '{keep}'", hint=f"the choices are {join_with_and([*by_name])}"
            )

    def _add_steps(self, sources: Sequence[Disk]) -> None:
        """Add the steps for the first source that has any, or else the reasons why there are none."""
        for source in sources:
            procedures = self._list_procedures(source)
            if best := next(procedures, None):
                alternative = None
                if best.start_order[1:] and not self._ensemble.first:
                    with suppress(UnusableFoldersError):  # a start order needs no paths
                        alternative = next((each for each in procedures if not each.start_order[1:]), None)
                for procedure in filter(None, (best, alternative)):
                    check_procedure(procedure, source, self._ensemble, self._search)
                self.plan = replace(self.plan, procedure=best, alternative=alternative)
                return
        self.plan = replace(self.plan, doubts=self._doubts or (Doubt(DoubtKind.HARMFUL_ORDER),))

    def _list_targets(self, source: Disk) -> Iterator[tuple[int, ...]]:
        """Yield the servers whose disks ``source`` replaces: the unusable ones, then all that differ, then all."""

        def summarize(disk: Disk) -> tuple[object, ...]:
            return disk.lacks_logs, disk.accepted_epoch, disk.current_epoch, disk.covered_or_logged_zxid

        ensemble = self._ensemble
        disks = {
            sid: disk
            for sid, disk in self._disks.items()
            if sid not in ensemble.down and disk.kind is not DiskKind.MISSING
        }
        unusable = {
            sid
            for sid, disk in disks.items()
            if not disk.is_sound or (disk.is_as_found and sid in self._unclear)
        }
        others = {sid for sid, disk in disks.items() if disk is not source}
        different = {sid for sid in others if summarize(disks[sid]) != summarize(source)}
        if self.kept:
            # A choice sets aside what it gives up, and does not leave that to a TRUNC.
            unverified = {sid for sid in others - different if not self._is_verified_twin(disks[sid], source)}
            groups = [unusable | different | unverified, unusable | others]
        else:
            groups = [unusable] if ensemble.first else [unusable, unusable | different, unusable | others]
        yield from dict.fromkeys(tuple(sorted(each)) for each in groups)

    def _is_verified_twin(self, disk: Disk, source: Disk) -> bool:
        quorums = self._ensemble.recording.members.quorums
        return find_failed_condition([source, disk], [disk], quorums) is None

    def _list_procedures(self, source: Disk) -> Iterator[Procedure]:
        """Yield the procedures after which every server has the data of ``source``, the smallest change first."""
        ensemble = self._ensemble
        for targets, epoch in product(self._list_targets(source), (0, ensemble.last_epoch)):
            disks = self._disks | {sid: ensemble.reader.copy(source, sid) for sid in targets}
            disks |= {
                disk.server: replace(disk, accepted_epoch=epoch)
                for disk in ensemble.list_starting(disks)
                if disk.files and disk.accepted_epoch < epoch
            }
            problem = ensemble.build_problem(disks, source)
            result = self._search(problem)
            self._doubts = result.limitations
            for doubt in self._doubts:
                if doubt.kind is DoubtKind.UNFINISHED and not doubt.servers:
                    raise StopSearch(doubt.detail)
            first = None if self._doubts else self._choose_first(source, problem, result)
            if first is None or (self.kept and first != ensemble.first):
                continue
            steps = self._writer.list_steps(source, targets, epoch, first, is_choice=bool(self.kept))
            yield Procedure(tuple(steps), self._describe_loss(source), result)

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

    def _describe_loss(self, source: Disk) -> Loss:
        torn = {
            disk.server
            for disk in (source, *self._disks.values())
            if (disk.cut or (disk.is_torn and not disk.ends_in_snapshot))
            and disk.last_zxid >= source.last_zxid
        }
        return Loss(tuple(sorted(torn)), is_choice=bool(self.kept))
