"""A pytest plugin that records the cost of each case in ``durations.json``, from which `tests.tiers` selects cases."""

import json
import os
import time
from pathlib import Path

import pytest

FILE = "tests/durations.json"
MIN_RECORDED_SECONDS = 0.05
"""Cheaper cases are left out of the file, and count as free."""


def get_key(item):
    """Return the test function and the parameters' id of a case, which are the same in every checkout."""
    function, _, parameters = item.nodeid.replace(str(item.config.rootpath), "").partition("[")
    return function, parameters.removesuffix("]")


def read_durations(root):
    """Return the recorded seconds by `get_key`."""
    path = root / FILE
    functions = json.loads(path.read_text(encoding="utf-8")) if path.exists() else {}
    return {(name, case): seconds for name, cases in functions.items() for case, seconds in cases.items()}


def is_defined(root, function):
    """Return whether a test such as ``tests/test_a.py::test_b`` exists, without importing it."""
    path = Path(root, function.partition("::")[0])
    return path.exists() and f"def {function.rpartition('::')[2]}(" in path.read_text(encoding="utf-8")


def write_durations(root, durations):
    """Write one line per test function, and drop the functions that no longer exist."""
    functions = {}
    for (name, case), seconds in sorted(durations.items()):
        if seconds >= MIN_RECORDED_SECONDS:
            functions.setdefault(name, {})[case] = round(seconds, 2)
    lines = [
        f"{json.dumps(name)}: {json.dumps(cases)}"
        for name, cases in functions.items()
        if is_defined(root, name)
    ]
    (root / FILE).write_text("{\n" + ",\n".join(lines) + "\n}\n", encoding="utf-8")


def read_clock(item):
    """Return CPU seconds, finished subprocesses included; wall-clock seconds if servers or a browser do the work."""
    if item.get_closest_marker("servers") or item.get_closest_marker("browser"):
        return time.monotonic()
    times = os.times()
    return time.process_time() + times.children_user + times.children_system


class Recorder:
    """Measures cases where they run, and collects the measurements from the reports, which xdist forwards."""

    def __init__(self, config):
        self.config = config
        self.started = 0.0
        self.measured = {}
        self.incomplete = set()

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_protocol(self, item):
        self.started = read_clock(item)

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self, item):
        report = yield
        report.cost = (get_key(item), read_clock(item) - self.started)
        return report

    def pytest_runtest_logreport(self, report):
        if not hasattr(report, "cost"):  # xdist made the report, because the worker crashed
            return
        key, seconds = report.cost
        self.measured[tuple(key)] = seconds
        if not report.passed:
            self.incomplete.add(tuple(key))

    def pytest_sessionfinish(self):
        if not hasattr(self.config, "workerinput"):
            root = self.config.rootpath
            passed = {key: seconds for key, seconds in self.measured.items() if key not in self.incomplete}
            write_durations(root, read_durations(root) | passed)


def pytest_addoption(parser):
    parser.addoption("--record-durations", action="store_true", help=f"update {FILE} for the cases that pass")


def pytest_configure(config):
    if config.getoption("record_durations"):
        config.pluginmanager.register(Recorder(config))
