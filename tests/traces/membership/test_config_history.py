"""The quorum that each zxid requires in a reconfigured ensemble."""

from __future__ import annotations

import pytest

from tests.traces.story import ONE, legal
from zabcheck.model.configuration import Configuration
from zabcheck.model.quorums import Majority
from zabcheck.model.transaction import Zxid
from zabcheck.traces.event import ElectionBegan, Hex, SyncInputs
from zabcheck.traces.membership.config_history import ConfigHistory
from zabcheck.traces.membership.members import build_recorded_ensemble
from zabcheck.traces.results.details.logs import UnknownLearnerZxid
from zabcheck.traces.rule_engine import Validator

OLD = Configuration(Majority(frozenset({1, 2, 3})), version=Zxid(1, 0))
NEW = Configuration(Majority(frozenset({2, 3, 4})), version=Zxid(1, 5))


@pytest.mark.parametrize(
    ("zxid", "is_committed", "old_suffices", "new_suffices"),
    [
        (Zxid(1, 4), True, True, False),
        (Zxid(1, 5), True, False, False),
        (Zxid(1, 6), False, False, True),
        (Zxid(2, 1), True, False, True),
        (Zxid(2, 1), False, True, True),
    ],
)
def test_required_quorum_depends_on_zxid_and_commit_status(
    zxid: Zxid, *, is_committed: bool, old_suffices: bool, new_suffices: bool
) -> None:
    committed = frozenset({OLD.version, (NEW if is_committed else OLD).version})
    quorums = ConfigHistory((OLD, NEW), committed).get_quorum_for(zxid)
    assert (quorums.contains_quorum({1, 2}), quorums.contains_quorum({3, 4})) == (old_suffices, new_suffices)
    assert quorums.contains_quorum({2, 3})
    assert not quorums.contains_quorum({1, 4})


@pytest.mark.parametrize("has_voted", [True, False])
def test_reconfiguration_excuses_only_learners_that_skipped_the_election(*, has_voted: bool) -> None:
    later = Configuration(Majority(frozenset({1, 2, 3, 4})), version=Zxid(9, 1))
    story = legal()
    inputs = story.find("s3/log", SyncInputs, 1)
    inputs["peer_last"] = Hex(ONE + 1)
    if not has_voted:
        story.drop(f"s{inputs['learner']}/log", ElectionBegan, 1)
    validator = Validator(
        build_recorded_ensemble(OLD.voters, release="3.8.0").with_config_history(
            ConfigHistory((OLD, later), frozenset())
        )
    )
    validator.feed(story.events())
    assert (
        any(isinstance(f.detail, UnknownLearnerZxid) for f in validator.build_outcome().findings) == has_voted
    )
