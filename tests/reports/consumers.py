"""Parses CI reports with third-party libraries into comparable lists of cases, asserting each format's rules."""

from __future__ import annotations

import json
import re
from typing import Any
from urllib.parse import unquote

import pytest
from junitparser import Error, Failure, JUnitXml, Skipped, TestSuite
from markdown_it import MarkdownIt
from pydantic_sarif.model import StaticAnalysisResultsFormatSarifVersion210JsonSchema as Sarif

Found = list[tuple[str, str]]  # case names with their status or level

MAX_DESCRIPTION_LENGTH = 1024  # GitHub's limit
TABLE_CELL_LEVEL = 4  # markdown-it's nesting level of a cell in a table body
LEVELS = {"failed": "error", "mistaken": "error", "undecided": "warning"}  # in SARIF and annotations
_ANNOTATION_LEVELS = {
    "failed": "error",
    "error": "error",
    "inconclusive": "warning",
}  # by the end of the title
_JUNIT = {Failure: ("failed",), Error: ("undecided", "mistaken"), Skipped: ("skipped",)}
_MARKS = {
    "✓": "passed",
    "✗ failed": "failed",
    "✗ error": "mistaken",
    "? inconclusive": "undecided",
    "– skipped": "skipped",
}


def without_times(report: bytes) -> bytes:
    """Remove the timestamps and durations, which differ between runs."""
    return re.sub(rb' time(stamp)?="[^"]*"', b"", report)


def of_junit(data: bytes) -> Found:
    """Return all cases as `junitparser` reads them, asserting that each suite's counts match its cases."""
    found = []
    for suite in JUnitXml.fromstring(data):
        assert isinstance(suite, TestSuite)
        cases = list(suite)
        status = [next((result.type or "skipped" for result in case.result), "passed") for case in cases]
        for kind, count in ((Failure, suite.failures), (Error, suite.errors), (Skipped, suite.skipped)):
            assert sum(outcome in _JUNIT[kind] for outcome in status) == count
            assert all(
                r.type in (*_JUNIT[kind], None) for case in cases for r in case.result if type(r) is kind
            )
        assert suite.tests == len(cases)
        assert {str(case.classname).rpartition(".")[0] for case in cases} <= {"zabcheck"}, "Jenkins' packages"
        assert re.fullmatch(r"\d{4}(-\d\d){2}T\d\d(:\d\d){2}", str(suite.timestamp))
        assert suite.time == pytest.approx(sum(case.time for case in cases), abs=0.001 * len(cases) + 0.001)
        found += [(str(case.name), outcome) for case, outcome in zip(cases, status, strict=True)]
    return found


def read_sarif_message(text: str) -> str:
    """Return the text that a viewer shows (SARIF 2.1.0, 3.11.5 and 3.11.6), asserting that none of it is markup."""
    shown, position, is_in_brackets = [], 0, False
    while position < len(text):
        pair = text[position : position + 2]
        if pair in ("{{", "}}", "\\\\", "\\[", "\\]"):
            position += 1
        else:
            assert pair[0] not in "{}", f"a placeholder in {text!r}"
            assert not (is_in_brackets and pair == "]("), f"a link in {text!r}"
            is_in_brackets |= pair[0] == "["
        shown.append(text[position])
        position += 1
    return "".join(shown)


def of_sarif(data: bytes) -> Found:
    """Return the results with their levels, parsed by strict models generated from the OASIS schema.

    Also assert GitHub's requirements: a location and a fingerprint for each result, and descriptions for each rule.
    """
    log = Sarif.model_validate_json(data, strict=True)
    (run,) = log.runs
    for rule in run.tool.driver.rules or []:
        for description in (rule.shortDescription, rule.fullDescription, rule.help):
            assert description is not None
            assert 0 < len(description.text) <= MAX_DESCRIPTION_LENGTH
            assert read_sarif_message(description.text)
    rules = [rule.id for rule in run.tool.driver.rules or []]
    assert len(set(rules)) == len(rules)
    found = []
    for result in run.results or []:
        assert result.ruleId is not None
        assert result.ruleIndex is not None
        assert result.level is not None
        assert rules[result.ruleIndex] == result.ruleId
        assert read_sarif_message(result.message.text)
        assert result.partialFingerprints
        (location,) = result.locations or []
        assert location.physicalLocation.artifactLocation.uri
        found.append((result.ruleId, result.level.value))
    for result in json.loads(data)["runs"][0]["results"]:  # the models do not check uniqueness
        for locations in (result["locations"], result["relatedLocations"]):
            assert len({json.dumps(location) for location in locations}) == len(locations)
    return found


def of_markdown(data: bytes) -> Found:
    """Return the cases of all table rows, asserting that no cell contains active markup."""
    tokens = MarkdownIt("commonmark", {"html": True}).enable(["table", "strikethrough"]).parse(data.decode())
    blocks = {token.type for token in tokens} - {"inline", "code_block"}
    assert {re.sub("_(open|close)$", "", kind) for kind in blocks} <= {
        *("heading", "table", "thead", "tbody", "tr", "th", "td", "paragraph", "strong")
    }
    inline_texts = [(token.level, _extract_text(token)) for token in tokens if token.type == "inline"]
    texts = [text for level, text in inline_texts if level == TABLE_CELL_LEVEL]
    rows = [texts[n : n + 3] for n in range(0, len(texts), 3)]
    return [(name, _MARKS[mark]) for mark, names, _ in rows if mark for name in names.split(", ")]


def _extract_text(token: Any) -> str:
    kinds = {child.type for child in token.children or []}
    assert kinds <= {"text", "text_special", "entity", "strong_open", "strong_close"}, kinds
    return "".join(child.content for child in token.children or [])


def of_annotations(text: str) -> Found:
    """Return the names and levels of GitHub workflow commands: ``::level key=value,…::message``."""
    found = []
    for line in text.splitlines():
        command = re.fullmatch(
            r"::(error|warning) ((?:\w+=[^,:\r\n]*)(?:,\w+=[^,:\r\n]*)*)::([^\r\n]*)", line
        )
        assert command, line
        attributes = dict(pair.split("=", 1) for pair in command[2].split(","))
        assert attributes.keys() <= {"file", "line", "title"}
        name, _, status = unquote(attributes["title"]).rpartition(": ")
        assert _ANNOTATION_LEVELS.get(status) == command[1]
        found.append((name, command[1]))
    return found
