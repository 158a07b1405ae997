"""The outcome of a run that servers took, or clients of servers, as plain data."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Mapping

    from zabcheck.checker.result import Trace


@dataclass(frozen=True)
class DiskComparison:
    """The disk of one server: as the model has it, and as it was read from the files."""

    server: int
    what: str
    model: str
    files: str


@dataclass(frozen=True)
class ServerReplayResult:
    """The steps of a run that servers took, and the first difference from the model."""

    steps: int
    """steps without any difference from the model"""
    difference: str
    """the first difference; empty if there was none"""
    failed_assertions: frozenset[str] = frozenset()
    """assertions that failed in the servers' own functions"""
    disk_comparisons: tuple[DiskComparison, ...] = ()
    clients: tuple[str, ...] = ()
    """the fate of each client of a recipe, or of each write"""
    executed_by: str = "servers with real files"
    """those who took the steps"""

    @property
    def agrees(self) -> bool:
        """True if nothing was different, from the first state to the files at the end."""
        return not self.difference and all(row.model == row.files for row in self.disk_comparisons)


@dataclass(frozen=True)
class ShrunkDivergence:
    """A run of the model that real servers take another way, with no step that this does not need."""

    said: str
    """the last step, with what servers do otherwise in it"""
    scope: Mapping[str, Any]
    trace: Trace
    seed: int
    """of the random run in which it was found"""
    is_shortest: bool
    """false if servers tried so many shorter runs that the rest was left as it is"""


@dataclass(frozen=True)
class ConformanceResult:
    """Runs of the model that real servers took, and where they did something else."""

    by: str
    """those who took them"""
    asked: int
    """runs that were asked for"""
    runs: int
    """those that were taken, to their end or to a difference"""
    steps: int
    taken: Mapping[str, int]
    """the number of times that each transition was taken; all that they can be asked for are in it"""
    untried: tuple[str, ...]
    """transitions that real servers cannot be asked for yet"""
    differences: tuple[ShrunkDivergence, ...] = ()
    """one of each kind"""
    unsteady: tuple[str, ...] = ()
    """differences that did not come again when the same steps were taken once more"""
    failed: tuple[str, ...] = ()
    """the reason of each run that this machine could not take: neither conform nor different"""
    is_interrupted: bool = False
