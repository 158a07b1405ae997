"""The files of a server: snapshots, a transaction log and two epochs, in ZooKeeper's formats (``FileTxnSnapLog``).

Nothing here decides anything: files are read, extended and cut when told. On return from a call its effect is on disk.
"""

from __future__ import annotations

import os
from collections import deque
from typing import TYPE_CHECKING

from zabcheck.formats.disk import epoch_files
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.zxids import number, zxid
from zabcheck.implementation.disk import snapshot_files
from zabcheck.implementation.disk.directory import claim, replace_file, sync_directory
from zabcheck.implementation.disk.log_files import TransactionLog
from zabcheck.implementation.disk.txn_log_sync import around
from zabcheck.implementation.errors import ServerError
from zabcheck.model.transaction import Txn
from zabcheck.model.zookeeper.state.log import Log, Stored

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator
    from pathlib import Path

    from zabcheck.implementation.configuration import Configuration
    from zabcheck.implementation.peer_configuration import PeerConfiguration
    from zabcheck.implementation.replication import StateMachine


def epochs_in(folder: Path) -> tuple[int | None, int | None]:
    """Accepted and current epoch in a folder, where there is a file."""
    return epoch_files.read_at(folder / epoch_files.ACCEPTED), epoch_files.read_at(
        folder / epoch_files.CURRENT
    )


class Storage:
    """The files of one server; no other server of ours can use them meanwhile."""

    def __init__(self, configuration: Configuration | PeerConfiguration, *, announces_epoch: bool) -> None:
        self.data = configuration.snapshots
        self.replayed = 0
        """transactions that the last `restore` took from the log"""
        self.base = 0
        """the zxid behind which the log has all that the database has, and no more"""
        self._retained = configuration.retained
        self._snapshot_size_factor = configuration.snapshot_size_factor
        self._announces_epoch = announces_epoch
        self._claims: list[int] = []
        try:
            for folder in dict.fromkeys((configuration.snapshots, configuration.logs)):
                self._claims.append(claim(folder))
        except ServerError:
            self._unclaim()
            raise
        self._log = TransactionLog(configuration.logs, configuration.preallocation)

    # epochs

    def write_epochs(self, accepted: int | None, current: int | None) -> None:
        """Replace the files of those that are given, the accepted one first."""
        if accepted is not None:
            replace_file(self.data / epoch_files.ACCEPTED, epoch_files.written(accepted))
        if current is not None:
            replace_file(self.data / epoch_files.CURRENT, epoch_files.written(current))
            (self.data / epoch_files.UPDATING).unlink(missing_ok=True)

    def announce_epoch(self) -> None:
        """Leave word that the current epoch is about to be written, as releases do that heed it (ZOOKEEPER-2307)."""
        if self._announces_epoch:
            (self.data / epoch_files.UPDATING).touch()
            sync_directory(self.data)

    # database

    def restore(self, machine: StateMachine, keep: int) -> Stored:
        """Load the database: the newest whole snapshot, then all later records (``FileTxnSnapLog.restore``).

        Returns the last ``keep`` transactions, and what is before them as a number.
        """
        base = self.base = self._load_snapshot(machine)
        self.replayed = 0
        last: deque[Txn] = deque(maxlen=keep)
        floor = at = base
        for txn in self._log.read(base):
            if number(txn.zxid) <= at:
                continue  # ZooKeeper may have logged it twice
            at = number(txn.zxid)
            machine.apply(at, txn.value)
            self.replayed += 1
            if len(last) == keep:
                floor = number(last[0].zxid)
            last.append(txn)
        log = Log(last=Txn(zxid(floor), None) if floor else None).extend(tuple(last))
        return Stored(log, zxid(at))

    def _load_snapshot(self, machine: StateMachine) -> int:
        """Load the newest snapshot; its zxid.

        A new server writes its first snapshot, so that a folder with a log and no snapshot is always one that lost it.
        """
        self._log.remove_empty()
        if (start := snapshot_files.load_newest(self.data, machine)) is not None:
            return start
        if snapshot_files.snapshots(self.data):
            raise ServerError(
                f"{self.data}: every snapshot is damaged; back up the folder before you change it"
            )
        if self._log.last_zxid():
            raise ServerError(
                f"{self.data}: no snapshot, but {self._log.folder} has transactions; the snapshot was lost: restore it"
            )
        snapshot_files.write_snapshot(self.data, 0, machine.serialize())
        return 0

    def has(self, wanted: int) -> bool:
        """True if the log has this transaction."""
        return any(number(txn.zxid) == wanted for txn in self._log.read(wanted - 1))

    def missed(self, peer: int, until: int) -> tuple[Txn, ...]:
        """The records that decide how a learner is sent the log; none if that is damaged, or large beside a snapshot.

        The file in which it begins does not count (``ZKDatabase.calculateTxnLogSizeLimit``,
        ``FileTxnIterator.getStorageSize``), and with a limit of 0 nothing is too large.
        """
        if self._snapshot_size_factor < 0:
            return ()
        newest = snapshot_files.snapshots(self.data)[:1]
        try:
            limit = int(sum(path.stat().st_size for _, path in newest) * self._snapshot_size_factor)
            size = sum(path.stat().st_size for path in self._log.files(peer - 1)[1:])
            return () if 0 < limit < size else around(self._log, peer, until)
        except (OSError, UnreadableError):
            return ()

    def is_whole_behind(self, first: int) -> bool:
        """True if the log has all that the database has behind a record, and no more.

        In front of the snapshot with which the database began there may be a hole. The numbers of one epoch show it,
        between two epochs nothing does.
        """
        if first >= self.base or first >> 32 != self.base >> 32:
            return first >= self.base
        at = first
        for found, _ in self._log.records(first):
            at += found == at + 1
            if found >= self.base:
                break
        return at == self.base

    def append(self, txns: Iterable[Txn]) -> None:
        """Write transactions to the end of the log, and to the disk."""
        for txn in txns:
            self._log.append(txn)
        self._log.commit()

    def truncate(self, last: int, *, snapshots: bool) -> None:
        """Cut everything later than ``last``, from the log and perhaps from the snapshots too."""
        self._log.truncate(last)
        for at, path in snapshot_files.snapshots(self.data) if snapshots else ():
            if at > last:
                path.unlink()
        sync_directory(self.data)

    def save(self, at: int, pieces: Iterator[bytes]) -> None:
        """Write a snapshot, and remove what is then not needed any more; may run in a thread of its own."""
        snapshot_files.write_snapshot(self.data, at, pieces)
        if self._retained is not None:
            snapshot_files.purge(self.data, self._log.folder, self._retained)

    def roll(self) -> None:
        """Begin another file of the log."""
        self._log.roll()

    def close(self) -> None:
        """Let go of the files."""
        self._log.close()
        self._unclaim()

    def _unclaim(self) -> None:
        for descriptor in self._claims:
            os.close(descriptor)
        self._claims.clear()
