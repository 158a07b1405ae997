# The C extension that matches log records against templates. csrc/templates.c implements this.

from collections.abc import Callable

from zabcheck.traces.readers.logs.routine_lines import Run
from zabcheck.traces.readers.logs.templates import Template

# Calls `merge` for the line of each keyword in `keyword_ends[index:stop]`, until one matches no template or `merge`
# returns false. `position` is the start of a line, and `number` counts the lines before it. Returns both values for
# the end of the last merged record, with that record's run and time, or `None` if none was merged.
def merge_records(
    chunk: bytes,
    position: int,
    number: int,
    keyword_ends: list[int],
    index: int,
    stop: int,
    templates: tuple[Template, ...],
    parse_minute: Callable[[bytes], float | None],
    merge: Callable[[Run, float, tuple[bytes, bytes], int], bool],
    /,
) -> tuple[int, int, Run, float] | None: ...
