"""No walk refutes a property. `python -m tests.model.oracle` takes many more."""

from collections import Counter
from random import Random

import pytest

from tests.model.oracle.campaign import ALL_SUBJECTS, tally_seed
from tests.model.oracle.runs import ComparingWalker
from tests.model.oracle.sentences import STATEMENTS
from zabcheck.checker import Options
from zabcheck.checker.exploration.problem import Problem
from zabcheck.model import shipped

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("seeds", [1, pytest.param(20, marks=pytest.mark.long)])
@pytest.mark.parametrize("subject", ALL_SUBJECTS)
def test_each_property_fails_no_later_than_its_sentence(subject, seeds):
    total = Counter()
    for seed in range(seeds):
        counts, failures = tally_seed(subject, seed)
        assert failures == []
        total += counts
    assert total["epochs"] > total["walks"]


@pytest.mark.long_cases("zookeeper")
@pytest.mark.parametrize(
    ("name", "variant", "bounds"),
    [
        ("zookeeper", "vote-by-sid", {"release": "fixed", "crashes": 20, "grain": "coarse"}),
        ("zab", "restart-loses-log", {"restarts": 30, "timeouts": 30}),
    ],
    ids=["zookeeper", "zab"],
)
def test_the_properties_remember_the_deliveries_before_a_crash(name, variant, bounds, forget_history):
    def collect_refuted():
        model = shipped(name)
        scope = model.varied(model.scope(transactions=9, epochs=12, **bounds), [variant])
        walker = ComparingWalker(Problem(model, scope, Options(tuple(STATEMENTS)), is_simulation=True))
        return {refuted for seed in range(20) for refuted in walker.compare(Random(seed)).find_refuted()}

    assert collect_refuted() == set()
    forget_history()
    assert collect_refuted() >= {"Agreement", "PrefixConsistency", "PrimaryIntegrity"}


@pytest.mark.parametrize(
    ("seed", "name"),
    [
        pytest.param(8231124, "Agreement", id="a follower logs below a stale commit index"),
        pytest.param(8232158, "Integrity", id="NEWLEADER carries an altered value"),
    ],
)
def test_a_rare_walk_of_zab_violates_the_property(seed, name):
    counts, failures = tally_seed("zab", seed)
    assert counts[f"false {name}"] > 0
    assert failures == []
