"""Hooks kazoo in one client's process: redirects its clients, tracks their sessions, and injects faults.

A fault is injected at a *fault point*: before a request, while it is in flight, after its response, or inside an
`exclusive` block. Points are numbered in the order in which the process reaches them.
"""

from __future__ import annotations

import socket
import threading
import time
from contextlib import suppress
from dataclasses import dataclass
from enum import Enum
from functools import wraps
from random import Random
from typing import TYPE_CHECKING, Any

from kazoo.client import KazooClient
from kazoo.handlers.threading import AsyncResult
from kazoo.hosts import collect_hosts
from kazoo.protocol.connection import ConnectionHandler
from kazoo.protocol.serialization import Close, Connect, Ping, Sync
from kazoo.protocol.states import KeeperState

from zabcheck.conformance.recipes.driver import CONNECT_TIMEOUT, SILENT_LOGGER, stop_client

if TYPE_CHECKING:
    from collections.abc import Callable

# All durations are in seconds.
POLL_INTERVAL = 0.002
# Random delays before requests vary the interleaving.
JITTER_PROBABILITY = 0.3
MAX_JITTER = 0.01
# Servers expire sessions only once per tick.
EXPIRY_MARGIN = 5.0


class FaultKind(Enum):
    """A fault that affects one client."""

    LOSS = "connection loss"
    EXPIRY = "session expiry"


@dataclass(frozen=True)
class Fault:
    """A fault that is planned for a client's fault point number ``point``."""

    kind: FaultKind
    point: int
    # Seconds for which the client cannot reconnect.
    outage: float
    # Whether the thread at the fault point pauses until the client has reconnected.
    pauses: bool


class _MonitorClient(KazooClient):  # type: ignore[misc] # kazoo has no types
    """A client of the instrumentation itself, which the hooks ignore."""


class _Probe(Sync):  # type: ignore[misc] # kazoo has no types
    """A request of the instrumentation itself, which the hooks ignore."""


class Instrumentation:
    """The hooks of one process. `install` patches kazoo for the rest of the process's life.

    Args:
        hosts: the connect string that replaces that of every client, including its chroot.
        faults: the faults to inject.
        seed: determines the random delays.
        on_fault: called in the thread at the fault point, with the fault and a phrase that describes the point.
    """

    def __init__(
        self, hosts: str, faults: tuple[Fault, ...], seed: int, on_fault: Callable[[Fault, str], None]
    ) -> None:
        self.point_count = 0
        self.request_count = 0
        # The session that gave the latest response.
        self.session: int | None = None
        # Whether a client has closed because its connection_retry was exhausted.
        self.has_given_up = False
        # Fault points count only while this is set.
        self.is_armed = False
        self._hosts = hosts
        self._faults = list(faults)
        self._random = Random(seed)
        self._on_fault = on_fault
        self._lock = threading.Lock()
        self._reachable = threading.Event()
        self._reachable.set()
        # In the order in which they were started.
        self._clients: list[Any] = []
        # By session id: the last time at which the session is known to have been open.
        self._open_until: dict[int, float] = {}
        # By session id: the time by which the servers have ended a disconnected session.
        self._ended_by: dict[int, float] = {}
        self._closed_sessions: set[int] = set()

    def install(self) -> None:
        """Patch kazoo's classes."""
        self._hook(KazooClient, "set_hosts", self._redirect)
        self._hook(KazooClient, "start_async", self._on_start)
        self._hook(KazooClient, "_call", self._on_request)
        self._hook(KazooClient, "_session_callback", self._on_state_change)
        self._hook(ConnectionHandler, "_connect", self._on_connect)
        self._hook(ConnectionHandler, "_submit", self._on_send)
        self._hook(ConnectionHandler, "_read_response", self._on_response)
        self._hook(AsyncResult, "get", self._on_result)

    def list_connection_threads(self) -> list[threading.Thread]:
        """Return kazoo's I/O threads."""
        return [client._connection._connection_routine for client in self._clients]

    def list_open_times(self) -> dict[int, float]:
        """Return, by session id, the last `time.monotonic` at which the session is known to have been open."""
        for client in self._clients:
            self._record_if_open(client)
        return dict(self._open_until)

    def is_quiescent(self) -> bool:
        """Return whether all responses and watch events have arrived, and no session is about to expire."""
        running = [client for client in self._clients if not client._stopped.is_set()]
        if not all(client.connected for client in running) or not self._reachable.is_set():
            return False
        for client in running:
            client._call(_Probe("/"), result := client.handler.async_result())
            if not (result.wait(1) and result.successful()):
                return False
        return all(deadline < time.monotonic() for deadline in list(self._ended_by.values()))

    def stop_clients(self) -> None:
        """Close all sessions."""
        self.is_armed = False
        self._reachable.set()
        for client in self._clients:
            client.state_listeners.clear()
            # KazooClient.stop() would also wait for callbacks, which may be blocked.
            if client.connected:
                client._call(Close(), client.handler.async_result())
                client._connection.connection_stopped.wait(1)

    def reach_point(self, description: str, client: Any = None, *, is_in_flight: bool = False) -> None:
        """Count a fault point, and inject the next fault if it is due and the client is connected."""
        if not self.is_armed:
            return
        if not is_in_flight and threading.current_thread() in self.list_connection_threads():
            return  # a state listener, which must not block
        with self._lock:
            self.point_count += 1
            client = client or next((each for each in reversed(self._clients) if each.connected), None)
            is_due = bool(self._faults) and self._faults[0].point < self.point_count
            if not (is_due and client and client.connected and self._reachable.is_set()):
                return
            fault = self._faults.pop(0)
            self._reachable.clear()
        self._on_fault(fault, description)
        credentials, connection = client.client_id, client._connection._socket
        with suppress(OSError):
            connection.shutdown(socket.SHUT_RDWR)
        outage = threading.Thread(target=self._run_outage, args=(fault, client, credentials), daemon=True)
        outage.start()
        if fault.pauses and not is_in_flight:
            outage.join()
            _wait_until(lambda: client.connected or client._stopped.is_set())

    def _run_outage(self, fault: Fault, client: Any, credentials: tuple[int, bytes]) -> None:
        """Keep the client disconnected. For an expiry, close its session through another connection."""
        try:
            _wait_until(lambda: not client.connected)
            if fault.kind is FaultKind.EXPIRY:
                closer = _MonitorClient(self._hosts, client_id=credentials, logger=SILENT_LOGGER)
                closer.start_async().wait(CONNECT_TIMEOUT)
                stop_client(closer)
            time.sleep(fault.outage)
        finally:
            self._reachable.set()

    @staticmethod
    def _hook(owner: type, name: str, hook: Callable[..., Any]) -> None:
        """Replace a method with ``hook(original, self, ...)``."""
        original = getattr(owner, name)

        @wraps(original)
        def method(instance: Any, *arguments: Any, **keywords: Any) -> Any:
            if isinstance(getattr(instance, "client", instance), _MonitorClient):
                return original(instance, *arguments, **keywords)
            return hook(original, instance, *arguments, **keywords)

        setattr(owner, name, method)

    def _redirect(self, set_hosts: Any, client: Any, hosts: Any, randomize_hosts: bool | None = None) -> None:  # noqa: FBT001 - kazoo's signature
        """Keep a client that the code creates away from the servers that it names."""
        set_hosts(client, self._hosts + (collect_hosts(hosts)[1] or ""), randomize_hosts)

    def _on_start(self, start_async: Any, client: Any) -> Any:
        # These settings belong to the servers that the code names.
        client.use_ssl, client.sasl_options = False, None
        client._connection.sasl_options = None
        self._clients = [*(other for other in self._clients if other is not client), client]
        return start_async(client)

    def _on_request(self, call: Any, client: Any, request: Any, result: Any) -> Any:
        if self.is_armed and not isinstance(request, _Probe):
            self.request_count += 1
            if self._random.random() < JITTER_PROBABILITY:
                time.sleep(self._random.uniform(0, MAX_JITTER))
            self.reach_point(f"before {_describe_request(client, request)}", client)
        return call(client, request, result)

    def _on_send(self, submit: Any, connection: Any, request: Any, *arguments: Any, **keywords: Any) -> None:
        client = connection.client
        if isinstance(request, Close):
            self._record_if_open(client)
            self._closed_sessions.add(client._session_id)
        submit(connection, request, *arguments, **keywords)
        if not isinstance(request, (Close, Connect, Ping, _Probe)):
            self.reach_point(f"during {_describe_request(client, request)}", client, is_in_flight=True)

    def _on_response(self, read_response: Any, connection: Any, *arguments: Any) -> Any:
        client = connection.client
        if not isinstance(client._pending[0][0], _Probe):
            self.session = client._session_id
        return read_response(connection, *arguments)

    def _on_result(self, get: Any, result: Any, *arguments: Any, **keywords: Any) -> Any:
        has_blocked = not result.ready()
        try:
            return get(result, *arguments, **keywords)
        finally:
            if has_blocked:
                self.reach_point("after a response")

    def _on_connect(self, connect: Any, connection: Any, *arguments: Any, **keywords: Any) -> Any:
        self._reachable.wait()
        return connect(connection, *arguments, **keywords)

    def _on_state_change(self, callback: Any, client: Any, state: str) -> None:
        session = client._session_id
        if self._record_if_open(client):
            self._ended_by[session] = time.monotonic() + client._session_timeout / 1000 + EXPIRY_MARGIN
        if state in (KeeperState.CONNECTED, KeeperState.EXPIRED_SESSION):
            self._ended_by.pop(session, None)
        self.has_given_up |= state == KeeperState.CLOSED and not client._stopped.is_set()
        callback(client, state)

    def _record_if_open(self, client: Any) -> bool:
        """Record that a connected client's session is open: kazoo disconnects before the session can time out."""
        session = client._session_id
        is_open = client.connected and session not in self._closed_sessions
        if is_open:
            self._open_until[session] = time.monotonic()
        return bool(is_open)


def _describe_request(client: Any, request: Any) -> str:
    path = getattr(request, "path", None)
    name = type(request).__name__.removesuffix("2")
    return f"{name} {client.unchroot(path)}" if path else name


def _wait_until(condition: Callable[[], bool]) -> None:
    """Poll ``condition`` for at most `CONNECT_TIMEOUT`."""
    deadline = time.monotonic() + CONNECT_TIMEOUT
    while not condition() and time.monotonic() < deadline:
        time.sleep(POLL_INTERVAL)
