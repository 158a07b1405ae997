"""Suites as JUnit XML, in the dialect that Jenkins, GitLab and others read."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING
from xml.etree import ElementTree as ET

from zabcheck.format_versions import EXPORT
from zabcheck.reports.ci_formats.source_location import Location, relative_to_checkout
from zabcheck.reports.text.sanitize import sanitize_text

if TYPE_CHECKING:
    from collections.abc import Sequence

    from zabcheck.reports.ci_formats.suite import Case, Suite

_ELEMENT_BY_STATUS = {"failed": "failure", "undecided": "error", "mistaken": "error", "skipped": "skipped"}
"""Undecided cases are errors, so that no consumer takes them for a pass."""


def render_junit(suites: Sequence[Suite]) -> bytes:
    """Suites as JUnit XML; the times in it are its only part that differs between runs that found the same."""
    cases = [case for suite in suites for case in suite.cases]
    root = ET.Element("testsuites", {"name": "zabcheck", **_summarize_cases(cases)})
    for suite in suites:
        begun = datetime.now(UTC) - timedelta(seconds=suite.seconds)
        element = ET.SubElement(
            root,
            "testsuite",
            {
                "name": sanitize_text(suite.name),
                "timestamp": f"{begun:%Y-%m-%dT%H:%M:%S}",
                **_summarize_cases(suite.cases),
            },
        )
        element.append(ET.Comment(" ".join(f"{key}={value}" for key, value in EXPORT.fields.items())))
        for case in suite.cases:
            _add_test_case(element, suite, case)
        if suite.remarks:
            ET.SubElement(element, "system-out").text = sanitize_text("\n".join(suite.remarks))
    ET.indent(root)
    made: bytes = ET.tostring(root, encoding="utf-8", xml_declaration=True)
    return made + b"\n"


def _add_test_case(element: ET.Element, suite: Suite, case: Case) -> None:
    at = next(iter(case.locations), Location(suite.subject or suite.name))
    child = ET.SubElement(
        element,
        "testcase",
        {
            "classname": _format_classname(suite.name),
            "name": sanitize_text(case.name),
            "file": str(relative_to_checkout(at)),
            "line": str(at.line),
            "time": f"{case.seconds:.3f}",
        },
    )
    if case.table_status in _ELEMENT_BY_STATUS:
        said = ET.SubElement(
            child, _ELEMENT_BY_STATUS[case.table_status], message=sanitize_text(case.message)
        )
        if case.table_status != "skipped":
            said.set("type", case.table_status)
            said.text = sanitize_text(case.details)
    if case.diagram_path:  # as GitLab finds it
        ET.SubElement(
            child, "system-out"
        ).text = f"[[ATTACHMENT|{relative_to_checkout(Location(case.diagram_path))}]]"


def _format_classname(name: str) -> str:
    """The name of a suite as a class of the package ``zabcheck``, which for Jenkins is what is before the last dot."""
    return f"zabcheck.{sanitize_text(name).removeprefix('zabcheck ').replace('.', '_')}"


def _summarize_cases(cases: Sequence[Case]) -> dict[str, str]:
    def number(*statuses: str) -> str:
        return str(sum(case.table_status in statuses for case in cases))

    return {
        "tests": str(len(cases)),
        "failures": number("failed"),
        "errors": number("undecided", "mistaken"),
        "skipped": number("skipped"),
        "time": f"{sum(case.seconds for case in cases):.3f}",
    }
