"""Predicts the result of starting a server on a data directory, by following ZooKeeper's recovery procedure.

1. ``FileSnap.deserialize`` loads the newest valid snapshot.
2. ``FileTxnSnapLog.restore`` reads the last log whose name is not after that snapshot, and all later logs. An end of
   file within a record, or a length of 0, only ends that log. Most missing transactions go unnoticed.
   `loader` predicts where the replay builds a wrong tree.
3. ``QuorumPeer.loadDataBase`` compares the epoch files with the last zxid.

The prediction assumes a member of an ensemble with the default ``snapshot.trust.empty``, whose ``jute.maxbuffer``
admits its intact records.

These directories start only on some releases:

- The last log is empty: 3.9.3 and later, which delete it.
- Transactions are missing within an epoch: up to 3.9.3, with an incomplete tree.
- ``currentEpoch`` is older than the log: 3.5.10, 3.6.3, 3.7.1, their later patches, and 3.8 and later if
  ``currentEpoch.tmp`` exists; 3.4.6 to 3.4.14 if ``updatingEpoch`` exists.
- There are logs, but no snapshot: up to 3.5.2.
"""

from bisect import bisect_right
from dataclasses import replace
from itertools import pairwise
from typing import TYPE_CHECKING

from zabcheck.formats.disk.epoch_files import ACCEPTED_EPOCH, CURRENT_EPOCH, PENDING_EPOCH
from zabcheck.formats.zxids import MIN_TEST_COUNTER, get_counter, get_epoch
from zabcheck.model.zookeeper.catalog.versions import FIXED, MASTER, is_in_ranges
from zabcheck.traces.event import Hex
from zabcheck.traces.readers.disks.data_dir import summarize_damage
from zabcheck.traces.results.recovery import Recovery, StartFailure

if TYPE_CHECKING:
    from zabcheck.traces.event import Damaged
    from zabcheck.traces.history.data_directory import DataDirectory, LogSummary, SnapshotSummary

REPLAYS_WITHOUT_SNAPSHOT = "up to 3.5.2"  # ZOOKEEPER-2325
READS_UPDATE_MARKER = "3.4.6-3.4.x"  # ZOOKEEPER-1653
READS_PENDING_EPOCH = "3.5.10-3.5.x, 3.6.3-3.6.x, since 3.7.1"  # ZOOKEEPER-4269
DELETES_EMPTY_LAST_LOG = "since 3.9.3"  # ZOOKEEPER-2332
REJECTS_GAP = "since 3.9.4"  # ZOOKEEPER-4925
# Stands for a build that has loaded files at which other builds stop.
LENIENT = "lenient"


def predict_recovery(
    server: int, directory: DataDirectory, release: str, *, is_lenient: bool = False
) -> Recovery:
    """Return whether a server of this release starts, at which zxid and from which snapshot, or else why not.

    With ``is_lenient``, the server accepts the snapshots and logs if any release does.
    """
    loader = LENIENT if is_lenient else release
    recovery, snapshot = _load_snapshot(server, directory, loader)
    if recovery.starts:
        recovery = _replay_logs(recovery, directory, snapshot.event.zxid if snapshot else 0, loader)
    if recovery.zxid is not None and (fault := _check_epochs(directory, recovery.zxid, release)):
        failed = Recovery(server, None, recovery.snapshot, last_readable=recovery.zxid)
        recovery = _fail(failed, StartFailure.EPOCH_FILE, fault.partition(": ")[0], fault)
    damage = (
        *((name, text) for name, text in directory.epochs.items() if isinstance(text, str)),
        *((each.name, each.damage) for each in directory.snapshots if each.damage),
        *((log.name, summarize_damage(log.damage.what)) for log in directory.logs if log.damage),
    )
    others = tuple(text for name, text in damage if name not in (recovery.file, PENDING_EPOCH))
    unfinished = (
        newest.damage
        for newest in directory.snapshots[-1:]
        # ZooKeeper checks only the start of a compressed snapshot, so an unfinished one counts as corrupt.
        if (
            newest.event.fault == "unfinished"
            or (newest.event.fault == "corrupt" and newest.name.endswith((".gz", ".snappy")))
        )
        and recovery.zxid is not None
        and newest.event.zxid <= recovery.zxid
    )
    return replace(recovery, other_damage=others, unfinished_snapshot=next(unfinished, None))


def _fail(recovery: Recovery, failure: StartFailure, file: str | None, reason: str) -> Recovery:
    return replace(recovery, failure=failure, file=file, reason=reason)


def fail_at_log(recovery: Recovery, name: str, damage: Damaged) -> Recovery:
    recovery = replace(recovery, last_readable=damage.last)
    return _fail(recovery, StartFailure.LOG, name, summarize_damage(damage.what))


def _load_snapshot(
    server: int, directory: DataDirectory, release: str
) -> tuple[Recovery, SnapshotSummary | None]:
    recovery = Recovery(server)
    for snapshot in reversed(directory.snapshots):
        if snapshot.event.valid:
            return Recovery(server, snapshot=snapshot.name), snapshot
        if snapshot.event.fault == "fatal":
            return _fail(recovery, StartFailure.SNAPSHOT, snapshot.name, snapshot.damage), None
    needs_snapshot = directory.logs and not _is_among(release, REPLAYS_WITHOUT_SNAPSHOT)
    if not needs_snapshot and all(snapshot.event.fault == "unfinished" for snapshot in directory.snapshots):
        return recovery, None
    if not directory.snapshots:
        reason = "version-2: there are transaction logs, but no snapshot"
        return _fail(recovery, StartFailure.NO_SNAPSHOT, None, reason), None
    newest = directory.snapshots[-1]
    reason = f"{newest.damage or newest.name}, and no other snapshot is valid"
    return _fail(recovery, StartFailure.NO_SNAPSHOT, newest.name, reason), None


def _replay_logs(recovery: Recovery, directory: DataDirectory, zxid: int, release: str) -> Recovery:
    """Replay the logs on the snapshot named after ``zxid``, and note the first place where transactions are missing."""
    logs = directory.logs
    first_read = max(bisect_right(logs, zxid, key=lambda log: log.zxid) - 1, 0)
    previous, loss = recovery.snapshot, None
    # The last log with intact records that recovery ignores, and has not found elsewhere since.
    ignoring: LogSummary | None = None
    for log in logs[first_read:]:
        fault = log.damage.fault if log.damage else None
        is_deleted = fault == "empty" and log is logs[-1] and _is_among(release, DELETES_EMPTY_LAST_LOG)
        if log.damage and fault != "ignored" and not is_deleted:
            return fail_at_log(recovery, log.name, log.damage)
        for first, last in log.runs:
            if last <= zxid:
                continue
            starts_epoch = (
                get_epoch(first) > get_epoch(zxid) and not 1 < get_counter(first) < MIN_TEST_COUNTER
            )
            if first > zxid + 1 and (not starts_epoch or _get_ignored_zxid(ignoring) > zxid):
                gap = _describe_gap(recovery, directory, ignoring, previous, zxid, first)
                is_noticed = previous != recovery.snapshot and get_epoch(first) == get_epoch(zxid)
                if is_noticed and _is_among(release, REJECTS_GAP):
                    return replace(gap, failure=StartFailure.GAP)
                loss = loss or gap
            zxid, previous = last, log.name
        if _get_ignored_zxid(log) > zxid:
            ignoring = log
        elif _get_ignored_zxid(ignoring) <= zxid:
            ignoring = None
    return replace(loss or _find_lost_end(recovery, directory, zxid), zxid=Hex(zxid))


def find_step_back(recovery: Recovery, directory: DataDirectory) -> Recovery | None:
    """Return the recovery with a gap if some records have earlier zxids again, and end before those do.

    ZooKeeper applies them again, which undoes the writes in between. Of two logs with one zxid in their names, either
    may come first, so no prediction is made for them.
    """
    if directory.has_duplicate_logs:
        return None
    runs = [(log.name, first, last) for log in directory.logs for first, last in log.runs]
    snapshot = directory.newest_valid_snapshot
    highest = start = int(snapshot.event.zxid) if snapshot else 0
    for (name, _, last), (_, following, _) in pairwise([*runs, ("", 0, 0)]):
        if start < highest and last < highest and following != last + 1:
            reason = f"{name}: it repeats earlier transactions, so a start undoes or skips those up to {highest:#x}"
            return replace(
                recovery, file=name, reason=reason, last_readable=Hex(last), resumes_at=Hex(highest + 1)
            )
        highest = max(highest, last)
    return None


def _get_ignored_zxid(log: LogSummary | None) -> int:
    return (log.damage.zxid or 0) if log and log.damage else 0


def _describe_gap(
    recovery: Recovery,
    directory: DataDirectory,
    ignoring: LogSummary | None,
    previous: str | None,
    before: int,
    after: int,
) -> Recovery:
    """Return the recovery with a gap, blamed on a damaged file or else on the file that precedes the gap."""
    recovery = replace(recovery, last_readable=Hex(before), resumes_at=Hex(after))
    if ignoring and ignoring.damage:
        return replace(recovery, file=ignoring.name, reason=summarize_damage(ignoring.damage.what))
    for snapshot in directory.snapshots:
        if snapshot.event.zxid >= after - 1:
            return replace(recovery, file=snapshot.name, reason=snapshot.damage or snapshot.name)
    reason = f"{previous or 'version-2'}: the transactions after it are in no log"
    return replace(recovery, file=previous, reason=reason)


def _find_lost_end(recovery: Recovery, directory: DataDirectory, zxid: int) -> Recovery:
    """Return the recovery with the evidence, if any, that the server had a later transaction than ``zxid``."""
    lost = replace(recovery, last_readable=Hex(zxid))
    for log in reversed(directory.logs):
        if log.damage and _get_ignored_zxid(log) > zxid:
            return replace(lost, file=log.name, reason=summarize_damage(log.damage.what), had=log.damage.zxid)
    for snapshot in reversed(directory.snapshots):
        # A snapshot that the leader sends is acknowledged only after it has lost the suffix.
        had = snapshot.event.zxid
        if had > zxid and get_counter(had) and not snapshot.name.endswith(".tmp"):
            # The snapshot may have been in progress, and the logs copied before it began.
            reason = snapshot.damage or snapshot.name
            return replace(lost, file=snapshot.name, reason=reason, had=had, is_certain=False)
    return recovery


def _is_among(release: str, ranges: str) -> bool:
    """Return whether a release is in the ranges. Release ``fixed`` counts as the newest one."""
    if release == LENIENT:
        return ranges != REJECTS_GAP
    return is_in_ranges(MASTER if release == FIXED else release, ranges)


def _check_epochs(directory: DataDirectory, zxid: int, release: str) -> str | None:
    """Return ``FILE: PROBLEM`` if an epoch file stops the server. A missing file defaults to the epoch of ``zxid``."""
    epochs, last = directory.epochs, get_epoch(zxid)
    current, accepted = epochs.get(CURRENT_EPOCH, last), epochs.get(ACCEPTED_EPOCH, last)
    if isinstance(current, int) and current < last:
        if PENDING_EPOCH in epochs and _is_among(release, READS_PENDING_EPOCH):
            current = epochs[PENDING_EPOCH]
        elif release == FIXED or (directory.has_update_marker and _is_among(release, READS_UPDATE_MARKER)):
            current = last
        else:
            return f"{CURRENT_EPOCH}: epoch {current} is older than the last zxid, {zxid:#x}"
    if isinstance(current, str):
        return current
    if isinstance(accepted, str):
        return accepted
    if accepted >= current:
        return None
    if ACCEPTED_EPOCH in epochs:
        return f"{ACCEPTED_EPOCH}: epoch {accepted} is less than the current epoch, {current}"
    return f"{CURRENT_EPOCH}: epoch {current} is ahead of the last zxid, and {ACCEPTED_EPOCH} is missing"


def is_logged_since(directory: DataDirectory, zxid: int) -> bool:
    """Return whether the logs have every transaction after a snapshot, including those in the later snapshots."""
    later = [each.event for each in directory.snapshots if each.event.valid and each.event.zxid > zxid]
    # A SNAP at the start of an epoch may hide a gap. Its digest names the last transaction.
    zxids = (each.zxid if get_counter(each.zxid) else each.digest_zxid or 0 for each in later)
    runs = [run for log in directory.logs for run in log.runs]
    recovery = _replay_logs(Recovery(0), directory, zxid, MASTER)
    return not recovery.reason and all(any(first <= each <= last for first, last in runs) for each in zxids)
