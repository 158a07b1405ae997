"""A stopped server with transactions that the serving ensemble lacks: the status, and the action."""

import pytest

from tests.traces.scripted_logs import ONE, TWO, restore_repeatedly, serve
from zabcheck.reports.text.advice import format_advice
from zabcheck.traces.results.advice import AdviceKind, OmittedTail
from zabcheck.traces.results.status import ProblemKind

pytestmark = pytest.mark.slow

KEPT = (*range(ONE + 1, ONE + 6), TWO + 1)


def serve_without_leader(ensemble, tmp_path, last=ONE + 9):
    """Servers 1 and 2 establish epoch 2, and server 3 stays stopped with the transactions up to ``last``."""
    ensemble.elect(1, 2, 2)
    ensemble.write(TWO + 1, 1, 2)
    for sid in (1, 2):
        ensemble.logs[sid].cannot_reach(3, times=10)
    return ensemble.validate(tmp_path, {1: KEPT, 2: KEPT, 3: range(ONE + 1, last + 1)})


def restart_followers(*, is_wiped):
    """Each start overwrites the server's log."""
    ensemble = serve()
    for sid in (1, 2):
        ensemble.logs[sid].lines.clear()
    ensemble.start(1)
    ensemble.start(2, is_wiped=is_wiped)
    return ensemble


def assert_stays_stopped(outcome):
    assert (outcome.advice.kind, outcome.advice.peers) == (AdviceKind.BACK_UP_BEFORE_START, (3,))
    assert format_advice(outcome.advice).startswith("keep server 3 stopped")
    assert "zabcheck check restart" in format_advice(outcome.advice)
    assert not any(each.advice.changes_server for each in outcome.disruptions if each.is_ongoing)


def test_a_tail_after_an_empty_start_is_a_suspected_loss(tmp_path):
    outcome = serve_without_leader(restart_followers(is_wiped=True), tmp_path)
    (problem,) = outcome.problems
    assert (problem.kind, problem.servers) == (ProblemKind.TAIL_AFTER_EMPTY_START, (3,))
    assert "s2" in problem.at
    assert (outcome.status, outcome.safety) == ("inconclusive", "undecided")
    assert_stays_stopped(outcome)


def test_a_replaced_disk_without_a_tail_is_no_suspected_loss(tmp_path):
    outcome = serve_without_leader(restart_followers(is_wiped=True), tmp_path, ONE + 5)
    assert (outcome.shows_no_fault, [each.kind for each in outcome.problems]) == (
        True,
        [ProblemKind.OVERWRITTEN_LOGS],
    )


def test_the_first_start_of_a_server_loses_no_disk(tmp_path):
    ensemble = serve()
    ensemble.start(1, 2)
    assert [each.kind for each in serve_without_leader(ensemble, tmp_path).problems] == [
        ProblemKind.FULL_RESTART
    ]


def test_votes_before_an_empty_start_show_that_the_tail_was_not_committed(tmp_path):
    ensemble = serve()
    ensemble.look(1, 2)
    ensemble.start(2, is_wiped=True)
    outcome = serve_without_leader(ensemble, tmp_path)
    assert (outcome.status, outcome.holds("P1s")) == ("healthy", True)


def test_the_tail_of_an_undecided_change_is_copied_before_the_start(tmp_path):
    outcome = serve_without_leader(restart_followers(is_wiped=False), tmp_path)
    assert (outcome.shows_no_fault, outcome.advice.tails) == (True, (OmittedTail(3, ONE + 6, ONE + 9, 2),))
    text = format_advice(outcome.advice)
    assert text.startswith("copy the dataDir and any dataLogDir of server 3; then start server 3")
    assert text.endswith("removes proposals 0x100000006 to 0x100000009 from server 3 (omitted by epoch 2)")


def test_a_reported_loss_keeps_the_server_stopped_and_violates_its_change(tmp_path):
    ensemble = serve()
    ensemble.write(ONE + 9, 3, 2)
    ensemble.look(2, 3)
    ensemble.start(1)
    ensemble.start(2, is_wiped=True)
    outcome = serve_without_leader(ensemble, tmp_path)
    (change,) = outcome.leader_changes
    assert (outcome.status, change.verdicts["P1s"].verdict) == ("data loss", "violated")
    assert_stays_stopped(outcome)


def test_a_loss_violates_only_the_later_use_of_an_epoch_number(tmp_path):
    changes = restore_repeatedly(1).validate(tmp_path).leader_changes
    assert [(each.epoch, each.verdicts["P1s"].verdict) for each in changes] == [
        (2, "undecided"),
        (2, "violated"),
    ]


def test_a_server_without_a_supplied_disk_is_copied_after_an_undecided_change(tmp_path):
    ensemble = restart_followers(is_wiped=False)
    ensemble.elect(1, 2, 2)
    for sid in (1, 2):
        ensemble.logs[sid].cannot_reach(3, times=10)
    text = format_advice(ensemble.validate(tmp_path).advice)
    assert text.startswith("copy the dataDir and any dataLogDir of server 3; then start server 3")
    assert text.endswith("the start removes any proposal of server 3 that epoch 2 omits")
