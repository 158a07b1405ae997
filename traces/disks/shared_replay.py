"""Replays the logs of several servers, and only once where they have the same tree and the same records.

Servers take their snapshots at different zxids. When the replay of one server reaches the end of another's snapshot,
the two continue on one tree if their trees are equal, and their remaining records are equal byte for byte. Each server
keeps its own digest checks, so its result is that of a replay of its own.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from itertools import zip_longest
from typing import TYPE_CHECKING

from zabcheck.formats.errors import UnreadableError
from zabcheck.traces.disks.replica_rebuild import PROGRESS_INTERVAL, replay_segments
from zabcheck.traces.readers.disks.log_index import read_segments
from zabcheck.traces.readers.supervision import report_progress

if TYPE_CHECKING:
    from zabcheck.traces.disks.replica_rebuild import RebuiltTree
    from zabcheck.traces.readers.disks.log_index import LogSegment


@dataclass
class _Replay:
    """The servers that share one tree, and the transactions that it still lacks, in order of zxid."""

    sharers: list[RebuiltTree]
    remaining: Sequence[LogSegment]
    has_failed: bool = False

    def advance(self, zxid: int) -> None:
        """Apply the transactions up to ``zxid``."""
        due = [each._replace(last=min(each.last, zxid)) for each in self.remaining if each.first <= zxid]
        self.remaining = [
            each._replace(first=max(each.first, zxid + 1)) for each in self.remaining if each.last > zxid
        ]
        step = f"replaying the log of server {self.sharers[0].server}"
        try:
            replay_segments(
                self.sharers, due, lambda count: report_progress(f"{step}, {count:,} transactions")
            )
        except UnreadableError:
            self.remaining, self.has_failed = [], True

    def has_same_future(self, other: _Replay) -> bool:
        """Return whether both have the same tree and records. They must be past the ends of their snapshots."""
        # `ReplicaTree.has_repeated_change` can clear such a mismatch, and depends on where the replay began.
        has_mismatch = any(each.snapshot_mismatch for each in (*self.sharers, *other.sharers))
        return (
            not (has_mismatch or self.has_failed or other.has_failed)
            and self.sharers[0].tree.has_same_state(other.sharers[0].tree)
            and _have_same_records(self.remaining, other.remaining)
        )


def replay_all(plans: Iterable[tuple[RebuiltTree, Sequence[LogSegment]]]) -> set[int]:
    """Apply its segments to each tree from `start_rebuild`. Return the servers that have an unreadable transaction."""
    replays: list[_Replay] = []
    for rebuilt, segments in sorted(plans, key=lambda plan: plan[0].snapshot_end):
        own = _Replay([rebuilt], segments)
        for replay in (*replays, own):
            replay.advance(rebuilt.snapshot_end)
        if same := next((replay for replay in replays if replay.has_same_future(own)), None):
            rebuilt.tree = same.sharers[0].tree
            same.sharers.append(rebuilt)
        else:
            replays.append(own)
    for replay in replays:
        if replay.remaining:
            replay.advance(replay.remaining[-1].last)
    return {each.server for replay in replays if replay.has_failed for each in replay.sharers}


def _have_same_records(one: Sequence[LogSegment], other: Sequence[LogSegment]) -> bool:
    try:
        for count, (record, copy) in enumerate(zip_longest(read_segments(one), read_segments(other))):
            if count % PROGRESS_INTERVAL == 0:
                report_progress(f"comparing the logs, {count:,} records")
            if record != copy:
                return False
    except UnreadableError:
        return False
    return True
