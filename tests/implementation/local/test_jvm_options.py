"""The options that start a JMX or debug agent are removed, and nothing else changes."""

import pytest

from zabcheck.implementation.local.jvm_options import build_java_environment


@pytest.mark.parametrize("variable", ["JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS"])
@pytest.mark.parametrize(
    "agent",
    [
        "-Dcom.sun.management.jmxremote",
        "-Dcom.sun.management.config.file='/a b/jmx'",
        '"-Dcom.sun.management.jmxremote.port=9999"',
        "-XX:+ManagementServer",
        "-agentlib:jdwp=transport=dt_socket,server=y",
        "-Xrunjdwp:transport=dt_socket,server=y",
    ],
)
def test_removes_only_the_agent(variable, agent):
    kept = r'''-Dpath=C:\a -Dtext="b  -Xrunjdwp"'''
    environment = {variable: f"-Xmx1g {agent}\n{kept}", "OTHER": agent}
    assert build_java_environment(environment) == {variable: f"-Xmx1g {kept}", "OTHER": agent}
