"""Decides which of several differing trees have lost znodes. The status, the reset and the plan all use the result.

More znodes do not make a tree right, since it may keep a discarded create or have missed a delete. Nor does a majority,
since a leader passes its tree on by SNAP. So each loss needs evidence that the znodes should exist.
"""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING

from zabcheck.formats.data_tree import get_parent_path
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.transactions import CloseSessionTxn, CreateTxn, DeleteTxn, decode_txn
from zabcheck.traces.disks.replay_plan import find_segments
from zabcheck.traces.readers.disks.log_index import PROGRESS_INTERVAL, read_segments
from zabcheck.traces.readers.disks.replica_tree import unpack_node
from zabcheck.traces.readers.supervision import report_progress

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from zabcheck.formats.disk.snapshot import StatPersisted
    from zabcheck.traces.disks.replay_plan import History
    from zabcheck.traces.disks.tree_diff import TreeDiff
    from zabcheck.traces.readers.disks.log_index import LogRun


def find_incomplete_servers(
    trees: Mapping[int, Mapping[str, bytes]], diff: TreeDiff, history: History, runs: Sequence[LogRun]
) -> tuple[int, ...]:
    """Return the servers that have lost znodes, if the other trees are equal, and that explains every difference."""
    servers = tuple(sorted({sid for each in diff.differences for sid in each.missing_on}))
    others = trees.keys() - servers
    if not (servers and others) or diff.difference_count > len(diff.differences):
        return ()
    missing = {
        each.path: unpack_node(trees[min(others)][each.path]).stat
        for each in diff.differences
        if each.missing_on
    }
    changed, parents = [each for each in diff.differences if each.fields], {*map(get_parent_path, missing)}
    if not all(
        each.fields == ("cversion",)
        and each.path in parents
        and any(others <= {*group} for group in each.groups)
        for each in changed
    ):
        return ()
    is_unlinked = not changed and all(_has_applied_creates(trees[sid], missing) for sid in servers)
    return servers if is_unlinked or _are_created_and_kept(missing, history, runs) else ()


def _has_applied_creates(tree: Mapping[str, bytes], missing: Mapping[str, StatPersisted]) -> bool:
    """Return whether each parent in a tree names the create of a missing child as the last change to its children."""
    is_proven: dict[str, bool] = {}
    for path, stat in missing.items():
        if path not in tree and (packed := tree.get(parent := get_parent_path(path))):
            # Before ZOOKEEPER-3145, the end of a session may leave no pzxid.
            is_last = unpack_node(packed).stat.pzxid == stat.czxid and not stat.ephemeral_owner
            is_proven[parent] = is_proven.get(parent, False) or is_last
    return all(is_proven.values())


def _are_created_and_kept(
    missing: Mapping[str, StatPersisted], history: History, runs: Sequence[LogRun]
) -> bool:
    """Return whether the logs have the history from the first of the creates on, and leave all these znodes."""
    first, existing = min(stat.czxid for stat in missing.values()), set()
    with suppress(UnreadableError):
        for bounds in history.list_ranges_after(first - 1):
            if (segments := find_segments(*bounds, runs)) is None:
                return False
            for zxid, payload in read_segments(segments):
                if zxid % PROGRESS_INTERVAL == 0:
                    report_progress("searching the logs for the missing znodes")
                txn = decode_txn(payload, "a transaction")
                for part in txn.effective_operations:
                    if isinstance(part, CreateTxn) and part.path in missing:
                        existing.add(part.path)
                    elif isinstance(part, DeleteTxn):
                        existing.discard(part.path)
                    elif isinstance(part, CloseSessionTxn):
                        existing -= {
                            path for path in existing if missing[path].ephemeral_owner == txn.session
                        }
        return existing == missing.keys()
    return False
