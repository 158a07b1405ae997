"""An estimate of the states that a search has yet to find, from the sizes of its levels.

The levels of a finite state space grow, level off and shrink. While they grow fast, nothing can be said. Once they
shrink, their ratios usually fall in a steady line, and following that line to the end gives the number of
states to come, right to a factor of two or so.
"""

from __future__ import annotations

import math
from itertools import pairwise
from statistics import fmean, linear_regression
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Sequence

FIT_WINDOW = 6
"""Ratios that the line is fitted to: enough to even out levels that alternate."""

MAX_LOOKAHEAD_LEVELS = 10_000
"""Levels to look ahead before giving up."""

SLOW_GROWTH, MAX_PEAK_FACTOR = 1.15, 10
"""Growth of levels below which the line tells roughly, too, unless it leads to a level so many times the last."""


def estimate_remaining_states(levels: Sequence[int], growth: float = 1) -> float | None:
    """States in levels yet to come, given the complete ones, or ``None`` while they grow by ``growth`` or more."""
    if len(levels) < FIT_WINDOW + 1 or min(levels[-FIT_WINDOW - 1 :]) <= 0:
        return None
    logarithms = [math.log(n) for n in levels[-FIT_WINDOW - 1 :]]
    ratios = [b - a for a, b in pairwise(logarithms)]
    if max(fmean(ratios[-3:]), ratios[-1]) >= math.log(growth):
        return None
    mean, middle = fmean(ratios), (FIT_WINDOW - 1) / 2
    slope = min(linear_regression(range(FIT_WINDOW), ratios).slope, 0.0)
    left, level = 0.0, logarithms[-1]
    for ahead in range(1, MAX_LOOKAHEAD_LEVELS):
        ratio = mean + slope * (middle + ahead)
        if ratio >= math.log(growth) or level > logarithms[-1] + math.log(MAX_PEAK_FACTOR):
            return None
        level += ratio
        if level < 0:
            return left
        left += math.exp(level)
    return None
