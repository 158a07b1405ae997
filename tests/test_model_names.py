"""The name of a built-in model is an error, in every front end, if a file of that name defines a model too."""

import json
import shlex
from pathlib import Path

import pytest

import zabcheck as api
from zabcheck.cli.main import main
from zabcheck.model import shipped
from zabcheck.model_loader import load_model
from zabcheck.testing.check_fixture import CheckFixture
from zabcheck.testing.recording_fixture import RecordingFixture

pytest_plugins = ["pytester"]

MODEL = "from zabcheck.checker import Model\nmodel = Model('mine', 'my model', object)\n"
HINT = "give the path '{}' to use the file, or rename the file"
# Comes first in each file, none of which may be run.
TRAP = "open('ran', 'w').close()\n"


@pytest.fixture(autouse=True)
def _directory(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.chdir(tmp_path)
    yield
    assert not (tmp_path / "ran").exists()


def write(path, text=MODEL):
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    Path(path).write_text(TRAP + text)


@pytest.mark.parametrize(
    ("text", "finding"),
    [
        (MODEL, "defines a model"),
        ("from zabcheck.checker import Model as M\nmine = M('m', 'm', object)", "defines a model"),
        ("from zabcheck.checker import *\nmodel = Model('m', 'm', object)", "defines a model"),
        ("from zabcheck import checker\nmodel = checker.Model('m', 'm', object)", "defines a model"),
        ("import zabcheck.checker as z\nmodel = z.Model('m', 'm', object)", "defines a model"),
        ("from zabcheck.model.recipes.service import coordination\nm = coordination()", "defines a model"),
        ("from zabcheck.model.recipes.lock import model", "defines a model"),
        ("from parts import build\nmodel = build()", "defines a model"),
        ("from .parts.base import model", "defines a model"),
        ("def work(client, me):\n    pass", "defines a kazoo function"),
        ("if True:\n    def work(\n client: 'K',  # c\n me: int = 0): pass", "defines a kazoo function"),
        ("import zabcheck\nmodel = zabcheck.checker.Model('m', 'm', object)", "defines a model"),
        ("import zabcheck\nmodel = zabcheck.model.shipped('raft')", "defines a model"),
        ("import sys\nsys.path.append('specs')\nfrom mutex import model", "may import a model"),
        ("model = Model(", "may define a model"),
        ("\0", "may define a model"),
    ],
)
def test_a_file_with_a_model_makes_the_name_ambiguous(text, finding):
    write("parts/__init__.py", "from .base import build")
    write("parts/base.py")
    write("lock.py", text)
    with pytest.raises(api.UsageError, match=f"'lock' is ambiguous: .* lock.py {finding}"):
        load_model("lock")


@pytest.mark.filterwarnings("error")
@pytest.mark.parametrize(
    "text",
    [
        "",
        "import threading, lock, helper\nclass Lock:\n    def acquire(self, client, me): pass",
        "from zabcheck.testing import exclusive\nfrom orm import Model\nmodel = Model()",
        "import zabcheck\nfrom zabcheck.checker import Options\nzabcheck.check('lock', None, Options())",
        "'''from zabcheck.checker import Model\ndef work(client, me): pass'''\nmodel = '\\d'",
    ],
)
def test_an_application_may_have_a_module_of_that_name(text):
    write("helper.py", "import lock\ndef work(client, me): pass")
    write("lock.py", text)
    assert load_model("lock") is shipped("lock")


def test_only_a_file_of_exactly_that_name_counts(capsys):
    write("two_phase_commit.py")
    Path("two-phase-commit.py").mkdir()
    assert main(["check", "two-phase-commit", "--quiet"]) == 0
    assert not capsys.readouterr().err


def test_an_unreadable_file_leaves_a_doubt(monkeypatch):
    def refuse(path):
        raise PermissionError(13, "Permission denied", str(path))

    write("lock.py", "")
    monkeypatch.setattr(Path, "read_bytes", refuse)
    with pytest.raises(api.UsageError, match=r"cannot read 'lock\.py': Permission denied"):
        load_model("lock")


@pytest.mark.parametrize(
    "command",
    [
        "check lock",
        "check lock --clients 1..2",
        "simulate lock --walks 1",
        "graph lock --output graph.json",
        "explore lock",
        "refine lock",
        "models lock",
        "properties lock",
        "variants lock",
        "validate run.jsonl --model lock",
        "run --recipe lock",
    ],
)
def test_a_command_refuses_the_name(command, capsys):
    write("lock.py")
    assert main(command.split()) == 2
    assert HINT.format("lock.py") in " ".join(capsys.readouterr().err.split())


def test_python_refuses_the_name():
    write("lock.py")
    Path("run.jsonl").touch()
    for call in (lambda: api.check("lock"), lambda: api.validate("run.jsonl", model="lock")):
        with pytest.raises(api.UsageError, match="ambiguous"):
            call()


@pytest.mark.parametrize(("file", "path"), [("sub/lock.py", "lock.py"), ("lock.py", "../lock.py")])
def test_pytest_and_the_gate_refuse_the_name(file, path, request, capsys):
    folder = Path("sub").absolute()
    write("sub/run.jsonl")
    write(file)
    with pytest.raises(pytest.fail.Exception, match=HINT.format(path)):
        CheckFixture(folder, request.node)("lock")
    with pytest.raises(pytest.fail.Exception, match=HINT.format(path)):
        RecordingFixture(folder / "run.jsonl", {"model": "lock"}, folder).conforms()
    for table in (
        '[[check]]\nmodel = ["zab", "lock"]\nexpect = "holds"',
        '[[simulate]]\nmodel = "lock"\nwalks = 1',
        '[[validate]]\nmodel = "lock"\nrecordings = "run.jsonl"\nexpect = "conforms"',
    ):
        Path("sub/gate.toml").write_text(table)
        assert main(["gate", "sub/gate.toml"]) == 2
        error = " ".join(capsys.readouterr().err.split())
        assert "sub/gate.toml:2: model: 'lock' is ambiguous" in error
        assert HINT.format(path) in error


@pytest.mark.slow
def test_stored_results_mean_the_built_in_model(pytester, capsys):
    check = "check two-phase-commit --variant hasty"
    assert main(shlex.split(f"{check} --json run.json --export run.itf.json --write-test test_it.py")) == 1
    assert main(shlex.split(f"{check} --max-depth 2 --checkpoint saved")) == 3
    write("two-phase-commit.py")
    assert main(shlex.split(check)) == 2
    # A checkpoint does not say whose model it has, and the search of another model would start over.
    assert main(shlex.split(f"{check} --resume saved")) == 2
    dotted = check.replace("two-phase-commit", "zabcheck.model.examples.two_phase_commit")
    assert main(shlex.split(f"{dotted} --resume saved --verbose")) == 1
    assert "resumed saved" in capsys.readouterr().out
    assert main(["replay", "run.json"]) == 1
    assert main(["validate", "run.itf.json"]) == 1
    pytester.runpytest("test_it.py").assert_outcomes(passed=1)


@pytest.mark.slow
def test_the_suite_and_the_demos_mean_the_built_in_models():
    for name in ("zookeeper", "failover", "fle", "fle-voter", "disks", "lock"):
        write(f"{name}.py")
    assert main(["models"]) == main(["demo", "lock-held-twice"]) == 0
    assert main(["check", "--max-states", "50", "--json", "suite.json"]) == 3
    assert json.loads(Path("suite.json").read_bytes())["verdict"] == "incomplete"
    Path("zabcheck.toml").write_text('[[check]]\nrevision = 1\nexpect = "holds"')
    assert main(["gate", "--list"]) == 0
