"""`make test` runs every command once, whatever that costs."""

import signal
import subprocess
from pathlib import Path

import pytest

from tests.cli.checking.test_explore import fetch_about, read_url
from tests.cli.validation.test_collect import install_mocks
from tests.docs.test_collection_script import create_server
from tests.implementation.servers import ServerProcess
from tests.traces import outages
from tests.waiting import TIMEOUT, wait_until
from zabcheck.cli.commands import COMMANDS
from zabcheck.implementation.local.layout import free_ports

pytestmark = pytest.mark.usefixtures("in_tmp_path")

MODEL = "two-phase-commit --rms 1"
# The arguments, the exit status, and the start of the output.
EXAMPLES = {
    "check": ("two-phase-commit --rms 2", 0, "holds"),
    "simulate": ("two-phase-commit --variant hasty --seed 1", 1, "violated"),
    "validate": ("logs", 0, "conforms: logs: healthy"),
    "trace": ("logs", 0, "-- 2026-03-01"),
    "quorum": ("logs/zoo.cfg", 0, "holds"),
    "releases": ("3.9.4", 0, "ZooKeeper 3.9.4 has"),
    "bugs": ("4643", 0, "ZOOKEEPER-4643"),
    "gate": ("--jobs 1", 0, "gate passed"),
    "prove": ("--obligation initial-state/left-accepted", 0, "proved: 1 of"),
    "refine": ("zab --servers 2 --epochs 1 --transactions 0 --timeouts 0 --restarts 0", 0, "holds"),
    "demo": ("healthy", 0, "Synthetic logs"),
    "models": ("", 0, "Run `zabcheck check NAME`"),
    "properties": ("two-phase-commit", 0, "consistent"),
    "variants": ("two-phase-commit", 0, "Enable a variant with `zabcheck check two-phase-commit"),
    "completion": ("bash", 0, "# AUTOMATICALLY GENERATED"),
}


def test_every_command_has_an_example_or_a_test():
    assert [name for name in COMMANDS if name not in EXAMPLES and f"test_{name}" not in globals()] == []


@pytest.mark.parametrize("command", EXAMPLES)
def test_example(zabcheck, command):
    outages.write("healthy", Path()).rename("logs")
    Path("zabcheck.toml").write_text('[[validate]]\nexpect = "healthy"\nrecordings = "logs"\n')
    arguments, status, start = EXAMPLES[command]
    outcome = zabcheck(command, *arguments.split())
    assert (outcome.status, outcome.out[: len(start)]) == (status, start), outcome.out[:100] + outcome.err


def test_collect(zabcheck, monkeypatch):
    create_server(install_mocks(monkeypatch) / "zk")
    outcome = zabcheck("collect", "--docker", "zk", "--zoo-cfg", "zoo.cfg")
    assert (outcome.status, len(list(Path().glob("zookeeper-*.tar.gz")))) == (0, 1)


def test_graph(zabcheck):
    assert zabcheck("graph", *MODEL.split(), "-o", "graph.dot").status == 0
    assert "digraph" in Path("graph.dot").read_text()


def test_replay(zabcheck):
    assert zabcheck("check", "two-phase-commit", "--variant", "hasty", "--json", "run.json").status == 1
    outcome = zabcheck("replay", "run.json")
    assert (outcome.status, outcome.out.partition(":")[0]) == (1, "violated")


def test_explore(start):
    with start("explore", *MODEL.split(), "--port", 0) as process:
        try:
            assert fetch_about(read_url(process))["title"] == MODEL
        finally:
            process.send_signal(signal.SIGTERM)
        assert process.wait(TIMEOUT) == 0


def test_server(tmp_path):
    server = ServerProcess(tmp_path).start()
    try:
        with server.client() as client:
            client.create("/a", b"1")
            assert client.get("/a")[0] == b"1"
    finally:
        assert server.end() == 0


def test_run(zabcheck, start):
    options = ("--data", "ensemble", "--client-port", free_ports(3)[0])
    with start("run", *options, stdin=subprocess.DEVNULL) as process:
        try:
            wait_until(
                lambda: "leader" in zabcheck("run", "--data", "ensemble", "--tell", "status").out,
                "a leader is elected",
            )
        finally:
            process.send_signal(signal.SIGTERM)
        assert process.wait(TIMEOUT) == 0


def test_conform(zabcheck, golden_error):
    """`make test` does not install Apache ZooKeeper, so the command gets as far as looking for its jars."""
    Path("jars").mkdir()
    golden_error(zabcheck("conform", "--jars", "jars"))
