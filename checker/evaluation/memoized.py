"""An evaluator that memoizes each model function by the values that it reads.

It serves callers that step through a model in Python, where the native core has no search to run. Each instance has
a decision tree over its reads, which is sound because model functions are deterministic. The read and write sets are
exposed for partial-order reduction: two steps commute if neither writes a field that the other reads or writes.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.primitives import set_step_context
from zabcheck.checker.dsl.values import render
from zabcheck.checker.evaluation.evaluator import (
    ChoiceEnumerator,
    PathStep,
    ReadOnlyAccessor,
    evaluate_property,
    try_transition,
)
from zabcheck.checker.evaluation.read_tracking import TrackingAccessor, ValueInterner

if TYPE_CHECKING:
    from zabcheck.checker.dsl.declarations import Instance, Property
    from zabcheck.checker.evaluation.evaluator import Evaluator
    from zabcheck.checker.evaluation.read_tracking import Operation, StateIds


@dataclass(frozen=True, slots=True)
class Footprint:
    """The fields that a step reads and writes, as bit masks over field indices."""

    reads: int = 0
    writes: int = 0

    def __or__(self, other: Footprint) -> Footprint:
        return Footprint(self.reads | other.reads, self.writes | other.writes)

    def __and__(self, other: Footprint) -> Footprint:
        return Footprint(self.reads & other.reads, self.writes & other.writes)


@dataclass(frozen=True, slots=True)
class Branch:
    """The effect of a transition instance for one combination of choices."""

    choices: tuple[int, ...]
    assignments: tuple[tuple[int, int], ...]  # (field index, id of the new value)
    operations: tuple[tuple[int, tuple[Operation, ...]], ...]  # (field index, operations on the old value)


@dataclass(frozen=True, slots=True)
class InstanceEffects:
    """The memoized result of a transition instance: its footprint and its branches (none if it is disabled)."""

    footprint: Footprint
    branches: tuple[Branch, ...]


class MemoizedEvaluator(ValueInterner):
    """Evaluates transitions and predicates on interned states, memoized by read set."""

    def __init__(self, evaluator: Evaluator) -> None:
        super().__init__(evaluator.schema)
        self.evaluator = evaluator
        self.evaluations = 0
        self._field_count = len(self.values)
        self._operation_results: dict[Any, int] = {}
        # By id(instance). An inner node is [slot, {value id: child}]; anything else is a leaf.
        self._decision_trees: dict[Any, Any] = {}
        self._rendered: dict[tuple[int, int], str] = {}
        self._accessor = TrackingAccessor(self)
        self._proxy = evaluator.schema.build_proxy(self._accessor)
        self._read_only_proxy = evaluator.schema.build_proxy(ReadOnlyAccessor(self._accessor))

    def render_field(self, ids: StateIds, index: int) -> str:
        """Return the rendered value of field ``index``."""
        key = (index, ids[index])
        if key not in self._rendered:
            self._rendered[key] = render(self.values[index][ids[index]])
        return self._rendered[key]

    def _read_slot(self, slot: int, ids: StateIds) -> int:
        """Return the value id of a field or projection slot in a state."""
        if slot < self._field_count:
            return ids[slot]
        index, function, args = self.projections[slot]
        cached = self._projection_results.get((slot, ids[index]))
        return self.project(index, function, args, ids[index])[1] if cached is None else cached

    # -- transitions --

    def get_effects(self, instance: Instance, ids: StateIds) -> InstanceEffects:
        """Return the effects of a transition instance in a state, running the transition only on a cache miss."""
        effects: InstanceEffects | None = self._look_up(instance, ids)
        if effects is None:
            path, effects = self._run_transition(instance, ids)
            self._memoize(instance, path, effects)
        return effects

    def successors(self, ids: StateIds) -> Iterator[tuple[PathStep, StateIds]]:
        """Yield each enabled step of a state with its successor."""
        for instance in self.evaluator.selection.transitions:
            for branch in self.get_effects(instance, ids).branches:
                yield PathStep(instance, branch.choices), self.apply_branch(ids, branch)

    def apply_branch(self, ids: StateIds, branch: Branch) -> StateIds:
        """Return the successor of a state under ``branch``."""
        changed = list(ids)
        for index, value_id in branch.assignments:
            changed[index] = value_id
        for index, chain in branch.operations:
            key = (index, ids[index], chain)
            value_id = self._operation_results.get(key, -1)
            if value_id < 0:
                value = self.apply_operations(index, chain, self.values[index][ids[index]])
                value_id = self._operation_results[key] = self.intern(index, value)
            changed[index] = value_id
        return tuple(changed)

    def evaluate(self, prop: Property, instance: Instance, ids: StateIds) -> object:
        """Return a state predicate's result, calling the predicate only on a cache miss."""
        leaf = self._look_up(instance, ids)
        if leaf is None:
            self._accessor.begin(ids)
            result = evaluate_property(prop, instance, self._read_only_proxy)
            leaf = (result,)
            self._memoize(instance, self._accessor.path, leaf)
        return leaf[0]

    def _look_up(self, instance: Instance, ids: StateIds) -> Any:
        """Walk the instance's decision tree; return the leaf, or ``None`` on a miss."""
        node = self._decision_trees.get(id(instance))
        while node.__class__ is list:
            slot, children = node
            node = children.get(self._read_slot(slot, ids))
        return node

    def _memoize(self, instance: Instance, path: list[int], leaf: Any) -> None:
        """Insert ``leaf`` into the instance's decision tree, under the reads in ``path``."""
        self.evaluations += 1
        children, key = self._decision_trees, id(instance)
        for slot, value_id in _deduplicate_reads(path):
            node = children.get(key)
            if node is None:
                node = children[key] = [slot, {}]
            children, key = node[1], value_id
        children[key] = leaf

    def _run_transition(self, instance: Instance, ids: StateIds) -> tuple[list[int], InstanceEffects]:
        """Run a transition for all its choices; return the combined read path and the effects."""
        transition, accessor = self.evaluator.model.transitions[instance.name], self._accessor
        constraints = self.evaluator.selection.constraints
        path: list[int] = []
        branches: list[Branch] = []
        writes = 0
        choices = ChoiceEnumerator()
        previous = set_step_context(choices)
        try:
            for _ in choices.iterate_runs():
                accessor.begin(ids)
                if try_transition(constraints, transition, instance, self._proxy, self._read_only_proxy):
                    branches.append(self._build_branch(choices.taken))
                    for index in (*accessor.assigned, *accessor.applied):
                        writes |= 1 << index
                path += accessor.path
        finally:
            set_step_context(previous)
        reads = 0
        for slot, _ in _deduplicate_reads(path):
            reads |= 1 << (slot if slot < self._field_count else self.projections[slot][0])
        return path, InstanceEffects(Footprint(reads, writes), tuple(branches))

    def _build_branch(self, choices: tuple[int, ...]) -> Branch:
        """Return the buffered writes of the latest run as a `Branch`."""
        accessor = self._accessor
        return Branch(
            choices,
            tuple((index, self.intern(index, value)) for index, value in accessor.assigned.items()),
            tuple((index, tuple(chain)) for index, chain in accessor.applied.items()),
        )


def _deduplicate_reads(path: list[int]) -> list[tuple[int, int]]:
    """Return the distinct ``(slot, value id)`` pairs of a path in order, without choices (negative slots)."""
    read = dict(zip(path[::2], path[1::2], strict=True))
    return [(slot, value_id) for slot, value_id in read.items() if slot >= 0]
