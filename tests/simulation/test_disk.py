"""The simulated disk keeps what was synced, and can lose all the rest."""

import pytest

from tests.simulation.disk import SECTOR_BYTES, Disk, File


@pytest.fixture
def disk(tmp_path):
    (tmp_path / "old").write_bytes(b"old")
    return Disk(tmp_path)


def write(disk, name, content):
    path = disk.root / name
    if not path.exists():
        path.touch()
        disk.on_created(path, File())
    with path.open("r+b") as file:
        file.write(content)
    disk.find(path).write(0, content)
    return disk.find(path)


def lose_power(disk, choose_survivors=lambda _: []):
    disk.lose_power(choose_survivors)
    return {path.name: path.read_bytes() for path in disk.root.iterdir()}


@pytest.mark.parametrize(
    ("syncs_file", "syncs_directory", "expected"),
    [(False, False, None), (True, False, None), (False, True, b""), (True, True, b"new")],
)
def test_a_new_file_needs_both_syncs(disk, syncs_file, syncs_directory, expected):
    file = write(disk, "new", b"new")
    if syncs_file:
        file.sync()
    if syncs_directory:
        disk.find(disk.root).sync()
    assert lose_power(disk).get("new") == expected


@pytest.mark.parametrize(("is_synced", "expected"), [(False, b"old"), (True, b"new")])
def test_a_rename_needs_a_sync_of_its_directory(disk, is_synced, expected):
    write(disk, "new", b"new").sync()
    (disk.root / "new").rename(disk.root / "old")
    disk.on_renamed(disk.root / "new", disk.root / "old")
    if is_synced:
        disk.find(disk.root).sync()
    assert lose_power(disk) == {"old": expected}


def test_a_deleted_file_can_return(disk):
    (disk.root / "old").unlink()
    disk.on_removed(disk.root / "old")
    assert lose_power(disk) == {"old": b"old"}


def test_unsynced_changes_can_survive_and_are_then_durable(disk):
    write(disk, "new", b"new")
    assert lose_power(disk, list) == lose_power(disk) == {"old": b"old", "new": b"new"}
    assert not disk.list_torn_files()


def test_a_file_with_a_hole_is_torn_until_it_is_repaired(disk):
    write(disk, "old", b"x" * 2 * SECTOR_BYTES)
    hole = b"old".ljust(SECTOR_BYTES, b"\0") + b"x" * SECTOR_BYTES
    assert lose_power(disk, lambda changes: changes[-1:]) == lose_power(disk) == {"old": hole}
    assert disk.list_torn_files() == [disk.root / "old"]
    disk.repair(disk.root / "old")
    assert lose_power(disk) == {"old": b"old"}


def test_a_write_that_bypasses_the_simulation_is_an_error(disk):
    (disk.root / "old").write_bytes(b"new")
    with pytest.raises(AssertionError, match="not simulated"):
        lose_power(disk)
