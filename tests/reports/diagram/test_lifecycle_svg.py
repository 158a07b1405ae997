"""The picture of what became of a transaction or a lock."""

from __future__ import annotations

import dataclasses
from typing import TYPE_CHECKING
from xml.etree import ElementTree as ET

import pytest

from tests.reports.courses import HELD_TWICE, LOST
from zabcheck.reports.diagram import export, lifecycle_svg
from zabcheck.reports.diagram.from_trace import build_trace_diagram

if TYPE_CHECKING:
    from tests.reports.conftest import Samples
    from zabcheck.checker.counterexample.lifecycle import Lifecycle

SVG = "{http://www.w3.org/2000/svg}"


def written(picture: str, kind: str = "") -> list[str]:
    """The texts of a picture, or those of one kind."""
    texts = ET.fromstring(picture).iter(f"{SVG}text")  # noqa: S314 - our own
    return [text.text or "" for text in texts if kind in (text.get("class") or "").split() or not kind]


def test_what_is_exported_says_in_itself_what_is_wrong(samples: Samples) -> None:
    followed = build_trace_diagram(dataclasses.replace(samples.trace, followed=LOST))
    said = " ".join(written(export.EXPORTERS[".svg"](followed)))
    for words in (
        "Agreement is false",
        "here it goes wrong: its epoch is on disk",
        "should have been: server 3",
    ):
        assert words in said
    assert "here it goes wrong" not in export.EXPORTERS[".steps.svg"](followed)


def test_mermaid_tells_the_same_story(samples: Samples) -> None:
    trace = dataclasses.replace(samples.trace, steps=samples.trace.steps * 8, followed=LOST)
    notes = export.render_mermaid(build_trace_diagram(trace)).replace("<br/>", " ")
    for words in (
        "16 server 2 has 2.1 on disk#59; committed",
        "here it goes wrong: its epoch",
        "should have been",
    ):
        assert notes.count(words) == 1


def test_copies_are_told_from_losses() -> None:
    picture = lifecycle_svg.render_lifecycle_svg(LOST)
    assert written(picture, "lost") == ["LOST", "without 2.1"]
    assert written(picture, "fleeting") == ["in memory", "in memory", "in memory"]
    assert "committed" in written(picture, "good")


def test_what_nobody_was_promised_is_gone_and_not_lost() -> None:
    uncommitted = tuple(dataclasses.replace(moment, status="") for moment in LOST.moments)
    picture = lifecycle_svg.render_lifecycle_svg(dataclasses.replace(LOST, moments=uncommitted))
    assert written(picture, "lost") == []
    assert written(picture, "gone") == ["gone"]


@pytest.mark.parametrize("followed", [LOST, HELD_TWICE])
def test_the_narrow_picture_says_the_same(followed: Lifecycle) -> None:
    wide, narrow = (
        lifecycle_svg.render_lifecycle_svg(followed, narrow=is_narrow) for is_narrow in (False, True)
    )
    assert sorted(" ".join(written(wide)).split()) == sorted(" ".join(written(narrow)).split())
    assert int(ET.fromstring(narrow).get("width", "")) <= 375  # noqa: S314 - our own
