"""The steps that bring a stopped ensemble back into service, as plain data."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum
from typing import TYPE_CHECKING

from zabcheck.traces.results.restart import DiskKind

if TYPE_CHECKING:
    from zabcheck.traces.event import Hex
    from zabcheck.traces.results.restart import Doubt, RestartResult, ZxidRange


class StepKind(StrEnum):
    """A step of a plan. The values appear in JSON reports, and the comments describe `Operation.path`."""

    BACK_UP = "back up"  # a dataDir or a dataLogDir; all servers are stopped first
    TRUNCATE = "truncate"  # a transaction log, which is cut to `size` bytes
    MOVE_FILES = "move files"  # a version-2, whose `files` move to `target`
    SET_ASIDE = (
        "set aside"  # a version-2, which is renamed to `target`; it may not exist if it has no `files`
    )
    RESTORE = "restore"  # a folder of a backup, whose `files` are copied to `target`
    COPY = "copy"  # a version-2 on `Step.source`, whose `files` are copied to `target`
    START = "start"
    VERIFY = "verify"


@dataclass(frozen=True)
class Operation:
    """The part of a step that concerns one file or folder of one server."""

    server: int
    path: str
    """As the zoo.cfg gives it. A relative path starts at the server's working directory."""
    target: str | None = None
    files: tuple[str, ...] = ()
    size: int | None = None


@dataclass(frozen=True)
class Step:
    """A step on some servers. Those of one `StepKind.START` may start in any order, or together."""

    kind: StepKind
    servers: tuple[int, ...]
    operations: tuple[Operation, ...] = ()
    source: int | None = None
    znode_count: int | None = None
    """For `StepKind.VERIFY`: the size of the tree before sessions expire and clients write."""


@dataclass(frozen=True)
class Loss:
    """All that a procedure may give up. The backup of its first step still has what any disk had."""

    ranges: tuple[ZxidRange, ...] = ()
    """The transactions that some disk has, and the ensemble may lack afterwards."""
    paths: tuple[str, ...] = ()
    """The first znodes that those transactions changed, or that a disk with another history has in another state."""
    path_count: int = 0
    is_other_history: bool = False
    """Whether equal zxids have different data, so that only `paths` describes the loss."""
    torn: tuple[int, ...] = ()
    """The servers that lose a torn record which no disk has intact. It may have been acknowledged."""
    after: Hex | None = None
    """If transaction logs are missing: the zxid after which any write may be lost."""
    avoided_by: tuple[int, ...] = ()
    """A quorum that keeps the `ranges` if it starts first."""


@dataclass(frozen=True)
class Procedure:
    """Steps whose result the search has confirmed."""

    steps: tuple[Step, ...]
    loss: Loss
    source: int | None
    """The server whose data replaces that of others."""
    search: RestartResult
    """The start orders after the changes."""

    @property
    def changes_files(self) -> bool:
        return any(step.operations for step in self.steps[1:])


@dataclass(frozen=True)
class RecoveryPlan:
    """A procedure to follow, procedures to choose from, or the reasons why no server should start yet."""

    restart: RestartResult
    """The start orders if the disks are only repaired."""
    release: str
    procedure: Procedure | None = None
    choices: tuple[Procedure, ...] = ()
    """Each may lose committed data; the smallest loss is first. With `doubts`, they do without the missing logs."""
    doubts: tuple[Doubt, ...] = ()
    """The reasons why the plan is withheld."""
    log_dirs: tuple[str, ...] = ()
    """The places where the configurations expect the missing transaction logs."""

    @property
    def changes_files(self) -> bool:
        return bool(self.choices or (self.procedure and self.procedure.changes_files))

    @property
    def is_urgent(self) -> bool:
        """Whether a start without the plan may fail or do harm."""
        is_suspect = any(disk.kind not in (DiskKind.INTACT, DiskKind.MISSING) for disk in self.restart.disks)
        return self.changes_files or self.restart.is_harmful or (is_suspect and bool(self.doubts))
