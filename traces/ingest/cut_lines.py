"""Finds the event files and JSON logs that end in a line that is cut off, which their readers skip."""

from __future__ import annotations

from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING

from zabcheck.formats import json_lines
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.streams.source import CHUNK_SIZE
from zabcheck.input_limits import JSON_LINE_LENGTH
from zabcheck.traces import jsonl
from zabcheck.traces.event import Recording
from zabcheck.traces.ingest.member_inference import EXPORTER_NAME
from zabcheck.traces.readers.logs.json_layout import is_complete_json_line
from zabcheck.traces.readers.supervision import report_reading

if TYPE_CHECKING:
    from collections.abc import Iterable

    from zabcheck.formats.streams.source import Source
    from zabcheck.traces.readers.logs.files import ServerLog

# A JSON log has an object within this many bytes, after any output of the start script.
HEAD_BYTES = 1 << 16


def check_last_lines(event_files: Iterable[Source], logs: Iterable[ServerLog]) -> list[str]:
    """Return a note for each file whose last line is cut off.

    Raises:
        UnreadableError: ``zabcheck trace`` wrote such a file.
    """
    cut_files = list(filter(ends_in_cut_event, event_files))
    # A server that is killed leaves the events of a shorter run. An export lists one source after another, so its
    # start may have a client's writes without the disks that keep them, or lack the sign of a loss.
    if export := next(filter(_is_export, cut_files), None):
        reason = "the last line is cut off, so a part of the exported recording is missing"
        raise UnreadableError(export.name, None, reason, hint="copy or export the file again")
    log_files = {log.name: log for log in logs}.values()  # several servers may share a file
    cut_files += (log for log in log_files if _is_json_log(log) and _ends_in_cut_log_line(log))
    return list(map(describe_cut_line, cut_files))


def describe_cut_line(source: Source) -> str:
    return f"the last line of {source.name} is cut off"


def ends_in_cut_event(source: Source) -> bool:
    return json_lines.is_cut_off(_read_after_last_line_end(source))


def _is_export(source: Source) -> bool:
    with source.open() as stream:
        header = next(jsonl.read(stream, source.name), None)
    return isinstance(header, Recording) and header.made_by == EXPORTER_NAME


def _is_json_log(log: ServerLog) -> bool:
    with suppress(UnreadableError), log.open() as stream:  # its reader reports the error
        return any(map(is_complete_json_line, stream.read(HEAD_BYTES).splitlines()))
    return False


def _ends_in_cut_log_line(log: ServerLog) -> bool:
    # The cut may be within a collector's prefix, before the object opens.
    rest = _read_after_last_line_end(log).strip()
    return bool(rest) and not is_complete_json_line(rest)


def _read_after_last_line_end(source: Source) -> bytes:
    """Return the bytes after the file's last line end, or none if the file is damaged, which its reader reports."""
    with suppress(UnreadableError), source.open() as stream:
        if source.size and stream.seekable():
            stream.seek(source.size - 1)
            if stream.read(2) == b"\n":
                return b""
            stream.seek(max(0, source.size - JSON_LINE_LENGTH.maximum))
        rest = b""
        for chunk in iter(partial(stream.read, CHUNK_SIZE), b""):
            report_reading()
            rest = (rest + chunk).rpartition(b"\n")[2][: JSON_LINE_LENGTH.maximum]
        return rest
    return b""
