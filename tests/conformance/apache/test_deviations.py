"""Finding the known deviations in a run. ``test_replay_apache`` shows that real servers diverge in each."""

import pytest

from tests.conformance.apache import runs
from zabcheck.conformance.apache.deviations import find_deviation


@pytest.mark.parametrize(
    ("build", "release", "step", "words"),
    [
        (runs.observer_misses_reconfig, "3.9.6", "observer_process_inform(4, 3)", "refuses a gap"),
        (runs.stale_sync_mode, "3.9.6", "learner_time_out(3, 1)", "earlier SNAP"),
        (runs.replace_log_file, "3.9.6", "log_thread_write(1)", "replaces one of the same name"),
        (runs.close_before_deferred_acks, "3.8.7", "learner_continue_sync(1)", "while it acknowledges"),
    ],
)
def test_finds_the_step_that_enters_a_deviation(build, release, step, words):
    run = build(release)
    index, description = find_deviation(run)
    assert (str(run.path[index].instance), words in description) == (step, True)
    assert find_deviation(run.truncate(index)) is None


@pytest.mark.slow
@pytest.mark.parametrize(
    ("build", "release"),
    [
        (runs.join_after_write, "3.8.7"),
        (runs.lose_snap, "3.9.6"),
        (runs.ack_of_removed_voter, "3.9.6"),
        (runs.observer_misses_reconfig, "3.9.3"),
        (runs.former_observer_leads, "3.8.7"),
        (runs.close_before_deferred_acks, "3.9.6"),
    ],
)
def test_finds_none_in_a_run_that_real_servers_follow(build, release):
    assert find_deviation(build(release).run_until_idle()) is None
