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
from zabcheck.checker.dsl.primitives import (
    BoundReached,
    NotEnabled,
    _add_member,
    checked_assertions,
    set_step_context,
)
from zabcheck.checker.errors import ContractError
from zabcheck.checker.evaluation.evaluator import (
    ChoiceEnumerator,
    ReadOnlyAccessor,
    attribute_errors_to,
    evaluate_property,
    run_transition,
)
from zabcheck.checker.evaluation.read_tracking import (
    PreStateAccessor,
    TrackingAccessor,
    ValueInterner,
    get_operation_name,
)
from zabcheck.checker.evaluation.symmetry import (
    InternedPermutation,
    make_asymmetry_error,
    select_test_permutations,
)

if TYPE_CHECKING:
    from zabcheck.checker._core import Core
    from zabcheck.checker.dsl.model import Declaration, Instance
    from zabcheck.checker.dsl.values import Exact, Id
    from zabcheck.checker.evaluation.evaluator import Evaluator
    from zabcheck.checker.evaluation.read_tracking import Operation, StateIds
    from zabcheck.checker.evaluation.symmetry import FieldRead
    from zabcheck.checker.native_engine.set_partitioning import PartitionedSchema
    from zabcheck.checker.native_engine.state_layout import Layout

Path = tuple[int, ...]
"""Flattened (slot, value id) pairs; a choice among n options is (-n, option)."""

Write = tuple[int, int, int]
"""A field, then `WRITE_SET` and a value id, or `WRITE_APPLY` and a lookup table."""

FALSE, TRUE = -1, -2
"""Outcomes of a path that are not leaves: disabled or false, and true."""

DOMINANT_FIELD_SHARE = 0.3
"""A field with values for more than this share of the situations of a function is what makes them new."""
STATES_PER_VALUE, EXPECTED_SET_VALUES = 1000, 100
"""States that the core explores while Python learns of one value; and values that a set is always expected to get."""
RECENT_STATE_COUNT = 32
"""States that were learned of last, by which the cost of plain Python is measured."""

ALWAYS_RECHECK_COUNT, MAX_RECHECK_SAMPLES = 256, 512
"""So many evaluations at first are run twice, later ones now and then; so many are run again at the end."""


class TableBuilder(ValueInterner):
    """Evaluates instances on states given by the numbers of their values, and teaches a core what came out.

    What the core is taught, and so what a later run can teach it again, is the journal: the `Layout`, and then the
    methods `_add_…` with their arguments. Trees are numbered: transitions, predicates, step properties.
    """

    def __init__(
        self,
        evaluator: Evaluator,
        shape: PartitionedSchema,
        core: Core,
        mappings: list[dict[Id, Id]],
        blocks: list[int],
        layout: Layout,
    ) -> None:
        super().__init__(shape)
        self.partitions = shape
        shape.on_assign = self._add_members
        self.evaluator = evaluator
        self.selection = evaluator.selection
        self.core = core
        self.journal: list[tuple[Any, ...]] = [("layout", layout)]
        self.layout = layout
        self._watched, self._observed_reads = dict(layout.watched), dict(layout.watched)
        """the fields that step properties read, as the leaves rely on it, and as it is known by now"""
        self.evaluations: dict[str, int] = {}
        self.miss_count = 0
        self.recent_states: deque[StateIds] = deque(maxlen=RECENT_STATE_COUNT)
        self.checked_assertions: set[str] = set()
        """names of the assertions that enabled steps have checked"""
        self.satisfied_trees: set[int] = set()
        """the trees of predicates that are true in some state"""
        self.bound_paths: set[Path] = set()
        """the paths on which `require_bound` disabled a transition that is no fault"""
        self._mappings = mappings
        self._symmetric_images = [
            InternedPermutation(self, self.selection, mapping)
            for mapping in select_test_permutations(mappings)
        ]
        self._forced_reads: list[FieldRead] = []
        """fields and views to read before a function is run, since it reads them where ids have changed places"""
        self._last_changes: set[frozenset[tuple[int, int]]] = set()
        """for each way to take the step that was run last, the fields that it changes with their new value"""
        self._block_of = blocks
        self._permuted_keys = [
            [self.schema.fields[i].key for i in self.schema.permute_fields(mapping)] for mapping in mappings
        ]
        self._hashes: dict[tuple[int, int], int] = {}
        """by field and value, its hashes under all permutations, side by side"""
        self._projection_tables: dict[int, int] = {}
        self._effect_tables: dict[Any, int] = {}
        self._effect_entries: dict[tuple[int, int], int] = {}
        self._ops: dict[Any, int] = {}
        self._leaves: dict[Any, int] = {}
        self.leaf_writes: dict[int, tuple[Write, ...]] = {}
        """by leaf"""
        self._operations: dict[int, tuple[list[Operation], Declaration]] = {}
        """by lookup table: the operations that fill it, and a transition that uses them"""
        self._tracker = TrackingAccessor(self)
        self._state_proxy = self.schema.build_proxy(self._tracker)
        self._read_only_proxy = self.schema.build_proxy(ReadOnlyAccessor(self._tracker))
        self._before_proxy = self.schema.build_proxy(ReadOnlyAccessor(PreStateAccessor(self._tracker)))
        self._choices = ChoiceEnumerator()
        self._recheck_samples: list[tuple[int, StateIds, list[FieldRead], list[tuple[Path, int]]]] = []

    def required_layout(self, states: int = 0) -> Layout | None:
        """The layout to begin anew with, if a set needs more fields, or a step property was not shown all it reads.

        A set that has had few values in so many ``states`` is not worth that.
        """
        values = max((len(self.values[slots[-1]]) for slots in self.partitions.slots.values()), default=0)
        parts = (
            self.partitions.required_parts
            if (values + EXPECTED_SET_VALUES) * STATES_PER_VALUE > states
            else {}
        )
        if not parts and self._observed_reads == self._watched:
            return None
        return replace(self.layout, parts=parts or self.layout.parts, watched=self._observed_reads, blocks=())

    # -- what the core is taught --

    def replay_journal(self, journal: list[tuple[Any, ...]]) -> None:
        """Teach the core, which must be new, what an earlier run learned."""
        for word, *rest in journal[1:]:
            getattr(self, f"_add_{word}")(*rest)

    def inherit_counters(self, earlier: TableBuilder) -> None:
        """Count on from a teacher whose journal this one was taught."""
        self.evaluations, self.miss_count, self._recheck_samples = (
            earlier.evaluations,
            earlier.miss_count,
            earlier._recheck_samples,
        )

    def intern_state(self, state: Exact) -> StateIds:
        """The numbers of a state's values."""
        return super().intern_state(self.partitions.split_state(state))

    def decode_state(self, ids: StateIds) -> Exact:
        """The state whose values have these numbers."""
        return self.partitions.merge_state(super().decode_state(ids))

    def fingerprint(self, ids: StateIds) -> int:
        """The number by which the core tells a state from others; with symmetry, its orbit from others."""
        sums = reduce(xor, (self._hashes[value] for value in enumerate(ids)))
        return min(sums >> 128 * place & (1 << 128) - 1 for place in range(len(self._mappings)))

    def hash_values(self, count: int) -> int:
        """Combine the fingerprints of the first ``count`` values, which depend on class and enum member names."""
        return reduce(xor, islice(self._hashes.values(), count))

    def _add_members(self, family: int, members: frozenset[Any], number: int) -> None:
        self.journal.append(("members", family, members, number))
        self.partitions.assign_members(family, members, number)

    def _add_value(self, slot: int, value: Any) -> int:
        if slot < len(self.schema.fields):
            self.journal.append(("value", slot, value))
            hashes = b"".join(
                self.partitions.hash_value(keys[slot], slot, value, mapping).to_bytes(16, "little")
                for keys, mapping in zip(self._permuted_keys, self._mappings, strict=True)
            )
            self._hashes[slot, self.core.add_value(slot, hashes)] = int.from_bytes(hashes, "little")
        return super()._add_value(slot, value)

    def _add_view(self, index: int, function: str, args: Exact) -> int:
        self.journal.append(("view", index, function, args))
        slot = super()._add_view(index, function, args)
        _, self._projection_tables[slot] = self.core.add_projection(index)
        return slot

    def _add_result(self, slot: int, identity: int, result: Any) -> int:
        self.journal.append(("result", slot, identity, result))
        number = super()._add_result(slot, identity, result)
        self.core.set_map(self._projection_tables[slot], identity, number)
        return number

    def _add_effect(self, index: int, chain: tuple[tuple[str, Exact], ...]) -> int:
        self.journal.append(("effect", index, chain))
        table = self._effect_tables[index, chain] = self.core.add_apply(index)
        return table

    def _add_entry(self, table: int, identity: int, after: int) -> None:
        self.journal.append(("entry", table, identity, after))
        self._effect_entries[table, identity] = after
        self.core.set_map(table, identity, after)

    def _add_leaf(self, *writes: Write) -> int:
        """The core has the writes to each block as one operation; the journal fits any choice of blocks."""
        self.journal.append(("leaf", *writes))
        by_block: dict[int, tuple[int, ...]] = {}
        for write in writes:
            block = self._block_of[write[0]]
            by_block[block] = by_block.get(block, ()) + write
        for block, op in by_block.items():
            if op not in self._ops:
                self._ops[op] = self.core.add_op(block, op)
        leaf = self._leaves[writes] = self.core.add_leaf([self._ops[op] for op in by_block.values()])
        self.leaf_writes[leaf] = writes
        return leaf

    def _add_outcome(self, tree: int, path: Path, outcome: int) -> None:
        if not self.core.learn(tree, path, outcome):
            raise self._make_nondeterminism_error(tree)
        self.journal.append(("outcome", tree, path, outcome))
        if outcome == TRUE:
            self.satisfied_trees.add(tree)

    def _add_bound(self, path: Path) -> None:
        if path not in self.bound_paths:
            self.journal.append(("bound", path))
            self.bound_paths.add(path)

    def _add_checked(self, names: set[str]) -> None:
        self.journal.append(("checked", names))
        self.checked_assertions |= names

    def _add_watched(self, number: int, fields: frozenset[int]) -> None:
        self.journal.append(("watched", number, fields))
        self._observed_reads[number] = fields
        if not self._leaves:
            self._watched[number] = fields

    # -- evaluation --

    def choose(self, count: int) -> int:
        """Take an option on behalf of the transition under way."""
        option = self._choices.choose(count)
        self._tracker.path += (-count, option)
        return option

    def fail(self, name: str) -> None:
        """Note that an assertion failed in the transition under way."""
        if name in self.selection.assertions:
            self._tracker.apply(self.schema.failed_index, _add_member, (name,))

    def _start_tracking(self, ids: StateIds) -> None:
        self._tracker.begin(ids)
        for index, function, args in self._forced_reads:
            if function is None:
                self._tracker.read_original(index)
            else:
                self._tracker.project_original(index, function, args)

    def _evaluate_transition(
        self, instance: Instance, ids: StateIds, branch: list[int] | None
    ) -> list[tuple[Path, int]]:
        declared = self.evaluator.model.transitions[instance.name]
        outcomes = []
        tree = self._tracker
        self._choices = ChoiceEnumerator(self.evaluator.poll, branch or ())
        previous = set_step_context(self)
        try:
            for _ in self._choices.iterate_runs() if branch is None else (None,):
                self._start_tracking(ids)
                if self.selection.clears_failed_assertions:
                    tree.write(self.schema.failed_index, frozenset())
                checked_assertions.clear()
                try:
                    run_transition(
                        self.selection.constraints,
                        declared,
                        instance,
                        self._state_proxy,
                        self._read_only_proxy,
                    )
                    with attribute_errors_to(declared):
                        self._check_step_properties()
                except NotEnabled as refusal:
                    if isinstance(refusal, BoundReached) and not declared.fault:
                        self._add_bound(tuple(tree.path))
                    outcomes.append((tuple(tree.path), FALSE))
                    continue
                if not checked_assertions <= self.checked_assertions:
                    self._add_checked(checked_assertions - self.checked_assertions)
                with attribute_errors_to(declared):
                    leaf = self._intern_leaf(ids, declared)
                outcomes.append((tuple(tree.path), leaf))
        finally:
            set_step_context(previous)
        return outcomes

    def _check_step_properties(self) -> None:
        """Evaluate the step properties on the step made; those that never read what it wrote hold by stuttering."""
        tree = self._tracker
        written = {self.partitions.owner[index] for index in (*tree.assigned, *tree.applied)}
        for number, (prop, instance) in enumerate(self.selection.step_properties):
            is_concerned = not written.isdisjoint(self._watched.get(number, ()))
            if is_concerned and not evaluate_property(
                prop, instance, self._before_proxy, self._read_only_proxy
            ):
                tree.apply(self.schema.failed_index, _add_member, (prop.name,))

    def _evaluate_stuttering(self, number: int, ids: StateIds) -> list[tuple[Path, int]]:
        """A step property on a step that changes nothing, asked in every state to see which fields it reads there."""
        prop, instance = self.selection.step_properties[number]
        self._start_tracking(ids)
        if not evaluate_property(prop, instance, self._read_only_proxy, self._read_only_proxy):
            raise ContractError(
                f"{prop.name} is false of a step that changes nothing it reads",
                where=prop.where,
                remedy="a step property must allow stuttering: answer true when nothing changed",
            )
        known, read = (
            self._observed_reads.get(number, frozenset()),
            set(map(self._field_of, self._tracker.path[::2])),
        )
        if not read <= known:
            self._add_watched(number, known | read)
        return [(tuple(self._tracker.path), TRUE)]

    def _field_of(self, slot: int) -> int:
        """The field of the model's state that a slot is, or is a part or a view of."""
        return self.partitions.owner[self.projections[slot][0] if slot in self.projections else slot]

    def _intern_leaf(self, ids: StateIds, declared: Declaration) -> int:
        """The number of the leaf with the writes of the step just made."""
        tree = self._tracker
        writes, changes = [], set()
        for index in sorted({*tree.assigned, *tree.applied}):
            if index in tree.assigned:
                identity = self.intern(index, tree.assigned[index])
                if index in tree.fully_read and identity == ids[index]:
                    continue
                write = (index, _core.WRITE_SET, identity)
            else:
                table = self._intern_effect(index, tree.applied[index], ids[index], declared)
                write = (index, _core.WRITE_APPLY, table)
                identity = self._effect_entries[table, ids[index]]
            if identity != ids[index]:
                changes.add((index, identity))
            writes.append(write)
        self._last_changes.add(frozenset(changes))
        leaf = self._leaves.get(tuple(writes))
        return self._add_leaf(*writes) if leaf is None else leaf

    def _intern_effect(self, index: int, chain: list[Operation], identity: int, declared: Declaration) -> int:
        """The table of a chain of operations on a field, with an entry for the value ``identity``."""
        name = (index, tuple((get_operation_name(function), args) for function, args in chain))
        table = self._effect_tables.get(name)
        if table is None:
            table = self._add_effect(*name)
            self._operations[table] = chain, declared
        if (table, identity) not in self._effect_entries:
            value = self.apply_operations(index, chain, self.values[index][identity], declared.where)
            self._add_entry(table, identity, self.intern(index, value))
        return table

    def _evaluate_predicate(self, number: int, ids: StateIds) -> list[tuple[Path, int]]:
        prop, instance = self.selection.predicates[number]
        self._start_tracking(ids)
        said = evaluate_property(prop, instance, self._read_only_proxy)
        if said:
            self._last_changes.add(frozenset())
        return [(tuple(self._tracker.path), TRUE if said else FALSE)]

    def _evaluate(self, tree: int, ids: StateIds, branch: list[int] | None = None) -> list[tuple[Path, int]]:
        self._last_changes = set()
        transitions = self.selection.transitions
        if tree < len(transitions):
            return self._evaluate_transition(transitions[tree], ids, branch)
        number, predicates = tree - len(transitions), len(self.selection.predicates)
        return (
            self._evaluate_predicate(number, ids)
            if number < predicates
            else self._evaluate_stuttering(number - predicates, ids)
        )

    def memoize(self, tree: int, ids: StateIds) -> None:
        """Evaluate an instance, and teach the core every path of it."""
        elsewhere = self._evaluate_symmetric_images(tree, ids)
        outcomes = self._evaluate(tree, ids)
        if any(
            done != {image.permute_changes(ways) for ways in self._last_changes} for image, done in elsewhere
        ):
            raise make_asymmetry_error(self._declaration_of(tree).name)
        name = self._declaration_of(tree).name
        self.evaluations[name] = self.evaluations.get(name, 0) + 1
        self.miss_count += 1
        if not self.recent_states or self.recent_states[-1] != ids:
            self.recent_states.append(ids)
        if self.miss_count < ALWAYS_RECHECK_COUNT or self.miss_count % 64 == 0:
            self._recheck(tree, ids, outcomes)
            if len(self._recheck_samples) < MAX_RECHECK_SAMPLES:
                self._recheck_samples.append((tree, ids, self._forced_reads, outcomes))
        for path, outcome in outcomes:
            self._add_outcome(tree, path, outcome)

    def memoize_branch(self, tree: int, ids: StateIds, branch: list[int]) -> tuple[Path, int]:
        """Evaluate an instance with fixed options for its choices, and add that one path to the tables."""
        self.evaluator.poll()
        self._evaluate_symmetric_images(tree, ids)
        ((path, outcome),) = self._evaluate(tree, ids, branch)
        self._add_outcome(tree, path, outcome)
        return path, outcome

    def apply_write(self, write: Write, identity: int) -> int:
        """Return the id of a field's value after a write that this teacher has evaluated."""
        index, kind, argument = write
        if kind == _core.WRITE_SET:
            return argument
        chain, declared = self._operations[argument]
        with attribute_errors_to(declared):
            return self._effect_entries[self._intern_effect(index, chain, identity, declared), identity]

    def _evaluate_symmetric_images(
        self, tree: int, ids: StateIds
    ) -> list[tuple[InternedPermutation, set[frozenset[tuple[int, int]]]]]:
        """Run an instance where ids have changed places; what it reads there is read here, too.

        So the same outcome is learned only of states in which it was compared.
        """
        self._forced_reads, reads, elsewhere = [], {}, []
        for image in self._symmetric_images:
            there = image.permute_state(ids)
            outcomes = self._evaluate(image.instance_map[tree], there)
            elsewhere.append((image, self._last_changes))
            for path, _ in outcomes:
                for slot, identity in zip(path[::2], path[1::2], strict=True):
                    if slot >= 0 and (image, slot) not in reads:
                        reads[image, slot] = image.find_read_preimage(slot, identity, ids)
        self._forced_reads = list(dict.fromkeys(reads.values()))
        return elsewhere

    def _recheck(self, tree: int, ids: StateIds, outcomes: list[tuple[Path, int]]) -> None:
        if self._evaluate(tree, ids) != outcomes:
            raise self._make_nondeterminism_error(tree)

    def recheck_samples(self) -> None:
        """Run some of the evaluations again: a function that keeps state of its own answers differently."""
        for tree, ids, reads, outcomes in self._recheck_samples:
            self._forced_reads = reads
            self._recheck(tree, ids, outcomes)

    def _declaration_of(self, tree: int) -> Declaration:
        transitions = self.selection.transitions
        if tree < len(transitions):
            return self.evaluator.model.transitions[transitions[tree].name]
        return (self.selection.predicates + self.selection.step_properties)[tree - len(transitions)][0]

    def _make_nondeterminism_error(self, tree: int) -> ContractError:
        declared = self._declaration_of(tree)
        return ContractError(
            f"{declared.name} gave two different outcomes in the same situation",
            where=declared.where,
            remedy="it must depend on the state and its parameters only: no globals, clocks, randomness or hidden "
            "attributes; use choose() for nondeterminism",
        )

    def explain_miss_rate(self, name: str) -> str:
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
        labels = [self.schema.fields[index].label for index in varied]
        if len(values[varied[0]]) > DOMINANT_FIELD_SHARE * len(begun):
            what = f"{labels[0]}, which has {len(values[varied[0]]):,} values so far"
        else:
            named = ", ".join(labels[:3]) + (f" and {len(labels) - 3} more" if len(labels) > 3 else "")
            what = f"{named} together, in {len(situations):,} combinations so far"
        return f"reads {what}: little is learned of it"
