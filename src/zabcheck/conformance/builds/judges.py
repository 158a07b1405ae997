"""Judges: each decides from clients, disks or the servers' logs whether one symptom occurred.

A judge reports "not reproduced" only after the whole ensemble has recovered and the observation has been made.
"""

import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import partial
from typing import TYPE_CHECKING

from zabcheck.conformance.builds.reconfig_judges import RECONFIG_JUDGES
from zabcheck.conformance.builds.result import Evidence, EvidenceKind, Judgement, Outcome
from zabcheck.implementation.errors import ServerError

if TYPE_CHECKING:
    from zabcheck.conformance.builds.inspection import Inspection

# A build with a remedy may refuse a leader once or twice. Without one, a server refuses many times per second.
MIN_REFUSALS = 100


def judge_lost_write(inspection: Inspection) -> Judgement:
    """Reproduced if a server lacks a znode after recovery, although a client created or read that znode."""
    znodes = {sid: inspection.list_znodes(sid) for sid in inspection.recover()}
    clients = inspection.clients
    promised = clients.acknowledged.union(*(read.znodes or () for read in clients.reads))
    is_lost = any(path not in found for path in promised & {*clients.written} for found in znodes.values())
    if not is_lost and any(read.znodes is None for read in clients.reads):
        raise ServerError("a server did not answer the read that the schedule depends on")
    return _conclude(inspection, _describe_writes(inspection, znodes), is_reproduced=is_lost)


def judge_divergence(inspection: Inspection) -> Judgement:
    """Reproduced if, after recovery and a sync, only some of the servers have a znode."""
    znodes = {sid: inspection.list_znodes(sid) for sid in inspection.recover()}
    differs = len({found.intersection(inspection.clients.written) for found in znodes.values()}) > 1
    return _conclude(inspection, _describe_writes(inspection, znodes), is_reproduced=differs)


def judge_disk_mismatch(inspection: Inspection) -> Judgement:
    """Reproduced if, after recovery, a restart would change the znodes that a server has."""
    znodes = {sid: inspection.list_znodes(sid) for sid in inspection.recover()}
    stored = {sid: inspection.list_stored_znodes(sid) for sid in znodes}
    written = inspection.clients.written
    mismatches = [path for path in written if any(path in znodes[sid] ^ stored[sid] for sid in znodes)]
    evidence = [
        item
        for path in mismatches or written
        for item in (
            *_partition(znodes, path, EvidenceKind.ZNODE_PRESENT, EvidenceKind.ZNODE_MISSING),
            *_partition(stored, path, EvidenceKind.ON_DISK, EvidenceKind.NOT_ON_DISK),
        )
    ]
    return _conclude(inspection, evidence, is_reproduced=bool(mismatches))


def judge_stale_read(inspection: Inspection) -> Judgement:
    """Reproduced if a read during the schedule missed a write that had already been acknowledged."""
    reads = inspection.clients.reads
    if not any(read.acknowledged for read in reads):
        raise ServerError("no write was acknowledged before the read")
    is_stale = any(read.znodes is not None and read.acknowledged - read.znodes for read in reads)
    znodes = {} if is_stale else {sid: inspection.list_znodes(sid) for sid in inspection.recover()}
    return _conclude(inspection, _describe_writes(inspection, znodes), is_reproduced=is_stale)


def judge_logged_error(inspection: Inspection, name: str, pattern: str) -> Judgement:
    """Reproduced if a server logs an error that matches ``pattern``. ``name`` is the part to look for by eye."""
    if not (errors := _find_errors(inspection, pattern)):
        inspection.recover()
        errors = _find_errors(inspection, pattern)
    absence = Evidence(EvidenceKind.ERROR_NOT_LOGGED, inspection.sids, text=name)
    serving = Evidence(EvidenceKind.SERVING, inspection.sids)
    return _conclude(inspection, errors or (absence, serving), is_reproduced=bool(errors))


def judge_failed_restart(inspection: Inspection, pattern: str) -> Judgement:
    """Reproduced if a server that crashed exits at startup with an error that matches ``pattern``."""
    serving = inspection.recover()
    failures = [
        Evidence(EvidenceKind.CANNOT_START, error.servers, text=error.text)
        for error in _find_errors(inspection, pattern)
        if error.servers[0] not in inspection.ensemble.servers
    ]
    evidence = (*failures, Evidence(EvidenceKind.SERVING, serving))
    return _conclude(inspection, evidence, is_reproduced=bool(failures))


def judge_refused_epoch(inspection: Inspection) -> Judgement:
    """Reproduced if a server keeps refusing the epoch of a leader that commits writes, and has not joined."""
    pattern = r"Leaders epoch, \w+ is less than accepted epoch, \w+"

    def keeps_refusing(sid: int) -> bool:
        return len(re.findall(pattern, inspection.read_log(sid))) >= MIN_REFUSALS

    serving = inspection.recover(lambda: any(map(keeps_refusing, inspection.sids)))
    stranded = tuple(sid for sid in inspection.sids if sid not in serving and keeps_refusing(sid))
    evidence = (
        *_find_errors(inspection, pattern),
        *(Evidence(EvidenceKind.NOT_SERVING, (sid,)) for sid in stranded),
        Evidence(EvidenceKind.SERVING, serving),
    )
    return _conclude(inspection, evidence, is_reproduced=bool(stranded))


def _conclude(inspection: Inspection, evidence: Iterable[Evidence], *, is_reproduced: bool) -> Judgement:
    """Return the judgement. A server that does not serve could hide the symptom, so then it is undecided."""
    if not is_reproduced:
        inspection.require_all_serving()
    return Judgement(Outcome.REPRODUCED if is_reproduced else Outcome.NOT_REPRODUCED, tuple(evidence))


def _describe_writes(inspection: Inspection, znodes: Mapping[int, frozenset[str]]) -> Iterator[Evidence]:
    """Yield, for each write, the client's reply, the reads during the schedule, and the servers that have it."""
    clients = inspection.clients
    for path in clients.written:
        is_acknowledged = path in clients.acknowledged
        reply = EvidenceKind.WRITE_ACKNOWLEDGED if is_acknowledged else EvidenceKind.WRITE_NOT_ACKNOWLEDGED
        yield Evidence(reply, path=path)
        for read in clients.reads:
            if read.znodes is None:
                yield Evidence(EvidenceKind.READ_UNANSWERED, (read.sid,), path)
            else:
                found = {read.sid: read.znodes}
                yield from _partition(found, path, EvidenceKind.READ_FOUND, EvidenceKind.READ_MISSED)
        yield from _partition(znodes, path, EvidenceKind.ZNODE_PRESENT, EvidenceKind.ZNODE_MISSING)


def _partition(
    znodes: Mapping[int, frozenset[str]], path: str, present: EvidenceKind, missing: EvidenceKind
) -> Iterator[Evidence]:
    """Yield the servers that have ``path`` and those that lack it, omitting an empty group."""
    for kind, has_path in ((present, True), (missing, False)):
        if sids := tuple(sid for sid, found in znodes.items() if (path in found) == has_path):
            yield Evidence(kind, sids, path)


def _find_errors(inspection: Inspection, pattern: str) -> list[Evidence]:
    """Return each server's first log message that matches ``pattern``, joined into one line."""
    return [
        Evidence(EvidenceKind.ERROR_LOGGED, (sid,), text=" ".join(match[0].split()))
        for sid in inspection.sids
        if (match := re.search(pattern, inspection.read_log(sid)))
    ]


# By the value of `Schedule.judge`.
JUDGES: dict[str, Callable[[Inspection], Judgement]] = {
    **RECONFIG_JUDGES,
    "lost-write": judge_lost_write,
    "divergence": judge_divergence,
    "disk-mismatch": judge_disk_mismatch,
    "stale-read": judge_stale_read,
    "refused-epoch": judge_refused_epoch,
    "unexpected-ack": partial(
        judge_logged_error,
        name="NEWLEADER ACK from a different epoch",
        pattern=r"NEWLEADER ACK from sid: \d+ is from a different epoch.*",
    ),
    "sync-exception": partial(
        judge_logged_error,
        name="NullPointerException in Learner.syncWithLeader",
        pattern=r"java\.lang\.NullPointerException.*\s+at \S+\.Learner\.syncWithLeader\([^)]*\)",
    ),
    "accepted-epoch-behind": partial(
        judge_failed_restart, pattern=r"The accepted epoch, \w+ is less than the current epoch, \w+"
    ),
    "epoch-behind-zxid": partial(
        judge_failed_restart, pattern=r"The current epoch, \w+, is older than the last zxid, \w+"
    ),
}
