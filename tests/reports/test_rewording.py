"""Rewording a message changes no decision: neither the advice nor the choice of lines in a report."""

from dataclasses import replace
from importlib.resources import files

import pytest

from tests.traces import outages
from zabcheck import validate
from zabcheck.checker.result import StopCause, StopReason
from zabcheck.reports.commands.validate import summarize_outcome
from zabcheck.reports.tty.summary import Field, describe_incomplete
from zabcheck.traces.history.errors import REASON_BY_CAUSE
from zabcheck.traces.results.advice import AdviceKind
from zabcheck.traces.results.incident import ErrorCause
from zabcheck.traces.rules import ack_tracker


def build_sync_timeouts():
    """Return the logs of an ensemble in which server 1 times out in every synchronization."""
    logs = outages.healthy()
    log = logs[1]
    log.start()
    for _ in range(3):
        log.say("QuorumPeer", "FOLLOWING")
        log.say("Learner", "Getting a snapshot from leader 0x100000000")
        log.say(
            "Follower",
            "Exception when following the leader",
            "java.net.SocketTimeoutException: Read timed out",
        )
        log.look()
    return logs


@pytest.mark.parametrize("wording", [None, "reworded", "No space left on device"])
@pytest.mark.parametrize(
    ("build_logs", "cause", "advice"),
    [
        (outages.unresolved, ErrorCause.UNKNOWN_HOST, AdviceKind.FIX_NAME_RESOLUTION),
        (build_sync_timeouts, ErrorCause.SYNC_TIMEOUT, AdviceKind.RAISE_INIT_LIMIT),
    ],
)
def test_advice_depends_on_the_cause_only(build_logs, cause, advice, wording, tmp_path, monkeypatch):
    if wording:
        monkeypatch.setitem(REASON_BY_CAUSE, cause, wording)
    outcome = validate(outages.save(build_logs(), tmp_path / "logs"))
    incident = outcome.incident
    assert (cause, REASON_BY_CAUSE[cause]) in {(error.cause, error.reason) for error in incident.complaints}
    assert outcome.advice.kind is advice


@pytest.mark.slow
def test_summary_restates_findings_only_without_a_lifecycle(monkeypatch):
    monkeypatch.setattr(ack_tracker, "describe_under_replication", lambda *_, **__: "reworded")
    outcome = validate(str(files("zabcheck") / "recordings" / "lost-write.zip"))
    assert "reworded" in outcome.remarks

    summary = summarize_outcome(outcome, ("recording",))
    assert Field("Note", "reworded") not in summary.caveats
    assert not any(outcome.first.observed in field.text for field in (*summary.details, *summary.caveats))

    summary = summarize_outcome(replace(outcome, followed=None), ("recording",))
    assert Field("Note", "reworded") in summary.caveats
    assert Field("Actual", outcome.first.observed) in summary.caveats


def test_interrupt_is_recognized_by_its_cause(monkeypatch, golden):
    interrupted = StopReason(StopCause.INTERRUPTED)
    headline = describe_incomplete("zab", "no violation found", interrupted)
    golden(headline)
    golden(describe_incomplete("zab", "no violation found", replace(interrupted, walks=2, steps=9)))
    monkeypatch.setattr(StopReason, "__str__", lambda _: "reworded")
    assert describe_incomplete("zab", "no violation found", interrupted) == headline
