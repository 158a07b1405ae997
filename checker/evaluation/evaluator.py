"""The interpreter, which computes successors and evaluates properties by calling the model's functions.

It defines the meaning of a model. The memoizing evaluators are optimizations, and are tested against it.
"""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, is_dataclass
from functools import cached_property
from itertools import chain
from typing import TYPE_CHECKING, Any, NoReturn

from zabcheck.checker.dsl.conditions import because, check_result
from zabcheck.checker.dsl.declarations import Declaration, Instance, Property, PropertyKind, Transition
from zabcheck.checker.dsl.model_exceptions import describe_exception, is_control_flow, locate_exception
from zabcheck.checker.dsl.primitives import (
    BoundReached,
    NotEnabled,
    _add_member,
    _choice_logs,
    _narration,
    checked_assertions,
    ignored_writes,
    reached_bound,
    set_step_context,
)
from zabcheck.checker.dsl.values import Exact, is_same_value, make_unique_renderer, render, render_repr
from zabcheck.checker.errors import CheckerError, ContractError, locate_caller, set_origin
from zabcheck.checker.evaluation.assertion_log import AssertionLog
from zabcheck.checker.evaluation.dict_order import get_ordered_paths
from zabcheck.checker.evaluation.ignored_fields import pending_reads
from zabcheck.checker.evaluation.model_calls import DISABLED, call_property, call_transition
from zabcheck.checker.evaluation.sharing import tracked_model
from zabcheck.checker.evaluation.state_schema import StateSchema
from zabcheck.checker.suggestions import format_suggestion, suggest_keyword

if TYPE_CHECKING:
    from zabcheck.checker.dsl.model import Model
    from zabcheck.checker.evaluation.selection import Selection


# The values of all fields, in the order of StateSchema.fields.
State = Exact


def no_poll() -> None:
    """Do nothing: the default ``poll`` callback, for evaluations without limits."""


class ChoiceEnumerator:
    """Enumerates all combinations of a function's `choose` calls, depth first, by running the function repeatedly.

    ``poll`` is called before each run, since there may be very many. Pass ``taken`` to replay one earlier combination
    in a single run.
    """

    def __init__(self, poll: Callable[[], None] = no_poll, taken: Iterable[int] = ()) -> None:
        self._poll = poll
        self._choices = list(taken)
        self._option_counts: list[int] = []
        self._position = 0

    def choose(self, count: int) -> int:
        """Return the option for the next choice point of this run; 0 if the choice point is new."""
        position = self._position
        if position == len(self._choices):
            self._choices.append(0)
            self._option_counts.append(count)
        self._position = position + 1
        return self._choices[position]

    def fail(self, name: str) -> None:
        """Ignore a failed assertion; callers that check assertions use their own context."""

    def iterate_runs(self) -> Iterator[None]:
        """Yield once per combination. Run the function after each yield; `taken` then holds its choices."""
        self.start()
        yield
        while self.advance():
            yield

    def start(self) -> None:
        """Poll, and prepare the first run."""
        if self._choices:  # otherwise, the enumerator is already reset
            self.reset()
        self._poll()

    def reset(self) -> None:
        """Forget all choices."""
        self._choices, self._option_counts, self._position = [], [], 0

    def advance(self) -> bool:
        """Prepare the next run. If there is none, return false; the enumerator is then reset."""
        self._position = 0
        choices = self._choices
        # Backtrack to the last choice point that has an untried option.
        while choices:
            if (option := choices.pop() + 1) != self._option_counts[-1]:
                choices.append(option)
                self._poll()
                return True
            self._option_counts.pop()
        return False

    @property
    def taken(self) -> tuple[int, ...]:
        """The option indices that the latest run chose."""
        return tuple(self._choices)


class DirectAccessor:
    """A `StateAccessor` that reads and writes a list of field values directly."""

    def __init__(self, schema: StateSchema) -> None:
        self.values: list[Any] = []
        self._schema = schema

    def read(self, index: int) -> Any:
        return self.values[index]

    def write(self, index: int, value: Any) -> None:
        self.values[index] = self._schema.check_value(index, value)

    def project(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> Any:
        return self._schema.check_result(
            function, self._schema.call_operation(function, self.values[index], args)
        )

    def apply(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> None:
        self._schema.check_arguments(index, args)
        self.write(index, self._schema.call_operation(function, self.values[index], args))

    def snapshot(self) -> DirectAccessor:
        """Return a copy that later writes do not affect."""
        frozen = object.__new__(type(self))  # faster than copy(); some models take a snapshot in every step
        frozen.__dict__ = self.__dict__ | {"values": list(self.values)}
        return frozen


class ReadReportingAccessor(DirectAccessor):
    """A `DirectAccessor` that calls ``on_read`` with the index of each field that is read."""

    def __init__(self, schema: StateSchema, on_read: Callable[[int], None]) -> None:
        super().__init__(schema)
        self._on_read = on_read

    def read(self, index: int) -> Any:
        self._on_read(index)
        return super().read(index)

    def project(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> Any:
        self._on_read(index)
        return super().project(index, function, args)


class ReadOnlyAccessor:
    """A wrapper that forwards reads and rejects writes. Properties are evaluated through it."""

    def __init__(self, accessor: Any) -> None:
        self.read = accessor.read
        self.project = accessor.project

    def write(self, *_: Any) -> NoReturn:
        raise ContractError(
            "a property or constraint modifies the state",
            where=locate_caller(),
            remedy="only transitions may modify the state; compute the result in local variables",
        )

    apply = snapshot = write


class attribute_errors_to:  # noqa: N801 - used like a function
    """A context manager that converts an exception in model code to a `ContractError` with its function and line.

    It also rejects a function that read an ignored field without writing it back.
    """

    __slots__ = ("_declaration",)

    def __init__(self, declaration: Declaration) -> None:
        self._declaration = declaration

    def __enter__(self) -> None:
        pass

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, _: object) -> None:
        if error is not None or pending_reads:
            _attribute_error(self._declaration, error)


def _attribute_error(declaration: Declaration, error: BaseException | None) -> None:
    """Implement `attribute_errors_to`. Hot paths call this directly, because a ``with`` block costs three calls."""
    if pending_reads:
        pending_reads[0].reject_use()
    if error is None or isinstance(error, (CheckerError, NotEnabled)) or is_control_flow(error):
        return
    if isinstance(error, RecursionError):
        what = f"{declaration.label} exceeded Python's recursion limit"
        where, remedy = declaration.where, "check the function for unbounded recursion"
    else:
        line = locate_exception(error)
        what = f"{declaration.label} raised {describe_exception(error)}"
        where, remedy = line or declaration.where, _suggest_fix(declaration, error, was_entered=bool(line))
    converted = ContractError(what, where=where, remedy=remedy)
    if not isinstance(declaration, _Callback):
        set_origin(converted, declaration)
    raise converted from error


@dataclass(frozen=True)
class _Callback(Declaration):
    """A model function other than a transition or property. ``function`` is the checker's wrapper around it."""

    location: str
    usage: str  # the hint for a function that has the wrong signature

    @property
    def where(self) -> str:
        return self.location


def _suggest_fix(declaration: Declaration, error: BaseException, *, was_entered: bool) -> str:
    """Return the hint for an exception in model code. ``was_entered`` is false if the call itself failed."""
    if isinstance(error, AttributeError) and error.name:
        public_names = [name for name in dir(error.obj) if not name.startswith("_")]
        if suggestion := format_suggestion(error.name, public_names):
            return suggestion
    if isinstance(error, Exception) and (suggestion := suggest_keyword(error)):
        return suggestion
    has_wrong_signature = isinstance(error, TypeError) and not was_entered
    if isinstance(declaration, _Callback):
        return declaration.usage if has_wrong_signature else "fix the function"
    if has_wrong_signature:
        is_step = isinstance(declaration, Property) and declaration.kind is PropertyKind.STEP
        states = "the states before and after the step" if is_step else "the state"
        return f"the function must take {states}, then one parameter for each value in a member of over="
    if isinstance(declaration, Transition) and not declaration.is_constraint:
        return "fix the transition, or the earlier step that made the state wrong"
    return "fix the predicate, which must return a result in every reachable state"


def evaluate_property(prop: Declaration, instance: Instance, *states: Any) -> object:
    """Return a property's result on ``states`` (two for a step property). A false guard makes the result false."""
    try:
        try:
            result = call_property(instance, states)
        except NotEnabled:
            result = False
        if result is not True and result is not False:
            check_result(result, instance.function, prop.label, lambda: prop.where)
            # A cell reads the state when it is tested, so its truth is decided here.
            result = result if isinstance(result, because) else bool(result)
    except BaseException as error:
        _attribute_error(prop, error)
        raise
    if pending_reads:
        _attribute_error(prop, None)
    return result


def find_false_constraint(constraints: tuple[Transition, ...], state: Any) -> Transition | None:
    """Return the first constraint that is false in ``state``, if any."""
    for constraint in constraints:
        if not evaluate_property(constraint, Instance(constraint.name, constraint.function, ()), state):
            return constraint
    return None


def try_transition(
    constraints: tuple[Transition, ...], transition: Transition, instance: Instance, state: Any, before: Any
) -> bool:
    """Run a transition instance on the proxy ``state``, and return whether it is enabled.

    ``before`` is a read-only proxy of the same state. If a constraint is false, only its self-loop is enabled.
    """
    if ignored_writes or reached_bound:
        ignored_writes.clear()
        reached_bound.clear()
    if constraints or transition.is_constraint:
        false_constraint = find_false_constraint(constraints, before)
        if false_constraint is not None or transition.is_constraint:
            return false_constraint is transition
    try:
        result = call_transition(instance, state)
    except BaseException as error:
        _attribute_error(transition, error)
        raise
    if pending_reads:
        _attribute_error(transition, None)
    if result is DISABLED:
        return False
    if result is not None:
        with attribute_errors_to(transition):  # repr() may run model code
            raise ContractError(
                f"{transition.label} returned {'a state' if is_dataclass(result.__class__) else repr(result)}",
                where=transition.where,
                remedy="a transition modifies the state in place and returns None; use require() for guards",
            )
    return True


def _clear_step_records() -> None:
    """Forget the assertions, narration and choices of the latest step."""
    checked_assertions.clear()
    _narration.clear()
    if _choice_logs:
        _choice_logs[-1].clear()


def call_model_function[T](
    name: str, function: Callable[[], T], where: str, usage: str = "the function must take the scope"
) -> T:
    """Call a model function that is not a transition or property; report a failure as a `ContractError` on ``name``.

    ``where`` locates a failure that has no line in the model, and ``usage`` describes the expected signature.
    """
    try:
        with attribute_errors_to(_Callback(name, function, None, where, usage)):
            return function()
    except NotEnabled as error:
        raise ContractError(
            f"{name} called require()",
            where=where,
            remedy="use require() only in transitions and properties",
        ) from error


@dataclass(frozen=True)
class PathStep:
    """One step of a path: a transition instance and the option indices that it chose."""

    instance: Instance
    choices: tuple[int, ...] = ()


class Evaluator:
    """The interpreter for one model in one scope. States are tuples of field values.

    With ``ignores=False``, fields marked `ignored` are updated like any other.
    """

    def __init__(
        self,
        model: Model[Any],
        scope: Any,
        selection: Selection,
        poll: Callable[[], None] = no_poll,
        *,
        ignores: bool = True,
        schema_class: type[StateSchema] = StateSchema,
    ) -> None:
        self.model = model
        self.scope = scope
        self.selection = selection
        self.poll = poll
        # Names of the assertions that enabled steps have evaluated.
        self.checked_assertions: set[str] = set()
        self.assertion_log = AssertionLog(selection)
        self.lift_bound = self.assertion_log.lift_bound
        # Whether `require_bound` has disabled a step that liveness may use.
        self.has_reached_bound = False
        where, subject = model.initial_location, "the @model.initial function"
        roots = model.initial_states(scope)
        root = call_model_function(subject, lambda: next(roots), where)
        self.schema = schema_class(
            root,
            scope,
            where,
            ignores=ignores,
            ordered_paths=get_ordered_paths(model),
            tracks_sharing=tracked_model.get() is model,
        )
        self._remaining_initial = iter(
            lambda: call_model_function(subject, lambda: next(roots, None), where), None
        )
        self._initial = [self.schema.flatten(root)]
        self._accessor = DirectAccessor(self.schema)
        self._before_accessor = DirectAccessor(self.schema)
        self._proxy = self.schema.build_proxy(self._accessor)
        self._read_only_proxy = self.schema.build_proxy(ReadOnlyAccessor(self._accessor))
        self._before_proxy = self.schema.build_proxy(ReadOnlyAccessor(self._before_accessor))
        self._choices = ChoiceEnumerator(poll)
        self.choose = self._choices.choose  # the evaluator is the step context
        self._last_bound: BoundReached | None = None

    @cached_property
    def initial(self) -> list[State]:
        """The initial states, built on first use because there may be very many."""
        for root in self._remaining_initial:
            self._initial.append(self.schema.flatten(root))
            self.poll()
        return self._initial

    @cached_property
    def render_value(self) -> Callable[[Any], str]:
        """A function that renders instance arguments so that distinct values look distinct.

        Stored steps are found by this text, so it must not change. Older files use it for initial values too.
        """
        initial_states = self.initial if len(self.initial) > 1 else ()
        return make_unique_renderer(chain(*(i.arguments for i in self.selection.instances), *initial_states))

    def render_fields(self, state: State) -> tuple[str, ...]:
        """Render the fields of a state. If two initial states look alike, ``repr`` shows where they differ."""
        texts = tuple(map(render, state))
        twins = self._initial_by_text.get(texts, ())
        return (
            tuple(
                text if all(is_same_value(value, twin[index]) for twin in twins) else render_repr(value)
                for index, (text, value) in enumerate(zip(texts, state, strict=True))
            )
            if state in twins
            else texts
        )

    @cached_property
    def _initial_by_text(self) -> dict[tuple[str, ...], list[State]]:
        groups: dict[tuple[str, ...], list[State]] = {}
        for state in self.initial:
            groups.setdefault(tuple(map(render, state)), []).append(state)
        return groups

    def render_arguments(self, instance: Instance) -> dict[str, str]:
        """Return an instance's rendered arguments by parameter name."""
        return {name: self.render_value(value) for name, value in instance.named_arguments.items()}

    def fail(self, name: str) -> None:
        """Record a failed assertion in the successor state, if the assertion is selected."""
        if self.assertion_log.record(name):
            self._accessor.apply(self.schema.failed_index, _add_member, (name,))

    def successors(self, state: State, instance: Instance) -> Iterator[tuple[tuple[int, ...], State]]:
        """Yield ``(choices, successor)`` for every combination of choices that enables ``instance`` in ``state``."""
        transition, selection = self.model.transitions[instance.name], self.selection
        accessor, log, choices = self._accessor, self.assertion_log, self._choices
        proxy, read_only_proxy = self._proxy, self._read_only_proxy
        choices.start()
        while True:
            log.begin(instance.name)
            accessor.values = [*state]
            if selection.clears_failed_assertions:
                accessor.write(self.schema.failed_index, frozenset())
            if checked_assertions or _narration or _choice_logs:
                _clear_step_records()
            previous = set_step_context(self)
            try:
                is_enabled = try_transition(
                    selection.constraints, transition, instance, proxy, read_only_proxy
                )
                if is_enabled and selection.step_properties and not log.is_past_bound:
                    with attribute_errors_to(transition):
                        self._check_step_properties(state)
            except ContractError as error:
                if not (is_enabled := log.excuses(error)):
                    raise
            finally:
                set_step_context(previous)
                if reached_bound:
                    self._last_bound = reached_bound[0]
                    self.has_reached_bound |= instance.name not in selection.unreliable
            if log.failed and log.finish(is_disabled=not is_enabled):
                self._cut_short(state)
                yield choices.taken, State(accessor.values)
            elif is_enabled:
                if checked_assertions:
                    self.checked_assertions |= checked_assertions
                yield choices.taken, State(accessor.values)
            if not choices.advance():
                return

    def _cut_short(self, state: State) -> None:
        """Undo the writes of the latest run from ``state``, and keep its failed assertions."""
        index = self.schema.failed_index
        earlier = frozenset() if self.selection.clears_failed_assertions else state[index]
        self._accessor.values = list(state)
        self._accessor.write(index, earlier.union(self.assertion_log.failed))

    def is_cut_short(self, before: State, step: PathStep, after: State) -> bool:
        """Return whether ``step`` is enabled only to show an assertion that fails before a false bound."""
        if not after[self.schema.failed_index]:
            return False
        self.take_step(before, step)
        return self.assertion_log.is_past_bound

    @property
    def latest_run(self) -> tuple[tuple[int, ...], State]:
        """The choices and the field values of the latest run of a transition, even if it raised an exception."""
        return self._choices.taken, State(self._accessor.values)

    def find_bound(self, state: State) -> tuple[Instance, BoundReached] | None:
        """Return a step that liveness may use and `require_bound` disables in ``state``, with the exception."""
        for instance in self.selection.transitions:
            if instance.name not in self.selection.unreliable:
                self._last_bound = None
                list(self.successors(state, instance))
                if self._last_bound is not None:
                    return instance, self._last_bound
        return None

    def has_successor(self, state: State) -> bool:
        """Return whether a step is enabled, even a fault, the self-loop of a constraint, or one without an effect."""
        return any(True for instance in self.selection.transitions for _ in self.successors(state, instance))

    def find_deadlock(self, state: State) -> Property | None:
        """Return the final predicate if it is selected and ``state`` is a deadlock.

        A deadlock has no successor, is neither final nor exempted by a goal, and has no step that a bound disables.
        """
        for prop, instance in self.selection.predicates:
            if prop.kind is PropertyKind.FINAL and not (
                self.has_successor(state) or self.evaluate(state, prop, instance) or self.find_bound(state)
            ):
                return prop
        return None

    def take_step(self, state: State, step: PathStep) -> State | None:
        """Return the successor of ``state`` under ``step``, or ``None`` if the step is disabled."""
        successors = self.successors(state, step.instance)
        return next((after for choices, after in successors if choices == step.choices), None)

    def _check_step_properties(self, before: State) -> None:
        """Evaluate the step properties, and record the false ones in the successor state."""
        self._before_accessor.values = list(before)
        for prop, instance in self.selection.step_properties:
            if not evaluate_property(prop, instance, self._before_proxy, self._read_only_proxy):
                self._accessor.apply(self.schema.failed_index, _add_member, (prop.name,))

    def evaluate(self, state: State, prop: Property, instance: Instance) -> object:
        """Return true, false, or a `because` with the reason. A step property is given a stuttering step."""
        proxy = self.load_proxy(state)
        if prop.kind is PropertyKind.STEP:
            return evaluate_property(prop, instance, proxy, proxy)
        return evaluate_property(prop, instance, proxy)

    def load_proxy(self, state: State) -> Any:
        """Return a read-only proxy of ``state``, valid until the evaluator's next call."""
        self._accessor.values = list(state)
        return self._read_only_proxy

    def is_running(self, state: State, actor: Any) -> bool:
        """Return whether ``actor``, such as a server, is running in ``state``."""
        self._accessor.values = list(state)
        is_running = self.model.is_running
        return call_model_function(
            "the @model.runs function",
            lambda: is_running(self._read_only_proxy, actor),
            f"model '{self.model.name}'",
            "the function must take the state and an actor",
        )

    def find_false_step_instance(
        self, before: State, after: State, prop: Property
    ) -> tuple[Instance, object] | None:
        """Return the first instance of a step property that is false for a step, with its result."""
        self._before_accessor.values, self._accessor.values = list(before), list(after)
        for candidate, instance in self.selection.step_properties:
            if candidate is prop:
                result = evaluate_property(prop, instance, self._before_proxy, self._read_only_proxy)
                if not result:
                    return instance, result
        return None

    def list_fields_read(self, state: State, prop: Property, instance: Instance) -> list[int]:
        """Return the indices of the fields that a property reads in ``state``, in order of first access."""
        accessor, proxy, read_indices = self._read_recorder
        read_indices.clear()
        accessor.values = list(state)
        evaluate_property(prop, instance, *[proxy] * (2 if prop.kind is PropertyKind.STEP else 1))
        return list(read_indices)

    @cached_property
    def _read_recorder(self) -> tuple[DirectAccessor, Any, dict[int, None]]:
        """An accessor, its proxy, and the ordered set of field indices that were read through them."""
        read_indices: dict[int, None] = {}
        accessor = ReadReportingAccessor(self.schema, read_indices.setdefault)
        return accessor, self.schema.build_proxy(ReadOnlyAccessor(accessor)), read_indices
