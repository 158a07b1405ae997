"""Result types of the conformance harnesses.

The fields of `DiskComparison`, `Expansion`, `ShrunkDivergence` and `ConformanceResult` are JSON keys and cannot be
renamed.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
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
    what: str
    """The item's label, such as ``acceptedEpoch``."""
    model: str
    """Its value in the model."""
    files: str
    """Its value in the server's files."""


@dataclass(frozen=True)
class Expansion:
    """How a trace was expanded into the steps of real servers."""

    options: Mapping[str, int | str]
    """The options of the model that were changed, with their new values."""
    steps: int
    """The number of steps after the expansion."""
    replaced: tuple[int, ...]
    """The numbers of the trace's steps that were omitted or replaced, such as a DIFF where real servers send SNAP."""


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

    said: str
    """A description of the last step and of the servers' deviation."""
    scope: Mapping[str, Any]
    trace: Trace
    """The shrunk trace."""
    seed: int
    """The seed of the random trace that first showed the divergence."""
    is_shortest: bool
    """False if shrinking was interrupted or used up its replay budget."""


@dataclass(frozen=True)
class ConformanceResult:
    """The result of a conformance campaign: its coverage and the divergences found."""

    by: str
    """A description of the servers under test."""
    asked: int
    """The number of traces requested."""
    runs: int
    """The number of traces replayed to their end or to a divergence."""
    steps: int
    """The number of steps executed."""
    taken: Mapping[str, int]
    """The execution count of every replayable transition, including zero counts."""
    untried: tuple[str, ...]
    """The transitions that the harness cannot replay."""
    differences: tuple[ShrunkDivergence, ...] = ()
    """One divergence of each kind."""
    unsteady: tuple[str, ...] = ()
    """The divergences that did not recur in a second replay."""
    failed: tuple[str, ...] = ()
    """The test machine's error for each trace that could not be replayed, and so neither conforms nor diverges."""
    is_interrupted: bool = False
    """Whether the campaign was interrupted."""
    idle_steps: int = 0
    """The number of steps after the ends of the traces, until the servers were idle."""
    redrawn: tuple[str, ...] = ()
    """For each trace that was drawn again, the known deviation that it entered."""
    stopped_early: tuple[str, ...] = ()
    """For each stored trace that the current model cannot follow to its end, the reason. Such a result is inconclusive.
    """
