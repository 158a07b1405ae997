"""The status is decided once: neither the order of the rules nor the explanation changes it."""

import time
from contextlib import contextmanager
from functools import cache
from importlib.resources import files
from unittest import mock
from zipfile import ZipFile

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from tests.traces.rules.test_rules import VIOLATIONS
from tests.traces.story import legal
from zabcheck import Limits, validate
from zabcheck.checker.exploration.problem import StopSearch
from zabcheck.traces.diagnosis import explain as stages
from zabcheck.traces.results.status import Status
from zabcheck.traces.rule_engine import Validator

STATUS_BY_RECORDING = {
    "lost-write": Status.DATA_LOSS,
    "returned-write": Status.DIVERGED,
    "discarded-write": Status.HEALTHY,
    "emptied": Status.DATA_LOSS,
    "promised-epoch": Status.OUTAGE,
}


def find_bundled_recording(name):
    return str(files("zabcheck") / "recordings" / f"{name}.zip")


@contextmanager
def shuffled_rules(random):
    create = Validator.__post_init__

    def create_shuffled(validator):
        create(validator)
        random.shuffle(validator.rules)

    with mock.patch.object(Validator, "__post_init__", create_shuffled):
        yield


def get_decision(outcome):
    """Return what the deciding stage sets, without any order."""
    return (
        outcome.status,
        outcome.verdict,
        {(each.property.name, each.verdict, each.checked) for each in outcome.properties},
        {
            (each.property, each.detail, each.doubt_reason, each.fate, each.known_bug)
            for each in outcome.findings
        },
        set(outcome.problems),
    )


@cache
def decide_bundled(name):
    return get_decision(validate(find_bundled_recording(name)))


@pytest.mark.slow
@settings(max_examples=30)
@given(st.lists(st.sampled_from(range(len(VIOLATIONS))), max_size=3, unique=True), st.randoms())
def test_order_of_rules_changes_no_decision_on_several_faults(faults, random):
    story = legal()
    for index in faults:
        try:
            VIOLATIONS[index][2](story)
        except IndexError, KeyError:
            continue  # an earlier fault removed the event that this one changes
    expected = get_decision(story.outcome())
    with shuffled_rules(random):
        assert get_decision(story.outcome()) == expected


@pytest.mark.slow
@pytest.mark.long_cases("lost-write", "returned-write")
@pytest.mark.parametrize("name", STATUS_BY_RECORDING)
@settings(max_examples=4)
@given(random=st.randoms(use_true_random=True))
def test_order_of_rules_changes_no_decision_on_a_recording(name, random):
    expected = decide_bundled(name)
    with shuffled_rules(random):
        assert get_decision(validate(find_bundled_recording(name))) == expected


@pytest.mark.slow
@pytest.mark.parametrize(
    "step",
    [
        *(
            "add_finding_events",
            "add_disruptions",
            "shrink_findings",
            "add_lost_transactions",
        ),
        *("add_root_cause", "find_safe_repair", "find_safe_reset"),
    ],
)
@pytest.mark.parametrize(("name", "status"), STATUS_BY_RECORDING.items())
def test_stopping_the_explanation_changes_no_decision(name, status, step):
    # Outcomes are immutable, so stopping within a step is the same as stopping before it.
    with mock.patch.object(stages, step, side_effect=StopSearch("time limit")):
        outcome = validate(find_bundled_recording(name))
    assert any("time limit" in remark for remark in outcome.remarks)
    assert outcome.status is status
    assert get_decision(outcome) == decide_bundled(name)


@pytest.mark.slow
def test_preempting_the_explanation_changes_no_decision():
    def never_return(*_, **__):
        while True:
            time.sleep(0.01)

    with mock.patch.object(stages, "add_disruptions", never_return):
        outcome = validate(find_bundled_recording("emptied"), limits=Limits(seconds=3))
    assert any("the diagnosis is incomplete" in remark for remark in outcome.remarks)
    assert get_decision(outcome) == decide_bundled("emptied")
    assert not outcome.advice.changes_server


def test_a_capture_alone_shows_the_loss_without_the_explanation(tmp_path):
    with ZipFile(find_bundled_recording("lost-write")) as archive:
        archive.extractall(
            tmp_path, [name for name in archive.namelist() if name.endswith((".pcap", ".cfg"))]
        )
    with mock.patch.object(stages, "shrink_findings", side_effect=StopSearch("time limit")):
        outcome = validate(tmp_path)
    assert not outcome.violates("P1s")
    assert outcome.status is Status.DATA_LOSS


@pytest.mark.slow
@pytest.mark.parametrize("names", [("P1s", "P2"), ("CommittedSurvives", "UncommittedDiscarded")])
def test_a_guarantee_has_its_verdict_under_both_names(names):
    survives, discarded = names
    lost, kept = (validate(find_bundled_recording(name)) for name in ("lost-write", "discarded-write"))
    assert (lost.violates(survives), lost.holds(survives)) == (True, False)
    assert (kept.violates(discarded), kept.holds(discarded), kept.holds(survives)) == (False, True, True)
