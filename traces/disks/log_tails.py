"""Decides whether the last records of an epoch on one disk can all have been in flight.

A server logs a proposal before it is committed, so a later epoch may omit the end of a log. But a client can use a
session only after the commit that created it, and a leader without a quorum soon stops proposing.
"""

from collections import deque
from collections.abc import Iterator, Sequence
from itertools import pairwise
from typing import TYPE_CHECKING, cast

from zabcheck.formats.transactions import get_type_name
from zabcheck.traces.readers.disks.record_runs import expand_runs

if TYPE_CHECKING:
    from zabcheck.traces.event import Record
    from zabcheck.traces.readers.disks.record_runs import RecordRun

# Five times the default ``globalOutstandingLimit``, which each connection may exceed by one request.
MAX_IN_FLIGHT = 5000
KEPT_RECORDS = 2 * MAX_IN_FLIGHT
# Six times the usual ``syncLimit``.
MAX_SECONDS_IN_FLIGHT = 60
# A local session is upgraded without waiting for the commit. The next request then tries to create an ephemeral.
MAY_FOLLOW_UPGRADE = ("create", "create2", "multi", "error")


class LogTail:
    """The last `KEPT_RECORDS` of a run of consecutive zxids."""

    def __init__(self) -> None:
        self._parts: deque[Record | RecordRun] = deque()

    def add(self, part: Record | RecordRun) -> None:
        self._parts.append(part)
        while len(self._parts) > 1 and self._parts[1].zxid <= part.zxid - KEPT_RECORDS:
            self._parts.popleft()

    def list_records(self, after: int, last: int) -> list[Record]:
        zxids = range(max(after, last - KEPT_RECORDS) + 1, last + 1)
        records = cast("Iterator[Record]", expand_runs(self._parts, zxids))
        return [record for record in records if record.zxid in zxids]


def find_used_session(records: Sequence[Record], *, may_upgrade: bool) -> tuple[Record, Record] | None:
    """Return the last createSession whose commit the first request of its client proves, and that request."""
    created: dict[int | None, Record] = {}
    uses = []
    for record in records:
        if _has_type(record, "createSession"):
            created[record.session] = record
        elif _is_request(record) and (creation := created.pop(record.session, None)):
            uses.append((creation, record))
    proofs = (use for use in uses if not (may_upgrade and _has_type(use[1], *MAY_FOLLOW_UPGRADE)))
    return max(proofs, key=lambda use: use[0].zxid, default=None)


def suggests_commit(records: Sequence[Record], *, upgrades_sessions: bool | None) -> bool:
    """Return whether the first of the records was probably committed. Unless known, sessions are not local."""
    return bool(find_used_session(records, may_upgrade=bool(upgrades_sessions))) or exceeds_flight_limits(
        records
    )


def exceeds_flight_limits(records: Sequence[Record]) -> bool:
    """Return whether the clients' requests are too many, or span too long, to have all been in flight."""
    times = [record.wall or 0 for record in records if _is_request(record)]
    # The longest interval may be a pause of the leader, or a step of its clock.
    intervals = sorted(max(later - earlier, 0) for earlier, later in pairwise(times))[:-1]
    return len(times) > MAX_IN_FLIGHT or sum(intervals) > MAX_SECONDS_IN_FLIGHT


def _is_request(record: Record) -> bool:
    """Return whether a client sent a transaction within its session. A server's own ones have the cxid 0."""
    return bool(record.cxid) or not _has_type(record, "createSession", "closeSession", "deleteContainer")


def _has_type(record: Record, *names: str) -> bool:
    return get_type_name(record.type or 0) in names
