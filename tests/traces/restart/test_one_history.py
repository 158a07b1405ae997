"""`check restart` passes only files that it has verified to be one history, in folders that the servers read."""

import shutil
import subprocess

import pytest

from tests.traces.replica_files import Leader
from tests.traces.restart.ensembles import Server, format_config, write_ensemble, zxids
from tests.traces.restart.test_search import ALL, SOME, check, list_doubts
from zabcheck.reports.text.plan_commands import join_lines, list_file_checks

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    ("name", "verdict", "kinds"),
    [
        ("rolled-back-volume", "incomplete", []),
        ("superseded", "incomplete", ["omitted by an epoch"]),
        ("reused-epoch", "incomplete", ["hole"]),
        ("hand-copied", "incomplete", ["unconfirmed folders"]),
        ("encrypted-backup", "incomplete", ["unread data"]),
        ("two-lost", "violated", ["lost quorum"]),
        ("unmounted-logs", "violated", ["lost quorum"]),
        ("last-log-deleted", "violated", ["lost quorum"]),
    ],
)
def test_no_incident_that_lost_acknowledged_writes_passes(name, verdict, kinds, incidents):
    result = check(incidents / name, release="3.9.5")
    assert (result.verdict, [each.kind for each in result.restart.limitations]) == (verdict, kinds)


def test_a_drop_prevents_a_pass_but_keeps_the_steps(incidents):
    result = check(incidents / "rolled-back-volume", release="3.9.5")
    assert "drops 0x100000024 to 0x100000037" in result.reason
    assert result.plan.procedure.start_order == ((1, 3), (2,))
    assert check(incidents / "rolled-back-volume", release="3.9.5", first="1,3").verdict == "holds"


def write_snapshots(folder, *, has_digests, spoiled=None):
    """Write three equal disks with four snapshots each. No server loads the one of server 2 that may be spoiled."""
    write_ensemble(folder, [Server(epoch=1)] * 3)
    for sid in (1, 2, 3):
        leader, logged = Leader(has_digests=has_digests), []
        for number in range(4):
            logged += [leader.commit(leader.create(f"/n{number}{name}", b"data")) for name in "ab"]
            tree = leader.tree
            if (sid, number) == (2, spoiled):
                tree = {path: node for path, node in tree.items() if path != "/n0a"}
            leader.write_snapshot(folder / f"s{sid}", logged[-1], tree)
        leader.write_log(folder / f"s{sid}", logged)
    return folder


@pytest.mark.parametrize("has_digests", [True, False])
@pytest.mark.parametrize("spoiled", [None, 0, 1, 2])
def test_every_snapshot_must_lead_to_the_same_tree(spoiled, has_digests, tmp_path):
    result = check(write_snapshots(tmp_path, has_digests=has_digests, spoiled=spoiled))
    kinds = {each.kind for each in result.restart.limitations}
    assert result.verdict == ("holds" if spoiled is None else "incomplete")
    assert kinds <= {"other tree", "failed digest"}


@pytest.mark.parametrize("has_write", [True, False])
def test_the_tree_must_have_the_writes_that_precede_all_snapshots(has_write, tmp_path):
    leader = Leader(has_digests=False)
    logged = [leader.commit(leader.create(path, b"old")) for path in ("/purged", "/a")]
    before = leader.trees[logged[-1]]["/a"]
    logged += [leader.commit(leader.set_data("/a", b"new")), leader.commit(leader.create("/b", b""))]
    tree = leader.trees[logged[-1]] | ({} if has_write else {"/a": before})
    for home in write_ensemble(tmp_path, [Server(epoch=1)] * 3).iterdir():
        leader.write_snapshot(home, logged[-1], tree)
        leader.write_log(home, logged[1:])
    doubts = [(each.kind, each.detail) for each in check(tmp_path).restart.limitations]
    assert doubts == ([] if has_write else [("missing write", f"{logged[2]:#x}")])


def test_a_backup_that_no_log_links_to_the_disks_prevents_a_pass(tmp_path):
    later = zxids(1, 20)
    write_ensemble(
        folder := tmp_path / "r", [Server(later, 1, later[14], later[12:], files={"snapshot.0": None})] * 3
    )
    assert check(folder).verdict == "holds"
    backup = write_ensemble(tmp_path / "backup", [Server(SOME, 1)] * 3)
    shutil.copytree(backup / "s1/version-2", folder / "s1/version-2.bak")
    assert list_doubts(check(folder)) == [("hole", ())]


@pytest.mark.parametrize(
    ("name", "passes"),
    [
        ("zk.gpg", False),
        ("dump.b64", False),
        ("backup.txt", False),
        ("README", True),
        ("zookeeper_server.pid", True),
    ],
)
def test_an_unread_file_prevents_a_pass_unless_its_name_rules_out_a_backup(name, passes, tmp_path):
    write_ensemble(tmp_path, [Server(ALL, 1)] * 3)
    (tmp_path / "s1" / name).write_text("H4sIAAAAAAAAA+3RQQ6CMBCF4a49\n")
    assert bool(check(tmp_path)) == passes


def move_disks(folder, place):
    for home in folder.iterdir():
        (home / place).mkdir(parents=True)
        for name in ("version-2", "myid"):
            (home / name).rename(home / place / name)
    return folder


@pytest.mark.parametrize(
    ("data_dir", "place", "passes"),
    [
        ("/var/lib/zookeeper", "var/lib/zookeeper", True),
        ("./data", "data", True),
        ("/var/lib/zookeeper", "zookeeper", False),
        ("./disk2/data", "data", False),
        ("/data", "mnt/disk1/data", False),
    ],
)
def test_a_pass_needs_the_whole_path_of_zoo_cfg(data_dir, place, passes, tmp_path):
    config = format_config((1, 2, 3)).replace("/data", data_dir)
    result = check(move_disks(write_ensemble(tmp_path, [Server(ALL, 1)] * 3, config), place))
    checked = [*list_file_checks(result.plan.procedure.steps[0])]
    assert (bool(result), checked) == (passes, [] if passes else [1, 2, 3])


@pytest.mark.parametrize("change", [None, "other folder", "later record", "no logs"])
def test_the_first_step_refuses_unless_the_server_has_the_supplied_files(change, tmp_path):
    config = format_config((1, 2, 3)).replace("/data", "./disk 2/data")
    copied = move_disks(write_ensemble(tmp_path / "copied", [Server(ALL, 1)] * 3, config), "data")
    on_server = Server(zxids(1, 10) if change == "later record" else ALL, 1)
    place = "data" if change == "other folder" else "disk 2/data"
    home = move_disks(write_ensemble(tmp_path / "hosts", [on_server] * 3, config), place) / "s1"
    if change == "no logs":
        next(home.rglob("log.*")).unlink()
    command = join_lines(list_file_checks(check(copied).plan.procedure.steps[0])[1])
    done = subprocess.run(["sh", "-c", command], cwd=home, capture_output=True, text=True, check=False)
    assert (done.returncode, bool(done.stdout + done.stderr)) == (int(bool(change)), bool(change))
