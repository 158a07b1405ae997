"""Numbers the states of a model as a search reaches them, and labels each step with the steps of a theory."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from struct import Struct
from typing import TYPE_CHECKING, Any, NamedTuple, cast

from zabcheck.checker.dsl.values import Exact
from zabcheck.checker.evaluation.evaluator import PathStep, ReadOnlyAccessor
from zabcheck.checker.evaluation.memoized import MemoizedEvaluator
from zabcheck.checker.evaluation.read_tracking import TrackingAccessor
from zabcheck.checker.proof.read_memo import ReadMemo

if TYPE_CHECKING:
    from zabcheck.checker.dsl.declarations import Instance
    from zabcheck.checker.evaluation.evaluator import Evaluator, State
    from zabcheck.checker.evaluation.memoized import Branch
    from zabcheck.checker.evaluation.read_tracking import StateIds
    from zabcheck.checker.proof.theory_states import NamedStep

    # The label prefixes of some fields, and a function of the states before and after a step and of its instance.
    # The function must yield nothing for a step that changes none of these fields. The prefix "" matches all steps.
    StepMapper = tuple[tuple[str, ...], Callable[[Any, Any, Instance], Iterable[NamedStep]]]


class _EnabledBranch(NamedTuple):
    """A branch of a transition instance. The first two fields give the interpreter's order."""

    instance: int
    position: int
    branch: Branch
    # For each field that the branch's operations change: its index, and its new value id by the old one.
    operations: tuple[tuple[int, dict[int, int]], ...]
    mappers: tuple[int, ...]  # those that watch a written field


class _Suffix:
    """The part of a vector that starts at ``offset``."""

    def __init__(self, vector: StateIds, offset: int) -> None:
        self._vector, self._offset = vector, offset

    def __getitem__(self, position: int) -> int:
        return self._vector[self._offset + position]


class _LazyInstance:
    """The transition instance whose index ends a vector. Only a mapper that uses it is memoized per instance."""

    def __init__(self, instances: tuple[Instance, ...], vector: StateIds, position: int) -> None:
        self._instances, self._vector, self._position = instances, vector, position

    def __getattr__(self, name: str) -> Any:
        return getattr(self._instances[self._vector[self._position]], name)


def _find_watched(evaluator: Evaluator, prefixes: tuple[str, ...]) -> int | None:
    """Return the bit mask of the fields whose labels start with one of ``prefixes``, or None for all steps."""
    labels = [field.label for field in evaluator.schema.fields]
    for prefix in prefixes:
        if not any(label.startswith(prefix) for label in labels):
            raise ValueError(f"a refinement mapping watches '{prefix}', which matches no field")
    return (
        None
        if "" in prefixes
        else sum(1 << i for i, label in enumerate(labels) if label.startswith(prefixes))
    )


class ModelStates:
    """The states of a model, stored as packed value ids. Transitions and mappers are memoized by their reads."""

    def __init__(self, evaluator: Evaluator, mappers: Sequence[StepMapper]) -> None:
        self._memoized = MemoizedEvaluator(evaluator)
        self._instances = evaluator.selection.transitions
        self._field_count = len(evaluator.schema.fields)
        self._wide = Struct(f"{self._field_count}I")
        self._packed: list[bytes] = []
        self._numbers: dict[bytes, int] = {}
        self._before, self._after = TrackingAccessor(self._memoized), TrackingAccessor(self._memoized)
        self._before_view = evaluator.schema.build_proxy(ReadOnlyAccessor(self._before))
        self._after_view = evaluator.schema.build_proxy(ReadOnlyAccessor(self._after))
        self._theory_steps = ReadMemo(partial(self._call_mapper, function) for _, function in mappers)
        self._watched = [_find_watched(evaluator, prefixes) for prefixes, _ in mappers]
        self._branches: dict[int, _EnabledBranch] = {}  # by id() of the branch, which the entry keeps alive
        # Instances with the same arguments mostly read the same fields, so one tree serves them all.
        groups: dict[Exact, list[int]] = {}
        for index, instance in enumerate(self._instances):
            groups.setdefault(Exact(instance.arguments), []).append(index)
        self._enabled = ReadMemo(partial(self._list_enabled, group) for group in groups.values())

    def add(self, state: State) -> int:
        """Return the number of a state."""
        return self._add_ids(self._memoized.intern_state(state))

    def _add_ids(self, ids: Sequence[int]) -> int:
        try:
            packed = bytes(ids)
        except ValueError:  # an id is above 255
            packed = self._wide.pack(*ids)
        if (number := self._numbers.setdefault(packed, len(self._packed))) == len(self._packed):
            self._packed.append(packed)
        return number

    def get_ids(self, number: int) -> StateIds:
        """Return the value ids of a state."""
        packed = self._packed[number]
        return tuple(packed) if len(packed) == self._field_count else self._wide.unpack(packed)

    def get_state(self, number: int) -> State:
        """Return the field values of a state."""
        return self._memoized.decode_state(self.get_ids(number))

    def load_view(self, ids: StateIds) -> Any:
        """Return a read-only proxy of a state, which is valid until the next call of any method."""
        self._before.begin(ids)
        return self._before_view

    def list_steps(self, number: int) -> list[PathStep]:
        """Return the enabled steps of a state, in the interpreter's order."""
        enabled = sorted(self._enabled.evaluate(self.get_ids(number)))
        return [PathStep(self._instances[each.instance], each.branch.choices) for each in enabled]

    def expand(self, number: int) -> Iterator[tuple[tuple[NamedStep, ...], int]]:
        """Yield the theory steps and the successor of each step in `list_steps`."""
        before = self.get_ids(number)
        for index, _, branch, operations, mappers in sorted(self._enabled.evaluate(before)):
            after = list(before)
            for field, value_id in branch.assignments:
                after[field] = value_id
            for field, results in operations:
                if (result := results.get(before[field])) is None:
                    result = results[before[field]] = self._memoized.apply_branch(before, branch)[field]
                after[field] = result
            yield self._theory_steps.evaluate((*before, *after, index), mappers), self._add_ids(after)

    def map_step(self, source: int, target: int, instance: Instance) -> tuple[NamedStep, ...]:
        """Return the theory steps of one step."""
        vector = (*self.get_ids(source), *self.get_ids(target), self._instances.index(instance))
        return self._theory_steps.evaluate(vector)

    def _list_enabled(self, indexes: list[int], ids: StateIds) -> Iterator[_EnabledBranch]:
        for index in indexes:
            effects = self._memoized.get_effects(self._instances[index], ids)
            for position, branch in enumerate(effects.branches):
                if id(branch) not in self._branches:
                    operations = tuple((field, dict[int, int]()) for field, _ in branch.operations)
                    writes = effects.footprint.writes
                    mappers = tuple(
                        n for n, mask in enumerate(self._watched) if mask is None or mask & writes
                    )
                    self._branches[id(branch)] = _EnabledBranch(index, position, branch, operations, mappers)
                yield self._branches[id(branch)]

    def _call_mapper(
        self, mapper: Callable[..., Iterable[NamedStep]], vector: StateIds
    ) -> Iterable[NamedStep]:
        self._after.begin(cast("StateIds", _Suffix(vector, self._field_count)))
        instance = cast("Instance", _LazyInstance(self._instances, vector, 2 * self._field_count))
        return mapper(self.load_view(vector), self._after_view, instance)
