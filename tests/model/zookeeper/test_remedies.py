"""Schedules and searches that distinguish the remedies of release ``fixed`` from plausible but wrong ones."""

from __future__ import annotations

import pytest

from tests.verdicts import ignore_vacuity
from zabcheck import validate
from zabcheck.checker import Limits, Options, check
from zabcheck.checker.evaluation.evaluator import PathStep
from zabcheck.checker.stepping.stepper import Stepper
from zabcheck.conformance.in_process.replay import replay_in_process
from zabcheck.model import shipped
from zabcheck.model.zookeeper import Scope, model
from zabcheck.model.zookeeper.protocol import election, leader
from zabcheck.model.zookeeper.state.server import Phase

COARSE = {"grain": "coarse", "discovery": "coarse"}
# Transitions that a schedule takes only by name.
DECISIONS = {"elect", "join", "restart", "heal", "leader_process_request", "leader_process_reconfig"}
DECISIONS |= {"leader_lose_quorum", "adopt_configuration"}


class Run:
    """One run of release ``fixed``, built from named steps and from stretches without faults."""

    def __init__(self, *variants: str, **bounds) -> None:
        self.stepper = Stepper(model, Scope(**{"release": "fixed"} | bounds), variants=variants)
        self.path, self.states = [], [self.stepper.initial[0]]

    def take(self, *steps: str) -> None:
        for step in steps:
            assert self._advance(self.stepper.resolve_step(step)), f"{step} is not enabled"

    def settle(self, *sids: int) -> None:
        """Deliver packets and run threads among ``sids`` until none is left."""
        instances = [
            instance
            for instance in self.stepper.evaluator.selection.transitions
            if instance.name not in DECISIONS and not model.transitions[instance.name].fault
            if set(instance.arguments) <= set(sids)
        ]
        while self._advance(instances):
            pass

    def _advance(self, instances) -> bool:
        """Take the first enabled instance, if any, with its last choice: SNAP rather than the txn log."""
        for instance in instances:
            if successors := list(self.stepper.evaluator.successors(self.states[-1], instance)):
                choices, state = successors[-1]
                self.path.append(PathStep(instance, choices))
                self.states.append(state)
                return True
        return False

    def get_server(self, sid: int):
        return self.stepper.evaluator.load_proxy(self.states[-1]).servers[sid]

    def list_zxids(self, sid: int) -> tuple[list[str], list[str]]:
        """Return the zxids in a server's tree and on its disk."""
        me = self.get_server(sid)
        return [str(txn.zxid) for txn in me.tree.log], [str(txn.zxid) for txn in me.disk.log]


def run_trunc_below_snapshot(*variants: str) -> Run:
    """Observer 4 has the committed 2.1 only in a snapshot that also has 2.2, and joins an epoch without 2.2."""
    run = Run(*variants, storage="fine", observers=1, transactions=2, window=1, crashes=2, epochs=5, **COARSE)
    run.take("elect(3, ⟨1, 2, 3⟩)")
    run.settle(1, 2, 3)
    run.take("leader_process_request(3)")
    run.settle(1, 2, 3)
    run.take("leader_process_request(3)", "crash(3)", "restart(3)")
    run.settle(1, 2, 3)
    run.take("elect(3, ⟨2, 3⟩)", "join(4, 3)")
    run.settle(3, 4)
    files = run.get_server(4).disk.value.files
    assert (str(files.snapshot_zxid), str(files.records.zxid)) == ("2.2", "1.1")
    run.take("crash(3)")
    run.settle(1, 2, 3, 4)
    run.take("elect(2, ⟨1, 2⟩)")
    run.settle(1, 2)
    run.take("join(4, 2)")
    run.settle(1, 2, 4)
    assert run.get_server(4).phase is Phase.BROADCAST
    return run


@pytest.mark.slow
def test_snap_replaces_a_snapshot_that_has_a_discarded_write() -> None:
    assert run_trunc_below_snapshot().list_zxids(4) == (["1.1", "2.1"], ["1.1", "2.1"])


@pytest.mark.slow
def test_reference_servers_replace_the_snapshot_in_their_files(tmp_path) -> None:
    run = run_trunc_below_snapshot()
    replayed = replay_in_process(run.stepper.evaluator, run.path, run.states, tmp_path)
    assert (replayed.difference, replayed.agrees, replayed.steps) == ("", True, len(run.path))
    assert validate(tmp_path).verdict == "conforms"


@pytest.mark.slow
def test_trunc_leaves_a_discarded_write_in_the_snapshot() -> None:
    assert run_trunc_below_snapshot("ZOOKEEPER-1549").list_zxids(4)[1] == ["1.1", "2.1", "2.2"]


@pytest.mark.slow
def test_deleting_later_snapshots_on_trunc_loses_a_committed_write(monkeypatch) -> None:
    monkeypatch.setattr(leader, "avoid_trunc_of_snapshot", lambda _me, plan, _snapshot: plan)
    assert run_trunc_below_snapshot().list_zxids(4) == (["1.1"], ["1.1"])


@pytest.mark.slow
def test_delaying_the_snapshot_of_a_new_leader_does_not_help() -> None:
    """ZOOKEEPER-1558 did this in 3.4.6."""
    assert "2.2" in run_trunc_below_snapshot("ZOOKEEPER-1549", "saves-before-leading=no").list_zxids(4)[1]


def test_late_follower_activates_the_committed_change_and_not_the_pending_one() -> None:
    """Server 1 receives the first change in a DIFF, and NEWLEADER names only the second."""
    run = Run(reconfigurations=2, change="weight", transactions=0, grain="coarse")
    run.take("elect(3, ⟨1, 2, 3⟩)")
    run.settle(2, 3)
    run.take("leader_process_reconfig(3, weight 2)")
    run.settle(2, 3)
    run.take("leader_process_reconfig(3, weight 3)")
    run.settle(1, 3)
    me = run.get_server(1)
    assert me.phase is Phase.BROADCAST
    assert [str(config.version) for config in me.configurations] == ["2.1", "2.2"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("change", "crashes"),
    [
        ("role", 0),
        pytest.param("role", 1, marks=pytest.mark.long),
        pytest.param("remove", 1, marks=pytest.mark.long),
    ],
)
def test_two_changes_are_safe(change: str, crashes: int) -> None:
    scope = {"release": "fixed", "reconfigurations": 2, "transactions": 0, **COARSE}
    assert ignore_vacuity(check(model, scope | {"change": change, "crashes": crashes})) == "holds"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("release", "change", "verdict"),
    [("3.9.5", "remove", "violated"), ("fixed", "remove", "holds"), ("3.9.5", "role", "holds")],
)
def test_leader_of_two_can_be_demoted_but_not_removed(release: str, change: str, verdict: str) -> None:
    """``zabcheck quorum`` advises the demotion."""
    scope = {"release": release, "servers": 2, "reconfigurations": 1, "change": change, "transactions": 0}
    assert check(model, scope | COARSE, Options(("ChangeEnds",))).verdict == verdict


@pytest.mark.slow
@pytest.mark.parametrize("second_fault", ["crash(2)", "partition(1, 2)"])
@pytest.mark.parametrize("release", ["3.9.5", "fixed"])
def test_server_that_accepted_a_later_epoch_joins_only_with_the_remedy(
    release: str, second_fault: str, tmp_path
) -> None:
    """The bug epoch-strands-server: server 2 twice chooses an epoch that no other server accepts."""
    run = Run(release=release, crashes=2, partitions=1, transactions=0, grain="coarse")
    choose_epoch = ("elect(2, ⟨1, 2⟩)", "connect(1, 2)", "leader_process_followerinfo(2, 1)")
    run.take(*choose_epoch, "crash(2)", "restart(2)", "learner_notice_end(1, 2)")
    run.take(*choose_epoch, second_fault, "learner_notice_end(1, 2)", "elect(3, ⟨1, 3⟩)")
    run.settle(1, 3)
    if second_fault == "crash(2)":
        run.take("restart(2)")
    else:
        run.take("leader_notice_end(2, 1)", "leader_lose_quorum(2)", "heal(1, 2)")
    run.take("join(2, 3)")
    run.settle(1, 2, 3)
    me = run.get_server(2)
    if release == "fixed":
        run.take("elect(3, ⟨1, 3⟩)")  # a quorum without server 2 also chooses a later epoch
        run.settle(1, 3)
        run.take("join(2, 3)")
        run.settle(1, 2, 3)
        assert (run.get_server(2).phase, run.get_server(3).epoch) == (Phase.BROADCAST, 4)
    else:
        assert (me.phase, me.accepted_epoch, run.get_server(3).epoch) == (Phase.ELECTION, 3, 2)
    replayed = replay_in_process(run.stepper.evaluator, run.path, run.states, tmp_path)
    assert (replayed.difference, replayed.steps) == ("", len(run.path))
    assert validate(tmp_path).verdict == "conforms"


@pytest.mark.slow
def test_leader_can_time_out_while_it_refuses_servers_with_a_later_configuration() -> None:
    """Their endless attempts to connect must not postpone the timeout, or RecoversEventually fails."""
    run = Run(reconfigurations=1, change="replace", transactions=0, crashes=2, **COARSE)
    run.take("elect(3, ⟨1, 2, 3⟩)", "adopt_configuration(4, 3)", "join(4, 3)")
    run.settle(1, 2, 3, 4)
    run.take("leader_process_reconfig(3, replace 3 by 4)")
    run.take(*(f"learner_process_proposal({sid}, 3)" for sid in (1, 4)))
    run.take("leader_process_ack(3, 1)", "leader_process_ack(3, 4)", "crash(3)")
    run.settle(1, 2, 3, 4)
    run.take("elect(1, ⟨1, 2, 4⟩)", "crash(2)", "restart(2)", "restart(3)", "adopt_configuration(2, 3)")
    run.settle(1, 2, 3, 4)
    run.take("join(2, 1)")
    assert run.get_server(2).configuration.version > run.get_server(1).configuration.version
    run.take("leader_lose_quorum(1)")


@pytest.mark.slow
def test_a_snap_in_place_of_trunc_can_be_followed_by_a_proposal_that_is_still_on_disk() -> None:
    """Server 3 snapshots an outstanding proposal when it is elected, and then rejoins the old leader."""
    bounds = {"election": "abstract", "liveness": "off", "timeouts": 1, "storage": "fine"}
    options = Options(properties=("ProposalConsistent",), limits=Limits(depth=18))
    result = check(shipped("failover"), bounds, options)
    assert (result.counterexample, result.depth) == (None, 18)


def run_vote_for_removed_server():
    """During a rolling restart, the only remaining voter sends observer 3 a vote for the removed one."""
    bounds = {"servers": 2, "observers": 1, "history": 0, "election": "fine"}
    run = Run(reconfigurations=1, change="remove", change_by="restart", **bounds, **COARSE)
    run.take("edit_server_list(remove 2)", "restart_with_list(3)", "process_notification(1, 2)")
    run.take("finalize_election(1)", "learner_find_no_leader(1, 2)", "process_notification(2, 1)")
    run.take("restart(3)", "process_notification(1, 2)", "process_notification(1, 3)")
    run.take("process_notification(3, 1)")
    return run


@pytest.mark.slow
def test_an_observer_does_not_count_a_vote_for_a_removed_server(monkeypatch):
    assert not run_vote_for_removed_server().get_server(3).finalizing
    monkeypatch.setattr(election, "IGNORED_VOTE", election.NULL_VOTE)  # the observer's own vote
    assert run_vote_for_removed_server().get_server(3).finalizing
