"""Decides whether two records or proposals with one zxid are copies of one transaction.

Copies have equal bytes, with two exceptions. A server with ``digest.enabled=false`` omits the digest, as do older
releases in a DIFF. And only the header of a failed multi counts; see `fingerprint_txn`.
"""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from itertools import combinations, dropwhile
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.transactions import (
    fingerprint_txn,
    fingerprint_without_digest,
    may_differ_only_by_digest,
)
from zabcheck.traces.disks.replay_plan import find_segments
from zabcheck.traces.event import Sent
from zabcheck.traces.readers.disks.log_index import PROGRESS_INTERVAL, clip_runs, read_segments
from zabcheck.traces.readers.supervision import report_progress

if TYPE_CHECKING:
    from zabcheck.traces.event import Record
    from zabcheck.traces.readers.disks.log_index import LogRun


class _Fingerprints(NamedTuple):
    body: int
    bare_body: int | None


def are_copies(one: Record | Sent | _Fingerprints, other: Record | Sent | _Fingerprints) -> bool:
    """Return whether two records or proposals, which must have a ``body``, hold the same transaction."""
    if one.body in (other.body, other.bare_body) or other.body == one.bare_body:
        return True
    # Event files of releases up to 0.5.0 have no ``bare_body``, so only its length shows that a proposal has a digest.
    is_unknown = Sent in (type(one), type(other)) and not (one.bare_body or other.bare_body)
    return is_unknown and may_differ_only_by_digest(one.body or 0, other.body or 0)


def find_different_record(
    first: int, last: int, one: Sequence[LogRun], other: Sequence[LogRun]
) -> int | None:
    """Return the first zxid whose records are no copies, in a range that both logs have. This reads the files."""
    left, right = (read_segments(find_segments(first, last, runs) or ()) for runs in (one, other))
    for (zxid, mine), (_, theirs) in zip(left, right, strict=True):
        if zxid % PROGRESS_INTERVAL == 0:
            report_progress("comparing the transaction logs")
        if mine != theirs and not are_copies(
            *(
                _Fingerprints(fingerprint_txn(each), fingerprint_without_digest(each))
                for each in (mine, theirs)
            )
        ):
            return zxid
    return None


def replays_reused_zxid(runs: Sequence[LogRun], start: int) -> bool:
    """Return whether a server applies a second record with some zxid to a snapshot that began at ``start``.

    ZooKeeper applies every record from the first one above ``start``, even if its zxid is lower than an earlier one.
    """
    replayed, highest = list(dropwhile(lambda run: run.last <= start, runs)), 0
    for index, run in enumerate(replayed, len(runs) - len(replayed)):
        if run.first <= highest:
            for earlier, first, last in clip_runs(runs[:index], run.first, run.last):
                with suppress(UnreadableError):  # the replay reports it
                    if find_different_record(first, last, [earlier], [run]) is not None:
                        return True
        highest = max(highest, run.last)
    return False


def group_by_history(runs: Mapping[int, Sequence[LogRun]]) -> list[list[int]]:
    """Return the servers in groups that share a history; a single group unless two logs contradict each other.

    Zxids repeat if a quorum lost its data, or was restored from a backup.
    """
    agreements = {
        pair: _have_same_record(runs[pair[0]], runs[pair[1]]) for pair in combinations(sorted(runs), 2)
    }
    if False not in agreements.values():
        return [sorted(runs)]
    groups: list[list[int]] = []
    for server in sorted(runs):
        for group in groups:
            if {agreements[other, server] for other in group} - {None} == {True}:
                group.append(server)
                break
        else:
            groups.append([server])
    return groups


def _have_same_record(one: Sequence[LogRun], other: Sequence[LogRun]) -> bool | None:
    """Compare the records with the highest zxid that two logs share, or return ``None`` if they share none."""
    shared = (min(a.last, b.last) for a in one for b in other if a.first <= b.last and b.first <= a.last)
    if (zxid := max(shared, default=None)) is None:
        return None
    with suppress(UnreadableError):
        return find_different_record(zxid, zxid, one, other) is None
    return None
