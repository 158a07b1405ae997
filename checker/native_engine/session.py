"""Pairs the C core with its table builder."""

from array import array
from collections.abc import Container, Iterator
from contextlib import suppress
from dataclasses import replace
from functools import cached_property, partial
from itertools import pairwise
from typing import TYPE_CHECKING, Any

from zabcheck.checker import _core
from zabcheck.checker.counterexample.builder import ReplayError
from zabcheck.checker.counterexample.failure import attach_path
from zabcheck.checker.dsl.declarations import PropertyKind
from zabcheck.checker.errors import SHAPE_ERRORS, UsageError
from zabcheck.checker.evaluation.evaluator import PathStep
from zabcheck.checker.evaluation.symmetry import build_symmetry_group, has_symmetric_initial_states
from zabcheck.checker.exploration.watchdog import raise_if_preempted
from zabcheck.checker.native_engine import block_selection
from zabcheck.checker.native_engine.distributed_core import EDGE_LOG_KEY_MASK, DistributedCore
from zabcheck.checker.native_engine.journal_migration import migrate_journal
from zabcheck.checker.native_engine.memory_budget import MemoryBudget
from zabcheck.checker.native_engine.mpi import MpiWorld
from zabcheck.checker.native_engine.persistence.cache import TABLES
from zabcheck.checker.native_engine.persistence.journal_validation import get_layout, validate_records
from zabcheck.checker.native_engine.persistence.tables import load_tables, make_table_key, store_tables
from zabcheck.checker.native_engine.set_partitioning import PartitionedSchema
from zabcheck.checker.native_engine.state_layout import Layout
from zabcheck.checker.native_engine.table_builder import TableBuilder

if TYPE_CHECKING:
    from zabcheck.checker.evaluation.evaluator import State
    from zabcheck.checker.evaluation.read_tracking import StateIds
    from zabcheck.checker.exploration.problem import Problem, SearchStats

# The PREDICATE_* codes of csrc/bindings/module.c.
CORE_PROPERTY_KINDS = {
    PropertyKind.INVARIANT: 0,
    PropertyKind.STEP: 0,
    PropertyKind.GOAL: 1,
    PropertyKind.FINAL: 2,
    PropertyKind.RECOVERY: 3,
    PropertyKind.EVENTUALLY: 3,
}

# The paths for symmetric images that retain as much memory as the budget reserves for one evaluation.
IMAGE_PATHS_PER_EVALUATION = 3


class NativeSession:
    """A native core and the `TableBuilder` that fills its tables, for one problem and one state layout."""

    def __init__(
        self, problem: Problem, layout: Layout | None = None, budget: MemoryBudget | None = None
    ) -> None:
        layout = layout or Layout(
            finely_split=frozenset(prop.name for prop, _ in problem.selection.predicates),
            splittable_steps=frozenset(
                t.name for t in problem.model.transitions.values() if not t.is_shipped
            ),
        )
        self.problem = problem
        options = problem.options
        self.mappings = build_symmetry_group(problem.evaluator, symmetry=options.symmetry)
        if options.store == "exact" and options.symmetry:
            raise UsageError(
                "--symmetry cannot be combined with --store exact",
                hint="omit one of them; symmetry reduction stores fingerprints",
            )
        schema = PartitionedSchema(problem.schema, layout.parts, self.mappings)
        records: dict[Any, int] = {}
        self._record_of = [records.setdefault(f.block, len(records)) for f in schema.fields]
        block_of = [layout.blocks[record] if layout.blocks else record for record in self._record_of]
        selection = problem.selection
        world = MpiWorld.current
        make_core: Any = partial(DistributedCore, world) if world else _core.Core
        # The search treats triggers as goals, because a property that is never triggered needs no liveness graph.
        triggers = {liveness.when for liveness in selection.liveness_instances}
        kinds = [
            CORE_PROPERTY_KINDS[PropertyKind.GOAL if number in triggers else prop.kind]
            for number, (prop, _) in enumerate(selection.predicates + selection.step_properties)
        ]
        try:
            core = make_core(
                block_of,
                len(selection.transitions),
                kinds,
                len(self.mappings),
                options.workers,
                options.store == "exact",
                options.symmetry,
                schema.failed_index,
            )
        except OverflowError as error:
            raise UsageError(str(error), hint="lower the bounds, or use --engine interpreted") from error
        self.core: _core.Core = core
        # The same object as `core` under MPI, otherwise None.
        self.distributed: DistributedCore | None = core if world else None
        # The part of `core` that runs in this process.
        self.local_core: _core.Core = core.local_shard if world else core
        self.builder = TableBuilder(problem.evaluator, schema, self.core, self.mappings, block_of, layout)
        self._budget = budget or MemoryBudget(options.limits.memory)
        self._committed_records = 0
        # The tree and the state of the miss that is being resolved.
        self.current_miss: tuple[int, StateIds] | None = None

    def with_layout(self, layout: Layout | None) -> NativeSession:
        """Return an empty session for the same problem and memory budget, to replace this one."""
        return NativeSession(self.problem, layout, self._budget)

    def migrate(self, layout: Layout) -> NativeSession:
        """Return a session that splits more sets or watches more fields, with the evaluations that remain valid.

        Its search must start from the initial states: fingerprints depend on which sets are split.
        """
        self.builder.recheck_samples()
        session = self.with_layout(layout)
        session.builder.inherit_counters(self.builder)
        session.initialize_tables(
            migrate_journal(self.builder, session.builder, self.mappings), is_partial=True
        )
        return session

    def regroup(self, layout: Layout) -> NativeSession | None:
        """Return a session that continues this search with other blocks, or ``None`` if memory does not suffice.

        Call this between levels. This session is intact until the new core calls ``take_fingerprints``.
        """
        bytes_for_both_cores = self._budget.bytes_for_core(2 * self._retained_evaluations)
        if bytes_for_both_cores < self.local_core.statistics()["allocated"]:
            return None
        session = self.with_layout(layout)
        session.builder.inherit_counters(self.builder)
        session.builder.inherit_samples(self.builder)
        session.initialize_tables(self.builder.journal)
        return session if session.core.copy_search(self.core, bytes_for_both_cores) else None

    @cached_property
    def table_key(self) -> str | None:
        """The cache key of the tables; ``None`` for users' models and with ``--no-cache``."""
        return make_table_key(self.problem) if self.problem.options.cache else None

    def load_cache(self) -> tuple[NativeSession, list[tuple[Any, ...]], int]:
        """Return a session with the cached layout, the cached journal and the state count of the cached run.

        If nothing valid is cached, return this session, an empty journal and 0.
        """
        if not self.table_key:
            return self, [], 0
        journal, states = load_tables(self.problem, self.table_key)
        with suppress(UsageError, *SHAPE_ERRORS):
            session = NativeSession(self.problem, get_layout(journal))
            validate_records(journal, session.builder)
            self.problem.cache_entry = TABLES.locate(self.table_key)
            return session, journal, states
        return self, [], 0

    def propose_blocks(self, level_sizes: list[int]) -> Layout | None:
        """Return a layout whose grouping into blocks is worth the change, or ``None``. Call between levels."""
        layout, unmerged = self.builder.layout, tuple(range(max(self._record_of) + 1))
        statistics = self.core.statistics()
        states = statistics["states"]
        if layout.blocks:
            should_undo = layout.blocks != unmerged and block_selection.has_too_many_rows(
                statistics["rows"], states
            )
            return replace(layout, blocks=unmerged) if should_undo else None
        threshold = (
            block_selection.SELECT_AFTER_STATES + block_selection.STATES_PER_IMAGE_PATH * self._image_paths
        )
        if not (
            states - level_sizes[-1] < threshold <= states
            and level_sizes[-1] > block_selection.MIN_LEVEL_GROWTH * level_sizes[-2]
        ):
            return None
        sample = memoryview(self.core.sample_rows(block_selection.SAMPLE_SIZE)).cast("I")
        columns = [sample[record :: len(unmerged)].tolist() for record in unmerged]
        chosen = block_selection.select_blocks(columns, self._record_of[self.problem.schema.failed_index])
        return replace(layout, blocks=chosen) if chosen != unmerged else None

    def save_cache(self, states: int) -> None:
        """Cache the journal and the state count for the next run of the same query."""
        if self.table_key:
            store_tables(self.table_key, self.builder.journal, states)

    def initialize_tables(self, journal: list[tuple[Any, ...]], *, is_partial: bool = False) -> None:
        """Replay ``journal`` and, if it is empty or partial, evaluate the initial states; register them with the core.

        Before it starts, the core needs every predicate's value in every initial state, and the first read of every
        transition. One initial state is enough for the latter. The final predicate runs only in terminal states.
        """
        if self.problem.options.symmetry:
            self.problem.starts_asymmetric = not has_symmetric_initial_states(self.problem.evaluator)
        self.builder.replay_journal(journal)
        selection, initial = self.problem.selection, self.problem.evaluator.initial
        properties = [
            tree
            for tree, (prop, _) in enumerate(
                selection.predicates + selection.step_properties, len(selection.transitions)
            )
            if prop.kind is not PropertyKind.FINAL
        ]
        trees = [*properties, *range(len(selection.transitions))]
        with attach_path(self.problem.evaluator, lambda _: (state, [])):
            for state in initial:
                ids = self.builder.intern_state(state)
                self.core.add_initial(ids)
                for tree in trees if is_partial or not journal else ():
                    self.problem.poll()
                    self.builder.memoize(tree, ids)
                del trees[len(properties) :]
        self._commit_journal()

    def resolve_misses(self, next_miss: Any) -> None:
        """Evaluate each pending miss in Python and add the result to the tables.

        Raises:
            StopSearch: A limit was reached or the search was interrupted; unresolved misses stay queued.
            ReplayError: The same miss came twice in a row, which is a bug in the engine.
        """
        previous = None
        while (miss := next_miss()) is not None:
            if miss == previous:
                raise ReplayError("the native engine reported the same table miss twice")
            previous = self.current_miss = miss
            self.problem.poll()
            self.builder.memoize(*miss)
            self._commit_journal()
        self.current_miss = None

    def _commit_journal(self) -> None:
        raise_if_preempted()
        self._committed_records = len(self.builder.journal)

    @property
    def committed_journal(self) -> list[tuple[Any, ...]]:
        """The journal up to the last miss that was resolved completely.

        The core's search rests only on these records, because it does not advance while Python evaluates a miss. The
        later ones may end anywhere if the evaluation was preempted; its miss is still queued.
        """
        return self.builder.journal[: self._committed_records]

    @property
    def memory_limit(self) -> int:
        """The number of bytes that the core may allocate."""
        return self._budget.bytes_for_core(self._retained_evaluations)

    @property
    def _retained_evaluations(self) -> int:
        """The size of the Python tables, in evaluations."""
        return self.evaluations + self._image_paths // IMAGE_PATHS_PER_EVALUATION

    @property
    def _image_paths(self) -> int:
        return self.builder.symmetry.image_path_count if self.builder.symmetry else 0

    @property
    def evaluations(self) -> int:
        """The number of misses evaluated in Python so far."""
        return sum(self.builder.evaluations.values())

    def take_hits(self) -> Iterator[tuple[str, StateIds]]:
        """Yield the name of each property decided since the last call, with the value ids of the deciding state."""
        selection = self.problem.selection
        liveness_trees = selection.liveness_trees
        for number, ids in self.core.take_hits():
            if number is None:
                for name in sorted(self.builder.decode_state(ids)[self.problem.schema.failed_index]):
                    yield name, ids
            elif number + len(selection.transitions) in liveness_trees:
                self.core.set_active(number, False)
            else:
                yield selection.predicates[number][0].name, ids

    def deactivate_properties(self, names: Container[str]) -> None:
        """Stop evaluating the named goals and invariants, which have been reached or violated."""
        for number in self._find_predicates(names):
            self.core.set_active(number, False)

    def activate_properties(self, names: Container[str]) -> None:
        """Evaluate the named goals and invariants again, for a search that returns to the initial states."""
        for number in self._find_predicates(names):
            self.core.set_active(number, True)

    def _find_predicates(self, names: Container[str]) -> Iterator[int]:
        for number, (prop, _) in enumerate(self.problem.selection.predicates):
            if prop.kind in (PropertyKind.GOAL, PropertyKind.INVARIANT) and prop.name in names:
                yield number

    def copy_counters(self, stats: SearchStats) -> None:
        """Copy the core's counts of generated states, terminal states and fired transitions into ``stats``."""
        statistics = self.core.statistics()
        stats.generated = statistics["generated"]
        stats.terminal, stats.deadlocks = statistics["terminal"], statistics["deadlocks"]
        for instance, count in zip(self.problem.selection.transitions, self.core.fire_counts(), strict=True):
            stats.fired[instance.name] += count

    def find_logged_path(self, offsets: list[Any], ids: StateIds) -> tuple[State, list[PathStep]]:
        """Return the path to a state of the last level. ``offsets`` has the length of the edge log before each level.

        Taking the first step towards that state each time yields the path that the interpreter would report.
        """
        evaluator, builder = self.problem.evaluator, self.builder
        # By level: the keys of the states on the shortest paths.
        ancestors = [{builder.fingerprint(ids) & EDGE_LOG_KEY_MASK}]
        for start, end in reversed(list(pairwise(offsets))):
            targets = array("Q", sorted(ancestors[0])).tobytes()
            ancestors.insert(0, set(self.core.find_predecessors(start, end, targets)))

        def has_key(state: State, keys: set[int]) -> bool:
            return builder.fingerprint(builder.intern_state(state)) & EDGE_LOG_KEY_MASK in keys

        root = state = next(state for state in evaluator.initial if has_key(state, ancestors[0]))
        path = []
        for keys in ancestors[1:]:
            step, state = next(
                (PathStep(instance, choices), successor)
                for instance in self.problem.selection.transitions
                for choices, successor in evaluator.successors(state, instance)
                if has_key(successor, keys)
            )
            path.append(step)
        return root, path

    def decode_path(self, root: int, steps: list[tuple[int, int]]) -> tuple[State, list[PathStep]]:
        """Convert a path of the core to an initial state and replayable steps.

        ``root`` indexes the initial states. Each step is a transition instance and an index into its enabled branches.
        """
        evaluator = self.problem.evaluator
        state = evaluator.initial[root]
        path: list[PathStep] = []
        for number, branch in steps:
            instance = self.problem.selection.transitions[number]
            enabled = list(evaluator.successors(state, instance))
            if branch >= len(enabled):
                raise ReplayError(f"{instance} is not enabled at step {len(path) + 1} of the rebuilt path")
            choices, state = enabled[branch]
            path.append(PathStep(instance, choices))
        return evaluator.initial[root], path
