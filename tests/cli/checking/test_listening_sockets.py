"""Each JVM that zabcheck starts listens only on loopback, and only on the ports that its work needs."""

import re

import pytest

from tests.real.jars import DEBIAN, list_tested_builds, require_build
from tests.real.listening_sockets import watch_jvms
from tests.real.test_disk_loads import FAST, write_server
from zabcheck.cli.main import main
from zabcheck.implementation.local.layout import HOST

pytestmark = [pytest.mark.servers, pytest.mark.linux]

JMX = f"-Dcom.sun.management.jmxremote -Dcom.sun.management.jmxremote.host={HOST}"
DEBUG_AGENT = f"-agentlib:jdwp=transport=dt_socket,server=y,suspend=n,address={HOST}:0"
# As on a production host. Each of these would open a port.
SERVER_FLAGS = (
    f"{JMX} {DEBUG_AGENT} -Dzookeeper.admin.enableServer=true -Dzookeeper.admin.serverAddress={HOST} "
    "-Dzookeeper.serverCnxnFactory=org.apache.zookeeper.server.NIOServerCnxnFactory"
)


def run_watched(*arguments):
    with watch_jvms() as jvms:
        status = main(list(map(str, arguments)))
    return status, list(jvms.values())


def assert_only_configured_ports(jvms):
    """Allow each server the client, quorum and election ports of its own line in zoo.cfg."""
    for jvm in jvms:
        (port,) = re.findall(r"(?m)^clientPort=(\d+)", jvm.config)
        (own_ports,) = re.findall(rf"(?m)^server\.\d+=[^:]+:(\d+):(\d+).*:({port})$", jvm.config)
        assert jvm.addresses <= {(HOST, int(each)) for each in own_ports}, jvm.arguments
    assert any(jvm.addresses for jvm in jvms)


def count_with_option(jvms, prefix):
    return sum(any(word.startswith(prefix) for word in jvm.arguments) for jvm in jvms)


@pytest.mark.parametrize("build", list_tested_builds())
def test_a_build_that_loads_a_disk_listens_on_nothing(build, tmp_path, monkeypatch):
    monkeypatch.setenv("JAVA_TOOL_OPTIONS", JMX)
    options = ("--jars", require_build(build), f"--jvm-flags={FAST} {SERVER_FLAGS}")
    status, (jvm,) = run_watched("check", "restart", "--from", write_server(tmp_path), *options)
    assert (status, jvm.addresses, jvm.home_mode) == (0, set(), 0o700)


@pytest.mark.usefixtures("class_archive")
def test_a_replay_opens_only_the_configured_ports(tmp_path, monkeypatch):
    witness, jars, goal = tmp_path / "witness.json", require_build(DEBIAN), "UnannouncedCommitSurvives"
    options = ["--release", "3.8.0", "--property", goal, "--witness", goal, "--json", str(witness)]
    assert main(["check", "failover", *options]) == 0
    monkeypatch.setenv("JDK_JAVA_OPTIONS", JMX)
    status, jvms = run_watched("replay", witness, "--on", "apache", "--jars", jars)
    assert_only_configured_ports(jvms)
    assert status == 0
    assert count_with_option(jvms, "-agentlib:jdwp") >= 3


def test_conform_opens_only_the_configured_ports(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))  # so that two more servers create the class archive
    options = ("--walks", 1, "--steps", 5, "--reconfigurations", 0)
    status, jvms = run_watched("conform", "--jars", require_build(DEBIAN), *options)
    assert_only_configured_ports(jvms)
    assert (status, count_with_option(jvms, "-XX:ArchiveClassesAtExit")) == (0, 1)
    assert count_with_option(jvms, "-agentlib:jdwp")


@pytest.mark.usefixtures("class_archive")
def test_a_test_of_a_build_opens_only_the_configured_ports():
    """The first bug has a schedule under the debugger, and the second starts a standalone server."""
    status, jvms = run_watched(
        "bugs", "--jars", require_build(DEBIAN), "ZOOKEEPER-4643", "replay-unlinks-znode"
    )
    assert_only_configured_ports(jvms)
    assert status == 1
    assert count_with_option(jvms, "-agentlib:jdwp") >= 3
    assert any("server.2=" not in jvm.config for jvm in jvms)
