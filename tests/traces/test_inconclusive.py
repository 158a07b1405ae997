"""An inconclusive outcome gives its reason both as text and as a cause with fields."""

from dataclasses import replace

import pytest

from tests.traces import outages
from tests.traces.story import legal
from zabcheck.traces.decide.recording import add_ingest_remarks, merge_outcomes
from zabcheck.traces.event import Damaged, Looking
from zabcheck.traces.ingest.opening import open_recording
from zabcheck.traces.membership.members import build_recorded_ensemble
from zabcheck.traces.results.details.doubts import NoServerLog, SequenceGap
from zabcheck.traces.results.outcome import InconclusiveCause, InconclusiveReason
from zabcheck.traces.rule_engine import Validator


def build_outcome(events, unfinished=None):
    validator = Validator(build_recorded_ensemble(frozenset({1, 2, 3}), release="3.8.0"))
    validator.feed(events)
    return validator.build_outcome(unfinished)


def assert_inconclusive(outcome, reason):
    assert (outcome.verdict, outcome.inconclusive_reason, outcome.reason) == (
        "inconclusive",
        reason,
        str(reason),
    )


def test_conforming_outcome_has_no_inconclusive_reason():
    outcome = legal().outcome()
    assert (outcome.verdict, outcome.inconclusive_reason) == ("conforms", None)


def test_empty_recording_has_no_evidence():
    assert_inconclusive(build_outcome([]), InconclusiveReason(InconclusiveCause.NO_EVIDENCE))


@pytest.mark.slow
def test_reason_of_an_unfinished_view_survives_merging():
    outcome = merge_outcomes([legal().outcome(), build_outcome(legal().events(), "stopped")])
    assert_inconclusive(outcome, InconclusiveReason(InconclusiveCause.UNFINISHED, detail="stopped"))


def test_sequence_gap_is_inconclusive():
    outcome = build_outcome([*legal().events(), Looking(track="s1/2/log", seq=2, server=1)])
    gap = SequenceGap("s1/2/log", 2, 0)
    assert_inconclusive(outcome, InconclusiveReason(InconclusiveCause.SEQUENCE_GAP, doubt=gap))


def test_damaged_file_is_inconclusive():
    outcome = build_outcome(
        [*legal().events(), Damaged(track="s1/2/disk", seq=0, server=1, what="log.1: bad")]
    )
    assert_inconclusive(outcome, InconclusiveReason(InconclusiveCause.DAMAGED_FILE))


@pytest.mark.slow
def test_read_error_is_inconclusive(tmp_path):
    recording = open_recording([str(outages.write("healthy", tmp_path))])
    outcome = add_ingest_remarks(replace(recording, read_errors=("unreadable",)), legal().outcome())
    assert_inconclusive(outcome, InconclusiveReason(InconclusiveCause.UNREADABLE_INPUT))


@pytest.mark.parametrize("cause", InconclusiveCause, ids=lambda cause: cause.name)
def test_every_cause_has_text(cause, golden):
    golden(InconclusiveReason(cause, "VoteOrder", NoServerLog(2), "<detail>"))
