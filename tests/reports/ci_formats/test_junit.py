"""JUnit XML output."""

from __future__ import annotations

from typing import TYPE_CHECKING
from xml.etree import ElementTree as ET

import pytest

from zabcheck.reports.ci_formats.junit import render_junit
from zabcheck.reports.ci_formats.source_location import Location
from zabcheck.reports.ci_formats.suite import Case, Suite
from zabcheck.reports.commands.check_suite import build_check_suite
from zabcheck.reports.commands.check_summary import describe_verdict

if TYPE_CHECKING:
    from tests.reports.conftest import Samples

HOSTILE = "<script>]]>&\"'\x00\x1b[31m\ud800\ufffe\u202e\n::error::x"


def test_violation_is_one_failure_with_trace(samples: Samples) -> None:
    root = ET.fromstring(render_junit([build_check_suite(samples.violated, "zab")]))  # noqa: S314 - trusted output
    assert {k: root.get(k) for k in ("tests", "failures", "errors", "skipped")} == {
        "tests": "5",
        "failures": "1",
        "errors": "0",
        "skipped": "3",
    }
    failure = root.find(".//failure")
    assert failure is not None
    assert failure.get("message") == describe_verdict(samples.violated)
    assert samples.trace.clause in (failure.text or "")
    assert "1. elect(s1)" in (failure.text or "")


def test_reached_limit_is_one_undecided_case(samples: Samples) -> None:
    cases = {case.name: case.status for case in build_check_suite(samples.incomplete, "zab").cases}
    assert [name for name, status in cases.items() if status == "undecided"] == ["search"]
    assert cases["Agreement"] == cases["Monotone"] == "skipped"


def test_dots_in_title_do_not_create_jenkins_packages(samples: Samples) -> None:
    report = render_junit([build_check_suite(samples.holds, "zookeeper --release 3.9.4 --variant X")])
    classes = {case.get("classname") for case in ET.fromstring(report).iter("testcase")}  # noqa: S314 - trusted output
    assert classes == {"zabcheck.zookeeper --release 3_9_4 --variant X"}


@pytest.mark.slow
@pytest.mark.parametrize("status", ["failed", "undecided", "skipped"])
def test_untrusted_text_cannot_add_elements(status: str) -> None:
    case = Case(HOSTILE, status, HOSTILE, HOSTILE * 1_000_000, (Location(HOSTILE, 1),))  # type: ignore[arg-type]
    report = render_junit([Suite(HOSTILE, (case,))])
    assert len(report) < 100_000
    root = ET.fromstring(report)  # noqa: S314 - trusted output
    assert [e.tag for e in root.iter()][:3] == ["testsuites", "testsuite", "testcase"]
    assert len(list(root.iter())) == 4
    assert not set(report.decode()) & set("\x00\x1b\ufffe\u202e")
