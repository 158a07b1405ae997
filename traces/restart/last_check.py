"""The last check of a plan: applies its steps, searches the start orders that they permit, and compares the result.

It reads only the steps, the loss that they name, and every supplied disk and copy. With the planner it shares the
account of the disks, the comparison of their trees, and the search. It uses no fate, no list of sources, and no
classification of the copies.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.formats.zxids import FIRST_ZXID, get_epoch
from zabcheck.traces.disks.forks import have_different_records
from zabcheck.traces.restart.ranges import Ranges
from zabcheck.traces.restart.replay import Hosts, RejectedPlanError, require
from zabcheck.traces.results.plan import StepKind
from zabcheck.traces.results.restart import MISSING_DATA_DOUBTS, DoubtKind

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

    from zabcheck.traces.disks.account import Disk
    from zabcheck.traces.restart.problem import RestartProblem, StoppedEnsemble
    from zabcheck.traces.results.plan import Procedure, RecoveryPlan
    from zabcheck.traces.results.restart import RestartResult, ZxidRange


def check_plan(
    plan: RecoveryPlan, ensemble: StoppedEnsemble, search: Callable[[RestartProblem], RestartResult]
) -> str:
    """Return the first rule that some procedure of the plan breaks, or ``""``. The operator has made no choice yet."""
    try:
        checks = []
        for procedure in plan.procedures:
            problem = ensemble.build_problem(Hosts(ensemble).apply(procedure.steps), has_copies=True)
            checks.append(_Check(plan, procedure, ensemble, problem))
            checks[-1].run(search(problem))
        usable = (*ensemble.repaired.values(), *ensemble.copies.folders) if checks else ()
        for disk in (each for each in usable if each.is_sound and each.files):
            is_kept = any(check.keeps(disk) for check in checks)
            # No steps may start a tree that fails its own digests.
            require(is_kept or any(ensemble.trees.check([disk])), "lose what other steps keep")
    except RejectedPlanError as error:
        return str(error)
    return ""


def _find_link(disk: Disk, zxid: int) -> tuple[int, int] | None:
    return next((link[:2] for link in disk.links if link.after == zxid > FIRST_ZXID), None)


class _Check:
    def __init__(
        self, plan: RecoveryPlan, procedure: Procedure, ensemble: StoppedEnsemble, problem: RestartProblem
    ) -> None:
        self._plan, self._procedure, self._loss = plan, procedure, procedure.loss
        self._ensemble, self._problem = ensemble, problem
        # The operator gets these steps only by naming them.
        self._is_chosen = procedure not in plan.advised_procedures
        self._supplied = [disk.repaired or disk for disk in (*ensemble.supplied, *ensemble.copies.folders)]
        self._starting = ensemble.list_starting(problem.disks)
        ranges = Ranges(disks := [*self._supplied, *self._starting])
        last_zxids = {span.txn: span.last for span in ranges.spans}
        # Each range of transactions is represented by its last zxid.
        self._histories = {disk: {last_zxids[txn] for txn in ranges.list_history(disk)} for disk in disks}
        self._leaders: set[Disk] = set()

    def keeps(self, disk: Disk) -> bool:
        """Return whether the ensemble has all transactions of a supplied disk after these steps."""
        for leader in self._leaders:
            if have_different_records(leader, disk):
                return False
            # The files of another history would misplace the ends of the epochs.
            related = [each for each in self._supplied if not self._ensemble.are_in_conflict([leader, each])]
            ranges = Ranges([leader, disk, *related])
            if not {*ranges.list_history(disk)} <= {*ranges.list_history(leader)}:
                return False
        return True

    def run(self, result: RestartResult) -> None:
        ensemble, steps, groups = self._ensemble, self._procedure.steps, self._procedure.start_order
        started = sorted(sid for group in groups for sid in group)
        require(started and started == [disk.server for disk in self._starting], "start the wrong servers")
        kinds = [step.kind for step in steps]
        require(kinds[0] is StepKind.BACK_UP, "make no backup")
        require(
            not any(step.operations for step in steps[kinds.index(StepKind.START) :]),
            "change a running server",
        )
        for doubt in result.limitations:
            is_fallback = doubt.kind in MISSING_DATA_DOUBTS and self._loss.after is not None
            is_named = is_fallback or doubt.kind is DoubtKind.REPLACED_HISTORY
            require(is_named and self._plan.choices, f"leave the doubt '{doubt.kind}'")
        for disk in self._starting:
            self._compare_tree(disk)
        orders = [order for order in result.orders if {*order.first} <= {*groups[0]}]
        require(orders, "do not start a quorum first")
        for order in orders:
            require(not order.diverged, "can leave the servers with different trees")
            require(not order.stranded, "can leave a server unable to join")
            accepted = max(self._problem.disks[sid].accepted_epoch for sid in order.first)
            require(accepted >= ensemble.last_epoch, f"let epoch {accepted + 1} be used again")
            require(order.is_certain, "leave to chance which transactions remain")
            self._leaders |= {self._problem.disks[sid] for sid in order.leaders}
        require(
            not ensemble.unlogged_zxid or self._loss.after is not None,
            "keep only a part of the writes in a fuzzy snapshot without saying so",
        )
        for leader in self._leaders:
            self._check_losses(leader)
            self._check_revivals(leader)

    def _compare_tree(self, disk: Disk) -> None:
        """Any server may lead later, so each must load a tree that all supplied data confirms."""
        wrong = {each.snapshot for each in self._supplied if each.recovery.damage} - {None}
        require(disk.is_sound and disk.snapshot not in wrong, f"start server {disk.server} with a wrong tree")
        if (mismatch := disk.mismatch) and (link := _find_link(disk, mismatch.zxid)):
            own = {_find_link(each, mismatch.zxid) for each in self._supplied if not each.is_combined}
            require(link in own, f"start server {disk.server} on joined files that fail a digest")
        if not (self._plan.choices and self._loss.is_other_history):
            require(not self._ensemble.list_rivals(disk), "give up the tree of a disk without naming it")

    def _is_named(self, zxids: Iterable[int], ranges: Sequence[ZxidRange]) -> bool:
        if self._is_chosen and self._loss.is_other_history:
            return True  # zxids identify no transaction then
        return all(any(each.first <= zxid <= each.last for each in ranges) for zxid in zxids)

    def _check_losses(self, leader: Disk) -> None:
        kept = self._histories[leader]
        for disk in self._supplied:
            lost = self._histories[disk] - kept
            is_other_history = have_different_records(leader, disk)
            # A fallback may also drop the records of a disk that no server loads whole.
            may_lose = self._is_chosen or (self._plan.choices and not disk.is_sound)
            require(may_lose or not (lost or is_other_history), "lose a transaction that a disk has")
            require(self._is_named(lost, self._loss.ranges), "lose a transaction without naming it")
            require(
                self._loss.is_other_history or not is_other_history, "give up a history without naming it"
            )
        if self._plan.choices:
            require(all(self._histories[disk] <= kept for disk in self._starting), "leave a loss to a TRUNC")

    def _check_revivals(self, leader: Disk) -> None:
        """Check each kept transaction that no disk has, or that a disk lacks whose epoch is later than any holder's."""
        copies, revived = self._ensemble.copies, set()
        for zxid in self._histories[leader]:
            holders = [disk for disk in self._supplied if zxid in self._histories[disk]]
            # Only an older snapshot may have it. A digest then shows whether a later epoch has continued it.
            is_continued = any(each > zxid for each in leader.digests.verified_epoch_starts)
            own_epoch = leader.current_epoch if is_continued else get_epoch(zxid)
            epoch = max((disk.current_epoch for disk in holders), default=own_epoch)
            others = [disk for disk in self._supplied if disk.is_whole and disk not in holders]
            # An epoch file alone does not show that its epoch has what another disk of that epoch lacks.
            is_disputed = (
                holders
                and all(get_epoch(disk.covered_or_logged_zxid) == get_epoch(zxid) < epoch for disk in holders)
                and not self._ensemble.recording.members.is_quorum(frozenset(disk.server for disk in holders))
                and any(disk.current_epoch == epoch and disk not in copies.folders for disk in others)
            )
            if is_disputed or any(disk.current_epoch > epoch for disk in others):
                revived.add(zxid)
            is_only_in_copies = holders and all(disk in copies.folders for disk in holders)
            require(
                self._plan.choices or not is_only_in_copies, "restore a copy that the operator has not chosen"
            )
        require(self._is_chosen or not revived, "bring back a transaction that a later epoch omits")
        require(self._is_named(revived, self._loss.revived), "keep an omitted transaction without naming it")
