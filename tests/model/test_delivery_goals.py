"""An invariant on delivery is vacuous unless the search delivers what could violate it."""

import pytest

from tests.checker.agreement import native, needs_core
from zabcheck.model import MODEL_NAMES, shipped

pytestmark = needs_core

ON_CONTENT = {"Integrity", "Agreement", "PrefixConsistency", "PrimaryIntegrity", "SameZxid"}
ON_ORDER = {"TotalOrder", "LocalPrimaryOrder", "GlobalPrimaryOrder"}
ALL = ON_CONTENT | ON_ORDER
SMALL = {"servers": 2, "crashes": 0, "election": "coarse", "grain": "coarse", "release": "fixed"}


@pytest.mark.parametrize("name", MODEL_NAMES)
def test_each_invariant_on_delivery_has_a_coverage_goal(name):
    model = shipped(name)
    names = [each for each in model.properties if each.removeprefix("Published") in ALL]
    assert bool(names) == (name in ("zab", "zookeeper", "failover", "fle"))
    assert [each for each in names if not model.find_coverage_goal(each)] == []


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "scope", "vacuous"),
    [
        ("failover", SMALL, set()),
        ("failover", SMALL | {"transactions": 0}, ALL),
        ("failover", SMALL | {"servers": 3, "absent": 1}, set()),
        ("zookeeper", SMALL | {"transactions": 0, "history": 2}, ALL),
        ("zookeeper", SMALL | {"history": 0}, ON_ORDER),
        ("zookeeper", SMALL | {"history": 0, "transactions": 2}, set()),
        ("zookeeper", SMALL | {"servers": 1}, {"Agreement", "PrefixConsistency", "SameZxid", "TotalOrder"}),
        ("zab", {"servers": 2, "transactions": 0}, ALL),
        ("zab", {"servers": 2}, ON_ORDER),
        ("zab", {"servers": 2, "transactions": 2}, set()),
    ],
    ids=str,
)
def test_the_bounds_decide_which_invariants_are_vacuous(name, scope, vacuous):
    outcomes = native(shipped(name), scope, liveness=False).properties
    names = ALL & outcomes.keys()
    assert {outcomes[each].verdict for each in names} == {"holds"}
    assert {each for each in names if outcomes[each].vacuous} == vacuous & names


@pytest.mark.slow
def test_a_selected_invariant_without_a_write_is_named_in_the_first_line():
    result = native(shipped("failover"), SMALL | {"transactions": 0}, properties=("Agreement",))
    assert result.vacuous == ("Agreement",)
    assert result.properties["Agreement"].coverage_goal.unmet == {"transactions": 1}


@pytest.mark.slow
@pytest.mark.parametrize(("invariant", "transactions"), [("Agreement", 1), ("TotalOrder", 2)])
def test_a_selected_invariant_widens_the_bounds_only_as_its_goal_requires(invariant, transactions):
    result = native(shipped("zab"), {"servers": 2}, properties=(invariant,))
    assert (result.verdict, result.scope["transactions"]) == ("holds", transactions)
