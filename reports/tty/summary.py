"""The default output of every command: about ten lines, never truncated, in a fixed order.

The order is verdict, details, body, caveats, statistics, and suggested commands. ``--verbose`` prints more;
``--quiet`` prints only the verdict line.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from rich.text import Text

from zabcheck.checker.result import StopCause, StopReason
from zabcheck.reports.text.sanitize import replace_controls, sanitize_line
from zabcheck.reports.tty.console import VERDICT_STYLES, print_wrapped

if TYPE_CHECKING:
    from collections.abc import Callable

    from rich.console import Console


@dataclass(frozen=True)
class Summary:
    """The default terminal output of a command. Empty parts are omitted."""

    verdict: str  # the first word of the output, which scripts parse
    headline: str  # the subject, and the harm found or the properties that hold
    details: tuple[str, ...] = ()  # such as the matching known bug and its fix
    print_body: Callable[[Console], None] | None = None  # such as the counterexample
    caveats: tuple[str, ...] = ()  # unchecked or undecided items, with the options that would check them
    statistics: str = ""
    next_commands: tuple[tuple[str, str], ...] = ()  # purpose and command line

    @property
    def verdict_line(self) -> str:
        """The verdict and headline on one line, as ``--quiet`` prints them."""
        return replace_controls(f"{self.verdict}: {self.headline}")


def describe_incomplete(subject: str, not_found: str, reason: StopReason | str) -> str:
    """Return the headline of a search that stopped early: ``{subject}: {not_found}, but {reason}``."""
    # A simulation's reason also counts its walks, so it is printed in full.
    is_interrupted = reason == StopReason(StopCause.INTERRUPTED)
    return f"{subject}: {not_found}, but {'it was interrupted' if is_interrupted else reason}"


def print_summary(console: Console, summary: Summary) -> None:
    print_verdict(console, summary)
    for sentence in summary.details:
        print_wrapped(console, Text(sentence), hanging=2)
    if summary.print_body:
        summary.print_body(console)
    for sentence in summary.caveats:
        print_wrapped(console, Text(sentence), hanging=2)
    if summary.statistics:
        print_wrapped(console, Text(summary.statistics, style="dim"), hanging=2)
    print_next_commands(console, summary.next_commands)


def print_next_commands(console: Console, commands: tuple[tuple[str, str], ...]) -> None:
    """Print each command after its purpose. Omit commands that sanitizing would alter."""
    printable = [(purpose, command) for purpose, command in commands if sanitize_line(command) == command]
    width = max((len(purpose) for purpose, _ in printable), default=0)
    for purpose, command in printable:
        line = Text(f"  {purpose + ':':<{width + 1}}  ", style="dim").append(command, style="not dim")
        console.print(line, soft_wrap=True)  # wrapping would break copy and paste


def print_verdict(console: Console, summary: Summary) -> None:
    """Print the coloured verdict and the headline."""
    style = VERDICT_STYLES[summary.verdict.rpartition(" ")[2]]
    line = Text().append(summary.verdict, style=style).append(f": {summary.headline}", style="bold")
    print_wrapped(console, line, indent=0, hanging=2)
