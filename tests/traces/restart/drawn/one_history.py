"""Decides from the ground truth which files need no choice, so that a planner that always asks fails."""

from tests.traces.restart.drawn.ensemble import VICTIM
from tests.traces.restart.drawn.oracle import unite


def is_log_complete(logged, history, start):
    """Return whether the logs have all of a history after ``start``, and skip nothing before that."""
    first = min(logged, default=None)
    return logged <= history and all(
        txn in logged for txn in history if txn > start or (first and txn > first)
    )


def is_undamaged(oracle, image):
    """Return whether a folder starts with a right tree, and has lost no file other than by a purge."""
    has_valid_snapshots = image.snapshots.keys() == image.snapshot_files.keys()
    has_right_snapshots = all(VICTIM in znodes for txn, znodes in image.trees.items() if txn)
    # A disk that has lost the snapshot of a SNAP keeps the epoch that it joined with it.
    bases = [oracle.truth.histories[epoch.base] for epoch in image.epochs]
    has_start_of_epoch = not bases or any(base <= image.history for base in bases)
    return (
        image.can_start
        and not image.has_damaged_epoch
        and has_valid_snapshots
        and has_start_of_epoch
        and has_right_snapshots
        and oracle.is_sound(image)
        and not image.logged & oracle.truth.with_wrong_digest
        and is_log_complete(image.logged, image.history, image.snapshot)
    )


def is_one_history(oracle, images):
    """Return whether folders are undamaged, and their logs lead from each snapshot to the end of one history."""
    history = max((each.history for each in images), key=len)
    snapshots = {txn for each in images for txn in each.trees}
    ends = {oracle.truth.ends.get(txn, txn) for txn in snapshots} | {each.head for each in images}
    return (
        all(is_undamaged(oracle, each) for each in images)
        and all(txn in history for txn in ends if txn)
        and is_log_complete(unite(each.logged for each in images), history, min(snapshots))
    )


def must_get_steps(oracle):
    """Return whether the files are one history that a disk has, and no epoch can have omitted a part of it."""
    images = [
        each for each in oracle.folders.values() if each.snapshot_files or each.records or each.accepted
    ]
    without_logs = [each for each in oracle.disks.values() if not each.records]
    if len(without_logs) >= oracle.truth.quorum or not is_one_history(oracle, images):
        return False
    # If two epochs have one number, the files do not show whether it was the one that omits a transaction.
    epochs = [epoch for each in images for epoch in each.epochs]
    may_omit = any(
        oracle.truth.omits(epoch, txn)
        for epoch in epochs
        for txn in oracle.supplied
        if txn.epoch < epoch.number
    )
    return not may_omit and any(oracle.supplied <= each.loaded for each in oracle.disks.values())
