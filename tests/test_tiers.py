"""Every case runs in `make test`, in every CI run, or in one slot of CI's rotation."""

import json
import re
from collections import Counter
from pathlib import Path

import pytest

from tests.durations import FILE, is_defined, read_durations, write_durations
from tests.tiers import (
    CASES,
    MIN_SLOT_SECONDS,
    ORACLES,
    Case,
    Tier,
    build_slots,
    hash_code,
    mark_always,
    sum_seconds,
)

pytest_plugins = ["pytester"]

ROOT = Path(__file__).parents[1]
SUITE = """
import pytest

@pytest.mark.parametrize("cost", ["unrecorded", "cheap", "costly"])
def test_plain(cost): pass

@pytest.mark.quick
def test_quick(): pass

@pytest.mark.slow
@pytest.mark.parametrize("cost", ["unrecorded", "cheap", *"abcdef"])
def test_slow(cost): pass

@pytest.mark.slow
@pytest.mark.servers
@pytest.mark.parametrize("cost", "abc")
def test_servers(cost): pass
"""
DURATIONS = {
    "test_suite.py::test_plain": {"cheap": 0.05, "costly": 0.2},
    "test_suite.py::test_quick": {"": 5},
    "test_suite.py::test_slow": {"cheap": 0.1} | dict.fromkeys("abcdef", MIN_SLOT_SECONDS / 2),
    "test_suite.py::test_servers": dict.fromkeys("abc", 30),
}


@pytest.fixture
def cases(pytestconfig):
    if pytestconfig.args_source is not pytest.Config.ArgsSource.TESTPATHS:
        pytest.skip("only a part of the suite was collected")
    return pytestconfig.stash[CASES]


@pytest.fixture
def run_suite(pytester):
    """Return a function that runs `SUITE` with some options, and returns the cases that passed and the output."""
    pytester.makeini("[pytest]\nmarkers =\n  quick\n  slow\n  servers\n")
    pytester.makepyfile(test_suite=SUITE)
    (pytester.mkdir("tests") / Path(FILE).name).write_text(json.dumps(DURATIONS))

    def run(*options):
        plugins = ("-p", "tests.durations", "-p", "tests.tiers", "-p", "xdist.plugin")
        result = pytester.runpytest_inprocess("--disable-plugin-autoload", *plugins, "-rp", *options)
        assert result.ret == 0
        output = result.stdout.str()
        return sorted(re.findall(r"^PASSED test_suite.py::test_(\S+)", output, re.MULTILINE)), output

    return run


@pytest.mark.quick
def test_every_rotating_case_has_exactly_one_slot(cases):
    slots = build_slots(cases)
    assert Counter(case for slot in slots for case in slot) == Counter(
        {case: 1 for case in cases if case.tier is Tier.ROTATING}
    )
    for slot in slots:
        assert sum_seconds(case for case in slot if "servers" not in case.markers) >= MIN_SLOT_SECONDS


@pytest.mark.parametrize("function", ORACLES)
def test_every_ci_run_includes_cases_of_each_oracle(cases, function):
    always = [case for case in cases if case.key[0] == f"tests/{function}" and case.tier is not Tier.ROTATING]
    assert len(always) >= ORACLES[function]


@pytest.mark.parametrize(
    ("function", "markers", "rotating"),
    [
        ("tests/test_a.py::test_a", (), [3, 4]),
        ("tests/test_a.py::test_a", ("slow",), [3, 1, 4]),
        ("tests/test_a.py::test_a", ("servers",), [3, 4]),
        ("tests/test_a.py::test_a", ("slow", "always"), []),
        ("tests/compatibility/test_a.py::test_a", (), []),
        ("tests/compatibility/test_a.py::test_a", ("slow",), [3, 1, 4]),
        ("tests/model/zookeeper/test_source_mutants.py::test_the_suite_fails", ("slow",), [4]),
    ],
)
def test_which_costly_cases_rotate(function, markers, rotating):
    cases = mark_always(
        [Case((function, str(seconds)), frozenset(markers), seconds) for seconds in (3, 1, 4)]
    )
    assert [case.seconds for case in cases if case.tier is Tier.ROTATING] == rotating


@pytest.mark.quick
def test_recorded_tests_exist():
    """A renamed test has no durations, so all its cases would run in every CI run."""
    functions = {function for function, _ in read_durations(ROOT)}
    stale = [function for function in functions if not is_defined(ROOT, function)]
    assert stale == [], "run the renamed tests, or any test, with --record-durations"


def test_quick_tier_and_slots_cover_a_suite(run_suite):
    quick, _ = run_suite("--tier=quick")
    assert quick == ["plain[cheap]", "plain[unrecorded]", "quick"]
    standard = {"plain[costly]", "slow[cheap]", "slow[unrecorded]"}
    rotated = []
    for slot in (1, 2, 3):
        passed, output = run_suite("--tier=ci", f"--slot={slot}")
        assert standard < set(passed)
        assert f"slot {slot} of 3, with 3 cases; this CI run omits 6 of 15 cases" in output
        rotated += set(passed) - standard
    assert sorted([*quick, *standard, *rotated]) == run_suite()[0]


def test_marker_expression_does_not_change_the_slot(run_suite):
    parts = [run_suite("--tier=ci", "-m", expression)[0] for expression in ("not servers", "servers")]
    assert sorted(parts[0] + parts[1]) == run_suite("--tier=ci")[0]


def test_recording_replaces_only_the_durations_of_cases_that_ran(run_suite, pytester):
    before = read_durations(pytester.path)
    run_suite("--record-durations", "-k", "test_slow")
    after = read_durations(pytester.path)
    assert after.get(("test_suite.py::test_slow", "a"), 0) < before["test_suite.py::test_slow", "a"]
    assert after["test_suite.py::test_plain", "costly"] == 0.2


def test_recording_drops_deleted_tests(tmp_path):
    (tmp_path / "tests").mkdir()
    (tmp_path / "tests/test_a.py").write_text("def test_kept(): pass\n")
    kept = {("tests/test_a.py::test_kept", "x"): 1.0}
    write_durations(
        tmp_path, kept | {("tests/test_a.py::test_kep", ""): 1.0, ("tests/test_b.py::f", ""): 1.0}
    )
    assert read_durations(tmp_path) == kept


def test_slots_have_the_minimum_duration_despite_a_long_case():
    durations = [MIN_SLOT_SECONDS * 2, MIN_SLOT_SECONDS / 2, MIN_SLOT_SECONDS / 2]
    cases = [Case(("test", str(n)), frozenset({"slow"}), seconds) for n, seconds in enumerate(durations)]
    assert [sum_seconds(slot) for slot in build_slots(cases)] == [MIN_SLOT_SECONDS * 2, MIN_SLOT_SECONDS]


@pytest.mark.parametrize(
    ("name", "rotates"),
    [
        ("model/a.py", True),
        ("checker/csrc/a.c", True),
        ("src/zabcheck/cli/a.py", True),
        ("tests/test_a.py", True),
        ("README.md", False),
        ("docs/site/pages.py", False),
        ("model/__pycache__/a.cpython-311.pyc", False),
        ("checker/_core.abi3.so", False),
    ],
)
def test_only_source_and_tests_choose_the_slot(tmp_path, name, rotates):
    before = hash_code(tmp_path)
    (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
    (tmp_path / name).write_text("changed")
    assert (hash_code(tmp_path) != before) == rotates
