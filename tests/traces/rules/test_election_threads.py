"""Correct elections produce no findings under any thread schedule; a wrong vote order does."""

from __future__ import annotations

from random import Random
from typing import TYPE_CHECKING

import pytest

from tests.traces.election_threads import ElectionSimulator, Vote
from tests.traces.story import Story
from zabcheck.traces.rules.logs import elections

if TYPE_CHECKING:
    from collections.abc import Callable

    from zabcheck.traces.results.outcome import Outcome

pytestmark = pytest.mark.slow

STEPS = 6000


def simulate(seed: int, choose_vote: Callable[[Vote, Vote], Vote] = max) -> Outcome:
    story = Story()
    ElectionSimulator(Random(seed), story, choose_vote).run(STEPS)
    return story.outcome()


@pytest.mark.parametrize("seed", range(40))
def test_arbitrary_preemption_yields_no_findings(seed: int) -> None:
    outcome = simulate(seed)
    assert outcome.findings == ()
    check_counts = {result.property.name: result.checked for result in outcome.properties}
    assert check_counts["VoteOrder"]
    assert check_counts["DecisionSupport"]


@pytest.mark.parametrize("max_states", [1, 2, 4])
def test_replay_resumes_after_an_election_with_too_many_states(max_states, monkeypatch) -> None:
    monkeypatch.setattr(elections, "MAX_POSSIBLE_STATES", max_states)
    assert [finding for seed in range(10) for finding in simulate(seed).findings] == []


def test_detects_wrong_vote_order() -> None:
    """The servers prefer the higher sid, regardless of epoch and zxid."""
    findings = [f for seed in range(20) for f in simulate(seed, choose_by_sid).findings]
    assert "VoteOrder" in {finding.property for finding in findings}


def choose_by_sid(one: Vote, other: Vote) -> Vote:
    return max(one, other, key=lambda vote: vote.leader)
