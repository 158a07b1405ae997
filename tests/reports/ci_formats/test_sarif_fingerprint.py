"""Line fingerprints, compared with the values that GitHub's upload action computes."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from zabcheck.reports.ci_formats.sarif_fingerprint import LineFingerprints, read_fingerprints

if TYPE_CHECKING:
    from pathlib import Path


@pytest.mark.parametrize(
    ("text", "line", "expected"),
    [
        ("", 1, "c129715d7a2bc9a3:1"),
        (" a\nb\n  \t\tc\n d", 1, "271789c17abda88f:1"),
        (" a\nb\n  \t\tc\n d", 2, "54703d4cd895b18:1"),
        (" a\r\nb\r  \t\tc\n d", 4, "a23a3dc5e078b07b:1"),
        ("Lorem ipsum dolor sit amet.\n" * 10, 6, "a7f2ff13bc495cf2:6"),
        ("Lorem ipsum dolor sit amet.\n" * 10, 7, "a7f2ff1481e87703:1"),
        ("a\nb", 3, None),
    ],
)
def test_matches_github_fingerprint(text: str, line: int, expected: str | None) -> None:
    assert LineFingerprints(text).compute(line) == expected


def test_directory_and_missing_file_have_no_fingerprint(tmp_path: Path) -> None:
    assert read_fingerprints(tmp_path) is None
    assert read_fingerprints(tmp_path / "nothing") is None
