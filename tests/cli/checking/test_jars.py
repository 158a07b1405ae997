"""Jars that cannot run Apache ZooKeeper's servers are refused in one line, before anything is started."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any
from zipfile import ZipFile

import pytest

from zabcheck.implementation.local.apache import MAIN_CLASS_ENTRY

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path


@pytest.fixture(autouse=True)
def _java(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A ``java`` that nobody may start."""
    (tmp_path / "java").write_text("#!/bin/false\n", encoding="ascii")
    (tmp_path / "java").chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path))


def _release(folder: Path, name: str) -> Path:
    """A folder with what looks like the jar of a release."""
    folder.mkdir()
    with ZipFile(folder / f"zookeeper-{name}.jar", "w") as jar:
        jar.writestr(MAIN_CLASS_ENTRY, b"")
    return folder


def _refusal(zabcheck: Callable[..., Any], jars: Path) -> str:
    outcome = zabcheck("conform", "--jars", jars, "--walks", 1, "--steps", 1)
    assert (outcome.status, outcome.out) == (2, "")
    return str(outcome.err)


def test_a_folder_that_is_not_there(zabcheck: Callable[..., Any], tmp_path: Path) -> None:
    jars = tmp_path / "jars"
    said = "name the one with the jars of a release of ZooKeeper"
    assert _refusal(zabcheck, jars) == f"zabcheck: there is no folder {jars}: {said}\n"


def test_jars_of_something_else(zabcheck: Callable[..., Any], tmp_path: Path) -> None:
    (tmp_path / "zookeeper-3.9.4.jar").write_bytes(b"<html>not found</html>")
    said = f"zabcheck: there is no zookeeper-3.*.jar with a server in {tmp_path}\n"
    assert _refusal(zabcheck, tmp_path) == said


def test_a_release_that_is_too_old(zabcheck: Callable[..., Any], tmp_path: Path) -> None:
    jars = _release(tmp_path / "jars", "3.4.14")
    assert _refusal(zabcheck, jars) == (
        f"zabcheck: {jars} has ZooKeeper 3.4.14, which lacks methods at which its threads would be held: "
        "releases from 3.6.0 on have them\n"
    )


def test_no_java(zabcheck: Callable[..., Any], tmp_path: Path) -> None:
    jars = _release(tmp_path / "jars", "3.9.4")
    (tmp_path / "java").unlink()
    assert _refusal(zabcheck, jars) == (
        "zabcheck: Apache ZooKeeper's servers need java, and there is none on the PATH: "
        "apt-get install default-jre-headless\n"
    )


def test_a_distribution_without_the_package(
    zabcheck: Callable[..., Any], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("zabcheck.implementation.local.apache.DEBIAN_JAR_DIR", tmp_path)
    outcome = zabcheck("conform", "--walks", 1)
    assert (outcome.status, outcome.out) == (2, "")
    assert "apt-get install --no-install-recommends zookeeper" in outcome.err
    assert outcome.err.count("\n") == 1
