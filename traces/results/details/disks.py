"""Details of findings in data directories: gaps, diverging histories and lost commits."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from zabcheck.traces.results.details.kinds import FindingDetail, FindingKind

if TYPE_CHECKING:
    from zabcheck.traces.event import Hex
    from zabcheck.traces.results.details.logs import UnderReplicatedCommit


class TransactionCopy(NamedTuple):
    """The checksum of a transaction in one server's log, or in a proposal that the server sent."""

    server: int | None
    checksum: Hex
    is_proposal: bool


class RecordMismatch(FindingDetail, frozen=True):
    """A log record whose bytes differ from another record or proposal with the same zxid."""

    kind = FindingKind.RECORD_MISMATCH
    zxid: Hex
    copy: TransactionCopy
    other_copy: TransactionCopy


class LogGap(FindingDetail, frozen=True):
    """Zxids that are missing within an epoch of a transaction log, and that no snapshot covers."""

    kind = FindingKind.LOG_GAP
    server: int
    image_name: str  # empty for the final state of the disk
    previous_zxid: Hex
    zxid: Hex
    snapshot_zxids: tuple[int, ...]


class InconsistentEpochFiles(FindingDetail, frozen=True):
    """A disk that violates ``acceptedEpoch >= currentEpoch >= epoch of the last zxid``."""

    kind = FindingKind.INCONSISTENT_EPOCH_FILES
    server: int
    image_name: str  # empty for the final state of the disk
    last_zxid: Hex
    stored_accepted_epoch: int | None
    stored_current_epoch: int | None
    # The values that the server would start with, after defaults for missing files and interrupted updates.
    accepted_epoch: int
    current_epoch: int


class EpochStartMismatch(FindingDetail, frozen=True):
    """A transaction log that lacks the first records of an epoch, which another server has."""

    kind = FindingKind.EPOCH_START_MISMATCH
    epoch: int
    server: int
    first_zxid: Hex
    other_server: int | None
    other_first_zxid: Hex


class EpochEndMismatch(FindingDetail, frozen=True):
    """Two histories that continue into later epochs but end an earlier epoch at different zxids."""

    kind = FindingKind.EPOCH_END_MISMATCH
    epoch: int
    longer_server: int
    longer_end: Hex
    shorter_server: int
    shorter_end: Hex


class RecordOfUnactivatedEpoch(FindingDetail, frozen=True):
    """A log record from an epoch that no leader activated."""

    kind = FindingKind.RECORD_OF_UNACTIVATED_EPOCH
    server: int | None
    zxid: Hex
    epoch: int


class CommitOnTooFewDisks(FindingDetail, frozen=True):
    """A committed transaction that less than a quorum has on disk at the end of the recording."""

    kind = FindingKind.COMMIT_ON_TOO_FEW_DISKS
    zxid: Hex
    holders: frozenset[int]


class CommitMissingFromHistory(FindingDetail, frozen=True):
    """A committed transaction that is absent from a history which continues into a later epoch."""

    kind = FindingKind.COMMIT_MISSING_FROM_HISTORY
    zxid: Hex
    server: int
    later_epoch_zxid: Hex
    # The neighbours of the missing transaction in that history.
    previous_zxid: Hex
    next_zxid: Hex


class UnderReplicatedCommitLost(FindingDetail, frozen=True):
    """An under-replicated commit that the initial history of a later epoch omits."""

    kind = FindingKind.UNDER_REPLICATED_COMMIT_LOST
    commit: UnderReplicatedCommit


class CommitTruncatedByLeader(FindingDetail, frozen=True):
    """A lost commit that its own leader removed from a learner's log with TRUNC."""

    kind = FindingKind.COMMIT_TRUNCATED_BY_LEADER
    leader: int | None
    learner: int | None
    loss: FindingDetail
