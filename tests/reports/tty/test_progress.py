"""Progress reporting on terminals, in logs, and on missing or broken streams."""

from __future__ import annotations

import dataclasses
import io
from typing import Any, TextIO

import pytest

from zabcheck.checker.result import Progress, SuiteProgress
from zabcheck.reports.tty.progress import LOG_INTERVAL_SECONDS as REAL_INTERVAL
from zabcheck.reports.tty.progress import LiveReporter, LogReporter, ProgressReporter, create_reporter


@pytest.fixture(autouse=True)
def real_interval(monkeypatch):
    """Undo `tests.environment`, which turns progress lines off."""
    monkeypatch.setattr("zabcheck.reports.tty.progress.LOG_INTERVAL_SECONDS", REAL_INTERVAL)


class Terminal(io.StringIO):
    def isatty(self) -> bool:
        return True


class Broken(Terminal):
    def write(self, _: str) -> int:
        raise BrokenPipeError


def simulate_search() -> list[Progress]:
    """Return the progress of a one-minute search at 100,000 states per second, whose 12 levels grow and shrink."""
    levels: list[int] = []
    samples = []
    for second in range(1, 61):
        if second % 5 == 1:
            depth = len(levels) + 1
            levels.append(1000 * max(1, 40 - (depth - 6) ** 2))
        samples.append(
            Progress(
                seconds=second,
                distinct_states=second * 100_000,
                generated_states=second * 300_000,
                depth=len(levels),
                frontier=1000,
                memory_bytes=second * 2**20,
                evaluations=1234,
                states_by_depth=list(levels),
            )
        )
    return samples


def report_search(stream: TextIO, *, quiet: bool = False) -> None:
    with create_reporter(stream, "zab --servers 3", quiet=quiet) as reporter:
        for progress in simulate_search():
            reporter(progress)


@pytest.fixture(autouse=True)
def ordinary_terminal(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("FORCE_COLOR", "TTY_COMPATIBLE", "TTY_INTERACTIVE", "NO_COLOR"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("TERM", "xterm")
    monkeypatch.setenv("COLUMNS", "80")


def test_log_gets_plain_line_every_five_seconds(golden: Any) -> None:
    stream = io.StringIO()
    report_search(stream)
    assert len(stream.getvalue().splitlines()) == 12
    golden(stream.getvalue())
    assert "\x1b" not in stream.getvalue()


@pytest.mark.slow
def test_terminal_display_is_redrawn_and_erased() -> None:
    stream = Terminal()
    report_search(stream)
    text = stream.getvalue()
    assert "zab --servers 3" in text
    assert "  40 s · 4,000,000 states · 100 k/s · depth 8" in text
    assert "█" in text
    assert text.endswith("\x1b[2K")


@pytest.mark.slow
@pytest.mark.parametrize("width", [40, 60, 80, 120])
def test_display_fits_terminal_width(width: int, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COLUMNS", str(width))
    display = create_reporter(Terminal(), "zab " + "--servers 3 " * 20)
    assert isinstance(display, LiveReporter)
    for progress in simulate_search():
        display(progress)
        assert max(line.cell_len for line in display.render(progress).split("\n")) <= width


def test_simulation_reports_only_walks_and_steps() -> None:
    simulation = Progress(seconds=6.0, generated_states=600, walks=7, memory_bytes=2**20)
    log = io.StringIO()
    LogReporter(log)(simulation)
    assert log.getvalue() == "6.0 s  7 walks  600 steps  100 steps/s\n"
    display = create_reporter(Terminal(), "zab")
    assert isinstance(display, LiveReporter)
    assert display.render(simulation).plain == "zab\n  6.0 s · 7 walks · 600 steps · 100 steps/s"


def test_reports_phase_after_search() -> None:
    after = dataclasses.replace(simulate_search()[-1], phase="building the graph")
    log = io.StringIO()
    LogReporter(log)(after)
    assert log.getvalue() == "1 min  6,000,000 states  building the graph  60.0 MiB\n"
    display = create_reporter(Terminal(), "zab")
    assert isinstance(display, LiveReporter)
    assert display.render(after).plain.splitlines()[1:] == [
        "  1 min · 6,000,000 states · building the graph · 60.0 MiB"
    ]


def test_quiet_prints_nothing() -> None:
    stream = io.StringIO()
    report_search(stream, quiet=True)
    assert stream.getvalue() == ""


def test_accepts_missing_or_closed_stream() -> None:
    assert isinstance(create_reporter(None, ""), ProgressReporter)
    closed = io.StringIO()
    closed.close()
    assert isinstance(create_reporter(closed, ""), ProgressReporter)


def test_dumb_terminal_gets_lines(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("TERM", "dumb")
    assert isinstance(create_reporter(Terminal(), ""), LogReporter)


def test_write_errors_do_not_propagate() -> None:
    report_search(Broken())
    LogReporter(Broken())(simulate_search()[-1])


@pytest.mark.parametrize("stream_class", [io.StringIO, Terminal])
def test_suite_shows_the_scopes_done_and_running(stream_class: type[io.StringIO]) -> None:
    stream = stream_class()
    running = {"a partition": Progress(distinct_states=1200), "two writes": Progress(phase="building")}
    with create_reporter(stream, "standard suite") as reporter:
        reporter(SuiteProgress(seconds=6, done=3, total=13, running=running))
    for text in ("3 of 13 scopes done", "a partition: 1,200 states", "two writes: 0 states, building"):
        assert text in stream.getvalue()
