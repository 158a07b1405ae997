"""Functions of a model on single states, with what each answered remembered by what it had read.

For going through a model step by step in Python, where the native core has nothing to explore. A function that
reads the same again answers the same, and is not run. What an answer rests on, and what a step changes, is known
besides: two steps of which neither changes what the other reads or changes can be taken in either order.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.primitives import NotEnabled, set_step_context
from zabcheck.checker.dsl.values import render
from zabcheck.checker.evaluation.evaluator import (
    ChoiceEnumerator,
    PathStep,
    ReadOnlyAccessor,
    evaluate_property,
    run_transition,
)
from zabcheck.checker.evaluation.read_tracking import TrackingAccessor, ValueInterner

if TYPE_CHECKING:
    from collections.abc import Iterator

    from zabcheck.checker.dsl.model import Instance, Property
    from zabcheck.checker.evaluation.evaluator import Evaluator
    from zabcheck.checker.evaluation.read_tracking import Operation, StateIds


@dataclass(frozen=True, slots=True)
class Footprint:
    """The fields that something reads and those that it changes, each set as the bits of a number."""

    reads: int = 0
    writes: int = 0

    def __or__(self, other: Footprint) -> Footprint:
        return Footprint(self.reads | other.reads, self.writes | other.writes)

    def __and__(self, other: Footprint) -> Footprint:
        return Footprint(self.reads & other.reads, self.writes & other.writes)


@dataclass(frozen=True, slots=True)
class Branch:
    """One way in which a step can be taken: the options it takes, and what it does to the fields."""

    choices: tuple[int, ...]
    assignments: tuple[tuple[int, int], ...]
    """fields with the number of their new value"""
    operations: tuple[tuple[int, tuple[Operation, ...]], ...]
    """fields with the operations on their old one"""


@dataclass(frozen=True, slots=True)
class InstanceEffects:
    """The ways to take an instance wherever it reads the same, none if it is not enabled, and its footprint."""

    footprint: Footprint
    branches: tuple[Branch, ...]


class MemoizedEvaluator(ValueInterner):
    """Evaluates instances on states given by the numbers of their values."""

    def __init__(self, evaluator: Evaluator) -> None:
        super().__init__(evaluator.schema)
        self.evaluator = evaluator
        self.evaluations = 0
        self._field_count = len(self.values)
        self._operation_results: dict[Any, int] = {}
        self._decision_trees: dict[Any, Any] = {}
        self._rendered: dict[tuple[int, int], str] = {}
        self._accessor = TrackingAccessor(self)
        self._proxy = evaluator.schema.build_proxy(self._accessor)
        self._read_only_proxy = evaluator.schema.build_proxy(ReadOnlyAccessor(self._accessor))

    def render_field(self, ids: StateIds, index: int) -> str:
        """The value of a field as people see it."""
        key = (index, ids[index])
        if key not in self._rendered:
            self._rendered[key] = render(self.values[index][ids[index]])
        return self._rendered[key]

    def _read_slot(self, slot: int, ids: StateIds) -> int:
        """The number of what a slot holds in a state."""
        if slot < self._field_count:
            return ids[slot]
        index, function, args = self.projections[slot]
        known = self._projection_results.get((slot, ids[index]))
        return self.project(index, function, args, ids[index])[1] if known is None else known

    # -- transitions --

    def get_effects(self, instance: Instance, ids: StateIds) -> InstanceEffects:
        """The ways in which ``instance`` can be taken in a state."""
        known: InstanceEffects | None = self._look_up(instance, ids)
        if known is None:
            path, known = self._run_transition(instance, ids)
            self._memoize(instance, path, known)
        return known

    def successors(self, ids: StateIds) -> Iterator[tuple[PathStep, StateIds]]:
        """The steps from a state, each with the state that it leads to."""
        for instance in self.evaluator.selection.transitions:
            for way in self.get_effects(instance, ids).branches:
                yield PathStep(instance, way.choices), self.apply_branch(ids, way)

    def apply_branch(self, ids: StateIds, way: Branch) -> StateIds:
        """The state that a step leads to."""
        changed = list(ids)
        for index, identity in way.assignments:
            changed[index] = identity
        for index, chain in way.operations:
            key = (index, ids[index], chain)
            identity = self._operation_results.get(key, -1)
            if identity < 0:
                value = self.apply_operations(index, chain, self.values[index][ids[index]])
                identity = self._operation_results[key] = self.intern(index, value)
            changed[index] = identity
        return tuple(changed)

    def evaluate(self, prop: Property, instance: Instance, ids: StateIds) -> object:
        """The answer of a predicate in a state."""
        known = self._look_up(instance, ids)
        if known is None:
            self._accessor.begin(ids)
            said = evaluate_property(prop, instance, self._read_only_proxy)
            known = (said,)
            self._memoize(instance, self._accessor.path, known)
        return known[0]

    def _look_up(self, instance: Instance, ids: StateIds) -> Any:
        """The answer that was given when the same was read, or nothing."""
        node = self._decision_trees.get(id(instance))
        while node.__class__ is list:
            slot, children = node
            node = children.get(self._read_slot(slot, ids))
        return node

    def _memoize(self, instance: Instance, path: list[int], known: Any) -> None:
        """Remember an answer under what was read on the way, which decides it."""
        self.evaluations += 1
        where, key = self._decision_trees, id(instance)
        for slot, identity in _deduplicate_reads(path):
            node = where.get(key)
            if node is None:
                node = where[key] = [slot, {}]
            where, key = node[1], identity
        where[key] = known

    def _run_transition(self, instance: Instance, ids: StateIds) -> tuple[list[int], InstanceEffects]:
        declared, tree = self.evaluator.model.transitions[instance.name], self._accessor
        path: list[int] = []
        ways: list[Branch] = []
        writes = 0
        choices = ChoiceEnumerator()
        previous = set_step_context(choices)
        try:
            for _ in choices.iterate_runs():
                tree.begin(ids)
                try:
                    constraints = self.evaluator.selection.constraints
                    run_transition(constraints, declared, instance, self._proxy, self._read_only_proxy)
                    ways.append(self._build_branch(choices.taken))
                    for index in (*tree.assigned, *tree.applied):
                        writes |= 1 << index
                except NotEnabled:
                    pass
                path += tree.path
        finally:
            set_step_context(previous)
        reads = 0
        for slot, _ in _deduplicate_reads(path):
            reads |= 1 << (slot if slot < self._field_count else self.projections[slot][0])
        return path, InstanceEffects(Footprint(reads, writes), tuple(ways))

    def _build_branch(self, choices: tuple[int, ...]) -> Branch:
        tree = self._accessor
        return Branch(
            choices,
            tuple((index, self.intern(index, value)) for index, value in tree.assigned.items()),
            tuple((index, tuple(chain)) for index, chain in tree.applied.items()),
        )


def _deduplicate_reads(path: list[int]) -> list[tuple[int, int]]:
    """The slots of a path with what they held, each where it is first; options are no slots."""
    read = dict(zip(path[::2], path[1::2], strict=True))
    return [(slot, identity) for slot, identity in read.items() if slot >= 0]
