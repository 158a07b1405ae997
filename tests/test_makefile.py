"""The installation by `make check` and `make test`, with mocks of the installers."""

import os
import shutil
import subprocess
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[1]
pytestmark = pytest.mark.skipif(not shutil.which("make"), reason="needs make")


def make(folder, target):
    """Return the exit status, the calls of the mocks, and the standard error."""
    (calls := folder / "calls").write_text("")
    command = ["make", "-f", ROOT / "Makefile", target, "PYTHON=true", "REQUIRE_TOOLS=", "CORE_SOURCES="]
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
    return done.returncode, calls.read_text().splitlines(), done.stderr


def write_mock(folder, name, status):
    (program := folder / ".venv/bin" / name).write_text(
        f'#!/bin/sh\necho {name} "$@" >>calls\nexit {status}\n'
    )
    program.chmod(0o755)


@pytest.fixture
def clone(tmp_path):
    (tmp_path / "requirements").symlink_to(ROOT / "requirements")
    for name in (".venv/bin", "src/zabcheck/checker"):
        (tmp_path / name).mkdir(parents=True)
    for name in ("python", "zabcheck"):
        write_mock(tmp_path, name, 0)
    return tmp_path


@pytest.mark.slow
@pytest.mark.parametrize(("uv", "installers"), [(0, ["uv"]), (2, ["uv", "python"]), (None, ["python"])])
@pytest.mark.parametrize("targets", [("check", "test"), ("test", "check")])
def test_only_the_first_target_installs_and_pip_replaces_a_failing_uv(clone, targets, uv, installers):
    if uv is not None:
        write_mock(clone, "uv", uv)
    status, calls, _ = make(clone, targets[0])
    locked = [call.split()[0] for call in calls if call.endswith("--require-hashes -r requirements/test.txt")]
    assert (status, locked) == (0, installers)
    status, calls, _ = make(clone, targets[1])
    assert (status, len(calls)) == (0, 1)


@pytest.mark.slow
def test_an_ordinary_installation_is_made_editable_again(clone):
    make(clone, "check")
    later = (clone / ".venv/tests").stat().st_mtime + 1
    os.utime(clone / ".venv/bin/zabcheck", (later, later))
    assert make(clone, "check")[1][0].endswith(" -e .")


def test_a_failed_installation_is_repeated(clone):
    write_mock(clone, "python", 1)
    failed = make(clone, "check")
    assert failed[0] == 2
    assert make(clone, "check") == failed


def test_a_clone_without_links_is_referred_to_pip(clone):
    (clone / "src/zabcheck/checker").rmdir()
    (clone / "src/zabcheck/checker").write_text("../../checker")
    status, calls, error = make(clone, "check")
    assert (status, calls, "install with pip" in error) == (2, [], True)


def test_uv_installs_from_the_folder_to_which_pip_is_confined(clone, monkeypatch):
    monkeypatch.setenv("PIP_NO_INDEX", "1")
    monkeypatch.setenv("PIP_FIND_LINKS", "packages")
    write_mock(clone, "uv", 0)
    (call,) = (call for call in make(clone, "test")[1] if call.startswith("uv "))
    assert " --no-index --find-links=packages " in call


def test_verify_runs_the_script_that_the_manual_tests(clone):
    status, calls, _ = make(clone, "verify")
    assert (status, calls[-1]) == (0, "python scripts/verify.py")
