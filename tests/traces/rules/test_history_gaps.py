"""A replay of fewer transactions than its zxids imply is a gap, in whichever epoch they are missing."""

import pytest

from tests.traces.scripted_logs import ONE, TWO, serve
from zabcheck import validate
from zabcheck.cli.main import main
from zabcheck.formats.zxids import count_in_epoch
from zabcheck.traces.results.status import ProblemKind

THREE = 3 << 32


def restart(ensemble, sid, snapshot, replayed):
    """Restart a server, with the lines that 3.6 to 3.10 log between the start and the first election."""
    log, zxid = ensemble.logs[sid], ensemble.state[sid][1]
    ensemble.start(sid)
    first_election = max(index for index, line in enumerate(log.lines) if line.endswith("- LOOKING\n"))
    log.lines, rest = log.lines[:first_election], log.lines[first_election:]
    if snapshot is None:
        text = "No snapshot found, but there are log entries. This should only be allowed during upgrading."
        log.say("FileTxnSnapLog", text)
    else:
        log.say("FileSnap", f"Reading snapshot /data/version-2/snapshot.{snapshot:x}")
    log.say("FileTxnSnapLog", f"{replayed} txns loaded in 3 ms")
    log.say("ZKDatabase", f"Snapshot loaded in 9 ms, highest zxid is {zxid:#x}, digest is 0")
    log.lines += rest


def write_epochs(last_epoch):
    """Return an ensemble with five transactions in epoch 1, none in epoch 3, and three in each other."""
    ensemble = serve()
    for epoch in range(2, last_epoch + 1):
        ensemble.look(1, 2, 3)
        ensemble.elect(3, epoch, 1, 2)
        if epoch != 3:
            ensemble.write((epoch << 32) + 3, 3, 1, 2)
    return ensemble


def list_gaps(outcome):
    return [each.servers for each in outcome.problems if each.kind is ProblemKind.HISTORY_GAP]


@pytest.mark.slow
@pytest.mark.parametrize("missing", [0, 1])
@pytest.mark.parametrize(
    ("epoch", "snapshot", "needed"),
    [(1, 0, 5), (1, None, 5), (2, 0, 8), (2, ONE + 2, 6), (2, TWO, 3), (4, ONE + 4, 7)],
)
def test_a_short_replay_is_a_gap(tmp_path, epoch, snapshot, needed, missing):
    ensemble = write_epochs(epoch)
    restart(ensemble, 1, snapshot, needed - missing)
    ensemble.look(2, 3)
    ensemble.elect(1, epoch + 1, 2, 3)
    ensemble.write((epoch + 1 << 32) + 1, 1, 2, 3)
    zxids = [*range(ONE + 1, ONE + 6)]
    zxids += [(each << 32) + counter for each in (2, 4) if each <= epoch for counter in (1, 2, 3)]
    outcome = ensemble.validate(tmp_path, dict.fromkeys((1, 2, 3), (*zxids, ensemble.state[1][1])))
    verdict = outcome.leader_changes[-1].verdicts["P1s"].verdict
    assert (outcome.status, verdict, list_gaps(outcome)) == (
        ("inconclusive", "undecided", [(1,)]) if missing else ("healthy", "holds", [])
    )


@pytest.mark.parametrize(("replayed", "gaps"), [(7, [(1,)]), (8, [])])
def test_a_redacted_event_file_keeps_a_gap_in_an_earlier_epoch(tmp_path, replayed, gaps):
    ensemble, events = write_epochs(2), tmp_path / "events.jsonl"
    restart(ensemble, 1, 0, replayed)
    ensemble.validate(tmp_path)
    main(["trace", str(tmp_path / "r"), "--redact", "-o", str(events)])
    assert list_gaps(validate(events)) == gaps


def test_a_replay_needs_no_transaction_that_the_next_epoch_omits(tmp_path):
    ensemble = serve()
    ensemble.write(ONE + 7, 1)
    ensemble.look(1, 2, 3)
    ensemble.elect(3, 2, 2, 1)
    ensemble.write(TWO + 3, 3, 1, 2)
    restart(ensemble, 1, 0, 8)
    assert list_gaps(ensemble.validate(tmp_path)) == []


@pytest.mark.parametrize("has_led", [False, True])
@pytest.mark.parametrize("is_wiped", [False, True])
def test_no_repair_helps_after_the_server_has_led(tmp_path, has_led, is_wiped):
    ensemble = write_epochs(2)
    restart(ensemble, 1, 0, 7)
    ensemble.look(2, 3)
    ensemble.elect(*((1, 3, 2, 3) if has_led else (2, 3, 1, 3)))
    ensemble.look(2, 3)
    ensemble.start(1, is_wiped=is_wiped)
    if is_wiped:
        ensemble.logs[1].say("ZKDatabase", "Snapshot loaded in 9 ms, highest zxid is 0x0, digest is 0")
    ensemble.elect(3, 4, 2, 1)
    lines = ensemble.logs[1].lines
    lines[-3] = lines[-3].replace("a diff from the", "a snapshot from")
    assert list_gaps(ensemble.validate(tmp_path)) == [(1,)] * has_led


def test_a_test_of_the_rollover_may_begin_an_epoch_with_any_counter():
    assert count_in_epoch(ONE + 5, THREE - 2) == 1
    assert count_in_epoch(THREE - 9, THREE - 2) == 7
