"""Compares the trees of two archives. The logs can continue although the snapshots were replaced."""

from collections.abc import Collection, Mapping
from contextlib import suppress
from typing import TYPE_CHECKING

from zabcheck.formats.errors import UnreadableError
from zabcheck.traces.disks.account import DiskReader
from zabcheck.traces.disks.replicas import compare_replicas
from zabcheck.traces.disks.unlinked import has_other_history

if TYPE_CHECKING:
    from zabcheck.traces.history.server import ServerHistory
    from zabcheck.traces.ingest.earlier_archives import Archive
    from zabcheck.traces.ingest.recording import OpenRecording
    from zabcheck.traces.results.replicas import ReplicaComparison


def is_tree_continued(
    recording: OpenRecording,
    histories: Mapping[int, ServerHistory],
    archive: Archive,
    zxid: int,
    agreeing: Collection[int],
) -> bool | None:
    """Return whether the newest disk has the tree that follows from the archive, or ``None`` if that is unknown.

    The archive's commits end at ``zxid``. The later disks of the servers ``agreeing`` have equal trees, so any of them
    can link the newest one to the archive.
    """
    with suppress(UnreadableError):  # the rules report damage
        reader = DiskReader(recording, histories)
        later = [disk for disk in reader.read_all().values() if disk.snapshot]
        earlier = [reader.read(sid, files, is_changed=True) for sid, files in archive.find_disks().items()]
        earlier = [disk for disk in earlier if disk.snapshot and not disk.recovery.lacks_transactions]
        if not (later and earlier):
            return None
        newest = max(later, key=lambda disk: (disk.is_sound, disk.current_epoch, disk.last_zxid))
        equal = [disk for disk in later if disk is not newest and {disk.server, newest.server} <= {*agreeing}]
        # A negative id is that of a copy.
        copies = {-1 - each.server: each.files for each in earlier}
        for disk in (newest, *(each for each in equal if each.last_zxid >= zxid)):
            trees = compare_replicas({disk.server: disk.files} | copies)
            if trees.unfinished:
                return None
            compared = {each.server for each in trees.replicas}
            if disk.server in compared and len(compared) > 1:
                return _judge_differences(trees, disk.server)
        committed = (disk for disk in earlier if disk.snapshot_end <= disk.covered_or_logged_zxid <= zxid)
        older = max(committed, key=lambda disk: disk.last_zxid, default=None)
        if older and newest.is_sound and has_other_history(older, newest):
            return False
    return None


def _judge_differences(trees: ReplicaComparison, server: int) -> bool | None:
    """Return whether the server's tree agrees with the earlier ones, or ``None`` if only with most of them."""
    earlier = {each.server for each in trees.replicas} - {server}
    sound, others = earlier.difference(trees.incomplete_servers) or earlier, set[int]()
    for each in trees.differences:
        if each.missing_on or {*each.fields} - {"cversion", "pzxid"}:
            differing = sound.difference(*(group for group in each.groups if server in group))
            if server in each.missing_on or 2 * len(differing) >= len(sound):
                return False
            others |= differing
    return None if others or len(trees.differences) < trees.difference_count else True
