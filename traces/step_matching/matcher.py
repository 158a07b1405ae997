"""Compares one entry of a trace with the steps that a model enables in one state."""

from collections.abc import Iterator, Sequence
from traceback import walk_tb
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.checker.dsl.model import PropertyKind
from zabcheck.checker.dsl.primitives import BoundReached, NotEnabled, set_step_context
from zabcheck.checker.evaluation.evaluator import ChoiceEnumerator, PathStep, ReadReportingAccessor
from zabcheck.traces.log_entry import EntryKind, Rendered
from zabcheck.traces.step_matching.binding import decode_field
from zabcheck.traces.step_matching.footprints import KeyedEvaluator
from zabcheck.traces.step_matching.json_values import matches

if TYPE_CHECKING:
    from zabcheck.checker.dsl.model import Instance
    from zabcheck.checker.evaluation.evaluator import Evaluator, State
    from zabcheck.checker.evaluation.read_tracking import StateIds
    from zabcheck.checker.evaluation.state_schema import StateSchema
    from zabcheck.traces.step_matching.binding import BoundEntry
    from zabcheck.traces.step_matching.ordering import Cut


class Node(NamedTuple):
    """A cut and a state, with the step that first reached them."""

    cut: Cut
    ids: StateIds
    parent: Node | None = None
    step: PathStep | None = None  # `None` in an initial state, and after an observation or a stuttering step
    bound: BoundEntry | None = None  # the entry consumed; `None` after an unlogged step, or one in a gap
    inferred_count: int = 0

    @property
    def logged(self) -> BoundEntry | None:
        """The entry consumed, unless it stands for unobserved steps."""
        return None if self.bound is None or self.bound.entry.is_unobserved else self.bound

    def list_run(self) -> list[Node]:
        """Return the nodes from an initial state up to this one."""
        run = [self]
        while run[-1].parent is not None:
            run.append(run[-1].parent)
        return run[::-1]


class Refusal(NamedTuple):
    """A false guard of a transition."""

    # The lines of the call stack, then the number of reads; greater if the transition got further.
    progress: tuple[tuple[int, ...], int]
    is_bound: bool  # stated with `require_bound`


class StepRunner:
    """Calls transitions without memoization, to see where they stop."""

    def __init__(self, schema: StateSchema) -> None:
        self._reads: list[int] = []
        self._accessor = ReadReportingAccessor(schema, self._reads.append)
        self._proxy = schema.build_proxy(self._accessor)

    def run(self, state: State, instance: Instance) -> list[Refusal | None]:
        """Return the false guard of each combination of choices, or ``None`` for one that is enabled."""
        results: list[Refusal | None] = []
        choices = ChoiceEnumerator()
        previous = set_step_context(choices)
        try:
            for _ in choices.iterate_runs():
                self._accessor.values = list(state)
                self._reads.clear()
                try:
                    instance.function(self._proxy, *instance.arguments)
                    results.append(None)
                except NotEnabled as disabled:
                    lines = tuple(line for _, line in walk_tb(disabled.__traceback__))
                    results.append(Refusal((lines, len(self._reads)), isinstance(disabled, BoundReached)))
        finally:
            set_step_context(previous)
        return results


class LogMatcher:
    """Computes the successors of a state that agree with an entry, and the properties that a step violates."""

    def __init__(self, evaluator: Evaluator) -> None:
        self.evaluator = evaluator
        self.memoized = KeyedEvaluator(evaluator)
        selection = evaluator.selection
        self._invariants = [pair for pair in selection.predicates if pair[0].kind is PropertyKind.INVARIANT]
        self._checks_steps = bool(selection.assertions or selection.step_properties)
        # By (field index, value id, recorded text), since rendering a value takes longer than a memoized step.
        self._rendered_matches: dict[tuple[int, int, str], bool] = {}

    def iter_successors(
        self, ids: StateIds, instances: Sequence[Instance]
    ) -> Iterator[tuple[PathStep, StateIds]]:
        for instance in instances:
            for branch in self.memoized.get_effects(instance, ids).branches:
                yield PathStep(instance, branch.choices), self.memoized.apply_branch(ids, branch)

    def iter_candidates(self, ids: StateIds, bound: BoundEntry) -> Iterator[tuple[PathStep | None, StateIds]]:
        """Yield the enabled steps that have the entry's action, arguments and choices."""
        if bound.may_stutter:
            yield None, ids
        if bound.entry.kind is EntryKind.GAP:  # the search infers a gap's steps before it consumes the entry
            return
        for step, after in self.iter_successors(ids, bound.candidates):
            if bound.entry.choices in (None, step.choices):
                yield step, after

    def iter_differences(self, ids: StateIds, bound: BoundEntry) -> Iterator[tuple[int, object, object]]:
        """Yield the index, logged value and model value of each observed field that differs in the state ``ids``."""
        for index, logged in bound.observations:
            value = decode_field(self.evaluator, index, self.memoized.values[index][ids[index]], logged)
            if not isinstance(logged, Rendered):
                is_match = matches(logged, value)
            elif (key := (index, ids[index], logged)) in self._rendered_matches:
                is_match = self._rendered_matches[key]
            else:
                is_match = self._rendered_matches[key] = matches(logged, value)
            if not is_match:
                yield index, logged, value

    def iter_matches(self, ids: StateIds, bound: BoundEntry) -> Iterator[tuple[PathStep | None, StateIds]]:
        for step, after in self.iter_candidates(ids, bound):
            if not any(self.iter_differences(after, bound)):
                yield step, after

    def list_refusals(self, ids: StateIds, instance: Instance) -> list[Refusal]:
        """Return the false guard of each combination of choices that disables ``instance``."""
        self.memoized.get_effects(instance, ids)  # reports an error in the transition with its location
        runs = StepRunner(self.evaluator.schema).run(self.memoized.decode_state(ids), instance)
        return [refusal for refusal in runs if refusal]

    def find_violations(self, node: Node) -> dict[str, str]:
        """Return the properties that a node's state or step violates, each with the reason that it gives, if any."""
        violated: dict[str, str] = {}
        for prop, instance in self._invariants:
            if not (result := self.memoized.evaluate(prop, instance, node.ids)):
                violated.setdefault(prop.name, str(result) if isinstance(result, str) else "")
        if self._checks_steps and node.parent is not None and node.step is not None:
            # Only the interpreter evaluates assertions and step properties.
            after = self.evaluator.take_step(self.memoized.decode_state(node.parent.ids), node.step)
            violated |= dict.fromkeys(sorted(after[self.evaluator.schema.failed_index] if after else ()), "")
        return violated
