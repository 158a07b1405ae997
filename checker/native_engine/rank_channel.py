"""Nonblocking messages between all MPI ranks, so that states travel while the ranks search."""

import sys
from collections import deque
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from enum import IntEnum
from typing import Any

# The messages to each rank that may be in transit. This bounds the states that a rank must still accept after it has
# reached its memory limit.
SEND_WINDOW = 8


class Tag(IntEnum):
    """The sender's status."""

    SEARCHING = 0  # more messages follow
    FINISHED = 1  # the last message: the sender has expanded its share of the level
    STOPPED = 2  # the last message: the sender waits for rank 0, so the others should stop too


class RankChannel:
    """One rank's end of an exchange, in which each rank sends messages to all others, up to a last one."""

    def __init__(self, comm: Any) -> None:
        from mpi4py import MPI  # noqa: PLC0415 - optional, and importing it initializes MPI

        self._comm, self._status = comm, MPI.Status()
        # The requests of each call of `send` that some rank has not begun to receive.
        self._sends: deque[list[Any]] = deque()
        self._receives: deque[tuple[Any, int, int, bytearray]] = deque()
        self._senders: int = comm.size - 1
        self.has_stopped_peer = False

    @property
    def can_send(self) -> bool:
        return len(self._sends) < SEND_WINDOW

    @property
    def is_drained(self) -> bool:
        """Whether the last messages of all other ranks have arrived, and all messages of this rank have left."""
        return not (self._senders or self._sends)

    def send(self, messages: Iterable[tuple[int, bytes]], tag: Tag) -> None:
        """Start to send a message to each other rank."""
        self._sends.append([self._comm.Issend(message, rank, tag) for rank, message in messages])

    def poll(self) -> Iterator[tuple[int, bytearray]]:
        """Advance all transfers without waiting. Yield the complete messages with their senders, in the order sent."""
        status = self._status
        while message := self._comm.Improbe(status=status):
            buffer = bytearray(status.count)
            self._receives.append((message.Irecv(buffer), status.source, status.tag, buffer))
        while self._receives and self._receives[0][0].Test():
            _, sender, tag, buffer = self._receives.popleft()
            self._senders -= tag != Tag.SEARCHING
            self.has_stopped_peer |= tag == Tag.STOPPED
            yield sender, buffer
        while self._sends and all(request.Test() for request in self._sends[0]):
            self._sends.popleft()


@contextmanager
def open_channel(comm: Any) -> Iterator[RankChannel]:
    """Yield a channel for one exchange. An error ends the whole job, because the other ranks would wait forever."""
    try:
        yield RankChannel(comm)
    except BaseException as error:
        sys.stderr.write(f"zabcheck: error: rank {comm.rank} cannot exchange states: {error!r}\n")
        sys.stderr.flush()
        comm.Abort(3)
        raise
