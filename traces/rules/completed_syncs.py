"""The histories with which a learner served, for epochs that have no write and whose leader's log is missing.

A learner logs the last zxid of its DIFF or SNAP, and UPTODATE, which only an established leader sends. It logs no epoch
with them, but its votes for itself show its current epoch before and after.
"""

from functools import cached_property
from typing import TYPE_CHECKING

from zabcheck.formats.zxids import get_epoch
from zabcheck.traces.event import Looking, Missing, RoleTaken, Started, SyncReceived
from zabcheck.traces.membership.members import is_unset
from zabcheck.traces.rules.initial_histories import InitialHistories, InitialHistory, infer_activation

if TYPE_CHECKING:
    from zabcheck.traces.event import Notified, UptodateReceived
    from zabcheck.traces.history.server import ServerHistory
    from zabcheck.traces.rules.base import ValidationContext


def find_current_sync(history: ServerHistory) -> SyncReceived | None:
    """Return the DIFF or SNAP of a learner's current role. A TRUNC does not name the end of the leader's history."""
    sync = history.find(SyncReceived, unless=(Started, Looking, Missing, RoleTaken))
    return sync if sync and sync.mode != "trunc" and not history.may_have_log_gap else None


class CompletedSyncs:
    """Pairs each completed synchronization with its learner's votes. Query it only after the last event."""

    def __init__(self, context: ValidationContext) -> None:
        self._context = context
        self._last_votes: dict[int | None, Notified] = {}  # by server
        self._awaiting_vote: dict[int | None, SyncReceived] = {}  # by server
        self._histories: dict[int, InitialHistory] = {}  # by epoch
        # The synchronizations that end in an earlier epoch than that of the vote before them, each after that vote.
        self.older_histories: list[tuple[Notified, SyncReceived]] = []

    def forget(self, event: SyncReceived | RoleTaken | Missing) -> None:
        """Do not pair across ``event``, after which the server may store an epoch that is never established."""
        self._awaiting_vote.pop(event.server, None)

    def on_uptodate(self, event: UptodateReceived) -> None:
        if sync := find_current_sync(self._context.histories.get(event.server)):
            self._awaiting_vote[event.server] = sync
            vote = self._last_votes.get(event.server)
            if vote and get_epoch(sync.zxid) < vote.epoch:
                self.older_histories.append((vote, sync))

    def on_notified(self, vote: Notified) -> None:
        is_for_itself = vote.state == "looking" and vote.server == vote.sender == vote.leader
        if not is_for_itself or is_unset(vote.epoch):
            return
        self._last_votes[vote.server] = vote
        sync, epoch = self._awaiting_vote.pop(vote.server, None), int(vote.epoch)
        may_have_gap = self._context.histories.get(vote.server).may_have_log_gap
        if sync and not may_have_gap and sync.zxid == vote.zxid and get_epoch(sync.zxid) < epoch:
            self._histories.setdefault(
                epoch, InitialHistory(infer_activation(vote, epoch), int(sync.zxid), sync)
            )

    @cached_property
    def initial_histories(self) -> InitialHistories:
        """The epochs that a learner left with the same history with which it began to serve."""
        return InitialHistories(self._histories.values())
