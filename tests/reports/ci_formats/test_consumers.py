"""Third-party parsers recover the right cases from each CI format, even with hostile names."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from tests.reports.conftest import HOLDS, INCOMPLETE, VIOLATED
from tests.reports.consumers import LEVELS, of_annotations, of_junit, of_markdown, of_sarif
from zabcheck.reports.ci_formats.junit import render_junit
from zabcheck.reports.ci_formats.markdown import render_markdown
from zabcheck.reports.ci_formats.sarif import render_sarif
from zabcheck.reports.ci_formats.source_location import Location
from zabcheck.reports.ci_formats.suite import Case, Suite
from zabcheck.reports.ci_formats.writers import render_github_annotations
from zabcheck.reports.commands.check_suite import build_check_suite
from zabcheck.reports.text.sanitize import replace_controls

if TYPE_CHECKING:
    from typing import Any

    from tests.reports.consumers import Found

NAMES = (
    "P1s",
    "check a/b.py --variant x --property Y",
    "<script>alert(1)</script>",
    "<!-- --> <b>&amp; &lt;",
    "a|b||c \\| d",
    "`code` ``more`` *em* __strong__ ~~gone~~",
    "[a](javascript:1) ![b](c) https://example.org <https://example.org> www.example.org",
    "# heading\n- item\n\n    code\n| a | b |\n|---|---|",
    "::error file=x,line=1::y%0A%25,:",
    "]]> \"quoted\" 'too' &#x41; {{ x }} ${{ y }}",
    "\x00\x1b[31m\ud800\ufffe\u202e\u2028\t\r\n",
    "täst ✓ 🦒 𝔸",
    " x ",
)
STATUSES = ("passed", "failed", "undecided", "mistaken", "skipped")
LOCATIONS = (
    Location("a,b:c%.py", 3),
    Location("a,b:c%.py", 3),
    Location("/elsewhere/log", 7),
    Location("a,b:c%.py", 3),
)
HOSTILE = [
    Suite(name, tuple(Case(name, status, name, name * 20, LOCATIONS) for status in STATUSES))  # type: ignore[arg-type]
    for name in NAMES
]


@pytest.mark.slow
@pytest.mark.parametrize(
    "suites",
    [
        *([build_check_suite(result, "zab")] for result in (HOLDS, VIOLATED, INCOMPLETE)),
        [build_check_suite(VIOLATED, "zab"), build_check_suite(HOLDS, "another")],
        [],
        *([suite] for suite in HOSTILE),
        HOSTILE,
    ],
)
def test_each_format_round_trips_names_and_statuses(suites: list[Suite]) -> None:
    cases: Found = [(replace_controls(case.name), case.status) for suite in suites for case in suite.cases]
    problems = [(name, LEVELS[status]) for name, status in cases if status in LEVELS]
    assert [(replace_controls(name), status) for name, status in of_junit(render_junit(suites))] == cases
    assert [(replace_controls(name), status) for name, status in of_sarif(render_sarif(suites))] == problems
    assert sorted((name.strip(), status) for name, status in of_markdown(render_markdown(suites))) == sorted(
        (name.strip(), status) for name, status in cases
    )
    assert [
        (replace_controls(name), s) for name, s in of_annotations(render_github_annotations(suites))
    ] == problems


@pytest.mark.parametrize(
    ("parse", "report"),
    [
        (of_junit, render_junit(HOSTILE[:1]).replace(b'failures="1"', b'failures="0"')),
        (of_junit, render_junit(HOSTILE[:1]).replace(b"</testsuites>", b"")),
        (of_sarif, render_sarif(HOSTILE[:1]).replace(b'"message"', b'"massage"')),
        (of_sarif, render_sarif(HOSTILE[:1]).replace(b'"startLine": 3', b'"startLine": 0')),
        (of_sarif, render_sarif(HOSTILE[:1]).replace(b'"level": "error"', b'"level": "bad"')),
        (of_sarif, render_sarif(HOSTILE[:1]).replace(b'"ruleIndex": 0', b'"ruleIndex": "0"')),
        (of_markdown, render_markdown(HOSTILE[:1]) + b"\n<b>x</b>\n"),
        (of_annotations, "::error title=a::b\n::error line=1::b,\nfree text\n"),
    ],
)
def test_parsers_reject_corrupted_reports(parse: Any, report: Any) -> None:
    with pytest.raises((AssertionError, ValueError, SyntaxError)):
        parse(report)
