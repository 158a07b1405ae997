"""The short answer of a command: about ten lines, each of them whole, in the same order for every command.

First the verdict in words; then what is known of it, the story, what was not asked, the size of the question, and the
commands that one would type next. ``--verbose`` prints more, ``--quiet`` the first line alone.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from rich.text import Text

from zabcheck.reports.text.sanitize import replace_controls, sanitize_line
from zabcheck.reports.tty.console import VERDICT_STYLES, print_wrapped

if TYPE_CHECKING:
    from collections.abc import Callable

    from rich.console import Console


@dataclass(frozen=True)
class Summary:
    """An answer in few words; what is empty is left out."""

    verdict: str
    """the word that scripts read"""
    headline: str
    """the harm, or all that holds, with its subject"""
    details: tuple[str, ...] = ()
    """the known bug that it is, and the release that has the fix"""
    print_body: Callable[[Console], None] | None = None
    """prints what happened"""
    caveats: tuple[str, ...] = ()
    """questions that were not asked or not decided, each with the option that asks it"""
    statistics: str = ""
    """numbers for who compares this with another tool"""
    next_commands: tuple[tuple[str, str], ...] = ()
    """commands, each after what it is good for"""

    @property
    def verdict_line(self) -> str:
        """The verdict in one line."""
        return replace_controls(f"{self.verdict}: {self.headline}")


def describe_incomplete(about: str, nothing: str, reason: str) -> str:
    """The claim of an answer that a limit or somebody cut short: ``nothing`` was found until then."""
    return f"{about}: {nothing}, but {'it was interrupted' if reason == 'interrupted' else reason}"


def print_summary(console: Console, brief: Summary) -> None:
    """Print the whole of a short answer."""
    print_verdict(console, brief)
    for sentence in brief.details:
        print_wrapped(console, Text(sentence), hanging=2)
    if brief.print_body:
        brief.print_body(console)
    for sentence in brief.caveats:
        print_wrapped(console, Text(sentence), hanging=2)
    if brief.statistics:
        print_wrapped(console, Text(brief.statistics, style="dim"), hanging=2)
    print_next_commands(console, brief.next_commands)


def print_next_commands(console: Console, commands: tuple[tuple[str, str], ...]) -> None:
    """Print commands, each after what it is good for, but for one with a name that would harm the terminal."""
    printable = [(what, command) for what, command in commands if sanitize_line(command) == command]
    wide = max((len(what) for what, _ in printable), default=0)
    for what, command in printable:
        line = Text(f"  {what + ':':<{wide + 1}}  ", style="dim").append(command, style="not dim")
        console.print(line, soft_wrap=True)  # a line break would be pasted with it


def print_verdict(console: Console, brief: Summary) -> None:
    """Print the verdict alone, wrapped where it must be."""
    style = VERDICT_STYLES[brief.verdict.rpartition(" ")[2]]
    line = Text().append(brief.verdict, style=style).append(f": {brief.headline}", style="bold")
    print_wrapped(console, line, indent=0, hanging=2)
