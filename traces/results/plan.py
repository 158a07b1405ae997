"""The steps that bring a stopped ensemble back into service, as plain data."""

from __future__ import annotations

from dataclasses import dataclass, replace
from enum import StrEnum
from pathlib import PurePosixPath
from typing import TYPE_CHECKING

from zabcheck.traces.results.restart import START_ONLY_DOUBTS, DiskKind

if TYPE_CHECKING:
    from collections.abc import Callable

    from zabcheck.traces.event import Hex
    from zabcheck.traces.results.restart import Doubt, RestartResult, ZxidRange


def name_folder(path: str) -> str:
    """Return the name that tells the folder of a copy from its server's other folders."""
    folder = PurePosixPath(path)
    return folder.parent.name if folder.name == "version-2" else folder.name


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
    """For a copy or a truncation: whether `path` may have intact data that the server must not get."""

    def map_paths(self, convert: Callable[[str], str]) -> Operation:
        target, archive = (each and convert(each) for each in (self.target, self.archive))
        return replace(self, path=convert(self.path), target=target, archive=archive)


@dataclass(frozen=True)
class GivenUpFolder:
    """A folder that no server reads after a choice. While a recording has it, zabcheck asks for that choice again."""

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
class ClientWrites:
    """The requests that have created, changed or deleted znodes in one history, and that another history lacks."""

    count: int = 0
    """The number of these writes that a supplied log has."""
    is_count_exact: bool = True
    """False if there may be others."""
    first_time: int | None = None
    """The time of the first counted one, in milliseconds since 1970 by the leader's clock."""
    last_time: int | None = None
    """The time of the last counted one."""
    paths: tuple[str, ...] = ()
    """The first 10,000 znodes in which the two trees differ because of these writes."""
    other_paths: tuple[str, ...] = ()
    """The first znodes in which they also differ, although no supplied file shows why."""
    has_undone: bool = False
    """Whether some of the counted writes went to znodes that are not in `paths`, since the trees agree on them."""

    def __bool__(self) -> bool:
        """Return whether there may be any."""
        return bool(self.count or self.paths or not self.is_count_exact)


@dataclass(frozen=True)
class Loss:
    """All that a procedure may give up. The backup of its first step still has what any disk had."""

    ranges: tuple[ZxidRange, ...] = ()
    """The transactions that some disk has, and the ensemble may lack afterwards."""
    paths: tuple[str, ...] = ()
    """The first 10,000 znodes of `given_up`, from its ``paths`` and its ``other_paths``."""
    path_count: int = 0
    """The number of all those znodes."""
    is_other_history: bool = False
    """Whether a supplied tree does not fit this history, so that `ranges` may not describe the whole loss."""
    torn: tuple[int, ...] = ()
    """The servers that lose a torn record which no disk has intact. It may have been acknowledged."""
    after: Hex | None = None
    """If transaction logs are missing: the zxid after which any write may be lost."""
    revived: tuple[ZxidRange, ...] = ()
    """The transactions that a choice keeps, although a later epoch may have discarded them."""
    extra_paths: tuple[str, ...] = ()
    """If no znode is lost: the first ones that a choice keeps, although another tree lacks them."""
    given_up: ClientWrites = ClientWrites()
    """The client writes that the steps give up."""
    brought_back: ClientWrites = ClientWrites()
    """The client writes that a choice has, although a later epoch or, if it keeps a copy, a disk lacks them."""


@dataclass(frozen=True)
class Procedure:
    """Steps that the last check has accepted."""

    steps: tuple[Step, ...]
    """The confirmed steps."""
    loss: Loss
    """All that the steps may give up."""
    source: int | None
    """The server whose data replaces that of others."""
    search: RestartResult
    """The start orders after the changes."""
    folder: str | None = None
    """The copy of `source` that is kept, if that is not its disk."""
    snapshot_source: int | None = None
    """The other server whose snapshot is combined with the logs of `source`."""
    name: str = ""
    """For a choice: the value of ``--keep`` that selects it."""
    served_last: bool = False
    """Whether the evidence shows that a choice continues the history that served last."""

    @property
    def znode_count(self) -> int:
        """The size of the tree that is kept."""
        return self.steps[-1].znode_count or 0

    @property
    def ignored_copies(self) -> tuple[str, ...]:
        """The copies that a choice gives up."""
        return tuple(each.path for each in self.steps[-1].given_up_folders if each.is_copy)

    @property
    def start_order(self) -> tuple[tuple[int, ...], ...]:
        """The servers that start first and, if the order matters, those that start once a leader serves."""
        groups = [step.servers for step in self.steps if step.kind is StepKind.START]
        return tuple(filter(None, (*groups[:1], tuple(sid for group in groups[1:] for sid in group))))

    def map_paths(self, convert: Callable[[str], str]) -> Procedure:
        steps = tuple(step.map_paths(convert) for step in self.steps)
        return replace(self, steps=steps, folder=self.folder and convert(self.folder))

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
    """The steps that need no choice, or those of the choice that is `kept`. There are none with `doubts`."""
    choices: tuple[Procedure, ...] = ()
    """The choices of what to keep. Their order is no advice. With `doubts`, they are the fallback, which does without
    the missing logs.
    """
    doubts: tuple[Doubt, ...] = ()
    """The reasons why the plan is withheld."""
    log_dirs: tuple[str, ...] = ()
    """The places where the configurations expect the missing transaction logs."""
    alternative: Procedure | None = None
    """If the steps need a start order: the ``steps`` and ``loss`` of a plan with one ``start``. Otherwise ``None``, as
    it is if the paths are unknown.
    """
    ignored_copies: tuple[str, ...] = ()
    """The copies that the chosen plan gives up, or may give up if purged logs hide that."""
    has_earlier_loss: bool = False
    """Whether the recording shows or suggests lost commits that a disk may still have, although no server loads them.
    The steps do not restore them.
    """
    unloaded_records: tuple[int, ...] = ()
    """The servers whose logs have records that no server loads, because a SNAP has replaced their history."""
    needs_choice: bool = False
    """Whether the operator has yet to choose what to keep. `doubts` may withhold the choices, and a single fallback
    needs no choice.
    """
    kept: str | None = None
    """The name of the choice that the operator has made with ``--keep``."""
    hosts: tuple[tuple[int, str], ...] = ()
    """(server, host) from the ``server.N`` lines, unless a host is loopback, or all servers share it."""
    has_pods: bool = False
    """Whether the hosts are the pods of a StatefulSet, which cannot be relied on to start in an order."""

    @property
    def chosen(self) -> Procedure | None:
        """The choice that is `kept`, or a fallback that leaves nothing to choose."""
        if self.needs_choice:
            return None
        return next((each for each in self.choices if self.kept in (None, each.name)), None)

    @property
    def advised_procedures(self) -> tuple[Procedure, ...]:
        """The steps that the operator may follow now."""
        return tuple(filter(None, (self.procedure or self.chosen, self.alternative)))

    @property
    def procedures(self) -> tuple[Procedure, ...]:
        """The `advised_procedures`, and then the other choices."""
        return (*self.advised_procedures, *(each for each in self.choices if each is not self.chosen))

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
        """Whether a choice is open, or a doubt leaves open that data is lost or wrong."""
        return self.needs_choice or any(each.kind not in START_ONLY_DOUBTS for each in self.doubts)

    @property
    def is_urgent(self) -> bool:
        """Whether a start without the plan may fail, do harm, or drop what it could keep."""
        if self.needs_choice or (self.procedure and self.procedure.start_order[1:]):
            return True
        is_suspect = any(disk.kind not in (DiskKind.INTACT, DiskKind.MISSING) for disk in self.restart.disks)
        return self.changes_files or self.restart.is_harmful or (is_suspect and bool(self.doubts))
