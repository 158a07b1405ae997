"""The benchmarks and the documentation's scripts still match the package."""

import re
import runpy
from pathlib import Path

import pytest

from zabcheck.model import models

ROOT = Path(__file__).parents[1]
SCRIPTS = sorted([*ROOT.glob("benchmarks/*.py"), *ROOT.glob("docs/*/*.py")])


@pytest.mark.parametrize("script", SCRIPTS, ids=lambda script: str(script.relative_to(ROOT)))
def test_script_imports_without_running(script, monkeypatch, capsys):
    monkeypatch.syspath_prepend(script.parent)
    monkeypatch.setattr("sys.argv", [str(script)])
    assert runpy.run_path(str(script))["__doc__"]
    assert capsys.readouterr() == ("", "")


def test_click_benchmark_measures_every_model(monkeypatch, capsys):
    monkeypatch.setattr("sys.argv", ["clicks.py", "--walks", "1", "--steps", "2"])
    runpy.run_path(str(ROOT / "benchmarks/clicks.py"), run_name="__main__")
    assert re.findall(r"(\S+) +2 clicks", capsys.readouterr().out) == list(models())
