"""Results of the checker as plain data: for the terminal, JSON, reports and tests alike."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Literal

from zabcheck.checker.dsl.scope import format_title

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from zabcheck.checker.counterexample.lifecycle import Lifecycle

Verdict = Literal["holds", "violated", "incomplete"]
"""``holds``: in the whole bounded space. ``incomplete``: a limit was reached first; never a success."""

PropertyVerdict = Literal["holds", "violated", "incomplete", "reached", "unreached", "not checked"]


@dataclass(frozen=True)
class FieldChange:
    """A field that a step changed, as shown to people."""

    field: str
    before: str
    after: str


def format_step_name(transition: str, arguments: Iterable[str], choices: Sequence[int] = ()) -> str:
    """The name of a step: ``deliver(s1, s2)``, and ``deliver(s1, s2) #0,1`` where it chose among options.

    It outlives a run, so that a path can be kept as text.
    """
    suffix = f" #{','.join(map(str, choices))}" if choices else ""
    return f"{transition}({', '.join(arguments)}){suffix}"


@dataclass(frozen=True)
class Step:
    """One step of a run: which transition with which arguments, and what it changed."""

    transition: str
    arguments: dict[str, str]
    changes: tuple[FieldChange, ...]
    choices: tuple[int, ...] = ()
    sentence: str = ""
    """the effect that every step of this transition has"""
    story: str = ""
    """the effect of this one, where the model tells it"""
    lanes: tuple[str, ...] = ()
    """the one that takes it; of a step of the environment, those to which it happens"""
    environment: bool = False
    fault: bool = False
    durable: tuple[str, ...] = ()
    """the changed fields that outlive a crash"""
    down: tuple[str, ...] = ()
    """those that do not run after it"""

    @property
    def name(self) -> str:
        """The step's name, as `step_name` makes it."""
        return format_step_name(self.transition, self.arguments.values(), self.choices)

    @property
    def words(self) -> str:
        """The step in words, or at least its name."""
        by = ", ".join(self.arguments.values())
        return self.story or self.transition.replace("_", " ") + (f" ({by})" if by else "")


@dataclass(frozen=True)
class Message:
    """A message of a run, from the step that sent it to the step that took it off its channel.

    Steps are counted from 1; ``sent`` is 0 for what is in transit in the initial state.
    """

    sender: str
    receiver: str
    text: str
    channel: str
    """the field that it was in"""
    sent: int
    ended: int | None = None
    """``None`` while it is in transit after the last step"""
    received: bool = False
    """true if the step that took it off the channel looked at it; otherwise it was lost"""


@dataclass(frozen=True)
class BaselineComparison:
    """The same steps, taken by the model without the bug, as far as it goes along."""

    title: str
    """the other model, in words"""
    steps: tuple[Step, ...]
    parted: int | None
    """the first step that does something else there; ``None`` if all that were taken do the same"""
    refused: str
    """the reason why the step after the last of them is not possible there; empty if all were taken"""
    instead: str
    """the step that it can take there in place of that one, in words"""


@dataclass(frozen=True)
class Trace:
    """A run from an initial state, replayed in plain Python.

    ``property`` is violated (or, for a goal, reached) in its last state, for ``arguments``. ``clause`` is what the
    property said about it, ``evidence`` the values it looked at. All are empty where the run shows nothing but itself.

    For liveness, ``since`` says after how many steps ``property`` is demanded, because ``when`` is true there; it is
    false from there on. After ``cycle_from`` steps begins what is repeated for ever; after the last step, where the run
    may stop there.
    """

    property: str
    arguments: dict[str, str]
    clause: str
    evidence: tuple[tuple[str, str], ...]
    initial: tuple[tuple[str, str], ...]
    steps: tuple[Step, ...]
    since: int | None = None
    cycle_from: int | None = None
    when: str = ""
    """the name of the predicate that leads to ``property``, if it has one"""
    lanes: tuple[str, ...] = ()
    """all who act in the model, in its order"""
    messages: tuple[Message, ...] = ()
    """in the order in which they were sent"""
    followed: Lifecycle | None = None
    """the course of the thing that it is about, where the model says what can be followed"""
    compared: BaselineComparison | None = None
    """the same steps without the bug, where it is known what that is"""


@dataclass(frozen=True)
class ReplayResult:
    """A run that was written down, and taken again."""

    model: str
    property: str
    sentence: str
    """of the property"""
    stored_steps: int
    """that were written down"""
    replayed_steps: int
    """that could be taken"""
    trace: Trace | None
    """the violation as it is now, if there is one at the end"""
    first_difference: str
    """the first difference from the run that was written down; empty if there is none"""
    reason: str
    """why the stored trace shows no violation; empty if it shows one"""
    fault: str = ""
    """as in a `PropertyResult`"""
    known_bugs: tuple[KnownBug, ...] = ()
    """the bugs that the violation shows"""
    search: CheckResult | None = None
    """the result of re-running the stored query, if the stored trace shows no violation"""
    is_witness: bool = False
    """true if ``property`` is a goal; ``trace`` then reaches it"""


@dataclass(frozen=True)
class CoverageGoal:
    """The goal that exercises a property, and whether a complete search reached it."""

    name: str
    sentence: str
    reached: bool
    unmet: dict[str, int | str]
    """the bounds, beyond those of the search, that are known to reach it"""


@dataclass(frozen=True)
class PropertyResult:
    """The verdict on one property. ``depth`` is the level at which it was violated or the goal first reached."""

    verdict: PropertyVerdict
    kind: str
    sentence: str
    depth: int | None = None
    note: str = ""
    where: str = ""
    """``file:line`` of its declaration"""
    fault: str = ""
    """the harm of a violation, in words that go on after ``can``; empty where nobody has said it"""
    vacuous: bool = False
    """true if it holds without having been exercised; ``note`` says why"""
    coverage_goal: CoverageGoal | None = None
    """of a property that holds and declares such a goal"""


@dataclass(frozen=True)
class TransitionCoverage:
    """The number of times that a transition fired, and of the evaluations that it cost to learn (native engine)."""

    fired: int
    evaluations: int = 0
    sentence: str = ""
    advice: str = ""
    where: str = ""
    """``file:line`` of its function"""


@dataclass(frozen=True)
class KnownBug:
    """A bug that is known by a name, and makes the violating run possible all by itself."""

    name: str
    history: str
    """the versions that have it and those that fix it, in words"""
    url: str = ""
    """the page where it was reported"""

    def __str__(self) -> str:
        return f"known bug {self.name}: {self.history}"


@dataclass(frozen=True)
class Suggestion:
    """A related check that a model recommends after a pass."""

    purpose: str
    command: str


@dataclass(frozen=True)
class CheckResult:
    """The outcome of one exhaustive search or simulation."""

    model: str
    scope: dict[str, Any]
    variants: tuple[str, ...]
    engine: str
    workers: int
    store: str
    verdict: Verdict
    reason: str
    """the reason why the verdict is ``incomplete``; empty otherwise"""
    distinct_states: int
    generated_states: int
    depth: int
    states_by_depth: tuple[int, ...]
    transitions: dict[str, TransitionCoverage]
    properties: dict[str, PropertyResult]
    counterexample: Trace | None
    """the shortest run to a violation"""
    witness: Trace | None
    terminal_states: int
    deadlocks: int
    seconds: float
    peak_memory_bytes: int
    bytes_per_state: float
    collision_bound: float
    """an upper bound on the probability that two states were taken for one; 0 for an exact store"""
    evaluations: int = 0
    symmetric_states: int | None = None
    """with symmetry: how many states the orbits that were stored stand for"""
    notes: tuple[str, ...] = ()
    """remarks on the search itself, such as the engine that it had to do with"""
    remarks: tuple[str, ...] = ()
    """sentences without which the verdict misleads: properties not asked, bounds widened, things the bounds hide"""
    known_bugs: tuple[KnownBug, ...] = ()
    """those that the counterexample may be due to; ``remarks`` have them as sentences"""
    subject: str = ""
    """its subject, within a sentence: ``ZooKeeper 3.9.4 with --crashes 2``"""
    cut_states: int = 0
    """the states that were judged, but not gone on from, since a constraint is false there"""
    other_violations: tuple[Trace, ...] = ()
    """shortest runs to the other violated properties, where the search went on to find them"""
    chosen: dict[str, Any] | None = None
    """the part of the scope that was asked for, where the rest is as by default"""
    bounds: dict[str, Any] = field(default_factory=dict)
    """``scope`` without the minor options that have their default"""
    guarantees: dict[str, str] = field(default_factory=dict)
    """the model's main properties that hold, each with its claim in words"""
    vacuous: tuple[str, ...] = ()
    """of a pass: the vacuous properties that were selected, are guarantees, or are limited by the caller's bounds"""
    suggestions: tuple[Suggestion, ...] = ()

    @property
    def title(self) -> str:
        """The question as one types it."""
        return format_title(self.model, self.scope if self.chosen is None else self.chosen, self.variants)


@dataclass(frozen=True)
class ActResult:
    """An act of a script as it was played: a remark, and the steps that were taken."""

    remark: str
    steps: tuple[Step, ...]


@dataclass(frozen=True)
class ClaimResult:
    """A claim of a script, and its truth at the end."""

    sentence: str
    holds: bool


@dataclass(frozen=True)
class ScenarioResult:
    """A script as it was played."""

    name: str
    sentence: str
    initial: tuple[tuple[str, str], ...]
    acts: tuple[ActResult, ...]
    stopped: str
    """the reason why it was not played to the end; empty otherwise"""
    claims: tuple[ClaimResult, ...]
    lanes: tuple[str, ...] = ()
    messages: tuple[Message, ...] = ()
    """as in a `Trace`; steps are counted through all acts"""
    followed: Lifecycle | None = None

    @property
    def holds(self) -> bool:
        """True if the script was played to the end and every claim is true."""
        return not self.stopped and all(claim.holds for claim in self.claims)


@dataclass(frozen=True)
class GraphNode:
    """A state of a graph, or several that agree in the fields that are shown."""

    level: int
    """of the first of them"""
    fields: tuple[tuple[str, str], ...]
    states: int
    """the number of them"""
    false: tuple[str, ...]
    """properties that are false in one of them"""


@dataclass(frozen=True)
class GraphEdge:
    """A step from one node to another, by their places."""

    source: int
    target: int
    step: str
    fault: bool


@dataclass(frozen=True)
class StateGraph:
    """All reachable states of a scope, and the steps between them; the initial ones have level 1."""

    model: str
    nodes: tuple[GraphNode, ...]
    edges: tuple[GraphEdge, ...]


@dataclass
class Progress:
    """The progress of a search; handed to the caller several times a second."""

    seconds: float = 0.0
    distinct_states: int = 0
    generated_states: int = 0
    depth: int = 0
    frontier: int = 0
    memory_bytes: int = 0
    evaluations: int = 0
    states_by_depth: list[int] = field(default_factory=list)
    phase: str = ""
    """of the work after the search, in a word or two"""
    remarks: tuple[str, ...] = ()
    """sentences that are to be read while it runs, such as the reason why it is slow"""


@dataclass(frozen=True)
class QuorumAnalysis:
    """The analysis of a quorum system: ``holds`` when any two quorums intersect, and there is one."""

    verdict: Verdict
    reason: str = ""
    """the reason why something is not decided; the verdict may be all the same"""
    disjoint: tuple[frozenset[int], frozenset[int]] | None = None
    """two quorums without a common member"""
    smallest: frozenset[int] | None = None
    """a quorum that is as small as any; none where there is no quorum"""
    losses: tuple[frozenset[int], ...] = ()
    """sets whose loss leaves no quorum, and no smaller part of each does; smaller ones first"""
    losses_complete: bool = False
    """true if there are no others"""
    seconds: float = 0.0
