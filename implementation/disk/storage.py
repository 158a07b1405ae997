"""A server's snapshots, transaction log and epoch files, in ZooKeeper's formats (``FileTxnSnapLog``).

All methods block. Appends, truncations, snapshots and epoch updates are durable when the call returns.
"""

import os
from collections import deque
from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING

from zabcheck.formats.disk import epoch_files
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.zxids import pack_zxid, unpack_zxid
from zabcheck.implementation.disk import snapshot_files
from zabcheck.implementation.disk.directory import (
    fsync_directory,
    fsync_existing,
    lock_directory,
    replace_file,
)
from zabcheck.implementation.disk.log_files import TransactionLog
from zabcheck.implementation.disk.txn_log_sync import find_sync_records
from zabcheck.implementation.errors import ServerError
from zabcheck.model.transaction import Txn
from zabcheck.model.zookeeper.state.log import Log, Stored

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.implementation.configuration import ServerConfiguration
    from zabcheck.implementation.peer_configuration import PeerConfiguration
    from zabcheck.implementation.replication import StateMachine


def read_epoch_files(directory: Path) -> tuple[int | None, int | None]:
    """Return the accepted and current epochs, each ``None`` if its file does not exist."""
    accepted = epoch_files.read_long_if_exists(directory / epoch_files.ACCEPTED_EPOCH)
    current = epoch_files.read_long_if_exists(directory / epoch_files.CURRENT_EPOCH)
    return accepted, current


class Storage:
    """The data files of one server. Their directories stay locked until `close` is called."""

    def __init__(
        self, configuration: ServerConfiguration | PeerConfiguration, *, uses_epoch_marker: bool
    ) -> None:
        self.snap_dir = configuration.snap_dir
        # Number of transactions that the last restore() replayed from the log.
        self.replayed_count = 0
        # Zxid of the snapshot that the database is based on. After it, the log holds exactly the database's
        # transactions.
        self.base_zxid = 0
        self._snap_retain_count = configuration.snap_retain_count
        self._snapshot_size_factor = configuration.snapshot_size_factor
        self._uses_epoch_marker = uses_epoch_marker
        self._lock_fds: list[int] = []
        try:
            for directory in dict.fromkeys((configuration.snap_dir, configuration.log_dir)):
                self._lock_fds.append(lock_directory(directory))
                # A killed server may have left changes only in the page cache. This one will read them, and
                # acknowledge them as durable.
                fsync_existing(directory)
        except ServerError:
            self._unlock()
            raise
        self._log = TransactionLog(configuration.log_dir, configuration.prealloc_size)

    # Epoch files

    def write_epochs(self, accepted: int | None, current: int | None) -> None:
        """Durably replace each epoch file whose value is not ``None``.

        ``acceptedEpoch`` is written first, so that it is never below ``currentEpoch`` after a crash.
        """
        if accepted is not None:
            replace_file(self.snap_dir / epoch_files.ACCEPTED_EPOCH, epoch_files.encode_long(accepted))
        if current is not None:
            replace_file(self.snap_dir / epoch_files.CURRENT_EPOCH, epoch_files.encode_long(current))
            (self.snap_dir / epoch_files.UPDATING_EPOCH).unlink(missing_ok=True)

    def write_epoch_marker(self) -> None:
        """Create the ``updatingEpoch`` marker, if the emulated release uses one (see ZOOKEEPER-2307)."""
        if self._uses_epoch_marker:
            (self.snap_dir / epoch_files.UPDATING_EPOCH).touch()
            fsync_directory(self.snap_dir)

    # Snapshots and transaction log

    def restore(self, machine: StateMachine, keep: int) -> Stored:
        """Load the newest valid snapshot into ``machine`` and replay the log after it (``FileTxnSnapLog.restore``).

        Returns a history with the last ``keep`` transactions; earlier ones are represented by their last zxid.
        """
        base = self.base_zxid = self._load_snapshot(machine)
        self.replayed_count = 0
        recent: deque[Txn] = deque(maxlen=keep)
        evicted_zxid = highest_zxid = base
        # ZooKeeper also applies records that are repeated or out of order (ZOOKEEPER-4712).
        for txn in self._log.read(base):
            highest_zxid = max(highest_zxid, pack_zxid(txn.zxid))
            machine.apply(pack_zxid(txn.zxid), txn.value)
            self.replayed_count += 1
            if len(recent) == keep:
                evicted_zxid = pack_zxid(recent[0].zxid)
            recent.append(txn)
        log = Log(last=Txn(unpack_zxid(evicted_zxid), None) if evicted_zxid else None).extend(tuple(recent))
        return Stored(log, unpack_zxid(highest_zxid))

    def _load_snapshot(self, machine: StateMachine) -> int:
        """Load the newest valid snapshot into ``machine`` and return its zxid.

        A new server writes an empty snapshot, so a log without a snapshot always means that the snapshot was lost.
        """
        self._log.remove_headerless_file()
        if (start := snapshot_files.load_newest_snapshot(self.snap_dir, machine)) is not None:
            return start
        if snapshot_files.list_snapshots(self.snap_dir):
            raise ServerError(
                f"{self.snap_dir}: all snapshots are corrupt",
                hint="back up the directory, then restore a valid snapshot",
            )
        if self._log.read_last_zxid():
            raise ServerError(
                f"no snapshot in {self.snap_dir}, but {self._log.log_dir} contains transactions",
                hint="restore the missing snapshot",
            )
        snapshot_files.write_snapshot(self.snap_dir, 0, machine.serialize())
        return 0

    def log_contains(self, target_zxid: int) -> bool:
        """Return whether the on-disk log has a record with this zxid."""
        return any(pack_zxid(txn.zxid) == target_zxid for txn in self._log.read(target_zxid - 1))

    def find_record(self, zxid: int) -> int:
        """Return the zxid of the first log record that is not below ``zxid``, or ``zxid`` if there is none."""
        return next((pack_zxid(txn.zxid) for txn in self._log.read(zxid - 1)), zxid)

    def read_sync_records(self, peer_zxid: int, until_zxid: int) -> tuple[Txn, ...]:
        """Return the `find_sync_records` result for a learner, or nothing if the log is too large or unreadable.

        The size limit is ``snapshotSizeFactor`` times the size of the newest snapshot, and a limit of 0 means
        unlimited (``ZKDatabase.calculateTxnLogSizeLimit``). The first log file does not count towards the size
        (``FileTxnIterator.getStorageSize``).
        """
        if self._snapshot_size_factor < 0:
            return ()
        newest = snapshot_files.list_snapshots(self.snap_dir)[:1]
        try:
            limit = int(sum(path.stat().st_size for _, path in newest) * self._snapshot_size_factor)
            size = sum(path.stat().st_size for path in self._log.list_files(peer_zxid - 1)[1:])
            return () if 0 < limit < size else find_sync_records(self._log, peer_zxid, until_zxid)
        except OSError, UnreadableError:
            return ()

    def is_log_complete_after(self, start_zxid: int) -> bool:
        """Return whether the log is known to hold exactly the database's transactions after ``start_zxid``.

        The log may have a gap before ``base_zxid``, for example after a SNAP. Within one epoch, consecutive
        counters rule a gap out. Across epochs nothing does, so the result is ``False``.
        """
        if start_zxid >= self.base_zxid or start_zxid >> 32 != self.base_zxid >> 32:
            return start_zxid >= self.base_zxid
        contiguous_zxid = start_zxid
        for record_zxid, _ in self._log.iter_records(start_zxid):
            contiguous_zxid += record_zxid == contiguous_zxid + 1
            if record_zxid >= self.base_zxid:
                break
        return contiguous_zxid == self.base_zxid

    def append(self, txns: Iterable[Txn]) -> None:
        """Append transactions to the log and sync it once."""
        for txn in txns:
            self._log.append(txn)
        self._log.commit()

    def truncate(self, last_zxid: int, *, snapshots: bool) -> None:
        """Truncate the log after ``last_zxid``. With ``snapshots``, also delete the snapshots taken after it."""
        self._log.truncate(last_zxid)
        if snapshots:
            self.delete_snapshots_after(last_zxid)

    def delete_snapshots_after(self, last_zxid: int, *, keep_newest: bool = False) -> None:
        """Delete the snapshots with higher zxids. The newest goes last, so a crash never exposes another of them."""
        for snapshot_zxid, path in reversed(snapshot_files.list_snapshots(self.snap_dir)[int(keep_newest) :]):
            if snapshot_zxid > last_zxid:
                path.unlink()
                fsync_directory(self.snap_dir)

    def read_snapshot_zxid(self) -> int:
        """Return the zxid in the name of the newest snapshot, or 0 if there is none."""
        return max((zxid for zxid, _ in snapshot_files.list_snapshots(self.snap_dir)), default=0)

    def write_snapshot(self, snapshot_zxid: int, chunks: Iterator[bytes]) -> None:
        """Write a snapshot, then purge old files if autopurge is enabled. May run on a background thread."""
        snapshot_files.write_snapshot(self.snap_dir, snapshot_zxid, chunks)
        if self._snap_retain_count is not None:
            snapshot_files.purge_old_files(self.snap_dir, self._log.log_dir, self._snap_retain_count)

    def roll_log(self) -> None:
        """Make the next append start a new log file."""
        self._log.roll()

    def close(self) -> None:
        """Close the log and release the directory locks."""
        self._log.close()
        self._unlock()

    def _unlock(self) -> None:
        """Release the locks on the data directories."""
        for fd in self._lock_fds:
            os.close(fd)
        self._lock_fds.clear()
