"""The commands of a plan, when they are cut short, repeated, or replaced by a program's own file operations."""

import os
import shutil
import subprocess

import pytest

from tests.compatibility.plan_client import change_files
from tests.traces.replica_files import write_file
from tests.traces.restart.ensembles import SNAPSHOT, Server, encode_log, format_config, write_ensemble, zxids
from tests.traces.restart.test_layouts import arrange
from tests.traces.restart.test_search import ALL, SOME, check, summarize_question
from zabcheck.reports.commands.plan import serialize_plan

pytestmark = pytest.mark.slow

DATA, LOGS = "da'ta $(x)", "t xn"
CONFIG = format_config((1, 2, 3), extra=f"dataLogDir={LOGS}\n").replace("/data", DATA)


@pytest.fixture
def homes(tmp_path):
    merged = write_ensemble(
        tmp_path / "merged", [Server(SOME, 1), Server(), Server(ALL + zxids(2, 3), 2)], CONFIG
    )
    arrange(merged, tmp_path / "r", ("s{}", f"s{{}}/{DATA}", f"s{{}}/{LOGS}"))
    return {sid: tmp_path / f"r/s{sid}" for sid in (1, 2, 3)}


def request_steps(root, **options):
    plan = serialize_plan(check(root, transactions=0, **options).plan)
    assert (plan["loss"]["text"] is None) == ("keep" not in options)
    return (plan["alternative"] or plan)["steps"]


def read_disk(home, folder="version-2"):
    return {(file.parents[1].name, file.name): file.read_bytes() for file in home.glob(f"*/{folder}/*")}


def finish(steps, homes):
    complete = read_disk(homes[3])
    for step in steps:
        change_files(step, homes)
        change_files(step, homes)
    assert (read_disk(homes[1]), read_disk(homes[3])) == (complete, complete)
    assert read_disk(homes[2]) in (complete, {})  # every quorum has a complete disk


@pytest.mark.parametrize(
    "fault",
    [
        pytest.param("missing", marks=pytest.mark.long),
        "short",
        pytest.param("misplaced", marks=pytest.mark.long),
        "no folder",
    ],
)
def test_a_wrong_copy_changes_no_disk(fault, homes):
    steps, before = request_steps(homes[1].parent), read_disk(homes[1])
    change_files(steps[1], homes)
    log = max(homes[1].glob("*/*.new-*/log.*"))
    if fault == "short":
        os.truncate(log, 70)
    elif fault == "no folder":
        shutil.rmtree(log.parent)
    else:
        log.rename(
            homes[1] / DATA / log.parent.name / log.name
            if fault == "misplaced"
            else homes[1].parents[1] / "x"
        )
    with pytest.raises(subprocess.CalledProcessError):
        change_files(steps[2], homes)
    assert read_disk(homes[1]) == before
    assert request_steps(homes[1].parent) == steps


@pytest.mark.long_except("2-same plan")
@pytest.mark.parametrize("view", ["same plan", "whole", "collected"])
@pytest.mark.parametrize("renames", [1, 2, 3])
def test_a_stop_between_two_renames(renames, view, homes, tmp_path):
    steps, before = request_steps(root := homes[1].parent), read_disk(homes[1])
    change_files(steps[1], homes)
    for each in steps[2]["operations"][:renames]:
        (homes[1] / each["path"]).rename(homes[1] / each["target"])
    if view == "collected":
        root = shutil.copytree(root, tmp_path / "view", ignore=shutil.ignore_patterns("version-2.*"))
    if view == "same plan":
        finish(steps[2:], homes)
    elif renames == 2:  # server 1 has no folder now, and server 2 never had data
        kind, names = summarize_question(check(root, transactions=0))
        assert (kind, "3" in names) == ("lost quorum", True)
        finish(request_steps(root, keep="3"), homes)
    else:
        finish(request_steps(root), homes)
    assert all(
        any(file.read_bytes() == data for file in homes[1].glob(f"*/*.old*/{name}"))
        for (_, name), data in before.items()
    )


def test_a_name_that_the_recording_does_not_show_to_be_in_use(homes):
    steps, before = request_steps(homes[1].parent), read_disk(homes[1])
    (taken := homes[1] / steps[2]["operations"][0]["target"]).mkdir()
    with pytest.raises(subprocess.CalledProcessError):
        finish(steps, homes)
    assert ([*taken.iterdir()], read_disk(homes[1])) == ([], before)
    finish(request_steps(homes[1].parent), homes)


@pytest.mark.parametrize("has_folder", [True, False])
def test_repeated_steps_keep_the_new_writes_of_a_standalone_server(has_folder, tmp_path, capfd):
    home = write_ensemble(tmp_path, [Server(files={"snapshot.0": SNAPSHOT})], "dataDir=.\n") / "s1"
    write_file(backup := tmp_path.with_name(f"{tmp_path.name}-backup"), "snapshot.0", SNAPSHOT)
    write_file(backup, "log.1", encode_log(zxids(0, 3)))
    assert summarize_question(check(tmp_path, restore={1: backup})) == ("lost quorum", ["1"])
    steps = request_steps(tmp_path, restore={1: backup}, keep="1")
    if not has_folder:
        shutil.rmtree(home / "version-2")
    for step in steps:
        change_files(step, {1: home})
    written = write_file(home, "log.4", encode_log(zxids(0, 5, 4)))
    change_files(steps[1], {1: home})
    with pytest.raises(subprocess.CalledProcessError):
        change_files(steps[2], {1: home})
    assert (written.exists(), "this step is done" in capfd.readouterr().err) == (True, True)


def test_a_program_that_renames_by_itself(homes):
    steps = request_steps(homes[1].parent)
    change_files(steps[1], homes)
    for each in steps[2]["operations"]:
        if each["files"]:
            (homes[each["server"]] / each["path"]).rename(homes[each["server"]] / each["target"])
    finish([], homes)


@pytest.mark.parametrize("form", ["gztar", "zip"])
def test_a_restore_unpacks_its_archive(form, homes, tmp_path):
    if form == "zip" and not shutil.which("unzip"):
        pytest.skip("unzip is not installed")
    archive = shutil.make_archive(str(tmp_path / "back up"), form, homes[3])
    finish(request_steps(homes[1].parent, restore={1: archive, 2: archive}), homes)


@pytest.mark.parametrize("change", ["has run", "is a link"])
def test_a_disk_that_is_not_the_recorded_one_is_not_replaced(change, homes, capfd):
    steps, folder = request_steps(homes[1].parent), homes[1] / DATA / "version-2"
    if change == "has run":
        (folder / "currentEpoch").write_text("3")
    else:
        folder.symlink_to(folder.rename(homes[1] / "volume"))
    before = read_disk(homes[1])
    with pytest.raises(subprocess.CalledProcessError):
        finish(steps, homes)
    assert (read_disk(homes[1]), change in capfd.readouterr().err) == (before, True)


@pytest.mark.parametrize(("name", "choice"), [("version-2", "3"), ("version-2.bak", "3:version-2.bak")])
def test_a_copy_of_whole_folders_passes_despite_stray_files(name, choice, homes):
    for folder in [*homes[3].glob("*/version-2")]:
        (folder / "log.sha256").write_text("checksums")
        folder.rename(folder.with_name(name))
    _, copy, rename, *_ = request_steps(homes[1].parent, keep=choice)
    for each in copy["operations"]:
        shutil.copytree(homes[3] / each["path"], homes[each["server"]] / each["target"])
    change_files(rename, homes)
    assert read_disk(homes[1]) == read_disk(homes[3], name)


def test_a_repeated_repair_leaves_a_new_log_with_the_same_name(homes):
    (log := homes[3] / LOGS / "version-2/log.200000004").touch()
    repair = request_steps(homes[3].parent)[1]
    for _ in range(2):
        change_files(repair, homes)
    assert not log.exists()
    log.write_bytes(b"commits")
    change_files(repair, homes)
    assert log.read_bytes() == b"commits"


def test_a_truncation_spares_a_later_log_with_the_same_name(tmp_path):
    """A server writes the log of a torn first record again, once it has received that transaction."""
    name, whole = f"log.{ALL[len(SOME)]:x}", encode_log(ALL[len(SOME) :])
    record = encode_log([ALL[len(SOME)]])
    torn = Server(SOME, 1, files={name: record[:30] + bytes(4) + record[34:]})
    write_ensemble(
        tmp_path, [torn, Server(ALL, 1), Server(ALL, 1)], CONFIG.replace(DATA, ".").replace(LOGS, ".")
    )
    (step,) = (each for each in serialize_plan(check(tmp_path).plan)["steps"] if each["kind"] == "truncate")
    log, homes = tmp_path / "s1/version-2" / name, {1: tmp_path / "s1"}
    change_files(step, homes)
    change_files(step, homes)
    assert log.read_bytes() == whole[:16]
    log.write_bytes(whole)
    with pytest.raises(subprocess.CalledProcessError):
        change_files(step, homes)
    assert log.read_bytes() == whole
