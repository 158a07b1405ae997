"""The bounds and runs that ``zabcheck conform`` draws."""

from random import Random

import pytest

from tests.conformance.apache import runs
from zabcheck.cli.checking import conform
from zabcheck.conformance.apache import host_aliases, random_source
from zabcheck.conformance.apache.random_source import RandomRunSource, draw_bounds
from zabcheck.conformance.apache.replay import write_initial_disks
from zabcheck.conformance.expansion import expand_run
from zabcheck.implementation.errors import ServerError
from zabcheck.model.zookeeper import Scope
from zabcheck.model.zookeeper.ensemble import make_cold_disks


def draw_scopes(reconfigurations):
    return [Scope(**draw_bounds(Random(seed), reconfigurations)) for seed in range(200)]


def build_evaluator(bounds):
    return conform.make_evaluator(bounds, lambda: None)


def test_bounds_include_empty_logs_several_writes_and_reconfigurations():
    scopes = draw_scopes(None)
    assert {scope.history for scope in scopes} >= {0, 1}
    assert {scope.transactions for scope in scopes} >= {1, 4}
    assert {scope.reconfigurations for scope in scopes} >= {0, 1, 2}
    assert {scope.election for scope in scopes} == {"coarse", "fine"}


@pytest.mark.parametrize("bound", [0, 1, 7])
def test_a_given_bound_on_reconfigurations_applies_to_every_run(bound):
    assert {scope.reconfigurations for scope in draw_scopes(bound)} == {bound}


def collect_reconfigurations(monkeypatch, release):
    """Return the bounds on membership changes in the first runs of ``conform``."""

    def list_bounds(_args, generate_runs, *_):
        return {run.evaluator.scope.reconfigurations for _, run in generate_runs(lambda: None)}

    monkeypatch.setattr(conform, "run_campaign", list_bounds)
    return conform.run(["--release", release, "--walks", "2", "--steps", "1"])


@pytest.mark.parametrize(("release", "has_reconfig"), [("3.9.6", True), ("3.4.14", False)])
def test_conform_draws_reconfigurations_if_the_release_has_them(monkeypatch, release, has_reconfig):
    monkeypatch.setattr(host_aliases, "require_proxy_host", lambda: None)
    assert any(collect_reconfigurations(monkeypatch, release)) is has_reconfig


def test_conform_draws_no_reconfigurations_on_a_host_without_the_proxy_address(monkeypatch, capsys):
    def refuse():
        raise ServerError("the address is missing")

    monkeypatch.setattr(host_aliases, "require_proxy_host", refuse)
    assert collect_reconfigurations(monkeypatch, "3.9.6") == {0}
    assert "no membership changes, because the address is missing" in capsys.readouterr().err


@pytest.mark.parametrize("seed", range(4))
def test_a_run_depends_only_on_its_seed_and_needs_no_expansion(seed):
    run, again = (RandomRunSource(20, None).draw(seed, build_evaluator) for _ in range(2))
    assert [str(step.instance) for step in run.path] == [str(step.instance) for step in again.path]
    assert 0 < len(run.path) <= 20
    assert expand_run(run.evaluator, run.path, run.states).expansion is None


def test_a_run_that_enters_a_deviation_even_after_its_last_step_is_drawn_again(monkeypatch):
    deviating, kept = runs.observer_misses_reconfig("3.9.6"), runs.join_after_write("3.9.6")
    drawn = iter([deviating.truncate(len(deviating.path) - 1), kept])
    monkeypatch.setattr(random_source, "generate_run", lambda *_: next(drawn))
    source = RandomRunSource(100, None)
    assert source.draw(0, build_evaluator) is kept
    assert source.redrawn == ["a learner refuses a gap in the zxids"]


def test_an_idle_run_has_delivered_the_write_and_started_no_election():
    run = runs.join_after_write("3.9.6").run_until_idle()
    assert {str(me.tree.zxid) for me in run.evaluator.load_proxy(run.states[-1]).servers.values()} == {"2.1"}
    assert run.truncate(0).run_until_idle().path == ()


def test_no_run_has_a_reconfig_whose_quorum_needs_a_disconnected_follower():
    script = runs.start("3.9.6", reconfigurations=1, change="remove")
    runs.settle_after_each(script, "elect(3, (2, 3))")
    script.take("learner_time_out(2, 3)", "leader_process_reconfig(3, remove 1)")
    run = runs.finish(script)
    assert run.remove_steps(0, 0).path == run.path[:-1]


def test_an_absent_voter_gets_a_disk_with_the_fine_election(tmp_path):
    scope = Scope(absent=1, election="fine", storage="fine")
    write_initial_disks(scope, tmp_path, make_cold_disks(scope))
    assert len(list(tmp_path.glob("s*/data/version-2/currentEpoch"))) == 3
