"""The upgrades that zabcheck advises, and the effect of a new release on the catalog."""

import re

import pytest

from tests.golden import ROOT
from zabcheck.model.zookeeper.catalog.bugs import find_bug
from zabcheck.model.zookeeper.catalog.releases import list_known_bugs, list_upgrades
from zabcheck.model.zookeeper.catalog.versions import (
    LATEST_PATCH,
    NEWEST_RELEASE,
    NUMBERED_RELEASES,
    is_in_ranges,
    version_key,
)

RANGE = r"(?:since |up to )?3\.[\d.x]+(?:-3\.[\d.x]+)?"
# A string of ranges. A lone release is a range only after ``affects=``.
RANGES = re.compile(rf'(?:affects="|"(?=[^"\n]*(?:-|, |up to )))({RANGE}(?:, {RANGE})*)"')


def list_targets(release):
    return [upgrade.release for upgrade in list_upgrades(release)]


@pytest.mark.parametrize(("line", "last"), LATEST_PATCH.items())
def test_the_next_patch_has_the_bugs_of_the_last_one(line, last):
    assert list_known_bugs(f"{line}.{last + 1}") == list_known_bugs(f"{line}.{last}")


@pytest.mark.slow
def test_no_range_in_the_source_ends_at_the_last_patch_of_a_line():
    files = (path for path in (ROOT / "src").rglob("*.py", recurse_symlinks=True))
    found = {ranges for path in files for ranges in RANGES.findall(path.read_text(encoding="utf-8"))}
    assert {"3.5.0-3.9.x", "up to 3.7.x", "3.9.3"} <= found
    assert [
        (ranges, line)
        for ranges in found
        for line, last in LATEST_PATCH.items()
        if is_in_ranges(f"{line}.{last}", ranges) != is_in_ranges(f"{line}.{last + 1}", ranges)
    ] == []


def test_only_3_10_fixes_the_unresolved_address():
    assert find_bug("ZOOKEEPER-4708").fixed_in == ("3.10.0",)


@pytest.mark.parametrize(
    ("release", "targets"),
    [
        ("3.6.0", ["3.6.4", "3.8.8", "3.9.7", "3.10.0"]),
        ("3.8.4", ["3.8.8", "3.9.7", "3.10.0"]),
        ("3.8.8", ["3.9.7", "3.10.0"]),
        ("3.9.2", ["3.9.7", "3.10.0"]),
        ("3.9.7", ["3.10.0"]),
        ("3.10.0", []),
        ("master", []),
        ("fixed", []),
    ],
)
def test_the_own_series_comes_first(release, targets):
    assert list_targets(release) == targets


def test_a_later_series_is_named_only_for_a_bug_that_needs_it():
    assert [upgrade.release for upgrade in list_upgrades("3.9.2", excluded={"ZOOKEEPER-4708"})] == ["3.9.7"]
    assert list_upgrades("3.9.7", excluded={"ZOOKEEPER-4708"}) == ()


@pytest.mark.slow
def test_each_fixed_bug_gets_the_nearest_later_release_without_it():
    for release in NUMBERED_RELEASES:
        targets = list_targets(release)
        assert [release, *targets] == sorted({release, *targets}, key=version_key)
        bugs_by_target = {target: list_known_bugs(target) for target in targets}
        for bug in list_known_bugs(release):
            fixing = [target for target in targets if bug not in bugs_by_target[target]]
            assert fixing or is_in_ranges(NEWEST_RELEASE, bug.affects)
            needs_upgrade = fixing and bug.action == "none known"
            expected = f"upgrade to {fixing[0]}, but see Upgrade first" if needs_upgrade else bug.action
            assert bug.choose_action(release) == expected
