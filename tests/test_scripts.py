"""The benchmarks and the documentation's scripts still match the package."""

import re
import runpy
from pathlib import Path

import pytest

from zabcheck.model import models

ROOT = Path(__file__).parents[1]
SCRIPTS = sorted([*ROOT.glob("benchmarks/*.py"), *ROOT.glob("docs/*/*.py"), *ROOT.glob("scripts/*.py")])


@pytest.mark.parametrize("script", SCRIPTS, ids=lambda script: str(script.relative_to(ROOT)))
def test_script_imports_without_running(script, monkeypatch, capsys):
    monkeypatch.syspath_prepend(script.parent)
    monkeypatch.setattr("sys.argv", [str(script)])
    assert runpy.run_path(str(script))["__doc__"]
    assert capsys.readouterr() == ("", "")


@pytest.mark.slow
def test_click_benchmark_measures_every_model(monkeypatch, capsys):
    monkeypatch.setattr("sys.argv", ["clicks.py", "--walks", "1", "--steps", "2"])
    runpy.run_path(str(ROOT / "benchmarks/clicks.py"), run_name="__main__")
    assert re.findall(r"(\S+) +2 clicks", capsys.readouterr().out) == list(models())


@pytest.mark.slow
def test_model_without_locality_agrees_with_its_plain_search(monkeypatch, capsys):
    monkeypatch.syspath_prepend(ROOT / "benchmarks")
    monkeypatch.setattr("sys.argv", ["without_locality.py", "--posts", "1", "--runs", "1"])
    runpy.run_path(str(ROOT / "benchmarks/without_locality.py"), run_name="__main__")
    assert capsys.readouterr().out.startswith("zabcheck: 13 states")


def test_mutants_change_only_executed_protocol_code():
    list_mutants = runpy.run_path(str(ROOT / "benchmarks/_mutants.py"))["list_mutants"]
    source = """def on_ack(me, epoch):  # é
    in_order.check(epoch < 9)
    if epoch > me.epoch and me.switches.resigns:
        me.resign()
    if me.is_leading:
        me.epoch = max(me.epoch, epoch + 1)
"""
    mutants = list(list_mutants("leader.py", source, {1, 2, 3, 5, 6}, {(3, 5), (5, 6)}))
    assert {(mutant.line, mutant.new) for mutant in mutants} == {
        (3, "me.switches.resigns"),
        (3, "epoch >= me.epoch"),
        (5, "False"),
        (6, "pass"),
        (6, "min"),
        (6, "epoch"),
    }
    assert source.replace("epoch + 1", "(epoch)") in {mutant.source for mutant in mutants}
