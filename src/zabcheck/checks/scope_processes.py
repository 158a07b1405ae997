"""Runs the scopes of the suite and its first walks side by side, each in a forked process.

Threads would not help, because half of a scope's time builds tables in Python. The processes share the workers: each
has one thread while scopes are waiting, and then takes over the threads of those that end.

A process only saves time. If it ends in an error or at a limit other than the shared ones, its scope is left to the
main process, which has all the memory and reports errors as usual.
"""

import io
import signal
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from multiprocessing.connection import wait
from typing import TYPE_CHECKING

from zabcheck.checker.diagnostics import StopCause, StopReason
from zabcheck.checker.exploration.available_memory import AVAILABLE_SHARE, read_available_memory
from zabcheck.checker.exploration.early_stop import build_unstarted_result
from zabcheck.checker.exploration.problem import POLL_INTERVAL, StopSearch, read_current_memory
from zabcheck.checker.exploration.watchdog import enforce_limits, poll_deadline, request_stop
from zabcheck.checker.native_engine.mpi import MpiWorld
from zabcheck.checker.result import Progress
from zabcheck.checker.run import native_available
from zabcheck.checks.suite import ends_suite
from zabcheck.child_process import describe_exit
from zabcheck.own_process import can_fork
from zabcheck.worker import Worker, unblock_signals

if TYPE_CHECKING:
    from multiprocessing.connection import Connection

    from zabcheck.checker.exploration.problem import Options
    from zabcheck.checker.exploration.query import Query
    from zabcheck.checker.result import CheckResult

# Bytes that suffice for any built-in scope.
MIN_PROCESS_MEMORY = 512 << 20
# The main process would get no further.
_FINAL_CAUSES = StopCause.INTERRUPTED, StopCause.TIME_LIMIT, StopCause.BOUND, StopCause.WALKS_FINISHED


@dataclass(frozen=True)
class Job:
    """The query of a scope or of walks, and the function that checks it."""

    query: Query
    run: Callable[[Query], CheckResult]
    uses_threads: bool
    is_search: bool = True  # false for walks


@dataclass
class _Child:
    number: int
    worker: Worker
    progress: Progress


def _measure_free_memory(options: Options) -> int:
    """Return the bytes that the processes may use together."""
    available = int(AVAILABLE_SHARE * read_available_memory())
    limit = available if options.limits.memory is None else min(options.limits.memory, available)
    return limit - read_current_memory()


def count_processes(options: Options) -> int:
    """Return how many scopes may run at once. Below 2, they should run in this process."""
    if not (can_fork() and native_available()) or MpiWorld.current:
        return 1
    return min(options.workers, _measure_free_memory(options) // MIN_PROCESS_MEMORY)


class ScopeProcesses:
    """Runs ``jobs`` in at most ``count`` processes, up to the first job that ends the suite."""

    def __init__(self, jobs: Sequence[Job], count: int) -> None:
        self._jobs, self._count = jobs, min(count, len(jobs))
        self._options = jobs[0].query.options
        self._memory_share = _measure_free_memory(self._options) // self._count
        # A search without threads starts first, because at the end it would leave the other workers idle.
        self._waiting = sorted(range(len(jobs)), key=lambda n: jobs[n].uses_threads or not jobs[n].is_search)
        self._running: dict[Connection, _Child] = {}
        self._results: dict[int, CheckResult] = {}

    def run(self, report: Callable[[int, dict[int, Progress]], None]) -> dict[int, CheckResult]:
        """Return the results by job number. The caller must itself run any job that it needs and that has none.

        ``report`` gets the number of finished searches and the progress of running jobs, and may raise `StopSearch`.
        """
        _prepare_fork(self._jobs[0].query)
        try:
            while self._waiting or self._running:
                try:
                    done = sum(self._jobs[number].is_search for number in self._results)
                    report(done, {c.number: c.progress for c in self._running.values()})
                    poll_deadline()
                    while self._waiting and len(self._running) < self._count:
                        self._start(self._waiting.pop(0))
                except StopSearch as stop:
                    self._waiting.clear()
                    if stop.stop_reason.cause is not StopCause.TIME_LIMIT:  # they know the deadline
                        for child in self._running.values():
                            child.worker.process.terminate()
                ready = wait(list(self._running), POLL_INTERVAL)
                for connection in list(self._running):
                    if connection in ready and connection in self._running:
                        self._receive(connection)
        finally:
            self._cancel_after(-1)
        return self._results

    def _start(self, number: int) -> None:
        job = self._jobs[number]
        options = job.query.options
        limits = replace(options.limits, memory=self._memory_share)
        workers = options.workers if job.uses_threads else 1
        query = replace(job.query, options=replace(options, limits=limits, workers=workers))
        try:
            worker = Worker(partial(_work, replace(job, query=query)))
            self._running[worker.connection] = _Child(number, worker, Progress())
        except OSError:  # the system has no further process or descriptor
            self._waiting.clear()

    def _receive(self, connection: Connection) -> None:
        """Answer a child's progress with its number of threads, or else take its result and end it."""
        child = self._running[connection]
        try:
            message = connection.recv()
        except EOFError, OSError:
            child.worker.process.join()
            detail = f"the process of this search {describe_exit(child.worker.process.exitcode or 0)}"
            reason, query = StopReason(StopCause.OTHER, detail=detail), self._jobs[child.number].query
            message = build_unstarted_result(query, None, reason, child.progress.seconds)
            message = replace(message, subject=query.subject, chosen=query.chosen)
        if isinstance(message, Progress):
            child.progress = message
            with suppress(OSError):  # the child has ended
                connection.send(self._count_threads(child.number))
            return
        self._end(connection)
        if message is not None:
            self._results[child.number] = message
        if message is None or ends_suite(message):
            self._cancel_after(child.number)

    def _count_threads(self, number: int) -> int:
        """Return a job's share of the workers. The remainder goes to the earliest jobs."""
        numbers = sorted(c.number for c in self._running.values() if self._jobs[c.number].uses_threads)
        if number not in numbers:
            return 1
        starting = min(len(self._waiting), self._count - len(self._running))
        workers = self._options.workers - (len(self._running) - len(numbers))
        share, remainder = divmod(workers, len(numbers) + starting)
        return share + (numbers.index(number) < remainder)

    def _cancel_after(self, number: int) -> None:
        self._waiting = [each for each in self._waiting if each < number]
        for connection, child in list(self._running.items()):
            if child.number > number:
                self._end(connection)

    def _end(self, connection: Connection) -> None:
        self._running.pop(connection).worker.stop()


def _prepare_fork(query: Query) -> None:
    """Do once what every child would otherwise repeat."""
    import zabcheck.checker.native_engine.bfs  # noqa: PLC0415 - needs the compiled core
    import zabcheck.checks.reduction  # noqa: PLC0415 - only the children use it
    import zabcheck.checks.root_cause  # noqa: F401, PLC0415 - as above
    from zabcheck.checker.native_engine.persistence.cache import make_key  # noqa: PLC0415 - as above
    from zabcheck.checker.native_engine.persistence.files import ValueUnpickler  # noqa: PLC0415 - as above

    make_key()  # hashes the package
    if query.options.cache:
        ValueUnpickler(io.BytesIO(), query.model)  # parses the model's sources


def _work(job: Job, connection: Connection) -> None:
    """Send the job's progress, and then its result, or ``None`` to leave the job to the main process."""
    from zabcheck.checker import _core  # noqa: PLC0415 - may not be built

    def on_progress(progress: Progress) -> None:
        connection.send(progress)
        while connection.poll():
            _core.limit_threads(connection.recv())

    _core.limit_threads(1)
    try:
        with enforce_limits(job.query.options.limits):
            # Ctrl-C reaches the whole process group, and the main process decides what it means.
            signal.signal(signal.SIGINT, signal.SIG_IGN)
            signal.signal(signal.SIGTERM, lambda *_: request_stop())
            unblock_signals()
            result = job.run(job.query.with_progress_listener(on_progress))
            is_final = result.stop_reason is None or result.stop_reason.cause in _FINAL_CAUSES
            signal.signal(signal.SIGTERM, signal.SIG_IGN)
        connection.send(result if is_final else None)
    except BaseException:  # noqa: BLE001 - the main process meets the same error
        with suppress(OSError):
            connection.send(None)
