"""The standalone ZooKeeper reproduction scripts in docs/found: verdicts, setup errors and cleanup."""

from __future__ import annotations

import importlib
import os
import re
import shlex
import shutil
import socket
import subprocess
import sys
import tempfile
import zipfile
from pathlib import Path

import pytest

from tests.real.jars import is_installed, list_tested_builds, require_build
from tests.waiting import wait_until
from zabcheck.implementation.local.apache import detect_release
from zabcheck.implementation.local.layout import free_ports
from zabcheck.model.zookeeper.catalog.unmodeled_bugs import UNLINKS_ZNODE
from zabcheck.model.zookeeper.catalog.versions import is_in_ranges, resolve_release

FOUND = Path(__file__).parents[2] / "docs/found"
NOT_REPRODUCED, REPRODUCED, SETUP_ERROR, UNDECIDED = range(4)
# How a script reports that it missed a moment that only the server controls, such as that of a snapshot.
MISSED_MOMENT = "run the script again"
MAX_RUNS = 3
NEEDS_LOOP_DEVICES = pytest.mark.skipif(
    not os.access("/dev/loop-control", os.W_OK), reason="needs loop devices"
)

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="the scripts need Linux")


@pytest.fixture
def load(monkeypatch):
    """Return a function that imports ``zookeeper_NAME.py``."""
    monkeypatch.syspath_prepend(FOUND)
    return lambda name: importlib.import_module(f"zookeeper_{name}")


class Host:
    """A PATH with only a mock ``java``, a directory with a mock server jar, and an empty temporary directory."""

    def __init__(self, root: Path) -> None:
        self.bin, self.jars, self.temporary, self.pids = (root / n for n in ("bin", "jars", "tmp", "pids"))
        for directory in (self.bin, self.jars, self.temporary, self.pids):
            directory.mkdir()
        self.port = free_ports(13)[0]
        self.arguments = ["--jars", str(self.jars), "--port", str(self.port)]
        self.add_jar("zookeeper-1.jar")
        self.install_java("exec /bin/sleep 600")

    def add_jar(self, name: str) -> None:
        with zipfile.ZipFile(self.jars / name, "w") as jar:
            jar.writestr("org/apache/zookeeper/server/quorum/QuorumPeerMain.class", "")

    def install_java(self, command: str) -> None:
        (self.bin / "java").write_text(f"#!/bin/sh\n: > '{self.pids}'/$$\n{command}\n")
        (self.bin / "java").chmod(0o755)

    def list_running(self) -> list[str]:
        return [pid.name for pid in self.pids.iterdir() if Path("/proc", pid.name).exists()]


@pytest.fixture
def host(tmp_path, monkeypatch) -> Host:
    host = Host(tmp_path)
    monkeypatch.setenv("PATH", str(host.bin))
    monkeypatch.setattr(tempfile, "tempdir", str(host.temporary))
    return host


@pytest.mark.parametrize(
    ("script", "break_host", "expected"),
    [
        ("returned_write", lambda host: (host.bin / "java").unlink(), "java is not on PATH"),
        ("lost_write", lambda _: None, "gcc is not on PATH"),
        ("returned_write", lambda host: (host.jars / "zookeeper-1.jar").unlink(), "no ZooKeeper server jar"),
        ("returned_write", lambda host: host.arguments.extend(["--jars", "absent"]), "no ZooKeeper server"),
        ("returned_write", lambda host: host.add_jar("zookeeper-2.jar"), "several ZooKeeper server jars"),
        ("returned_write", lambda host: (host.jars / "cut.jar").write_text("PK"), "cut.jar"),
        ("returned_write", lambda host: host.arguments.extend(["--port", "65530"]), "--port must be"),
        (
            "returned_write",
            lambda host: host.install_java("echo java.lang.NoClassDefFoundError: Record; exit 1"),
            "NoClassDefFoundError: Record",
        ),
        (
            "returned_write",
            lambda host: host.install_java("echo java.net.BindException; exec /bin/sleep 600"),
            "another process took a port",
        ),
    ],
)
def test_a_setup_error_is_one_line_and_leaves_nothing(load, host, capsys, script, break_host, expected):
    break_host(host)
    code = load("runner").run_script("", load(script).run_scenario, arguments=host.arguments)
    output = capsys.readouterr()
    [message] = output.err.splitlines()
    assert (code, output.out) == (SETUP_ERROR, "")
    assert expected in message
    assert not host.list_running()
    assert not any(host.temporary.iterdir())


def test_a_power_loss_names_the_missing_mkfs(load, host, capsys):
    scenarios, arguments = load("power_loss").SCENARIOS, ["epoch-rename", *host.arguments]
    assert load("runner").run_script("", scenarios, arguments=arguments) == SETUP_ERROR
    assert "mkfs.xfs is not on PATH" in capsys.readouterr().err
    assert not any(host.temporary.iterdir())


def test_a_port_in_use_is_named(load, host, capsys):
    with socket.create_server(("127.0.0.1", host.port + 4)):
        code = load("runner").run_script("", load("returned_write").run_scenario, arguments=host.arguments)
    assert code == SETUP_ERROR
    assert f"port {host.port + 4} is in use" in capsys.readouterr().err


def test_a_timeout_is_undecided_and_keeps_the_logs(load, host, monkeypatch, capsys):
    monkeypatch.setattr(load("servers"), "WAIT_TIMEOUT", 0)
    code = load("runner").run_script("", load("returned_write").run_scenario, arguments=host.arguments)
    [kept] = host.temporary.iterdir()
    assert code == UNDECIDED
    assert str(kept) in capsys.readouterr().out
    assert not host.list_running()


def test_an_unexpected_exception_does_not_exit_as_reproduced(load, host):
    assert load("runner").run_script("", lambda _: 1 / 0, arguments=host.arguments) == UNDECIDED


@pytest.mark.slow
def test_sigterm_stops_the_servers(host):
    command = [sys.executable, FOUND / "zookeeper_returned_write.py", *host.arguments]
    with subprocess.Popen(command, env=os.environ | {"TMPDIR": str(host.temporary)}) as script:
        try:
            wait_until(lambda: len(host.list_running()) == 2, "two servers run")
        finally:
            script.terminate()
    assert script.returncode == UNDECIDED
    assert not host.list_running()
    assert not any(host.temporary.iterdir())


@pytest.mark.parametrize(
    ("script", "observed", "expected"),
    [
        ("lost_write", {"reply": "/t", "holders": []}, REPRODUCED),
        ("lost_write", {"reply": "/t", "holders": [1, 2, 3]}, NOT_REPRODUCED),
        ("lost_write", {"reply": None, "holders": []}, NOT_REPRODUCED),
        ("lost_write", {"reply": "/t", "holders": [3]}, UNDECIDED),
        ("lost_write", {"reply": "ConnectionLoss", "holders": []}, UNDECIDED),
        ("returned_write", {"holders": [3]}, REPRODUCED),
        ("returned_write", {"holders": []}, NOT_REPRODUCED),
        ("returned_write", {"holders": [1, 2, 3]}, UNDECIDED),
        ("two_leaders", {"replies": ["/lock", "/lock"], "has_second_leader": True}, REPRODUCED),
        ("two_leaders", {"replies": ["/lock", "NodeExists"], "has_second_leader": False}, NOT_REPRODUCED),
        ("two_leaders", {"replies": ["/lock", "NodeExists"], "has_second_leader": True}, UNDECIDED),
        ("two_leaders", {"replies": ["ConnectionLoss", "/lock"], "has_second_leader": False}, UNDECIDED),
        ("overwritten_snapshot", {"holders": [2]}, REPRODUCED),
        ("overwritten_snapshot", {"holders": [1, 2, 3]}, NOT_REPRODUCED),
        ("restart_loses_znode", {"overlapping": 5, "lost": 5}, REPRODUCED),
        ("restart_loses_znode", {"overlapping": 5, "lost": 0}, NOT_REPRODUCED),
        ("restart_loses_znode", {"overlapping": 0, "lost": 0}, UNDECIDED),
        ("power_loss", {"holders": [3], "expected": (1, 2, 3)}, REPRODUCED),
        ("power_loss", {"holders": [3], "expected": ()}, REPRODUCED),
        ("power_loss", {"holders": [1, 2, 3], "expected": (1, 2, 3)}, NOT_REPRODUCED),
        ("power_loss", {"holders": [], "expected": ()}, NOT_REPRODUCED),
        ("snapshot_during_shutdown", {"holders": [3], "is_logged": False}, REPRODUCED),
        ("snapshot_during_shutdown", {"holders": [], "is_logged": False}, NOT_REPRODUCED),
        ("snapshot_during_shutdown", {"holders": [3], "is_logged": True}, UNDECIDED),
        ("snapshot_during_shutdown", {"holders": [1, 2, 3], "is_logged": False}, UNDECIDED),
        ("trunc_after_snap", {"holders": [1], "is_logged": True}, REPRODUCED),
        ("trunc_after_snap", {"holders": [], "is_logged": False}, NOT_REPRODUCED),
        ("trunc_after_snap", {"holders": [1], "is_logged": False}, UNDECIDED),
        ("trunc_after_snap", {"holders": [1, 2, 3], "is_logged": True}, UNDECIDED),
        ("unapplied_diff", {"holders": [3]}, REPRODUCED),
        ("unapplied_diff", {"holders": [1, 2, 3]}, NOT_REPRODUCED),
        ("promoted_observer", {"holders": [2, 4]}, REPRODUCED),
        ("promoted_observer", {"holders": [1, 2, 3]}, REPRODUCED),
        ("promoted_observer", {"holders": [1, 2, 3, 4]}, NOT_REPRODUCED),
        ("admin_restore", {"holders": {"/old": [1, 2, 3], "/t": [3]}}, REPRODUCED),
        ("admin_restore", {"holders": {"/old": [1, 2, 3], "/t": [1, 2, 3]}}, NOT_REPRODUCED),
        ("torn_multi", {"first": [1, 2, 3], "second": [2, 3]}, REPRODUCED),
        ("torn_multi", {"first": [1, 2, 3], "second": [1, 2, 3]}, NOT_REPRODUCED),
        ("torn_multi", {"first": [], "second": []}, UNDECIDED),
        ("observer_sync", {"attempts": 2, "gaps": 1}, REPRODUCED),
        ("observer_sync", {"attempts": 1, "gaps": 0}, NOT_REPRODUCED),
        ("observer_sync", {"attempts": 2, "gaps": 0}, UNDECIDED),
        ("observer_sync", {"attempts": 0, "gaps": 0}, UNDECIDED),
    ],
)
def test_observations_decide_the_exit_code(load, host, script, observed, expected):
    code = load("runner").run_script("", lambda _: load(script).judge(**observed), arguments=host.arguments)
    assert code == expected


@pytest.mark.parametrize(
    ("judge", "observed", "expected"),
    [
        ("judge_prefixes", [["w01"]] * 3, REPRODUCED),
        ("judge_prefixes", [[], [], ["w00", "w02"]], REPRODUCED),
        ("judge_prefixes", [["w00", "w01"]] * 3, NOT_REPRODUCED),
        ("judge_prefixes", [[]] * 3, NOT_REPRODUCED),
        ("judge_holders", [1, 2], REPRODUCED),
        ("judge_holders", [1, 2, 3], NOT_REPRODUCED),
    ],
)
def test_an_interrupted_recovery_must_keep_a_prefix_and_acknowledged_writes(load, judge, observed, expected):
    outcome, _ = getattr(load("interrupted_recovery"), judge)(observed)
    assert outcome.value == expected


@pytest.mark.long_except("lost_write-get /t -> NoNode-3")
@pytest.mark.servers
@pytest.mark.skipif(not is_installed(), reason="no ZooKeeper is installed")
@pytest.mark.parametrize(
    ("script", "evidence", "count"),
    [
        ("lost_write", "get /t -> NoNode", 3),
        ("two_leaders", "is leader: create /lock -> /lock", 2),
        ("returned_write", "server 3: get /t -> never committed", 1),
        ("overwritten_snapshot", "get /t -> NoNode", 3),
        ("reconfig_stalls sole-voter", "started server 2: a write succeeded", 1),
        ("snapshot_during_shutdown bug --jars 3.9.6", "server 3: get /a/b/t -> never committed", 1),
        ("snapshot_during_shutdown control --jars 3.9.6", "not reproduced", 1),
        ("trunc_after_snap bug --jars 3.9.6", "server 1: get /t -> never committed", 1),
        ("trunc_after_snap control --jars 3.9.6", "not reproduced", 1),
        ("unapplied_diff bug --jars 3.8.6", "get /t -> NoNode", 3),
        ("unapplied_diff control --jars 3.8.6", "not reproduced", 1),
        ("unapplied_diff bug --jars 3.9.6", "not reproduced", 1),
        ("admin_restore bug --jars 3.9.6", "-> NoNode", 6),
        ("admin_restore control --jars 3.9.6", "not reproduced: every server has both", 1),
        ("admin_restore recovery --jars 3.9.6", "not reproduced: every server has both", 1),
        ("torn_multi rollback --jars 3.9.6", "get /second -> NoNode", 3),
        ("torn_multi mixed --jars 3.9.6", "get /second -> NoNode", 1),
        ("torn_multi control --jars 3.9.6", "not reproduced", 1),
        ("torn_multi resync --jars 3.9.6", "not reproduced", 1),
        ("torn_multi upgrade --jars 3.9.6", "not reproduced", 1),
        ("observer_sync snap --jars 3.9.6", "observer: Getting a snapshot", 3),
        ("observer_sync diff --jars 3.9.6", "observer: Getting a diff", 2),
        ("observer_sync control --jars 3.9.6", "not reproduced", 1),
        ("observer_sync diff --jars 3.8.6", "not reproduced", 1),
        ("interrupted_recovery gap --jars 3.9.6", "w23 w24", 3),
        ("interrupted_recovery gap --control --jars 3.9.6", "not reproduced", 1),
        ("interrupted_recovery snapshot --jars 3.9.6", "server 3: get /t -> NoNode", 1),
        ("interrupted_recovery snapshot --control --jars 3.9.6", "not reproduced", 1),
        ("interrupted_recovery handler --jars 3.9.6", "acceptedEpoch of server 3 was 3, is 2", 1),
        ("interrupted_recovery handler --control --jars 3.9.6", "not reproduced", 1),
        ("promoted_observer bug --jars 3.8.6", "server 1: get /t -> NoNode", 1),
        ("promoted_observer control --jars 3.8.6", "not reproduced", 1),
        ("promoted_observer stopped --jars 3.8.6", "not reproduced", 1),
        ("promoted_observer removed --jars 3.8.6", "not reproduced", 1),
        ("promoted_observer bug --jars 3.9.6", "not reproduced", 1),
        ("failed_epoch_write bug --jars 3.9.6", "server 3: get /t -> NoNode", 1),
        ("failed_epoch_write control --jars 3.9.6", "not reproduced", 1),
        pytest.param("power_loss unsynced-record", "get /t -> NoNode", 2, marks=NEEDS_LOOP_DEVICES),
        pytest.param("power_loss sync-mount", "not reproduced", 1, marks=NEEDS_LOOP_DEVICES),
    ],
)
def test_a_script_reproduces_its_bug(script, evidence, count):
    """A script's control and the advice of its page do not reproduce it."""
    script, _, release = script.partition(" --jars ")
    if release:
        script += f" --jars {shlex.quote(str(require_build(release)))}"
    assert_script_prints(script, evidence, count)


@pytest.mark.long_except("3.9.6")
@pytest.mark.servers
@pytest.mark.parametrize("build", list_tested_builds())
def test_a_restart_loses_znodes_only_on_affected_releases(build):
    release, _ = resolve_release(detect_release(jars := require_build(build)))
    evidence = "two clean restarts lost" if is_in_ranges(release, UNLINKS_ZNODE.affects) else "not reproduced"
    assert_script_prints(f"restart_loses_znode --jars {shlex.quote(str(jars))}", evidence, 1)


@pytest.mark.long_except("3.6.4-3.10.0-False")
@pytest.mark.servers
@pytest.mark.parametrize("follows_plan", [True, False])
@pytest.mark.parametrize(
    ("old", "new"), [("3.6.4", "3.8.8"), ("3.6.4", "3.10.0"), ("3.8.6", "3.9.7"), ("3.9.6", "3.10.0")]
)
def test_an_upgrade_keeps_znodes_only_with_the_plan_of_validate(load, tmp_path, old, new, follows_plan):
    script, servers, listed = load("restart_loses_znode"), (1, 2, 3), []

    def upgrade(ensemble):
        for sid in servers:
            ensemble.settings[sid] += script.SETTINGS
        ensemble.bootstrap()
        script.write_during_snapshot(ensemble, ensemble.connect(3))
        ensemble.disconnect_clients()
        for sid in servers:
            ensemble.stop(sid)
        if follows_plan:
            move_faulty_snapshots(ensemble, tmp_path / "copy", new)
        ensemble.classpath = load("setup").build_classpath(require_build(new))
        ensemble.start(*servers)
        ensemble.await_serving(*servers)
        listed.extend(
            script.count_children(ensemble, ensemble.connect(sid), "upgraded")[0] for sid in servers
        )
        return script.judge(overlapping=1, lost=len(script.PARENTS) - min(listed))

    code = load("runner").run_script("", upgrade, arguments=["--jars", str(require_build(old))])
    assert code == (NOT_REPRODUCED if follows_plan else REPRODUCED), listed


def move_faulty_snapshots(ensemble, copy, release):
    """Validate copies of each dataDir and zoo.cfg, and run the plan's commands on the servers that it names."""
    shutil.copytree(ensemble.get_home(1).parent, copy, ignore=shutil.ignore_patterns("zookeeper.log"))
    command = [sys.executable, "-m", "zabcheck", "validate", copy, "--release", release]
    plan = subprocess.run(command, capture_output=True, text=True, check=False).stdout
    steps = re.findall(r"servers? ([\d, and]+)(?::|, move the faulty .*:)\s+(\(cd .*)", plan)
    assert steps, plan
    for sids, step in steps:
        for sid in re.findall(r"\d", sids):
            subprocess.run(["sh", "-c", step], cwd=ensemble.get_home(int(sid)), check=True)


def assert_script_prints(script, evidence, count):
    name, *scenario = shlex.split(script)
    for _ in range(MAX_RUNS):
        port = str(free_ports(13)[0])
        command = [sys.executable, FOUND / f"zookeeper_{name}.py", *scenario, "--port", port]
        result = subprocess.run(command, capture_output=True, text=True, check=False)
        if MISSED_MOMENT not in result.stdout:
            break
    expected = NOT_REPRODUCED if evidence.startswith("not reproduced") else REPRODUCED
    assert (result.returncode, result.stdout.count(evidence)) == (expected, count), result
