"""Value interning, and an accessor that records a function's reads and writes.

Model functions are deterministic, so a result depends only on the values read. The native engine's table builder and
`MemoizedEvaluator` both key their decision trees by the ids of these values.
"""

from collections.abc import Callable
from copy import copy
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.values import SELF_KEYED_TYPES, Exact, IdentityCache
from zabcheck.checker.errors import locate_function
from zabcheck.checker.evaluation.operation_names import OperationNames

if TYPE_CHECKING:
    from zabcheck.checker.evaluation.state_schema import StateSchema

# An interned state: the value id of each field.
StateIds = tuple[int, ...]

# A function passed to Cell.apply, with its arguments other than the value.
Operation = tuple["Callable[..., Any]", Exact]


class ValueInterner:
    """Assigns dense ids, per slot, to the values of fields and of their projections.

    Each field has a *slot*, and so has each projection (a field, a function and its other arguments). Field slots come
    first.
    """

    def __init__(self, schema: StateSchema) -> None:
        self.schema = schema
        self.operation_names = OperationNames()
        # values[slot][value id] is the value.
        self.values: list[list[Any]] = [[] for _ in schema.fields]
        self._value_ids: list[dict[Any, int]] = [{} for _ in schema.fields]
        # Projection slot -> (field index, function, arguments).
        self.projections: dict[int, tuple[int, Callable[..., Any], Exact]] = {}
        self._projection_slots: dict[tuple[int, str, Exact], int] = {}
        # (projection slot, id of the field's value) -> id of the result.
        self._projection_results: dict[tuple[int, int], int] = {}
        # The same objects recur, and hashing or comparing one runs Python code, so lookups try id() first.
        self._value_ids_by_identity = IdentityCache()
        self._projection_slots_by_identity = IdentityCache()

    def intern_state(self, state: Exact) -> StateIds:
        """Return the value ids of a state's fields, assigning new ids as needed."""
        return tuple(self.intern(slot, value) for slot, value in enumerate(state))

    def decode_state(self, ids: StateIds) -> Exact:
        """Return the state that has these value ids."""
        return Exact([slot_values[value_id] for slot_values, value_id in zip(self.values, ids, strict=False)])

    def intern(self, slot: int, value: Any) -> int:
        """Return the id of ``value`` in a slot, assigning one if the value is new."""
        if type(value) in SELF_KEYED_TYPES:
            value_id = self._value_ids[slot].get(value)
            return self._add_value(slot, value) if value_id is None else value_id
        if cached := self._value_ids_by_identity.get((slot, id(value))):
            known_id: int = cached[0]
            return known_id
        if (value_id := self._value_ids[slot].get(Exact((value,)))) is None:
            value_id = self._add_value(slot, value)
        return self._value_ids_by_identity.store((slot, id(value)), value_id, value)

    def _add_value(self, slot: int, value: Any) -> int:
        """Assign the next id of a slot to a new value. The table builder extends the ``_add_*`` methods."""
        key = value if type(value) in SELF_KEYED_TYPES else Exact((value,))
        value_id = self._value_ids[slot][key] = len(self.values[slot])
        self.values[slot].append(value)
        return value_id

    def find_projection_slot(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> int:
        """Return the slot of a projection of field ``index``, allocating one if the projection is new."""
        identity = (index, function, *map(id, args))
        if cached := self._projection_slots_by_identity.get(identity):
            known_slot: int = cached[0]
            return known_slot
        interned = self.schema.check_arguments(index, args)
        key = (index, self.operation_names[function], interned)
        if (slot := self._projection_slots.get(key)) is None:
            slot = self._add_view(*key)
        self.projections[slot] = (index, function, interned)
        return self._projection_slots_by_identity.store(identity, slot, args)

    def project(
        self, index: int, function: Callable[..., Any], args: tuple[Any, ...], value_id: int
    ) -> tuple[int, int]:
        """Return a projection's slot, and the id of its result when field ``index`` holds the value ``value_id``."""
        slot = self.find_projection_slot(index, function, args)
        return slot, self.project_slot(slot, value_id)

    def project_slot(self, slot: int, value_id: int) -> int:
        """Return the id of the result of a projection that `find_projection_slot` has seen."""
        result_id = self._projection_results.get((slot, value_id))
        if result_id is None:
            index, function, args = self.projections[slot]
            result = self.schema.call_operation(function, self.values[index][value_id], args)
            result_id = self._add_result(slot, value_id, self.schema.check_result(function, result))
        return result_id

    def _add_view(self, index: int, function: str, args: Exact) -> int:
        """Allocate the slot of a new projection of field ``index``."""
        slot = self._projection_slots[index, function, args] = len(self.values)
        self.values.append([])
        self._value_ids.append({})
        return slot

    def _add_result(self, slot: int, value_id: int, result: Any) -> int:
        """Memoize a projection's result for one value of its field, and return the result's id."""
        result_id = self._projection_results[slot, value_id] = self.intern(slot, result)
        return result_id

    def apply_operations(
        self, index: int, chain: list[Operation] | tuple[Operation, ...], value: Any, where: str = ""
    ) -> Any:
        """Return ``value`` after a chain of operations on field ``index``. ``where`` overrides the error location."""
        for function, args in chain:
            value = self.schema.check_value(
                index, self.schema.call_operation(function, value, args, where), locate_function(function)
            )
        return value


class TrackingAccessor:
    """A `StateAccessor` over an interned state that logs reads and buffers writes."""

    def __init__(self, interner: ValueInterner) -> None:
        self._interner = interner
        self._schema = interner.schema
        self._values = interner.values
        # A shortcut for projections without arguments: (field, function, value id) -> (slot, id of the result).
        self._plain_projections: dict[tuple[int, Callable[..., Any], int], tuple[int, int]] = {}
        self.ids: StateIds = ()
        # The reads in order, flattened: slot, value id, slot, value id, ...
        self.path: list[int] = []
        self.fully_read: set[int] = set()
        self._projected_slots: set[int] = set()
        self.assigned: dict[int, Any] = {}
        # Operations are deferred until the field is read, so that they add no dependency on its value.
        self.applied: dict[int, list[Operation]] = {}

    def begin(self, ids: StateIds) -> None:
        """Discard the previous reads and writes, and start an evaluation in the state ``ids``."""
        self.ids = ids
        self.path = []
        self.fully_read = set()
        self._projected_slots = set()
        self.assigned = {}
        self.applied = {}

    def read_original(self, index: int) -> Any:
        """Return a field's value before the step, and log the read."""
        value_id = self.ids[index]
        if index not in self.fully_read:
            self.fully_read.add(index)
            self.path += (index, value_id)
        return self._values[index][value_id]

    def project_original(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> Any:
        """Return a projection of a field's value before the step, and log a read of the result only."""
        if index in self.fully_read:
            return self._schema.call_operation(function, self.read_original(index), args)
        if args:
            slot, result_id = self._interner.project(index, function, args, self.ids[index])
        elif (known := self._plain_projections.get(key := (index, function, self.ids[index]))) is not None:
            slot, result_id = known
        else:
            slot, result_id = self._plain_projections[key] = self._interner.project(
                index, function, args, key[2]
            )
        if slot not in self._projected_slots:
            self._projected_slots.add(slot)
            self.path += (slot, result_id)
        return self._values[slot][result_id]

    def read(self, index: int) -> Any:
        """Return a field's value including this step's writes, which forces any deferred operations."""
        if index in self.applied:
            chain = self.applied.pop(index)
            self.assigned[index] = self._interner.apply_operations(index, chain, self.read_original(index))
        if index in self.assigned:
            return self.assigned[index]
        return self.read_original(index)

    def write(self, index: int, value: Any) -> None:
        self.assigned[index] = self._schema.check_value(index, value)
        self.applied.pop(index, None)

    def project(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> Any:
        """Return a projection of a field's value, including this step's writes."""
        if index in self.assigned or index in self.applied:
            return self._schema.call_operation(function, self.read(index), args)
        return self.project_original(index, function, args)

    def apply(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> None:
        """Apply an operation to a field. Defer it unless the step has already read or assigned the field."""
        if index in self.assigned or index in self.fully_read:
            self.write(index, self._schema.call_operation(function, self.read(index), args))
        else:
            self.applied.setdefault(index, []).append((function, self._schema.check_arguments(index, args)))

    def snapshot(self) -> TrackingAccessor:
        """Return an accessor for the current values. It shares the read log, so only actual reads are logged."""
        frozen = copy(self)
        frozen.assigned = dict(self.assigned)
        frozen.applied = {index: list(chain) for index, chain in self.applied.items()}
        return frozen


class PreStateAccessor:
    """A read-only accessor for the state before the current step, used by step properties."""

    def __init__(self, accessor: TrackingAccessor) -> None:
        self.read = accessor.read_original
        self.project = accessor.project_original
