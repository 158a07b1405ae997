"""The verdicts on the two guarantees at each leader change of a recording."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import StrEnum
from typing import TYPE_CHECKING, Literal, NamedTuple

from zabcheck.model.properties import STATEMENT_BY_GUARANTEE

if TYPE_CHECKING:
    from zabcheck.traces.event import Hex

GUARANTEES = tuple(STATEMENT_BY_GUARANTEE)
FIRST_GUARANTEE, SECOND_GUARANTEE = GUARANTEES


class MissingEvidence(NamedTuple):
    """The evidence that a recording lacks, and that could show a violation of a guarantee."""

    server_logs: tuple[int, ...] = ()
    """the voters whose server log is needed"""
    transaction_logs: tuple[int, ...] = ()
    """the voters whose transaction logs are needed"""
    epochs: tuple[int, ...] = ()
    """the epochs whose last commits are unknown"""


class UncheckedReason(StrEnum):
    """The reason why a guarantee without a finding does not hold. The values appear in JSON reports."""

    NO_LEADER_CHANGE = "no leader change"
    """The logs and data directories show one epoch at most."""
    MISSING_EVIDENCE = "missing evidence"
    """The result names the logs or data directories that are needed, or the epochs whose last commits are unknown."""
    UNLOGGED_ELECTION = "unlogged election"
    """The logs lack the leader change, or the votes that it needs. Add the rotated logs."""
    NO_COMPARISON = "no comparison"
    """The evidence shows no commit, or no transaction, from before the leader change."""
    OTHER_PROBLEM = "other problem"
    """Another finding or problem may imply a violation."""


@dataclass(frozen=True)
class UncheckedGuarantee:
    """A guarantee that is ``not decidable``."""

    property: str
    reason: UncheckedReason
    missing: MissingEvidence
    """empty unless that is the reason"""


@dataclass(frozen=True)
class ChangeVerdict:
    """The verdict on one guarantee at one leader change."""

    verdict: Literal["holds", "violated", "undecided"]
    reason: UncheckedReason | None = None
    """set if it is undecided"""
    missing: MissingEvidence = field(default_factory=MissingEvidence)


@dataclass(frozen=True)
class LeaderChange:
    """The establishment of an epoch that has a predecessor."""

    epoch: int
    """the new epoch"""
    leader: int | None
    """its leader"""
    time: str
    """the time, as the logs show it; empty if they do not"""
    is_full_restart: bool
    """whether the logs show that all servers had stopped"""
    omits_proposal: bool
    """whether the epoch starts without a transaction that some server's vote or transaction log shows"""
    verdicts: Mapping[str, ChangeVerdict]
    """by guarantee"""


@dataclass(frozen=True)
class OverwrittenLogs:
    """The voters whose logs were overwritten at a start, and so lack the time before an undecided leader change."""

    servers: tuple[int, ...]
    since: str
    """the time at which the last of them began to serve; empty if the logs have no times"""


@dataclass(frozen=True)
class ArchiveComparison:
    """The fate of the commits in an earlier archive of the ensemble."""

    name: str
    verdict: Literal["survived", "lost", "undecided"] = "undecided"
    """``survived``, ``lost`` or ``undecided``

    It follows from the fields below and the rest of the outcome; see `decide_guarantees`.
    """
    zxid: Hex | None = None
    """the last transaction that may have been committed in the archive; ``None`` if it lacks too many disks"""
    unlinked_epoch: int | None = None
    """an epoch since then whose initial history the later archive does not show"""
    is_history_continued: bool | None = None
    """whether the last history has that transaction; ``None`` if that is unknown"""
    is_tree_continued: bool | None = None
    """whether the last tree follows from the archive's trees; likewise"""
    has_own_loss: bool = False
    """whether the archive alone shows or suggests a loss"""
    is_only_evidence: bool = False
    """whether the logs could not show a loss, so that a pass covers only the archive's writes"""
