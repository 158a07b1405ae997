"""The checks of a gate are forked from one process, but share nothing."""

import json
import subprocess
import sys
from importlib.util import find_spec
from pathlib import Path

import pytest

from tests.cli.conftest import COUNTER, HEADER
from zabcheck.checker.native_engine.persistence.cache import find_directory
from zabcheck.cli.main import main
from zabcheck.gate.fork_server import PRELOADED_MODULES

pytestmark = pytest.mark.slow

ENDS = f"{HEADER}{COUNTER}\nmodel.final(lambda s: s.n == s.scope.most)\n"
# Fails if an earlier check has changed a module, the environment or the directory.
CHANGES_ITS_PROCESS = """
import json, os, sys
assert not hasattr(json, "mark") and "MARK" not in os.environ and os.path.exists("gate.toml")
json.mark = os.environ["MARK"] = "set"
os.chdir("/")
print("0")
assert sys.stdin.read() == "" and os.read(0, 1) == b""
"""


@pytest.fixture(autouse=True)
def _work_in_tmp_path(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))


def run_gate(*preambles):
    """Run one check after another, each of a model that first runs its preamble. Return their statuses and reasons."""
    tables = []
    for number, preamble in enumerate(preambles):
        Path(f"model{number}.py").write_text(f"{ENDS}\n{preamble}")
        tables.append(f'[[check]]\nmodel = "model{number}.py"\nexpect = "holds"\n')
    Path("gate.toml").write_text("".join(tables))
    main(["gate", "gate.toml", "--jobs", "1", "--json", "gate.json"])
    return [(cell["status"], cell["reason"]) for cell in json.loads(Path("gate.json").read_text())["cells"]]


def test_a_check_inherits_no_change_of_an_earlier_one():
    assert [status for status, _ in run_gate(CHANGES_ITS_PROCESS, CHANGES_ITS_PROCESS)] == ["passed"] * 2


@pytest.mark.parametrize(
    ("end", "reason"),
    [
        ("os._exit(0)", "exited with code 0 and no result"),
        ("os.killpg(0, 9)", "was killed by signal 9"),
        ("os.kill(os.getppid(), 9); time.sleep(600)", "was killed by signal 9"),
    ],
    ids=["exit", "process group", "fork server"],
)
def test_a_check_that_dies_is_undecided_and_the_next_one_runs(end, reason):
    first, second = run_gate(f"import os, time\n{end}", "")
    assert (first, second[0]) == (("undecided", f"the check's process {reason}"), "passed")


def test_the_preloaded_modules_exist():
    """The server ignores a failed import, so a renamed module would only make each check slower."""
    names = {name for modules in PRELOADED_MODULES.values() for name in modules}
    assert [name for name in names if not find_spec(f"zabcheck.{name}")] == []


def test_each_gate_has_the_current_environment(monkeypatch):
    for value in ("first", "second"):
        monkeypatch.setenv("VALUE", value)
        assert run_gate(f"import os\nassert os.environ['VALUE'] == '{value}'")[0][0] == "passed"


def test_preloaded_modules_change_no_key_of_the_cached_tables():
    Path("gate.toml").write_text('[[check]]\nmodel = "two-phase-commit"\nrms = 2\nexpect = "holds"\n')
    assert main(["gate", "gate.toml"]) == 0
    (tables,) = find_directory().glob("tables/*")
    subprocess.run([sys.executable, "-m", "zabcheck", "check", "two-phase-commit", "--rms", "2"], check=True)
    assert list(find_directory().glob("tables/*")) == [tables]
