"""Decides which of the files that were not read may hold the end of a server's log, and so rule out `healthy`."""

from __future__ import annotations

import re
from itertools import chain
from typing import TYPE_CHECKING

from zabcheck.formats.errors import UnreadableError
from zabcheck.traces.ingest.owners import get_basename
from zabcheck.traces.readers.logs.files import ServerLog
from zabcheck.traces.readers.logs.lines import LayoutCache
from zabcheck.traces.readers.logs.rotation import (
    COMPRESSED_SUFFIX_PATTERN,
    get_rotation_group,
    is_rotated,
    is_superseded,
)

if TYPE_CHECKING:
    from collections.abc import Mapping

    from zabcheck.formats.streams.source import Source
    from zabcheck.traces.ingest.owners import FolderOwners

HEAD_BYTES = 1 << 16
FORMAT_BY_MAGIC = {
    b"\x1f\x8b": "compressed with gzip",
    b"\xfd7zXZ\0": "compressed with xz",
    b"BZh": "compressed with bzip2",
    b"\x28\xb5\x2f\xfd": "compressed with zstd",
    b"\x04\x22\x4d\x18": "compressed with lz4",
    b"PK\x03\x04": "compressed with zip",
    b"7z\xbc\xaf": "compressed with 7-Zip",
}
LOG_NAME_PATTERN = re.compile(r"\.(?:log|out)(?![a-z])", re.IGNORECASE)
PRODUCT_NAME_PATTERN = re.compile("zookeeper|(?<![a-z])zk", re.IGNORECASE)
OTHER_LOG_PATTERN = re.compile("(?<![a-z])(?:gc|audit)(?![a-z])", re.IGNORECASE)
CONTROL_PATTERN = re.compile(rb"[\0-\x06]")
TIME_PATTERN = re.compile(rb"\d\d:\d\d:\d\d")


class UnreadFiles:
    """Judges a file that was not read by the logs that were."""

    def __init__(self, logs: Mapping[int, Mapping[str, list[ServerLog]]], owners: FolderOwners) -> None:
        self._servers, self._owners = logs.keys(), owners
        self._groups: dict[str, list[ServerLog]] = {}
        for log in chain.from_iterable(group for groups in logs.values() for group in groups.values()):
            self._groups.setdefault(get_rotation_group(log.name), []).append(log)

    def is_dispensable(self, name: str) -> bool:
        """Return whether a file is an older part of a log that was read, or the log of something else."""
        if group := self._groups.get(get_rotation_group(name)):
            return any(is_superseded(name, log.name) for log in group)
        base = get_basename(name)
        has_log = self._owners.find_owner(name) in self._servers
        is_superfluous = OTHER_LOG_PATTERN.search(base) or (has_log and is_rotated(name))
        return bool(is_superfluous and LOG_NAME_PATTERN.search(base))

    def explain(self, source: Source) -> UnreadableError | None:
        """Return the error for an unrecognized file that may be a server's newest log."""
        if self.is_dispensable(source.name):
            return None
        with source.open() as stored, ServerLog.from_source(source).open() as decoded:
            start, head = stored.read(16), decoded.read(HEAD_BYTES)
        compression = next((name for magic, name in FORMAT_BY_MAGIC.items() if start.startswith(magic)), None)
        is_text = not compression and not CONTROL_PATTERN.search(head)
        if group := self._groups.get(get_rotation_group(source.name)):
            # In a quiet period, a log has no known message from which to infer its layout.
            layouts = LayoutCache(group[-1].layouts)
            is_unread = bool(head.strip()) and not (
                is_text and any(map(layouts.match_known_layout, head.splitlines(True)))
            )
        else:
            is_unread = self._is_named_like_log(
                source, is_text=is_text, is_compressed=bool(compression)
            ) and (not is_text or TIME_PATTERN.search(head) is not None)
        if (
            not source.progress.total
            and COMPRESSED_SUFFIX_PATTERN.search(source.name)
            and LOG_NAME_PATTERN.search(source.basename)
        ):
            return UnreadableError(
                source.name, None, "the compressed file is empty; copy it again, or remove it"
            )
        if not is_unread:
            return None
        if compression:
            reason = f"may be a server's newest log, but is {compression}; decompress it"
        else:
            problem = "has no ZooKeeper log line" if is_text else "is not text"
            reason = f"may be a server's newest log, but {problem}; copy it again as plain text, or remove it"
        return UnreadableError(source.name, None, reason)

    def _is_named_like_log(self, source: Source, *, is_text: bool, is_compressed: bool) -> bool:
        """Return whether a file outside the rotation groups may be a log. Less suffices if its server has none."""
        owner = self._owners.find_owner(source.name)
        is_log, names_product = (
            LOG_NAME_PATTERN.search(source.basename),
            PRODUCT_NAME_PATTERN.search(source.basename),
        )
        if owner in self._servers or (owner is None and self._servers):
            return bool(is_log and names_product and not is_text)
        if is_text:
            return bool(is_log and names_product and self._servers)
        return bool(is_log or (is_compressed and owner is not None))
