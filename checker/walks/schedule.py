"""The order in which a walk tries the transition instances.

Each instance has a mean delay. In every step all instances draw an exponentially distributed delay, and the enabled one
with the least is taken. No draw depends on which instances are tried, so skipping disabled ones changes no walk.
"""

from collections.abc import Iterable, Sequence
from functools import cache
from math import exp, log
from random import Random

from zabcheck.checker.exploration.simulation import SplitMix64

MIN_TABLE_SIZE = 1 << 14


def draw_log_uniform(random: Random, low: float, high: float) -> float:
    """Return a number between ``low`` and ``high`` whose order of magnitude is uniformly distributed."""
    return exp(random.uniform(log(low), log(high)))


@cache
def _draw_exponentials(size: int) -> list[float]:
    """Return a fixed sample. A step uses it from a random offset, which is far cheaper than a draw per instance."""
    random = Random(0)
    return [-log(1 - random.random()) for _ in range(size)]


class Schedule:
    """Orders instances that have these mean delays."""

    def __init__(self, random: Random, means: Sequence[float]) -> None:
        self._random, self._means = random, means
        self._table = _draw_exponentials(max(len(means), MIN_TABLE_SIZE))
        self._seed = 0

    def order(self, numbers: Iterable[int]) -> list[int]:
        """Draw the delays of the next step, and return ``numbers`` from the least delay to the greatest."""
        self._seed = self._random.getrandbits(64)
        table, means, offset = self._table, self._means, self._seed % len(self._table)
        return sorted(numbers, key=lambda number: table[number - offset] * means[number])

    def prefer(self, number: int, position: int) -> int:
        """Return a random number for a `choose` call of an instance in this step."""
        return SplitMix64(self._seed, number << 32 | position).draw_below(1 << 62)
