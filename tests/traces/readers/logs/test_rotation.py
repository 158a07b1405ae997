"""The order of the files of one log."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from zabcheck.formats.streams.source import source_from_bytes
from zabcheck.traces.readers.logs.files import ServerLog
from zabcheck.traces.readers.logs.rotation import list_missing_files, sort_log_files


def sort_rotated_files(names):
    """Sort empty files, so that only their names decide."""
    return [
        log.name
        for log in sort_log_files(ServerLog.from_source(source_from_bytes(name, b"")) for name in names)
    ]


@pytest.mark.parametrize(
    "in_order",
    [
        ["zookeeper.log.10.gz", "zookeeper.log.9.gz", "zookeeper.log.2", "zookeeper.log.1.gz", "zookeeper.log"],
        ["zookeeper.log.2026-11-21", "zookeeper.log.2026-11-22", "zookeeper.log"],
        ["zookeeper-2026-11-21-10.log.gz", "zookeeper-2026-11-22-1.log.gz", "zookeeper-2026-11-22-2.log.gz",
         "zookeeper-2026-11-22-10.log", "zookeeper.log"],
        ["zookeeper.log-20261121.gz", "zookeeper.log-20261122", "zookeeper.log"],
        ["zookeeper.2.log.xz", "zookeeper.1.log", "zookeeper.log"],
        ["zookeeper.previous.log", "zookeeper.log"],
        ["s1/2026-11-22/zookeeper.log.2", "s1/2026-11-22/zookeeper.log.1", "s1/2026-11-22/zookeeper.log"],
    ],
)  # fmt: skip
def test_sorts_oldest_file_first(in_order: list[str]) -> None:
    assert sort_rotated_files(reversed(in_order)) == in_order
    assert sort_rotated_files(sorted(in_order)) == in_order


@pytest.mark.slow
@given(st.lists(st.text()))
def test_sorting_is_an_idempotent_permutation(names: list[str]) -> None:
    assert sorted(sort_rotated_files(names)) == sorted(names)
    assert sort_rotated_files(sort_rotated_files(names)) == sort_rotated_files(names)


@pytest.mark.parametrize(
    ("older", "newer", "missing"),
    [
        ("s1/zookeeper.log.3.gz", "s1/zookeeper.log.1", ["s1/zookeeper.log.2"]),
        ("zookeeper.log.3", "zookeeper.log", ["zookeeper.log.2", "zookeeper.log.1"]),
        ("zookeeper.2.log", "zookeeper.log", ["zookeeper.1.log"]),
        ("zookeeper.log.2", "zookeeper.log.1.gz", []),
        ("zookeeper.log.1", "zookeeper.log.0", []),
        ("zookeeper.log.0", "zookeeper.log", []),
        ("zookeeper.log.2026-11-20", "zookeeper.log.2026-11-22", []),
        ("zookeeper.31337.log", "zookeeper.log", []),
        ("old/zookeeper.log.3", "new/zookeeper.log", []),
    ],
)
def test_lists_missing_numbered_files(older: str, newer: str, missing: list[str]) -> None:
    assert list_missing_files(older, newer) == missing
