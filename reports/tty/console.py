"""Console creation and line layout for terminals, logs and pipes.

Colour, width and cursor control follow the terminal and ``NO_COLOR``; pipes and files get plain text. The ``print_*``
functions shorten long text. The console itself escapes control characters and workflow commands.
"""

import os
import re
from collections.abc import Iterable
from typing import TextIO

from rich.cells import cell_len
from rich.console import Console
from rich.segment import Segment, Segments
from rich.text import Text

from zabcheck.reports.text.job_log import escape_workflow_commands
from zabcheck.reports.text.sanitize import MAX_TEXT_LENGTH, replace_controls, sanitize_line

VERDICT_STYLES = {
    **dict.fromkeys(("holds", "reached", "conforms", "proved", "passed", "not reproduced"), "green"),
    "collected": "green",
    **dict.fromkeys(("violated", "unreached", "violates", "refuted", "failed", "mistaken"), "bold red"),
    **dict.fromkeys(("data loss", "diverged", "outage", "reproduced"), "bold red"),
    **dict.fromkeys(("incomplete", "not checked", "inconclusive", "unknown", "undecided"), "yellow"),
    "not decidable": "dim",
}

# The labels of lines that qualify a result, which are yellow.
QUALIFICATIONS = ("Warning", "Undecided", "Vacuous", "Not covered", "Not checked", "Assumes")

PIPE_WIDTH = 100  # used when there is no terminal and COLUMNS is not set
MIN_WIDTH = 20  # used even on narrower terminals, where wrapping would lose text

# Spans that users copy: a command in backticks, and an option with its value.
# Also the spaces that `quote_spaces` shows, which a line break would hide.
UNBREAKABLE = re.compile(
    r"`[^`]{1,500}`|--[a-z-]+ \w\S*"
    r'|(?<=\s") {1,80}| {1,80}(?="(?![^\s;,:)]))| {2,80}(?=[^"]{1,500}"(?![^\s;,:)]))'
)


class PlainConsole(Console):
    """A rich console that does not interpret markup or emoji codes and does not highlight."""

    def __init__(self, stream: TextIO, width: int | None) -> None:
        super().__init__(file=stream, width=width, highlight=False, markup=False, emoji=False)

    def _render_buffer(self, buffer: Iterable[Segment]) -> str:
        """Escape the output after layout. This is the last point at which text and styles are separate."""
        segments = (
            Segment(text if control else "\n".join(map(replace_controls, text.split("\n"))), style, control)
            for text, style, control in buffer
        )
        return escape_workflow_commands(super()._render_buffer(segments))

    def on_broken_pipe(self) -> None:
        """Re-raise the error. Rich's default exits with status 1, which would signal a violation."""
        raise  # noqa: PLE0704 - rich calls this while it handles the BrokenPipeError


def create_console(stream: TextIO, width: int | None = None) -> Console:
    """Create a console on ``stream``, by default as wide as the terminal or `PIPE_WIDTH`."""
    if width is None and not stream.isatty() and not os.environ.get("COLUMNS", "").isdigit():
        width = PIPE_WIDTH
    console = PlainConsole(stream, width)
    return console if console.width >= MIN_WIDTH else PlainConsole(stream, MIN_WIDTH)


def wrap_text(console: Console, text: Text, width: int) -> list[Text]:
    """Wrap ``text`` to ``width`` cells. A command in backticks stays on one line, even if that line is too long."""
    # Sanitized text has no NUL, so NUL can stand for a space that must not break.
    masked = text.copy()
    masked.plain = UNBREAKABLE.sub(lambda span: span[0].replace(" ", "\0"), text.plain)
    if masked.plain == text.plain:
        return list(text.wrap(console, width)) or [text]
    offsets, used = [], 0
    for word in re.finditer(r" *[^ ]+ *", masked.plain):
        spelling = word[0].replace("\0", " ")
        if used and used + cell_len(spelling.rstrip()) > width:
            offsets.append(word.start())
            used = 0
        used += cell_len(spelling)
    return list(text.divide(offsets))


def print_wrapped(console: Console, text: Text, *, indent: int = 2, hanging: int = 0) -> None:
    """Print ``text`` wrapped to the console. Continuation lines are indented by ``hanging`` more columns."""
    text.plain = sanitize_line(text.plain, MAX_TEXT_LENGTH)
    for i, line in enumerate(wrap_text(console, text, console.width - indent - hanging)):
        line.rstrip()
        console.print(Text(" " * (indent + hanging * (i > 0))).append_text(line), soft_wrap=True)


def print_with_prefix(console: Console, prefix: Text, text: Text) -> None:
    """Print ``prefix`` and ``text``, aligning continuation lines with ``text`` unless the prefix is very wide."""
    prefix.plain = sanitize_line(prefix.plain)
    column = prefix.cell_len if prefix.cell_len < console.width // 2 else 4
    text.plain = sanitize_line(text.plain, MAX_TEXT_LENGTH)
    first = wrap_text(console, text, max(console.width - prefix.cell_len - 2, 1))[0]
    rest = text[len(first) :]
    continuation = wrap_text(
        console, rest[1:] if rest.plain.startswith(" ") else rest, console.width - column - 2
    )
    for line in (prefix + first, *(Text(" " * column) + line for line in continuation if line)):
        line.rstrip()
        console.print(Text("  ").append_text(line), soft_wrap=True)


def print_labelled(console: Console, label: str, text: Text, label_width: int = 0) -> None:
    """Print ``label: text``, with ``text`` in a column after labels of up to ``label_width`` characters."""
    style = "yellow" if label in QUALIFICATIONS else "dim"
    print_with_prefix(console, Text.assemble((f"{label + ':':<{label_width + 1}} ", style)), text)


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
    line.stylize_before(line.style)  # `render` ignores the style of a text without spans
    # Segments skip rich's layout, which would take most of the time of a long timeline.
    console.print(Segments(line.render(console, end="\n")), crop=False)


def print_heading(console: Console, title: str, explanation: str = "") -> None:
    """Print a blank line and a section heading."""
    console.print()
    line = Text(title, style="bold")
    if explanation:
        line.append(f"  {explanation}", style="not bold dim")
    print_wrapped(console, line, indent=0, hanging=2)
