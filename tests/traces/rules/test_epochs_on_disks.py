"""Disks alone show where an epoch ends. The generator knows which transactions were committed, and which were lost."""

import shutil
from pathlib import Path
from random import Random
from struct import pack

import pytest

from tests.traces.outages import ZOO_CFG, ServerLog, save
from tests.traces.replica_files import SESSIONS, Leader, write_file
from zabcheck import validate
from zabcheck.traces.disks import log_tails
from zabcheck.traces.results.status import Status

pytestmark = pytest.mark.usefixtures("without_blind_spots")

RECORDINGS = Path(__file__).parents[2] / "data/busy"
FAULTS = (Status.DATA_LOSS, Status.DIVERGED, Status.VIOLATION)


class Disk:
    """The zxids in a server's log files, and those of its snapshots."""

    def __init__(self, random):
        self.random, self.logs, self.snapshots = random, [[]], {0}
        self.epoch = None  # by default, the leader's last

    def apply(self, zxids):
        for zxid in zxids:
            self.logs[-1].append(zxid)
            if self.random.random() < 0.2:
                self.snapshots.add(zxid)
                self.logs.append([])

    def restart(self):
        self.logs += [[]] * (self.random.random() < 0.5)

    def purge(self):
        oldest = min(sorted(self.snapshots)[-3:])
        self.snapshots = {zxid for zxid in self.snapshots if zxid >= oldest}
        needed = max((log[0] for log in self.logs if log and log[0] <= oldest), default=0)
        self.logs = [log for log in self.logs if not log or log[0] >= needed]

    def write(self, leader, home):
        for log in self.logs:
            leader.write_log(home, log)
        for zxid in self.snapshots:
            leader.write_snapshot(home, zxid)
        for name in ("acceptedEpoch", "currentEpoch"):
            write_file(home, name, str(self.epoch or leader.zxid >> 32).encode())


def write(leader, count):
    return [leader.commit(leader.create(f"/n{leader.zxid:x}")) for _ in range(count)]


def save_disks(leader, disks, folder):
    """Write the disks, with the configuration and without text logs."""
    folder = save({sid: ServerLog(sid) for sid in (1, 2, 3)}, folder / "r")
    for sid, disk in enumerate(disks, 1):
        (folder / f"s{sid}/zookeeper.log").unlink()
        disk.write(leader, folder / f"s{sid}")
    return folder


def draw_sound_disks(random):
    """In each epoch, one server may start late by SNAP, and one may keep uncommitted proposals until such a SNAP."""
    leader, disks, late = Leader(), [Disk(random) for _ in range(3)], None
    for is_last in [False] * random.randint(1, 3) + [True]:
        zxids = write(leader, random.randint(2, 12))
        for disk in disks:
            skipped = random.randint(1, len(zxids)) if disk is late else 0
            disk.snapshots.update(zxids[skipped - 1 : skipped] if skipped else ())
            disk.apply(zxids[skipped:])
        if is_last:
            break
        if late := random.choice([None, *disks]):
            late.logs[-1] += write(leader, random.randint(0, 3))
        leader.start_epoch(zxids[-1])
        for disk in disks:
            disk.restart()
    return leader, disks


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(40))
def test_snaps_purges_and_uncopied_files_prove_no_loss(seed, tmp_path):
    random = Random(seed)
    leader, disks = draw_sound_disks(random)
    for disk in random.sample(disks, random.randrange(4)):
        disk.purge()
    is_complete = True
    for disk in random.sample(disks, random.randrange(4) * (seed % 2)):
        if covered := [log for log in disk.logs if log and log[-1] <= max(disk.snapshots)]:
            disk.logs.remove(random.choice(covered))
            is_complete = False
    status = validate(save_disks(leader, disks, tmp_path)).status
    assert status is Status.HEALTHY if is_complete else status not in FAULTS


def parse_disk(text):
    """Read ``1:1-5 2:1-9 | 2:10 S1:3``: runs of records, the end of a file, and a snapshot. ``-`` drops snapshot.0."""
    disk = Disk(None)
    for word in text.split():
        epoch, _, counters = word.removeprefix("S").partition(":")
        if word == "|":
            disk.logs.append([])
        elif word == "-":
            disk.snapshots.remove(0)
        elif word.startswith("S"):
            disk.snapshots.add(int(epoch) << 32 | int(counters))
        else:
            first, last = map(int, counters.split("-"))
            disk.logs[-1] += range(int(epoch) << 32 | first, (int(epoch) << 32 | last) + 1)
    return disk


SHORT, RESTARTED = "1:1-5 3:1-9 S3:8", "1:1-5 | 3:1-9 S3:8"
REJOINED = "| 3:4-9 S3:3 S3:8"
APPLIED = f"1:1-10 S1:8 {REJOINED}"
# The last epoch starts from 1:5. It is renamed to 2 unless a disk has epoch 2, which starts from 1:10.
OMISSIONS = {
    "within a file": ((SHORT, RESTARTED, APPLIED), Status.DATA_LOSS, 8),
    "after a SNAP": (("S1:5 3:1-9 S3:8", RESTARTED, APPLIED), Status.DATA_LOSS, 8),
    "between files": ((RESTARTED, RESTARTED, APPLIED), Status.INCONCLUSIVE, 8),
    "on one disk": ((REJOINED, SHORT, APPLIED), Status.INCONCLUSIVE, 8),
    "after a purge": ((f"{SHORT} -", f"{SHORT} -", APPLIED), Status.INCONCLUSIVE, 8),
    "at the end of its log": ((SHORT, SHORT, f"1:1-10 S1:10 {REJOINED}"), Status.INCONCLUSIVE, 10),
    "after a TRUNC": ((SHORT, SHORT, "1:1-5 S1:8 | 3:1-9 S3:8"), Status.INCONCLUSIVE, 8),
    "an established epoch": ((SHORT, SHORT, f"1:1-10 2:1-3 {REJOINED}"), Status.DATA_LOSS, 10),
}


@pytest.mark.parametrize("name", OMISSIONS)
def test_a_commit_that_a_later_epoch_omits_is_never_healthy(name, tmp_path):
    texts, status, counter = OMISSIONS[name]
    leader = Leader()
    first = write(leader, 10)
    if any("2:" in text for text in texts):
        leader.start_epoch(first[-1])
        write(leader, 3)
    else:
        texts = [text.replace("3:", "2:") for text in texts]
    leader.start_epoch(first[4])
    write(leader, 9)
    outcome = validate(save_disks(leader, map(parse_disk, texts), tmp_path))
    assert outcome.status is status
    assert [each.zxid for each in outcome.findings] == [first[counter - 1]]
    assert (outcome.probably_lost is None) == outcome.has_lost
    assert outcome.lost.copies


# One server's log ends with these transactions. A number is a pause in seconds, and the other words are keys of
# `commit_tail`. The expected loss ends at the transaction with the given position.
TAILS = {
    "set set create": (Status.HEALTHY, None),
    "set open": (Status.HEALTHY, None),
    "set open expire": (Status.HEALTHY, None),
    "open other": (Status.HEALTHY, None),
    "set 3600 set set": (Status.HEALTHY, None),
    "set 29 set 30 set 30 set": (Status.HEALTHY, None),
    "set 3600 expire 3600 open 3600 set 3600 expire": (Status.DATA_LOSS, 2),
    "set 3600 expire 3600 expire": (Status.HEALTHY, None),
    "set open other set set": (Status.DATA_LOSS, 1),
    "open close": (Status.DATA_LOSS, 0),
    "open create set": (Status.DATA_LOSS, 0),
    "expire " * 12: (Status.HEALTHY, None),
    "set 31 set 31 set 31 set": (Status.INCONCLUSIVE, 3),
    "set " * 8: (Status.HEALTHY, None),
    "set " * 9: (Status.INCONCLUSIVE, 8),
    "set " * 40: (Status.INCONCLUSIVE, 39),
}


def commit_tail(leader, text):
    operations = {
        "open": lambda: (-10, pack(">i", 30_000)),
        **dict.fromkeys(("create", "create0"), lambda: leader.create(f"/n{leader.zxid:x}")),
        **dict.fromkeys(("set", "other"), lambda: leader.set_data("/zookeeper", b"")),
        **dict.fromkeys(("close", "expire"), lambda: leader.close_session(SESSIONS[1])),
    }
    millis = 0
    for word in text.split():
        if word.isdigit():
            millis += 1000 * int(word)
        else:
            cxid = int(word not in ("open", "expire", "create0"))
            yield leader.commit(operations[word](), SESSIONS[word != "other"], cxid, millis)


def save_tail(text, folder, *, has_rejoined=False):
    """Write disks on which epoch 2 omits these transactions of server 3, and return the recording and their zxids."""
    leader = Leader(has_digests=False)
    kept, tail = write(leader, 5), [*commit_tail(leader, text)]
    leader.start_epoch(kept[-1])
    write(leader, 9)
    disks = [
        *map(
            parse_disk,
            ("1:1-5 2:1-9", "1:1-5 2:1-9", f"1:1-{5 + len(tail)}" + " | 2:4-9 S2:3" * has_rejoined),
        )
    ]
    disks[2].epoch = 1 + has_rejoined
    return save_disks(leader, disks, folder), tail


def get_status_of_run(outcome):
    """Return the status apart from the plan, in which the tail of a stopped server is a choice."""
    if outcome.status is Status.INCONCLUSIVE and not outcome.probably_lost:
        assert outcome.advice.plan.needs_choice
        return Status.HEALTHY
    return outcome.status


@pytest.mark.slow
@pytest.mark.parametrize("has_rejoined", [False, True])
@pytest.mark.parametrize("text", TAILS)
def test_the_omitted_end_of_a_log_passes_only_if_it_can_have_been_in_flight(
    text, has_rejoined, tmp_path, monkeypatch
):
    monkeypatch.setattr(log_tails, "MAX_IN_FLIGHT", 8)
    monkeypatch.setattr(log_tails, "KEPT_RECORDS", 16)
    folder, tail = save_tail(text, tmp_path, has_rejoined=has_rejoined)
    outcome, (status, position) = validate(folder), TAILS[text]
    assert (outcome.status if has_rejoined else get_status_of_run(outcome)) is status
    assert [each.zxid for each in outcome.findings] == ([] if position is None else [tail[position]])
    if status is Status.INCONCLUSIVE:
        assert "server 3 shows that clients kept writing" in outcome.probably_lost.doubt_reason.describe()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "upgrading", "status"),
    [
        ("open create set", "true", Status.HEALTHY),
        ("open create0 set", "true", Status.HEALTHY),
        ("open set", "true", Status.DATA_LOSS),
        ("open create set", "false", Status.DATA_LOSS),
        ("open create set", None, Status.INCONCLUSIVE),
    ],
)
def test_the_upgrade_of_a_local_session_proves_no_commit(text, upgrading, status, tmp_path):
    folder, _ = save_tail(text, tmp_path)
    if upgrading:
        (folder / "zoo.cfg").write_text(f"{ZOO_CFG}localSessionsUpgradingEnabled={upgrading}\n")
    else:
        (folder / "zoo.cfg").unlink()
    assert get_status_of_run(validate(folder)) is status


@pytest.mark.slow
@pytest.mark.parametrize(("text", "names_epoch"), [("open set", False), ("set set", True)])
def test_commits_that_a_diff_brought_are_not_lost_unnoticed(text, names_epoch, tmp_path):
    folder, tail = save_tail(text, tmp_path)
    log = ServerLog(3)
    log.start(tail[0] - 1)
    log.follow(diff=tail[-1])
    if names_epoch:
        log.say("Learner", "Set the current epoch to 1")
        log.lines[-2:] = reversed(log.lines[-2:])
    (folder / "s3/zookeeper.log").write_text("".join(log.lines))
    assert [each.until for each in validate(folder).losses] == [tail[names_epoch]]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("delay", "probed", "is_down", "is_lost"),
    [
        (1000, None, False, True),
        (0, None, False, False),
        (0, "2026-03-01 04:00:00", True, True),
        (0, "2026-03-01 04:00:00", False, False),
        (0, "1970-01-02 04:00:00", True, False),
    ],
)
def test_a_leader_that_later_had_less_of_its_epoch_has_lost_it(delay, probed, is_down, is_lost, tmp_path):
    """Server 3 has purged the zxids that the others have. Their last record is ``delay`` milliseconds late."""
    leader = Leader(has_digests=False)
    write(leader, 2)
    leader.commit(leader.create("/late"), delay=delay)
    write(leader, 7)
    folder = save_disks(leader, map(parse_disk, ("1:1-3", "1:1-3", "- 1:6-10 S1:8")), tmp_path)
    header = f"# srvr localhost:2181 at {probed or '1970-01-02 04:00:00'} +0000\n"
    for sid, mode in ((1, "leader"), (2, "follower")):
        response = f"Zookeeper version: 3.8.0\nZxid: 0x100000003\nMode: {mode}\n"
        (folder / f"s{sid}/srvr.txt").write_text(header + response)
    if is_down:
        (folder / "s3/srvr.txt").write_text(f"{header}# failed: Connection refused\n")
    assert [each.still_on for each in validate(folder).losses] == [(3,)] * is_lost


@pytest.mark.slow
@pytest.mark.parametrize(
    ("last", "epochs", "is_lost"),
    [("1:1-10 S1:8", (2, 2, 1), True), ("1:1-10", (2, 2, 1), False), ("1:1-10 S1:8", (2, 1, 1), False)],
)
def test_an_epoch_without_a_record_starts_from_the_logs_of_its_quorum(last, epochs, is_lost, tmp_path):
    leader = Leader()
    zxids, disks = write(leader, 10), [*map(parse_disk, ("1:1-5", "1:1-5", last))]
    for disk, epoch in zip(disks, epochs, strict=True):
        disk.epoch = epoch
    outcome = validate(save_disks(leader, disks, tmp_path))
    assert [each.zxid for each in outcome.findings] == [zxids[7]] * is_lost
    assert bool(outcome.probably_lost) == is_lost
    assert all(
        each.znode_count == len(leader.trees[zxids[4]])
        for each in outcome.replicas.replicas
        if each.server == 1
    )


def get_comparisons(outcome):
    return next(each.comparisons for each in outcome.properties if each.property.name == "P2")


@pytest.mark.parametrize(("ends", "is_compared"), [((3, 3, 3), True), ((3, 3, 4), False), ((3, 4, 4), False)])
def test_disks_that_agree_on_an_old_epoch_change_check_discarded_proposals(ends, is_compared, tmp_path):
    leader = Leader()
    first = write(leader, 4)
    leader.start_epoch(first[2])
    second, disks = write(leader, 4), [Disk(None) for _ in ends]
    for disk, end in zip(disks, ends, strict=True):
        disk.logs, disk.snapshots = [first[:end], second], {0, second[-1]}
    assert bool(get_comparisons(validate(save_disks(leader, disks, tmp_path)))) == is_compared


@pytest.mark.slow
@pytest.mark.parametrize("has_logs", [True, False])
def test_a_real_loss_shows_after_its_election_is_rotated_out(has_logs, tmp_path):
    shutil.unpack_archive(RECORDINGS / "loss-after-rotation.tar.gz", tmp_path)
    for log in () if has_logs else [*tmp_path.rglob("zookeeper.log")]:
        log.unlink()
    outcome = validate(tmp_path / "loss-after-rotation")
    assert outcome.status is Status.DATA_LOSS
    assert outcome.lost.ranges == ((0x1000000B0, 0x10000051C),)


@pytest.mark.slow
def test_a_replica_is_not_advanced_with_another_history():
    replicas = validate(RECORDINGS / "empty-quorum-stopped.tar.gz").replicas
    assert [each.znode_count for each in replicas.replicas] == [7, 7, 104]
    assert sum(each.missing_on == (1, 2) for each in replicas.differences) >= 97
    assert (replicas.has_two_histories, replicas.difference_count, replicas.odd_servers) == (True, 104, (3,))


@pytest.mark.slow
def test_a_stopped_leader_is_compared_without_the_end_that_an_epoch_without_a_record_omits(tmp_path):
    leader = Leader(has_digests=False)
    zxids, disks = write(leader, 6), [*map(parse_disk, ("1:1-5", "1:1-5", "1:1-6"))]
    for disk, epoch in zip(disks, (2, 2, 1), strict=True):
        disk.epoch = epoch
    folder = save_disks(leader, disks, tmp_path)
    leader.write_snapshot(folder / "s3", zxids[2], leader.trees[zxids[1]])
    replicas = validate(folder).replicas
    assert (replicas.zxid, replicas.odd_servers, replicas.has_discarded_tail(3)) == (zxids[4], (3,), True)
