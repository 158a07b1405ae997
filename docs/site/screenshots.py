"""Regenerates the screenshot of the explorer: ``python docs/site/screenshots.py``.

Needs Chromium on the PATH, and Playwright from the development dependencies.
"""

from __future__ import annotations

import shutil
import sys
import threading
from pathlib import Path
from typing import TYPE_CHECKING

from zabcheck.cli.checking.explore import load_endpoints
from zabcheck.explorer.server import PageServer

if TYPE_CHECKING:
    from playwright.sync_api import Page

IMAGE = Path(__file__).parents[1] / "images/explorer.png"
STEPS = ("leader_process_request(3)", "crash(3)", "learner_notice_end(1, 3)", "learner_notice_end(2, 3)")
WIDTH, HEIGHT = 1280, 800
# Grayscale antialiasing keeps the PNG files small.
CHROMIUM_ARGUMENTS = (
    "--no-sandbox",
    "--disable-gpu",
    "--disable-lcd-text",
    "--disable-background-networking",
)


def capture_explorer(tab: Page) -> None:
    """Capture the explorer during the election that follows a write and a crash of the leader."""
    with PageServer(load_endpoints(["failover"])[0], 0) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        tab.goto(server.address)
        for number, step in enumerate(STEPS, 1):
            tab.click(f'[data-step="{step}"]')
            tab.wait_for_selector(f'#run .row.chosen[data-row="{number}"]')
        tab.mouse.move(0, 0)
        tab.screenshot(path=IMAGE)
        server.shutdown()


def capture_all() -> None:
    """Start Chromium and take the screenshot."""
    # `make test` imports this script without Playwright installed.
    from playwright.sync_api import sync_playwright  # noqa: PLC0415

    chromium = shutil.which("chromium") or sys.exit("chromium is not installed")
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=chromium, args=CHROMIUM_ARGUMENTS)
        capture_explorer(browser.new_page(viewport={"width": WIDTH, "height": HEIGHT}, color_scheme="light"))


if __name__ == "__main__":
    capture_all()
