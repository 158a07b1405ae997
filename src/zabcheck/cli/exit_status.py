"""Exit statuses, and the one line that goes with a failure."""

from __future__ import annotations

import sys
from contextlib import suppress
from enum import IntEnum


class ExitStatus(IntEnum):
    """The meaning of an exit status. A crash must never look like a verdict."""

    HOLDS = 0
    """everything asked holds, in the whole bounded space"""
    VIOLATED = 1
    """a property is violated"""
    BAD_INPUT = 2
    """wrong usage, or input that cannot be read, or output that cannot be written"""
    UNDECIDED = 3
    """a limit was reached, or the search was interrupted"""
    OUTAGE = 4
    """no violation, but an ensemble has no leader, or one of its servers cannot start or join"""


STATUS_BY_VERDICT = {
    **dict.fromkeys(("holds", "reached", "conforms", "proved", "passed"), ExitStatus.HOLDS),
    **dict.fromkeys(("violated", "violates", "refuted", "failed"), ExitStatus.VIOLATED),
    **dict.fromkeys(("incomplete", "inconclusive", "unknown", "undecided"), ExitStatus.UNDECIDED),
    "mistaken": ExitStatus.BAD_INPUT,
}
"""The exit status of each verdict."""


class CommandExit(BaseException):
    """The end of the command, through everything but clean-up: its help was shown, or a second signal came."""

    def __init__(self, status: int) -> None:
        super().__init__(status)
        self.status = status


def print_error(message: str) -> None:
    """Print what went wrong, in one line on standard error."""
    line = " ".join("".join(c if c.isprintable() else " " for c in message).split())
    print_stderr(f"zabcheck: {line}")


def redraw_status_line(line: str) -> None:
    """Write over the last line of a terminal on standard error, for what changes fast; nothing in a log."""
    if sys.stderr is not None and sys.stderr.isatty():
        with suppress(OSError, ValueError):
            sys.stderr.write(f"\r{line:<78.78}" + "\r" * (not line))
            sys.stderr.flush()


def print_stderr(line: str) -> None:
    """Print a line on standard error, if there is still anybody to read it."""
    with suppress(OSError, ValueError):
        print(line, file=sys.stderr, flush=True)  # noqa: T201 - this is where the command line speaks
