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

from zabcheck.checker.dsl.values import Exact, Id, permute, render, same
from zabcheck.checker.errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from zabcheck.checker.evaluation.evaluator import Evaluator
    from zabcheck.checker.evaluation.read_tracking import Ids, Numbering
    from zabcheck.checker.evaluation.selection import Selection

MAX_PERMUTED = 6
"""More ids than this have too many permutations to be worth it."""

ALL_COMPARED = 4
"""With more ids than this, a function is compared under some of the permutations only."""

Read = tuple[int, "Callable[..., Any] | None", Exact]
"""A field that is read: as a whole, or the view of it that a function gives with these arguments."""
NO_ARGUMENTS = Exact()


def group(evaluator: Evaluator, *, symmetry: bool) -> list[dict[Id, Id]]:
    """The permutations of ids that the search may apply, the identity first; each id takes places of its kind."""
    kinds = evaluator.model.identities_of(evaluator.scope)
    if not symmetry:
        return [{}]
    if not kinds:
        raise UsageError(f"model {evaluator.model.name} declares no symmetry; leave out --symmetry")
    if prod(factorial(len(kind)) for kind in kinds) > factorial(MAX_PERMUTED):
        given = " and ".join(str(len(kind)) for kind in kinds)
        kind = " of one kind, and fewer of several" if len(kinds) > 1 else ""
        raise UsageError(f"--symmetry works up to {MAX_PERMUTED} ids{kind}, not {given}")
    ids = list(chain(*kinds))
    return [dict(zip(ids, chain(*images), strict=True)) for images in product(*map(permutations, kinds))]


def require_alike(evaluator: Evaluator) -> None:
    """Refuse a model that singles out an id in the initial states."""
    initial, shape = set(evaluator.initial), evaluator.shape
    for one, other in chain(*map(pairwise, evaluator.model.identities_of(evaluator.scope))):
        swap = {one: other, other: one}
        places = shape.permutation(swap)
        for state in initial:
            evaluator.pause()
            image = [None] * len(state)
            for index, value in enumerate(state):
                image[places[index]] = permute(value, swap)
            if Exact(image) not in initial:
                raise UsageError(
                    "the initial states are not the same for all ids, so --symmetry would be wrong"
                )


def _unordered(arguments: tuple[Any, ...]) -> frozenset[Any]:
    """Arguments without their order: a property of two servers may be stated for each pair in one order only."""
    return frozenset(Counter(Exact((argument,)) for argument in arguments).items())


def singled_out(name: str) -> UsageError:
    """The refusal of a function that does not treat all ids alike."""
    return UsageError(f"{name} is not the same for all ids, so --symmetry would be wrong")


def telling(mappings: list[dict[Id, Id]]) -> list[dict[Id, Id]]:
    """Permutations under which a function that singles out an id does something else; the identity is left out.

    They permute one kind of ids each: what is the same under these is so under all.
    """
    unmoved = mappings[0]
    places = {one: {mapping[one] for mapping in mappings} for one in unmoved}
    kinds = {tuple(other for other in unmoved if other in places[one]) for one in unmoved}
    images = {
        tuple({**unmoved, **dict(zip(kind, image, strict=True))}.values())
        for kind in kinds
        for image in _images(kind)
    }
    return [mapping for mapping in mappings[1:] if tuple(mapping.values()) in images]


def _images(ids: tuple[Id, ...]) -> Iterable[tuple[Id, ...]]:
    """All orders of a few ids. Of more, those that take the i-th to place k*i + c: any id comes to any place."""
    count = len(ids)
    if count <= ALL_COMPARED:
        return permutations(ids)
    return (
        tuple(ids[(k * i + c) % count] for i in range(count))
        for k in range(1, count)
        if gcd(k, count) == 1
        for c in range(count)
    )


class Image:
    """States and instances in which the ids have changed places by one permutation, by their numbers."""

    def __init__(self, numbering: Numbering, selection: Selection, mapping: dict[Id, Id]) -> None:
        self._numbering = numbering
        self._mapping = mapping
        self._back = {there: here for here, there in mapping.items()}
        self._places = numbering.shape.permutation(mapping)
        self._places_back = numbering.shape.permutation(self._back)
        self._numbers = [cache(partial(self._number, slot)) for slot in range(len(self._places))]
        self._views_back: dict[tuple[int, int], Read] = {}
        instances = selection.instances
        known: dict[Any, int] = {}
        for number, instance in enumerate(instances):
            for arguments in (instance.arguments, _unordered(instance.arguments)):
                known.setdefault((instance.name, instance.function, arguments), number)
        self.trees: list[int] = []
        """for each instance, the number of its image"""
        for instance in instances:
            arguments = permute(instance.arguments, mapping)
            image = known.get((instance.name, instance.function, arguments))
            if image is None:
                image = known.get((instance.name, instance.function, _unordered(arguments)))
            if image is None:
                had, lacks = (", ".join(map(render, given)) for given in (instance.arguments, arguments))
                raise singled_out(f"{instance.name}, which ranges over {had} and not over {lacks},")
            self.trees.append(image)

    def _number(self, slot: int, identity: int) -> int:
        """The number of the image of a value, in the field that comes in the place of its own."""
        value = permute(self._numbering.values[slot][identity], self._mapping)
        return self._numbering.number(self._places[slot], value)

    def ids(self, ids: Ids) -> Ids:
        """The image of a state."""
        numbers = list(map(call, self._numbers, ids))
        return tuple(map(numbers.__getitem__, self._places_back))

    def changes(self, changes: Iterable[tuple[int, int]]) -> frozenset[tuple[int, int]]:
        """The image of what a step changes: fields with their new value."""
        return frozenset((self._places[slot], self._numbers[slot](identity)) for slot, identity in changes)

    def read_back(self, slot: int, identity: int, ids: Ids) -> Read:
        """The field or view to read in a state where ``slot``, which holds ``identity``, is read in its image."""
        if slot < len(ids):
            return self._places_back[slot], None, NO_ARGUMENTS
        numbering = self._numbering
        index, function, args = numbering.viewed[slot]
        index = self._places_back[index]
        if known := self._views_back.get((slot, ids[index])):
            return known
        args = permute(args, self._back)
        view, number = numbering.project(index, function, args, ids[index])
        if not same(permute(numbering.values[view][number], self._mapping), numbering.values[slot][identity]):
            raise singled_out(function.__qualname__)
        return self._views_back.setdefault((slot, ids[index]), (index, function, args))
