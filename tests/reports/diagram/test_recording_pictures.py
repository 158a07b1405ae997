"""The pictures of the bundled recordings."""

from __future__ import annotations

import pytest

from tests.reports.diagram.test_lifecycle_svg import list_texts
from zabcheck.reports.diagram.incident_timeline import render_timeline_svg
from zabcheck.reports.diagram.lifecycle_svg import render_lifecycle_svg
from zabcheck.traces.ingest.opening import open_recording
from zabcheck.traces.validate import validate_recording

pytestmark = pytest.mark.slow


def validate_example(name):
    return validate_recording(open_recording([name], allow_bundled=True))


@pytest.fixture(scope="module")
def lost_write():
    return validate_example("lost-write").followed


def test_response_of_a_client_is_drawn_once(lost_write):
    roles = " ".join(list_texts(render_lifecycle_svg(lost_write), "passive"))
    assert roles.count("receives a success response") == 1


def test_badges_are_whole_within_their_lanes_and_green_only_on_disk(page, lost_write):
    wide, narrow = (render_lifecycle_svg(lost_write, narrow=each) for each in (False, True))
    for css_class in ("fleeting", "durable", "gone"):
        assert " ".join(list_texts(narrow, css_class)) == " ".join(list_texts(wide, css_class))
    assert "disk unknown" in list_texts(wide, "fleeting")
    tab = page.tab
    tab.set_content(narrow)
    measure = "all => all.map(each => each.getBoundingClientRect().toJSON())"
    ribbons, badges, texts = (
        tab.eval_on_selector_all(selector, measure)
        for selector in ("rect:is(.active, .passive, .idle, .down)", "rect[rx]", "text.pill")
    )
    for inner, outer in ((badges, ribbons), (texts, badges)):
        assert inner
        assert [each for each in inner if not any(contains(other, each) for other in outer)] == []
    fill = "text => getComputedStyle(text).fill"
    assert tab.eval_on_selector("text.fleeting", fill) != tab.eval_on_selector("text.good", fill)


def contains(outer, inner):
    starts = all(outer[side] <= inner[side] for side in ("left", "top"))
    return starts and all(inner[side] <= outer[side] for side in ("right", "bottom"))


def test_killed_leader_has_a_bar_until_the_ensemble_loses_it(page):
    page.tab.set_content(render_timeline_svg(validate_example("discarded-write").timeline))
    first, second = (each.bounding_box() for each in page.tab.locator("rect.leading:has(title)").all())
    gap = page.tab.locator("rect.leaderless:has(title)").bounding_box()
    assert first["x"] + first["width"] == pytest.approx(gap["x"], abs=1)
    assert second["x"] == pytest.approx(gap["x"] + gap["width"], abs=1)
