"""The follow-up commands that a result suggests can be run exactly as printed."""

from __future__ import annotations

import re
import shlex
import shutil
from typing import TYPE_CHECKING, Any

import pytest

from tests.cli.conftest import ROOT, TWO_PHASE_COMMIT
from zabcheck.cli.checking.explore import load_endpoints

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

COMMAND = re.compile(r"^  [A-Za-z ]+: +(zabcheck .*)$", re.MULTILINE)
RECORDING = ROOT / "src/zabcheck/recordings/lost-write.zip"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("typed", "suggestion_count"),
    [
        (("check", "my model.py"), 1),
        (("check", "my model.py", "--variant", "hasty", "--json", "my run.json"), 2),
        (("check", "--variant=hasty", "--", "my model.py"), 2),
        (("simulate", "my model.py", "--variant", "hasty", "--walks", "300"), 4),
        (("replay", "my run.json", "--model", "my model.py"), 1),
        (("refine", "zab", "--servers", "2", "--max-steps", "5"), 1),
        pytest.param(("validate", "a write.zip"), 3, marks=pytest.mark.long),
        (("quorum", "zoo.cfg"), 1),
    ],
    ids=lambda value: value[0] if isinstance(value, tuple) else "",
)
def test_suggested_commands_run(
    typed: tuple[str, ...],
    suggestion_count: int,
    zabcheck: Callable[..., Any],
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.chdir(tmp_path)
    shutil.copy(TWO_PHASE_COMMIT, "my model.py")
    shutil.copy(RECORDING, "a write.zip")
    (tmp_path / "zoo.cfg").write_text("server.1=a:1:2\nserver.2=b:1:2\n", encoding="utf-8")
    if typed[0] == "replay":
        zabcheck("check", "my model.py", "--variant", "hasty", "--json", "my run.json")
    first = zabcheck(*typed)
    commands = COMMAND.findall(first.out)
    assert len(commands) == suggestion_count
    for command in commands:
        program, *arguments = shlex.split(command)
        assert program == "zabcheck"
        if arguments[0] == "explore":  # which would serve until it is interrupted
            assert load_endpoints(arguments[1:])[0].dispatch("about", {})["start"]["path"]
            continue
        outcome = zabcheck(*arguments)
        assert (outcome.err, outcome.status in (first.status, 0)) == ("", True)
        assert outcome.out


def test_suggests_no_command_after_reading_stdin(
    zabcheck: Callable[..., Any], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "zoo.cfg").write_text("server.1=a:1:2\nserver.2=b:1:2\n", encoding="utf-8")
    log = tmp_path / "zookeeper.log"
    log.write_text(
        "2024-01-01 00:00:00,000 [myid:1] - INFO  [main:QuorumPeer@1] - LEADING\n", encoding="utf-8"
    )
    with log.open(encoding="utf-8") as file:
        monkeypatch.setattr("sys.stdin", file)
        first = zabcheck("validate", "-", "--config", tmp_path / "zoo.cfg")
    assert first.out.startswith("inconclusive: -: ")
    assert COMMAND.findall(first.out) == []
