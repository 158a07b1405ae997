"""Detects a snapshot transfer that takes longer than ``initLimit``. No log message says so."""

import re
from typing import TYPE_CHECKING

from zabcheck.traces.disruptions.clues import Clue, Weight
from zabcheck.traces.history.journal import ContactKind
from zabcheck.traces.results.advice import AdviceKind
from zabcheck.traces.results.disruption import CauseKind

if TYPE_CHECKING:
    from zabcheck.traces.disruptions.clues import AbsenceEvidence

# A leader that needs the learner for its quorum gives up with one of these.
NEWLEADER_TIMEOUT_PATTERN = re.compile("Waiting for a quorum of followers|waiting for NEWLEADER")


def find_snapshot_clue(case: AbsenceEvidence) -> Clue | None:
    """Return a clue if the server was sent a snapshot, and a connection ended before the server had joined."""
    start, end, servers = case.absence.start, case.absence.end, case.ensemble.servers
    # The absence of a learner without a log seems to end when it connects, so its leader's absence has the clue.
    # Only the learner's own log shows that a timeout of its connection came before it had joined.
    unlogged = (sid for sid, server in servers.items() if server.log_end is None)
    transfers = [
        *((leader, case.sid) for leader in servers.values()),
        *((case.server, sid) for sid in unlogged),
    ]
    for leader, learner in transfers:
        if timeouts := tuple(
            error
            for sent in leader.list_times(ContactKind.SNAPSHOT_SENT, learner, start, end)[:1]
            for error in leader.list_errors(sent, end)
            if (
                error.about == "learner"
                and error.is_stall
                and error.to in (None, learner)
                and servers[learner].log_end is not None
            )
            or (error.about == "join" and NEWLEADER_TIMEOUT_PATTERN.search(error.server_message))
        ):
            return Clue(CauseKind.INIT_LIMIT, AdviceKind.RAISE_INIT_LIMIT, (learner,), start, timeouts)
    # Without the leader's log, the learner sees only that its connection is closed after each snapshot.
    received = case.server.list_times(ContactKind.SNAPSHOT_RECEIVED, None, start, end)
    if len(received) < 2:
        return None
    closes = (error for error in case.own_errors if error.about == "join" and error.is_closed_by_peer)
    errors = tuple(error for error in closes if error.end >= received[0])
    return (
        Clue(CauseKind.INIT_LIMIT, AdviceKind.RAISE_INIT_LIMIT, (case.sid,), start, errors, Weight.LIKELY)
        if errors
        else None
    )
