"""Doubts: gaps in the evidence that could explain a finding, which is then inconclusive."""

from __future__ import annotations

from enum import Enum, auto

import msgspec


class Doubt(msgspec.Struct, frozen=True):
    """Base class of the reasons why a finding is inconclusive."""


class ExternalDoubt(Doubt, frozen=True):
    """A reason that a reader or the step search supplied as text."""

    text: str


class SequenceGap(Doubt, frozen=True):
    """A track whose event numbers skip ahead or go backwards."""

    track: str
    seq: int
    expected_seq: int


class NoServerLog(Doubt, frozen=True):
    """An ensemble member whose log is not in the recording."""

    server: int


class IncompleteLogging(Doubt, frozen=True):
    """A ZooKeeper release that does not log every protocol step."""

    release: str | None


class LogStartMissing(Doubt, frozen=True):
    """A log that does not reach back to the start of its process, election or leadership."""


class PossibleRotationGap(Doubt, frozen=True):
    """A server's log that continues in another file at ``location``. Lines may have been lost in between."""

    server: int
    location: str


class LinesOmitted(Doubt, frozen=True):
    """A server's log that lacks a line which ZooKeeper always logs before the event at ``location``."""

    server: int
    location: str


class DifferentServerList(Doubt, frozen=True):
    """A process whose log shows other voters than the recording's, as before a rolling restart with a new list."""

    server: int
    voters: frozenset[int]


class OracleQuorum(Doubt, frozen=True):
    """An ensemble in which an external oracle (``oraclePath``) may have replaced a quorum."""


class LogEndsEarlier(Doubt, frozen=True):
    """A server's log that ends, by wall-clock time, before the event at ``location``."""

    server: int
    location: str


class LogStartsLater(Doubt, frozen=True):
    """A server's log that starts, by wall-clock time, after the event at ``location``."""

    server: int
    location: str


class LogMayPrecedeEpoch(Doubt, frozen=True):
    """A server's log that never reaches an epoch, so it may end before the activation."""

    server: int


class UnreportedLogRecords(Doubt, frozen=True):
    """A release whose learners may have more records on disk than they report to the leader."""


class EarlierQuorum(Doubt, frozen=True):
    """A quorum that had the transaction before an ACK was revoked, when the commit may have been decided."""


class CommitMayPrecedeRollback(Doubt, frozen=True):
    """A commit that may have been decided before this learner was rolled back."""

    learner: int


class StaleDiskCopies(Doubt, frozen=True):
    """Data directories that were copied in an earlier epoch than their servers' logs reach."""

    servers: frozenset[int]


class MissingTransactionLog(Doubt, frozen=True):
    """A file ``log.<zxid>`` that a server created, but that the copy of its data directory lacks."""

    server: int
    zxid: int


class NoLockNodes(Doubt, frozen=True):
    """A lock path without any sequential node in the transaction logs, which may be the wrong path."""

    path: str


class CaptureLossCause(Enum):
    """The reason why a capture cannot prove that a packet was never sent."""

    FRAMES_MISSING = auto()
    RECONFIGURED = auto()


class CaptureLoss(Doubt, frozen=True):
    """A capture that is incomplete on one track, and may therefore lack whole connections."""

    track: str
    cause: CaptureLossCause


class UnknownConfigVersion(Doubt, frozen=True):
    """A configuration version that the recording mentions but does not contain."""

    version: int
    location: str


class UnknownReconfiguration(Doubt, frozen=True):
    """An election that restarted after a reconfiguration, in a recording without any configuration."""

    location: str


class UnknownEpochMembers(Doubt, frozen=True):
    """An epoch that is older than every known configuration."""

    epoch: int
