"""The files of a server: snapshots, a transaction log and two epochs, in ZooKeeper's formats (``FileTxnSnapLog``).

Nothing here decides anything: files are read, extended and cut when told. On return from a call its effect is on disk.
"""

from __future__ import annotations

import os
from collections import deque
from typing import TYPE_CHECKING

from zabcheck.formats.disk import epoch_files
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.zxids import pack_zxid, unpack_zxid
from zabcheck.implementation.disk import snapshot_files
from zabcheck.implementation.disk.directory import fsync_directory, lock_directory, replace_file
from zabcheck.implementation.disk.log_files import TransactionLog
from zabcheck.implementation.disk.txn_log_sync import find_sync_records
from zabcheck.implementation.errors import ServerError
from zabcheck.model.transaction import Txn
from zabcheck.model.zookeeper.state.log import Log, Stored

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator
    from pathlib import Path

    from zabcheck.implementation.configuration import ServerConfiguration
    from zabcheck.implementation.peer_configuration import PeerConfiguration
    from zabcheck.implementation.replication import StateMachine


def read_epoch_files(folder: Path) -> tuple[int | None, int | None]:
    """Accepted and current epoch in a folder, where there is a file."""
    return epoch_files.read_long_if_exists(
        folder / epoch_files.ACCEPTED_EPOCH
    ), epoch_files.read_long_if_exists(folder / epoch_files.CURRENT_EPOCH)


class Storage:
    """The files of one server; no other server of ours can use them meanwhile."""

    def __init__(
        self, configuration: ServerConfiguration | PeerConfiguration, *, uses_epoch_marker: bool
    ) -> None:
        self.snap_dir = configuration.snap_dir
        self.replayed_count = 0
        """transactions that the last `restore` took from the log"""
        self.base_zxid = 0
        """the zxid behind which the log has all that the database has, and no more"""
        self._snap_retain_count = configuration.snap_retain_count
        self._snapshot_size_factor = configuration.snapshot_size_factor
        self._uses_epoch_marker = uses_epoch_marker
        self._lock_fds: list[int] = []
        try:
            for folder in dict.fromkeys((configuration.snap_dir, configuration.log_dir)):
                self._lock_fds.append(lock_directory(folder))
        except ServerError:
            self._unlock()
            raise
        self._log = TransactionLog(configuration.log_dir, configuration.prealloc_size)

    # epochs

    def write_epochs(self, accepted: int | None, current: int | None) -> None:
        """Replace the files of those that are given, the accepted one first."""
        if accepted is not None:
            replace_file(self.snap_dir / epoch_files.ACCEPTED_EPOCH, epoch_files.encode_long(accepted))
        if current is not None:
            replace_file(self.snap_dir / epoch_files.CURRENT_EPOCH, epoch_files.encode_long(current))
            (self.snap_dir / epoch_files.UPDATING_EPOCH).unlink(missing_ok=True)

    def write_epoch_marker(self) -> None:
        """Leave word that the current epoch is about to be written, as releases do that heed it (ZOOKEEPER-2307)."""
        if self._uses_epoch_marker:
            (self.snap_dir / epoch_files.UPDATING_EPOCH).touch()
            fsync_directory(self.snap_dir)

    # database

    def restore(self, machine: StateMachine, keep: int) -> Stored:
        """Load the database: the newest whole snapshot, then all later records (``FileTxnSnapLog.restore``).

        Returns the last ``keep`` transactions, and what is before them as a number.
        """
        base = self.base_zxid = self._load_snapshot(machine)
        self.replayed_count = 0
        last: deque[Txn] = deque(maxlen=keep)
        floor = at = base
        for txn in self._log.read(base):
            if pack_zxid(txn.zxid) <= at:
                continue  # ZooKeeper may have logged it twice
            at = pack_zxid(txn.zxid)
            machine.apply(at, txn.value)
            self.replayed_count += 1
            if len(last) == keep:
                floor = pack_zxid(last[0].zxid)
            last.append(txn)
        log = Log(last=Txn(unpack_zxid(floor), None) if floor else None).extend(tuple(last))
        return Stored(log, unpack_zxid(at))

    def _load_snapshot(self, machine: StateMachine) -> int:
        """Load the newest snapshot; its zxid.

        A new server writes its first snapshot, so that a folder with a log and no snapshot is always one that lost it.
        """
        self._log.remove_headerless_file()
        if (start := snapshot_files.load_newest_snapshot(self.snap_dir, machine)) is not None:
            return start
        if snapshot_files.list_snapshots(self.snap_dir):
            raise ServerError(
                f"{self.snap_dir}: every snapshot is damaged; back up the folder before you change it"
            )
        if self._log.read_last_zxid():
            raise ServerError(
                f"{self.snap_dir}: no snapshot, but {self._log.log_dir} has transactions; the snapshot was lost: restore it"
            )
        snapshot_files.write_snapshot(self.snap_dir, 0, machine.serialize())
        return 0

    def log_contains(self, wanted: int) -> bool:
        """True if the log has this transaction."""
        return any(pack_zxid(txn.zxid) == wanted for txn in self._log.read(wanted - 1))

    def read_sync_records(self, peer: int, until: int) -> tuple[Txn, ...]:
        """The records that decide how a learner is sent the log; none if that is damaged, or large beside a snapshot.

        The file in which it begins does not count (``ZKDatabase.calculateTxnLogSizeLimit``,
        ``FileTxnIterator.getStorageSize``), and with a limit of 0 nothing is too large.
        """
        if self._snapshot_size_factor < 0:
            return ()
        newest = snapshot_files.list_snapshots(self.snap_dir)[:1]
        try:
            limit = int(sum(path.stat().st_size for _, path in newest) * self._snapshot_size_factor)
            size = sum(path.stat().st_size for path in self._log.list_files(peer - 1)[1:])
            return () if 0 < limit < size else find_sync_records(self._log, peer, until)
        except (OSError, UnreadableError):
            return ()

    def is_log_complete_after(self, first: int) -> bool:
        """True if the log has all that the database has behind a record, and no more.

        In front of the snapshot with which the database began there may be a hole. The numbers of one epoch show it,
        between two epochs nothing does.
        """
        if first >= self.base_zxid or first >> 32 != self.base_zxid >> 32:
            return first >= self.base_zxid
        at = first
        for found, _ in self._log.iter_records(first):
            at += found == at + 1
            if found >= self.base_zxid:
                break
        return at == self.base_zxid

    def append(self, txns: Iterable[Txn]) -> None:
        """Write transactions to the end of the log, and to the disk."""
        for txn in txns:
            self._log.append(txn)
        self._log.commit()

    def truncate(self, last: int, *, snapshots: bool) -> None:
        """Cut everything later than ``last``, from the log and perhaps from the snapshots too."""
        self._log.truncate(last)
        for at, path in snapshot_files.list_snapshots(self.snap_dir) if snapshots else ():
            if at > last:
                path.unlink()
        fsync_directory(self.snap_dir)

    def write_snapshot(self, at: int, pieces: Iterator[bytes]) -> None:
        """Write a snapshot, and remove what is then not needed any more; may run in a thread of its own."""
        snapshot_files.write_snapshot(self.snap_dir, at, pieces)
        if self._snap_retain_count is not None:
            snapshot_files.purge_old_files(self.snap_dir, self._log.log_dir, self._snap_retain_count)

    def roll_log(self) -> None:
        """Begin another file of the log."""
        self._log.roll()

    def close(self) -> None:
        """Let go of the files."""
        self._log.close()
        self._unlock()

    def _unlock(self) -> None:
        for descriptor in self._lock_fds:
            os.close(descriptor)
        self._lock_fds.clear()
