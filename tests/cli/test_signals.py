"""Ctrl-C at any time: the partial result and status 3, never a traceback."""

from __future__ import annotations

import json
import os
import pty
import signal
from contextlib import suppress
from typing import TYPE_CHECKING

import pytest

from tests.cli.interrupting import run_interrupted
from tests.waiting import wait_until
from zabcheck.checker import native_available
from zabcheck.checker.exploration.problem import StopSearch
from zabcheck.checker.result import Progress
from zabcheck.cli.signals import NOTICE, InterruptHandler

if TYPE_CHECKING:
    import subprocess
    from collections.abc import Callable
    from pathlib import Path

ENDLESS = """
@model.initial
def initial(scope):
    print("begun", flush=True)
    return State(scope)

@model.transition()
def count(s):
    s.n += 1
"""

STUCK = """
import time
from contextlib import suppress
print("begun", flush=True)
time.sleep(60)
"""

# Ctrl-C gives a partial result only after the first progress report, which is normally timed.
REPORT_AT_ONCE = """
from zabcheck.checker import search
search.REPORT_EVERY = 0
"""

SEARCHING = f"""{REPORT_AT_ONCE}{ENDLESS}
    if s.n == 100:
        open(__file__ + ".searching", "w").close()
"""

SLOW = f"""{REPORT_AT_ONCE}
@model.initial
def initial(scope):
    return State(scope)

@model.transition()
def count(s):
    s.n += 1
    if s.n == 100:
        print("begun", flush=True)
        while True:
            pass
"""


def begun(process: subprocess.Popen[str]) -> None:
    """Wait until the model says so."""
    assert process.stdout is not None
    assert process.stdout.readline() == "begun\n"


def ended(process: subprocess.Popen[str]) -> tuple[str, str]:
    out, err = process.communicate(timeout=60)
    assert "Traceback" not in out + err
    return out, err


@pytest.mark.slow
@pytest.mark.parametrize("engine", ["interpreted", "native"])
@pytest.mark.parametrize("signum", [signal.SIGINT, signal.SIGTERM])
def test_during_the_search(
    start: Callable[..., subprocess.Popen[str]],
    model_file: Callable[..., Path],
    tmp_path: Path,
    engine: str,
    signum: signal.Signals,
) -> None:
    if engine == "native" and not native_available():
        pytest.skip("the core was not built")
    report = tmp_path / "result.json"
    model = model_file(SEARCHING)
    process = start("check", model, "--engine", engine, "--json", report)
    begun(process)
    wait_until(model.with_suffix(".py.searching").exists, "the search is under way")
    process.send_signal(signum)
    out, err = ended(process)
    assert process.returncode == 3
    assert out.startswith("incomplete: counter: no violation found, but it was interrupted\n")
    assert "zabcheck: stopping; the partial result follows (again: end at once)\n" in err
    result = json.loads(report.read_text(encoding="utf-8"))
    assert (result["verdict"], result["reason"]) == ("incomplete", "interrupted")
    assert result["distinct_states"] > 1


@pytest.mark.slow
def test_terminal_is_left_as_it_was(
    start: Callable[..., subprocess.Popen[str]], model_file: Callable[..., Path]
) -> None:
    ours, theirs = pty.openpty()
    process = start("check", model_file(ENDLESS), "--engine", "interpreted", stderr=theirs)
    os.close(theirs)
    begun(process)
    shown = b""
    while b"left unknown" not in shown:
        shown += os.read(ours, 4096)
    process.send_signal(signal.SIGINT)
    with suppress(OSError):  # the end of a terminal
        while piece := os.read(ours, 4096):
            shown += piece
    process.communicate(timeout=60)
    os.close(ours)
    assert process.returncode == 3
    assert shown.rfind(b"\x1b[?25h") > shown.rfind(b"\x1b[?25l") > -1, "the cursor is hidden"
    assert shown.endswith(b"\x1b[2K"), "the display is still there"


def test_while_the_model_is_imported(
    start: Callable[..., subprocess.Popen[str]], model_file: Callable[..., Path], tmp_path: Path
) -> None:
    process = start("check", model_file(STUCK), "--json", tmp_path / "result.json")
    begun(process)
    process.send_signal(signal.SIGINT)
    assert ended(process) == ("", "zabcheck: interrupted\n")
    assert process.returncode == 3
    assert not (tmp_path / "result.json").exists()


def test_twice(start: Callable[..., subprocess.Popen[str]], model_file: Callable[..., Path]) -> None:
    """A transition that never ends keeps the search from stopping; the second Ctrl-C does not wait for it."""
    process = start("check", model_file(SLOW), "--engine", "interpreted")
    begun(process)
    process.send_signal(signal.SIGINT)
    assert NOTICE.decode() in iter(process.stderr.readline, "")
    assert process.poll() is None
    process.send_signal(signal.SIGINT)
    out, _ = ended(process)
    assert process.returncode == 130
    assert out == ""


@pytest.mark.slow
@pytest.mark.parametrize(
    "point",
    [
        "zabcheck.cli.main:<module>",
        "zabcheck.cli.commands:<module>",
        "argparse:parse_known_args",
        "zabcheck.checker.exploration.problem:<module>",
        "rich.console:<module>",
        "zabcheck.model_loader:load",
        "zabcheck.checker.exploration.problem:watched",
    ],
)
def test_at_start(counter, point):
    process = run_interrupted(point, "check", counter, "--quiet")
    assert process.returncode == 3
    assert "interrupted" in process.stdout + process.stderr
    assert "Traceback" not in process.stdout + process.stderr


def test_ignored_signals_stay_ignored() -> None:
    """In a background job of a shell script, SIGINT is ignored; taking it up again would be wrong."""
    before = signal.signal(signal.SIGTERM, signal.SIG_IGN)
    try:
        with InterruptHandler():
            assert signal.getsignal(signal.SIGTERM) is signal.SIG_IGN
        assert signal.getsignal(signal.SIGTERM) is signal.SIG_IGN
    finally:
        signal.signal(signal.SIGTERM, before)


def test_handlers_are_put_back() -> None:
    before = signal.getsignal(signal.SIGINT)
    with InterruptHandler():
        assert signal.getsignal(signal.SIGINT) is not before
    assert signal.getsignal(signal.SIGINT) is before


def test_before_the_search_begins() -> None:
    with InterruptHandler(quiet=True), pytest.raises(KeyboardInterrupt):
        signal.raise_signal(signal.SIGINT)


def test_listener() -> None:
    heard: list[Progress] = []
    with InterruptHandler(quiet=True) as interruption:
        listener = interruption.wrap_listener(heard.append)
        listener(Progress())
        signal.raise_signal(signal.SIGINT)
        with pytest.raises(StopSearch):
            listener(Progress())
    assert len(heard) == 1
