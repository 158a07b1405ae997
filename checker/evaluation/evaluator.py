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

from zabcheck.checker.dsl.model import Declared, Instance, Kind, Property
from zabcheck.checker.dsl.primitives import BoundReached, NotEnabled, _told, _with, checked, require, set_run
from zabcheck.checker.dsl.values import Exact, apart
from zabcheck.checker.errors import HERE, CheckerError, ContractError
from zabcheck.checker.evaluation import ignored_fields
from zabcheck.checker.evaluation.state_schema import Shape
from zabcheck.checker.suggestions import closest

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

    from zabcheck.checker.dsl.model import Model, Transition
    from zabcheck.checker.evaluation.selection import Selection

T = TypeVar("T")

State = Exact
"""The values of all fields, in the order of `Shape.fields`."""


def go_on() -> None:
    """Nothing: what is done between two evaluations where no limit is to be kept."""


class Choices:
    """Runs a function once for every combination of the options it chooses between, first options first.

    ``pause`` is called before each run: there may be very many. With options that were ``taken`` before, a single run
    takes them again.
    """

    def __init__(self, pause: Callable[[], None] = go_on, taken: Iterable[int] = ()) -> None:
        self._pause = pause
        self._script = list(taken)
        self._counts: list[int] = []
        self._position = 0

    def choose(self, count: int) -> int:
        """The option to take at this point of this run."""
        if self._position == len(self._script):
            self._script.append(0)
            self._counts.append(count)
        self._position += 1
        return self._script[self._position - 1]

    def fail(self, name: str) -> None:
        """Leave it: assertions are for those who judge a run."""

    def paths(self) -> Iterator[None]:
        """Yield once before each run; afterwards `taken` says which options that run took."""
        self._script, self._counts = [], []
        while True:
            self._pause()
            self._position = 0
            yield
            while self._script and self._script[-1] + 1 == self._counts[-1]:
                self._script.pop()
                self._counts.pop()
            if not self._script:
                return
            self._script[-1] += 1

    @property
    def taken(self) -> tuple[int, ...]:
        """The options that the latest run took."""
        return tuple(self._script)


class PlainTree:
    """A state as a list of values, read and written at once."""

    def __init__(self, shape: Shape) -> None:
        self.values: list[Any] = []
        self._shape = shape

    def read(self, index: int) -> Any:
        """The value of field ``index``."""
        return self.values[index]

    def write(self, index: int, value: Any) -> None:
        """Give field ``index`` a new value."""
        self.values[index] = self._shape.admit(index, value)

    def project(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> Any:
        """``function(value, *args)`` of field ``index``."""
        return self._shape.admit_result(function, self._shape.operate(function, self.values[index], args))

    def apply(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> None:
        """Replace field ``index`` by ``function(value, *args)``."""
        self._shape.admit_all(index, args)
        self.write(index, self._shape.operate(function, self.values[index], args))

    def past(self) -> PlainTree:
        """The fields as they are now, to be looked at later."""
        past = copy(self)
        past.values = list(self.values)
        return past


class WatchedTree(PlainTree):
    """The same, that tells which field is looked at."""

    def __init__(self, shape: Shape, tell: Callable[[int], None]) -> None:
        super().__init__(shape)
        self._tell = tell

    def read(self, index: int) -> Any:
        """The value of field ``index``."""
        self._tell(index)
        return super().read(index)

    def project(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> Any:
        """``function(value, *args)`` of field ``index``."""
        self._tell(index)
        return super().project(index, function, args)


class ReadOnly:
    """A tree that refuses to be written: what properties see."""

    def __init__(self, tree: Any) -> None:
        self.read = tree.read
        self.project = tree.project

    def write(self, *_: Any) -> NoReturn:
        """Refuse."""
        raise TypeError("a property may not change the state")

    apply = past = write


class blaming:  # noqa: N801 - used like a function
    """Turns an exception in the model's code into a `ContractError` that names the function, file and line."""

    __slots__ = ("_declared",)

    def __init__(self, declared: Declared) -> None:
        self._declared = declared

    def __enter__(self) -> None:
        pass

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, _: object) -> None:
        if ignored_fields.taken:
            ignored_fields.taken[0].refuse()
        if not isinstance(error, Exception) or isinstance(error, (CheckerError, NotEnabled)):
            return
        declared = self._declared
        if isinstance(error, RecursionError):
            raise ContractError(
                f"{declared.name} recursed without end", where=declared.where, remedy="correct the function"
            ) from error
        frames = [f for f in traceback.extract_tb(error.__traceback__) if not f.filename.startswith(HERE)]
        where = f"{frames[-1].filename}:{frames[-1].lineno}" if frames else declared.where
        guess, remedy = "", "guard with require(), or correct the function"
        if isinstance(error, AttributeError) and error.name:
            guess = closest(error.name, [name for name in dir(error.obj) if not name.startswith("_")])
        raise ContractError(
            f"{declared.name} raised {type(error).__name__}: {error}{guess}",
            where=where,
            remedy="correct the name"
            if guess
            else f"{remedy}: it must give an answer in every reachable state",
        ) from error


def answer(prop: Declared, instance: Instance, *states: Any) -> object:
    """The answer of a property about ``states``; a guard that is false makes it false."""
    with blaming(prop):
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


def broken(constraints: tuple[Transition, ...], state: Any) -> Transition | None:
    """The first constraint that is false in ``state``."""
    return next((c for c in constraints if not answer(c, Instance(c.name, c.function, ()), state)), None)


def perform(
    constraints: tuple[Transition, ...], declared: Transition, instance: Instance, state: Any, before: Any
) -> None:
    """Take a step on ``state``, which ``before`` shows too, to be read only.

    Where a constraint is false, nothing can be done but to stop there.
    """
    end = broken(constraints, before)
    require(end is (declared if declared.is_constraint else None))
    if end is None:
        with blaming(declared):
            if (result := instance.function(state, *instance.arguments)) is not None:
                raise ContractError(
                    f"{declared.name} returned {result!r}",
                    where=declared.where,
                    remedy="a transition returns nothing; state guards with require(condition)",
                )


def asked(what: str, make: Callable[[], T], where: str) -> T:
    """The result of a function of the scope, or a `ContractError` that names it, by ``what`` it is, if it fails."""
    try:
        with blaming(Declared(what, make, None)):
            return make()
    except NotEnabled as error:
        raise ContractError(
            f"{what} used require()", where=where, remedy="guards belong into transitions and properties"
        ) from error


@dataclass(frozen=True)
class Taken:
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
        pause: Callable[[], None] = go_on,
        *,
        ignores: bool = True,
    ) -> None:
        self.model = model
        self.scope = scope
        self.selection = selection
        self.pause = pause
        self.checked: set[str] = set()
        """names of the assertions that enabled steps have checked"""
        where = f"model {model.name}"
        roots = model.initial_states(scope)
        root = asked("the initial state", lambda: next(roots), where)
        self.shape = Shape(root, scope, where, ignores=ignores)
        self._roots = iter(lambda: asked("the initial state", lambda: next(roots, None), where), None)
        self._initial = [self.shape.flatten(root)]
        self._tree = PlainTree(self.shape)
        self._before = PlainTree(self.shape)
        self._state = self.shape.view(self._tree)
        self._read_only = self.shape.view(ReadOnly(self._tree))
        self._before_view = self.shape.view(ReadOnly(self._before))
        self._choices = Choices(pause)
        self._bound_hits = 0

    @cached_property
    def initial(self) -> list[State]:
        """The initial states. They are made when this is first asked for: there may be very many."""
        for root in self._roots:
            self._initial.append(self.shape.flatten(root))
            self.pause()
        return self._initial

    @cached_property
    def named(self) -> Callable[[Any], str]:
        """Names for arguments, and for the values of initial states, that no two of them share."""
        several = self.initial if len(self.initial) > 1 else ()
        return apart(chain(*(i.arguments for i in self.selection.instances), *several))

    def shown(self, instance: Instance) -> dict[str, str]:
        """The parameters of an instance with their arguments, as people see them."""
        return {name: self.named(value) for name, value in instance.named_arguments.items()}

    def choose(self, count: int) -> int:
        """Take an option on behalf of the transition under way."""
        return self._choices.choose(count)

    def fail(self, name: str) -> None:
        """Note that an assertion failed in the transition under way."""
        if name in self.selection.assertions:
            self._tree.apply(self.shape.failed, _with, (name,))

    def successors(self, state: State, instance: Instance) -> Iterator[tuple[tuple[int, ...], State]]:
        """The options taken and the next state, for every way in which ``instance`` is enabled in ``state``."""
        declared = self.model.transitions[instance.name]
        tree = self._tree
        for _ in self._choices.paths():
            tree.values = list(state)
            if self.selection.forgives:
                tree.write(self.shape.failed, frozenset())
            checked.clear()
            _told.clear()
            previous = set_run(self)
            try:
                perform(self.selection.constraints, declared, instance, self._state, self._read_only)
                with blaming(declared):
                    self._check_step(state)
            except NotEnabled as refusal:
                self._bound_hits += isinstance(refusal, BoundReached)
                continue
            finally:
                set_run(previous)
            self.checked |= checked
            yield self._choices.taken, State(tree.values)

    def is_at_bound(self, state: State) -> bool:
        """Return whether `require_bound` disables a step in ``state``, other than a fault."""
        hits = self._bound_hits
        for instance in self.selection.transitions:
            if not self.model.transitions[instance.name].fault:
                list(self.successors(state, instance))
        return self._bound_hits > hits

    def take(self, state: State, taken: Taken) -> State | None:
        """The state that a step leads to from ``state``; ``None`` if it cannot be taken there."""
        ways = self.successors(state, taken.instance)
        return next((after for choices, after in ways if choices == taken.choices), None)

    def _check_step(self, before: State) -> None:
        if self.selection.steps:
            self._before.values = list(before)
            for prop, instance in self.selection.steps:
                if not answer(prop, instance, self._before_view, self._read_only):
                    self._tree.apply(self.shape.failed, _with, (prop.name,))

    def holds(self, state: State, prop: Property, instance: Instance) -> object:
        """The answer of a predicate in ``state``: true, or false with the reason when it gave one."""
        return answer(prop, instance, self.view(state))

    def view(self, state: State) -> Any:
        """``state`` with the attributes of the model's objects, to look at until something else is evaluated."""
        self._tree.values = list(state)
        return self._read_only

    def is_running(self, state: State, actor: Any) -> bool:
        """True if one of those who act, such as a server, runs in ``state``."""
        self._tree.values = list(state)
        ask = self.model.is_running
        return asked("runs", lambda: ask(self._read_only, actor), f"model {self.model.name}")

    def explain_step(self, before: State, after: State, prop: Property) -> tuple[Instance, object] | None:
        """The instance of a step property that is false of a step, with what it answered."""
        self._before.values, self._tree.values = list(before), list(after)
        for candidate, instance in self.selection.steps:
            if candidate is prop:
                said = answer(prop, instance, self._before_view, self._read_only)
                if not said:
                    return instance, said
        return None

    def fields_read(self, state: State, prop: Property, instance: Instance) -> list[int]:
        """The fields that a property looks at in ``state``, in order: what its verdict rests on."""
        tree, view, seen = self._watched
        seen.clear()
        tree.values = list(state)
        answer(prop, instance, *[view] * (2 if prop.kind is Kind.STEP else 1))
        return list(seen)

    @cached_property
    def _watched(self) -> tuple[PlainTree, Any, dict[int, None]]:
        seen: dict[int, None] = {}
        tree = WatchedTree(self.shape, seen.setdefault)
        return tree, self.shape.view(ReadOnly(tree)), seen
