"""``--quiet``, which means the same for every command: the verdict in a line or names, errors, nothing else."""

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


@pytest.mark.parametrize(
    ("command", "status", "verdict"),
    [
        (("check", TWO_PHASE_COMMIT), 0, "holds: two-phase-commit"),
        (("check", TWO_PHASE_COMMIT, "--variant", "hasty"), 1, "violated: two-phase-commit"),
        (("check", TWO_PHASE_COMMIT, "--max-states", "3"), 3, "incomplete: two-phase-commit"),
        (("simulate", TWO_PHASE_COMMIT, "--walks", "1"), 3, "incomplete: two-phase-commit"),
        (("replay", "run.json", "--model", TWO_PHASE_COMMIT), 1, "violated: two-phase-commit"),
        (("refine", "zab", "--servers", "2", "--max-steps", "5"), 3, "incomplete: zab with --servers 2"),
        (("validate", RECORDING), 0, "conforms: "),
        (("gate", "zabcheck.toml"), 1, "gate failed: 1 of 1 check not as expected"),
        (("prove", "--obligation", "safety"), 0, "proved: "),
        (("quorum", "zoo.cfg"), 0, "holds: zoo.cfg: any two quorums have a server in common\n"),
    ],
    ids=lambda each: each[0] if isinstance(each, tuple) else "",
)
def test_the_verdict_and_nothing_else(
    command: tuple[str, ...],
    status: int,
    verdict: str,
    zabcheck: Callable[..., Any],
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.chdir(tmp_path)
    (tmp_path / "zabcheck.toml").write_text(CELL, encoding="utf-8")
    (tmp_path / "zoo.cfg").write_text("server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\n", encoding="utf-8")
    if command[0] == "replay":
        zabcheck("check", TWO_PHASE_COMMIT, "--variant", "hasty", "--json", "run.json")
    quiet = zabcheck(*command, "--quiet")
    assert (quiet.status, quiet.err) == (status, "")
    assert quiet.out.startswith(verdict)
    assert quiet.out.count("\n") == 1


@pytest.mark.parametrize("command", COMMANDS)
def test_every_command_has_it(command: str, zabcheck: Callable[..., Any]) -> None:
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
def test_of_a_list_the_names(command: tuple[str, ...], zabcheck: Callable[..., Any]) -> None:
    quiet, listed = zabcheck(*command, "--quiet"), json.loads(zabcheck(*command, "--json", "-").out)
    assert quiet.out.splitlines() == [each["name"] for each in listed]
    assert quiet.err == ""


@pytest.mark.parametrize(
    ("command", "line"),
    [
        (
            ("models", "zab"),
            "zab: ZooKeeper's atomic broadcast as published, with an election oracle (Zab.tla)",
        ),
        (("bugs", "4643"), "ZOOKEEPER-4643: a write is lost; fixed in 3.8.5 and 3.9.2"),
        (("releases", "3.8.99"), "3.8.6 has 8 known bugs that can lose data or bring it back"),
        (
            ("demo", "startup-election"),
            "holds: Servers 1 and 2 of 3 start empty. 2 leads, by its number; 3 comes",
        ),
        (("graph", TWO_PHASE_COMMIT, "--rms", "1", "--output", "graph.dot"), ""),
        (("trace", RECORDING, "--output", "events.jsonl"), ""),
    ],
    ids=lambda each: each[0] if isinstance(each, tuple) else "",
)
def test_of_one_thing_a_line(
    command: tuple[str, ...],
    line: str,
    zabcheck: Callable[..., Any],
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.chdir(tmp_path)
    quiet = zabcheck(*command, "--quiet")
    assert (quiet.status, quiet.err) == (0, "")
    assert quiet.out.startswith(line)
    assert quiet.out.count("\n") == bool(line)


def test_a_regression_test_is_replaced_only_by_another(zabcheck: Callable[..., Any], tmp_path: Path) -> None:
    test = tmp_path / "test_hasty.py"
    test.write_text("earlier", encoding="utf-8")
    outcome = zabcheck("check", TWO_PHASE_COMMIT, "--write-test", test, "--quiet")
    assert (outcome.status, test.read_text(encoding="utf-8")) == (0, "earlier")
    assert outcome.err.endswith(f"no violation was found; {test} stays as it was\n")
    assert zabcheck("check", TWO_PHASE_COMMIT, "--variant", "hasty", "--write-test", test).status == 1
    assert "hasty" in test.read_text(encoding="utf-8")


def test_every_log_of_a_server_is_kept(zabcheck: Callable[..., Any], tmp_path: Path) -> None:
    line = "2024-01-01 00:00:00,000 [myid:1] - INFO  [main:QuorumPeer@1] - LEADING\n"
    for name in ("zookeeper.log", "zookeeper_trace.log"):
        (tmp_path / name).write_text(line, encoding="utf-8")
    events = tmp_path / "events.jsonl"
    shown = zabcheck("trace", tmp_path, "--show", "-o", events)
    tracks = [json.loads(line)["track"] for line in events.read_text(encoding="utf-8").splitlines()]
    assert sorted(set(tracks)) == ["recording", "s1/2/log", "s1/log"]
    assert shown.out.count("leading") == 1  # both say so
