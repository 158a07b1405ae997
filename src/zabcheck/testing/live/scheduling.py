"""Starts the processes of a round, resumes them in turn when they pause, and detects deadlocks."""

import multiprocessing
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from multiprocessing.connection import wait
from time import monotonic
from typing import Self

from zabcheck.checker import UsageError
from zabcheck.testing.live import client_process
from zabcheck.testing.live.client_process import ClientPlan, ClientReport, Command, Ending, Notice
from zabcheck.testing.live.injection import close_session

# All durations are in seconds.
PROBE_INTERVAL = 0.3
PAUSED_PROBE_INTERVAL = 0.03
# Clients are deadlocked once this many successive probes find them all blocked, with no request in between.
DEADLOCK_PROBES = 3
EXIT_TIMEOUT = 3.0


class Cancelled(Exception):  # noqa: N818 - not an error
    """Ends a round that cannot be completed."""


class ClientHandle:
    """The parent's handle of a client process. Leaving the context closes the client's sessions.

    A crashed client counts as paused, so that the others run while its sessions are open. Resuming it expires them.
    """

    def __init__(self, plan: ClientPlan, is_cancelled: Callable[[], bool]) -> None:
        # Forking this process, which has threads, would be unsafe.
        context = multiprocessing.get_context("forkserver")
        context.set_forkserver_preload([client_process.__name__])
        self.plan = plan
        self.has_ended = False
        # When the client paused, or None while it runs. It waits for RESUME before it starts.
        self.paused_at: float | None = monotonic()
        # The last report of a process that has crashed.
        self.crash_report: ClientReport | None = None
        self.pipe, remote = context.Pipe()
        self._is_cancelled = is_cancelled
        self._process = context.Process(target=client_process.run_client_process, args=(plan, remote))
        self._process.start()
        remote.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.send(Command.EXIT)
        self._process.join(EXIT_TIMEOUT)
        self._process.kill()
        self._process.join()
        self.pipe.close()

    def send(self, command: Command) -> None:
        with suppress(OSError):  # the next receive() reports the exit
            self.pipe.send(command)

    def resume(self) -> None:
        self.paused_at = None
        if not self.crash_report:
            self.send(Command.RESUME)
            return
        for session, password in self.crash_report.passwords.items():
            # A server fault can drop the request, so repeat it until the servers refuse to resume the session.
            while close_session(self.plan.hosts, (session, password)) in (session, None):
                if self._is_cancelled():
                    raise Cancelled
        self.has_ended = True

    def receive(self) -> ClientReport | None:
        """Read the next message, which must be available. Return it if it is a report."""
        try:
            message: ClientReport | Notice = self.pipe.recv()
        except EOFError, OSError:
            raise UsageError(
                f"{self.plan.source}: the process of {self.plan.name} exited unexpectedly",
                hint=f"see its output in {self.plan.log}",
            ) from None
        self.has_ended |= message is Notice.ENDED
        if isinstance(message, ClientReport) and message.ending is Ending.CRASHED:
            self.crash_report = message
        if message is Notice.PAUSED or self.crash_report:
            self.paused_at = self.paused_at or monotonic()
        return None if isinstance(message, Notice) else message

    def wait_for_report(self) -> ClientReport:
        while True:
            if self.pipe.poll(PROBE_INTERVAL):
                if report := self.receive():
                    return report
            elif self._is_cancelled():
                raise Cancelled

    def request_report(self, command: Command = Command.REPORT) -> ClientReport:
        if self.crash_report:
            return replace(self.crash_report, is_blocked=self.has_ended)
        self.send(command)
        return self.wait_for_report()


def run_clients(
    clients: list[ClientHandle],
    is_cancelled: Callable[[], bool],
    first: str | None = None,
    pause_budget: float = 0,
) -> tuple[dict[str, ClientReport], bool]:
    """Run processes until they end, deadlock or are cancelled; return their reports and whether they deadlock.

    The client ``first`` starts alone; with ``None``, all start at once. The client that has been paused longest resumes
    once no other makes progress. After ``pause_budget`` seconds of such waiting in total, clients resume at once.
    """
    if [report for client in clients if (report := client.wait_for_report()).ending]:
        raise Cancelled  # no connection
    for client in clients:
        if first in (None, client.plan.name):
            client.resume()
    history: list[list[int]] = []
    while not (all(client.has_ended for client in clients) or is_cancelled()):
        paused = [client for client in clients if client.paused_at]
        running = [client for client in clients if not (client.paused_at or client.has_ended)]
        if paused:
            began = monotonic()
            if not (running and pause_budget > 0) or (
                not _receive(clients, PAUSED_PROBE_INTERVAL) and _are_idle(running)
            ):
                min(paused, key=lambda client: client.paused_at or 0).resume()
            pause_budget -= monotonic() - began
            history.clear()
        elif not _receive(clients, PROBE_INTERVAL):
            reports = {client.plan.name: client.request_report(Command.PROBE) for client in clients}
            counts = [report.request_count + bool(report.ending) for report in reports.values()]
            history = [*history, counts] if all(report.is_blocked for report in reports.values()) else []
            if history[-DEADLOCK_PROBES:] == [counts] * DEADLOCK_PROBES:
                return reports, True
    return {client.plan.name: client.request_report() for client in clients}, False


def _receive(clients: list[ClientHandle], timeout: float) -> bool:
    """Wait for notices, and return whether any arrived."""
    ready = wait([client.pipe for client in clients if not client.crash_report], timeout)
    for client in clients:
        if client.pipe in ready:
            client.receive()
    return bool(ready)


def _are_idle(clients: list[ClientHandle]) -> bool:
    """Return whether every client is blocked or polling. A wrong answer only changes the interleaving."""
    reports = (client.request_report(Command.PROBE) for client in clients)
    return all(report.is_blocked or report.is_polling for report in reports)
