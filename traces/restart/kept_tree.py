"""Decides whether a start without any steps gives every server the tree of the folder that the operator keeps.

The search shows who can lead, and whether that leader has the folder's zxids. Zxids repeat after a restore, so the
trees are then compared too.
"""

from dataclasses import replace
from itertools import product
from typing import TYPE_CHECKING

from zabcheck.traces.disks.own_tree import TreeInput, are_trees_different
from zabcheck.traces.readers.disks.log_index import clip_runs

if TYPE_CHECKING:
    from zabcheck.traces.disks.account import Disk
    from zabcheck.traces.restart.problem import RestartProblem, StoppedEnsemble
    from zabcheck.traces.results.restart import RestartResult


def build_kept_problem(ensemble: StoppedEnsemble, kept: Disk) -> RestartProblem:
    """Return the problem of a start that must keep all transactions of a folder, and may drop any other."""
    problem = ensemble.build_problem(ensemble.disks, kept)
    if not problem.can_search:
        return problem
    required = problem.histories[kept]
    ranges = {txn: replace(each, may_be_committed=txn in required) for txn, each in problem.ranges.items()}
    return replace(
        problem,
        result=replace(problem.result, accepts_drops=True),
        bounds={**problem.bounds, "maybe_committed": required},
        ranges=ranges,
    )


def list_other_trees(ensemble: StoppedEnsemble, kept: Disk, result: RestartResult) -> tuple[int, ...]:
    """Return the servers that, under some leader of the search, would serve another tree than ``kept``."""
    leaders = {ensemble.disks[sid] for order in result.orders for sid in order.leaders}
    pairs = product(ensemble.list_starting(ensemble.disks), leaders)
    # A server that has the last zxid keeps its own tree under every leader, so that tree is built once.
    inputs = {
        (disk.server, None if disk.last_zxid == leader.last_zxid else leader): _synchronize(disk, leader)
        for disk, leader in pairs
    }
    others = {sid for (sid, _), each in inputs.items() if each and are_trees_different(each, kept.tree_input)}
    return tuple(sorted(others))


def _synchronize(learner: Disk, leader: Disk) -> TreeInput | None:
    """Return the learner's tree after a DIFF or a TRUNC, or ``None`` if the leader can only send its own tree."""
    if learner.last_zxid >= leader.last_zxid:
        common = leader.last_zxid
    elif earlier := clip_runs(leader.runs, 1, learner.last_zxid):
        common = max(each.last for each in earlier)
    else:
        return None
    own = clip_runs(learner.runs, learner.snapshot_zxid + 1, common)
    return TreeInput(learner.snapshot, [*own, *clip_runs(leader.runs, common + 1, leader.last_zxid)])
