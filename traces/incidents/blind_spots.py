"""Finds the leader changes at which the server logs could not show a loss.

Restoring all servers from one backup leaves the same data files as restarting them. The INFO logs tell the two apart
only if they show the last commit before the stop. They do not if all servers stop at once, and by default each start
overwrites the log. Without any INFO log, the same is true of every leader change, because a lost commit looks like a
discarded proposal.

Such a recording does not pass, unless the commits of an earlier archive have survived. Neither does one whose INFO logs
all begin at a start after the last change, or all end before it, since all servers may have restarted. Other
overwritten logs, as after a rolling restart, only limit the time that a pass covers.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from itertools import pairwise
from typing import TYPE_CHECKING

from zabcheck.traces.event import Started
from zabcheck.traces.history.server import State
from zabcheck.traces.results.guarantees import FIRST_GUARANTEE, OverwrittenLogs
from zabcheck.traces.results.incident import format_log_time
from zabcheck.traces.results.location import is_from_text_log, parse_event_location
from zabcheck.traces.results.status import Problem, ProblemKind

if TYPE_CHECKING:
    from zabcheck.traces.history.server import Period, ServerHistory
    from zabcheck.traces.results.guarantees import LeaderChange
    from zabcheck.traces.results.inventory import ServerInventory
    from zabcheck.traces.results.outcome import Outcome


def add_blind_spots(
    outcome: Outcome,
    views: Sequence[Mapping[int, ServerHistory]],
    voters: Collection[int],
    inventory: ServerInventory,
) -> Outcome:
    """Return the outcome with the limits of its logs, and with a problem if they could hide a loss.

    Args:
        outcome: a decided outcome.
        views: the histories of each view, since a server may also append to a second log.
        voters: the voters of the ensemble.
        inventory: the supplied files.
    """
    if (changes := outcome.leader_changes) is None:
        return outcome
    with_info = {sid for view in views for sid, history in view.items() if history.logs_info}
    with_info.update(filter(inventory.has_info_log, {*inventory.with_log, *voters} - with_info))
    outcome = replace(
        outcome,
        overwritten_logs=_find_overwritten_logs(views, voters, changes),
        silent_servers=() if with_info else tuple(sorted(inventory.with_log | inventory.with_silent_log)),
    )
    undecided = [each for each in changes if each.verdicts[FIRST_GUARANTEE].verdict == "undecided"]
    if outcome.safety == "unsafe" or outcome.has_possible_loss or not undecided:
        return outcome
    restarts = [each for each in undecided if each.is_full_restart]
    # Some server runs through the last change of a rolling restart or a failover, and its log shows that.
    late = _find_overwritten_logs(views, voters, changes[-1:]) if changes[-1] in undecided else None
    if not with_info or (changes[-1] in undecided and _do_logs_end_before(changes[-1], views)):
        problem = Problem(ProblemKind.NO_INFO_LOG, outcome.silent_servers)
    elif overwritten := _find_overwritten_logs(views, voters, restarts):
        problem = Problem(ProblemKind.OVERWRITTEN_LOGS, overwritten.servers)
    elif late and with_info.intersection(voters).issubset(late.servers):
        problem = Problem(ProblemKind.OVERWRITTEN_LOGS, late.servers)
    elif any(each.verdicts[FIRST_GUARANTEE].missing.epochs for each in restarts):
        problem = Problem(ProblemKind.FULL_RESTART)
    else:
        return outcome
    if (archive := outcome.earlier_archive) and archive.verdict == "survived":
        return replace(outcome, earlier_archive=replace(archive, is_only_evidence=True))
    return outcome.add_problems(problem)


def _do_logs_end_before(change: LeaderChange, views: Sequence[Mapping[int, ServerHistory]]) -> bool:
    """Return whether every INFO log ends in an earlier epoch, so that only probes or disks show the change."""
    histories = [history for view in views for history in view.values() if history.logs_info]
    epochs = [max(period.epoch or 0 for period in history.periods) for history in histories]
    return bool(epochs) and not change.time and all(0 < epoch < change.epoch for epoch in epochs)


def _find_overwritten_logs(
    views: Sequence[Mapping[int, ServerHistory]], voters: Iterable[int], changes: Iterable[LeaderChange]
) -> OverwrittenLogs | None:
    """Return the overwritten logs that lack the time before an undecided leader change.

    Only the changes up to the epoch that the voter first joined count.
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
    """Return whether a text log begins with a start that may have had data, and no file continues across a start."""
    before, *periods = history.periods
    start = periods[0].start if periods and before.last is None else None
    if not (isinstance(start, Started) and is_from_text_log(start) and history.disk.first_loaded_zxid != 0):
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
