"""A standalone server, which prepares, logs and applies each request (``ZooKeeperServerMain``).

There is no consensus: transactions are ordered by arrival. A transaction is applied and acknowledged only after it
is durable. All transactions that arrive during one fsync share the next one (group commit).
"""

import asyncio
from collections import deque
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING

from zabcheck.formats.zxids import pack_zxid, unpack_zxid
from zabcheck.implementation.clients.client_port import ClientPort
from zabcheck.implementation.clients.database import Database
from zabcheck.implementation.disk.disk_thread import DiskThread, SyncRequestProcessor
from zabcheck.implementation.disk.storage import Storage
from zabcheck.implementation.errors import ServerError
from zabcheck.implementation.security_settings import refuse_security_settings
from zabcheck.model.transaction import Txn
from zabcheck.model.zookeeper.catalog.versions import FIXED

if TYPE_CHECKING:
    from zabcheck.implementation.configuration import ServerConfiguration
    from zabcheck.implementation.replication import Request


class StandaloneServer:
    """A server without peers, which implements `Replication`. Call `run` once.

    As in `QuorumPeer`, a single task runs callbacks from a queue. Only that task assigns zxids and modifies the
    queue of transactions to be logged.

    Unless ``insecure`` is set, the constructor raises `ServerError` if the configuration needs authentication or TLS.
    """

    role = "standalone"
    server_id = 0

    def __init__(
        self, configuration: ServerConfiguration, release: str = FIXED, *, insecure: bool = False
    ) -> None:
        if not insecure:
            refuse_security_settings(configuration.settings.path, configuration.settings.properties)
        self.configuration = configuration
        self.database = Database(
            tick=configuration.tick_ms,
            release=release,
            extended_types_enabled=configuration.extended_types_enabled,
        )
        self._inbox: asyncio.Queue[Callable[[], None]] = asyncio.Queue()
        self._serving = False
        self._zxid = 0
        self._to_log: deque[Txn] = deque()
        self._stop = asyncio.Event()

    @property
    def last_seen_zxid(self) -> int:
        """The last zxid assigned, whether applied or not."""
        return self._zxid

    def is_serving(self) -> bool:
        return self._serving

    def submit(self, request: Request) -> None:
        """Queue a write request for processing."""
        self._inbox.put_nowait(partial(self._prepare_and_enqueue, request))

    def touch_session(self, session: int, timeout: int) -> None:
        """Extend a session's deadline."""
        self.database.touch_session(session, timeout)

    def revalidate_session(self, session: int, timeout: int, on_result: Callable[[bool], None]) -> None:
        """Extend a session's deadline, and call ``on_result`` with whether the session is alive."""
        on_result(self.database.touch_session(session, timeout))

    def stop(self) -> None:
        """Make `run` return. Must be called on the event loop's thread."""
        self._stop.set()

    async def run(self, log: Callable[[str], None] = lambda _: None) -> None:
        """Load the database and serve until `stop` is called, passing a line to ``log`` on startup and on exit."""
        disk_thread = DiskThread(Storage(self.configuration, uses_epoch_marker=False), self.database)
        try:
            self._load_database(disk_thread)
            await self._serve(disk_thread, log)
        finally:
            disk_thread.close()
        log(f"stopped at zxid 0x{self.database.last_zxid:x}")

    def _load_database(self, disk_thread: DiskThread) -> None:
        try:
            disk_thread.storage.restore(self.database, keep=1)
        except OSError as error:
            raise ServerError(f"cannot read {error.filename}: {error.strerror}") from error
        self._zxid = self.database.last_zxid
        disk_thread.txns_since_snapshot = disk_thread.storage.replayed_count
        self.database.start_leading()

    async def _serve(self, disk_thread: DiskThread, log: Callable[[str], None]) -> None:
        """Serve clients until `stop` is called; raise `ServerError` if request processing fails."""
        clients = self.configuration.clients
        port = ClientPort(self.database, self, clients)
        port.log = log
        self._serving = True
        port_number = await port.start()
        tasks = [
            asyncio.create_task(task)
            for task in (self._process_requests(disk_thread), self._run_expiry_loop(), self._stop.wait())
        ]
        log(
            f"serving clients on {clients.host}:{port_number}, standalone, zxid 0x{self._zxid:x}, "
            f"{disk_thread.storage.replayed_count} transactions replayed"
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

    async def _process_requests(self, disk_thread: DiskThread) -> None:
        """Run the Prep, Sync and Final request processor pipeline until cancelled."""
        sync = SyncRequestProcessor(
            lambda: self._to_log,
            disk_thread.append,
            disk_thread,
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
        """Convert a request to a transaction, assign the next zxid and queue it for logging."""
        entry = self.database.prepare(request)
        self._zxid += 1
        self._to_log.append(Txn(unpack_zxid(self._zxid), entry))

    def _apply_logged(self, txn: Txn) -> None:
        """Apply a durable transaction, which also responds to its client (``FinalRequestProcessor``)."""
        self._to_log.popleft()
        self.database.apply(pack_zxid(txn.zxid), txn.value)

    async def _run_expiry_loop(self) -> None:
        """Once per tick, submit the requests that close expired sessions and delete empty containers."""
        while True:
            await asyncio.sleep(self.configuration.tick_ms / 1000)
            for request in self.database.collect_expiry_requests():
                self.submit(request)
