"""Console creation and line layout for terminals, logs and pipes.

Colour, width and cursor control follow the terminal and ``NO_COLOR``; pipes and files get plain text. The ``print_*``
functions sanitize their text.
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

PIPE_WIDTH = 100  # used when there is no terminal and COLUMNS is not set
MIN_WIDTH = 20  # used even on narrower terminals, where wrapping would lose text


class PlainConsole(Console):
    """A rich console that does not interpret markup or emoji codes and does not highlight."""

    def __init__(self, stream: TextIO, width: int | None) -> None:
        super().__init__(file=stream, width=width, highlight=False, markup=False, emoji=False)

    def on_broken_pipe(self) -> None:
        """Re-raise the error. Rich's default exits with status 1, which would signal a violation."""
        raise  # noqa: PLE0704 - rich calls this while it handles the BrokenPipeError


def create_console(stream: TextIO, width: int | None = None) -> Console:
    """Create a console on ``stream``, by default as wide as the terminal or `PIPE_WIDTH`."""
    if width is None and not stream.isatty() and not os.environ.get("COLUMNS", "").isdigit():
        width = PIPE_WIDTH
    console = PlainConsole(stream, width)
    return console if console.width >= MIN_WIDTH else PlainConsole(stream, MIN_WIDTH)


def print_wrapped(console: Console, text: Text, *, indent: int = 2, hanging: int = 0) -> None:
    """Print ``text`` wrapped to the console. Continuation lines are indented by ``hanging`` more columns."""
    text.plain = sanitize_line(text.plain, MAX_TEXT_LENGTH)
    for i, line in enumerate(text.wrap(console, console.width - indent - hanging)):
        line.rstrip()
        console.print(Text(" " * (indent + hanging * (i > 0))).append_text(line), no_wrap=True, crop=True)


def print_with_prefix(console: Console, prefix: Text, text: Text) -> None:
    """Print ``prefix`` and ``text``, aligning continuation lines with ``text`` unless the prefix is very wide."""
    prefix.plain = sanitize_line(prefix.plain)
    column = prefix.cell_len if prefix.cell_len < console.width // 2 else 4
    text.plain = sanitize_line(text.plain, MAX_TEXT_LENGTH)
    first = (text.wrap(console, max(console.width - prefix.cell_len - 2, 1)) or [Text()])[0]
    rest = text[len(first) :]
    continuation = (rest[1:] if rest.plain.startswith(" ") else rest).wrap(
        console, console.width - column - 2
    )
    for line in (prefix + first, *(Text(" " * column) + line for line in continuation if line)):
        line.rstrip()
        console.print(Text("  ").append_text(line), no_wrap=True, crop=True)


def print_inline_list(console: Console, *items: str) -> None:
    """Print the non-empty ``items`` separated by dots, as many per line as fit."""
    line = ""
    for item in filter(None, items):
        if line and len(line) + len(item) + 5 > console.width:
            print_wrapped(console, Text(line))
            line = ""
        line += f" · {item}" if line else item
    print_wrapped(console, Text(line))


def print_truncated(console: Console, line: Text) -> None:
    """Print one line, truncated with ``…`` at the console's width."""
    line.plain = sanitize_line(line.plain)
    line.rstrip()
    line.truncate(console.width, overflow="ellipsis")
    console.print(line, no_wrap=True, crop=True)


def print_heading(console: Console, title: str, explanation: str = "") -> None:
    """Print a blank line and a section heading."""
    console.print()
    line = Text(title, style="bold")
    if explanation:
        line.append(f"  {explanation}", style="not bold dim")
    print_wrapped(console, line, indent=0, hanging=2)
