"""The oldest supported kazoo. Checks and live runs of kazoo code rely on kazoo's private attributes."""

import re

from kazoo import version

from zabcheck.checker import UsageError

# As in pyproject.toml, but pip lets users install an older kazoo afterwards.
OLDEST_KAZOO = "2.8"


def parse_release(text: str) -> tuple[int, ...]:
    """Return the major and the minor number of a version."""
    return tuple(map(int, re.findall(r"\d+", text)[:2]))


def require_supported_kazoo() -> None:
    """Raise `UsageError` if the installed kazoo is too old."""
    if parse_release(version.__version__) < parse_release(OLDEST_KAZOO):
        raise UsageError(
            f"{version.__file__}: kazoo {version.__version__} is too old; zabcheck needs {OLDEST_KAZOO} or later",
            hint=f"run `pip install 'kazoo>={OLDEST_KAZOO}'` in the environment of zabcheck",
        )
