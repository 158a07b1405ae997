"""Headless browser fixtures for testing HTML pages.

A test takes the ``page`` fixture and calls `Page.open`. It fails at teardown if the page logged an error or warning,
threw an exception, or made a request to another host. `Page.axe` lists accessibility violations.
"""

from __future__ import annotations

import os
import shutil
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any
from urllib.parse import urlsplit

import pytest

if TYPE_CHECKING:
    from collections.abc import Iterator

    from playwright.sync_api import Browser, ConsoleMessage, Locator, LocatorAssertions, Request
    from playwright.sync_api import Page as Tab

CHROMIUM = shutil.which("chromium")
DISABLED_FEATURES = (
    # Each context would start renderers for the address bar and for a spare tab, which take two CPU seconds.
    *("WebUIOmniboxPopup", "WebUIOmniboxAimPopup", "SpareRendererForSitePerProcess"),
    # This list replaces Playwright's. These of its entries stop background requests and delayed painting.
    *("AimEnabled", "MediaRouter", "NetworkTimeServiceQuerying", "OptimizationHints", "PreconnectToSearch"),
    *("HttpsUpgrades", "LensOverlay", "PaintHolding"),
)
CHROMIUM_ARGUMENTS = (
    f"--disable-features={','.join(DISABLED_FEATURES)}",
    "--no-sandbox",
    "--disable-gpu",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
    "--no-first-run",
)


@dataclass
class Page:
    """A browser tab, and the problems observed in it."""

    tab: Tab
    complaints: list[str] = field(default_factory=list)  # console errors, exceptions and external requests

    def __post_init__(self) -> None:
        self.tab.on("console", self._on_console)
        self.tab.on("pageerror", lambda error: self.complaints.append(str(error)))
        self.tab.on("request", self._on_request)

    def _on_console(self, message: ConsoleMessage) -> None:
        if message.type in ("error", "warning"):
            self.complaints.append(message.text)

    def _on_request(self, request: Request) -> None:
        url = urlsplit(request.url)
        if url.scheme != "file" and url.hostname != "127.0.0.1":
            self.complaints.append(f"a request to {request.url}")

    def open(self, address: str) -> Tab:
        """Load a ``file://`` URL or a page served on 127.0.0.1."""
        self.tab.goto(address)
        return self.tab

    def axe(self) -> list[str]:
        """Run axe-core, and return a line for each violated accessibility rule and element."""
        from axe_playwright_python.sync_playwright import Axe  # noqa: PLC0415 - reads a large script when imported

        violations = Axe().run(self.tab).response["violations"]
        return [f"{rule['id']}: {node['html'][:200]}" for rule in violations for node in rule["nodes"]]


def expect(locator: Locator) -> LocatorAssertions:
    from playwright import sync_api  # noqa: PLC0415 - the quick tests lack this package

    return sync_api.expect(locator)


@pytest.fixture(scope="module")
def browser() -> Iterator[Browser]:
    """Launch Chromium. Without it, tests are skipped unless ``ZABCHECK_BROWSER=required``.

    The scope is one module, because Playwright runs an event loop in this thread and would block asyncio tests.
    """
    if CHROMIUM is None:
        reason = "chromium is not installed"
        if os.environ.get("ZABCHECK_BROWSER") == "required":
            pytest.fail(reason)
        pytest.skip(reason)
    from playwright.sync_api import sync_playwright  # noqa: PLC0415 - starts a process of its own

    with sync_playwright() as playwright:
        launched = playwright.chromium.launch(executable_path=CHROMIUM, args=list(CHROMIUM_ARGUMENTS))
        yield launched
        launched.close()


@pytest.fixture
def page_options() -> dict[str, Any]:
    """Return the browser context's options. Parametrize or override this for another viewport or colour scheme."""
    return {"viewport": {"width": 1280, "height": 900}}


@pytest.fixture
def page(browser: Browser, page_options: dict[str, Any]) -> Iterator[Page]:
    """Yield a new tab, and assert at teardown that it recorded no problems."""
    context = browser.new_context(**page_options)
    page = Page(context.new_page())
    yield page
    context.close()
    assert page.complaints == []
