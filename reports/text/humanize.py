"""Human-readable counts, sizes, durations, rates and probabilities."""

import math

from zabcheck.model.formatting import format_count as format_count  # noqa: PLC0414 - findings need it too
from zabcheck.model.formatting import join_with_and as join_with_and  # noqa: PLC0414 - models need it too

_BINARY_UNITS = ("bytes", "KiB", "MiB", "GiB", "TiB")


def format_approximate(number: float) -> str:
    """Format a number with three significant digits and an SI prefix: ``1.23 M``."""
    for unit, size in (("G", 1e9), ("M", 1e6), ("k", 1e3)):
        if number >= 0.9995 * size:
            return f"{_format_three_digits(number / size)} {unit}"
    return f"{number:.0f}"


def format_bytes(number: float) -> str:
    """Format a size in binary units: ``45.2 MiB``."""
    unit = 0
    while number >= 1023.5 and unit < len(_BINARY_UNITS) - 1:
        number /= 1024
        unit += 1
    return f"{_format_three_digits(number) if unit else f'{number:.0f}'} {_BINARY_UNITS[unit]}"


def format_duration(seconds: float) -> str:
    """Format a duration as ``0.4 s``, ``12 s``, ``3 min 5 s`` or ``1 h 2 min 3 s``."""
    if seconds < 9.95:
        return f"{seconds:.1f} s"
    minutes, rest = divmod(round(seconds), 60)
    parts = ((minutes // 60, "h"), (minutes % 60, "min"), (rest, "s"))
    return " ".join(f"{number} {unit}" for number, unit in parts if number)


def format_rate(number: float, seconds: float, noun: str) -> str:
    """Format a rate such as ``1.23 M states/s``. Return an empty string if the interval is too short to measure."""
    return f"{format_approximate(number / seconds)} {noun}/s" if seconds > 0.001 else ""


def format_probability_bound(bound: float) -> str:
    """Round ``bound`` up to a power of ten: ``1e-20``."""
    return f"1e{math.ceil(math.log10(bound))}"


def _format_three_digits(number: float) -> str:
    return f"{number:.0f}" if number >= 99.95 else f"{number:.1f}" if number >= 9.995 else f"{number:.2f}"


def format_time_clause(word: str, time: str) -> str:
    """Return ``" since 12:00:00"`` or similar, or an empty string if the time is unknown."""
    return f" {word} {time}" if time else ""
