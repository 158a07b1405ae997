"""Symmetry reduction: the permutation group on ids, and checks that a model respects it.

With ``--symmetry``, a search explores one representative of each orbit, that is, of the states that differ only by a
permutation of ids. This is sound if the set of initial states is closed under the group and every model function
commutes with every permutation.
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

# Canonicalization tries every permutation, which does not pay off for more ids.
MAX_PERMUTED_IDS = 6

# With more ids, model functions are tested under a subset of the permutations.
MAX_IDS_FULLY_COMPARED = 4

# (field index, projection function or None for the whole value, the function's arguments)
FieldRead = tuple[int, "Callable[..., Any] | None", Exact]
NO_ARGUMENTS = Exact()


def build_symmetry_group(evaluator: Evaluator, *, symmetry: bool) -> list[dict[Id, Id]]:
    """Return all permutations that map each declared set of ids to itself, the identity first.

    Without ``symmetry``, return only the identity.
    """
    kinds = evaluator.model.identities_of(evaluator.scope)
    if not symmetry:
        return [{}]
    if not kinds:
        raise UsageError(
            f"model '{evaluator.model.name}' declares no symmetry",
            hint="omit --symmetry, or declare the interchangeable ids with @model.identities",
        )
    if prod(factorial(len(kind)) for kind in kinds) > factorial(MAX_PERMUTED_IDS):
        given = " and ".join(str(len(kind)) for kind in kinds)
        kind = " in one set, and fewer in several sets" if len(kinds) > 1 else ""
        raise UsageError(
            f"--symmetry supports at most {MAX_PERMUTED_IDS} ids{kind}, but the model has {given}",
            hint="lower the bounds, or omit --symmetry",
        )
    ids = list(chain(*kinds))
    return [dict(zip(ids, chain(*images), strict=True)) for images in product(*map(permutations, kinds))]


def require_symmetric_initial_states(evaluator: Evaluator) -> None:
    """Raise `UsageError` unless the set of initial states is closed under permutations of ids."""
    initial, schema = set(evaluator.initial), evaluator.schema
    # Swaps of adjacent ids generate the whole group.
    for first, second in chain(*map(pairwise, evaluator.model.identities_of(evaluator.scope))):
        swap = {first: second, second: first}
        field_map = schema.permute_fields(swap)
        for state in initial:
            evaluator.poll()
            image = [None] * len(state)
            for index, value in enumerate(state):
                image[field_map[index]] = permute(value, swap)
            if Exact(image) not in initial:
                raise make_asymmetry_error("the set of initial states")


def _to_multiset(arguments: tuple[Any, ...]) -> frozenset[Any]:
    """Return the arguments as a multiset: a property of two servers may be declared for each pair in one order only."""
    return frozenset(Counter(Exact((argument,)) for argument in arguments).items())


def make_asymmetry_error(name: str, detail: str = "") -> UsageError:
    """Return the error for a part of the model that does not treat all ids alike."""
    return UsageError(
        f"--symmetry would be unsound because {name} is not symmetric in the ids{detail and f' ({detail})'}",
        hint="treat all ids alike and use choose() to pick one, or omit --symmetry",
    )


def select_test_permutations(mappings: list[dict[Id, Id]]) -> list[dict[Id, Id]]:
    """Return the permutations under which model functions are tested for symmetry, without the identity.

    Each permutes a single set of ids, and together they move any id to any position of its set.
    """
    identity = mappings[0]
    orbits = {source: {mapping[source] for mapping in mappings} for source in identity}
    kinds = {tuple(other for other in identity if other in orbits[source]) for source in identity}
    images = {
        tuple({**identity, **dict(zip(kind, image, strict=True))}.values())
        for kind in kinds
        for image in _list_test_orders(kind)
    }
    return [mapping for mapping in mappings[1:] if tuple(mapping.values()) in images]


def _list_test_orders(ids: tuple[Id, ...]) -> Iterable[tuple[Id, ...]]:
    """Return all orders of a few ids; for more, the affine maps i -> k*i + c, which move any id to any position."""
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
    """One permutation of ids, lifted to interned states, field reads and instances."""

    def __init__(self, interner: ValueInterner, selection: Selection, mapping: dict[Id, Id]) -> None:
        self._interner = interner
        self._mapping = mapping
        self._inverse = {target: source for source, target in mapping.items()}
        self._field_map = interner.schema.permute_fields(mapping)
        self._inverse_field_map = interner.schema.permute_fields(self._inverse)
        self._value_maps = [cache(partial(self._permute_value, slot)) for slot in range(len(self._field_map))]
        self._projection_preimages: dict[tuple[int, int], FieldRead] = {}
        instances = selection.instances
        index_by_call: dict[Any, int] = {}
        for number, instance in enumerate(instances):
            for arguments in (instance.arguments, _to_multiset(instance.arguments)):
                index_by_call.setdefault((instance.name, instance.function, arguments), number)
        # For each instance, the index of its image.
        self.instance_map: list[int] = []
        for instance in instances:
            arguments = permute(instance.arguments, mapping)
            image = index_by_call.get((instance.name, instance.function, arguments))
            if image is None:
                image = index_by_call.get((instance.name, instance.function, _to_multiset(arguments)))
            if image is None:
                present, missing = (
                    ", ".join(map(render, given)) for given in (instance.arguments, arguments)
                )
                raise make_asymmetry_error(
                    f"the domain of '{instance.name}'", f"it includes {present} but not {missing}"
                )
            self.instance_map.append(image)

    def _permute_value(self, slot: int, value_id: int) -> int:
        """Return the id of a value's image, interned in the image of its field."""
        value = permute(self._interner.values[slot][value_id], self._mapping)
        return self._interner.intern(self._field_map[slot], value)

    def permute_state(self, ids: StateIds) -> StateIds:
        """Return the image of a state."""
        value_ids = list(map(call, self._value_maps, ids))
        return tuple(map(value_ids.__getitem__, self._inverse_field_map))

    def permute_changes(self, changes: Iterable[tuple[int, int]]) -> frozenset[tuple[int, int]]:
        """Return the image of a step's writes, given as ``(field index, value id)`` pairs."""
        return frozenset(
            (self._field_map[slot], self._value_maps[slot](value_id)) for slot, value_id in changes
        )

    def find_read_preimage(self, slot: int, value_id: int, ids: StateIds) -> FieldRead:
        """Return the read in state ``ids`` that corresponds to reading ``slot`` in the state's image.

        ``value_id`` is the result in the image. Raise `UsageError` if a projection is not symmetric.
        """
        if slot < len(ids):
            return self._inverse_field_map[slot], None, NO_ARGUMENTS
        interner = self._interner
        index, function, args = interner.projections[slot]
        index = self._inverse_field_map[index]
        if cached := self._projection_preimages.get((slot, ids[index])):
            return cached
        args = permute(args, self._inverse)
        projection_slot, result_id = interner.project(index, function, args, ids[index])
        if not is_same_value(
            permute(interner.values[projection_slot][result_id], self._mapping),
            interner.values[slot][value_id],
        ):
            raise make_asymmetry_error(f"the view function '{function.__qualname__}'")
        return self._projection_preimages.setdefault((slot, ids[index]), (index, function, args))
