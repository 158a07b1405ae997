"""Detects that an ensemble had two histories, even if its servers agree again at the end of the logs.

A quorum that lost its data starts a second history. A server with the original history then rejects the leader, whose
epoch is lower than that of the server's transactions. If that server wins a later election, the original history
returns and the transactions of the second one are lost.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from zabcheck.traces.incidents.only_copy import parse_rejected_epoch
from zabcheck.traces.results.status import Problem, ProblemKind

if TYPE_CHECKING:
    from collections.abc import Iterator

    from zabcheck.traces.event import Left, SyncInputs


@dataclass
class Fork:
    """The first rejection of a leader by a server that has transactions of a later epoch."""

    rejection: Left
    original_zxid: int
    """The server's last zxid, in the original history."""
    second_epoch: int
    """The epoch of the rejected leader."""
    restoration: SyncInputs | None = None
    """The first synchronization by a leader that has the original history."""
    discarded_zxid: int = 0
    """The last transaction of the second history that such a leader found on a learner."""


class HistoryForkTracker:
    """Follows the first fork in a recording."""

    def __init__(self) -> None:
        self.fork: Fork | None = None

    def check_rejection(self, event: Left, last_zxid: int) -> None:
        """Record a fork if a server with ``last_zxid`` left a leader of an earlier epoch."""
        epoch = parse_rejected_epoch(event.reason or "")
        if self.fork is None and epoch is not None and epoch < last_zxid >> 32:
            self.fork = Fork(event, last_zxid, epoch)

    def check_learner(self, event: SyncInputs) -> None:
        """Record a leader with the original history, and the learner's transactions that this leader discards."""
        fork = self.fork
        if fork is None or event.last_processed != fork.original_zxid:
            return
        fork.restoration = fork.restoration or event
        epoch, counter = divmod(int(event.peer_last), 1 << 32)
        if counter and fork.second_epoch <= epoch < fork.original_zxid >> 32:
            fork.discarded_zxid = max(fork.discarded_zxid, int(event.peer_last))

    def list_problems(self) -> Iterator[Problem]:
        """Yield the fork, unless the logs show that the original history returned and replaced no transaction."""
        fork = self.fork
        if fork is not None and (fork.restoration is None or fork.discarded_zxid):
            yield Problem(ProblemKind.TWO_HISTORIES, (fork.rejection.server or 0,), at=fork.rejection.at)
