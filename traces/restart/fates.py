"""States which transactions a plan must keep, which must not return, and on which the operator decides.

A plan keeps a transaction without asking whether it was committed, unless a later epoch omits it.
"""

from __future__ import annotations

from enum import Enum, auto
from typing import TYPE_CHECKING

from zabcheck.formats.zxids import get_epoch
from zabcheck.traces.restart.commits import shows_commit
from zabcheck.traces.results.restart import DiskKind

if TYPE_CHECKING:
    from collections.abc import Callable

    from zabcheck.model.transaction import Txn
    from zabcheck.traces.restart.problem import RestartProblem, StoppedEnsemble


class Fate(Enum):
    """The required outcome for a range of transactions."""

    KEPT = auto()
    DISCARDED = auto()  # an established epoch omits it, and nothing suggests a commit or a lost disk
    # The operator decides on these.
    ONLY_IN_COPY = auto()  # the restore may be deliberate
    CONTESTED = auto()  # a later epoch may omit it, but may not be established, or may have lost a commit
    PROBABLY_DISCARDED = auto()  # like `DISCARDED`, but a disk has lost data


OMITTED = (Fate.CONTESTED, Fate.PROBABLY_DISCARDED, Fate.DISCARDED)
UNDECIDED = (Fate.ONLY_IN_COPY, Fate.CONTESTED, Fate.PROBABLY_DISCARDED)


def decide_fates(
    ensemble: StoppedEnsemble, problem: RestartProblem, shows_loss: Callable[[], bool]
) -> dict[Txn, Fate]:
    """Return the fate of each range of a problem that includes the copies. It depends on no change to the disks."""
    return {txn: _decide(txn, ensemble, problem, shows_loss) for txn in problem.ranges}


def _decide(
    txn: Txn, ensemble: StoppedEnsemble, problem: RestartProblem, shows_loss: Callable[[], bool]
) -> Fate:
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
    is_committed = ensemble.has_other_proof(span.first, holders, members.quorums) or shows_commit(
        span.first, holders, members.quorums, upgrades_sessions=members.upgrades_sessions
    )
    if not witnesses:
        if all(disk in ensemble.copies.folders for disk in holders):
            return Fate.ONLY_IN_COPY
        is_last = epochs.find_last_joined([*ensemble.at_stake, *ensemble.copies.folders]) <= epoch
        return Fate.KEPT if is_last or is_committed else Fate.CONTESTED
    if (
        is_committed
        or not epochs.is_established_after(epoch, witnesses)
        # Servers that share no transaction with the holders have probably begun with empty disks.
        or all(
            problem.histories[disk].isdisjoint(problem.histories[each])
            for disk in witnesses
            for each in holders
        )
        or epochs.last_with_lost_disk >= get_epoch(span.first)
        or shows_loss()
    ):
        return Fate.CONTESTED
    voters = (ensemble.found[sid] for sid in members.voters)
    has_lost_disk = any(not disk.is_whole and disk.kind is not DiskKind.MISSING for disk in voters)
    has_lost_disk |= any(
        copy.current_epoch > ensemble.found[copy.server].current_epoch for copy in ensemble.copies.folders
    )
    is_witness_kept = any(ensemble.disks[disk.server].current_epoch > epoch for disk in witnesses)
    return Fate.DISCARDED if is_witness_kept and not has_lost_disk else Fate.PROBABLY_DISCARDED
