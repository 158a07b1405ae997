"""Scans large log files in parallel, in forked processes.

Threads would not help, because most of a scan holds the interpreter lock. A worker is only an accelerator: if it
fails in any way, such as on an unreadable file, the main process repeats what is missing and reports the error.
"""

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING

from zabcheck.checker.exploration.problem import count_usable_cpus, read_current_memory
from zabcheck.checker.exploration.watchdog import get_memory_limit
from zabcheck.own_process import can_fork
from zabcheck.traces.readers.logs.keywords import compile_keywords, has_hyperscan
from zabcheck.traces.readers.supervision import get_supervision

if TYPE_CHECKING:
    from multiprocessing.connection import Connection

    from zabcheck.traces.readers.logs.scans import LogScan
    from zabcheck.worker import Worker

# Less is scanned sooner than processes are started.
MIN_TOTAL_BYTES = 4 << 20
# The memory that a worker adds, in bytes: its buffers, and the shared pages that it modifies.
WORKER_MEMORY = 64 << 20
# Seconds between checks of the limits while no worker has a result.
WAIT_SECONDS = 0.1


@dataclass
class _Share:
    worker: Worker
    # Those not yet complete, in the order in which it runs them.
    scans: list[LogScan]


def start_workers(scans: Sequence[LogScan]) -> None:
    """Run the scans in worker processes until the current supervision ends, if that is safe and saves time."""
    supervision = get_supervision()
    if supervision is None or not can_fork() or sum(scan.size for scan in scans) < MIN_TOTAL_BYTES:
        return
    count = min(len(scans), _count_workers())
    if count < 2:
        return
    shares: list[list[LogScan]] = [[] for _ in range(count)]
    for scan in scans:
        min(shares, key=lambda share: sum(each.size for each in share)).append(scan)
    if has_hyperscan():
        compile_keywords()  # once for all processes
    pool = _Pool()
    supervision.resources.callback(pool.stop)
    with suppress(OSError):  # the system has no further process or descriptor
        for share in filter(None, shares):
            pool.start(share)


def _count_workers() -> int:
    """Return how many workers may run. Together they get half of the remaining memory."""
    # One more than the CPUs, so that none idles while the last of three files is read on two.
    cpus = count_usable_cpus()
    count = cpus + (cpus > 1)
    if (limit := get_memory_limit()) is None:
        return count
    return min(count, (limit - read_current_memory()) // (2 * WORKER_MEMORY))


class _Pool:
    def __init__(self) -> None:
        self._workers: dict[Connection, _Share] = {}

    def start(self, scans: list[LogScan]) -> None:
        from zabcheck.worker import Worker  # noqa: PLC0415 - slow to load

        worker = Worker(partial(_work, scans))
        self._workers[worker.connection] = _Share(worker, scans)
        for scan in scans:
            scan.wait_for_worker = self._receive

    def stop(self) -> None:
        for receiver in list(self._workers):
            self._remove(receiver)

    def _receive(self) -> None:
        """Take a message from each worker that has one, so that none waits while another's file is needed."""
        from multiprocessing.connection import wait  # noqa: PLC0415 - as above

        ready = wait(list(self._workers), WAIT_SECONDS)
        for receiver in [each for each in self._workers if each in ready]:
            scans = self._workers[receiver].scans
            try:
                if frame := receiver.recv_bytes():
                    scans[0].add_frame(frame)
                else:
                    scans.pop(0).is_complete = True
            except EOFError, OSError:
                self._remove(receiver)
            except BaseException:  # an interrupt may have left part of a message
                self._remove(receiver)
                raise

    def _remove(self, receiver: Connection) -> None:
        share = self._workers.pop(receiver)
        for scan in share.scans:
            scan.wait_for_worker = None
        share.worker.stop()


def _work(scans: Sequence[LogScan], sender: Connection) -> None:
    """Send each scan's frames, followed by an empty message."""
    with suppress(BaseException):  # the main process meets the same error
        for scan in scans:
            for frame in scan.produce_frames():
                sender.send_bytes(frame)
            sender.send_bytes(b"")
