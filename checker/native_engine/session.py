"""The native core with its teacher: what a search and random walks in C have in common."""

from __future__ import annotations

from dataclasses import replace
from functools import cached_property, partial
from typing import TYPE_CHECKING, Any

from zabcheck.checker import _core
from zabcheck.checker.counterexample.builder import ReplayError
from zabcheck.checker.dsl.model import PropertyKind
from zabcheck.checker.errors import UsageError
from zabcheck.checker.evaluation.evaluator import PathStep
from zabcheck.checker.evaluation.symmetry import build_symmetry_group, require_symmetric_initial_states
from zabcheck.checker.native_engine import block_selection
from zabcheck.checker.native_engine.distributed_core import EDGE_LOG_KEY_MASK, DistributedCore
from zabcheck.checker.native_engine.memory_budget import MemoryBudget
from zabcheck.checker.native_engine.mpi import MpiWorld
from zabcheck.checker.native_engine.persistence.tables import load_tables, make_table_key, store_tables
from zabcheck.checker.native_engine.set_partitioning import PartitionedSchema
from zabcheck.checker.native_engine.state_layout import Layout
from zabcheck.checker.native_engine.table_builder import TableBuilder

if TYPE_CHECKING:
    from collections.abc import Container, Iterator

    from zabcheck.checker.evaluation.evaluator import State
    from zabcheck.checker.evaluation.read_tracking import StateIds
    from zabcheck.checker.exploration.problem import Problem, SearchStats

CORE_PROPERTY_KINDS = {
    PropertyKind.INVARIANT: 0,
    PropertyKind.STEP: 0,
    PropertyKind.GOAL: 1,
    PropertyKind.FINAL: 2,
    PropertyKind.RECOVERY: 3,
    PropertyKind.EVENTUALLY: 3,
}
"""The core's codes."""


class NativeSession:
    """A core with its teacher, for one problem."""

    def __init__(
        self, problem: Problem, layout: Layout | None = None, budget: MemoryBudget | None = None
    ) -> None:
        layout = layout or Layout()
        self.problem = problem
        options = problem.options
        self.mappings = build_symmetry_group(problem.evaluator, symmetry=options.symmetry)
        if options.store == "exact" and options.symmetry:
            raise UsageError("--symmetry stores fingerprints of orbits; leave out --store exact")
        shape = PartitionedSchema(problem.schema, layout.parts, self.mappings)
        records: dict[Any, int] = {}
        self._record_of = [records.setdefault(f.block, len(records)) for f in shape.fields]
        block_of = [layout.blocks[record] if layout.blocks else record for record in self._record_of]
        selection = problem.selection
        world = None if problem.is_simulation else MpiWorld.current
        make: Any = partial(DistributedCore, world) if world else _core.Core
        try:
            core = make(
                block_of,
                len(selection.transitions),
                [
                    CORE_PROPERTY_KINDS[prop.kind]
                    for prop, _ in selection.predicates + selection.step_properties
                ],
                len(self.mappings),
                options.workers,
                options.store == "exact",
                options.symmetry,
                shape.failed_index,
            )
        except OverflowError as error:
            raise UsageError(f"{error}; choose smaller bounds, or --engine interpreted") from error
        self.core: _core.Core = core
        self.distributed: DistributedCore | None = core if world else None
        """the same, if it is spread over several ranks"""
        self.local_core: _core.Core = core.own if world else core
        """the part of it that is in this process"""
        self.builder = TableBuilder(problem.evaluator, shape, self.core, self.mappings, block_of, layout)
        self._budget = budget or MemoryBudget(options.limits.memory)

    def with_layout(self, layout: Layout | None) -> NativeSession:
        """A core to take the place of this one, within the same memory."""
        return NativeSession(self.problem, layout, self._budget)

    @cached_property
    def table_key(self) -> str | None:
        """The identity of the code and query behind the tables; ``None`` for users' models and with ``--no-cache``."""
        return make_table_key(self.problem) if self.problem.options.cache else None

    def load_cache(self) -> tuple[NativeSession, list[tuple[Any, ...]], int]:
        """The core for what an earlier run has learned, its journal, and the states it found.

        If none is kept, it is this one, with nothing and 0.
        """
        if not self.table_key:
            return self, [], 0
        journal, states = load_tables(self.problem, self.table_key)
        return NativeSession(self.problem, journal[0][1]) if journal else self, journal, states

    def propose_blocks(self, levels: list[int]) -> Layout | None:
        """The layout with which a search is quicker even if it begins anew; asked between two levels."""
        layout, apart = self.builder.layout, tuple(range(max(self._record_of) + 1))
        statistics = self.core.statistics()
        states = statistics["states"]
        if layout.blocks:
            is_wrong = layout.blocks != apart and block_selection.has_too_many_rows(
                statistics["rows"], states
            )
            return replace(layout, blocks=apart) if is_wrong else None
        if not (
            states - levels[-1] < block_selection.SELECT_AFTER_STATES <= states
            and levels[-1] > block_selection.MIN_LEVEL_GROWTH * levels[-2]
        ):
            return None
        sample = memoryview(self.core.sample(block_selection.SAMPLE_SIZE)).cast("I")
        columns = [sample[record :: len(apart)].tolist() for record in apart]
        chosen = block_selection.select_blocks(columns, self._record_of[self.problem.schema.failed_index])
        return replace(layout, blocks=chosen) if chosen != apart else None

    def save_cache(self, states: int) -> None:
        """Keep what was learned for the next run."""
        if self.table_key:
            store_tables(self.table_key, self.builder.journal, states)

    def initialize_tables(self, journal: list[tuple[Any, ...]]) -> None:
        """Teach what an earlier run learned, or else what happens in the initial states.

        The core has to know the predicates in all of them, and of a transition where it begins to read.
        """
        if self.problem.options.symmetry:
            require_symmetric_initial_states(self.problem.evaluator)
        self.builder.replay_journal(journal)
        selection = self.problem.selection
        properties = range(len(selection.transitions), len(selection.instances))
        trees = [*properties, *range(len(selection.transitions))]
        for state in self.problem.evaluator.initial:
            ids = self.builder.intern_state(state)
            self.core.add_initial(ids)
            for tree in () if journal else trees:
                self.problem.poll()
                self.builder.memoize(tree, ids)
            del trees[len(properties) :]

    def resolve_misses(self, next_miss: Any) -> None:
        """Learn what the core did not know in its latest phase.

        Where `Stop` is raised meanwhile, the core keeps what is still to be learned.
        """
        previous = None
        while (miss := next_miss()) is not None:
            if miss == previous:
                raise ReplayError("the native core did not accept what it was taught; please report this")
            previous = miss
            self.problem.poll()
            self.builder.memoize(*miss)

    @property
    def memory_limit(self) -> int:
        """Bytes that the core may use."""
        return self._budget.bytes_for_core(self.evaluations)

    @property
    def evaluations(self) -> int:
        """The number of calls into Python so far."""
        return sum(self.builder.evaluations.values())

    def take_hits(self) -> Iterator[tuple[str, StateIds]]:
        """The properties decided since the last call, each with the value numbers of the state that decides it."""
        for number, ids in self.core.take_hits():
            if number is None:
                for name in sorted(self.builder.decode_state(ids)[self.problem.schema.failed_index]):
                    yield name, ids
            else:
                yield self.problem.selection.predicates[number][0].name, ids

    def deactivate_properties(self, names: Container[str]) -> None:
        """Look no longer for goals that were reached and invariants that are violated."""
        for number, (prop, _) in enumerate(self.problem.selection.predicates):
            if prop.kind in (PropertyKind.GOAL, PropertyKind.INVARIANT) and prop.name in names:
                self.core.set_active(number, False)

    def copy_counters(self, tally: SearchStats) -> None:
        """Put the core's counters into a tally."""
        statistics = self.core.statistics()
        tally.generated = statistics["generated"]
        tally.terminal, tally.deadlocks = statistics["terminal"], statistics["deadlocks"]
        for instance, count in zip(self.problem.selection.transitions, self.core.fired(), strict=True):
            tally.fired[instance.name] += count

    def find_path_through(self, ways: list[set[int]]) -> tuple[State, list[PathStep]]:
        """The path through marked states that takes the first step wherever there are several, as one core does."""
        evaluator, teacher = self.problem.evaluator, self.builder

        def is_in(state: State, marks: set[int]) -> bool:
            return teacher.fingerprint(teacher.intern_state(state)) & EDGE_LOG_KEY_MASK in marks

        root = state = next(state for state in evaluator.initial if is_in(state, ways[0]))
        path = []
        for marks in ways[1:]:
            taken, state = next(
                (PathStep(instance, choices), after)
                for instance in self.problem.selection.transitions
                for choices, after in evaluator.successors(state, instance)
                if is_in(after, marks)
            )
            path.append(taken)
        return root, path

    def decode_path(self, root: int, steps: list[tuple[int, int]]) -> tuple[State, list[PathStep]]:
        """A path of the core, as (instance, n-th of its enabled branches), for replaying."""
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
