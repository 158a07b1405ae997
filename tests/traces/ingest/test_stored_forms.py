"""How the files were copied decides neither a loss nor a pass."""

import shutil
import tarfile
from pathlib import Path, PurePosixPath
from random import Random

import pytest

from tests.stored_recordings import ROOT
from tests.traces.restart.ensembles import Server, write_ensemble
from tests.traces.restart.test_search import ALL, SOME, check
from tests.traces.stored_forms import check_forms, find_fault, list_records, pack, write_earlier_copy
from zabcheck import validate
from zabcheck.cli.main import main
from zabcheck.traces.ingest.archive_paths import unpack_path
from zabcheck.traces.ingest.opening import open_recording
from zabcheck.traces.results.status import ProblemKind

ARCHIVES = {
    "probed": ("tests/data/disks/ensembles.tar.xz", "disks/probed"),
    "diverged": ("tests/data/disks/ensembles.tar.xz", "disks/diverged"),
    "background-snapshot": ("tests/data/disks/ensembles.tar.xz", "disks/background-snapshot"),
    "full-restart": ("tests/data/recordings/leader-changes.tar.xz", "leader-changes/full-restart/after"),
    "torn-alone": ("tests/data/restart/recoveries.tar.xz", "ensembles/torn-alone"),
    "lost-write": ("src/zabcheck/recordings/lost-write.zip", "lost-write"),
    "trunc-then-snap": ("tests/data/recordings/trunc-then-snap.tar.gz", "trunc-then-snap"),
}


def unpack(name, folder):
    archive, inner = ARCHIVES[name]
    shutil.unpack_archive(ROOT / archive, folder / "unpacked")
    return (folder / "unpacked" / inner).rename(folder / name)


def replace_by_tar(folder, name=None):
    shutil.make_archive(folder.with_name(name or folder.name), "gztar", folder.parent, folder.name)
    shutil.rmtree(folder)


def find_disk(root, sid=2):
    """Return the folders of a server's disk, relative to the recording, and the read errors."""
    recording = open_recording([str(root)])
    files = recording.layouts[sid].files
    return {str(PurePosixPath(each.name).parent.relative_to(root)) for each in files}, recording.read_errors


def list_unusable(outcome):
    return [each.detail for each in outcome.problems if each.kind is ProblemKind.UNUSABLE_FILE]


@pytest.mark.parametrize(
    ("stored", "folder"),
    [
        ("s1/version-2.tar.gz/version-2", "s1/version-2"),
        ("s1/version-2.tgz/./version-2", "s1/version-2"),
        ("s1/version-2.ZIP", "s1/version-2"),
        ("s1/data.tar/version-2", "s1/data/version-2"),
        ("s1/data.tar/data/data", "s1/data/data"),
        ("s1/version-2.bak.tar.gz/version-2", "s1/version-2.bak/version-2"),
        ("s1/version-2.gz", "s1/version-2.gz"),
    ],
)
def test_archive_reads_as_a_folder(stored, folder):
    assert unpack_path(stored) == PurePosixPath(folder)


@pytest.fixture
def root(tmp_path):
    """Three equal disks, and an earlier copy of that of server 2. The folder is named as some tools unpack it."""
    folder = write_ensemble(tmp_path / "incident.tar", [Server(ALL, 1)] * 3)
    earlier = write_ensemble(tmp_path / "earlier", [Server(SOME, 1)])
    shutil.copytree(earlier / "s1/version-2", folder / "images/s2/version-2")
    return folder


def test_archive_that_replaces_its_folder_is_the_disk(root):
    replace_by_tar(root / "s2/version-2")
    assert find_disk(root) == ({"s2/version-2.tar.gz/version-2"}, ())


def test_archive_with_the_name_of_a_backup_is_a_copy(root):
    (root / "images/s2/version-2").rename(root / "s2/earlier")
    replace_by_tar(root / "s2/earlier", "version-2.bak")
    replace_by_tar(root / "s2/version-2")
    assert find_disk(root) == ({"s2/version-2.tar.gz/version-2"}, ())


@pytest.mark.parametrize("name", ["version-2", "data", "s2"])
@pytest.mark.parametrize("is_wiped", [False, True])
def test_archive_beside_a_real_folder_is_a_copy(name, is_wiped, root):
    shutil.rmtree(root / "images")
    disk = root / "s2/version-2"
    shutil.make_archive(disk.with_name(name), "gztar", disk.parent, disk.name)
    if is_wiped:
        shutil.rmtree(disk)
        disk.mkdir()
    assert find_disk(root) == (set() if is_wiped else {"s2/version-2"}, ())


def test_archive_of_a_server_beside_its_folder_is_a_copy(root):
    shutil.make_archive(root / "s2", "zip", root, "s2")
    assert find_disk(root) == ({"s2/version-2"}, ())


def test_two_archives_with_one_name_are_not_merged(root):
    shutil.make_archive(root / "s2/version-2", "zip", root / "images/s2", "version-2")
    shutil.rmtree(root / "images")
    replace_by_tar(root / "s2/version-2")
    folders, (error,) = find_disk(root)
    assert (folders, "version-2.zip" in error, "version-2.tar.gz" in error) == (set(), True, True)


@pytest.mark.slow
def test_wiped_disks_beside_their_archives_are_not_started(tmp_path):
    root = write_ensemble(tmp_path, [Server(ALL, 1)] * 3)
    assert check(root, transactions=0).verdict == "holds"
    for sid in (1, 2):
        replace_by_tar(root / f"s{sid}/version-2")
        (root / f"s{sid}/version-2").mkdir()
    result = check(root, transactions=0)
    assert result.verdict != "holds"
    assert [each.kind for each in result.restart.disks[:2]] == ["empty", "empty"]


@pytest.mark.parametrize("name", ["version-2", "disk", "zookeeper-logs"])
@pytest.mark.parametrize("form", ["xztar", "bztar", "nested gztar", "nested tar", "nested zip", "7z"])
def test_no_copy_replaces_the_disk_in_an_unread_archive(name, form, root):
    home = root / "s2"
    if form == "7z":
        (home / f"{name}.7z").write_bytes(b"7z\xbc\xaf")
    else:
        shutil.make_archive(home / name, form.removeprefix("nested "), home, "version-2")
    shutil.rmtree(home / "version-2")
    if form.startswith("nested"):
        root = Path(shutil.make_archive(root.with_name("outer"), "tar", root))
    folders, (error,) = find_disk(root)
    assert (folders, f"s2/{name}." in error) == (set(), True)


@pytest.mark.parametrize(
    ("archive", "members", "is_unusable"),
    [
        ("s2/monday", ["version-2", "myid", "zoo.cfg"], True),
        ("s2/monday", ["version-2", "peers.pcap"], True),
        ("evidence", ["peers.pcap"], True),
        ("images/s2-monday", ["version-2"], True),
        ("apache-zookeeper-3.8.0-bin", ["zookeeper.jar", "zoo_sample.cfg", "README.md"], False),
    ],
)
def test_unread_archive_is_harmless_only_on_evidence(archive, members, is_unusable, root):
    source = shutil.copytree(root / "s2", root.with_name("members"))
    (source / "peers.pcap").write_bytes(b"\xd4\xc3\xb2\xa1")
    (source / "zookeeper.jar").write_bytes(b"PK\3\4")
    (source / "zoo_sample.cfg").write_text("dataDir=/tmp/zookeeper\n")
    (source / "README.md").write_text("ZooKeeper\n")
    with tarfile.open(root / f"{archive}.tar.bz2", "w:bz2") as packed:
        for name in members:
            packed.add(source / name, name)
    folders, errors = find_disk(root)
    assert [f"{archive}.tar.bz2: " in each for each in errors] == [True] * is_unusable
    assert folders == {"s2/version-2"}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("place", "myids"), [("monday/data", [".", "monday/data"]), ("monday", []), ("backup", ["."])]
)
def test_copy_beside_a_wiped_disk_is_no_pass(place, myids, tmp_path):
    root = unpack("trunc-then-snap", tmp_path)
    for path in (*root.glob("*.pcap"), *root.glob("*.jsonl"), *root.glob("*/zookeeper_trace.log")):
        path.unlink()
    shutil.rmtree(root / "disk-images")
    assert validate(root).status == "healthy"
    for sid in (1, 2, 3):
        home = root / f"s{sid}"
        shutil.move(home / "version-2", home / place / "version-2")
        (home / "version-2").mkdir()
        (home / "myid").unlink()
        for folder in myids:
            (home / folder / "myid").write_text(str(sid))
    outcome = validate(root)
    assert (outcome.status, outcome.safety) == ("inconclusive", "undecided")
    assert f"s1/{place}/version-2" in list_unusable(outcome)[0]


@pytest.mark.slow
@pytest.mark.parametrize("place", [None, "backup/data", "monday"])
@pytest.mark.parametrize("wiped", ["snap/version-2", "wal/version-2"])
def test_serving_server_with_a_wiped_folder_is_not_healthy(wiped, place, tmp_path):
    root = unpack("probed", tmp_path)
    for home in root.glob("s?"):
        (home / "data").rename(home / "snap")
        if wiped == "wal/version-2":
            (home / wiped).mkdir(parents=True)
            shutil.move(home / "snap/version-2/log.100000001", home / wiped)
            with (home / "zoo.cfg").open("a") as config:
                config.write("dataLogDir=./txn\n")
    assert validate(root).status == "healthy"
    home = root / "s1"
    shutil.move(home / wiped, home / place / "version-2" if place else tmp_path)
    (home / wiped).mkdir()
    (home / "snap/myid").unlink()
    outcome = validate(root)
    assert outcome.status == "inconclusive"
    assert not place or f"s1/{place}/version-2" in list_unusable(outcome)[0]


@pytest.mark.slow
@pytest.mark.parametrize(
    "form", ["only the copy", "two archives", "two archives of version-2", "two folders without myid"]
)
def test_earlier_copy_is_no_loss(form, tmp_path):
    root = unpack("trunc-then-snap", tmp_path)
    shutil.rmtree(root / "disk-images")
    for sid in (1, 2, 3):
        disk = root / f"s{sid}/version-2"
        final = disk.rename(disk.with_name("version-2-final"))
        write_earlier_copy(final, disk, Random(1))
        if form == "only the copy":
            shutil.rmtree(final)
            shutil.move(disk, root / f"images/s{sid}-version-2")
        elif form == "two archives":
            replace_by_tar(disk)
            replace_by_tar(final)
        elif form == "two archives of version-2":
            replace_by_tar(disk)
            replace_by_tar(final.rename(disk), final.name)
        else:
            disk.with_name("myid").unlink()
    outcome = validate(root)
    assert outcome.status == "inconclusive"
    assert "nothing shows whether server 1 starts from" in list_unusable(outcome)[0]


def test_myid_or_config_identifies_the_disk(root):
    assert find_disk(root) == ({"s2/version-2"}, ())
    (root / "s2/myid").unlink()
    folders, (error,) = find_disk(root)
    assert (folders, f"({root}/images/s2/version-2, {root}/s2/version-2)" in error) == (set(), True)
    (root / "s2/data").mkdir()
    (root / "s2/version-2").rename(root / "s2/data/version-2")
    assert find_disk(root) == ({"s2/data/version-2"}, ())


@pytest.mark.parametrize(
    "place", ["s2/backup", "s2/monday", "s2/backup/data", "s2/monday/data", "earlier/s2"]
)
def test_copy_with_the_only_myid_does_not_outrank_the_disk(place, root):
    shutil.move(root / "images/s2", root / place)
    shutil.move(root / "s2/myid", root / place)
    folders, (error,) = find_disk(root)
    assert (folders, f"{place}/version-2" in error, f"{root}/s2/version-2" in error) == (set(), True, True)
    shutil.move(root / place / "myid", root / "s2")
    assert find_disk(root) == ({"s2/version-2"}, ())


def test_copy_with_a_myid_in_the_folder_of_a_server_is_no_guess(root):
    (root / "images/s2").rename(root / "s2/2027-01-01")
    shutil.copy(root / "s2/myid", root / "s2/2027-01-01")
    assert find_disk(root) == ({"s2/version-2"}, ())


def test_zipped_rotation_within_an_archive_is_no_disk(root):
    shutil.rmtree(root / "s1/version-2")
    shutil.make_archive(root / "s1/zookeeper-1.log", "zip", root / "s1", "zoo.cfg")
    (error,) = open_recording([str(pack(root, Random(0)))]).read_errors
    assert "may be a server's log" in error


@pytest.mark.slow
def test_archive_within_an_archive_does_not_hide_a_disk(tmp_path):
    root = unpack("diverged", tmp_path)
    replace_by_tar(root / "s2/data/version-2")
    outcome = validate(pack(root, Random(0)))
    assert (outcome.status, outcome.safety) == ("inconclusive", "undecided")
    assert "s2/data/version-2.tar.gz: an archive within an archive" in list_unusable(outcome)[0]


@pytest.mark.slow
def test_loss_that_depends_on_a_guess_is_inconclusive_until_the_guess_is_settled(tmp_path):
    root = unpack("trunc-then-snap", tmp_path)
    for name in ("peer-traffic.pcap", *(f"s{sid}/zookeeper_trace.log" for sid in (1, 2, 3))):
        (root / name).unlink(missing_ok=True)
    for sid in (1, 2, 3):
        # The earlier copy has the more ordinary name.
        home = root / f"s{sid}"
        (home / "myid").unlink()
        shutil.move(home / "version-2", home / "copy/version-2")
        shutil.copytree(home / "copy/version-2", home / "monday/version-2")
        log = max((home / "monday/version-2").glob("log.*"))
        records = list(list_records(log))
        end = next(end for zxid, end in records if zxid >> 32 == records[-1][0] >> 32)
        log.write_bytes(log.read_bytes()[:end])
    shutil.rmtree(root / "disk-images")
    outcome = validate(root)
    assert outcome.status == "inconclusive"
    assert f"({root}/s1/copy/version-2, {root}/s1/monday/version-2)" in list_unusable(outcome)[0]
    assert "monday" not in repr(validate(root, redact=True).problems)
    for name, status in (("monday", "data loss"), ("copy", "healthy")):
        settled = shutil.copytree(root, tmp_path / status)
        for sid in (1, 2, 3):
            shutil.move(settled / f"s{sid}/{name}/version-2", settled / f"s{sid}")
            (settled / f"s{sid}/myid").write_text(str(sid))
        assert validate(settled).status == status


@pytest.mark.slow
@pytest.mark.parametrize(("source", "status"), [(2, "diverged"), (1, "inconclusive")])
def test_divergence_is_reported_only_if_every_choice_shows_it(source, status, tmp_path):
    root = unpack("diverged", tmp_path)
    shutil.copytree(root / f"s{source}/data/version-2", root / "s2/volume/version-2")
    (root / "s2/data/myid").unlink()
    (root / "s2/data").rename(root / "s2/backup")
    assert validate(root).status == status
    events = tmp_path / "events.jsonl"
    assert main(["trace", str(root), "--output", str(events)]) == 0
    assert validate(events).status == status


@pytest.mark.parametrize(
    ("before", "after", "is_fault"),
    [("healthy", "data loss", True), ("diverged", "healthy", True), ("data loss", "inconclusive", False)],
)
def test_oracle_rejects_false_losses_and_passes(before, after, is_fault):
    plain, stored = {"status": before}, {"status": after}
    assert bool(find_fault(plain, stored, is_only_packed=False)) == is_fault
    assert find_fault(plain, stored, is_only_packed=True)


@pytest.mark.slow
@pytest.mark.long_except("torn-alone-seeds3")
@pytest.mark.parametrize(
    ("name", "seeds"),
    [
        ("probed", range(3)),
        ("lost-write", range(2)),
        ("diverged", range(22, 24)),
        ("torn-alone", range(3)),
        pytest.param("trunc-then-snap", range(10), marks=pytest.mark.long),
    ],
)
def test_stored_form_decides_no_result(name, seeds, tmp_path):
    faults = [fault for _, fault in check_forms(unpack(name, tmp_path), seeds, tmp_path / "forms")]
    assert faults == [None] * (1 + 3 * len(seeds))
