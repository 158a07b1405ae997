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
from zabcheck.traces.readers.logs.json_layout import is_complete_json_line, is_cut_json_line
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
    line = _read_last_line(source)
    return not line.endswith(b"\n") and json_lines.is_cut_off(line)  # with a line end, it is an error


def _is_export(source: Source) -> bool:
    with source.open() as stream:
        header = next(jsonl.read(stream, source.name), None)
    return isinstance(header, Recording) and header.made_by == EXPORTER_NAME


def _is_json_log(log: ServerLog) -> bool:
    with suppress(UnreadableError), log.open() as stream:  # its reader reports the error
        return any(map(is_complete_json_line, stream.read(HEAD_BYTES).splitlines()))
    return False


def _ends_in_cut_log_line(log: ServerLog) -> bool:
    line = _read_last_line(log)
    if line.endswith(b"\n"):  # which a collector may add to a part of a line
        return is_cut_json_line(line)
    # The cut may be within a collector's prefix, before the object opens.
    return bool(line.strip()) and not is_complete_json_line(line)


def _read_last_line(source: Source) -> bytes:
    """Return the file's last line with its line end, or nothing if the file is damaged, which its reader reports."""
    with suppress(UnreadableError), source.open() as stream:
        if source.size and stream.seekable():
            stream.seek(max(0, source.size - JSON_LINE_LENGTH.maximum))
        line = b""
        for chunk in iter(partial(stream.read, CHUNK_SIZE), b""):
            report_reading()
            text = line + chunk
            line = text[text.rfind(b"\n", 0, -1) + 1 :][: JSON_LINE_LENGTH.maximum]
        return line
    return b""
