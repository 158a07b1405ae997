"""Masks the parts of command output that vary between runs and machines, for comparison with golden files."""

import re

MEASUREMENTS = (
    # A rate is removed altogether, because very short runs do not print one.
    (r" · [\d,.]+( [kM])? \w+/s\b", ""),
    (r"\b(\d+ h \d+ min|\d+ min( \d+ s)?|[\d,.]+ s)\b", "<time>"),
    (r"\b[\d,.]+ [kKMG]i?B\b", "<memory>"),
)


def mask_measurements(text):
    """Remove rates, and replace timings and memory sizes with placeholders."""
    for pattern, placeholder in MEASUREMENTS:
        text = re.sub(pattern, placeholder, text)
    return text
