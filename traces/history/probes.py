"""Completes the servers' histories with saved probes, such as ``srvr`` output.

A probe shows the final state unless the logs have later evidence. An undated probe is taken to follow the logs,
but only a probe that is known to be later outweighs a log that ends in a failure.
"""

from collections.abc import Iterator, Mapping
from math import inf
from typing import TYPE_CHECKING

from msgspec.structs import replace

from zabcheck.formats.zxids import get_epoch
from zabcheck.traces.event import (
    FirstProposal,
    LearnerCame,
    LearnerLost,
    LogFileOpened,
    SessionEstablished,
    Started,
)
from zabcheck.traces.history.clocks import UTC_OFFSETS, ZONE_STEP_SECONDS
from zabcheck.traces.history.server import Period, State
from zabcheck.traces.results.server_reports import ProbeError, ServerMode

if TYPE_CHECKING:
    from zabcheck.traces.event import RoleName
    from zabcheck.traces.history.server import ServerHistory
    from zabcheck.traces.results.server_reports import ServerReport

ROLE_BY_MODE: dict[ServerMode, RoleName] = {
    ServerMode.LEADER: "leading",
    ServerMode.FOLLOWER: "following",
    ServerMode.OBSERVER: "observing",
}
SERVING_MODES = (*ROLE_BY_MODE, ServerMode.STANDALONE)
# A probe's time is truncated to the second, so a line refutes a failed probe only after this long.
RESOLUTION_SECONDS = 1.0
# The largest difference between two time zones.
MAX_ZONE_SECONDS = UTC_OFFSETS[-1] - UTC_OFFSETS[0]
# Probes of different servers that are further apart do not show one state of the ensemble.
MAX_ROUND_SECONDS = 120.0

# A server's history, and the time of a line in its log.
Observation = tuple["ServerHistory", float | None]


def apply_reports(
    histories: Mapping[int, ServerHistory], reports: Mapping[int, ServerReport]
) -> dict[int, ServerHistory]:
    """Return the histories, each ending in the state that its probe shows unless that probe is superseded."""
    # Undated probes are assumed to be taken together, so one that is known to be old dates the others.
    are_undated_old = any(
        report.time is None and _shows_ended_term(report, histories[sid]) for sid, report in reports.items()
    )

    def is_final(report: ServerReport) -> bool:
        history = histories[report.server]
        if report.mode in SERVING_MODES and _ends_in_failure(history) and not is_ordered(report, history):
            return False
        if report.time is None:
            return not (are_undated_old and report.mode in SERVING_MODES)
        if any(_is_earlier_leader(report, other) for other in reports.values()):
            return False
        return _follows_logs(report, histories)

    final = list(filter(is_final, reports.values()))
    histories = {**histories}
    for sid, report in reports.items():
        start = histories[sid].find(Started)
        if report in final or not start or (start.wall or inf) <= convert_to_log_time(report, histories):
            histories[sid] = replace(histories[sid], probed_release=report.release)
    return {**histories, **{each.server: _apply_report(histories[each.server], each) for each in final}}


def is_ordered(report: ServerReport, history: ServerHistory) -> bool:
    """Return whether times show the order of a probe and the lines of its server's log."""
    return report.time is not None and not history.has_clock_setback


def _ends_in_failure(history: ServerHistory) -> bool:
    """Return whether a log that would show a return to service ends in an election or an error."""
    has_failed = history.is_stopped or history.looking_since is not None or bool(history.errors)
    return has_failed and history.logs_every_state and not history.is_serving


def _follows_logs(report: ServerReport, histories: Mapping[int, ServerHistory]) -> bool:
    """Return whether no line that contradicts a dated probe is later than it."""
    time, list_evidence = convert_to_log_time(report, histories), _list_disruptions
    if report.mode not in SERVING_MODES:
        time, list_evidence = time + RESOLUTION_SECONDS, _list_signs_of_service
    return all(
        log.convert_time(wall, report.server) <= time for log, wall in list_evidence(report, histories)
    )


def list_unanswered(histories: Mapping[int, ServerHistory], reports: Mapping[int, ServerReport]) -> set[int]:
    """Return the servers whose probe follows the logs and has no output, unless another probe shows service.

    One such probe proves nothing. But nc also prints nothing if it gives up on a frozen server.
    """
    if any(history.reported_mode in SERVING_MODES for history in histories.values()):
        return set()
    return {
        sid
        for sid, report in reports.items()
        if report.error is ProbeError.NO_RESPONSE
        and (report.time is None or sid not in histories or _follows_logs(report, histories))
    }


def convert_to_log_time(report: ServerReport, histories: Mapping[int, ServerHistory]) -> float:
    """Return the time of a probe on the clock of its server's log, or 0 if it is undated.

    Logs name no time zone, and a JVM often logs in UTC on a host that does not use it. Of the two readings, the one
    nearer to the end of the logs applies, since probes and logs are usually collected together. Logs that seem to
    go on for hours after their own collection are in a third zone, and the probe is then taken to follow them.
    """
    if report.time is None:
        return 0.0
    end = max(history.convert_time(history.log_end_time, report.server) for history in histories.values())
    readings = (report.time, report.time - report.utc_offset)
    time = min(readings, key=lambda time: abs(time - end)) if end else report.time
    return end if report.is_collected and ZONE_STEP_SECONDS <= end - time <= MAX_ZONE_SECONDS else time


def _is_earlier_leader(report: ServerReport, other: ServerReport) -> bool:
    """Return whether another server led a later epoch at a much later probe, which is no split brain."""
    return (
        report.mode is other.mode is ServerMode.LEADER
        and get_epoch(report.zxid or 0) < get_epoch(other.zxid or 0)
        and (other.utc_time or 0) - (report.utc_time or 0) > MAX_ROUND_SECONDS
    )


def _shows_ended_term(report: ServerReport, history: ServerHistory) -> bool:
    """Return whether a leader reports an epoch whose end is in its own log. No server leads an epoch twice."""
    ended = (period for period in history.periods if period.state is State.SERVING)
    return (
        report.mode is ServerMode.LEADER
        and not (history.is_serving and history.current.role == "leading")
        and any(period.role == "leading" and period.epoch == get_epoch(report.zxid or 0) for period in ended)
    )


def _list_disruptions(report: ServerReport, histories: Mapping[int, ServerHistory]) -> Iterator[Observation]:
    """Yield the latest lines after which a server's role may differ. A killed server logs none, but its peers do."""
    sid, period = report.server, histories[report.server].current
    # A rotated log shows no role, and its first line of interest may follow the probe of the same collection.
    is_rotated = period.state is State.UNKNOWN and period.last_time is not None
    yield histories[sid], (period.last_time or 0) - MAX_ROUND_SECONDS if is_rotated else period.last_time
    for history in histories.values():
        yield history, history.current.time if history.is_serving else history.leaderless_since
        yield history, history.find_learners(LearnerLost).get(sid)
        yield from (
            (history, error.last.wall) for key, error in history.errors.items() if key.refusing_peer == sid
        )


def _list_signs_of_service(
    report: ServerReport, histories: Mapping[int, ServerHistory]
) -> Iterator[Observation]:
    """Yield the latest lines that show a server serving. Warnings do not, since a hung server may log them."""
    sid, own = report.server, histories[report.server]
    yield own, own.last_served.time
    if own.is_serving and (
        event := own.find_last(SessionEstablished, FirstProposal, LogFileOpened, LearnerCame)
    ):
        yield own, event.wall
    for history in histories.values():
        if history.is_serving and history.current.leader == sid:
            yield history, history.current.time
        elif history.is_serving and report.mode is ServerMode.DOWN:
            # A server that does not serve also connects to the leader, at each attempt to join.
            yield history, history.find_learners(LearnerCame).get(sid)


def _apply_report(history: ServerHistory, report: ServerReport) -> ServerHistory:
    """Return the history that ends in the reported mode. Only a sign of service outweighs a fatal error."""
    if report.mode is ServerMode.DOWN:
        return replace(history, probe=report)
    if history.is_stopped and history.logs_every_state and report.mode not in SERVING_MODES:
        return history
    role, disk = ROLE_BY_MODE.get(report.mode), history.disk
    if report.mode not in SERVING_MODES:
        history = replace(history, periods=(*history.periods, Period(State.ELECTING)))
    elif not (history.is_serving and role in (history.current.role, None)):
        period = Period(State.SERVING, role=role, leader=history.server if role == "leading" else None)
        history, disk = (
            replace(history, periods=(*history.periods, period), errors={}),
            replace(disk, epoch=0),
        )
    disk = replace(disk, epoch=max(disk.epoch, get_epoch(report.zxid or 0)))
    return replace(history, probe=report, disk=disk)
