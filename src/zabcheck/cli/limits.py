"""Applies ``--max-seconds`` and ``--max-memory`` to a whole command, from loading its input to building its reports.

A phase that has a partial result reports it. Any other phase ends the command with `CommandStopped`.
"""

import argparse
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import wraps
from typing import TYPE_CHECKING, NoReturn

from zabcheck.argument_types import parse_memory, parse_seconds
from zabcheck.checker.exploration.problem import Limits
from zabcheck.checker.exploration.watchdog import (
    DEFAULT_GRACE,
    RESULT_GRACE,
    enforce_limits,
    run_within_limits,
)
from zabcheck.cli.exit_status import CommandStopped, print_stderr

if TYPE_CHECKING:
    from zabcheck.checker.diagnostics import StopReason


# Seconds after the deadline. Later than the grace period of any phase with a partial result.
COMMAND_GRACE = RESULT_GRACE + 0.25


def scan_limits(arguments: Sequence[str]) -> Limits:
    """Return the time and memory limits of a command line, which cannot be parsed until its model is loaded."""
    parser = argparse.ArgumentParser(add_help=False, allow_abbrev=False, exit_on_error=False)
    parser.add_argument("--max-seconds", type=parse_seconds)
    parser.add_argument("--max-memory", type=parse_memory)
    with suppress(argparse.ArgumentError):  # the command's own parser reports it
        args = parser.parse_known_args(arguments)[0]
        return Limits(seconds=args.max_seconds, memory=args.max_memory)
    return Limits()


def with_limits[T](command: Callable[[Sequence[str]], T]) -> Callable[[Sequence[str]], T]:
    """Decorate the entry point of a command that is not divided into phases, so that a limit stops it anywhere."""

    @wraps(command)
    def run(arguments: Sequence[str]) -> T:
        with enforce_limits(scan_limits(arguments)):
            # Child processes, such as servers, would inherit a cap on allocations.
            return run_within_limits(
                lambda: command(arguments), stop_command, grace=COMMAND_GRACE, caps_allocations=False
            )

    return run


def stop_command(reason: StopReason, phase: str = "") -> NoReturn:
    """End the command as inconclusive. ``phase`` completes "while ..."."""
    if phase:
        print_stderr(f"zabcheck: note: stopped while {phase}")
    raise CommandStopped(str(reason))


def run_phase[T](phase: str, work: Callable[[], T], grace: float = DEFAULT_GRACE) -> T:
    """Return ``work()``, which has no partial result, or end the command if a limit is reached."""
    return run_within_limits(work, lambda reason: stop_command(reason, phase), grace=grace, memory_share=0.97)


def build_optional[T](subject: str, build: Callable[[], T], fallback: Callable[[], T]) -> T:
    """Return ``build()``, a part of a report. If a limit is reached, print a note and return ``fallback()``."""

    def on_stop(reason: StopReason) -> T:
        print_stderr(f"zabcheck: note: the reports lack {subject}: {reason}")
        return fallback()

    return run_within_limits(build, on_stop, grace=RESULT_GRACE, caps_allocations=False)
