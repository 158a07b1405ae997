"""The search and its front ends agree with a brute-force oracle on drawn models, and the comparison detects faults."""

import subprocess
import sys
from dataclasses import replace
from pathlib import Path

import pytest

from tests.checker.agreement import needs_core
from tests.checker.drawn.__main__ import main
from tests.checker.drawn.comparison import run_trial
from zabcheck.checker.evaluation.evaluator import Evaluator
from zabcheck.checker.evaluation.selection import Selection
from zabcheck.checker.exploration.query import read_options
from zabcheck.gate import runner

pytestmark = [pytest.mark.slow, needs_core]

# A change to the generator changes what these seeds draw. The tests with planted faults then fail.
AT_BOUND = 19  # a state in which only a bound disables a step
VACUOUS = 16  # a vacuous property is the only doubt
UNDECLARED_END = 18  # an undeclared end is the only doubt
DECIDED_BY_FAULT = 11  # a leads_to that only a fault after its condition violates
VIOLATED_BY_VARIANT = 6  # a violation that other options do not have
UNCHECKED = 19  # a pass that leaves out a property because of its needs
COUNTED_AS_VACUOUS = 14920070  # a pass with vacuous properties that are no guarantees
UNWALKED_SHARING = 14920144  # a shared object in a step that the walks miss
LOGGED_SHARING = 14920187  # a shared object in a step of the step log
WIDENED_WALKS = 14920209  # walks with the options that a guarantee needs


def assert_agreement(trial):
    assert not trial.disagreements, "\n".join(map(str, trial.disagreements))
    assert {"check: JSON", "gate of simulate: status", "fixture", "walks: verdict"} <= set(trial.compared)


@pytest.mark.long_except("13", "17", "18", "19")
@pytest.mark.parametrize(
    "seed", [*range(20), COUNTED_AS_VACUOUS, UNWALKED_SHARING, LOGGED_SHARING, WIDENED_WALKS]
)
def test_everything_agrees_with_the_oracle(seed, tmp_path):
    assert_agreement(run_trial(seed, tmp_path))


@pytest.mark.long_except("21")
@pytest.mark.parametrize("seed", range(20, 24))
def test_warm_caches_change_nothing(seed, tmp_path):
    trial = run_trial(seed, tmp_path, warms_caches=True)
    assert_agreement(trial)
    assert trial.compared["warm search: fewer evaluations"]


def test_the_gate_agrees_when_its_checks_have_their_own_processes(tmp_path):
    assert_agreement(run_trial(UNCHECKED, tmp_path, starts_processes=True))


def test_the_oracle_imports_nothing_of_zabcheck():
    script = (
        "import sys, tests.checker.drawn.generator as g; g.draw_case(2); sys.exit('zabcheck' in sys.modules)"
    )
    assert (
        subprocess.run([sys.executable, "-c", script], cwd=Path(__file__).parents[2], check=False).returncode
        == 0
    )


def lower_stored_options(scope):
    return {name: max(0, value - 1) for name, value in read_options(scope).items()}


def drop_caveats(check, result, evaluate=runner._evaluate_result):  # noqa: SLF001 - the place of the planted fault
    return replace(evaluate(check, result), caveats=())


FAULTS = {
    "a bound is a deadlock": (
        AT_BOUND,
        (Evaluator, "find_bound", lambda *_: None),
        {"stepper: violating states"},
    ),
    "a fault cancels the goal of leads_to": (
        DECIDED_BY_FAULT,
        (Selection, "needs_fault_edges", False),
        {"native search: properties", "interpreted search: properties"},
    ),
    "nothing is vacuous": (
        VACUOUS,
        ("zabcheck.checker.exploration.verdicts.find_vacuous", lambda *_: {}),
        {"native search: statuses", "walks: exercised without evidence"},
    ),
    "the pass rule is skipped": (
        UNDECLARED_END,
        ("zabcheck.checker.run.require_evidence", lambda _query, result, _run: result),
        {
            "drawn query: verdict",
            "interpreted query: doubts",
            "walks: pass",
        },
    ),
    "the gate drops caveats": (
        UNCHECKED,
        (runner, "_evaluate_result", drop_caveats),
        {f"gate of check: caveats missing in {output}" for output in ("terminal", "JUnit", "Markdown")},
    ),
    "a result stores other options than it checked": (
        VIOLATED_BY_VARIANT,
        ("zabcheck.checker.run.read_options", lower_stored_options),
        {"stored options", "options missing in the written test", "replay: scope of the search"},
    ),
}


@pytest.mark.long_except("the gate drops caveats")
@pytest.mark.parametrize("fault", FAULTS)
def test_a_planted_fault_is_detected(fault, tmp_path, monkeypatch):
    seed, patch, kinds = FAULTS[fault]
    monkeypatch.setattr(*patch)
    assert kinds <= {disagreement.kind for disagreement in run_trial(seed, tmp_path).disagreements}


def test_the_command_keeps_a_model_with_a_disagreement(tmp_path, monkeypatch, capsys):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    monkeypatch.setattr(runner, "_evaluate_result", drop_caveats)
    assert main(["--first-seed", str(UNCHECKED)]) == 1
    (model,) = tmp_path.glob(f"*/*/m{UNCHECKED}.py")
    assert str(model.parent) in capsys.readouterr().out
