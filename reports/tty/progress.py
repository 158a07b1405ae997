"""The progress of a search while it runs: a live display on a terminal, single lines in a log, or nothing.

A reporter is a context manager; inside it, it is called with each `Progress`. It never fails: when its stream
cannot be written, progress is simply not shown.
"""

from __future__ import annotations

import sys
from collections import deque
from typing import TYPE_CHECKING, Self, TextIO

from rich.live import Live
from rich.text import Text

from zabcheck.reports.text.humanize import (
    format_approximate,
    format_bytes,
    format_count,
    format_duration,
    format_rate,
)
from zabcheck.reports.tty.console import create_console
from zabcheck.reports.tty.size_estimate import estimate_remaining_states

if TYPE_CHECKING:
    from collections.abc import Callable

    from rich.console import Console

    from zabcheck.checker.result import Progress

SPARKLINE_BARS = "▁▂▃▄▅▆▇█"
REFRESH_SECONDS = 0.1
"""Seconds between two updates of the live display."""

LOG_INTERVAL_SECONDS = 5.0
"""Seconds between two lines in a log."""

RATE_WINDOW_SECONDS = 5.0
"""Seconds over which the rate is taken."""


def create_reporter(stream: TextIO | None, title: str, *, quiet: bool = False) -> ProgressReporter:
    """The reporter that suits ``stream``: live when it is a terminal that can move its cursor."""
    if quiet or stream is None or stream.closed:
        return ProgressReporter()
    console = create_console(stream)
    if console.is_terminal and not console.is_dumb_terminal:
        return LiveReporter(console, title)
    return LogReporter(stream)


class ProgressReporter:
    """A reporter that shows nothing; the others are kinds of it."""

    def __init__(self) -> None:
        self._printed_remarks: set[str] = set()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        """Erase what is to be erased."""

    def __call__(self, progress: Progress) -> None:
        """Show the progress, if it is time."""

    def _take_new_remarks(self, progress: Progress) -> list[str]:
        """A line for each remark that was not made before."""
        new = [remark for remark in progress.remarks if remark not in self._printed_remarks]
        self._printed_remarks.update(new)
        return [f"zabcheck: {remark}" for remark in new]


class RateEstimator:
    """The rate of the last seconds, and from it the time that is left."""

    def __init__(self) -> None:
        self._samples: deque[tuple[float, int]] = deque()

    def add_sample(self, progress: Progress) -> None:
        """Take another sample; a search may begin anew."""
        if self._samples and progress.distinct_states < self._samples[-1][1]:
            self._samples.clear()
        self._samples.append((progress.seconds, progress.distinct_states))
        while len(self._samples) > 2 and progress.seconds - self._samples[1][0] >= RATE_WINDOW_SECONDS:
            self._samples.popleft()

    @property
    def rate(self) -> float:
        """Distinct states per second."""
        (start, before), (end, after) = self._samples[0], self._samples[-1]
        if len(self._samples) == 1:
            start, before = 0.0, 0
        return (after - before) / (end - start) if end > start else 0.0

    def describe_remaining(self, progress: Progress) -> str:
        """The states and the time that are left, in words."""
        levels = progress.states_by_depth
        if not levels or progress.phase:
            return ""
        if (estimate := estimate_remaining_states(levels[:-1])) is None:
            if len(levels) > 2 and levels[-3] > 0:
                growth = levels[-2] / levels[-3]
                return f"left unknown, levels still grow ×{growth:.2f}" if growth >= 1 else "left unknown yet"
            return "left unknown yet"
        states = max(estimate - levels[-1], 0.0)
        about = f"about {format_approximate(states)} states left"
        return f"{about}, {format_duration(states / self.rate)}" if self.rate else about


def _format_statistics(progress: Progress, pace: RateEstimator) -> list[str]:
    if not progress.depth:  # random walks, which remember no states
        pace_of_steps = format_rate(progress.generated_states, progress.seconds, "steps")
        return [
            format_duration(progress.seconds),
            format_count(progress.generated_states, "step"),
            pace_of_steps,
        ]
    if progress.phase:
        states = format_count(progress.distinct_states, "state")
        return [
            format_duration(progress.seconds),
            states,
            progress.phase,
            format_bytes(progress.memory_bytes),
        ]
    facts = [
        format_duration(progress.seconds),
        format_count(progress.distinct_states, "state"),
        f"{format_approximate(pace.rate)}/s",
        f"level {progress.depth}",
        f"frontier {format_approximate(progress.frontier)}",
        format_bytes(progress.memory_bytes),
    ]
    if progress.evaluations:
        facts.append(f"{format_approximate(progress.evaluations)} evaluations")
    return facts


class LogReporter(ProgressReporter):
    """A plain line every few seconds."""

    def __init__(self, stream: TextIO) -> None:
        super().__init__()
        self._stream: TextIO | None = stream
        self._next_line_at = LOG_INTERVAL_SECONDS
        self._estimator = RateEstimator()

    def __call__(self, progress: Progress) -> None:
        """Print a line, if it is time."""
        if self._stream is None:
            return
        self._estimator.add_sample(progress)
        try:
            for line in self._take_new_remarks(progress):
                print(line, file=self._stream, flush=True)
            if progress.seconds < self._next_line_at:
                return
            self._next_line_at = progress.seconds + LOG_INTERVAL_SECONDS
            print(
                "  ".join(
                    [
                        *_format_statistics(progress, self._estimator),
                        self._estimator.describe_remaining(progress),
                    ]
                ).rstrip(),
                file=self._stream,
                flush=True,
            )
        except OSError:
            self._stream = None


class LiveReporter(ProgressReporter):
    """A few lines that are redrawn in place and erased at the end."""

    def __init__(self, console: Console, title: str) -> None:
        super().__init__()
        self._console = console
        self._title = title
        self._estimator = RateEstimator()
        self._last_redraw_at = -1.0
        self._live: Live | None = Live(
            console=console, auto_refresh=False, transient=True, redirect_stdout=sys.stdout.isatty()
        )

    def __enter__(self) -> Self:
        self._try_draw(lambda live: live.start())
        self._try_draw(lambda live: live.update(self._fit_line(self._title, "bold"), refresh=True))
        return self

    def __exit__(self, *_: object) -> None:
        self._try_draw(lambda live: live.stop())

    def __call__(self, progress: Progress) -> None:
        """Redraw, if it is time."""
        self._estimator.add_sample(progress)
        if lines := self._take_new_remarks(progress):
            self._try_draw(lambda live: live.console.print(*lines, sep="\n", highlight=False))
        if progress.seconds - self._last_redraw_at < REFRESH_SECONDS:
            return
        self._last_redraw_at = progress.seconds
        self._try_draw(lambda live: live.update(self.render(progress), refresh=True))

    def _try_draw(self, action: Callable[[Live], None]) -> None:
        """Draw; when the terminal is gone, go on without."""
        if self._live is None:
            return
        try:
            action(self._live)
        except OSError:
            self._live = None

    def render(self, progress: Progress) -> Text:
        """All the lines of one moment."""
        facts = _format_statistics(progress, self._estimator)
        lines = [
            self._fit_line(self._title, "bold"),
            self._fit_line("  " + " · ".join(facts[:4])),
        ]
        if progress.depth and not progress.phase:
            lines += [
                self._fit_line("  " + " · ".join(facts[4:])),
                self._fit_line("  " + self.render_sparkline(progress.states_by_depth), "cyan"),
                self._fit_line("  " + self._estimator.describe_remaining(progress), "dim"),
            ]
        return Text("\n").join(lines)

    def render_sparkline(self, levels: list[int]) -> str:
        """The sizes of the latest levels as bars, as many as fit on the line."""
        latest = levels[-(self._console.width - 4) :]
        most = max(latest, default=0)
        return "".join(
            SPARKLINE_BARS[min(n * len(SPARKLINE_BARS) // (most + 1), len(SPARKLINE_BARS) - 1)]
            for n in latest
        )

    def _fit_line(self, content: str, style: str = "") -> Text:
        line = Text(content, style=style, no_wrap=True, overflow="ellipsis")
        line.truncate(self._console.width, overflow="ellipsis")
        return line
