"""Values by number, and a state that notes which of them a function reads and what it writes.

A function is deterministic, so its outcome depends on nothing but what it reads. Whoever remembers outcomes, for the
native engine (`learning`) or for going through a model in Python (`remembered`), keeps them under these numbers.
"""

from __future__ import annotations

from copy import copy
from functools import cache
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.values import Exact
from zabcheck.checker.errors import ContractError, line_of

if TYPE_CHECKING:
    from collections.abc import Callable

    from zabcheck.checker.evaluation.state_schema import Shape

Ids = tuple[int, ...]
"""A state: for each field, the number of its value."""

Operation = tuple["Callable[..., Any]", Exact]
"""A function given to ``apply``, with its arguments besides the value."""


class Numbering:
    """The values that fields, and views of fields, were seen with.

    Each field has a *slot*, and so has each view of one: a function with its arguments besides the value.
    """

    def __init__(self, shape: Shape) -> None:
        self.shape = shape
        self.values: list[list[Any]] = [[] for _ in shape.fields]
        """by slot, then number"""
        self._numbers: list[dict[Exact, int]] = [{} for _ in shape.fields]
        self.viewed: dict[int, tuple[int, Callable[..., Any], Exact]] = {}
        """by the slot of a view: the field, the function and its arguments"""
        self._views: dict[tuple[int, str, Exact], int] = {}
        self._results: dict[tuple[int, int], int] = {}
        """by the slot of a view and the number of the field's value: the number of what it returns"""

    def ids_of(self, state: Exact) -> Ids:
        """The numbers of a state's values."""
        return tuple(self.number(slot, value) for slot, value in enumerate(state))

    def state_of(self, ids: Ids) -> Exact:
        """The state whose values have these numbers."""
        return Exact([known[number] for known, number in zip(self.values, ids, strict=False)])

    def number(self, slot: int, value: Any) -> int:
        """The number of ``value`` among those of a slot."""
        number = self._numbers[slot].get(Exact((value,)))
        return self._add_value(slot, value) if number is None else number

    def _add_value(self, slot: int, value: Any) -> int:
        number = self._numbers[slot][Exact((value,))] = len(self.values[slot])
        self.values[slot].append(value)
        return number

    def project(
        self, index: int, function: Callable[..., Any], args: Exact, identity: int
    ) -> tuple[int, int]:
        """The slot of a view of field ``index``, and the number of what it returns for the value ``identity``."""
        name = (index, name_of(function), args)
        slot = self._views.get(name)
        if slot is None:
            slot = self._add_view(*name)
        self.viewed[slot] = (index, function, args)
        number = self._results.get((slot, identity))
        if number is None:
            value = self.values[index][identity]
            result = self.shape.admit_result(function, self.shape.operate(function, value, args))
            number = self._add_result(slot, identity, result)
        return slot, number

    def _add_view(self, index: int, function: str, args: Exact) -> int:
        slot = self._views[index, function, args] = len(self.values)
        self.values.append([])
        self._numbers.append({})
        return slot

    def _add_result(self, slot: int, identity: int, result: Any) -> int:
        number = self._results[slot, identity] = self.number(slot, result)
        return number

    def effect_of(
        self, index: int, chain: list[Operation] | tuple[Operation, ...], value: Any, where: str = ""
    ) -> Any:
        """The value of field ``index`` after a chain of operations; ``where`` is the line to blame, if another."""
        for function, args in chain:
            value = self.shape.admit(
                index, self.shape.operate(function, value, args, where), line_of(function)
            )
        return value


@cache
def name_of(function: Callable[..., Any]) -> str:
    """The name by which a view or operation is remembered; refuses functions that are made anew each time."""
    name = f"{function.__module__}:{function.__qualname__}"
    if "<" in name:
        raise ContractError(
            f"{function.__qualname__} is given to view() or apply()",
            where=line_of(function),
            remedy="use a module-level function, so that what was learned of it can be remembered",
        )
    return name


class TrackingTree:
    """The fields of one state, given as numbers, with a record of what was read and written."""

    def __init__(self, numbering: Numbering) -> None:
        self._numbering = numbering
        self._shape = numbering.shape
        self.ids: Ids = ()
        self.path: list[int] = []
        self.whole: set[int] = set()
        self.projected: dict[Any, Any] = {}
        self.sets: dict[int, Any] = {}
        self.applied: dict[int, list[Operation]] = {}

    def begin(self, ids: Ids) -> None:
        """Forget the previous run and start one in the state ``ids``."""
        self.ids = ids
        self.path = []
        self.whole = set()
        self.projected = {}
        self.sets = {}
        self.applied = {}

    def original(self, index: int) -> Any:
        """The value of a field before the step, noting that it was read."""
        identity = self.ids[index]
        if index not in self.whole:
            self.whole.add(index)
            self.path += (index, identity)
        return self._numbering.values[index][identity]

    def original_projection(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> Any:
        """A view of a field before the step, noting that only its result was read."""
        if index in self.whole:
            return self._shape.operate(function, self.original(index), args)
        key = (index, function, self._shape.admit_all(index, args))
        if key in self.projected:
            return self.projected[key]
        slot, number = self._numbering.project(*key, self.ids[index])
        result = self.projected[key] = self._numbering.values[slot][number]
        self.path += (slot, number)
        return result

    def _current(self, index: int) -> Any:
        """The value of a field that may have been written."""
        if index in self.applied:
            chain = self.applied.pop(index)
            self.sets[index] = self._numbering.effect_of(index, chain, self.original(index))
        if index in self.sets:
            return self.sets[index]
        return self.original(index)

    read = _current

    def write(self, index: int, value: Any) -> None:
        """Give a field a new value."""
        self.sets[index] = self._shape.admit(index, value)
        self.applied.pop(index, None)

    def project(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> Any:
        """A view of a field that may have been written."""
        if index in self.sets or index in self.applied:
            return self._shape.operate(function, self._current(index), args)
        return self.original_projection(index, function, args)

    def apply(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> None:
        """An operation on a field, without reading it unless it was read or set before."""
        if index in self.sets or index in self.whole:
            self.write(index, self._shape.operate(function, self._current(index), args))
        else:
            self.applied.setdefault(index, []).append((function, self._shape.admit_all(index, args)))

    def past(self) -> TrackingTree:
        """The fields as they are now, to be looked at later: only then is it noted that they were read."""
        past = copy(self)
        past.sets = dict(self.sets)
        past.applied = {index: list(chain) for index, chain in self.applied.items()}
        return past


class Before:
    """The state before the step, as a read-only tree, for step properties."""

    def __init__(self, tree: TrackingTree) -> None:
        self.read = tree.original
        self.project = tree.original_projection
