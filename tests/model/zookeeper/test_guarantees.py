"""The smallest searches that decide each guarantee, so that `make test` has a pass and a violation of both."""

import pytest

from tests.checker.agreement import needs_core
from zabcheck.checker import Options, check
from zabcheck.model import shipped

pytestmark = needs_core
SMALL = {"election": "coarse", "discovery": "coarse", "release": "fixed"}


def test_both_guarantees_hold_and_are_exercised():
    result = check(shipped("failover"), SMALL, Options(properties=("P1s", "P2")))
    outcomes = [result.properties[name] for name in ("P1s", "P2")]
    assert [(outcome.verdict, outcome.vacuous) for outcome in outcomes] == [("holds", False)] * 2


@pytest.mark.slow
@pytest.mark.parametrize(("variant", "name"), [("acknowledged-before-logged", "P1s"), ("no-trunc", "P2")])
def test_a_mutant_violates_the_guarantee(variant, name):
    result = check(shipped("failover"), SMALL, Options(properties=(name,)), variant=variant)
    assert result.properties[name].verdict == "violated"
