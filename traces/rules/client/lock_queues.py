"""Detects duplicate nodes in the queue of a lock, election or queue recipe, from transaction logs alone.

A contender creates a sequential znode under the lock's path and waits for its predecessor. If the reply is lost and the
contender creates another znode, it is queued twice and waits for itself. Nodes are grouped by session and name prefix,
because one session may have several contenders, such as threads with different names.
"""

from __future__ import annotations

import re
from collections import defaultdict
from dataclasses import dataclass
from typing import TYPE_CHECKING

from zabcheck.traces.event import Lock, Record
from zabcheck.traces.results.details.clients import DuplicateLockNode, UnusedLock
from zabcheck.traces.results.details.doubts import NoLockNodes
from zabcheck.traces.rules.base import Rule, Violation, declare_property

if TYPE_CHECKING:
    from zabcheck.traces.rules.base import EventHandlers, ValidationContext

NOBODY_TWICE = "NobodyTwice"
SEQUENTIAL_PATH = re.compile(r"(.*/[^/]*?)-*\d{10}")  # the client's prefix, then the server's sequence number
CLOSE_SESSION = -11  # ZooDefs.OpCode.closeSession


def _get_parent_path(path: str) -> str:
    return path.rpartition("/")[0] or "/"


# By session and name prefix: the path of each live node, with the record that created it.
QueueNodes = dict[tuple[int, str], dict[str, Record]]


@dataclass
class DuplicateNode:
    """A queue node that was created while the same contender still had an earlier one."""

    lock: Lock
    first: Record
    second: Record
    occurrences: int = 0  # the same record usually appears in the logs of several servers


class LockQueueRule(Rule):
    """Replays each server's transaction log to check that no contender is queued twice for a lock."""

    properties = (
        declare_property(
            NOBODY_TWICE, "transaction logs and `--recipe lock=PATH`", depends_on_membership=False
        ),
    )

    def __init__(self, context: ValidationContext) -> None:
        super().__init__(context)
        self._locks: dict[str, Lock] = {}
        self._used_lock_paths: set[str] = set()
        self._queues_by_track: dict[str, QueueNodes] = defaultdict(lambda: defaultdict(dict))
        self._duplicates: dict[tuple[int, str], DuplicateNode] = {}  # by zxid and path of the second node

    def get_handlers(self) -> EventHandlers:
        return {Lock: self._on_lock, Record: self._on_record}

    def _on_lock(self, event: Lock) -> None:
        """Register a lock path that the user specified."""
        self._locks[event.path] = event

    def _on_record(self, event: Record) -> None:
        """Apply a transaction's deletions, session close and creations to the lock queues of its log."""
        if not self._locks:
            return
        queues = self._queues_by_track[event.track]
        for path in event.gone:
            for nodes in queues.values():
                nodes.pop(path, None)
        session = int(event.session or 0)
        if event.type == CLOSE_SESSION:
            for key in [key for key in queues if key[0] == session]:
                del queues[key]
        for path in event.made:
            lock, name = self._locks.get(_get_parent_path(path)), SEQUENTIAL_PATH.fullmatch(path)
            if lock and name:
                self._used_lock_paths.add(lock.path)
                nodes = queues[session, name[1]]
                if nodes:  # decided by `finish`, when it is known whether both records were committed
                    duplicate = DuplicateNode(lock, next(iter(nodes.values())), event)
                    self._duplicates.setdefault((int(event.zxid), path), duplicate).occurrences += 1
                else:
                    self.context.record_pass(NOBODY_TWICE)
                nodes[path] = event

    def finish(self) -> None:
        """Report the duplicates that were not discarded, and the lock paths that no transaction used."""
        for (_, path), duplicate in self._duplicates.items():
            self._check_duplicate(path, duplicate)
        for path in self._locks.keys() - self._used_lock_paths:
            violation = Violation(UnusedLock(path), events=(self._locks[path],), doubt=NoLockNodes(path))
            self.context.record_failure(NOBODY_TWICE, violation, check_count=0)

    def _check_duplicate(self, path: str, duplicate: DuplicateNode) -> None:
        """Report a duplicate node, unless a later epoch discarded one of the two transactions."""
        lock, first, second = duplicate.lock, duplicate.first, duplicate.second
        if self.context.is_discarded(first.zxid) or self.context.is_discarded(second.zxid):
            for _ in range(duplicate.occurrences):
                self.context.record_pass(NOBODY_TWICE)
            return
        first_path = next(created for created in first.made if _get_parent_path(created) == lock.path)
        detail = DuplicateLockNode(second.session, path, first_path, first.zxid)
        violation = Violation(detail, events=(lock, first, second))
        self.context.record_failure(NOBODY_TWICE, violation, check_count=duplicate.occurrences)
