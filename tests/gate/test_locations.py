"""The lines at which a gate's annotations, SARIF results and JUnit cases point."""

import io
import json
import os
import re
import shlex
import shutil
import zipfile
from contextlib import chdir, redirect_stderr, redirect_stdout
from pathlib import Path
from unittest import mock
from xml.etree import ElementTree as ET

import pytest

from tests.testing.test_copy_warning import SOURCE as COPYING_MODEL
from zabcheck.cli.main import main

pytestmark = pytest.mark.slow

HISTORY = Path(__file__).parents[1] / "compatibility/inputs/history.edn"
COUNTER = """\
from dataclasses import dataclass
from zabcheck.checker import Model, option, require

@dataclass(frozen=True)
class Scope:
    limit: int = option(2, "the largest count")

@dataclass
class State:
    limit: int
    count: int = 0

model = Model("counter", "a counter", Scope)
model.initial(lambda scope: State(scope.limit))

@model.transition()
def increment(s):
    require(s.count < s.limit)
    s.count += 1

@model.invariant()
def small(s):
    return s.count < 3

@model.invariant(opt_in=True, idle='the limit never changes')
def idle(s):
    return s.limit > 0

model.final(lambda s: s.count == s.limit)
"""
STEP = '{"action": "increment"}\n'
FILES = {
    "src/counter.py": COUNTER,
    "src/raises.py": COUNTER.replace("s.count += 1", "s.count += [][0]"),
    "src/copies.py": COPYING_MODEL,
    "src/client.py": "def work(client, me):\n    client.exists('/x')\n    client.create('/x')\n",
    "logs/steps.jsonl": STEP * 3,
    "logs/early.jsonl": '{"action": "decide_abort"}\n' * 2,
    "logs/broken.jsonl": STEP + "{not JSON}\n" + STEP,
}
CHECK, VALIDATE = '[[check]]\nmodel = "../src/', '[[validate]]\nrecordings = "../logs/'
WITH_MODEL = 'model = "../src/counter.py"\nexpect = "conforms"'
TABLE = "the check's own table"
# Each table of the gate file, with the location of its annotation.
TABLES = {
    f'{CHECK}counter.py"\nlimit = 3\nexpect = "holds"': "src/counter.py:21",
    f'{CHECK}counter.py"\nproperty = "idle"\nexpect = "holds"': "src/counter.py:25",  # vacuous
    f'{CHECK}counter.py"\nexpect = "violated by small"': TABLE,
    f'{CHECK}raises.py"\nexpect = "holds"': "src/raises.py:19",
    f'{CHECK}client.py:work"\nexpect = "holds"': "src/client.py:3",
    f'{CHECK}missing.py"\nexpect = "holds"': TABLE,
    '[[check]]\nmodel = "peterson"\nvariant = "impolite"\nexpect = "holds"': TABLE,
    f'{VALIDATE}steps.jsonl"\n{WITH_MODEL}': "logs/steps.jsonl:3",
    f'{VALIDATE}broken.jsonl"\n{WITH_MODEL}': "logs/broken.jsonl:2",
    f'{VALIDATE}history.edn"\nexpect = "conforms"': "logs/history.edn:6",
    f'{VALIDATE}history.zip"\nexpect = "conforms"': "logs/history.zip:1",
}


@pytest.fixture
def checkout(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    root = tmp_path / "checkout"
    for folder in (".git", "ci", "src", "logs"):
        (root / folder).mkdir(parents=True)
    for name, text in FILES.items():
        (root / name).write_text(text)
    shutil.copy(HISTORY, root / "logs")
    with zipfile.ZipFile(root / "logs/history.zip", "w") as archive:
        archive.write(HISTORY, HISTORY.name)
    return root


def read_junit(checkout):
    return ET.parse(checkout / "out.xml")  # noqa: S314 - our own report


def run(directory, *arguments):
    """Return a command's standard output, and ``FILE:LINE`` of each of its annotations."""
    with chdir(directory), redirect_stdout(io.StringIO()) as out, redirect_stderr(io.StringIO()) as errors:
        main([*arguments, "--github"])
    found = re.findall(r"(?m)^::(?:error|warning) file=([^,]+),line=(\d+),", errors.getvalue())
    return out.getvalue(), [":".join(pair) for pair in found]


def run_gate(checkout, text, *options, directory="."):
    (checkout / "ci/gate.toml").write_text(text)
    path = os.path.relpath(checkout / "ci/gate.toml", checkout / directory)
    return run(checkout / directory, "gate", path, *options)


@pytest.mark.long_cases("all")
@pytest.mark.parametrize("stride", [5, 1], ids=["model, table and recording", "all"])
def test_every_report_points_at_the_model_or_recording(checkout, stride):
    tables = dict(list(TABLES.items())[::stride])
    text = "\n".join(tables)
    starts = [f"ci/gate.toml:{n}" for n, line in enumerate(text.splitlines(), 1) if line.startswith("[[")]
    expected = [
        start if place == TABLE else place for start, place in zip(starts, tables.values(), strict=True)
    ]
    options = "--jobs", "2", "--sarif", "../out.sarif", "--junit", "../out.xml"
    log, annotations = run_gate(checkout, text, *options, directory="logs")
    assert annotations == expected

    results = json.loads((checkout / "out.sarif").read_bytes())["runs"][0]["results"]
    places = [
        [
            f"{each['physicalLocation']['artifactLocation']['uri']}:{each['physicalLocation']['region']['startLine']}"
            for each in result["locations"] + result["relatedLocations"]
        ]
        for result in results
    ]
    assert [(each[0], each[-1]) for each in places] == list(zip(expected, starts, strict=True))
    cases = read_junit(checkout).iter("testcase")
    assert [f"{case.get('file')}:{case.get('line')}" for case in cases] == expected

    # Each failure names its subject, and has a command.
    failures = re.findall(r"(?ms)^[✗!?] \S+  (\w+ \S+?):? .*?^  Rerun: +cd \.\./ci && zabcheck (.*?)$", log)
    assert len(failures) == len(tables)
    assert all(command.startswith(subject) for subject, command in failures)


@pytest.mark.parametrize("number", [0, 7], ids=["model", "step log"])
def test_rerun_command_gives_the_same_line(checkout, number):
    table, place = list(TABLES.items())[number]
    log, annotations = run_gate(checkout, table)
    command = re.search(r"Rerun: +cd ci && zabcheck (.*)", log)[1]
    assert annotations == run(checkout / "ci", *shlex.split(command))[1] == [place]


def test_exception_in_a_model_has_its_trace(checkout):
    log, _ = run_gate(checkout, f'{CHECK}raises.py"\nexpect = "holds"', "--junit", "out.xml")
    for text in (log, read_junit(checkout).findtext(".//error")):
        assert re.search(r"1 +increment", text)
        assert "s.count += [][0]" in text
        assert "cd ci && zabcheck check ../src/raises.py" in text


@pytest.mark.parametrize(
    ("keys", "place"),
    [
        ('history.edn"', "logs/history.edn:6"),
        ('early.jsonl"\nmodel = "two-phase-commit"', "logs/early.jsonl:2"),
    ],
    ids=["history", "step log"],
)
def test_cached_result_keeps_its_line_from_another_directory(checkout, keys, place):
    table = f'{VALIDATE}{keys}\nexpect = "conforms"'
    with mock.patch("zabcheck.gate.cache.make_key", return_value="key"):  # independent of the package's files
        runs = [run_gate(checkout, table, directory=directory) for directory in ("ci", ".")]
    assert [("(cached)" in log, places) for log, places in runs] == [(False, [place]), (True, [place])]


def test_redacted_recording_points_at_its_table(checkout):
    table = f'{VALIDATE}history.edn"\nredact = [true, false]\nexpect = "conforms"'
    assert run_gate(checkout, table)[1] == ["ci/gate.toml:1"] * 2


def test_warning_on_copying_points_at_the_model(checkout):
    warning = run(checkout, "check", "src/copies.py")[1][-1]
    assert warning.startswith("src/copies.py:")
    assert run_gate(checkout, f'{CHECK}copies.py"\nexpect = "holds"')[1][-1] == warning


def test_reports_say_what_the_passes_do_not_cover(checkout):
    bounded = COUNTER.replace("require", "require_bound")
    (checkout / "src/counter.py").write_text(bounded + "model.eventually(name='p')(lambda s: s.count > 0)")
    events = (f"{{:process 0, :type :{kind}, :f :write, :value 1}}\n" for kind in ("invoke", "ok"))
    (checkout / "logs/history.edn").write_text("".join(events))
    text = (
        f'{CHECK}counter.py"\nlimit = [1, 2]\nexpect = "holds"\n{VALIDATE}history.edn"\nexpect = "conforms"'
    )
    run_gate(checkout, text, "--junit", "out.xml", "--markdown", "out.md")
    for report in (read_junit(checkout).findtext(".//system-out"), (checkout / "out.md").read_text()):
        liveness, history = re.findall(r"(?m)^Not covered: (.*)", report)
        assert re.fullmatch(
            r"liveness beyond the bounds.*\(check .*--limit 1.*, check .*--limit 2.*\)", liveness
        )
        assert re.search(r"nothing observed the writes.*\(validate \S+history.edn\)", history)
