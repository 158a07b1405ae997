"""Guards the speed of the standard suite, most of whose time goes to evaluations in Python."""

import pytest

from tests.checker.agreement import needs_core
from zabcheck.checker import Options
from zabcheck.checks.search import run_and_explain
from zabcheck.checks.suite import prepare_suite
from zabcheck.model.zookeeper.presets.suite import SCOPES

# By scope: its distinct states and evaluations. Update them if a change to the model explains the difference.
COUNTS = {"one server": (187, 746), "a rollover, threads": (7_967, 3_131), "a late ACK": (99_419, 14_845)}


@pytest.mark.slow
@needs_core
@pytest.mark.parametrize("name", COUNTS)
def test_scope_needs_no_more_evaluations(name):
    queries = dict(
        zip((scope.name for scope in SCOPES), prepare_suite(None, Options(cache=False), ()), strict=True)
    )
    result, (states, evaluations) = run_and_explain(queries[name]), COUNTS[name]
    assert (result.distinct_states, result.evaluations) == (states, pytest.approx(evaluations, rel=0.02))
