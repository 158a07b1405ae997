"""Chooses the blocks whose hash decides which MPI rank owns a state.

A step that changes none of these blocks stays on its rank, so they should change rarely. They must also take enough
values to spread the states evenly. A sample of steps shows both. The choice affects only performance, never a result.
"""

import math
from collections import Counter
from collections.abc import Sequence
from operator import ne

from zabcheck.checker.native_engine import block_selection

# A search whose last level took it beyond this multiple of the threshold keeps its owners.
MAX_OVERSHOOT = 10
# In states.
SAMPLE_SIZE = 4000
# The largest standard deviation of a rank's share of the sample, relative to an even share.
MAX_DEVIATION = 0.06
# Blocks that a larger share of the steps change save too few messages.
MAX_CHANGE_RATE = 0.7
# The choice is undone when a rank holds more than this multiple of an even share of the states.
MAX_IMBALANCE = 1.25
# With more blocks, comparing them takes longer than it saves.
MAX_BLOCKS = 64


def is_due(level_sizes: Sequence[int]) -> bool:
    """Return whether a growing search has just passed the size at which it selects blocks, and is cheap to repeat."""
    states, threshold = sum(level_sizes), block_selection.SELECT_AFTER_STATES
    return (
        states - level_sizes[-1] < threshold <= states < MAX_OVERSHOOT * threshold
        and level_sizes[-1] > block_selection.MIN_LEVEL_GROWTH * level_sizes[-2]
    )


def select_owner_blocks(steps: Sequence[int], block_count: int, ranks: int) -> tuple[int, ...]:
    """Return the blocks, or none if the fingerprint should decide.

    ``steps`` holds the row ids of each sampled step's source and successor. The block that adds the most entropy for
    each step that it changes is added repeatedly, until the states are spread evenly.
    """
    stride = 2 * block_count
    sources = [steps[block::stride] for block in range(block_count)]
    # By block: a bit set of the steps that change it.
    changes = [
        int.from_bytes(bytes(map(ne, column, steps[block_count + block :: stride])))
        for block, column in enumerate(sources)
    ]
    states = set(zip(*sources, strict=True))
    columns = dict(enumerate(zip(*states, strict=True)))
    candidates = {block for block in columns if changes[block]}
    # The ranks of two states are independent unless they agree on the blocks, which gives this variance of a share.
    required_entropy = math.log((ranks - 1) / MAX_DEVIATION**2)
    chosen: list[int] = []
    changed, entropy = 0, 0.0
    while entropy < required_entropy:
        if not 0 < len(candidates) <= MAX_BLOCKS:
            return ()
        entropies = {b: _estimate_entropy([columns[k] for k in (*chosen, b)]) for b in candidates}
        gains = {b: (entropies[b] - entropy) / ((changes[b] & ~changed).bit_count() + 1) for b in candidates}
        best = max(gains, key=gains.__getitem__)
        candidates.remove(best)
        chosen.append(best)
        changed, entropy = changed | changes[best], entropies[best]
        if changed.bit_count() > MAX_CHANGE_RATE * len(sources[0]):
            return ()
    return tuple(sorted(chosen))


def _estimate_entropy(columns: Sequence[Sequence[int]]) -> float:
    """Return the collision entropy: minus the logarithm of the probability that two states agree on all columns."""
    counts, size = Counter(zip(*columns, strict=True)).values(), len(columns[0])
    return math.log((size * (size - 1) + 1) / (sum(count * (count - 1) for count in counts) + 1))


def is_unbalanced(states_by_rank: Sequence[int]) -> bool:
    """Return whether the sample has proved misleading, so that the fingerprint should decide again."""
    states = sum(states_by_rank)
    return (
        states >= block_selection.SELECT_AFTER_STATES  # the first levels are too small to be even
        and max(states_by_rank) * len(states_by_rank) > MAX_IMBALANCE * states
    )
