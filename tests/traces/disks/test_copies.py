"""A server starts from the folders that its zoo.cfg names. Any other folder is a copy."""

import json
import shutil

import pytest

from tests.traces.restart.ensembles import Server, format_config, write_ensemble
from tests.traces.restart.test_layouts import arrange
from tests.traces.restart.test_search import ALL, SOME, check, lacks_only_layout, list_doubts
from zabcheck import validate
from zabcheck.traces.ingest.opening import open_recording

pytestmark = pytest.mark.slow

CONFIG = format_config((1, 2, 3), extra="dataLogDir=/txn\n")


def write_hosts(root, server):
    source = write_ensemble(root.with_suffix(".merged"), [server] * 3, CONFIG)
    arrange(source, root, ("zk{}/conf", "zk{}/data", "zk{}/txn"))
    return root


def list_disk_folders(root):
    files = open_recording([str(root)]).layouts[2].files
    return sorted({file.name.removeprefix(f"{root}/zk2/").rpartition("/")[0] for file in files})


@pytest.mark.parametrize(
    ("name", "doubts", "complete"),
    [
        pytest.param("logs-in-backup", {"lost quorum", "unread folder"}, "backup", marks=pytest.mark.long),
        pytest.param("set-aside-all", {"later copy"}, "version-2.bak", marks=pytest.mark.long),
        ("no-myid", {"missing directory"}, None),
    ],
    ids=["logs-in-backup", "set-aside-all", "no-myid"],
)
def test_no_command_advises_the_start_that_lost_writes(name, doubts, complete, recorded):
    outcome, result = validate(recorded / name), check(recorded / name, release="3.9.5")
    assert (outcome.status, result.verdict, outcome.advice.changes_server) == ("outage", "incomplete", False)
    assert {each.kind for each in result.restart.limitations} == doubts
    for plan in (outcome.advice.plan, result.plan):
        assert (plan.procedure, plan.needs_choice) == (None, bool(complete))
        names = [row.names for row in plan.inventory if row.znode_count == 81]
        assert names == ([(f"2:{complete}", f"3:{complete}")] if complete else [])


def test_a_copy_that_was_set_aside_can_be_kept(recorded):
    result = check(recorded / "set-aside-all", release="3.9.5", keep="2:version-2.bak")
    assert (result.verdict, result.plan.procedure.steps[-1].znode_count) == ("violated", 81)


def test_logs_in_another_folder_can_be_kept_once_they_have_a_snapshot(recorded, tmp_path):
    folder = shutil.copytree(recorded / "logs-in-backup", tmp_path / "r")
    shutil.copytree(folder / "zk2/data/version-2", folder / "zk2/backup/version-2", dirs_exist_ok=True)
    result = check(folder, release="3.9.5", keep="2:backup")
    assert (result.verdict != "holds", result.plan.procedure.steps[-1].znode_count) == (True, 81)


@pytest.mark.parametrize("is_ahead", [False, True])
@pytest.mark.parametrize(
    ("source", "target"),
    [
        ("{}", "{}.bak"),
        ("{}", "{}-20270101"),
        ("{}", "saved/{}"),
        ("{}/version-2", "{}/version-2.old1"),
        ("{}/version-2", "{}/version-2/old"),
        ("{}/version-2", "{}"),
        ("{}/version-2", "saved"),
    ],
)
def test_a_copy_matters_only_if_it_is_ahead(source, target, is_ahead, tmp_path):
    root = write_hosts(tmp_path / "r", Server(SOME, 1))
    other = write_hosts(tmp_path / "other", Server(ALL if is_ahead else SOME[:2], 1))
    for name in ("data", "txn"):
        shutil.copytree(
            other / "zk2" / source.format(name), root / "zk2" / target.format(name), dirs_exist_ok=True
        )
    assert list_disk_folders(root) == ["data/version-2", "txn/version-2"]
    assert [each.kind for each in check(root, transactions=0).restart.limitations] == [
        "later copy"
    ] * is_ahead


@pytest.mark.parametrize("has_myid", [True, False])
@pytest.mark.parametrize(
    "place", ["saved/version-2", "saved/txn/version-2", "txn/version-2.1", "datalog/version-2"]
)
def test_logs_outside_the_data_log_dir_are_a_copy(place, has_myid, tmp_path):
    home = write_hosts(tmp_path / "r", Server(ALL, 1)) / "zk2"
    shutil.move(home / "txn/version-2", home / place)
    if not has_myid:
        (home / "data/myid").unlink()
    assert list_disk_folders(home.parent) == ["data/version-2"]
    assert list_doubts(check(home.parent)) == [("unread folder", (2,))]


def test_two_folders_that_fit_equally_well_are_a_doubt(tmp_path):
    home = write_ensemble(tmp_path, [Server(ALL, 1)] * 3) / "s2"
    (home / "myid").unlink()
    shutil.copytree((home / "version-2").rename(home / "one"), home / "other")
    assert list_doubts(check(tmp_path))[0] == ("unreadable input", ())
    assert validate(tmp_path).status == "inconclusive"


@pytest.mark.parametrize(
    ("marker", "kind"),
    [
        ({"incomplete": ["zk-1: the log of 'zk-1' is empty; give the log directory"]}, "empty"),
        ({"incomplete": ["zk-1: the data directory is left out"]}, "missing"),
        ({"incomplete": ["zk-0: cannot copy 'logs/a'"], "read_disks": [1, 2, 3]}, "empty"),
        ({"incomplete": ["zk-1: the script exited with 137"], "read_disks": [1, 3]}, "missing"),
    ],
)
def test_a_myid_alone_is_an_empty_disk_if_collect_read_that_disk(marker, kind, tmp_path):
    write_ensemble(tmp_path, [Server(ALL, 1), Server(), Server(ALL, 1)])
    (tmp_path / "zabcheck-archive.json").write_text(json.dumps({"format_version": 1, **marker}))
    assert check(tmp_path, transactions=0).restart.disks[1].kind == kind


@pytest.mark.parametrize("archive", [None, "gztar", "zip"])
@pytest.mark.parametrize("name", ["data", "txn"])
@pytest.mark.parametrize(
    ("target", "sids", "leaves_empty", "is_disk"),
    [
        ("volume", (1, 2, 3), False, True),
        ("volume", (1, 2, 3), True, False),
        ("volume", (1, 2), False, False),
        ("{}.bak", (1, 2, 3), False, False),
        ("backup/{}", (1, 2, 3), False, False),
    ],
)
def test_a_renamed_folder_is_the_disk_unless_something_contradicts_that(
    target, sids, leaves_empty, is_disk, name, archive, tmp_path
):
    root = write_hosts(tmp_path / "r", Server(ALL, 1))
    for home in (root / f"zk{sid}" for sid in sids):
        shutil.move(home / name, home / target.format(name))
        if leaves_empty:
            (home / name).mkdir()
    result = check(shutil.make_archive(root, archive, root) if archive else root, transactions=0)
    # A changed path leaves the same files, so the folder is the disk only for the plan.
    assert (result.verdict, lacks_only_layout(result)) == ("incomplete", is_disk)


def test_logs_that_end_with_a_leader_do_not_outweigh_a_later_copy(recorded, tmp_path):
    root = shutil.copytree(
        recorded / "set-aside-all", tmp_path / "r", ignore=shutil.ignore_patterns("srvr.txt")
    )
    outcome = validate(root)
    assert (outcome.is_serving, outcome.status, outcome.advice.kind.name) == (
        True,
        "inconclusive",
        "CHOOSE_DATA",
    )


def test_the_snapshot_in_one_half_of_a_copy_explains_a_gap_in_the_other(tmp_path):
    root = write_hosts(tmp_path / "r", Server(ALL, 1))
    other = write_hosts(tmp_path / "other", Server(ALL, 1, ALL[5], SOME + ALL[6:]))
    for name in ("data", "txn"):
        shutil.copytree(other / f"zk2/{name}/version-2", root / f"zk2/{name}/version-2.old1")
    assert validate(root).status == "healthy"
