"""Typed diagnostics of a search: why it ended without a verdict, and notes on how it ran.

Callers branch on the enums and read the fields. ``str()`` gives the text that `CheckResult.reason`,
`CheckResult.notes` and the JSON contain; no code may parse that text.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum, auto

MAX_NAMES_SHOWN = 4


def abbreviate_names(names: list[str]) -> str:
    """Join names with commas; shorten a long list to its first names and a count of the rest."""
    if len(names) <= MAX_NAMES_SHOWN + 1:
        return ", ".join(names)
    return f"{', '.join(names[:MAX_NAMES_SHOWN])} and {len(names) - MAX_NAMES_SHOWN} more"


class StopCause(Enum):
    """The reason why a search left a property undecided. The comments name the `StopReason` fields that are set."""

    INTERRUPTED = auto()  # by Ctrl-C or a progress listener
    DEPTH_LIMIT = auto()  # limit, in levels
    STATE_LIMIT = auto()  # limit, in states
    TIME_LIMIT = auto()  # limit, in seconds
    MEMORY_LIMIT = auto()  # limit, in bytes; None if the machine ran out of memory
    GRAPH_TOO_LARGE = auto()  # the liveness graph; limit, in bytes, or None if it exceeds 32-bit indices
    WALKS_FINISHED = auto()  # a simulation ran all its walks
    CONSTRAINT = auto()  # constraints cut off runs before the liveness goal in properties became true
    VACUOUS = auto()  # the property in properties declares `idle` and was never exercised; detail
    SYMMETRY = auto()  # symmetry reduction cannot decide the liveness properties in properties
    OTHER = auto()  # detail: free text from a listener that raised StopSearch


@dataclass(frozen=True)
class StopReason:
    """A `StopCause` with its details."""

    cause: StopCause
    limit: float | None = None
    properties: tuple[str, ...] = ()
    constraints: tuple[str, ...] = ()
    detail: str = ""
    # For a simulation, whatever the cause: the walks that it started and the steps that it took.
    walks: int | None = None
    steps: int = 0

    def __str__(self) -> str:
        if self.walks is None:
            return self._describe_cause()
        caveat = f"{self.walks:,} random walks with {self.steps:,} steps are not a proof"
        return caveat if self.cause is StopCause.WALKS_FINISHED else f"{self._describe_cause()}; {caveat}"

    def _describe_cause(self) -> str:
        limit = self.limit
        match self.cause:
            case StopCause.INTERRUPTED:
                return "interrupted"
            case StopCause.DEPTH_LIMIT:
                return f"the depth limit of {limit} was reached"
            case StopCause.STATE_LIMIT:
                return f"the limit of {limit:,} states was reached"
            case StopCause.TIME_LIMIT:
                return f"the limit of {limit:g} seconds was reached"
            case StopCause.MEMORY_LIMIT if limit is None:
                return "the memory of this machine is used up"
            case StopCause.MEMORY_LIMIT:
                return f"the limit of {limit:,} bytes of memory was reached"
            case StopCause.GRAPH_TOO_LARGE:
                capacity = "32-bit numbers" if limit is None else f"the limit of {limit:,} bytes of memory"
                return f"the graph that liveness is decided on does not fit into {capacity}"
            case StopCause.CONSTRAINT:
                constraints = " and ".join(self.constraints)
                return f"{constraints}, a constraint, ends runs on which {self.properties[0]} is still false"
            case StopCause.VACUOUS:
                return f"{self.properties[0]} is not decided: {self.detail}"
            case StopCause.SYMMETRY:
                return (
                    f"--symmetry keeps {abbreviate_names(list(self.properties))} from being decided: "
                    "leave it out, or ask less with --no-liveness or --property"
                )
            case _:
                return self.detail


INTERRUPTED = StopReason(StopCause.INTERRUPTED)


class RemedyKind(Enum):
    """A way to explore more states within the same time or memory."""

    FINGERPRINT_STORE = auto()
    SYMMETRY = auto()
    MORE_MACHINES = auto()


@dataclass(frozen=True)
class LimitAdvice:
    """Advice for a search that reached its time or memory limit."""

    kind: RemedyKind
    factor: int = 1  # for SYMMETRY: the size of the permutation group, which bounds the reduction

    def __str__(self) -> str:
        match self.kind:
            case RemedyKind.FINGERPRINT_STORE:
                return "--store fingerprint takes half the memory or less"
            case RemedyKind.SYMMETRY:
                return f"--symmetry leaves up to {self.factor} times fewer states"
            case RemedyKind.MORE_MACHINES:
                return "N machines hold N times as many (mpirun -n N zabcheck check)"


class NoteKind(Enum):
    """The topic of a `SearchNote`. The comments name the fields that are set."""

    NO_NATIVE_CORE = auto()  # the interpreter ran because the C extension is missing
    FELL_BACK = auto()  # the interpreter ran because memoization did not pay off
    CHECKPOINT_WRITTEN = auto()  # path
    CHECKPOINT_RESUMED = auto()  # path, and the number of states that it held
    CHECKPOINT_RENAMED = auto()  # path: the backup of a stale checkpoint that would have been overwritten
    CHECKPOINT_STALE = auto()  # path, and the reason in detail
    RESUMABLE = auto()  # the interrupted search is cached, and the same command resumes it
    REMEDIES = auto()  # remedies
    DISTRIBUTED = auto()  # ranks, and the largest peak_memory_bytes of any rank


@dataclass(frozen=True)
class SearchNote:
    """A note on how a search ran, as opposed to a remark on its verdict."""

    kind: NoteKind
    path: str = ""
    detail: str = ""
    remedies: tuple[LimitAdvice, ...] = ()
    states: int = 0
    ranks: int = 1
    peak_memory_bytes: int = 0

    def __str__(self) -> str:
        match self.kind:
            case NoteKind.NO_NATIVE_CORE:
                return (
                    "the native core was not built, so the interpreted engine is used; "
                    "it is about a hundred times slower"
                )
            case NoteKind.FELL_BACK:
                return "plain Python did the search, since the native engine could learn too little of this model"
            case NoteKind.CHECKPOINT_WRITTEN:
                return f"checkpoint written to {self.path}"
            case NoteKind.CHECKPOINT_RESUMED:
                return f"resumed {self.path} at {self.states:,} states"
            case NoteKind.CHECKPOINT_RENAMED:
                return f"the earlier checkpoint was renamed to {self.path}"
            case NoteKind.CHECKPOINT_STALE:
                return (
                    f"the checkpoint {self.path} cannot be resumed: {self.detail}. "
                    "The file is kept, and the search runs from the start"
                )
            case NoteKind.RESUMABLE:
                return "the same command goes on from here (--no-cache: from the start)"
            case NoteKind.REMEDIES:
                return f"what would help: {'; '.join(map(str, self.remedies))}"
            case NoteKind.DISTRIBUTED:
                return f"{self.ranks} ranks shared the states, in at most {self.peak_memory_bytes >> 20:,} MiB each"
