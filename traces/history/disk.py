"""The state of a server's disk according to its log: the last zxid and epoch, errors, and replacements.

A server restarts with all that it had synced, unless a synchronization shortened its log. If a text log shows less, the
disk was replaced by an older one, or files were lost or damaged. A server's own trace lists every sync, so
`RestartRule` checks that.

ZooKeeper skips an empty snapshot silently. Once that file is gone, the server seems to have started with an empty or
older data directory, unless its log shows that it was killed while it overwrote the file.
"""

from collections.abc import Callable
from typing import TYPE_CHECKING, Any, NamedTuple

from msgspec import Struct
from msgspec.structs import replace

from zabcheck.formats.zxids import get_counter, get_epoch
from zabcheck.traces.event import (
    Activated,
    Alarm,
    Damaged,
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
    first_loaded_zxid: int | None = None  # of the first database that the log shows being loaded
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
    has_logged_mismatch: bool = False  # of digests, in any process
    has_unsaved_restore: bool = False  # this process has no snapshot of the admin command ``restore``
    may_have_more: bool = True  # than `last_zxid`, because it had a role after its last vote
    election_zxid: int | None = None  # at the start of the current election, if the log shows that
    # Until the process's first vote shows which disk it has: its start, and the state before that.
    unconfirmed_start: tuple[Started, DiskState] | None = None
    replacements: tuple[Replacement, ...] = ()
    error: Warned | None = None  # a full or unwritable disk, with no later write, start or role

    @property
    def durable_zxid(self) -> int:
        """The last zxid that some disk must have had. A new log file follows one that has the preceding zxid."""
        if self.opened is None:
            return self.synced_zxid
        first_zxid = int(self.opened.zxid)
        return max(self.synced_zxid, first_zxid if self.outlived_opening else first_zxid - 1)


def update_disk(disk: DiskState, event: Base) -> DiskState:
    """Return the state of the disk after the log's next event."""
    if isinstance(event, ZXID_EVENTS) and not is_unset(event.zxid):
        zxid = max(disk.last_zxid, int(event.zxid))
        disk = replace(disk, last_zxid=zxid, epoch=max(disk.epoch, get_epoch(zxid)))
    if disk.opened and not disk.outlived_opening and _outlives_opening(disk, disk.opened, event):
        disk = replace(disk, outlived_opening=True)
    if disk.rewritten_zxid and isinstance(event, AFTER_SNAPSHOT_EVENTS):
        disk = replace(disk, rewritten_zxid=0)
    handler = _HANDLERS.get(type(event))
    return handler(disk, event) if handler else disk


def _outlives_opening(disk: DiskState, opened: LogFileOpened, event: Base) -> bool:
    """Return whether the event shows that the process had the time to sync the log file that it opened."""
    is_later_process = disk.unconfirmed_start is not None or isinstance(event, Started)
    return not is_later_process and (event.wall or 0) - (opened.wall or 0) > SYNC_SECONDS


def _on_notified(disk: DiskState, event: Notified) -> DiskState:
    # A vote for another server carries that server's epoch.
    is_own_vote = event.sender == event.server == event.leader and event.state == "looking"
    return _check_vote(disk, event) if is_own_vote and not is_unset(event.epoch) else disk


def _on_started(disk: DiskState, event: Started) -> DiskState:
    """Forget the state of the previous process. The new one may have another disk, so keep that state to compare."""
    old = replace(disk, unconfirmed_start=None, replacements=())
    disk = replace(
        disk, unconfirmed_start=(event, old), election_zxid=None, error=None, has_unsaved_restore=False
    )
    return replace(disk, sync=None, is_logging=False, has_failed_write=False, skipped_zxid=0)


def _on_missing(disk: DiskState, _event: Missing) -> DiskState:
    """Forget what the missing lines may have changed: they may hide a TRUNC, a role, or a later write."""
    return replace(_forget_syncs(disk), election_zxid=None, may_have_more=True, error=None)


def _on_looking(disk: DiskState, _event: Looking) -> DiskState:
    return replace(disk, election_zxid=None)


def _on_loaded(disk: DiskState, event: Loaded) -> DiskState:
    return disk if is_unset(event.zxid) else _load(disk, int(event.zxid))


def _on_role_taken(disk: DiskState, _event: RoleTaken) -> DiskState:
    """Stop waiting for the first vote: in a role, the server receives data that its disk did not have at the start."""
    return replace(disk, may_have_more=True, unconfirmed_start=None)


def _on_epoch_set(disk: DiskState, event: EpochSet) -> DiskState:
    # No leader has epoch 0. A server writes it only if it finds neither the epoch file nor any data.
    has_lost_epoch = event.epoch == 0 and disk.epoch > 0
    if has_lost_epoch:
        return _replace_disk(disk, 0, 0)
    return replace(disk, epoch=max(disk.epoch, int(event.epoch)))


def _on_activated(disk: DiskState, event: Activated) -> DiskState:
    epoch = max(disk.epoch, int(event.epoch))
    return replace(disk, epoch=epoch, persisted_epoch=epoch, election_zxid=None, is_logging=True)


def _on_sync_received(disk: DiskState, event: SyncReceived) -> DiskState:
    # After TRUNC or SNAP, a server may rightly have less than it had synced.
    may_shorten_history = event.mode != "diff"
    return replace(_forget_syncs(disk) if may_shorten_history else disk, sync=event)


def _on_uptodate_received(disk: DiskState, _event: UptodateReceived) -> DiskState:
    """Record the epoch and the snapshot of a SNAP, which a learner has stored by the time that it serves."""
    stored = int(disk.sync.zxid) if disk.sync and disk.sync.mode == "snap" else 0
    return replace(
        disk,
        persisted_epoch=max(disk.persisted_epoch, disk.epoch),
        is_logging=True,
        synced_zxid=max(disk.synced_zxid, stored),
        received_zxid=stored or disk.received_zxid,
        # A reconfiguration can make a follower the leader without another election.
        election_zxid=None,
    )


def _on_snapshot_taken(disk: DiskState, event: SnapshotTaken) -> DiskState:
    if disk.has_unsaved_restore:
        disk = replace(disk, has_unsaved_restore=False)
    # Only a new leader writes a snapshot at the zxid of its vote, without a synchronization and before it serves.
    is_from_new_leader = event.zxid == disk.election_zxid and not (disk.sync or disk.is_logging)
    return replace(disk, rewritten_zxid=int(event.zxid)) if is_from_new_leader else disk


def _on_first_proposal(disk: DiskState, event: FirstProposal) -> DiskState:
    return replace(disk, persisted_epoch=max(disk.persisted_epoch, get_epoch(event.zxid)))


def _on_log_file_opened(disk: DiskState, event: LogFileOpened) -> DiskState:
    # A server syncs a file before it closes it, unless a write has failed.
    if disk.opened and disk.opened.zxid < event.zxid and not disk.has_failed_write:
        disk = replace(disk, synced_zxid=max(disk.synced_zxid, int(disk.opened.zxid)))
    return replace(disk, opened=event, file_count=disk.file_count + 1, outlived_opening=False, error=None)


def _on_warned(disk: DiskState, event: Warned) -> DiskState:
    return replace(_record_failed_write(disk), error=event) if event.symptom in DISK_SYMPTOMS else disk


def _on_alarm(disk: DiskState, event: Alarm) -> DiskState:
    if event.what == "digest mismatch":
        return replace(disk, has_logged_mismatch=True)
    if event.what == "database restored":
        return replace(disk, has_unsaved_restore=True)
    if event.what == "invalid snapshot":
        return replace(disk, skipped_zxid=max(disk.skipped_zxid, int(event.zxid or 0)))
    return _record_failed_write(disk) if event.what == "log thread died" else disk


def _record_failed_write(disk: DiskState) -> DiskState:
    """Forget the newest log file, whose first record may never be synced."""
    return replace(disk, opened=None, has_failed_write=True)


def _forget_syncs(disk: DiskState) -> DiskState:
    return replace(disk, synced_zxid=0, opened=None, sync=None, is_logging=False)


def _on_election_began(disk: DiskState, event: ElectionBegan) -> DiskState:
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
    first = zxid if disk.first_loaded_zxid is None else disk.first_loaded_zxid
    return replace(disk, first_loaded_zxid=first, synced_zxid=zxid, opened=None, may_have_more=False)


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


_HANDLERS: dict[type[Base], Callable[[DiskState, Any], DiskState]] = {
    Notified: _on_notified,
    Started: _on_started,
    Missing: _on_missing,
    Damaged: _on_missing,
    Looking: _on_looking,
    Loaded: _on_loaded,
    ElectionBegan: _on_election_began,
    RoleTaken: _on_role_taken,
    EpochSet: _on_epoch_set,
    Activated: _on_activated,
    SyncReceived: _on_sync_received,
    UptodateReceived: _on_uptodate_received,
    SnapshotTaken: _on_snapshot_taken,
    FirstProposal: _on_first_proposal,
    LogFileOpened: _on_log_file_opened,
    Warned: _on_warned,
    Alarm: _on_alarm,
}
