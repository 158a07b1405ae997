"""The gate's cache never changes a verdict. The oracles are the planted fault and ``--no-cache``."""

import json
import random
import subprocess
import sys
from pathlib import Path

import pytest

from zabcheck.cli.main import main

pytestmark = pytest.mark.slow

MODEL = """
import json, os, pathlib
from dataclasses import dataclass
from zabcheck.checker import Model, require
from ..rules import BROKEN
DATA = json.loads(pathlib.Path(__file__).with_name("data.json").read_text())
@dataclass(frozen=True)
class Scope: ...
@dataclass
class State:
    faults: int = 0
model = Model("model", "counts faults", Scope)
model.initial(lambda scope: State())
@model.transition()
def step(s):
    import lazy
    s.faults = BROKEN + DATA + int(os.environ["BROKEN"]) + lazy.BROKEN
@model.invariant()
def safe(s):
    return s.faults == 0
"""
USER_MODEL = '[[check]]\nmodel = "app/specs/model.py"\nexpect = "holds"\n'
RECORDING = '[[validate]]\nrecordings = "recording"\nexpect = "conforms"\n'
QUORUM = """[[check]]
model = "zookeeper"
quorum = "conf/zoo.cfg"
release = "fixed"
crashes = 0
expect = "reaches JoinsDuringBroadcast"
"""


def write(name, text):
    Path(name).parent.mkdir(parents=True, exist_ok=True)
    Path(name).write_text(text, encoding="utf-8")


def write_or_remove(name, text):
    Path(name).unlink(missing_ok=True)
    if text:
        write(name, text)


def link(name, target):
    Path(name).unlink(missing_ok=True)
    Path(name).symlink_to(target)


def make_history(lock, broken):
    """Two clients hold one lock, which is a violation unless the lock is shared."""
    common = {
        "op": "say",
        "belief": "lock",
        "of": f"/{lock}",
        "hdr_zxid": "0x100000002",
        "shared": not broken,
    }
    return "".join(
        json.dumps({"client": f"{lock}{n}", "token": n, "session": hex(ord(lock) * 2 + n), **common}) + "\n"
        for n in (0, 1)
    )


def list_servers(count):
    return "".join(f"server.{sid}=host{sid}:2888:3888\n" for sid in range(1, count + 1))


EDITS = {
    "linked folder": (RECORDING, lambda bad, _: write("store/a.jsonl", make_history("a", bad))),
    "link target": (RECORDING, lambda bad, _: link("recording/b.jsonl", f"../b{bad}.jsonl")),
    "added file": (
        RECORDING,
        lambda bad, _: write_or_remove("recording/c.jsonl", bad and make_history("c", 1)),
    ),
    "dynamic config": (QUORUM, lambda bad, _: write("conf/members", list_servers(3 - bad))),
    "shadowing config": (QUORUM, lambda bad, _: write_or_remove("members", bad and list_servers(2))),
    "parent package": (USER_MODEL, lambda bad, _: write("app/rules.py", f"BROKEN = {bad}")),
    "data file": (USER_MODEL, lambda bad, _: write("app/specs/data.json", str(bad))),
    "lazy import": (USER_MODEL, lambda bad, _: write("lazy.py", f"BROKEN = {bad}")),
    "environment": (USER_MODEL, lambda bad, patch: patch.setenv("BROKEN", str(bad))),
}


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    write("app/specs/model.py", MODEL)
    write("conf/zoo.cfg", "dataDir=data\ndynamicConfigFile=members\n")
    for broken in (0, 1):
        write(f"b{broken}.jsonl", make_history("b", broken))
    Path("recording").mkdir()
    link("recording/clients", "../store")
    for _, edit in EDITS.values():
        edit(0, monkeypatch)


def check_edit(name, monkeypatch, capsys):
    table, edit = EDITS[name]
    write("zabcheck.toml", table)
    assert main(["gate"]) == 0, name
    if table != USER_MODEL:
        capsys.readouterr()
        assert main(["gate"]) == 0
        assert capsys.readouterr().out.splitlines()[1].endswith("(cached)")
    edit(1, monkeypatch)
    assert (main(["gate"]), main(["gate", "--no-cache"])) == (1, 1), name
    edit(0, monkeypatch)


@pytest.mark.parametrize(
    "name",
    [
        pytest.param("linked folder", marks=pytest.mark.long),
        pytest.param("dynamic config", marks=pytest.mark.long),
        "parent package",
    ],
)
def test_breaking_a_dependency_fails_the_gate(monkeypatch, capsys, name):
    check_edit(name, monkeypatch, capsys)


@pytest.mark.parametrize(("seed", "count"), [(0, 1), pytest.param(1, len(EDITS), marks=pytest.mark.long)])
def test_random_edits_agree_with_no_cache(monkeypatch, capsys, seed, count):
    for name in random.Random(seed).sample(sorted(EDITS), count):
        check_edit(name, monkeypatch, capsys)


def test_a_broken_link_is_no_cached_pass():
    write("zabcheck.toml", RECORDING)
    assert main(["gate"]) == 0
    link("recording/d.jsonl", "../d.jsonl")
    assert main(["gate"]) == 3
    write("d.jsonl", make_history("d", 1))
    assert main(["gate"]) == 1


def test_no_cache_writes_no_cache_and_shipped_checks_import_no_user_code():
    write("zabcheck.toml", '[[check]]\nmodel = "two-phase-commit"\nexpect = "holds"\n')
    write("argparse.py", "raise SystemExit(9)")
    assert main(["gate", "--no-cache"]) == 0
    assert not Path("cache").exists()


def test_an_input_that_changes_during_the_run_prevents_caching():
    script = """
from pathlib import Path
from zabcheck.gate.inputs import InputRecorder
recorder = InputRecorder(ignored=())
with recorder.record():
    Path("b0.jsonl").read_bytes()
    Path("b1.jsonl").replace("b0.jsonl")
print(recorder.finish())
"""
    assert subprocess.check_output([sys.executable, "-c", script]) == b"None\n"
