"""Checks that a reply reflects each write to its znode that some client knows to precede it.

A history need not contain every client. So a znode that is missing may have been deleted, unless the recording has
every transaction between the write and the reply.
"""

from bisect import bisect_right
from collections import defaultdict
from typing import TYPE_CHECKING

from zabcheck.formats.zxids import get_epoch
from zabcheck.traces.event import Hex, Operation, Record
from zabcheck.traces.readers.client_history import is_no_node_error
from zabcheck.traces.results.details.clients import WriteNotObserved
from zabcheck.traces.results.details.doubts import UnrecordedDelete
from zabcheck.traces.rules.base import Rule, Violation
from zabcheck.traces.rules.client.session_consistency import READS_EXPLAINED
from zabcheck.traces.zxid_ranges import ZxidSet

if TYPE_CHECKING:
    from zabcheck.traces.rules.base import EventHandlers, ValidationContext
    from zabcheck.traces.rules.durability import DurabilityRule

# For a create or a multi, this error may concern another znode than the one in `Operation.path`.
AMBIGUOUS_OPERATIONS = frozenset({"create", "multi"})
CLOSE_SESSION = -11  # in ``ZooDefs.OpCode``


def _is_no_node(event: Operation) -> bool:
    return event.ok is False and is_no_node_error(event.error or "") and event.op not in AMBIGUOUS_OPERATIONS


class MissingWriteRule(Rule):
    """Compares each read and NoNode reply with the latest known change to its znode. It counts only failed checks."""

    def __init__(self, context: ValidationContext, durability: DurabilityRule) -> None:
        super().__init__(context)
        self._durability = durability
        # By path and zxid: the reply that shows a change, or None if the change is a deletion.
        self._changes: dict[str, dict[int, Operation | None]] = defaultdict(dict)
        self._last_known: dict[
            tuple[str, str], Operation
        ] = {}  # by client and path: the last sign of existence
        # Each reply, with that sign in its own client's history.
        self._replies: list[tuple[Operation, Operation | None]] = []
        self._deletes: dict[int, Operation] = {}  # by zxid
        self._unnumbered_deletes: dict[str, list[Operation]] = defaultdict(list)  # by path
        self._ephemeral_owners: dict[str, Operation] = {}  # by path
        self._known_zxids = ZxidSet()  # of the transactions whose deletions are in `_changes`

    def get_handlers(self) -> EventHandlers:
        return {Operation: self._on_operation, Record: self._on_record}

    def _on_operation(self, event: Operation) -> None:
        path = event.path or ""
        for deleted in (path,) if event.op == "delete" else event.gone:
            if event.ok and event.zxid:
                self._changes[deleted][event.zxid], self._deletes[event.zxid] = None, event
            elif event.ok is not False:
                self._unnumbered_deletes[deleted].append(event)
        if event.ok and event.zxid and event.op in {"create", "set", "delete"}:
            self._known_zxids.add_range(event.zxid, event.zxid + 1)
        if path and (_is_no_node(event) or (event.ok and event.mzxid and not event.zxid)):
            self._replies.append((event, self._last_known.get((event.client, path))))
        if path and event.ok and (event.op in {"create", "set"} or event.mzxid) and event.op != "delete":
            self._last_known[event.client, path] = event
            if zxid := event.zxid or event.mzxid:
                self._changes[path].setdefault(zxid, event)
            if event.ephemeral:
                self._ephemeral_owners[path] = event

    def _on_record(self, event: Record) -> None:
        if not self._replies:
            return
        for path in event.gone:
            if path in self._changes:
                self._changes[path][event.zxid] = None
        # Before release 3.6, the end of a session does not list the znodes that it deletes.
        if event.type not in (None, CLOSE_SESSION):
            self._known_zxids.add_range(event.zxid, event.zxid + 1)

    def finish(self) -> None:
        zxids_by_path = {path: sorted(changes) for path, changes in self._changes.items()}
        reported: set[str] = set()
        for reply, own in self._replies:
            path = reply.path or ""
            zxids = zxids_by_path.get(path, [])
            # Without the zxid of the reply, only the client's own order is known.
            own_zxid = (own.zxid or own.mzxid) if own else None
            index = bisect_right(zxids, reply.seen or own_zxid or 0)
            if reply.ok:
                violation = self._check_read(reply, own, zxids[index - 1]) if index and reply.seen else None
            elif reply.seen or not any(self._changes[path][zxid] is None for zxid in zxids[index:]):
                violation = self._check_absence(
                    reply, self._changes[path][zxids[index - 1]] if index else own
                )
            else:
                violation = None
            # A transaction that a later epoch discarded is reported as a lost commit.
            if (
                violation
                and path not in reported
                and not (violation.zxid and self._durability.is_discarded(violation.zxid))
            ):
                reported.add(path)
                self.context.record_failure(READS_EXPLAINED, violation)

    def _check_read(self, reply: Operation, own: Operation | None, zxid: int) -> Violation | None:
        """Return a violation if a read misses the change at ``zxid``. MonotonicReads covers the client's own."""
        write = self._changes[reply.path or ""][zxid] or self._deletes.get(zxid)
        if write is None or (reply.mzxid or 0) >= zxid or (own and zxid in (own.zxid, own.mzxid)):
            return None
        detail = WriteNotObserved(reply.client, reply.path or "", Hex(zxid), reply.mzxid)
        return Violation(detail, (write, reply), zxid=zxid)

    def _check_absence(self, reply: Operation, write: Operation | None) -> Violation | None:
        """Return a violation for a NoNode after ``write``, unless the recording shows a possible deletion."""
        path = reply.path or ""
        owner = self._ephemeral_owners.get(path)
        if (
            write is None
            or (owner and (owner.session is None or owner.session != reply.session))
            or any(_may_lie_between(write, delete, reply) for delete in self._unnumbered_deletes[path])
        ):
            return None
        zxid, seen = write.zxid or write.mzxid, reply.seen
        is_complete = (
            zxid
            and seen
            and get_epoch(zxid) == get_epoch(seen)
            and all(between in self._known_zxids for between in range(zxid + 1, seen + 1))
        )
        doubt = None if is_complete else UnrecordedDelete(path)
        return Violation(
            WriteNotObserved(reply.client, path, zxid, None), (write, reply), doubt=doubt, zxid=zxid
        )


def _may_lie_between(write: Operation, delete: Operation, reply: Operation) -> bool:
    """Return whether a delete can have taken effect between two operations. One without a reply can be delayed."""
    is_before = delete.ok and delete.end is not None and write.start is not None and delete.end < write.start
    is_after = delete.start is not None and reply.end is not None and reply.end < delete.start
    return not (is_before or is_after)
