"""Finds a run of a finer model that matches a given run, up to stuttering.

Both runs are reduced to *observations*. Each step of the given run is first tried in the finer model, with the steps
that it implies there. Where that gives another observation, the search makes *edits*: it omits the step, or takes
another one. Every edit must keep the observation, or give the next one. The search is best-first and bounded, so a
failure does not prove that no matching run exists.
"""

from abc import ABC, abstractmethod
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from heapq import heappop, heappush
from itertools import count
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from zabcheck.checker.evaluation.evaluator import PathStep, State

    # Consecutive steps, each with the state after it. The states between them are not observed.
    Segment = tuple[tuple[PathStep, State], ...]
    # The compared values of a state, by label.
    Observation = Mapping[str, object]

# The number of states in which edits are tried. Each takes several milliseconds in a large model.
MAX_EDITED_STATES = 1500


@dataclass(frozen=True)
class AlignedRun:
    """A run of the finer model whose last state matches the given run after ``position`` steps."""

    position: int
    state: State
    before: AlignedRun | None = None
    segment: Segment = ()  # from ``before`` to ``state``
    is_edit: bool = False

    def list_prefixes(self) -> list[AlignedRun]:
        """Return the initial state's run, each longer prefix, and this run."""
        prefixes = [self]
        while before := prefixes[-1].before:
            prefixes.append(before)
        return prefixes[::-1]


class Alignment(ABC):
    """The search for a run that has the ``observations`` of the given run's states."""

    def __init__(self, observations: Sequence[Observation]) -> None:
        self.observations = observations
        # The first run that matched the most steps.
        self.furthest: AlignedRun | None = None

    @abstractmethod
    def observe(self, state: State) -> Observation:
        """Return the observation of a state of the finer model."""

    @abstractmethod
    def list_counterparts(self, run: AlignedRun) -> Iterator[Segment]:
        """Yield the ways to continue ``run`` with the given run's next step."""

    @abstractmethod
    def list_alternatives(self, run: AlignedRun) -> Iterator[Segment]:
        """Yield the ways to continue ``run`` with other steps."""

    def search(self, roots: Sequence[State]) -> Iterator[AlignedRun]:
        """Yield runs from ``roots`` that match the whole given run, roughly in order of their number of edits."""
        # An edit adds one to the cost and a matched step subtracts one, so the search backtracks gradually.
        queue: list[tuple[int, int, AlignedRun, bool]] = []
        order, seen, edited_states = count(), set[tuple[int, "State"]](), 0

        def push(cost: int, run: AlignedRun) -> None:
            if self.observations[run.position : run.position + 1] == [self.observe(run.state)]:
                heappush(queue, (cost, next(order), run, False))

        for root in roots:
            push(0, AlignedRun(0, root))
        while queue and edited_states < MAX_EDITED_STATES:
            cost, _, run, wants_edits = heappop(queue)
            position = run.position
            if wants_edits:
                edited_states += 1
                push(cost - 1, AlignedRun(position + 1, run.state, run, is_edit=True))
                for segment in self.list_alternatives(run):
                    for advance in (1, 0):
                        edited = AlignedRun(position + advance, segment[-1][1], run, segment, is_edit=True)
                        push(cost - advance, edited)
            elif (position, run.state) not in seen:
                seen.add((position, run.state))
                if self.furthest is None or position > self.furthest.position:
                    self.furthest = run
                heappush(queue, (cost + 1, next(order), run, True))
                if position == len(self.observations) - 1:
                    yield run
                    continue
                for segment in self.list_counterparts(run):
                    push(cost - 1, AlignedRun(position + 1, segment[-1][1], run, segment))
