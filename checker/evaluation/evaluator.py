"""The meaning of a model: its functions, run by plain Python on the values of a state.

Everything else in this package is a faster way to the same answers, and is checked against this one.
"""

from __future__ import annotations

import traceback
from copy import copy
from dataclasses import dataclass
from functools import cached_property
from itertools import chain
from typing import TYPE_CHECKING, Any, NoReturn, TypeVar

from zabcheck.checker.dsl.model import Declaration, Instance, Property, PropertyKind
from zabcheck.checker.dsl.primitives import (
    BoundReached,
    NotEnabled,
    _add_member,
    _narration,
    checked_assertions,
    require,
    set_step_context,
)
from zabcheck.checker.dsl.values import Exact, make_unique_renderer
from zabcheck.checker.errors import CHECKER_DIR, CheckerError, ContractError
from zabcheck.checker.evaluation import ignored_fields
from zabcheck.checker.evaluation.state_schema import StateSchema
from zabcheck.checker.suggestions import suggest_name

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

    from zabcheck.checker.dsl.model import Model, Transition
    from zabcheck.checker.evaluation.selection import Selection

T = TypeVar("T")

State = Exact
"""The values of all fields, in the order of `Shape.fields`."""


def no_poll() -> None:
    """Nothing: what is done between two evaluations where no limit is to be kept."""


class ChoiceEnumerator:
    """Runs a function once for every combination of the options it chooses between, first options first.

    ``pause`` is called before each run: there may be very many. With options that were ``taken`` before, a single run
    takes them again.
    """

    def __init__(self, pause: Callable[[], None] = no_poll, taken: Iterable[int] = ()) -> None:
        self._poll = pause
        self._choices = list(taken)
        self._option_counts: list[int] = []
        self._position = 0

    def choose(self, count: int) -> int:
        """The option to take at this point of this run."""
        if self._position == len(self._choices):
            self._choices.append(0)
            self._option_counts.append(count)
        self._position += 1
        return self._choices[self._position - 1]

    def fail(self, name: str) -> None:
        """Leave it: assertions are for those who judge a run."""

    def iterate_runs(self) -> Iterator[None]:
        """Yield once before each run; afterwards `taken` says which options that run took."""
        self._choices, self._option_counts = [], []
        while True:
            self._poll()
            self._position = 0
            yield
            while self._choices and self._choices[-1] + 1 == self._option_counts[-1]:
                self._choices.pop()
                self._option_counts.pop()
            if not self._choices:
                return
            self._choices[-1] += 1

    @property
    def taken(self) -> tuple[int, ...]:
        """The options that the latest run took."""
        return tuple(self._choices)


class DirectAccessor:
    """A state as a list of values, read and written at once."""

    def __init__(self, shape: StateSchema) -> None:
        self.values: list[Any] = []
        self._schema = shape

    def read(self, index: int) -> Any:
        """The value of field ``index``."""
        return self.values[index]

    def write(self, index: int, value: Any) -> None:
        """Give field ``index`` a new value."""
        self.values[index] = self._schema.check_value(index, value)

    def project(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> Any:
        """``function(value, *args)`` of field ``index``."""
        return self._schema.check_result(
            function, self._schema.call_operation(function, self.values[index], args)
        )

    def apply(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> None:
        """Replace field ``index`` by ``function(value, *args)``."""
        self._schema.check_arguments(index, args)
        self.write(index, self._schema.call_operation(function, self.values[index], args))

    def snapshot(self) -> DirectAccessor:
        """The fields as they are now, to be looked at later."""
        past = copy(self)
        past.values = list(self.values)
        return past


class ReadReportingAccessor(DirectAccessor):
    """The same, that tells which field is looked at."""

    def __init__(self, shape: StateSchema, tell: Callable[[int], None]) -> None:
        super().__init__(shape)
        self._on_read = tell

    def read(self, index: int) -> Any:
        """The value of field ``index``."""
        self._on_read(index)
        return super().read(index)

    def project(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> Any:
        """``function(value, *args)`` of field ``index``."""
        self._on_read(index)
        return super().project(index, function, args)


class ReadOnlyAccessor:
    """A tree that refuses to be written: what properties see."""

    def __init__(self, tree: Any) -> None:
        self.read = tree.read
        self.project = tree.project

    def write(self, *_: Any) -> NoReturn:
        """Refuse."""
        raise TypeError("a property may not change the state")

    apply = snapshot = write


class attribute_errors_to:  # noqa: N801 - used like a function
    """Turns an exception in the model's code into a `ContractError` that names the function, file and line."""

    __slots__ = ("_declaration",)

    def __init__(self, declared: Declaration) -> None:
        self._declaration = declared

    def __enter__(self) -> None:
        pass

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, _: object) -> None:
        if ignored_fields.pending_reads:
            ignored_fields.pending_reads[0].reject_use()
        if not isinstance(error, Exception) or isinstance(error, (CheckerError, NotEnabled)):
            return
        declared = self._declaration
        if isinstance(error, RecursionError):
            raise ContractError(
                f"{declared.name} recursed without end", where=declared.where, remedy="correct the function"
            ) from error
        frames = [
            f for f in traceback.extract_tb(error.__traceback__) if not f.filename.startswith(CHECKER_DIR)
        ]
        where = f"{frames[-1].filename}:{frames[-1].lineno}" if frames else declared.where
        guess, remedy = "", "guard with require(), or correct the function"
        if isinstance(error, AttributeError) and error.name:
            guess = suggest_name(error.name, [name for name in dir(error.obj) if not name.startswith("_")])
        raise ContractError(
            f"{declared.name} raised {type(error).__name__}: {error}{guess}",
            where=where,
            remedy="correct the name"
            if guess
            else f"{remedy}: it must give an answer in every reachable state",
        ) from error


def evaluate_property(prop: Declaration, instance: Instance, *states: Any) -> object:
    """The answer of a property about ``states``; a guard that is false makes it false."""
    with attribute_errors_to(prop):
        try:
            said = instance.function(*states, *instance.arguments)
        except NotEnabled:
            return False
    if said is None:
        raise ContractError(
            f"{prop.name} returned nothing",
            where=prop.where,
            remedy="return what is to be true; a function without return says neither true nor false",
        )
    return said


def find_false_constraint(constraints: tuple[Transition, ...], state: Any) -> Transition | None:
    """The first constraint that is false in ``state``."""
    return next(
        (c for c in constraints if not evaluate_property(c, Instance(c.name, c.function, ()), state)), None
    )


def run_transition(
    constraints: tuple[Transition, ...], declared: Transition, instance: Instance, state: Any, before: Any
) -> None:
    """Take a step on ``state``, which ``before`` shows too, to be read only.

    Where a constraint is false, nothing can be done but to stop there.
    """
    end = find_false_constraint(constraints, before)
    require(end is (declared if declared.is_constraint else None))
    if end is None:
        with attribute_errors_to(declared):
            if (result := instance.function(state, *instance.arguments)) is not None:
                raise ContractError(
                    f"{declared.name} returned {result!r}",
                    where=declared.where,
                    remedy="a transition returns nothing; state guards with require(condition)",
                )


def call_model_function(what: str, make: Callable[[], T], where: str) -> T:
    """The result of a function of the scope, or a `ContractError` that names it, by ``what`` it is, if it fails."""
    try:
        with attribute_errors_to(Declaration(what, make, None)):
            return make()
    except NotEnabled as error:
        raise ContractError(
            f"{what} used require()", where=where, remedy="guards belong into transitions and properties"
        ) from error


@dataclass(frozen=True)
class PathStep:
    """One step of a path: which instance, and which options it chose."""

    instance: Instance
    choices: tuple[int, ...] = ()


class Evaluator:
    """Evaluates the instances of one model in one scope on states given as tuples of values."""

    def __init__(
        self,
        model: Model[Any],
        scope: Any,
        selection: Selection,
        pause: Callable[[], None] = no_poll,
        *,
        ignores: bool = True,
    ) -> None:
        self.model = model
        self.scope = scope
        self.selection = selection
        self.poll = pause
        self.checked_assertions: set[str] = set()
        """names of the assertions that enabled steps have checked"""
        where = f"model {model.name}"
        roots = model.initial_states(scope)
        root = call_model_function("the initial state", lambda: next(roots), where)
        self.schema = StateSchema(root, scope, where, ignores=ignores)
        self._remaining_initial = iter(
            lambda: call_model_function("the initial state", lambda: next(roots, None), where), None
        )
        self._initial = [self.schema.flatten(root)]
        self._accessor = DirectAccessor(self.schema)
        self._before_accessor = DirectAccessor(self.schema)
        self._proxy = self.schema.build_proxy(self._accessor)
        self._read_only_proxy = self.schema.build_proxy(ReadOnlyAccessor(self._accessor))
        self._before_proxy = self.schema.build_proxy(ReadOnlyAccessor(self._before_accessor))
        self._choices = ChoiceEnumerator(pause)
        self._bound_hits = 0

    @cached_property
    def initial(self) -> list[State]:
        """The initial states. They are made when this is first asked for: there may be very many."""
        for root in self._remaining_initial:
            self._initial.append(self.schema.flatten(root))
            self.poll()
        return self._initial

    @cached_property
    def render_value(self) -> Callable[[Any], str]:
        """Names for arguments, and for the values of initial states, that no two of them share."""
        several = self.initial if len(self.initial) > 1 else ()
        return make_unique_renderer(chain(*(i.arguments for i in self.selection.instances), *several))

    def render_arguments(self, instance: Instance) -> dict[str, str]:
        """The parameters of an instance with their arguments, as people see them."""
        return {name: self.render_value(value) for name, value in instance.named_arguments.items()}

    def choose(self, count: int) -> int:
        """Take an option on behalf of the transition under way."""
        return self._choices.choose(count)

    def fail(self, name: str) -> None:
        """Note that an assertion failed in the transition under way."""
        if name in self.selection.assertions:
            self._accessor.apply(self.schema.failed_index, _add_member, (name,))

    def successors(self, state: State, instance: Instance) -> Iterator[tuple[tuple[int, ...], State]]:
        """The options taken and the next state, for every way in which ``instance`` is enabled in ``state``."""
        declared = self.model.transitions[instance.name]
        tree = self._accessor
        for _ in self._choices.iterate_runs():
            tree.values = list(state)
            if self.selection.clears_failed_assertions:
                tree.write(self.schema.failed_index, frozenset())
            checked_assertions.clear()
            _narration.clear()
            previous = set_step_context(self)
            try:
                run_transition(
                    self.selection.constraints, declared, instance, self._proxy, self._read_only_proxy
                )
                with attribute_errors_to(declared):
                    self._check_step_properties(state)
            except NotEnabled as refusal:
                self._bound_hits += isinstance(refusal, BoundReached)
                continue
            finally:
                set_step_context(previous)
            self.checked_assertions |= checked_assertions
            yield self._choices.taken, State(tree.values)

    def is_at_bound(self, state: State) -> bool:
        """Return whether `require_bound` disables a step in ``state``, other than a fault."""
        hits = self._bound_hits
        for instance in self.selection.transitions:
            if not self.model.transitions[instance.name].fault:
                list(self.successors(state, instance))
        return self._bound_hits > hits

    def take_step(self, state: State, taken: PathStep) -> State | None:
        """The state that a step leads to from ``state``; ``None`` if it cannot be taken there."""
        ways = self.successors(state, taken.instance)
        return next((after for choices, after in ways if choices == taken.choices), None)

    def _check_step_properties(self, before: State) -> None:
        if self.selection.step_properties:
            self._before_accessor.values = list(before)
            for prop, instance in self.selection.step_properties:
                if not evaluate_property(prop, instance, self._before_proxy, self._read_only_proxy):
                    self._accessor.apply(self.schema.failed_index, _add_member, (prop.name,))

    def evaluate(self, state: State, prop: Property, instance: Instance) -> object:
        """The answer of a predicate in ``state``: true, or false with the reason when it gave one."""
        return evaluate_property(prop, instance, self.load_proxy(state))

    def load_proxy(self, state: State) -> Any:
        """``state`` with the attributes of the model's objects, to look at until something else is evaluated."""
        self._accessor.values = list(state)
        return self._read_only_proxy

    def is_running(self, state: State, actor: Any) -> bool:
        """True if one of those who act, such as a server, runs in ``state``."""
        self._accessor.values = list(state)
        ask = self.model.is_running
        return call_model_function(
            "runs", lambda: ask(self._read_only_proxy, actor), f"model {self.model.name}"
        )

    def find_false_step_instance(
        self, before: State, after: State, prop: Property
    ) -> tuple[Instance, object] | None:
        """The instance of a step property that is false of a step, with what it answered."""
        self._before_accessor.values, self._accessor.values = list(before), list(after)
        for candidate, instance in self.selection.step_properties:
            if candidate is prop:
                said = evaluate_property(prop, instance, self._before_proxy, self._read_only_proxy)
                if not said:
                    return instance, said
        return None

    def list_fields_read(self, state: State, prop: Property, instance: Instance) -> list[int]:
        """The fields that a property looks at in ``state``, in order: what its verdict rests on."""
        tree, view, seen = self._read_recorder
        seen.clear()
        tree.values = list(state)
        evaluate_property(prop, instance, *[view] * (2 if prop.kind is PropertyKind.STEP else 1))
        return list(seen)

    @cached_property
    def _read_recorder(self) -> tuple[DirectAccessor, Any, dict[int, None]]:
        seen: dict[int, None] = {}
        tree = ReadReportingAccessor(self.schema, seen.setdefault)
        return tree, self.schema.build_proxy(ReadOnlyAccessor(tree)), seen
