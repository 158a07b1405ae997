"""Runs disk writes off the event loop, and batches log writes for group commit."""

import asyncio
from collections.abc import Callable, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from typing import TYPE_CHECKING

from zabcheck.formats.zxids import pack_zxid
from zabcheck.implementation.disk.snapshot_files import pick_snapshot_threshold

if TYPE_CHECKING:
    from zabcheck.implementation.disk.storage import Storage
    from zabcheck.implementation.replication import StateMachine
    from zabcheck.model.transaction import Txn, Zxid


class DiskThread:
    """Executes the writes to a `Storage` on one thread, in submission order.

    After a write fails, every later one fails with the same error, so the log never has a gap. Background snapshots
    are written by a second thread.
    """

    def __init__(self, storage: Storage, machine: StateMachine) -> None:
        self.storage = storage
        self.txns_since_snapshot = 0
        self._machine = machine
        self._write_pool = ThreadPoolExecutor(1, "disk")
        self._snapshot_pool = ThreadPoolExecutor(1, "snapshot")
        # The most recent background snapshot.
        self._last_snapshot: Future[None] | None = None
        self._failure: Exception | None = None

    def submit[**P](self, function: Callable[P, None], *args: P.args, **kwargs: P.kwargs) -> Future[None]:
        """Schedule ``function`` on the disk thread. The future fails if this or any earlier write fails."""

        def job() -> None:
            if self._failure is not None:
                raise self._failure
            try:
                function(*args, **kwargs)
            except Exception as error:
                self._failure = error
                raise

        return self._write_pool.submit(job)

    def append(self, txns: tuple[Txn, ...]) -> Future[None]:
        """Schedule an append to the log. The future completes when the transactions are durable."""
        self.txns_since_snapshot += len(txns)
        return self.submit(self.storage.append, txns)

    def raise_if_failed(self) -> None:
        """Re-raise the first write error, if there was one."""
        if self._failure is not None:
            raise self._failure

    def write_snapshot(self, zxid: Zxid) -> None:
        """Write a snapshot of the current database and roll the log, blocking until both are durable."""
        self.submit(self.storage.write_snapshot, pack_zxid(zxid), self._machine.serialize()).result()
        self.submit(self.storage.roll_log).result()
        self.txns_since_snapshot = 0

    def start_background_snapshot(self, zxid: Zxid) -> bool:
        """Roll the log and start writing a snapshot; return ``False`` if the previous one is still in progress."""
        if self._last_snapshot is not None:
            if not self._last_snapshot.done():
                return False
            self._last_snapshot.result()  # re-raise a failure: without snapshots the log grows without bound
        self.submit(self.storage.roll_log)
        self._last_snapshot = self._snapshot_pool.submit(
            self.storage.write_snapshot, pack_zxid(zxid), self._machine.serialize()
        )
        self.txns_since_snapshot = 0
        return True

    def wait(self) -> None:
        """Block until all submitted writes and the background snapshot have finished; raise if one failed."""
        self.submit(lambda: None).result()
        if self._last_snapshot is not None:
            self._last_snapshot.result()

    def close(self) -> None:
        """Finish all submitted writes, stop the threads and close the storage."""
        self._write_pool.shutdown()
        self._snapshot_pool.shutdown()
        self.storage.close()


class SyncRequestProcessor:
    """Writes queued transactions to the log in batches (group commit), and triggers periodic snapshots.

    At most one batch is in flight. The caller owns the queue, and removes each transaction when it is reported
    durable.

    Args:
        get_queued: Returns the transactions that wait to be logged, oldest first.
        write: Starts writing a batch; the future completes after the fsync.
        thread: The disk thread that ``write`` uses.
        snap_count: The approximate number of transactions between snapshots.
        on_flushed: Called on the event loop when a write ends, even in failure. It must arrange a call to
            `finish_flush`.
    """

    def __init__(
        self,
        get_queued: Callable[[], Sequence[Txn]],
        write: Callable[[tuple[Txn, ...]], Future[None]],
        thread: DiskThread,
        snap_count: int,
        on_flushed: Callable[[tuple[Txn, ...]], None],
    ) -> None:
        self._get_queued = get_queued
        self._write = write
        self._thread = thread
        self._snap_count = snap_count
        self._snapshot_threshold = pick_snapshot_threshold(snap_count)
        self._on_flushed = on_flushed
        self._is_flushing = False

    def start_flush(self) -> None:
        """Start writing all queued transactions as one batch, unless a batch is already in flight."""
        if not self._is_flushing and (batch := tuple(self._get_queued())):
            self._is_flushing = True
            loop = asyncio.get_running_loop()
            self._write(batch).add_done_callback(lambda _: loop.call_soon_threadsafe(self._on_flushed, batch))

    def finish_flush(self, txns: tuple[Txn, ...], on_durable: Callable[[Txn], None]) -> None:
        """Call ``on_durable`` for each transaction of a written batch that is still at the head of the queue.

        Raises the write error if the batch failed, so that it is never acknowledged. The queue may have changed
        during the write, for example after a role change.
        """
        self._is_flushing = False
        self._thread.raise_if_failed()
        for txn in txns:
            if (queued := self._get_queued()) and queued[0] is txn:
                on_durable(txn)

    def maybe_start_snapshot(self, zxid: Zxid) -> bool:
        """Start a background snapshot if enough transactions have been logged (``snapCount``); return whether it did.

        These snapshots only shorten recovery; the protocol does not depend on them.
        """
        if (
            self._thread.txns_since_snapshot < self._snapshot_threshold
            or not self._thread.start_background_snapshot(zxid)
        ):
            return False
        self._snapshot_threshold = pick_snapshot_threshold(self._snap_count)
        return True
