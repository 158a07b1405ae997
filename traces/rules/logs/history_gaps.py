"""Reports the servers that logged a gap in their own history, unless they were repaired before it could spread."""

from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping
from typing import TYPE_CHECKING

from zabcheck.formats.zxids import count_in_epoch, get_epoch
from zabcheck.traces.event import Activated, Loaded, SyncReceived, SyncSent, UptodateReceived, Warned
from zabcheck.traces.results.status import Problem, ProblemKind
from zabcheck.traces.rules.base import Rule

if TYPE_CHECKING:
    from zabcheck.traces.rules.base import EventHandlers, ValidationContext


class HistoryGapRule(Rule):
    """Tracks the servers that skipped transactions.

    A completed SNAP or an empty disk repairs that, but not after the server has led or sent its tree to another.
    """

    def __init__(self, context: ValidationContext, list_starts: Callable[[], Mapping[int, int]]) -> None:
        super().__init__(context)
        self._list_starts = list_starts  # by epoch, the end of its initial history; known only at the end
        # By server, the events that show a gap or may turn out to, in the order of its log.
        self._repairable: dict[int, list[Warned | Loaded]] = defaultdict(list)
        self._spread: dict[int, list[Warned | Loaded]] = defaultdict(list)

    def get_handlers(self) -> EventHandlers:
        return {
            Warned: self._on_warned,
            Loaded: self._on_loaded,
            UptodateReceived: self._on_uptodate,
            Activated: self._on_spread,
            SyncSent: self._on_sync_sent,
        }

    def _on_warned(self, event: Warned) -> None:
        """Record a gap. A repeated transaction is legal, and an observer does not count a reconfiguration."""
        if event.symptom == "zxid out of order" and event.zxid is not None and event.last is not None:
            history = self.context.histories.get(event.server)
            if event.zxid - event.last - 1 > (history.last_role == "observing"):
                self._repairable[history.server] = [event]

    def _on_loaded(self, event: Loaded) -> None:
        if event.zxid == 0:
            self._repairable.pop(event.server or 0, None)
        elif event.skipped:
            self._repairable[event.server or 0] = [event]
        elif event.snapshot is not None and get_epoch(event.snapshot) < get_epoch(event.zxid):
            self._repairable[event.server or 0].append(event)

    def _on_uptodate(self, event: UptodateReceived) -> None:
        history = self.context.histories.get(event.server)
        if (sync := history.find(SyncReceived)) and sync.mode == "snap":
            events = self._repairable[history.server]
            events[:] = (each for each in events if each.seq > sync.seq)

    def _on_sync_sent(self, event: SyncSent) -> None:
        if event.mode == "snap":
            self._on_spread(event)

    def _on_spread(self, event: Activated | SyncSent) -> None:
        self._spread[event.server or 0] += self._repairable.pop(event.server or 0, ())

    def list_problems(self) -> Iterator[Problem]:
        """Yield a problem for each server's latest gap."""
        starts = self._list_starts()
        for sid in sorted({*self._spread, *self._repairable}):
            for event in reversed([*self._spread[sid], *self._repairable[sid]]):
                if detail := _describe_gap(event, starts):
                    yield Problem(ProblemKind.HISTORY_GAP, (sid,), detail, event.at)
                    break


def _describe_gap(event: Warned | Loaded, starts: Mapping[int, int]) -> str | None:
    if isinstance(event, Warned):
        return f"zxid {event.zxid} follows {event.last}"
    if skipped := _count_skipped(event, starts):
        return f"its replay up to zxid {event.zxid} lacks at least {skipped:,} of the transactions"
    return None


def _count_skipped(load: Loaded, starts: Mapping[int, int]) -> int:
    """Return how many transactions a replay lacked at least, in the epochs whose ends are known."""
    if load.snapshot is None or load.count is None:
        return load.skipped
    needed, end = 0, int(load.zxid)
    while end > load.snapshot:
        needed += count_in_epoch(load.snapshot, end)
        end = starts.get(get_epoch(end), 0) if get_epoch(end) > get_epoch(load.snapshot) else 0
    return max(needed - load.count, 0)
