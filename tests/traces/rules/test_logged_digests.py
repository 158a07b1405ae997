"""A logged digest mismatch stands until a tree from a leader that is no suspect refutes it."""

import shutil
from functools import partial
from pathlib import Path

import pytest

from tests.traces.outages import ServerLog, save, serving
from tests.traces.replica_files import Leader, write_file
from zabcheck import validate
from zabcheck.traces.results.status import ProblemKind, Status

RECORDINGS = Path(__file__).parents[2] / "data/busy"
ONE, TWO, THREE = (epoch << 32 for epoch in (1, 2, 3))
STANDALONE = "Either no config or no quorum defined in config, running in standalone mode"


def mismatch(log, zxid, *, is_in_snapshot=False, thread="main"):
    log.say("RateLogger", f"Message:Digests are not matching. Value is Zxid. Value:{zxid}", thread=thread)
    if not is_in_snapshot:
        log.say("DataTree", f"First digest mismatch on txn: 1,2,{zxid},3,1", thread=thread)


def summarize(log, zxid, thread="main"):
    text = f"[5 times] Message: Digests are not matching. Value is Zxid. Last value:{zxid}"
    log.say("RateLogger", text, thread=thread)


def restart(log, zxid, while_loading=lambda: None, digest=1):
    log.second += 60
    log.start(zxid)
    election, log.lines[-2:] = log.lines[-2:], []
    while_loading()
    log.say("ZKDatabase", f"Snapshot loaded in 5 ms, highest zxid is {zxid:#x}, digest is {digest}")
    log.lines += election


def receive_snap(log, zxid, while_receiving=lambda: None, *, completes=True):
    log.say("QuorumPeer", "FOLLOWING")
    log.say("Learner", f"Getting a snapshot from leader {zxid:#x}")
    while_receiving()
    if completes:
        log.say("Learner", "Learner received NEWLEADER message")
        log.say("Learner", "Learner received UPTODATE message")


def elect(logs, leader, epoch):
    for log in logs.values():
        log.second += 60
        log.look((epoch - 1 << 32) + 9)
    logs[leader].lead(epoch, leader % 3 + 1)
    for sid in logs.keys() - {leader}:
        logs[sid].follow((epoch << 32) + 1)


def list_suspects(logs, folder):
    problems = validate(save(logs, folder / "r")).problems
    return [
        sid for each in problems if each.kind is ProblemKind.LOGGED_DIGEST_MISMATCH for sid in each.servers
    ]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("when", "zxid", "suspects"),
    [("during", 23, []), ("after", 21, []), ("after", 22, [1]), ("during an unfinished one", 21, [1])],
)
def test_only_a_completed_snap_explains_a_mismatch_with_its_fuzzy_tree(when, zxid, suspects, tmp_path):
    logs = serving(ONE + 1)
    restart(log := logs[1], ONE + 2)
    if when == "after":
        receive_snap(log, ONE + 20)
        mismatch(log, ONE + zxid)
    else:
        receive_snap(log, ONE + 20, lambda: mismatch(log, ONE + zxid), completes=when == "during")
    assert list_suspects(logs, tmp_path) == suspects


@pytest.mark.parametrize(
    ("last", "is_in_snapshot", "suspects"), [(8, True, []), (5, True, [1]), (8, False, [1])]
)
def test_a_recovery_refutes_a_mismatch_if_later_transactions_match(last, is_in_snapshot, suspects, tmp_path):
    logs = serving(ONE + 1)
    restart(logs[1], ONE + last, lambda: mismatch(logs[1], ONE + 5, is_in_snapshot=is_in_snapshot))
    assert list_suspects(logs, tmp_path) == suspects


@pytest.mark.slow
def test_a_recovery_refutes_a_mismatch_in_a_log_that_begins_with_it(tmp_path):
    logs = serving(ONE + 1)
    restart(
        logs[1], ONE + 8, lambda: (logs[1].lines.clear(), mismatch(logs[1], ONE + 5, is_in_snapshot=True))
    )
    assert list_suspects(logs, tmp_path) == []


@pytest.mark.parametrize(
    ("report", "status"),
    [
        pytest.param(partial(mismatch, is_in_snapshot=True), Status.INCONCLUSIVE, id="snapshot"),
        pytest.param(mismatch, Status.DIVERGED, id="transaction"),
        pytest.param(summarize, Status.DIVERGED, id="summary"),
    ],
)
def test_without_the_end_of_a_recovery_only_a_transactions_mismatch_is_a_divergence(report, status, tmp_path):
    """At WARN level, a routine restart on a fuzzy snapshot leaves only the mismatch with that snapshot."""
    log = (logs := serving(ONE + 1))[1]
    log.lines.clear()
    report(log, ONE + 5)
    assert validate(save(logs, tmp_path / "r")).status is status


@pytest.mark.parametrize(("later", "suspects"), [(summarize, []), (mismatch, [1])])
def test_a_leaders_wrong_digest_excuses_no_later_mismatch(later, suspects, tmp_path):
    """A summary continues the mismatches that began with the leader's. A new report follows a match."""
    logs = serving(ONE + 1)
    for log in logs.values():
        mismatch(log, ONE + 5)
    logs[1].second += 1000
    later(logs[1], ONE + 9)
    assert list_suspects(logs, tmp_path) == suspects


@pytest.mark.parametrize(("last", "suspects"), [(7, []), (8, [1])])
def test_a_leaders_wrong_digests_excuse_no_mismatch_that_outlasts_them(last, suspects, tmp_path):
    logs = serving(ONE + 1)
    for sid in (1, 3):
        mismatch(logs[sid], ONE + 5)
    summarize(logs[3], ONE + 7)
    logs[1].second += 1000
    summarize(logs[1], ONE + last)
    assert list_suspects(logs, tmp_path) == suspects


@pytest.mark.parametrize(("zxid", "suspects"), [(TWO + 1, []), (ONE + 9, [1])])
def test_a_leader_has_computed_only_the_digests_of_its_epoch(zxid, suspects, tmp_path):
    elect(logs := serving(ONE + 1), 1, 2)
    summarize(logs[1], zxid)
    assert list_suspects(logs, tmp_path) == suspects


@pytest.mark.parametrize(
    ("is_standalone", "mismatch_thread", "match_thread", "status"),
    [
        (False, "main", "main", None),
        (False, "main", "CommitProcessor:1", Status.INCONCLUSIVE),
        (False, "CommitProcessor:1", "CommitProcessor:1", None),
        (True, "main", "main", None),
        (True, "main", "SyncThread:0", Status.DIVERGED),
        (True, "SyncThread:0", "SyncThread:0", None),
    ],
)
def test_a_write_does_not_clear_the_recovery_of_a_server_that_may_lead(
    is_standalone, mismatch_thread, match_thread, status, tmp_path
):
    """In a WARN log, only the thread tells a replayed transaction from a new one."""
    log = ServerLog(1)
    if is_standalone:
        log.say("QuorumPeerMain", STANDALONE)
    mismatch(log, ONE + 5, thread=mismatch_thread)
    summarize(log, ONE + 9, match_thread)
    (tmp_path / "zookeeper.log").write_text("".join(log.lines).replace("INFO", "WARN"))
    statuses = [each.status for each in validate(tmp_path).problems if "DIGEST" in each.kind.name]
    assert statuses == ([status] if status else [])


@pytest.mark.slow
@pytest.mark.parametrize(("has_earlier", "suspects"), [(False, []), (True, [1])])
def test_a_recovery_that_fails_neither_raises_nor_refutes_a_suspicion(has_earlier, suspects, tmp_path):
    log = (logs := serving(ONE + 1))[1]
    if has_earlier:
        mismatch(log, ONE + 2)
    restart(log, ONE + 8, lambda: mismatch(log, ONE + 5))
    del log.lines[-3:]
    log.say("QuorumPeer", "Unable to load database on disk", "java.io.IOException: CRC check failed")
    assert list_suspects(logs, tmp_path) == suspects


@pytest.mark.slow
@pytest.mark.parametrize(("disabled_on", "suspects"), [(None, []), (1, [1]), (2, [1]), (3, [])])
def test_silence_refutes_nothing_if_the_server_or_its_leader_has_no_digests(disabled_on, suspects, tmp_path):
    """With ``zookeeper.digest.enabled=false``, the digest of a loaded tree is 0."""
    logs = serving(ONE + 1)
    mismatch(logs[1], ONE + 5)
    for sid, log in logs.items():
        restart(log, ONE + 9, digest=int(sid != disabled_on))
    elect(logs, 2, 2)
    assert list_suspects(logs, tmp_path) == suspects


@pytest.mark.slow
def test_a_leader_does_not_refute_its_mismatch_with_its_own_digests(tmp_path):
    logs = serving(ONE + 1)
    mismatch(logs[1], ONE + 5)
    elect(logs, 1, 2)
    summarize(logs[1], ONE + 9)
    assert list_suspects(logs, tmp_path) == [1]


@pytest.mark.slow
@pytest.mark.parametrize(("is_passed_on", "suspects"), [(True, [1]), (False, [])])
def test_a_snap_passes_on_the_suspicion_of_its_leader(is_passed_on, suspects, tmp_path):
    """Server 1 leads with a wrong tree. It later gets a SNAP from server 2, which may have got that tree."""
    logs = serving(ONE + 1)
    mismatch(logs[1], ONE + 5)
    elect(logs, 1, 2)
    mismatch(logs[2], TWO + 1)
    if is_passed_on:
        restart(logs[2], TWO + 1)
        receive_snap(logs[2], TWO + 5)
    elect(logs, 2, 3)
    restart(logs[1], THREE + 1)
    receive_snap(logs[1], THREE + 5)
    assert [sid for sid in list_suspects(logs, tmp_path) if sid == 1] == suspects


@pytest.mark.slow
@pytest.mark.parametrize(
    ("snapshot", "has_digests", "has_led", "is_warn", "status"),
    [
        pytest.param(ONE + 6, True, False, False, Status.HEALTHY, id="later"),
        pytest.param(ONE + 3, True, False, False, Status.DIVERGED, id="earlier"),
        pytest.param(ONE + 6, False, False, False, Status.DIVERGED, id="without digests"),
        pytest.param(ONE + 6, True, True, False, Status.DIVERGED, id="with its own digests"),
        pytest.param(ONE + 6, True, False, True, Status.HEALTHY, id="WARN log"),
        pytest.param(TWO + 1, True, True, True, Status.INCONCLUSIVE, id="WARN log with its own digests"),
    ],
)
def test_a_later_snapshot_refutes_a_mismatch(snapshot, has_digests, has_led, is_warn, status, tmp_path):
    leader, logs = Leader(has_digests=has_digests), serving(ONE + 1)
    for index in range(9):
        leader.commit(leader.create(f"/a{index}"))
    mismatch(logs[1], ONE + 5)
    if has_led:
        elect(logs, 1, 2)
        leader.start_epoch(ONE + 9)
        for path in ("/b", "/c"):
            leader.commit(leader.create(path))
    if is_warn:
        logs[1].lines = [line.replace("INFO", "WARN") for line in logs[1].lines if "igest" in line]
    folder = save(logs, tmp_path / "r")
    for sid in logs:
        leader.write_log(home := folder / f"s{sid}", leader.records)
        leader.write_snapshot(home, snapshot)
        for name in ("acceptedEpoch", "currentEpoch"):
            write_file(home, name, b"2" if has_led else b"1")
    assert validate(folder).status is status


def test_a_standalone_server_does_not_refute_its_mismatch_with_its_own_digests(tmp_path):
    leader, log = Leader(), serving(ONE + 1)[1]
    for index in range(9):
        leader.commit(leader.create(f"/a{index}"))
    leader.write_log(tmp_path, leader.records)
    leader.write_snapshot(tmp_path, ONE + 6)
    log.lines.clear()
    log.say("QuorumPeerMain", STANDALONE)
    mismatch(log, ONE + 5)
    (tmp_path / "zookeeper.log").write_text("\n".join(log.lines))
    assert validate(tmp_path).status is Status.DIVERGED


@pytest.mark.slow
@pytest.mark.parametrize("name", ["routine-snap", "plain-restart"])
@pytest.mark.parametrize("has_disks", [True, False])
@pytest.mark.usefixtures("without_blind_spots")
def test_routine_restarts_of_real_servers_are_healthy(name, has_disks, tmp_path):
    shutil.unpack_archive(RECORDINGS / f"{name}.tar.gz", tmp_path)
    for folder in () if has_disks else [*tmp_path.rglob("version-2")]:
        shutil.rmtree(folder)
    assert validate(tmp_path / name).status is Status.HEALTHY
