"""Lines for a lock, an election or a queue, as the servers' transaction logs have them: no client need take part.

A contender makes a sequential node below one folder, and waits for the node before its own. One whose answer was lost,
and who makes another node, stands in the line twice and waits for itself. Names are compared without their number,
since one session may have several contenders, such as threads with a name each.
"""

from __future__ import annotations

import re
from collections import defaultdict
from typing import TYPE_CHECKING

from zabcheck.traces.event import Lock, Record
from zabcheck.traces.rules.base import Rule, declare_property

if TYPE_CHECKING:
    from zabcheck.traces.rules.base import EventHandlers, ValidationContext

NOBODY_TWICE = "NobodyTwice"
SEQUENTIAL_PATH = re.compile(r"(.*/[^/]*?)-*\d{10}")
"""The path of a sequential node: a name, and the number that the server put behind it."""
CLOSE_SESSION = -11
"""The type of the transaction that ends a session."""


def _get_parent_path(path: str) -> str:
    return path.rpartition("/")[0] or "/"


QueueNodes = dict[tuple[int, str], dict[str, Record]]
"""By session and name, the nodes in the line with the records that made them."""


class LockQueueRule(Rule):
    """The nodes in each line, by the log of each server."""

    properties = (
        declare_property(
            NOBODY_TWICE, "transaction logs, and the path of a lock (`--recipe`)", depends_on_membership=False
        ),
    )

    def __init__(self, ledger: ValidationContext) -> None:
        super().__init__(ledger)
        self._locks: dict[str, Lock] = {}
        self._used_lock_paths: set[str] = set()
        self._queues_by_track: dict[str, QueueNodes] = defaultdict(lambda: defaultdict(dict))
        """by track"""
        self._duplicates: dict[tuple[int, str], tuple[Lock, Record, Record]] = {}
        """by the zxid and the path of the second node"""

    def get_handlers(self) -> EventHandlers:
        """The locks, and the records on disks."""
        return {Lock: self._on_lock, Record: self._on_record}

    def _on_lock(self, event: Lock) -> None:
        self._locks[event.path] = event

    def _on_record(self, event: Record) -> None:
        if not self._locks:
            return
        standing = self._queues_by_track[event.track]
        for path in event.gone:
            for nodes in standing.values():
                nodes.pop(path, None)
        session = int(event.session or 0)
        if event.type == CLOSE_SESSION:
            for key in [key for key in standing if key[0] == session]:
                del standing[key]
        for path in event.made:
            lock, name = self._locks.get(_get_parent_path(path)), SEQUENTIAL_PATH.fullmatch(path)
            if lock and name:
                self._used_lock_paths.add(lock.path)
                nodes = standing[session, name[1]]
                if not self.context.judge(NOBODY_TWICE, not nodes):
                    self._duplicates.setdefault(
                        (int(event.zxid), path), (lock, next(iter(nodes.values())), event)
                    )
                nodes[path] = event

    def finish(self) -> None:
        """Report what was committed, as far as the logs tell, and the lines in which nobody stood."""
        for (_, path), (lock, first, second) in self._duplicates.items():
            if self.context.is_discarded(first.zxid) or self.context.is_discarded(second.zxid):
                continue
            before = next(made for made in first.made if _get_parent_path(made) == lock.path)
            self.report(
                NOBODY_TWICE,
                observed=f"session {second.session} makes {path}, and has {before} since {first.zxid}",
                allowed="one node in the line: the client waits for itself, until its session ends",
                guard="nodes of one session and name <= 1: 2 <= 1",
                events=(lock, first, second),
            )
        for path in self._locks.keys() - self._used_lock_paths:
            self.report(
                NOBODY_TWICE,
                observed=f"nobody stands in line below {path}",
                allowed="",
                guard="",
                events=(self._locks[path],),
                doubt=f"no transaction in the logs makes a sequential node below {path}",
            )
