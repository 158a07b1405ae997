"""SARIF output."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from tests.reports.consumers import of_sarif, read_sarif_message
from zabcheck.reports.ci_formats.sarif import render_sarif
from zabcheck.reports.ci_formats.source_location import Location
from zabcheck.reports.ci_formats.suite import Case, Suite
from zabcheck.reports.commands.check_suite import build_check_suite

if TYPE_CHECKING:
    from pathlib import Path

    from tests.reports.conftest import Samples

HOSTILE = "<script>\x00\x1b[31m\ud800\u202e\n::error::x"


def test_each_result_refers_to_its_rule(samples: Samples) -> None:
    (run,) = json.loads(render_sarif([build_check_suite(samples.violated, "zab")]))["runs"]
    rules = [rule["id"] for rule in run["tool"]["driver"]["rules"]]
    levels = {result["ruleId"]: result["level"] for result in run["results"]}
    assert levels[samples.trace.property] == "error"
    assert sorted(levels) == rules
    assert all(rules[result["ruleIndex"]] == result["ruleId"] for result in run["results"])


def test_locations_are_relative_or_file_uris(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    case = Case("P", "failed", "false", locations=(Location("a b.py", 3), Location("/elsewhere/log", 7)))
    (result,) = json.loads(render_sarif([Suite("zab", (case,))]))["runs"][0]["results"]
    (first,), (second,) = result["locations"], result["relatedLocations"]
    assert first["physicalLocation"] == {
        "artifactLocation": {"uri": "a%20b.py"},
        "region": {"startLine": 3},
    }
    assert second["physicalLocation"]["artifactLocation"]["uri"] == "file:///elsewhere/log"


def test_case_without_location_falls_back_to_suite_subject(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    suites = [
        Suite("zab --servers 2", (Case("P", "failed", "false"),), subject="zab"),
        Suite("x y", (Case("Q", "failed"),)),
    ]
    results = json.loads(render_sarif(suites))["runs"][0]["results"]
    uris = [result["locations"][0]["physicalLocation"]["artifactLocation"]["uri"] for result in results]
    assert uris == ["zab", "x%20y"]


@pytest.mark.slow
def test_untrusted_text_is_sanitized_and_truncated() -> None:
    case = Case(HOSTILE, "failed", HOSTILE, HOSTILE * 1_000_000, (Location(HOSTILE, 1),))
    report = render_sarif([Suite(HOSTILE, (case,))])
    assert len(report) < 100_000
    (result,) = json.loads(report)["runs"][0]["results"]
    assert not set(json.dumps(result, ensure_ascii=False)) & set("\x00\x1b\ud800\u202e")


def list_messages(text):
    """Return every message string of a report whose case has ``text`` in all its fields."""
    case = Case(text, "failed", text, text, description=text)
    (run,) = json.loads(render_sarif([Suite(text, (case,))]))["runs"]
    (rule,), (result,) = run["tool"]["driver"]["rules"], run["results"]
    assert result["ruleId"] == rule["id"] == text
    return [
        value["text"]
        for value in (*result.values(), *rule.values())
        if isinstance(value, dict) and "text" in value
    ]


@pytest.mark.slow
@given(st.lists(st.sampled_from([*"{}[]()\\0a ", "](", "{0}"]), min_size=1).map("".join))
@example("holders = {2}")
@example(r"[text](https://example.com) \[text\\](1)")
def test_a_viewer_shows_every_message_as_written(text):
    shown = [read_sarif_message(message) for message in list_messages(text)]
    assert shown == [f"{text} ({text})\n{text}", text, text, text]


@pytest.mark.parametrize(
    ("text", "escaped"),
    [("holders = {2}", "holders = {{2}}"), ("[a](b)", r"\[a\](b)"), ("servers[1].role", "servers[1].role")],
)
def test_escapes_only_what_a_viewer_would_interpret(text, escaped):
    assert list_messages(text)[-1] == escaped


@pytest.mark.parametrize("text", ["{" * 600, "[](" * 5000])
def test_an_escaped_description_fits_the_limit_of_github(text):
    assert of_sarif(render_sarif([Suite("zab", (Case("P", "failed", description=text),))])) == [
        ("P", "error")
    ]
