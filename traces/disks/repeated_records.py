"""Decides whether a log that goes back to earlier zxids gives the same tree as one that has each zxid once.

ZooKeeper applies every record from the first one above the snapshot's zxid, in the order of the log.
"""

from collections.abc import Iterable, Sequence
from itertools import dropwhile
from typing import TYPE_CHECKING

from zabcheck.formats.errors import UnreadableError
from zabcheck.traces.disks.forks import decode_segments
from zabcheck.traces.disks.replay_plan import find_segments
from zabcheck.traces.readers.disks.log_index import clip_runs

if TYPE_CHECKING:
    from zabcheck.traces.readers.disks.log_index import LogRun, LogSegment


def may_replay_differently(runs: Sequence[LogRun], start: int) -> bool:
    """Return whether a record that goes back has no earlier copy, or can undo a write that is not repeated too.

    ``start`` is the zxid at which the snapshot began. `replays_reused_zxid` compares the copies.
    """
    replayed, highest = list(dropwhile(lambda run: run.last <= start, runs)), 0
    for index, run in enumerate(replayed, len(runs) - len(replayed)):
        if run.first <= highest and (
            not find_segments(run.first, min(run.last, highest), runs[:index])
            or _may_undo(run, highest, runs[:index], runs[index + 1 :])
        ):
            return True
        highest = max(highest, run.last)
    return False


def _may_undo(run: LogRun, highest: int, earlier: Sequence[LogRun], later: Sequence[LogRun]) -> bool:
    """Return whether a repeated run shares a znode with the records after it that are not repeated afterwards."""
    last = run.last
    for each in later:
        if each.first <= last + 1:
            last = max(last, each.last)
    if last >= highest:
        return False
    try:
        repeated = _list_paths(clip_runs([run], run.first, run.last))
        return not repeated.isdisjoint(_list_paths(clip_runs(earlier, last + 1, highest)))
    except UnreadableError:
        return True


def _list_paths(segments: Iterable[LogSegment]) -> set[str]:
    paths = set[str]()
    for txn in decode_segments(segments):
        paths.update(txn.deleted_paths, (getattr(part, "path", "") for part in txn.effective_operations))
    return paths - {""}
