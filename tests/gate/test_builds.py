"""The ``[[bugs]]`` table of a gate file."""

import json
import tomllib
from zipfile import ZipFile

import pytest

from tests.gate.test_schema import VALIDATOR
from tests.real.jars import is_installed
from zabcheck.checker.errors import UsageError
from zabcheck.cli.main import main
from zabcheck.conformance.builds.fuzzy_snapshots import SNAPSHOT_SCHEDULES
from zabcheck.conformance.builds.schedule import load_schedules
from zabcheck.gate.cache import make_result_key
from zabcheck.gate.config import read_gate_file
from zabcheck.gate.expectation import parse_expectation
from zabcheck.gate.matrix import expand_tables
from zabcheck.gate.resources import ResourcePool
from zabcheck.implementation.local.jars import MAIN_CLASS_ENTRY

TABLE = '[[bugs]]\njars = "lib"\n'
ABSENT = 'expect = "not reproduced"\n'


@pytest.fixture
def expand(tmp_path):
    (tmp_path / "lib").mkdir()
    with ZipFile(tmp_path / "lib/zookeeper-3.9.5.jar", "w") as jar:
        jar.writestr(MAIN_CLASS_ENTRY, b"")

    def run(text):
        (tmp_path / "zabcheck.toml").write_text(text, encoding="utf-8")
        return expand_tables(read_gate_file(tmp_path / "zabcheck.toml").tables, 1 << 40)

    return run


@pytest.mark.slow
def test_each_bug_is_a_check_with_its_own_expectation(expand):
    text = f'{TABLE}bug = [4643, "ZOOKEEPER-4646"]\n{ABSENT}{TABLE}bug = "1549"\nexpect = "reproduced"\n'
    assert VALIDATOR.is_valid(tomllib.loads(text))
    assert [(check.title, str(check.expected)) for check in expand(text)] == [
        ("bugs --jars lib ZOOKEEPER-4643", "not reproduced"),
        ("bugs --jars lib ZOOKEEPER-4646", "not reproduced"),
        ("bugs --jars lib ZOOKEEPER-1549", "reproduced"),
    ]


def test_checks_cover_all_bugs_by_default_run_alone_and_are_not_cached(expand, tmp_path):
    checks, pool = expand(TABLE + ABSENT), ResourcePool(4, 1 << 32)
    assert {check.command[-1] for check in checks} == {
        schedule.bug for schedule in (*load_schedules(), *SNAPSHOT_SCHEDULES)
    }
    assert pool.compute_allocation(checks[0]).workers == 4
    assert make_result_key(checks[0], tmp_path) is None


@pytest.mark.parametrize(
    ("text", "location", "is_schema_error"),
    [
        (TABLE, ":1: [[bugs]] is missing the key 'expect'", True),
        (f"[[bugs]]\n{ABSENT}", ":1: [[bugs]] is missing the key 'jars'", True),
        (f'{TABLE}expect = "holds"\n', ":3: expect: ", True),
        (f"{TABLE}bugs = 4643\n{ABSENT}", ":3: bugs: unknown key", True),
        (f"{TABLE}bug = true\n{ABSENT}", ":3: bug: expected", True),
        (f"{TABLE}bug = []\n{ABSENT}", ":3: bug: an empty list", True),
        (f"{TABLE}bug = 1419\n{ABSENT}", ":3: bug: ZOOKEEPER-1419 has no schedule", False),
        (f'[[bugs]]\njars = ""\n{ABSENT}', ":2: jars: expected", True),
        (f'[[bugs]]\njars = "missing"\n{ABSENT}', ":2: jars: missing is not a directory", False),
    ],
)
def test_errors_name_the_line(expand, text, location, is_schema_error):
    with pytest.raises(UsageError) as error:
        expand(text)
    assert location in error.value.message
    assert VALIDATOR.is_valid(tomllib.loads(text)) != is_schema_error


@pytest.mark.parametrize(
    ("expected", "statuses"),
    [
        ("reproduced", ["passed", "failed", "undecided"]),
        ("not reproduced", ["failed", "passed", "undecided"]),
    ],
)
def test_an_undecided_bug_meets_no_expectation(expected, statuses):
    expectation = parse_expectation("bugs", expected)
    reports = [
        {"bugs": [{"outcome": name, "reason": ""}]} for name in ("reproduced", "not-reproduced", "undecided")
    ]
    assert [expectation.evaluate(report)[0] for report in reports] == statuses


@pytest.mark.servers
@pytest.mark.skipif(not is_installed(), reason="Apache ZooKeeper is not installed")
def test_fails_on_a_build_with_the_bug(tmp_path):
    file, report = tmp_path / "zabcheck.toml", tmp_path / "gate.json"
    file.write_text(f'[[bugs]]\njars = "/usr/share/java"\nbug = 4685\n{ABSENT}', encoding="utf-8")
    assert main(["gate", str(file), "--json", str(report)]) == 1
    (check,) = json.loads(report.read_bytes())["cells"]
    assert (check["status"], check["reason"].partition(":")[0]) == ("failed", "reproduced")
