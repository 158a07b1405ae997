"""Losses that leave the zxids continuous, and the sound recordings that look most like them."""

from random import Random

import pytest

from tests.traces.replica_files import SESSIONS, Leader, compute_digest, encode_snapshot, write_file
from tests.traces.scripted_logs import ONE, TWO, serve
from zabcheck import validate
from zabcheck.cli.main import main
from zabcheck.traces.results.status import ProblemKind

pytestmark = pytest.mark.usefixtures("without_blind_spots")

SERVERS = (1, 2, 3)


def list_kinds(outcome):
    return [problem.kind for problem in outcome.problems]


def write_failover(tmp_path, evidence, *, is_lost, has_digests=False):
    """Write an ordinary failover. If ``is_lost``, all trees were set back by two creates before it."""
    ensemble = serve()
    ensemble.look(*SERVERS)
    ensemble.elect(3, 2, 1, 2)
    ensemble.write(TWO + 3, 3, 1, 2)
    ensemble.validate(tmp_path)
    leader = Leader(has_digests=has_digests)
    first = [leader.commit(leader.create(f"/n{number}")) for number in range(5)]
    leader.start_epoch(ONE + 3 if is_lost else ONE + 5)
    second = [leader.commit(leader.create(f"/m{number}")) for number in range(3)]
    for sid in SERVERS:
        home = tmp_path / f"r/s{sid}"
        leader.write_snapshot(home, TWO + 1)
        leader.write_log(home, second)
        if evidence in ("logs", "snapshot"):
            leader.write_snapshot(home, 0 if evidence == "logs" else ONE + 4)
            leader.write_log(home, first)
    if evidence == "copy":
        leader.write_snapshot(tmp_path / "r/s1/backup", 0)
        leader.write_log(tmp_path / "r/s1/backup", first)
    return tmp_path / "r"


@pytest.mark.slow
@pytest.mark.parametrize("evidence", ["logs", "snapshot", "copy"])
@pytest.mark.parametrize("has_digests", [False, True])
@pytest.mark.parametrize("is_lost", [False, True])
def test_a_change_holds_only_if_the_tree_follows_from_the_older_files(
    tmp_path, evidence, has_digests, is_lost
):
    outcome = validate(write_failover(tmp_path, evidence, is_lost=is_lost, has_digests=has_digests))
    verdicts = [change.verdicts["P1s"].verdict for change in outcome.leader_changes]
    assert (outcome.status, verdicts, list_kinds(outcome)) == (
        ("inconclusive", ["undecided"], [ProblemKind.TREE_REPLACED])
        if is_lost
        else ("healthy", ["holds"], [])
    )


@pytest.mark.slow
@pytest.mark.parametrize("is_lost", [False, True])
def test_a_snapshot_that_no_log_continues_is_compared_by_its_stats(tmp_path, is_lost):
    folder = write_failover(tmp_path, "snapshot", is_lost=is_lost)
    (folder / "s1/backup/version-2").mkdir(parents=True)
    name = f"version-2/snapshot.{ONE + 4:x}"
    (folder / "s1" / name).rename(folder / "s1/backup" / name)
    for file in folder.glob("s?/version-2/*.1000*"):
        file.unlink()
    assert list_kinds(validate(folder)) == [ProblemKind.TREE_REPLACED] * is_lost


@pytest.mark.slow
def test_an_event_file_keeps_a_replaced_tree(tmp_path):
    folder, events = write_failover(tmp_path, "logs", is_lost=True), tmp_path / "events.jsonl"
    main(["trace", str(folder), "-o", str(events)])
    outcome = validate(events)
    assert (list_kinds(outcome), outcome.holds("P1s")) == ([ProblemKind.TREE_REPLACED], False)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(20))
def test_a_sound_tree_follows_from_fuzzy_snapshots_and_discarded_proposals(tmp_path, seed):
    random, leader = Random(seed), Leader(has_digests=False)
    first = leader.write_randomly(random, 60)
    leader.start_epoch(first[-2])
    second = leader.write_randomly(random, 40)
    for sid in SERVERS:
        home, start = tmp_path / f"s{sid}", random.randrange(5, 40)
        leader.write_snapshot(home, first[start], leader.copy_fuzzily(random, first[start:-1]))
        leader.write_snapshot(home, second[start - 5], leader.copy_fuzzily(random, second[start - 5 :]))
        leader.write_log(home, first if sid == 1 else first[:-1])
        leader.write_log(home, second if sid > 1 else second[start - 4 :])
    assert ProblemKind.TREE_REPLACED not in list_kinds(validate(tmp_path))


@pytest.mark.parametrize(
    ("session", "has_digests", "logged", "is_lost"),
    [
        pytest.param(SESSIONS[1], True, slice(None), True, id="foreign"),
        pytest.param(SESSIONS[0], True, slice(None), False, id="logged"),
        pytest.param(SESSIONS[1], False, slice(None), False, id="before 3.6"),
        pytest.param(SESSIONS[1], True, slice(1, None), False, id="purged"),
    ],
)
def test_a_session_that_no_transaction_explains_is_from_a_lost_history(
    tmp_path, session, has_digests, logged, is_lost
):
    leader = Leader(has_digests=has_digests)
    zxids = [leader.commit(leader.create(f"/n{number}")) for number in range(4)]
    for sid in SERVERS:
        leader.write_snapshot(tmp_path / f"s{sid}", zxids[2])
        leader.write_log(tmp_path / f"s{sid}", zxids[logged])
    tree = leader.trees[zxids[1]]
    digest = (zxids[1], compute_digest(tree)) if has_digests else None
    write_file(tmp_path / "s2", f"snapshot.{zxids[1]:x}", encode_snapshot(tree, digest, [session]))
    assert (ProblemKind.TREE_REPLACED in list_kinds(validate(tmp_path))) == is_lost


def write_start_without_logs(tmp_path, logged, snapshots, size=3):
    """Epoch 2 starts from the fifth transaction, and only server 2 has records of epoch 1. It then got a SNAP."""
    leader = Leader()
    for number in range(6):
        leader.commit(leader.create(f"/n{number}"))
    leader.start_epoch(ONE + 5)
    second = [leader.commit(leader.create(f"/m{number}")) for number in range(3)]
    for sid in range(1, size + 1):
        home = tmp_path / f"s{sid}"
        has_snap = sid not in snapshots
        for zxid in (0, *(ONE + each for each in snapshots.get(sid, ())), *[TWO + 1] * has_snap):
            leader.write_snapshot(home, zxid)
        leader.write_log(home, second[has_snap:])
    leader.write_log(tmp_path / "s2", (ONE + each for each in logged))
    (tmp_path / "zoo.cfg").write_text(
        "".join(f"server.{n}=10.0.0.{n}:2888:3888\n" for n in range(1, size + 1))
    )
    return tmp_path


@pytest.mark.parametrize("size", [3, 5])
@pytest.mark.parametrize("last", [5, 6])
def test_an_omitted_record_may_be_a_commit_if_another_server_lost_its_logs(tmp_path, size, last):
    """Server 3 looks like an empty one that got a SNAP. Servers 4 and 5 were added later."""
    outcome = validate(write_start_without_logs(tmp_path, range(1, last + 1), {1: (2, 5), 3: (5,)}, size))
    suspects = [each.servers for each in outcome.problems if each.kind is ProblemKind.EPOCH_WITHOUT_LOGS]
    assert suspects == [(1,)] * (last == 6)


@pytest.mark.slow
@pytest.mark.parametrize(("last", "is_suspect"), [(4, True), (5, False), (6, True)])
def test_missing_logs_are_no_suspected_loss_if_the_end_of_their_epoch_is_logged(tmp_path, last, is_suspect):
    folder = write_start_without_logs(tmp_path, range(4, last + 1), {1: (5,), 2: (2, 5), 3: (5,)})
    if last == 6:  # a SNAP has superseded that record
        (folder / f"s2/version-2/snapshot.{ONE + 5:x}").unlink()
        (folder / f"s2/version-2/log.{TWO + 1:x}").unlink()
    assert (ProblemKind.EPOCH_WITHOUT_LOGS in list_kinds(validate(folder))) == is_suspect


@pytest.mark.parametrize("epoch", [1, 2])
@pytest.mark.parametrize("is_lost", [False, True])
def test_matching_digests_do_not_confirm_what_precedes_the_snapshot(tmp_path, epoch, is_lost):
    """Servers that have loaded a tree without /a compute all later digests from that tree."""
    leader = Leader(has_digests=True)
    zxids = [leader.commit(leader.create(path)) for path in ("/a", "/b")]
    leader.write_snapshot(tmp_path / "older", zxids[0])
    if epoch == 2:
        leader.start_epoch(zxids[-1])
    if is_lost:
        del leader.tree["/a"]
    zxids += [leader.commit(leader.create(path)) for path in ("/c", "/d", "/e")]
    for sid in SERVERS:
        home = (tmp_path / "older").copy(tmp_path / f"s{sid}")
        leader.write_snapshot(home, zxids[-2])
        leader.write_log(home, zxids)
    outcome = validate([tmp_path / f"s{sid}" for sid in SERVERS])
    assert (outcome.status, list_kinds(outcome)) == (
        ("inconclusive", [ProblemKind.TREE_REPLACED]) if is_lost else ("healthy", [])
    )
