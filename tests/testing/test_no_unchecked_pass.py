"""Slips in a user's tests that would pass without a check: each fails."""

import re
from pathlib import Path

import pytest

from tests.testing.test_sibling_modules import write

RECORDINGS = Path(__file__).parents[2] / "src/zabcheck/recordings"
HEADER = f"""\
import pytest
import zabcheck as api

TPC = "two-phase-commit"
RECORDINGS = {str(RECORDINGS)!r}

@pytest.fixture
def offered(zabcheck):
    return zabcheck(TPC), zabcheck(TPC, variant="hasty")

@pytest.fixture
def factory(zabcheck):
    return lambda: zabcheck(TPC)

@pytest.fixture
def later(zabcheck):
    checks = []
    yield lambda: checks.append(zabcheck(TPC))
    checks[0].holds()
"""
RAISES = "with pytest.raises(pytest.fail.Exception): "
# By the test's name: its fixture, its body, and its outcome.
TESTS = {
    "correct": ("zabcheck", "zabcheck('good/counter.py').holds()", "passed"),
    "other_siblings": ("zabcheck", "zabcheck('bad/counter.py').holds()", "failed"),
    "true_violation": ("", "assert api.check(TPC, variant='hasty')", "failed"),
    "true_in_all": ("", "assert all([api.check(TPC, variant='hasty')])", "failed"),
    "true_incomplete": (
        "",
        "assert api.check(TPC, None, api.checker.Options(limits=api.checker.Limits(states=1)))",
        "failed",
    ),
    "true_loss": ("", "assert api.validate(RECORDINGS + '/lost-write.zip')", "failed"),
    "true_outage": ("", "assert api.validate(RECORDINGS + '/no-quorum.zip')", "failed"),
    "true_pass": ("", "assert api.check(TPC) and api.validate(RECORDINGS + '/healthy.zip')", "passed"),
    "verdict": ("", "assert api.check(TPC, variant='hasty').verdict == 'violated'", "passed"),
    "status": ("", "assert api.validate(RECORDINGS + '/lost-write.zip').status != 'healthy'", "passed"),
    "under_assert": ("zabcheck", "assert zabcheck(TPC, variant='hasty')", "failed"),
    "no_parentheses": ("zabcheck", "assert zabcheck(TPC, variant='hasty').holds", "failed"),
    "no_assertion": ("zabcheck", "zabcheck(TPC, variant='hasty')", "failed"),
    "removed_fixture": ("check", "check(TPC).holds()", "error"),
    "second_not_run": ("zabcheck", "zabcheck(TPC).holds(); zabcheck(TPC, variant='hasty')", "failed"),
    "read_and_not_run": ("zabcheck", "c = zabcheck(TPC); assert c.model and c.holds", "failed"),
    "schedule_not_run": ("zabcheck", "assert zabcheck(TPC).along('prepare(rm1)').keeps", "failed"),
    "schedule": ("zabcheck", "zabcheck(TPC).along('prepare(rm1)').keeps('consistent')", "passed"),
    "description": ("zabcheck", "assert zabcheck(TPC, rms=2).scope == {'rms': 2}", "passed"),
    "error_in_options": ("zabcheck", RAISES + "zabcheck(TPC, rsm=2)", "passed"),
    "error_in_search": ("zabcheck", RAISES + "zabcheck(TPC).violated_by('nothing')", "passed"),
    "error_in_schedule": ("zabcheck", RAISES + "zabcheck(TPC).along(initial=9)", "passed"),
    "nothing_built": ("zabcheck", "pass", "passed"),
    "skipped": ("zabcheck", "zabcheck(TPC); pytest.skip()", "skipped"),
    "one_of_those_offered": ("offered", "offered[0].holds()", "passed"),
    "none_of_those_offered": ("offered", "assert offered", "error"),
    "offered_without_parentheses": ("offered", "offered[0].holds(); assert offered[1].holds", "error"),
    "printed": ("zabcheck", "print(zabcheck(TPC))", "failed"),
    "factory": ("factory", "factory().holds(); factory().holds()", "passed"),
    "second_of_a_factory": ("factory", "factory().holds(); assert factory()", "error"),
    "second_of_a_request": (
        "request",
        "z = request.getfixturevalue('zabcheck'); z(TPC).holds(); z(TPC)",
        "error",
    ),
    "run_at_teardown": ("later", "later()", "passed"),
}


@pytest.mark.slow
def test_each_slip_fails(pytester):
    write()
    tests = (f"def test_{name}({fixture}):\n    {body}\n" for name, (fixture, body, _) in TESTS.items())
    pytester.makepyfile(test_user="\n".join((HEADER, *tests)))
    output = pytester.runpytest_subprocess("-v", "-W", "error", "-p", "no:cacheprovider").stdout.str()
    outcomes = {
        name: word.lower()
        for name, word in re.findall(r"^test_user.py::test_(\w+) ([A-Z]+)", output, re.MULTILINE)
    }
    assert outcomes == {name: outcome for name, (_, _, outcome) in TESTS.items()}
    assert re.search(r"^test_user.py:\d+: this check was built, but never run$", output, re.MULTILINE)
    assert "check_use.py" not in output
