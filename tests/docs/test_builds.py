"""The table of results of `zabcheck bugs --jars` among the findings."""

import re
from pathlib import Path

from zabcheck.conformance.builds.schedule import load_schedules
from zabcheck.model.zookeeper.catalog.releases import list_release_bugs

PAGE = (Path(__file__).parents[2] / "docs/found/README.md").read_text(encoding="utf-8")


def test_table_has_every_testable_bug_and_agrees_with_the_catalog():
    groups = re.findall(
        r"^\| ([^|]+) \| ((?:not )?reproduced) \| ((?:not )?reproduced) \|$", PAGE, re.MULTILINE
    )
    rows = [(bug.strip("`"), *results) for bugs, *results in groups for bug in bugs.split(", ")]
    testable = {schedule.bug for schedule in load_schedules()}
    assert sorted(row[0] for row in rows) == sorted(testable)
    for column, release in enumerate(("3.8.0", "3.9.5"), 1):
        reproduced = {row[0] for row in rows if row[column] == "reproduced"}
        assert reproduced == testable & {bug.name for bug in list_release_bugs(release)}
