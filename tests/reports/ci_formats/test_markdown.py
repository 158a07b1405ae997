"""Markdown job summaries."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from zabcheck.reports.ci_formats.junit import render_junit
from zabcheck.reports.ci_formats.markdown import render_markdown
from zabcheck.reports.ci_formats.suite import Case, Suite, wrap_sentences
from zabcheck.reports.commands.check_suite import build_check_suite
from zabcheck.reports.file_kind import FileKind, classify_file

if TYPE_CHECKING:
    from tests.reports.conftest import Samples

HOSTILE = "<script>|`*[x](javascript:1)\x00\x1b[31m\u202e\n::error::x"


def list_table_rows(report: bytes) -> list[str]:
    return [
        line for line in report.decode().splitlines() if line.startswith("| ") and not line.startswith("| | ")
    ]


def test_lists_failures_first_and_groups_skipped_cases(samples: Samples) -> None:
    report = render_markdown([build_check_suite(samples.violated, "zab")])
    assert [(row.split(" | ")[0], row.split(" | ")[1]) for row in list_table_rows(report)] == [
        ("| ✗ failed", "Agreement"),
        ("| ✓", "Elected"),
        ("| – skipped", "Monotone, Asleep"),
        ("| – skipped", "P1s"),
    ]
    assert "    1. elect(s1)" in report.decode().splitlines()


@pytest.mark.slow
def test_untrusted_text_cannot_add_markup() -> None:
    report = render_markdown([Suite(HOSTILE, (Case(HOSTILE, "failed", HOSTILE, HOSTILE * 1_000_000),))])
    assert len(report) < 100_000
    (row,) = list_table_rows(report)
    assert row.replace("\\|", "").count("|") == 4
    in_text = [line for line in report.decode().splitlines() if not line.startswith("    ")]
    assert not any("<script" in line or "](" in line for line in in_text)
    assert not set(report.decode()) & set("\x00\x1b\u202e")


def test_remarks_come_before_the_cases() -> None:
    suites = [Suite("a", (Case("held", "passed"),), ("known, outside these bounds",))]
    text = render_markdown(suites).decode()
    assert text.index("known, outside these bounds") < text.index("held")
    assert b"<system-out>known, outside these bounds</system-out>" in render_junit(suites)


def test_current_and_former_table_headers_are_recognized(tmp_path):
    report, path = render_markdown([Suite("a", (Case("held", "passed"),))]).decode(), tmp_path / "report.md"
    (header,) = (line for line in report.splitlines() if line.startswith("| | "))
    kinds = {
        header: FileKind.REPORT,
        "| | asked | found |": FileKind.REPORT,
        "| | Check | Result |": FileKind.OTHER,
    }
    for line, kind in kinds.items():
        path.write_text(report.replace(header, line), encoding="utf-8")
        assert classify_file(path) is kind, line


def test_details_keep_a_command_on_one_line():
    command = "`zabcheck check zookeeper --release 3.9.4 --crashes 2 --storage fine --transactions 2`"
    assert wrap_sentences([f"Run {command} next."]) == ["Run", f"  {command}", "  next."]
