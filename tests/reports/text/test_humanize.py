"""Human-readable formatting of numbers."""

from __future__ import annotations

import pytest

from zabcheck.reports.text.humanize import (
    format_approximate,
    format_bytes,
    format_count,
    format_duration,
    format_probability_bound,
    format_rate,
)


@pytest.mark.parametrize(
    ("formatted", "expected"),
    [
        (format_count(1234567), "1,234,567"),
        (format_count(1, "state"), "1 state"),
        (format_count(0, "state"), "0 states"),
        (format_count(2, "other property"), "2 other properties"),
        (format_count(2, "other key"), "2 other keys"),
        (format_count(2, "replay"), "2 replays"),
        (format_count(2, "crash"), "2 crashes"),
        (format_count(2, "loss"), "2 losses"),
        (format_count(2, "search"), "2 searches"),
        (format_count(2, "epoch"), "2 epochs"),
        (format_approximate(0), "0"),
        (format_approximate(999), "999"),
        (format_approximate(999.6), "1.00 k"),
        (format_approximate(1234567), "1.23 M"),
        (format_approximate(99_949), "99.9 k"),
        (format_approximate(12_345_678_901), "12.3 G"),
        (format_bytes(512), "512 bytes"),
        (format_bytes(1536), "1.50 KiB"),
        (format_bytes(64 * 2**20), "64.0 MiB"),
        (format_bytes(1023.9 * 2**20), "1.00 GiB"),
        (format_bytes(5 * 2**50), "5120 TiB"),
        (format_duration(0.04), "0.0 s"),
        (format_duration(9.94), "9.9 s"),
        (format_duration(59.4), "59 s"),
        (format_duration(59.6), "1 min"),
        (format_duration(3600), "1 h"),
        (format_duration(185), "3 min 5 s"),
        (format_rate(10, 2, "states"), "5 states/s"),
        (format_rate(10, 0, "states"), ""),
        (format_probability_bound(2.4e-27), "1e-26"),
        (format_probability_bound(1e-20), "1e-20"),
    ],
)
def test_formats_counts_sizes_durations_and_rates(formatted: str, expected: str) -> None:
    assert formatted == expected
