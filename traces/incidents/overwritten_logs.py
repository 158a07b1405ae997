"""Finds the voters whose logs were overwritten at a start, as ``zkServer.sh`` and containers do by default.

Such a log begins with a start from a disk that has data, so the server ran before. This only qualifies a result: it
decides no status and no guarantee.

None of its files continues across a later start. If that leaves a leader change undecided, a healthy result warns of
the voter, and says ``healthy since`` the time at which the last such voter began to serve. ``collect`` gives the same
warning, unless its archive takes too long to validate.
"""

from __future__ import annotations

from itertools import pairwise
from typing import TYPE_CHECKING

from zabcheck.traces.event import Started
from zabcheck.traces.history.server import State
from zabcheck.traces.results.guarantees import OverwrittenLogs
from zabcheck.traces.results.incident import format_log_time
from zabcheck.traces.results.location import is_from_text_log, parse_event_location

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from zabcheck.traces.history.server import Period, ServerHistory
    from zabcheck.traces.results.guarantees import LeaderChange


def find_overwritten_logs(
    views: Sequence[Mapping[int, ServerHistory]], voters: Iterable[int], changes: Iterable[LeaderChange]
) -> OverwrittenLogs | None:
    """Return the overwritten logs that lack the time before an undecided leader change.

    Only the changes up to the epoch that the voter first joined count.

    ``views`` has the histories of each view, since a server may also append to a second log.
    """
    undecided = [
        change for change in changes if any(each.verdict == "undecided" for each in change.verdicts.values())
    ]
    times: dict[int, float | None] = {}
    for sid in sorted(voters):
        histories = [view[sid] for view in views if sid in view and view[sid].logs_info]
        if not (undecided and histories and all(map(_is_overwritten, histories))):
            continue
        history = histories[0]
        first = _find_first_service(history)
        if any(_precedes(change, first) for change in undecided):
            times[sid] = history.to_reference_time(first.time)
    if not times:
        return None
    return OverwrittenLogs(tuple(times), format_log_time(max(filter(None, times.values()), default=None)))


def _is_overwritten(history: ServerHistory) -> bool:
    """Return whether a text log begins with a start from a non-empty disk, and no file continues across a start."""
    before, *periods = history.periods
    start = periods[0].start if periods and before.last is None else None
    if not (isinstance(start, Started) and is_from_text_log(start) and history.disk.first_loaded_zxid):
        return False
    # Consecutive starts share a period.
    events = [event for period in periods for event in (period.start, period.last) if event]
    return not any(
        isinstance(event, Started)
        and event is not previous
        and parse_event_location(event.at).file == parse_event_location(previous.at).file
        for previous, event in pairwise(events)
    )


def _find_first_service(history: ServerHistory) -> Period:
    """Return the first period in which the server served, or else that of its start."""
    return next((period for period in history.periods if period.state is State.SERVING), history.periods[1])


def _precedes(change: LeaderChange, period: Period) -> bool:
    """Compare the epochs, or the times if the log lacks the period's epoch. A change that no log shows has no time."""
    return change.epoch <= period.epoch if period.epoch else change.time <= format_log_time(period.time)
