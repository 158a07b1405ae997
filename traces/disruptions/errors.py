"""Derives clues from the errors that an absent server logged."""

import math
import re
from bisect import bisect_right
from collections.abc import Iterator
from typing import TYPE_CHECKING, get_args

from zabcheck.traces.disruptions.absences import NOTICE_SECONDS
from zabcheck.traces.disruptions.clues import FATAL_SYMPTOMS, Clue, Weight
from zabcheck.traces.disruptions.known_errors import HANDSHAKE_KINDS, find_remedy
from zabcheck.traces.disruptions.links import MIN_REPEATED_FAILURES
from zabcheck.traces.history.journal import ContactKind
from zabcheck.traces.history.reducer import ELECTION_GRACE_SECONDS
from zabcheck.traces.incidents.timeline import LOOKBACK_SECONDS
from zabcheck.traces.results.advice import AdviceKind
from zabcheck.traces.results.disruption import CauseKind
from zabcheck.traces.results.incident import Activity
from zabcheck.traces.symptoms import CLIENT_SYMPTOMS, CONSEQUENCE_SYMPTOMS

if TYPE_CHECKING:
    from zabcheck.traces.disruptions.clues import AbsenceEvidence
    from zabcheck.traces.disruptions.evidence import ServerEvidence
    from zabcheck.traces.results.incident import ReportedError

# A learner tries the quorum port five times per attempt to join, and early attempts may precede the leader.
MIN_QUORUM_PORT_REFUSALS = 11
CONNECT_FAILURE_PATTERN = re.compile("refused|Failed connect|[Cc]onnect timed out")
# A learner leaves its role with this exception whenever a reconfiguration changes its role or its leader.
RECONFIG_MESSAGE = "changes proposed in reconfig"
# By activity: those that report the same failure more precisely.
MORE_PRECISE = {"stop": {"listen"}, "warn": {*get_args(Activity)} - {"warn"}}


def list_error_clues(case: AbsenceEvidence) -> Iterator[Clue]:
    """Yield a clue for each of the server's errors that no other supersedes."""
    for error in case.own_errors:
        twins = _list_twins(error, case)
        is_superseded = any(twin.about in MORE_PRECISE.get(error.about, ()) for twin in twins)
        if is_superseded or (case.absence.is_ongoing and _is_outdated(error, case)):
            continue
        # The warning about the same exception has the symptom of the whole stack trace.
        warnings = (twin for twin in twins if twin.about == "warn")
        remedy = next(filter(None, map(find_remedy, (error, *warnings))), None)
        kind, advice = (remedy.kind, remedy.advice) if remedy else (CauseKind.OTHER, AdviceKind.INSPECT_ERROR)
        clue = Clue(kind, advice, (case.sid,), error.start, (error,))
        is_survivable = error.about in ("warn", "channel", "learner") and error.symptom not in FATAL_SYMPTOMS
        concerns_client = error.symptom in CLIENT_SYMPTOMS and kind is not CauseKind.CLIENT_REJECTED
        if error.symptom in CONSEQUENCE_SYMPTOMS:
            yield clue._replace(weight=Weight.CONSEQUENCE)
        elif concerns_client or advice in (AdviceKind.CHECK_CLIENT, AdviceKind.CHECK_APPLICATION):
            yield clue._replace(weight=Weight.ROUTINE)
        elif error.about == "leave" and RECONFIG_MESSAGE in error.server_message:
            yield clue._replace(advice=AdviceKind.READ_LEADER_LOG, weight=Weight.CONSEQUENCE)
        elif error.about == "reach":
            yield _explain_failed_connection(error, clue, case)
        elif kind in HANDSHAKE_KINDS and error.about == "channel" and not case.absence.is_ongoing:
            # A slow handshake fails too. `links` decides whether the failures lasted.
            yield Clue(
                CauseKind.OTHER,
                AdviceKind.READ_PEER_LOGS,
                clue.servers,
                error.start,
                (error,),
                Weight.CONSEQUENCE,
            )
        elif remedy:
            # A learner that needs no snapshot also times out, while the leader waits for one that does.
            is_collateral = kind is CauseKind.INIT_LIMIT and not case.server.list_times(
                ContactKind.SNAPSHOT_RECEIVED, None, case.absence.start, case.absence.end
            )
            yield clue._replace(weight=Weight.LIKELY) if is_survivable or is_collateral else clue
        elif is_survivable or (error.is_lost_connection and error.about in ("join", "leave")):
            yield _explain_lost_connection(error, clue, case)
        else:
            yield clue


def _list_twins(error: ReportedError, case: AbsenceEvidence) -> list[ReportedError]:
    """Return the errors of the same process that report the same failure, including this one."""
    process = bisect_right(case.process_starts, error.end)
    return [
        other
        for other in case.own_errors
        if other.reason == error.reason or (error.about, other.about) == ("stop", "listen")
        if bisect_right(case.process_starts, other.end) == process
    ]


def _is_outdated(error: ReportedError, case: AbsenceEvidence) -> bool:
    """Return whether the log shows that an error has ceased to be the reason for an ongoing absence."""
    later = [other for other in case.own_errors if other.start > error.end]
    if error.about == "reach":
        connection = "reach", error.to, error.is_quorum_port
        return any((other.about, other.to, other.is_quorum_port) == connection for other in later)
    if error.about == "start" and any(other.about == "start" for other in later):
        return True
    restart = case.process_starts[-1] if case.process_starts else -math.inf
    is_running = not case.server.history.is_stopped
    return is_running and error.end < restart < (case.server.log_end or 0) - LOOKBACK_SECONDS


def _explain_failed_connection(error: ReportedError, clue: Clue, case: AbsenceEvidence) -> Clue:
    """Return the clue of a failed attempt to connect. An ordinary election has some too, to peers that are down."""
    absence, ensemble = case.absence, case.ensemble
    peer = ensemble.servers.get(error.to) if error.to is not None else None
    ends = (case.sid,) if error.to is None else (case.sid, error.to)
    elections = case.server.list_times(ContactKind.LOOKING, None, absence.start, absence.end)
    is_search_long = absence.end - min(elections, default=absence.start) >= ELECTION_GRACE_SECONDS
    weight = Weight.DECISIVE if is_search_long else Weight.LIKELY
    if clue.advice is AdviceKind.REPLACE_WILDCARD_ADDRESS and _has_reached(case.server, error.to):
        clue = clue._replace(kind=CauseKind.SERVER_STOPPED, advice=AdviceKind.START_PEER)  # they share a host
    if clue.kind is CauseKind.OTHER and error.is_lost_connection:
        advice = AdviceKind.READ_PEER_LOGS if error.server_message else AdviceKind.CHECK_NETWORK
        return clue._replace(
            advice=AdviceKind.CHECK_QUORUM_PORT if error.is_quorum_port else advice, weight=Weight.CONSEQUENCE
        )
    if clue.kind is CauseKind.UNRESPONSIVE_SERVER:
        return clue._replace(servers=ends[1:], weight=Weight.LIKELY)
    if clue.kind is not CauseKind.SERVER_STOPPED:
        is_peer_down = (
            peer is not None
            and ensemble.is_down(peer.sid, error.start)
            and ensemble.is_down(peer.sid, error.end)
        )
        # A peer that is stopped during a handshake fails it once.
        is_explained = (
            error.times == 1 and not absence.is_ongoing if clue.kind in HANDSHAKE_KINDS else is_peer_down
        )
        return clue._replace(servers=ends, weight=Weight.LIKELY if is_explained else weight)
    if peer and _refuses_while_running(peer, error, case):
        return clue._replace(kind=CauseKind.BLOCKED_PORT, advice=AdviceKind.CHECK_LISTENER, servers=ends)
    if error.is_quorum_port:
        return clue._replace(
            kind=CauseKind.OTHER, advice=AdviceKind.CHECK_QUORUM_PORT, weight=Weight.CONSEQUENCE
        )
    has_returned = absence.is_ongoing and peer is not None and peer.find_next_entry(error.end) < math.inf
    return clue._replace(servers=ends[1:], weight=Weight.CONSEQUENCE if has_returned else weight)


def _has_reached(server: ServerEvidence, peer: int | None) -> bool:
    """Return whether a peer has answered a connection of the server. Votes use the one that the higher id opens."""
    if peer is None or peer not in server.list_peers(ContactKind.HEARD):
        return False
    return peer < server.sid or peer in server.list_peers(ContactKind.CALLBACK_REQUESTED)


def _refuses_while_running(peer: ServerEvidence, error: ReportedError, case: AbsenceEvidence) -> bool:
    """Return whether a peer's log shows that it ran, and should have listened, while it refused connections."""
    # Only a log that shows every start proves that the process ran in between.
    if case.ensemble.is_down(peer.sid, error.end) or not peer.history.logs_info:
        return False
    if error.is_quorum_port:
        return error.times >= MIN_QUORUM_PORT_REFUSALS and _leads_without(peer, error)
    first_entry, last_sign = peer.find_process_span(error.end)
    start, end = max(error.start, first_entry + NOTICE_SECONDS), min(error.end, last_sign)
    errors = case.server.list_errors(start, end) if start < end else ()
    return any(
        min(e.end, end) - max(e.start, start) >= NOTICE_SECONDS
        for e in errors
        if e.identity == error.identity
    ) and not any(other.about == "listen" for other in peer.list_errors(first_entry, error.end))


def _leads_without(leader: ServerEvidence, error: ReportedError) -> bool:
    """Return whether a server led during a learner's repeated error, and logged no connection from that learner."""
    is_leading = any(leader.get_period(time).role == "leading" for time in (error.start, error.end))
    return is_leading and not leader.list_times(
        ContactKind.LEARNER_CAME, error.server, error.start, error.end
    )


def _explain_lost_connection(error: ReportedError, clue: Clue, case: AbsenceEvidence) -> Clue:
    """Return the clue of a lost connection or an unknown warning, which usually counts only if nothing else does."""
    if error.is_stall and not error.as_leader:
        # Unless the peer was absent too, either end may have paused. An excerpt does not name the peer.
        ends: tuple[int, ...] = () if error.to is None else (case.sid, error.to)
        if error.to in case.ensemble.servers and case.ensemble.list_absences(
            ends[1], error.start, error.end + NOTICE_SECONDS
        ):
            ends = ends[1:]
        return clue._replace(
            kind=CauseKind.UNRESPONSIVE_SERVER,
            advice=AdviceKind.CHECK_PAUSES,
            servers=ends,
            weight=Weight.LIKELY,
        )
    if error.about == "join" and error.is_closed_by_peer and error.times >= MIN_REPEATED_FAILURES:
        for leader in case.ensemble.servers.values():
            if leader is not case.server and _leads_without(leader, error):
                ends = (case.sid, leader.sid)
                return clue._replace(
                    kind=CauseKind.CONNECTIONS_CLOSED, advice=AdviceKind.CHECK_PROXY, servers=ends
                )
    if error.about == "warn" or not error.is_lost_connection:
        advice = AdviceKind.INSPECT_ERROR
    elif error.about == "join" and (error.as_leader or CONNECT_FAILURE_PATTERN.search(error.server_message)):
        advice = AdviceKind.CHECK_QUORUM_PORT
    elif error.about in ("join", "leave") and not error.as_leader:
        advice = AdviceKind.READ_LEADER_LOG
    else:
        advice = AdviceKind.READ_PEER_LOGS
    return clue._replace(advice=advice, weight=Weight.CONSEQUENCE)
