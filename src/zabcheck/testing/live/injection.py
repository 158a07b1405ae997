"""Injects the planned faults in one client's process."""

import socket
import threading
from collections import Counter
from collections.abc import Callable
from contextlib import suppress
from time import monotonic, sleep
from typing import Any

from kazoo.client import KazooClient
from kazoo.protocol.states import KazooState

from zabcheck.conformance.recipes.driver import CONNECT_TIMEOUT, SILENT_LOGGER, stop_client
from zabcheck.testing.live.faults import MAX_VISITS, Fault, FaultKind, Phase, Point

# All durations are in seconds.
POLL_INTERVAL = 0.005
# How long a client stays disconnected for its threads to notice, unless they send a request or end.
MAX_OUTAGE = 1.0


class MonitorClient(KazooClient):  # type: ignore[misc] # kazoo has no types
    """A client of the instrumentation itself, which the hooks ignore."""


class FaultInjector:
    """Counts the fault points that a process reaches, and injects the faults that are planned for them.

    Args:
        hosts: the connect string.
        faults: the planned faults.
        on_fault: called with each injected fault and the description of its point.
        pause: blocks the calling thread while the other clients run.
        crash: kills the process, unless its function has ended meanwhile.
    """

    def __init__(
        self,
        hosts: str,
        faults: tuple[Fault, ...],
        on_fault: Callable[[Fault, str], None],
        pause: Callable[[], None],
        crash: Callable[[], None],
    ) -> None:
        # Fault points count only while this is set.
        self.is_armed = False
        # Clients may connect only while this is set.
        self.reachable = threading.Event()
        self.reachable.set()
        self.points: list[Point] = []
        self.is_polling = False
        self._hosts = hosts
        self._faults = {fault.point: fault for fault in faults}
        self._on_fault = on_fault
        self._pause = pause
        self._crash = crash
        self._lock = threading.Lock()
        self._visits: Counter[tuple[Phase, str, str]] = Counter()

    @property
    def has_pending_faults(self) -> bool:
        """Whether a planned fault has not been injected yet."""
        return bool(self._faults)

    def reach_point(
        self, client: Any, phase: Phase, where: str, subject: str = "", request_type: str = ""
    ) -> bool:
        """Count a fault point. Inject its fault, if it has one and ``client`` is connected; return whether it did."""
        if not self.is_armed:
            return False
        with self._lock:
            self._visits[phase, request_type, where] += 1
            point = Point(phase, request_type, where, self._visits[phase, request_type, where])
            self.is_polling = point.visit > MAX_VISITS
            if not self.is_polling:
                self.points.append(point)
            fault = self._faults.get(point)
            if not (fault and client and client.connected and self.reachable.is_set()):
                return False
            del self._faults[point]
            if fault.kind in (FaultKind.LOSS, FaultKind.EXPIRY):
                self.reachable.clear()
        self._on_fault(fault, phase.value.format(subject))
        if fault.kind is FaultKind.PAUSE:
            self._pause()
        elif fault.kind is FaultKind.CRASH:
            self._crash()
        else:
            self._disconnect(client, fault)
        return True

    def _disconnect(self, client: Any, fault: Fault) -> None:
        """Break the connection, and block the calling thread until the client is in the fault's resume state."""
        credentials, ready = client.client_id, threading.Event()
        with suppress(OSError):
            client._connection._socket.shutdown(socket.SHUT_RDWR)
        threading.Thread(
            target=self._run_outage, args=(client, fault, credentials, ready), daemon=True
        ).start()
        if fault.point.phase.is_in_flight:
            return
        ready.wait()
        if fault.resumes_when != KazooState.SUSPENDED:
            _wait_until(
                lambda: client.state in (fault.resumes_when, KazooState.CONNECTED) or client._stopped.is_set()
            )

    def _run_outage(
        self, client: Any, fault: Fault, credentials: tuple[int, bytes], ready: threading.Event
    ) -> None:
        """Keep the client disconnected. For an expiry, close its session through another connection."""
        try:
            _wait_until(lambda: client.state != KazooState.CONNECTED)
            if fault.kind is FaultKind.EXPIRY:
                close_session(self._hosts, credentials)
            if fault.yields:
                self._pause()
            if fault.resumes_when == KazooState.SUSPENDED:
                ready.set()
                _wait_until(lambda: bool(client._queue) or not self.is_armed, MAX_OUTAGE)
        finally:
            ready.set()
            self.reachable.set()


def close_session(hosts: str, credentials: tuple[int, bytes]) -> int | None:
    """Resume a session through a new connection and close it.

    Return the id of the closed session, which is a new one if the given one had ended, or None if no server responded.
    """
    closer = MonitorClient(hosts, client_id=credentials, logger=SILENT_LOGGER)
    closer.start_async().wait(CONNECT_TIMEOUT)
    session, _ = closer.client_id or (None, None)
    stop_client(closer)
    return session


def _wait_until(condition: Callable[[], bool], timeout: float = CONNECT_TIMEOUT) -> None:
    deadline = monotonic() + timeout
    while not condition() and monotonic() < deadline:
        sleep(POLL_INTERVAL)
