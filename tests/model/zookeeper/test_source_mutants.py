"""The standard suite fails on a copy of the package whose protocol code has a fault."""

import json
import os
import shutil
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest

import zabcheck
from tests.checker.agreement import needs_core

pytestmark = [needs_core, pytest.mark.slow]

MUTANTS = tomllib.loads(Path(__file__).with_name("source_mutants.toml").read_text(encoding="utf-8"))


@pytest.mark.parametrize("name", MUTANTS)
def test_the_suite_fails(name, tmp_path):
    package = shutil.copytree(Path(zabcheck.__file__).parent, tmp_path / "zabcheck")
    for file, old, new in MUTANTS[name]["edits"]:
        path = package / "model/zookeeper/protocol" / file
        source = path.read_text(encoding="utf-8")
        assert source.count(old) == 1
        path.write_text(source.replace(old, new), encoding="utf-8")
    process = subprocess.run(
        [sys.executable, "-m", "zabcheck", "check", "--no-cache", "--workers", "1", "--json", "-"],
        env=os.environ | {"PYTHONPATH": str(tmp_path)},
        capture_output=True,
        text=True,
        check=False,
    )
    assert process.returncode == MUTANTS[name]["status"]
    match process.returncode:
        case 1:
            assert json.loads(process.stdout)["counterexample"]["steps"]
        case 2:
            assert "raised AttributeError" in process.stderr
        case 3:
            assert json.loads(process.stdout)["undecided_run"]["steps"]
