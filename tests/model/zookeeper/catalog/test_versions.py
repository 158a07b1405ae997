"""Parsing of release names and version ranges."""

from __future__ import annotations

import pytest

from zabcheck.checker import UsageError
from zabcheck.model.zookeeper.catalog.versions import (
    RELEASE_NAMES,
    close_ranges,
    is_in_ranges,
    list_fix_releases,
    resolve_release,
)


@pytest.mark.parametrize(
    ("version", "name"),
    [
        ("3.8.3", "3.8.3"),
        ("v3.8.3", "3.8.3"),
        ("master", "master"),
        ("3.9.99", "3.9.7"),
        ("3.8.99", "3.8.8"),
        ("3.10.0", "3.10.0"),
        ("3.10.0-SNAPSHOT", "3.10.0"),
        ("3.10", "3.10.0"),
        ("3.11.0", "master"),
        ("3.8.4-cdh7", "3.8.4"),
        ("v3.8.3-rc1", "3.8.3"),
        ("3.5.3-beta", "3.5.3"),
        ("3.8", "3.8.8"),
    ],
)
def test_version_resolves_to_a_release(version: str, name: str, golden) -> None:
    resolved, note = resolve_release(version)
    assert resolved == name
    golden(repr(note))


@pytest.mark.parametrize("version", ["3.3.6", "4.0", "4", "", "zab", "3.9.5,fixed"])
def test_uncovered_version_is_a_usage_error(version: str, golden) -> None:
    with pytest.raises(UsageError) as error:
        resolve_release(version)
    golden(error.value)


@pytest.mark.parametrize(
    ("ranges", "members"),
    [
        ("3.9.3", ["3.9.3"]),
        ("up to 3.4.1", ["3.4.0", "3.4.1"]),
        ("3.4.13-3.5.1", ["3.4.13", "3.4.14", "3.5.0", "3.5.1"]),
        ("3.4.0, since 3.9.5", ["3.4.0", "3.9.5", "3.9.6", "3.9.7", "3.10.0", "master"]),
        ("3.9.6-3.9.x", ["3.9.6", "3.9.7"]),
        ("up to 3.3.6", []),
    ],
)
def test_range_contains_the_expected_releases(ranges: str, members: list[str]) -> None:
    assert [
        release for release in RELEASE_NAMES if release != "fixed" and is_in_ranges(release, ranges)
    ] == members


@pytest.mark.parametrize(
    ("ranges", "first"),
    [
        ("3.5.10, 3.6.3-3.8.4, 3.9.0-3.9.1", ("3.8.5", "3.9.2")),
        ("3.5.10, 3.6.3-3.9.2", ("3.9.3",)),
        ("3.4.10-3.4.14, 3.5.3-3.5.9, 3.6.0-3.6.2", ("3.5.10", "3.6.3")),
        ("3.4.0-3.4.5, since 3.5.0", ("3.4.6",)),
        ("up to 3.3.1", ("3.4.0",)),
        ("since 3.4.0", ()),
    ],
)
def test_fix_releases_have_at_most_one_entry_per_line(ranges: str, first: tuple[str, ...]) -> None:
    assert list_fix_releases(ranges) == first


def test_an_open_end_is_shown_as_the_last_cataloged_patch():
    assert close_ranges("up to 3.4.x, 3.5.10-3.5.x, 3.6.3-3.6.x") == "up to 3.4.14, 3.5.10, 3.6.3-3.6.4"
