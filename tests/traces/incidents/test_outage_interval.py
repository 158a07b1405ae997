"""The incident and the timeline agree: the logs end in an outage exactly if the last interval is ongoing."""

import tempfile
from functools import cache
from pathlib import Path

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st
from msgspec.structs import replace

from tests.traces.outages import ServerLog, save, serving
from zabcheck import validate
from zabcheck.traces.ingest.opening import open_recording
from zabcheck.traces.results.incident import format_log_time
from zabcheck.traces.rule_engine import Validator

ROOT = Path(__file__).parents[3]
LOST_WRITE = "src/zabcheck/recordings/lost-write.zip"
RECORDINGS = (
    LOST_WRITE,
    "src/zabcheck/recordings/returned-write.zip",
    "tests/data/recordings/five-leader-killed-twice.tar.gz",
)
ACTIONS = {
    "start": ServerLog.start,
    "look": ServerLog.look,
    "vote": lambda log: log.vote(3),
    "follow": ServerLog.follow,
    "lead": lambda log: log.lead(2, *({1, 2, 3} - {log.sid})),
    "leave": lambda log: log.say("Follower", "Exception when following the leader", "java.io.EOFException"),
    "retry": lambda log: log.cannot_reach(*({1, 2, 3} - {log.sid}), times=7),
    "refuse": lambda log: log.say(
        "QuorumPeer", "Unable to load database on disk", "java.io.IOException: bad"
    ),
    "exhaust heap": lambda log: log.say(
        "NIOServerCnxnFactory", "Thread main died", "java.lang.OutOfMemoryError: Java heap space"
    ),
    "clear log": lambda log: log.lines.clear(),
}
STEPS = st.tuples(
    st.sets(st.sampled_from((1, 2, 3)), min_size=1),
    st.sampled_from(list(ACTIONS)),
    st.sampled_from((0, 1, 7, 600, -3600)),
)


def check_agreement(outcome):
    intervals = outcome.timeline.intervals if outcome.timeline else ()
    is_outage = bool(outcome.incident and outcome.incident.is_outage)
    assert [interval for interval in intervals if interval.is_ongoing] == [*intervals[-1:]] * is_outage
    assert intervals or not is_outage
    assert all(interval.seconds >= 0 for interval in intervals)


def validate_steps(steps):
    """Validate the logs of a serving ensemble after each group of servers has waited and then acted."""
    logs = serving()
    for sids, action, seconds in steps:
        for sid in sids:
            logs[sid].second += seconds
            ACTIONS[action](logs[sid])
    with tempfile.TemporaryDirectory() as folder:
        return validate(
            save({sid: log for sid, log in logs.items() if log.lines} or serving(), Path(folder, "logs"))
        )


@cache
def read_logs(name):
    recording, logs = open_recording([str(ROOT / name)]), {}
    for event in recording.read_events():
        if event.track == f"s{event.server}/log":
            logs.setdefault(event.server, []).append(event)
    return recording.members, logs


def validate_events(members, logs):
    validator = Validator(members)
    events = [replace(event, seq=seq) for log in logs for seq, event in enumerate(log)]
    validator.feed(events)
    return validator.build_outcome()


@pytest.mark.slow
@settings(max_examples=40, deadline=None)
@given(st.lists(STEPS, max_size=8))
@example([({1, 2, 3}, "clear log", 0), ({1, 2}, "refuse", 600)])
@example([({1, 2, 3}, "exhaust heap", 600)])
def test_outage_in_generated_logs_has_an_ongoing_interval(steps):
    check_agreement(validate_steps(steps))


@pytest.mark.slow
@settings(max_examples=40, deadline=None)
@given(st.sampled_from(RECORDINGS), st.data())
def test_outage_in_cut_logs_has_an_ongoing_interval(name, data):
    members, logs = read_logs(name)
    end = data.draw(st.sampled_from([event.wall for log in logs.values() for event in log]))
    cuts = [[event for event in log if event.wall <= end] for log in logs.values()]
    check_agreement(validate_events(members, [log[data.draw(st.integers(0, len(log))) :] for log in cuts]))


@pytest.mark.slow
def test_out_of_memory_is_ongoing_from_the_error():
    outcome = validate_steps([({1, 2, 3}, "exhaust heap", 599)])
    (interval,) = outcome.timeline.interruptions
    assert (interval.is_ongoing, interval.old_leader) == (True, 3)
    assert format_log_time(interval.start) == outcome.incident.since == "2026-03-01 04:10:00"


@pytest.mark.slow
@pytest.mark.parametrize("sids", [(1, 2, 3), (1, 2)])
def test_refused_connection_dates_the_failure_of_a_silent_leader(sids):
    """Leader 3 is killed at 16:04:36. Server 2 notices that only at 16:05:04, when its read times out."""
    members, logs = read_logs(LOST_WRITE)
    (interval,) = validate_events(members, [logs[sid] for sid in sids]).timeline.interruptions
    assert (format_log_time(interval.start), round(interval.seconds)) == ("2026-12-17 16:04:36", 29)


@pytest.mark.parametrize(("is_leader_logging", "failure"), [(True, 100), (False, 1000)])
def test_refusal_by_a_running_leader_does_not_date_its_failure(is_leader_logging, failure, tmp_path):
    """A firewall rejects the connections of server 1 long before the leader fails."""
    logs = serving()
    logs[1].second, logs[3].second, logs[2].second = 50, 80, failure
    logs[1].look()
    logs[1].cannot_reach(3)
    if is_leader_logging:
        logs[3].say("FileTxnLog", "Creating new log file: log.100000001")
    logs[2].look()
    logs[2].second += 2
    logs[2].lead(2, 1)
    (interval,) = validate(save(logs, tmp_path / "logs")).timeline.interruptions
    assert interval.seconds == 2
