"""The steps that bring a stopped ensemble back into service, as plain data."""

from collections.abc import Callable
from dataclasses import dataclass, replace
from enum import StrEnum
from itertools import combinations
from typing import TYPE_CHECKING

from zabcheck.traces.results.restart import FAILOVER_DOUBTS, START_ONLY_DOUBTS, DiskKind

if TYPE_CHECKING:
    from zabcheck.traces.results.folders import Choice, InventoryRow
    from zabcheck.traces.results.restart import Doubt, RestartResult


class StepKind(StrEnum):
    """A step of a plan. The values appear in JSON reports, and ``path`` is `Operation.path`."""

    BACK_UP = "back up"
    """Backs up ``path``, a ``dataDir`` or a ``dataLogDir``. All servers stop first."""
    TRUNCATE = "truncate"
    """Cuts the transaction log ``path`` to ``size`` bytes. In a folder that a server reads, the command refuses unless
    the file has the ``checksum``, or is already truncated.
    """
    MOVE_FILES = "move files"
    """Moves the ``files`` from ``path``, a ``version-2``, to ``target``."""
    SET_ASIDE = "set aside"
    """Renames ``path`` to ``target``: first the old folders, then the copies beside them. A ``path`` without ``files``
    may not exist. A server's renames share one command, which first verifies ``checksum`` and ``max_epoch``, and
    refuses if an earlier run has replaced the disk. Running it once suffices.
    """
    RESTORE = "restore"
    """Copies the ``files`` from ``path``, a folder of a backup, to ``target`` on ``server``."""
    COPY = "copy"
    """Copies the ``files`` from ``path``, a ``version-2`` on the step's ``source``, to ``target`` on ``server``."""
    START = "start"
    """Starts the servers, in any order or together, once those of all earlier steps serve."""
    VERIFY = "verify"
    """Verifies the number of znodes."""


@dataclass(frozen=True)
class Operation:
    """The part of a step that concerns one file or folder of one server."""

    server: int
    path: str
    """The file or folder, as the zoo.cfg gives it. A relative path starts at the server's working directory."""
    target: str | None = None
    """The place to which the operation moves or copies."""
    files: tuple[str, ...] = ()
    """The files in `path` that it concerns."""
    size: int | None = None
    """The size in bytes to which a log is truncated."""
    accepted_epoch: int | None = None
    """For ``move files``: the value to which ``acceptedEpoch`` in `path` is raised."""
    checksum: str | None = None
    """For ``set aside``: that of the server's copies, which must match before any folder is renamed. It begins the
    SHA-256 of a text that has, for each folder, the sorted lines of ``sha256sum`` and an empty line. For ``truncate``
    of a file that a server reads, it begins the SHA-256 that the file must still have. For ``back up``, it is that
    of the server's own ``version-2``, if the recording does not show that the server reads the supplied folders.
    """
    max_epoch: int | None = None
    """With `checksum`: a higher ``currentEpoch`` shows that the server has run since, and prevents the renames."""
    archive: str | None = None
    """For ``restore``: the archive that is unpacked to `target`, on the machine that has it."""
    is_partial: bool = False
    """For a copy: whether `path` may have intact data that the server must not get."""

    def map_paths(self, convert: Callable[[str], str]) -> Operation:
        target, archive = (each and convert(each) for each in (self.target, self.archive))
        return replace(self, path=convert(self.path), target=target, archive=archive)


@dataclass(frozen=True)
class GivenUpFolder:
    """A folder that no server reads after a choice. While a recording has it, zabcheck may ask for a choice again."""

    server: int
    path: str
    """The folder."""
    is_copy: bool = False
    """Whether the files directly in `path` are a copy in the recording. Otherwise the steps create it on the server."""


@dataclass(frozen=True)
class Step:
    """A step on some servers. Those of one `StepKind.START` may start in any order, or together."""

    kind: StepKind
    """The kind of step."""
    servers: tuple[int, ...]
    operations: tuple[Operation, ...] = ()
    """The parts of the step, each for one file or folder of one server."""
    source: int | None = None
    """For ``copy``: the server that has the data."""
    znode_count: int | None = None
    """For ``verify``: the size of the tree before sessions expire and clients write."""
    min_znode_count: int | None = None
    """Its size once all sessions, containers and TTL znodes have expired."""
    given_up_folders: tuple[GivenUpFolder, ...] = ()
    """For the ``verify`` of a choice: the folders that no server reads afterwards."""
    with_archived_disks: tuple[int, ...] = ()
    """For ``back up``: the servers whose ``version-2`` is an archive in the recording, and may be one there too."""

    def map_paths(self, convert: Callable[[str], str]) -> Step:
        return replace(
            self,
            operations=tuple(each.map_paths(convert) for each in self.operations),
            given_up_folders=tuple(replace(each, path=convert(each.path)) for each in self.given_up_folders),
        )


@dataclass(frozen=True)
class Loss:
    """All that a procedure may give up. The backup of its first step still has what any disk had."""

    torn: tuple[int, ...] = ()
    """The servers that lose a torn record which no disk has intact. It may have been acknowledged."""
    is_choice: bool = False
    """Whether the steps give up all that the kept folder lacks."""


@dataclass(frozen=True)
class Procedure:
    """Steps that the last check has accepted."""

    steps: tuple[Step, ...]
    """The confirmed steps."""
    loss: Loss
    """All that the steps may give up."""
    search: RestartResult
    """The start orders after the changes."""

    @property
    def start_order(self) -> tuple[tuple[int, ...], ...]:
        """The servers that start first and, if the order matters, those that start once a leader serves."""
        groups = [step.servers for step in self.steps if step.kind is StepKind.START]
        return tuple(filter(None, (*groups[:1], tuple(sid for group in groups[1:] for sid in group))))

    def map_paths(self, convert: Callable[[str], str]) -> Procedure:
        return replace(self, steps=tuple(step.map_paths(convert) for step in self.steps))

    @property
    def changes_files(self) -> bool:
        return any(step.operations for step in self.steps[1:])


@dataclass(frozen=True)
class RecoveryPlan:
    """A procedure to follow, folders to choose from, or the reasons why no server should start yet."""

    restart: RestartResult
    """The start orders if the disks are only repaired."""
    release: str
    procedure: Procedure | None = None
    """The steps that need no choice, or those of the choice that is `kept`. There are none with `doubts`."""
    unverified: Doubt | None = None
    """The reason why the files are not verified to be one history, so that the operator must name a folder."""
    inventory: tuple[InventoryRow, ...] = ()
    """If the operator must choose: the facts about each folder. Their order is no advice."""
    choices: tuple[Choice, ...] = ()
    """If the operator must choose: the folders that can be kept."""
    doubts: tuple[Doubt, ...] = ()
    """The reasons why the plan is withheld, even with a choice."""
    log_dirs: tuple[str, ...] = ()
    """The places where the configurations of the servers in `unverified` expect the transaction logs."""
    alternative: Procedure | None = None
    """If the steps need a start order: the ``steps`` and ``loss`` of a plan with one ``start``. Otherwise ``None``, as
    it is if the paths are unknown.
    """
    kept: str | None = None
    """The name of the choice that the operator has made with ``--keep``."""
    hosts: tuple[tuple[int, str], ...] = ()
    """(server, host) from the ``server.N`` lines, unless a host is loopback, or all servers share it."""
    has_pods: bool = False
    """Whether the hosts are the pods of a StatefulSet, which cannot be relied on to start in an order."""

    @property
    def needs_choice(self) -> bool:
        """Whether the operator has yet to name the folder to keep."""
        return bool(self.choices) and self.kept is None

    @property
    def reasons(self) -> tuple[Doubt, ...]:
        """All reasons why there are no steps."""
        return (self.unverified, *self.doubts) if self.unverified and self.kept is None else self.doubts

    @property
    def ignored_copies(self) -> tuple[str, ...]:
        """The copies that the steps of a choice do not use."""
        folders = self.procedure.steps[-1].given_up_folders if self.procedure else ()
        return tuple(each.path for each in folders if each.is_copy)

    @property
    def procedures(self) -> tuple[Procedure, ...]:
        """The steps that the operator may follow."""
        return tuple(filter(None, (self.procedure, self.alternative)))

    def map_paths(self, convert: Callable[[str], str]) -> RecoveryPlan:
        """Return the plan with converted paths of files."""
        return replace(
            self,
            procedure=self.procedure and self.procedure.map_paths(convert),
            alternative=self.alternative and self.alternative.map_paths(convert),
            choices=tuple(
                replace(each, folder=each.folder and convert(each.folder)) for each in self.choices
            ),
            log_dirs=tuple(map(convert, self.log_dirs)),
        )

    @property
    def changes_files(self) -> bool:
        return bool(self.choices or (self.procedure and self.procedure.changes_files))

    @property
    def suspects_harm(self) -> bool:
        """Whether data may be lost or wrong. Files that are merely not verified do not suggest that."""
        if self.unverified and self.kept is None:
            have_diverged = any(
                one.has_diverged_from(other) for one, other in combinations(self.inventory, 2)
            )
            if have_diverged or self.unverified.kind not in FAILOVER_DOUBTS:
                return True
        return any(each.kind not in START_ONLY_DOUBTS for each in self.doubts)

    @property
    def is_urgent(self) -> bool:
        """Whether a start without the plan may fail, do harm, or drop what it could keep."""
        if self.needs_choice or (self.procedure and self.procedure.start_order[1:]):
            return True
        is_suspect = any(disk.kind not in (DiskKind.INTACT, DiskKind.MISSING) for disk in self.restart.disks)
        return self.changes_files or self.restart.is_harmful or (is_suspect and bool(self.doubts))
