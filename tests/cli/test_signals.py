"""Ctrl-C at any time gives exit status 3 and any partial result, never a traceback."""

from __future__ import annotations

import json
import os
import pty
import signal
import subprocess
import sys
import threading
from contextlib import suppress
from typing import TYPE_CHECKING

import pytest

from tests.checker.agreement import needs_core
from tests.cli.conftest import COUNTER, PROPERTIES
from tests.cli.interrupting import run_interrupted
from tests.waiting import TIMEOUT, wait_until
from zabcheck.checker import native_available
from zabcheck.checker.diagnostics import INTERRUPTED
from zabcheck.checker.exploration import watchdog
from zabcheck.checker.exploration.problem import StopSearch
from zabcheck.checker.result import Progress
from zabcheck.cli import exit_status, signals
from zabcheck.cli.signals import NOTICE, InterruptHandler

if TYPE_CHECKING:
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

# If a signal arrives just before a sleep begins, CPython runs its handler only after that sleep.
STUCK = """
import time
print("begun", flush=True)
while True:
    time.sleep(0.05)
"""

# Ctrl-C gives a partial result only after the first progress report, which is normally timed.
REPORT_AT_ONCE = """
from zabcheck.checker.exploration import problem
problem.POLL_INTERVAL = 0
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
        from zabcheck.checker.exploration.watchdog import defer_preemption
        with defer_preemption():
            print("begun", flush=True)
            while True:
                pass
"""


def await_start(process: subprocess.Popen[str]) -> None:
    """Wait until the model prints that it has started."""
    assert process.stdout is not None
    assert process.stdout.readline() == "begun\n"


def await_exit(process: subprocess.Popen[str]) -> tuple[str, str]:
    out, err = process.communicate(timeout=60)
    assert "Traceback" not in out + err
    return out, err


@pytest.mark.slow
@pytest.mark.parametrize(("signum", "engine"), [(signal.SIGINT, "native"), (signal.SIGTERM, "interpreted")])
def test_signal_during_search_reports_partial_result(
    start: Callable[..., subprocess.Popen[str]],
    model_file: Callable[..., Path],
    tmp_path: Path,
    engine: str,
    signum: signal.Signals,
    golden,
) -> None:
    if engine == "native" and not native_available():
        pytest.skip("the core was not built")
    report = tmp_path / "result.json"
    model = model_file(SEARCHING)
    process = start("check", model, "--engine", engine, "--json", report)
    await_start(process)
    wait_until(model.with_suffix(".py.searching").exists, "the search is under way")
    process.send_signal(signum)
    out, err = await_exit(process)
    assert process.returncode == 3
    golden(out.splitlines()[0])
    golden("\n".join(line for line in err.splitlines() if line.startswith("zabcheck: ")))
    result = json.loads(report.read_text(encoding="utf-8"))
    assert (result["verdict"], result["reason"]) == ("incomplete", str(INTERRUPTED))
    assert result["distinct_states"] > 1


@pytest.mark.slow
def test_interrupt_restores_the_terminal(
    start: Callable[..., subprocess.Popen[str]], model_file: Callable[..., Path]
) -> None:
    controller, terminal = pty.openpty()
    process = start("check", model_file(ENDLESS), "--engine", "interpreted", stderr=terminal)
    os.close(terminal)
    await_start(process)
    output = b""
    while b"no estimate yet" not in output:
        output += os.read(controller, 4096)
    process.send_signal(signal.SIGINT)
    with suppress(OSError):  # raised once the terminal is closed
        while chunk := os.read(controller, 4096):
            output += chunk
    process.communicate(timeout=60)
    os.close(controller)
    assert process.returncode == 3
    assert output.rfind(b"\x1b[?25h") > output.rfind(b"\x1b[?25l") > -1, "the cursor is hidden"
    assert output.endswith(b"\x1b[2K"), "the display is still there"


@pytest.mark.slow
def test_signal_during_model_import_aborts(
    start: Callable[..., subprocess.Popen[str]], model_file: Callable[..., Path], tmp_path: Path
) -> None:
    process = start("check", model_file(STUCK), "--json", tmp_path / "result.json")
    await_start(process)
    process.send_signal(signal.SIGINT)
    assert await_exit(process) == ("", "zabcheck: interrupted\n")
    assert process.returncode == 3
    assert not (tmp_path / "result.json").exists()


@pytest.mark.slow
@needs_core
@pytest.mark.parametrize("signum", signals.SIGNALS)
@pytest.mark.parametrize(
    "source", ["{0}", "@model.initial\ndef initial(scope):\n    {0}"], ids=["import", "initial"]
)
def test_signal_before_the_search_says_that_nothing_was_saved(zabcheck, model_file, tmp_path, source, signum):
    model = model_file(
        source.format(f"__import__('signal').raise_signal({signum:d})")
        + "\nmodel.transition(name='t')(lambda s: None)"
    )
    outcome = zabcheck("check", model, "--checkpoint", tmp_path / "search")
    assert (outcome.status, (tmp_path / "search").exists()) == (3, False)
    assert outcome.err.count("no checkpoint was written") == 1


@pytest.mark.slow
def test_sigterm_before_the_first_check_of_a_gate_is_inconclusive(zabcheck, monkeypatch, tmp_path):
    monkeypatch.setattr(
        "zabcheck.gate.command.expand_tables", lambda *_, **__: signal.raise_signal(signal.SIGTERM)
    )
    (tmp_path / "gate.toml").write_text('[[check]]\nmodel = "zab"\nexpect = "holds"\n')
    outcome = zabcheck("gate", tmp_path / "gate.toml")
    assert (outcome.status, outcome.err) == (3, "zabcheck: interrupted\n")


@pytest.mark.slow
def test_second_signal_aborts(
    start: Callable[..., subprocess.Popen[str]], model_file: Callable[..., Path]
) -> None:
    """The first Ctrl-C waits for work such as writing a checkpoint; the second does not."""
    process = start("check", model_file(SLOW), "--engine", "interpreted")
    await_start(process)
    process.send_signal(signal.SIGINT)
    assert NOTICE.decode() in iter(process.stderr.readline, "")
    assert process.poll() is None
    process.send_signal(signal.SIGINT)
    out, _ = await_exit(process)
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
        "zabcheck.model_loader:load_model",
        "zabcheck.checker.exploration.problem:enable_polling",
    ],
)
def test_signal_during_startup_prints_no_traceback(counter, point):
    process = run_interrupted(point, "check", counter, "--quiet")
    assert process.returncode == 3
    assert "interrupted" in process.stdout + process.stderr
    assert "Traceback" not in process.stdout + process.stderr


def test_ignored_signals_stay_ignored() -> None:
    """A shell script's background jobs ignore SIGINT, and must keep ignoring it."""
    before = signal.signal(signal.SIGTERM, signal.SIG_IGN)
    try:
        with InterruptHandler():
            assert signal.getsignal(signal.SIGTERM) is signal.SIG_IGN
        assert signal.getsignal(signal.SIGTERM) is signal.SIG_IGN
    finally:
        signal.signal(signal.SIGTERM, before)


def test_restores_previous_handlers() -> None:
    before = signal.getsignal(signal.SIGINT)
    with InterruptHandler():
        assert signal.getsignal(signal.SIGINT) is not before
    assert signal.getsignal(signal.SIGINT) is before


def test_signal_before_first_progress_raises_keyboard_interrupt() -> None:
    with InterruptHandler(quiet=True), pytest.raises(KeyboardInterrupt):
        signal.raise_signal(signal.SIGINT)


def test_listener_stops_search_after_a_signal() -> None:
    reported: list[Progress] = []
    with InterruptHandler(quiet=True) as interrupts:
        listener = interrupts.wrap_listener(reported.append)
        listener(Progress())
        signal.raise_signal(signal.SIGINT)
        with pytest.raises(StopSearch):
            listener(Progress())
    assert len(reported) == 1


@pytest.fixture
def terminating_counter(model_file, monkeypatch):
    """Return a function that writes a counter whose step from 5 receives SIGTERMs and then blocks, if armed."""
    monkeypatch.setattr("zabcheck.checker.run.SEARCH_GRACE", 0)
    monkeypatch.setenv("STUCK", "1")

    def write(signal_count):
        return model_file(
            f"""import os, signal, time\n{COUNTER}
    if s.n == 6 and os.environ["STUCK"]:
        for _ in range({signal_count}):
            signal.raise_signal(signal.SIGTERM)
        time.sleep(600)
{PROPERTIES}"""
        )

    return write


@pytest.mark.slow
@needs_core
@pytest.mark.parametrize("signal_count", [1, 2], ids=["kill", "timeout"])
def test_sigterm_saves_a_search_whose_step_never_returns(
    zabcheck, terminating_counter, tmp_path, monkeypatch, signal_count
):
    monkeypatch.setattr(signals, "monotonic", lambda: 0.0)
    command, path = ("check", terminating_counter(signal_count), "--most", 9), tmp_path / "search"
    stopped = zabcheck(*command, "--checkpoint", path)
    assert (stopped.status, "--resume" in stopped.err) == (3, True)
    monkeypatch.setenv("STUCK", "")
    resumed = json.loads(zabcheck(*command, "--resume", path, "--json", "-").out)
    assert (resumed["verdict"], resumed["distinct_states"]) == ("holds", 10)
    assert resumed["notes"] == [f"resumed {path} at 6 states"]


@pytest.mark.slow
@needs_core
def test_second_signal_during_the_write_keeps_the_earlier_checkpoint(
    zabcheck, terminating_counter, tmp_path, monkeypatch
):
    path = tmp_path / "saved" / "search"
    path.parent.mkdir()
    command = ("check", terminating_counter(1), "--most", 9, "--checkpoint", path)
    assert zabcheck(*command, "--max-depth", 2).status == 3
    earlier = path.read_bytes()
    monkeypatch.setattr(signals, "REPEAT_WINDOW", 0)
    monkeypatch.setattr(os, "fsync", lambda _: signal.raise_signal(signal.SIGTERM))
    assert zabcheck(*command).status == 143
    assert {file: file.read_bytes() for file in path.parent.iterdir()} == {path: earlier}


@pytest.mark.slow
@needs_core
def test_suggests_no_resume_without_a_checkpoint(zabcheck, counter, tmp_path):
    path = tmp_path / "search"
    assert zabcheck("check", "two-phase-commit", "--checkpoint", path, "--max-depth", 2).status == 3
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(InterruptHandler, "signal_count", 1)
        stopped = zabcheck("check", counter, "--checkpoint", path, "--json", "-")
    assert (stopped.status, "--resume" in stopped.err) == (3, False)
    (note,) = json.loads(stopped.out)["notes"]
    assert note.startswith(f"no checkpoint was written to {path}")


@pytest.mark.parametrize("target", range(1, 16))
def test_watchdog_shuts_down_after_a_signal_at_any_line_of_its_start(target):
    lines, outcomes = [], []

    def trace(frame, event, _):
        if frame.f_code.co_name != "start":
            return None
        lines.append(event)
        if len(lines) == target:
            raise KeyboardInterrupt
        return trace

    def run():
        with suppress(KeyboardInterrupt), watchdog.enforce_limits(None):
            sys.settrace(trace)
            watchdog.request_stop()
        outcomes.append("returned")

    thread = threading.Thread(target=run, daemon=True)
    thread.start()
    thread.join(TIMEOUT)
    assert outcomes == ["returned"]


def test_second_signal_aborts_even_if_it_is_caught():
    try:
        with pytest.raises(exit_status.CommandExit) as abort, InterruptHandler(quiet=True):  # noqa: PT012 - two signals
            for _ in range(2):
                with suppress(BaseException):
                    signal.raise_signal(signal.SIGTERM)
    finally:
        exit_status.cancel_forced_exit()
    assert abort.value.status == 143


BLOCKED = """
import asyncio, contextlib, signal, time
from zabcheck.cli import exit_status, signals

exit_status.CLEANUP_SECONDS = signals.REPEAT_WINDOW = 0

def block():
    for _ in range(2):
        with contextlib.suppress(BaseException):
            signal.raise_signal(signal.SIGTERM)
    time.sleep(600)

def command():
    with signals.InterruptHandler():
        block()

async def serve():
    signals.stop_loop_on_signal(lambda: None, lambda: print("killed", flush=True))
    block()
"""


@pytest.mark.slow
@pytest.mark.parametrize(("call", "output"), [("command()", ""), ("asyncio.run(serve())", "killed\n")])
def test_second_signal_ends_a_blocked_process(call, output):
    command = [sys.executable, "-c", BLOCKED + call]
    process = subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT, check=False)
    assert (process.returncode, process.stdout, process.stderr) == (143, output, "")


SIGNALLED_CLIENT = """
import signal

def work(client, me):
    client.create("/" + me)
    if len(client.get_children("/")) > 2:
        signal.raise_signal(signal.SIGTERM)
"""


@pytest.mark.slow
@needs_core
def test_signal_inside_kazoo_code_saves_the_search(start, tmp_path):
    """The handler runs while the check has replaced threads, clocks and `signal.signal`."""
    program, path = tmp_path / "client.py", tmp_path / "search"
    program.write_text(SIGNALLED_CLIENT + "        while True:\n            pass\n")
    process = start("check", program, "--checkpoint", path, "--json", "-")
    out, _ = await_exit(process)
    assert (process.returncode, json.loads(out)["reason"], path.exists()) == (3, str(INTERRUPTED), True)
