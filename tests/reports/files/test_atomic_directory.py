"""Output directories are replaced atomically, and foreign directories are never touched."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from zabcheck.reports.files.atomic_directory import OutputDirectory

if TYPE_CHECKING:
    from pathlib import Path


def read_files(folder: Path) -> dict[str, bytes]:
    return {
        str(file.relative_to(folder)): file.read_bytes() for file in folder.rglob("[!.]*") if file.is_file()
    }


def test_write_replaces_whole_directory(tmp_path: Path) -> None:
    folder = OutputDirectory(str(tmp_path / "new" / "evidence"))
    folder.check_writable()
    folder.write({"a/b.txt": b"1", "c.txt": b"2"})
    folder.write({"c.txt": b"3"})
    assert read_files(tmp_path) == {"new/evidence/c.txt": b"3"}
    folder.remove()
    assert list((tmp_path / "new").iterdir()) == []


def test_failed_write_keeps_old_content(tmp_path: Path) -> None:
    folder = OutputDirectory(str(tmp_path / "evidence"))
    folder.write({"a": b"1"})
    with pytest.raises(OSError, match="a"):
        folder.write({"a": b"2", "a/b": b"3"})
    assert read_files(tmp_path) == {"evidence/a": b"1"}


def test_foreign_directory_is_not_removed_or_replaced(tmp_path: Path) -> None:
    (tmp_path / "mine.txt").write_text("mine")
    folder = OutputDirectory(str(tmp_path))
    folder.remove()
    with pytest.raises(FileExistsError):
        folder.check_writable()
    assert (tmp_path / "mine.txt").exists()


def test_directory_is_ignored_by_git(tmp_path: Path) -> None:
    OutputDirectory(str(tmp_path / "evidence")).write({"a": b"1"})
    assert "*" in (tmp_path / "evidence" / ".gitignore").read_text().splitlines()


@pytest.mark.parametrize(
    "name",
    ["../../../a", "{root}/a", "a/../../b", "", ".", "a//b", "a/", "a\0", ".gitignore", ".GitIgnore/a"],
)
def test_rejects_a_name_that_is_not_inside_the_directory(tmp_path: Path, name: str) -> None:
    folder = OutputDirectory(str(tmp_path / "checkout" / "evidence"))
    folder.write({"old.txt": b"1"})
    with pytest.raises(OSError, match="invalid file name"):
        folder.write({"new.txt": b"2", name.format(root=tmp_path): b"3"})
    assert read_files(tmp_path) == {"checkout/evidence/old.txt": b"1"}


def test_does_not_write_through_a_link_in_the_old_directory(tmp_path: Path) -> None:
    folder = OutputDirectory(str(tmp_path / "evidence"))
    folder.write({})
    (tmp_path / "evidence" / "link").symlink_to(tmp_path)
    folder.write({"link/a.txt": b"1"})
    assert read_files(tmp_path) == {"evidence/link/a.txt": b"1"}
