"""The parts of `.ci/run` and its report of repeated tests, with a mock of make that runs a small suite."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
import yaml

ROOT = Path(__file__).parents[1]
STEPS = {
    "code": ["lint", "test", "test-code"],
    "sweeps": ["test-oldest-kazoo", "test-sweeps"],
    "system": ["checks", "test-servers", "test-system"],
}
MAKE = """#!/bin/sh
[ "$1" = .venv/tools ] || echo "$1" >>steps
[ "$1" != "$FAILING" ] || exit 2
[ "$1" != test-servers ] || "$PYTHON" -m pytest --disable-plugin-autoload -p tests.tiers ${2#ARGS=}
"""
STABLE = "import os, pytest\npytestmark = pytest.mark.servers\ndef test_stable(): pass\n"
FLAKY = "def test_flaky(): assert os.path.exists('ran') or os.mkdir('ran')\n"
BROKEN = "def test_broken(): assert False\n"

pytestmark = [pytest.mark.slow, pytest.mark.linux("a recent bash")]


@pytest.fixture
def run_ci(tmp_path):
    """Return a function that returns the exit status, the steps that ran, and the lines of the last section."""
    shutil.copytree(ROOT / ".ci", tmp_path / ".ci")
    for name, text in {".ci/install.sh": "", ".ci/checks": "make checks", "make": MAKE, "steps": ""}.items():
        (tmp_path / name).write_text(text)
        (tmp_path / name).chmod(0o755)

    def run(*parts, failing="", suite=STABLE):
        (tmp_path / "test_a.py").write_text(suite)
        path = f"{tmp_path}:{os.environ['PATH']}"
        env = {"PATH": path, "PYTHON": sys.executable, "PYTHONPATH": str(ROOT), "FAILING": failing}
        done = subprocess.run(
            [tmp_path / ".ci/run", *parts], env=env, capture_output=True, text=True, check=False
        )
        steps = sorted((tmp_path / "steps").read_text().split())
        return done.returncode, steps, done.stdout.rpartition("\n=== ")[2].splitlines()[1:]

    return run


@pytest.mark.parametrize("part", STEPS)
def test_a_part_runs_alone(run_ci, part):
    assert run_ci(part) == (0, STEPS[part], ["none", f"ci: passed: {part}"])


def test_all_parts_run_by_default(run_ci):
    assert run_ci()[:2] == (0, sorted(step for steps in STEPS.values() for step in steps))


def test_the_hosted_workflow_runs_every_part():
    workflow = yaml.safe_load((ROOT / ".github/workflows/ci.yml").read_text())
    assert workflow["jobs"]["linux"]["strategy"]["matrix"]["part"] == list(STEPS)


def test_an_unknown_part_runs_nothing(run_ci):
    assert run_ci("code", "sweep")[:2] == (1, [])


@pytest.mark.parametrize(("part", "step"), [(part, step) for part in STEPS for step in STEPS[part]])
def test_a_failed_step_fails_the_run_after_the_other_steps(run_ci, part, step):
    assert run_ci(part, failing=step) == (1, STEPS[part], ["none"])


def test_names_the_test_that_passed_only_when_repeated(run_ci):
    status, _, report = run_ci("system", suite=STABLE + FLAKY)
    assert (status, report) == (0, ["test_a.py::test_flaky", "ci: passed: system"])


def test_a_test_that_fails_twice_fails_the_run(run_ci):
    status, _, report = run_ci("system", suite=STABLE + FLAKY + BROKEN)
    assert (status, report) == (1, ["test_a.py::test_flaky"])
