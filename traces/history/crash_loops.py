"""Detects a server that crashes again and again, so that it counts as stopped also between two crashes.

A *crash* is a fatal error, or a start that no fatal error precedes. A *run* lasts from one crash to the next. The
loop is over when the current run has come further than the earlier ones, or has lasted much longer.

Three restarts after fatal errors make a loop, and so do five quick restarts without an error, as under the OOM killer.
An ordinary rolling restart does not. A run has lasted long enough after twice the longest interval between the crashes,
within `MIN_RECOVERY_SECONDS` and `MAX_RUN_SECONDS`.
"""

from collections.abc import Mapping, Sequence
from itertools import pairwise, takewhile
from typing import TYPE_CHECKING

from msgspec.structs import replace

from zabcheck.traces.event import Refused, SnapshotTaken, Started
from zabcheck.traces.history.clocks import TOLERANCE_SECONDS
from zabcheck.traces.history.errors import ErrorKey, count_error, identify_error
from zabcheck.traces.history.probes import SERVING_MODES, convert_to_log_time, is_ordered
from zabcheck.traces.history.server import Period, ServerHistory, State
from zabcheck.traces.results.incident import ErrorCause

if TYPE_CHECKING:
    from zabcheck.traces.history.errors import ErrorOccurrences
    from zabcheck.traces.results.inventory import ServerInventory

# Restarts make a loop when their weights add up to this. An operator restarts a crashed server once, and again after
# a repair. Without a logged error, as under the OOM killer, only their number tells restarts from maintenance.
LOOP_WEIGHT = 30
FATAL_WEIGHT, SILENT_WEIGHT, MAINTENANCE_WEIGHT = 10, 6, 3
# A silent restart looks like maintenance after a run this long, or if servers take turns.
MAINTENANCE_RUN_SECONDS = 120.0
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
    crashes = _list_recent_crashes(periods)
    # Earlier silent restarts may be unrelated to a series of fatal errors.
    fatal = list(takewhile(lambda index: periods[index].state is State.STOPPED, reversed(crashes)))[::-1]
    loop = next((each for each in (fatal, crashes) if _is_loop(each, history, histories)), None)
    if not loop:
        return history
    runs = [_get_run(periods, start, end) for start, end in pairwise(loop)]
    current = _get_run(periods, loop[-1], len(periods))
    # A process that outlives its errors must also get past the state in which the first one occurred.
    before = [] if current[0].state is State.STARTING else _get_run(periods, loop[0] - 1, loop[0])
    if _measure_progress(current) > max(map(_measure_progress, (before, *runs))):
        return history
    longest = max(_measure_seconds(run, periods[end].time) for run, end in zip(runs, loop[1:], strict=True))
    uptime = _measure_seconds(current, _find_last_sign_of_run(history, histories, inventory))
    if uptime > min(max(2 * longest, MIN_RECOVERY_SECONDS), MAX_RUN_SECONDS):
        return history
    stop = replace(periods[loop[0]], state=State.STOPPED, last=periods[loop[-1]].last)
    errors = _count_crashes([periods[index] for index in loop])
    return replace(
        history,
        periods=(*periods[: loop[0]], stop),
        loop_periods=periods[loop[0] :],
        errors={**history.errors, **errors},
    )


def _list_recent_crashes(periods: Sequence[Period]) -> list[int]:
    """Return the indexes of the latest crashes that no gap and no long run separates, oldest first."""
    found: list[int] = []
    for index in reversed(range(1, len(periods))):
        period, previous = periods[index], periods[index - 1]
        if period.state is State.UNKNOWN:
            break
        is_silent = period.state is State.STARTING and previous.state not in (State.STOPPED, State.UNKNOWN)
        if (is_silent or period.state is State.STOPPED) and period.time is not None:
            run = _get_run(periods, index, found[-1]) if found else ()
            if run and _measure_seconds(run, periods[found[-1]].time) > MAX_RUN_SECONDS:
                break
            found.append(index)
    return found[::-1]


def _is_loop(crashes: Sequence[int], history: ServerHistory, histories: Mapping[int, ServerHistory]) -> bool:
    """Return whether a process outlives repeated fatal errors, or the restarts are too many for an operator."""
    if len(crashes) < 2:
        return False
    periods, last = history.periods, history.periods[crashes[-1]]
    starts = [index for index in range(crashes[0], len(periods)) if periods[index].state is State.STARTING]
    if not starts or starts[-1] < crashes[-1]:
        return periods[crashes[-2]].state is State.STOPPED
    # A standalone server logs no message when it begins to serve, but takes a snapshot just before.
    if history.is_standalone and isinstance(last.start, Refused) and history.find(SnapshotTaken, (Started,)):
        return False
    # The latest restarts suffice, since each that counts has at least the weight of maintenance.
    starts = starts[-LOOP_WEIGHT // MAINTENANCE_WEIGHT :]
    return sum(_weigh_restart(index, history, histories) for index in starts) >= LOOP_WEIGHT


def _weigh_restart(index: int, history: ServerHistory, histories: Mapping[int, ServerHistory]) -> int:
    periods = history.periods
    if periods[index - 1].state is State.STOPPED:
        return FATAL_WEIGHT
    start = replace(history, periods=periods[:index]).find_period(State.STARTING).time or 0
    end = periods[index].time or 0
    is_maintenance = end - start > MAINTENANCE_RUN_SECONDS or any(
        start + TOLERANCE_SECONDS < other.convert_time(period.time, history.server) < end
        for other in histories.values()
        for period in other.periods
        if period.state is State.STARTING and other.server != history.server
    )
    if not is_maintenance:
        return SILENT_WEIGHT
    # The mere number of such restarts does not outweigh a probe that shows service.
    return 0 if history.reported_mode in SERVING_MODES else MAINTENANCE_WEIGHT


def _get_run(periods: Sequence[Period], start: int, end: int) -> list[Period]:
    return [period for period in periods[start:end] if period.state is not State.STOPPED]


def _measure_progress(run: Sequence[Period]) -> int:
    return max((PROGRESS.index(period.state) for period in run if period.state in PROGRESS), default=0)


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
    probe = history.probe
    times = [end, convert_to_log_time(probe, histories) if probe and is_ordered(probe, history) else 0.0]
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
        cause = ErrorCause.SILENT_EXIT if isinstance(event, Started) else ErrorCause.UNSPECIFIED
        key = identify_error(ServerHistory(0), event) or ErrorKey("stop", cause)
        errors = count_error(
            errors, ErrorKey("start" if key.activity == "start" else "stop", key.reason), event
        )
    return errors
