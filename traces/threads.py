"""Runs independent jobs on several threads. This helps if they spend their time in C code that releases the GIL."""

import resource
import threading
from collections import deque
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING

from zabcheck.checker.exploration.problem import count_usable_cpus

if TYPE_CHECKING:
    from zabcheck.formats.streams.source import Source


# Including the calling thread.
MAX_THREADS = 5
# In bytes. A thread's stack and buffers take about a tenth of this from the watchdog's cap on allocations.
MEMORY_PER_THREAD = 2**27
# In bytes. Less input is read sooner than threads start.
MIN_PARALLEL_SIZE = 2**20
# In seconds.
POLL_INTERVAL = 0.05
# Seconds to wait for a cancelled job, which may be blocked in a read.
CANCEL_TIMEOUT = 0.25


class _CancelledError(Exception):
    """Ends a job whose result is no longer needed."""


def choose_thread_count(sources: Iterable[Source]) -> int:
    """Return the number of threads for reading these files."""
    size = sum(MIN_PARALLEL_SIZE if source.size is None else source.size for source in sources)
    if size < MIN_PARALLEL_SIZE:
        return 1
    # With more threads than cores, three equal jobs keep two cores busy to the end.
    count = min(MAX_THREADS, 2 * count_usable_cpus() - 1)
    cap = resource.getrlimit(resource.RLIMIT_DATA)[0]
    return count if cap == resource.RLIM_INFINITY else min(count, max(cap // MEMORY_PER_THREAD, 1))


def map_in_threads[T, R](
    run: Callable[[T, Callable[[str], None]], R],
    jobs: Sequence[T],
    on_progress: Callable[[str], None],
    thread_count: int,
) -> list[R]:
    """Return ``run(job, report)`` for each job. A job must often call ``report`` with its current step.

    Limits and Ctrl-C apply to the calling thread, so only that thread calls ``on_progress``. The first exception in
    any thread cancels the other jobs at their next report, and is raised.
    """
    waiting = deque(enumerate(jobs))
    results: dict[int, R] = {}
    errors: list[BaseException] = []
    latest_step = ""

    def run_jobs(report: Callable[[str], None]) -> None:
        while not errors:
            try:
                index, job = waiting.popleft()
            except IndexError:
                return
            results[index] = run(job, report)

    def report_from_helper(step: str) -> None:
        nonlocal latest_step
        latest_step = step
        if errors:
            raise _CancelledError

    def report_from_caller(step: str) -> None:
        if errors:
            raise errors[0]
        on_progress(step)

    def run_helper() -> None:
        try:
            run_jobs(report_from_helper)
        except BaseException as error:  # noqa: BLE001 - raised in the calling thread
            errors.append(error)

    helpers: list[threading.Thread] = []
    try:
        with suppress(RuntimeError):  # no more threads can be started
            for _ in range(min(len(jobs), thread_count) - 1):
                # A daemon thread does not disable the watchdog's cap on allocations.
                helper = threading.Thread(target=run_helper, daemon=True)
                helper.start()
                helpers.append(helper)
        run_jobs(report_from_caller)
        for helper in helpers:
            while helper.is_alive():
                helper.join(POLL_INTERVAL)
                if latest_step:
                    report_from_caller(latest_step)
        if errors:
            raise errors[0]
        return [results[index] for index in range(len(jobs))]
    finally:
        errors[:] = [_CancelledError()]
        for helper in helpers:
            helper.join(CANCEL_TIMEOUT)
        results.clear()
