"""Tests whether a model function depends on the order of a dict, by running it with the keys in other orders.

The test reads the state through the engine's own accessor. A memoizing engine therefore reuses a result only in states
in which the test would pass too.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.assignments import assignment_logs
from zabcheck.checker.dsl.primitives import NotEnabled, preserve_step_records, set_step_context
from zabcheck.checker.dsl.values import Exact, encode_canonical
from zabcheck.checker.evaluation.dict_order import DictOrderError, iteration_logs
from zabcheck.checker.evaluation.read_tracking import TrackingAccessor, ValueInterner

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from zabcheck.checker.dsl.declarations import Instance
    from zabcheck.checker.dsl.primitives import StateAccessor
    from zabcheck.checker.evaluation.dict_order import UnknownOrder
    from zabcheck.checker.evaluation.state_schema import StateSchema

# The state (0, or 1 for the second state of a step property), the field, and the projection if any, with arguments.
Read = tuple[int, int, "Callable[..., Any] | None", Exact]
# The result with the failed assertions, then the assigned values and the deferred operations by field.
Outcome = tuple[Any, frozenset[tuple[int, Exact]], frozenset[tuple[int, tuple[Any, ...]]]]

MAX_MEMOIZED_TESTS = 50_000
_NO_ARGUMENTS = Exact()


class _ScratchAccessor(TrackingAccessor):
    """Buffers writes, and forwards the reads of one state to ``read``."""

    def __init__(self, schema: StateSchema, position: int, read: Callable[[Read], Any]) -> None:
        super().__init__(ValueInterner(schema))
        self._position, self._read = position, read

    def read_original(self, index: int) -> Any:
        return self._read((self._position, index, None, _NO_ARGUMENTS))

    def project_original(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> Any:
        return self._read((self._position, index, function, Exact(args)))


class _ChoiceSequence:
    """A step context that follows ``prefix``, then takes first options and adds the alternatives to ``pending``."""

    def __init__(self, prefix: tuple[int, ...], pending: list[tuple[int, ...]]) -> None:
        self._prefix, self._pending = prefix, pending
        self._taken: tuple[int, ...] = ()
        self.failed: set[str] = set()

    def choose(self, count: int) -> int:
        is_new = len(self._taken) >= len(self._prefix)
        if is_new:
            self._pending += [(*self._taken, option) for option in range(1, count)]
        self._taken += (0 if is_new else self._prefix[len(self._taken)],)
        return self._taken[-1]

    def fail(self, name: str) -> None:
        self.failed.add(name)


class OrderProbe:
    """Runs the order test for the functions that are called with one root proxy, whose accessor is ``accessor``."""

    def __init__(self, schema: StateSchema, accessor: StateAccessor) -> None:
        self.accessor = accessor
        self._schema = schema
        self._scratch: list[tuple[_ScratchAccessor, Any]] = []
        self._states: Sequence[StateAccessor] = ()
        self._reads: dict[Read, Any] = {}
        # A decision tree of passed tests per instance. An inner node is (read, {value: child}); a leaf is the instance,
        # which keeps the ids in the tree's key in use.
        self._passed: dict[Any, Any] = {}
        self._passed_count = 0

    def require_order_independence(self, instance: Instance, states: Sequence[StateAccessor]) -> None:
        """Raise `DictOrderError` if the outcomes of ``instance`` in ``states`` depend on the order of a dict."""
        self._states, self._reads = states, {}
        key: Any = id(instance.function), id(instance.arguments)
        node = self._passed.get(key)
        while isinstance(node, tuple):
            node = node[1].get(Exact((self._read(node[0]),)))
        if node is not None:
            return
        with preserve_step_records():
            self._compare_orders(instance)
        self._passed_count += 1
        if self._passed_count % MAX_MEMOIZED_TESTS == 0:
            self._passed.clear()
        children = self._passed
        for read, value in self._reads.items():
            children, key = children.setdefault(key, (read, {}))[1], Exact((value,))
        children[key] = instance

    def _read(self, read: Read) -> Any:
        if read not in self._reads:
            position, index, function, args = read
            state = self._states[position]
            self._reads[read] = state.project(index, function, args) if function else state.read(index)
        return self._reads[read]

    def _compare_orders(self, instance: Instance) -> None:
        """Vary the order of one dict at a time, and compare the outcomes of all choices with the canonical order's."""
        log: dict[UnknownOrder, tuple[int, str]] = {}
        iteration_logs.append(log)
        try:
            expected = self._list_outcomes(instance)
            for order, (size, where) in list(log.items()):
                try:
                    for order.permutation in range(1, order.plan_test(size)):  # noqa: B020 - restored below
                        if not self._are_equivalent(expected, self._list_outcomes(instance)):
                            order.reject_use(where)
                finally:
                    order.permutation = 0
        finally:
            iteration_logs.pop()

    def _list_outcomes(self, instance: Instance) -> list[Outcome]:
        while len(self._scratch) < len(self._states):
            accessor = _ScratchAccessor(self._schema, len(self._scratch), self._read)
            self._scratch.append((accessor, self._schema.build_proxy(accessor)))
        scratch = self._scratch[: len(self._states)]
        outcomes: list[Outcome] = []
        pending: list[tuple[int, ...]] = [()]
        while pending:
            for accessor, _ in scratch:
                accessor.begin(())
            choices = _ChoiceSequence(pending.pop(), pending)
            previous = set_step_context(choices)
            assignment_logs.append({})
            try:
                result = instance.function(*(proxy for _, proxy in scratch), *instance.arguments)
                outcomes.append(
                    ((bool(result), frozenset(choices.failed)), *self._list_writes(scratch[0][0]))
                )
            except DictOrderError:
                raise
            except Exception as error:  # noqa: BLE001 - the engine reports an error that occurs in every order
                if type(error) is not NotEnabled:
                    outcomes.append((type(error), frozenset(), frozenset()))
            finally:
                assignment_logs.pop()
                set_step_context(previous)
        return outcomes

    def _list_writes(self, accessor: _ScratchAccessor) -> tuple[frozenset[Any], frozenset[Any]]:
        """Return the buffered writes. Operations on different members commute, so they are sorted by member."""
        chains = []
        for index, chain in accessor.applied.items():
            if all(function in self._schema.fields[index].cell.by_member for function, _ in chain):
                chain.sort(key=lambda operation: encode_canonical(operation[1][0]))
            chains.append((index, tuple(chain)))
        return frozenset((i, Exact((value,))) for i, value in accessor.assigned.items()), frozenset(chains)

    def _are_equivalent(self, expected: list[Outcome], actual: list[Outcome]) -> bool:
        """Return whether two lists have the same results and successors. Read written fields only if necessary."""
        if set(expected) == set(actual):
            return True
        written = sorted({i for _, assigned, applied in expected + actual for i, _ in (*assigned, *applied)})
        return {self._apply(o, written) for o in expected} == {self._apply(o, written) for o in actual}

    def _apply(self, outcome: Outcome, indices: list[int]) -> tuple[Any, Exact]:
        """Return an outcome's result, and the values that it leaves in the given fields."""
        result, assigned, applied = outcome
        accessor = self._scratch[0][0]
        accessor.assigned = {index: value for index, (value,) in assigned}
        accessor.applied = {index: list(chain) for index, chain in applied}
        return result, Exact(map(accessor.read, indices))
