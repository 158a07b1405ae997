"""Time and memory limits hold in every phase of a command, and the result reaches every output."""

import gzip
import json
import os
import re
import resource
import signal
import struct
import subprocess
import sys
import time
import traceback
from importlib import import_module

import pytest

import zabcheck as api
from tests.cli.conftest import COUNTER, PROPERTIES, ROOT
from zabcheck.checker import native_available
from zabcheck.checker.diagnostics import StopCause
from zabcheck.checker.exploration.watchdog import RESULT_GRACE, request_stop
from zabcheck.checker.run import run_search
from zabcheck.cli import commands
from zabcheck.cli.exit_status import suggest_memory_remedy
from zabcheck.reports.commands.check_summary import describe_verdict
from zabcheck.traces.ingest.opening import open_recording
from zabcheck.traces.results.status import Status
from zabcheck.traces.rule_engine import Validator

LOG_LINE = (
    b"2026-01-01 00:00:00,000 [myid:1] - INFO  [QuorumPeer[myid=1]:FastLeaderElection@946] - "
    b"New election. My id = 1, proposed zxid=0x0\n"
)
HISTORY_ENTRY = b'{"client":"a","server":1,"op":"connect","start":1,"end":2,"ok":true}'
ZOO_CFG = "".join(f"server.{sid}=192.0.2.{sid}:2888:3888\n" for sid in (1, 2, 3))
HANG = "__import__('time').sleep(600)"
SMALL = "@model.invariant()\ndef small(s):\n    return s.n < 2\n"

HANGING_MODELS = {
    "import": f"{COUNTER}\n{HANG}",
    "scope": f"{COUNTER}\nScope.__init__ = lambda *_, **__: {HANG}",
    "initial state": COUNTER.replace("return State", f"return {HANG} or State"),
    "transition": f"{COUNTER}    {HANG}",
    "invariant": COUNTER + SMALL.replace("s.n < 2", HANG),
}
# (file name, first bytes, the unit that follows them without end)
ENDLESS_FILES = {
    "blank lines": ("zookeeper.log.gz", LOG_LINE, b"\n"),
    "unrecognized text": ("zoo.cfg.gz", b"", b"#\n"),
    "snapshot": ("s1/version-2/snapshot.1.gz", b"ZKSN" + struct.pack(">iqi", 2, -1, 2**31 - 1), b"\0"),
    "event file": ("e.jsonl.gz", b'{"kind":"recording","track":"recording","seq":0,"voters":[1]}\n', b"\n"),
}


def write_gzip(path, head, unit, mebibytes, tail=b""):
    """Write a small file that expands to ``head``, ``unit`` repeated, and ``tail``."""
    path.parent.mkdir(parents=True, exist_ok=True)
    block = gzip.compress(unit * (2**20 // len(unit)))
    path.write_bytes(gzip.compress(head) + block * mebibytes + gzip.compress(tail))


def interrupt_and_hang(*_):
    request_stop()
    time.sleep(600)


@pytest.fixture
def run_limited(zabcheck, tmp_path):
    """Run a command with a brief time limit, require that the reports name it, and return the JSON report."""

    def run(*arguments, formats=("json", "junit", "sarif", "markdown")):
        files = {name: tmp_path / f"report.{name}" for name in formats}
        options = [word for name, file in files.items() for word in (f"--{name}", file)]
        assert zabcheck(*arguments, "--max-seconds", 0.05, *options).status == 3
        for file in files.values():
            assert "the time limit of 0.05 s was reached" in file.read_text()
        return json.loads(files["json"].read_text())

    return run


@pytest.mark.slow
@pytest.mark.parametrize("phase", HANGING_MODELS)
def test_check_stops_in_any_function_of_the_model(run_limited, model_file, phase):
    report = run_limited("check", model_file(HANGING_MODELS[phase]))
    assert report["verdict"] == ("undecided" if phase in ("import", "scope") else "incomplete")


@pytest.mark.slow
def test_check_stops_in_a_variant(run_limited, model_file):
    model = model_file(f"{COUNTER}\nmodel.variant('stuck', 'Hangs.')(lambda scope: {HANG})")
    assert run_limited("check", model, "--variant", "stuck")["verdict"] == "undecided"
    result = api.check(model, options=api.Options(limits=api.Limits(seconds=0.05)), variant="stuck")
    assert (result.verdict, result.stop_reason.cause) == ("incomplete", StopCause.TIME_LIMIT)


@pytest.mark.slow
def test_check_stops_waiting_for_a_checkpoint_in_a_pipe(run_limited, counter, tmp_path):
    os.mkfifo(tmp_path / "pipe")
    assert run_limited("check", counter, "--resume", tmp_path / "pipe")["verdict"] == "undecided"


@pytest.mark.slow
def test_check_stops_if_even_its_partial_result_hangs(model_file, monkeypatch):
    for module in ("run", "exploration.early_stop"):
        monkeypatch.setattr(f"zabcheck.checker.{module}.build_result", interrupt_and_hang)
    result = api.check(model_file(COUNTER + SMALL))
    assert (result.verdict, result.stop_reason.cause) == ("incomplete", StopCause.INTERRUPTED)


@pytest.mark.slow
@pytest.mark.parametrize("command", ["check", "simulate"])
def test_one_limit_wraps_the_search(zabcheck, model_file, monkeypatch, command):
    callers = []

    def record_callers(*arguments):
        callers.extend(frame.name for frame in traceback.extract_stack())
        return run_search(*arguments)

    monkeypatch.setattr("zabcheck.checker.run.run_search", record_callers)
    zabcheck(command, model_file(COUNTER + PROPERTIES))
    assert callers.count("run_within_limits") == 1


@pytest.mark.slow
@pytest.mark.parametrize("command", ["simulate", "refine", "check --most 1..2"])
def test_other_commands_stop_while_loading_the_model(run_limited, model_file, command):
    run_limited(*command.split(), model_file(HANGING_MODELS["import"]), formats=["json"])


@pytest.mark.slow
@pytest.mark.parametrize(
    "command",
    [
        "check raft --servers 1000",
        "check lock --clients 1000",
        "simulate raft --servers 1000",
        "refine zab --counterexample --timeouts 9",
    ],
)
def test_large_bounds_stop_in_time(run_limited, command):
    run_limited(*command.split(), formats=["json"])


@pytest.mark.slow
@pytest.mark.parametrize("phase", ["import", "transition"])
def test_api_check_is_incomplete(model_file, phase):
    options = api.Options(limits=api.Limits(seconds=0.05))
    result = api.check(model_file(HANGING_MODELS[phase]), options=options)
    assert (result.verdict, result.stop_reason.cause) == ("incomplete", StopCause.TIME_LIMIT)


@pytest.mark.slow
@pytest.mark.skipif(not native_available(), reason="the core was not built")
def test_names_a_violation_whose_trace_was_not_rebuilt(model_file, monkeypatch):
    monkeypatch.setattr("zabcheck.checker.native_engine.bfs.NativeSearch.rebuild_path", interrupt_and_hang)
    result = api.check(model_file(COUNTER + SMALL), engine="native")
    assert (result.verdict, result.distinct_states) == ("incomplete", 3)
    assert "small" in result.remarks[0]
    assert result.suspected == ("small",)
    assert describe_verdict(result).endswith(": small may be violated, but the search was interrupted")


@pytest.mark.slow
def test_names_a_violation_even_if_the_partial_result_overruns_too(model_file, monkeypatch):
    monkeypatch.setattr("zabcheck.checker.run.build_result", interrupt_and_hang)
    monkeypatch.setattr("zabcheck.checker.run.build_partial_result", lambda *arguments: arguments[-1])
    result = api.check(model_file(COUNTER + SMALL))
    assert result.verdict == "incomplete"
    assert "small" in result.remarks[0]
    assert result.suspected == ("small",)
    assert describe_verdict(result).endswith(": small may be violated, but the search was interrupted")


@pytest.mark.slow
def test_violation_survives_a_limit_while_the_reports_are_built(zabcheck, model_file, monkeypatch, tmp_path):
    monkeypatch.setattr("zabcheck.reports.html.build_check_page", interrupt_and_hang)
    report = tmp_path / "report.json"
    outcome = zabcheck("check", model_file(COUNTER + SMALL), "--html", tmp_path / "a.html", "--json", report)
    assert (outcome.status, json.loads(report.read_text())["verdict"]) == (1, "violated")
    assert "interrupted" in outcome.err


@pytest.mark.slow
def test_first_interrupt_stops_a_transition_that_hangs(zabcheck, model_file, monkeypatch):
    monkeypatch.setattr("zabcheck.checker.exploration.problem.POLL_INTERVAL", 0)
    body = f"    if s.n == 3:\n        __import__('signal').raise_signal({signal.SIGINT:d})\n        {HANG}"
    outcome = zabcheck("check", model_file(COUNTER + body), "--engine", "interpreted", "--json", "-")
    report = json.loads(outcome.out)
    assert (outcome.status, report["reason"], report["distinct_states"]) == (3, "interrupted", 3)


@pytest.mark.slow
@pytest.mark.parametrize("kind", ENDLESS_FILES)
def test_validate_stops_inside_a_file(run_limited, tmp_path, kind):
    name, head, unit = ENDLESS_FILES[kind]
    write_gzip(tmp_path / "recording" / name, head, unit, 4096)
    html, evidence = tmp_path / "report.html", tmp_path / "evidence"
    report = run_limited("validate", tmp_path / "recording", "--html", html, "--evidence", evidence)
    assert report["status"] == "inconclusive"
    assert html.exists()


@pytest.mark.slow
def test_validate_stops_waiting_for_a_pipe(run_limited, tmp_path):
    os.mkfifo(tmp_path / "pipe")
    assert run_limited("validate", tmp_path / "pipe")["status"] == "inconclusive"


@pytest.mark.slow
def test_api_validate_is_inconclusive(tmp_path):
    os.mkfifo(tmp_path / "pipe")
    outcome = api.validate(tmp_path / "pipe", limits=api.Limits(seconds=0.05))
    assert (outcome.status, outcome.reason) == (Status.INCONCLUSIVE, "the time limit of 0.05 s was reached")


@pytest.mark.slow
def test_stopping_during_an_election_is_no_outage():
    recording = open_recording([str(ROOT / "src/zabcheck/recordings/firewall.zip")])
    events, statuses = list(recording.read_events()), set()
    for count in range(len(events)):
        validator = Validator(recording.members)
        validator.feed(events[:count])
        statuses.add(validator.build_stopped_outcome("stopped").status)
    assert statuses == {Status.INCONCLUSIVE}


def test_memory_hints_name_only_options_of_the_command():
    checked = []
    for command in commands.COMMANDS:
        for option in re.findall(r"--[\w-]+", suggest_memory_remedy(command)):
            parser = import_module(commands.get_entry_point(command)[0]).build_parser()
            assert any(option in action.option_strings for action in parser.option_actions), command
            checked.append(command)
    assert {"check", "simulate", "validate"} <= set(checked)


def run_capped(*arguments):
    """Run a command in 1.5 GB of address space; return its exit status, JSON report and peak memory in MiB."""
    program = (
        "import sys; from zabcheck.cli.main import main; status = main(sys.argv[1:]);"
        "from zabcheck.checker.exploration.problem import read_peak_memory;"
        "print(read_peak_memory(), file=sys.stderr); sys.exit(status)"
    )
    process = subprocess.run(
        [sys.executable, "-c", program, *map(str, arguments), "--json", "-"],
        capture_output=True,
        text=True,
        check=False,
        env={**os.environ, "PYTHONPATH": str(ROOT / "src")},
        preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_AS, (1500 << 20, 1500 << 20)),
    )
    return process.returncode, json.loads(process.stdout), int(process.stderr.split()[-1]) / 2**20


# (file name, first bytes, mebibytes of empty objects, last bytes)
JSON_BOMBS = {
    "ITF trace": ("t.itf.json.gz", b'{"#meta":{},"vars":["x"],"states":[', 14, b"{}]}"),
    "history array": ("h.json.gz", b"[" + HISTORY_ENTRY + b",", 200, b"{}]"),
    "history line": ("h.jsonl.gz", HISTORY_ENTRY + b'\n{"x":[', 15, b"{}]}\n"),
}


@pytest.mark.slow
@pytest.mark.long_except("history line")
@pytest.mark.skipif(not sys.platform.startswith("linux"), reason="reads /proc")
@pytest.mark.parametrize("kind", JSON_BOMBS)
def test_readers_exceed_the_memory_limit_by_at_most_a_quarter(tmp_path, kind):
    name, head, mebibytes, tail = JSON_BOMBS[kind]
    write_gzip(tmp_path / "recording" / name, head, b"{},", mebibytes, tail)
    (tmp_path / "recording/zoo.cfg").write_text(ZOO_CFG)
    status, report, peak = run_capped("validate", tmp_path / "recording", "--max-memory", "128M")
    assert (status, report["reason"]) == (3, "the memory limit of 128 MiB was reached")
    assert peak <= 1.25 * 128


@pytest.mark.slow
@pytest.mark.skipif(not sys.platform.startswith("linux"), reason="reads /proc")
@pytest.mark.parametrize("model", ["raft --servers 1000", "lock --clients 1000"])
def test_setup_stays_below_the_memory_limit(model):
    status, report, peak = run_capped("check", *model.split(), "--max-memory", "128M")
    assert (status, report["reason"]) == (3, "the memory limit of 128 MiB was reached")
    assert peak <= 128


@pytest.mark.slow
@pytest.mark.skipif(not native_available(), reason="the core was not built")
def test_slow_checkpoint_is_written_after_a_stop(zabcheck, model_file, monkeypatch, tmp_path):
    from zabcheck.checker.native_engine import bfs  # noqa: PLC0415 - needs the core

    save = bfs.save_search
    monkeypatch.setattr(bfs, "save_search", lambda *args: time.sleep(2 * RESULT_GRACE) or save(*args))
    monkeypatch.setattr("zabcheck.checker.exploration.problem.POLL_INTERVAL", 0)
    body = f"    if s.n == 2:\n        __import__('signal').raise_signal({signal.SIGINT:d})"
    checkpoint = tmp_path / "search.ckpt"
    assert zabcheck("check", model_file(COUNTER + body), "--most", 9, "--checkpoint", checkpoint).status == 3
    assert checkpoint.exists()


@pytest.mark.slow
@pytest.mark.skipif(not native_available(), reason="the core was not built")
@pytest.mark.parametrize("phase", ["import", "scope"])
def test_says_that_nothing_is_saved_before_the_search_starts(zabcheck, model_file, tmp_path, phase):
    model, path = model_file(HANGING_MODELS[phase]), tmp_path / "search.ckpt"
    stopped = zabcheck("check", model, "--max-seconds", 0.05, "--checkpoint", path)
    assert (stopped.status, path.exists()) == (3, False)
    assert "no checkpoint was written" in stopped.out + stopped.err
