"""Decides whether an absent server's process had stopped, or did not respond.

The kernel closes the connections of a process that ends, and refuses new ones. Those of a paused process, or of a
host that went down, time out instead. A server that is only cut off notices its own timeout, and logs it.
"""

import math
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.traces.disruptions.absences import NOTICE_SECONDS
from zabcheck.traces.disruptions.clues import STALL_SYMPTOMS, Clue, Weight
from zabcheck.traces.history.journal import ContactKind
from zabcheck.traces.history.server import State
from zabcheck.traces.results.advice import AdviceKind
from zabcheck.traces.results.disruption import CauseKind
from zabcheck.traces.results.server_reports import ProbeError

if TYPE_CHECKING:
    from zabcheck.traces.disruptions.clues import AbsenceEvidence
    from zabcheck.traces.results.incident import ReportedError


class _PeerErrors(NamedTuple):
    """The errors that the other servers logged about an absent one."""

    timeouts: list[ReportedError]  # at the start of the absence
    closes: list[ReportedError]  # by the absent server, at the start of the absence
    refusals: list[ReportedError]  # at any time


def find_process_clue(case: AbsenceEvidence) -> Clue | None:
    """Return the clue to the state of the server's process, if there is one."""
    absence, errors = case.absence, _classify_peer_errors(case)
    stopped = Clue(CauseKind.SERVER_STOPPED, AdviceKind.START_PEER, (case.sid,), absence.start)
    if _has_probe_timed_out(case) or _was_paused(case, errors):
        return _build_unresponsive_clue(case, errors)
    # Such an error is a clue of its own, and says why the process did not run.
    has_logged_failure = any(error.about in ("start", "stop") for error in case.own_errors)
    if has_logged_failure:
        return None
    if _has_probe_failed(case) or _has_ended(case, errors):
        return stopped._replace(errors=tuple(errors.refusals or errors.closes[:1]))
    has_restarted = case.process_starts and not absence.is_startup
    if has_restarted:
        # If the server still does not serve, the reason is another.
        return None if absence.is_ongoing else stopped
    return _find_indirect_clue(case, errors)


def _find_indirect_clue(case: AbsenceEvidence, errors: _PeerErrors) -> Clue | None:
    """Return the clue for a process that is not known to have been paused, to have ended or to have restarted."""
    # A running server answers notifications, and logs them.
    has_ignored_election = _is_log_silent(case) and _is_awaited(case)
    if has_ignored_election:
        return _build_unresponsive_clue(case, errors)
    if errors.timeouts:
        # Without a silent log, a fault of the network also explains them.
        return _build_unresponsive_clue(case, errors)._replace(weight=Weight.LIKELY)
    if case.absence.is_silent and errors.closes:
        # Only the server's own log could show why it closed the connection.
        close, start = errors.closes[0], case.absence.start
        ends = (close.server, case.sid)
        return Clue(CauseKind.OTHER, AdviceKind.READ_PEER_LOGS, ends, start, (close,), Weight.CONSEQUENCE)
    return None


def _classify_peer_errors(case: AbsenceEvidence) -> _PeerErrors:
    # If the start is unknown, the errors around the assumed one belong to the previous absence.
    errors = case.peer_errors if case.absence.is_start_known else []
    first_errors = [error for error in errors if error.start <= case.absence.start + NOTICE_SECONDS]
    return _PeerErrors(
        timeouts=[error for error in first_errors if _is_timeout(error, case.sid)],
        closes=[error for error in first_errors if error.to == case.sid and error.is_closed_by_peer],
        # A running server listens on its quorum port only while it leads.
        refusals=[error for error in errors if error.is_refusal and not error.is_quorum_port],
    )


def _is_timeout(error: ReportedError, sid: int) -> bool:
    return (error.is_stall and error.to == sid) or error.symptom == "learner timeout"


def _build_unresponsive_clue(case: AbsenceEvidence, errors: _PeerErrors) -> Clue:
    stalls = [error for error in case.own_errors if error.symptom in STALL_SYMPTOMS]
    is_disk_slow = any(error.symptom == "slow fsync" for error in stalls)
    advice = AdviceKind.CHECK_DISK_LATENCY if is_disk_slow else AdviceKind.CHECK_PAUSES
    evidence = (*stalls, *errors.timeouts)
    return Clue(CauseKind.UNRESPONSIVE_SERVER, advice, (case.sid,), case.absence.start, evidence)


def _has_probe_failed(case: AbsenceEvidence) -> bool:
    """Return whether the server did not answer its probe. That shows the final state, so no earlier absence."""
    return case.absence.is_ongoing and case.server.history.is_down


def _has_probe_timed_out(case: AbsenceEvidence) -> bool:
    history = case.server.history
    is_timeout = history.probe is not None and history.probe.error is ProbeError.TIMED_OUT
    # Another process may have taken the port of a server that has exited.
    return _has_probe_failed(case) and is_timeout and not history.is_stopped


def _is_log_silent(case: AbsenceEvidence) -> bool:
    """Return whether the server logged nothing. A log that is missing, or has a gap there, does not show that."""
    return case.absence.is_silent and case.server.get_period(case.absence.start).state is not State.UNKNOWN


def _was_paused(case: AbsenceEvidence, errors: _PeerErrors) -> bool:
    """Return whether the log is silent although the process had not ended."""
    has_same_process_resumed = case.absence.silent_until < math.inf and not case.process_starts
    has_kept_connections_open = bool(errors.timeouts)
    return _is_log_silent(case) and (has_same_process_resumed or has_kept_connections_open)


def _has_ended(case: AbsenceEvidence, errors: _PeerErrors) -> bool:
    """Return whether the peers' errors show that the process of a silent server has ended, and no other started."""
    if not case.absence.is_silent or case.process_starts:
        return False
    if errors.refusals:
        return True
    # A running server also closes its quorum connection when it leaves its role, but logs that and connects again.
    return bool(errors.closes) and (_is_log_silent(case) or not _keeps_connecting(case))


def _keeps_connecting(case: AbsenceEvidence) -> bool:
    start, peers = case.absence.start, case.ensemble.servers.values()
    joins = (
        peer.list_times(ContactKind.LEARNER_CAME, case.sid, start - NOTICE_SECONDS, start) for peer in peers
    )
    return any(joins) or case.absence.end - start < NOTICE_SECONDS


def _is_awaited(case: AbsenceEvidence) -> bool:
    """Return whether other servers kept looking for a leader during this one's silence."""
    start, end = case.absence.start + NOTICE_SECONDS, case.absence.silent_until
    return any(
        peer.list_times(ContactKind.BROADCAST, None, start, end) for peer in case.ensemble.servers.values()
    )
