"""docs/guides/incidents.md covers every bundled incident, with its current output and exit code."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from tests.docs.test_commands import list_commands, matches_output
from zabcheck.cli.demo import INCIDENT_DEMOS
from zabcheck.cli.main import main

TEXT = (Path(__file__).parents[2] / "docs/guides/incidents.md").read_text(encoding="utf-8")
OUTPUT_BY_NAME = {command.removeprefix("zabcheck validate "): shown for command, shown in list_commands(TEXT)}
MAX_SUMMARY_LINES = 11  # without the note that the example is synthetic


def test_every_incident_is_explained() -> None:
    assert OUTPUT_BY_NAME.keys() == INCIDENT_DEMOS.keys()
    assert "The examples are synthetic" in TEXT


@pytest.mark.parametrize("name", INCIDENT_DEMOS)
def test_example_matches_the_output_and_exit_code(
    name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("COLUMNS", "80")
    status = main(["validate", name])
    printed = capsys.readouterr().out
    assert matches_output(OUTPUT_BY_NAME[name], printed)
    assert sum("synthetic" not in line for line in printed.splitlines()) <= MAX_SUMMARY_LINES
    section = TEXT.partition(f"$ zabcheck validate {name}\n")[2].partition("```console")[0]
    assert re.findall(r"Exit code (\d)", section) == [str(int(status))]
