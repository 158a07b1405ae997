"""Detects the log lines that a shipper, a second appender or an overlapping file has delivered again."""

import math
from collections.abc import Hashable, Iterable, Iterator
from typing import TYPE_CHECKING

from zabcheck.formats.errors import UnreadableError

if TYPE_CHECKING:
    from zabcheck.traces.readers.logs.lines import LogLine

# A window remembers between this many lines and twice as many.
WINDOW_LINES = 20_000
VERBOSE_LEVELS = frozenset({"DEBUG", "TRACE"})


class RepeatFilter:
    """Recognizes the lines of one server's log that repeat an earlier line's timestamp, thread and text.

    ZooKeeper itself can log a notification twice in a millisecond. Discarding the second is like losing a line, which
    the rules tolerate. Within a second, however, a server can go through several elections. So if the timestamps have
    no fraction, a repeat must also follow its original, follow another repeat, or go back in time. A line without a
    timestamp is never a repeat.
    """

    def __init__(self) -> None:
        # The newer and the older half of each window of hashes. The second is for verbose lines, so that the lines
        # about transactions do not displace the few about elections.
        self._windows: list[tuple[set[int], set[int]]] = [(set(), set()), (set(), set())]
        self._has_fractions = False
        self._latest_time = -math.inf
        self._previous_key = 0
        self._follows_repeat = False

    def filter(self, lines: Iterable[LogLine]) -> Iterator[LogLine]:
        """Yield the lines that are not repeats. Successive calls continue one log."""
        held: LogLine | None = None
        try:
            for line in lines:
                if line.wall is None or not self.is_repeat(
                    line.wall,
                    (line.thread, line.text, line.occurrences[:1]),
                    is_verbose=line.level in VERBOSE_LEVELS,
                ):
                    if held:
                        yield held
                    held = line
                elif held and not held.continuation and (held.wall, held.text) == (line.wall, line.text):
                    held = held._replace(continuation=line.continuation)  # it follows the second copy
        except UnreadableError:
            yield from [held] if held else []
            raise
        yield from [held] if held else []

    def is_repeat(self, wall: float, content: Hashable, *, is_verbose: bool = False) -> bool:
        """Return whether the line with this time and content is a repeat, and remember it."""
        key = hash((wall, content))
        newer, older = self._windows[is_verbose]
        is_known = key in newer or key in older
        if not is_known:
            if len(newer) == WINDOW_LINES:
                newer, _ = self._windows[is_verbose] = set(), newer
            newer.add(key)
        if self._has_fractions:
            return is_known
        self._follows_repeat = is_known and (
            key == self._previous_key or self._follows_repeat or wall < self._latest_time
        )
        self._has_fractions = wall % 1 != 0
        self._previous_key, self._latest_time = key, max(wall, self._latest_time)
        return self._follows_repeat
