"""Checks the steps of a plan by their effect: it carries them out in memory, and searches the resulting disks.

It knows only the steps, and the folder whose data they must give to every server.
"""

from collections.abc import Callable
from typing import TYPE_CHECKING

from zabcheck.traces.disks.own_tree import are_trees_different
from zabcheck.traces.restart.replay import Hosts, require
from zabcheck.traces.restart.search import select_ranges
from zabcheck.traces.results.plan import StepKind

if TYPE_CHECKING:
    from zabcheck.traces.disks.account import Disk
    from zabcheck.traces.restart.problem import RestartProblem, StoppedEnsemble
    from zabcheck.traces.results.plan import Procedure
    from zabcheck.traces.results.restart import RestartResult


def check_procedure(
    procedure: Procedure,
    source: Disk,
    ensemble: StoppedEnsemble,
    search: Callable[[RestartProblem], RestartResult],
) -> None:
    """Raise `RejectedPlanError` with the first rule that the steps break."""
    steps, groups = procedure.steps, procedure.start_order
    problem = ensemble.build_problem(Hosts(ensemble).apply(steps), source)
    starting, kept = ensemble.list_starting(problem.disks), problem.histories[source]
    started = sorted(sid for group in groups for sid in group)
    require(started and started == [disk.server for disk in starting], "start the wrong servers")
    kinds = [step.kind for step in steps]
    require(kinds[0] is StepKind.BACK_UP, "make no backup")
    later_steps = steps[kinds.index(StepKind.START) :]
    require(not any(step.operations for step in later_steps), "change a running server")
    result = search(problem)
    require(
        not result.limitations, f"leave the doubt '{', '.join(each.kind for each in result.limitations)}'"
    )
    for disk in starting:
        require(disk.is_sound, f"start server {disk.server} with a wrong tree")
        require(problem.histories[disk] <= kept, "leave a loss to a TRUNC")
        # Unless the files are one history, equal zxids do not imply equal trees.
        if procedure.loss.is_choice and disk.tree_input != source.tree_input:
            is_other = are_trees_different(disk.tree_input, source.tree_input)
            require(not is_other, f"start server {disk.server} with another tree than the kept one")
    orders = [order for order in result.orders if {*order.first} <= {*groups[0]}]
    require(orders, "do not start a quorum first")
    for order in orders:
        require(not order.diverged, "can leave the servers with different trees")
        require(not order.stranded, "can leave a server unable to join")
        accepted = max(problem.disks[sid].accepted_epoch for sid in order.first)
        require(accepted >= ensemble.last_epoch, f"let epoch {accepted + 1} be used again")
        require(order.is_certain, "leave to chance which transactions remain")
        require(kept.isdisjoint(select_ranges(problem.ranges, order.dropped)), "lose a transaction")
