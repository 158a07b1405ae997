"""``zabcheck run --recipe FILE`` for a kazoo client function: run it on real servers until a property is violated."""

import inspect
import threading
from collections import Counter
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from itertools import cycle
from pathlib import Path
from random import Random
from shlex import quote
from typing import TYPE_CHECKING

from zabcheck.checker.errors import UsageError, locate_function
from zabcheck.cli.ensemble.fault_injection import ServerFaults
from zabcheck.cli.ensemble.workload import VERDICTS, Workload, format_counts
from zabcheck.cli.exit_status import ExitStatus
from zabcheck.conformance.recipes.workload import FINISH_TIMEOUT
from zabcheck.implementation.local.layout import EnsembleLayout
from zabcheck.reports.text.humanize import format_count
from zabcheck.reports.tty.summary import Field, Summary
from zabcheck.testing import exclusive
from zabcheck.testing.kazoo_release import require_supported_kazoo
from zabcheck.testing.live.client_process import Ending
from zabcheck.testing.live.faults import FaultKind
from zabcheck.testing.live.rounds import Round, RoundRunner

if TYPE_CHECKING:
    from argparse import Namespace
    from types import FunctionType

LOG_FILE = "clients.log"
DEFAULT_CLIENTS = 2
# Seconds between server faults. Most rounds should see only the faults of their own clients.
SERVER_FAULT_INTERVAL_RANGE = (3.0, 6.0)


class FunctionWorkload(Workload):
    """Repeats a function ``work(client, me)`` in rounds, injects faults and reports the first violation."""

    def __init__(self, args: Namespace, work: FunctionType) -> None:
        require_supported_kazoo()
        if args.variant:
            raise UsageError("--variant: a kazoo client function has no variants", hint="remove the option")
        if work.__code__.co_flags & (
            inspect.CO_GENERATOR | inspect.CO_COROUTINE | inspect.CO_ASYNC_GENERATOR
        ):
            raise UsageError(
                f"{locate_function(work)}: '{work.__name__}' is a coroutine or generator function",
                hint="use an ordinary blocking function",
            )
        super().__init__(args, work.__name__)
        self._source = args.recipe
        self._clients = args.clients or DEFAULT_CLIENTS
        default = int(args.hosts is None)
        self._losses = default if args.losses is None else args.losses
        self._expiries = default if args.expiries is None else args.expiries
        # Server faults cause any number of connection losses and expiries.
        self._has_server_faults = args.losses is None and args.expiries is None
        # A command that bounds the other faults gets no crashes that it did not ask for.
        self._crashes = default * self._has_server_faults if args.crashes is None else args.crashes
        self._imports_exclusive = any(value is exclusive for value in work.__globals__.values())
        self._cancelled = threading.Event()
        self._log = Path()
        self._rounds: list[Round] = []

    def run(self, hosts: str, folder: Path, execute: Callable[[str], object] | None = None) -> None:
        self._log = folder / LOG_FILE
        timers = (
            threading.Timer(self._seconds, self._stopping.set),
            threading.Timer(self._seconds + FINISH_TIMEOUT, self._cancelled.set),
        )
        runner = RoundRunner(self._source, hosts, self._log, self._cancelled, self._clients, self._seed)
        with runner, ThreadPoolExecutor(1) as pool:
            for timer in timers:
                timer.start()
            injector = (
                execute
                and self._has_server_faults
                and pool.submit(self._inject_server_faults, execute, folder)
            )
            try:
                self._run_rounds(runner)
            finally:
                self._stopping.set()
                for timer in timers:
                    timer.cancel()
            if injector:
                self._faults += injector.result()

    def stop(self) -> None:
        super().stop()
        self._cancelled.set()

    def _run_rounds(self, runner: RoundRunner) -> None:
        # One fault alone exposes most bugs, and a second one often hides them.
        losses, expiries, crashes = self._losses, self._expiries, self._crashes
        single = [(0, min(expiries, 1), 0), (min(losses, 1), 0, 0), (0, 0, min(crashes, 1))]
        choices = dict.fromkeys([(0, 0, 0), *single, (losses, expiries, 0), (losses, expiries, crashes)])
        for bounds in cycle(choices):
            self._rounds.append(observed := runner.run_round(*bounds))
            self._faults.update(
                fault.kind.value for each in observed.clients.values() for fault in each.faults
            )
            if observed.list_violated() or self._stopping.is_set():
                return

    def _inject_server_faults(self, execute: Callable[[str], object], folder: Path) -> Counter[str]:
        self._faulty_ensemble, random = folder, Random(self._seed)
        servers = ServerFaults(execute, EnsembleLayout.in_folder(folder), self._stopping.wait)
        while not self._stopping.wait(random.uniform(*SERVER_FAULT_INTERVAL_RANGE)):
            servers.inject(random)
        return servers.counts

    def validate_and_report(self) -> ExitStatus:
        last = self._rounds[-1]
        violations = list(_describe_violations(last))
        doubt = "" if violations else self._describe_doubt()
        status = ExitStatus.VIOLATED if violations else ExitStatus.UNDECIDED if doubt else ExitStatus.HOLDS
        count = sum(each.is_complete for each in self._rounds)
        workload = f"{format_count(self._clients, 'client')}, {format_count(count, 'round')}"
        headline = violations[0] if violations else doubt or f"no violation with {workload}"
        details = [Field("Violated", violation) for violation in violations[1:]]
        if violations or not all(report.ending for report in last.clients.values()):
            details += [Field("Fault", fault) for fault in _describe_faults(last)]
        if violations or doubt:
            details.append(Field("Workload", workload))
        bounds = f"--clients {self._clients} --losses {self._losses} --expiries {self._expiries}"
        check = f"zabcheck check {quote(self._source)} {bounds} --crashes {self._crashes}"
        self._report(
            Summary(
                VERDICTS[status],
                f"{self._title}: {headline}",
                details=tuple(details),
                caveats=(*self._list_statistics(), *self._list_omissions(status)),
                next_commands=(("Check", check),),
            ),
            count,
        )
        return status

    def _describe_doubt(self) -> str:
        """Return why rounds without a violation are no pass, or an empty string."""
        last = self._rounds[-1]
        reports = [report for each in self._rounds if each.is_complete for report in each.clients.values()]
        if self._is_interrupted:
            return "the workload was interrupted"
        if running := [f"{name} at {each.where}" for name, each in last.clients.items() if not each.ending]:
            return f"still running {FINISH_TIMEOUT:g} s after the end of the workload: {', '.join(running)}"
        if not reports:
            return "no round was completed"
        if not any(report.ending is Ending.RETURNED for report in reports):
            return "no client ever returned"
        if not any(report.request_count for report in reports):
            return "no client ever sent a request"
        if self._imports_exclusive and not any(report.sections for report in reports):
            return "no client ever entered an exclusive() block"
        return ""

    def _list_omissions(self, status: ExitStatus) -> Iterator[Field]:
        if status is ExitStatus.HOLDS and not self._faults[FaultKind.CRASH.value]:
            remedy = "raise `--seconds`" if self._crashes else "`--crashes 1` kills clients with SIGKILL"
            yield Field("Not covered", f"no client crashed; {remedy}")

    def _list_statistics(self) -> Iterator[Field]:
        reports = [report for each in self._rounds for report in each.clients.values()]
        if errors := Counter(report.error for report in reports if report.ending is Ending.GAVE_UP):
            yield Field("Note", f"clients stopped with {format_counts(errors)}")
        overlaps = [overlap for each in self._rounds for overlap in each.list_overlaps()]
        for resource, count in Counter(
            each.resource for each in overlaps if not each.has_open_sessions
        ).items():
            yield Field(
                "Note",
                f"two clients held {resource} after the session of one had ended ({format_count(count, 'time')}); "
                "this violates only ExclusionAcrossExpiry",
            )
        if self._log.exists() and self._log.stat().st_size:
            yield Field("Output", str(self._log))


def _describe_violations(observed: Round) -> Iterator[str]:
    """Yield one line for each violated property."""
    clients, after = observed.clients.items(), observed.after
    for name in observed.list_violated():
        if name == "MutualExclusion":
            overlap = next(each for each in observed.list_overlaps() if each.has_open_sessions)
            a, b = overlap.clients
            holders = f"two threads of {a}" if a == b else f"{a} and {b}"
            reasons = [f"{holders} both hold {overlap.resource}"]
        elif name == "NoFailure":
            reasons = [f"{c} raised {each.error}" for c, each in clients if each.ending is Ending.FAILED]
        elif name == "AsExpected" and after:
            failure = f"raised {after.error}" if after.error else "returned False"
            reasons = [f"after() {failure}" if after.ending else f"after() blocks at {after.where}"]
        else:
            reasons = [f"{c} waits forever at {each.where}" for c, each in clients if not each.ending]
        yield f"{name}: {'; '.join(reasons)}"


def _describe_faults(observed: Round) -> Iterator[str]:
    for name, report in observed.clients.items():
        for fault in report.faults:
            yield f"{fault.kind.value} of {name} {fault.point}" + f" ({fault.where})" * bool(fault.where)
