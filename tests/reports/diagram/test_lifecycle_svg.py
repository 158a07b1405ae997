"""The SVG lifecycle diagram of a transaction or lock."""

from __future__ import annotations

import dataclasses
from typing import TYPE_CHECKING
from xml.etree import ElementTree as ET

import pytest

from tests.reports.courses import HELD_TWICE, LOST
from zabcheck.reports.diagram import export, lifecycle_svg
from zabcheck.reports.diagram.from_trace import build_trace_diagram
from zabcheck.reports.text.lifecycle import ROOT_CAUSE_LABEL

if TYPE_CHECKING:
    from tests.reports.conftest import Samples
    from zabcheck.checker.result import Lifecycle

SVG = "{http://www.w3.org/2000/svg}"


def list_texts(svg: str, css_class: str = "") -> list[str]:
    """Return the contents of the ``<text>`` elements, or of those with ``css_class``."""
    texts = ET.fromstring(svg).iter(f"{SVG}text")  # noqa: S314 - trusted output
    return [
        text.text or "" for text in texts if css_class in (text.get("class") or "").split() or not css_class
    ]


def test_standalone_svg_shows_verdict_root_cause_and_expected_step(samples: Samples, golden) -> None:
    diagram = build_trace_diagram(dataclasses.replace(samples.trace, followed=LOST))
    golden("\n".join(list_texts(export.EXPORTERS[".svg"](diagram))))
    assert ROOT_CAUSE_LABEL not in export.EXPORTERS[".steps.svg"](diagram)


def test_mermaid_includes_lifecycle_and_root_cause_once(samples: Samples) -> None:
    trace = dataclasses.replace(samples.trace, steps=samples.trace.steps * 8, followed=LOST)
    notes = export.render_mermaid(build_trace_diagram(trace)).replace("<br/>", " ")
    for phrase in (
        "16 server 2 has 2.1 on disk#59; committed",
        "Cause: its epoch",
        "Expected: ",
    ):
        assert notes.count(phrase) == 1


def test_badges_distinguish_volatile_copies_from_losses() -> None:
    svg = lifecycle_svg.render_lifecycle_svg(LOST)
    assert list_texts(svg, "lost") == ["LOST", "without 2.1"]
    assert list_texts(svg, "fleeting") == ["in memory", "in memory", "in memory"]
    assert "committed" in list_texts(svg, "good")


def test_uncommitted_transaction_is_not_marked_lost() -> None:
    uncommitted = tuple(dataclasses.replace(event, status="") for event in LOST.moments)
    svg = lifecycle_svg.render_lifecycle_svg(dataclasses.replace(LOST, moments=uncommitted))
    assert list_texts(svg, "lost") == []
    assert list_texts(svg, "gone") == ["removed"]


@pytest.mark.parametrize("lifecycle", [LOST, HELD_TWICE])
def test_narrow_layout_has_same_text_and_fits_phone(lifecycle: Lifecycle) -> None:
    wide, narrow = (
        lifecycle_svg.render_lifecycle_svg(lifecycle, narrow=is_narrow) for is_narrow in (False, True)
    )
    assert sorted(" ".join(list_texts(wide)).split()) == sorted(" ".join(list_texts(narrow)).split())
    assert int(ET.fromstring(narrow).get("width", "")) <= 375  # noqa: S314 - trusted output
