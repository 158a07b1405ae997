"""The idle clock, on child processes that compute or sleep."""

import subprocess
import sys

import pytest

from zabcheck.conformance.builds import activity
from zabcheck.conformance.builds.activity import SAMPLE_INTERVAL, IdleClock
from zabcheck.implementation.errors import ServerError

pytestmark = [pytest.mark.slow, pytest.mark.skipif(not activity.PROC.is_dir(), reason="needs /proc")]


@pytest.fixture
def child():
    """A process that sleeps until it receives a line, and then computes forever."""
    script = "print(flush=True); input(); print(flush=True)\nwhile True: pass"
    pipe = subprocess.PIPE
    with subprocess.Popen(
        [sys.executable, "-S", "-c", script], stdin=pipe, stdout=pipe, bufsize=0
    ) as process:
        process.stdout.readline()
        yield process
        process.kill()


def test_timer_expires_while_the_process_sleeps(child):
    polls = []
    clock = IdleClock(lambda: [child.pid], lambda: polls.append(None))
    assert not clock.wait_until(lambda: False, 3 * SAMPLE_INTERVAL)
    assert len(polls) >= 3


def test_wait_for_a_busy_process_is_an_error_and_not_a_timeout(child, monkeypatch):
    monkeypatch.setattr(activity, "BUSY_TIMEOUT", 10 * SAMPLE_INTERVAL)
    child.stdin.write(b"\n")
    child.stdout.readline()
    with pytest.raises(ServerError, match="still busy"):
        IdleClock(lambda: [child.pid], lambda: None).sleep(SAMPLE_INTERVAL)
