"""Clients: sessions that never go back, and reads that are explained by the writes on disk."""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from zabcheck.formats.transactions import MULTI, fingerprint_bytes
from zabcheck.traces.event import Missing, Operation, Record, SessionState
from zabcheck.traces.rules.base import Rule, declare_property

if TYPE_CHECKING:
    from zabcheck.traces.rules.base import EventHandlers, ValidationContext

MONOTONIC_READS = "MonotonicReads"
CLIENT_ORDER = "ClientOrder"
ACKNOWLEDGED_WRITES = "AcknowledgedWrites"
READS_EXPLAINED = "ReadsExplained"
DATA_WRITE_OPCODES = frozenset({1, 5, 15, 16, 19, 21})
"""Types of transactions that write the data of a node (``ZooDefs.OpCode``), besides a multi, which may."""


@dataclass
class SessionView:
    """The latest state that a client has seen."""

    last_reply: Operation | None = None
    last_write: Operation | None = None
    last_by_path: dict[str, Operation] = field(default_factory=dict)
    """by path, what showed the node last"""


@dataclass
class NodeOperations:
    """The writes to one path that clients know of: zxid to the operation that wrote there."""

    writes: dict[int, Operation] = field(default_factory=dict)
    reads: dict[int, Operation] = field(default_factory=dict)


class SessionConsistencyRule(Rule):
    """The histories of clients, against themselves and against the transaction logs."""

    properties = (
        declare_property(MONOTONIC_READS, "a client history", depends_on_membership=False),
        declare_property(CLIENT_ORDER, "a client history", depends_on_membership=False),
        declare_property(
            ACKNOWLEDGED_WRITES, "a client history and transaction logs", depends_on_membership=False
        ),
        declare_property(READS_EXPLAINED, "a client history, with values", depends_on_membership=False),
    )

    def __init__(self, ledger: ValidationContext) -> None:
        super().__init__(ledger)
        self._sessions: dict[str, SessionView] = defaultdict(SessionView)
        self._operations_by_path: dict[str, NodeOperations] = defaultdict(NodeOperations)
        self._writes: dict[int, Operation] = {}
        self._reads: dict[int, dict[str, Operation]] = defaultdict(dict)
        """by the zxid of the last change, then by path"""

    def get_handlers(self) -> EventHandlers:
        """The operations of clients, and the records on disks."""
        return {
            Missing: self._on_missing,
            Operation: self._on_operation,
            SessionState: self._on_session_state,
            Record: self._on_record,
        }

    def _on_missing(self, event: Missing) -> None:
        """The client may have begun another session in between."""
        kind, _, client = event.track.partition("/")
        if kind == "client":
            self._sessions.pop(client, None)

    def _on_session_state(self, event: SessionState) -> None:
        if event.state == "LOST":
            self._sessions.pop(event.client, None)

    def _on_operation(self, event: Operation) -> None:
        if event.op in {"connect", "close"}:
            self._sessions.pop(event.client, None)
        session = self._sessions[event.client]
        if event.ok is None:
            return
        if event.seen is not None:
            self._check_reply_zxid_monotonic(session, event)
        if not event.ok:
            return
        self._check_node_zxid(session, event)
        if event.zxid is not None:
            self._check_write(session, event)
        elif event.mzxid and event.path is not None:
            self._check_read(self._operations_by_path[event.path], event)

    def _check_reply_zxid_monotonic(self, session: SessionView, event: Operation) -> None:
        last = session.last_reply
        if last is not None and last.seen is not None and event.seen is not None:
            before, now = last.seen, event.seen
            if not self.context.judge(MONOTONIC_READS, now >= before):
                self.report(
                    MONOTONIC_READS,
                    observed=f"client {event.client} is shown the state at {now}",
                    allowed=f"the state at {before} or later, which it was shown before",
                    guard=f"zxid of the reply >= the one before: {now} >= {before}",
                    events=(last, event),
                )
        session.last_reply = event

    def _check_node_zxid(self, session: SessionView, event: Operation) -> None:
        """A change that a session is told of is in the state that the reply shows, and is not undone later."""
        change = event.zxid or event.mzxid
        if not change:
            return
        if event.seen is not None and not self.context.judge(MONOTONIC_READS, change <= event.seen):
            self.report(
                MONOTONIC_READS,
                observed=f"client {event.client} is told of a change at {hex(change)}, and shown the state at "
                f"{event.seen}",
                allowed=f"the state at {hex(change)} or later",
                guard=f"zxid of the reply >= that of the change: {event.seen} >= {hex(change)}",
                events=(event,),
            )
        if event.path is None or _get_mzxid(event) is None:
            return
        last = session.last_by_path.get(event.path)
        before = None if last is None else _get_mzxid(last)
        if (
            last is not None
            and before is not None
            and not self.context.judge(MONOTONIC_READS, change >= before)
        ):
            self.report(
                MONOTONIC_READS,
                observed=f"client {event.client} finds {event.path} as of {hex(change)}",
                allowed=f"as of {hex(before)} or later, as which it knew it before",
                guard=f"zxid of the last change >= the one known before: {hex(change)} >= {hex(before)}",
                events=(last, event),
            )
        session.last_by_path[event.path] = event

    def _check_write(self, session: SessionView, event: Operation) -> None:
        last, zxid = session.last_write, int(event.zxid or 0)
        if last is not None and last.zxid is not None:
            before = last.zxid
            if not self.context.judge(CLIENT_ORDER, zxid > before):
                self.report(
                    CLIENT_ORDER,
                    observed=f"a write of client {event.client} has {event.zxid}",
                    allowed=f"a zxid later than {before}, that of its write before",
                    guard=f"zxid > the one before: {event.zxid} > {before}",
                    events=(last, event),
                )
        session.last_write = event
        self._writes[zxid] = event
        if event.path is not None and event.value is not None and event.op in {"create", "set"}:
            node = self._operations_by_path[event.path]
            node.writes[zxid] = event
            if read := node.reads.get(zxid):
                self._check_same_version_and_value(event, read)

    def _check_read(self, node: NodeOperations, event: Operation) -> None:
        mzxid = int(event.mzxid or 0)
        self._reads[mzxid].setdefault(event.path or "", event)
        write = node.writes.get(mzxid)
        if write is not None:
            self._check_same_version_and_value(write, event)
        earlier = node.reads.setdefault(mzxid, event)
        if earlier is not event:
            self._check_same_version_and_value(earlier, event)

    def _check_same_version_and_value(self, one: Operation, other: Operation) -> None:
        """Two operations on one version of a node have one value, and its number is one."""
        zxid = one.zxid or one.mzxid
        versioned = one.version is not None and other.version is not None
        if versioned and not self.context.judge(READS_EXPLAINED, one.version == other.version):
            self.report(
                READS_EXPLAINED,
                observed=f"client {other.client} finds version {other.version} of {other.path} at {zxid}",
                allowed=f"version {one.version}, as client {one.client} was told",
                guard=f"the version at {zxid} must be one: {one.version} and {other.version}",
                events=(one, other),
                zxid=zxid,
            )
        if one.value is None or other.value is None:
            return
        if not self.context.judge(READS_EXPLAINED, one.value == other.value):
            self.report(
                READS_EXPLAINED,
                observed=f"client {other.client} reads {other.value!r} in {other.path} at {zxid}",
                allowed=f"{one.value!r}, which was {'written' if one.zxid else 'read'} there",
                guard=f"the value at {zxid} must be one: {one.value!r} and {other.value!r}",
                events=(one, other),
                zxid=zxid,
            )

    def _on_record(self, event: Record) -> None:
        if event.type is not None and event.type != MULTI:
            for read in self._reads.get(event.zxid, {}).values():
                self._check_read_matches_record(event, read)
        write = self._writes.get(event.zxid)
        if write is None:
            return
        ok = event.path is None or write.path is None or event.path == write.path
        data = None if write.value is None else fingerprint_bytes(write.value.encode())
        if write.op in {"create", "set"} and event.value is not None and data is not None:
            ok = ok and event.value == data
        if not self.context.judge(ACKNOWLEDGED_WRITES, ok):
            self.report(
                ACKNOWLEDGED_WRITES,
                observed=f"under {event.zxid} there is a write to {event.path}",
                allowed=f"the {write.op} of {write.path} with {write.value!r} that client {write.client} was told of",
                guard=f"path and data of {event.zxid} must be those of the client: they are not",
                events=(write, event),
                zxid=event.zxid,
            )

    def _check_read_matches_record(self, event: Record, read: Operation) -> None:
        """The last change of a node that was read is a write to this node."""
        if not self.context.judge(
            READS_EXPLAINED, event.type in DATA_WRITE_OPCODES and event.path in (None, read.path)
        ):
            self.report(
                READS_EXPLAINED,
                observed=f"client {read.client} reads {read.path} as changed by {event.zxid}, and that is "
                + (f"about {event.path}" if event.path else f"of type {event.type}"),
                allowed=f"a zxid under which {read.path} was written",
                guard=f"path of {event.zxid} must be {read.path}: it is {event.path}",
                events=(read, event),
                zxid=event.zxid,
            )


def _get_mzxid(event: Operation) -> int | None:
    """The zxid of the last change of a node's data, as far as an answer tells it."""
    if event.zxid is not None:
        return int(event.zxid) if event.op in {"create", "set"} else None
    return int(event.mzxid) if event.mzxid else None
