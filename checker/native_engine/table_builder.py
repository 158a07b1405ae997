"""The teacher of the native core, which turns runs of Python functions into tables.

A function is run on a *tracking* tree that notes which fields it reads, in which order, with which values, and what
it writes. It is deterministic, so its outcome depends on nothing else: the reads are a path in a decision tree,
the writes its leaf. Every other state that agrees on those reads is then handled without Python.
"""

from __future__ import annotations

from collections import deque
from dataclasses import replace
from functools import reduce
from itertools import islice
from operator import xor
from typing import TYPE_CHECKING, Any

from zabcheck.checker import _core
from zabcheck.checker.dsl.primitives import BoundReached, NotEnabled, _with, checked, set_run
from zabcheck.checker.errors import ContractError
from zabcheck.checker.evaluation.evaluator import Choices, ReadOnly, answer, blaming, perform
from zabcheck.checker.evaluation.read_tracking import Before, Numbering, TrackingTree, name_of
from zabcheck.checker.evaluation.symmetry import Image, singled_out, telling

if TYPE_CHECKING:
    from zabcheck.checker._core import Core
    from zabcheck.checker.dsl.model import Declared, Instance
    from zabcheck.checker.dsl.values import Exact, Id
    from zabcheck.checker.evaluation.evaluator import Evaluator
    from zabcheck.checker.evaluation.read_tracking import Ids, Operation
    from zabcheck.checker.evaluation.symmetry import Read
    from zabcheck.checker.native_engine.set_partitioning import Parted
    from zabcheck.checker.native_engine.state_layout import Layout

Path = tuple[int, ...]
"""Flattened (slot, value id) pairs; a choice among n options is (-n, option)."""

Write = tuple[int, int, int]
"""A field, then `WRITE_SET` and a value id, or `WRITE_APPLY` and a lookup table."""

FALSE, TRUE = -1, -2
"""Outcomes of a path that are not leaves: disabled or false, and true."""

MOSTLY = 0.3
"""A field with values for more than this share of the situations of a function is what makes them new."""
STATES_PER_VALUE, FIRST_VALUES = 1000, 100
"""States that the core explores while Python learns of one value; and values that a set is always expected to get."""
LATEST = 32
"""States that were learned of last, by which the cost of plain Python is measured."""

SURELY_TWICE, SAMPLES = 256, 512
"""So many evaluations at first are run twice, later ones now and then; so many are run again at the end."""


class Teacher(Numbering):
    """Evaluates instances on states given by the numbers of their values, and teaches a core what came out.

    What the core is taught, and so what a later run can teach it again, is the journal: the `Layout`, and then the
    methods `_add_…` with their arguments. Trees are numbered: transitions, predicates, step properties.
    """

    def __init__(
        self,
        evaluator: Evaluator,
        shape: Parted,
        core: Core,
        mappings: list[dict[Id, Id]],
        blocks: list[int],
        layout: Layout,
    ) -> None:
        super().__init__(shape)
        self.parted = shape
        shape.tell = self._add_members
        self.evaluator = evaluator
        self.selection = evaluator.selection
        self.core = core
        self.journal: list[tuple[Any, ...]] = [("layout", layout)]
        self.layout = layout
        self._watched, self._to_watch = dict(layout.watched), dict(layout.watched)
        """the fields that step properties read, as the leaves rely on it, and as it is known by now"""
        self.evaluations: dict[str, int] = {}
        self.learned = 0
        self.latest: deque[Ids] = deque(maxlen=LATEST)
        self.checked: set[str] = set()
        """names of the assertions that enabled steps have checked"""
        self.true: set[int] = set()
        """the trees of predicates that are true in some state"""
        self.bound_paths: set[Path] = set()
        """the paths on which `require_bound` disabled a transition that is no fault"""
        self._mappings = mappings
        self._elsewhere = [Image(self, self.selection, mapping) for mapping in telling(mappings)]
        self._reads: list[Read] = []
        """fields and views to read before a function is run, since it reads them where ids have changed places"""
        self._changes: set[frozenset[tuple[int, int]]] = set()
        """for each way to take the step that was run last, the fields that it changes with their new value"""
        self._blocks = blocks
        self._images = [
            [self.shape.fields[i].key for i in self.shape.permutation(mapping)] for mapping in mappings
        ]
        self._hashes: dict[tuple[int, int], int] = {}
        """by field and value, its hashes under all permutations, side by side"""
        self._tables: dict[int, int] = {}
        self._effects: dict[Any, int] = {}
        self._entries: dict[tuple[int, int], int] = {}
        self._ops: dict[Any, int] = {}
        self._leaves: dict[Any, int] = {}
        self.writes: dict[int, tuple[Write, ...]] = {}
        """by leaf"""
        self._operations: dict[int, tuple[list[Operation], Declared]] = {}
        """by lookup table: the operations that fill it, and a transition that uses them"""
        self._tree = TrackingTree(self)
        self._view = self.shape.view(self._tree)
        self._read_only = self.shape.view(ReadOnly(self._tree))
        self._before = self.shape.view(ReadOnly(Before(self._tree)))
        self._choices = Choices()
        self._samples: list[tuple[int, Ids, list[Read], list[tuple[Path, int]]]] = []

    def outgrown(self, states: int = 0) -> Layout | None:
        """The layout to begin anew with, if a set needs more fields, or a step property was not shown all it reads.

        A set that has had few values in so many ``states`` is not worth that.
        """
        values = max((len(self.values[slots[-1]]) for slots in self.parted.slots.values()), default=0)
        parts = self.parted.outgrown if (values + FIRST_VALUES) * STATES_PER_VALUE > states else {}
        if not parts and self._to_watch == self._watched:
            return None
        return replace(self.layout, parts=parts or self.layout.parts, watched=self._to_watch, blocks=())

    # -- what the core is taught --

    def teach_again(self, journal: list[tuple[Any, ...]]) -> None:
        """Teach the core, which must be new, what an earlier run learned."""
        for word, *rest in journal[1:]:
            getattr(self, f"_add_{word}")(*rest)

    def succeed(self, earlier: Teacher) -> None:
        """Count on from a teacher whose journal this one was taught."""
        self.evaluations, self.learned, self._samples = earlier.evaluations, earlier.learned, earlier._samples

    def ids_of(self, state: Exact) -> Ids:
        """The numbers of a state's values."""
        return super().ids_of(self.parted.spread(state))

    def state_of(self, ids: Ids) -> Exact:
        """The state whose values have these numbers."""
        return self.parted.gather(super().state_of(ids))

    def fingerprint(self, ids: Ids) -> int:
        """The number by which the core tells a state from others; with symmetry, its orbit from others."""
        sums = reduce(xor, (self._hashes[value] for value in enumerate(ids)))
        return min(sums >> 128 * place & (1 << 128) - 1 for place in range(len(self._mappings)))

    def hash_values(self, count: int) -> int:
        """Combine the fingerprints of the first ``count`` values, which depend on class and enum member names."""
        return reduce(xor, islice(self._hashes.values(), count))

    def _add_members(self, family: int, members: frozenset[Any], number: int) -> None:
        self.journal.append(("members", family, members, number))
        self.parted.put(family, members, number)

    def _add_value(self, slot: int, value: Any) -> int:
        if slot < len(self.shape.fields):
            self.journal.append(("value", slot, value))
            hashes = b"".join(
                self.parted.hash_of(keys[slot], slot, value, mapping).to_bytes(16, "little")
                for keys, mapping in zip(self._images, self._mappings, strict=True)
            )
            self._hashes[slot, self.core.add_value(slot, hashes)] = int.from_bytes(hashes, "little")
        return super()._add_value(slot, value)

    def _add_view(self, index: int, function: str, args: Exact) -> int:
        self.journal.append(("view", index, function, args))
        slot = super()._add_view(index, function, args)
        _, self._tables[slot] = self.core.add_projection(index)
        return slot

    def _add_result(self, slot: int, identity: int, result: Any) -> int:
        self.journal.append(("result", slot, identity, result))
        number = super()._add_result(slot, identity, result)
        self.core.set_map(self._tables[slot], identity, number)
        return number

    def _add_effect(self, index: int, chain: tuple[tuple[str, Exact], ...]) -> int:
        self.journal.append(("effect", index, chain))
        table = self._effects[index, chain] = self.core.add_apply(index)
        return table

    def _add_entry(self, table: int, identity: int, after: int) -> None:
        self.journal.append(("entry", table, identity, after))
        self._entries[table, identity] = after
        self.core.set_map(table, identity, after)

    def _add_leaf(self, *writes: Write) -> int:
        """The core has the writes to each block as one operation; the journal fits any choice of blocks."""
        self.journal.append(("leaf", *writes))
        by_block: dict[int, tuple[int, ...]] = {}
        for write in writes:
            block = self._blocks[write[0]]
            by_block[block] = by_block.get(block, ()) + write
        for block, op in by_block.items():
            if op not in self._ops:
                self._ops[op] = self.core.add_op(block, op)
        leaf = self._leaves[writes] = self.core.add_leaf([self._ops[op] for op in by_block.values()])
        self.writes[leaf] = writes
        return leaf

    def _add_outcome(self, tree: int, path: Path, outcome: int) -> None:
        if not self.core.learn(tree, path, outcome):
            raise self._nondeterministic(tree)
        self.journal.append(("outcome", tree, path, outcome))
        if outcome == TRUE:
            self.true.add(tree)

    def _add_bound(self, path: Path) -> None:
        if path not in self.bound_paths:
            self.journal.append(("bound", path))
            self.bound_paths.add(path)

    def _add_checked(self, names: set[str]) -> None:
        self.journal.append(("checked", names))
        self.checked |= names

    def _add_watched(self, number: int, fields: frozenset[int]) -> None:
        self.journal.append(("watched", number, fields))
        self._to_watch[number] = fields
        if not self._leaves:
            self._watched[number] = fields

    # -- evaluation --

    def choose(self, count: int) -> int:
        """Take an option on behalf of the transition under way."""
        option = self._choices.choose(count)
        self._tree.path += (-count, option)
        return option

    def fail(self, name: str) -> None:
        """Note that an assertion failed in the transition under way."""
        if name in self.selection.assertions:
            self._tree.apply(self.shape.failed, _with, (name,))

    def _begin(self, ids: Ids) -> None:
        self._tree.begin(ids)
        for index, function, args in self._reads:
            if function is None:
                self._tree.original(index)
            else:
                self._tree.original_projection(index, function, args)

    def _transition(self, instance: Instance, ids: Ids, branch: list[int] | None) -> list[tuple[Path, int]]:
        declared = self.evaluator.model.transitions[instance.name]
        outcomes = []
        tree = self._tree
        self._choices = Choices(self.evaluator.pause, branch or ())
        previous = set_run(self)
        try:
            for _ in self._choices.paths() if branch is None else (None,):
                self._begin(ids)
                if self.selection.forgives:
                    tree.write(self.shape.failed, frozenset())
                checked.clear()
                try:
                    perform(self.selection.constraints, declared, instance, self._view, self._read_only)
                    with blaming(declared):
                        self._check_steps()
                except NotEnabled as refusal:
                    if isinstance(refusal, BoundReached) and not declared.fault:
                        self._add_bound(tuple(tree.path))
                    outcomes.append((tuple(tree.path), FALSE))
                    continue
                if not checked <= self.checked:
                    self._add_checked(checked - self.checked)
                with blaming(declared):
                    leaf = self._leaf(ids, declared)
                outcomes.append((tuple(tree.path), leaf))
        finally:
            set_run(previous)
        return outcomes

    def _check_steps(self) -> None:
        """Evaluate the step properties on the step made; those that never read what it wrote hold by stuttering."""
        tree = self._tree
        written = {self.parted.owner[index] for index in (*tree.sets, *tree.applied)}
        for number, (prop, instance) in enumerate(self.selection.steps):
            is_concerned = not written.isdisjoint(self._watched.get(number, ()))
            if is_concerned and not answer(prop, instance, self._before, self._read_only):
                tree.apply(self.shape.failed, _with, (prop.name,))

    def _stuttering(self, number: int, ids: Ids) -> list[tuple[Path, int]]:
        """A step property on a step that changes nothing, asked in every state to see which fields it reads there."""
        prop, instance = self.selection.steps[number]
        self._begin(ids)
        if not answer(prop, instance, self._read_only, self._read_only):
            raise ContractError(
                f"{prop.name} is false of a step that changes nothing it reads",
                where=prop.where,
                remedy="a step property must allow stuttering: answer true when nothing changed",
            )
        known, read = self._to_watch.get(number, frozenset()), set(map(self._field_of, self._tree.path[::2]))
        if not read <= known:
            self._add_watched(number, known | read)
        return [(tuple(self._tree.path), TRUE)]

    def _field_of(self, slot: int) -> int:
        """The field of the model's state that a slot is, or is a part or a view of."""
        return self.parted.owner[self.viewed[slot][0] if slot in self.viewed else slot]

    def _leaf(self, ids: Ids, declared: Declared) -> int:
        """The number of the leaf with the writes of the step just made."""
        tree = self._tree
        writes, changes = [], set()
        for index in sorted({*tree.sets, *tree.applied}):
            if index in tree.sets:
                identity = self.number(index, tree.sets[index])
                if index in tree.whole and identity == ids[index]:
                    continue
                write = (index, _core.WRITE_SET, identity)
            else:
                table = self._effect(index, tree.applied[index], ids[index], declared)
                write = (index, _core.WRITE_APPLY, table)
                identity = self._entries[table, ids[index]]
            if identity != ids[index]:
                changes.add((index, identity))
            writes.append(write)
        self._changes.add(frozenset(changes))
        leaf = self._leaves.get(tuple(writes))
        return self._add_leaf(*writes) if leaf is None else leaf

    def _effect(self, index: int, chain: list[Operation], identity: int, declared: Declared) -> int:
        """The table of a chain of operations on a field, with an entry for the value ``identity``."""
        name = (index, tuple((name_of(function), args) for function, args in chain))
        table = self._effects.get(name)
        if table is None:
            table = self._add_effect(*name)
            self._operations[table] = chain, declared
        if (table, identity) not in self._entries:
            value = self.effect_of(index, chain, self.values[index][identity], declared.where)
            self._add_entry(table, identity, self.number(index, value))
        return table

    def _predicate(self, number: int, ids: Ids) -> list[tuple[Path, int]]:
        prop, instance = self.selection.predicates[number]
        self._begin(ids)
        said = answer(prop, instance, self._read_only)
        if said:
            self._changes.add(frozenset())
        return [(tuple(self._tree.path), TRUE if said else FALSE)]

    def _evaluate(self, tree: int, ids: Ids, branch: list[int] | None = None) -> list[tuple[Path, int]]:
        self._changes = set()
        transitions = self.selection.transitions
        if tree < len(transitions):
            return self._transition(transitions[tree], ids, branch)
        number, predicates = tree - len(transitions), len(self.selection.predicates)
        return (
            self._predicate(number, ids)
            if number < predicates
            else self._stuttering(number - predicates, ids)
        )

    def learn(self, tree: int, ids: Ids) -> None:
        """Evaluate an instance, and teach the core every path of it."""
        elsewhere = self._look_elsewhere(tree, ids)
        outcomes = self._evaluate(tree, ids)
        if any(done != {image.changes(ways) for ways in self._changes} for image, done in elsewhere):
            raise singled_out(self._declared(tree).name)
        name = self._declared(tree).name
        self.evaluations[name] = self.evaluations.get(name, 0) + 1
        self.learned += 1
        if not self.latest or self.latest[-1] != ids:
            self.latest.append(ids)
        if self.learned < SURELY_TWICE or self.learned % 64 == 0:
            self._recheck(tree, ids, outcomes)
            if len(self._samples) < SAMPLES:
                self._samples.append((tree, ids, self._reads, outcomes))
        for path, outcome in outcomes:
            self._add_outcome(tree, path, outcome)

    def learn_branch(self, tree: int, ids: Ids, branch: list[int]) -> tuple[Path, int]:
        """Evaluate an instance with fixed options for its choices, and add that one path to the tables."""
        self.evaluator.pause()
        self._look_elsewhere(tree, ids)
        ((path, outcome),) = self._evaluate(tree, ids, branch)
        self._add_outcome(tree, path, outcome)
        return path, outcome

    def apply_write(self, write: Write, identity: int) -> int:
        """Return the id of a field's value after a write that this teacher has evaluated."""
        index, kind, argument = write
        if kind == _core.WRITE_SET:
            return argument
        chain, declared = self._operations[argument]
        with blaming(declared):
            return self._entries[self._effect(index, chain, identity, declared), identity]

    def _look_elsewhere(self, tree: int, ids: Ids) -> list[tuple[Image, set[frozenset[tuple[int, int]]]]]:
        """Run an instance where ids have changed places; what it reads there is read here, too.

        So the same outcome is learned only of states in which it was compared.
        """
        self._reads, reads, elsewhere = [], {}, []
        for image in self._elsewhere:
            there = image.ids(ids)
            outcomes = self._evaluate(image.trees[tree], there)
            elsewhere.append((image, self._changes))
            for path, _ in outcomes:
                for slot, identity in zip(path[::2], path[1::2], strict=True):
                    if slot >= 0 and (image, slot) not in reads:
                        reads[image, slot] = image.read_back(slot, identity, ids)
        self._reads = list(dict.fromkeys(reads.values()))
        return elsewhere

    def _recheck(self, tree: int, ids: Ids, outcomes: list[tuple[Path, int]]) -> None:
        if self._evaluate(tree, ids) != outcomes:
            raise self._nondeterministic(tree)

    def recheck_samples(self) -> None:
        """Run some of the evaluations again: a function that keeps state of its own answers differently."""
        for tree, ids, reads, outcomes in self._samples:
            self._reads = reads
            self._recheck(tree, ids, outcomes)

    def _declared(self, tree: int) -> Declared:
        transitions = self.selection.transitions
        if tree < len(transitions):
            return self.evaluator.model.transitions[transitions[tree].name]
        return (self.selection.predicates + self.selection.steps)[tree - len(transitions)][0]

    def _nondeterministic(self, tree: int) -> ContractError:
        declared = self._declared(tree)
        return ContractError(
            f"{declared.name} gave two different outcomes in the same situation",
            where=declared.where,
            remedy="it must depend on the state and its parameters only: no globals, clocks, randomness or hidden "
            "attributes; use choose() for nondeterminism",
        )

    def hindrance(self, name: str) -> str:
        """The reason why little is learned of a function: the field, or fields, whose values make situations new."""
        asked = {tree for tree, instance in enumerate(self.selection.instances) if instance.name == name}
        values: dict[int, set[Path]] = {}
        situations, begun = set(), set()
        for word, *rest in self.journal:
            if word == "outcome" and rest[0] in asked:
                fields: dict[int, Path] = {}
                begin = None
                for slot, value in zip(rest[1][::2], rest[1][1::2], strict=True):
                    if slot < 0:
                        begin = begin or tuple(fields.values())
                        continue
                    index = self._field_of(slot)
                    fields[index] = (*fields.get(index, ()), slot, value)
                for index, seen in fields.items():
                    values.setdefault(index, set()).add(seen)
                situations.add(tuple(fields.values()))
                begun.add(begin or tuple(fields.values()))
        varied = sorted(values, key=lambda index: -len(values[index]))
        labels = [self.shape.fields[index].label for index in varied]
        if len(values[varied[0]]) > MOSTLY * len(begun):
            what = f"{labels[0]}, which has {len(values[varied[0]]):,} values so far"
        else:
            named = ", ".join(labels[:3]) + (f" and {len(labels) - 3} more" if len(labels) > 3 else "")
            what = f"{named} together, in {len(situations):,} combinations so far"
        return f"reads {what}: little is learned of it"
