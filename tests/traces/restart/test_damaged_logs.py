"""Logs that repeat records, and logs of which only the beginning is intact."""

import pytest

from tests.traces.outages import serving
from tests.traces.replica_files import Leader
from tests.traces.restart.ensembles import Server, encode_log, write_ensemble, zxids
from tests.traces.restart.test_fates import write_parts, write_server_logs
from tests.traces.restart.test_search import check, summarize_copy, summarize_question
from tests.traces.rules.test_replicas import create_nodes
from zabcheck import validate

pytestmark = pytest.mark.slow
EIGHT = zxids(1, 8)
REPETITIONS = {
    "another log": {"log.100000004": encode_log(EIGHT[3:5])},
    "the same log": {"log.100000001": encode_log(EIGHT + EIGHT[3:5])},
    "before later records": {"log.100000001": encode_log(EIGHT[:6] + EIGHT[2:4] + EIGHT[6:])},
}
each_repetition = pytest.mark.parametrize("files", REPETITIONS.values(), ids=REPETITIONS)


@each_repetition
@pytest.mark.parametrize("snapshot_zxid", [0, EIGHT[4]])
def test_a_disk_that_replays_earlier_records_again_is_replaced(files, snapshot_zxid, tmp_path):
    write_ensemble(
        tmp_path, [Server(EIGHT, 1), Server(EIGHT, 1), Server(EIGHT, 1, snapshot_zxid, files=files)]
    )
    result = check(tmp_path)
    assert result.verdict != "holds"
    assert summarize_copy(result.plan.procedure)[:2] == (1, (3,))
    assert validate(tmp_path).status == "inconclusive"


@each_repetition
def test_there_are_no_steps_if_all_disks_replay_earlier_records_again(files, tmp_path):
    result = check(write_ensemble(tmp_path, [Server(EIGHT, 1, files=files)] * 3))
    assert (result.verdict, result.plan.procedure, result.plan.choices) == ("incomplete", None, ())


@pytest.mark.parametrize(
    "server",
    [
        Server(EIGHT, 1, files={"log.100000004": encode_log(EIGHT[3:])}),
        Server(EIGHT, 1, EIGHT[-1], files=REPETITIONS["another log"]),
    ],
    ids=["up to the end", "before the snapshot"],
)
def test_a_repetition_that_undoes_nothing_passes(server, tmp_path):
    assert check(write_ensemble(tmp_path, [server] * 3)).verdict == "holds"


def test_a_single_server_with_two_records_of_one_zxid_is_not_verified(tmp_path):
    files = {"log.100000004": encode_log(EIGHT[3:], cxid=9)}
    write_ensemble(tmp_path, [Server(EIGHT, 1, files=files)])
    assert summarize_question(check(tmp_path)) == ("different data", ["1"])


def test_an_earlier_copy_of_a_log_is_not_healthy_although_the_logs_end_with_a_leader(tmp_path):
    for name, files in (("clean", {}), ("copied", {"log.100000001.orig": encode_log(EIGHT[:5])})):
        write_server_logs(
            write_ensemble(tmp_path / name, [Server(EIGHT, 1, files=files)] * 3), serving(EIGHT[0])
        )
    assert [validate(tmp_path / name).status for name in ("clean", "copied")] == ["healthy", "inconclusive"]


@pytest.mark.parametrize("damage", [bytes(12), b"\xff" * 4], ids=["zeroed", "corrupt"])
def test_the_records_before_the_damage_can_be_kept(damage, tmp_path):
    intact = len(encode_log(EIGHT[:6]).rstrip(b"\0"))
    log = bytearray(encode_log(EIGHT))
    log[intact : intact + len(damage)] = damage
    write_ensemble(tmp_path, [Server(EIGHT[:2], 1), Server(), Server(EIGHT, 1, files={"log.100000001": log})])
    result = check(tmp_path)
    assert summarize_question(result) == ("lost quorum", ["1", "3 (damaged end)"])
    assert (result.plan.inventory[-1].defect, result.plan.inventory[-1].last_zxid) == (
        "damaged end",
        EIGHT[5],
    )
    procedure = check(tmp_path, keep="3").plan.procedure
    assert summarize_copy(procedure)[:2] == (3, (1, 2, 3))
    cuts = [each for step in procedure.steps if step.kind == "truncate" for each in step.operations]
    assert [(each.size, ".new-z" in each.path) for each in cuts] == [(intact, True)] * 3


def test_a_log_on_an_empty_tree_is_compared_with_the_other_snapshots(tmp_path):
    """Server 1 has lost the log of epoch 1. No digest and no version shows that, and only one other tree does."""
    first = create_nodes(leader := Leader(has_digests=False), "/a")
    leader.start_epoch(first[0])
    second = [leader.commit((-1, bytes(4)))]
    write_parts(tmp_path, leader, (0, second), (second[0], second), (0, second))
    assert summarize_question(check(tmp_path))[0] == "other tree"
