"""Values by number, and a state that notes which of them a function reads and what it writes.

A function is deterministic, so its outcome depends on nothing but what it reads. Whoever remembers outcomes, for the
native engine (`learning`) or for going through a model in Python (`remembered`), keeps them under these numbers.
"""

from __future__ import annotations

from copy import copy
from functools import cache
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.values import Exact
from zabcheck.checker.errors import ContractError, locate_function

if TYPE_CHECKING:
    from collections.abc import Callable

    from zabcheck.checker.evaluation.state_schema import StateSchema

StateIds = tuple[int, ...]
"""A state: for each field, the number of its value."""

Operation = tuple["Callable[..., Any]", Exact]
"""A function given to ``apply``, with its arguments besides the value."""


class ValueInterner:
    """The values that fields, and views of fields, were seen with.

    Each field has a *slot*, and so has each view of one: a function with its arguments besides the value.
    """

    def __init__(self, shape: StateSchema) -> None:
        self.schema = shape
        self.values: list[list[Any]] = [[] for _ in shape.fields]
        """by slot, then number"""
        self._value_ids: list[dict[Exact, int]] = [{} for _ in shape.fields]
        self.projections: dict[int, tuple[int, Callable[..., Any], Exact]] = {}
        """by the slot of a view: the field, the function and its arguments"""
        self._projection_slots: dict[tuple[int, str, Exact], int] = {}
        self._projection_results: dict[tuple[int, int], int] = {}
        """by the slot of a view and the number of the field's value: the number of what it returns"""

    def intern_state(self, state: Exact) -> StateIds:
        """The numbers of a state's values."""
        return tuple(self.intern(slot, value) for slot, value in enumerate(state))

    def decode_state(self, ids: StateIds) -> Exact:
        """The state whose values have these numbers."""
        return Exact([known[number] for known, number in zip(self.values, ids, strict=False)])

    def intern(self, slot: int, value: Any) -> int:
        """The number of ``value`` among those of a slot."""
        number = self._value_ids[slot].get(Exact((value,)))
        return self._add_value(slot, value) if number is None else number

    def _add_value(self, slot: int, value: Any) -> int:
        number = self._value_ids[slot][Exact((value,))] = len(self.values[slot])
        self.values[slot].append(value)
        return number

    def project(
        self, index: int, function: Callable[..., Any], args: Exact, identity: int
    ) -> tuple[int, int]:
        """The slot of a view of field ``index``, and the number of what it returns for the value ``identity``."""
        name = (index, get_operation_name(function), args)
        slot = self._projection_slots.get(name)
        if slot is None:
            slot = self._add_view(*name)
        self.projections[slot] = (index, function, args)
        number = self._projection_results.get((slot, identity))
        if number is None:
            value = self.values[index][identity]
            result = self.schema.check_result(function, self.schema.call_operation(function, value, args))
            number = self._add_result(slot, identity, result)
        return slot, number

    def _add_view(self, index: int, function: str, args: Exact) -> int:
        slot = self._projection_slots[index, function, args] = len(self.values)
        self.values.append([])
        self._value_ids.append({})
        return slot

    def _add_result(self, slot: int, identity: int, result: Any) -> int:
        number = self._projection_results[slot, identity] = self.intern(slot, result)
        return number

    def apply_operations(
        self, index: int, chain: list[Operation] | tuple[Operation, ...], value: Any, where: str = ""
    ) -> Any:
        """The value of field ``index`` after a chain of operations; ``where`` is the line to blame, if another."""
        for function, args in chain:
            value = self.schema.check_value(
                index, self.schema.call_operation(function, value, args, where), locate_function(function)
            )
        return value


@cache
def get_operation_name(function: Callable[..., Any]) -> str:
    """The name by which a view or operation is remembered; refuses functions that are made anew each time."""
    name = f"{function.__module__}:{function.__qualname__}"
    if "<" in name:
        raise ContractError(
            f"{function.__qualname__} is given to view() or apply()",
            where=locate_function(function),
            remedy="use a module-level function, so that what was learned of it can be remembered",
        )
    return name


class TrackingAccessor:
    """The fields of one state, given as numbers, with a record of what was read and written."""

    def __init__(self, numbering: ValueInterner) -> None:
        self._interner = numbering
        self._schema = numbering.schema
        self.ids: StateIds = ()
        self.path: list[int] = []
        self.fully_read: set[int] = set()
        self.projected: dict[Any, Any] = {}
        self.assigned: dict[int, Any] = {}
        self.applied: dict[int, list[Operation]] = {}

    def begin(self, ids: StateIds) -> None:
        """Forget the previous run and start one in the state ``ids``."""
        self.ids = ids
        self.path = []
        self.fully_read = set()
        self.projected = {}
        self.assigned = {}
        self.applied = {}

    def read_original(self, index: int) -> Any:
        """The value of a field before the step, noting that it was read."""
        identity = self.ids[index]
        if index not in self.fully_read:
            self.fully_read.add(index)
            self.path += (index, identity)
        return self._interner.values[index][identity]

    def project_original(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> Any:
        """A view of a field before the step, noting that only its result was read."""
        if index in self.fully_read:
            return self._schema.call_operation(function, self.read_original(index), args)
        key = (index, function, self._schema.check_arguments(index, args))
        if key in self.projected:
            return self.projected[key]
        slot, number = self._interner.project(*key, self.ids[index])
        result = self.projected[key] = self._interner.values[slot][number]
        self.path += (slot, number)
        return result

    def _read_current(self, index: int) -> Any:
        """The value of a field that may have been written."""
        if index in self.applied:
            chain = self.applied.pop(index)
            self.assigned[index] = self._interner.apply_operations(index, chain, self.read_original(index))
        if index in self.assigned:
            return self.assigned[index]
        return self.read_original(index)

    read = _read_current

    def write(self, index: int, value: Any) -> None:
        """Give a field a new value."""
        self.assigned[index] = self._schema.check_value(index, value)
        self.applied.pop(index, None)

    def project(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> Any:
        """A view of a field that may have been written."""
        if index in self.assigned or index in self.applied:
            return self._schema.call_operation(function, self._read_current(index), args)
        return self.project_original(index, function, args)

    def apply(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> None:
        """An operation on a field, without reading it unless it was read or set before."""
        if index in self.assigned or index in self.fully_read:
            self.write(index, self._schema.call_operation(function, self._read_current(index), args))
        else:
            self.applied.setdefault(index, []).append((function, self._schema.check_arguments(index, args)))

    def snapshot(self) -> TrackingAccessor:
        """The fields as they are now, to be looked at later: only then is it noted that they were read."""
        past = copy(self)
        past.assigned = dict(self.assigned)
        past.applied = {index: list(chain) for index, chain in self.applied.items()}
        return past


class PreStateAccessor:
    """The state before the step, as a read-only tree, for step properties."""

    def __init__(self, tree: TrackingAccessor) -> None:
        self.read = tree.read_original
        self.project = tree.project_original
