"""Debian's Firefox, driven by WebDriver BiDi. Playwright needs a command that the extended support release lacks."""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
from itertools import count

import pytest

FIREFOX = shutil.which("firefox-esr")
TIMEOUT_SECONDS = 60


class Firefox:
    """One tab. `errors` has the exceptions and the console errors of its pages."""

    def __init__(self, socket):
        self._socket, self._ids = socket, count()
        self.errors = []
        self._call("session.new", capabilities={})
        self._context = self._call("browsingContext.create", type="tab")["context"]
        self._call("session.subscribe", events=["log.entryAdded"], contexts=[self._context])

    def _call(self, method, **params):
        self._socket.send(json.dumps({"id": next(self._ids), "method": method, "params": params}))
        while (message := json.loads(self._socket.recv(TIMEOUT_SECONDS)))["type"] == "event":
            if message["params"]["level"] == "error":
                self.errors.append(message["params"]["text"])
        assert message["type"] == "success", message
        return message["result"]

    def open(self, url):
        self._call("browsingContext.navigate", context=self._context, url=url, wait="complete")

    def evaluate(self, expression):
        """Return the value of an expression, which must be a string, a number or a boolean."""
        target = {"context": self._context}
        result = self._call(
            "script.evaluate", expression=expression, target=target, awaitPromise=True, userActivation=True
        )
        assert result["type"] == "success", result
        return result["result"].get("value")

    def click(self, selector):
        self.wait_for(f"document.querySelector({selector!r})")
        self.evaluate(f"document.querySelector({selector!r}).click()")

    def wait_for_text(self, selector, text):
        self.wait_for(f"document.querySelector({selector!r})?.textContent.includes({text!r})")

    def wait_for(self, condition):
        self.evaluate(
            f"(async () => {{ while (!({condition})) await new Promise((go) => setTimeout(go, 20)); }})()"
        )


@pytest.fixture(scope="module")
def firefox(tmp_path_factory):
    """Launch Firefox. Without it, tests are skipped unless ``ZABCHECK_FIREFOX=required``."""
    if FIREFOX is None:
        (pytest.fail if os.environ.get("ZABCHECK_FIREFOX") == "required" else pytest.skip)(
            "firefox-esr is not installed"
        )
    from websockets.sync.client import connect  # noqa: PLC0415 - the quick tests lack this package

    home = tmp_path_factory.mktemp("firefox")
    # Firefox would contact its vendor's services. The pages need only 127.0.0.1.
    (home / "user.js").write_text('user_pref("network.dns.disabled", true);\n')
    command = [FIREFOX, "--headless", "--no-remote", "--profile", home, "--remote-debugging-port", "0"]
    with subprocess.Popen(
        command,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.PIPE,
        text=True,
        env=os.environ | {"HOME": str(home)},
    ) as process:
        try:
            address = next(match[0] for line in process.stderr if (match := re.search(r"ws://\S+", line)))
            with connect(f"{address}/session", proxy=None) as socket:
                yield Firefox(socket)
        finally:
            process.kill()
