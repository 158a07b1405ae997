"""Verifies that every supplied snapshot leads to the same tree. This is the last condition of `one_history`."""

from collections.abc import Iterator, Mapping, Sequence
from itertools import pairwise
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.formats.transactions import CreateTxn, DeleteTxn, SetDataTxn, get_type_name
from zabcheck.formats.zxids import FIRST_ZXID, find_snapshot_start
from zabcheck.traces.disks.forks import decode_segments
from zabcheck.traces.disks.own_tree import TreeInput, advance_tree, build_trees
from zabcheck.traces.disks.tree_diff import list_different_paths
from zabcheck.traces.readers.disks.replica_tree import AclTable, unpack_node
from zabcheck.traces.results.restart import Doubt, DoubtKind

if TYPE_CHECKING:
    from zabcheck.formats.streams.source import Source
    from zabcheck.traces.disks.account import Disk
    from zabcheck.traces.disks.chain import Chain
    from zabcheck.traces.disks.replica_rebuild import RebuiltTree

# The root, /zookeeper and its two children, of which a tree omits some.
MAX_EMPTY_TREE_SIZE = 3


class Snapshot(NamedTuple):
    """A valid snapshot in a folder of ``server``."""

    server: int
    source: Source
    start: int  # the last transaction before it began
    end: int | None  # no later transaction has entered it; only its digest shows that

    def replay(self, chain: Chain, last: int) -> TreeInput:
        return TreeInput(self.source, chain.clip(self.start + 1, last))

    def blame(self, kind: DoubtKind) -> Doubt:
        return Doubt(kind, (self.server,), self.source.basename)


class Write(NamedTuple):
    """A logged change of one znode."""

    zxid: int
    time: int
    is_delete: bool


def compare_snapshots(folders: Sequence[Disk], chain: Chain) -> Iterator[Doubt]:
    """Yield the snapshots that lead to another tree or fail a digest, and an older record that the tree lacks.

    Replay is deterministic, so two trees that agree at one zxid agree at the end of the chain. Each snapshot is
    therefore replayed only past the next one, which keeps the time linear for servers that never purge.
    """
    snapshots = _list_snapshots(folders, chain)
    if not snapshots:
        return
    oldest, newest = snapshots[0], snapshots[-1]
    if not chain.may_follow(oldest.start, chain.start):
        yield Doubt(DoubtKind.HOLE, detail=f"{oldest.start + 1:#x}")
    table = AclTable()
    previous: tuple[RebuiltTree, int] | None = None

    def continue_replay(snapshot: Snapshot, last: int) -> RebuiltTree:
        """Return the snapshot's tree at ``last``, from that of the previous comparison unless it is further."""
        if previous is None or previous[1] > last:
            return build_trees(snapshot.replay(chain, last), acl_table=table)[0]
        advance_tree(previous[0], chain.clip(previous[1] + 1, last))
        return previous[0]

    for older, newer in pairwise(snapshots):
        last = max(older.end or chain.end, newer.end or chain.end, newer.start)
        one = continue_replay(older, last)
        (other,) = build_trees(newer.replay(chain, last), acl_table=table)
        previous = other, last
        if _fails_digest(one):
            yield older.blame(DoubtKind.FAILED_DIGEST)
        if any(list_different_paths(one.tree.packed, other.tree.packed)):
            yield older.blame(DoubtKind.OTHER_TREE)
    final = continue_replay(newest, chain.end)
    if _fails_digest(final) or final.mismatch:
        yield newest.blame(DoubtKind.FAILED_DIGEST)
    for zxid in _list_missing_writes(final.tree.packed, chain, oldest.start):
        yield Doubt(DoubtKind.MISSING_WRITE, detail=f"{zxid:#x}")


def _list_snapshots(folders: Sequence[Disk], chain: Chain) -> list[Snapshot]:
    """Return the valid snapshots, the oldest first.

    A server that starts without data saves an empty tree. That is the start of the history only if the chain is whole,
    or if a server would replay its logs on it.
    """
    snapshots = []
    for folder in folders:
        files = {file.basename: file for file in folder.files}
        for each in (each for each in folder.directory.snapshots if each.event.valid):
            digest_zxid = each.event.digest_zxid
            # A transaction changes the tree before it updates the digest.
            end = digest_zxid + 1 if digest_zxid else None
            start = find_snapshot_start(each.event.zxid, digest_zxid)
            snapshots.append(Snapshot(folder.server, files[each.name], start, end))
    snapshots.sort(key=lambda each: each.start)
    empty = [each for each in snapshots if not each.start and _is_empty(each.source)]
    others = [each for each in snapshots if each not in empty]
    usable = (folder.repaired or folder for folder in folders)
    loaded = {disk.snapshot for disk in usable if disk.is_sound and disk.runs}
    is_replayed_on = any(each.source in loaded for each in empty)
    if empty and (chain.start in (1, FIRST_ZXID) or is_replayed_on or not others):
        return [empty[0]._replace(end=1), *others]
    return others


def _is_empty(snapshot: Source) -> bool:
    return len(build_trees(TreeInput(snapshot))[0].tree.packed) <= MAX_EMPTY_TREE_SIZE


def _fails_digest(rebuilt: RebuiltTree) -> bool:
    """Return whether a digest fails. After a write to the root, a healthy leader logs wrong ones for a while."""
    return bool(rebuilt.snapshot_mismatch) or (rebuilt.has_failed_txn and not rebuilt.follows_root_write)


def _list_missing_writes(tree: Mapping[str, bytes], chain: Chain, last: int) -> Iterator[int]:
    """Yield the writes up to ``last`` that the final tree shows neither as applied nor as superseded."""
    writes = _find_last_writes(tree, chain, last)
    absent = {path for path, write in writes.items() if not write.is_delete and path not in tree}
    for txn in decode_segments(chain.clip(last + 1, chain.end) if absent else ()):
        absent.difference_update(txn.deleted_paths)
    for path, write in writes.items():
        if path in absent or (path in tree and not _reflects(tree[path], write)):
            yield write.zxid


def _find_last_writes(tree: Mapping[str, bytes], chain: Chain, last: int) -> dict[str, Write]:
    """Return the last write of each znode up to ``last``. The end of a session may have removed an ephemeral one."""
    writes: dict[str, Write] = {}
    for txn in decode_segments(chain.clip(0, last)):
        # Each server writes the configuration with its own time.
        for part in () if get_type_name(txn.type) == "reconfig" else txn.effective_operations:
            is_ephemeral = isinstance(part, CreateTxn) and part.ephemeral
            if isinstance(part, CreateTxn | SetDataTxn | DeleteTxn) and not is_ephemeral:
                writes[part.path] = Write(txn.zxid, txn.time, isinstance(part, DeleteTxn))
        for path in txn.deleted_paths:
            if path not in tree:
                writes.pop(path, None)
    return writes


def _reflects(node: bytes, write: Write) -> bool:
    """Return whether a znode has this write, or a later one."""
    stat = unpack_node(node).stat
    if write.is_delete:
        return stat.czxid > write.zxid
    return stat.mzxid > write.zxid or (stat.mzxid, stat.mtime) == (write.zxid, write.time)
