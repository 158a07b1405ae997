"""The service of the guide runs, its seeded bug is caught, and the gate and pytest examples work."""

from __future__ import annotations

import re
import runpy
import shlex
import sys
from pathlib import Path

import pytest

from tests.docs.test_commands import list_commands, matches_output
from zabcheck.cli.main import main

pytestmark = pytest.mark.slow


PAGE = (Path(__file__).parents[2] / "docs/guides/validating-your-service.md").read_text(encoding="utf-8")
GUIDE, _ = PAGE.split("\n## Histories\n")  # test_histories.py runs the rest
MODEL, SERVICE, TEST = re.findall(r"```python\n(.*?)```", GUIDE, re.DOTALL)
(GATE,) = re.findall(r"```toml\n(.*?)```", GUIDE, re.DOTALL)


@pytest.fixture(autouse=True)
def _run_service(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("COLUMNS", "80")
    Path("lock_model.py").write_text(MODEL, encoding="utf-8")
    Path("lock_service.py").write_text(SERVICE, encoding="utf-8")
    for command, _ in list_commands(GUIDE):
        if command.startswith("python "):
            _, *arguments, _, output = shlex.split(command)
            monkeypatch.setattr(sys, "argv", arguments)
            runpy.run_path(arguments[0])
            Path(output).write_text(capsys.readouterr().out, encoding="utf-8")


def test_validation_catches_the_seeded_bug(capsys: pytest.CaptureFixture[str]) -> None:
    statuses = []
    for command, shown in list_commands(GUIDE):
        if command.startswith("zabcheck "):
            statuses.append(main(shlex.split(command)[1:]))
            printed = capsys.readouterr().out
            assert matches_output(shown, printed), printed
    assert statuses == [0, 1]


def test_the_gate_sees_an_edit_to_an_import_of_the_model() -> None:
    Path("zabcheck.toml").write_text(GATE, encoding="utf-8")
    Path("lock_model.py").write_text(f"from lock_size import SIZE\n{MODEL.replace('<= 1', '<= SIZE')}")
    for size, status in ((1, 0), (0, 1)):
        Path("lock_size.py").write_text(f"SIZE = {size}\n")
        assert main(["gate", "--quiet"]) == status


def test_the_pytest_example(pytester: pytest.Pytester, tmp_path: Path) -> None:
    (tmp_path / "test_lock_logs.py").write_text(TEST.replace('"good.jsonl"', '"*.jsonl"'), encoding="utf-8")
    result = pytester.runpytest_inprocess(tmp_path / "test_lock_logs.py", "-p", "no:cacheprovider")
    result.assert_outcomes(passed=1, failed=1)
    result.stdout.fnmatch_lines(["*bad.jsonl:4:*", "*require(not s.holders)*"])
