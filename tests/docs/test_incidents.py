"""docs/guides/diagnose.md covers every bundled incident, with its current output and exit code."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from tests.docs.test_commands import list_commands, matches_output
from zabcheck.cli.demo import INCIDENT_DEMOS
from zabcheck.cli.main import main

TEXT = (Path(__file__).parents[2] / "docs/guides/diagnose.md").read_text(encoding="utf-8")
OUTPUT_BY_COMMAND = dict(list_commands(TEXT))
SYMPTOM_BY_NAME = {
    name: (message, int(code))
    for message, name, code in re.findall(r"^\| `(.*?)` \|.*\| `(.*)` \((\d)\) \|$", TEXT, re.MULTILINE)
}
MAX_SUMMARY_LINES = 11  # without the note that the example is synthetic


def test_every_incident_is_explained() -> None:
    assert SYMPTOM_BY_NAME.keys() == INCIDENT_DEMOS.keys()
    assert "examples are synthetic" in TEXT


@pytest.mark.slow
@pytest.mark.parametrize("name", INCIDENT_DEMOS)
def test_example_matches_the_output_and_exit_code(
    name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("COLUMNS", "80")
    status = main(["validate", name])
    printed = capsys.readouterr().out
    message, code = SYMPTOM_BY_NAME[name]
    assert status == code
    assert message in " ".join(printed.split())
    assert sum("synthetic" not in line for line in printed.splitlines()) <= MAX_SUMMARY_LINES
    if shown := OUTPUT_BY_COMMAND.get(f"zabcheck validate {name}"):
        assert matches_output(shown, printed)
