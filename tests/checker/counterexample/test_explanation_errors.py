"""An exception in code that only explains a trace costs neither the trace nor the verdict."""

from dataclasses import replace

import pytest

import zabcheck
from zabcheck.checker.exploration.problem import StopSearch
from zabcheck.cli.main import main
from zabcheck.model import zookeeper

TRANSITIONS = "zabcheck.model.zookeeper.transitions"
SCOPE = {"servers": 2, "crashes": 0, "election": "coarse", "start": "serving", "grain": "coarse"}


def check():
    options = zabcheck.Options(properties=("CommittedLogDurability",), workers=1)
    return zabcheck.check(
        "zookeeper", SCOPE, options, variant="acknowledged-before-logged", engine="interpreted"
    )


def list_steps(result):
    return [(step.name, step.changes) for step in result.counterexample.steps]


@pytest.fixture(scope="module")
def intact():
    result = check()
    assert (result.verdict, result.warnings) == ("violated", ())
    return result


def make_failure(error=StopIteration):
    def fail(*_, **__):
        raise error

    return fail


@pytest.mark.slow
@pytest.mark.parametrize(
    "function",
    [
        f"{TRANSITIONS}.effects.ServerCopy",  # observes for `narrate_change`
        f"{TRANSITIONS}.effects.Effect",  # describes for `narrate_change`
        "zabcheck.model.zookeeper.ensemble._describe_commits",  # for `narrate`
        "zabcheck.model.zookeeper.model._is_running",
        "zabcheck.model.zookeeper.model.locate_violation",
        "zabcheck.model.zookeeper.lifecycle._describe_role",
        "zabcheck.checker.counterexample.ensemble_views._mark_removed",
        "zabcheck.model.zookeeper.bug_attribution.find_causes",
        "zabcheck.checker.counterexample.baseline.compare_with_baseline",
        "zabcheck.checker.proof.refinement.check_refinement_of_run",
        "zabcheck.checks.root_cause._describe_cause_without_step",
    ],
    ids=lambda name: name.rpartition(".")[2],
)
@pytest.mark.usefixtures("tolerating_errors")
def test_result_keeps_its_verdict_and_steps_and_quotes_the_exception(intact, monkeypatch, function):
    monkeypatch.setattr(function, make_failure(LookupError("no such vote")))
    result = check()
    assert (result.verdict, list_steps(result)) == ("violated", list_steps(intact))
    texts = (*result.remarks, *(step.story for step in result.counterexample.steps))
    assert any("LookupError: no such vote" in text for text in texts)


@pytest.mark.usefixtures("tolerating_errors")
@pytest.mark.slow
def test_reports_are_written_without_a_timeline_and_a_picture(monkeypatch, tmp_path, capsys):
    model = zookeeper.model
    monkeypatch.setattr(model, "lifecycle_spec", replace(model.lifecycle_spec, get_standing=make_failure()))
    monkeypatch.setattr(model, "ensemble_spec", replace(model.ensemble_spec, describe=make_failure()))
    monkeypatch.chdir(tmp_path)
    bounds = [f"--{name}={value}" for name, value in SCOPE.items()]
    query = ["check", "zookeeper", *bounds, "--variant", "acknowledged-before-logged", "--workers", "1"]
    for command in ([*query, "--html", "run.html", "--json", "run.json"], ["replay", "run.json"]):
        assert main(command) == 1
        screen = " ".join(capsys.readouterr().out.split())
        assert ("the timeline at" in screen, "the picture at" in screen) == (True, True)
    assert (tmp_path / "run.html").exists()


@pytest.mark.usefixtures("tolerating_errors")
def test_a_limit_is_not_taken_for_an_error(monkeypatch):
    stop = make_failure(StopSearch("out of time"))
    monkeypatch.setattr("zabcheck.checker.counterexample.baseline.compare_with_baseline", stop)
    assert "the root cause is unknown: out of time" in check().remarks


def test_an_error_in_shipped_narration_fails_our_own_tests(monkeypatch):
    monkeypatch.setattr(f"{TRANSITIONS}.effects.Effect", None)
    with pytest.raises(zabcheck.ContractError, match="raised TypeError"):
        check()
