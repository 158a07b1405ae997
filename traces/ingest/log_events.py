"""Parses the rotated files of one server log as a single event stream."""

from collections.abc import Iterator
from typing import TYPE_CHECKING

from zabcheck.formats.errors import UnreadableError
from zabcheck.traces.readers.logs import parser
from zabcheck.traces.readers.logs.repeats import RepeatFilter
from zabcheck.traces.readers.logs.rotation import list_missing_before

if TYPE_CHECKING:
    from zabcheck.traces.event import Base
    from zabcheck.traces.readers.logs.files import ServerLog
    from zabcheck.traces.readers.logs.lines import LogLine
    from zabcheck.traces.track import Track


def read_rotated_log(sources: list[ServerLog], track: Track) -> Iterator[Base]:
    """Parse the files of one log, which are sorted oldest first, into events."""
    return parser.parse_server_log(_read_lines_and_gaps(sources), track)


def _read_lines_and_gaps(sources: list[ServerLog]) -> Iterator[LogLine | UnreadableError]:
    """Yield the lines of the files, with an error for each missing range of files and each failure to read."""
    repeats = RepeatFilter()
    for index, source in enumerate(sources):
        if missing := list_missing_before(sources, index):
            yield UnreadableError(missing[0], None, "the file is missing")
        try:
            yield from repeats.filter(source.read_relevant_lines())
        except UnreadableError as error:
            yield error
        if source.cut:
            yield source.cut
