"""Tells the faults of the network apart, given the links on which a server missed notifications."""

import math
from collections.abc import Sequence
from typing import TYPE_CHECKING

from zabcheck.traces.disruptions.absences import NOTICE_SECONDS
from zabcheck.traces.disruptions.clues import Clue, Weight
from zabcheck.traces.disruptions.hearing import FailedLink, list_failed_links, summarize_hearing
from zabcheck.traces.disruptions.known_errors import HANDSHAKE_KINDS, find_remedy
from zabcheck.traces.history.clocks import TOLERANCE_SECONDS
from zabcheck.traces.history.journal import ContactKind
from zabcheck.traces.history.server import State
from zabcheck.traces.results.advice import AdviceKind
from zabcheck.traces.results.disruption import CauseKind, Hearing

if TYPE_CHECKING:
    from zabcheck.traces.disruptions.clues import AbsenceEvidence
    from zabcheck.traces.disruptions.evidence import ServerEvidence
    from zabcheck.traces.results.incident import ReportedError

# A peer's restart breaks a connection once or twice. This many failures show that none lasts.
MIN_REPEATED_FAILURES = 3
# Notifications must be missed for this long. An election's fourth timeout is 2.8 seconds after its first.
MIN_FAILURE_SECONDS = 2.5
# The same for a link that recovered without any error. A busy host delays the first notifications of a process.
MIN_QUIET_FAILURE_SECONDS = 20.0
# The same for one whose connections were closed. Servers that start together close each other's for a while.
MIN_CLOSING_SECONDS = 10.0
# The default of ``cnxTimeout``.
CONNECT_TIMEOUT_SECONDS = 5.0
ADVICE_BY_KIND = {
    CauseKind.CONNECTIONS_CLOSED: AdviceKind.CHECK_PROXY,
    CauseKind.NO_ANSWER: AdviceKind.CHECK_PEERS,
}


def find_link_clue(case: AbsenceEvidence) -> Clue | None:
    """Return the clue of the server's failed links, if it has any."""
    candidates, weight = list_failed_links(case), Weight.DECISIVE
    links = [link for link in candidates if link.end - link.start >= MIN_FAILURE_SECONDS]
    if not links and case.absence.is_ongoing:
        # An excerpt may be too short to show more than that a peer has not answered yet.
        links, weight = [link for link in candidates if link.peer.log_end is None], Weight.LIKELY
    if not links:
        return _explain_mutual_timeouts(case) or _explain_unanswered_election(case)
    start, end = min(link.start for link in links), max(link.end for link in links)
    hearing = summarize_hearing(case.server, links)
    if failures := _list_failed_handshakes(case, hearing.misses, start):
        return _explain_by_handshakes(case, hearing, failures)
    if _count_slow_handshakes(case):
        return None
    stalls = _list_stalls(case)
    kind = min((_classify(link, case, stalls) for link in links), key=lambda kind: kind.rank)
    remedies = filter(None, map(find_remedy, case.errors))
    has_errors = stalls or any(remedy.advice is AdviceKind.CHECK_NETWORK for remedy in remedies)
    if not (has_errors or case.absence.is_ongoing):
        minimum = MIN_CLOSING_SECONDS if kind is CauseKind.CONNECTIONS_CLOSED else MIN_QUIET_FAILURE_SECONDS
        if end - start < minimum:
            return None
    errors = [error for error in stalls if case.sid in (error.server, error.to)]
    if kind in (CauseKind.CONNECTIONS_CLOSED, CauseKind.NO_ANSWER):
        errors += [
            error for error in case.errors if error.about in ("channel", "reach") and error.is_closed_by_peer
        ]
    since = case.absence.start if stalls else start
    advice = ADVICE_BY_KIND.get(kind, AdviceKind.TEST_LINKS)
    return Clue(kind, advice, (case.sid, *hearing.misses), since, tuple(errors), weight, hearing)


def _explain_mutual_timeouts(case: AbsenceEvidence) -> Clue | None:
    """Return the clue of a brief partition: both ends timed out, so both ran, and the peer then did not answer."""
    stalls, start = _list_stalls(case), case.absence.start
    pairs = {(error.server, error.to) for error in stalls}
    peers = tuple(
        sid
        for sid in case.ensemble.servers
        if {(case.sid, sid), (sid, case.sid)} <= pairs
        and not case.server.list_times(ContactKind.HEARD, sid, start, start + TOLERANCE_SECONDS)
    )
    errors = tuple(error for error in stalls if case.sid in (error.server, error.to))
    return (
        Clue(CauseKind.PARTITION, AdviceKind.TEST_LINKS, (case.sid, *peers), start, errors) if peers else None
    )


def _explain_unanswered_election(case: AbsenceEvidence) -> Clue | None:
    """Return a clue if the log ends with notification timeouts, and names no peer that did not answer."""
    server, start = case.server, case.absence.start
    timeouts = (
        server.list_times(ContactKind.BROADCAST, None, start, math.inf) if case.absence.is_ongoing else []
    )
    if not timeouts:
        return None
    peers = sorted({*server.list_peers(ContactKind.HEARD)} - {case.sid})
    if peers:
        heard = tuple(
            sid for sid in peers if server.list_times(ContactKind.HEARD, sid, timeouts[0], math.inf)
        )
        hearing = Hearing(case.sid, heard, ())
        clue = Clue(CauseKind.OTHER, AdviceKind.CHECK_QUORUM, (case.sid,), timeouts[0], hearing=hearing)
        return clue._replace(weight=Weight.CONSEQUENCE) if heard else None
    hearing = Hearing(case.sid, (), ())
    return Clue(
        CauseKind.NO_ANSWER, AdviceKind.CHECK_PEERS, (case.sid,), timeouts[0], (), Weight.LIKELY, hearing
    )


def _list_stalls(case: AbsenceEvidence) -> list[ReportedError]:
    """Return the timeouts of quorum connections with which the absence began, the server's own first."""
    start = case.absence.start
    if math.isinf(start):
        return [error for error in case.errors if error.is_stall]
    servers = sorted(case.ensemble.servers.values(), key=lambda server: server is not case.server)
    errors = (
        e for server in servers for e in server.list_errors(start - NOTICE_SECONDS, start + NOTICE_SECONDS)
    )
    return [error for error in errors if error.is_stall]


def _list_failed_handshakes(case: AbsenceEvidence, peers: Sequence[int], start: float) -> list[ReportedError]:
    """Return the TLS and SASL errors of the server and these peers. None says whose credentials are wrong."""
    return [
        error
        for error in case.errors
        if error.server in (case.sid, *peers) and error.end >= start - TOLERANCE_SECONDS
        if (remedy := find_remedy(error)) and remedy.kind in HANDSHAKE_KINDS
    ]


def _explain_by_handshakes(
    case: AbsenceEvidence, hearing: Hearing, errors: Sequence[ReportedError]
) -> Clue | None:
    """Return the clue of failed handshakes, unless a busy host may explain them.

    The accepting end also logs a failure if a handshake is slow. Wrong credentials last until a restart or a reload.
    """
    start, end = min(error.start for error in errors), max(error.end for error in errors)
    count = sum(error.times for error in errors) - _count_slow_handshakes(case)
    servers = (case.ensemble.servers[sid] for sid in (case.sid, *hearing.misses))
    is_lasting = end - start >= MIN_QUIET_FAILURE_SECONDS or any(
        server.list_starts(end, case.absence.end) for server in servers
    )
    remedy = find_remedy(errors[0])
    if remedy is None or not (
        count > 0 if case.absence.is_ongoing else count >= MIN_REPEATED_FAILURES and is_lasting
    ):
        return None
    return Clue(remedy.kind, remedy.advice, (case.sid,), start, tuple(errors), hearing=hearing)


def _count_slow_handshakes(case: AbsenceEvidence) -> int:
    return sum(
        error.times
        for error in case.errors
        if (error.about, error.server_message) == ("reach", "Read timed out")
    )


def _classify(link: FailedLink, case: AbsenceEvidence, stalls: Sequence[ReportedError]) -> CauseKind:
    """Return the fault of a link. Only a quorum connection that stalled too shows that more than a port failed."""
    server, peer = case.server, link.peer
    between = [error for error in case.errors if {error.server, error.to} == {server.sid, peer.sid}]
    closes = [
        e
        for e in between
        if e.about in ("channel", "reach") and e.is_closed_by_peer and e.end >= link.start + TOLERANCE_SECONDS
    ]
    if sum(error.times for error in closes) >= MIN_REPEATED_FAILURES:
        return CauseKind.CONNECTIONS_CLOSED
    if peer.get_period(link.end).state is State.UNKNOWN:
        return CauseKind.NO_ANSWER
    # A peer that gets a request to connect back does so, or logs why it cannot.
    last = link.end - CONNECT_TIMEOUT_SECONDS
    requests = server.list_times(ContactKind.CALLBACK_REQUESTED, peer.sid, link.start, last)
    if len(requests) >= MIN_REPEATED_FAILURES and not any(error.about == "reach" for error in between):
        return CauseKind.CONNECTIONS_CLOSED
    if not stalls:
        return CauseKind.BLOCKED_PORT
    since = case.absence.start
    directions = [_has_received(*ends, since, link.end, between) for ends in ((server, peer), (peer, server))]
    return CauseKind.ONE_WAY_LINK if directions.count(True) == 1 else CauseKind.PARTITION


def _has_received(
    receiver: ServerEvidence,
    sender: ServerEvidence,
    start: float,
    end: float,
    errors: Sequence[ReportedError],
) -> bool:
    """Return whether anything arrived over a link after it failed at ``start``.

    TCP stalls without acknowledgements, so the direction that works delivers only a first notification, or the close
    of the quorum connection.
    """
    return bool(
        receiver.list_times(ContactKind.HEARD, sender.sid, start - TOLERANCE_SECONDS, end - TOLERANCE_SECONDS)
    ) or any(
        error.server == receiver.sid
        and error.about in ("leave", "learner")
        and error.is_closed_by_peer
        and abs(error.start - start) <= NOTICE_SECONDS
        for error in errors
    )
