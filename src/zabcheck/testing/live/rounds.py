"""Runs rounds of a kazoo client function on real servers, and evaluates the checker's properties on each."""

from __future__ import annotations

import multiprocessing
import time
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field
from itertools import combinations
from multiprocessing.connection import wait
from random import Random
from typing import TYPE_CHECKING, Any, Self
from uuid import uuid4

from kazoo.exceptions import KazooException, NoAuthError
from kazoo.handlers.threading import KazooTimeoutError

from zabcheck.checker import UsageError
from zabcheck.checker.errors import locate_function
from zabcheck.conformance.recipes.driver import create_client, start_client, stop_client
from zabcheck.model_loader import load_client_function
from zabcheck.testing.live import client_process
from zabcheck.testing.live.client_process import ClientPlan, ClientReport, Command, Ending
from zabcheck.testing.live.instrumentation import Fault, FaultKind

if TYPE_CHECKING:
    import threading
    from collections.abc import Callable, Iterable
    from pathlib import Path

# All durations are in seconds.
PROBE_INTERVAL = 0.3
# Clients are deadlocked once this many successive probes find them all blocked, with no request in between.
DEADLOCK_PROBES = 3
EXIT_TIMEOUT = 3.0
ADMIN_TIMEOUT = 20.0
START_DELAYS = (0.0, 0.0, 0.01, 0.05, 0.15)
OUTAGES = (0.0, 0.05, 0.3, 0.8)


@dataclass(frozen=True)
class Overlap:
    """Two clients, or two threads of one client, that were in conflicting `exclusive` blocks at the same time."""

    resource: str
    clients: tuple[str, str]
    # Whether the sessions in which both had entered were still open, as MutualExclusion requires.
    has_open_sessions: bool


@dataclass
class Round:
    """The observations of one round."""

    clients: dict[str, ClientReport] = field(default_factory=dict)
    after: ClientReport | None = None
    is_deadlocked: bool = False
    # False if the round was cancelled, or if an outage of the servers disturbed before(), after() or a connect.
    is_complete: bool = False

    def list_overlaps(self) -> list[Overlap]:
        """Return the overlaps of conflicting blocks, except those that a fencing token makes safe."""
        overlaps = []
        stays = [
            (name, section, report.open_until.get(section.session or 0, 0))
            for name, report in self.clients.items()
            for section in report.sections
        ]
        for (a, one, one_end), (b, other, other_end) in combinations(stays, 2):
            start = max(one.entered, other.entered)
            conflicts = one.resource == other.resource and not (one.is_shared and other.is_shared)
            if not conflicts or (a, one.thread) == (b, other.thread) or start >= min(one.left, other.left):
                continue
            has_open_sessions = start < min(one_end, other_end)
            if not has_open_sessions and one.token is not None and other.token is not None:
                lower_end = one_end if one.token < other.token else other_end
                if one.token != other.token and lower_end <= start:
                    continue
            overlaps.append(Overlap(one.resource, (a, b), has_open_sessions))
        return overlaps

    def list_violated(self) -> list[str]:
        """Return the names of the checker's properties that the round violates."""
        violated = {
            "MutualExclusion": any(overlap.has_open_sessions for overlap in self.list_overlaps()),
            "NoFailure": any(report.ending is Ending.FAILED for report in self.clients.values()),
            "Deadlock": self.is_deadlocked,
            "AsExpected": self.after and (self.after.ending is Ending.FAILED or self.after.is_blocked),
        }
        return [name for name, is_violated in violated.items() if is_violated]


class _Cancelled(Exception):  # noqa: N818 - not an error
    """Ends a round that cannot be completed."""


class _Client:
    """The parent's handle of a client process. Leaving the context closes the client's sessions."""

    def __init__(self, plan: ClientPlan, is_cancelled: Callable[[], bool]) -> None:
        # Forking this process, which has threads, would be unsafe.
        context = multiprocessing.get_context("forkserver")
        context.set_forkserver_preload([client_process.__name__])
        self.plan = plan
        self.has_ended = False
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

    def receive(self) -> ClientReport | None:
        """Return the next message, which must be available."""
        try:
            report: ClientReport | None = self.pipe.recv()
        except (EOFError, OSError):
            raise UsageError(
                f"{self.plan.source}: the process of {self.plan.name} exited unexpectedly",
                hint=f"see its output in {self.plan.log}",
            ) from None
        self.has_ended |= report is None
        return report

    def wait_for_report(self) -> ClientReport:
        while True:
            if self.pipe.poll(PROBE_INTERVAL):
                if report := self.receive():
                    return report
            elif self._is_cancelled():
                raise _Cancelled

    def request_report(self, command: Command = Command.REPORT) -> ClientReport:
        self.send(command)
        return self.wait_for_report()


class RoundRunner:
    """A context manager that runs rounds below one new znode, and deletes that znode at the end.

    Args:
        source: ``FILE`` or ``FILE:FUNCTION``.
        hosts: the ZooKeeper connect string.
        log: the file to which the output of the user's code is appended.
        cancelled: once set, the current round ends as incomplete.
        clients: the number of clients.
        seed: determines the faults and delays.
    """

    def __init__(
        self, source: str, hosts: str, log: Path, cancelled: threading.Event, clients: int = 2, seed: int = 0
    ) -> None:
        work = load_client_function(source)
        if work is None:
            raise UsageError(f"{source} defines no function with the parameters (client, me)")
        self._work = work
        self._source = source
        self._hosts = hosts.rstrip("/")
        self._log = log.absolute()
        self._cancelled = cancelled
        self._random = Random(seed)
        self._root = f"/zabcheck-{uuid4().hex[:8]}"
        self._admin = create_client(hosts)
        self._round_count = 0
        # By client: its number of fault points in the latest round without faults.
        self._point_counts = {f"c{number}": 1 for number in range(1, clients + 1)}

    def __enter__(self) -> Self:
        """Connect and create the root znode. Raise `UsageError` if no server accepts writes."""
        try:
            start_client(self._admin, self._cancelled)
            self._admin.retry(lambda: self._admin.ensure_path_async(self._root).get(timeout=ADMIN_TIMEOUT))
        except (KazooException, KazooTimeoutError) as error:
            stop_client(self._admin)
            raise UsageError(
                f"cannot write to the ensemble: {str(error) or type(error).__name__}",
                hint="check that a quorum of servers is running and that clients may create znodes",
            ) from error
        return self

    def __exit__(self, *_: object) -> None:
        self._delete_tree(self._root)
        stop_client(self._admin)

    def run_round(self, losses: int = 0, expiries: int = 0) -> Round:
        """Run ``before``, the clients and ``after`` once, with at most the given numbers of faults.

        Faults are placed within the length of an earlier round without faults, so run such a round first.

        Raises:
            UsageError: ``before`` fails, or a function cannot be run.
        """
        self._round_count += 1
        root, observed = f"{self._root}/{self._round_count}", Round()
        try:
            self._admin.ensure_path_async(root).get(timeout=ADMIN_TIMEOUT)
        except (KazooException, KazooTimeoutError):
            self._cancelled.wait(PROBE_INTERVAL)
            return observed
        with suppress(_Cancelled), ExitStack() as stack:
            stack.callback(self._delete_tree, root)
            before = self._run_hook("before", root)
            if before and before.ending is not Ending.RETURNED:
                raise UsageError(
                    f"{locate_function(self._work.__globals__['before'])}: before() "
                    + (f"raised {before.error}" if before.ending else f"blocks forever at {before.where}"),
                    hint="before() runs alone on an empty data tree, and must return",
                )
            faults = self._plan_faults([FaultKind.LOSS] * losses + [FaultKind.EXPIRY] * expiries)
            clients = [
                stack.enter_context(self._spawn("work", name, root, faults=faults[name])) for name in faults
            ]
            observed.clients, observed.is_deadlocked = self._run_clients(clients)
            if not losses + expiries:
                self._point_counts = {name: each.point_count or 1 for name, each in observed.clients.items()}
            if all(report.ending for report in observed.clients.values()):
                results = {name: report.result for name, report in observed.clients.items()}
                observed.after = self._run_hook("after", root, results=results)
                observed.is_complete = True
            observed.is_complete |= observed.is_deadlocked
        return observed

    def _plan_faults(self, kinds: Iterable[FaultKind]) -> dict[str, tuple[Fault, ...]]:
        """Assign each fault to a random client and fault point."""
        random = self._random
        faults: dict[str, list[Fault]] = {name: [] for name in self._point_counts}
        for kind in kinds:
            name = random.choice(list(faults))
            point = random.randrange(self._point_counts[name])
            faults[name].append(Fault(kind, point, random.choice(OUTAGES), pauses=random.random() < 0.6))
        return {name: tuple(sorted(own, key=lambda fault: fault.point)) for name, own in faults.items()}

    def _spawn(self, role: str, name: str, root: str, **details: Any) -> _Client:
        delay = self._random.choice(START_DELAYS) if role == "work" else 0
        seed = self._random.getrandbits(32)
        plan = ClientPlan(self._source, role, name, self._hosts + root, self._log, seed, delay, **details)
        return _Client(plan, self._cancelled.is_set)

    def _run_hook(self, role: str, root: str, **details: Any) -> ClientReport | None:
        """Run ``before`` or ``after``, if the file defines it."""
        if not self._work.__globals__.get(role):
            return None
        with self._spawn(role, f"{role}()", root, **details) as client:
            reports, is_blocked = self._run_clients([client])
        (report,) = reports.values()
        if not is_blocked and report.ending in (None, Ending.GAVE_UP):
            raise _Cancelled
        return report

    def _run_clients(self, clients: list[_Client]) -> tuple[dict[str, ClientReport], bool]:
        """Run processes until they end, deadlock or are cancelled; return their reports and whether they deadlock."""
        if [report for client in clients if (report := client.wait_for_report()).ending]:
            raise _Cancelled  # no connection
        for client in clients:
            client.send(Command.START)
        history: list[list[int]] = []
        next_probe = time.monotonic() + PROBE_INTERVAL
        while not (all(client.has_ended for client in clients) or self._cancelled.is_set()):
            ready = wait([client.pipe for client in clients], max(0, next_probe - time.monotonic()))
            for client in clients:
                if client.pipe in ready:
                    client.receive()
            if ready:
                continue
            reports = {client.plan.name: client.request_report(Command.PROBE) for client in clients}
            counts = [report.request_count + bool(report.ending) for report in reports.values()]
            history = [*history, counts] if all(report.is_blocked for report in reports.values()) else []
            if history[-DEADLOCK_PROBES:] == [counts] * DEADLOCK_PROBES:
                return reports, True
            next_probe = time.monotonic() + PROBE_INTERVAL
        reports = {client.plan.name: client.request_report() for client in clients}
        for report in reports.values():
            if report.ending is Ending.INVALID:
                raise UsageError(
                    f"{locate_function(self._work)}: '{self._work.__name__}' {report.error}",
                    hint="return plain data, or None",
                )
        return reports, False

    def _delete_tree(self, path: str) -> None:
        """Delete a subtree, as far as its ACLs and the servers' availability allow."""
        if not self._admin.connected:
            return
        with suppress(KazooException, KazooTimeoutError):
            with suppress(NoAuthError):
                for child in self._admin.get_children_async(path).get(timeout=EXIT_TIMEOUT):
                    self._delete_tree(f"{path}/{child}")
            self._admin.delete_async(path).get(timeout=EXIT_TIMEOUT)
