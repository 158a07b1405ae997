"""``zabcheck explore``: accepted inputs, errors and shutdown."""

from __future__ import annotations

import json
import re
import signal
import socket
from typing import TYPE_CHECKING, Any
from urllib.request import Request, urlopen

import pytest

from tests.cli.conftest import ROOT, TWO_PHASE_COMMIT
from tests.docs.test_commands import PAGES, list_commands

if TYPE_CHECKING:
    import subprocess
    from collections.abc import Callable
    from pathlib import Path

    from tests.cli.conftest import Outcome


def read_url(process: subprocess.Popen[str]) -> str:
    """Wait until the explorer prints its URL, and return the URL."""
    assert process.stderr
    match = re.search(r"on (http://127\.0\.0\.1:\d+/[0-9a-f]{32}/)", process.stderr.readline())
    assert match
    return match[1]


def fetch_about(address: str) -> Any:
    headers = {"Content-Type": "application/json"}
    with urlopen(Request(f"{address}api/about", b"{}", headers)) as response:  # noqa: S310 - loopback
        return json.loads(response.read())


@pytest.fixture
def result(zabcheck: Callable[..., Outcome], tmp_path: Path) -> Path:
    """The JSON result of checking a user-defined model."""
    path = tmp_path / "result.json"
    assert zabcheck("check", TWO_PHASE_COMMIT, "--variant", "hasty", "--json", path, "--quiet").status == 1
    return path


@pytest.mark.slow
@pytest.mark.parametrize("signum", [signal.SIGINT, signal.SIGTERM])
def test_serves_until_signalled(start: Callable[..., subprocess.Popen[str]], signum: int) -> None:
    with start("explore", TWO_PHASE_COMMIT, "--rms", "2", "--port", "0") as process:
        assert fetch_about(read_url(process))["title"] == "two-phase-commit --rms 2"
        process.send_signal(signum)
        out, err = process.communicate(timeout=60)
    assert (process.returncode, out, err) == (0, "", "zabcheck: explorer stopped\n")


@pytest.mark.slow
def test_the_readmes_command_serves_its_model(start):
    (command,) = (line for line, _ in list_commands(PAGES["README.md"]) if " explore " in line)
    with start(*command.split()[1:], "--port", "0") as process:
        about = fetch_about(read_url(process))
        process.send_signal(signal.SIGINT)
        process.communicate(timeout=60)
    assert (process.returncode, about["title"].partition(",")[0]) == (0, "failover")


@pytest.mark.slow
def test_opens_the_counterexample_of_a_result(
    start: Callable[..., subprocess.Popen[str]], result: Path
) -> None:
    with start("explore", result, "--model", TWO_PHASE_COMMIT, "--port", "0") as process:
        about = fetch_about(read_url(process))
        process.send_signal(signal.SIGINT)
        process.communicate(timeout=60)
    assert about["title"] == "two-phase-commit --rms 3 --variant hasty"
    steps = json.loads(result.read_bytes())["counterexample"]["steps"]
    assert [name.partition("(")[0] for name in about["start"]["path"]] == [s["transition"] for s in steps]


@pytest.mark.slow
def test_opens_a_recording(start: Callable[..., subprocess.Popen[str]]) -> None:
    path = ROOT / "tests/data/recordings/zxid-rollover.tar.gz"
    with start("explore", path, "--port", "0") as process:
        about = fetch_about(read_url(process))
        process.send_signal(signal.SIGINT)
        process.communicate(timeout=60)
    assert (about["status"], about["passed"]) == ("healthy", True)
    assert about["title"] == str(path)


@pytest.mark.slow
def test_reports_port_in_use(zabcheck, golden) -> None:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        port = listener.getsockname()[1]
        outcome = zabcheck("explore", "zab", "--port", port)
    assert outcome.status == 2
    golden(outcome.err.replace(f":{port}:", ":<port>:"))


def make_result(**overrides: object) -> str:
    """Return a JSON result of ``check`` with an empty counterexample and the given keys replaced."""
    run = {"property": "", "arguments": {}, "clause": "", "evidence": {}, "initial": {}, "steps": []}
    return json.dumps({"model": "zab", "scope": {}, "variants": [], "counterexample": run} | overrides)


INVALID_RESULTS = {
    "truncated": "{",
    "not an object": "[]",
    "no trace": make_result(counterexample=None),
    "malformed trace": make_result(counterexample={"initial": 3}),
    "unknown initial state": make_result(scope={"timeouts": 1, "epochs": 2}),
    "unknown model": make_result(model="mine"),
    "unknown scope option": make_result(scope={"x": 1}),
}


@pytest.mark.parametrize("content", INVALID_RESULTS.values(), ids=INVALID_RESULTS)
def test_rejects_invalid_result(zabcheck, tmp_path: Path, golden_error, content: str) -> None:
    path = tmp_path / "result.json"
    path.write_text(content, encoding="utf-8")
    golden_error(zabcheck("explore", path, "--port", "0"))


@pytest.mark.parametrize(
    "arguments",
    [
        "nothing.json",
        "logs/missing",
        "logs",
        "logs --servers 3",
        "zab --model x.py",
        "zab --port 70000",
        "zab --servers 0",
        "",
    ],
)
@pytest.mark.usefixtures("in_tmp_path")
def test_rejects_bad_arguments(zabcheck, tmp_path: Path, golden_error, arguments: str) -> None:
    (tmp_path / "logs").mkdir()
    (tmp_path / "logs" / "notes.txt").write_text("not a log\n", encoding="utf-8")
    golden_error(zabcheck("explore", *arguments.split()))
