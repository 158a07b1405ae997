"""Data files that are missing from a disk's folder, but may belong there, decide neither a pass nor a loss."""

import lzma
import shutil
import zipfile

import pytest

from tests.traces.ingest.test_stored_forms import list_unusable, replace_by_tar, unpack
from zabcheck import validate
from zabcheck.traces.results.status import ProblemKind

pytestmark = pytest.mark.slow


def zip_in_place(path):
    with zipfile.ZipFile(path.with_name(f"{path.name}.zip"), "w") as archive:
        archive.write(path, path.name)
    path.unlink()


def compress_with_xz(path):
    path.with_name(f"{path.name}.xz").write_bytes(lzma.compress(path.read_bytes()))
    path.unlink()


def rename_as_download(path):
    path.rename(path.with_name(f"{path.name} (1)"))


def add_prefix(path):
    path.rename(path.with_name(f"copy-of-{path.name}"))


STORINGS = (zip_in_place, compress_with_xz, rename_as_download, add_prefix)


@pytest.mark.parametrize("store", STORINGS)
def test_stored_snapshots_hide_no_divergence(store, tmp_path):
    root = unpack("background-snapshot", tmp_path)
    for path in list(root.glob("zk3/data/version-2/snapshot.1*")):
        store(path)
    outcome = validate(root)
    assert (outcome.status, outcome.safety) == ("inconclusive", "undecided")
    assert "snapshot.1" in list_unusable(outcome)[0]


@pytest.mark.parametrize("store", STORINGS)
def test_stored_logs_are_no_loss(store, tmp_path):
    root = unpack("full-restart", tmp_path)
    for path in list(root.glob("s?/version-2/log.2*")):
        store(path)
    outcome = validate(root)
    assert outcome.status == "inconclusive"
    assert "log.2" in list_unusable(outcome)[0]


def test_disk_in_two_archives_is_no_loss(tmp_path):
    root = unpack("full-restart", tmp_path)
    for disk in list(root.glob("s?/version-2")):
        (part := disk.with_name("version-2-part2")).mkdir()
        shutil.move(next(disk.glob("log.2*")), part)
        replace_by_tar(disk)
        replace_by_tar(part)
    outcome = validate(root)
    assert outcome.status == "inconclusive"
    assert "version-2-part2.tar.gz" in list_unusable(outcome)[0]


@pytest.mark.parametrize("name", ["data-copy", "mnt/vol", "var/lib/zookeeper"])
def test_depth_does_not_make_a_copy_the_disk(name, tmp_path):
    root = unpack("background-snapshot", tmp_path)
    copy = shutil.copytree(root / "zk3/data", root / "zk3/monday/data")
    for path in list(copy.glob("version-2/snapshot.1*")):
        path.unlink()
    assert validate(root).status == "diverged"
    shutil.move(root / "zk3/data", root / "zk3" / name)
    outcome = validate(root)
    assert outcome.status == "inconclusive"
    assert f"zk3/{name}/version-2" in list_unusable(outcome)[0]


def test_folder_name_gives_no_id_that_a_myid_contradicts(tmp_path):
    root = unpack("diverged", tmp_path)
    (root / "s2/data/myid").unlink()
    for old, new in (("s2", "other"), ("s3", "s2"), ("other", "s3")):
        (root / old).rename(root / new)
    outcome = validate(root)
    assert outcome.safety == "undecided"
    assert "cannot determine which server" in list_unusable(outcome)[0]


@pytest.mark.parametrize(
    ("removed", "left"),
    [
        (["version-2/*"], ".DS_Store"),
        (["version-2/*", "srvr.txt"], None),
        (["version-2/snapshot.*", "version-2/*Epoch"], None),
    ],
)
def test_wiped_folders_of_serving_servers_are_no_pass(removed, left, tmp_path):
    root = unpack("full-restart", tmp_path)
    for home in root.glob("s?"):
        if "version-2/*" not in removed:
            (home / "wal/version-2").mkdir(parents=True)
            for log in list(home.glob("version-2/log.*")):
                shutil.move(log, home / "wal/version-2")
        for path in [each for pattern in removed for each in home.glob(pattern)]:
            path.unlink()
        if left:
            (home / "version-2" / left).write_bytes(b"\0\0\0\1Bud1")
    outcome = validate(root)
    assert (outcome.status, outcome.safety) == ("inconclusive", "undecided")
    assert ProblemKind.UNSAVED_DATA in {each.kind for each in outcome.problems}
