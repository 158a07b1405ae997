"""The state of a server's disk according to its log: the last zxid and epoch, errors, and replacements.

A server restarts with all that it had synced, unless a synchronization shortened its log. If a text log shows less, the
disk was replaced by an older one, or files were lost or damaged. A server's own trace lists every sync, so
`RestartRule` checks that.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from msgspec import Struct
from msgspec.structs import replace

from zabcheck.formats.zxids import get_counter, get_epoch
from zabcheck.traces.event import (
    Activated,
    Alarm,
    ElectionBegan,
    EpochSet,
    FirstProposal,
    LearnerCame,
    Loaded,
    LogFileOpened,
    Looking,
    Missing,
    Notified,
    PhaseEntered,
    RoleTaken,
    SnapshotTaken,
    Started,
    SyncReceived,
    UptodateReceived,
    Warned,
)
from zabcheck.traces.membership.members import is_unset
from zabcheck.traces.results.location import is_from_text_log
from zabcheck.traces.symptoms import Impact, select_symptoms

if TYPE_CHECKING:
    from zabcheck.traces.event import Base

# ZooKeeper warns about a sync that takes longer.
SYNC_SECONDS = 1.0
DISK_SYMPTOMS = select_symptoms(Impact.FAILED_WRITE)
ZXID_EVENTS = (Loaded, ElectionBegan, FirstProposal, LogFileOpened, SnapshotTaken, SyncReceived)
# A new leader logs none of these while it writes its snapshot.
AFTER_SNAPSHOT_EVENTS = (LearnerCame, PhaseEntered, Activated, Looking, ElectionBegan, Loaded, Missing)


class Replacement(NamedTuple):
    """A start with less data than before."""

    start: Started
    old: DiskState  # before that start
    has: int
    is_evident: bool  # otherwise a crash before the first sync of a new log file also explains it
    skipped_zxid: int = 0  # see `DiskState`


class DiskState(Struct, frozen=True):
    """Lower bounds on a server's data. A gap in the log leaves them valid; only a replacement lowers them."""

    last_zxid: int = 0
    epoch: int = 0  # the highest that the server was in
    persisted_epoch: int = 0  # as proved by own votes, activations, UPTODATE and first proposals
    synced_zxid: int = 0  # a restart must reach this
    received_zxid: int = 0  # of the last SNAP that it stored
    rewritten_zxid: int = 0  # of the snapshot that it may still be writing as a new leader
    skipped_zxid: int = 0  # of the newest snapshot that this process has reported as invalid
    opened: LogFileOpened | None = None  # the newest log file, whose first record may not be synced yet
    outlived_opening: bool = False  # the process went on for `SYNC_SECONDS` after that
    file_count: int = 0  # of the log files that the server has created
    sync: SyncReceived | None = None  # in the current role
    is_logging: bool = False  # it has begun to serve in that role
    has_failed_write: bool = False  # in this process
    may_have_more: bool = True  # than `last_zxid`, because it had a role after its last vote
    election_zxid: int | None = None  # at the start of the current election, if the log shows that
    # Until the process's first vote shows which disk it has: its start, and the state before that.
    unconfirmed_start: tuple[Started, DiskState] | None = None
    replacements: tuple[Replacement, ...] = ()
    error: Warned | None = None  # a full or unwritable disk, with no later write, start or role

    @property
    def durable_zxid(self) -> int:
        """The last zxid that some disk must have had. A new log file follows one that has the preceding zxid."""
        return max(
            self.synced_zxid, int(self.opened.zxid) - (not self.outlived_opening) if self.opened else 0
        )


def update_disk(disk: DiskState, event: Base) -> DiskState:
    """Return the state of the disk after the log's next event."""
    if isinstance(event, ZXID_EVENTS) and not is_unset(event.zxid):
        zxid = max(disk.last_zxid, int(event.zxid))
        disk = replace(disk, last_zxid=zxid, epoch=max(disk.epoch, get_epoch(zxid)))
    if disk.opened and not (disk.outlived_opening or disk.unconfirmed_start or isinstance(event, Started)):
        disk = replace(disk, outlived_opening=(event.wall or 0) - (disk.opened.wall or 0) > SYNC_SECONDS)
    if disk.rewritten_zxid and isinstance(event, AFTER_SNAPSHOT_EVENTS):
        disk = replace(disk, rewritten_zxid=0)
    match event:
        case Notified():
            # A vote for another server carries that server's epoch.
            is_own = event.sender == event.server == event.leader and event.state == "looking"
            disk = _check_vote(disk, event) if is_own and not is_unset(event.epoch) else disk
        case Started():
            old = replace(disk, unconfirmed_start=None, replacements=())
            disk = replace(disk, unconfirmed_start=(event, old), election_zxid=None, error=None)
            disk = replace(disk, sync=None, is_logging=False, has_failed_write=False, skipped_zxid=0)
        case Missing():
            disk = replace(_forget_syncs(disk), election_zxid=None, may_have_more=True, error=None)
        case Looking():
            disk = replace(disk, election_zxid=None)
        case Loaded() if not is_unset(event.zxid):
            disk = _load(disk, int(event.zxid))
        case ElectionBegan():
            disk = _begin_election(disk, event)
        case RoleTaken():
            disk = replace(disk, may_have_more=True, unconfirmed_start=None)
        case EpochSet() if event.epoch == 0 < disk.epoch:
            disk = _replace_disk(disk, 0, 0)
        case EpochSet():
            disk = replace(disk, epoch=max(disk.epoch, int(event.epoch)))
        case Activated():
            epoch = max(disk.epoch, int(event.epoch))
            disk = replace(disk, epoch=epoch, persisted_epoch=epoch, election_zxid=None, is_logging=True)
        case SyncReceived():
            disk = replace(disk if event.mode == "diff" else _forget_syncs(disk), sync=event)
        case UptodateReceived():
            stored = int(disk.sync.zxid) if disk.sync and disk.sync.mode == "snap" else 0
            disk = replace(disk, persisted_epoch=max(disk.persisted_epoch, disk.epoch), is_logging=True)
            disk = replace(disk, synced_zxid=max(disk.synced_zxid, stored))
            # A reconfiguration can make a follower the leader without another election.
            disk = replace(disk, received_zxid=stored or disk.received_zxid, election_zxid=None)
        case SnapshotTaken() if event.zxid == disk.election_zxid and not (disk.sync or disk.is_logging):
            disk = replace(disk, rewritten_zxid=int(event.zxid))
        case Alarm(what="invalid snapshot"):
            disk = replace(disk, skipped_zxid=max(disk.skipped_zxid, int(event.zxid or 0)))
        case FirstProposal():
            disk = replace(disk, persisted_epoch=max(disk.persisted_epoch, get_epoch(event.zxid)))
        case LogFileOpened():
            # A server syncs a file before it closes it.
            closed = int(disk.opened.zxid) if disk.opened and disk.opened.zxid < event.zxid else 0
            disk = replace(disk, synced_zxid=max(disk.synced_zxid, closed * (not disk.has_failed_write)))
            disk = replace(
                disk, opened=event, file_count=disk.file_count + 1, outlived_opening=False, error=None
            )
        case Warned() if event.symptom in DISK_SYMPTOMS:
            disk = replace(disk, opened=None, has_failed_write=True, error=event)
        case Alarm(what="log thread died"):
            disk = replace(disk, opened=None, has_failed_write=True)
    return disk


def _forget_syncs(disk: DiskState) -> DiskState:
    return replace(disk, synced_zxid=0, opened=None, sync=None, is_logging=False)


def _begin_election(disk: DiskState, event: ElectionBegan) -> DiskState:
    """Record the zxid of the server's vote.

    A server that stops serving syncs the proposals that it has queued. Some releases only apply those of a DIFF.
    """
    zxid = 0 if is_unset(event.zxid) else int(event.zxid)
    if disk.unconfirmed_start and not is_unset(event.zxid):
        disk = _load(disk, zxid)  # releases before 3.6 do not log what they load
    elif disk.is_logging and not disk.has_failed_write and zxid > (disk.sync.zxid if disk.sync else 0):
        disk = replace(disk, synced_zxid=max(disk.synced_zxid, zxid))
    return replace(
        disk,
        election_zxid=zxid,
        sync=None,
        is_logging=False,
        may_have_more=is_unset(event.zxid) or zxid < disk.last_zxid,
    )


def _load(disk: DiskState, zxid: int) -> DiskState:
    """Record the last zxid on disk, and detect a start with less than the server had written."""
    if disk.unconfirmed_start and is_from_text_log(disk.unconfirmed_start[0]):
        old = disk.unconfirmed_start[1]
        # A zxid with counter 0 is on disk only as the name of a snapshot.
        is_snapshot_lost = old.synced_zxid == old.received_zxid in (old.rewritten_zxid, disk.skipped_zxid)
        if zxid < old.synced_zxid and (get_counter(old.synced_zxid) or is_snapshot_lost):
            disk = _replace_disk(disk, zxid, get_epoch(zxid))
        elif old.opened and zxid < old.opened.zxid:
            disk = _replace_disk(disk, zxid, get_epoch(zxid), is_evident=False)
    return replace(disk, synced_zxid=zxid, opened=None, may_have_more=False)


def _check_vote(disk: DiskState, vote: Notified) -> DiskState:
    """Detect a replacement from a first vote with an older epoch."""
    if disk.election_zxid is None and not is_unset(vote.zxid):
        disk = replace(disk, election_zxid=int(vote.zxid))
    zxid, epoch = disk.election_zxid, int(vote.epoch)
    if disk.unconfirmed_start and zxid is not None:
        start, old = disk.unconfirmed_start
        is_older = zxid < old.last_zxid or is_from_text_log(start)
        if is_older and get_epoch(zxid) <= epoch < old.persisted_epoch:
            disk = _replace_disk(disk, zxid, epoch)
    return replace(disk, persisted_epoch=max(disk.persisted_epoch, epoch), unconfirmed_start=None)


def _replace_disk(disk: DiskState, zxid: int, epoch: int, *, is_evident: bool = True) -> DiskState:
    """Return the state of a new disk that ends at ``zxid``, if the server has just started."""
    if disk.unconfirmed_start is None:
        return disk
    start, old = disk.unconfirmed_start
    replacements = disk.replacements
    if replacements and replacements[-1].start is start:
        if replacements[-1].is_evident:
            return disk
        replacements = replacements[:-1]
    replacement = Replacement(start, old, zxid, is_evident, disk.skipped_zxid)
    disk = replace(disk, replacements=(*replacements, replacement))
    return replace(disk, last_zxid=zxid, epoch=epoch, persisted_epoch=0) if is_evident else disk
