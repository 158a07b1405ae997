"""``zabcheck check``: verdicts, exit statuses and output."""

from __future__ import annotations

import json
import re
from typing import TYPE_CHECKING, Any

import pytest

from tests.cli.conftest import PROPERTIES, ROOT
from tests.cli.masking import mask_measurements
from zabcheck.checker import native_available

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

TWO_PHASE_COMMIT = "tests/model/two_phase_commit.py"
# Verbose output names the engine, and only this one is always available.
INTERPRETED = ("--engine", "interpreted")

NEEDY = """
import dataclasses

@dataclass(frozen=True)
class Ghostly:
    ghosts: int = option(0, "1 adds ghosts")
    wild: bool = False

model = Model("needy", "a model with a property that needs an option", Ghostly)

@model.initial
def initial(scope):
    return State(scope)

@model.transition()
def count(s):
    require(s.n < 3)
    s.n += 1

model.final(lambda s: True)

@model.invariant(needs={"ghosts": 1})
def haunted(s):
    \"\"\"Only ghosts can tell.\"\"\"
    return not (s.scope.wild and s.n == 2)

@model.goal(needs={"ghosts": 1})
def scared(s):
    \"\"\"A ghost was seen.\"\"\"
    return s.n == 3

@model.variant("wild", "ghosts run wild", caught_by=("haunted",))
def wild(scope):
    return dataclasses.replace(scope, wild=True)
"""


@pytest.mark.slow
def test_pass_prints_summary(zabcheck, golden_output) -> None:
    outcome = zabcheck("check", TWO_PHASE_COMMIT)
    assert outcome.status == 0
    golden_output(outcome)


@pytest.mark.slow
def test_verbose_lists_statistics_and_properties(zabcheck, golden_output) -> None:
    golden_output(zabcheck("check", TWO_PHASE_COMMIT, "--verbose", *INTERPRETED))


@pytest.mark.slow
@pytest.mark.parametrize("engine", ["interpreted", "native"])
def test_violation_prints_counterexample_and_next_commands(zabcheck, golden_output, engine: str) -> None:
    if engine == "native" and not native_available():
        pytest.skip("the core was not built")
    outcome = zabcheck("check", TWO_PHASE_COMMIT, "--rms", 2, "--variant", "hasty", "--engine", engine)
    assert outcome.status == 1
    golden_output(outcome)


@pytest.mark.slow
@pytest.mark.parametrize(
    "limit", ["--max-depth=4", "--max-states=100", "--max-seconds=0.000001", "--max-memory=1M"]
)
def test_limit_makes_verdict_incomplete(zabcheck, golden, limit: str) -> None:
    outcome = zabcheck("check", TWO_PHASE_COMMIT, "--rms", 5, *INTERPRETED, limit)
    assert outcome.status == 3
    # The statistics that follow depend on when the limit is noticed.
    golden(outcome.out[: outcome.out.index("  Search:")])


@pytest.mark.slow
@pytest.mark.skipif(not native_available(), reason="the native core is not built")
def test_memory_limit_suggests_remedies(
    zabcheck: Callable[..., Any], monkeypatch: pytest.MonkeyPatch, golden
) -> None:
    monkeypatch.setattr(
        "zabcheck.checker.native_engine.memory_budget.MemoryBudget.bytes_for_core", lambda *_: 20 << 20
    )
    outcome = zabcheck("check", "zab", "--timeouts", 3, "--workers", 1, "--no-cache", "--max-memory", "99G")
    assert outcome.status == 3
    # The point at which memory runs out depends on the size of the engine's data structures.
    golden(
        re.sub(r"(?<=×)[\d.]+|[\d,]+(?= distinct states)|(?<=depth )\d+", "N", mask_measurements(outcome.out))
    )


@pytest.mark.slow
@pytest.mark.usefixtures("in_tmp_path")
def test_summary_lists_only_the_files_that_were_written(zabcheck: Callable[..., Any]) -> None:
    model = ROOT / "tests/model/two_phase_commit.py"
    reports = ("--json", "r.json", "--charts", "c.svg", "--export", "t.mmd", "--evidence", "out")
    passed = zabcheck("check", model, *reports)
    assert re.findall(r"Wrote: +(.*)", passed.out) == ["r.json, c.svg"]
    failed = zabcheck("check", model, "--variant", "hasty", *reports)
    assert re.findall(r"Wrote: +(.*)", failed.out) == ["r.json, out, t.mmd, c.svg"]


def test_unreached_goal_is_a_violation_only_if_selected(zabcheck, model_file, golden_output) -> None:
    path = model_file(
        """
        @model.initial
        def initial(scope):
            return State(scope)

        @model.transition()
        def count(s):
            require(s.n < 3)
            s.n += 1

        model.final(lambda s: s.n == 3)

        @model.goal()
        def far(s):
            return s.n == 9
        """
    )
    assert zabcheck("check", path).status == 0
    selected = zabcheck("check", path, "--property", "far")
    assert selected.status == 1
    golden_output(selected)


@pytest.mark.slow
def test_deadlock_is_a_violation(zabcheck, model_file, counter: Path, golden_output) -> None:
    invariant = "\n@model.invariant()\ndef bounded(s):\n    return s.n <= s.scope.most\n"
    undeclared = model_file(counter.read_text() + invariant, "undeclared.py")
    terminating = zabcheck("check", undeclared, "--verbose", *INTERPRETED)
    assert terminating.status == 3
    golden_output(terminating)
    path = model_file(counter.read_text() + "\n@model.final\ndef done(s):\n    return s.n > 5\n", "final.py")
    stuck = zabcheck("check", path, "--verbose", *INTERPRETED)
    assert stuck.status == 1
    golden_output(stuck)
    assert zabcheck("check", path, "--most", 6).status == 0


def test_reports_transition_that_never_fires(zabcheck, model_file, counter: Path, golden_output) -> None:
    never = "\n@model.transition()\ndef leap(s):\n    require(s.n > 100)\n    s.n = 0\n"
    path = model_file(counter.read_text() + PROPERTIES + never)
    golden_output(zabcheck("check", path, "--verbose", *INTERPRETED))


@pytest.mark.slow
def test_selected_property_sets_its_required_bounds(zabcheck, model_file, golden_output) -> None:
    path = model_file(NEEDY)
    golden_output(zabcheck("check", path))
    golden_output(zabcheck("check", path, "--verbose", *INTERPRETED))
    outcome = zabcheck("check", path, "--property", "haunted")
    assert (outcome.status, outcome.err) == (0, "")
    golden_output(outcome)


def test_variant_sets_the_bounds_of_the_property_that_catches_it(zabcheck, model_file, golden_output) -> None:
    outcome = zabcheck("check", model_file(NEEDY), "--variant", "wild")
    assert outcome.status == 1
    golden_output(outcome)


def test_witness_sets_the_bounds_of_its_goal(zabcheck, model_file, golden_output) -> None:
    outcome = zabcheck("check", model_file(NEEDY), "--witness", "scared", "--verbose", *INTERPRETED)
    assert outcome.status == 0
    golden_output(outcome)


def test_rejects_bound_that_contradicts_a_selected_property(zabcheck, model_file, golden_error) -> None:
    golden_error(zabcheck("check", model_file(NEEDY), "--property", "haunted", "--ghosts", 0))


@pytest.mark.slow
def test_scope_options_may_come_first(zabcheck: Callable[..., Any]) -> None:
    for words in (("--rms", 4), ("--rms=4",)):
        result = json.loads(zabcheck("check", *words, TWO_PHASE_COMMIT, "--json", "-").out)
        assert (result["verdict"], result["scope"]) == ("holds", {"rms": 4})


def test_help_lists_the_scope(zabcheck: Callable[..., Any]) -> None:
    outcome = zabcheck("check", TWO_PHASE_COMMIT, "--help")
    assert outcome.status == 0
    assert "--rms N               number of resource managers (default: 3)" in outcome.out
    assert zabcheck("check", "--help").status == 0


@pytest.mark.slow
def test_json_on_stdout_replaces_the_text(zabcheck: Callable[..., Any]) -> None:
    outcome = zabcheck("check", TWO_PHASE_COMMIT, "--rms", 2, "--variant", "hasty", "--json", "-")
    assert outcome.status == 1
    result = json.loads(outcome.out)
    assert result["verdict"] == "violated"
    assert result["counterexample"]["property"] == "consistent"
    assert [step["transition"] for step in result["counterexample"]["steps"]][-1] == "hear_commit"


@pytest.mark.slow
def test_json_file_is_replaced_and_keeps_its_mode(zabcheck: Callable[..., Any], tmp_path: Path) -> None:
    path = tmp_path / "result.json"
    path.write_text("old")
    path.chmod(0o640)
    outcome = zabcheck("check", TWO_PHASE_COMMIT, "--json", path)
    assert outcome.out.startswith("holds")
    result = json.loads(path.read_text(encoding="utf-8"))
    assert list(result)[:2] == ["model", "scope"]
    assert result["scope"] == {"rms": 3}
    assert result["states_by_depth"] == [1, 7, 21, 38, 50, 54, 49, 36, 21, 9, 2]
    assert path.stat().st_mode & 0o777 == 0o640
    assert [p.name for p in tmp_path.iterdir() if p.name != "cache"] == ["result.json"]


def test_user_file_may_import_its_neighbours(
    zabcheck: Callable[..., Any], tmp_path: Path, counter: Path
) -> None:
    (tmp_path / "bounds_of_mine.py").write_text("MOST = 2\n")
    source = counter.read_text().replace("s.scope.most", "MOST")
    counter.write_text("from bounds_of_mine import MOST\n" + source)
    assert json.loads(zabcheck("check", counter, "--json", "-").out)["distinct_states"] == 3


@pytest.mark.slow
@pytest.mark.parametrize(("limit", "low"), [("--max-depth", 8), ("--max-states", 100)])
def test_resumes_from_checkpoint(zabcheck, tmp_path: Path, golden, limit: str, low: int) -> None:
    if not native_available():
        pytest.skip("the core was not built")
    path = tmp_path / "search"
    stopped = zabcheck("check", TWO_PHASE_COMMIT, "--rms", 5, limit, low, "--checkpoint", path)
    assert stopped.status == 3
    golden(stopped.err)
    resumed = zabcheck("check", TWO_PHASE_COMMIT, "--rms", 5, limit, 10_000, "--resume", path, "--json", "-")
    result = json.loads(resumed.out)
    assert (resumed.status, result["distinct_states"], len(result["states_by_depth"])) == (0, 8832, 17)


LIVING = """
@model.initial
def initial(scope):
    return State(scope)

@model.transition()
def tick(s):
    require(s.n < 2)
    s.n = 1 - s.n

@model.transition(fair=False)
def leave(s):
    require(s.n < 2)
    s.n = 2

@model.transition(fault=True)
def sink(s):
    s.n = 3

@model.eventually(when=lambda s: s.n < 2)
def left(s):
    \"\"\"It is left.\"\"\"
    return s.n == 2

@model.recoverable()
def can_leave(s):
    return s.n == 2
"""


@pytest.mark.slow
@pytest.mark.parametrize("engine", ["interpreted", "native"])
def test_liveness_violation_prints_a_lasso(zabcheck, model_file, golden, engine: str) -> None:
    if engine == "native" and not native_available():
        pytest.skip("the core was not built")
    path = model_file(LIVING)
    outcome = zabcheck("check", path, "--engine", engine, "--property", "left", "--verbose")
    assert outcome.status == 1
    golden(outcome.out[outcome.out.index("Counterexample: ") :])
    outcome = zabcheck("check", path, "--engine", engine, "--json", "-")
    result = json.loads(outcome.out)
    assert result["properties"] == {"left": "violated", "can_leave": "violated"}
    assert (result["counterexample"]["since"], result["counterexample"]["cycle_from"]) == (0, 0)
    assert result["property_details"]["can_leave"]["depth"] == 2


def test_no_liveness_skips_liveness_properties(zabcheck, model_file, golden_output, golden_error) -> None:
    path = model_file(LIVING + "\n@model.invariant()\ndef small(s):\n    return s.n <= 3\n")
    outcome = zabcheck("check", path, "--no-liveness")
    assert outcome.status == 0
    golden_output(outcome)
    golden_error(zabcheck("check", path, "--no-liveness", "--property", "left"))


@pytest.mark.slow
def test_bug_sets_its_bounds_unless_they_are_given(zabcheck, golden_output) -> None:
    golden_output(zabcheck("check", "zookeeper", "--bug", "ZOOKEEPER-4643", "--max-depth", 2))
    golden_output(zabcheck("check", "zookeeper", "--bug", "ZOOKEEPER-4643", "--crashes", 0, "--max-depth", 2))


@pytest.mark.slow
def test_validates_named_scope_values(zabcheck, golden_output, golden_error) -> None:
    outcome = zabcheck("check", "zookeeper", "--grain", "medium")
    assert outcome.status == 2
    # The rest of argparse's message depends on the Python version.
    assert outcome.err == "zabcheck: error: --grain: invalid value 'medium'\nhint: choose from coarse, fine\n"
    golden_error(zabcheck("check", "zookeeper", "--release", "4.0"))
    golden_output(zabcheck("check", "zookeeper", "--release", "3.8.33", "--max-depth", 2))


@pytest.mark.slow
def test_combines_release_with_several_variants(zabcheck) -> None:
    arguments = (
        "--release",
        "3.8.0",
        "--bug",
        "ZOOKEEPER-4882",
        "--variant",
        "fast-forwards=no",
        "--max-depth",
        2,
    )
    result = json.loads(zabcheck("check", "zookeeper", *arguments, "--json", "-").out)
    assert (result["release"], result["grain"]) == ("3.8.0", "fine")
    assert result["variants"] == ["ZOOKEEPER-4882", "fast-forwards=no"]


def test_write_test_needs_a_file_of_its_own(zabcheck, tmp_path: Path, golden_error) -> None:
    for arguments in (
        ["--write-test", "-"],
        ["--write-test", tmp_path],
        ["--write-test", tmp_path / "x", "--json", tmp_path / "x"],
    ):
        golden_error(zabcheck("check", TWO_PHASE_COMMIT, *arguments))
