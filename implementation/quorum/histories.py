"""Implementations of the model's `History` that are backed by the data files and the database.

The model keeps two histories per server: the transactions on disk and those applied to the tree. Here, appending,
truncating or replacing a history acts on the real log or database. Only a recent suffix stays in memory, from which
a leader synchronizes learners; the evicted prefix is represented by its last zxid. The model's immutable value is
built lazily, so appending takes amortized constant time.
"""

from collections import deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from typing import TYPE_CHECKING

from zabcheck.formats.jute import JuteReader
from zabcheck.formats.zxids import pack_zxid, unpack_zxid
from zabcheck.implementation.disk.disk_thread import DiskThread
from zabcheck.implementation.wire.quorum_messages import ReceivedSnapshot
from zabcheck.model.transaction import ZERO_ZXID, Txn, Zxid
from zabcheck.model.zookeeper.state.log import CommittedLog, History, Log, Stored
from zabcheck.model.zookeeper.state.writes import Write, announce

if TYPE_CHECKING:
    from concurrent.futures import Future

    from zabcheck.implementation.disk.storage import Storage
    from zabcheck.implementation.replication import StateMachine


def find_evicted_zxid(log: Log) -> Zxid:
    """Return the last zxid of the prefix of ``log`` that is not held in memory."""
    while log.before is not None:
        log = log.before
    return log.zxid


class WindowedHistory(History):
    """A history that keeps at least its last ``keep`` transactions in memory, and only the last zxid of the rest."""

    def __init__(self, keep: int) -> None:
        self._keep = keep
        self._evict_threshold = 2 * keep
        self._txns: list[Txn] = []
        self._evicted_zxid = self._zxid = ZERO_ZXID
        # Number of transactions in _txns that came from a snapshot (Stored.base).
        self._base = 0
        # Built on demand and invalidated by append().
        self._cached_value: Stored | None = None
        super().__init__()

    @property
    def _value(self) -> Stored:
        """The model's immutable view of the transactions held in memory."""
        if self._cached_value is None:
            prefix = Log(last=Txn(self._evicted_zxid, None) if self._evicted_zxid > ZERO_ZXID else None)
            self._cached_value = Stored(prefix.extend(tuple(self._txns)), self._zxid, self._base)
        return self._cached_value

    @_value.setter
    def _value(self, value: Stored) -> None:
        self._cached_value = value
        self._txns = list(value.log)
        self._evicted_zxid = find_evicted_zxid(value.log)
        self._zxid = value.zxid
        self._base = value.base

    @property
    def zxid(self) -> Zxid:
        """The zxid up to which the history is complete."""
        return self._zxid

    def append(self, txn: Txn) -> None:
        if self._cached_value is not None and self._cached_value.files is not None:
            super().append(txn)  # in-process replay tracks the model's Files value
            return
        announce(self, Write.RECORD, txn.zxid)
        self._txns.append(txn)
        self._zxid = max(self._zxid, txn.zxid)
        self._cached_value = None
        if len(self._txns) > self._evict_threshold:
            self._evict_old_txns()

    def _evict_old_txns(self) -> None:
        """Drop all but the last ``keep`` transactions from memory, except those not yet applied to the tree."""
        txns, applied = self._txns, self.get_applied_zxid()
        evict_count = len(txns) - self._keep
        while evict_count > 0 and txns[evict_count - 1].zxid > applied:
            evict_count -= 1
        if evict_count > 0:
            self._evicted_zxid = txns[evict_count - 1].zxid
            self._base = max(self._base - evict_count, 0)
            del txns[:evict_count]
        self._evict_threshold = len(txns) + self._keep

    def get_applied_zxid(self) -> Zxid:
        """Return the last zxid applied to the tree, which bounds eviction."""
        return self._zxid


class CommittedWindow(CommittedLog):
    """The model's `CommittedLog` as a bounded deque, converted to a tuple only when read."""

    def __init__(self, size: int) -> None:
        self._latest: deque[Txn] = deque(maxlen=size)
        super().__init__()

    @property
    def _value(self) -> tuple[Txn, ...]:
        """The model's immutable view of the transactions held in memory."""
        return tuple(self._latest)

    @_value.setter
    def _value(self, value: tuple[Txn, ...]) -> None:
        self._latest.clear()
        self._latest.extend(value)

    def add(self, txn: Txn, size: int) -> None:  # noqa: ARG002 - fixed at construction
        """Append ``txn``, dropping the oldest transaction if the window is full."""
        self._latest.append(txn)


class FileBackedHistory(WindowedHistory):
    """The model's on-disk history, backed by snapshots and the transaction log.

    The model treats `append` as instantly durable. To uphold that, the caller must wait for the future returned by
    `flush_pending` before sending any message. Transactions from the log queue are normally durable already,
    because `write_ahead` wrote them before the model appends them.

    Each write updates the model's value first. That announces it, so that a replay can interrupt it before any file
    changes.

    ``on_appended`` is called with each appended transaction.
    """

    def __init__(
        self, storage: Storage, machine: StateMachine, keep: int, on_appended: Callable[[Txn], None]
    ) -> None:
        super().__init__(keep)
        self.storage = storage
        self.thread = DiskThread(storage, machine)
        # Assigned by PersistentServer, because the tree's history is constructed after this one.
        self.get_tree_zxid: Callable[[], Zxid] = lambda: Zxid(0, 0)
        self._on_appended = on_appended
        # Handed to the disk thread, but not yet appended by the model.
        self._written_ahead: deque[Txn] = deque()
        # Appended by the model, but not yet handed to the disk thread.
        self._unwritten: list[Txn] = []
        # True if the model has appended a written-ahead transaction whose write may still be in progress.
        self._must_await_write = False
        self._last_write: Future[None] | None = None

    def write_ahead(self, txns: tuple[Txn, ...]) -> Future[None]:
        """Start writing transactions that the model will `append` later; the future completes when they are durable."""
        self._written_ahead.extend(txns)
        self._last_write = self.thread.append(txns)
        return self._last_write

    def append(self, txn: Txn) -> None:
        """Record ``txn`` as logged, and queue it for `flush_pending` unless `write_ahead` has already submitted it."""
        super().append(txn)
        if self._written_ahead and self._written_ahead[0] is txn:
            self._written_ahead.popleft()
            self._must_await_write = True
        else:
            self._unwritten.append(txn)
        self._on_appended(txn)

    def get_applied_zxid(self) -> Zxid:
        return self.get_tree_zxid()

    def flush_pending(self) -> Future[None] | None:
        """Start writing appended transactions; return the future to await before sending, if there is one."""
        if self._unwritten:
            batch, self._unwritten = tuple(self._unwritten), []
            self._last_write = self.thread.append(batch)
        elif not self._must_await_write:
            return None
        self._must_await_write = False
        return self._last_write

    def wait(self) -> None:
        """Block until all appended transactions are durable and the disk thread is idle."""
        if (future := self.flush_pending()) is not None:
            future.result()
        self.thread.wait()

    def get_snapshot_zxid(self) -> Zxid:
        """Return the zxid of the newest snapshot file, once the submitted writes are complete."""
        self.wait()
        return unpack_zxid(self.storage.read_snapshot_zxid())

    def find_record(self, zxid: Zxid) -> Zxid:
        """Return ``zxid``, or that of the next record if the log files lack it, once the writes are complete."""
        self.wait()
        return unpack_zxid(self.storage.find_record(pack_zxid(zxid)))

    def records_for(self, peer: Zxid, until: Zxid) -> tuple[Txn, ...]:
        """Return the log records that determine how to sync a learner at zxid ``peer``; see `find_sync_records`."""
        return self.storage.read_sync_records(pack_zxid(peer), pack_zxid(until))

    def has_logged_all(self, tree: Stored, records: tuple[Txn, ...]) -> bool:  # noqa: ARG002 - checked on disk
        """Return whether the log holds exactly the tree's transactions from the first of ``records`` onward."""
        return self.storage.is_log_complete_after(pack_zxid(records[0].zxid))

    def has(self, zxid: Zxid) -> bool:
        """Return whether the history contains ``zxid``, reading the log if it has been evicted from memory."""
        if zxid <= self._evicted_zxid:
            return zxid == self._evicted_zxid or self.storage.log_contains(pack_zxid(zxid))
        return super().has(zxid)

    def truncate(self, zxid: Zxid, *, snapshots: bool = True) -> None:
        """Durably remove the transactions after ``zxid`` and, with ``snapshots``, the snapshots taken after it."""
        if zxid >= self._evicted_zxid:
            super().truncate(zxid, snapshots=snapshots)
        else:
            self._value = Stored(Log(last=Txn(zxid, None)), zxid)
        self.wait()
        self._written_ahead.clear()
        self.thread.submit(self.storage.truncate, pack_zxid(zxid), snapshots=snapshots).result()

    def take_snapshot(self, tree: Stored) -> None:
        super().take_snapshot(tree)
        self._write_snapshot(tree)

    def _write_snapshot(self, tree: Stored) -> None:
        """Write a snapshot of the database, blocking until it is durable.

        The model takes this snapshot before it updates ``currentEpoch``. A crash can occur between the two, so the
        ``updatingEpoch`` marker is written first, in the releases that use it.
        """
        self.wait()
        self.thread.submit(self.storage.write_epoch_marker).result()
        self.thread.write_snapshot(tree.zxid)
        self.storage.base_zxid = pack_zxid(tree.zxid)

    def replace_snapshot(self, tree: Stored) -> None:
        """Write a snapshot of the database, then durably delete the snapshots with higher zxids."""
        super().replace_snapshot(tree)
        delete_later = partial(self.storage.delete_snapshots_after, pack_zxid(tree.zxid))
        # Autopurge keeps the highest zxids, so several later snapshots would make it delete the new one.
        self.thread.submit(delete_later, keep_newest=True).result()
        self._write_snapshot(tree)
        self.thread.submit(delete_later).result()


class AppliedHistory(WindowedHistory):
    """The model's applied history, backed by the database: appending a transaction applies it."""

    def __init__(self, machine: StateMachine, disk: FileBackedHistory, keep: int) -> None:
        super().__init__(keep)
        self.machine = machine
        self._disk = disk
        # Set by restore(), so that the model's assignment at startup does not load the database a second time.
        self._is_loaded = False
        self._applying_committed = False
        # Called before the tree takes on state that is not known to be committed, which clients must never observe.
        # QuorumPeer assigns RoleManager.stop_serving.
        self.on_uncommitted_change: Callable[[], None] = lambda: None

    def restore(self) -> None:
        """Load the database and the on-disk history from the data files at startup."""
        self._disk.value = self._disk.storage.restore(self.machine, self._keep)
        self._is_loaded = True

    @property
    def value(self) -> Stored:
        """The history as a model value. Assigning it reloads the database, from a received snapshot or from disk."""
        return self._value

    @value.setter
    def value(self, value: Stored) -> None:
        self.on_uncommitted_change()
        if isinstance(value, ReceivedSnapshot):
            self.machine.deserialize(JuteReader("SNAP", value.body), pack_zxid(value.zxid))
            value = Stored(value.log, value.zxid)
        elif not self._is_loaded:
            self._disk.wait()
            self._disk.storage.restore(self.machine, 1)
        self._is_loaded = False
        self._value = value

    def append(self, txn: Txn) -> None:
        """Apply ``txn`` to the database. Outside `applying_committed`, call ``on_uncommitted_change`` first."""
        if not self._applying_committed:
            self.on_uncommitted_change()
        self.machine.apply(pack_zxid(txn.zxid), txn.value)
        super().append(txn)

    @contextmanager
    def applying_committed(self) -> Iterator[None]:
        """Treat the transactions appended within the ``with`` block as committed, so that clients stay connected."""
        self._applying_committed = True
        try:
            yield
        finally:
            self._applying_committed = False
