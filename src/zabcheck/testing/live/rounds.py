"""Runs rounds of a kazoo client function on real servers, and evaluates the checker's properties on each."""

import time
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field
from itertools import combinations
from random import Random
from typing import TYPE_CHECKING, Any, Self
from uuid import uuid4

from kazoo.exceptions import KazooException, NoAuthError
from kazoo.handlers.threading import KazooTimeoutError

from zabcheck.checker import UsageError
from zabcheck.checker.errors import locate_function
from zabcheck.conformance.recipes.driver import create_client, start_client, stop_client
from zabcheck.model_loader import load_client_function
from zabcheck.testing.kazoo.signatures import require_hook_signatures
from zabcheck.testing.live.client_process import ClientPlan, ClientReport, Ending
from zabcheck.testing.live.faults import FaultPlanner, RoundPlan
from zabcheck.testing.live.scheduling import (
    EXIT_TIMEOUT,
    PROBE_INTERVAL,
    Cancelled,
    ClientHandle,
    run_clients,
)

if TYPE_CHECKING:
    import threading
    from pathlib import Path

# All durations are in seconds.
ADMIN_TIMEOUT = 20.0
# The bounds on the total time for which a round's paused clients wait for the others.
MIN_PAUSE_BUDGET = 2.0
MAX_PAUSE_BUDGET = 12.0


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


class RoundRunner:
    """A context manager that runs rounds below one new znode, and deletes that znode at the end.

    Args:
        source: ``FILE`` or ``FILE:FUNCTION``.
        hosts: the ZooKeeper connect string.
        log: the file to which the output of the user's code is appended.
        cancelled: once set, the current round ends as incomplete.
        clients: the number of clients.
        seed: determines the faults, start orders and delays.
    """

    def __init__(
        self, source: str, hosts: str, log: Path, cancelled: threading.Event, clients: int = 2, seed: int = 0
    ) -> None:
        work = load_client_function(source)
        if work is None:
            raise UsageError(f"{source} defines no function with the parameters (client, me)")
        require_hook_signatures(work.__globals__.get("before"), work.__globals__.get("after"))
        self._work = work
        self._source = source
        self._hosts = hosts.rstrip("/")
        self._log = log.absolute()
        self._cancelled = cancelled
        self._random = Random(seed)
        self._root = f"/zabcheck-{uuid4().hex[:8]}"
        self._admin = create_client(hosts)
        self._round_count = 0
        self._names = [f"c{number}" for number in range(1, clients + 1)]
        self._planner = FaultPlanner(self._names, self._random)
        self._pause_budget = MIN_PAUSE_BUDGET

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

    def run_round(self, losses: int = 0, expiries: int = 0, crashes: int = 0) -> Round:
        """Run ``before``, the clients and ``after`` once, with at most the given numbers of faults.

        Faults are placed at points that earlier rounds reached, so the first round has none.

        Raises:
            UsageError: ``before`` fails, or a function cannot be run.
        """
        self._round_count += 1
        root, observed = f"{self._root}/{self._round_count}", Round()
        try:
            self._admin.ensure_path_async(root).get(timeout=ADMIN_TIMEOUT)
        except KazooException, KazooTimeoutError:
            self._cancelled.wait(PROBE_INTERVAL)
            return observed
        with suppress(Cancelled), ExitStack() as stack:
            stack.callback(self._delete_tree, root)
            before = self._run_hook("before", root)
            if before and before.ending is not Ending.RETURNED:
                raise UsageError(
                    f"{locate_function(self._work.__globals__['before'])}: before() "
                    + (f"raised {before.error}" if before.ending else f"blocks forever at {before.where}"),
                    hint="before() runs alone on an empty data tree, and must return",
                )
            plan = self._planner.plan(losses, expiries, crashes)
            observed.clients, observed.is_deadlocked = self._run_work(stack, root, plan)
            # After a cancellation, the session of a crashed client may still be open.
            if all(report.ending for report in observed.clients.values()) and not self._cancelled.is_set():
                results = {name: report.result for name, report in observed.clients.items()}
                observed.after = self._run_hook("after", root, results=results)
                observed.is_complete = True
            observed.is_complete |= observed.is_deadlocked
        return observed

    def _run_work(self, stack: ExitStack, root: str, plan: RoundPlan) -> tuple[dict[str, ClientReport], bool]:
        """Run the clients, whose sessions stay open until ``stack`` closes. Return the result of `run_clients`."""
        clients = [
            stack.enter_context(self._spawn("work", name, root, faults=plan.faults.get(name, ())))
            for name in self._names
        ]
        began = time.monotonic()
        reports, is_deadlocked = run_clients(clients, self._cancelled.is_set, plan.first, self._pause_budget)
        if self._round_count == 1:
            # Enough for each client to run while the others are paused.
            self._pause_budget = min(
                MIN_PAUSE_BUDGET + len(clients) * (time.monotonic() - began), MAX_PAUSE_BUDGET
            )
        for name, report in reports.items():
            self._planner.record(plan, name, report.points)
            if report.ending is Ending.INVALID:
                raise UsageError(
                    f"{locate_function(self._work)}: '{self._work.__name__}' {report.error}",
                    hint="return plain data, or None",
                )
        return reports, is_deadlocked

    def _spawn(self, role: str, name: str, root: str, **details: Any) -> ClientHandle:
        seed = self._random.getrandbits(32)
        plan = ClientPlan(self._source, role, name, self._hosts + root, self._log, seed, **details)
        return ClientHandle(plan, self._cancelled.is_set)

    def _run_hook(self, role: str, root: str, **details: Any) -> ClientReport | None:
        """Run ``before`` or ``after``, if the file defines it."""
        if not self._work.__globals__.get(role):
            return None
        with self._spawn(role, f"{role}()", root, **details) as client:
            reports, is_blocked = run_clients([client], self._cancelled.is_set)
        (report,) = reports.values()
        if not is_blocked and report.ending in (None, Ending.GAVE_UP):
            raise Cancelled
        return report

    def _delete_tree(self, path: str) -> None:
        """Delete a subtree, as far as its ACLs and the servers' availability allow."""
        if not self._admin.connected:
            return
        with suppress(KazooException, KazooTimeoutError):
            with suppress(NoAuthError):
                for child in self._admin.get_children_async(path).get(timeout=EXIT_TIMEOUT):
                    self._delete_tree(f"{path}/{child}")
            self._admin.delete_async(path).get(timeout=EXIT_TIMEOUT)
