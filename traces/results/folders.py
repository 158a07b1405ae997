"""The facts about the folders of a stopped ensemble, from which the operator chooses one to keep."""

from dataclasses import dataclass
from enum import StrEnum
from pathlib import PurePosixPath
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from zabcheck.traces.event import Hex


def is_renamed_data_folder(name: str) -> bool:
    """Return whether a name extends ``version-2``, as ``version-2.bak`` does."""
    return name.startswith("version-2") and name != "version-2"


def name_folder(path: str) -> str:
    """Return the name that tells the folder of a copy from its server's other folders."""
    folder = PurePosixPath(path)
    return folder.parent.name if folder.name == "version-2" else folder.name


class Defect(StrEnum):
    """What is wrong with a folder. The values appear in JSON reports."""

    NO_LOG = "no log"
    """It has no transaction log, so its snapshot may lack the last writes, or a part of them. It can be kept."""
    FAILED_DIGEST = "failed digest"
    """Its tree fails a digest, so either this tree or that of a leader was wrong. It can be kept."""
    DAMAGED_END = "damaged end"
    """Its last transactions are corrupt or missing. The row describes the part before them, which can be kept."""
    SUSPECTED_GAP = "suspected gap"
    """Its logs seem to skip the end of an epoch, so its tree may lack those writes. It can be kept."""
    EMPTY = "empty"
    """It has no transaction."""
    NOT_SUPPLIED = "not supplied"
    """It is not in the recording."""
    CANNOT_START = "cannot start"
    """A server does not start on it."""
    FAULTY_START = "faulty start"
    """A start on it would lose or break znodes."""
    INCOMPLETE = "incomplete"
    """A start on it would skip transactions."""
    DAMAGED_TREE = "damaged tree"
    """An earlier start has damaged its tree."""
    REMOVED = "removed"
    """``--wipe`` or ``--restore`` removes it."""


@dataclass(frozen=True)
class Paths:
    """A set of znodes."""

    count: int = 0
    """Their number."""
    paths: tuple[str, ...] = ()
    """The first 1,000 of them."""


@dataclass(frozen=True)
class InventoryRow:
    """Folders with equal trees and equal facts. For a damaged one, these describe the parts that can be read."""

    names: tuple[str, ...]
    """The folders: ``3`` is the disk of server 3, and ``3:version-2.bak`` a copy of it."""
    current_epoch: int
    """Their ``currentEpoch``."""
    defect: Defect | None = None
    """What is wrong with them, after any repair that loses nothing."""
    last_zxid: Hex | None = None
    """Their last zxid."""
    time: int | None = None
    """The time of that transaction, in milliseconds since 1970 by the leader's clock, if their files show it."""
    znode_count: int | None = None
    """The ``Node count`` of their tree."""
    compared_with: str | None = None
    """The folder with the highest zxid among those that can be kept, unless it is in this row."""
    extra: Paths = Paths()
    """The znodes that only this tree has."""
    missing: Paths = Paths()
    """The znodes that only that of `compared_with` has."""
    changed: Paths = Paths()
    """The znodes that both have, with other data, ACL or Stat."""

    @property
    def can_be_kept(self) -> bool:
        return self.defect in (
            None,
            Defect.NO_LOG,
            Defect.FAILED_DIGEST,
            Defect.DAMAGED_END,
            Defect.SUSPECTED_GAP,
        )

    def has_diverged_from(self, other: InventoryRow) -> bool:
        """Return whether the two rows have different trees after the same transaction."""
        own, others = ((row.extra, row.missing, row.changed) for row in (self, other))
        return self.last_zxid is not None and self.last_zxid == other.last_zxid and own != others


@dataclass(frozen=True)
class Choice:
    """A folder whose tree the operator can give to every server."""

    name: str
    """The value of ``--keep`` that selects it."""
    source: int
    """The server to which it belongs."""
    folder: str | None
    """Its path in the recording, if it is a copy and not the disk of `source`."""
    znode_count: int
    """The ``Node count`` of its tree."""
