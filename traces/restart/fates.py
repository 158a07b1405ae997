"""States which transactions a plan keeps, and on which the operator decides.

If one history has every supplied transaction, and no later epoch omits any of them, the plan keeps that history.
Otherwise the operator chooses. No file shows whether an omitted transaction was committed: a harmless failover and a
lost disk can leave the same ones.
"""

from __future__ import annotations

from enum import Enum, auto
from typing import TYPE_CHECKING

from zabcheck.formats.zxids import get_epoch
from zabcheck.traces.restart.commits import shows_commit

if TYPE_CHECKING:
    from zabcheck.model.transaction import Txn
    from zabcheck.traces.restart.problem import RestartProblem, StoppedEnsemble


class Fate(Enum):
    """The required outcome for a range of transactions."""

    KEPT = auto()
    # The operator decides on these.
    ONLY_IN_COPY = auto()  # the restore may be deliberate
    OMITTED = auto()  # by a later epoch, or possibly by one that no whole disk is from


UNDECIDED = (Fate.ONLY_IN_COPY, Fate.OMITTED)


def decide_fates(ensemble: StoppedEnsemble, problem: RestartProblem) -> dict[Txn, Fate]:
    """Return the fate of each range of a problem that includes the copies. It depends on no change to the disks."""
    return {txn: _decide(txn, ensemble, problem) for txn in problem.ranges}


def _decide(txn: Txn, ensemble: StoppedEnsemble, problem: RestartProblem) -> Fate:
    members, epochs, span = ensemble.recording.members, ensemble.epochs, problem.ranges[txn]
    holders = [disk for disk in ensemble.at_stake if txn in problem.histories[disk]]
    epoch = max(map(ensemble.copies.find_joined_epoch, holders), default=0)
    witnesses = [
        disk
        for disk in ensemble.at_stake
        if disk.is_whole
        and disk not in holders
        and (disk.current_epoch > epoch or get_epoch(disk.covered_or_logged_zxid) > get_epoch(span.last))
    ]
    # A server that lacks the range within the holders' epoch has skipped it.
    on_disks = frozenset(disk.server for disk in holders if disk in ensemble.found.values())
    if members.is_quorum(on_disks) and all(disk.current_epoch <= epoch for disk in witnesses):
        return Fate.KEPT
    if witnesses:
        return Fate.OMITTED
    if all(disk in ensemble.copies.folders for disk in holders):
        return Fate.ONLY_IN_COPY
    if epochs.find_last_joined([*ensemble.at_stake, *ensemble.copies.folders]) <= epoch:
        return Fate.KEPT
    # The history of the later epoch is unknown, but it began with every commit.
    is_committed = ensemble.has_other_proof(span.first, holders, members.quorums) or shows_commit(
        span.first, holders, members.quorums, upgrades_sessions=members.upgrades_sessions
    )
    return Fate.KEPT if is_committed else Fate.OMITTED
