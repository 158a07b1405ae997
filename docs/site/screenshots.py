"""Regenerates the screenshots in docs/images: ``python docs/site/screenshots.py``.

Needs Chromium on the PATH, and Playwright from the development dependencies.
"""

from __future__ import annotations

import shutil
import sys
import tempfile
import threading
from pathlib import Path
from typing import TYPE_CHECKING

from zabcheck.cli.checking.explore import load_endpoints
from zabcheck.cli.main import main
from zabcheck.explorer.server import PageServer

if TYPE_CHECKING:
    from playwright.sync_api import Page

IMAGES = Path(__file__).parents[1] / "images"
WIDTH, HEIGHT = 1280, 900
# Grayscale antialiasing keeps the PNG files small.
CHROMIUM_ARGUMENTS = (
    "--no-sandbox",
    "--disable-gpu",
    "--disable-lcd-text",
    "--disable-background-networking",
)


def save_screenshot(tab: Page, name: str, last_element: str) -> None:
    """Save the window's content down to the element that the selector ``last_element`` matches."""
    bottom = tab.eval_on_selector(last_element, "element => element.getBoundingClientRect().bottom")
    tab.screenshot(path=IMAGES / name, clip={"x": 0, "y": 0, "width": WIDTH, "height": bottom + 8})


def capture_report(tab: Page, report: Path) -> None:
    """Capture the sequence diagram of an HTML report, with the root cause selected."""
    tab.goto(report.as_uri())
    tab.evaluate("scrollTo(0, document.querySelector('.baseline').offsetTop - 8)")
    save_screenshot(tab, "report.png", ".panes")


def capture_explorer(tab: Page, result: Path) -> None:
    """Capture the explorer at the root cause of a counterexample."""
    with PageServer(load_endpoints([str(result)])[0], 0) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        tab.goto(server.address)
        tab.wait_for_selector("#run > svg")
        tab.click("#story .mistake a")
        tab.wait_for_selector("#run .row.chosen")
        tab.check("#changed")
        save_screenshot(tab, "explorer.png", "#run")
        server.shutdown()


def capture_all() -> None:
    """Check the default ZooKeeper model, and capture both pages of its counterexample."""
    # `make test` imports this script without Playwright installed.
    from playwright.sync_api import sync_playwright  # noqa: PLC0415

    chromium = shutil.which("chromium") or sys.exit("chromium is not installed")
    with tempfile.TemporaryDirectory() as directory, sync_playwright() as playwright:
        report, result = Path(directory, "report.html"), Path(directory, "result.json")
        main(["check", "zookeeper", "--quiet", "--html", str(report), "--json", str(result)])
        browser = playwright.chromium.launch(executable_path=chromium, args=CHROMIUM_ARGUMENTS)
        tab = browser.new_page(viewport={"width": WIDTH, "height": HEIGHT}, color_scheme="light")
        capture_report(tab, report)
        capture_explorer(tab, result)


if __name__ == "__main__":
    capture_all()
