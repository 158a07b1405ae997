"""Collects the clues of an absence, and selects and merges those of a disruption into its causes.

Different faults can leave the same evidence. A server that restarts behind a firewall can look like a partition, and a
missing ``myid`` like damaged data. If all servers were paused, only one may be named.
"""

from collections.abc import Collection, Iterable, Sequence
from typing import TYPE_CHECKING

from zabcheck.traces.disruptions.clues import Weight
from zabcheck.traces.disruptions.errors import list_error_clues
from zabcheck.traces.disruptions.links import find_link_clue
from zabcheck.traces.disruptions.process import find_process_clue
from zabcheck.traces.disruptions.snapshots import find_snapshot_clue
from zabcheck.traces.history.clocks import TOLERANCE_SECONDS
from zabcheck.traces.results.advice import AdviceKind
from zabcheck.traces.results.disruption import Cause, CauseKind

if TYPE_CHECKING:
    from zabcheck.traces.disruptions.clues import AbsenceEvidence, Clue
    from zabcheck.traces.results.incident import ReportedError
    from zabcheck.traces.results.timeline import LeaderlessInterval

# These leave a server without election connections, so its links need no other explanation.
LOCAL_KINDS = (
    CauseKind.BIND_ERROR,
    CauseKind.UNRESOLVED_HOST,
    CauseKind.DUPLICATE_ID,
    CauseKind.CONFIGURATION_ERROR,
)
# One fault of the network can look like any of these to different servers.
NETWORK_ADVICE = (
    AdviceKind.CHECK_PROXY,
    AdviceKind.TEST_LINKS,
    AdviceKind.CHECK_NETWORK,
    AdviceKind.CHECK_PEERS,
)


def list_clues(case: AbsenceEvidence) -> list[Clue]:
    """Return the clues of an absence, of all weights."""
    clues = [*list_error_clues(case), *filter(None, (find_process_clue(case), find_snapshot_clue(case)))]
    is_local = any(clue.kind in LOCAL_KINDS and clue.weight is Weight.DECISIVE for clue in clues)
    link = None if is_local else find_link_clue(case)
    return [*clues, link] if link else clues


def select_clues(
    clues: Sequence[Clue], absent: Collection[int] | None, election: LeaderlessInterval | None = None
) -> list[list[Clue]]:
    """Return the strongest clues, grouped by cause. The most important group is first, and so is its best clue.

    If a leader serves, ``absent`` has the servers that do not. The faults of other servers do not explain that.
    An ordinary ``election`` is explained by an earlier fault of the old leader, or else by that leader's stop.
    """
    leader, lost_at = (election.old_leader, election.start + TOLERANCE_SECONDS) if election else (None, 0.0)
    decisive = [clue for clue in clues if clue.weight is Weight.DECISIVE]
    # A server's own fault explains why others cannot reach it, and a recognized one explains its other errors.
    failed = {clue.servers[0] for clue in decisive if _has_error(clue, "start", "stop", "listen")}
    recognized = {clue.servers[0] for clue in decisive if _is_own(clue) and clue.kind is not CauseKind.OTHER}
    running = {clue.servers[-1] for clue in decisive if clue.advice is AdviceKind.CHECK_LISTENER}

    def weigh(clue: Clue) -> Weight:
        is_stop = clue.kind is CauseKind.SERVER_STOPPED
        explained = failed | running if is_stop else failed if _has_error(clue, "reach") else set()
        if clue.kind is CauseKind.OTHER and not _has_error(clue, "start", "stop"):
            explained = explained | recognized
        if explained.intersection(clue.servers[-1:]):
            return Weight.CONSEQUENCE
        if is_stop and clue.servers == (leader,) and clue.weight is Weight.LIKELY:
            return Weight.DECISIVE
        is_unrelated = absent is not None and set(clue.servers).isdisjoint(absent)
        return max(clue.weight, Weight.LIKELY) if is_unrelated else clue.weight

    def is_in_leader(clue: Clue) -> bool:
        return clue.servers == (leader,) and (
            clue.kind is CauseKind.SERVER_STOPPED or (_is_own(clue) and clue.since <= lost_at)
        )

    strongest = min(map(weigh, clues), default=None)
    groups: dict[object, list[Clue]] = {}
    for clue in sorted(clues, key=lambda clue: (not is_in_leader(clue), _rank(clue))):
        if weigh(clue) is strongest:
            groups.setdefault(None if clue.advice in NETWORK_ADVICE else (clue.kind, clue.advice), []).append(
                clue
            )
    return list(groups.values())


def _rank(clue: Clue) -> tuple[object, ...]:
    return clue.advice is AdviceKind.CHECK_QUORUM, not _is_own(clue), clue.kind.rank, clue.hearing is None


def _has_error(clue: Clue, *activities: str) -> bool:
    return any(error.about in activities for error in clue.errors)


def _is_own(clue: Clue) -> bool:
    """Return whether the fault is in the absent server itself. Such a fault must be repaired first."""
    return clue.kind.rank <= CauseKind.OTHER.rank and not _has_error(clue, "reach")


def merge_clues(clues: Sequence[Clue]) -> Cause:
    return Cause(
        clues[0].kind,
        tuple(sorted({sid for clue in clues for sid in clue.servers})),
        merge_errors(error for clue in clues for error in clue.errors),
        tuple({clue.hearing.server: clue.hearing for clue in clues if clue.hearing}.values()),
    )


def merge_errors(errors: Iterable[ReportedError]) -> tuple[ReportedError, ...]:
    """Return each error once. Overlapping absences count it over different intervals, and the highest count applies."""
    merged: dict[object, ReportedError] = {}
    for error in errors:
        merged[error.identity] = max(merged.get(error.identity, error), error, key=lambda each: each.times)
    return tuple(merged.values())
