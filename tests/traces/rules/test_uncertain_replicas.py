"""Evidence about replicas that resembles a divergence or hides a loss."""

import pytest

from tests.traces.outages import save, serving
from tests.traces.story import ONE, Story
from zabcheck import validate
from zabcheck.traces.event import Epochs, Image, LogFile, Record, Snapshot
from zabcheck.traces.results.status import Status


@pytest.mark.parametrize(
    ("has_txn_mismatch", "first_proposal", "is_diverged"),
    [(False, ONE + 9, False), (True, ONE + 9, True), (False, 0, True)],
)
def test_snapshot_mismatch_is_transient_if_later_transactions_match(
    has_txn_mismatch, first_proposal, is_diverged, tmp_path
):
    logs = serving(ONE + 1)
    log = logs[1]
    log.second = 60
    log.start(ONE + 8)
    election, log.lines[-2:] = log.lines[-2:], []
    log.say("RateLogger", f"Message:Digests are not matching. Value is Zxid. Value:{ONE + 5}")
    if has_txn_mismatch:
        log.say("DataTree", f"First digest mismatch on txn: 1,2,{ONE + 6},3,1")
    log.lines += election
    log.follow(first_proposal)
    assert (validate(save(logs, tmp_path / "logs")).status is Status.DIVERGED) == is_diverged


@pytest.mark.parametrize(
    ("oldest_record", "status"), [(ONE + 1, Status.HEALTHY), (ONE + 7, Status.INCONCLUSIVE)]
)
def test_quorum_of_disks_in_an_earlier_epoch_must_connect_to_the_newest(oldest_record, status):
    story = Story()
    newest = [*range(oldest_record, ONE + 9), 2 * ONE + 1]
    for sid, zxids in {1: [ONE + 1], 2: [ONE + 1], 3: newest}.items():
        track, epoch = f"s{sid}/disk", zxids[-1] >> 32
        story.add(track, Image)
        story.add(track, Epochs, accepted=epoch, current=epoch)
        story.add(track, Snapshot, zxid=zxids[0] - 1)
        story.add(track, LogFile, zxid=zxids[0])
        for zxid in zxids:
            story.add(track, Record, zxid=zxid, body=zxid)
    assert story.outcome().status is status
