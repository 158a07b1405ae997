"""Compares the newest tree with older snapshots. The zxids continue even if every server's tree was replaced."""

from collections.abc import Mapping
from contextlib import suppress
from itertools import pairwise
from typing import TYPE_CHECKING

from zabcheck.formats.disk.snapshot import SnapshotReader
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.transactions import TXN_HEADER
from zabcheck.formats.zxids import FIRST_ZXID, get_epoch, make_zxid
from zabcheck.traces.disks.account import DiskReader
from zabcheck.traces.disks.chain import Chain
from zabcheck.traces.disks.own_tree import TreeInput, build_trees
from zabcheck.traces.disks.replay_plan import History, Link, plan_replay, select_epoch_links
from zabcheck.traces.disks.tree_diff import diff_trees
from zabcheck.traces.disks.unlinked import has_other_history
from zabcheck.traces.disks.wrong_replicas import list_refuted_links
from zabcheck.traces.readers.disks.data_dir import sort_by_zxid
from zabcheck.traces.readers.disks.log_index import read_segments
from zabcheck.traces.readers.disks.replica_tree import AclTable

if TYPE_CHECKING:
    from zabcheck.traces.disks.account import Disk
    from zabcheck.traces.history.server import ServerHistory
    from zabcheck.traces.ingest.recording import OpenRecording


def find_replaced_tree(
    recording: OpenRecording, histories: Mapping[int, ServerHistory], starts: Mapping[int, int]
) -> int | None:
    """Return the server with the newest tree, if that lacks writes which an older snapshot or the logs after it have.

    ``starts`` has the end of each epoch's initial history that the text logs show.
    """
    with suppress(UnreadableError):  # the rules report damage
        reader = DiskReader(recording, histories)
        disks = [*reader.read_all().values()]
        loadable = (
            disk
            for disk in disks
            if disk.snapshot and disk.is_sound and disk.snapshot_end <= disk.covered_or_logged_zxid
        )
        if newest := max(loadable, key=lambda disk: (disk.current_epoch, disk.last_zxid), default=None):
            for sid, layout in recording.layouts.items():
                disks += (reader.read(sid, files, is_changed=True) for files in layout.join_copies().values())
            if _has_foreign_session(disks) or _is_replaced(reader, newest, disks, starts):
                return newest.server
    return None


def _has_foreign_session(disks: list[Disk]) -> bool:
    """Return whether the first snapshot of a history has a session that none of its transactions belongs to.

    After a wipe of a quorum, TRUNC leaves the first transaction of the old history on the remaining server, which then
    takes a snapshot. That transaction creates a session, so no tree differs. Only a snapshot with a digest counts,
    because before 3.6, a server stores a session before it is committed.
    """
    snapshots = [(each, disk) for disk in disks for each in disk.directory.snapshots if each.event.valid]
    with_data = [(each, disk) for each, disk in snapshots if each.event.zxid]
    if not with_data:
        return False
    first, disk = min(with_data, key=lambda pair: pair[0].event.zxid)
    chain, end = Chain.join(disks), first.event.digest_zxid or 0
    # A transaction changes the sessions before it updates the digest.
    records = chain.clip(FIRST_ZXID, end + 1)
    is_logged = chain.start == FIRST_ZXID <= end <= chain.end and all(
        later.first == earlier.last + 1 for earlier, later in pairwise(records)
    )
    if not is_logged or first.event.zxid < make_zxid(1):
        return False
    reader = SnapshotReader(next(file for file in disk.files if file.basename == first.name))
    next(iter(reader), None)  # the sessions precede the znodes
    unexplained = set(reader.sessions)
    for _, payload in read_segments(records if unexplained else ()):
        unexplained.discard(TXN_HEADER.unpack_from(payload)[0])
    return bool(unexplained)


def _is_replaced(reader: DiskReader, newest: Disk, disks: list[Disk], starts: Mapping[int, int]) -> bool:
    """Replay the logs on the oldest snapshot that they continue, and compare the Stats of the one before that."""
    table, target = AclTable(), newest.covered_or_logged_zxid
    tree = newest.build_tree(table)
    links = [link for disk in disks for link in disk.links]
    refuted = list_refuted_links(links, newest.covered_zxid, lambda: tree)
    runs = [run for disk in (newest, *disks) for run in disk.runs]
    epoch_links = {
        epoch: Link(zxid, make_zxid(epoch) + 1, is_certain=False) for epoch, zxid in starts.items()
    }
    epoch_links |= select_epoch_links((link for link in links if link not in refuted), runs)
    history, unlinked = History(target, epoch_links), None
    snapshots = [(*each, disk.server) for disk in disks for each in sort_by_zxid(disk.files, "snapshot")]
    for zxid, source, server in sorted(snapshots, key=lambda each: each[0]):
        if zxid >= newest.snapshot_zxid:
            break
        if not (older := reader.read(server, [source], is_changed=True)).snapshot:
            continue
        start, end = older.covered_zxid, max(older.covered_zxid, older.snapshot_end)
        if plan := plan_replay((start, end), target, (), epoch_links, runs):
            replayed = build_trees(TreeInput(source, plan.segments), acl_table=table)[0].tree.packed
            differences = diff_trees({0: replayed, 1: tree}, lambda _: None).differences
            if any(each.missing_on or {*each.fields} - {"cversion"} for each in differences):
                return True
            break
        # A snapshot with a proposal that the history omits is evidence for the rules on commits.
        if end in history or get_epoch(end) < min(history.last_by_epoch):
            unlinked = older
    return unlinked is not None and has_other_history(unlinked, newest)
