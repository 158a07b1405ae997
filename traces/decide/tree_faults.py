"""Carries the findings about data trees through an event file, whose events have no znodes.

``zabcheck trace`` checks the trees and the next starts itself, and stores the faults in the header's ``tree_faults``.
If the events would pass where the recording does not, or a file was unusable, it sets ``has_doubtful_files``, and the
export is at best inconclusive.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.traces.results.status import RECOVERY_PROBLEM_KINDS, Problem, ProblemKind

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from zabcheck.traces.event import TreeFault, TreeFaultName
    from zabcheck.traces.results.outcome import Outcome

PROBLEM_BY_FAULT: dict[TreeFaultName, ProblemKind] = {
    "differs": ProblemKind.TREES_DIFFER,
    "digest mismatch": ProblemKind.DIGEST_MISMATCH,
    "damaged": ProblemKind.DAMAGED_BY_REPLAY,
    "cannot start": ProblemKind.CANNOT_START,
    "faulty start": ProblemKind.FAULTY_RECOVERY,
    "replaced": ProblemKind.TREE_REPLACED,
}


def list_tree_faults(outcome: Outcome) -> Iterator[TreeFault]:
    """Yield the faults that bear on the status, and that only znodes or node counts show."""
    if replicas := outcome.replicas:
        if replicas.difference_count:
            yield from (
                (sid, "differs") for sid in replicas.odd_servers or (r.server for r in replicas.replicas)
            )
        yield from ((each.server, "digest mismatch") for each in replicas.digest_mismatches)
    if reports := outcome.server_reports:
        yield from (
            (sid, "differs") for sid in reports.odd_servers or (r.server for r in reports.conflicting)
        )
    yield from (
        (each.servers[0], "replaced") for each in outcome.problems if each.kind is ProblemKind.TREE_REPLACED
    )
    for recovery in outcome.recoveries:
        kinds = {problem.kind for problem in outcome.problems if problem.servers == (recovery.server,)}
        if recovery.damage:
            yield recovery.server, "damaged"
        if recovery.faults and kinds.intersection(RECOVERY_PROBLEM_KINDS):
            yield recovery.server, "cannot start" if ProblemKind.CANNOT_START in kinds else "faulty start"


def add_stored_faults(outcome: Outcome, faults: Iterable[TreeFault]) -> Outcome:
    detail = "the event file says so; validate its original recording for the znodes"
    return outcome.add_problems(*(Problem(PROBLEM_BY_FAULT[name], (sid,), detail) for sid, name in faults))
