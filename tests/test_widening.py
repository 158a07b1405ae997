"""The schedules of known bugs on the ensemble of a zoo.cfg."""

from dataclasses import replace
from random import Random

import pytest

from tests.real.jars import require_build
from tests.widening_campaign import Ensemble, check_ensemble, draw_ensemble
from zabcheck.checker import Limits, Options, UsageError
from zabcheck.checker.counterexample.replay import replay_trace
from zabcheck.checks.widened_schedules import SCHEDULES, choose_quorums
from zabcheck.checks.widening import replay_known_bugs
from zabcheck.conformance.apache.replay import replay_counterexample
from zabcheck.model.quorums import Majority
from zabcheck.model.zookeeper import Scope
from zabcheck.model.zookeeper.catalog.releases import RELEASE_SWITCHES, list_release_bugs

TRUNC = "trunc-of-committed"
THREE, FIVE = Ensemble.of_majority(range(1, 4)), Ensemble.of_majority(range(1, 6))
SHAPES = {
    "four voters": Ensemble.of_majority(range(1, 5)),
    "an observer among ids with gaps": Ensemble.of_majority((2, 7, 30, 41, 255), observers=(9,)),
    "server 0": Ensemble.of_majority((0, 1, 2)),
    "weights": Ensemble(({1: 1, 2: 2, 3: 1, 4: 1, 5: 2},)),
    "the highest id has no weight": Ensemble(({1: 1, 2: 1, 3: 1, 4: 0},)),
    "three groups of three": Ensemble(tuple(dict.fromkeys(range(n, n + 3), 1) for n in (1, 4, 7))),
}
# The first release with each set of switches.
DISTINCT_RELEASES = list({switches: name for name, switches in reversed(RELEASE_SWITCHES.items())}.values())


def list_scheduled_bugs(release):
    return [name for name in SCHEDULES if name in {bug.name for bug in list_release_bugs(release)}]


@pytest.mark.slow
@pytest.mark.long_except("fixed", "3.4.6")
@pytest.mark.parametrize("release", DISTINCT_RELEASES)
def test_every_schedule_of_a_release_shows_its_bug(release):
    names, _ = check_ensemble(THREE, release)
    assert names == list_scheduled_bugs(release)


@pytest.mark.slow
@pytest.mark.long_except("server 0")
@pytest.mark.parametrize("shape", SHAPES)
def test_a_committed_write_is_lost(shape):
    names, _ = check_ensemble(SHAPES[shape], "3.9.5")
    assert names[0] == TRUNC


@pytest.mark.slow
@pytest.mark.long_except("8")
@pytest.mark.parametrize("seed", range(10))
def test_a_drawn_ensemble_loses_a_write_unless_every_quorum_needs_one_server(seed):
    ensemble = draw_ensemble(Random(seed))
    names, _ = check_ensemble(ensemble, "3.8.6")
    assert (TRUNC in names) == ensemble.tolerates_any_crash


@pytest.mark.parametrize("voters", range(3, 10))
def test_majorities_share_one_server_or_two(voters):
    quorums = choose_quorums(Majority(frozenset(range(1, voters + 1))))
    assert len(quorums.old) == len(quorums.new) == voters // 2 + 1
    assert len(quorums.shared) == 2 - voters % 2
    assert quorums.leader in set(quorums.old) - set(quorums.new)


@pytest.mark.parametrize("bug", SCHEDULES)
@pytest.mark.parametrize("voters", [4, 5])
def test_a_schedule_is_harmless_in_fixed(bug, voters):
    """Unlike a stored trace, a schedule adapts to the steps that `fixed` takes for NEWLEADER."""
    schedule, quorums = SCHEDULES[bug], choose_quorums(Majority(frozenset(range(1, voters + 1))))
    bounds = schedule.bounds(quorums, RELEASE_SWITCHES["fixed"])
    scope = Scope(servers=voters, release="fixed", discovery="coarse", **bounds)
    run = schedule.run(scope, quorums)
    assert run.steps
    assert not run.is_violated


@pytest.mark.parametrize(
    "ensemble",
    [
        Ensemble.of_majority((1,)),
        Ensemble.of_majority((1, 2), observers=(3,)),
        Ensemble(({1: 0, 2: 0, 3: 0},)),
        Ensemble.of_majority(range(1, 52)),
        Ensemble.of_majority((1, 2, 3), observers=(4, 5, 6, 7)),
    ],
    ids=[
        "one voter",
        "two voters",
        "no quorum",
        "too many voters",
        "too many observers",
    ],
)
def test_an_ensemble_without_a_schedule_yields_nothing(ensemble, tmp_path):
    assert list(replay_known_bugs("3.8.4", ensemble.write(tmp_path))) == []


def test_a_missing_file_is_an_error(tmp_path):
    with pytest.raises(UsageError, match=r"absent\.cfg"):
        next(replay_known_bugs("3.9.5", str(tmp_path / "absent.cfg")))


@pytest.mark.slow
def test_the_result_has_a_cause_and_counts_no_states(tmp_path):
    name, _, result = next(replay_known_bugs("3.9.5", FIVE.write(tmp_path)))
    trace = result.counterexample
    assert [bug.name for bug in result.known_bugs] == [name] == [TRUNC]
    assert [step.name for step in trace.steps if step.fault] == ["learner_time_out(1, 5)", "crash(5)"]
    assert trace.followed.turning_point
    assert (result.distinct_states, result.depth, result.is_exhaustive) == (0, 0, False)


@pytest.mark.slow
def test_a_limit_ends_the_iteration(tmp_path, monkeypatch):
    def never_end(run, quorums):
        while True:
            run.try_take("restart", quorums.leader)

    monkeypatch.setitem(SCHEDULES, TRUNC, replace(SCHEDULES[TRUNC], take_steps=never_end))
    options = Options(limits=Limits(seconds=0.01))
    assert list(replay_known_bugs("3.9.5", THREE.write(tmp_path), options)) == []


@pytest.mark.slow
def test_a_voter_that_every_quorum_needs_cannot_rejoin_to_be_truncated():
    names, _ = check_ensemble(Ensemble(({1: 5, 2: 1, 3: 1},)), "3.8.4")
    assert TRUNC not in names
    assert "ZOOKEEPER-4646" in names


@pytest.mark.servers
def test_five_apache_servers_lose_the_write(tmp_path):
    jars = require_build("3.10.0")
    _, query, result = next(replay_known_bugs("3.10.0", FIVE.write(tmp_path)))
    run = replay_trace(query.model, query.varied_scope, result.counterexample)
    (folder := tmp_path / "servers").mkdir()
    replayed = replay_counterexample(run.evaluator, run.path, run.states, folder, jars, run.result.trace)
    assert replayed.divergence is None
    (fate,) = replayed.clients
    assert fate.endswith("was acknowledged to the client; after recovery, no server has the znode")
