"""Consults the account of the disks for a validation, if the comparison of the trees leaves a fault possible.

That reads the disks again. Sound servers with digests and with linked logs do not need it.
"""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.zxids import FIRST_ZXID
from zabcheck.traces.disks.account import DiskReader
from zabcheck.traces.disks.gaps import mark_gaps
from zabcheck.traces.disks.unlinked import list_missed_writes
from zabcheck.traces.results.replicas import SkipReason

if TYPE_CHECKING:
    from zabcheck.traces.disks.replay_plan import Link
    from zabcheck.traces.history.server import ServerHistory
    from zabcheck.traces.ingest.recording import OpenRecording
    from zabcheck.traces.results.recovery import Recovery
    from zabcheck.traces.results.replicas import ReplicaComparison


class Audit(NamedTuple):
    """The faults that only the account shows."""

    gaps: Sequence[Recovery] = ()  # of the servers that would skip the end of an epoch
    # The servers with writes that the leader lacks, if no log links their disks.
    unmatched: tuple[int, ...] = ()


def audit_disks(
    recording: OpenRecording,
    histories: Mapping[int, ServerHistory],
    replicas: ReplicaComparison,
    replayed: Mapping[int, Sequence[Link]],
    leader: int | None,
) -> Audit:
    """Return the faults. ``replayed`` has the changes of the epoch that each server would replay."""
    unverified = (links for sid, links in replayed.items() if sid not in replicas.verified_snapshots)
    may_skip = any(link.after > FIRST_ZXID and not link.is_certain for links in unverified for link in links)
    apart = {each.server for each in replicas.skipped if each.reason is SkipReason.NO_COMMON_ZXID}
    if replicas.is_diverged or replicas.unfinished or not (may_skip or (apart and leader is not None)):
        return Audit()
    with suppress(UnreadableError):  # the rules report damage
        found = DiskReader(recording, histories).read_all()
        marked = mark_gaps([*found.values()])
        disks = {sid: marked[disk] for sid, disk in found.items()}
        gaps = [
            disk.recovery for sid, disk in disks.items() if disk.reason != found[sid].reason and disk.snapshot
        ]
        if leader not in disks or not (leading := disks[leader]).is_sound:
            return Audit(gaps)
        repaired = (
            disk.repaired or disk for sid, disk in disks.items() if (sid in apart) != (leader in apart)
        )
        older = (disk for disk in repaired if disk.snapshot and disk.last_zxid < leading.last_zxid)
        return Audit(gaps, tuple(disk.server for disk in older if any(list_missed_writes(disk, leading))))
    return Audit()
