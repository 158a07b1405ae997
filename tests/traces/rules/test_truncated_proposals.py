"""A leader truncates its uncommitted proposals from a follower that rejoins."""

import pytest

from tests.traces.story import ONE, Story, add_broadcast, add_election, add_sync
from zabcheck.traces.event import Committed, Logged, Proposed, SyncInputs, SyncReceived


@pytest.mark.slow
@pytest.mark.parametrize("then", [None, Logged, Committed])
def test_truncated_copy_proves_no_commit(then):
    """Servers 1 and 3 log the second proposal, but epoch 2 starts without it."""
    story, first, second = Story(), ONE + 1, ONE + 2
    add_election(story, 0, 0)
    add_sync(story, 0, 1)
    add_broadcast(story, [first])
    story.add("s3/log", Proposed, zxid=second)
    for track in ("s3/log", "s1/log"):
        story.add(track, Logged, zxid=second)
    inputs = dict.fromkeys(("max_committed", "min_committed", "last_processed"), first)
    story.add("s3/log", SyncInputs, learner=1, peer_last=second, **inputs)
    story.add("s1/log", SyncReceived, mode="trunc", zxid=first)
    if then:
        story.add("s1/log" if then is Logged else "s3/log", then, zxid=second)
    add_election(story, first, 1)
    add_sync(story, first, 2)
    assert story.outcome().violates("P1s") == bool(then)
