"""The table of known bugs by release among the findings."""

import re
from pathlib import Path

from tests.conformance.builds.outcomes import RELEASES, load_outcomes
from tests.conformance.builds.table import HEADER, format_table
from zabcheck.model.zookeeper.catalog.releases import list_release_bugs, list_unmodeled_bugs

PAGE = Path(__file__).parents[2] / "docs/found/README.md"


def read_cells(table):
    (_, *releases), _, *rows = (line.strip("| ").split(" | ") for line in table.splitlines())
    return {
        (release, name.strip("`")): cell
        for names, *cells in rows
        for name in names.split(", ")
        for release, cell in zip(releases, cells, strict=True)
    }


def test_table_is_up_to_date(generated):
    before, after = re.split(rf"{re.escape(HEADER)}\n\n(?:\|.*\n)*", PAGE.read_text(encoding="utf-8"))
    generated(PAGE, f"{before}{HEADER}\n\n{format_table(load_outcomes())}{after}")


def test_table_marks_the_bugs_of_each_release():
    cells = read_cells(format_table(load_outcomes()))
    assert {key for key, cell in cells.items() if cell in {"**yes**", "script", "source"}} == {
        (release, bug.name)
        for release in RELEASES
        for bug in (*list_release_bugs(release), *list_unmodeled_bugs(release))
    }


def test_only_a_measured_cell_says_yes_or_no():
    outcomes = load_outcomes()
    measured = read_cells(format_table(outcomes))
    unmeasured = read_cells(format_table({key: each for key, each in outcomes.items() if key[0] != "3.8.7"}))
    keys = [("3.8.7", "unapplied-diff"), ("3.8.7", "ZOOKEEPER-4712"), ("3.8.7", "ZOOKEEPER-4643")]
    assert [measured[key] for key in keys] == ["**yes**", "**yes**", "**no**"]
    assert [unmeasured[key] for key in keys] == ["script", "source", "-"]
