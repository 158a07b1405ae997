"""Carries the findings that need a recording's files through an event file, whose events have no znodes.

``zabcheck trace`` checks the trees, the next starts and an earlier archive itself, and stores the findings in the
header. If the events would still pass where the recording does not, or a file was unusable, it sets
``has_doubtful_files``, and the export is at best inconclusive.
"""

from collections.abc import Container, Iterator
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from zabcheck.traces.results.guarantees import ArchiveComparison
from zabcheck.traces.results.status import LOGGED_MISMATCH_KINDS, RECOVERY_PROBLEM_KINDS, Problem, ProblemKind

if TYPE_CHECKING:
    from zabcheck.traces.event import TreeFault, TreeFaultName
    from zabcheck.traces.ingest.recording import OpenRecording
    from zabcheck.traces.results.outcome import Outcome

PROBLEM_BY_FAULT: dict[TreeFaultName, ProblemKind] = {
    "differs": ProblemKind.TREES_DIFFER,
    "digest mismatch": ProblemKind.DIGEST_MISMATCH,
    "damaged": ProblemKind.DAMAGED_BY_REPLAY,
    "cannot start": ProblemKind.CANNOT_START,
    "faulty start": ProblemKind.FAULTY_RECOVERY,
    "replaced": ProblemKind.TREE_REPLACED,
}


def list_header_findings(outcome: Outcome, recording: OpenRecording) -> dict[str, Any]:
    """Return the fields of an export's header that follow from the outcome."""
    stored = (fault for header in recording.stored_headers for fault in header.tree_faults)
    archive = outcome.earlier_archive
    return {
        "tree_faults": tuple(sorted({*stored, *_list_tree_faults(outcome)})),
        "refuted_mismatches": outcome.refuted_mismatches,
        "surviving_archive": (archive.name, archive.zxid)
        if archive and archive.verdict == "survived"
        else None,
    }


def _list_tree_faults(outcome: Outcome) -> Iterator[TreeFault]:
    """Yield the faults that bear on the status, and that only znodes show."""
    if replicas := outcome.replicas:
        if replicas.difference_count:
            yield from (
                (sid, "differs") for sid in replicas.odd_servers or (r.server for r in replicas.replicas)
            )
        yield from ((each.server, "digest mismatch") for each in replicas.digest_mismatches)
    yield from (
        (each.servers[0], "replaced") for each in outcome.problems if each.kind is ProblemKind.TREE_REPLACED
    )
    for recovery in outcome.recoveries:
        kinds = {problem.kind for problem in outcome.problems if problem.servers == (recovery.server,)}
        if recovery.damage:
            yield recovery.server, "damaged"
        if recovery.faults and kinds.intersection(RECOVERY_PROBLEM_KINDS):
            yield recovery.server, "cannot start" if ProblemKind.CANNOT_START in kinds else "faulty start"


def add_stored_findings(outcome: Outcome, recording: OpenRecording) -> Outcome:
    """Return the outcome with the findings in the headers. Those in its favor do not apply beside other evidence."""
    headers, files = recording.stored_headers, recording.files
    if len(headers) == 1 and not (files.logs or files.disks):
        refuted = headers[0].refuted_mismatches
        problems = (each for each in outcome.problems if not _is_mismatch_of(each, refuted))
        outcome = replace(outcome, problems=tuple(problems), refuted_mismatches=refuted)
        if stored := headers[0].surviving_archive:
            name, zxid = recording.redact_file_path(stored[0]), stored[1]
            archive = ArchiveComparison(name, zxid=zxid, is_history_continued=True, is_tree_continued=True)
            outcome = replace(outcome, earlier_archive=archive)
    faults = sorted({fault for header in headers for fault in header.tree_faults})
    detail = "the event file says so; validate its original recording for the znodes"
    return outcome.add_problems(*(Problem(PROBLEM_BY_FAULT[name], (sid,), detail) for sid, name in faults))


def _is_mismatch_of(problem: Problem, sids: Container[int]) -> bool:
    return problem.kind in LOGGED_MISMATCH_KINDS and problem.servers[0] in sids
