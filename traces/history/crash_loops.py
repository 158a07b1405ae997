"""Detects a server that crashes again and again, so that it counts as stopped also between two crashes.

A *run* lasts from one crash to the next. The loop is over when a new process has come further than the earlier
runs, or when the current run has lasted much longer.
"""

from __future__ import annotations

from itertools import pairwise
from typing import TYPE_CHECKING

from msgspec.structs import replace

from zabcheck.traces.event import Refused, SnapshotTaken, Started
from zabcheck.traces.history.clocks import TOLERANCE_SECONDS
from zabcheck.traces.history.errors import ErrorKey, count_error, identify_error
from zabcheck.traces.history.probes import convert_to_log_time
from zabcheck.traces.history.server import Period, ServerHistory, State
from zabcheck.traces.results.incident import ErrorCause

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from zabcheck.traces.history.errors import ErrorOccurrences
    from zabcheck.traces.results.inventory import ServerInventory

# An operator restarts a crashed server once, and again after a repair. More restarts are a supervisor's.
MIN_RESTARTS = 3
# Without a logged error, as under the OOM killer, only their number tells restarts from maintenance.
MIN_SILENT_RESTARTS = 5
# A longer run is not part of a loop. Kubernetes also forgets a container's crashes after ten minutes.
MAX_RUN_SECONDS = 600.0
# The next crash is overdue after twice the longest run, but no sooner than this, because crashes come in bursts.
MIN_RECOVERY_SECONDS = 30.0
PROGRESS = (State.STARTING, State.ELECTING, State.SYNCING, State.SERVING)


def stop_if_looping(
    history: ServerHistory, histories: Mapping[int, ServerHistory], inventory: ServerInventory
) -> ServerHistory:
    """Return the history in which a crash loop that has not ended is one STOPPED period."""
    if history.is_stopped or not (history.logs_every_state or history.is_standalone):
        return history
    periods = history.periods
    loop = _find_fatal_errors(history) or _find_silent_restarts(history, histories)
    if not loop:
        return history
    runs = [_get_run(periods, start, end) for start, end in pairwise(loop)]
    current = _get_run(periods, loop[-1], len(periods))
    if current[0].state is State.STARTING and _measure_progress(current) > max(map(_measure_progress, runs)):
        return history
    longest = max(_measure_seconds(run, periods[end].time) for run, end in zip(runs, loop[1:], strict=True))
    uptime = _measure_seconds(current, _find_last_sign_of_run(history, histories, inventory))
    if uptime > max(2 * longest, MIN_RECOVERY_SECONDS):
        return history
    stop = replace(periods[loop[0]], state=State.STOPPED, last=periods[loop[-1]].last)
    errors = _count_crashes([periods[index] for index in loop])
    return replace(history, periods=(*periods[: loop[0]], stop), errors={**history.errors, **errors})


def _find_fatal_errors(history: ServerHistory) -> list[int]:
    """Return the indexes of the periods that begin with the fatal errors of a loop, if there are at least two."""
    periods = history.periods
    loop = _list_recent(periods, State.STOPPED)
    # A process that ended without a fatal error was stopped on purpose.
    while loop and _has_silent_restart(periods[loop[0] :]):
        del loop[0]
    if len(loop) < 2:
        return []
    if periods[loop[-1] + 1].state is State.STARTING:
        restarts = sum(period.state is State.STARTING for period in periods[loop[0] :])
        # A standalone server logs no message when it begins to serve, but takes a snapshot just before.
        has_started = history.is_standalone and history.find(SnapshotTaken, unless=(Started,))
        if restarts < MIN_RESTARTS or (has_started and isinstance(periods[loop[-1]].start, Refused)):
            return []
    return loop


def _find_silent_restarts(history: ServerHistory, histories: Mapping[int, ServerHistory]) -> list[int]:
    """Return the indexes of the starts of a loop without fatal errors. In a rolling restart, servers take turns."""
    periods = history.periods
    loop = _list_recent(periods, State.STARTING)[-MIN_SILENT_RESTARTS - 1 :]
    if len(loop) <= MIN_SILENT_RESTARTS or any(
        period.state is State.STOPPED for period in periods[loop[0] :]
    ):
        return []
    has_other_start = any(
        other.convert_time(other.find_period(State.STARTING).time, history.server)
        > (periods[loop[1]].time or 0)
        for other in histories.values()
        if other.server != history.server
    )
    return [] if has_other_start else loop[1:]


def _list_recent(periods: Sequence[Period], state: State) -> list[int]:
    """Return the indexes of the latest periods in a state that no gap and no long run separates, oldest first."""
    found: list[int] = []
    for index in reversed(range(len(periods))):
        period = periods[index]
        if period.state is State.UNKNOWN:
            break
        if period.state is state and period.time is not None:
            run = _get_run(periods, index, found[-1]) if found else ()
            if run and _measure_seconds(run, periods[found[-1]].time) > MAX_RUN_SECONDS:
                break
            found.append(index)
    return found[::-1]


def _has_silent_restart(periods: Sequence[Period]) -> bool:
    return any(
        period.state is State.STARTING and previous.state is not State.STOPPED
        for previous, period in pairwise(periods)
    )


def _get_run(periods: Sequence[Period], start: int, end: int) -> list[Period]:
    return [period for period in periods[start:end] if period.state is not State.STOPPED]


def _measure_progress(run: Sequence[Period]) -> int:
    return max((PROGRESS.index(period.state) for period in run), default=0)


def _measure_seconds(run: Sequence[Period], end: float | None) -> float:
    """Return the duration of a run. One that only a probe shows has just begun."""
    return end - run[0].time if run and run[0].time is not None and end is not None else 0.0


def _find_last_sign_of_run(
    history: ServerHistory, histories: Mapping[int, ServerHistory], inventory: ServerInventory
) -> float:
    """Return the time until which the server is known not to have crashed again.

    A server that runs well may log nothing, so later probes and the logs of its peers count, unless those show that
    its own log ends early.
    """
    sid = history.server

    def read_end(log: ServerHistory) -> float:
        # With ``--follow``, only the events are up to date.
        return max(inventory.read_last_line_time(log.server) or 0.0, log.log_end_time or 0.0)

    end = read_end(history)
    times = [end, convert_to_log_time(history.probe, histories) if history.probe else 0.0]
    for peer in histories.values():
        if peer.server == sid or sid not in peer.clock_offsets:
            continue
        contact = peer.learners.get(sid)
        change = contact.wall if contact else peer.current.time if peer.last_served.leader == sid else None
        if peer.convert_time(change, sid) > end + TOLERANCE_SECONDS:
            return end
        if peer.is_serving and (contact or peer.current.leader == sid):
            times.append(peer.convert_time(read_end(peer), sid))
    return max(times)


def _count_crashes(crashes: Sequence[Period]) -> Mapping[ErrorKey, ErrorOccurrences]:
    errors: Mapping[ErrorKey, ErrorOccurrences] = {}
    for event in filter(None, (period.start for period in crashes)):
        key = identify_error(ServerHistory(0), event) or ErrorKey("stop", ErrorCause.UNSPECIFIED)
        errors = count_error(
            errors, ErrorKey("start" if key.activity == "start" else "stop", key.reason), event
        )
    return errors
