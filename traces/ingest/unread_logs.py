"""Finds the unread files, and unread ends of files, that may be part of a server's log and so rule out `healthy`.

Such a file is cut short, binary, or compressed other than by gzip. The newest part of a log may show an outage, and any
part may show a loss. Hidden files do not count, nor do GC and audit logs.
"""

import math
import re
from collections import deque
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from itertools import chain
from typing import TYPE_CHECKING

from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.streams.preview import read_preview
from zabcheck.formats.streams.source import source_from_bytes
from zabcheck.formats.text import WideTextError, has_binary_data, has_wide_log_lines
from zabcheck.traces.ingest.marks import LOG_NAME_PATTERN, MARKS, WINDOW_BYTES, Kind
from zabcheck.traces.readers.logs.chunks import read_chunks
from zabcheck.traces.readers.logs.files import ServerLog
from zabcheck.traces.readers.logs.lines import LayoutCache
from zabcheck.traces.readers.logs.rotation import (
    COMPRESSED_SUFFIX_PATTERN,
    get_rotation_group,
    sort_log_files,
)
from zabcheck.traces.readers.logs.silent_output import HEADER_PATTERN, NOTICE_PATTERN, is_silent_output

if TYPE_CHECKING:
    from zabcheck.formats.streams.preview import Preview
    from zabcheck.formats.streams.source import Source
    from zabcheck.traces.ingest.owners import FolderOwners

# This much is examined at the start or the end of a file.
SAMPLE_BYTES = 1 << 16
# The warnings in a longer file are not examined.
MAX_SILENT_BYTES = 1 << 20
PRODUCT_NAME_PATTERN = re.compile("zookeeper|(?<![a-z])zk", re.IGNORECASE)
LOG_WORD_PATTERN = re.compile("(?<![a-z])(?:logs?|out|journal)(?![a-z])", re.IGNORECASE)
OTHER_LOG_PATTERN = re.compile("(?<![a-z])(?:gc|audit)(?:log)?(?![a-z])", re.IGNORECASE)
CONTROL_PATTERN = re.compile(rb"[\0-\x06]")
NON_TEXT_PATTERN = re.compile(rb"[^\t-~]")
TIME_PATTERN = re.compile(rb"\d\d:\d\d:\d\d")


class UnreadFiles:
    """Judges a file that was not read by the logs that were."""

    def __init__(self, logs: Mapping[int, Mapping[str, list[ServerLog]]], owners: FolderOwners) -> None:
        self._logs, self._owners = logs, owners
        self._groups: dict[str, list[ServerLog]] = {}
        for log in chain.from_iterable(group for groups in logs.values() for group in groups.values()):
            self._groups.setdefault(get_rotation_group(log.name), []).append(log)

    def is_dispensable(self, source: Source) -> bool:
        """Return whether a file that failed to read is known not to be a server's log."""
        if source.basename.startswith("._"):  # macOS stores the attributes of a file under this prefix
            return True
        if not (source.size or source.progress.total) and LOG_NAME_PATTERN.search(source.basename):
            return self.explain(source) is None
        return self._is_named_other_log(source) and not _has_log_lines(source)

    def is_silent(self, source: Source) -> bool:
        """Return whether an unrecognized file is a server's log in which no line has a meaning to the rules."""
        preview = read_preview(source, MAX_SILENT_BYTES)
        if preview.compression or not preview.is_complete:
            return False
        group = self._groups.get(get_rotation_group(source.name))
        is_quiet_period = group and not self._may_be_log(source, preview)
        return bool(is_quiet_period) or is_silent_output(preview.content)

    def explain(self, source: Source, *, is_marked: bool = False) -> UnreadableError | None:
        """Return the error for an unrecognized file that may be a server's log, by its name or its marks."""
        if source.basename.startswith("."):
            return None
        is_log = is_marked or LOG_NAME_PATTERN.search(source.basename)
        if is_log and has_wide_log_lines(read_preview(source, WINDOW_BYTES).content):
            return WideTextError(source.name, is_partly=True)
        preview = read_preview(source, SAMPLE_BYTES)
        is_unread = (preview.compression and _has_log_lines(source)) or (
            not self._is_named_other_log(source) and (is_marked or self._may_be_log(source, preview))
        )
        if not is_unread:
            return None
        if preview.compression:
            problem = f"is compressed with {preview.compression}; decompress it"
        elif not preview.content:
            problem = "is empty; copy it again, or remove it"
        else:
            problem = (
                "is not text" if CONTROL_PATTERN.search(preview.content) else "has no ZooKeeper log line"
            )
            problem += f"; {MARKS[Kind.SERVER_LOG].remedy}, or remove it"
        return UnreadableError(source.name, None, f"may be a server's log, but {problem}")

    def find_unread_ends(self) -> Iterator[UnreadableError]:
        """Yield an error for each server's newest log that does not end in lines of text."""
        for groups in self._logs.values():
            for log in (sort_log_files(group)[-1] for group in groups.values()):
                if problem := log.can_be_tailed and _describe_unread_end(log):
                    is_older = -math.inf < _find_last_time([log]) < _find_last_time(chain(*groups.values()))
                    if not is_older:
                        reason = f"the end of the log {problem}; copy it again, or remove that part"
                        yield UnreadableError(log.name, None, reason)

    def _is_named_other_log(self, source: Source) -> bool:
        if get_rotation_group(source.name) in self._groups:
            return False
        return bool(OTHER_LOG_PATTERN.search(source.basename) and LOG_NAME_PATTERN.search(source.basename))

    def _may_be_log(self, source: Source, preview: Preview) -> bool:
        """Return whether a file without a decodable log line may be a log. Less suffices if its server has none."""
        if preview.content or (preview.is_complete and (source.size is not None or source.progress.total)):
            with ServerLog.from_source(source_from_bytes(source.name, preview.content)).open() as decoded:
                head = decoded.read(SAMPLE_BYTES) or preview.content
        else:
            head = b"\0"  # nothing was decoded, which shows no more than binary data does
        is_text = not CONTROL_PATTERN.search(head)
        if group := self._groups.get(get_rotation_group(source.name)):
            # In a quiet period, a log has no known message from which to infer its layout.
            layouts, lines = LayoutCache(group[-1].layouts), head.splitlines(True)
            is_quiet = any(map(layouts.match_known_layout, lines)) or all(map(NOTICE_PATTERN.search, lines))
            return not (is_text and is_quiet)
        owner, name = self._owners.find_owner(source.name), source.basename
        is_log, names_product = LOG_NAME_PATTERN.search(name), PRODUCT_NAME_PATTERN.search(name)
        is_opaque = preview.compression and not (preview.content or preview.is_complete)
        if owner in self._logs or (owner is None and self._logs):
            if is_opaque and COMPRESSED_SUFFIX_PATTERN.search(name):
                return bool(names_product or LOG_WORD_PATTERN.search(name))
            return bool(is_log and names_product and not is_text)
        if is_text:
            # Standard output has other text even if the server logs elsewhere.
            is_unexpected = head.strip() if name.endswith(".log") else TIME_PATTERN.search(head)
            return bool(is_log and names_product and self._logs and is_unexpected)
        return bool(is_log or (is_opaque and owner is not None))


def _has_log_lines(source: Source) -> bool:
    """Return whether the start of a damaged or compressed file has a line of a server's log."""
    start = source_from_bytes(source.name, read_preview(source, SAMPLE_BYTES).content)
    try:
        return any(line.wall is not None for line in ServerLog.from_source(start).read_outline())
    except WideTextError:
        return True


def _find_last_time(logs: Iterable[ServerLog]) -> float:
    last = -math.inf
    for log in logs:
        with suppress(UnreadableError):  # reported when the log is parsed
            last = max(last, log.find_last_time() or last)
    return last


def _describe_unread_end(log: ServerLog) -> str | None:
    """Return the reason why the end of a file cannot be split into log lines, if there is one."""
    tail = b""
    with suppress(UnreadableError), log.open() as stream:  # reported when the log is parsed
        if log.size is not None and stream.seekable():
            stream.seek(max(0, log.size - SAMPLE_BYTES))
            tail = stream.read(SAMPLE_BYTES)
        else:
            tail = b"".join(deque(read_chunks(stream), 2))[-SAMPLE_BYTES:]
    if has_binary_data(tail):
        return None  # reported when the log is parsed
    # Every second byte of UTF-16 is NUL. A complete line of UTF-8 may be in any language.
    is_terminated = tail.endswith(b"\n") and not tail.endswith(b"\0\n")
    if not is_terminated and len(NON_TEXT_PATTERN.findall(tail[-256:])) > 100:
        return "has NUL bytes, binary data or another encoding"
    if len(HEADER_PATTERN.findall(tail.rstrip().rpartition(b"\n")[2])) > 2:
        return "has several records in one line"
    return None
