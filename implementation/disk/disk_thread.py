"""The thread that writes a server's files, and the batches of transactions that it is given."""

from __future__ import annotations

import asyncio
from concurrent.futures import Future, ThreadPoolExecutor
from typing import TYPE_CHECKING, ParamSpec

from zabcheck.formats.zxids import pack_zxid
from zabcheck.implementation.disk.snapshot_files import pick_snapshot_threshold

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from zabcheck.implementation.disk.storage import Storage
    from zabcheck.implementation.replication import StateMachine
    from zabcheck.model.transaction import Txn, Zxid

P = ParamSpec("P")


class DiskThread:
    """The owner of a storage. Once it has failed it writes nothing more; a second thread writes snapshots beside it."""

    def __init__(self, storage: Storage, machine: StateMachine) -> None:
        self.storage = storage
        self.txns_since_snapshot = 0
        """transactions that were handed over since the last snapshot"""
        self._machine = machine
        self._write_pool = ThreadPoolExecutor(1, "disk")
        self._snapshot_pool = ThreadPoolExecutor(1, "snapshot")
        self._last_snapshot: Future[None] | None = None
        """the last one that was begun beside all else"""
        self._failure: Exception | None = None

    def submit(self, do: Callable[P, None], *args: P.args, **options: P.kwargs) -> Future[None]:
        """Let the thread do something, unless anything before has failed: then this fails too."""

        def job() -> None:
            if self._failure is not None:
                raise self._failure
            try:
                do(*args, **options)
            except Exception as error:
                self._failure = error
                raise

        return self._write_pool.submit(job)

    def append(self, txns: tuple[Txn, ...]) -> Future[None]:
        """Let it write records."""
        self.txns_since_snapshot += len(txns)
        return self.submit(self.storage.append, txns)

    def raise_if_failed(self) -> None:
        """Raise what went wrong, if something did."""
        if self._failure is not None:
            raise self._failure

    def write_snapshot(self, at: Zxid) -> None:
        """Write a snapshot of the database of now; it is there on return."""
        self.submit(self.storage.write_snapshot, pack_zxid(at), self._machine.serialize()).result()
        self.submit(self.storage.roll_log).result()
        self.txns_since_snapshot = 0

    def start_background_snapshot(self, at: Zxid) -> bool:
        """Write the same beside all else; ``False`` if one is still being written."""
        if self._last_snapshot is not None:
            if not self._last_snapshot.done():
                return False
            self._last_snapshot.result()  # it failed: better no server than one whose log grows for ever
        self.submit(self.storage.roll_log)
        self._last_snapshot = self._snapshot_pool.submit(
            self.storage.write_snapshot, pack_zxid(at), self._machine.serialize()
        )
        self.txns_since_snapshot = 0
        return True

    def wait(self) -> None:
        """Wait until all is written."""
        self.submit(lambda: None).result()
        if self._last_snapshot is not None:
            self._last_snapshot.result()

    def close(self) -> None:
        """Write all that was handed over, and end the threads."""
        self._write_pool.shutdown()
        self._snapshot_pool.shutdown()
        self.storage.close()


class SyncRequestProcessor:
    """The log thread: it writes all that waits for it at once, and now and then has a snapshot taken.

    It owns the one write that may be under way. The caller owns what waits, and takes from it what is handed on.
    ``flushed`` is called in the loop when a write is over.
    """

    def __init__(
        self,
        waiting: Callable[[], Sequence[Txn]],
        write: Callable[[tuple[Txn, ...]], Future[None]],
        thread: DiskThread,
        snapshot_after: int,
        flushed: Callable[[tuple[Txn, ...]], None],
    ) -> None:
        self._get_queued = waiting
        self._write = write
        self._thread = thread
        self._snap_count = snapshot_after
        self._snapshot_threshold = pick_snapshot_threshold(snapshot_after)
        self._on_flushed = flushed
        self._is_flushing = False

    def start_flush(self) -> None:
        """Begin to write what waits."""
        if not self._is_flushing and (batch := tuple(self._get_queued())):
            self._is_flushing = True
            loop = asyncio.get_running_loop()
            self._write(batch).add_done_callback(lambda _: loop.call_soon_threadsafe(self._on_flushed, batch))

    def finish_flush(self, txns: tuple[Txn, ...], following: Callable[[Txn], None]) -> None:
        """Hand on the transactions that are on disk now and still wait for that."""
        self._is_flushing = False
        self._thread.raise_if_failed()
        for txn in txns:
            if (waiting := self._get_queued()) and waiting[0] is txn:
                following(txn)

    def maybe_start_snapshot(self, at: Zxid) -> bool:
        """Take a snapshot now and then, so that a start is quick (``snapCount``); no matter of the protocol."""
        if (
            self._thread.txns_since_snapshot < self._snapshot_threshold
            or not self._thread.start_background_snapshot(at)
        ):
            return False
        self._snapshot_threshold = pick_snapshot_threshold(self._snap_count)
        return True
