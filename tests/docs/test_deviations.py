"""Each known deviation of the model has an assessment, and the bugs that it names are in the catalog."""

import re
from pathlib import Path

from zabcheck.model.zookeeper.catalog.bugs import find_bug

PAGE = Path(__file__).parents[2] / "docs/models/zookeeper.md"


def test_each_deviation_is_harmless_or_a_cataloged_bug():
    section = (
        PAGE.read_text(encoding="utf-8").split("## Known deviations")[1].split("### Bugs that are not")[0]
    )
    assert not re.search(r"^- ", section, re.MULTILINE)
    rows = re.findall(r"^\| (?!The model \|).* \| (.*) \|$", section, re.MULTILINE)
    kinds = [row.partition(": ") for row in rows]
    assert {kind for kind, _, _ in kinds} == {"Harmless", "Bug"}
    for kind, _, reason in kinds:
        names = re.findall(r"`(\w[\w-]+)`", reason.split(". ")[0])
        assert reason
        assert kind != "Bug" or (names and all(map(find_bug, names))), reason
