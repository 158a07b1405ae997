"""The gate files that ``gate --init`` writes, and the example in the manual."""

from __future__ import annotations

import re
import shutil
import tomllib
from pathlib import Path

import pytest

from zabcheck.cli.main import main
from zabcheck.gate.example import EXAMPLE

ROOT = Path(__file__).parents[2]
COUNTER = """\
def before(client):
    client.create("/count", b"0")

def work(client, me):
    value, stat = client.get("/count")
    client.set("/count", b"%d" % (int(value) + 1))

def after(client, results):
    assert int(client.get("/count")[0]) == len(results)
"""


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / ".cache"))
    monkeypatch.chdir(tmp_path)


def test_init_finds_models_and_kazoo_functions_without_running_them():
    files = {
        "app/locks.py": "\ufeffdef a(client, me): ...\r\ndef b(\r\n  client: KazooClient,\r\n  me: str,\r\n): ...",
        'my "é" spec.py': "import zabcheck\nopen('ran', 'w')\nmodel = zabcheck.Model('m', '', Scope)",
        "other.py": "from keras import Model\nmodel = Model()\ndef send(client, message): ...",
        "three.py": "def work(client, me, more): ...",
        ".hidden/lock.py": COUNTER,
        "venv/lib/python3.15/site-packages/lock.py": COUNTER,
    }
    for name, text in files.items():
        Path("project", name).parent.mkdir(parents=True, exist_ok=True)
        Path("project", name).write_bytes(text.encode())
    assert main(["gate", "project/zabcheck.toml", "--init"]) == 0
    checks = tomllib.loads(Path("project/zabcheck.toml").read_text(encoding="utf-8"))["check"]
    assert [check["model"] for check in checks] == ["app/locks.py:a", "app/locks.py:b", 'my "é" spec.py']
    assert [check.get("crashes") for check in checks] == [1, 1, None]
    assert not list(Path().rglob("ran"))


@pytest.mark.slow
def test_a_change_to_the_users_files_breaks_the_new_gate(capsys):
    spec = Path(shutil.copy(ROOT / "tests/model/two_phase_commit.py", "spec.py"))
    assert main(["gate", "--init"]) == 0
    assert main(["gate"]) == 0
    text, count = re.subn(r"(hasty: bool = )False", r"\1True", spec.read_text(encoding="utf-8"))
    assert count == 1
    spec.write_text(text, encoding="utf-8")
    assert main(["gate"]) == 1
    assert "consistent" in capsys.readouterr().out


@pytest.mark.slow
def test_the_new_gate_finds_a_lost_update(capsys):
    Path("counter.py").write_text(COUNTER, encoding="utf-8")
    assert main(["gate", "--init"]) == 0
    assert main(["gate"]) == 1
    assert "AsExpected" in capsys.readouterr().out


@pytest.mark.slow
@pytest.mark.long_except("init")
@pytest.mark.parametrize("file", ["zabcheck.toml", ROOT / "docs/example-gate.toml"], ids=["init", "manual"])
def test_examples_pass(file):
    assert main(["gate", "--init"]) == 0
    assert Path("zabcheck.toml").read_text(encoding="utf-8") == EXAMPLE
    assert main(["gate", str(file), "--evidence", "evidence"]) == 0
