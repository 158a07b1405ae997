"""Checks the format version of an archive that ``zabcheck collect`` wrote, whether it is packed or not."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

from zabcheck.format_versions import ARCHIVE, ARCHIVE_MARKER, FormatVersionError
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.streams.source import read_whole
from zabcheck.input_limits import CONFIG_FILE_SIZE

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from zabcheck.formats.streams.source import Source

DAMAGE_HINT = "copy the archive again, or unpack it and delete this file to read the rest as format 1"


def check_and_drop_markers(sources: Iterable[Source]) -> Iterator[Source]:
    """Yield the files other than markers. Raise `UnreadableError` for a damaged marker or a newer format."""
    for source in sources:
        if source.basename.removesuffix(".gz") == ARCHIVE_MARKER:
            _require_supported(source)
        else:
            yield source


def _require_supported(marker: Source) -> None:
    try:
        version = json.loads(read_whole(marker, CONFIG_FILE_SIZE))[ARCHIVE.key]
    except (ValueError, LookupError, TypeError, RecursionError):
        version = None
    if version is None:
        reason = f"expected a JSON object with the key {ARCHIVE.key}"
        raise UnreadableError(marker.name, None, reason, hint=DAMAGE_HINT)
    try:
        ARCHIVE.require_supported(version)
    except FormatVersionError as error:
        raise UnreadableError(marker.name, None, error.message, hint=error.hint or DAMAGE_HINT) from None
