"""One server on a stage: its record, and all that it has on disk, but no sockets, no clocks and no will of its own."""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.conformance.in_process.writes import log_in
from zabcheck.formats.zxids import zxid
from zabcheck.implementation.clients.database import Database
from zabcheck.implementation.disk.log_files import TransactionLog
from zabcheck.implementation.disk.snapshot_files import load_newest
from zabcheck.implementation.disk.storage import epochs_in
from zabcheck.implementation.quorum.histories import DiskHistory
from zabcheck.implementation.quorum.persistent_state import StoredServer
from zabcheck.model.zookeeper.state.log import History, Stored, log_of
from zabcheck.model.zookeeper.state.messages import Role
from zabcheck.model.zookeeper.state.storage import Files

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.implementation.peer_configuration import PeerConfiguration
    from zabcheck.model.transaction import Zxid
    from zabcheck.model.zookeeper.scope import Scope
    from zabcheck.model.zookeeper.state.log import Log
    from zabcheck.model.zookeeper.state.messages import Notification

KEPT = 1 << 20
"""Transactions in memory, more than there are: all are compared with those of the model."""


def stored_in(folder: Path, *, told_apart: bool) -> Stored:
    """Snapshot and log in a folder as the model has them (``FileTxnSnapLog.restore``)."""
    database = Database()
    base = load_newest(folder, database) or 0
    records = log_of(*TransactionLog(folder).read())
    stored = Files(records, log_in(database), zxid(base)).restore()
    return stored if told_apart else Stored(stored.log, stored.zxid, stored.base)


class WholeLog(DiskHistory):
    """The disk of a scope that tells snapshots and log apart: the model's record of the log is whole, and goes by."""

    records_for = History.records_for
    has_logged_all = History.has_logged_all


class OneSequence(WholeLog):
    """The disk of a scope that does not tell them apart: a cut is through both."""

    def truncate(self, zxid: Zxid, *, snapshots: bool = True) -> None:  # noqa: ARG002 - whatever the release does
        """Drop everything later than ``zxid``."""
        super().truncate(zxid, snapshots=True)


class StagedServer:
    """A process: it knows nothing but what its files say, and ends without a word. Its clock stands still."""

    def __init__(self, configuration: PeerConfiguration, scope: Scope) -> None:
        self.folder = configuration.snapshots
        self.database = Database()
        kind = WholeLog if scope.tells_files_apart else OneSequence
        self._stored = StoredServer(configuration, self.database, scope, KEPT, kind, lambda: 0.0)
        self.diary = self._stored.diary
        self.me = me = self._stored.me
        me.role = Role.DOWN
        me.committed_log.value = ()
        self.has_begun = False
        """true once a process has run"""
        self.round = 0
        self.elected: Notification | None = None
        """round and outcome of its last election, where the record does not have them (`held_election`)"""
        self._read()

    def _read(self) -> None:
        self._stored.disk.value = stored_in(self.folder, told_apart=self.me.scope.tells_files_apart)
        self._stored.read_epochs()

    @property
    def is_running(self) -> bool:
        """True while there is a process."""
        return self.me.role is not Role.DOWN

    def begin_with(self, log: Log, epoch: int) -> None:
        """Write a log and both epoch files to an empty disk."""
        self._stored.disk.storage.restore(self.database, KEPT)
        self._stored.disk.storage.append(log)
        self._stored.disk.storage.write_epochs(epoch, epoch)
        self._read()

    def started(self) -> None:
        """The model's function has started the process: from now on it is recorded."""
        self.has_begun = True
        self._stored.begin()

    def settle(self, reason: str | None = None) -> None:
        """Put on disk what the record says is there."""
        self.diary.compare(self.me, reason)
        self._stored.disk.wait()
        if (future := self._stored.write_epochs()) is not None:
            future.result()
        self.diary.flush()

    def end(self) -> None:
        """End without a word, as when killed."""
        self._stored.close()

    def difference(self) -> str:
        """The first difference of files and database from the record; empty if there is none.

        What is in the files is read anew, by what reads them after a crash.
        """
        me = self.me
        found = stored_in(self.folder, told_apart=me.scope.tells_files_apart)
        told = me.disk.value
        for what, real, said in (
            ("acceptedEpoch", epochs_in(self.folder)[0], me.accepted_epoch),
            ("currentEpoch", epochs_in(self.folder)[1], me.current_epoch),
            ("the log", found.log, told.log),
            ("the last zxid", found.zxid, told.zxid),
            ("the database", log_in(self.database), me.tree.log if self.is_running else None),
        ):
            if said is not None and real != said:
                return f"{what} of server {me.sid} is {real}, the server takes it for {said}"
        return ""
