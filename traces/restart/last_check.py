"""The last check of a plan: applies its steps, searches the start orders that they permit, and compares the result.

It reads only the steps and the loss that they name. With the planner it shares the account of the disks, the search,
the rules in `fates`, and the list of `sources`. So it misses a loss that only an unlisted source would avoid.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.traces.restart.fates import OMITTED, UNDECIDED, Fate, decide_fates
from zabcheck.traces.restart.replay import Hosts, RejectedPlanError, require
from zabcheck.traces.restart.search import select_ranges
from zabcheck.traces.results.plan import StepKind
from zabcheck.traces.results.restart import MISSING_DATA_DOUBTS, DoubtKind

if TYPE_CHECKING:
    from collections.abc import Callable

    from zabcheck.model.transaction import Txn
    from zabcheck.traces.disks.account import Disk
    from zabcheck.traces.restart.problem import RestartProblem, StoppedEnsemble
    from zabcheck.traces.results.plan import Procedure, RecoveryPlan
    from zabcheck.traces.results.restart import RestartResult, StartOrder


def check_plan(
    plan: RecoveryPlan,
    ensemble: StoppedEnsemble,
    search: Callable[[RestartProblem], RestartResult],
    shows_loss: Callable[[], bool],
) -> str:
    """Return the first rule that some procedure of the plan breaks, or ``""``."""
    try:
        for procedure in filter(None, (plan.procedure, plan.alternative, *plan.choices)):
            problem = ensemble.build_problem(Hosts(ensemble).apply(procedure.steps), has_copies=True)
            fates = decide_fates(ensemble, problem, shows_loss)
            _Check(plan, procedure, ensemble, problem, fates).run(search(problem))
    except RejectedPlanError as error:
        return str(error)
    return ""


class _Check:
    def __init__(
        self,
        plan: RecoveryPlan,
        procedure: Procedure,
        ensemble: StoppedEnsemble,
        problem: RestartProblem,
        fates: dict[Txn, Fate],
    ) -> None:
        self._plan, self._procedure, self._loss = plan, procedure, procedure.loss
        self._ensemble, self._problem, self._fates = ensemble, problem, fates

    def _select(self, *fates: Fate) -> set[Txn]:
        return {txn for txn, fate in self._fates.items() if fate in fates}

    def run(self, result: RestartResult) -> None:
        ensemble, steps, groups = self._ensemble, self._procedure.steps, self._procedure.start_order
        starting = ensemble.list_starting(self._problem.disks)
        started = sorted(sid for group in groups for sid in group)
        require(started and started == [disk.server for disk in starting], "start the wrong servers")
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
        for disk in starting:
            self._compare_tree(disk)
        orders = [order for order in result.orders if {*order.first} <= {*groups[0]}]
        require(orders, "do not start a quorum first")
        for order in orders:
            require(not order.diverged, "can leave the servers with different trees")
            require(not order.stranded, "can leave a server unable to join")
            accepted = max(self._problem.disks[sid].accepted_epoch for sid in order.first)
            require(accepted >= ensemble.last_epoch, f"let epoch {accepted + 1} be used again")
            self._compare_transactions(order)

    def _compare_tree(self, disk: Disk) -> None:
        """Any server may lead later, so each must load a tree that all supplied data confirms."""
        wrong = {each.snapshot for each in self._ensemble.at_stake if each.recovery.damage} - {None}
        require(disk.is_sound and disk.snapshot not in wrong, f"start server {disk.server} with a wrong tree")
        if not (self._plan.choices and self._loss.is_other_history):
            require(not self._ensemble.list_rivals(disk), "give up the tree of a disk without naming it")

    def _compare_transactions(self, order: StartOrder) -> None:
        ranges, histories, choices = self._problem.ranges, self._problem.histories, self._plan.choices
        dropped = select_ranges(ranges, order.dropped)
        kept = ranges.keys() - dropped
        require(order.is_certain, "leave to chance which transactions remain")
        require(kept.isdisjoint(self._select(Fate.DISCARDED)), "bring back a discarded transaction")
        require(choices or not self._select(*UNDECIDED), "decide what the operator must choose")
        require(choices or kept >= self._select(Fate.KEPT), "lose a transaction that a disk has")
        require(dropped <= select_ranges(ranges, self._loss.ranges), "lose a transaction without naming it")
        revived = kept & self._select(*OMITTED)
        require(
            revived <= select_ranges(ranges, self._loss.revived),
            "keep an omitted transaction without naming it",
        )
        # A choice must not lose what another source keeps at no cost. The first must also keep the copies.
        wanted = self._select(Fate.KEPT, *[Fate.ONLY_IN_COPY] * (self._procedure in choices[:1]))
        leader = self._problem.disks[order.leaders[0]]
        require(
            not self._ensemble.unlogged_zxid or self._loss.after is not None,
            "keep only a part of the writes in a fuzzy snapshot without saying so",
        )
        for source in self._ensemble.sources:
            has_more = kept < (histories[source] & ranges.keys()) <= kept | wanted
            require(not has_more or self._ensemble.are_rivals(leader, source), "lose what other steps keep")
