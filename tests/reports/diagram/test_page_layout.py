"""The layout of HTML reports in a 1280 × 900 window."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from tests.reports.geometry import (
    find_abbreviated_labels,
    find_broken_words,
    find_layout_problems,
    list_visible_lanes,
)
from tests.traces import outages
from zabcheck.checker import native_available
from zabcheck.checker.stepping.explorer import Explorer
from zabcheck.cli.main import main
from zabcheck.model import models
from zabcheck.reports.diagram.from_trace import build_trace_diagram
from zabcheck.reports.diagram.page import ReportPage, render_page

if TYPE_CHECKING:
    from pathlib import Path

    from playwright.sync_api import Page as Tab

    from tests.browser import Page

SERVERS = ["s1", "s2", "s3"]
needs_native_engine = pytest.mark.skipif(not native_available(), reason="slow without the native engine")


def open_report(page: Page, directory: Path, command: str) -> Tab:
    """Run ``command``, and open its HTML report with no steps or fields folded."""
    file = directory / "report.html"
    assert main([*command.split(), "--html", str(file)]) != 2
    tab = page.open(file.as_uri())
    if tab.locator(".fold[aria-pressed=true]").count():
        assert find_layout_problems(tab) == {}
        tab.click(".fold")
    if tab.locator(".detail summary").count():
        tab.click(".detail summary")
    return tab


@needs_native_engine
def test_counterexample_is_readable(page: Page, tmp_path: Path) -> None:
    tab = open_report(page, tmp_path, "check zookeeper")
    assert list_visible_lanes(tab) == SERVERS
    assert tab.locator(".message .label").count() > 10
    assert find_layout_problems(tab) == {}
    assert find_abbreviated_labels(tab) == []
    for step in tab.locator(".step").all():
        step.click()
        assert find_broken_words(tab, ".detail") == []
    assert find_layout_problems(tab) == {}

    # Only the steps that differ in the model without the bug are marked, and no column repeats the others.
    assert tab.locator(".columns li").count() == 0
    first_difference = tab.locator(".step:has(.differs)").first.get_attribute("data-row")
    assert f"step {first_difference}:" in tab.inner_text(".baseline")
    assert 0 < tab.locator(".step .differs").count() < 5

    headings = [text.lower() for text in tab.locator("summary").all_inner_texts()]
    assert len(set(headings)) == len(headings)
    assert sum("step" in heading for heading in headings) <= 1

    assert "⟨1.1=-1" in tab.inner_text(".facts")
    for legend in (".facts + .notation", ".detail .notation"):
        assert {"⟨a, b⟩", "2.1=1", "1.1=-1"} <= set(tab.locator(f"{legend} dt").all_inner_texts())


@pytest.mark.parametrize(
    "command",
    [
        pytest.param("demo lost-write", marks=pytest.mark.long),
        pytest.param("demo orphan-discarded", marks=pytest.mark.long),
        "check zab --variant leader-keeps-its-history --property P1s",
    ],
)
def test_shows_three_servers_and_complete_labels(page: Page, tmp_path: Path, command: str) -> None:
    tab = open_report(page, tmp_path, command)
    assert list_visible_lanes(tab)[:3] == SERVERS
    assert tab.locator(".message .label").count() > 0
    assert find_layout_problems(tab) == {}
    assert find_abbreviated_labels(tab) == []


def test_geometric_checks_detect_a_bad_layout(page: Page, tmp_path: Path) -> None:
    tab = open_report(page, tmp_path, "demo orphan-discarded")
    tab.evaluate("""() => {
        document.querySelector(".steps").style.cssText = "width: 600px; padding-top: 9px";
        document.querySelector(".time").style.gridTemplateColumns = "600px max-content max-content";
        document.querySelector(".detail th").style.width = "40px";
        document.querySelector(".message .label").textContent = "Ack(…)";
    }""")
    assert "s3" not in list_visible_lanes(tab)
    assert set(find_layout_problems(tab)) == {"horizontal scrolling", "unreadable labels", "misaligned rows"}
    assert find_abbreviated_labels(tab) == ["Ack(…)"]
    assert find_broken_words(tab, ".detail") != []


def test_recipe_shows_all_clients(page: Page, tmp_path: Path) -> None:
    tab = open_report(page, tmp_path, "check lock --variant herd")
    assert len(list_visible_lanes(tab)) == tab.locator(".heads .title").count() >= 3
    assert find_layout_problems(tab) == {}


@pytest.mark.parametrize("election", [pytest.param("coarse", marks=pytest.mark.long), "fine"])
def test_shows_five_servers(page: Page, tmp_path: Path, election: str) -> None:
    model = models()["zookeeper"]
    explorer = Explorer(model, model.scope(servers=5, election=election))
    diagram = build_trace_diagram(explorer.build_trace(0, explorer.walk_randomly(0, (), 60, seed=1)))
    file = tmp_path / "report.html"
    file.write_bytes(render_page(ReportPage("violated", model.name, diagram)))
    tab = page.open(file.as_uri())
    assert list_visible_lanes(tab) == [*SERVERS, "s4", "s5"]
    assert tab.locator(".message .label").count() > 10
    assert find_layout_problems(tab) == {}


@pytest.mark.parametrize("name", ["emptied", pytest.param("no-quorum", marks=pytest.mark.long)])
def test_conforming_recording_leads_with_data_loss_or_outage(
    page: Page, tmp_path: Path, capsys: pytest.CaptureFixture[str], name: str
) -> None:
    outages.write(name, tmp_path)
    tab = open_report(page, tmp_path, f"validate {tmp_path / name}")
    assert tab.inner_text("h1").rstrip(".").lower() in " ".join(capsys.readouterr().out.lower().split())
    assert "conforms" not in tab.inner_text("h1")
    assert tab.locator("h1.alert").count() == 1
    assert tab.locator("header .conforms").count() == 0  # the class that colors the verdict green
