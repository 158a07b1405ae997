"""Markers put each case in one tier, the workers of `make test` divide the files, and costly cases are named."""

import re
from pathlib import Path

import pytest

from tests.tiers import Tier

ROOT = Path(__file__).parents[1]
SHARDED = ("-p", "xdist.plugin", "-n", "2", "--dist", "each", "--max-worker-restart", "0")
SUITE = """
@pytest.mark.parametrize("case", ["a", pytest.param("b", marks=pytest.mark.long)])
def test_plain(case): pass

@pytest.mark.slow
@pytest.mark.long_cases("a")
@pytest.mark.parametrize("case", "abcd")
def test_slow(case): pass

@pytest.mark.slow
@pytest.mark.golden
@pytest.mark.parametrize("case", "abc")
def test_golden(case): pass

@pytest.mark.slow
@pytest.mark.servers
@pytest.mark.long_except("b")
@pytest.mark.parametrize("case", "ab")
def test_servers(case): pass

@pytest.mark.browser
def test_page(): pass

@pytest.mark.system
def test_manual(): pass
"""
CASES = {
    "quick": ["plain[a]"],
    "code": ["golden[a]", "golden[b]", "golden[c]", "slow[b]", "slow[c]"],
    "sweeps": ["slow[d]"],
    "system": ["manual", "page", "servers[b]"],
    "long": ["plain[b]", "servers[a]", "slow[a]"],
}

pytestmark = pytest.mark.slow


@pytest.fixture
def run(pytester, pytestconfig, monkeypatch):
    """Return a function that writes test files, given by keyword, and runs pytest with the plugins."""
    pytester.makeini("\n  ".join(["[pytest]\nmarkers =", *pytestconfig.getini("markers")]))
    monkeypatch.setenv("PYTHONPATH", str(ROOT))

    def run(*options, **files):
        pytester.makepyfile(**{name: f"import os, time, pytest\n{text}" for name, text in files.items()})
        plugins = ("-p", "tests.tiers", "-p", "tests.costs", "-p", "tests.shards")
        return pytester.runpytest_subprocess("--disable-plugin-autoload", *plugins, "-rp", *options)

    return run


def list_passed(result):
    assert result.ret == 0
    return sorted(re.findall(r"^PASSED \S+::test_(\S+)", result.stdout.str(), re.MULTILINE))


@pytest.mark.parametrize("tier", [tier.value for tier in Tier])
def test_markers_decide_the_tier(run, tier):
    assert list_passed(run(f"--tier={tier}", test_suite=SUITE)) == CASES[tier]


def test_ci_omits_only_the_long_cases(run):
    in_ci = list_passed(run("--tier=ci", test_suite=SUITE))
    assert sorted(in_ci + CASES["long"]) == list_passed(run(test_suite=SUITE))


def test_a_keyword_does_not_change_the_tier(run):
    assert list_passed(run("--tier=sweeps", "-k", "slow[d]", test_suite=SUITE)) == ["slow[d]"]


def test_one_case_can_be_selected_although_a_marker_names_another(run):
    assert list_passed(run("test_suite.py::test_servers[a]", test_suite=SUITE)) == ["servers[a]"]


@pytest.mark.parametrize(
    ("marker", "message"),
    [
        ("long", "every case of test_slow is long"),
        ('long_cases("renamed")', "test_slow has no case 'renamed'"),
        ('long_except("a", "renamed")', "test_slow has no case 'renamed'"),
    ],
)
def test_a_marker_that_could_drop_a_test_from_ci_is_an_error(run, marker, message):
    result = run(test_suite=SUITE.replace('long_cases("a")', marker))
    assert result.ret == pytest.ExitCode.INTERRUPTED
    assert message in result.stdout.str()


def test_a_case_that_compares_with_a_committed_file_is_golden(request, golden):
    assert request.node.get_closest_marker("golden")


def test_each_file_is_imported_and_run_by_one_worker(run, pytester):
    record = "open(__name__ + '.' + os.environ['PYTEST_XDIST_WORKER'], 'w').close()\n"
    result = run(*SHARDED, **{f"test_{name}": f"{record}def test_{name}(): pass" for name in "abcdefgh"})
    imports = list(pytester.path.glob("*.gw*"))
    assert list_passed(result) == list("abcdefgh")
    assert (len(imports), {path.suffix for path in imports}) == (8, {".gw0", ".gw1"})
    assert "[100%]" in result.stdout.str()


def test_a_file_on_the_command_line_runs_once(run):
    assert list_passed(run(*SHARDED, "test_a.py", test_a="def test_a(): pass")) == ["a"]


@pytest.mark.parametrize(
    "text",
    ["def test_a(): os._exit(0)\ndef test_b(): pass", "import missing", "os._exit(0)"],
    ids=["crash", "import error", "crash in the collection"],
)
def test_a_failure_in_one_worker_fails_the_run(run, text):
    others = {f"test_{name}": "def test_passes(): pass" for name in "bcdefgh"}
    assert run(*SHARDED, test_a=text, **others).ret != 0


def test_a_costly_quick_case_is_named_and_passes(run):
    suite = """
def test_costly():
    end = time.process_time() + 0.6
    while time.process_time() < end: pass

def test_waiting(): time.sleep(0.6)

@pytest.mark.slow
def test_marked(): test_costly()
"""
    result = run(*SHARDED, test_suite=suite)
    assert list_passed(result) == ["costly", "marked", "waiting"]
    assert re.findall(r"^[\d.]+s \S+::test_(\S+)", result.stdout.str(), re.MULTILINE) == ["costly"]
