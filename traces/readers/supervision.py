"""Connects the readers of large files to the validation that needs them: its limits, its progress and its end.

Files are read lazily from many places, so the connection is a context variable and not an argument.
"""

from __future__ import annotations

from contextlib import ExitStack, contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from zabcheck.checker.exploration.problem import count_usable_cpus, read_current_memory

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

    from zabcheck.formats.streams.source import ReadProgress, Source


@dataclass
class Supervision:
    """The readers' view of one validation."""

    # Called between chunks. May raise `StopSearch`.
    poll: Callable[[], None]
    # In bytes.
    memory_limit: int | None
    # Closed when the validation ends.
    resources: ExitStack
    _progress: list[ReadProgress] = field(default_factory=list)

    def measure_progress(self) -> tuple[int, int]:
        """Return the bytes of evidence that have been read, and their total."""
        return sum(min(each.done, each.total) for each in self._progress), sum(
            each.total for each in self._progress
        )

    def track(self, sources: Iterable[Source]) -> None:
        """Include these files in the progress."""
        self._progress += (source.progress for source in sources)

    def count_workers(self, worker_memory: int) -> int:
        """Return how many processes of this size may run. Together they get half of the remaining memory."""
        # One more than the CPUs, so that none idles while the last of three files is read on two.
        cpus = count_usable_cpus()
        count = cpus + (cpus > 1)
        if self.memory_limit is None:
            return count
        return min(count, (self.memory_limit - read_current_memory()) // (2 * worker_memory))


_current: ContextVar[Supervision | None] = ContextVar("supervision", default=None)


@contextmanager
def supervise(poll: Callable[[], None], memory_limit: int | None) -> Iterator[Supervision]:
    """Supervise the readers that run in the block."""
    with ExitStack() as resources:
        supervision = Supervision(poll, memory_limit, resources)
        resources.callback(_current.reset, _current.set(supervision))
        yield supervision


def get_supervision() -> Supervision | None:
    return _current.get()


def report_progress() -> None:
    """Let the validation, if there is one, show its progress and check its limits."""
    if supervision := _current.get():
        supervision.poll()
