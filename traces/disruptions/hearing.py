"""Derives who hears whom from the election notifications.

An established connection goes silent in a partition, so no server logs an error. But a looking server sends its vote
to all voters at each notification timeout, and a server in a role answers each such vote. A series of these messages
that the receiver did not log, while both servers ran, shows a failed link.
"""

import math
from collections.abc import Sequence
from itertools import groupby
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.traces.disruptions.absences import NOTICE_SECONDS
from zabcheck.traces.disruptions.known_errors import find_remedy
from zabcheck.traces.history.clocks import TOLERANCE_SECONDS
from zabcheck.traces.history.journal import ContactKind
from zabcheck.traces.history.server import State
from zabcheck.traces.results.advice import AdviceKind
from zabcheck.traces.results.disruption import Hearing

if TYPE_CHECKING:
    from zabcheck.traces.disruptions.clues import AbsenceEvidence
    from zabcheck.traces.disruptions.evidence import ServerEvidence


class FailedLink(NamedTuple):
    """The first and last of consecutive notifications that a peer had to send, and that did not arrive."""

    peer: ServerEvidence
    start: float
    end: float


def list_failed_links(case: AbsenceEvidence) -> list[FailedLink]:
    """Return the links from the voters on which the absent server missed notifications, however briefly."""
    peers = (case.ensemble.servers[sid] for sid in case.ensemble.voters if sid != case.sid)
    return [link for peer in peers if (link := _find_failed_link(case, peer))]


def summarize_hearing(server: ServerEvidence, links: Sequence[FailedLink]) -> Hearing:
    """Return the peers that the server heard and missed while these links failed."""
    start, end = min(link.start for link in links), max(link.end for link in links)
    missed = tuple(link.peer.sid for link in links)
    others = sorted({*server.list_peers(ContactKind.HEARD)} - {server.sid, *missed})
    return Hearing(
        server.sid,
        tuple(sid for sid in others if server.list_times(ContactKind.HEARD, sid, start, end)),
        missed,
    )


def _find_failed_link(case: AbsenceEvidence, peer: ServerEvidence) -> FailedLink | None:
    """Return the longest series of a peer's notifications that the server missed, if any."""
    server, is_down = case.server, case.ensemble.is_down
    # A voter logs at least its own notifications, unless the log omits all.
    if (
        peer.log_end is not None
        and case.sid in case.ensemble.voters
        and not server.list_peers(ContactKind.HEARD)
    ):
        return None
    start, end = max(case.absence.start, server.horizon, peer.horizon), case.absence.end
    answers = (
        time
        for time in server.list_times(ContactKind.BROADCAST, None, start, end)
        if peer.get_period(time).state is not State.ELECTING
    )
    votes = (
        time
        for time in peer.list_times(ContactKind.BROADCAST, None, start, min(end, server.log_end or math.inf))
        if server.get_period(time).state is State.ELECTING and not is_down(server.sid, time)
    )
    requests = server.list_times(ContactKind.CALLBACK_REQUESTED, peer.sid, start, end)
    # These errors have their own explanation.
    rejections = [
        error
        for error in case.own_errors
        if (error.about, error.to, error.is_quorum_port) == ("reach", peer.sid, False)
        and (remedy := find_remedy(error))
        and remedy.advice is not AdviceKind.CHECK_NETWORK
    ]
    sent = sorted(
        time
        for time in (*answers, *votes, *requests)
        if not is_down(peer.sid, time)
        and not any(
            error.start - NOTICE_SECONDS <= time <= error.end + NOTICE_SECONDS for error in rejections
        )
    )

    def is_missed(time: float) -> bool:
        return not server.list_times(
            ContactKind.HEARD, peer.sid, time - TOLERANCE_SECONDS, time + TOLERANCE_SECONDS
        )

    series = [list(times) for missed, times in groupby(sent, is_missed) if missed]
    longest = max(series, key=lambda times: times[-1] - times[0], default=None)
    return FailedLink(peer, longest[0], longest[-1]) if longest else None
