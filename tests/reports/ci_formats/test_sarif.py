"""SARIF: what it points to, whatever a model or recording says."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

from zabcheck.reports.ci_formats.sarif import render_sarif
from zabcheck.reports.ci_formats.source_location import Location
from zabcheck.reports.ci_formats.suite import Case, Suite
from zabcheck.reports.commands.check_suite import build_check_suite

if TYPE_CHECKING:
    from pathlib import Path

    import pytest

    from tests.reports.conftest import Samples

HOSTILE = "<script>\x00\x1b[31m\ud800\u202e\n::error::x"


def test_a_check(samples: Samples) -> None:
    (run,) = json.loads(render_sarif([build_check_suite(samples.violated, "zab")]))["runs"]
    rules = [rule["id"] for rule in run["tool"]["driver"]["rules"]]
    levels = {found["ruleId"]: found["level"] for found in run["results"]}
    assert levels[samples.trace.property] == "error"
    assert sorted(levels) == rules
    assert all(rules[found["ruleIndex"]] == found["ruleId"] for found in run["results"])


def test_places(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    case = Case("P", "failed", "false", locations=(Location("a b.py", 3), Location("/elsewhere/log", 7)))
    (found,) = json.loads(render_sarif([Suite("zab", (case,))]))["runs"][0]["results"]
    (first,), (second,) = found["locations"], found["relatedLocations"]
    assert first["physicalLocation"] == {
        "artifactLocation": {"uri": "a%20b.py"},
        "region": {"startLine": 3},
    }
    assert second["physicalLocation"]["artifactLocation"]["uri"] == "file:///elsewhere/log"


def test_what_has_no_place_is_where_it_was_asked(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    suites = [
        Suite("zab --servers 2", (Case("P", "failed", "false"),), subject="zab"),
        Suite("x y", (Case("Q", "failed"),)),
    ]
    results = json.loads(render_sarif(suites))["runs"][0]["results"]
    places = [result["locations"][0]["physicalLocation"]["artifactLocation"]["uri"] for result in results]
    assert places == ["zab", "x%20y"]


def test_nothing_can_be_injected() -> None:
    case = Case(HOSTILE, "failed", HOSTILE, HOSTILE * 1_000_000, (Location(HOSTILE, 1),))
    made = render_sarif([Suite(HOSTILE, (case,))])
    assert len(made) < 100_000
    (found,) = json.loads(made)["runs"][0]["results"]
    assert not set(json.dumps(found, ensure_ascii=False)) & set("\x00\x1b\ud800\u202e")
