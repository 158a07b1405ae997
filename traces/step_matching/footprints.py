"""Read and write sets that tell the keys of a set or dict apart, so that steps on different keys are independent.

In a mask, such a field has a range of bits. An operation on one key has one of them, and any other access has all.
Keys may share a bit, which only makes more steps dependent.
"""

from collections.abc import Callable
from functools import reduce
from itertools import accumulate
from operator import or_
from typing import TYPE_CHECKING, Any

from zabcheck.checker.evaluation.memoized import Footprint, InstanceEffects, MemoizedEvaluator

if TYPE_CHECKING:
    from zabcheck.checker.dsl.model import Instance
    from zabcheck.checker.evaluation.evaluator import Evaluator
    from zabcheck.checker.evaluation.read_tracking import StateIds

# The bits that all sets and dicts of a state share. Longer masks make every operation on them slower.
KEY_BITS = 512


class KeyedEvaluator(MemoizedEvaluator):
    """A `MemoizedEvaluator` whose footprints have a bit per key."""

    def __init__(self, evaluator: Evaluator) -> None:
        super().__init__(evaluator)
        is_keyed = [bool(field.cell.by_member) for field in self.schema.fields]
        self._width = KEY_BITS // max(sum(is_keyed), 1) or 1
        widths = [self._width if each else 1 for each in is_keyed]
        self._offsets = list(accumulate(widths, initial=0))
        self.field_masks = [((1 << width) - 1) << self._offsets[index] for index, width in enumerate(widths)]
        # Keys are numbered as they occur, since the hashes of strings differ between runs.
        self._key_numbers: dict[Any, int] = {}

    def _get_mask(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> int:
        if function not in self.schema.fields[index].cell.by_member:
            return self.field_masks[index]
        number = self._key_numbers.setdefault(args[0], len(self._key_numbers))
        return 1 << (self._offsets[index] + number % self._width)

    def _run_transition(self, instance: Instance, ids: StateIds) -> tuple[list[int], InstanceEffects]:
        path, effects = super()._run_transition(instance, ids)
        reads = [
            self._get_mask(*self.projections[slot]) if slot in self.projections else self.field_masks[slot]
            for slot in path[::2]
        ]
        writes: list[int] = []
        for branch in effects.branches:
            writes += (self.field_masks[index] for index, _ in branch.assignments)
            writes += (self._get_mask(index, *each) for index, chain in branch.operations for each in chain)
        return path, InstanceEffects(
            Footprint(reduce(or_, reads, 0), reduce(or_, writes, 0)), effects.branches
        )
