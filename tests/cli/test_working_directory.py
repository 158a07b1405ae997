"""No process imports a module from the working directory or the gate file's directory, except the user's model."""

import os
import subprocess
import sys
from pathlib import Path

import pytest
import z3

from tests.cli.conftest import COUNTER, PROPERTIES, ROOT
from tests.traces import outages
from zabcheck.child_process import build_environment
from zabcheck.implementation.local.ensemble import LocalEnsemble
from zabcheck.implementation.local.layout import EnsembleLayout, free_ports

MODULES = ("argparse", "json", "rich", "msgspec", "jinja2", "platformdirs")


@pytest.fixture
def data(tmp_path, monkeypatch):
    """A directory of modules that shadow zabcheck's imports and fail when they run."""
    folder = tmp_path / "data"
    folder.mkdir()
    outages.write("healthy", folder).rename(folder / "logs")
    for name in MODULES:
        (folder / f"{name}.py").write_text("raise SystemExit('a planted module ran')\n", encoding="ascii")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PYTHONPATH", str(ROOT / "src"))
    return folder


@pytest.mark.slow
def test_gate_imports_only_the_model_and_its_helpers(zabcheck, data, model_file, monkeypatch):
    monkeypatch.setenv("PYTHONPATH", os.pathsep.join(["", ".", str(ROOT / "src")]))
    (data / "models").mkdir()
    (data / "helper.py").touch()
    model_file(f"import helper\n{COUNTER}{PROPERTIES}", "data/models/mine.py")
    tables = '[[validate]]\nexpect = "conforms"\nrecordings = "logs"\n'
    tables += '[[check]]\nexpect = "holds"\nmodel = "models/mine.py"\n'
    (data / "gate.toml").write_text(tables, encoding="ascii")
    outcome = zabcheck("gate", "data/gate.toml", "--jobs", 1)
    assert outcome.status == 0, outcome


@pytest.mark.slow
def test_python_m_ignores_the_working_directory(data):
    command = [sys.executable, "-m", "zabcheck", "validate", "logs"]
    assert subprocess.run(command, cwd=data, capture_output=True, check=False).returncode == 0


@pytest.mark.slow
def test_z3_ignores_a_library_in_the_working_directory(tmp_path, monkeypatch):
    """z3 skips an invalid library, but records the attempt."""
    monkeypatch.setenv("PYTHONPATH", str(ROOT / "src"))
    for library in Path(z3.__file__).parent.glob("lib/libz3*"):
        (tmp_path / library.name).touch()
    script = "import zabcheck.checker.proof.solver, z3; print(*z3.z3core._failures)"
    output = subprocess.check_output([sys.executable, "-c", script], cwd=tmp_path, text=True)
    assert "libz3" not in output


@pytest.mark.servers
def test_ensemble_ignores_the_working_directory(data, monkeypatch):
    (data / "zabcheck.py").write_bytes((data / "json.py").read_bytes())
    monkeypatch.chdir(data)
    ensemble = LocalEnsemble(EnsembleLayout(Path("ensemble"), 2, client_port=free_ports(2)[0], direct=True))
    try:
        ensemble.start(1)
        ensemble.require_started(1)
        assert ensemble.state(1).process == "running"
    finally:
        ensemble.stop()


def test_search_path_of_a_subprocess_is_absolute(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PYTHONPATH", os.pathsep.join(["", "lib", "/opt/lib", ""]))
    assert build_environment()["PYTHONPATH"].split(os.pathsep) == [str(tmp_path / "lib"), "/opt/lib"]
