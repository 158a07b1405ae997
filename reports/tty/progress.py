"""Search progress: a live display on a terminal, periodic lines in a log, or nothing.

A reporter is a context manager that is called with each `Progress`. Write errors disable it instead of propagating.
"""

import sys
from collections import deque
from collections.abc import Callable
from typing import TYPE_CHECKING, Self, TextIO

from rich.text import Text
lazy from rich.live import Live

from zabcheck.checker.result import SuiteProgress
from zabcheck.reports.text.humanize import (
    format_approximate,
    format_bytes,
    format_count,
    format_duration,
    format_rate,
)
from zabcheck.reports.text.job_log import escape_line
from zabcheck.reports.tty.console import create_console
from zabcheck.reports.tty.size_estimate import estimate_remaining_states

if TYPE_CHECKING:
    from rich.console import Console

    from zabcheck.checker.result import Progress

SPARKLINE_BARS = "▁▂▃▄▅▆▇█"
REFRESH_SECONDS = 0.1
LOG_INTERVAL_SECONDS = 5.0
RATE_WINDOW_SECONDS = 5.0


def create_reporter(stream: TextIO | None, title: str, *, quiet: bool = False) -> ProgressReporter:
    """Return a live reporter if ``stream`` is a terminal with cursor control, else a log or silent reporter."""
    if quiet or stream is None or stream.closed:
        return ProgressReporter()
    console = create_console(stream)
    if console.is_terminal and not console.is_dumb_terminal:
        return LiveReporter(console, title)
    return LogReporter(stream)


class ProgressReporter:
    """The base class of progress reporters. Used directly, it prints nothing."""

    def __init__(self) -> None:
        self._printed_remarks: set[str] = set()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        """Clear any transient output."""

    def __call__(self, progress: Progress) -> None:
        """Report ``progress``. Subclasses limit the rate of output."""

    def _take_new_remarks(self, progress: Progress) -> list[str]:
        """Return a line for each remark that has not been printed, and mark those remarks as printed."""
        new = [remark for remark in progress.remarks if remark not in self._printed_remarks]
        self._printed_remarks.update(new)
        return [f"zabcheck: note: {remark}" for remark in new]


class RateEstimator:
    """Estimates the search rate over a sliding window, and from it the remaining time."""

    def __init__(self) -> None:
        self._samples: deque[tuple[float, int]] = deque()  # seconds and distinct states

    def add_sample(self, progress: Progress) -> None:
        """Add a sample. A falling state count means that the search restarted, and resets the window."""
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
        """Describe the estimated remaining states and time; empty when no breadth-first search is running."""
        levels = progress.states_by_depth
        if not levels or progress.phase:
            return ""
        if (estimate := estimate_remaining_states(levels[:-1])) is None:
            growth = levels[-2] / levels[-3] if len(levels) > 2 and levels[-3] > 0 else 0
            return (
                f"no estimate yet (frontier grows ×{growth:.2f} per level)"
                if growth >= 1
                else "no estimate yet"
            )
        states = max(estimate - levels[-1], 0.0)
        remaining = f"about {format_approximate(states)} states left"
        return f"{remaining} ({format_duration(states / self.rate)})" if self.rate else remaining


def _format_statistics(progress: Progress, estimator: RateEstimator) -> list[str]:
    """Return the items of a progress line, for the suite, a simulation, a phase after the search, or the search."""
    if isinstance(progress, SuiteProgress):
        done = f"{progress.done} of {format_count(progress.total, 'scope')} done"
        return [format_duration(progress.seconds), done, format_bytes(progress.memory_bytes)]
    if not progress.depth:  # a simulation, which stores no states
        step_rate = format_rate(progress.generated_states, progress.seconds, "steps")
        return [
            format_duration(progress.seconds),
            format_count(progress.walks, "walk"),
            format_count(progress.generated_states, "step"),
            progress.phase or step_rate,
        ]
    if progress.phase:
        states = format_count(progress.distinct_states, "state")
        return [
            format_duration(progress.seconds),
            states,
            progress.phase,
            format_bytes(progress.memory_bytes),
        ]
    items = [
        format_duration(progress.seconds),
        format_count(progress.distinct_states, "state"),
        f"{format_approximate(estimator.rate)}/s",
        f"depth {progress.depth}",
        f"frontier {format_approximate(progress.frontier)}",
        format_bytes(progress.memory_bytes),
    ]
    if progress.evaluations:
        items.append(f"{format_approximate(progress.evaluations)} evaluations")
    return items


def _format_running_scopes(progress: Progress) -> list[str]:
    """Return an indented line for each scope that the suite is running."""
    running = progress.running if isinstance(progress, SuiteProgress) else {}
    return [
        f"  {name}: {format_count(*(scope.walks, 'walk') if scope.walks else (scope.distinct_states, 'state'))}"
        + f", {scope.phase}" * bool(scope.phase)
        for name, scope in running.items()
    ]


class LogReporter(ProgressReporter):
    """Prints a plain progress line every `LOG_INTERVAL_SECONDS`."""

    def __init__(self, stream: TextIO) -> None:
        super().__init__()
        self._stream: TextIO | None = stream
        self._next_line_at = LOG_INTERVAL_SECONDS
        self._estimator = RateEstimator()

    def __call__(self, progress: Progress) -> None:
        if self._stream is None:
            return
        self._estimator.add_sample(progress)
        try:
            for line in self._take_new_remarks(progress):
                print(escape_line(line), file=self._stream, flush=True)
            if progress.seconds < self._next_line_at:
                return
            self._next_line_at = progress.seconds + LOG_INTERVAL_SECONDS
            items = _format_statistics(progress, self._estimator)
            items.append(self._estimator.describe_remaining(progress))
            for line in ("  ".join(items).rstrip(), *_format_running_scopes(progress)):
                print(escape_line(line), file=self._stream, flush=True)
        except OSError:
            self._stream = None


class LiveReporter(ProgressReporter):
    """Shows progress in a few terminal lines that are redrawn in place and erased at the end."""

    def __init__(self, console: Console, title: str) -> None:
        super().__init__()
        self._console = console
        self._title = title
        self._estimator = RateEstimator()
        self._last_redraw_at = -1.0

        self._live: Live | None = Live(
            console=console,
            auto_refresh=False,
            transient=True,
            redirect_stdout=sys.stdout is not None and sys.stdout.isatty(),
        )

    def __enter__(self) -> Self:
        self._try_draw(lambda live: live.start())
        self._try_draw(lambda live: live.update(self._fit_line(self._title, "bold"), refresh=True))
        return self

    def __exit__(self, *_: object) -> None:
        self._try_draw(lambda live: live.stop())

    def __call__(self, progress: Progress) -> None:
        self._estimator.add_sample(progress)
        if lines := self._take_new_remarks(progress):
            self._try_draw(lambda live: live.console.print(*lines, sep="\n", highlight=False))
        if progress.seconds - self._last_redraw_at < REFRESH_SECONDS:
            return
        self._last_redraw_at = progress.seconds
        self._try_draw(lambda live: live.update(self.render(progress), refresh=True))

    def _try_draw(self, action: Callable[[Live], None]) -> None:
        """Run ``action`` on the live display, and disable the display if the terminal has gone away."""
        if self._live is None:
            return
        try:
            action(self._live)
        except OSError:
            self._live = None

    def render(self, progress: Progress) -> Text:
        """Return the lines of the display for ``progress``."""
        items = _format_statistics(progress, self._estimator)
        lines = [
            self._fit_line(self._title, "bold"),
            self._fit_line("  " + " · ".join(items[:4])),
            *(self._fit_line("  " + line, "dim") for line in _format_running_scopes(progress)),
        ]
        if progress.depth and not progress.phase:
            lines += [
                self._fit_line("  " + " · ".join(items[4:])),
                self._fit_line("  " + self.render_sparkline(progress.states_by_depth), "cyan"),
                self._fit_line("  " + self._estimator.describe_remaining(progress), "dim"),
            ]
        return Text("\n").join(lines)

    def render_sparkline(self, levels: list[int]) -> str:
        """Draw the sizes of the latest BFS levels as bars, as many as fit on one line."""
        latest = levels[-(self._console.width - 4) :]
        maximum = max(latest, default=0)
        return "".join(
            SPARKLINE_BARS[min(n * len(SPARKLINE_BARS) // (maximum + 1), len(SPARKLINE_BARS) - 1)]
            for n in latest
        )

    def _fit_line(self, content: str, style: str = "") -> Text:
        line = Text(content, style=style, no_wrap=True, overflow="ellipsis")
        line.truncate(self._console.width, overflow="ellipsis")
        return line
