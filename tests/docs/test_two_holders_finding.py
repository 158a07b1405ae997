"""The reproduction of docs/found/kazoo-two-holders.md on Apache ZooKeeper, and the check of its workaround."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

import zabcheck
from tests.real.jars import require_build

FOUND = Path(__file__).parents[2] / "docs/found"


def run_script(*options):
    command = [sys.executable, FOUND / "kazoo_two_holders.py", *options]
    return subprocess.run(command, capture_output=True, text=True, check=False)


@pytest.mark.servers
@pytest.mark.long_except("plain")
@pytest.mark.parametrize("options", [pytest.param("", id="plain"), "--no-crash", "--confirmed"])
def test_only_the_plain_script_has_two_holders(options):
    done = run_script("--jars", require_build(), *options.split())
    assert done.returncode == 0, done.stderr
    if options:
        assert done.stdout.endswith("two holders: 0 of 1\n")
    else:
        assert f"java\n{done.stdout}```" in (FOUND / "kazoo-two-holders.md").read_text(encoding="utf-8")


@pytest.mark.slow
def test_a_folder_without_jars_is_a_setup_error(tmp_path):
    done = run_script("--jars", tmp_path)
    assert (done.returncode, done.stdout, len(done.stderr.splitlines())) == (2, "", 1)


@pytest.mark.slow
@pytest.mark.parametrize(
    "scope",
    [pytest.param({"clients": 1}, id="alone"), pytest.param({}, id="default", marks=pytest.mark.long)],
)
def test_the_workaround_holds_under_the_default_faults(scope):
    result = zabcheck.check(FOUND / "kazoo_confirmed_lock.py", scope)
    assert (result.verdict, result.properties["AllReturn"].verdict) == ("holds", "reached")
