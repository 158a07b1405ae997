"""Follows the admin command ``restore``, which replaces only the database of the current role.

``QuorumPeer`` keeps the old database, and votes and leads with it. So if a restored server wins an election before it
restarts, the new epoch lacks the restored data and every write since the restore.
"""

from collections.abc import Iterator
from typing import TYPE_CHECKING

from zabcheck.traces.event import Activated, Alarm, ElectionBegan, Started, SyncReceived
from zabcheck.traces.results.status import Problem, ProblemKind
from zabcheck.traces.rules.base import Rule

if TYPE_CHECKING:
    from zabcheck.traces.rules.base import EventHandlers, ValidationContext
    from zabcheck.traces.rules.disks.disk_consistency import DiskConsistencyRule


class AdminRestoreRule(Rule):
    """Reports the servers that serve a restored database, and the elections that have dropped one."""

    def __init__(self, context: ValidationContext, disk_rule: DiskConsistencyRule) -> None:
        super().__init__(context)
        self._disk_rule = disk_rule
        self._restores: dict[int, Alarm] = {}  # by server, until it restarts, leads again or is synchronized
        self._votes: dict[int, int] = {}  # of those servers, since their restores
        self._dropped: list[tuple[Alarm, Activated, int]] = []  # with the next epoch, and its initial zxid

    def get_handlers(self) -> EventHandlers:
        return {
            Alarm: self._on_alarm,
            ElectionBegan: lambda event: self._votes.update({event.server or 0: int(event.zxid)}),
            Activated: self._on_activated,
            **dict.fromkeys((Started, SyncReceived), self._on_replaced),
        }

    def _on_alarm(self, event: Alarm) -> None:
        if event.what == "database restored" and not self.context.histories.get(event.server).is_standalone:
            self._restores[event.server or 0] = event
            self._votes.pop(event.server or 0, None)

    def _on_replaced(self, event: Started | SyncReceived) -> None:
        self._restores.pop(event.server or 0, None)

    def _on_activated(self, event: Activated) -> None:
        if restore := self._restores.pop(event.server or 0, None):
            self._dropped.append((restore, event, self._votes.get(event.server or 0, 0)))

    def list_problems(self) -> Iterator[Problem]:
        """Yield the pending restores, and those that an election has dropped together with later writes."""
        if pending := [each for sid, each in sorted(self._restores.items()) if sid not in self._votes]:
            servers = tuple(each.server or 0 for each in pending)
            yield Problem(ProblemKind.RESTORED_IN_MEMORY, servers, at=pending[0].at)
        for restore, _ in self.list_losses():
            yield Problem(ProblemKind.RESTORE_DROPPED, (restore.server or 0,), at=restore.at)

    def list_losses(self) -> Iterator[tuple[Alarm, Activated]]:
        """Yield each dropped restore and the next activation, unless a quorum's logs show no write after it."""
        disks = self._disk_rule.get_final_histories()
        ends = {sid: {last.zxid for _, last in disk.contiguous_ranges} for sid, disk in disks.items()}
        for restore, activation, zxid in self._dropped:
            if not self.members.is_quorum(frozenset(sid for sid in ends if zxid in ends[sid])):
                yield restore, activation
