"""``--quiet``: every command prints only its verdict line or a list of names, and errors."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any

import pytest

from tests.cli.conftest import ROOT, TWO_PHASE_COMMIT
from zabcheck.cli.commands import COMMANDS

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

RECORDING = str(ROOT / "tests/data/recordings/zxid-rollover.tar.gz")
CELL = f'[[check]]\nmodel = "{TWO_PHASE_COMMIT}"\nexpect = "violated by consistent"\n'


@pytest.mark.slow
@pytest.mark.parametrize(
    ("command", "status"),
    [
        (("check", TWO_PHASE_COMMIT), 0),
        (("check", TWO_PHASE_COMMIT, "--variant", "hasty"), 1),
        (("check", TWO_PHASE_COMMIT, "--max-states", "3"), 3),
        (("simulate", TWO_PHASE_COMMIT, "--walks", "1"), 3),
        (("replay", "run.json", "--model", TWO_PHASE_COMMIT), 1),
        (("refine", "zab", "--servers", "2", "--max-steps", "5"), 3),
        (("validate", RECORDING), 0),
        (("gate", "zabcheck.toml"), 1),
        (("prove", "--obligation", "safety"), 0),
        (("quorum", "zoo.cfg"), 0),
    ],
    ids=lambda value: value[0] if isinstance(value, tuple) else None,
)
def test_quiet_prints_only_the_verdict(
    command, status: int, zabcheck, tmp_path: Path, monkeypatch, golden_output
) -> None:
    monkeypatch.chdir(tmp_path)
    (tmp_path / "zabcheck.toml").write_text(CELL, encoding="utf-8")
    (tmp_path / "zoo.cfg").write_text("server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\n", encoding="utf-8")
    if command[0] == "replay":
        zabcheck("check", TWO_PHASE_COMMIT, "--variant", "hasty", "--json", "run.json")
    quiet = zabcheck(*command, "--quiet")
    assert (quiet.status, quiet.err) == (status, "")
    golden_output(quiet)
    assert quiet.out.count("\n") == 1


@pytest.mark.parametrize("command", COMMANDS)
def test_every_command_accepts_quiet(command: str, zabcheck: Callable[..., Any]) -> None:
    assert "\n  --quiet " in zabcheck(command, "--help").out


@pytest.mark.slow
@pytest.mark.parametrize(
    "command",
    [
        ("models",),
        ("properties", TWO_PHASE_COMMIT),
        ("variants", TWO_PHASE_COMMIT),
        ("bugs",),
        ("releases",),
        ("demo",),
    ],
    ids=lambda command: command[0],
)
def test_quiet_listing_prints_only_names(command: tuple[str, ...], zabcheck: Callable[..., Any]) -> None:
    quiet, listed = zabcheck(*command, "--quiet"), json.loads(zabcheck(*command, "--json", "-").out)
    assert quiet.out.splitlines() == [entry["name"] for entry in listed]
    assert quiet.err == ""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("command", "line_count"),
    [
        (("models", "zab"), 1),
        (("bugs", "4643"), 1),
        (("releases", "3.8.99"), 1),
        (("demo", "startup-election"), 1),
        (("graph", TWO_PHASE_COMMIT, "--rms", "1", "--output", "graph.dot"), 0),
        (("trace", RECORDING, "--output", "events.jsonl"), 0),
    ],
    ids=lambda value: value[0] if isinstance(value, tuple) else None,
)
@pytest.mark.usefixtures("in_tmp_path")
def test_quiet_prints_at_most_one_line_for_one_item(
    command, line_count: int, zabcheck, golden_output
) -> None:
    quiet = zabcheck(*command, "--quiet")
    assert (quiet.status, quiet.err, quiet.out.count("\n")) == (0, "", line_count)
    golden_output(quiet)


@pytest.mark.slow
def test_a_regression_test_is_replaced_only_by_another(zabcheck, tmp_path: Path, golden_output) -> None:
    test = tmp_path / "test_hasty.py"
    test.write_text("earlier", encoding="utf-8")
    outcome = zabcheck("check", TWO_PHASE_COMMIT, "--write-test", test, "--quiet")
    assert (outcome.status, test.read_text(encoding="utf-8")) == (0, "earlier")
    golden_output(outcome)
    assert zabcheck("check", TWO_PHASE_COMMIT, "--variant", "hasty", "--write-test", test).status == 1
    assert "hasty" in test.read_text(encoding="utf-8")


def test_trace_exports_every_log_of_a_server(zabcheck: Callable[..., Any], tmp_path: Path) -> None:
    line = "2024-01-01 00:00:00,000 [myid:1] - INFO  [main:QuorumPeer@1] - LEADING\n"
    for name in ("zookeeper.log", "zookeeper_trace.log"):
        (tmp_path / name).write_text(line, encoding="utf-8")
    events = tmp_path / "events.jsonl"
    shown = zabcheck("trace", tmp_path, "--show", "-o", events)
    tracks = [json.loads(line)["track"] for line in events.read_text(encoding="utf-8").splitlines()]
    assert sorted(set(tracks)) == ["recording", "s1/2/log", "s1/log"]
    assert shown.out.count("leading") == 1  # the timeline merges the duplicate event
