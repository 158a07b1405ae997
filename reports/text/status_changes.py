"""One-sentence status updates for ``validate --follow``."""

from typing import TYPE_CHECKING

from zabcheck.reports.text.humanize import format_duration
from zabcheck.traces.event import Activated, LearnerLost, Left, Refused, Started, UptodateReceived

if TYPE_CHECKING:
    from zabcheck.traces.event import Base
    from zabcheck.traces.results.outcome import Outcome


def describe_status_change(event: Base) -> str:
    """Return a sentence for a start, a role change or a lost learner, or an empty string for any other event."""
    match event:
        case Started(server=server, release=release):
            return f"Server {server} started{f' (release {release})' if release else ''}."
        case Refused(server=server, reason=reason):
            return f"Server {server} failed to start: {reason}."
        case Activated(server=server, epoch=epoch):
            return f"Server {server} is the leader of epoch {int(epoch)}."
        case UptodateReceived(server=server):
            return f"Server {server} is synchronized with the leader."
        case Left(server=server, role="leading", reason=reason):
            return f"Server {server} stopped leading{f': {reason}' if reason else ''}."
        case Left(server=server, reason=reason):
            return f"Server {server} disconnected from the leader{f': {reason}' if reason else ''}."
        case LearnerLost(server=server, learner=int(learner)):
            return f"Server {server} lost its connection to server {learner}."
    return ""


def describe_silence(seconds: float) -> str:
    """Return the notice that replaces a current status while no log grows."""
    return f"no server has logged for {format_duration(seconds)}; the servers may be idle, frozen or stopped"


def describe_violations(outcome: Outcome) -> set[str]:
    """Return one sentence for each conclusive finding."""
    return {
        f"{outcome.labels[finding.property]} is violated: {finding.observed}."
        for finding in outcome.findings
        if not finding.doubt
    }
