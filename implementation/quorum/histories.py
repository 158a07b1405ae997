"""The two histories of a server as they are in a process: the log on disk, and the database that the tree is.

The functions of the model append, cut and replace; here that reaches files and the database. In memory only the end
is kept, of which a leader sends what learners lack; the beginning stands as one number, below which nothing is cut
without reading the disk. A value of the model is made of it when somebody looks, so that appending costs little.
"""

from __future__ import annotations

from collections import deque
from contextlib import contextmanager
from typing import TYPE_CHECKING

from zabcheck.formats.jute import JuteReader
from zabcheck.formats.zxids import pack_zxid
from zabcheck.implementation.disk.disk_thread import DiskThread
from zabcheck.implementation.wire.quorum_messages import ReceivedSnapshot
from zabcheck.model.transaction import ZERO_ZXID, Txn, Zxid
from zabcheck.model.zookeeper.state.log import CommittedLog, History, Log, Stored

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from concurrent.futures import Future

    from zabcheck.implementation.disk.storage import Storage
    from zabcheck.implementation.replication import StateMachine


def find_evicted_zxid(log: Log) -> Zxid:
    """The last zxid of a log that is not in memory."""
    while log.before is not None:
        log = log.before
    return log.zxid


class WindowedHistory(History):
    """A history of a running server: its end, of at least ``keep`` transactions, and the last zxid before that."""

    def __init__(self, keep: int) -> None:
        self._keep = keep
        self._evict_threshold = 2 * keep
        self._txns: list[Txn] = []
        self._evicted_zxid = self._zxid = ZERO_ZXID
        self._base = 0
        self._cached_value: Stored | None = None
        """the value, if it was looked at since the last change"""
        super().__init__()

    @property
    def _value(self) -> Stored:
        if self._cached_value is None:
            before = Log(last=Txn(self._evicted_zxid, None) if self._evicted_zxid > ZERO_ZXID else None)
            self._cached_value = Stored(before.extend(tuple(self._txns)), self._zxid, self._base)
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
        """The zxid up to which it is complete."""
        return self._zxid

    def append(self, txn: Txn) -> None:
        """Put ``txn`` at the end."""
        if self._cached_value is not None and self._cached_value.files is not None:
            super().append(txn)  # a replay by real servers has the model's own files
            return
        self._txns.append(txn)
        self._zxid = txn.zxid
        self._cached_value = None
        if len(self._txns) > self._evict_threshold:
            self._evict_old_txns()

    def _evict_old_txns(self) -> None:
        """Forget what is old, unless the tree does not have it yet."""
        txns, applied = self._txns, self.get_applied_zxid()
        cut = len(txns) - self._keep
        while cut > 0 and txns[cut - 1].zxid > applied:
            cut -= 1
        if cut > 0:
            self._evicted_zxid = txns[cut - 1].zxid
            self._base = max(self._base - cut, 0)
            del txns[:cut]
        self._evict_threshold = len(txns) + self._keep

    def get_applied_zxid(self) -> Zxid:
        """The last transaction of the tree."""
        return self._zxid


class CommittedWindow(CommittedLog):
    """The latest committed transactions of a running server, which are a value of the model when somebody looks."""

    def __init__(self, size: int) -> None:
        self._latest: deque[Txn] = deque(maxlen=size)
        super().__init__()

    @property
    def _value(self) -> tuple[Txn, ...]:
        return tuple(self._latest)

    @_value.setter
    def _value(self, value: tuple[Txn, ...]) -> None:
        self._latest.clear()
        self._latest.extend(value)

    def add(self, txn: Txn, size: int) -> None:  # noqa: ARG002 - the size does not change
        """Put ``txn`` at the end."""
        self._latest.append(txn)


class DiskHistory(WindowedHistory):
    """Snapshot and log. What is appended is written at the latest before the server says anything to anybody.

    The log thread of the model hands records to the thread that writes before the model's function says that they are
    on disk (`write_ahead`); what else is appended waits for `unsettled`.
    """

    def __init__(
        self, storage: Storage, machine: StateMachine, keep: int, appended: Callable[[Txn], None]
    ) -> None:
        super().__init__(keep)
        self.storage = storage
        self.thread = DiskThread(storage, machine)
        self.get_tree_zxid: Callable[[], Zxid] = lambda: Zxid(0, 0)
        self._on_appended = appended
        self._written_ahead: deque[Txn] = deque()
        self._unwritten: list[Txn] = []
        self._must_await_write = False
        """true while the thread may be writing something that is called on disk"""
        self._last_write: Future[None] | None = None

    def write_ahead(self, txns: tuple[Txn, ...]) -> Future[None]:
        """Let the thread write records that are not called on disk yet."""
        self._written_ahead.extend(txns)
        self._last_write = self.thread.append(txns)
        return self._last_write

    def append(self, txn: Txn) -> None:
        """Call ``txn`` on disk."""
        if self._written_ahead and self._written_ahead[0] is txn:
            self._written_ahead.popleft()
            self._must_await_write = True
        else:
            self._unwritten.append(txn)
        super().append(txn)
        self._on_appended(txn)

    def get_applied_zxid(self) -> Zxid:
        """The last transaction of the tree."""
        return self.get_tree_zxid()

    def flush_pending(self) -> Future[None] | None:
        """The write that must be over before anything is sent, if there is one."""
        if self._unwritten:
            batch, self._unwritten = tuple(self._unwritten), []
            self._last_write = self.thread.append(batch)
        elif not self._must_await_write:
            return None
        self._must_await_write = False
        return self._last_write

    def wait(self) -> None:
        """Wait until all is written."""
        if (future := self.flush_pending()) is not None:
            future.result()
        self.thread.wait()

    def records_for(self, peer: Zxid, until: Zxid) -> tuple[Txn, ...]:
        """The few records of the log that decide how it is sent; the last may stand for many."""
        return self.storage.read_sync_records(pack_zxid(peer), pack_zxid(until))

    def has_logged_all(self, tree: Stored, records: tuple[Txn, ...]) -> bool:  # noqa: ARG002 - the storage knows
        """True if the log has all that the tree has from the first of these records on, and no more."""
        return self.storage.is_log_complete_after(pack_zxid(records[0].zxid))

    def has(self, zxid: Zxid) -> bool:
        """True if the transaction ``zxid`` is there."""
        if zxid <= self._evicted_zxid:
            return zxid == self._evicted_zxid or self.storage.log_contains(pack_zxid(zxid))
        return super().has(zxid)

    def truncate(self, zxid: Zxid, *, snapshots: bool = True) -> None:
        """Drop everything later than ``zxid``, from snapshots too or from the log alone."""
        self.wait()
        self._written_ahead.clear()
        self.thread.submit(self.storage.truncate, pack_zxid(zxid), snapshots=snapshots).result()
        if zxid >= self._evicted_zxid:
            super().truncate(zxid, snapshots=snapshots)
        else:
            self._value = Stored(Log(last=Txn(zxid, None)), zxid)

    def take_snapshot(self, tree: Stored) -> None:
        """Put a snapshot of the tree on disk; it is there on return.

        The model does so before it writes the current epoch, and a crash may come between.
        """
        self.wait()
        self.thread.submit(self.storage.write_epoch_marker).result()
        self.thread.write_snapshot(tree.zxid)
        self.storage.base_zxid = pack_zxid(tree.zxid)
        super().take_snapshot(tree)


class AppliedHistory(WindowedHistory):
    """The applied history, which is the database itself."""

    def __init__(self, machine: StateMachine, disk: DiskHistory, keep: int) -> None:
        super().__init__(keep)
        self.machine = machine
        self._disk = disk
        self._is_loaded = False
        self._applying_committed = False
        self.on_uncommitted_change: Callable[[], None] = lambda: None
        """called before the tree takes what is not known to be committed, of which no client may hear"""

    def restore(self) -> None:
        """Read the database from the disk, at the start."""
        self._disk.value = self._disk.storage.restore(self.machine, self._keep)
        self._is_loaded = True

    @property
    def value(self) -> Stored:
        """The whole value."""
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
        """Apply ``txn``."""
        if not self._applying_committed:
            self.on_uncommitted_change()
        self.machine.apply(pack_zxid(txn.zxid), txn.value)
        super().append(txn)

    @contextmanager
    def applying_committed(self) -> Iterator[None]:
        """Take all that is applied inside for committed."""
        self._applying_committed = True
        try:
            yield
        finally:
            self._applying_committed = False
