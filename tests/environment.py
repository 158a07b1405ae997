"""A pytest plugin that makes results independent of the terminal, locale, user, machine load and random seeds."""

import locale
import math
import os

import pytest
from hypothesis import HealthCheck, settings

# Hypothesis measures deadlines and `too_slow` in wall-clock time.
settings.register_profile(
    "random", derandomize=False, database=None, deadline=None, suppress_health_check=[HealthCheck.too_slow]
)
settings.register_profile("seeded", settings.get_profile("random"), derandomize=True)
settings.load_profile("seeded")

UNSET = (
    *("COLUMNS", "LINES", "COLORTERM", "NO_COLOR", "FORCE_COLOR", "TTY_COMPATIBLE", "TTY_INTERACTIVE"),
    *("LANGUAGE", "PYTHONIOENCODING", "PYTHONHASHSEED", "ZABCHECK_DEBUG"),
)


def pytest_configure():
    """Fix the iteration order of sets in xdist's workers, which start later."""
    os.environ.setdefault("PYTHONHASHSEED", "0")


@pytest.fixture(scope="session", autouse=True)
def isolated_environment(tmp_path_factory):
    """Apply to all tests and their subprocesses. Tests of caching set an empty cache directory of their own."""
    with pytest.MonkeyPatch.context() as patch:
        for name in UNSET:
            patch.delenv(name, raising=False)
            os.unsetenv(name)  # readline exports COLUMNS and LINES without updating os.environ
        patch.setenv("TERM", "xterm")
        patch.setenv("LC_ALL", "C.UTF-8")
        locale.setlocale(locale.LC_CTYPE, "C.UTF-8")
        patch.setenv("XDG_CACHE_HOME", str(tmp_path_factory.mktemp("shared-cache")))
        patch.setenv("GIT_CONFIG_GLOBAL", os.devnull)
        # Otherwise a loaded machine adds progress lines to the stderr that tests compare.
        patch.setattr("zabcheck.reports.progress.INTERVAL", math.inf)
        yield
