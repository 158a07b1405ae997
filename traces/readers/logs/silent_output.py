"""Recognizes the output of a server that started, and then logged nothing that a rule reads.

That is all the output of a server whose level is WARN or ERROR, or whose class path has no logger.
"""

import re

from zabcheck.traces.readers.logs.excerpts import parse_warning
from zabcheck.traces.readers.logs.patterns import KNOWN_MESSAGE_PATTERN

HEADER_PATTERN = re.compile(rb"\d\d:\d\d:\d\d.{0,40}?\b(?:TRACE|DEBUG|INFO|WARN|ERROR)\b")
# The last words of the start script, and those of SLF4J if it has no logger. A collector may add a prefix.
START_PATTERN = re.compile(rb"Using config: |SLF4J.{0,40}no-operation")
# The rest of a stack trace, and the notices of the JVM, the start script, a container's entry point and systemd.
NOTICE_PATTERN = re.compile(
    rb"^(?:\s|$|Caused by: |Picked up |\S*/java$)|SLF4J[:(]|Using config|VM warning|JMX enabled|==> "
    rb"|Starting zookeeper \.\.\. STARTED|systemd\[\d+\]: Start(?:ing|ed) "
)
# An `Error` ends the server, so it does not count.
EXCEPTION_START_PATTERN = re.compile(rb"[\w.$]+Exception\b")


def is_silent_output(content: bytes) -> bool:
    """Return whether a whole file has only a server's start, notices, and warnings that no rule reads."""
    has_started = follows_warning = False
    for line in content.splitlines():
        is_warning = parse_warning(line.decode(errors="replace")) is not None
        if is_warning:
            is_expected = not KNOWN_MESSAGE_PATTERN.search(line)
        elif NOTICE_PATTERN.search(line) or (follows_warning and EXCEPTION_START_PATTERN.match(line)):
            is_expected = True
        else:
            # Before the server starts, an entry point may print anything but a log.
            is_expected = not (has_started or HEADER_PATTERN.search(line))
        if not is_expected:
            return False
        has_started = has_started or is_warning or bool(START_PATTERN.search(line))
        follows_warning = is_warning
    return has_started
