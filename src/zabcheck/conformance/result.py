"""Result types of the conformance harnesses.

The fields of `DiskComparison`, `Expansion`, `ShrunkDivergence` and `ConformanceResult` are JSON keys and cannot be
renamed.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Mapping

    from zabcheck.checker.result import Trace
    from zabcheck.conformance.divergence import Divergence

# What a replay on Apache ZooKeeper compares with the model (`apache.state_comparison`, `apache.election_steps`).
COMPARED = (
    "roles",
    "candidates' votes in vote-by-vote elections",
    "epochs",
    "transaction logs",
    "newest snapshots",
    "configurations",
    "lastProcessedZxid",
    "committedLog",
    "a leader's outstanding proposals and number of queued packets",
)
# Decisions that the harness makes for the servers (`apache.steps`), so that agreement does not confirm them.
DICTATED = (
    "when a leader loses its quorum",
    "when a connection times out",
    "when finalizeWait ends",
    "which votes arrive in a one-step election",
    "election rounds",
    "the size of log batches",
    "whether a leader's log is small enough to send",
)


@dataclass(frozen=True)
class DiskComparison:
    """One item of a server's disk, formatted as the model has it and as read from the files."""

    server: int
    # The item's label, such as ``acceptedEpoch``.
    what: str
    model: str
    files: str


@dataclass(frozen=True)
class Expansion:
    """How a trace was expanded into the steps of real servers."""

    # The options of the model that were changed, with their new values.
    options: Mapping[str, int | str]
    # Number of steps after the expansion.
    steps: int
    # The numbers of the trace's steps that were omitted or replaced, such as a DIFF where real servers send SNAP.
    replaced: tuple[int, ...]


@dataclass(frozen=True)
class ServerReplayResult:
    """The result of replaying one model run on real servers or clients."""

    # Number of steps that agreed with the model.
    steps: int
    # Description of the first divergence; empty if there was none.
    difference: str
    # Model assertions that failed while the servers executed the protocol handlers.
    failed_assertions: frozenset[str] = frozenset()
    disk_comparisons: tuple[DiskComparison, ...] = ()
    # One sentence on the final state of each recipe client, or on the fate of each write.
    clients: tuple[str, ...] = ()
    # The subject of "... replayed N steps" in reports.
    executed_by: str = "in-process reference servers"
    # The classified form of ``difference``. Only the Apache ZooKeeper harness sets it.
    divergence: Divergence | None = None
    expansion: Expansion | None = None
    # Number of further steps that agreed while the servers ran until they were idle.
    idle_steps: int = 0
    # Whether `COMPARED` and `DICTATED` apply.
    is_apache: bool = False

    @property
    def agrees(self) -> bool:
        """Whether every step, and the files at the end, matched the model."""
        return not self.difference and all(row.model == row.files for row in self.disk_comparisons)


@dataclass(frozen=True)
class ShrunkDivergence:
    """A shrunk model run whose last step Apache ZooKeeper executes differently."""

    # Description of the last step and of the servers' deviation.
    said: str
    scope: Mapping[str, Any]
    trace: Trace
    # Seed of the random run that first showed the divergence.
    seed: int
    # False if shrinking was interrupted or used up its replay budget.
    is_shortest: bool


@dataclass(frozen=True)
class ConformanceResult:
    """The result of a conformance campaign: its coverage and the divergences found."""

    # Description of the servers under test.
    by: str
    # Number of runs requested.
    asked: int
    # Number of runs replayed to their end or to a divergence.
    runs: int
    steps: int
    # Execution count of every replayable transition, including zero counts.
    taken: Mapping[str, int]
    # Transitions that the harness cannot replay.
    untried: tuple[str, ...]
    # One divergence of each kind.
    differences: tuple[ShrunkDivergence, ...] = ()
    # Flaky divergences, which did not recur in a second replay.
    unsteady: tuple[str, ...] = ()
    # The host error of each run that could not be replayed, and so counts neither as conforming nor as diverging.
    failed: tuple[str, ...] = ()
    is_interrupted: bool = False
    # Number of steps after the ends of the runs, until the servers were idle.
    idle_steps: int = 0
    # For each run that was drawn again: the known deviation that it entered.
    redrawn: tuple[str, ...] = ()
    # For each stored run of which only the start was replayed: why the model cannot take its next step.
    stopped_early: tuple[str, ...] = ()
