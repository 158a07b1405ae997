"""Reads the marker in a packed or unpacked archive of ``zabcheck collect``: its format version and what it lacks."""

import json
import re
from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING

from zabcheck.format_versions import (
    ARCHIVE,
    ARCHIVE_GAPS_KEY,
    ARCHIVE_MARKER,
    ARCHIVE_READ_KEY,
    FormatVersionError,
)
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.streams.source import escape_unprintable, read_whole
from zabcheck.formats.text import decode, refuse_wide_text
from zabcheck.input_limits import CONFIG_FILE_SIZE

if TYPE_CHECKING:
    from zabcheck.formats.streams.source import Source

DAMAGE_HINT = "copy the archive again, or unpack it and delete this file to read the rest as format 1"
# Releases up to 0.5.0 did not store whose disks they had read. These warnings of theirs leave no ``myid`` alone.
UNRELATED_GAP_PATTERN = re.compile(
    r": (?:cannot read the (?:previous )?log of|the log of|no log is in|cannot probe the server|saved only the log)"
    r"| was not collected: | is configured but missing$"
)


def check_and_drop_markers(
    sources: Iterable[Source], notes: list[str], read_disks: list[set[int]]
) -> Iterator[Source]:
    """Yield the files other than markers, and append to ``notes`` why an archive is incomplete.

    That is no read error: ``collect`` leaves out what it cannot copy whole, and an absent file is evidence of nothing.
    If it may have left out a disk, the servers whose disks it did read are appended to ``read_disks``.

    Raises:
        UnreadableError: a marker is damaged, or of a newer format.
    """
    for source in sources:
        if source.basename.removesuffix(".gz") != ARCHIVE_MARKER:
            yield source
        elif gaps := _read_gaps(source, read_disks):
            notes.append(f"the archive is incomplete: {escape_unprintable('; '.join(gaps))}")


def _read_gaps(marker: Source, read_disks: list[set[int]]) -> list[str]:
    content = read_whole(marker, CONFIG_FILE_SIZE)
    refuse_wide_text(marker.name, content)
    try:
        fields = json.loads(decode(content))
        version = fields[ARCHIVE.key]
    except ValueError, LookupError, TypeError, RecursionError:
        version = None
    if version is None:
        reason = f"expected a JSON object with the key {ARCHIVE.key}"
        raise UnreadableError(marker.name, None, reason, hint=DAMAGE_HINT)
    try:
        ARCHIVE.require_supported(version)
    except FormatVersionError as error:
        raise UnreadableError(marker.name, None, error.message, hint=error.hint or DAMAGE_HINT) from None
    gaps = fields.get(ARCHIVE_GAPS_KEY, [])
    if not (isinstance(gaps, list) and all(isinstance(gap, str) for gap in gaps)):
        reason = f"expected a list of strings for the key {ARCHIVE_GAPS_KEY}"
        raise UnreadableError(marker.name, None, reason, hint=DAMAGE_HINT)
    if isinstance(read := fields.get(ARCHIVE_READ_KEY), list):
        read_disks.append({sid for sid in read if isinstance(sid, int)})
    elif not all(map(UNRELATED_GAP_PATTERN.search, gaps)):
        read_disks.append(set())
    return gaps
