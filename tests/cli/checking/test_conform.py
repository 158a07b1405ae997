"""``zabcheck conform`` with divergences, interrupts and host failures."""

from __future__ import annotations

import json
import re
import signal
import subprocess
import sys
import time
from typing import TYPE_CHECKING, Any

import pytest

from tests.cli.processes import list_apache_servers
from zabcheck.conformance.divergence import Divergence, DivergenceKind
from zabcheck.implementation.local.apache import DEBIAN_JAR_DIR
from zabcheck.model.zookeeper.state.messages import Role

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

pytestmark = [
    pytest.mark.servers,
    pytest.mark.skipif(
        not any(DEBIAN_JAR_DIR.glob("zookeeper-3*.jar")), reason="Apache ZooKeeper is not installed"
    ),
]


@pytest.mark.usefixtures("class_archive")
def test_divergence_is_shrunk_and_can_be_replayed(
    zabcheck: Callable[..., Any], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    replay = pytest.importorskip("zabcheck.conformance.apache.replay")
    await_agreement = replay._await_agreement  # noqa: SLF001 - `compare_server` would be polled until a timeout

    def diverge_after_crash(evaluator: Any, ensemble: Any, state: Any) -> Divergence | None:
        for sid, server in evaluator.load_proxy(state).servers.items():
            if server.role is Role.DOWN:
                return Divergence(DivergenceKind.ROLE, f"server {sid} is still running")
        return await_agreement(evaluator, ensemble, state)

    file = tmp_path / "run.json"
    with monkeypatch.context() as patched:
        patched.setattr(replay, "_await_agreement", diverge_after_crash)
        found = zabcheck(
            "conform", "--walks", 1, "--seed", 1319, "--steps", 2, "--json", file
        )  # elect, crash
        replayed = zabcheck("replay", file, "--on", "apache")
    assert (found.status, replayed.status) == (1, 1), (found, replayed)
    assert f"zabcheck replay {file} --on apache" in found.out
    result = json.loads(file.read_text())
    assert result["steps"] == 1, "a step before the crash is left to remove"
    (difference,) = result["differences"]
    assert [step["transition"] for step in difference["trace"]["steps"]] == ["crash"]
    assert difference["is_shortest"]
    assert difference["said"] in " ".join(replayed.out.split())
    unpatched = zabcheck("replay", file, "--on", "apache")
    assert (unpatched.status, unpatched.out.partition(":")[0]) == (0, "conforms"), unpatched


@pytest.mark.parametrize("signum", [pytest.param(signal.SIGINT, marks=pytest.mark.long), signal.SIGTERM])
def test_interrupt_reports_partial_result_and_cleans_up(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, signum: int
) -> None:
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    command = [sys.executable, "-m", "zabcheck", "conform", "--walks", "1000"]
    process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
    while not list_apache_servers(tmp_path):
        assert process.poll() is None
        time.sleep(0.1)
    process.send_signal(signum)
    output, _ = process.communicate()
    assert process.returncode == 3
    assert output.startswith("incomplete: Apache ZooKeeper 3")
    assert "interrupted after 0 of 1,000 traces" in output
    assert (list_apache_servers(tmp_path), list(tmp_path.glob("zabcheck-*"))) == ([], [])


def test_host_failure_is_an_error_not_a_divergence(
    zabcheck: Callable[..., Any], tmp_path: Path, monkeypatch: pytest.MonkeyPatch, golden
) -> None:
    java = tmp_path / "java"
    java.write_text("#!/bin/sh\necho 'Could not reserve enough space for object heap'\nexit 1\n")
    java.chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=":")
    outcome = zabcheck("conform", "--walks", 2, "--quiet")
    assert (outcome.status, outcome.out) == (2, ""), outcome
    # The set of servers that have failed by the time of the report varies.
    golden(re.sub(r"\d+", "N", outcome.err.split("; ")[0]))
    assert "Could not reserve enough space for object heap" in outcome.err
