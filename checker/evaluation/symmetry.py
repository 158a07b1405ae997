"""Symmetry: the permutations of ids that a search may apply, and the refusal of models that treat one id differently.

A search with ``--symmetry`` looks at one of all states that differ only in which id is which. That is sound if every
function does the same wherever ids have changed places.
"""

from __future__ import annotations

from collections import Counter
from functools import cache, partial
from itertools import chain, pairwise, permutations, product
from math import factorial, gcd, prod
from operator import call
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.values import Exact, Id, is_same_value, permute, render
from zabcheck.checker.errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from zabcheck.checker.evaluation.evaluator import Evaluator
    from zabcheck.checker.evaluation.read_tracking import StateIds, ValueInterner
    from zabcheck.checker.evaluation.selection import Selection

MAX_PERMUTED_IDS = 6
"""More ids than this have too many permutations to be worth it."""

MAX_IDS_FULLY_COMPARED = 4
"""With more ids than this, a function is compared under some of the permutations only."""

FieldRead = tuple[int, "Callable[..., Any] | None", Exact]
"""A field that is read: as a whole, or the view of it that a function gives with these arguments."""
NO_ARGUMENTS = Exact()


def build_symmetry_group(evaluator: Evaluator, *, symmetry: bool) -> list[dict[Id, Id]]:
    """The permutations of ids that the search may apply, the identity first; each id takes places of its kind."""
    kinds = evaluator.model.identities_of(evaluator.scope)
    if not symmetry:
        return [{}]
    if not kinds:
        raise UsageError(f"model {evaluator.model.name} declares no symmetry; leave out --symmetry")
    if prod(factorial(len(kind)) for kind in kinds) > factorial(MAX_PERMUTED_IDS):
        given = " and ".join(str(len(kind)) for kind in kinds)
        kind = " of one kind, and fewer of several" if len(kinds) > 1 else ""
        raise UsageError(f"--symmetry works up to {MAX_PERMUTED_IDS} ids{kind}, not {given}")
    ids = list(chain(*kinds))
    return [dict(zip(ids, chain(*images), strict=True)) for images in product(*map(permutations, kinds))]


def require_symmetric_initial_states(evaluator: Evaluator) -> None:
    """Refuse a model that singles out an id in the initial states."""
    initial, shape = set(evaluator.initial), evaluator.schema
    for one, other in chain(*map(pairwise, evaluator.model.identities_of(evaluator.scope))):
        swap = {one: other, other: one}
        places = shape.permute_fields(swap)
        for state in initial:
            evaluator.poll()
            image = [None] * len(state)
            for index, value in enumerate(state):
                image[places[index]] = permute(value, swap)
            if Exact(image) not in initial:
                raise UsageError(
                    "the initial states are not the same for all ids, so --symmetry would be wrong"
                )


def _to_multiset(arguments: tuple[Any, ...]) -> frozenset[Any]:
    """Arguments without their order: a property of two servers may be stated for each pair in one order only."""
    return frozenset(Counter(Exact((argument,)) for argument in arguments).items())


def make_asymmetry_error(name: str) -> UsageError:
    """The refusal of a function that does not treat all ids alike."""
    return UsageError(f"{name} is not the same for all ids, so --symmetry would be wrong")


def select_test_permutations(mappings: list[dict[Id, Id]]) -> list[dict[Id, Id]]:
    """Permutations under which a function that singles out an id does something else; the identity is left out.

    They permute one kind of ids each: what is the same under these is so under all.
    """
    unmoved = mappings[0]
    places = {one: {mapping[one] for mapping in mappings} for one in unmoved}
    kinds = {tuple(other for other in unmoved if other in places[one]) for one in unmoved}
    images = {
        tuple({**unmoved, **dict(zip(kind, image, strict=True))}.values())
        for kind in kinds
        for image in _list_test_orders(kind)
    }
    return [mapping for mapping in mappings[1:] if tuple(mapping.values()) in images]


def _list_test_orders(ids: tuple[Id, ...]) -> Iterable[tuple[Id, ...]]:
    """All orders of a few ids. Of more, those that take the i-th to place k*i + c: any id comes to any place."""
    count = len(ids)
    if count <= MAX_IDS_FULLY_COMPARED:
        return permutations(ids)
    return (
        tuple(ids[(k * i + c) % count] for i in range(count))
        for k in range(1, count)
        if gcd(k, count) == 1
        for c in range(count)
    )


class InternedPermutation:
    """States and instances in which the ids have changed places by one permutation, by their numbers."""

    def __init__(self, numbering: ValueInterner, selection: Selection, mapping: dict[Id, Id]) -> None:
        self._interner = numbering
        self._mapping = mapping
        self._inverse = {there: here for here, there in mapping.items()}
        self._field_map = numbering.schema.permute_fields(mapping)
        self._inverse_field_map = numbering.schema.permute_fields(self._inverse)
        self._value_maps = [cache(partial(self._permute_value, slot)) for slot in range(len(self._field_map))]
        self._projection_preimages: dict[tuple[int, int], FieldRead] = {}
        instances = selection.instances
        known: dict[Any, int] = {}
        for number, instance in enumerate(instances):
            for arguments in (instance.arguments, _to_multiset(instance.arguments)):
                known.setdefault((instance.name, instance.function, arguments), number)
        self.instance_map: list[int] = []
        """for each instance, the number of its image"""
        for instance in instances:
            arguments = permute(instance.arguments, mapping)
            image = known.get((instance.name, instance.function, arguments))
            if image is None:
                image = known.get((instance.name, instance.function, _to_multiset(arguments)))
            if image is None:
                had, lacks = (", ".join(map(render, given)) for given in (instance.arguments, arguments))
                raise make_asymmetry_error(f"{instance.name}, which ranges over {had} and not over {lacks},")
            self.instance_map.append(image)

    def _permute_value(self, slot: int, identity: int) -> int:
        """The number of the image of a value, in the field that comes in the place of its own."""
        value = permute(self._interner.values[slot][identity], self._mapping)
        return self._interner.intern(self._field_map[slot], value)

    def permute_state(self, ids: StateIds) -> StateIds:
        """The image of a state."""
        numbers = list(map(call, self._value_maps, ids))
        return tuple(map(numbers.__getitem__, self._inverse_field_map))

    def permute_changes(self, changes: Iterable[tuple[int, int]]) -> frozenset[tuple[int, int]]:
        """The image of what a step changes: fields with their new value."""
        return frozenset(
            (self._field_map[slot], self._value_maps[slot](identity)) for slot, identity in changes
        )

    def find_read_preimage(self, slot: int, identity: int, ids: StateIds) -> FieldRead:
        """The field or view to read in a state where ``slot``, which holds ``identity``, is read in its image."""
        if slot < len(ids):
            return self._inverse_field_map[slot], None, NO_ARGUMENTS
        numbering = self._interner
        index, function, args = numbering.projections[slot]
        index = self._inverse_field_map[index]
        if known := self._projection_preimages.get((slot, ids[index])):
            return known
        args = permute(args, self._inverse)
        view, number = numbering.project(index, function, args, ids[index])
        if not is_same_value(
            permute(numbering.values[view][number], self._mapping), numbering.values[slot][identity]
        ):
            raise make_asymmetry_error(function.__qualname__)
        return self._projection_preimages.setdefault((slot, ids[index]), (index, function, args))
