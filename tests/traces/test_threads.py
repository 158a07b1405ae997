"""Jobs run concurrently, and end when the calling thread stops or one of them fails."""

import shutil
import threading
import time
from pathlib import Path
from random import Random

import pytest

from zabcheck.checker.exploration.problem import Limits, StopSearch
from zabcheck.checker.exploration.watchdog import enforce_limits, run_within_limits
from zabcheck.formats.streams.source import walk_sources
from zabcheck.traces.threads import map_in_threads


def run_until_cancelled(report):
    while True:
        report("working")
        time.sleep(0.001)


def is_caller():
    return threading.current_thread() is threading.main_thread()


@pytest.fixture(autouse=True)
def leaves_no_thread():
    before = set(threading.enumerate())
    yield
    for thread in set(threading.enumerate()) - before:
        thread.join(60)
        assert not thread.is_alive()


def test_results_are_in_order_and_only_the_caller_gets_progress():
    barrier, listeners = threading.Barrier(3, timeout=60), set()

    def run(job, report):
        barrier.wait()
        report("working")
        return -job

    assert map_in_threads(run, range(6), lambda _: listeners.add(is_caller()), 3) == [0, -1, -2, -3, -4, -5]
    assert listeners == {True}


@pytest.mark.slow
def test_listener_stops_jobs_while_the_caller_waits():
    barrier = threading.Barrier(2, timeout=60)

    def run(_, report):
        barrier.wait()
        return is_caller() or run_until_cancelled(report)

    def stop(step):
        raise StopSearch(step)

    with pytest.raises(StopSearch, match="working"):
        map_in_threads(run, range(2), stop, 2)


@pytest.mark.parametrize("is_caller_busy", [True, False])
def test_error_in_another_thread_is_raised(is_caller_busy):
    barrier = threading.Barrier(2, timeout=60)

    def run(_, report):
        barrier.wait()
        if not is_caller():
            raise MemoryError
        return is_caller_busy and run_until_cancelled(report)

    with pytest.raises(MemoryError):
        map_in_threads(run, range(2), lambda _: None, 2)


@pytest.mark.slow
def test_preemption_cancels_the_jobs():
    def work():
        return map_in_threads(lambda _, report: run_until_cancelled(report), range(3), lambda _: None, 3)

    with enforce_limits(Limits(seconds=0.01)):
        assert run_within_limits(work, lambda _: "stopped", grace=0) == "stopped"


def test_caller_runs_all_jobs_if_no_thread_starts(monkeypatch):
    def refuse(_):
        raise RuntimeError("can't start new thread")

    monkeypatch.setattr(threading.Thread, "start", refuse)
    assert map_in_threads(lambda job, _: -job, range(3), lambda _: None, 3) == [0, -1, -2]


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["zip", "tar", "gztar"])
def test_members_of_an_archive_can_be_read_concurrently(tmp_path, kind):
    (tmp_path / "files").mkdir()
    contents = {str(number): Random(number).randbytes(50_000) for number in range(12)}
    for name, content in contents.items():
        (tmp_path / "files" / name).write_bytes(content)
    sources = list(walk_sources(Path(shutil.make_archive(str(tmp_path / "all"), kind, tmp_path / "files"))))

    def read(source, _):
        with source.open() as stream:
            return source.basename, stream.read()

    assert dict(map_in_threads(read, sources, lambda _: None, 4)) == contents
