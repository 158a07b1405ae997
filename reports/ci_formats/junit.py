"""JUnit XML output, in the dialect that Jenkins and GitLab read."""

from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING
from xml.etree import ElementTree as ET

from zabcheck.format_versions import EXPORT
from zabcheck.reports.ci_formats.source_location import Location, make_path_resolver
from zabcheck.reports.text.job_log import escape_xml
from zabcheck.reports.text.sanitize import sanitize_text

if TYPE_CHECKING:
    from zabcheck.reports.ci_formats.source_location import PathResolver
    from zabcheck.reports.ci_formats.suite import Case, Suite

# Undecided cases are errors, so that no consumer counts them as passed.
_ELEMENT_BY_STATUS = {"failed": "failure", "undecided": "error", "mistaken": "error", "skipped": "skipped"}


def render_junit(suites: Sequence[Suite]) -> bytes:
    """Render ``suites`` as JUnit XML. Apart from timestamps and durations, the output is deterministic."""
    cases = [case for suite in suites for case in suite.cases]
    root = ET.Element("testsuites", {"name": "zabcheck", **_summarize_cases(cases)})
    resolve = make_path_resolver()
    for suite in suites:
        started = datetime.now(UTC) - timedelta(seconds=suite.seconds)
        element = ET.SubElement(
            root,
            "testsuite",
            {
                "name": sanitize_text(suite.name),
                "timestamp": f"{started:%Y-%m-%dT%H:%M:%S}",
                **_summarize_cases(suite.cases),
            },
        )
        element.append(ET.Comment(" ".join(f"{key}={value}" for key, value in EXPORT.fields.items())))
        if suite.overall_status:
            ET.SubElement(
                ET.SubElement(element, "properties"), "property", name="status", value=suite.overall_status
            )
        for case in suite.cases:
            _add_test_case(element, suite, case, resolve)
        if notes := (*suite.notes, *map(": ".join, suite.commands)):
            ET.SubElement(element, "system-out").text = sanitize_text("\n".join(notes))
    ET.indent(root)
    document: bytes = ET.tostring(root, encoding="utf-8", xml_declaration=True)
    return escape_xml(document.decode()).encode() + b"\n"


def _add_test_case(element: ET.Element, suite: Suite, case: Case, resolve: PathResolver) -> None:
    """Append the ``<testcase>`` element of ``case`` to the ``<testsuite>`` ``element``."""
    location = next(iter(case.locations), suite.default_location)
    child = ET.SubElement(
        element,
        "testcase",
        {
            "classname": _format_classname(suite.name),
            "name": sanitize_text(case.name),
            "file": sanitize_text(str(resolve(location))),
            "line": str(location.line),
            "time": f"{case.seconds:.3f}",
        },
    )
    if case.status in _ELEMENT_BY_STATUS:
        problem = ET.SubElement(child, _ELEMENT_BY_STATUS[case.status], message=sanitize_text(case.message))
        if case.status != "skipped":
            problem.set("type", case.status)
            problem.text = case.shown_details
    if case.diagram_path:
        attachment = resolve(Location(case.diagram_path))
        ET.SubElement(child, "system-out").text = sanitize_text(f"[[ATTACHMENT|{attachment}]]")  # GitLab


def _format_classname(name: str) -> str:
    """Turn a suite name into ``zabcheck.NAME``. Jenkins reads everything before the last dot as the package."""
    return f"zabcheck.{sanitize_text(name).removeprefix('zabcheck ').replace('.', '_')}"


def _summarize_cases(cases: Sequence[Case]) -> dict[str, str]:
    """Return the count and time attributes of a ``<testsuite>`` element."""

    def count_cases(*statuses: str) -> str:
        return str(sum(case.status in statuses for case in cases))

    return {
        "tests": str(len(cases)),
        "failures": count_cases("failed"),
        "errors": count_cases("undecided", "mistaken"),
        "skipped": count_cases("skipped"),
        "time": f"{sum(case.seconds for case in cases):.3f}",
    }
