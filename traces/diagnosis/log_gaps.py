"""Finds the stopped servers to which a serving one may send a DIFF that skips transactions (ZOOKEEPER-2846).

A server's transaction logs lack what it received by SNAP, but it sends them to a lagging learner as if they were whole.
Whether it does depends on sizes that change with each write, and any serving server may become the sender, so every
such gap counts. A server without data always gets a snapshot.
"""

from collections.abc import Collection, Iterator, Mapping
from itertools import pairwise
from typing import TYPE_CHECKING

from zabcheck.formats.zxids import get_counter

if TYPE_CHECKING:
    from zabcheck.traces.rules.disks.disk_consistency import DiskHistory


def find_servers_behind_gaps(disks: Mapping[int, DiskHistory], serving: Collection[int]) -> frozenset[int]:
    """Return the other servers whose last zxid lies between the start of a serving server's logs and a gap in them."""
    senders = [disks[sid] for sid in serving if sid in disks]
    spans = [
        (sender.contiguous_ranges[0][0].zxid, last_skipped)
        for sender in senders
        for last_skipped in _list_last_skipped(sender, senders)
    ]
    return frozenset(
        sid
        for sid, disk in disks.items()
        if sid not in serving and any(start <= disk.last_zxid < end for start, end in spans)
    )


def _list_last_skipped(sender: DiskHistory, serving: Collection[DiskHistory]) -> Iterator[int]:
    """Yield the last zxid that each gap is known to skip. Between two epochs, only a file can show one."""
    shown = {zxid for disk in serving for zxid in disk.snapshot_zxids if disk is sender or get_counter(zxid)}
    shown |= {last.zxid for disk in serving for _, last in disk.contiguous_ranges}
    for (_, before), (after, _) in pairwise(sender.contiguous_ranges):
        if get_counter(after.zxid) > 1:
            yield after.zxid - 1
        else:
            yield from (zxid for zxid in shown if before.zxid < zxid < after.zxid)
