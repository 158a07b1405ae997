"""Stores a growing set as several fields, called parts, each of which holds a few of the possible members.

The set of all messages ever sent has a new value in nearly every state, which defeats memoization. A step that adds
or tests one message depends only on the part that holds that message, and a part with eight possible members has at
most 256 values.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence, Sized
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.primitives import SelectingContext, get_step_context
from zabcheck.checker.dsl.values import Exact, permute
from zabcheck.checker.evaluation.state_schema import StateSchema

if TYPE_CHECKING:
    from zabcheck.checker.dsl.primitives import StateAccessor
    from zabcheck.checker.dsl.values import Id

# A set that outgrows its parts gets this many times as many parts, once or repeatedly, up to the maximum.
GROWTH_FACTOR, MAX_PARTS = 4, 256


class PartitionedSchema(StateSchema):
    """A state schema in which each set is split into the number of fields given by ``parts``, by default one.

    The original fields keep their indexes, and the additional parts follow them. For symmetry reduction to stay sound,
    sets that ``mappings`` permute into each other are split identically, and a member shares its part with all of its
    images. Such sets are keyed by their *representative*, the least of their field indexes.
    """

    def __init__(self, schema: StateSchema, parts: Mapping[int, int], mappings: list[dict[Id, Id]]) -> None:
        vars(self).update(vars(schema))
        self._shared_nodes = {}  # the nodes of `schema` have its `wrap_cell_accessor`
        self.parts = parts
        self._mappings = mappings
        # Called to assign new members to a part. The table builder replaces it to journal the assignment.
        self.on_assign: Callable[[int, frozenset[Any], int], None] = self.assign_members
        # Called with the index of a set whose parts are all read.
        self.on_read_parts: Callable[[int], None] = lambda _: None
        self.fields = list(schema.fields)
        # By the original index of a set: the indexes of its parts.
        self.slots: dict[int, list[int]] = {}
        # By field index: the original field that it is, or is a part of.
        self.owner = list(range(len(schema.fields)))
        self._representative: dict[int, int] = {}
        self._part_of_member: dict[int, dict[Any, int]] = {}
        self._part_sizes: dict[int, list[int]] = {}
        self._overfull_sets: set[int] = set()
        permutations = [schema.permute_fields(mapping) for mapping in mappings]
        for index, field in enumerate(schema.fields):
            if not field.cell.by_member or index in schema.ignored:
                continue
            representative = self._representative[index] = min(
                permutation[index] for permutation in permutations
            )
            count = parts.get(representative, 1)
            self._part_of_member[representative], self._part_sizes[representative] = {}, [0] * count
            self.slots[index] = [index, *range(len(self.fields), len(self.fields) + count - 1)]
            if count > 1:
                first, *others = (replace(field, block=(*field.path, part)) for part in range(count))
                self.fields[index] = first
                self.fields += others
                self.owner += [index] * len(others)

    def plan_parts(self, values: Sequence[Sized], affordable: int) -> dict[int, int]:
        """Return the part counts to restart with, or nothing if no set should grow. ``values`` are those of each field.

        The overfull part must have had more than ``affordable`` values.
        """
        needed = {
            representative: self._count_needed_parts(representative)
            for index, representative in self._representative.items()
            if self._has_outgrown_parts(index, values, affordable)
        }
        feasible = {representative: count for representative, count in needed.items() if count <= MAX_PARTS}
        return {**self.parts, **feasible} if feasible else {}

    def is_growing(self, index: int, values: Sequence[Sized]) -> bool:
        """Return whether the field is a set that has outgrown its first part."""
        return index in self.slots and (
            len(self.slots[index]) > 1 or self._has_outgrown_parts(index, values, 0)
        )

    def _has_outgrown_parts(self, index: int, values: Sequence[Sized], affordable: int) -> bool:
        """Return whether a set's last part is overfull, and has had over an eighth of the values of a full part.

        Many members alone are no reason: a set of committed transactions has about one value for each.
        """
        limit = max(affordable, 2 ** self.fields[index].cell.room // 8)
        return (
            self._representative[index] in self._overfull_sets and len(values[self.slots[index][-1]]) > limit
        )

    def _count_needed_parts(self, representative: int) -> int:
        """Return a larger part count, with room for twice the known members if `MAX_PARTS` allows that.

        A set gains members while it is overfull. Parts that these fill at once would lead to another restart, which
        discards the evaluations that read the set.
        """
        sizes, room = self._part_sizes[representative], self.fields[representative].cell.room
        count = len(sizes) * GROWTH_FACTOR
        while count * room < 2 * sum(sizes) and count * GROWTH_FACTOR <= MAX_PARTS:
            count *= GROWTH_FACTOR
        return count

    def slot_of(self, index: int, member: Any) -> int:
        """Return the field that holds ``member`` whenever it is in set ``index``, assigning a part on first use."""
        representative = self._representative[index]
        member = self.check_value(index, member)
        if member not in self._part_of_member[representative]:
            self._choose_part(representative, member)
        return self.slots[index][self._part_of_member[representative][member]]

    def _choose_part(self, representative: int, member: Any) -> None:
        """Assign a member and its symmetric images to the first part with room, or else overfill the last part."""
        sizes, room = self._part_sizes[representative], self.fields[representative].cell.room
        orbit = frozenset(permute(member, mapping) for mapping in self._mappings)
        part = next((n for n, size in enumerate(sizes) if size + len(orbit) <= room or not size), -1)
        if part < 0:
            part = len(sizes) - 1
            self._overfull_sets.add(representative)
        self.on_assign(representative, orbit, part)

    def assign_members(self, representative: int, members: Iterable[Any], part: int) -> None:
        """Record that ``members`` belong to ``part`` in the sets with this representative."""
        for member in members:
            self._part_of_member[representative][member] = part
            self._part_sizes[representative][part] += 1

    def split_set(self, index: int, value: frozenset[Any]) -> list[frozenset[Any]]:
        """Split a value of set ``index`` into the values of its parts."""
        slots = self.slots[index]
        if len(slots) == 1:
            return [value]
        member_of = self.fields[index].cell.member_of
        slot_by_item = {item: self.slot_of(index, member_of(item)) for item in value}
        return [frozenset(item for item in value if slot_by_item[item] == slot) for slot in slots]

    def permute_fields(self, mapping: Mapping[Id, Id]) -> list[int]:
        """Return the index to which each field, parts included, moves when ``mapping`` renames the ids."""
        targets = super().permute_fields(mapping)
        targets += range(len(targets), len(self.fields))
        for index, slots in self.slots.items():
            for slot, target in zip(slots, self.slots[targets[index]], strict=True):
                targets[slot] = target
        return targets

    def split_state(self, state: Exact) -> Exact:
        """Convert a state of the original schema to one value per field of this schema."""
        values = [*state, *([None] * (len(self.fields) - len(state)))]
        for index, slots in self.slots.items():
            for slot, part in zip(slots, self.split_set(index, state[index]), strict=True):
                values[slot] = part
        return Exact(values)

    def merge_state(self, values: Exact) -> Exact:
        """Convert one value per field of this schema back to a state of the original schema."""
        state = list(values[: self.failed_index + 1])
        for index, slots in self.slots.items():
            if len(slots) > 1:
                state[index] = self.check_value(index, frozenset().union(*(values[slot] for slot in slots)))
        return Exact(state)

    def wrap_cell_accessor(self, accessor: StateAccessor, index: int) -> StateAccessor:
        """Return an accessor through which the cell at ``index`` sees its parts as one field."""
        return _WholeSetAccessor(self, accessor, self.slots[index]) if index in self.slots else accessor


class _WholeSetAccessor:
    """A `StateAccessor` that presents the parts of a set as one field, touching as few parts as possible."""

    def __init__(self, schema: PartitionedSchema, accessor: StateAccessor, parts: list[int]) -> None:
        self._schema, self._accessor = schema, accessor
        # The fields that store the set, which `set_members` reads one at a time.
        self.parts = parts

    def project_part(self, part: int, function: Callable[..., Any], args: tuple[Any, ...]) -> Any:
        """Evaluate a projection on one of the `parts`."""
        return self._accessor.project(part, function, args)

    def snapshot(self) -> StateAccessor:
        """Return an accessor for the current values that later writes do not affect."""
        return _WholeSetAccessor(self._schema, self._accessor.snapshot(), self.parts)

    def read(self, index: int) -> Any:
        """Return the union of all parts."""
        self._schema.on_read_parts(index)
        if len(self.parts) == 1:
            return self._accessor.read(index)
        return self._schema.check_value(index, frozenset().union(*map(self._accessor.read, self.parts)))

    def write(self, index: int, value: Any) -> None:
        """Replace all parts."""
        for slot, part in zip(self.parts, self._schema.split_set(index, value), strict=True):
            self._accessor.write(slot, part)

    def project(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> Any:
        """Evaluate a projection on one member's part, on each part separately, or else on the whole set."""
        if function in self._schema.fields[index].cell.by_member:
            return self._accessor.project(self._schema.slot_of(index, args[0]), function, args)
        if len(self.parts) == 1:
            return self._accessor.project(index, function, args)
        if function in self._schema.fields[index].cell.by_part:
            return frozenset().union(*(self._accessor.project(slot, function, args) for slot in self.parts))
        # Only in users' steps: the reads of an invariant decide its conjuncts, which checkpoints store.
        if function is bool and isinstance(get_step_context(), SelectingContext):
            return any(self._accessor.project(slot, bool, ()) for slot in self.parts)
        return self._schema.check_result(
            function, self._schema.call_operation(function, self.read(index), args)
        )

    def apply(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> None:
        """Apply an operation to one member's part, or else to the whole set."""
        if function in self._schema.fields[index].cell.by_member:
            self._accessor.apply(self._schema.slot_of(index, args[0]), function, args)
        elif len(self.parts) == 1:
            self._accessor.apply(index, function, args)
        else:
            self.write(index, self._schema.call_operation(function, self.read(index), args))
