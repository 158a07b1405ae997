"""The terminal, log or pipe that results are written to, and the layout of lines on it.

Colour, width and cursor control follow the terminal and ``NO_COLOR``; a pipe or file gets plain text. Lines are
indented, wrapped under their indent, or cut at the edge.
"""

from __future__ import annotations

import os
from typing import TextIO

from rich.console import Console
from rich.text import Text

from zabcheck.reports.text.sanitize import MAX_TEXT_LENGTH, sanitize_line

VERDICT_STYLES = {
    **dict.fromkeys(("holds", "reached", "conforms", "proved", "passed"), "green"),
    **dict.fromkeys(("violated", "unreached", "violates", "refuted", "failed", "mistaken"), "bold red"),
    **dict.fromkeys(("incomplete", "not checked", "inconclusive", "unknown", "undecided"), "yellow"),
    "not decidable": "dim",
}
"""The colour of each verdict."""

PIPE_WIDTH = 100
"""Columns for output that no terminal limits and no ``COLUMNS`` sets."""
MIN_WIDTH = 20
"""Columns that are used even where there are fewer: with less, text would be lost."""


class PlainConsole(Console):
    """A console that prints text as it is, without markup or guesses at what to colour."""

    def __init__(self, stream: TextIO, width: int | None) -> None:
        super().__init__(file=stream, width=width, highlight=False, markup=False, emoji=False)

    def on_broken_pipe(self) -> None:
        """Leave it to the caller: the default ends the process, with the status of a violation."""
        raise  # noqa: PLE0704 - rich calls this while it handles the BrokenPipeError


def create_console(stream: TextIO, width: int | None = None) -> Console:
    """A console on ``stream``; its width is that of the terminal, or enough for a log."""
    if width is None and not stream.isatty() and not os.environ.get("COLUMNS", "").isdigit():
        width = PIPE_WIDTH
    console = PlainConsole(stream, width)
    return console if console.width >= MIN_WIDTH else PlainConsole(stream, MIN_WIDTH)


def print_wrapped(console: Console, text: Text, *, indent: int = 2, hanging: int = 0) -> None:
    """Print a sentence, wrapped where it must be; lines after the first are indented by ``hanging`` more."""
    text.plain = sanitize_line(text.plain, MAX_TEXT_LENGTH)
    for i, line in enumerate(text.wrap(console, console.width - indent - hanging)):
        line.rstrip()
        console.print(Text(" " * (indent + hanging * (i > 0))).append_text(line), no_wrap=True, crop=True)


def print_with_prefix(console: Console, front: Text, text: Text) -> None:
    """Print ``text`` behind ``front``, wrapped under itself; further to the left where that leaves little room."""
    front.plain = sanitize_line(front.plain)
    column = front.cell_len if front.cell_len < console.width // 2 else 4
    text.plain = sanitize_line(text.plain, MAX_TEXT_LENGTH)
    first = (text.wrap(console, max(console.width - front.cell_len - 2, 1)) or [Text()])[0]
    rest = text[len(first) :]
    under = (rest[1:] if rest.plain.startswith(" ") else rest).wrap(console, console.width - column - 2)
    for line in (front + first, *(Text(" " * column) + line for line in under if line)):
        line.rstrip()
        console.print(Text("  ").append_text(line), no_wrap=True, crop=True)


def print_inline_list(console: Console, *facts: str) -> None:
    """Print short facts side by side, as many on a line as fit; empty ones are left out."""
    line = ""
    for fact in filter(None, facts):
        if line and len(line) + len(fact) + 5 > console.width:
            print_wrapped(console, Text(line))
            line = ""
        line += f" · {fact}" if line else fact
    print_wrapped(console, Text(line))


def print_truncated(console: Console, line: Text) -> None:
    """Print one line of a table, cut at the edge of the console with ``…``."""
    line.plain = sanitize_line(line.plain)
    line.rstrip()
    line.truncate(console.width, overflow="ellipsis")
    console.print(line, no_wrap=True, crop=True)


def print_heading(console: Console, title: str, explanation: str = "") -> None:
    """Print an empty line and the heading of a part."""
    console.print()
    line = Text(title, style="bold")
    if explanation:
        line.append(f"  {explanation}", style="not bold dim")
    print_wrapped(console, line, indent=0, hanging=2)
