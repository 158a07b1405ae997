"""Hooks kazoo in one client's process: redirects its clients, tracks their sessions, and reports fault points."""

import sys
import threading
import time
from collections.abc import Callable
from functools import wraps
from random import Random
from time import sleep
from typing import Any
from weakref import WeakKeyDictionary

from kazoo.client import KazooClient
from kazoo.exceptions import ConnectionDropped
from kazoo.handlers.threading import AsyncResult
from kazoo.hosts import collect_hosts
from kazoo.protocol.connection import ConnectionHandler
from kazoo.protocol.serialization import Close, Connect, Ping, Sync
from kazoo.protocol.states import KeeperState

from zabcheck.testing.live.faults import Phase
from zabcheck.testing.live.injection import FaultInjector, MonitorClient
from zabcheck.testing.live.locations import is_user_file, locate_caller

# All durations are in seconds.
# Random delays before requests vary the interleaving.
JITTER_PROBABILITY = 0.3
MAX_JITTER = 0.01
# Servers expire sessions only once per tick.
EXPIRY_MARGIN = 5.0


class _Probe(Sync):  # type: ignore[misc] # kazoo has no types
    """A request of the instrumentation itself, which the hooks ignore."""


class Instrumentation:
    """The hooks of one process. `install` patches kazoo for the rest of the process's life.

    Args:
        hosts: the connect string that replaces that of every client, including its chroot.
        injector: receives the fault points.
        seed: determines the random delays.
    """

    def __init__(self, hosts: str, injector: FaultInjector, seed: int) -> None:
        self.request_count = 0
        # The session that gave the latest response.
        self.session: int | None = None
        # Whether a client has closed because its connection_retry was exhausted.
        self.has_given_up = False
        # By session id, for every session that the process has had.
        self.passwords: dict[int, bytes] = {}
        self._hosts = hosts
        self._injector = injector
        self._random = Random(seed)
        # By the result of a request: its client, and the remaining arguments of `FaultInjector.reach_point`.
        self._requests: WeakKeyDictionary[Any, tuple[Any, str, str, str]] = WeakKeyDictionary()
        # In the order in which they were started.
        self._clients: list[Any] = []
        # By session id: the last time at which the session is known to have been open.
        self._open_until: dict[int, float] = {}
        # By session id: the time by which the servers have ended a disconnected session.
        self._ended_by: dict[int, float] = {}
        self._closed_sessions: set[int] = set()

    def install(self) -> None:
        """Patch kazoo's classes, `threading.Event` and `time.sleep`."""
        self._hook(KazooClient, "set_hosts", self._redirect)
        self._hook(KazooClient, "start_async", self._on_start)
        self._hook(KazooClient, "_call", self._on_request)
        self._hook(KazooClient, "_session_callback", self._on_state_change)
        self._hook(ConnectionHandler, "_connect", self._on_connect)
        self._hook(ConnectionHandler, "_submit", self._on_send)
        self._hook(ConnectionHandler, "_read_response", self._on_response)
        self._hook(AsyncResult, "get", self._on_result)
        self._hook(threading.Event, "wait", self._on_wait)
        time.sleep = self._on_sleep  # type: ignore[assignment]

    def list_connection_threads(self) -> list[threading.Thread]:
        """Return kazoo's I/O threads."""
        return [client._connection._connection_routine for client in self._clients]

    def is_connection_thread(self) -> bool:
        """Return whether the caller is a state listener, which runs in kazoo's I/O thread and must not block."""
        return threading.current_thread() in self.list_connection_threads()

    def list_open_times(self) -> dict[int, float]:
        """Return, by session id, the last `time.monotonic` at which the session is known to have been open."""
        for client in self._clients:
            self._record_if_open(client)
        return dict(self._open_until)

    def is_quiescent(self) -> bool:
        """Return whether all responses and watch events have arrived, and no session is about to expire."""
        running = [client for client in self._clients if not client._stopped.is_set()]
        if not all(client.connected for client in running) or not self._injector.reachable.is_set():
            return False
        return all(map(_sync, running)) and all(
            deadline < time.monotonic() for deadline in list(self._ended_by.values())
        )

    def drain(self) -> None:
        """Wait until an injected fault is over and the servers have processed all requests."""
        self._injector.reachable.wait()
        for client in self._clients:
            if client._queue or client._pending:
                _sync(client)

    def stop_clients(self) -> None:
        """Close all sessions."""
        self._injector.is_armed = False
        self._injector.reachable.set()
        for client in self._clients:
            client.state_listeners.clear()
            # KazooClient.stop() would also wait for callbacks, which may be blocked.
            if client.connected:
                client._call(Close(), client.handler.async_result())
                client._connection.connection_stopped.wait(1)

    def reach_point(self, phase: Phase, subject: str = "") -> None:
        """Report a fault point that belongs to no request. A fault affects the client that was started last."""
        if (where := locate_caller()) and not self.is_connection_thread():
            client = next((each for each in reversed(self._clients) if each.connected), None)
            self._injector.reach_point(client, phase, where, subject)

    def _reach_request_point(self, phase: Phase, result: Any) -> bool:
        """Report a fault point of the request that ``result`` belongs to; return whether a fault was injected."""
        if result not in self._requests or (self.is_connection_thread() and not phase.is_in_flight):
            return False
        client, *details = self._requests.pop(result) if phase is Phase.AFTER else self._requests[result]
        return self._injector.reach_point(client, phase, *details)

    @staticmethod
    def _hook(owner: type, name: str, hook: Callable[..., Any]) -> None:
        """Replace a method with ``hook(original, self, ...)``."""
        original = getattr(owner, name)

        @wraps(original)
        def method(instance: Any, *arguments: Any, **keywords: Any) -> Any:
            if isinstance(getattr(instance, "client", instance), MonitorClient):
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

    def _on_sleep(self, seconds: float) -> None:
        self.reach_point(Phase.SLEEP)
        sleep(seconds)

    def _on_wait(self, wait: Any, event: threading.Event, timeout: float | None = None) -> Any:
        if timeout and is_user_file(sys._getframe(2).f_code.co_filename):
            self.reach_point(Phase.SLEEP)
        return wait(event, timeout)

    def _on_request(self, call: Any, client: Any, request: Any, result: Any) -> Any:
        if self._injector.is_armed and not isinstance(request, _Probe):
            self.request_count += 1
            if self._random.random() < JITTER_PROBABILITY:
                sleep(self._random.uniform(0, MAX_JITTER))
            if result is not None:  # Close has none
                name, path = type(request).__name__.removesuffix("2"), getattr(request, "path", None)
                subject = f"{name} {client.unchroot(path)}" if path else name
                self._requests[result] = (client, locate_caller(), subject, name)
                self._reach_request_point(Phase.BEFORE, result)
        return call(client, request, result)

    def _on_send(self, submit: Any, connection: Any, request: Any, *arguments: Any, **keywords: Any) -> None:
        client = connection.client
        if isinstance(request, Close):
            self._record_if_open(client)
            self._closed_sessions.add(client._session_id)
        is_queued = not isinstance(request, (Connect, Ping)) and client._queue
        if not (is_queued and self._reach_request_point(Phase.REQUEST, client._queue[0][1])):
            submit(connection, request, *arguments, **keywords)

    def _on_response(self, read_response: Any, connection: Any, *arguments: Any) -> Any:
        client = connection.client
        request, result, _ = client._pending[0]
        if self._reach_request_point(Phase.RESPONSE, result):
            raise ConnectionDropped("injected fault")
        if not isinstance(request, _Probe):
            self.session = client._session_id
        return read_response(connection, *arguments)

    def _on_result(self, get: Any, result: Any, *arguments: Any, **keywords: Any) -> Any:
        try:
            return get(result, *arguments, **keywords)
        finally:
            if result.ready():
                self._reach_request_point(Phase.AFTER, result)

    def _on_connect(self, connect: Any, connection: Any, *arguments: Any, **keywords: Any) -> Any:
        self._injector.reachable.wait()
        return connect(connection, *arguments, **keywords)

    def _on_state_change(self, callback: Any, client: Any, state: str) -> None:
        session = client._session_id
        if session:
            self.passwords[session] = client._session_passwd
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


def _sync(client: Any) -> bool:
    """Return whether a new request is answered within a second, and so all earlier ones."""
    client._call(_Probe("/"), result := client.handler.async_result())
    return bool(result.wait(1) and result.successful())
