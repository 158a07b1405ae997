"""The servers and clients of one schedule. Unlike those of a replay, they do not assume that the model is right."""

from collections.abc import Callable, Collection
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from kazoo.client import KazooClient

from zabcheck.conformance.apache.client import CLIENT_ERRORS, WriteClients
from zabcheck.conformance.apache.ensemble import DebuggedEnsemble
from zabcheck.conformance.apache.server import BREAKPOINT_TIMEOUT
from zabcheck.conformance.builds.activity import IdleClock
from zabcheck.conformance.in_process.client import HISTORY_FILE
from zabcheck.conformance.in_process.writes import get_znode_path
from zabcheck.conformance.recipes.driver import SILENT_LOGGER
from zabcheck.implementation.errors import ServerError
from zabcheck.implementation.local.layout import HOST

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.model.configuration import Configuration
    from zabcheck.model.zookeeper.scope import Scope

# Idle seconds to wait for an event that involves one of the servers' timers, such as an election's retries.
LONG_WAIT = 10.0
# Idle seconds to wait for an event that needs only CPU time.
SHORT_WAIT = 1.0


@dataclass(frozen=True)
class Read:
    """A client's attempt to list the znodes of one server during the schedule."""

    sid: int
    # None if the server did not answer.
    znodes: frozenset[str] | None
    # The writes that had been acknowledged when the read began.
    acknowledged: frozenset[str]


class ScheduleClients(WriteClients):
    """Clients that connect only when they have a request, and wait in idle time."""

    def __init__(self, port: Callable[[int], int], history: Path, clock: IdleClock) -> None:
        super().__init__(port, history)
        self._clock = clock
        self.reads: list[Read] = []

    @property
    def written(self) -> list[str]:
        """The znodes that the schedule tried to create, in order."""
        return [get_znode_path(number) for number in self._writes]

    @property
    def acknowledged(self) -> frozenset[str]:
        """The znodes whose creation has been acknowledged."""
        return frozenset(entry["path"] for entry, pending in self._writes.values() if pending.successful())

    def connect_to_leaders(self, leaders: Collection[int]) -> None:
        """Forget the clients of former leaders. A server that leads in the model may not be serving."""
        self._leader_clients = {sid: client for sid, client in self._leader_clients.items() if sid in leaders}

    def write(self, leader: int) -> None:
        """Connect to ``leader`` if necessary, and send the next create request."""
        self._connect_to_leader(leader)
        super().write(leader)

    def reconfigure(self, leader: int, old: Configuration, new: Configuration) -> None:
        """Connect to ``leader`` if necessary, and request the change."""
        self._connect_to_leader(leader)
        super().reconfigure(leader, old, new)

    def read(self, sid: int) -> None:
        """List the znodes of a server with a new client and without a sync, and append the result to `reads`."""
        acknowledged = self.acknowledged
        try:
            znodes = self._list_znodes(self._connect(sid, SHORT_WAIT), SHORT_WAIT)
        except (ServerError, *CLIENT_ERRORS):
            znodes = None
        self.reads.append(Read(sid, znodes, acknowledged))

    def list_synced_znodes(self, sid: int) -> frozenset[str]:
        """Sync with a server and return the paths of the root's children."""
        client = self._connect(sid)
        self._await_result(client.sync_async("/"), LONG_WAIT)
        return self._list_znodes(client, LONG_WAIT)

    def create(self, sid: int, path: str) -> None:
        """Create a znode and wait for the reply."""
        self._await_result(self._connect(sid).create_async(path), LONG_WAIT)

    def _connect_to_leader(self, leader: int) -> None:
        if leader not in self._leader_clients:
            self._leader_clients[leader] = self._connect(leader)

    def _list_znodes(self, client: KazooClient, seconds: float) -> frozenset[str]:
        return frozenset(f"/{name}" for name in self._await_result(client.get_children_async("/"), seconds))

    def _await_result(self, pending: Any, seconds: float) -> Any:
        if not self._clock.wait_until(pending.ready, seconds):
            raise ServerError("a server did not answer a client's request")
        return pending.get()

    def _connect(self, sid: int, seconds: float = LONG_WAIT) -> KazooClient:
        client = KazooClient(f"{HOST}:{self._port(sid)}", timeout=3600, logger=SILENT_LOGGER)
        self._clients.append(client)
        if not self._clock.wait_until(client.start_async().is_set, seconds):
            raise ServerError(f"server {sid} did not accept a client")
        return client


class ScheduleEnsemble(DebuggedEnsemble):
    """A `DebuggedEnsemble` whose timeouts count idle time. It calls ``poll`` while it waits."""

    writer: ScheduleClients

    def __init__(self, scope: Scope, folder: Path, jars: Path, poll: Callable[[], None]) -> None:
        super().__init__(scope, folder, jars)

        def on_sample() -> None:
            self.require_working_debuggers()
            poll()

        self.clock = IdleClock(lambda: list(self.processes.pids.values()), on_sample)
        self.writer = ScheduleClients(self.processes.layout.port, folder / HISTORY_FILE, self.clock)
        # Idle seconds to wait for a breakpoint.
        self.patience = LONG_WAIT

    def start_timer(self, seconds: float) -> Callable[[], bool]:
        """Start a timer in idle time, scaled so that the usual wait for a breakpoint lasts ``patience``."""
        return self.clock.start_timer(seconds / BREAKPOINT_TIMEOUT * self.patience)

    def remove_exited_servers(self) -> None:
        """Forget the servers that have exited by themselves. Raises `ServerError` if the host is to blame."""
        self.require_healthy_host()
        for sid in [sid for sid, server in self.servers.items() if server.vm.has_ended]:
            self.kill(sid)
