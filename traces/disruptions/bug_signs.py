"""Recognizes the signs of catalogued bugs in the errors that servers log.

A sign shows only that the error fits a bug which the server's release may have, and not that this bug was the cause.
"""

import re
from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING

from zabcheck.formats.zxids import unpack_zxid
from zabcheck.traces.event import Activated, Base
from zabcheck.traces.results.incident import BugSign

if TYPE_CHECKING:
    from zabcheck.traces.history.server import ServerHistory
    from zabcheck.traces.membership.members import RecordedEnsemble
    from zabcheck.traces.results.incident import ReportedError
    from zabcheck.traces.results.outcome import Outcome
    from zabcheck.traces.rules.known_bugs import KnownBugs

STRANDED_SERVER_BUG = "epoch-strands-server"
REMOVED_LEADER_BUG = "reconfig-leader-removed"
OBSERVER_SYNC_BUG = "observer-abandons-sync"
SYNC_GAP = r"DIFF sync got proposal .*, expected (0x[0-9a-f]+)"
# The error in each `Bug.sign`. It is searched in "ABOUT SERVER_MESSAGE", from the fields of a `ReportedError`.
PATTERN_BY_BUG = {
    "ZOOKEEPER-4394": r'NullPointerException at Learner\.syncWithLeader|"pif" is null',
    "ZOOKEEPER-4409": r"NullPointerException at SendAckRequestProcessor\.",
    "ZOOKEEPER-3769": r"Exception at FastLeaderElection\$Messenger\$WorkerReceiver\.",
    "ZOOKEEPER-2307": "is less than the current epoch",
    "stale-handler-lowers-epoch": "is less than the current epoch",
    "ZOOKEEPER-1653": "is older than the last zxid",
    "ZOOKEEPER-2354": "is older than the last zxid",
    "ZOOKEEPER-2332": "^start EOFException",
    "ZOOKEEPER-4846": "Failed to fetch acls",
    "replay-fails-on-acl": "Failed to fetch acls",
    "replay-breaks-acl": "ACL not available",
    "reconfig-activated-early": "has a later activated configuration",
    REMOVED_LEADER_BUG: "not in the peer list",
    STRANDED_SERVER_BUG: "is less than accepted epoch",
    OBSERVER_SYNC_BUG: SYNC_GAP,
}


def list_bug_signs(
    outcome: Outcome, histories: Mapping[int, ServerHistory], members: RecordedEnsemble, bugs: KnownBugs
) -> Iterator[BugSign]:
    """Yield the first error with the sign of each bug, if its server may have run a release with that bug."""
    if (incident := outcome.incident) is None:
        return

    def has_other_explanation(bug: str, error: ReportedError) -> bool:
        if bug == STRANDED_SERVER_BUG:  # the others may have lost their disks
            is_harmed = outcome.has_lost or outcome.has_possible_loss or bool(incident.replaced)
            return incident.leader is None or is_harmed
        if bug == REMOVED_LEADER_BUG:  # a wrong myid has the same message
            has_led = error.server in histories and histories[error.server].find(Activated)
            return not (has_led and members.config_history)
        if bug == OBSERVER_SYNC_BUG:  # a real gap has the same message
            return not _has_observer_skipped_reconfig(error, members)
        return False

    def is_sign(bug: str, error: ReportedError) -> bool:
        return bool(
            re.search(PATTERN_BY_BUG[bug], f"{error.about} {error.server_message}")
            and not has_other_explanation(bug, error)
            and bugs.choose(bug, error.server, events=[Base(track="", seq=0, wall=error.start)])
        )

    errors = [*(error for each in incident.disruptions for error in each.errors), *incident.other_errors]
    errors.sort(key=lambda error: error.start)
    bugs_by_error: dict[ReportedError, list[str]] = {}
    for bug in PATTERN_BY_BUG:
        if first := next((error for error in errors if is_sign(bug, error)), None):
            bugs_by_error.setdefault(first, []).append(bug)
    yield from (BugSign(error, tuple(names)) for error, names in bugs_by_error.items())


def _has_observer_skipped_reconfig(error: ReportedError, members: RecordedEnsemble) -> bool:
    """Return whether an observer reports a gap that starts at the zxid of a recorded membership change."""
    gap, history = re.search(SYNC_GAP, error.server_message), members.config_history
    if not gap or not history or error.server not in members.recorded_observers:
        return False
    return any(config.version == unpack_zxid(int(gap[1], 16)) for config in history.configurations)
