"""An observer logs no vote of its own, so its round and its repeated counts follow from its other events."""

import pytest

from tests.traces.story import Story, add_start, vote
from zabcheck.traces.event import ElectionBegan, Left, Looking, Recording, RoleTaken, VoteTimeout
from zabcheck.traces.membership.members import build_recorded_ensemble
from zabcheck.traces.rule_engine import Validator

LOG = "s4/log"


def is_supported(story):
    validator = Validator(build_recorded_ensemble(frozenset({1, 2, 3}), frozenset({4})))
    validator.feed(story.events())
    outcome = validator.build_outcome()
    assert outcome.holds("DecisionSupport") != outcome.violates("DecisionSupport")
    return outcome.holds("DecisionSupport")


def join_and_leave(story, round_):
    vote(story, LOG, 3, 3, 0, round_, state="leading", round=round_)
    vote(story, LOG, 2, 3, 0, round_, state="following", round=round_)
    story.add(LOG, RoleTaken, role="observing", leader=3)
    story.add(LOG, Left, role="observing")
    story.add(LOG, Looking)
    story.add(LOG, ElectionBegan, zxid=0)


@pytest.mark.parametrize(("second_candidate", "expected"), [(3, True), (2, False)])
def test_a_timeout_lets_an_observer_count_the_votes_of_followers(second_candidate, expected):
    story = Story()
    add_start(story, 4, 0)
    vote(story, LOG, 3, 3, 0, 0)
    vote(story, LOG, 2, second_candidate, 0, 0, state="following")
    story.add(LOG, VoteTimeout, milliseconds=200)
    story.add(LOG, RoleTaken, role="observing", leader=3)
    assert is_supported(story) == expected


@pytest.mark.parametrize(("voters", "expected"), [((1, 2), True), ((1,), False)])
def test_an_observer_may_have_adopted_a_lower_round(voters, expected):
    story = Story()
    add_start(story, 4, 0)
    vote(story, LOG, 2, 3, 0, 5, state="following", round=5)
    vote(story, LOG, 3, 3, 0, 5, state="leading", round=5)
    story.add(LOG, RoleTaken, role="observing", leader=3)
    story.add(LOG, Left, role="observing")
    story.add(LOG, Looking)
    story.add(LOG, ElectionBegan, zxid=0)
    # With the last vote of the previous election, this one would already end the election, in round 5.
    vote(story, LOG, 2, 3, 0, 5, state="following", round=5)
    join_and_leave(story, 2)
    for sid in voters:
        vote(story, LOG, sid, 1, 0, 6, round=3)
    story.add(LOG, RoleTaken, role="observing", leader=1)
    assert is_supported(story) == expected


@pytest.mark.parametrize(("voters", "expected"), [((1, 2), True), ((1,), False)])
def test_an_observer_ignores_a_later_round_after_a_timeout_has_found_a_quorum(voters, expected):
    story = Story()
    add_start(story, 4, 0)
    vote(story, LOG, 3, 3, 0, 0)
    vote(story, LOG, 2, 3, 0, 0, state="following")
    story.add(LOG, VoteTimeout, milliseconds=200)
    vote(story, LOG, 1, 1, 0, 0, round=2)
    story.add(LOG, RoleTaken, role="observing", leader=3)
    story.add(LOG, Left, role="observing")
    story.add(LOG, Looking)
    story.add(LOG, ElectionBegan, zxid=0)
    for sid in voters:
        vote(story, LOG, sid, 2, 0, 0, round=2)
    story.add(LOG, RoleTaken, role="observing", leader=2)
    assert is_supported(story) == expected


@pytest.mark.parametrize(("voters", "is_violation"), [((1, 2, 3), True), ((3,), False)])
def test_the_header_decides_whether_one_vote_was_a_quorum(voters, is_violation):
    story = Story()
    story.add("s4/part1", Recording, voters=voters, observers=(4,))
    add_start(story, 4, 0)
    vote(story, LOG, 3, 3, 0, 0)
    story.add(LOG, RoleTaken, role="observing", leader=3)
    validator = Validator(build_recorded_ensemble(frozenset({1, 2, 3}), frozenset({4})))
    validator.feed(story.events())
    assert validator.build_outcome().violates("DecisionSupport") == is_violation
