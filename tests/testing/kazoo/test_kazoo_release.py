"""The supported kazoo releases. `make test-oldest-kazoo` runs these tests with the oldest one."""

from __future__ import annotations

import os
import tomllib
from pathlib import Path

import pytest
from kazoo import version

import zabcheck
from zabcheck.cli.main import main
from zabcheck.testing.kazoo_release import OLDEST_KAZOO, parse_release

ROOT = Path(__file__).parents[3]
RECIPES = ROOT / "tests/recipes/kazoo"
NO_FAULTS = {"losses": 0, "expiries": 0}


def test_the_oldest_release_is_declared_locked_and_tested():
    project = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]
    assert f"kazoo>={OLDEST_KAZOO}" in project["dependencies"]
    assert (
        f"kazoo=={OLDEST_KAZOO}.0"
        in (ROOT / "requirements/oldest-kazoo.txt").read_text(encoding="utf-8").split()
    )
    if os.environ.get("ZABCHECK_KAZOO") == "oldest":
        assert version.__version__ == f"{OLDEST_KAZOO}.0"


@pytest.mark.slow
@pytest.mark.parametrize("command", [["check"], ["run", "--recipe"]], ids=" ".join)
def test_an_older_release_is_refused(command, monkeypatch, capsys, tmp_path):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(version, "__version__", "2.7.0")
    assert main([*command, str(RECIPES / "lock.py")]) == 2
    assert "kazoo 2.7.0 is too old" in " ".join(capsys.readouterr().err.split())


@pytest.mark.slow
def test_the_verdict_is_that_of_the_installed_release():
    """Before kazoo 2.9, a reader also waits for a later writer, which waits for the reader."""
    result = zabcheck.check(RECIPES / "read_write_lock.py", NO_FAULTS)
    if parse_release(version.__version__) < (2, 9):
        assert result.counterexample.property == "Deadlock"
    else:
        assert (result.verdict, result.properties["AllReturn"].verdict) == ("holds", "reached")


@pytest.mark.slow
def test_a_semaphore_does_not_read_the_real_clock():
    """A real reading would keep equal states apart."""
    result = zabcheck.check(RECIPES / "semaphore.py", NO_FAULTS)
    assert (result.verdict, result.properties["AllReturn"].verdict) == ("holds", "reached")
    assert result.distinct_states == 1592


@pytest.mark.slow
@pytest.mark.parametrize(("losses", "expiries", "violated"), [(1, 0, "Deadlock"), (0, 1, None)])
def test_a_lock_has_the_same_verdict_under_faults(losses, expiries, violated):
    result = zabcheck.check(RECIPES / "lock.py", {"clients": 1, "losses": losses, "expiries": expiries})
    assert result.verdict == ("violated" if violated else "holds")
    assert (result.counterexample and result.counterexample.property) == violated
