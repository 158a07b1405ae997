"""The journal answers queries on intervals, in bounded memory."""

import math

import pytest

from zabcheck.traces.event import Unreached, VoteTimeout
from zabcheck.traces.history.journal import MAX_KEYS, MAX_RUNS, ContactKey, ContactKind, Journal
from zabcheck.traces.history.server import ServerHistory

BROADCAST = ContactKey(ContactKind.BROADCAST)


def record(events):
    journal = Journal()
    for event in events:
        journal.add(ServerHistory(1), event)
    return journal


def fail(time, reason="refused"):
    return Unreached(2, "a:1", reason, track="log", seq=int(time * 10), server=1, wall=time)


def test_counts_only_the_errors_of_an_interval():
    journal = record(map(fail, (10, 10.5, 11, 50, 90)))
    (errors,) = journal.count_errors(0, 60).values()
    assert (errors.first.wall, errors.last.wall, errors.times) == (10, 50, 4)
    assert journal.count_errors(12, 49) == {}


@pytest.mark.slow
def test_horizon_marks_the_dropped_contacts():
    times = [10.0 * number for number in range(1, 3 * MAX_RUNS)]
    journal = record(VoteTimeout(200, track="log", seq=0, wall=time) for time in times)
    kept = journal.list_times(BROADCAST, -math.inf, math.inf)
    assert len(kept) <= MAX_RUNS
    assert kept == [time for time in times if time >= journal.horizon]


def test_keeps_the_latest_of_many_distinct_errors():
    journal = record(fail(number, f"error {number}") for number in range(1, 2 * MAX_KEYS + 1))
    reasons = [key.reason for key in journal.count_errors(-math.inf, math.inf)]
    assert (len(reasons), reasons[-1]) == (MAX_KEYS, f"error {2 * MAX_KEYS}")
