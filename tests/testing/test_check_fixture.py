"""The assertions of the ``zabcheck`` fixture, and their failure messages."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

import pytest

from tests.checker.agreement import mask_line_numbers
from tests.cli.masking import mask_measurements
from tests.model import two_phase_commit
from zabcheck.checker import native_available
from zabcheck.testing.check_fixture import CheckFixture
from zabcheck.testing.recording_fixture import RecordingFixture

HERE = Path(__file__).parent
STEPS = ("prepare(rm3)", "choose_to_abort(rm2)", "hear_prepared(rm3)", "decide_commit()", "hear_commit(rm3)")


@pytest.fixture
def check_model(request: pytest.FixtureRequest) -> CheckFixture:
    return CheckFixture(HERE, request.node)


def get_message(caught: pytest.ExceptionInfo[BaseException]) -> str:
    assert isinstance(caught.value, pytest.fail.Exception)
    assert caught.value.pytrace is False
    return str(caught.value)


def mask_location(message: str) -> str:
    """Remove the directory and line of the failed assertion, which depend on the working directory and on edits."""
    return re.sub(r"\S*test_check_fixture\.py:\d+", "test_check_fixture.py:N", message)


FAILED = pytest.fail.Exception


@pytest.mark.parametrize(
    "model",
    [
        "../model/two_phase_commit.py",
        Path("../model/two_phase_commit.py"),
        two_phase_commit,
        two_phase_commit.model,
    ],
)
def test_accepts_a_model_by_path_module_or_object(check_model: CheckFixture, model: object) -> None:
    assert check_model(model, rms=2).holds().scope == {"rms": 2}  # type: ignore[arg-type]


@pytest.mark.slow
def test_accepts_a_model_name_with_command_line_options(check_model: CheckFixture) -> None:
    claims = check_model(
        "zab", servers=2, transactions=1, variant=["leader-keeps-its-history"], no_liveness=True, workers=1
    )
    assert claims.holds().variants == ("leader-keeps-its-history",)


@pytest.mark.slow
def test_failure_shows_the_counterexample(golden: Any, check_model: CheckFixture) -> None:
    with pytest.raises(FAILED) as caught:
        check_model(two_phase_commit, variant="hasty").holds()
    text = get_message(caught)
    assert "test_check_fixture.py:" in text.splitlines()[1]
    golden(mask_location(text))


@pytest.mark.slow
def test_violated_by_fails_unless_the_property_is_violated(golden: Any, check_model: CheckFixture) -> None:
    assert check_model(two_phase_commit, variant="hasty").violated_by("consistent").verdict == "violated"
    with pytest.raises(FAILED) as caught:
        check_model(two_phase_commit).violated_by("consistent")
    golden(mask_location(get_message(caught)))


@pytest.mark.slow
def test_reaches_fails_unless_the_goal_is_reached(golden: Any, check_model: CheckFixture) -> None:
    assert check_model(two_phase_commit).reaches("all_committed").witness
    with pytest.raises(FAILED) as caught:
        check_model("zab", servers=2, transactions=1, epochs=1).reaches("TwoEpochsEstablished")
    golden(get_message(caught).splitlines()[0])


@pytest.mark.slow
@pytest.mark.skipif(not native_available(), reason="the interpreted engine stops at a different state count")
def test_incomplete_search_fails_as_undecided(golden: Any, check_model: CheckFixture) -> None:
    few = check_model(two_phase_commit, max_states=10)
    for claim in (few.holds, lambda: few.violated_by("consistent"), lambda: few.reaches("all_committed")):
        with pytest.raises(FAILED) as caught:
            claim()
        golden(get_message(caught).splitlines()[0])


@pytest.mark.parametrize(
    ("model", "options"),
    [
        ("zab", {"sevrers": 3}),
        ("zab", {"servers": "many"}),
        ("zab", {"json": "x.json"}),
        ("zba", {}),
        ("./nothing.py", {}),
        ("zab", {"variant": "nonsense"}),
        ("zookeeper", {"quorum": "nothing.cfg"}),
    ],
)
def test_usage_error_fails_with_one_line(
    check_model: CheckFixture, model: str, options: dict[str, object], golden
) -> None:
    with pytest.raises(FAILED) as caught:
        check_model(model, **options).holds()
    golden(mask_location(get_message(caught)))
    assert "\n" not in get_message(caught)


def test_violating_schedule_passes_violates_and_fails_keeps(golden: Any, check_model: CheckFixture) -> None:
    bad = check_model(two_phase_commit, variant="hasty").along(*STEPS)
    bad.violates("consistent")
    with pytest.raises(FAILED) as caught:
        bad.keeps("consistent")
    golden(mask_location(get_message(caught)))


@pytest.mark.slow
def test_blocked_schedule_reports_the_false_guard(
    golden: Any, check_model: CheckFixture, request: pytest.FixtureRequest
) -> None:
    good = check_model(two_phase_commit).along(*STEPS)
    good.keeps("consistent")
    (section,) = (text for _, name, text in request.node._report_sections if name == "zabcheck")  # noqa: SLF001
    golden(mask_line_numbers(section))
    with pytest.raises(FAILED) as caught:
        good.violates("consistent")
    golden(mask_location(get_message(caught)))


BLOCKED = STEPS[::-1]


@pytest.mark.slow
def test_a_blocked_schedule_searches_by_default(check_model):
    schedule = check_model(two_phase_commit, variant="hasty").along(*BLOCKED)
    with pytest.raises(FAILED, match=r"actual: .* violates consistent"):
        schedule.keeps("consistent")
    schedule.violates("consistent")


@pytest.mark.slow
@pytest.mark.parametrize("steps", [BLOCKED, STEPS[:2], STEPS])
def test_a_requested_search_decides_the_whole_scope(check_model, steps, golden):
    broken = check_model(two_phase_commit, variant="hasty").along(*steps, search=True)
    fixed = check_model(two_phase_commit).along(*steps, search=True)
    broken.violates("consistent")
    fixed.keeps("consistent")
    for claim in (broken.keeps, fixed.violates):
        with pytest.raises(FAILED) as caught:
            claim("consistent")
        golden(get_message(caught).splitlines()[0])


@pytest.mark.slow
@pytest.mark.parametrize("claim", ["keeps", "violates"])
def test_a_search_that_reaches_a_limit_fails(check_model, claim, golden):
    schedule = check_model(two_phase_commit, variant="hasty", max_depth=2).along(*BLOCKED, search=True)
    with pytest.raises(FAILED) as caught:
        getattr(schedule, claim)("consistent")
    golden(mask_measurements(mask_location(get_message(caught))))


def test_harmless_schedule_passes_keeps_and_fails_violates(golden: Any, check_model: CheckFixture) -> None:
    short = check_model(two_phase_commit, variant="hasty").along(*STEPS[:4])
    short.keeps("consistent")
    with pytest.raises(FAILED) as caught:
        short.violates("consistent")
    golden(mask_location(get_message(caught)))


@pytest.mark.slow
def test_schedule_rejects_an_unknown_step_property_or_initial_state(
    check_model: CheckFixture, golden
) -> None:
    for claim in (
        lambda: check_model(two_phase_commit).along(*STEPS, "prepare(rm9)").keeps("consistent"),
        lambda: check_model(two_phase_commit).along(*STEPS).keeps("nonsense"),
        lambda: check_model(two_phase_commit).along(*STEPS, initial=1),
    ):
        with pytest.raises(FAILED) as caught:
            claim()
        golden(mask_location(get_message(caught)))


def test_unreadable_recording_is_reported_at_the_assertion(tmp_path):
    with pytest.raises(FAILED) as caught:
        RecordingFixture(tmp_path / "missing", {}).conforms()
    assert mask_location(get_message(caught)).startswith("test_check_fixture.py:N: ")


@pytest.mark.slow
def test_rejected_trace_of_a_model_is_described_in_terms_of_the_model(tmp_path):
    trace = tmp_path / "t.jsonl"
    trace.write_text('{"action": "write", "args": [1, "apple"]}\n{"action": "elect", "args": [1]}\n')
    model = HERE.parent / "traces/step_matching/kv_model.py"
    with pytest.raises(FAILED) as caught:
        RecordingFixture(trace, {"model": model}).conforms()
    message = get_message(caught)
    assert message.startswith("expected the recording to conform to the model;")
    assert "\nReason: write(" in message
