"""Files that hold one decimal number: ``acceptedEpoch``, ``currentEpoch`` and ``myid``.

The number is the whole first line, without whitespace (``QuorumPeer.readLongFromFile``,
``QuorumPeerConfig.setupMyId``).
"""

import re
from typing import TYPE_CHECKING

from zabcheck.formats import java_compat
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.streams.source import source_from_file

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.formats.streams.source import Source

ACCEPTED_EPOCH = "acceptedEpoch"
CURRENT_EPOCH = "currentEpoch"
# Marker file that exists while currentEpoch is being updated (UPDATING_EPOCH_FILENAME).
UPDATING_EPOCH = "updatingEpoch"
# The next content of currentEpoch, until it is renamed.
PENDING_EPOCH = "currentEpoch.tmp"
EPOCH_FILES = frozenset({ACCEPTED_EPOCH, CURRENT_EPOCH, PENDING_EPOCH, UPDATING_EPOCH})
MYID = "myid"

# In bytes; no valid number is longer.
MAX_READ_SIZE = 4096


def read_long(source: Source) -> int:
    """Return the number on the first line of ``source``; raise `UnreadableError` if there is none."""
    with source.open() as stream:
        content = stream.read(MAX_READ_SIZE).decode("utf-8", "replace")
    line = re.split(r"\r\n|\r|\n", content, maxsplit=1)[0]
    if (number := java_compat.parse_int(line)) is None:
        detail = f"got {line[:40]!r}" if content else "but the file is empty"
        raise UnreadableError(source.name, None, f"expected a number on the first line, {detail}")
    return number


def read_long_if_exists(path: Path) -> int | None:
    """Return the number in the file at ``path``, or ``None`` if the file does not exist."""
    return read_long(source_from_file(path)) if path.exists() else None


def encode_long(number: int) -> bytes:
    """Return the contents of a file that holds ``number``."""
    return str(number).encode()
