"""The layout of the explorer in a 1280 × 900 window."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from tests.explorer.conftest import serve, wait_for_position
from tests.explorer.test_page import open_explorer
from tests.reports.geometry import (
    find_abbreviated_labels,
    find_broken_words,
    find_clipped_steps,
    find_layout_problems,
    list_visible_lanes,
)
from zabcheck.checker import native_available
from zabcheck.checker.stepping.explorer import Explorer
from zabcheck.cli.checking.explore import load_endpoints
from zabcheck.cli.main import main
from zabcheck.explorer.model_endpoints import ModelEndpoints, OpenedTrace
from zabcheck.model import models

if TYPE_CHECKING:
    from pathlib import Path

    from playwright.sync_api import Page as Tab

    from tests.browser import Page

MAX_HEADER_HEIGHT = 180  # pixels, a fifth of the window


def measure_header(tab: Tab) -> float:
    """Return the height of the title, the summary and the navigation bar together."""
    height: float = tab.evaluate("document.querySelector('main').getBoundingClientRect().top + scrollY")
    return height


@pytest.mark.skipif(not native_available(), reason="slow without the native engine")
def test_counterexample_is_readable(page: Page, tmp_path: Path) -> None:
    result = str(tmp_path / "result.json")
    assert main(["check", "zookeeper", "--json", result]) == 1
    with serve(load_endpoints([result])[0]) as server:
        tab = open_explorer(page, server)
        assert measure_header(tab) <= MAX_HEADER_HEIGHT
        assert tab.locator(".message .label").count() > 10
        steps = tab.locator("#taken li").count()
        tab.click("#state-title")
        for key, position in (("Home", 0), ("End", steps)):
            tab.keyboard.press(key)
            wait_for_position(tab, f"step {position} of {steps}")
            assert list_visible_lanes(tab) == ["s1", "s2", "s3"]
            assert find_layout_problems(tab) == {}
            assert find_abbreviated_labels(tab) == find_clipped_steps(tab) == []
            assert find_broken_words(tab, "#state, #steps, #taken") == []
            assert "1.1=-1" in tab.locator("#notation dt").all_inner_texts()
        assert page.axe() == []


@pytest.mark.parametrize(
    ("name", "scope"),
    [
        pytest.param("zookeeper", {"election": "fine"}, marks=pytest.mark.long),
        pytest.param("zookeeper", {"servers": 5}, marks=pytest.mark.long),
        ("zab", {"servers": 5}),
        pytest.param("lock", {}, marks=pytest.mark.long),
    ],
)
def test_random_trace_shows_all_lanes(page: Page, name: str, scope: dict[str, object]) -> None:
    model = models()[name]
    explorer = Explorer(model, model.scope(**scope))
    trace = OpenedTrace(explorer.walk_randomly(0, (), 40, seed=1))
    with serve(ModelEndpoints(explorer, name, trace)) as server:
        tab = open_explorer(page, server)
        assert len(list_visible_lanes(tab)) == tab.locator("#heads .title").count() > 1
        assert find_layout_problems(tab) == {}


def test_recording_page_has_compact_header(page: Page) -> None:
    with serve(load_endpoints(["src/zabcheck/recordings/lost-write.zip"])[0]) as server:
        tab = page.open(server.address)
        tab.wait_for_selector("#events [aria-current]")
        assert measure_header(tab) <= tab.evaluate("innerHeight") / 2  # with the whole diagnosis
        assert tab.evaluate("document.documentElement.scrollWidth <= innerWidth")
        assert find_broken_words(tab, "#event th, #events") == []
        assert page.axe() == []
        tab.click("#diagnosis summary")
        assert measure_header(tab) <= MAX_HEADER_HEIGHT
