"""With the election rule `vote-by-zxid`, an epoch commits a proposal that an earlier epoch has discarded."""

import shutil
from dataclasses import replace

import pytest

from tests.checker.agreement import needs_core
from tests.model.oracle.runs import compare_states
from tests.model.zookeeper.test_remedies import COARSE, Run
from tests.traces.oracle.agreement import get_verdicts
from tests.traces.scripted_logs import ONE, serve
from zabcheck import Options, validate
from zabcheck.checker.counterexample.builder import build_trace
from zabcheck.checker.exploration.query import Query
from zabcheck.cli.main import main
from zabcheck.conformance.in_process.replay import replay_in_process
from zabcheck.model.transaction import Txn, Zxid
from zabcheck.model.zookeeper import model
from zabcheck.traces import jsonl
from zabcheck.traces.step_matching.recorder import export_run

pytestmark = pytest.mark.slow


def run_revival(omitting_epochs, *, with_proposals=False, **bounds):
    """Server 3 alone logs 2.1, misses some epochs, and is elected again."""
    run = Run("vote-by-zxid", crashes=9, partitions=2, epochs=9, **COARSE, **bounds)
    run.take("elect(3, ⟨1, 2, 3⟩)")
    run.settle(1, 2, 3)
    run.take("leader_process_request(3)", "partition(1, 3)", "partition(2, 3)", "crash(3)", "restart(3)")
    for _ in range(omitting_epochs):
        run.settle(1, 2, 3)
        run.take("elect(2, ⟨1, 2⟩)")
        run.settle(1, 2)
        if with_proposals:
            run.take("leader_process_request(2)")
        run.take("crash(1)", "restart(1)", "crash(2)", "restart(2)")
    run.take("heal(1, 3)", "elect(3, ⟨1, 3⟩)")
    run.settle(1, 3)
    return run


@pytest.mark.parametrize("omitting_epochs", [1, 2])
def test_the_guarantee_fails_with_its_sentence(omitting_epochs):
    run = run_revival(omitting_epochs)
    comparison = compare_states(run.stepper.evaluator, run.states)
    assert comparison.list_false_sentences() == ["P2"]
    assert comparison.failed_at == {"P2": comparison.recorder.history.establishments[-1].step}


def test_the_oracle_refutes_a_guarantee_that_covers_only_the_latest_epoch(forget_history):
    forget_history()
    run = run_revival(1)
    comparison = compare_states(run.stepper.evaluator, run.states)
    assert comparison.failed_at == {}
    assert comparison.find_refuted() == {"P2": ("revived", Txn(Zxid(2, 1), 1), 3, 4)}


@pytest.mark.parametrize("omitting_epochs", [pytest.param(1, marks=pytest.mark.long), 2])
def test_validate_reports_it_in_a_recording_of_servers(omitting_epochs, tmp_path):
    run = run_revival(omitting_epochs)
    assert replay_in_process(run.stepper.evaluator, run.path, run.states, tmp_path).agrees
    assert get_verdicts(validate(tmp_path))["P2"] == "violated"


def test_validate_does_not_take_it_for_a_loss(tmp_path):
    """One disk has a later epoch without the proposal, and a quorum of disks has the proposal."""
    run = run_revival(1, with_proposals=True, transactions=3)
    run.take("leader_process_request(3)")
    run.settle(1, 3)
    assert replay_in_process(run.stepper.evaluator, run.path, run.states, tmp_path).agrees
    complete = validate(tmp_path)
    for server in ("s1", "s3"):
        shutil.rmtree(next((tmp_path / server).rglob("recording")))
    for verdicts in map(get_verdicts, (complete, validate(tmp_path))):
        assert verdicts["P2"] == "violated"
        assert verdicts["P1s"] != "violated"


@pytest.mark.parametrize("omitting_epochs", [1, 2])
@pytest.mark.parametrize("is_established", [True, False])
def test_validate_reports_it_in_text_logs_if_an_omitting_epoch_is_established(
    omitting_epochs, is_established, tmp_path
):
    ensemble = serve()
    ensemble.write(ONE + 6, 3)
    for epoch in range(2, 2 + omitting_epochs):
        ensemble.start(1, 2)
        ensemble.elect(2, epoch, 1, completes=is_established)
    ensemble.start(1, 3)
    ensemble.elect(3, 2 + omitting_epochs, 1)
    is_violated = get_verdicts(ensemble.validate(tmp_path))["P2"] == "violated"
    assert is_violated == is_established


@needs_core
def test_validate_reports_it_in_exported_traces(tmp_path):
    paths = [tmp_path / "trace.jsonl", tmp_path / "trace.itf.json"]
    query = ["check", "failover", "--variant", "vote-by-zxid", "--property", "UncommittedDiscarded"]
    assert main([*query, *(f"--export={path}" for path in paths)]) == 1
    assert [get_verdicts(validate(path))["P2"] for path in paths] == ["violated"] * 2


def validate_export(run, length, variants, folder):
    trace = build_trace(run.stepper.evaluator, run.states[: length + 1], run.path[:length])
    scope = replace(run.get_server(1).scope, changed=())
    with (folder / "trace.jsonl").open("wb") as stream:
        jsonl.write(export_run(Query(model, scope, variants, Options()), trace), stream)
    return validate(folder / "trace.jsonl")


@pytest.mark.parametrize(("is_revived", "verdict"), [(True, "violated"), (False, "holds")])
def test_validate_decides_it_in_the_trace_of_a_scripted_run(is_revived, verdict, tmp_path):
    run = run_revival(1)
    length = len(run.path) if is_revived else len(run.path) // 2
    outcome = validate_export(run, length, ("vote-by-zxid",), tmp_path)
    assert (get_verdicts(outcome)["P2"], outcome.not_covered) == (verdict, ())


@pytest.mark.parametrize("logs", [(1,), (1, 2), (1, 3), (2, 3)], ids=str)
@pytest.mark.parametrize("history", ["revived", "truncated", "never omitted"])
def test_validate_reports_it_without_the_log_of_a_leader(logs, history, tmp_path):
    """Server 2 leads the epoch that omits the proposal, and server 3 has the proposal."""
    ensemble = serve()
    ensemble.write(ONE + 6, 3)
    ensemble.start(1, 2)
    ensemble.elect(2, 2, 1, completes=history != "never omitted")
    ensemble.start(1, 3)
    leader, follower = (1, 3) if history == "truncated" else (3, 1)
    ensemble.elect(leader, 3, follower)
    ensemble.logs = {sid: ensemble.logs[sid] for sid in logs}
    is_violated = get_verdicts(ensemble.validate(tmp_path, voters=(1, 2, 3)))["P2"] == "violated"
    assert is_violated == (history == "revived")
