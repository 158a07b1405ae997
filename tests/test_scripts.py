"""The benchmarks and the documentation's scripts still match the package."""

import runpy
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[1]
SCRIPTS = sorted([*ROOT.glob("benchmarks/*.py"), *ROOT.glob("docs/*/*.py"), *ROOT.glob("scripts/*.py")])


@pytest.mark.parametrize("script", SCRIPTS, ids=lambda script: str(script.relative_to(ROOT)))
def test_script_imports_without_running(script, monkeypatch, capsys):
    monkeypatch.syspath_prepend(script.parent)
    monkeypatch.setattr("sys.argv", [str(script)])
    assert runpy.run_path(str(script))["__doc__"]
    assert capsys.readouterr() == ("", "")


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
