"""The words a transition or property is written with, besides Python itself.

`require` guards, `choose` is nondeterminism, an `Assertion` is a check in the middle of a step, and cells are
fields with operations of their own. The same functions also run outside the checker, on the plain objects of a
real server: there a cell is just a holder of its value, and an assertion that fails raises.
"""

from __future__ import annotations

import dataclasses
from collections.abc import MutableSet
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any, Concatenate, Generic, ParamSpec, Protocol, TypeVar, cast

from zabcheck.checker.dsl.values import encode_canonical

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Iterator, Sequence

T = TypeVar("T")
R = TypeVar("R")
P = ParamSpec("P")


def constant() -> Any:
    """A field of a record that never changes and so is no part of the state, such as the number of a server.

    Every initial state must agree on it; a step may read it freely and cannot assign to it.
    """
    return dataclasses.field(metadata={"constant": True})


def optional() -> Any:
    """A field that only some scopes have, given by keyword. Where it is ``None`` it costs nothing, and is not shown.

    In a record, it stays ``None`` if it is so in the initial state.
    """
    return dataclasses.field(default=None, kw_only=True, metadata={"optional": True})


def durable(*names: str) -> Callable[[type[T]], type[T]]:
    """Of a record, declare the fields (with all below them) that outlive a crash: what a process keeps on disk.

    To the checker they are fields like any other; whoever draws a run marks the steps that write them.
    """
    return _mark_fields("durable", names)


def ignored(*names: str) -> Callable[[type[T]], type[T]]:
    """Of a record, declare the fields (with all below them) that do not count when states are compared.

    Steps may assign them and add to them, and runs show them. A guard or property that reads one is refused.
    """
    return _mark_fields("ignored", names)


def _mark_fields(mark: str, names: tuple[str, ...]) -> Callable[[type[T]], type[T]]:
    def declare(cls: type[T]) -> type[T]:
        declared = {f.name for f in dataclasses.fields(cls)}  # type: ignore[arg-type]
        if unknown := [name for name in names if name not in declared]:
            raise TypeError(f"{cls.__name__} has no field {unknown[0]} that could be {mark}")
        setattr(cls, f"__{mark}__", frozenset(names))
        return cls

    return declare


class NotEnabled(Exception):  # noqa: N818 - not an error: the ordinary outcome of a guard
    """Raised by `require` when a guard is false; the transition does not exist in this state."""


class BoundReached(NotEnabled):
    """Raised by `require_bound`: the real system could take the step, but the scope does not allow it."""


class StepContext(Protocol):
    """The engine that is evaluating a function, as `choose` and assertions speak to it."""

    def choose(self, count: int) -> int:
        """The index, below ``count``, of the option to take."""

    def fail(self, name: str) -> None:
        """Note that the assertion ``name`` is false in the step under way."""


_step_context: StepContext | None = None


def set_step_context(run: StepContext | None) -> StepContext | None:
    """Make ``run`` the one that `choose` and assertions speak to; return the previous one."""
    global _step_context
    previous, _step_context = _step_context, run
    return previous


def require(condition: object) -> None:
    """State a guard: when ``condition`` is false, the transition is not enabled."""
    if not condition:
        raise NotEnabled


def require_bound(condition: object) -> None:
    """State a guard that exists only to keep the state space finite, such as a limit on rounds.

    A run on which this guard disables a step is no liveness violation. State it after the transition's other guards.
    """
    if not condition:
        raise BoundReached


def choose(options: Iterable[T]) -> T:
    """Any one of ``options``: the checker explores each, a simulation picks one. No options, no step."""
    listed: Sequence[T]
    if isinstance(options, (list, tuple, range)):
        listed = options
    else:
        listed = _sort_members(options) if isinstance(options, (set, frozenset)) else tuple(options)
    require(listed)
    if _step_context is None:
        raise RuntimeError("choose() was called outside a run of the checker")
    return listed[_step_context.choose(len(listed))]


_sorted_sets: dict[int, tuple[frozenset[Any], list[Any]]] = {}
"""Sets that were chosen from lately, by identity, with their members in order: a step is run once for each."""


def _sort_members(options: set[T] | frozenset[T]) -> Sequence[T]:
    if id(options) in _sorted_sets:
        return _sorted_sets[id(options)][1]
    listed = sorted(options, key=encode_canonical)
    if isinstance(options, frozenset):
        if len(_sorted_sets) == 16:
            _sorted_sets.clear()
        _sorted_sets[id(options)] = options, listed
    return listed


class _FirstChoiceContext:
    """A `Run` that takes the first option of every choice and ignores failed assertions."""

    def choose(self, _count: int) -> int:
        return 0

    def fail(self, name: str) -> None:
        pass


def try_step(transition: Callable[..., None], state: object, *arguments: object) -> bool:
    """Run a transition on a plain state, to build an initial state; return whether it was enabled.

    Assertions are not checked. Writes that precede a false guard are not undone.
    """
    previous = set_step_context(_FirstChoiceContext())
    try:
        with preserve_step_records():
            transition(state, *arguments)
    except NotEnabled:
        return False
    finally:
        set_step_context(previous)
    return True


checked_assertions: set[str] = set()
"""Names of the assertions that were checked, held or not. An engine clears it before each run of a step."""


_narration_enabled: list[bool] = []
"""Not empty while somebody listens."""

_narration: list[str] = []
"""The sentences of the step that was run last, for who listens."""


@contextmanager
def preserve_step_records() -> Iterator[None]:
    """While entered, steps of another model may be run: the step under way keeps what it has checked and told."""
    names, sentences = set(checked_assertions), list(_narration)
    try:
        yield
    finally:
        checked_assertions.clear()
        checked_assertions.update(names)
        _narration[:] = sentences


def narrate(sentence: Callable[[], str]) -> None:
    """Say in words what this step does, for whom a run is shown to.

    ``sentence`` is called then only, so it may look at whatever it likes: an exploration does not depend on it.
    """
    if _narration_enabled:
        _narration.append(sentence())


def capture_narration(take: Callable[[], object]) -> str:
    """The sentences of a step that ``take`` runs, or runs last."""
    _narration_enabled.append(True)
    try:
        take()
        return "; ".join(_narration)
    finally:
        _narration_enabled.clear()
        _narration.clear()


_assertion_details: dict[str, str] = {}
"""The findings of the assertions that a step broke, by their names, for who listens."""


def capture_assertion_detail(name: str, take: Callable[[], object]) -> str:
    """The finding of the assertion ``name`` in a step that ``take`` runs and that breaks it; perhaps empty."""
    _assertion_details.clear()
    capture_narration(take)
    return _assertion_details.get(name, "")


class Assertion:
    """A named property that is checked in the middle of a step ("during-action check").

    Declare it with `Model.assertion` and call `check` in a transition. Its failure is a violation in the state
    that the step leads to.
    """

    def __init__(self, name: str, sentence: str, source: str = "") -> None:
        self.name = name
        self.sentence = sentence
        self.source = source

    def check(self, condition: object, found: Callable[[], str] | None = None) -> None:
        """Require ``condition`` of this step; like the sentence of `narrate`, ``found`` says what is there instead."""
        checked_assertions.add(self.name)
        if not condition:
            if _narration_enabled:
                _assertion_details[self.name] = found() if found else ""
            if _step_context is None:
                raise AssertionError(f"{self.name}: {self.sentence}")
            _step_context.fail(self.name)


class because(str):  # noqa: N801 - reads as a word in `return because(...)`
    """An answer that is false and says which clause is, and for whom: what a property returns instead of ``False``."""

    __slots__ = ()

    def __bool__(self) -> bool:
        return False


class Cell(Generic[T]):
    """A field with named operations, for values that a step changes without depending on all of them.

    ``cell.value`` reads the whole. ``cell.view(f, *args)`` reads only ``f(value, *args)``: the step depends on
    that result and not on the rest. ``cell.apply(f, *args)`` replaces the value by ``f(value, *args)`` without
    depending on it at all. ``f`` must be a pure module-level function. Subclasses give the operations names.
    """

    by_member: frozenset[Callable[..., Any]] = frozenset()
    """of a cell that holds a set, the operations that concern the one member given to them first, and no other"""
    by_part: frozenset[Callable[..., Any]] = frozenset()
    """of such a cell, the views whose result is the union of what they say of any parts of the set"""
    room = 1
    """the most members of which all combinations are worth being known"""
    takes: tuple[type, ...] = ()
    """the ordinary types of which a value may be assigned in place of such a cell"""

    def __init__(self, value: T) -> None:
        self._value = value

    @staticmethod
    def member_of(item: Any) -> Any:
        """The member that an item in the set of such a cell is of: itself."""
        return item

    @staticmethod
    def in_transit(_value: Any) -> tuple[Any, ...]:
        """The messages that a value of this cell holds on their way, oldest first: none, if it is no channel.

        Whoever draws a run finds its messages by this. One that leaves the cell in a step that looked at it was
        received, any other was lost. The last keys on the path of the cell are the receiver and the sender.
        """
        return ()

    @property
    def value(self) -> T:
        """The whole value."""
        return self._value

    @value.setter
    def value(self, value: T) -> None:
        self._value = value

    def view(self, function: Callable[Concatenate[T, P], R], /, *args: P.args, **kwargs: P.kwargs) -> R:
        """``function(value, *args)``, depending on nothing else of the value. No keyword arguments."""
        return function(self._value, *args, **kwargs)

    def apply(self, function: Callable[Concatenate[T, P], T], /, *args: P.args, **kwargs: P.kwargs) -> None:
        """Replace the value by ``function(value, *args)``, not depending on it. No keyword arguments."""
        self._value = function(self._value, *args, **kwargs)

    def __eq__(self, other: object) -> bool:
        return (
            isinstance(other, Cell) and other.__class__ is self.__class__ and bool(self.value == other.value)
        )

    __hash__ = None  # type: ignore[assignment]

    def __repr__(self) -> str:
        return f"{self.__class__.__name__}({self.value!r})"


def _head(items: tuple[T, ...]) -> T | None:
    return items[0] if items else None


def _tail(items: tuple[T, ...]) -> tuple[T, ...]:
    return items[1:]


def _head_class_name(items: tuple[Any, ...]) -> str | None:
    return type(items[0]).__name__ if items else None


def append(items: tuple[T, ...], item: T) -> tuple[T, ...]:
    """``items`` with ``item`` at the end."""
    return (*items, item)


def _clear(_items: tuple[T, ...]) -> tuple[T, ...]:
    return ()


def _contains(items: Collection[object], item: object) -> bool:
    return item in items


class Channel(Cell[tuple[T, ...]]):
    """A FIFO channel. Sending depends on nothing, receiving on the head alone, its length on no message."""

    def __init__(self, value: tuple[T, ...] = ()) -> None:
        super().__init__(value)

    @staticmethod
    def in_transit(value: tuple[Any, ...]) -> tuple[Any, ...]:
        """The whole content of the channel."""
        return value

    @property
    def head(self) -> T | None:
        """The message that is next, or ``None`` when the channel is empty."""
        return self.view(_head)

    def send(self, message: T) -> None:
        """Put ``message`` at the end."""
        self.apply(append, message)

    def receive(self) -> T:
        """Take the message that is next; not enabled when there is none."""
        message = self.head
        require(message is not None)
        self.apply(_tail)
        return message  # type: ignore[return-value]

    @property
    def is_empty(self) -> bool:
        """True if there is no message."""
        return self.view(_head_class_name) is None

    def next_is(self, *kinds: type[object]) -> bool:
        """True if the next message is of one of these classes; a step that asks depends on its class alone."""
        kind = self.view(_head_class_name)
        return any(kind == wanted.__name__ for wanted in kinds)

    def take(self, kind: type[R]) -> R:
        """Take the next message if it is of class ``kind``; not enabled otherwise, whatever else it holds."""
        require(self.next_is(kind))
        return cast("R", self.receive())

    def clear(self) -> None:
        """Lose everything in transit."""
        self.apply(_clear)

    def __len__(self) -> int:
        return self.view(len)

    def __bool__(self) -> bool:
        return self.view(bool)

    def __contains__(self, message: object) -> bool:
        return self.view(_contains, message)

    def __iter__(self) -> Iterator[T]:
        return iter(self.value)

    def __eq__(self, other: object) -> bool:
        return self.value == tuple(other) if isinstance(other, (tuple, list)) else super().__eq__(other)

    __hash__ = None


def _add_member(items: frozenset[T], item: T) -> frozenset[T]:
    return items | {item}


def _remove_member(items: frozenset[T], item: T) -> frozenset[T]:
    return items - {item}


def _filter_members(items: frozenset[T], kind: str, having: tuple[tuple[str, Any], ...]) -> frozenset[T]:
    return frozenset(
        item
        for item in items
        if type(item).__name__ == kind and all(getattr(item, name) == wanted for name, wanted in having)
    )


class SetOf(Cell[frozenset[T]], MutableSet[T]):
    """A set. Adding and discarding depend on nothing, a membership test on that one member."""

    by_member = frozenset({_contains, _add_member, _remove_member})
    by_part = frozenset({_filter_members})
    room = 8
    takes = (set, frozenset)

    def __init__(self, value: Iterable[T] = ()) -> None:
        super().__init__(frozenset(value))

    @classmethod
    def _from_iterable(cls, items: Iterable[R]) -> frozenset[R]:
        """The result of ``|``, ``&`` and their like: a value."""
        return frozenset(items)

    def __contains__(self, item: object) -> bool:
        return self.view(_contains, item)

    def of(self, kind: type[R], /, **having: object) -> tuple[R, ...]:
        """The members of class ``kind`` whose attributes are as given; a step that asks depends on these alone."""
        found = self.view(_filter_members, kind.__name__, tuple(having.items()))
        return cast("tuple[R, ...]", tuple(_sort_members(found)))

    def add(self, item: T) -> None:
        """Put ``item`` in."""
        self.apply(_add_member, item)

    def discard(self, item: T) -> None:
        """Take ``item`` out, if it is in."""
        self.apply(_remove_member, item)

    def update(self, *several: Iterable[T]) -> None:
        """Put all items in."""
        for items in several:
            self |= items  # type: ignore[arg-type]

    def clear(self) -> None:
        """Take everything out."""
        self.value = frozenset()

    def __len__(self) -> int:
        return self.view(len)

    def __bool__(self) -> bool:
        return self.view(bool)

    def __iter__(self) -> Iterator[T]:
        """The members in an order that is the same in every run."""
        return iter(_sort_members(self.value))

    def __eq__(self, other: object) -> bool:
        return self.value == other if isinstance(other, (set, frozenset)) else super().__eq__(other)

    __hash__ = None  # type: ignore[assignment]


class StateAccessor(Protocol):
    """The engine's access to fields by their number, on which a view of the state rests."""

    def read(self, index: int) -> Any:
        """The value of field ``index``."""

    def write(self, index: int, value: Any) -> None:
        """Give field ``index`` a new value."""

    def project(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> Any:
        """``function(value, *args)`` of field ``index``."""

    def apply(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> None:
        """Replace field ``index`` by ``function(value, *args)``."""

    def snapshot(self) -> StateAccessor:
        """The fields as they are now, to be looked at later."""
