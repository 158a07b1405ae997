"""The watchdog preempts code that never polls, and leaves the process as it found it."""

import gc
import os
import re
import resource
import signal
import sys
import threading
import time
import weakref
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

import pytest

from zabcheck.checker import Limits
from zabcheck.checker.diagnostics import INTERRUPTED, StopCause, StopReason
from zabcheck.checker.exploration.problem import StopSearch, read_current_memory
from zabcheck.checker.exploration.watchdog import (
    defer_preemption,
    enforce_limits,
    poll_deadline,
    request_stop,
    run_within_limits,
)

BRIEF = Limits(seconds=0.02)
TIMED_OUT = StopReason(StopCause.TIME_LIMIT, BRIEF.seconds)
LINUX = pytest.mark.skipif(not sys.platform.startswith("linux"), reason="reads /proc")


def run(work, limits=BRIEF):
    """Return the result of ``work``, or the reason why it was stopped."""
    with enforce_limits(limits):
        return run_within_limits(work, lambda reason: reason, grace=0)


def spin():
    while True:
        pass


def catch_errors():
    while True:
        with suppress(Exception):
            spin()


def catch_everything():
    while True:
        try:  # noqa: SIM105 - as a careless retry loop is written
            time.sleep(60)
        except:  # noqa: E722, S110
            pass


def fail_in_cleanup():
    try:
        spin()
    finally:
        raise ValueError


ENDLESS = {
    "loop": spin,
    "sleep": lambda: time.sleep(600),
    "lock": lambda: threading.Event().wait(),
    "regular expression": lambda: re.match("(a+)+$", "a" * 80 + "b"),
    "except Exception": catch_errors,
    "bare except": catch_everything,
    "error in cleanup": fail_in_cleanup,
}


@pytest.mark.slow
@pytest.mark.parametrize("name", ENDLESS)
def test_preempts_endless_code(name):
    assert run(ENDLESS[name]) == TIMED_OUT


@pytest.mark.slow
def test_repeated_preemption_lets_library_code_clean_up(monkeypatch):
    monkeypatch.setattr("zabcheck.checker.exploration.watchdog.RETRY_INTERVAL", BRIEF.seconds)
    monkeypatch.setattr("zabcheck.checker.exploration.watchdog.TICK_INTERVAL", 0.002)
    condition = threading.Condition(lock := threading.Lock())

    def wait_forever():
        while True:
            try:  # noqa: SIM105 - as a careless retry loop is written
                condition.wait()  # releases the lock, and calls a method that acquires it again
            except:  # noqa: E722, S110
                pass

    lock.acquire()
    assert run(wait_forever) == TIMED_OUT
    assert lock.locked()


def spin_in_weakref_callback():
    _reference = weakref.ref(threading.Event(), lambda _: spin())


def spin_in_del():
    type("Finalized", (), {"__del__": lambda _: spin()})()


def spin_in_gc_callback():
    gc.callbacks.append(lambda *_: (gc.callbacks.pop(), spin()))
    gc.collect(0)


@pytest.mark.slow
@pytest.mark.parametrize("finalize", [spin_in_weakref_callback, spin_in_del, spin_in_gc_callback])
def test_preemption_that_python_discards_is_silent_and_repeated(monkeypatch, finalize):
    printed = []
    monkeypatch.setattr(sys, "unraisablehook", lambda unraisable: printed.append(unraisable.exc_type))

    def work():
        _reference = weakref.ref(threading.Event(), lambda _: 1 / 0)
        finalize()
        spin()

    assert run(work, Limits(seconds=0.2)) == StopReason(StopCause.TIME_LIMIT, 0.2)
    assert printed == [ZeroDivisionError]


def test_preempts_a_thread_other_than_the_main_one():
    with ThreadPoolExecutor(1) as pool:
        assert pool.submit(run, spin).result() == TIMED_OUT


def test_passes_on_results_and_errors():
    assert run(lambda: 7, Limits(seconds=600, memory=2**40)) == 7
    with pytest.raises(ZeroDivisionError):
        run(lambda: 1 / 0, Limits(seconds=600, memory=2**40))
    with pytest.raises(MemoryError):  # not attributed to a limit that was not set
        run(lambda: bytes(2**60), Limits(seconds=600))


@pytest.mark.slow
def test_restores_the_state_of_the_process():
    def capture():
        return (
            signal.getsignal(signal.SIGVTALRM),
            signal.getitimer(signal.ITIMER_VIRTUAL),
            resource.getrlimit(resource.RLIMIT_DATA),
            sys.gettrace(),
            sys.unraisablehook,
            len(os.listdir("/dev/fd")),  # noqa: PTH208 - only counted
        )

    before = capture()
    assert run(catch_everything, Limits(seconds=BRIEF.seconds, memory=2**40)) == TIMED_OUT
    assert capture() == before


def test_nested_blocks_share_the_deadline():
    with enforce_limits(BRIEF):
        time.sleep(BRIEF.seconds)
        for limits in (BRIEF, None, Limits(states=5)):
            with enforce_limits(limits), pytest.raises(StopSearch):
                poll_deadline()
        with enforce_limits(Limits(seconds=600)):
            poll_deadline()


def test_only_the_innermost_call_is_stopped():
    with enforce_limits(BRIEF):
        outer = run_within_limits(lambda: [run(spin), "continued"], lambda reason: reason, grace=600)
    assert outer == [TIMED_OUT, "continued"]


@pytest.mark.slow
def test_deferred_block_runs_to_its_end():
    finished = []

    def work():
        with defer_preemption():
            time.sleep(0.3)
            finished.append(True)
        time.sleep(600)

    with enforce_limits(BRIEF):
        assert run_within_limits(work, lambda reason: reason, grace=0.15) == TIMED_OUT
    assert finished


@pytest.mark.slow
def test_requested_stop_needs_no_limit():
    def work():
        request_stop()
        time.sleep(600)

    assert run(work, None) == INTERRUPTED


def grow():
    blocks = []
    while True:
        blocks.append(b"x" * 50_000)


@pytest.mark.slow
@LINUX
@pytest.mark.parametrize("work", [grow, lambda: b"x" * 2**33], ids=["gradually", "at once"])
def test_enforces_the_memory_limit(work):
    limit = read_current_memory() + (16 << 20)
    assert run(work, Limits(memory=limit)) == StopReason(StopCause.MEMORY_LIMIT, limit)
