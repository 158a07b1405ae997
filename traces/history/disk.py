"""The state of a server's disk according to its log: the last zxid and epoch, errors, and replacements."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from msgspec import Struct
from msgspec.structs import replace

from zabcheck.formats.zxids import get_epoch
from zabcheck.traces.event import (
    Activated,
    ElectionBegan,
    EpochSet,
    FirstProposal,
    Loaded,
    LogFileOpened,
    Looking,
    Missing,
    Notified,
    SnapshotTaken,
    Started,
    SyncReceived,
    UptodateReceived,
    Warned,
)
from zabcheck.traces.membership.members import is_unset

if TYPE_CHECKING:
    from zabcheck.traces.event import Base

DISK_SYMPTOMS = ("disk full", "disk unwritable")
ZXID_EVENTS = (Loaded, ElectionBegan, FirstProposal, LogFileOpened, SnapshotTaken, SyncReceived)


class Replacement(NamedTuple):
    """The first start with a wiped or older disk, and the last zxids of the two disks."""

    start: Started
    had: int
    has: int


class DiskState(Struct, frozen=True):
    """Lower bounds on a server's data. A gap in the log leaves them valid; only a replacement lowers them."""

    last_zxid: int = 0
    epoch: int = 0  # the highest that the server was in
    persisted_epoch: int = 0  # as proved by own votes, activations, UPTODATE and first proposals
    election_zxid: int | None = None  # at the start of the current election, if the log shows that
    unconfirmed_start: Started | None = None  # until the process's first vote shows which disk it has
    replacement: Replacement | None = None  # the latest one
    error: Warned | None = None  # a full or unwritable disk, with no later write, start or role


def update_disk(disk: DiskState, event: Base) -> DiskState:
    """Return the state of the disk after the log's next event."""
    if isinstance(event, ZXID_EVENTS) and not is_unset(event.zxid):
        zxid = max(disk.last_zxid, int(event.zxid))
        disk = replace(disk, last_zxid=zxid, epoch=max(disk.epoch, get_epoch(zxid)))
    match event:
        case Notified():
            # A vote for another server carries that server's epoch.
            is_own = event.sender == event.server == event.leader and event.state == "looking"
            disk = _check_vote(disk, event) if is_own and not is_unset(event.epoch) else disk
        case Started():
            disk = replace(disk, unconfirmed_start=event, error=None)
        case Missing():
            disk = replace(disk, election_zxid=None, error=None)
        case Looking():
            disk = replace(disk, election_zxid=None)
        case ElectionBegan():
            disk = replace(disk, election_zxid=0 if is_unset(event.zxid) else int(event.zxid))
        case EpochSet() if event.epoch == 0 < disk.epoch:
            disk = _replace_disk(disk, 0)
        case EpochSet():
            disk = replace(disk, epoch=max(disk.epoch, int(event.epoch)))
        case Activated():
            epoch = max(disk.epoch, int(event.epoch))
            disk = replace(disk, epoch=epoch, persisted_epoch=epoch, election_zxid=None)
        case UptodateReceived():
            disk = replace(disk, persisted_epoch=max(disk.persisted_epoch, disk.epoch))
        case FirstProposal():
            disk = replace(disk, persisted_epoch=max(disk.persisted_epoch, get_epoch(event.zxid)))
        case LogFileOpened():
            disk = replace(disk, error=None)
        case Warned() if event.symptom in DISK_SYMPTOMS:
            disk = replace(disk, error=event)
    return disk


def _check_vote(disk: DiskState, vote: Notified) -> DiskState:
    """Detect a replacement from a first vote that has both an older epoch and an older zxid."""
    if disk.election_zxid is None and not is_unset(vote.zxid):
        disk = replace(disk, election_zxid=int(vote.zxid))
    zxid, epoch = disk.election_zxid, int(vote.epoch)
    if zxid is not None and zxid < disk.last_zxid and get_epoch(zxid) <= epoch < disk.persisted_epoch:
        disk = _replace_disk(disk, zxid)
    return replace(disk, persisted_epoch=max(disk.persisted_epoch, epoch), unconfirmed_start=None)


def _replace_disk(disk: DiskState, zxid: int) -> DiskState:
    """Return the state of a new disk that ends at ``zxid``, if the server has just started."""
    if disk.unconfirmed_start is None:
        return disk
    replacement = Replacement(disk.unconfirmed_start, disk.last_zxid, zxid)
    return replace(disk, last_zxid=zxid, epoch=get_epoch(zxid), persisted_epoch=0, replacement=replacement)
