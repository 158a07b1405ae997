"""Probes and logs together: the later evidence decides, and the headline says when it ends."""

from __future__ import annotations

import json
import random
from datetime import UTC, datetime, timedelta
from itertools import combinations

import pytest

from tests.traces.incidents.test_final_state import elect, fail_over, keep_warnings, lose_leader
from tests.traces.outages import BEGIN, ZOO_CFG, ServerLog, promised_epoch, save, serving, stopped
from tests.traces.readers.test_four_letter_words import NOT_RUNNING, NOT_SERVING, format_srvr
from zabcheck import validate
from zabcheck.cli.main import main
from zabcheck.model.quorums import Group, Hierarchical
from zabcheck.reports.text.answer import describe_outcome
from zabcheck.reports.text.status import format_status_line
from zabcheck.traces.incidents.tolerance import count_tolerated_failures
from zabcheck.traces.ingest.opening import open_recording
from zabcheck.traces.live import LiveValidator
from zabcheck.traces.results.status import Status

REFUSED, TIMED_OUT = "# failed: Connection refused\n", "# failed: no response within 10 s\n"
UNKNOWN = "# unknown: ssh: connect to host zk port 22: Connection refused\n"
LEADER, FOLLOWER = format_srvr("leader", 1 << 32), format_srvr("follower", 1 << 32)
SERVING = {1: FOLLOWER, 2: FOLLOWER, 3: LEADER}


def write(folder, logs, probes, second=None, hours=0):
    """Save logs and probes. The probes are taken at a second of the logs, and dated on a host that is hours ahead."""
    folder = save(logs, folder / "r")
    for sid, output in probes.items():
        (folder / f"s{sid}").mkdir(exist_ok=True)
        time = BEGIN + timedelta(seconds=second or 0, hours=hours)
        header = "" if second is None else f"# srvr zk:2181 at {time} {hours:+03}00\n"
        (folder / f"s{sid}/srvr.txt").write_text(header + output)
    return folder


@pytest.mark.slow
@pytest.mark.parametrize("has_logs", [True, False])
@pytest.mark.parametrize("output", [REFUSED, TIMED_OUT, NOT_RUNNING])
@pytest.mark.parametrize("second", [None, 100])
def test_all_servers_down_is_an_outage(tmp_path, has_logs, output, second):
    outcome = validate(
        write(tmp_path, serving() if has_logs else {}, dict.fromkeys((1, 2, 3), output), second)
    )
    assert (outcome.status, outcome.incident.leader, outcome.incident.down) == (
        Status.OUTAGE,
        None,
        (1, 2, 3),
    )


@pytest.mark.parametrize(
    ("probes", "second", "status"),
    [
        (dict.fromkeys((1, 2, 3), ""), 100, Status.INCONCLUSIVE),
        (dict.fromkeys((1, 2, 3), ""), None, Status.INCONCLUSIVE),
        ({3: ""}, 100, Status.INCONCLUSIVE),
        ({1: "", 2: REFUSED}, 100, Status.INCONCLUSIVE),
        ({1: ""}, 100, Status.HEALTHY),
        (SERVING | {3: ""}, 100, Status.HEALTHY),
        (dict.fromkeys((1, 2, 3), ""), -100, Status.HEALTHY),
        (dict.fromkeys((1, 2, 3), "timeout: sending signal TERM to command 'nc'\n"), 100, Status.OUTAGE),
    ],
)
def test_probes_without_output_may_hide_a_frozen_ensemble(tmp_path, probes, second, status):
    assert validate(write(tmp_path, serving(), probes, second)).status is status


@pytest.mark.slow
@pytest.mark.parametrize(
    ("probes", "status", "tolerated"),
    [
        (SERVING, Status.HEALTHY, 1),
        (SERVING | {1: REFUSED}, Status.HEALTHY, 0),
        (SERVING | {1: TIMED_OUT}, Status.HEALTHY, 0),
        (SERVING | {1: NOT_SERVING}, Status.OUTAGE, 0),
        (SERVING | {1: TIMED_OUT, 2: TIMED_OUT}, Status.OUTAGE, None),
        (SERVING | {3: TIMED_OUT}, Status.INCONCLUSIVE, None),
        ({3: REFUSED}, Status.INCONCLUSIVE, None),
    ],
)
@pytest.mark.parametrize("has_logs", [True, False])
def test_status_depends_on_the_servers_that_remain(tmp_path, has_logs, probes, status, tolerated):
    outcome = validate(write(tmp_path, serving() if has_logs else {}, probes, 100))
    assert (outcome.status, outcome.incident.tolerated_failures) == (status, tolerated)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("probes", "second", "expected"),
    [
        ({}, None, "as of 2026-03-01 04:00:30 (end of logs)"),
        (dict.fromkeys((1, 2, 3), UNKNOWN), 100, "as of 2026-03-01 04:00:30 (end of logs)"),
        ({1: REFUSED}, 100, "as of 2026-03-01 04:00:30 (end of logs)"),
        (SERVING, 10, "as of 2026-03-01 04:00:30 (end of logs)"),
        (SERVING, 100, "as of 2026-03-01 04:01:40 (probe)"),
        (SERVING, None, "as of an undated probe (logs end at 2026-03-01 04:00:30)"),
    ],
)
def test_headline_dates_the_last_sign_of_service(tmp_path, probes, second, expected):
    logs = serving()
    logs[3].second = 30
    logs[3].say("PurgeTxnLog", "a line that is no event")
    outcome = validate(write(tmp_path, logs, probes, second))
    assert format_status_line(outcome).split("; ")[0] == f"healthy: server 3 is the leader {expected}"


@pytest.mark.slow
def test_headline_does_not_extend_a_leader_past_a_shutdown(tmp_path):
    expected = (
        "conforms: the servers have stopped; server 3 was the leader until 2026-03-01 04:01:00; "
        "the ensemble was created at 2026-03-01 04:00:01"
    )
    assert format_status_line(validate(write(tmp_path, stopped(), {}))) == expected


@pytest.mark.slow
@pytest.mark.parametrize(("second", "missing"), [(10, (1,)), (59, ())])
def test_server_that_is_stopped_first_in_a_shutdown_is_not_missing(tmp_path, second, missing):
    logs = serving()
    logs[3].second = second
    logs[3].say("LearnerHandler", "******* GOODBYE /10.0.0.1:5 ********", thread="LearnerHandler-/10.0.0.1:5")
    lose_leader(logs[2], 60)
    assert validate(write(tmp_path, logs, {})).incident.missing_voters == missing


def test_unknown_probes_alone_are_inconclusive(tmp_path):
    assert validate(write(tmp_path, {}, dict.fromkeys((1, 2, 3), UNKNOWN), 0)).status is Status.INCONCLUSIVE


def restart_all():
    logs = serving()
    for log in logs.values():
        log.second = 600
        log.start()
    elect(logs, 3, 2, 1, 2)
    return logs


@pytest.mark.slow
@pytest.mark.parametrize("hours", [0, -8, 9])
@pytest.mark.parametrize("output", [REFUSED, NOT_SERVING])
@pytest.mark.parametrize(("second", "status"), [(300, Status.HEALTHY), (700, Status.OUTAGE)])
@pytest.mark.usefixtures("without_blind_spots")
def test_later_service_refutes_a_failed_probe(tmp_path, hours, output, second, status):
    """The logs are in UTC, whatever the zone of the host."""
    outcome = validate(write(tmp_path, restart_all(), dict.fromkeys((1, 2, 3), output), second, hours))
    assert outcome.status is status
    assert {report.is_superseded for report in outcome.server_reports.reports} == {status is Status.HEALTHY}


@pytest.mark.slow
@pytest.mark.parametrize("zone", ["-0800", "+0900"])
@pytest.mark.parametrize(("time", "status"), [("04:05:00", Status.HEALTHY), ("04:15:00", Status.OUTAGE)])
@pytest.mark.usefixtures("without_blind_spots")
def test_logs_in_the_local_time_of_the_probe(tmp_path, zone, time, status):
    probes = dict.fromkeys((1, 2, 3), f"# srvr at 2026-03-01 {time} {zone}\n{REFUSED}")
    assert validate(write(tmp_path, restart_all(), probes)).status is status


def test_a_warning_does_not_refute_a_timeout(tmp_path):
    logs = serving()
    for log in logs.values():
        log.second = 200
        log.say(
            "JvmPauseMonitor", "Detected pause in JVM or host machine (eg GC): pause of approximately 9000ms"
        )
    assert validate(write(tmp_path, logs, dict.fromkeys(logs, TIMED_OUT), 100)).status is Status.OUTAGE


@pytest.mark.parametrize(("second", "down"), [(300, ()), (700, (1,))])
@pytest.mark.usefixtures("without_blind_spots")
def test_leader_that_accepts_a_server_later_refutes_its_failed_probe(tmp_path, second, down):
    logs = restart_all()
    outcome = validate(write(tmp_path, {2: logs[2], 3: logs[3]}, {1: REFUSED}, second))
    assert (outcome.status, outcome.incident.down, outcome.incident.missing_voters) == (
        Status.HEALTHY,
        down,
        down,
    )


@pytest.mark.slow
@pytest.mark.parametrize(("second", "status"), [(30, Status.OUTAGE), (100, Status.HEALTHY)])
def test_older_successful_probes_do_not_hide_an_outage(tmp_path, second, status):
    logs = serving()
    lose_leader(logs[1], 60)
    logs[1].cannot_reach(2, 3, times=10)
    assert validate(write(tmp_path, logs, SERVING, second)).status is status


@pytest.mark.parametrize(("second", "step"), [(None, 0), (30, -120), (30, -3600)])
def test_probe_of_unknown_order_does_not_outweigh_an_election(tmp_path, second, step):
    logs = serving()
    lose_leader(logs[1], 60 + step)
    logs[1].cannot_reach(2, 3, times=10)
    assert validate(write(tmp_path, logs, SERVING, second)).status is Status.OUTAGE


@pytest.mark.slow
def test_undated_probes_of_an_ended_epoch_do_not_hide_an_outage(tmp_path):
    logs = serving()
    logs[3].second = 60
    logs[3].say("Leader", "Shutdown called. For the reason Not sufficient followers synced")
    logs[3].look()
    logs[3].cannot_reach(1, 2, times=10)
    assert validate(write(tmp_path, logs, SERVING)).incident.is_outage


@pytest.mark.slow
def test_older_probe_of_a_former_leader_is_no_split_brain(tmp_path):
    folder = write(tmp_path, fail_over(), {3: LEADER}, 30)
    (folder / "s2/srvr.txt").write_text(format_srvr("leader", 2 << 32))
    outcome = validate(folder)
    assert (outcome.status, outcome.incident.leader) == (Status.HEALTHY, 2)


@pytest.mark.parametrize(
    ("time", "status"), [("04:00:05", Status.VIOLATION), ("05:00:00", Status.INCONCLUSIVE)]
)
def test_two_leaders_are_a_split_brain_only_in_one_round_of_probes(tmp_path, time, status):
    folder = write(tmp_path, {}, {2: "", 3: LEADER}, 0)
    (folder / "s2/srvr.txt").write_text(
        f"# srvr at 2026-03-01 {time} +0000\n{format_srvr('leader', 2 << 32)}"
    )
    assert validate(folder).status is status


@pytest.mark.slow
def test_following_outlives_undated_probes(tmp_path):
    folder = write(tmp_path, serving(), dict.fromkeys((1, 2, 3), REFUSED))
    validator = LiveValidator(open_recording([str(folder)]))
    list(validator.poll_events())
    assert validator.assess().current.status is Status.OUTAGE
    for sid, log in restart_all().items():
        with (folder / f"s{sid}/zookeeper.log").open("a") as file:
            file.writelines(log.lines[len(serving()[sid].lines) :])
    list(validator.poll_events())
    assert validator.finish().shows_no_fault


def test_probes_complete_logs_without_info_lines(tmp_path):
    probes = {1: FOLLOWER, 2: format_srvr("leader", 2 << 32), 3: REFUSED}
    outcome = validate(write(tmp_path, keep_warnings(fail_over()), probes, 100))
    assert (outcome.status, outcome.incident.missing_voters) == (Status.HEALTHY, (3,))


@pytest.mark.slow
@pytest.mark.usefixtures("without_blind_spots")
def test_server_that_was_stopped_during_an_earlier_outage_is_only_missing(tmp_path):
    logs = serving()
    lose_leader(logs[1], 60)
    logs[1].cannot_reach(2, 3, times=10)
    for sid in (2, 3):
        logs[sid].second = 600
        logs[sid].start()
    elect(logs, 3, 2, 2)
    outcome = validate(write(tmp_path, logs, {1: REFUSED}, 700))
    assert (outcome.status, outcome.incident.missing_voters) == (Status.HEALTHY, (1,))


def test_server_that_failed_to_join_stays_unavailable_when_it_is_down(tmp_path):
    assert validate(write(tmp_path, promised_epoch(), {1: REFUSED}, 700)).incident.out == (1,)


def test_standalone_server_that_is_down_is_an_outage(tmp_path):
    log = ServerLog(1)
    log.say("ZooKeeperServerMain", "Starting server")
    folder = write(tmp_path, {1: log}, {1: REFUSED}, 100)
    (folder / "zoo.cfg").unlink()
    outcome = validate(folder)
    assert (outcome.status, outcome.incident.leader) == (Status.OUTAGE, None)


@pytest.mark.slow
def test_stopped_minority_is_reported_in_text_and_json(tmp_path, capsys):
    folder = write(tmp_path, fail_over(), {3: REFUSED}, 100)
    assert main(["validate", str(folder), "--json", str(tmp_path / "r.json")]) == 0
    assert "without server 3, the ensemble tolerates no further failure" in capsys.readouterr().out
    document = json.loads((tmp_path / "r.json").read_text())
    expected = {"down": [3], "missing_voters": [3], "tolerated_failures": 0, "as_of": "2026-03-01 04:01:11"}
    assert {key: document["incident"][key] for key in expected} == expected
    (report,) = document["server_reports"]
    assert (report["mode"], report["error"], report["when"]) == (
        "down",
        "connection refused",
        "2026-03-01 04:01:40",
    )


def test_stopped_observer_does_not_lower_the_tolerance(tmp_path):
    folder = write(tmp_path, serving(), SERVING | {4: REFUSED}, 100)
    (folder / "zoo.cfg").write_text(ZOO_CFG + "server.4=10.0.0.4:2888:3888:observer\n")
    outcome = validate(folder)
    assert (outcome.status, outcome.incident.tolerated_failures) == (Status.HEALTHY, 1)
    assert not any("tolerates" in line for line in describe_outcome(outcome))


def test_tolerance_is_unknown_from_one_follower(tmp_path):
    assert validate(write(tmp_path, {1: serving()[1]}, {})).incident.tolerated_failures is None


@pytest.mark.slow
def test_tolerance_of_hierarchical_quorums_equals_exhaustive_search():
    draw = random.Random(1)
    for _ in range(300):
        sids = range(draw.randint(1, 8))
        numbers = {sid: draw.randrange(3) for sid in sids}
        groups = tuple(
            Group(n, frozenset(sid for sid in sids if numbers[sid] == n)) for n in {*numbers.values()}
        )
        quorums = Hierarchical(frozenset(sids), groups, frozenset((sid, draw.randrange(4)) for sid in sids))
        up = frozenset(sid for sid in sids if draw.random() < 0.9)
        fatal = next(
            size
            for size in range(len(up) + 1)
            if not all(quorums.contains_quorum(up - {*failed}) for failed in combinations(up, size))
        )
        assert count_tolerated_failures(quorums, up) == (fatal - 1 if fatal else None)


def test_stale_notification_does_not_detach_a_follower_from_its_leader(tmp_path):
    logs = serving()
    for sid in (1, 2):
        lose_leader(logs[sid], 60, 3)
        logs[sid].vote(2, 1, 2, epoch=1)
    logs[1].vote(3, 3, state="LEADING", epoch=1)
    logs[2].lead(2, 1)
    logs[1].follow()
    incident = validate(write(tmp_path, logs, {})).incident
    assert (incident.leader, incident.followers, incident.absent) == (2, (1,), (3,))


@pytest.mark.parametrize("hours", [1, 5.5, 9, 14])
def test_collected_probe_follows_logs_in_a_later_time_zone(hours, tmp_path):
    logs = serving()
    for log in logs.values():
        log.say(
            "ZooKeeperServer", "Established session 0x1 with negotiated timeout 10000 for client /10.0.0.9:1"
        )
    folder = save(logs, tmp_path / "r")
    time = datetime(2026, 3, 1, 4, 1, tzinfo=UTC) - timedelta(hours=hours)
    for sid in logs:
        (folder / f"s{sid}/srvr.txt").write_text(f"# srvr at {time:%F %T %z}\n# failed: Connection refused\n")
    assert validate(folder).status is Status.OUTAGE


@pytest.mark.parametrize(("second", "status"), [(1, Status.HEALTHY), (600, Status.INCONCLUSIVE)])
def test_rotated_logs_supersede_only_the_probes_of_an_earlier_collection(second, status, tmp_path):
    logs = {sid: ServerLog(sid, second) for sid in SERVING}
    for log in logs.values():
        log.say("FileTxnLog", "Creating new log file: log.100000005")
    assert validate(write(tmp_path, logs, SERVING, 0)).status is status
