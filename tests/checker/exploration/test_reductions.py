"""Ignored fields and constraints never turn into a wrong verdict."""

from __future__ import annotations

import pytest

from tests.checker.user_models import check_source
from zabcheck.checker.diagnostics import StopCause

ATTEMPT = """
@model.transition({options})
def attempt(s):
    require(not s.leader)
    if {succeeds}:
        s.leader = 1
    else:
        {failure}
@model.transition(fair=False)
def reset(s):
    s.x = 0
model.{kind}(name="elected")(lambda s: s.leader == 1)
"""
CHOICE = "choose((True, False))"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("options", "succeeds", "failure", "kind", "verdict"),
    [
        ("", CHOICE, "s.retries += 1", "eventually", "violated"),
        ("", CHOICE, "s.retries -= 1", "eventually", "violated"),
        ("", CHOICE, "s.history.send('failed')", "eventually", "violated"),
        ("", CHOICE, "s.retries += 1; s.leader = None", "eventually", "violated"),
        ("", CHOICE, "s.retries += 1", "recoverable", "holds"),
        ("", CHOICE, "pass", "eventually", "holds"),
        ("", CHOICE, "s.error = 'timeout'", "eventually", "incomplete"),
        ("", CHOICE, "s.retries += 1; s.retries -= 1", "eventually", "incomplete"),
        ("", CHOICE, "s.retries += 1; s.leader = 1", "eventually", "holds"),
        ("", "s.x < 9", "s.retries += 1", "eventually", "holds"),
        ("fair='strongly'", "s.x > 0", "pass", "eventually", "holds"),
        ("fair='strongly'", "s.x > 0", "s.retries += 1", "eventually", "violated"),
    ],
)
def test_a_step_that_changes_only_ignored_fields_satisfies_fairness(
    tmp_path, options, succeeds, failure, kind, verdict
):
    result = check_source(
        tmp_path, ATTEMPT.format(options=options, succeeds=succeeds, failure=failure, kind=kind)
    )
    assert (result.verdict, result.distinct_states) == (verdict, 8)
    if verdict == "incomplete":
        assert result.stop_reason.cause is StopCause.IGNORED_FIELD


def test_an_unfair_choice_does_not_block_other_transitions(tmp_path):
    source = ATTEMPT.format(options="", succeeds=CHOICE, failure="s.retries += 1", kind="goal")
    assert check_source(tmp_path, source + "model.eventually(name='p')(lambda s: s.x > 0)").verdict == "holds"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("limit", "target", "options", "verdict", "outcome"),
    [
        (1, 3, {"properties": ("goal",)}, "incomplete", "incomplete"),
        (1, 3, {"witness": "goal"}, "incomplete", "incomplete"),
        (1, 3, {}, "holds", "unreached"),
        (1, 1, {"properties": ("goal",)}, "holds", "reached"),
        (9, 5, {"properties": ("goal",)}, "violated", "unreached"),
    ],
)
def test_a_selected_goal_may_lie_beyond_a_constraint(tmp_path, limit, target, options, verdict, outcome):
    source = f"model.constraint(lambda s: s.x < {limit})\nmodel.goal(name='goal')(lambda s: s.x == {target})"
    result = check_source(tmp_path, f"{source}\nmodel.final(lambda s: s.x == 3)", **options)
    assert (result.verdict, result.properties["goal"].verdict) == (verdict, outcome)
