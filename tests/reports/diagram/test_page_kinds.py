"""The HTML report of every kind of result: wide and narrow, light and dark, and printed."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import pytest

from tests.cli.validation.test_histories import STALE
from tests.traces.story import legal
from zabcheck.cli.main import main
from zabcheck.traces import jsonl
from zabcheck.traces.event import Looking, Notified, Recording

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from tests.browser import Page

SMALL = ("--servers", "2", "--transactions", "1", "--epochs", "1")
LOST_WRITE = "src/zabcheck/recordings/lost-write.zip"
FITS = "document.documentElement.scrollWidth <= innerWidth"


def write_recording(folder: Path, *, rejected: bool = False, silent: bool = False) -> str:
    """Write a recording that conforms, has an invalid vote (``rejected``), or has too few events (``silent``)."""
    story = legal()
    if rejected:
        story.find("s1/log", Notified, 2)["leader"] = 2
    path = folder / "events.jsonl"
    header = Recording(track="recording", seq=0, voters=(1, 2, 3), release="3.8.0")
    events = [Looking(track="s1/log", seq=3, server=1)] if silent else story.events()
    if not rejected:
        # The log of server 2 ends during an election, which would leave its state unknown.
        events = [each for each in events if each.track != "s2/log"]
    with path.open("wb") as stream:
        jsonl.write([header, *events], stream)
    return str(path)


def write_history(folder: Path) -> str:
    (folder / "history.edn").write_text(STALE, encoding="utf-8")
    return str(folder / "history.edn")


# By kind of report: the command that writes it, and its exit status.
KINDS: dict[str, tuple[Callable[[Path], tuple[str, ...]], int]] = {
    "violated": (
        lambda _: ("check", "zab", "--variant", "leader-keeps-its-history", "--property", "P1s", "--quiet"),
        1,
    ),
    "holds": (lambda _: ("check", "zab", "--servers", "2", "--property", "P1s", "--quiet"), 0),
    "walked": (lambda _: ("simulate", "zab", *SMALL, "--walks", "3", "--quiet"), 3),
    "demo": (lambda _: ("demo", "orphan-discarded"), 0),
    "incident": (lambda _: ("validate", LOST_WRITE, "--quiet"), 1),
    "rejected": (lambda folder: ("validate", write_recording(folder, rejected=True), "--quiet"), 1),
    "history": (lambda folder: ("validate", write_history(folder), "--quiet"), 1),
    "conforming": (lambda folder: ("validate", write_recording(folder), "--quiet"), 0),
    "inconclusive": (lambda folder: ("validate", write_recording(folder, silent=True), "--quiet"), 3),
}


@pytest.fixture(scope="module", params=KINDS)
def page_file(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("pages")
    build_arguments, status = KINDS[request.param]
    file = folder / f"{request.param}.html"
    assert main([*build_arguments(folder), "--html", str(file)]) == status
    return file


@pytest.mark.long_except("history-light-1280")
@pytest.mark.parametrize(("scheme", "width"), [("light", 1280), ("dark", 375)])
def test_page_is_accessible_and_fits_viewport(page: Page, page_file: Path, scheme: Any, width: int) -> None:
    page.tab.emulate_media(color_scheme=scheme)
    page.tab.set_viewport_size({"width": width, "height": 800})
    tab = page.open(page_file.as_uri())
    assert tab.locator("h1").inner_text()
    assert page.axe() == []
    assert tab.evaluate(FITS)


@pytest.mark.long_except("history")
def test_print_layout_is_light_and_shows_all_steps(page: Page, page_file: Path) -> None:
    page.tab.emulate_media(media="print", color_scheme="dark")
    page.tab.set_viewport_size({"width": 720, "height": 1000})
    tab = page.open(page_file.as_uri())
    assert tab.evaluate("getComputedStyle(document.body).color") == "rgb(28, 36, 48)"
    assert tab.evaluate("getComputedStyle(document.body).backgroundColor") == "rgb(255, 255, 255)"
    assert tab.evaluate(FITS)
    assert tab.locator(".tools:visible, .detail:visible").count() == 0
    if tab.locator(".time").count():
        assert tab.evaluate(
            "(([time]) => time.scrollHeight <= time.clientHeight)(document.querySelectorAll('.time'))"
        )
        names = tab.locator(".step .name")
        assert names.count() == tab.locator(".diagram .row").count() > 0
        seen = tab.locator(".step:visible .name")
        assert all(seen.nth(i).bounding_box()["width"] > 5 for i in (0, seen.count() - 1))  # type: ignore[index]
        table_rows = tab.locator("section:has(h2:text-matches('^(State changes|Event details)$')) tbody tr")
        assert table_rows.count() == names.count()


def test_state_graph_svg_is_self_contained(page: Page, tmp_path: Path) -> None:
    file = tmp_path / "phases.svg"
    assert main(["graph", "zab", *SMALL, "--collapse", "servers[*].phase", "--output", str(file)]) == 0
    tab = page.open(file.as_uri())
    assert tab.locator("rect.box").count() == 10
    assert "s1.phase=BROADCAST" in (tab.locator("svg").text_content() or "")
    assert tab.locator("svg").get_attribute("role") == "img"


def test_finding_links_to_its_diagram_rows(page: Page, tmp_path: Path) -> None:
    file = tmp_path / "incident.html"
    assert main(["validate", LOST_WRITE, "--quiet", "--html", str(file)]) == 1
    tab = page.open(file.as_uri())
    tab.click("summary:has-text('Findings')")
    link = tab.locator("td.rows a").first
    link.click()
    # The page selects the row when the location has changed, which is after the click.
    tab.wait_for_selector(f".steps [aria-current][data-row='{link.inner_text()}']", state="attached")
    assert "Evidence for CommitSupport" in tab.inner_text(".detail")
