"""Estimates the number of unexplored states from the sizes of the BFS levels.

The levels of a finite state space grow, peak and shrink. During fast growth no estimate is possible. Afterwards, the
logarithm of the ratio between consecutive levels usually falls linearly. Extrapolating a least-squares fit of that line
predicts the remaining states to within a factor of about two.
"""

import math
from collections.abc import Sequence
from itertools import pairwise
lazy from statistics import fmean, linear_regression

FIT_WINDOW = 6  # ratios in the fit; enough to smooth out alternating level sizes
MAX_LOOKAHEAD_LEVELS = 10_000
SLOW_GROWTH = 1.15  # a `growth` limit under which the fit still gives a rough estimate
MAX_PEAK_FACTOR = 10  # give up if a predicted level exceeds the last one by this factor


def estimate_remaining_states(levels: Sequence[int], growth: float = 1) -> float | None:
    """Estimate the states beyond the completed ``levels``.

    Return ``None`` if there are too few levels, or if they still grow by a factor of ``growth`` or more.
    """
    if len(levels) < FIT_WINDOW + 1 or min(levels[-FIT_WINDOW - 1 :]) <= 0:
        return None

    log_sizes = [math.log(n) for n in levels[-FIT_WINDOW - 1 :]]
    ratios = [b - a for a, b in pairwise(log_sizes)]
    if max(fmean(ratios[-3:]), ratios[-1]) >= math.log(growth):
        return None
    mean, middle = fmean(ratios), (FIT_WINDOW - 1) / 2
    slope = min(linear_regression(range(FIT_WINDOW), ratios).slope, 0.0)
    remaining, log_size = 0.0, log_sizes[-1]
    for ahead in range(1, MAX_LOOKAHEAD_LEVELS):
        ratio = mean + slope * (middle + ahead)
        if ratio >= math.log(growth) or log_size > log_sizes[-1] + math.log(MAX_PEAK_FACTOR):
            return None
        log_size += ratio
        if log_size < 0:
            return remaining
        remaining += math.exp(log_size)
    return None
