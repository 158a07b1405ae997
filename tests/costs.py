"""A pytest plugin that ends a run by naming the costly cases of the quick tier. It never fails a test."""

import os

import pytest

from tests.tiers import TIER, Tier

MAX_CPU_SECONDS = 0.5
STARTED = pytest.StashKey[float]()


def read_cpu_seconds():
    """Include the subprocesses that have ended."""
    times = os.times()
    return times.user + times.system + times.children_user + times.children_system


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_protocol(item):
    item.stash[STARTED] = read_cpu_seconds()


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item, call):
    """Put the cost of a case and its fixtures in its last report, which xdist forwards."""
    report = yield
    if call.when == "teardown" and item.stash[TIER] is Tier.QUICK:
        report.cpu_seconds = read_cpu_seconds() - item.stash[STARTED]
    return report


def pytest_terminal_summary(terminalreporter):
    costly = [
        (report.cpu_seconds, report.nodeid)
        for reports in terminalreporter.stats.values()
        for report in reports
        if getattr(report, "cpu_seconds", 0) > MAX_CPU_SECONDS
    ]
    if costly:
        terminalreporter.section(f"quick cases over {MAX_CPU_SECONDS} CPU seconds")
    for seconds, name in sorted(costly, reverse=True):
        terminalreporter.write_line(f"{seconds:.2f}s {name}")
