"""The parameters of a simulation, and a generator of random numbers. `zabcheck.checker.walks` takes the walks."""

from dataclasses import dataclass, field

from zabcheck.checker.errors import UsageError

UINT64_MASK = 2**64 - 1


class _UnsetLength(int):
    """The default of `Simulation.length`. It is a number because programs read it, but it limits no walk."""


@dataclass(frozen=True)
class Simulation:
    """The parameters of random walks. A walk depends only on the seed, the length and its own number.

    The store, symmetry, checkpoints and the limits on depth and states have no effect on walks, and cause a warning.

    Attributes:
        seed: the random seed.
        walks: the number of walks.
        length: the maximum number of states per walk. If it is omitted, a walk goes on until its goals are reached.
        first: the number of the first walk.
    """

    seed: int = 0
    walks: int = 1000
    length: int = _UnsetLength(100)
    first: int = field(default=1, kw_only=True)

    def __post_init__(self) -> None:
        if not (
            0 <= self.seed <= UINT64_MASK and 1 <= self.walks <= UINT64_MASK and 1 <= self.length < 2**31
        ):
            raise UsageError(
                f"invalid simulation parameters (seed {self.seed}, walks {self.walks}, length {self.length})",
                hint="the seed must be in 0..2**64-1, the number of walks in 1..2**64-1, and the length in 1..2**31-1",
            )
        if self.first < 1:
            raise UsageError(f"the number of a walk must be at least 1, not {self.first}")

    @property
    def max_length(self) -> int | None:
        """`length`, if the caller has set it."""
        return None if isinstance(self.length, _UnsetLength) else self.length


class SplitMix64:
    """The splitmix64 generator, which is cheap to seed. Each ``walk`` gives another sequence."""

    def __init__(self, seed: int, walk: int) -> None:
        self._state = seed ^ (walk * 0xD1342543DE82EF95 & UINT64_MASK)

    def draw_below(self, count: int) -> int:
        """Return a pseudo-random integer in ``range(count)``."""
        self._state = x = (self._state + 0x9E3779B97F4A7C15) & UINT64_MASK
        x = (x ^ x >> 30) * 0xBF58476D1CE4E5B9 & UINT64_MASK
        x = (x ^ x >> 27) * 0x94D049BB133111EB & UINT64_MASK
        return (x ^ x >> 31) % count
