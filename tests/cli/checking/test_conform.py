"""Random runs that servers of Apache ZooKeeper take, where something comes in between."""

from __future__ import annotations

import json
import signal
import subprocess
import sys
import time
from typing import TYPE_CHECKING, Any

import pytest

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


def test_a_difference_is_made_short_and_can_be_taken_again(
    zabcheck: Callable[..., Any], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    reenactment = pytest.importorskip("zabcheck.conformance.apache.replay")

    real = reenactment.differences

    def differences(state: Any, sid: int, *rest: Any) -> Any:
        is_down = state.servers[sid].role is Role.DOWN
        return [f"server {sid}: it is there"] if is_down else real(state, sid, *rest)

    file = tmp_path / "run.json"
    with monkeypatch.context() as patched:
        patched.setattr(reenactment, "differences", differences)
        patched.setattr(reenactment, "SETTLES", 2.0)
        found = zabcheck("conform", "--walks", 1, "--seed", 17, "--steps", 5, "--json", file)
        again = zabcheck("replay", file, "--on", "apache")
    assert (found.status, again.status) == (1, 1), (found, again)
    assert f"zabcheck replay {file} --on apache" in found.out
    (difference,) = json.loads(file.read_text())["differences"]
    assert [step["transition"] for step in difference["trace"]["steps"]] == ["crash"]
    assert difference["is_shortest"]
    assert difference["said"] in again.out.replace("\n    ", " ")
    mended = zabcheck("replay", file, "--on", "apache")
    assert (mended.status, mended.out.partition(":")[0]) == (0, "conforms"), mended


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_an_interruption_shows_what_was_found_and_leaves_nothing(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, number: int
) -> None:
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    command = [sys.executable, "-m", "zabcheck", "conform", "--walks", "1000"]
    process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
    while not _servers(tmp_path):
        assert process.poll() is None
        time.sleep(0.1)
    process.send_signal(number)
    said, _ = process.communicate()
    assert process.returncode == 3
    assert said.startswith("incomplete: unmodified servers of ZooKeeper 3")
    assert "it was interrupted after 0 of 1,000 runs" in said
    assert (_servers(tmp_path), list(tmp_path.glob("zabcheck-*"))) == ([], [])


def _servers(folder: Path) -> list[str]:
    """The command lines of the servers whose files are in ``folder``."""
    found = subprocess.run(["ps", "-ewwo", "args"], check=True, capture_output=True, text=True).stdout
    return [line for line in found.splitlines() if "QuorumPeerMain" in line and str(folder) in line]


def test_a_machine_that_cannot_run_servers_is_no_difference(
    zabcheck: Callable[..., Any], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    java = tmp_path / "java"
    java.write_text("#!/bin/sh\necho 'Could not reserve enough space for object heap'\nexit 1\n")
    java.chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=":")
    outcome = zabcheck("conform", "--walks", 2, "--quiet")
    assert (outcome.status, outcome.out) == (2, ""), outcome
    assert outcome.err.startswith("zabcheck: this machine cannot run the servers: server ")
    assert "Could not reserve enough space for object heap" in outcome.err
