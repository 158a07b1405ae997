"""Output files have either the complete new content or the old content."""

from __future__ import annotations

import os
import threading
from typing import TYPE_CHECKING

import pytest

from zabcheck.reports.files.atomic_file import OutputFile

if TYPE_CHECKING:
    from pathlib import Path


def test_replaces_target_of_symbolic_link(tmp_path: Path) -> None:
    target, link = tmp_path / "target", tmp_path / "link"
    target.write_text("old")
    link.symlink_to(target)
    OutputFile(str(link)).check_writable()
    OutputFile(str(link)).write(b"new")
    assert link.is_symlink()
    assert target.read_text() == "new"


def test_keeps_existing_mode_and_applies_umask_to_new_file(tmp_path: Path) -> None:
    old, new = tmp_path / "old", tmp_path / "new"
    old.touch(0o600)
    os.umask(0o027)
    try:
        for path in (old, new):
            OutputFile(str(path)).write(b"x")
    finally:
        os.umask(0o022)
    assert old.stat().st_mode & 0o777 == 0o600
    assert new.stat().st_mode & 0o777 == 0o640


def test_check_writable_leaves_no_file(tmp_path: Path) -> None:
    OutputFile(str(tmp_path / "new")).check_writable()
    assert list(tmp_path.iterdir()) == []


def test_writes_to_named_pipe_in_place(tmp_path: Path) -> None:
    path = tmp_path / "pipe"
    os.mkfifo(path)
    read: list[bytes] = []
    reader = threading.Thread(target=lambda: read.append(path.read_bytes()))
    reader.start()
    destination = OutputFile(str(path))
    destination.check_writable()
    destination.write(b"new")
    reader.join()
    assert read == [b"new"]
    assert path.is_fifo()


@pytest.mark.parametrize("name", ["", "/", "/no/such/folder/file", "/dev/no-such-device/x", "/etc/passwd/x"])
def test_check_writable_rejects_invalid_path(name: str) -> None:
    with pytest.raises(OSError, match=r"."):
        OutputFile(name).check_writable()


def test_failure_leaves_the_old_content(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def fail_with_full_disk(_: int) -> None:
        raise OSError(28, "No space left on device")

    path = tmp_path / "report"
    path.write_text("old")
    monkeypatch.setattr(os, "fsync", fail_with_full_disk)
    with pytest.raises(OSError, match="No space"):
        OutputFile(str(path)).write(b"new")
    assert path.read_text() == "old"
    assert list(tmp_path.iterdir()) == [path]
