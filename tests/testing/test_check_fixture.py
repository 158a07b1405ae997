"""The words of a claim when it is met and when it is not."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.model import two_phase_commit
from zabcheck.checker import native_available
from zabcheck.testing.check_fixture import CheckFixture

HERE = Path(__file__).parent
STEPS = ("prepare(rm3)", "choose_to_abort(rm2)", "hear_prepared(rm3)", "decide_commit()", "hear_commit(rm3)")


@pytest.fixture
def ask(request: pytest.FixtureRequest) -> CheckFixture:
    return CheckFixture(HERE, request.node)


def failure(caught: pytest.ExceptionInfo[BaseException]) -> str:
    assert isinstance(caught.value, pytest.fail.Exception)
    assert caught.value.pytrace is False
    return str(caught.value)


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
def test_models_by_path_module_and_object(ask: CheckFixture, model: object) -> None:
    assert ask(model, rms=2).holds().scope == {"rms": 2}  # type: ignore[arg-type]


def test_a_model_by_name_with_words_and_lists(ask: CheckFixture) -> None:
    claims = ask("zab", servers=2, variant=["leader-keeps-its-history"], no_liveness=True, workers=1)
    assert claims.holds().variants == ("leader-keeps-its-history",)


def test_a_violation_shows_the_run(ask: CheckFixture) -> None:
    with pytest.raises(FAILED) as caught:
        ask(two_phase_commit, variant="hasty").holds()
    text = failure(caught)
    assert "test_check_fixture.py:" in text.splitlines()[1]
    assert "it does not hold: two-phase-commit with hasty breaks consistent: No manager has committed" in text
    assert "4. decide_commit()  <- here it goes wrong" in text
    assert "has committed" in text


def test_violated_by(ask: CheckFixture) -> None:
    assert ask(two_phase_commit, variant="hasty").violated_by("consistent").verdict == "violated"
    with pytest.raises(FAILED) as caught:
        ask(two_phase_commit).violated_by("consistent")
    assert "it does not violate consistent: two-phase-commit keeps consistent" in failure(caught)


def test_reaches(ask: CheckFixture) -> None:
    assert ask(two_phase_commit).reaches("all_committed").witness
    with pytest.raises(FAILED) as caught:
        ask("zab", servers=2, transactions=1, epochs=1).reaches("TwoEpochsEstablished")
    assert "it does not reach TwoEpochsEstablished" in failure(caught)


@pytest.mark.skipif(not native_available(), reason="the limit of the interpreted engine is another")
def test_unfinished_is_a_failure_that_says_so(ask: CheckFixture) -> None:
    few = ask(two_phase_commit, max_states=10)
    with pytest.raises(FAILED, match=r"not decided whether it does hold: .* but the limit of") as caught:
        few.holds()
    with pytest.raises(FAILED, match=r"not decided whether it does violate consistent: .* but the limit of"):
        few.violated_by("consistent")
    with pytest.raises(FAILED, match=r"not decided whether it does reach all_committed: .* but the limit of"):
        few.reaches("all_committed")
    failure(caught)


@pytest.mark.parametrize(
    ("model", "options", "said"),
    [
        ("zab", {"sevrers": 3}, "unknown option --sevrers, did you mean --servers?"),
        ("zab", {"servers": "many"}, "servers"),
        ("zab", {"json": "x.json"}, "check() takes no json"),
        ("zba", {}, "unknown model zba, did you mean zab?"),
        ("./nothing.py", {}, "cannot read"),
        ("zab", {"variant": "nonsense"}, "no variant nonsense"),
        ("zookeeper", {"quorum": "nothing.cfg"}, str(HERE / "nothing.cfg")),
    ],
)
def test_mistakes_are_a_line(ask: CheckFixture, model: str, options: dict[str, object], said: str) -> None:
    with pytest.raises(FAILED) as caught:
        ask(model, **options).holds()
    assert said in failure(caught)
    assert "\n" not in failure(caught)


def test_a_schedule_that_violates(ask: CheckFixture) -> None:
    bad = ask(two_phase_commit, variant="hasty").along(*STEPS)
    bad.violates("consistent")
    with pytest.raises(FAILED) as caught:
        bad.keeps("consistent")
    assert "it does not keep consistent: after step 5, consistent is false for a = rm3" in failure(caught)


def test_a_schedule_that_is_not_possible_any_more(ask: CheckFixture, request: pytest.FixtureRequest) -> None:
    good = ask(two_phase_commit).along(*STEPS)
    good.keeps("consistent")
    (section,) = (text for _, name, text in request.node._report_sections if name == "zabcheck")  # noqa: SLF001
    assert "step 4 of 5 is not possible any more: decide_commit(): require(promised" in section
    with pytest.raises(FAILED) as caught:
        good.violates("consistent")
    assert "it does not violate consistent: two-phase-commit keeps consistent" in failure(caught)


BLOCKED = STEPS[::-1]


def test_a_blocked_schedule_searches_by_default_only_for_violates(ask):
    schedule = ask(two_phase_commit, variant="hasty").along(*BLOCKED)
    schedule.keeps("consistent")
    schedule.violates("consistent")


@pytest.mark.parametrize("steps", [BLOCKED, STEPS[:2], STEPS])
def test_a_requested_search_decides_the_whole_scope(ask, steps):
    broken = ask(two_phase_commit, variant="hasty").along(*steps, search=True)
    fixed = ask(two_phase_commit).along(*steps, search=True)
    broken.violates("consistent")
    fixed.keeps("consistent")
    with pytest.raises(FAILED, match=r"it does not (hold|keep)"):
        broken.keeps("consistent")
    with pytest.raises(FAILED, match="it does not violate"):
        fixed.violates("consistent")


@pytest.mark.parametrize("claim", ["keeps", "violates"])
def test_a_search_that_reaches_a_limit_fails(ask, claim):
    schedule = ask(two_phase_commit, variant="hasty", max_depth=2).along(*BLOCKED, search=True)
    with pytest.raises(FAILED, match="not decided"):
        getattr(schedule, claim)("consistent")


def test_a_schedule_without_a_violation(ask: CheckFixture) -> None:
    short = ask(two_phase_commit, variant="hasty").along(*STEPS[:4])
    short.keeps("consistent")
    with pytest.raises(FAILED) as caught:
        short.violates("consistent")
    assert "true after all 4 steps" in failure(caught)


def test_a_schedule_that_says_nothing_is_a_mistake(ask: CheckFixture) -> None:
    for claim, said in (
        (
            lambda: ask(two_phase_commit).along(*STEPS, "prepare(rm9)").keeps("consistent"),
            "no step prepare(rm9)",
        ),
        (lambda: ask(two_phase_commit).along(*STEPS).keeps("nonsense"), "nonsense cannot be decided"),
        (lambda: ask(two_phase_commit).along(*STEPS, initial=1), "no initial state 1"),
    ):
        with pytest.raises(FAILED) as caught:
            claim()
        assert said in failure(caught)
