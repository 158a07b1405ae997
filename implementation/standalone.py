"""A server alone: what is prepared is written to disk, and then applied (``ZooKeeperServerMain``).

Nothing is agreed on here, so there is no decision of the protocol: the order of transactions is that in which
requests come. One flush to the disk serves all transactions that came while the last one was under way.
"""

from __future__ import annotations

import asyncio
from collections import deque
from functools import partial
from typing import TYPE_CHECKING

from zabcheck.formats.zxids import pack_zxid, unpack_zxid
from zabcheck.implementation.clients.client_port import ClientPort
from zabcheck.implementation.clients.database import Database
from zabcheck.implementation.disk.disk_thread import DiskThread, SyncRequestProcessor
from zabcheck.implementation.disk.storage import Storage
from zabcheck.implementation.errors import ServerError
from zabcheck.model.transaction import Txn
from zabcheck.model.zookeeper.catalog.versions import FIXED

if TYPE_CHECKING:
    from collections.abc import Callable

    from zabcheck.implementation.configuration import ServerConfiguration
    from zabcheck.implementation.replication import Request


class StandaloneServer:
    """The `replication.Replication` of a server without others; `run` is its whole life.

    One task takes calls from a queue, as in a peer. It owns the order, and all that waits for the disk or for an
    answer.
    """

    role = "standalone"
    epoch = 0
    server_id = 0

    def __init__(self, configuration: ServerConfiguration, release: str = FIXED) -> None:
        self.configuration = configuration
        self.database = Database(tick=configuration.tick_ms, release=release)
        self._inbox: asyncio.Queue[Callable[[], None]] = asyncio.Queue()
        self._serving = False
        self._zxid = 0
        self._to_log: deque[Txn] = deque()
        self._stop = asyncio.Event()

    @property
    def last_seen_zxid(self) -> int:
        """The zxid of the last transaction, applied or not."""
        return self._zxid

    def is_serving(self) -> bool:
        """True while clients are served."""
        return self._serving

    def submit(self, request: Request) -> None:
        """Ask for a write."""
        self._inbox.put_nowait(partial(self._prepare_and_enqueue, request))

    def touch_session(self, session: int, timeout: int) -> None:
        """Note that a client was heard of."""
        self.database.touch_session(session, timeout)

    def revalidate_session(self, session: int, timeout: int, answer: Callable[[bool], None]) -> None:
        """Answer whether a session is alive."""
        answer(self.database.touch_session(session, timeout))

    def stop(self) -> None:
        """End `run`; to be called in its loop."""
        self._stop.set()

    async def run(self, log: Callable[[str], None] = lambda _: None) -> None:
        """Start, serve until `stop`, and end; ``told`` hears when clients may come, and of the end."""
        thread = DiskThread(Storage(self.configuration, uses_epoch_marker=False), self.database)
        try:
            self._load_database(thread)
            await self._serve(thread, log)
        finally:
            thread.close()
        log(f"stopped at zxid 0x{self.database.last_zxid:x}")

    def _load_database(self, thread: DiskThread) -> None:
        try:
            thread.storage.restore(self.database, keep=1)
        except OSError as error:
            raise ServerError(f"cannot read {error.filename}: {error.strerror}") from error
        self._zxid = self.database.last_zxid
        thread.txns_since_snapshot = thread.storage.replayed_count
        self.database.start_leading()

    async def _serve(self, thread: DiskThread, told: Callable[[str], None]) -> None:
        clients = self.configuration.clients
        port = ClientPort(self.database, self, clients)
        port.log = told
        self._serving = True
        number = await port.start()
        tasks = [
            asyncio.create_task(task)
            for task in (self._process_requests(thread), self._run_expiry_loop(), self._stop.wait())
        ]
        told(
            f"serving clients on {clients.host}:{number}, standalone, zxid 0x{self._zxid:x}, "
            f"{thread.storage.replayed_count} transactions replayed"
        )
        try:
            done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        finally:
            self._serving = False
            await port.stop()
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)
        for task in done:
            if (failure := task.exception()) is not None:
                raise ServerError(f"the server stopped: {failure}") from failure

    async def _process_requests(self, thread: DiskThread) -> None:
        """Let requests pass through Prep, Sync and Final."""
        sync = SyncRequestProcessor(
            lambda: self._to_log,
            thread.append,
            thread,
            self.configuration.snap_count,
            lambda txns: self._inbox.put_nowait(partial(sync.finish_flush, txns, self._apply_logged)),
        )
        while True:
            (await self._inbox.get())()
            while not self._inbox.empty():
                self._inbox.get_nowait()()
            sync.maybe_start_snapshot(unpack_zxid(self.database.last_zxid))
            sync.start_flush()

    def _prepare_and_enqueue(self, request: Request) -> None:
        """Let a transaction be the next."""
        entry = self.database.prepare(request)
        self._zxid += 1
        self._to_log.append(Txn(unpack_zxid(self._zxid), entry))

    def _apply_logged(self, txn: Txn) -> None:
        """Apply the next transaction, and so answer (``FinalRequestProcessor``)."""
        self._to_log.popleft()
        self.database.apply(pack_zxid(txn.zxid), txn.value)

    async def _run_expiry_loop(self) -> None:
        while True:
            await asyncio.sleep(self.configuration.tick_ms / 1000)
            for request in self.database.collect_expiry_requests():
                self.submit(request)
