"""The short answer of a command: about ten lines, each of them whole, in the same order for every command.

First the verdict in words; then what is known of it, the story, what was not asked, the size of the question, and the
commands that one would type next. ``--verbose`` prints more, ``--quiet`` the first line alone.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from rich.text import Text

from zabcheck.reports.text.sanitize import bounded, legible
from zabcheck.reports.tty.console import STYLES, say

if TYPE_CHECKING:
    from collections.abc import Callable

    from rich.console import Console


@dataclass(frozen=True)
class Brief:
    """An answer in few words; what is empty is left out."""

    verdict: str
    """the word that scripts read"""
    claim: str
    """the harm, or all that holds, with its subject"""
    known: tuple[str, ...] = ()
    """the known bug that it is, and the release that has the fix"""
    story: Callable[[Console], None] | None = None
    """prints what happened"""
    open: tuple[str, ...] = ()
    """questions that were not asked or not decided, each with the option that asks it"""
    size: str = ""
    """numbers for who compares this with another tool"""
    next: tuple[tuple[str, str], ...] = ()
    """commands, each after what it is good for"""

    @property
    def line(self) -> str:
        """The verdict in one line."""
        return legible(f"{self.verdict}: {self.claim}")


def unfinished(about: str, nothing: str, reason: str) -> str:
    """The claim of an answer that a limit or somebody cut short: ``nothing`` was found until then."""
    return f"{about}: {nothing}, but {'it was interrupted' if reason == 'interrupted' else reason}"


def show_brief(console: Console, brief: Brief) -> None:
    """Print the whole of a short answer."""
    show_verdict(console, brief)
    for sentence in brief.known:
        say(console, Text(sentence), hanging=2)
    if brief.story:
        brief.story(console)
    for sentence in brief.open:
        say(console, Text(sentence), hanging=2)
    if brief.size:
        say(console, Text(brief.size, style="dim"), hanging=2)
    show_next(console, brief.next)


def show_next(console: Console, commands: tuple[tuple[str, str], ...]) -> None:
    """Print commands, each after what it is good for, but for one with a name that would harm the terminal."""
    printable = [(what, command) for what, command in commands if bounded(command) == command]
    wide = max((len(what) for what, _ in printable), default=0)
    for what, command in printable:
        line = Text(f"  {what + ':':<{wide + 1}}  ", style="dim").append(command, style="not dim")
        console.print(line, soft_wrap=True)  # a line break would be pasted with it


def show_verdict(console: Console, brief: Brief) -> None:
    """Print the verdict alone, wrapped where it must be."""
    style = STYLES[brief.verdict.rpartition(" ")[2]]
    line = Text().append(brief.verdict, style=style).append(f": {brief.claim}", style="bold")
    say(console, line, indent=0, hanging=2)
