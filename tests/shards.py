"""A pytest plugin that gives each xdist worker its own files, under ``--dist each``.

In xdist's other modes, every worker collects all files, which takes a large part of a quick run. In this mode a worker
runs whatever it has collected. An idle worker cannot take over cases, so the mode suits only cheap ones.
"""

import zlib

import pytest


def is_sharded(config):
    return config.getoption("dist", None) == "each"


def belongs_to_another_worker(path, config):
    worker = getattr(config, "workerinput", {})
    if not worker.get("sharded"):
        return False
    owner = zlib.crc32(path.name.encode()) % worker["workercount"]
    return worker["workerid"] != f"gw{owner}"


@pytest.hookimpl(optionalhook=True)
def pytest_configure_node(node):
    node.workerinput["sharded"] = is_sharded(node.config)


def pytest_ignore_collect(collection_path, config):
    if collection_path.suffix == ".py" and belongs_to_another_worker(collection_path, config):
        return True
    return None  # other plugins decide


def pytest_collection_modifyitems(config, items):
    """Also divide the files on the command line, which pytest never ignores."""
    items[:] = [item for item in items if not belongs_to_another_worker(item.path, config)]


class WorkerTotals:
    """Combines the workers' results, for the progress and the exit status. xdist counts only one worker's cases."""

    def __init__(self, session):
        self.session = session
        self.total = 0

    def pytest_xdist_node_collection_finished(self, ids):
        self.total += len(ids)

    def pytest_runtest_logstart(self):
        self.session.testscollected = self.total

    def pytest_testnodedown(self, error):
        if error:  # xdist reports a crash as a failure only during a test
            self.session.testsfailed += 1


def pytest_sessionstart(session):
    if is_sharded(session.config):
        session.config.pluginmanager.register(WorkerTotals(session))
