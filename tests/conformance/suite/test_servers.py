"""Apache's servers agree with a trace of their own model, and reject wrong models."""

import json
from contextlib import nullcontext

import pytest

from tests.conformance.suite.__main__ import replay
from tests.conformance.suite.branches import intercept
from tests.conformance.suite.power import follow_inverted, follow_with_switches
from tests.conformance.suite.stored import list_traces, load_run
from tests.real.jars import CHECKSUMS, require_build
from zabcheck.cli.main import main
from zabcheck.conformance.apache.replay import replay_on_apache
from zabcheck.conformance.apache.steps import StepExecutor
from zabcheck.conformance.divergence import DivergenceKind as Kind
from zabcheck.model.zookeeper.catalog.bugs import find_bug

pytestmark = pytest.mark.servers


def load(trace, release):
    return load_run(list_traces(release)[trace], release)


@pytest.mark.parametrize("release", sorted(CHECKSUMS))
def test_a_diff_agrees(release):
    assert replay(list_traces(release)["diff"], release, require_build(release)) == ""


def test_a_trace_that_the_model_cannot_follow_does_not_conform(tmp_path, capsys):
    report = json.loads(list_traces("3.9.6")["diff"].read_text())
    del report["differences"][0]["trace"]["steps"][0]
    (path := tmp_path / "cut.json").write_text(json.dumps(report))
    assert main(["replay", str(path), "--on", "apache", "--jars", str(require_build("3.9.6"))]) == 3
    assert "the stored trace stops early" in capsys.readouterr().out


def test_servers_reject_a_process_exit_of_the_model(tmp_path, monkeypatch):
    run = load("restarted-leader", "3.9.6")
    crashes = [step.instance.name for step in run.path].index("crash")
    monkeypatch.setattr(StepExecutor, "crash", lambda *_: None)  # the server runs on
    monkeypatch.setattr("zabcheck.conformance.apache.replay.CONVERGENCE_TIMEOUT", 3)
    result = replay_on_apache(run.evaluator, run.path, run.states, tmp_path, require_build("3.9.6"))
    assert (result.divergence and result.divergence.kind, result.steps) == (Kind.ROLE, crashes)


@pytest.mark.long_except("3.9.2-3.9.6")
@pytest.mark.parametrize(
    ("model", "servers"),
    [("3.6.4", "3.8.6"), ("3.8.6", "3.6.4"), ("3.9.2", "3.9.6"), ("3.9.6", "3.9.2")],
)
def test_servers_reject_the_model_of_other_switches(model, servers, tmp_path):
    run = load("diff", model)
    result = replay_on_apache(run.evaluator, run.path, run.states, tmp_path, require_build(servers))
    assert result.divergence
    assert run.path[result.steps].instance.name == "learner_continue_sync"


INVERSIONS = {
    "recency": "leader.py record_epoch_ack: if has_later_history(me, epoch, zxid) -> true",
    "earlier-epoch": "learner.py on_leaderinfo: if switches.epoch_files and switches.refuses_earlier_epochs "
    "and (packet.epoch < me.promised_epoch) -> true",
    "designation": "reconfiguration.py commit_configuration: if me.membership and designated != me.sid -> true",
}


@pytest.mark.long_except("ZOOKEEPER-4925")
@pytest.mark.parametrize(
    ("error", "trace", "kind"),
    [
        pytest.param(*case, id=case[0])
        for case in (
            ("recency", "follower-ahead", Kind.CURRENT_EPOCH),
            ("earlier-epoch", "epochs", Kind.ACCEPTED_EPOCH),
            ("designation", "designated-leader", Kind.ALLOWED_TO_COMMIT),
            ("ZOOKEEPER-1154", "follower-ahead", Kind.QUEUED_PACKETS),
            ("ZOOKEEPER-3642", "snap", Kind.LAST_PROCESSED_ZXID),
            ("ZOOKEEPER-4925", "busy-leader", Kind.COMMITTED_LOG),
        )
    ],
)
def test_servers_reject_an_error_at_the_estimated_step(error, trace, kind, tmp_path):
    run, branch = load(trace, "3.9.6"), INVERSIONS.get(error)
    wrong = follow_inverted(run, branch) if branch else follow_with_switches(run, find_bug(error).switches)
    with intercept(branch.__eq__) if branch else nullcontext():
        result = replay_on_apache(wrong.evaluator, wrong.path, wrong.states, tmp_path, require_build("3.9.6"))
    assert (result.divergence and result.divergence.kind, result.steps) == (kind, len(wrong.path) - 1)
