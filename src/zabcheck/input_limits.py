"""The fixed limits on the size of inputs. They are far above real use, and docs/reference/limits.md lists them."""

from __future__ import annotations

from typing import NamedTuple

KIB, MIB, GIB = 2**10, 2**20, 2**30


class InputLimit(NamedTuple):
    """A limit with the name by which errors and the manual refer to it."""

    name: str
    maximum: int
    is_bytes: bool = True

    @property
    def amount(self) -> str:
        """The maximum with its unit, such as ``16 MiB`` or ``10,000``."""
        if not self.is_bytes:
            return f"{self.maximum:,}"
        units = ((GIB, "GiB"), (MIB, "MiB"), (KIB, "KiB"), (1, "bytes"))
        return next(f"{self.maximum // size:,} {unit}" for size, unit in units if self.maximum % size == 0)

    def describe_excess(self, subject: str) -> str:
        """Return the error message for a ``subject``, such as ``the line``, that is past this limit."""
        return f"{subject} exceeds the limit on {self.name} ({self.amount})"


# The rest of a longer line is skipped: a log has no invalid content.
LOG_LINE_LENGTH = InputLimit("log line length", 64 * KIB)
JSON_LINE_LENGTH = InputLimit("JSON line length", 16 * MIB)
HISTORY_ARRAY_SIZE = InputLimit("JSON array size", 256 * MIB)
LOG_EXPORT_SIZE = InputLimit("log export size", 128 * MIB)
JEPSEN_HISTORY_SIZE = InputLimit("Jepsen history size", 256 * MIB)
# An ITF trace is decoded by one call, which neither a time limit nor Ctrl-C can interrupt.
ITF_FILE_SIZE = InputLimit("ITF file size", 64 * MIB)
ITF_CONTAINERS = InputLimit("ITF objects and arrays", 5_000_000, is_bytes=False)
ITF_NESTING = InputLimit("ITF nesting", 200, is_bytes=False)
CONFIG_FILE_SIZE = InputLimit("configuration file size", MIB)

DECOMPRESSED_SIZE = InputLimit("decompressed size", 256 * GIB)
# The ratio applies only above UNCHECKED_EXPANSION. Preallocated transaction logs are 64 MiB of mostly zeros, so
# ratios of 1000 are normal for small archives.
COMPRESSION_RATIO = InputLimit("compression ratio", 200, is_bytes=False)
UNCHECKED_EXPANSION = InputLimit("expansion at any ratio", 8 * GIB)
ARCHIVE_MEMBERS = InputLimit("archive members", 100_000, is_bytes=False)
MEMBER_NAME_LENGTH = InputLimit("member name length", 4 * KIB)

GATE_FILE_SIZE = InputLimit("gate file size", MIB)
GATE_NESTING = InputLimit("gate file nesting", 32, is_bytes=False)
GATE_CHECKS = InputLimit("checks in a gate", 10_000, is_bytes=False)
SWEEP_CHECKS = InputLimit("checks in a sweep", 1000, is_bytes=False)
