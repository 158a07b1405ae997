"""The estimate of remaining states, compared with the level sizes of completed searches."""

from __future__ import annotations

import pytest

from zabcheck.reports.tty.size_estimate import SLOW_GROWTH, estimate_remaining_states

ZAB = (
    "1 3 8 12 8 18 38 66 90 120 164 220 308 408 532 662 848 1080 1318 1624 2016 2454 2922 3228 3270 3008 "
    "2550 2002 1358 782 376 156 38"
)
TWO_PHASE_COMMIT = "1 11 55 170 375 652 962 1250 1425 1390 1131 753 405 175 60 15 2"


@pytest.mark.parametrize("levels", [ZAB, TWO_PHASE_COMMIT], ids=["zab", "two-phase commit"])
def test_is_within_factor_of_two_once_levels_shrink(levels: str) -> None:
    sizes = list(map(int, levels.split()))
    peak = sizes.index(max(sizes))
    for known in range(1, len(sizes)):
        estimate, actual = estimate_remaining_states(sizes[:known]), sum(sizes[known:])
        if known <= peak + 1:
            assert estimate is None
        elif known > peak + 2 and actual > 50:
            assert estimate is not None
            assert 0.5 < estimate / actual < 2


@pytest.mark.parametrize("levels", [[], [1], [5] * 20, [1, 2, 4, 8, 16, 32, 64, 128], [9, 8, 7, 0, 5, 4, 3]])
def test_no_estimate_for_short_flat_or_growing_levels(levels: list[int]) -> None:
    assert estimate_remaining_states(levels) is None


def test_terminates_for_slow_decay() -> None:
    levels = [int(1e9 * 0.999**i) for i in range(20)]
    estimate = estimate_remaining_states(levels)
    assert estimate is None or estimate > 1e9


def test_total_is_within_factor_of_two_during_slow_growth() -> None:
    sizes = list(map(int, ZAB.split()))
    peak = sizes.index(max(sizes))
    assert estimate_remaining_states(sizes[: peak - 2], SLOW_GROWTH) is None
    remaining = estimate_remaining_states(sizes[: peak + 1], SLOW_GROWTH)
    assert remaining is not None
    assert sum(sizes) / 2 < sum(sizes[: peak + 1]) + remaining < 2 * sum(sizes)
    assert estimate_remaining_states([round(1000 * 1.1**n) for n in range(30)], SLOW_GROWTH) is None
