"""Polling for a condition, so that machine load changes a test's duration and not its result."""

import time

TIMEOUT = 60
"""Seconds after which a test is considered to hang."""


def wait_until(condition, description):
    """Return once ``condition()`` is true; fail after `TIMEOUT`."""
    deadline = time.monotonic() + TIMEOUT
    while not condition():
        assert time.monotonic() < deadline, f"timed out waiting until {description}"
        time.sleep(0.01)


def wait_until_logged(home, text):
    """Wait until the server in the directory ``home`` has written a transaction that contains ``text``."""
    wait_until(
        lambda: any(text.encode() in log.read_bytes() for log in home.glob("data/version-2/log.*")),
        f"{text} is in the transaction log of {home.name}",
    )
