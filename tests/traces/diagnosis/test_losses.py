"""Every loss is in `Outcome.losses`, whichever evidence shows it, and the absence of one log does not hide it."""

import json
import shutil
from pathlib import Path
from struct import pack

import pytest

from tests.traces import outages
from tests.traces.replica_files import SESSIONS, Leader, Node, encode_multi
from tests.traces.scripted_logs import ONE, TWO
from tests.traces.zookeeper_files import text
from zabcheck import validate
from zabcheck.cli.main import main
from zabcheck.traces.results.status import Problem, ProblemKind, Status

ROOT = Path(__file__).parents[3]
# By recording: its directory, and the number of its servers.
STORED_LOSSES = {
    "deleted-logs.tar.gz": ("tests/data/operators", 3),
    "forced-quorum.tar.gz": ("tests/data/operators", 3),
    "full-disk-then-crash.tar.gz": ("tests/data/operators", 3),
    "grown-lagging-first.tar.gz": ("tests/data/operators", 5),
    "grown-one-at-a-time.tar.gz": ("tests/data/operators", 5),
    "one-log-directory.tar.gz": ("tests/data/operators", 3),
    "restored-backup.tar.gz": ("tests/data/operators", 3),
    "overwritten-snapshot.tar.gz": ("tests/data/bugs", 3),
    "restored": ("tests/compatibility/inputs", 3),
    "emptied.zip": ("src/zabcheck/recordings", 3),
    "lost-write.zip": ("src/zabcheck/recordings", 3),
}
# Only this log shows that server 3 received any transaction. Without it, leader 2 may have logged the lost ones alone.
ONLY_EVIDENCE = {("one-log-directory.tar.gz", 3)}
HOSTILE_PATH = "/<b>[red]\x1b[2J`x`"


def find_stored(name):
    return ROOT / STORED_LOSSES[name][0] / name


def run_validate(capsys, folder, *arguments):
    """Return the terminal's text on one line, and the JSON report."""
    assert main(["validate", *map(str, arguments), "--json", str(folder / "r.json")]) == 1
    return " ".join(capsys.readouterr().out.split()), json.loads((folder / "r.json").read_text())


def write_empty_quorum(folder, leader):
    """Give server 1 the leader's transactions. Servers 2 and 3 were wiped, and began epoch 1 again."""
    leader.write_log(folder / "s1", leader.records)
    for sid in (1, 2, 3):
        snapshot = leader.write_snapshot(folder / f"s{sid}", 0)
        for name in ("acceptedEpoch", "currentEpoch"):
            snapshot.with_name(name).write_text("2" if sid == 1 else "1")
    (folder / "zoo.cfg").write_text(outages.ZOO_CFG)
    return folder


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "after", "first", "until", "is_violation", "paths"),
    [
        (
            "forced-quorum.tar.gz",
            ONE + 0x20,
            ONE + 0x21,
            ONE + 0x86,
            True,
            [f"/w{n}" for n in range(31, 131)],
        ),
        ("restored-backup.tar.gz", ONE + 0x20, ONE + 0x21, ONE + 0x1A9, False, []),
        ("deleted-logs.tar.gz", ONE + 0x34, TWO + 1, TWO + 1, False, []),  # no file shows the end of epoch 1
        ("lost-write.zip", ONE + 2, ONE + 3, ONE + 3, True, ["/t"]),
    ],
    ids=["violation", "restore", "two epochs", "client"],
)
def test_lists_the_loss_and_its_range(name, after, first, until, is_violation, paths, tmp_path, capsys):
    _, report = run_validate(capsys, tmp_path, find_stored(name))
    (loss,) = report["losses"]
    assert (loss["after"], loss["until"]) == (hex(after), hex(until))
    assert (loss["is_violation"], loss["paths"]) == (is_violation, paths)
    assert report["lost_transactions"]["ranges"] == [[hex(first), hex(until)]]


@pytest.mark.slow
def test_disks_alone_show_a_loss_with_its_paths(tmp_path):
    leader = Leader()
    leader.commit(leader.create("/first"))
    leader.start_epoch(ONE + 1)
    leader.commit(encode_multi([(2, text("/failed")), (-1, pack(">i", -101))]))
    check = 13, text("/checked") + pack(">i", 0)
    leader.commit(
        encode_multi([check, leader.set_data("", b"x"), leader.create("/a"), leader.delete("/first")])
    )
    leader.tree["/ephemeral"] = Node(owner=SESSIONS[0])
    leader.commit(leader.close_session(SESSIONS[0]))
    outcome = validate(write_empty_quorum(tmp_path, leader))
    (loss,) = outcome.losses
    assert (outcome.status, outcome.has_lost) == (Status.DATA_LOSS, True)
    assert (loss.after, loss.until, loss.still_on) == (0, TWO + 3, (1,))
    assert loss.paths == ("/first", "/", "/a", "/ephemeral")
    assert (outcome.lost.ranges, outcome.lost.uncopied) == (((ONE + 1, ONE + 1), (TWO + 1, TWO + 3)), ())


@pytest.mark.slow
def test_a_client_shows_the_path_without_a_copy(tmp_path):
    shutil.unpack_archive(find_stored("lost-write.zip"), tmp_path)
    shutil.rmtree(tmp_path / "lost-write/s3/version-2")
    outcome = validate(tmp_path)
    assert (outcome.lost.copies, [loss.paths for loss in outcome.losses]) == ((), [("/t",)])


@pytest.mark.slow
def test_the_paths_are_those_of_the_lost_history(tmp_path):
    folder = outages.save(outages.emptied(), tmp_path / "logs")
    for path, homes in (("/new", ("s1", "s2", "s3")), ("/old", ("backup/s1",))):
        leader = Leader()
        zxid = leader.commit(leader.create(path))
        for home in homes:
            leader.write_snapshot(folder / home, 0)
            leader.write_log(folder / home, [zxid])
    assert [loss.paths for loss in validate(folder).losses] == [("/old",)]


@pytest.mark.slow
@pytest.mark.parametrize("is_redacted", [False, True])
def test_a_lost_path_stays_text_or_is_redacted(is_redacted, tmp_path, capsys):
    leader = Leader()
    leader.start_epoch(0)
    leader.commit(leader.create(HOSTILE_PATH))
    options = ("--verbose", "--html", tmp_path / "r.html", *["--redact"] * is_redacted)
    output, report = run_validate(capsys, tmp_path, write_empty_quorum(tmp_path / "disks", leader), *options)
    path = "/path-1" if is_redacted else HOSTILE_PATH
    assert report["losses"][0]["paths"] == [path]
    assert f"Changed: {path.replace(chr(27), '␛')} Copy:" in output
    page = (tmp_path / "r.html").read_text(encoding="utf-8")
    assert "<b>[red]" not in page
    assert ("[red]" in page) == ("[red]" in json.dumps(report)) == (not is_redacted)


def test_a_loss_need_not_have_a_zxid(tmp_path):
    healthy = validate(outages.write("healthy", tmp_path))
    (loss,) = healthy.add_problems(Problem(ProblemKind.ONLY_COPY, (1,))).losses
    assert (healthy.losses, loss.until, loss.still_on) == ((), 0, (1,))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "sid"),
    [(name, sid) for name, (_, size) in STORED_LOSSES.items() for sid in range(1, size + 1)],
)
def test_a_loss_is_not_healthy_without_one_log(name, sid, tmp_path):
    stored = find_stored(name)
    (shutil.copytree if stored.is_dir() else shutil.unpack_archive)(stored, tmp_path / "r")
    (log,) = tmp_path.rglob(f"s{sid}/zookeeper.log")
    log.unlink()
    outcome = validate(tmp_path / "r")
    assert not outcome.holds("P1s")
    assert outcome.status in (Status.DATA_LOSS, Status.INCONCLUSIVE) or (name, sid) in ONLY_EVIDENCE
