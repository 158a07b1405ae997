"""Every CI run has the same cases, with at least one of every test function."""

import json
import re
from pathlib import Path

import pytest

from tests.durations import FILE, read_durations, write_durations
from tests.tiers import MAX_SMALL_SECONDS, ORACLES, TIERS, Case, Tier, assign_tiers

pytest_plugins = ["pytester"]

SUITE = """
import pytest

@pytest.mark.parametrize("cost", ["unrecorded", "cheap", "costly"])
def test_plain(cost): pass

@pytest.mark.quick
def test_quick(): pass

@pytest.mark.slow
@pytest.mark.parametrize("cost", ["unrecorded", "cheap", "a", "b"])
def test_slow(cost): pass

@pytest.mark.slow
@pytest.mark.servers
@pytest.mark.parametrize("cost", "abc")
def test_servers(cost): pass
"""
DURATIONS = {
    "test_suite.py::test_plain": {"cheap": 0.05, "costly": 0.1},
    "test_suite.py::test_deleted": {"": 5},
    "test_suite.py::test_quick": {"": 5},
    "test_suite.py::test_slow": {"cheap": 0.1, "a": 150, "b": 3},
    "test_suite.py::test_servers": {"a": 20, "b": 10, "c": 10},
}


@pytest.fixture
def tiers(pytestconfig):
    if pytestconfig.args_source is not pytest.Config.ArgsSource.TESTPATHS:
        pytest.skip("only a part of the suite was collected")
    return pytestconfig.stash[TIERS]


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


def list_functions_without_ci(tiers):
    in_ci = {case.function for case, tier in tiers.items() if tier is not Tier.LONG}
    return sorted({case.function for case in tiers} - in_ci)


@pytest.mark.quick
def test_ci_runs_a_case_of_every_function(tiers):
    assert list_functions_without_ci(tiers) == [], f"add a case of at most {MAX_SMALL_SECONDS} s to each"


def test_a_function_with_only_costly_cases_is_detected():
    cases = [
        Case(("tests/a.py::costly", ""), frozenset(), 31),
        Case(("tests/a.py::small", ""), frozenset(), 30),
    ]
    assert list_functions_without_ci(assign_tiers(cases)) == ["a.py::costly"]


@pytest.mark.parametrize("function", ORACLES)
def test_ci_runs_cases_of_each_oracle(tiers, function):
    in_ci = [case for case, tier in tiers.items() if case.function == function and tier is not Tier.LONG]
    assert len(in_ci) >= ORACLES[function]


def test_a_case_that_compares_with_a_committed_file_is_golden(request, golden):
    assert request.node.get_closest_marker("golden")


@pytest.mark.parametrize(
    ("function", "markers", "durations", "long"),
    [
        ("test_a.py::test_a", (), (3, 2, 4), [3, 4]),
        ("test_a.py::test_a", ("slow",), (3, 2, 4), [3, 4]),
        ("test_a.py::test_a", (), (0.6, 0.3, 0.5), []),
        ("test_a.py::test_a", (), (1,) * 9 + (1.01,), [1.01]),
        ("test_a.py::test_a", ("servers",), (3, 0.5, 1), [3]),
        ("test_a.py::test_a", ("slow", "always"), (3, 40), []),
        ("test_a.py::test_a", ("slow", "golden"), (3, 40), []),
        ("compatibility/test_a.py::test_a", (), (3, 2, 4), []),
        ("compatibility/test_a.py::test_a", ("slow",), (3, 2, 4), [3, 4]),
        ("model/zookeeper/test_source_mutants.py::test_the_suite_fails", ("slow",), (3, 2, 4), [4]),
    ],
)
def test_which_cases_ci_omits(function, markers, durations, long):
    tiers = assign_tiers(
        [
            Case((f"tests/{function}", str(n)), frozenset(markers), seconds)
            for n, seconds in enumerate(durations)
        ]
    )
    assert [case.seconds for case, tier in tiers.items() if tier is Tier.LONG] == long


def test_the_tiers_partition_a_suite(run_suite):
    (quick, _), (standard, output), (long, _) = (run_suite(f"--tier={tier.value}") for tier in Tier)
    assert quick == ["plain[cheap]", "plain[unrecorded]", "quick"]
    assert standard == ["plain[costly]", "servers[b]", "slow[cheap]", "slow[unrecorded]"]
    assert "standard tier: 4 of 11 cases" in output
    assert run_suite("--tier=ci")[0] == sorted([*quick, *standard])
    assert sorted([*quick, *standard, *long]) == run_suite()[0]


def test_marker_expression_does_not_change_the_tier(run_suite):
    parts = [run_suite("--tier=standard", "-m", expression)[0] for expression in ("not servers", "servers")]
    assert sorted(parts[0] + parts[1]) == run_suite("--tier=standard")[0]


def test_recording_replaces_only_the_durations_of_cases_that_ran(run_suite, pytester):
    before = read_durations(pytester.path)
    run_suite("--record-durations", "-k", "test_slow")
    after = read_durations(pytester.path)
    assert after.get(("test_suite.py::test_slow", "a"), 0) < before["test_suite.py::test_slow", "a"]
    assert after["test_suite.py::test_plain", "costly"] == 0.1


def test_recording_drops_deleted_tests(tmp_path):
    (tmp_path / "tests").mkdir()
    (tmp_path / "tests/test_a.py").write_text("def test_kept(): pass\n")
    kept = {("tests/test_a.py::test_kept", "x"): 1.0}
    write_durations(
        tmp_path, kept | {("tests/test_a.py::test_kep", ""): 1.0, ("tests/test_b.py::f", ""): 1.0}
    )
    assert read_durations(tmp_path) == kept
