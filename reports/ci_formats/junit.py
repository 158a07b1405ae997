"""Suites as JUnit XML, in the dialect that Jenkins, GitLab and others read."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING
from xml.etree import ElementTree as ET

from zabcheck.format_versions import EXPORT
from zabcheck.reports.ci_formats.source_location import Location, in_checkout
from zabcheck.reports.text.sanitize import passage

if TYPE_CHECKING:
    from collections.abc import Sequence

    from zabcheck.reports.ci_formats.suite import Case, Suite

_ELEMENTS = {"failed": "failure", "undecided": "error", "mistaken": "error", "skipped": "skipped"}
"""Undecided cases are errors, so that no consumer takes them for a pass."""


def junit(suites: Sequence[Suite]) -> bytes:
    """Suites as JUnit XML; the times in it are its only part that differs between runs that found the same."""
    cases = [case for suite in suites for case in suite.cases]
    root = ET.Element("testsuites", {"name": "zabcheck", **_numbers(cases)})
    for suite in suites:
        begun = datetime.now(UTC) - timedelta(seconds=suite.seconds)
        element = ET.SubElement(
            root,
            "testsuite",
            {"name": passage(suite.name), "timestamp": f"{begun:%Y-%m-%dT%H:%M:%S}", **_numbers(suite.cases)},
        )
        element.append(ET.Comment(" ".join(f"{key}={value}" for key, value in EXPORT.fields.items())))
        for case in suite.cases:
            _add(element, suite, case)
        if suite.remarks:
            ET.SubElement(element, "system-out").text = passage("\n".join(suite.remarks))
    ET.indent(root)
    made: bytes = ET.tostring(root, encoding="utf-8", xml_declaration=True)
    return made + b"\n"


def _add(element: ET.Element, suite: Suite, case: Case) -> None:
    at = next(iter(case.locations), Location(suite.asked or suite.name))
    child = ET.SubElement(
        element,
        "testcase",
        {
            "classname": _class(suite.name),
            "name": passage(case.name),
            "file": str(in_checkout(at)),
            "line": str(at.line),
            "time": f"{case.seconds:.3f}",
        },
    )
    if case.table_status in _ELEMENTS:
        said = ET.SubElement(child, _ELEMENTS[case.table_status], message=passage(case.message))
        if case.table_status != "skipped":
            said.set("type", case.table_status)
            said.text = passage(case.details)
    if case.picture:  # as GitLab finds it
        ET.SubElement(child, "system-out").text = f"[[ATTACHMENT|{in_checkout(Location(case.picture))}]]"


def _class(name: str) -> str:
    """The name of a suite as a class of the package ``zabcheck``, which for Jenkins is what is before the last dot."""
    return f"zabcheck.{passage(name).removeprefix('zabcheck ').replace('.', '_')}"


def _numbers(cases: Sequence[Case]) -> dict[str, str]:
    def number(*statuses: str) -> str:
        return str(sum(case.table_status in statuses for case in cases))

    return {
        "tests": str(len(cases)),
        "failures": number("failed"),
        "errors": number("undecided", "mistaken"),
        "skipped": number("skipped"),
        "time": f"{sum(case.seconds for case in cases):.3f}",
    }
