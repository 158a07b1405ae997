"""The commands that an answer ends with: they run as they are printed, whatever was typed."""

from __future__ import annotations

import re
import shlex
import shutil
from typing import TYPE_CHECKING, Any

import pytest

from tests.cli.conftest import ROOT, TWO_PHASE_COMMIT

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

COMMAND = re.compile(r"^  [a-z ]+: +(zabcheck .*)$", re.MULTILINE)
RECORDING = ROOT / "src/zabcheck/recordings/lost-write.zip"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("typed", "follows"),
    [
        (("check", "my model.py"), 1),
        (("check", "my model.py", "--variant", "hasty", "--json", "my run.json"), 3),
        (("check", "--variant=hasty", "--", "my model.py"), 2),
        (("simulate", "my model.py", "--variant", "hasty", "--walks", "300"), 2),
        (("replay", "my run.json", "--model", "my model.py"), 1),
        (("refine", "zab", "--servers", "2", "--max-steps", "5"), 1),
        (("validate", "a write.zip"), 3),
        (("quorum", "zoo.cfg"), 1),
    ],
    ids=lambda each: each[0] if isinstance(each, tuple) else "",
)
def test_they_run(
    typed: tuple[str, ...],
    follows: int,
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
    answer = zabcheck(*typed)
    commands = COMMAND.findall(answer.out)
    assert len(commands) == follows
    for command in commands:
        program, *arguments = shlex.split(command)
        outcome = zabcheck(*arguments)
        assert program == "zabcheck"
        assert (outcome.err, outcome.status in (answer.status, 0)) == ("", True)
        assert outcome.out


def test_what_was_read_from_a_pipe_is_gone(
    zabcheck: Callable[..., Any], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Standard input cannot be read again, so no command says so."""
    (tmp_path / "zoo.cfg").write_text("server.1=a:1:2\nserver.2=b:1:2\n", encoding="utf-8")
    log = tmp_path / "zookeeper.log"
    log.write_text(
        "2024-01-01 00:00:00,000 [myid:1] - INFO  [main:QuorumPeer@1] - LEADING\n", encoding="utf-8"
    )
    with log.open(encoding="utf-8") as file:
        monkeypatch.setattr("sys.stdin", file)
        answer = zabcheck("validate", "-", "--config", tmp_path / "zoo.cfg")
    assert answer.out.startswith("inconclusive: -: ")
    assert COMMAND.findall(answer.out) == []
