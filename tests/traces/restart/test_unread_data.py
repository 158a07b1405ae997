"""Files that zabcheck cannot read, or that a server may not read, prevent a pass or the steps."""

import lzma
import shutil

import pytest

from tests.traces.ingest.test_stored_forms import replace_by_tar
from tests.traces.outages import serving
from tests.traces.restart.choosing import ask
from tests.traces.restart.ensembles import SNAPSHOT, Server, encode_log, format_config, write_ensemble, zxids
from tests.traces.restart.test_fates import add_copy
from tests.traces.restart.test_search import ALL, SOME, check
from tests.traces.zookeeper_files import compress_with_snappy
from zabcheck import validate
from zabcheck.reports.text.advice import format_servers
from zabcheck.reports.text.plan import list_plan_fields

pytestmark = pytest.mark.slow

LATER_LOG = encode_log(zxids(1, 12, 10))
FILES = {
    "archive": ("backup.tar.xz", LATER_LOG, "unreadable input"),
    "archive without a suffix": ("backups/zk-20270101", lzma.compress(LATER_LOG), "unreadable input"),
    "renamed log": ("version-2/log.10000000a_bak", LATER_LOG, "unread data"),
    "packed log": ("log.10000000a.xz", LATER_LOG, "unread data"),
    "nameless log": ("lost+found/#1234", LATER_LOG, "unread data"),
    "snapshot": ("zk.snap", SNAPSHOT, "unread data"),
    "snappy snapshot": ("zk.snap", compress_with_snappy(SNAPSHOT), "unread data"),
    "cut snapshot": ("version-2.bak/snapshot.10000000c", SNAPSHOT[:-9], "later file"),
}


@pytest.mark.parametrize(("name", "content", "reason"), FILES.values(), ids=FILES)
def test_a_file_that_may_have_later_data_withholds_the_plan(name, content, reason, tmp_path, monkeypatch):
    folder = add_copy(write_ensemble(tmp_path / "r", [Server(ALL, 1)] * 3), 1, Server(SOME, 1))
    (folder / "s1" / name).parent.mkdir(exist_ok=True)
    (folder / "s1" / name).write_bytes(content)
    monkeypatch.chdir(folder)
    for result in map(check, (folder, ".")):
        reasons = [each.kind for each in result.plan.doubts or result.plan.reasons]
        assert (result.verdict, result.plan.procedures, reasons) == ("incomplete", (), [reason])


def test_an_unfinished_sibling_is_no_source(tmp_path):
    folder = write_ensemble(tmp_path / "r", [Server(SOME, 1), Server(SOME, 1), Server(ALL, 1)])
    result = check(add_copy(folder, 2, Server(ALL, 1), "version-2.new-z01234"))
    assert (result.plan.procedure.changes_files, "*.new-z*" in result.restart.notes[0]) == (False, True)


def test_an_unfinished_sibling_whose_source_is_lost_prevents_a_plan(tmp_path):
    folder = write_ensemble(tmp_path / "r", [Server(SOME, 1)] * 3)
    sibling = add_copy(folder, 2, Server(ALL, 1), "version-2.new-z01234") / "s2/version-2.new-z01234"
    result = check(folder)
    assert (result.verdict, result.plan.procedures) == ("incomplete", ())
    assert [(each.kind, each.detail) for each in result.plan.doubts] == [("unread data", str(sibling))]
    assert validate(folder).status == "inconclusive"
    sibling.rename(sibling.with_name("version-2.found"))
    assert ask(folder) == ("later copy", ["1 2 3", "2:version-2.found"])


def test_the_shorter_of_two_logs_with_one_zxid_must_be_moved_first(tmp_path):
    server = Server(ALL, 1, files={"log.100000001.old": encode_log(SOME)})
    result = check(write_ensemble(tmp_path, [Server(SOME, 1), Server(SOME, 1), server]))
    [doubt] = result.plan.doubts
    assert (result.verdict, doubt.kind, doubt.detail[-4:]) == ("incomplete", "duplicate log", ".old")


@pytest.mark.parametrize("is_saved", [True, False])
def test_an_unsaved_admin_restore_withholds_the_plan(is_saved, tmp_path):
    write_ensemble(tmp_path, [Server(ALL, 1)] * 3)
    for sid, log in serving(ALL[0]).items():
        log.say(
            "ZooKeeperServer", "Restored to a new database. lastProcessedZxid=1, nodeCount=9, sessionCount=0"
        )
        if is_saved:
            log.say("FileTxnSnapLog", f"Snapshotting: {ALL[0]:#x} to /data/version-2/snapshot.{ALL[0]:x}")
        (tmp_path / f"s{sid}/zookeeper.log").write_text("".join(log.lines))
    plan = check(tmp_path).plan
    assert [each.kind for each in plan.doubts] == ([] if is_saved else ["unsaved restore"])
    assert (bool(plan.procedure), plan.choices) == (is_saved, ())


def separate_logs(folder, log_dir="/logs"):
    """Give each server the folders data and logs."""
    for home in folder.glob("s?"):
        (home / "zoo.cfg").write_text(f"{format_config((1, 2, 3))}\ndataLogDir={log_dir}\n")
        (home / "data").mkdir()
        (home / "logs/version-2").mkdir(parents=True)
        shutil.move(next(home.glob("version-2/log.*")), home / "logs/version-2")
        for moved in ("version-2", "myid"):
            shutil.move(home / moved, home / "data")


@pytest.mark.parametrize("new_folder", ["ssd/txlog", "ssd/txlog/version-2", None])
def test_a_former_log_dir_with_the_same_name_is_not_taken_for_the_disk(new_folder, tmp_path):
    config = format_config((1, 2, 3), extra="dataLogDir=/ssd/txlog\n")
    for home in write_ensemble(tmp_path, [Server(ALL, 1)] * 3, config).iterdir():
        (logs := home / "txlog/version-2").mkdir(parents=True)
        for log in home.glob("version-2/log.*"):
            log.rename(logs / log.name)
        if new_folder:
            (home / new_folder).mkdir(parents=True)
    result = check(tmp_path)
    expected = {"unread folder"} if new_folder else set()
    assert (result.verdict, {each.kind for each in result.plan.doubts}) == ("incomplete", expected)


@pytest.mark.parametrize(
    ("log_dir", "verdict"),
    [
        ("/logs", "holds"),
        ("/new/logs", "incomplete"),
        ("/data/logs", "incomplete"),
        ("/ssd", "incomplete"),
        ('"/logs"', "incomplete"),
        ("/logs/version-2", "incomplete"),
    ],
)
def test_no_plan_counts_on_logs_to_which_the_zoo_cfg_may_not_lead(log_dir, verdict, tmp_path):
    """A recording with /data and /new/logs side by side may be right, but so may one from before a change."""
    separate_logs(write_ensemble(tmp_path, [Server(SOME, 1), Server(ALL, 1), Server(ALL, 1)]), log_dir)
    result, is_confirmed = check(tmp_path), log_dir == "/logs"
    assert result.verdict == verdict
    if result.plan.procedure:
        first_step = str(dict(list_plan_fields(result.plan))["Step 1"])
        assert ("not the supplied files" in first_step) != is_confirmed


@pytest.mark.parametrize(("log_dir", "verdict"), [("logs", "holds"), ("new/logs", "incomplete")])
def test_a_copy_of_the_parent_of_both_folders_shows_a_changed_log_dir(log_dir, verdict, tmp_path):
    separate_logs(write_ensemble(tmp_path, [Server(ALL, 1)] * 3))
    for home in tmp_path.glob("s?"):
        paths = f"dataDir=/{home.name}/data\ndataLogDir=/{home.name}/{log_dir}"
        (home / "zoo.cfg").write_text(f"{format_config((1, 2, 3))}\n{paths}\n")
    assert check(tmp_path).verdict == verdict


@pytest.mark.parametrize(
    ("data", "logs", "is_nested"),
    [
        ("/data", "/data/version-2", True),
        ("/data", "/data/version-2/logs/", True),
        ("/logs/version-2/data", "/logs", True),
        ("./data", "/opt/zk/logs/../data/version-2", True),
        ("/data", "/data/logs", False),
        ("/data/version-2", "/data/version-2", False),
        ("/data/version-2", "/logs/version-2", False),
    ],
)
def test_no_step_renames_a_folder_that_contains_the_other_one(data, logs, is_nested, tmp_path):
    write_ensemble(tmp_path, [Server(SOME, 1), Server(SOME, 1), Server(ALL, 1)])
    for path in tmp_path.glob("*/zoo.cfg"):
        path.write_text(f"{format_config((1, 2, 3))}\ndataDir={data}\ndataLogDir={logs}\n")
    next(tmp_path.glob("s3/version-2/snapshot.*")).unlink()
    plan = check(tmp_path, keep=1).plan
    assert [(each.kind, each.servers) for each in plan.doubts] == [("nested folders", (1, 2, 3))] * is_nested
    assert (plan.procedure is None) == is_nested


def test_logs_below_the_snapshots_are_part_of_the_disk_if_the_zoo_cfg_says_so(tmp_path):
    separate_logs(write_ensemble(tmp_path, [Server(ALL, 1)] * 3), "/data/version-2")
    for home in tmp_path.glob("s?"):
        shutil.move(home / "logs/version-2", home / "data/version-2")
    result = check(tmp_path)
    assert result.verdict == "holds"


@pytest.mark.parametrize("name", ["data/version-2", "logs/version-2", "logs"])
@pytest.mark.parametrize("packed", [(2,), (1, 2, 3)])
def test_no_plan_counts_on_an_archive_that_the_server_may_have_too(packed, name, tmp_path):
    separate_logs(write_ensemble(tmp_path, [Server(SOME, 1), Server(ALL, 1), Server(ALL, 1)]))
    assert check(tmp_path).verdict == "holds"
    for sid in packed:
        replace_by_tar(tmp_path / f"s{sid}" / name)
    result, is_alike = check(tmp_path), len(packed) == 3
    assert [(each.kind, each.servers) for each in result.restart.limitations] == (
        [] if is_alike else [("archived disk", packed)]
    )
    assert result.verdict == ("holds" if is_alike else "incomplete")
    assert f"on {format_servers(packed)}, unpack any version-2" in str(
        dict(list_plan_fields(result.plan))["Step 1"]
    )


def test_two_renamed_data_folders_are_not_healthy(tmp_path):
    separate_logs(write_ensemble(tmp_path, [Server(ALL, 1)] * 3))
    for sid, log in serving().items():
        home = tmp_path / f"s{sid}"
        (home / "zookeeper.log").write_text("".join(log.lines))
        (home / "data").rename(home / "first")
        (home / "logs").rename(home / "second")
    outcome = validate(tmp_path)
    assert (outcome.status, {each.kind for each in outcome.plan.doubts}) == (
        "inconclusive",
        {"unread folder"},
    )


def test_logs_that_no_server_reads_are_not_healthy(tmp_path):
    separate_logs(write_ensemble(tmp_path, [Server(ALL, 1)] * 3))
    for sid, log in serving().items():
        (tmp_path / f"s{sid}/zookeeper.log").write_text("".join(log.lines))
    assert validate(tmp_path).status == "healthy"
    for log in list(tmp_path.glob("*/logs/version-2/log.*")):
        shutil.move(log, log.parent.parent)
        log.parent.rmdir()
    outcome = validate(tmp_path)
    assert (outcome.status, {each.kind for each in outcome.plan.doubts}) == (
        "inconclusive",
        {"unread folder"},
    )


@pytest.mark.parametrize("has_text_logs", [False, True])
@pytest.mark.parametrize(("log_dir", "is_confirmed"), [("/mnt/logs", True), ("/ssd", False)])
def test_validate_passes_no_copy_whose_logs_are_not_in_the_named_folder(
    log_dir, is_confirmed, has_text_logs, tmp_path
):
    separate_logs(write_ensemble(tmp_path, [Server(ALL, 1)] * 3), log_dir)
    for sid, log in serving(ALL[0]).items() if has_text_logs else ():
        (tmp_path / f"s{sid}/zookeeper.log").write_text("".join(log.lines))
    outcome = validate(tmp_path)
    assert (outcome.status, outcome.safety) == (
        ("healthy", "safe") if is_confirmed else ("inconclusive", "undecided")
    )
