"""Details of findings about clients: session guarantees and recipe guarantees."""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.traces.results.details.kinds import FindingDetail, FindingKind

if TYPE_CHECKING:
    from zabcheck.traces.event import Hex


class ReplyZxidDecreased(FindingDetail, frozen=True):
    """A reply whose header zxid is lower than that of the session's previous reply."""

    kind = FindingKind.REPLY_ZXID_DECREASED
    client: str
    zxid: Hex
    previous_zxid: Hex


class ReplyBehindChange(FindingDetail, frozen=True):
    """A reply that reports a change with a higher zxid than the one in its own header."""

    kind = FindingKind.REPLY_BEHIND_CHANGE
    client: str
    reply_zxid: Hex
    change_zxid: Hex


class NodeZxidDecreased(FindingDetail, frozen=True):
    """A znode whose mzxid is lower than the same session saw before."""

    kind = FindingKind.NODE_ZXID_DECREASED
    client: str
    path: str
    mzxid: Hex
    previous_mzxid: Hex


class WriteOutOfOrder(FindingDetail, frozen=True):
    """A write whose zxid is not higher than that of the session's previous write."""

    kind = FindingKind.WRITE_OUT_OF_ORDER
    client: str
    zxid: Hex
    previous_zxid: Hex


class VersionMismatch(FindingDetail, frozen=True):
    """Two replies that give a znode different version numbers at the same mzxid."""

    kind = FindingKind.VERSION_MISMATCH
    path: str | None
    mzxid: Hex | None
    client: str
    version: int | None
    other_client: str
    other_version: int | None


class ValueMismatch(FindingDetail, frozen=True):
    """A read whose data differs from the write, or from another read, at the same mzxid."""

    kind = FindingKind.VALUE_MISMATCH
    path: str | None
    mzxid: Hex | None
    client: str
    value: str | None
    other_value: str | None
    other_is_write: bool


class WriteMismatch(FindingDetail, frozen=True):
    """An acknowledged write whose path or data differs from the log record with its zxid."""

    kind = FindingKind.WRITE_MISMATCH
    zxid: Hex
    logged_path: str | None
    client: str
    operation: str
    path: str | None
    value: str | None


class ReadOfUnrelatedRecord(FindingDetail, frozen=True):
    """A read whose mzxid belongs to a log record that does not write that znode."""

    kind = FindingKind.READ_OF_UNRELATED_RECORD
    client: str
    path: str | None
    mzxid: Hex
    logged_path: str | None
    logged_opcode: int | None


class DuplicateLockNode(FindingDetail, frozen=True):
    """A session that created a second sequential node with the same name in a lock's queue."""

    kind = FindingKind.DUPLICATE_LOCK_NODE
    session: Hex | None
    path: str
    first_path: str
    first_zxid: Hex


class UnusedLock(FindingDetail, frozen=True):
    """A lock path, given by the user, below which no transaction creates a sequential node."""

    kind = FindingKind.UNUSED_LOCK
    path: str


class ClaimVersionDecreased(FindingDetail, frozen=True):
    """A client of the configuration recipe that adopted an older version than it had before."""

    kind = FindingKind.CLAIM_VERSION_DECREASED
    client: str
    claim: str
    version: int
    previous_version: int


class StaleFinalVersion(FindingDetail, frozen=True):
    """A client of the configuration recipe that stopped without adopting the last version written."""

    kind = FindingKind.STALE_FINAL_VERSION
    client: str
    path: str
    version: int
    written_version: int | None
    written_zxid: Hex | None


class OverlappingClaims(FindingDetail, frozen=True):
    """A claim, such as holding a lock, made while a conflicting claim was still valid."""

    kind = FindingKind.OVERLAPPING_CLAIMS
    client: str
    claim: str
    start_zxid: Hex
    other_client: str
    other_claim: str
    other_end_zxid: Hex


class BarrierPassedEarly(FindingDetail, frozen=True):
    """A client that passed a barrier before another participant had registered."""

    kind = FindingKind.BARRIER_PASSED_EARLY
    client: str
    claim: str
    zxid: Hex
    other_client: str
    registration_zxid: Hex | None


class DuplicateName(FindingDetail, frozen=True):
    """Two clients of the naming recipe that were assigned the same number."""

    kind = FindingKind.DUPLICATE_NAME
    client: str
    claim: str
    path: str
    token: int
    first_client: str
