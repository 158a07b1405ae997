"""The two histories of a server as they are in a process: the log on disk, and the database that the tree is.

The functions of the model append, cut and replace; here that reaches files and the database. In memory only the end
is kept, of which a leader sends what learners lack; the beginning stands as one number, below which nothing is cut
without reading the disk. A value of the model is made of it when somebody looks, so that appending costs little.
"""

from __future__ import annotations

from collections import deque
from contextlib import contextmanager
from typing import TYPE_CHECKING

from zabcheck.formats.jute import Cursor
from zabcheck.formats.zxids import number
from zabcheck.implementation.disk.disk_thread import DiskThread
from zabcheck.implementation.wire.quorum_messages import ReceivedTree
from zabcheck.model.transaction import NONE, Txn, Zxid
from zabcheck.model.zookeeper.state.log import CommittedLog, History, Log, Stored

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from concurrent.futures import Future

    from zabcheck.implementation.disk.storage import Storage
    from zabcheck.implementation.replication import StateMachine


def floor(log: Log) -> Zxid:
    """The last zxid of a log that is not in memory."""
    while log.before is not None:
        log = log.before
    return log.zxid


class LongHistory(History):
    """A history of a running server: its end, of at least ``keep`` transactions, and the last zxid before that."""

    def __init__(self, keep: int) -> None:
        self._keep = keep
        self._limit = 2 * keep
        self._txns: list[Txn] = []
        self._low = self._zxid = NONE
        self._base = 0
        self._made: Stored | None = None
        """the value, if it was looked at since the last change"""
        super().__init__()

    @property
    def _value(self) -> Stored:
        if self._made is None:
            before = Log(last=Txn(self._low, None) if self._low > NONE else None)
            self._made = Stored(before.extend(tuple(self._txns)), self._zxid, self._base)
        return self._made

    @_value.setter
    def _value(self, value: Stored) -> None:
        self._made = value
        self._txns = list(value.log)
        self._low = floor(value.log)
        self._zxid = value.zxid
        self._base = value.base

    @property
    def zxid(self) -> Zxid:
        """The zxid up to which it is complete."""
        return self._zxid

    def append(self, txn: Txn) -> None:
        """Put ``txn`` at the end."""
        if self._made is not None and self._made.files is not None:
            super().append(txn)  # a replay by real servers has the model's own files
            return
        self._txns.append(txn)
        self._zxid = txn.zxid
        self._made = None
        if len(self._txns) > self._limit:
            self._shorten()

    def _shorten(self) -> None:
        """Forget what is old, unless the tree does not have it yet."""
        txns, applied = self._txns, self.applied()
        cut = len(txns) - self._keep
        while cut > 0 and txns[cut - 1].zxid > applied:
            cut -= 1
        if cut > 0:
            self._low = txns[cut - 1].zxid
            self._base = max(self._base - cut, 0)
            del txns[:cut]
        self._limit = len(txns) + self._keep

    def applied(self) -> Zxid:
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


class DiskHistory(LongHistory):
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
        self.tree_zxid: Callable[[], Zxid] = lambda: Zxid(0, 0)
        self._appended = appended
        self._ahead: deque[Txn] = deque()
        self._unwritten: list[Txn] = []
        self._claimed = False
        """true while the thread may be writing something that is called on disk"""
        self._latest: Future[None] | None = None

    def write_ahead(self, txns: tuple[Txn, ...]) -> Future[None]:
        """Let the thread write records that are not called on disk yet."""
        self._ahead.extend(txns)
        self._latest = self.thread.append(txns)
        return self._latest

    def append(self, txn: Txn) -> None:
        """Call ``txn`` on disk."""
        if self._ahead and self._ahead[0] is txn:
            self._ahead.popleft()
            self._claimed = True
        else:
            self._unwritten.append(txn)
        super().append(txn)
        self._appended(txn)

    def applied(self) -> Zxid:
        """The last transaction of the tree."""
        return self.tree_zxid()

    def unsettled(self) -> Future[None] | None:
        """The write that must be over before anything is sent, if there is one."""
        if self._unwritten:
            batch, self._unwritten = tuple(self._unwritten), []
            self._latest = self.thread.append(batch)
        elif not self._claimed:
            return None
        self._claimed = False
        return self._latest

    def wait(self) -> None:
        """Wait until all is written."""
        if (future := self.unsettled()) is not None:
            future.result()
        self.thread.wait()

    def records_for(self, peer: Zxid, until: Zxid) -> tuple[Txn, ...]:
        """The few records of the log that decide how it is sent; the last may stand for many."""
        return self.storage.missed(number(peer), number(until))

    def has_logged_all(self, tree: Stored, records: tuple[Txn, ...]) -> bool:  # noqa: ARG002 - the storage knows
        """True if the log has all that the tree has from the first of these records on, and no more."""
        return self.storage.is_whole_behind(number(records[0].zxid))

    def has(self, zxid: Zxid) -> bool:
        """True if the transaction ``zxid`` is there."""
        if zxid <= self._low:
            return zxid == self._low or self.storage.has(number(zxid))
        return super().has(zxid)

    def truncate(self, zxid: Zxid, *, snapshots: bool = True) -> None:
        """Drop everything later than ``zxid``, from snapshots too or from the log alone."""
        self.wait()
        self._ahead.clear()
        self.thread.submit(self.storage.truncate, number(zxid), snapshots=snapshots).result()
        if zxid >= self._low:
            super().truncate(zxid, snapshots=snapshots)
        else:
            self._value = Stored(Log(last=Txn(zxid, None)), zxid)

    def take_snapshot(self, tree: Stored) -> None:
        """Put a snapshot of the tree on disk; it is there on return.

        The model does so before it writes the current epoch, and a crash may come between.
        """
        self.wait()
        self.thread.submit(self.storage.announce_epoch).result()
        self.thread.save(tree.zxid)
        self.storage.base = number(tree.zxid)
        super().take_snapshot(tree)


class AppliedHistory(LongHistory):
    """The applied history, which is the database itself."""

    def __init__(self, machine: StateMachine, disk: DiskHistory, keep: int) -> None:
        super().__init__(keep)
        self.machine = machine
        self._disk = disk
        self._is_loaded = False
        self._is_committed = False
        self.leaves: Callable[[], None] = lambda: None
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
        self.leaves()
        if isinstance(value, ReceivedTree):
            self.machine.deserialize(Cursor("SNAP", value.body), number(value.zxid))
            value = Stored(value.log, value.zxid)
        elif not self._is_loaded:
            self._disk.wait()
            self._disk.storage.restore(self.machine, 1)
        self._is_loaded = False
        self._value = value

    def append(self, txn: Txn) -> None:
        """Apply ``txn``."""
        if not self._is_committed:
            self.leaves()
        self.machine.apply(number(txn.zxid), txn.value)
        super().append(txn)

    @contextmanager
    def committed(self) -> Iterator[None]:
        """Take all that is applied inside for committed."""
        self._is_committed = True
        try:
            yield
        finally:
            self._is_committed = False
