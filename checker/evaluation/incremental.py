"""An evaluator that changes one state in place, and calls a function again only if a field that it read has changed.

Model functions are deterministic, so this gives the interpreter's results. It builds no tables, and is therefore fast
from its first step, also in a scope whose states rarely repeat.
"""

from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.model import has_user_code
from zabcheck.checker.dsl.primitives import (
    NotEnabled,
    checked_assertions,
    ignored_writes,
    reached_bound,
    set_step_context,
)
from zabcheck.checker.dsl.values import is_same_value
from zabcheck.checker.evaluation.assertion_log import AssertionLog
from zabcheck.checker.evaluation.evaluator import (
    ChoiceEnumerator,
    DirectAccessor,
    ReadOnlyAccessor,
    State,
    attribute_errors_to,
    evaluate_property,
    find_false_constraint,
    try_transition,
)
from zabcheck.checker.evaluation.ignored_fields import affects_fairness

if TYPE_CHECKING:
    from zabcheck.checker.dsl.declarations import Transition
    from zabcheck.checker.dsl.primitives import StepContext
    from zabcheck.checker.evaluation.evaluator import Evaluator
    from zabcheck.checker.evaluation.state_schema import StateSchema

# The position of a transition instance in the selection, and the option indices that it chose.
NumberedStep = tuple[int, tuple[int, ...]]


class _LoggingAccessor:
    """A `StateAccessor` that logs its reads and the values that it overwrites. It does not validate values."""

    def __init__(self, schema: StateSchema, values: list[Any], reads: set[int]) -> None:
        self._schema = schema
        self.values, self.reads = values, reads
        self.overwritten: dict[int, Any] = {}

    def read(self, index: int) -> Any:
        self.reads.add(index)
        return self.values[index]

    def write(self, index: int, value: Any) -> None:
        self.overwritten.setdefault(index, self.values[index])
        self.values[index] = value

    def project(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> Any:
        self.reads.add(index)
        return function(self.values[index], *args)

    def apply(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> None:
        self.overwritten.setdefault(index, old := self.values[index])
        self.values[index] = function(old, *args)

    def snapshot(self) -> _LoggingAccessor:
        return type(self)(self._schema, list(self.values), self.reads)


class _ValidatingAccessor(_LoggingAccessor):
    """A `_LoggingAccessor` that rejects the same values as the interpreter."""

    def write(self, index: int, value: Any) -> None:
        super().write(index, self._schema.check_value(index, value))

    def project(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> Any:
        self.reads.add(index)
        return DirectAccessor.project(self, index, function, args)  # type: ignore[arg-type]

    def apply(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> None:
        self._schema.check_arguments(index, args)
        self.write(index, self._schema.call_operation(function, self.values[index], args))


class _BeforeAccessor:
    """Reads the state before the running step."""

    def __init__(self, accessor: _LoggingAccessor) -> None:
        self._accessor = accessor

    def read(self, index: int) -> Any:
        return self._accessor.overwritten.get(index, self._accessor.read(index))

    def project(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> Any:
        return function(self.read(index), *args)


class IncrementalEvaluator:
    """Holds the current state of a model, and takes steps from it. A step that changes nothing counts as disabled.

    Functions are numbered: transition instances, predicates and step properties in the order of
    `Selection.instances`, and then the constraints as one.

    Attributes:
        stale: the functions that must be called again. Any other transition instance is disabled, any other step
            property is true, and any other predicate has its last result.
        changed: the previous values of the fields that the latest step changed.
        failed: the assertions and step properties that failed in the latest step.
        checked_assertions: those that an enabled transition has evaluated, even one that changes nothing.
    """

    def __init__(self, evaluator: Evaluator) -> None:
        self.evaluator, schema, selection = evaluator, evaluator.schema, evaluator.selection
        self.selection = selection
        # Enforcing the modeling rules costs as much as the steps themselves. Tests do it for zabcheck's own models.
        self._checks_rules = has_user_code(evaluator.model) or not schema.is_plain
        accessor_class = _ValidatingAccessor if self._checks_rules else _LoggingAccessor
        self._accessor = accessor = accessor_class(schema, list(evaluator.initial[0]), set())
        self._proxy = schema.build_proxy(accessor)
        self._read_only_proxy = schema.build_proxy(ReadOnlyAccessor(accessor))
        self._before_proxy = schema.build_proxy(ReadOnlyAccessor(_BeforeAccessor(accessor)))
        self._transitions = [(evaluator.model.transitions[each.name], each) for each in selection.transitions]
        self.first_predicate = len(selection.transitions)
        self._constraints = len(selection.instances)
        self._step_properties = dict(
            enumerate(selection.step_properties, self.first_predicate + len(selection.predicates))
        )
        self._readers: list[set[int]] = [set() for _ in schema.fields]
        self._results: dict[int, Any] = {}
        self._bounded: set[int] = set()
        self._choices = ChoiceEnumerator(evaluator.poll)
        self._running = 0
        self._prefer: Callable[[int, int], int] = lambda _number, _position: 0
        self._taken: list[int] = []
        self.stale = set(range(self._constraints + 1))
        self.changed: dict[int, Any] = {}
        self.failed: list[str] = []
        self.checked_assertions: set[str] = set()
        self.assertion_log = AssertionLog(selection)
        self.lift_bound = self.assertion_log.lift_bound
        # The transition instances that liveness may use.
        self.reliable = frozenset(
            number
            for number, each in enumerate(selection.transitions)
            if each.name not in selection.unreliable
        )

    @property
    def values(self) -> list[Any]:
        """The field values of the current state. The list changes with it."""
        return self._accessor.values

    def save(self) -> State:
        """Return the current state."""
        return State(self.values)

    def load(self, state: State) -> None:
        """Make ``state`` the current one."""
        self._undo()  # of a step that raised an exception
        values = self.values
        self._invalidate([index for index, value in enumerate(state) if value is not values[index]])
        values[:] = state

    def choose(self, count: int) -> int:
        """Resolve a `choose` call of the running transition."""
        self._taken.append(
            (self._choices.choose(count) + self._prefer(self._running, len(self._taken))) % count
        )
        return self._taken[-1]

    def fail(self, name: str) -> None:
        """Record a failed assertion, if it is selected."""
        if self.assertion_log.record(name):
            self.failed.append(name)

    def take_first(self, numbers: Iterable[int], prefer: Callable[[int, int], int]) -> NumberedStep | None:
        """Take the first of these transition instances that is enabled, and return the step.

        ``prefer`` maps an instance's number and the position of a `choose` call to the option that is tried first.
        """
        previous = self._begin(prefer)
        try:
            for number in numbers:
                self._accessor.reads.clear()
                self._bounded.discard(number)
                if self._run_until_enabled(number):
                    self._commit()
                    return number, tuple(self._taken)
                self._note_reads(number)
        finally:
            set_step_context(previous)
        return None

    def list_successors(self, numbers: frozenset[int]) -> list[tuple[NumberedStep, State]]:
        """Return every step of these transition instances with its successor, and stay in the current state."""
        successors: list[tuple[NumberedStep, State]] = []
        previous = self._begin(lambda _number, _position: 0)
        try:
            for number in sorted(self.stale & numbers):
                known = len(successors)
                self._accessor.reads.clear()
                self._bounded.discard(number)
                while self._run_until_enabled(number):
                    successors.append(((number, tuple(self._taken)), self.save()))
                    self._undo()
                    if not self._choices.advance():
                        break
                if len(successors) == known:
                    self._note_reads(number)
        finally:
            set_step_context(previous)
        return successors

    def is_at_bound(self) -> bool:
        """Return whether `require_bound` disables a reliable step. Call this after `list_successors` of those."""
        return not self._bounded.isdisjoint(self.reliable)

    def holds(self, predicate: int) -> bool:
        """Return the truth of the predicate with this index in the selection."""
        number = self.first_predicate + predicate
        if number in self.stale:
            self._accessor.reads.clear()
            prop, instance = self.selection.predicates[predicate]
            self._results[number] = bool(evaluate_property(prop, instance, self._read_only_proxy))
            self._note_reads(number)
        return self._results[number]  # type: ignore[no-any-return]

    def find_false_constraint(self) -> Transition | None:
        """Return the first constraint that is false, if any. The caller must then take no step."""
        if self._constraints in self.stale:
            self._accessor.reads.clear()
            false_constraint = find_false_constraint(self.selection.constraints, self._read_only_proxy)
            self._results[self._constraints] = false_constraint
            self._note_reads(self._constraints)
        return self._results[self._constraints]  # type: ignore[no-any-return]

    def _begin(self, prefer: Callable[[int, int], int]) -> StepContext | None:
        """Prepare to run transitions, and return the step context to restore."""
        self.evaluator.poll()
        self._choices.reset()
        self._prefer = prefer
        return set_step_context(self)

    def _run_until_enabled(self, number: int) -> bool:
        """Run an instance with its remaining combinations of choices until it is enabled, and keep those writes."""
        transition, instance = self._transitions[number]
        accessor, log, self._running = self._accessor, self.assertion_log, number
        while True:
            self._taken, self.failed, is_disabled = [], [], False
            log.begin(instance.name)
            checked_assertions.clear()
            try:
                if self._checks_rules:
                    is_disabled = not try_transition((), transition, instance, self._proxy, None)
                else:
                    reached_bound.clear()
                    instance.function(self._proxy, *instance.arguments)
            except NotEnabled:
                is_disabled = True
            except Exception as error:
                if not log.excuses(error):
                    with attribute_errors_to(transition):
                        raise
            if reached_bound:
                self._bounded.add(number)
            if log.failed and log.finish(is_disabled=is_disabled):
                self._undo()
                self.changed = {}
                return True
            if not is_disabled:
                values, overwritten = accessor.values, accessor.overwritten
                self.changed = {i: old for i, old in overwritten.items() if not is_same_value(old, values[i])}
                self.checked_assertions |= checked_assertions
                if self.changed or self.failed or self._is_self_loop(transition):
                    return True
                accessor.reads.update(overwritten)  # the same writes have an effect once these fields change
            if accessor.overwritten:
                self._undo()
            if not (self._taken and self._choices.advance()):
                return False

    def _is_self_loop(self, transition: Transition) -> bool:
        """Return whether the latest run changed an ignored field in a way that liveness must see."""
        return (
            self._checks_rules
            and any(ignored_writes.values())
            and affects_fairness(transition, tuple(self._taken))
        )

    def _undo(self) -> None:
        accessor = self._accessor
        for index, value in accessor.overwritten.items():
            accessor.values[index] = value
        accessor.overwritten.clear()

    def _commit(self) -> None:
        """Check the step properties on the step that has just run, and make its successor the current state."""
        self._invalidate(self.changed)
        reads = self._accessor.reads
        checked = () if self.assertion_log.is_past_bound else self._step_properties
        for number in sorted(self.stale.intersection(checked)):
            reads.clear()
            prop, instance = self._step_properties[number]
            if not evaluate_property(prop, instance, self._before_proxy, self._read_only_proxy):
                self.failed.append(prop.name)
            elif self.changed.keys().isdisjoint(reads):  # otherwise the next step starts from other values
                self._note_reads(number)
        self._accessor.overwritten.clear()

    def _note_reads(self, number: int) -> None:
        """Keep a function's result until a field that it has read changes."""
        readers = self._readers
        for index in self._accessor.reads:
            readers[index].add(number)
        self.stale.discard(number)

    def _invalidate(self, indices: Iterable[int]) -> None:
        for index in indices:
            if readers := self._readers[index]:
                self.stale |= readers
                readers.clear()
