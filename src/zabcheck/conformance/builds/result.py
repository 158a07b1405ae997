"""The result of running a schedule on a ZooKeeper build."""

from collections.abc import Iterable
from dataclasses import dataclass
from enum import StrEnum


class Outcome(StrEnum):
    """Whether a build showed a bug. The values appear in JSON."""

    REPRODUCED = "reproduced"
    NOT_REPRODUCED = "not-reproduced"
    UNDECIDED = "undecided"


class EvidenceKind(StrEnum):
    """An observation on the servers. The comments name the fields of `Evidence` that it uses."""

    # A client was told that the create of `path` succeeded, or was not.
    WRITE_ACKNOWLEDGED = "write-acknowledged"
    WRITE_NOT_ACKNOWLEDGED = "write-not-acknowledged"
    # During the schedule, a client of `servers` found `path`, or did not.
    READ_FOUND = "read-found"
    READ_MISSED = "read-missed"
    # During the schedule, `servers` did not answer a read.
    READ_UNANSWERED = "read-unanswered"
    # After recovery and a sync, `servers` have `path`, or lack it.
    ZNODE_PRESENT = "znode-present"
    ZNODE_MISSING = "znode-missing"
    # After recovery, the snapshot and log of `servers` contain `path`, or do not.
    ON_DISK = "on-disk"
    NOT_ON_DISK = "not-on-disk"
    # `servers` logged the error `text`, or logged no error that contains `text`.
    ERROR_LOGGED = "error-logged"
    ERROR_NOT_LOGGED = "error-not-logged"
    # After recovery, `servers` are serving.
    SERVING = "serving"
    # `servers` exited at startup with the error `text`.
    CANNOT_START = "cannot-start"
    # `servers` run, but do not serve.
    NOT_SERVING = "not-serving"
    # The zoo.cfg of `servers` names the configuration version `text`.
    CONFIGURATION = "configuration"
    # The leader `servers` has proposed a reconfig and not committed it.
    RECONFIG_PENDING = "reconfig-pending"
    # Each of `servers` leads, and acknowledged the create of `path`; or leads, and does not answer it.
    LEADER_ACKNOWLEDGED = "leader-acknowledged"
    LEADER_STALLED = "leader-stalled"
    # `servers` elected no leader among themselves during a partition.
    NO_MINORITY_LEADER = "no-minority-leader"
    # `servers` joined the leader only after a restart without zoo.cfg.dynamic.next.
    STRANDED = "stranded"
    # After loading a snapshot, `servers` omit `path` from the children of its parent.
    ZNODE_UNLISTED = "znode-unlisted"
    # After loading a snapshot, `servers` fail a read of `path` with MarshallingError, and log the error `text`.
    ZNODE_UNREADABLE = "znode-unreadable"
    # After loading a snapshot, `servers` return the right children, data and ACL of every znode.
    TREE_COMPLETE = "tree-complete"


@dataclass(frozen=True)
class Evidence:
    """One observation on which an outcome rests."""

    kind: EvidenceKind
    servers: tuple[int, ...] = ()
    path: str = ""
    # Quoted from a server, so it may contain any characters.
    text: str = ""


@dataclass(frozen=True)
class Judgement:
    """A judge's decision and its evidence."""

    outcome: Outcome
    evidence: tuple[Evidence, ...]


@dataclass(frozen=True)
class Departure:
    """The first step that the build did not execute as the model does. This alone says nothing about the bug."""

    # Counts from 1.
    number: int
    step: str
    message: str


@dataclass(frozen=True)
class ScheduleResult:
    """The outcome of one schedule on one build."""

    bug: str
    variant: str
    """The variant of the bug that the schedule shows."""
    outcome: Outcome
    """``reproduced``, ``not-reproduced`` or ``undecided``."""
    evidence: tuple[Evidence, ...]
    """The observations on which the outcome rests: ``kind``, ``servers``, ``path`` and a quoted ``text``."""
    steps_followed: int
    """The number of steps that the build executed. It skipped the others."""
    total_steps: int
    """The number of steps of the schedule; 0 if it only loads a snapshot."""
    departure: Departure | None
    """The first step that the build did not execute as the model does: ``number``, ``step`` and ``message``."""
    error: str
    """Why the outcome is undecided; empty otherwise."""
    seconds: float


def combine_outcomes(outcomes: Iterable[Outcome]) -> Outcome:
    """Return a bug's outcome from those of its variants: reproduced if any is, else undecided if any is."""
    found = set(outcomes)
    if Outcome.REPRODUCED in found:
        return Outcome.REPRODUCED
    return Outcome.NOT_REPRODUCED if found == {Outcome.NOT_REPRODUCED} else Outcome.UNDECIDED
