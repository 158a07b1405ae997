"""Memoizes model functions as decision trees for the native core.

A function runs on a tracking accessor, which records the slots that it reads, in order and with their values, and the
writes that it makes. The reads become a path of a decision tree and the writes its leaf. The core then handles every
state that agrees on those reads without calling Python.

This is sound if each function is deterministic and depends only on the state and its parameters. That cannot be
proved for Python code, so the builder tests it: it repeats a sample of the evaluations and rejects paths that
contradict each other.
"""

from collections import Counter
from functools import reduce
from itertools import islice
from operator import xor
from typing import TYPE_CHECKING, Any, cast

from zabcheck.checker import _core
from zabcheck.checker.dsl.model_exceptions import is_control_flow
from zabcheck.checker.dsl.primitives import (
    _add_member,
    checked_assertions,
    reached_bound,
    set_step_context,
)
from zabcheck.checker.dsl.values import IdentityCache
from zabcheck.checker.errors import ContractError
from zabcheck.checker.evaluation import ignored_fields
from zabcheck.checker.evaluation.assertion_log import AssertionLog
from zabcheck.checker.evaluation.conjunct_images import NoImageError
from zabcheck.checker.evaluation.conjuncts import ConjunctEvaluator
from zabcheck.checker.evaluation.evaluator import (
    ChoiceEnumerator,
    ReadOnlyAccessor,
    attribute_errors_to,
    evaluate_property,
    try_transition,
)
from zabcheck.checker.evaluation.read_tracking import (
    PreStateAccessor,
    TrackingAccessor,
    ValueInterner,
)
from zabcheck.checker.evaluation.set_choices import StepSelector
from zabcheck.checker.exploration.problem import StopSearch
from zabcheck.checker.native_engine.state_layout import Layout
from zabcheck.checker.native_engine.symmetry_check import SymmetryChecker
from zabcheck.checker.native_engine.value_hashes import ValueHasher
from zabcheck.checker.native_engine.whole_set_reads import WholeSetReads

if TYPE_CHECKING:
    from zabcheck.checker._core import Core
    from zabcheck.checker.dsl.declarations import Declaration, Transition
    from zabcheck.checker.dsl.values import Exact, Id
    from zabcheck.checker.evaluation.conjunct_images import LabeledConjunct
    from zabcheck.checker.evaluation.evaluator import Evaluator
    from zabcheck.checker.evaluation.read_tracking import Operation, StateIds
    from zabcheck.checker.native_engine.set_partitioning import PartitionedSchema

# Flattened (slot, value id) pairs; a choice among n options is (-n, option).
Path = tuple[int, ...]

# A field, then WRITE_SET and a value id, or WRITE_APPLY and a lookup table.
Write = tuple[int, int, int]

# The outcomes of a path that are not leaves. For a transition, FALSE means disabled.
FALSE, TRUE = -1, -2
# The outcome of a transition that `require_bound` disables. Trees and journals hold FALSE, and the path as a bound.
BOUND = -3

# The states that the core explores in the time that Python needs for one new value of a set.
STATES_PER_VALUE = 1000

# An invariant is split in vain if it has needed more evaluations than this, and more than one per state.
MAX_FREE_CONJUNCT_EVALUATIONS = 50_000

# The first evaluations all run twice, later ones occasionally. The samples run once more when the search ends.
ALWAYS_RECHECK_COUNT, MAX_RECHECK_SAMPLES = 256, 512


def _is_sampled(miss_number: int) -> bool:
    return miss_number < ALWAYS_RECHECK_COUNT or miss_number % 64 == 0


class TableBuilder(ValueInterner):
    """Evaluates instances in Python and adds the results to a core's tables.

    Every update is appended to `journal`, whose first record is the `Layout`. Each later record is a tag and the
    arguments of the method ``_add_<tag>``. Checkpoints store the journal, so those methods must keep their names and
    parameters. Trees are numbered in the order transitions, predicates, step properties.
    """

    def __init__(
        self,
        evaluator: Evaluator,
        schema: PartitionedSchema,
        core: Core,
        mappings: list[dict[Id, Id]],
        block_of: list[int],
        layout: Layout,
    ) -> None:
        super().__init__(schema)
        self.partitions = schema
        self.whole_set_reads = WholeSetReads()
        schema.on_assign, schema.on_read_parts = self._add_members, self.whole_set_reads.on_read_parts
        self.evaluator = evaluator
        self.selection = evaluator.selection
        self.core = core
        self.journal: list[tuple[Any, ...]] = [("layout", layout)]
        self.layout = layout
        # By step property: the fields that the leaves assume it reads, and those that it has been seen to read.
        self._watched, self._observed_reads = dict(layout.watched), dict(layout.watched)
        self.evaluations: dict[str, int] = {}
        self.miss_count = 0
        # Names of the assertions that some enabled step has evaluated.
        self.checked_assertions: set[str] = set()
        self._assertion_log = AssertionLog(self.selection)
        self.lift_bound = self._assertion_log.lift_bound
        # The journal's part of `AssertionLog.discarded`.
        self.discarded_failures: set[tuple[str, str]] = set()
        # Predicates that are true in some state.
        self.satisfied_trees: set[int] = set()
        # Paths on which `require_bound` disabled a transition other than a fault.
        self.bound_paths: set[Path] = set()
        # Set if a step that changes only ignored fields may affect fairness; see ignored_fields.affects_fairness.
        self.may_hide_steps = False
        # The (tree, set) pairs for which a step wrote to the set and was then disabled.
        self.discarded_writes: set[tuple[int, int]] = set()
        self._has_recorded_sharing = False
        self._mappings = mappings
        self._block_of = block_of
        self._hasher = ValueHasher(schema, mappings)
        # By field and value id: the 128-bit hashes under all permutations, concatenated.
        self._hashes: dict[tuple[int, int], int] = {}
        self._projection_tables: dict[int, int] = {}
        # By projection slot: the field, the function's name and its arguments.
        self.view_keys: dict[int, tuple[int, str, Exact]] = {}
        self._effect_tables: dict[Any, int] = {}
        self._effect_tables_by_identity = IdentityCache()
        self._effect_entries: dict[tuple[int, int], int] = {}
        self._ops: dict[Any, int] = {}
        self._leaves: dict[Any, int] = {}
        self.leaf_writes: dict[int, tuple[Write, ...]] = {}
        # By lookup table: its field, the operations that fill it, and a transition that uses them.
        self.effect_operations: dict[int, tuple[int, list[Operation], Declaration]] = {}
        self._tracker = TrackingAccessor(self)
        self._state_proxy = self.schema.build_proxy(self._tracker)
        self._read_only_proxy = self.schema.build_proxy(ReadOnlyAccessor(self._tracker))
        self._before_proxy = self.schema.build_proxy(ReadOnlyAccessor(PreStateAccessor(self._tracker)))
        self._choices = ChoiceEnumerator()
        self._conjuncts = ConjunctEvaluator(
            self,
            self._tracker,
            self._read_only_proxy,
            evaluator.poll,
            layout.finely_split,
            is_symmetric=len(mappings) > 1,
        )
        self._selector = StepSelector(
            self, self._tracker, self._state_proxy, self.fail, self.lift_bound, mappings
        )
        # The transitions that have split a `choose` over a set. Their runs are memoized one at a time.
        self.split_steps: set[str] = set()
        # Those with a run that does not commute with the symmetry group, although the whole transition does.
        self._steps_split_in_vain: set[str] = set()
        # The invariants whose conjuncts have each cost as much as the whole.
        self._split_in_vain: set[str] = set()
        # By invariant: the evaluations of conjuncts that depend on `Layout.finely_split`.
        self._fine_evaluations: Counter[str] = Counter()
        self._recheck_samples: list[tuple[int, StateIds, list[int] | None, list[tuple[Path, int]]]] = []
        self.symmetry = SymmetryChecker(self, mappings) if len(mappings) > 1 else None

    def required_layout(self, states: int = 0) -> Layout | None:
        """Return the layout to restart with, or ``None`` if the current one is adequate.

        A restart is necessary if a step property reads a field that the leaves did not watch. It is worthwhile if
        the values of an overfull set have cost more time than the ``states`` states found so far, or if a function
        is split in vain.
        """
        parts = self.partitions.plan_parts(self.values, states // STATES_PER_VALUE)
        budget = max(states, MAX_FREE_CONJUNCT_EVALUATIONS)
        in_vain = self._split_in_vain.union(
            name for name, count in self._fine_evaluations.items() if count > budget
        )
        if not parts and self._observed_reads == self._watched and not (in_vain or self._steps_split_in_vain):
            return None
        return Layout(
            parts or self.layout.parts,
            self._observed_reads,
            finely_split=self.layout.finely_split - in_vain,
            splittable_steps=self.layout.splittable_steps - self._steps_split_in_vain,
        )

    @property
    def unwatched_fields(self) -> set[int]:
        """The fields that some step property reads, although the leaves assume that it does not."""
        return {
            index
            for number, fields in self._observed_reads.items()
            for index in fields.difference(self._watched.get(number, ()))
        }

    # Table updates.

    def replay_journal(self, journal: list[tuple[Any, ...]]) -> None:
        """Apply the updates of an earlier run to a core whose tables are empty."""
        for tag, *arguments in journal[1:]:
            getattr(self, f"_add_{tag}")(*arguments)
        if self.symmetry:  # the earlier run checked them
            self.symmetry.unchecked_results.clear()
            self.symmetry.unchecked_entries.clear()

    def inherit_counters(self, previous_builder: TableBuilder) -> None:
        """Take over the counters and names of the builder whose journal this one is about to replay."""
        self.evaluations = previous_builder.evaluations
        self.miss_count = previous_builder.miss_count
        self.operation_names = previous_builder.operation_names
        self.may_hide_steps = previous_builder.may_hide_steps
        self.split_steps = previous_builder.split_steps & self.layout.splittable_steps
        self._hasher.share_caches(previous_builder._hasher)
        if self.symmetry and previous_builder.symmetry:
            self.symmetry.image_path_count = previous_builder.symmetry.image_path_count

    def inherit_samples(self, previous_builder: TableBuilder) -> None:
        """Take over the recheck samples of a builder that has the same slots and value ids."""
        self._recheck_samples = previous_builder._recheck_samples

    def intern_state(self, state: Exact) -> StateIds:
        """Return the value ids of a state, with its sets split into parts."""
        return super().intern_state(self.partitions.split_state(state))

    def decode_state(self, ids: StateIds) -> Exact:
        """Return the state with these value ids, with the parts of its sets merged."""
        return self.partitions.merge_state(super().decode_state(ids))

    def fingerprint(self, ids: StateIds) -> int:
        """Return the 128-bit fingerprint that the core computes for a state; with symmetry, for its orbit."""
        hashes = reduce(xor, (self._hashes[value] for value in enumerate(ids)))
        return min(hashes >> 128 * permutation & (1 << 128) - 1 for permutation in range(len(self._mappings)))

    def hash_values(self, count: int) -> int:
        """Combine the fingerprints of the first ``count`` values, which depend on class and enum member names."""
        return reduce(xor, islice(self._hashes.values(), count))

    def _add_members(self, representative: int, members: frozenset[Any], part: int) -> None:
        """Assign members of a partitioned set to a part."""
        self.journal.append(("members", representative, members, part))
        self.partitions.assign_members(representative, members, part)

    def _add_value(self, slot: int, value: Any) -> int:
        """Intern a new value. The core also gets the hashes of a field's value, but not of a projection's."""
        if slot < len(self.schema.fields):
            self.journal.append(("value", slot, value))
            hashes = self._hasher.hash_images(slot, value)
            value_id = self.core.add_value(slot, hashes.to_bytes(16 * len(self._mappings), "little"))
            self._hashes[slot, value_id] = hashes
        return super()._add_value(slot, value)

    def _add_view(self, index: int, function: str, args: Exact) -> int:
        """Register a projection of field ``index`` and return its slot."""
        self.journal.append(("view", index, function, args))
        slot = super()._add_view(index, function, args)
        self.view_keys[slot] = index, function, args
        _, self._projection_tables[slot] = self.core.add_projection(index)
        return slot

    def _add_result(self, slot: int, value_id: int, result: Any) -> int:
        """Memoize the result of a projection for one value of its field, and return the result's id."""
        self.journal.append(("result", slot, value_id, result))
        result_id = super()._add_result(slot, value_id, result)
        self.core.set_map(self._projection_tables[slot], value_id, result_id)
        if self.symmetry:
            self.symmetry.unchecked_results.append((slot, value_id))
        return result_id

    def _add_effect(self, index: int, chain: tuple[tuple[str, Exact], ...]) -> int:
        """Create and return the lookup table for a chain of ``apply`` operations on field ``index``."""
        self.journal.append(("effect", index, chain))
        table = self._effect_tables[index, chain] = self.core.add_effect(index)
        return table

    def _add_entry(self, table: int, value_id: int, after: int) -> None:
        """Record that the operations of a lookup table turn the value ``value_id`` into the value ``after``."""
        self.journal.append(("entry", table, value_id, after))
        self._effect_entries[table, value_id] = after
        self.core.set_map(table, value_id, after)
        if self.symmetry:
            self.symmetry.unchecked_entries.append((table, value_id))

    def _add_leaf(self, *writes: Write) -> int:
        """Add a leaf and return its id. Only the core groups writes by block, so a journal fits any grouping."""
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
        """Add a path to a decision tree; raise `ContractError` if it contradicts an earlier path."""
        outcome = FALSE if outcome == BOUND else outcome
        if not self.core.add_path(tree, path, outcome):
            raise self._make_nondeterminism_error(tree)
        self.journal.append(("outcome", tree, path, outcome))
        if outcome == TRUE:
            self.satisfied_trees.add(tree)

    add_path = _add_outcome

    def _add_inherited(self, tree: int, path: Path, outcome: int) -> None:
        """Record an outcome on which a resumed search rests. It stays out of the tree until its images are checked."""
        self.journal.append(("inherited", tree, path, FALSE if outcome == BOUND else outcome))

    def _add_dependencies(self, tree: int, fields: frozenset[int]) -> None:
        """Make the core evaluate a predicate after any change to ``fields``, even if its tree does not read them."""
        self.journal.append(("dependencies", tree, fields))
        self.core.watch_fields(tree, sorted(fields))

    add_dependencies = _add_dependencies

    def _add_bound(self, path: Path) -> None:
        """Record a path that met a false `require_bound`."""
        if path not in self.bound_paths:
            self.journal.append(("bound", path))
            self.bound_paths.add(path)
            self.core.add_bound(path)

    def _add_discarded(self, tree: int, index: int) -> None:
        """Record that a transition wrote to a set and was then disabled, which no path shows."""
        if (tree, index) not in self.discarded_writes:
            self.journal.append(("discarded", tree, index))
            self.discarded_writes.add((tree, index))

    def _add_checked(self, names: set[str]) -> None:
        """Record assertions as evaluated, so that they are not reported as vacuous."""
        self.journal.append(("checked", names))
        self.checked_assertions |= names

    def _add_failure(self, assertion: str, transition: str) -> None:
        """Record that an assertion failed in a step that a guard then disabled."""
        self.journal.append(("failure", assertion, transition))
        self.discarded_failures.add((assertion, transition))

    def _add_shared(self, tree: int) -> None:
        """Record that sharing was possible after an evaluation of ``tree``, which a later run does not repeat."""
        self.journal.append(("shared", tree))
        self._has_recorded_sharing = self.schema.sharing.is_possible = True

    def _add_watched(self, number: int, fields: frozenset[int]) -> None:
        """Record the fields that a step property reads. Once leaves exist, watching them requires a restart."""
        self.journal.append(("watched", number, fields))
        self._observed_reads[number] = fields
        if not self._leaves:
            self._watched[number] = fields

    # Evaluation.

    def choose(self, count: int) -> int:
        """Return the option for a ``choose`` call of the running transition, and record it in the path."""
        option = self._choices.choose(count)
        self._tracker.path += (-count, option)
        return option

    def fail(self, name: str) -> None:
        """Add a failed assertion to the successor state, if that assertion is being checked."""
        if self._assertion_log.record(name):
            self._tracker.apply(self.schema.failed_index, _add_member, (name,))

    def _evaluate_transition(
        self, tree: int, ids: StateIds, branch: list[int] | None, image: LabeledConjunct | None = None
    ) -> list[tuple[Path, int]]:
        """Return the path and outcome of every branch of a transition, or only of the given ``branch`` or ``image``."""
        name, selector = self.selection.transitions[tree].name, self._selector
        is_labeled = bool(self.symmetry) and branch is not None
        outcomes = []
        self._choices = ChoiceEnumerator(self.evaluator.poll, branch or ())
        previous = set_step_context(selector if name in self.layout.splittable_steps else self)
        try:
            for _ in self._choices.iterate_runs() if branch is None else (None,):
                selector.begin(self._choices, image, is_labeled=is_labeled)
                outcome = self._run_step(tree, ids)
                outcomes.append((tuple(self._tracker.path[: selector.abandoned_at]), outcome))
                if selector.has_split_set:
                    self.split_steps.add(name)
        finally:
            set_step_context(previous)
        if self.schema.sharing.is_possible and not self._has_recorded_sharing:
            self._add_shared(tree)
        return outcomes

    def _run_step(self, tree: int, ids: StateIds) -> int:
        """Run a transition with the current choices, and return its leaf, `FALSE` or `BOUND`."""
        instance, tracker, log = self.selection.transitions[tree], self._tracker, self._assertion_log
        log.begin(instance.name)
        declared = self.evaluator.model.transitions[instance.name]
        tracker.begin(ids)
        if self.selection.clears_failed_assertions:
            tracker.write(self.schema.failed_index, frozenset())
        checked_assertions.clear()
        if_disabled = FALSE
        self.whole_set_reads.running = (
            declared.name if declared.name in self.layout.splittable_steps else None
        )
        try:
            try:
                is_enabled = try_transition(
                    self.selection.constraints, declared, instance, self._state_proxy, self._read_only_proxy
                )
            finally:
                self.whole_set_reads.finish_run(tracker.fully_read)
            if is_enabled and not log.is_past_bound:
                with attribute_errors_to(declared):
                    self._check_step_properties()
        except ContractError as error:
            is_enabled = log.excuses(error)
            if not is_enabled and self._selector.abandoned_at is None:
                raise
        if self._selector.abandoned_at is not None:
            self._note_discarded_writes(tree)
            return FALSE
        if reached_bound and declared.name not in self.selection.unreliable:
            self._add_bound(tuple(tracker.path))
            if_disabled = BOUND
        if log.failed and log.finish(is_disabled=not is_enabled):
            self._cut_short(tree)
        elif not is_enabled:
            self._note_discarded_writes(tree)
            for failure in sorted(log.discarded - self.discarded_failures) if log.failed else ():
                self._add_failure(*failure)
            return if_disabled
        if not checked_assertions <= self.checked_assertions:
            self._add_checked(checked_assertions - self.checked_assertions)
        with attribute_errors_to(declared):
            return self._intern_leaf(ids, declared)

    def _note_discarded_writes(self, tree: int) -> None:
        for index in (*self._tracker.assigned, *self._tracker.applied):
            if index in self.partitions.slots:
                self._add_discarded(tree, index)

    def _cut_short(self, tree: int) -> None:
        """Undo the writes of the step just taken, and keep its failed assertions; see `AssertionLog`."""
        tracker, index = self._tracker, self.schema.failed_index
        self._note_discarded_writes(tree)
        tracker.assigned, tracker.applied = {}, {}
        checked_assertions.clear()
        if self.selection.clears_failed_assertions:
            tracker.write(index, frozenset())
        for name in self._assertion_log.failed:
            tracker.apply(index, _add_member, (name,))

    def _check_step_properties(self) -> None:
        """Evaluate the step properties on the step just taken, and record failures in the successor.

        A property that reads none of the written fields sees a stuttering step and is skipped.
        """
        tracker = self._tracker
        written = {self.partitions.owner[index] for index in (*tracker.assigned, *tracker.applied)}
        for number, (prop, instance) in enumerate(self.selection.step_properties):
            is_affected = not written.isdisjoint(self._watched.get(number, ()))
            if is_affected and not evaluate_property(
                prop, instance, self._before_proxy, self._read_only_proxy
            ):
                tracker.apply(self.schema.failed_index, _add_member, (prop.name,))

    def _evaluate_stuttering(self, number: int, ids: StateIds) -> list[tuple[Path, int]]:
        """Evaluate a step property on a stuttering step, to check that it holds and to find the fields it reads."""
        prop, instance = self.selection.step_properties[number]
        self._tracker.begin(ids)
        if not evaluate_property(prop, instance, self._read_only_proxy, self._read_only_proxy):
            raise ContractError(
                f"step {prop.label} is false for a stuttering step",
                where=prop.where,
                remedy="return True if none of the fields that the property reads has changed",
            )
        known = self._observed_reads.get(number, frozenset())
        read = set(map(self.get_field_of, self._tracker.path[::2]))
        if not read <= known:
            self._add_watched(number, known | read)
        return [(tuple(self._tracker.path), TRUE)]

    def get_field_of(self, slot: int) -> int:
        """Return the model's field that a slot reads, directly or through a part or a projection."""
        return self.partitions.owner[self.view_keys[slot][0] if slot in self.view_keys else slot]

    def _intern_leaf(self, ids: StateIds, declared: Transition) -> int:
        """Return the id of the leaf that holds the writes of the step just taken."""
        tracker = self._tracker
        writes, changed = [], []
        for index in sorted({*tracker.assigned, *tracker.applied}):
            if index in tracker.assigned:
                value_id = self.intern(index, tracker.assigned[index])
                if index in tracker.fully_read and value_id == ids[index]:
                    continue
                write = (index, _core.WRITE_SET, value_id)
            else:
                table = self.intern_effect(index, tracker.applied[index], declared)
                write = (index, _core.WRITE_APPLY, table)
                value_id = self._apply_effect(table, ids[index], declared)
            if value_id != ids[index]:
                changed.append(index)
            writes.append(write)
        if ignored_fields.affects_fairness(declared, self._choices.taken):
            # A write to a field that the step did not read may leave other states unchanged.
            self.may_hide_steps |= tracker.fully_read.isdisjoint(changed)
        leaf = self._leaves.get(tuple(writes))
        return self._add_leaf(*writes) if leaf is None else leaf

    def intern_effect(self, index: int, chain: list[Operation], declared: Declaration) -> int:
        """Return the lookup table of a chain of operations on field ``index``."""
        # Arguments are interned, and comparing them by value runs Python code.
        identity = (index, *[(function, *map(id, args)) for function, args in chain])
        if cached := self._effect_tables_by_identity.get(identity):
            return cast("int", cached[0])
        name = (index, tuple([(self.operation_names[function], args) for function, args in chain]))
        table = self._effect_tables.get(name)
        if table is None:
            table = self._add_effect(*name)
        if table not in self.effect_operations:
            self.effect_operations[table] = index, chain, declared
        return self._effect_tables_by_identity.store(identity, table, tuple(chain))

    def _apply_effect(self, table: int, value_id: int, declared: Declaration) -> int:
        """Return a lookup table's entry for ``value_id``, adding it if necessary."""
        if (table, value_id) not in self._effect_entries:
            index, chain, _ = self.effect_operations[table]
            value = self.apply_operations(index, chain, self.values[index][value_id], declared.where)
            self._add_entry(table, value_id, self.intern(index, value))
        return self._effect_entries[table, value_id]

    def _evaluate_predicate(
        self, number: int, ids: StateIds, branch: list[int] | None
    ) -> list[tuple[Path, int]]:
        """Return the single path of a state predicate, or of its conjunct ``branch``, with `TRUE` or `FALSE`."""
        prop, instance = self.selection.predicates[number]
        self._tracker.begin(ids)
        if branch:
            holds = self._conjuncts.evaluate(prop, instance, branch)
        else:
            holds = evaluate_property(prop, instance, self._read_only_proxy)
        return [(tuple(self._tracker.path), TRUE if holds else FALSE)]

    def evaluate(self, tree: int, ids: StateIds, branch: list[int] | None = None) -> list[tuple[Path, int]]:
        """Run the instance of any tree in a state and return its (path, outcome) pairs, without adding them."""
        transitions = self.selection.transitions
        if tree < len(transitions):
            return self._evaluate_transition(tree, ids, branch)
        number, predicates = tree - len(transitions), len(self.selection.predicates)
        return (
            self._evaluate_predicate(number, ids, branch)
            if number < predicates
            else self._evaluate_stuttering(number - predicates, ids)
        )

    def evaluate_image(
        self, tree: int, ids: StateIds, image: LabeledConjunct
    ) -> tuple[list[tuple[Path, int]], LabeledConjunct]:
        """Run the image of a run or a true conjunct; return its outcome and own choices, or raise `NoImageError`."""
        if tree < len(self.selection.transitions):
            try:
                outcomes = self._evaluate_transition(tree, ids, [], image)
            except ContractError as error:  # the check of the whole transition reports it
                raise NoImageError from error
            self._selector.require_image(image)
            return outcomes, self._selector.labeled_choices
        self._tracker.begin(ids)
        self._conjuncts.evaluate_image(self.selection.instances[tree], image)
        return [(tuple(self._tracker.path), TRUE)], self._conjuncts.labeled_choices

    def memoize(self, tree: int, ids: StateIds) -> None:
        """Extend an instance's decision tree to cover a state. A split function runs only where it misses.

        Raises:
            ContractError: The function is not deterministic, or does not commute with the symmetry group.
        """
        if tree < len(self.selection.transitions):
            self._memoize_transition(tree, ids)
            return
        branch = self.core.find_miss(tree, ids)
        if branch == [] and not self._should_split(tree, ids):
            self._memoize_evaluation(tree, ids, None)
            return
        while branch is not None:
            self.evaluator.poll()
            self._memoize_evaluation(tree, ids, branch or [0])
            branch = self.core.find_miss(tree, ids)

    def is_split_step(self, tree: int) -> bool:
        """Return whether a tree is an instance of one of the `split_steps`."""
        transitions = self.selection.transitions
        return tree < len(transitions) and transitions[tree].name in self.split_steps

    def _memoize_transition(self, tree: int, ids: StateIds) -> None:
        if self._fill_entries(tree, ids):
            self._count_miss(tree)
            return
        if not self.is_split_step(tree):
            self._memoize_evaluation(tree, ids, None)
        while self.is_split_step(tree) and (branch := self.core.find_miss(tree, ids)) is not None:
            self.evaluator.poll()
            self._memoize_evaluation(tree, ids, branch)
            self._fill_entries(tree, ids)

    def _fill_entries(self, tree: int, ids: StateIds) -> bool:
        """Add the lookup-table entries that a transition's known paths need in a state; return whether that covers it.

        Most misses are of this kind, such as a familiar message at the head of a new channel value. The transition
        need not run, because it would call the same operations on the same values.
        """
        # A sample is run to test its determinism. With symmetry, one run of a whole transition also fills its images.
        if (self.symmetry and not self.is_split_step(tree)) or _is_sampled(self.miss_count + 1):
            return False
        if not (entries := self.core.list_missing_entries(tree, ids)):
            return False
        # The transition may catch an operation's error, and otherwise reports it. A lookup fails here if the operation
        # is known only from a journal, by its name.
        try:
            while entries:
                for is_effect, number, value_id in entries:
                    if is_effect:
                        self._apply_effect(number, value_id, self.effect_operations[number][2])
                    else:
                        self.project_slot(number, value_id)
                entries = self.core.list_missing_entries(tree, ids)
        except BaseException as error:  # see above
            if is_control_flow(error):
                raise
            entries = None
        self._check_new_entries()
        return entries is not None

    def _should_split(self, tree: int, ids: StateIds) -> bool:
        """Decide whether an empty tree memoizes conjuncts."""
        number, predicates = tree - len(self.selection.transitions), self.selection.predicates
        if not 0 <= number < len(predicates) or self.core.has_paths(tree):
            return False
        return self._conjuncts.should_split(*predicates[number], ids)

    def _memoize_evaluation(self, tree: int, ids: StateIds, branch: list[int] | None) -> None:
        """Evaluate an instance, or one branch of a split instance, and add the paths."""
        try:
            outcomes = self.evaluate(tree, ids, branch)
            self._count_miss(tree)
            if _is_sampled(self.miss_count):
                self._recheck(tree, ids, branch, outcomes)
                if len(self._recheck_samples) < MAX_RECHECK_SAMPLES:
                    self._recheck_samples.append((tree, ids, branch, outcomes))
            if branch and tree >= len(self.selection.transitions):
                self._memoize_conjunct(tree, ids, outcomes)
            elif self.symmetry:
                self._memoize_with_images(self.symmetry, tree, ids, branch, outcomes)
            else:
                for path, outcome in outcomes:
                    self._add_outcome(tree, path, outcome)
        except StopSearch:
            self._check_new_entries()  # the journal is about to be cached
            raise
        self._check_new_entries()

    def _memoize_with_images(
        self,
        symmetry: SymmetryChecker,
        tree: int,
        ids: StateIds,
        branch: list[int] | None,
        outcomes: list[tuple[Path, int]],
    ) -> None:
        """Add the outcomes of the whole instance, or of the run of a split step, that has just been evaluated."""
        if branch is None:
            # If this evaluation has split the step, each of its paths would get the reads of all the others.
            if not self.is_split_step(tree):
                symmetry.add_outcomes(tree, ids, outcomes)
        elif not symmetry.add_branch(tree, ids, outcomes, self._selector.labeled_choices):
            symmetry.add_outcomes(tree, ids, self.evaluate(tree, ids))
            self._steps_split_in_vain.add(self.get_declaration(tree).name)

    def _memoize_conjunct(self, tree: int, ids: StateIds, outcomes: list[tuple[Path, int]]) -> None:
        """Add the outcome of the conjunct that has just been evaluated."""
        ((path, outcome),), conjuncts = outcomes, self._conjuncts
        name, is_in_vain = self.get_declaration(tree).name, conjuncts.has_read_split_set
        self._fine_evaluations[name] += bool(self.symmetry) or conjuncts.has_split_set
        if not self.symmetry:
            self._add_outcome(tree, path, outcome)
        elif conjuncts.used_original or not self.symmetry.add_branch(
            tree, ids, outcomes, conjuncts.labeled_choices
        ):
            self.symmetry.add_with_whole_invariant(tree, ids, outcomes)
            is_in_vain = True
        if is_in_vain and outcome == TRUE:
            self._split_in_vain.add(name)

    def _check_new_entries(self) -> None:
        if self.symmetry:
            self.symmetry.check_new_entries()

    def _count_miss(self, tree: int) -> None:
        name = self.get_declaration(tree).name
        self.evaluations[name] = self.evaluations.get(name, 0) + 1
        self.miss_count += 1

    def memoize_branch(self, tree: int, ids: StateIds, branch: list[int]) -> tuple[Path, int]:
        """Evaluate an instance with fixed options for its choices, and record that one path.

        The state need not be reachable, so its symmetric images are not evaluated.
        """
        self.evaluator.poll()
        ((path, outcome),) = self.evaluate(tree, ids, branch)
        (self._add_inherited if self.symmetry else self._add_outcome)(tree, path, outcome)
        return path, outcome

    def list_writes(self, outcomes: tuple[int, ...]) -> list[tuple[Write, ...]]:
        """Return the writes of each outcome other than `FALSE` and `BOUND`."""
        return [self.leaf_writes.get(outcome, ()) for outcome in outcomes if outcome not in (FALSE, BOUND)]

    @staticmethod
    def has_bound(outcomes: list[tuple[Path, int]]) -> bool:
        """Return whether `require_bound` disabled a branch of an evaluation."""
        return any(outcome == BOUND for _, outcome in outcomes)

    def apply_write(self, write: Write, value_id: int) -> int:
        """Return the id of a field's value after a write that this builder has evaluated."""
        _, kind, argument = write
        if kind == _core.WRITE_SET:
            return argument
        declared = self.effect_operations[argument][2]
        with attribute_errors_to(declared):
            return self._apply_effect(argument, value_id, declared)

    def _recheck(
        self, tree: int, ids: StateIds, branch: list[int] | None, outcomes: list[tuple[Path, int]]
    ) -> None:
        """Repeat an evaluation and raise `ContractError` unless it yields the same ``outcomes``."""
        if self.evaluate(tree, ids, branch) != outcomes:
            raise self._make_nondeterminism_error(tree)

    def recheck_samples(self) -> None:
        """Repeat the sampled evaluations, to detect a function whose result depends on hidden state."""
        for sample in self._recheck_samples:
            self._recheck(*sample)

    def get_declaration(self, tree: int) -> Declaration:
        """Return the transition or property to which a decision tree belongs."""
        transitions = self.selection.transitions
        if tree < len(transitions):
            return self.evaluator.model.transitions[transitions[tree].name]
        return (self.selection.predicates + self.selection.step_properties)[tree - len(transitions)][0]

    def _make_nondeterminism_error(self, tree: int) -> ContractError:
        declared = self.get_declaration(tree)
        return ContractError(
            f"{declared.label} is not deterministic: it behaved differently after reading the same values",
            where=declared.where,
            remedy="use choose() for nondeterminism, and do not read mutable globals, clocks or random numbers",
        )
