"""The base of the tests that run a model function again in another way, and compare the outcomes.

A test reads the state through the engine's own accessor. A memoizing engine therefore reuses a result only in states
in which the test would pass too.
"""

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any, cast

from zabcheck.checker.dsl.assignments import AssignmentLog, assignment_logs
from zabcheck.checker.dsl.primitives import NotEnabled, preserve_step_records, set_step_context
from zabcheck.checker.dsl.values import Exact, encode_canonical
from zabcheck.checker.evaluation.dict_order import DictOrderError
from zabcheck.checker.evaluation.read_tracking import TrackingAccessor, ValueInterner

if TYPE_CHECKING:
    from zabcheck.checker.dsl.declarations import Instance
    from zabcheck.checker.dsl.primitives import StateAccessor
    from zabcheck.checker.evaluation.state_schema import StateSchema


# The option that a run took at each `choose`.
Choices = tuple[int, ...]
# The state (0, or 1 for the second state of a step property), the field, and the projection if any, with arguments.
Read = tuple[int, int, "Callable[..., Any] | None", Exact]
# The result with the failed assertions, then the assigned values and the deferred operations by field.
Outcome = tuple[Any, frozenset[tuple[int, Exact]], frozenset[tuple[int, tuple[Any, ...]]]]

MAX_MEMOIZED_TESTS = 50_000
_NO_ARGUMENTS = Exact()


class ScratchAccessor(TrackingAccessor):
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

    def __init__(self, prefix: Choices, pending: list[Choices]) -> None:
        self._prefix, self._pending = prefix, pending
        self._taken: Choices = ()
        self.failed: set[str] = set()

    def choose(self, count: int) -> int:
        is_new = len(self._taken) >= len(self._prefix)
        if is_new:
            self._pending += [(*self._taken, option) for option in range(1, count)]
        self._taken += (0 if is_new else self._prefix[len(self._taken)],)
        return self._taken[-1]

    def get_taken(self) -> Choices:
        return self._taken

    def fail(self, name: str) -> None:
        self.failed.add(name)


class Probe:
    """Repeats the functions that are called with one root proxy, whose accessor is ``accessor``."""

    accessor_class = ScratchAccessor

    def __init__(self, schema: StateSchema, accessor: StateAccessor) -> None:
        self.accessor = accessor
        self._schema = schema
        self._scratch: list[tuple[ScratchAccessor, Any]] = []
        self._states: Sequence[StateAccessor] = ()
        self._reads: dict[Read, Any] = {}
        # A decision tree of passed tests per instance. An inner node is (read, {value: child}). A leaf is a list of
        # the result and the instance, which keeps the ids in the tree's key in use.
        self._passed: dict[Any, Any] = {}
        self._passed_count = 0

    def _run_memoized[T](
        self, test: Callable[[Instance], T], instance: Instance, states: Sequence[StateAccessor]
    ) -> T:
        """Return ``test(instance)`` for ``states``, or its earlier result for the same reads."""
        self._states, self._reads = states, {}
        key: Any = id(instance.function), id(instance.arguments)
        node = self._passed.get(key)
        while isinstance(node, tuple):
            node = node[1].get(Exact((self._read(node[0]),)))
        if node is not None:
            return cast("T", node[0])
        with preserve_step_records():
            result = test(instance)
        self._passed_count += 1
        if self._passed_count % MAX_MEMOIZED_TESTS == 0:
            self._passed.clear()
        children = self._passed
        for read, value in self._reads.items():
            children, key = children.setdefault(key, (read, {}))[1], Exact((value,))
        children[key] = [result, instance]
        return result

    def _read(self, read: Read) -> Any:
        if read not in self._reads:
            position, index, function, args = read
            state = self._states[position]
            self._reads[read] = state.project(index, function, args) if function else state.read(index)
        return self._reads[read]

    def _list_outcomes(
        self, instance: Instance, run: Callable[[Callable[[], Choices]], Any] | None = None
    ) -> dict[Choices, Outcome]:
        """Return the outcome of each enabled run. ``run`` replaces the call, and can ask for the choices taken."""
        while len(self._scratch) < len(self._states):
            accessor = self.accessor_class(self._schema, len(self._scratch), self._read)
            self._scratch.append((accessor, self._schema.build_proxy(accessor)))
        accessors, proxies = zip(*self._scratch[: len(self._states)], strict=True)
        outcomes: dict[Choices, Outcome] = {}
        pending: list[Choices] = [()]
        while pending:
            for accessor in accessors:
                accessor.begin(())
            choices = _ChoiceSequence(pending.pop(), pending)
            previous = set_step_context(choices)
            assignment_logs.append(AssignmentLog())
            try:
                result = run(choices.get_taken) if run else instance.function(*proxies, *instance.arguments)
                verdict = bool(result), frozenset(choices.failed)
                outcomes[choices.get_taken()] = verdict, *self._list_writes(accessors[0])
            except DictOrderError:
                raise
            except Exception as error:  # noqa: BLE001 - the engine reports an error that occurs in every run
                if type(error) is not NotEnabled:
                    outcomes[choices.get_taken()] = type(error), frozenset(), frozenset()
            finally:
                assignment_logs.pop()
                set_step_context(previous)
        return outcomes

    def _list_writes(self, accessor: ScratchAccessor) -> tuple[frozenset[Any], frozenset[Any]]:
        """Return the buffered writes. Operations on different members commute, so they are sorted by member."""
        chains = []
        for index, chain in accessor.applied.items():
            if all(function in self._schema.fields[index].cell.by_member for function, _ in chain):
                chain.sort(key=lambda operation: encode_canonical(operation[1][0]))
            chains.append((index, tuple(chain)))
        return frozenset((i, Exact((value,))) for i, value in accessor.assigned.items()), frozenset(chains)

    def _match(
        self, expected: dict[Choices, Outcome], actual: dict[Choices, Outcome]
    ) -> dict[Choices, list[Choices]] | None:
        """Return the actual runs with the result and successor of each expected run; ``None`` if a run has no match.

        The written fields are read only if necessary.
        """
        sides: list[dict[Choices, Any]] = [expected, actual]
        if set(expected.values()) != set(actual.values()):
            outcomes = (*expected.values(), *actual.values())
            written = sorted({i for _, assigned, applied in outcomes for i, _ in (*assigned, *applied)})
            sides = [{choices: self._apply(o, written) for choices, o in side.items()} for side in sides]
        runs: dict[Any, list[Choices]] = {}
        for choices, outcome in sides[1].items():
            runs.setdefault(outcome, []).append(choices)
        if runs.keys() != set(sides[0].values()):
            return None
        return {choices: runs[outcome] for choices, outcome in sides[0].items()}

    def _apply(self, outcome: Outcome, indices: list[int]) -> tuple[Any, Exact]:
        """Return an outcome's result, and the values that it leaves in the given fields."""
        result, assigned, applied = outcome
        accessor = self._scratch[0][0]
        accessor.assigned = {index: value for index, (value,) in assigned}
        accessor.applied = {index: list(chain) for index, chain in applied}
        return result, Exact(map(accessor.read, indices))
