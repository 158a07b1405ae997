"""Unusable ZooKeeper jars and a missing Java are reported before any server starts."""

from __future__ import annotations

from typing import TYPE_CHECKING
from zipfile import ZipFile

import pytest

from zabcheck.implementation.local.jars import MAIN_CLASS_ENTRY

if TYPE_CHECKING:
    from pathlib import Path


@pytest.fixture(autouse=True)
def _stub_java(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Put a ``java`` on the PATH that fails if it is started."""
    (tmp_path / "java").write_text("#!/bin/false\n", encoding="ascii")
    (tmp_path / "java").chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path))


def _create_jars(folder: Path, release: str) -> Path:
    """Create a directory with a stub jar of the given release."""
    folder.mkdir()
    with ZipFile(folder / f"zookeeper-{release}.jar", "w") as jar:
        jar.writestr(MAIN_CLASS_ENTRY, b"")
    return folder


CONFORM = ("conform", "--walks", 1, "--steps", 1)


def test_rejects_missing_directory(zabcheck, tmp_path: Path, golden_error) -> None:
    golden_error(zabcheck(*CONFORM, "--jars", tmp_path / "jars"))


def test_rejects_jar_without_a_server(zabcheck, tmp_path: Path, golden_error) -> None:
    (tmp_path / "zookeeper-3.9.4.jar").write_bytes(b"<html>not found</html>")
    golden_error(zabcheck(*CONFORM, "--jars", tmp_path))


@pytest.mark.slow
def test_rejects_release_before_3_6(zabcheck, tmp_path: Path, golden_error) -> None:
    golden_error(zabcheck(*CONFORM, "--jars", _create_jars(tmp_path / "jars", "3.4.14")))


@pytest.mark.slow
def test_reports_missing_java(zabcheck, tmp_path: Path, golden_error) -> None:
    jars = _create_jars(tmp_path / "jars", "3.9.4")
    (tmp_path / "java").unlink()
    golden_error(zabcheck(*CONFORM, "--jars", jars))


def test_reports_missing_zookeeper_package(zabcheck, tmp_path: Path, monkeypatch, golden_error) -> None:
    monkeypatch.setattr("zabcheck.implementation.local.apache.DEBIAN_JAR_DIR", tmp_path)
    golden_error(zabcheck("conform", "--walks", 1))
