"""``zabcheck gate`` from the command line."""

from __future__ import annotations

import json
import re
import subprocess
import sys
from pathlib import Path
from typing import Any
from xml.etree import ElementTree as ET

import pytest

from tests.errors import is_one_error
from tests.reports.consumers import without_times
from tests.traces.outages import write
from zabcheck.checker.diagnostics import StopCause, StopReason
from zabcheck.cli.main import main
from zabcheck.gate.config import read_gate_file
from zabcheck.gate.expectation import parse_expectation

TINY = 'model = "zab"\nservers = 2\ntimeouts = 0\ntransactions = 1\nepochs = 1\nrestarts = 0\n'
SMALL = 'model = "two-phase-commit"\nrms = 2\nengine = "interpreted"\n'
RECORDING = Path(__file__).parents[1] / "data" / "recordings" / "zxid-rollover.tar.gz"


@pytest.fixture(autouse=True)
def _cache(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))


def run_gate(tmp_path: Path, text: str, *options: str) -> tuple[int, dict[str, Any]]:
    file, report = tmp_path / "zabcheck.toml", tmp_path / "gate.json"
    file.write_text(text, encoding="utf-8")
    status = main(["gate", str(file), "--json", str(report), "--quiet", *options])
    return status, json.loads(report.read_bytes())


def list_statuses(document: dict[str, Any]) -> list[str]:
    return [check["status"] for check in document["cells"]]


# Each check is a process, so the small case has only the expectations that no other test in CI meets.
@pytest.mark.slow
@pytest.mark.parametrize(
    "tables",
    [
        pytest.param(
            [
                f'[[check]]\n{SMALL}expect = "holds"',
                f'[[check]]\n{SMALL}variant = "hasty"\nexpect = "violated by consistent"',
            ],
            id="small",
        ),
        pytest.param(
            [
                f'[[check]]\n{TINY}property = "Integrity"\nexpect = "holds"',
                f'[[check]]\n{TINY}expect = "reaches LeaderInBroadcast"',
                '[[check]]\nmodel = "zookeeper"\nbug = "ZOOKEEPER-1419"\nexpect = "violated by VoteOrder"',
                f'[[validate]]\nrecordings = "{RECORDING}"\nexpect = "conforms"',
            ],
            id="zookeeper",
            marks=pytest.mark.long,
        ),
    ],
)
def test_passes_when_every_check_meets_its_expectation(tmp_path: Path, tables: list[str]) -> None:
    status, document = run_gate(tmp_path, "\n".join(tables))
    assert (status, document["verdict"], list_statuses(document)) == (0, "passed", ["passed"] * len(tables))


@pytest.mark.slow
def test_fails_when_expected_violation_is_not_found(tmp_path: Path) -> None:
    status, document = run_gate(tmp_path, f'[[check]]\n{TINY}expect = "violated by Integrity"\n')
    assert (status, list_statuses(document)) == (1, ["failed"])
    assert document["cells"][0]["reason"] == "Integrity holds"


@pytest.mark.slow
def test_a_vacuous_check_is_inconclusive(tmp_path):
    """One epoch cannot exercise P1s."""
    text = f'[[check]]\n{TINY}property = "P1s"\nexpect = "holds"\n[[check]]\n{SMALL}expect = "holds"\n'
    for _ in ("computed", "cached"):
        status, document = run_gate(tmp_path, text)
        assert (status, list_statuses(document)) == (3, ["undecided", "passed"])
        assert [check["vacuous"] for check in document["cells"]] == [["P1s"], []]


@pytest.mark.slow
def test_inconclusive_check_never_passes(tmp_path: Path) -> None:
    for expected in ("holds", "violated by consistent"):
        status, document = run_gate(tmp_path, f'[[check]]\n{SMALL}max-states = 2\nexpect = "{expected}"\n')
        assert (status, list_statuses(document)) == (3, ["undecided"])


def test_lists_form_matrix_and_nested_lists_repeat_option(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    text = '[[check]]\nmodel = "zab"\nservers = [2, 3]\nproperty = [["P1s", "P2"], "P2"]\nexpect = "holds"\n'
    (tmp_path / "zabcheck.toml").write_text(text, encoding="utf-8")
    assert main(["gate", str(tmp_path / "zabcheck.toml"), "--list"]) == 0
    lines = capsys.readouterr().out.splitlines()
    assert len(lines) == 4
    assert lines[0] == "zabcheck check zab --servers 2 --property P1s --property P2  # holds"


ZAB = '[[check]]\nmodel = "zab"\n'
HOLDS = 'expect = "holds"\n'
# By test id: an invalid gate file, and the line and key that the error must point at.
INVALID_FILES = {
    "unknown expectation": (f'{ZAB}expect = "hold"\n', "3: expect: "),
    "unknown option": (f"{ZAB}servrs = 3\n{HOLDS}", "3: servrs: "),
    "bound out of range": (f"{ZAB}servers = 0\n{HOLDS}", "3: servers: "),
    "unknown property": (f'{ZAB}\nexpect = "violated by P1x"\n', "4: expect: "),
    "bound without a model": (f"[[check]]\nservers = 2\n{HOLDS}", "2: servers: "),
    "expected violation without a model": ('[[check]]\nexpect = "violated by P1s"\n', "2: expect: "),
    "misspelled expect": (f'{ZAB}expcet = "holds"\n', "3: expcet: "),
    "misspelled model": (f'[[check]]\nmodle = "zab"\n{HOLDS}', "2: modle: "),
    "reserved option": (f'{ZAB}json = "x"\n{HOLDS}', "3: json: "),
    "no matching recording": (
        '[[validate]]\nrecordings = "none/*"\nexpect = "conforms"\n',
        "2: recordings: ",
    ),
    "empty option list": (f"{ZAB}servers = []\n{HOLDS}", "3: servers: "),
    "empty model list": (f"[[check]]\nmodel = []\n{HOLDS}", "2: model: "),
    "nested list": (f"{ZAB}servers = [[2, 3]]\n{HOLDS}", "3: servers: "),
    "string for integer": (f'{ZAB}servers = "3"\n{HOLDS}', "3: servers: "),
    "integer for boolean": (f"{ZAB}symmetry = 1\n{HOLDS}", "3: symmetry: "),
    "no workers": (f"{ZAB}workers = 0\n{HOLDS}", "3: workers: "),
    "invalid memory": (f'[[check]]\nmodel = "x.py"\nmax-memory = "much"\n{HOLDS}', "3: max-memory: "),
    "reserved each": (
        f'[[validate]]\nrecordings = "{RECORDING}"\neach = true\nexpect = "conforms"\n',
        "3: each: ",
    ),
    "single brackets": ('[check]\nmodel = "zab"\n', "1: "),
    "unknown table": ('[[chek]]\nmodel = "zab"\n', "1: "),
    "unclosed header": ("[[check]\n", "1: "),
    "unclosed string": (f'{ZAB}expect = """holds\n', "3: "),
    "unknown top-level key": ("\nevidnce = 1\n[[check]]\n", "2: "),
    "empty file": ("", "1: "),
}


@pytest.mark.parametrize(("text", "location"), INVALID_FILES.values(), ids=INVALID_FILES)
def test_invalid_file_error_names_line_and_key(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], golden: Any, text: str, location: str
) -> None:
    (tmp_path / "zabcheck.toml").write_text(text, encoding="utf-8")
    assert main(["gate", str(tmp_path / "zabcheck.toml")]) == 2
    error = capsys.readouterr().err
    assert f"zabcheck.toml:{location}" in error
    assert is_one_error(error)
    golden(re.sub(r"(?<=invalid TOML: ).*", "<tomllib's message>", error))


@pytest.mark.slow
def test_second_run_is_cached_and_writes_identical_reports(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], golden
) -> None:
    text = (
        f'[[check]]\n{TINY}property = "Integrity"\nexpect = "holds"\n'
        '[[check]]\nmodel = "two-phase-commit"\nvariant = "hasty"\nexpect = "violated by consistent"\n'
    )
    (tmp_path / "zabcheck.toml").write_text(text, encoding="utf-8")
    reports = []
    for number, jobs in enumerate(("1", "2")):
        names = [str(tmp_path / f"{number}.{end}") for end in ("json", "xml", "sarif", "md")]
        options = [
            *("--json", names[0]),
            *("--junit", names[1]),
            *("--sarif", names[2]),
            *("--markdown", names[3]),
        ]
        assert main(["gate", str(tmp_path / "zabcheck.toml"), "--jobs", jobs, *options]) == 0
        reports.append([without_times(Path(name).read_bytes()) for name in names])
        golden(capsys.readouterr().out)  # only the second run reports cached results
    assert reports[0] == reports[1]
    assert ET.fromstring(reports[0][1]).iter("testcase")  # noqa: S314 - trusted output


@pytest.mark.slow
def test_data_loss_fails_with_and_without_cache(tmp_path: Path) -> None:
    """Deleted data violates no property, so the cached result must retain the incident."""
    write("emptied", tmp_path)
    for _ in range(2):
        status, document = run_gate(tmp_path, '[[validate]]\nrecordings = "emptied"\nexpect = "conforms"\n')
        assert (status, list_statuses(document)) == (1, ["failed"])


@pytest.mark.slow
def test_paths_are_relative_to_the_file(tmp_path: Path) -> None:
    ensemble = "dataDir=d\nserver.1=a:2888:3888\nserver.2=b:2888:3888\nserver.3=c:2888:3888\n"
    (tmp_path / "zoo.cfg").write_text(ensemble, encoding="utf-8")
    text = '[[check]]\nmodel = "zookeeper"\nquorum = "zoo.cfg"\nmax-seconds = 0.001\nexpect = "holds"\n'
    status, document = run_gate(tmp_path, text)
    assert (status, document["cells"][0]["reason"]) == (3, str(StopReason(StopCause.TIME_LIMIT, 0.001)))


@pytest.mark.slow
def test_worker_count_is_not_part_of_cache_key(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], golden
) -> None:
    text = f'[[check]]\n{TINY}property = "Integrity"\nworkers = [1, 2]\nexpect = "holds"\n'
    assert run_gate(tmp_path, text, "--jobs", "1")[0] == 0
    assert main(["gate", str(tmp_path / "zabcheck.toml")]) == 0
    golden(capsys.readouterr().out)


def test_init_does_not_overwrite_existing_file(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], golden: Any
) -> None:
    file = str(tmp_path / "zabcheck.toml")
    assert main(["gate", file, "--init"]) == 0
    assert main(["gate", file, "--list"]) == 0
    assert main(["gate", file, "--init"]) == 2
    golden(capsys.readouterr().err)


def test_violation_of_other_property_does_not_meet_expectation() -> None:
    expected = parse_expectation("check", "violated by A")
    assert expected.evaluate(
        {"verdict": "violated", "properties": {"A": "holds", "B": "violated"}, "reason": ""}
    ) == (
        "failed",
        "B is violated",
    )
    undecided = {"verdict": "incomplete", "properties": {"A": "incomplete"}, "reason": "the limit"}
    assert expected.evaluate(undecided) == ("undecided", "the limit")


LONG_OPTIONS = "--servers 2 --timeouts 0 --transactions 1 --epochs 1 --restarts 0"
EVERY_STATUS = (
    f'[[check]]\n{TINY}expect = "reaches LeaderInBroadcast"\n'
    f'[[check]]\n{TINY}expect = "violated by Integrity"\n'
    f'[[check]]\n{TINY}max-depth = 2\nexpect = "holds"\n'
    '[[check]]\nmodel = "missing.py"\nexpect = "holds"\n'
)


@pytest.mark.slow
@pytest.mark.parametrize("options", [(), ("--verbose",)], ids=["summary", "verbose"])
def test_merged_log_has_each_result_once_and_unwrapped_commands(tmp_path, monkeypatch, golden, options):
    """CI services merge both streams into one pipe."""
    (tmp_path / "zabcheck.toml").write_text(EVERY_STATUS, encoding="utf-8")
    monkeypatch.setenv("COLUMNS", "60")
    monkeypatch.setenv("PYTHONPATH", str(Path(__file__).parents[2] / "src"))
    process = subprocess.run(
        [sys.executable, "-m", "zabcheck", "gate", "--jobs", "1", *options],
        cwd=tmp_path,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        encoding="utf-8",
        check=False,
    )
    log = process.stdout
    assert process.returncode == 2, log
    for result in ("LeaderInBroadcast is reached", "Integrity holds", "inconclusive:", "error:", *"✓✗?!"):
        assert log.count(result) == 1, (result, log)
    assert re.findall(r"^  Rerun: +(.*)", log, re.MULTILINE) == [
        "zabcheck check missing.py",
        f"zabcheck check zab {LONG_OPTIONS} --property Integrity",
        f"zabcheck check zab {LONG_OPTIONS} --max-depth 2",
    ]
    golden(log)


@pytest.mark.slow
def test_failure_is_explained_and_reproduced_from_the_working_directory(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("COLUMNS", "40")
    Path("ci").mkdir()
    text = '[[check]]\nmodel = "two-phase-commit"\nvariant = "hasty"\nexpect = "holds"\n'
    Path("ci/zabcheck.toml").write_text(text, encoding="utf-8")
    assert main(["gate", "ci/zabcheck.toml"]) == 1
    out = capsys.readouterr().out
    assert out.startswith("gate failed: ")
    assert re.findall(r"Rerun: +(.*)", out) == ["cd ci && zabcheck check two-phase-commit --variant hasty"]
    assert "\n  1. " in out, "the counterexample is missing"


@pytest.mark.parametrize("line_end", ["\r\n", "\r"])
def test_reads_any_line_ends(line_end, tmp_path):
    path = tmp_path / "zabcheck.toml"
    path.write_bytes(line_end.join(("[[check]]", 'model = "zab"', 'expect = "holds"', "")).encode())
    assert [table.values for table in read_gate_file(path).tables] == [{"model": "zab", "expect": "holds"}]
