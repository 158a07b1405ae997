"""A pass says how many leader changes its epochs allow, and whether its faults allow more."""

import re

import pytest

import zabcheck
from tests.checker.agreement import needs_core
from zabcheck.model.zookeeper.bounds import describe_bounds, describe_missed_leader_changes
from zabcheck.model.zookeeper.presets.disks import DiskScope
from zabcheck.model.zookeeper.scope import Scope

COARSEST = {"release": "fixed", "grain": "coarse", "election": "coarse", "discovery": "coarse"}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("start", "history", "epochs", "changes"),
    [
        ("serving", 1, 2, "no leader change"),
        ("serving", 1, 3, "up to 1 leader change"),
        ("serving", 0, 1, "no leader change"),
        ("cold", 0, 2, "up to 1 leader change"),
        ("cold", 1, 2, "no leader change"),
        ("divergent", 1, 3, "up to 1 leader change"),
    ],
)
def test_a_second_epoch_is_reached_exactly_if_the_bounds_say_so(start, history, epochs, changes):
    scope = COARSEST | {"servers": 2, "transactions": 0, "start": start, "history": history, "epochs": epochs}
    assert f"({changes})" in describe_bounds(Scope(**scope))
    result = zabcheck.check("zookeeper", scope, zabcheck.Options(("TwoEpochsEstablished",), workers=1))
    is_reached = result.properties["TwoEpochsEstablished"].verdict == "reached"
    assert is_reached == (changes != "no leader change")


@pytest.mark.parametrize(
    ("options", "needed"),
    [
        ({"crashes": 2}, 4),
        ({"partitions": 1}, 4),
        ({"timeouts": 2}, 5),
        ({"write_failures": 1}, 4),
        ({"late_acks": 1}, 4),
        ({"reconfigurations": 1}, 4),
        ({"reconfigurations": 1, "change": "remove", "change_by": "restart"}, 6),
        ({"counter": 1, "transactions": 2}, 4),
        ({"counter": 2, "transactions": 2}, 3),
        ({"resets": 1}, 3),
        ({"start": "divergent"}, 4),
        ({"history": 0}, 2),
    ],
    ids=str,
)
def test_the_caveat_names_the_fewest_epochs_that_remove_it(options, needed):
    assert describe_missed_leader_changes(Scope(**options, epochs=needed)) == ""
    assert describe_missed_leader_changes(Scope(**options, epochs=needed - 1)).endswith(
        f"(--epochs {needed})"
    )


def test_an_election_alone_needs_no_epochs():
    scope = Scope(phases="election", crashes=3)
    assert (describe_missed_leader_changes(scope), "leader change" in describe_bounds(scope)) == ("", False)


@pytest.mark.slow
@needs_core
def test_the_epochs_of_the_caveat_expose_a_violation_that_a_pass_hides():
    def check(epochs):
        options = zabcheck.Options(("UncommittedDiscarded",), workers=1)
        variants = ("vote-order=zxid-sid", "checks-recency=no")
        return zabcheck.check(
            "failover", COARSEST | {"crashes": 3, "epochs": epochs}, options, variant=variants
        )

    passed = check(3)
    (caveat,) = (text for text in passed.not_covered if "leader change" in text)
    assert passed.verdict == "holds"
    assert check(int(re.search(r"--epochs (\d)", caveat)[1])).verdict == "violated"


def test_generated_disks_have_used_up_their_epochs():
    assert "7 epochs (up to 2 leader changes)" in describe_bounds(DiskScope())
