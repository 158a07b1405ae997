"""The diagnoses in docs/guides/incidents.md match the output of `zabcheck validate`, and stay short."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from tests.traces.outages import CASES, write
from zabcheck.cli.main import main

TEXT = (Path(__file__).parents[2] / "docs/guides/incidents.md").read_text(encoding="utf-8")
EXAMPLES = dict(
    re.findall(r"^```console\n\$ zabcheck validate ([\w-]+)\n(.*?)```", TEXT, re.MULTILINE | re.DOTALL)
)
STATUS = re.compile(r"Exit status (\d)")


def test_every_case_is_explained() -> None:
    assert EXAMPLES.keys() == CASES.keys()
    assert len(re.findall(r"^## .*\?$", TEXT, re.MULTILINE)) == len(CASES)


@pytest.mark.parametrize("name", CASES)
def test_example_matches_the_output_and_exit_status(
    name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    write(name, tmp_path)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("COLUMNS", "80")
    status = main(["validate", name])
    out = capsys.readouterr().out
    answer = re.split(r"^  [0-9,]+ events?, ", out, flags=re.MULTILINE)[0]
    assert answer == EXAMPLES[name]
    assert len(out.splitlines()) <= 11
    section = TEXT.partition(f"$ zabcheck validate {name}\n")[2].partition("\n## ")[0]
    assert STATUS.findall(section) == [str(int(status))]
