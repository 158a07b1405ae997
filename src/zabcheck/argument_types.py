"""Argparse types for bounded integers, durations and memory sizes."""

import re
from argparse import ArgumentTypeError
from dataclasses import dataclass

_MEMORY_UNITS = {"": 1, "K": 2**10, "M": 2**20, "G": 2**30, "T": 2**40}
MAX_INTEGER = 2**62  # a larger value is assumed to be a typo
MEMORY_PATTERN = r"([0-9]{1,18}(?:\.[0-9]{1,6})?) ?([KMGTkmgt]?)(?:[iI]?[bB])?"  # captures number and unit


@dataclass(frozen=True)
class IntegerParser:
    """An argparse type for integers within inclusive bounds, which the gate's JSON Schema also reads."""

    minimum: int
    maximum: int = MAX_INTEGER

    def __call__(self, text: str) -> int:
        is_integer = re.fullmatch(r"[+-]?[0-9]{1,20}", text) is not None
        if is_integer and self.minimum <= int(text) <= self.maximum:
            return int(text)
        if self.maximum == MAX_INTEGER and not (is_integer and int(text) > self.maximum):
            raise ArgumentTypeError(f"expected an integer of at least {self.minimum}, got {text!r}")
        raise ArgumentTypeError(f"expected an integer from {self.minimum} to {self.maximum}, got {text!r}")


def parse_seconds(text: str) -> float:
    """Parse a positive decimal number of seconds."""
    if re.fullmatch(r"[0-9]{0,12}(\.[0-9]{0,9})?", text) and text.strip(".") and (number := float(text)) > 0:
        return number
    raise ArgumentTypeError(f"expected a positive number of seconds, such as 90 or 0.5, got {text!r}")


def parse_memory(text: str) -> int:
    """Parse a size such as ``4G``, ``512M`` or ``1.5GiB`` into bytes. All units are binary."""
    match = re.fullmatch(MEMORY_PATTERN, text)
    if match and 0 < (number := int(float(match[1]) * _MEMORY_UNITS[match[2].upper()])) <= MAX_INTEGER:
        return number
    raise ArgumentTypeError(f"expected a memory size, such as 512M or 4G, got {text!r}")


def parse_server_ids(text: str) -> str:
    """Check a server id or a list such as ``1,2``, and return it unchanged."""
    if re.fullmatch(r"[0-9]{1,19}(, ?[0-9]{1,19})*", text):
        return text
    raise ArgumentTypeError(f"expected a server id or a list such as 1,2, got {text!r}")
