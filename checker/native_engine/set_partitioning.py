"""Sets that grow, as the native engine stores them: several fields, with a few of the members in each.

A set of all messages that were ever sent has a new value in nearly every state, and what was learned of one value
says nothing about the next. But steps that add to it or ask for one message depend on the field with that message
alone, and a field with eight possible members has only 256 values.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.values import Exact, hash_field, permute
from zabcheck.checker.evaluation.state_schema import StateSchema

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping

    from zabcheck.checker.dsl.primitives import StateAccessor
    from zabcheck.checker.dsl.values import Id

GROWTH_FACTOR, MAX_PARTS = 4, 256
"""A set with more members in a field than its cell has `room` for gets so many times as many fields, up to a limit."""


class PartitionedSchema(StateSchema):
    """The fields of a shape, each set being as many of them as ``parts`` says, one if it says nothing.

    The fields of the shape keep their numbers; the further parts of sets come behind them. Sets that ``mappings`` of
    ids bring into each other's place are divided alike, and members that they bring there are together.
    """

    def __init__(self, shape: StateSchema, parts: Mapping[int, int], mappings: list[dict[Id, Id]]) -> None:
        vars(self).update(vars(shape))
        self.parts = parts
        self._mappings = mappings
        self.on_assign: Callable[[int, frozenset[Any], int], None] = self.assign_members
        """the listener who is told where new members are to be, and puts them there"""
        self.fields = list(shape.fields)
        self.slots: dict[int, list[int]] = {}
        """by the number of a set: its fields"""
        self.owner = list(range(len(shape.fields)))
        """the field of the shape that each field is of"""
        self._representative: dict[int, int] = {}
        self._part_of_member: dict[int, dict[Any, int]] = {}
        self._part_sizes: dict[int, list[int]] = {}
        self._overfull_sets: set[int] = set()
        """the sets with more members in some field than there is room for"""
        places = [shape.permute_fields(mapping) for mapping in mappings]
        for index, field in enumerate(shape.fields):
            if not field.cell.by_member or index in shape.ignored:
                continue
            family = self._representative[index] = min(place[index] for place in places)
            count = parts.get(family, 1)
            self._part_of_member[family], self._part_sizes[family] = {}, [0] * count
            self.slots[index] = [index, *range(len(self.fields), len(self.fields) + count - 1)]
            if count > 1:
                first, *others = (replace(field, block=(*field.path, number)) for number in range(count))
                self.fields[index] = first
                self.fields += others
                self.owner += [index] * len(others)

    @property
    def required_parts(self) -> dict[int, int]:
        """The number of fields for each set, if some need more than they have; else empty."""
        needed = {family: len(self._part_sizes[family]) * GROWTH_FACTOR for family in self._overfull_sets}
        more = {family: count for family, count in needed.items() if count <= MAX_PARTS}
        return {**self.parts, **more} if more else {}

    def slot_of(self, index: int, member: Any) -> int:
        """The field of a set in which a member is, if it is in."""
        family = self._representative[index]
        member = self.check_value(index, member)
        if member not in self._part_of_member[family]:
            self._choose_part(family, member)
        return self.slots[index][self._part_of_member[family][member]]

    def _choose_part(self, family: int, member: Any) -> None:
        sizes, room = self._part_sizes[family], self.fields[family].cell.room
        together = frozenset(permute(member, mapping) for mapping in self._mappings)
        number = next((n for n, size in enumerate(sizes) if size + len(together) <= room or not size), -1)
        if number < 0:
            number = len(sizes) - 1
            self._overfull_sets.add(family)
        self.on_assign(family, together, number)

    def assign_members(self, family: int, members: Iterable[Any], number: int) -> None:
        """Let members be in the part ``number`` of some sets."""
        for member in members:
            self._part_of_member[family][member] = number
            self._part_sizes[family][number] += 1

    def split_set(self, index: int, value: frozenset[Any]) -> list[frozenset[Any]]:
        """The parts of a set."""
        slots = self.slots[index]
        if len(slots) == 1:
            return [value]
        member_of = self.fields[index].cell.member_of
        at = {item: self.slot_of(index, member_of(item)) for item in value}
        return [frozenset(item for item in value if at[item] == slot) for slot in slots]

    def permute_fields(self, mapping: Mapping[Id, Id]) -> list[int]:
        """The field in whose place each comes when the ids in the paths are replaced through ``mapping``."""
        places = super().permute_fields(mapping)
        for index, slots in self.slots.items():
            for slot, place in zip(slots, self.slots[places[index]], strict=True):
                places[slot] = place
        return places

    def hash_value(self, key: bytes, slot: int, value: Any, mapping: Mapping[Id, Id]) -> int:
        """128 bits for a value whose field comes to the place ``key``; the parts of a set add up to the same anyhow."""
        if len(self.slots.get(self.owner[slot], ())) < 2:
            return hash_field(key, permute(value, mapping) if mapping else value)
        result = 0
        for member in value:
            result ^= hash_field(key, permute(member, mapping) if mapping else member)
        return result

    def split_state(self, state: Exact) -> Exact:
        """The values of all fields in a state of the shape that this one was made of."""
        values = [*state, *([None] * (len(self.fields) - len(state)))]
        for index, slots in self.slots.items():
            for slot, part in zip(slots, self.split_set(index, state[index]), strict=True):
                values[slot] = part
        return Exact(values)

    def merge_state(self, values: Exact) -> Exact:
        """The state with these values of all fields."""
        state = list(values[: self.failed_index + 1])
        for index, slots in self.slots.items():
            if len(slots) > 1:
                state[index] = self.check_value(index, frozenset().union(*(values[slot] for slot in slots)))
        return Exact(state)

    def wrap_cell_accessor(self, tree: StateAccessor, index: int) -> StateAccessor:
        """The tree through which a cell has its value as one field."""
        return _WholeSetAccessor(self, tree) if index in self.slots else tree


class _WholeSetAccessor:
    """The fields of a set as if they were one, to a cell."""

    def __init__(self, shape: PartitionedSchema, tree: StateAccessor) -> None:
        self._schema, self._accessor = shape, tree

    def snapshot(self) -> StateAccessor:
        """The fields as they are now, to be looked at later."""
        return _WholeSetAccessor(self._schema, self._accessor.snapshot())

    def read(self, index: int) -> Any:
        """The whole set."""
        slots = self._schema.slots[index]
        if len(slots) == 1:
            return self._accessor.read(index)
        return self._schema.check_value(index, frozenset().union(*map(self._accessor.read, slots)))

    def write(self, index: int, value: Any) -> None:
        """Replace the whole set."""
        for slot, part in zip(self._schema.slots[index], self._schema.split_set(index, value), strict=True):
            self._accessor.write(slot, part)

    def project(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> Any:
        """A view of the member that it is about, of each part, or of all."""
        if function in self._schema.fields[index].cell.by_member:
            return self._accessor.project(self._schema.slot_of(index, args[0]), function, args)
        if len(self._schema.slots[index]) == 1:
            return self._accessor.project(index, function, args)
        if function in self._schema.fields[index].cell.by_part:
            slots = self._schema.slots[index]
            return frozenset().union(*(self._accessor.project(slot, function, args) for slot in slots))
        return self._schema.check_result(
            function, self._schema.call_operation(function, self.read(index), args)
        )

    def apply(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> None:
        """An operation on the member that it is about, or on all."""
        if function in self._schema.fields[index].cell.by_member:
            self._accessor.apply(self._schema.slot_of(index, args[0]), function, args)
        elif len(self._schema.slots[index]) == 1:
            self._accessor.apply(index, function, args)
        else:
            self.write(index, self._schema.call_operation(function, self.read(index), args))
