"""Removes the JVM options that start a JMX or debug agent, through which other users could control the JVM.

A server's flags and a production host's environment often have such options.
"""

import re
from collections.abc import Iterable, Mapping

# Any property with the first prefix starts the JMX agent, which listens on all interfaces even without a port.
AGENT_OPTION = re.compile(r"-Dcom\.sun\.management|-XX:\+ManagementServer|-agentlib:jdwp|-Xrunjdwp")
# Java adds the options in these variables to its command line.
OPTION_VARIABLES = ("JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS")
# One option in such a variable. Unlike a shell, Java has quotes but no escapes.
QUOTED_OPTION = re.compile(r"""(?:'[^']*'|"[^"]*"|\S)+""")


def drop_agent_options(options: Iterable[str]) -> list[str]:
    return [option for option in options if not AGENT_OPTION.match(option.lstrip("'\""))]


def build_java_environment(environment: Mapping[str, str]) -> dict[str, str]:
    """Return ``environment`` with `drop_agent_options` applied to the variables that Java reads."""
    return {
        name: " ".join(drop_agent_options(QUOTED_OPTION.findall(value)))
        if name in OPTION_VARIABLES
        else value
        for name, value in environment.items()
    }
