"""Without the native engine, commands warn before they search, and `make check` fails before it installs."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.slow

ROOT = Path(__file__).parents[2]
WARNING = "zabcheck: warning: the native engine is not built"
GATE = '[[check]]\nmodel = "two-phase-commit"\nrms = [2, 3]\nexpect = "holds"\n'


@pytest.fixture(scope="module")
def without_engine(tmp_path_factory):
    """A directory with a copy of the package that has no compiled module."""
    folder = tmp_path_factory.mktemp("without-engine")
    shutil.copytree(ROOT / "src/zabcheck", folder / "zabcheck", ignore=shutil.ignore_patterns("*.so"))
    return folder


@pytest.fixture
def launch(without_engine, tmp_path):
    (tmp_path / "zabcheck.toml").write_text(GATE, encoding="utf-8")
    (tmp_path / "chosen.toml").write_text(f'{GATE}engine = "interpreted"\n', encoding="utf-8")
    return lambda command: subprocess.Popen(
        [sys.executable, "-m", "zabcheck", *command.split()],
        cwd=tmp_path,
        env={**os.environ, "PYTHONPATH": str(without_engine)},
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
    )


@pytest.mark.parametrize("command", ["check failover --quiet", "check --json -"])
def test_warns_while_the_search_runs(launch, command):
    with launch(f"{command} --max-seconds 60") as process:
        try:
            first_line, is_running = process.stderr.readline(), process.poll() is None
        finally:
            process.kill()
    assert first_line.startswith(WARNING)
    assert is_running


@pytest.mark.long_except("check two-phase-commit --rms 2..4-1")
@pytest.mark.parametrize(
    ("command", "warnings"),
    [
        ("check two-phase-commit --rms 2..4", 1),
        ("simulate two-phase-commit --variant hasty", 0),  # walks do not use the engine
        ("gate", 1),
        ("check two-phase-commit --engine interpreted", 0),
        ("gate chosen.toml", 0),
    ],
)
def test_warns_once_unless_the_engine_was_chosen(launch, command, warnings):
    out, err = launch(f"{command} --quiet --json -").communicate()
    assert json.loads(out)["verdict"] in ("holds", "violated", "passed")
    assert err.count(WARNING) == err.count("python3-dev\n") == warnings


def test_compares_replicas_with_the_python_readers(launch):
    out, err = launch("validate lost-write --quiet --json -").communicate()
    result = json.loads(out)
    assert (result["status"], len(result["replicas"]["compared"])) == ("data loss", 3), err


@pytest.mark.skipif(not shutil.which("make"), reason="needs make")
@pytest.mark.parametrize(
    ("compiler", "customization", "error"),
    [
        ("no-such-compiler", "", "the C compiler 'no-such-compiler' is missing"),
        ("true", "import sysconfig; sysconfig.get_config_vars()['INCLUDEPY'] = '.'", "headers are missing"),
        ("true", "import sys; sys.modules['ensurepip'] = None", "cannot create a virtual environment"),
    ],
    ids=["compiler", "headers", "venv"],
)
def test_make_names_the_missing_packages(tmp_path, compiler, customization, error):
    (tmp_path / "sitecustomize.py").write_text(customization, encoding="utf-8")
    (tmp_path / "requirements").symlink_to(ROOT / "requirements")
    process = subprocess.run(
        ["make", "-f", ROOT / "Makefile", "check", "CORE_SOURCES=", f"PYTHON={sys.executable}"],
        cwd=tmp_path,
        env={**os.environ, "CC": compiler, "PYTHONPATH": str(tmp_path)},
        capture_output=True,
        text=True,
        check=False,
    )
    assert process.returncode == 2
    assert error in process.stderr
    assert "python3-dev python3-venv" in process.stderr
    assert "xcode-select --install" in process.stderr
    assert not (tmp_path / ".venv").exists()
