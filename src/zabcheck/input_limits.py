"""The fixed limits on the size of inputs. They are far above real use.

The docstring of a limit says what it applies to, and is copied to docs/reference/limits.md.
"""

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


# A log has no invalid content.
LOG_LINE_LENGTH = InputLimit("log line length", 64 * KIB)
"""Server logs. The rest of a longer line is skipped, without an error."""
JSON_LINE_LENGTH = InputLimit("JSON line length", 16 * MIB)
"""Event files and client histories."""
JSON_DOCUMENT_SIZE = InputLimit("JSON array size", 256 * MIB)
"""A client history or an event file that is indented, or saved as one array."""
LOG_EXPORT_SIZE = InputLimit("log export size", 128 * MIB)
"""A CSV or JSON export of CloudWatch, Grafana or Splunk. Plain text and other JSON Lines are streamed."""
JEPSEN_HISTORY_SIZE = InputLimit("Jepsen history size", 256 * MIB)
"""A Jepsen history or log, after decompression."""
# An ITF trace is decoded by one call, which neither a time limit nor Ctrl-C can interrupt.
ITF_FILE_SIZE = InputLimit("ITF file size", 64 * MIB)
"""An ITF trace, after decompression."""
ITF_CONTAINERS = InputLimit("ITF objects and arrays", 5_000_000, is_bytes=False)
"""An ITF trace."""
ITF_NESTING = InputLimit("ITF nesting", 200, is_bytes=False)
"""One value in an ITF trace."""
CONFIG_FILE_SIZE = InputLimit("configuration file size", MIB)
"""``zoo.cfg`` and dynamic configuration files."""
ENSEMBLE_SIZE = InputLimit("servers", 255, is_bytes=False)
"""The voters and observers of one configuration, in a file or in a recording."""

DECOMPRESSED_SIZE = InputLimit("decompressed size", 256 * GIB)
"""A compressed file or archive."""
# Preallocated transaction logs are 64 MiB of mostly zeros, so ratios of 1000 are normal for small archives.
COMPRESSION_RATIO = InputLimit("compression ratio", 200, is_bytes=False)
"""A compressed file or zip member that exceeds the size in "expansion at any ratio"."""
UNCHECKED_EXPANSION = InputLimit("expansion at any ratio", 8 * GIB)
"""The decompressed size up to which a file or zip member may have any compression ratio."""
ARCHIVE_MEMBERS = InputLimit("archive members", 100_000, is_bytes=False)
"""One tar or zip archive. Archives inside an archive are not expanded."""
MEMBER_NAME_LENGTH = InputLimit("member name length", 4 * KIB)
"""A path in an archive."""

GATE_FILE_SIZE = InputLimit("gate file size", MIB)
"""``zabcheck.toml``."""
GATE_NESTING = InputLimit("gate file nesting", 32, is_bytes=False)
"""The lists, tables and dotted keys of a gate file."""
GATE_CHECKS = InputLimit("checks in a gate", 10_000, is_bytes=False)
"""The combinations of all tables of a gate file."""
SWEEP_CHECKS = InputLimit("checks in a sweep", 1000, is_bytes=False)
"""The combinations of ranges and lists in ``zabcheck check``."""
