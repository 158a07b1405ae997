"""A pytest plugin that makes results independent of the terminal, locale, user, machine load and random seeds."""

import fcntl
import locale
import math
import os
import sys

import pytest
from _pytest.pytester import SysModulesSnapshot
from hypothesis import HealthCheck, settings
from hypothesis.internal.conjecture import providers

import zabcheck
from zabcheck.checker.dsl.model import has_user_code
from zabcheck.checker.dsl.model_exceptions import describe_failure, locate_exception
from zabcheck.implementation.local.layout import DEFAULT_PORT_RANGE, PORTS_VARIABLE

# Hypothesis measures deadlines and `too_slow` in wall-clock time.
settings.register_profile(
    "random", derandomize=False, database=None, deadline=None, suppress_health_check=[HealthCheck.too_slow]
)
settings.register_profile("seeded", settings.get_profile("random"), derandomize=True)
settings.load_profile("seeded")

LOCALE = "en_US.UTF-8" if os.uname().sysname == "Darwin" else "C.UTF-8"  # not every macOS has C.UTF-8
UNSET = (
    *("COLUMNS", "LINES", "COLORTERM", "NO_COLOR", "FORCE_COLOR", "TTY_COMPATIBLE", "TTY_INTERACTIVE"),
    *("LANGUAGE", "PYTHONIOENCODING", "PYTHONHASHSEED", "ZABCHECK_DEBUG"),
)


def pytest_addoption(parser):
    parser.addoption(
        "--cross-check", action="store_true", help="cross-check every test model on plain objects"
    )


def pytest_configure():
    """Fix the iteration order of sets in xdist's workers, which start later."""
    os.environ.setdefault("PYTHONHASHSEED", "0")


def pytest_sessionstart():
    """Keep seeded examples independent of the order of the tests.

    Hypothesis also draws constants from the project's modules that are imported so far, and has no setting for that.
    """
    if settings().derandomize:
        providers.is_local_module_file = lambda _: False


def partition_ports(index, count):
    """Return the port range of one of ``count`` xdist workers, as ``FIRST-LAST``."""
    size = len(range(*DEFAULT_PORT_RANGE)) // count
    first = DEFAULT_PORT_RANGE[0] + index * size
    return f"{first}-{first + size - 1}"


def fail_on_shipped_error(subject, error):
    """Fail the test if zabcheck's own code cannot explain a trace. For users, that is only a warning."""
    where = locate_exception(error.__cause__ or error)
    if not where or where.startswith(os.path.dirname(zabcheck.__file__)):  # noqa: PTH120 - a string is needed
        raise error
    return describe_failure(subject, error)


@pytest.fixture(scope="session", autouse=True)
def isolated_environment(tmp_path_factory, pytestconfig):
    """Apply to all tests and their subprocesses. Tests of caching set an empty cache directory of their own."""
    with pytest.MonkeyPatch.context() as patch:
        for name in UNSET:
            patch.delenv(name, raising=False)
            os.unsetenv(name)  # readline exports COLUMNS and LINES without updating os.environ
        patch.setenv("TERM", "xterm")
        patch.setenv("LC_ALL", LOCALE)
        locale.setlocale(locale.LC_CTYPE, LOCALE)
        patch.delattr(fcntl, "F_FULLFSYNC", raising=False)  # it is slow, and tests intercept os.fsync
        patch.setenv("XDG_CACHE_HOME", str(tmp_path_factory.mktemp("shared-cache")))
        patch.setenv("GIT_CONFIG_GLOBAL", os.devnull)
        # Otherwise a loaded machine adds progress lines to the stderr that tests compare.
        patch.setattr("zabcheck.reports.tty.progress.LOG_INTERVAL_SECONDS", math.inf)
        patch.setattr("zabcheck.checker.exploration.cross_check.MAX_SECONDS", math.inf)
        patch.setattr("zabcheck.checker.dsl.model_exceptions.describe_failure", fail_on_shipped_error)
        if not pytestconfig.getoption("--cross-check"):
            # The tests check thousands of models, and some count the calls of their functions.
            patch.setattr("zabcheck.checker.run.has_user_code", lambda _: False)
        if worker := getattr(pytestconfig, "workerinput", None):
            count = worker["workercount"]
            index = int(worker["workerid"].removeprefix("gw")) % count  # a restarted worker gets a new number
            patch.setenv(PORTS_VARIABLE, partition_ports(index, count))
        yield


@pytest.fixture
def cross_checked(monkeypatch):
    """Cross-check the test's models on plain objects, as outside the tests."""
    monkeypatch.setattr("zabcheck.checker.run.has_user_code", has_user_code)


@pytest.fixture
def tolerating_errors(monkeypatch):
    """Keep a trace although zabcheck's own code cannot explain it, as outside the tests."""
    monkeypatch.setattr("zabcheck.checker.dsl.model_exceptions.describe_failure", describe_failure)


@pytest.fixture(autouse=True, scope="session")
def _keep_modules_after_pytester(tmp_path_factory):
    """Let pytester unload only the tests' own modules. A reloaded module would have a second copy of each class."""
    restore, temporary = SysModulesSnapshot.restore, str(tmp_path_factory.getbasetemp())

    def restore_own(snapshot):
        files = {
            name: getattr(module, "__dict__", {}).get("__file__") for name, module in sys.modules.items()
        }
        kept = {
            name: sys.modules[name] for name, file in files.items() if not str(file).startswith(temporary)
        }
        restore(snapshot)
        sys.modules.update(kept)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(SysModulesSnapshot, "restore", restore_own)
        yield
