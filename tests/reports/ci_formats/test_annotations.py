"""GitHub annotations, parsed according to GitHub's documentation."""

from __future__ import annotations

import re
from pathlib import Path
from urllib.parse import unquote

from tests.reports.ci_formats.test_junit import HOSTILE
from zabcheck.reports.ci_formats.source_location import Location
from zabcheck.reports.ci_formats.suite import Case, Suite
from zabcheck.reports.ci_formats.writers import render_github_annotations


def parse_annotations(text: str) -> list[tuple[str, dict[str, str], str]]:
    annotations = []
    for line in text.splitlines():
        command = re.fullmatch(r"::(\w+) (.*?)::(.*)", line)
        assert command, line
        pairs = (pair.partition("=") for pair in command[2].split(","))
        annotations.append((command[1], {k: unquote(v) for k, _, v in pairs}, unquote(command[3])))
    return annotations


def test_points_at_first_location_in_checkout() -> None:
    locations = (Location("/usr/lib/elsewhere.py", 1), Location(str(Path("a,b:c%.py").absolute()), 7))
    ((level, attributes, message),) = parse_annotations(
        render_github_annotations(
            [Suite("zab", (Case("P1s", "failed", "one\ntwo 100%", locations=locations), Case("Q", "passed")))]
        )
    )
    assert (level, message) == ("error", "one\ntwo 100% (zab)")
    assert attributes == {"file": "a,b:c%.py", "line": "7", "title": "P1s: failed"}


def test_untrusted_text_cannot_add_workflow_commands() -> None:
    case = Case(HOSTILE, "undecided", HOSTILE, locations=(Location(HOSTILE, 1),))
    assert [
        level for level, _, _ in parse_annotations(render_github_annotations([Suite(HOSTILE, (case,))]))
    ] == ["warning"]
