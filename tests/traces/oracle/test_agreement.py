"""The validator agrees with the model on replayed runs. `python -m tests.traces.oracle` tries many more."""

from collections import Counter

import pytest

from tests.checker.agreement import needs_core
from tests.traces.oracle.agreement import list_disagreements
from tests.traces.oracle.info_logs import LOSING_FAULTS, judge
from tests.traces.oracle.runs import (
    CATALOGED_FAULTS,
    CORRECT_SCOPES,
    FAULTS,
    Fault,
    make_correct_run,
    make_violating_run,
)


def test_only_the_abstract_election_keeps_a_fault_from_being_replayed():
    assert [str(fault) for fault in CATALOGED_FAULTS if fault not in FAULTS] == ["recency-unchecked P1s"]


# Only a comparison of the trees shows this fault, and that comparison decides no guarantee.
ONLY_IN_TREES = Fault("snapshot-during-shutdown", "P2")


@pytest.mark.slow
@needs_core
def test_a_write_in_a_fuzzy_snapshot_is_a_divergence_and_leaves_the_guarantee_undecided(tmp_path):
    found = list_disagreements(make_violating_run(ONLY_IN_TREES, seed=1), tmp_path, "P2")
    assert {text.partition(": ")[2] for text in found} == {"diverged, and P2 is not decidable"}


@pytest.mark.slow
@pytest.mark.long_except("ZOOKEEPER-1465 P2")
@needs_core
@pytest.mark.parametrize("fault", [fault for fault in FAULTS if fault != ONLY_IN_TREES], ids=str)
def test_a_violation_is_named_and_never_holds_with_less_evidence(fault, tmp_path):
    run = make_violating_run(fault, seed=FAULTS.index(fault) % 2)  # odd seeds continue after the violation
    assert list_disagreements(run, tmp_path, fault.guarantee) == []


@pytest.mark.slow
@pytest.mark.long_except("unapplied-diff P1s")
@needs_core
@pytest.mark.parametrize("fault", LOSING_FAULTS, ids=str)
def test_votes_never_confirm_a_leader_change_that_lost_a_commit(fault, tmp_path):
    counts = Counter()
    assert judge(make_violating_run(fault, seed=1), tmp_path, counts) == []
    assert counts


@pytest.mark.slow
@needs_core
def test_a_commit_is_compared_with_both_activations_of_an_epoch(tmp_path):
    run = make_violating_run(Fault("ZOOKEEPER-790", "P1s"), 122801)
    assert list_disagreements(run, tmp_path, "P1s") == []


@pytest.mark.slow
@needs_core
@pytest.mark.parametrize("seed", [2695101, pytest.param(2695105, marks=pytest.mark.long)])
def test_a_zxid_adopted_from_trunc_is_not_a_copy_on_disk(seed, tmp_path):
    run = make_violating_run(Fault("ZOOKEEPER-790", "P1s"), seed)
    assert list_disagreements(run, tmp_path, "P1s") == []


@pytest.mark.slow
@needs_core
def test_a_restart_in_a_later_epoch_does_not_show_a_copy_on_disk(tmp_path):
    run = make_violating_run(Fault("acknowledged-before-logged", "P1s"), 11011313)
    assert list_disagreements(run, tmp_path, "P1s") == []


@pytest.mark.slow
@needs_core
def test_a_server_restarts_from_a_log_that_is_out_of_order(tmp_path):
    run = make_violating_run(Fault("ZOOKEEPER-4712", "P2"), 13541009)
    assert list_disagreements(run, tmp_path, "P2") == []


@pytest.mark.slow
@pytest.mark.long_except("coarse threads", "snapshots", "interrupted steps")
@pytest.mark.parametrize("scope", CORRECT_SCOPES)
def test_p1s_holds_if_a_correct_run_carries_a_commit(scope, tmp_path):
    runs = (make_correct_run(scope, seed) for seed in range(100))
    assert list_disagreements(next(run for run in runs if run.shows_survival), tmp_path) == []


@pytest.mark.slow
@pytest.mark.parametrize(
    ("scope", "seed"),
    [
        pytest.param("timeouts", 1, id="TRUNC spares an unapplied commit", marks=pytest.mark.long),
        pytest.param("no history", 20, id="the ACK of a spared commit still counts", marks=pytest.mark.long),
        pytest.param("no history", 6, id="an empty server crashes during SNAP"),
        pytest.param("timeouts", 900036, id="a DIFF is logged before currentEpoch"),
        pytest.param("no history", 11011355, id="an initial history ends at the start of an epoch"),
        pytest.param("vote by vote", 73001007, id="a server receives its own resent vote"),
    ],
)
def test_an_unusual_correct_run_has_no_finding(scope, seed, tmp_path):
    assert list_disagreements(make_correct_run(scope, seed), tmp_path) == []
