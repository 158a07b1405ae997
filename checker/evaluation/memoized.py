"""Functions of a model on single states, with what each answered remembered by what it had read.

For going through a model step by step in Python, where the native core has nothing to explore. A function that
reads the same again answers the same, and is not run. What an answer rests on, and what a step changes, is known
besides: two steps of which neither changes what the other reads or changes can be taken in either order.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.primitives import NotEnabled, set_run
from zabcheck.checker.dsl.values import render
from zabcheck.checker.evaluation.evaluator import Choices, ReadOnly, Taken, answer, perform
from zabcheck.checker.evaluation.read_tracking import Numbering, TrackingTree

if TYPE_CHECKING:
    from collections.abc import Iterator

    from zabcheck.checker.dsl.model import Instance, Property
    from zabcheck.checker.evaluation.evaluator import Evaluator
    from zabcheck.checker.evaluation.read_tracking import Ids, Operation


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
class Way:
    """One way in which a step can be taken: the options it takes, and what it does to the fields."""

    choices: tuple[int, ...]
    sets: tuple[tuple[int, int], ...]
    """fields with the number of their new value"""
    applies: tuple[tuple[int, tuple[Operation, ...]], ...]
    """fields with the operations on their old one"""


@dataclass(frozen=True, slots=True)
class Effects:
    """The ways to take an instance wherever it reads the same, none if it is not enabled, and its footprint."""

    footprint: Footprint
    ways: tuple[Way, ...]


class Remembering(Numbering):
    """Evaluates instances on states given by the numbers of their values."""

    def __init__(self, evaluator: Evaluator) -> None:
        super().__init__(evaluator.shape)
        self.evaluator = evaluator
        self.evaluations = 0
        self._fields = len(self.values)
        self._effects: dict[Any, int] = {}
        self._known: dict[Any, Any] = {}
        self._shown: dict[tuple[int, int], str] = {}
        self._tree = TrackingTree(self)
        self._view = evaluator.shape.view(self._tree)
        self._read_only = evaluator.shape.view(ReadOnly(self._tree))

    def shown(self, ids: Ids, index: int) -> str:
        """The value of a field as people see it."""
        key = (index, ids[index])
        if key not in self._shown:
            self._shown[key] = render(self.values[index][ids[index]])
        return self._shown[key]

    def _held(self, slot: int, ids: Ids) -> int:
        """The number of what a slot holds in a state."""
        if slot < self._fields:
            return ids[slot]
        index, function, args = self.viewed[slot]
        known = self._results.get((slot, ids[index]))
        return self.project(index, function, args, ids[index])[1] if known is None else known

    # -- transitions --

    def answer(self, instance: Instance, ids: Ids) -> Effects:
        """The ways in which ``instance`` can be taken in a state."""
        known: Effects | None = self._recall(instance, ids)
        if known is None:
            path, known = self._run(instance, ids)
            self._learn(instance, path, known)
        return known

    def steps(self, ids: Ids) -> Iterator[tuple[Taken, Ids]]:
        """The steps from a state, each with the state that it leads to."""
        for instance in self.evaluator.selection.transitions:
            for way in self.answer(instance, ids).ways:
                yield Taken(instance, way.choices), self.after(ids, way)

    def after(self, ids: Ids, way: Way) -> Ids:
        """The state that a step leads to."""
        changed = list(ids)
        for index, identity in way.sets:
            changed[index] = identity
        for index, chain in way.applies:
            key = (index, ids[index], chain)
            identity = self._effects.get(key, -1)
            if identity < 0:
                value = self.effect_of(index, chain, self.values[index][ids[index]])
                identity = self._effects[key] = self.number(index, value)
            changed[index] = identity
        return tuple(changed)

    def holds(self, prop: Property, instance: Instance, ids: Ids) -> object:
        """The answer of a predicate in a state."""
        known = self._recall(instance, ids)
        if known is None:
            self._tree.begin(ids)
            said = answer(prop, instance, self._read_only)
            known = (said,)
            self._learn(instance, self._tree.path, known)
        return known[0]

    def _recall(self, instance: Instance, ids: Ids) -> Any:
        """The answer that was given when the same was read, or nothing."""
        node = self._known.get(id(instance))
        while node.__class__ is list:
            slot, children = node
            node = children.get(self._held(slot, ids))
        return node

    def _learn(self, instance: Instance, path: list[int], known: Any) -> None:
        """Remember an answer under what was read on the way, which decides it."""
        self.evaluations += 1
        where, key = self._known, id(instance)
        for slot, identity in _once(path):
            node = where.get(key)
            if node is None:
                node = where[key] = [slot, {}]
            where, key = node[1], identity
        where[key] = known

    def _run(self, instance: Instance, ids: Ids) -> tuple[list[int], Effects]:
        declared, tree = self.evaluator.model.transitions[instance.name], self._tree
        path: list[int] = []
        ways: list[Way] = []
        writes = 0
        choices = Choices()
        previous = set_run(choices)
        try:
            for _ in choices.paths():
                tree.begin(ids)
                try:
                    constraints = self.evaluator.selection.constraints
                    perform(constraints, declared, instance, self._view, self._read_only)
                    ways.append(self._way(choices.taken))
                    for index in (*tree.sets, *tree.applied):
                        writes |= 1 << index
                except NotEnabled:
                    pass
                path += tree.path
        finally:
            set_run(previous)
        reads = 0
        for slot, _ in _once(path):
            reads |= 1 << (slot if slot < self._fields else self.viewed[slot][0])
        return path, Effects(Footprint(reads, writes), tuple(ways))

    def _way(self, choices: tuple[int, ...]) -> Way:
        tree = self._tree
        return Way(
            choices,
            tuple((index, self.number(index, value)) for index, value in tree.sets.items()),
            tuple((index, tuple(chain)) for index, chain in tree.applied.items()),
        )


def _once(path: list[int]) -> list[tuple[int, int]]:
    """The slots of a path with what they held, each where it is first; options are no slots."""
    read = dict(zip(path[::2], path[1::2], strict=True))
    return [(slot, identity) for slot, identity in read.items() if slot >= 0]
