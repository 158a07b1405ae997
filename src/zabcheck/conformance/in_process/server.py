"""One server on a stage: its record, and all that it has on disk, but no sockets, no clocks and no will of its own."""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.conformance.in_process.writes import reconstruct_log
from zabcheck.formats.zxids import unpack_zxid
from zabcheck.implementation.clients.database import Database
from zabcheck.implementation.disk.log_files import TransactionLog
from zabcheck.implementation.disk.snapshot_files import load_newest_snapshot
from zabcheck.implementation.disk.storage import read_epoch_files
from zabcheck.implementation.quorum.histories import DiskHistory
from zabcheck.implementation.quorum.persistent_state import PersistentServer
from zabcheck.model.zookeeper.state.log import History, Stored, make_log
from zabcheck.model.zookeeper.state.messages import Role
from zabcheck.model.zookeeper.state.storage import Files

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.implementation.peer_configuration import PeerConfiguration
    from zabcheck.model.transaction import Zxid
    from zabcheck.model.zookeeper.scope import Scope
    from zabcheck.model.zookeeper.state.log import Log
    from zabcheck.model.zookeeper.state.messages import Notification

COMMITTED_LOG_SIZE = 1 << 20
"""Transactions in memory, more than there are: all are compared with those of the model."""


def read_stored_state(folder: Path, *, told_apart: bool) -> Stored:
    """Snapshot and log in a folder as the model has them (``FileTxnSnapLog.restore``)."""
    database = Database()
    base = load_newest_snapshot(folder, database) or 0
    records = make_log(*TransactionLog(folder).read())
    stored = Files(records, reconstruct_log(database), unpack_zxid(base)).restore()
    return stored if told_apart else Stored(stored.log, stored.zxid, stored.base)


class FineStorageHistory(DiskHistory):
    """The disk of a scope that tells snapshots and log apart: the model's record of the log is whole, and goes by."""

    records_for = History.records_for
    has_logged_all = History.has_logged_all


class CoarseStorageHistory(FineStorageHistory):
    """The disk of a scope that does not tell them apart: a cut is through both."""

    def truncate(self, zxid: Zxid, *, snapshots: bool = True) -> None:  # noqa: ARG002 - whatever the release does
        """Drop everything later than ``zxid``."""
        super().truncate(zxid, snapshots=True)


class InProcessServer:
    """A process: it knows nothing but what its files say, and ends without a word. Its clock stands still."""

    def __init__(self, configuration: PeerConfiguration, scope: Scope) -> None:
        self.folder = configuration.snap_dir
        self.database = Database()
        kind = FineStorageHistory if scope.tells_files_apart else CoarseStorageHistory
        self._stored = PersistentServer(
            configuration, self.database, scope, COMMITTED_LOG_SIZE, kind, lambda: 0.0
        )
        self.tracer = self._stored.tracer
        self.me = me = self._stored.me
        me.role = Role.DOWN
        me.committed_log.value = ()
        self.has_started = False
        """true once a process has run"""
        self.round = 0
        self.elected: Notification | None = None
        """round and outcome of its last election, where the record does not have them (`held_election`)"""
        self._load_disk()

    def _load_disk(self) -> None:
        self._stored.disk.value = read_stored_state(self.folder, told_apart=self.me.scope.tells_files_apart)
        self._stored.read_epochs()

    @property
    def is_running(self) -> bool:
        """True while there is a process."""
        return self.me.role is not Role.DOWN

    def write_initial_disk(self, log: Log, epoch: int) -> None:
        """Write a log and both epoch files to an empty disk."""
        self._stored.disk.storage.restore(self.database, COMMITTED_LOG_SIZE)
        self._stored.disk.storage.append(log)
        self._stored.disk.storage.write_epochs(epoch, epoch)
        self._load_disk()

    def on_started(self) -> None:
        """The model's function has started the process: from now on it is recorded."""
        self.has_started = True
        self._stored.start_tracing()

    def persist(self, reason: str | None = None) -> None:
        """Put on disk what the record says is there."""
        self.tracer.trace_state_changes(self.me, reason)
        self._stored.disk.wait()
        if (future := self._stored.write_epochs()) is not None:
            future.result()
        self.tracer.flush()

    def close(self) -> None:
        """End without a word, as when killed."""
        self._stored.close()

    def find_disk_mismatch(self) -> str:
        """The first difference of files and database from the record; empty if there is none.

        What is in the files is read anew, by what reads them after a crash.
        """
        me = self.me
        found = read_stored_state(self.folder, told_apart=me.scope.tells_files_apart)
        told = me.disk.value
        for what, real, said in (
            ("acceptedEpoch", read_epoch_files(self.folder)[0], me.accepted_epoch),
            ("currentEpoch", read_epoch_files(self.folder)[1], me.current_epoch),
            ("the log", found.log, told.log),
            ("the last zxid", found.zxid, told.zxid),
            ("the database", reconstruct_log(self.database), me.tree.log if self.is_running else None),
        ):
            if said is not None and real != said:
                return f"{what} of server {me.sid} is {real}, the server takes it for {said}"
        return ""
