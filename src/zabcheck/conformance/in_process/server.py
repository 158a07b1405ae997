"""One in-process server: model state backed by real files and a database, without sockets, clocks or threads."""

from collections.abc import Callable
from typing import TYPE_CHECKING

from zabcheck.conformance.in_process.writes import reconstruct_log
from zabcheck.formats.zxids import pack_zxid, unpack_zxid
from zabcheck.implementation.clients.database import Database
from zabcheck.implementation.disk.log_files import TransactionLog
from zabcheck.implementation.disk.snapshot_files import list_snapshots, load_newest_snapshot
from zabcheck.implementation.disk.storage import read_epoch_files
from zabcheck.implementation.quorum.histories import FileBackedHistory
from zabcheck.implementation.quorum.persistent_state import PersistentServer
from zabcheck.model.zookeeper.state.log import History, Stored, make_log
from zabcheck.model.zookeeper.state.messages import Role
from zabcheck.model.zookeeper.state.storage import Files
from zabcheck.model.zookeeper.state.writes import Write

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.implementation.peer_configuration import PeerConfiguration
    from zabcheck.model.transaction import Zxid
    from zabcheck.model.zookeeper.scope import Scope
    from zabcheck.model.zookeeper.state.log import Log
    from zabcheck.model.zookeeper.state.messages import Notification

# Large enough to keep every transaction in memory for comparison with the model.
COMMITTED_LOG_SIZE = 1 << 20


def read_stored_state(folder: Path, *, separate_files: bool) -> Stored:
    """Read a data directory as a model value, like ``FileTxnSnapLog.restore``.

    The result keeps the snapshot and the log separate only if ``separate_files`` is set.
    """
    database = Database()
    base = load_newest_snapshot(folder, database) or 0
    records = make_log(*TransactionLog(folder).read())
    stored = Files(records, reconstruct_log(database), unpack_zxid(base)).restore()
    return stored if separate_files else Stored(stored.log, stored.zxid, stored.base)


class FineStorageHistory(FileBackedHistory):
    """On-disk history for scopes that model snapshots and logs separately. Log queries use the model's state."""

    get_snapshot_zxid = History.get_snapshot_zxid
    find_record = History.find_record
    records_for = History.records_for
    has_logged_all = History.has_logged_all

    def leave_partial(self, write: Write, zxid: Zxid, disk: Stored) -> None:
        """Leave the files as a crash of Apache ZooKeeper does. The reference server's own writes leave no gap."""
        self.wait()
        if write is Write.SNAPSHOT:
            dict(list_snapshots(self.storage.snap_dir))[pack_zxid(zxid)].write_bytes(b"")
        else:
            records = disk.files.records if disk.files else disk.log
            self.storage.truncate(pack_zxid(zxid), snapshots=False)
            self.storage.append(records.txns[records.truncate(zxid).length :])
        super().leave_partial(write, zxid, disk)


class CoarseStorageHistory(FineStorageHistory):
    """On-disk history for scopes that model snapshots and logs as one sequence, so truncation affects both."""

    def truncate(self, zxid: Zxid, *, snapshots: bool = True) -> None:  # noqa: ARG002 - for every release
        """Remove all log records and snapshots after ``zxid``."""
        super().truncate(zxid, snapshots=True)


class InProcessServer:
    """One incarnation of an in-process server. It recovers only from its files."""

    def __init__(self, configuration: PeerConfiguration, scope: Scope, clock: Callable[[], float]) -> None:
        self.folder = configuration.snap_dir
        self.database = Database()
        history_class = FineStorageHistory if scope.tells_files_apart else CoarseStorageHistory
        self._stored = PersistentServer(
            configuration, self.database, scope, COMMITTED_LOG_SIZE, history_class, clock
        )
        self.tracer = self._stored.tracer
        self.me = me = self._stored.me
        me.role = Role.DOWN
        me.committed_log.value = ()
        self.has_started = False
        # Round and result of the last election, which the model state omits in coarse scopes.
        self.round = 0
        self.elected: Notification | None = None
        self._load_disk()

    def _load_disk(self) -> None:
        """Load the snapshot, log and epochs from the files into the server's state."""
        self._stored.disk.value = read_stored_state(
            self.folder, separate_files=self.me.scope.tells_files_apart
        )
        self._stored.read_epochs()

    @property
    def is_running(self) -> bool:
        """Whether the server's role is anything but DOWN."""
        return self.me.role is not Role.DOWN

    def write_initial_disk(self, log: Log, epoch: int) -> None:
        """Write a log and both epoch files to an empty disk."""
        self._stored.disk.storage.restore(self.database, COMMITTED_LOG_SIZE)
        self._stored.disk.storage.append(log)
        self._stored.disk.storage.write_epochs(epoch, epoch)
        self._load_disk()

    def on_started(self) -> None:
        """Begin tracing, after the model's transition has started the server."""
        self.has_started = True
        self._stored.start_tracing()

    def persist(self) -> None:
        """Wait until the pending log and epoch writes are on disk, and flush the trace."""
        self.tracer.trace_state_changes(self.me)
        self._stored.disk.wait()
        if (future := self._stored.write_epochs()) is not None:
            future.result()
        self.tracer.flush()

    def close(self) -> None:
        """Close the files without a shutdown event, as if the process had been killed."""
        self._stored.close()

    def find_disk_mismatch(self) -> str:
        """Describe the first mismatch between the files or database and the server's state; empty if there is none.

        The files are re-read with the crash recovery code.
        """
        me = self.me
        on_disk = read_stored_state(self.folder, separate_files=me.scope.tells_files_apart)
        in_memory = me.disk.value
        # A database shows neither the order of its transactions nor their repetition.
        applied = make_log(*sorted(dict.fromkeys(me.tree.log), key=lambda txn: txn.zxid))
        for label, actual, expected in (
            ("acceptedEpoch", read_epoch_files(self.folder)[0], me.accepted_epoch),
            ("currentEpoch", read_epoch_files(self.folder)[1], me.current_epoch),
            ("the log", on_disk.log, in_memory.log),
            ("the last zxid", on_disk.zxid, in_memory.zxid),
            ("the database", reconstruct_log(self.database), applied if self.is_running else None),
        ):
            if expected is not None and actual != expected:
                return f"on server {me.sid}, {label} is {actual}, but the protocol state has {expected}"
        return ""
