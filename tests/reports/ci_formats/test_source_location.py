"""Parsing of source locations, and paths relative to the checkout."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

import zabcheck
from zabcheck.reports.ci_formats.source_location import Location, parse_location, relative_to_checkout

if TYPE_CHECKING:
    import pytest


def test_parses_only_file_and_positive_line() -> None:
    assert parse_location("s1/zookeeper.log:12") == (Location("s1/zookeeper.log", 12),)
    assert (
        parse_location("")
        == parse_location("a:b")
        == parse_location("walk 3, step 2")
        == parse_location("x:0")
        == ()
    )


def test_binary_files_and_archives_map_to_line_one(tmp_path: Path) -> None:
    assert parse_location("a, b.pcap, frame 229") == (Location("a, b.pcap", 1),)
    assert parse_location("log.100000001 at byte 12") == (Location("log.100000001", 1),)
    assert parse_location("trace.log.gz:626") == (Location("trace.log.gz", 1),)
    archive = tmp_path / "all.zip"
    archive.touch()
    assert parse_location(f"{archive}/s1/zookeeper.log:7") == (Location(str(archive), 1),)


def test_shipped_models_have_no_location() -> None:
    assert parse_location(f"{Path(zabcheck.__file__).parent / 'model' / 'zab' / 'steps.py'}:3") == ()


def test_paths_are_relative_to_checkout_root(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "ci").mkdir()
    monkeypatch.chdir(tmp_path / "ci")
    assert relative_to_checkout(Location("a.py")) == Path("a.py")
    assert relative_to_checkout(Location("../a.py")) == tmp_path.resolve() / "a.py"
    (tmp_path / ".git").mkdir()
    assert relative_to_checkout(Location("a.py")) == Path("ci/a.py")
    assert relative_to_checkout(Location("../a.py")) == Path("a.py")
