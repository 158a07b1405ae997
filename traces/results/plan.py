"""The steps that bring a stopped ensemble back into service, as plain data."""

from __future__ import annotations

from dataclasses import dataclass, replace
from enum import StrEnum
from typing import TYPE_CHECKING

from zabcheck.traces.results.restart import START_ONLY_DOUBTS, DiskKind

if TYPE_CHECKING:
    from collections.abc import Callable

    from zabcheck.traces.event import Hex
    from zabcheck.traces.results.restart import Doubt, RestartResult, ZxidRange


class StepKind(StrEnum):
    """A step of a plan. The values appear in JSON reports, and the comments describe `Operation.path`."""

    BACK_UP = "back up"  # a dataDir or a dataLogDir; all servers are stopped first
    TRUNCATE = "truncate"  # a transaction log, which is cut to `size` bytes
    MOVE_FILES = "move files"  # a version-2, whose `files` move to `target`
    # A version-2, or a copy beside it, which is renamed to `target`. It may not exist if it has no `files`.
    SET_ASIDE = "set aside"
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
    accepted_epoch: int | None = None
    """For `StepKind.MOVE_FILES`: the value to which ``acceptedEpoch`` in `path` is raised."""
    checksum: str | None = None
    """For `StepKind.SET_ASIDE`: that of the server's copies, which must match before any folder is renamed.

    It begins the SHA-256 of a text that has, for each folder, the sorted lines of ``sha256sum`` and an empty line.
    For `StepKind.TRUNCATE` of a file that a server reads, it begins the SHA-256 that the file must still have.
    """
    max_epoch: int | None = None
    """With `checksum`: a higher ``currentEpoch`` shows that the server has run since, and prevents the renames."""
    archive: str | None = None
    """For `StepKind.RESTORE`: the archive that is unpacked to `target`, on the machine that has it."""
    is_partial: bool = False
    """For a copy or a truncation: whether `path` may have intact data that the server must not get."""

    def map_paths(self, convert: Callable[[str], str]) -> Operation:
        target, archive = (each and convert(each) for each in (self.target, self.archive))
        return replace(self, path=convert(self.path), target=target, archive=archive)


@dataclass(frozen=True)
class Step:
    """A step on some servers. Those of one `StepKind.START` may start in any order, or together."""

    kind: StepKind
    servers: tuple[int, ...]
    operations: tuple[Operation, ...] = ()
    source: int | None = None
    znode_count: int | None = None
    """For `StepKind.VERIFY`: the size of the tree before sessions expire and clients write."""
    min_znode_count: int | None = None
    """Its size once all sessions, containers and TTL znodes have expired."""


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
    """Always empty: the steps have any start order that avoids a loss."""
    revived: tuple[ZxidRange, ...] = ()
    """The transactions that a choice keeps, although a later epoch may have discarded them."""
    extra_paths: tuple[str, ...] = ()
    """If no znode is lost: the first ones that a choice keeps, although another tree lacks them."""


@dataclass(frozen=True)
class Procedure:
    """Steps that the last check has accepted."""

    steps: tuple[Step, ...]
    loss: Loss
    source: int | None
    """The server whose data replaces that of others."""
    search: RestartResult
    """The start orders after the changes."""
    folder: str | None = None
    """The copy of `source` that is kept, if that is not its disk."""
    snapshot_source: int | None = None
    """The other server whose snapshot is combined with the logs of `source`."""

    @property
    def start_order(self) -> tuple[tuple[int, ...], ...]:
        """The servers that start first and, if the order matters, those that start once a leader serves."""
        groups = [step.servers for step in self.steps if step.kind is StepKind.START]
        return tuple(filter(None, (*groups[:1], tuple(sid for group in groups[1:] for sid in group))))

    def map_paths(self, convert: Callable[[str], str]) -> Procedure:
        steps = (
            replace(step, operations=tuple(each.map_paths(convert) for each in step.operations))
            for step in self.steps
        )
        return replace(self, steps=tuple(steps), folder=self.folder and convert(self.folder))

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
    """Each names its loss; the preferred one is first. With `doubts`, they do without the missing logs."""
    doubts: tuple[Doubt, ...] = ()
    """The reasons why the plan is withheld."""
    log_dirs: tuple[str, ...] = ()
    """The places where the configurations expect the missing transaction logs."""
    alternative: Procedure | None = None
    """If `procedure` needs a start order: steps after which the servers may start together."""
    ignored_copies: tuple[str, ...] = ()
    """The copies whose end a later established epoch omits."""
    has_earlier_loss: bool = False
    """Whether commits were lost that a disk may still have, although no server loads them."""

    def map_paths(self, convert: Callable[[str], str]) -> RecoveryPlan:
        """Return the plan with converted paths of files."""
        return replace(
            self,
            procedure=self.procedure and self.procedure.map_paths(convert),
            alternative=self.alternative and self.alternative.map_paths(convert),
            choices=tuple(each.map_paths(convert) for each in self.choices),
            log_dirs=tuple(map(convert, self.log_dirs)),
            ignored_copies=tuple(map(convert, self.ignored_copies)),
        )

    @property
    def changes_files(self) -> bool:
        return bool(self.choices or (self.procedure and self.procedure.changes_files))

    @property
    def suspects_harm(self) -> bool:
        """Whether every procedure gives up data, or a doubt leaves open that data is lost or wrong."""
        return bool(self.choices) or any(each.kind not in START_ONLY_DOUBTS for each in self.doubts)

    @property
    def is_urgent(self) -> bool:
        """Whether a start without the plan may fail, do harm, or drop what it could keep."""
        if self.ignored_copies or (self.procedure and self.procedure.start_order[1:]):
            return True
        is_suspect = any(disk.kind not in (DiskKind.INTACT, DiskKind.MISSING) for disk in self.restart.disks)
        return self.changes_files or self.restart.is_harmful or (is_suspect and bool(self.doubts))
