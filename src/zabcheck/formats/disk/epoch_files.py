"""Files with one number: ``acceptedEpoch``, ``currentEpoch`` and ``myid``.

Their number is the first line, without any blank (``QuorumPeer.readLongFromFile``, ``QuorumPeerConfig.setupMyId``).
"""

from __future__ import annotations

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
UPDATING_EPOCH = "updatingEpoch"
"""A file that exists while the current epoch is about to be written (``UPDATING_EPOCH_FILENAME``)."""
MYID = "myid"

MAX_READ_SIZE = 4096
"""Bytes that are looked at; a longer line is no number."""


def read_long(source: Source) -> int:
    """The number in a file."""
    with source.open() as stream:
        content = stream.read(MAX_READ_SIZE).decode("utf-8", "replace")
    line = re.split(r"\r\n|\r|\n", content, maxsplit=1)[0]
    if (number := java_compat.parse_int(line)) is None:
        found = f"not {line[:40]!r}" if content else "it is empty"
        raise UnreadableError(source.name, None, f"expected a number in the first line, {found}")
    return number


def read_long_if_exists(path: Path) -> int | None:
    """The number in the file at ``path``, or ``None`` if there is no such file."""
    return read_long(source_from_file(path)) if path.exists() else None


def encode_long(number: int) -> bytes:
    """The content of a file with this number."""
    return str(number).encode()
