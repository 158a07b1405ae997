"""Schedules on Apache ZooKeeper."""

import dataclasses
import os
import re
import signal
import socket
import subprocess
from types import SimpleNamespace

import pytest

from tests.cli.processes import list_apache_servers
from tests.real.jars import list_tested_builds, require_build
from zabcheck.checker import UsageError
from zabcheck.conformance.apache import ensemble, jdwp
from zabcheck.conformance.builds.judges import JUDGES
from zabcheck.conformance.builds.result import Evidence, EvidenceKind, Judgement, Outcome
from zabcheck.conformance.builds.runner import run_schedule
from zabcheck.conformance.builds.schedule import load_schedules
from zabcheck.implementation.local.apache import DEBIAN_JAR_DIR
from zabcheck.implementation.local.layout import HOST, free_ports

pytestmark = [
    pytest.mark.servers,
    pytest.mark.skipif(
        not any(DEBIAN_JAR_DIR.glob("zookeeper-3*.jar")), reason="Apache ZooKeeper is not installed"
    ),
]
SCHEDULES = {schedule.variant: schedule for schedule in load_schedules()}
LOST_WRITE = SCHEDULES["stale-ack"]


@pytest.fixture
def folder(tmp_path):
    yield tmp_path
    assert list_apache_servers(tmp_path) == []


@pytest.mark.parametrize("build", list_tested_builds())
def test_lost_write_is_reproduced(build, folder):
    progress = []
    result = run_schedule(LOST_WRITE, require_build(build), folder, lambda *step: progress.append(step))
    assert result.outcome is Outcome.REPRODUCED, result
    assert result.evidence == (
        Evidence(EvidenceKind.WRITE_ACKNOWLEDGED, (), "/write-1"),
        Evidence(EvidenceKind.ZNODE_MISSING, (1, 2, 3), "/write-1"),
    )
    assert (result.steps_followed, result.departure) == (result.total_steps, None)
    assert sorted(set(progress)) == [(done, result.total_steps) for done in range(result.total_steps + 1)]

    log = (folder / "s1/zookeeper.log").read_text()
    assert re.search(r"(?m)^\S+ \S+ \[myid:1\] - INFO  \[main:(o\.a\.z\.s\.q\.)?QuorumPeerMain@\d+\] - ", log)


@pytest.mark.parametrize("thread", ["events", "packets"])
def test_an_exception_in_a_debugger_thread_ends_the_schedule_with_its_reason(thread, folder, monkeypatch):
    def fail(*_):
        raise KeyError("injected")

    def on_step(done, _total):
        progress.append(done)
        if done == 1 and thread == "events":
            monkeypatch.setattr(jdwp.BreakpointHit, "read_argument", fail)
        elif done == 1:
            monkeypatch.setattr(
                jdwp, "PACKET_HEADER", SimpleNamespace(size=jdwp.PACKET_HEADER.size, unpack=fail)
            )

    progress = []
    result = run_schedule(LOST_WRITE, DEBIAN_JAR_DIR, folder, on_step)
    assert (result.outcome, result.evidence) == (Outcome.UNDECIDED, ())
    assert re.match(r"debugger error on server \d: KeyError: 'injected'", result.error)
    assert max(progress) < len(LOST_WRITE.setup)


def test_an_exception_in_the_debugger_of_a_killed_server_voids_the_judgement(folder, monkeypatch):
    def judge(inspection):
        inspection.ensemble.servers[1].vm._events.put(b"")  # noqa: SLF001 - an event that cannot be parsed
        inspection.ensemble.kill(1)
        return Judgement(Outcome.NOT_REPRODUCED, ())

    monkeypatch.setitem(JUDGES, LOST_WRITE.judge, judge)
    schedule = dataclasses.replace(LOST_WRITE, setup=LOST_WRITE.setup[:1], trigger=())
    result = run_schedule(schedule, DEBIAN_JAR_DIR, folder)
    assert (result.outcome, result.error.partition(":")[0]) == (
        Outcome.UNDECIDED,
        "debugger error on server 1",
    )


def test_a_lost_connection_to_a_running_server_is_no_exit(folder, monkeypatch):
    def judge(inspection):
        inspection.ensemble.servers[1].vm.close()
        return Judgement(Outcome.NOT_REPRODUCED, ())

    monkeypatch.setitem(JUDGES, LOST_WRITE.judge, judge)
    monkeypatch.setattr(ensemble, "LEADER_TIMEOUT", 0)
    schedule = dataclasses.replace(LOST_WRITE, setup=LOST_WRITE.setup[:1], trigger=())
    result = run_schedule(schedule, DEBIAN_JAR_DIR, folder)
    assert (result.outcome, result.error) == (
        Outcome.UNDECIDED,
        "the debugger lost its connection to server 1",
    )


def test_stranded_server_is_reproduced_only_after_the_second_crash(folder):
    schedule = SCHEDULES["two-crashes"]
    result = run_schedule(schedule, DEBIAN_JAR_DIR, folder / "twice")
    assert result.outcome is Outcome.REPRODUCED, result
    assert result.evidence[1:] == (
        Evidence(EvidenceKind.NOT_SERVING, (3,)),
        Evidence(EvidenceKind.SERVING, (1, 2)),
    )
    once = dataclasses.replace(schedule, setup=schedule.setup[:4])
    assert run_schedule(once, DEBIAN_JAR_DIR, folder / "once").outcome is Outcome.NOT_REPRODUCED


def run_without_crash(folder):
    """Without its last fault, the schedule loses nothing."""
    schedule = dataclasses.replace(LOST_WRITE, trigger=LOST_WRITE.trigger[:-1])
    result = run_schedule(schedule, DEBIAN_JAR_DIR, folder)
    assert result.outcome is Outcome.NOT_REPRODUCED, result
    assert Evidence(EvidenceKind.ZNODE_PRESENT, (1, 2, 3), "/write-1") in result.evidence


def kill_a_server(folder):
    def kill_once(done, _total):
        if done == len(LOST_WRITE.setup) and not killed:
            listing = subprocess.check_output(["pgrep", "-P", str(os.getpid()), "-f", f"{folder}/s1/zoo.cfg"])
            killed.append(int(listing))
            os.kill(killed[0], signal.SIGKILL)

    killed = []
    result = run_schedule(LOST_WRITE, DEBIAN_JAR_DIR, folder, kill_once)
    assert (result.outcome, result.evidence) == (Outcome.UNDECIDED, ())
    assert "SIGKILL" in result.error


def cancel(folder):
    def interrupt(done, _total):
        if done == 3:
            raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        run_schedule(LOST_WRITE, DEBIAN_JAR_DIR, folder, interrupt)


def occupy_a_port(folder):
    ports = free_ports(3)
    with pytest.MonkeyPatch.context() as patch, socket.create_server((HOST, ports[1])):
        # The first call chooses the client ports, and the second the debuggers' ports.
        patch.setattr(
            ensemble, "free_ports", lambda n, besides=(): free_ports(n, besides) if besides else ports
        )
        with pytest.raises(UsageError, match=f"{ports[1]} is in use"):
            run_schedule(LOST_WRITE, DEBIAN_JAR_DIR, folder)


@pytest.mark.long_except("occupy_a_port")
@pytest.mark.parametrize("disturb", [occupy_a_port, kill_a_server, cancel, run_without_crash])
def test_disturbed_run_is_not_reported_as_a_bug_and_leaves_no_process(disturb, folder):
    disturb(folder)
