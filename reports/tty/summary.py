"""The default output of every command: about ten lines, never truncated, in a fixed order.

The order is verdict, details, body, caveats, statistics, and suggested commands. ``--verbose`` prints more;
``--quiet`` prints only the verdict line.
"""

import io
import re
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple

from rich.cells import cell_len
from rich.text import Text

from zabcheck.checker.diagnostics import StopCause, StopReason
from zabcheck.reports.text.job_log import escape_line
from zabcheck.reports.text.sanitize import replace_controls
from zabcheck.reports.tty.console import VERDICT_STYLES, create_console, print_labelled, print_wrapped

if TYPE_CHECKING:
    from rich.console import Console

ROWS, COLUMNS = 24, 80  # of the terminal that a summary should fit
MAX_COMMAND_LENGTH = 1 << 17  # Linux passes no longer argument to a program
# A shell word, or an option with its value. `shlex.join` quotes with both kinds of quotation marks.
_SHELL_WORD = r"""(?:'[^']*'|"[^"]*"|\S)+"""
_COMMAND_PART = re.compile(rf"--[a-z-]+ (?!-){_SHELL_WORD}|{_SHELL_WORD}")


class Field(NamedTuple):
    """A labelled line of output, such as ``Bounds: 3 servers``."""

    label: str
    text: str

    def __str__(self) -> str:
        return f"{self.label}: {self.text}"


def label_warnings(warnings: Iterable[str]) -> tuple[Field, ...]:
    """Return a labelled line for each warning."""
    return tuple(Field("Warning", warning) for warning in warnings)


@dataclass(frozen=True)
class Summary:
    """The default terminal output of a command. Empty parts are omitted."""

    verdict: str  # the first word of the output, which scripts parse
    headline: str  # the subject, and the harm found or the properties that hold
    details: tuple[Field, ...] = ()  # such as the matching known bug and its fix
    print_body: Callable[[Console], None] | None = None  # such as the counterexample
    caveats: tuple[Field, ...] = ()  # unchecked or undecided items, with the options that check them
    statistics: Field | None = None
    next_commands: tuple[tuple[str, str], ...] = ()  # label and command line
    warnings: tuple[str, ...] = ()  # go to standard error if only the verdict line or a report is printed
    label_width: int = 0  # at least; aligns the labelled lines with those of the body

    @property
    def verdict_line(self) -> str:
        """The verdict and headline on one line, as ``--quiet`` prints them."""
        return replace_controls(f"{self.verdict}: {self.headline}")


def describe_incomplete(subject: str, not_found: str, reason: StopReason | str) -> str:
    """Return the headline of a search that stopped early: ``{subject}: {not_found}, but {reason}``."""
    # A simulation's reason also counts its walks, so it is printed in full.
    is_interrupted = reason == StopReason(StopCause.INTERRUPTED)
    return f"{subject}: {not_found}, but {'the search was interrupted' if is_interrupted else reason}"


def print_summary(console: Console, summary: Summary) -> None:
    """Print ``summary`` with the text of all its labelled lines in one column."""
    closing = (*summary.caveats, *filter(None, [summary.statistics]))
    width = max(summary.label_width, _measure_labels((*summary.details, *closing, *summary.next_commands)))
    print_verdict(console, summary)
    print_fields(console, summary.details, width)
    if summary.print_body:
        summary.print_body(console)
    print_fields(console, closing, width)
    print_next_commands(console, summary.next_commands, width)


def choose_layout(layouts: Iterable[Summary]) -> Summary:
    """Return the first summary that fits the terminal, or else the last."""
    for layout in layouts:
        print_summary(create_console(stream := io.StringIO(), COLUMNS), layout)
        if sum(-(-len(line) // COLUMNS) or 1 for line in stream.getvalue().splitlines()) <= ROWS:
            break
    return layout


def print_fields(console: Console, fields: Sequence[Field], label_width: int = 0) -> None:
    """Print labelled lines, padding the labels to the longest one or to ``label_width``."""
    label_width = max(label_width, _measure_labels(fields))
    for field in fields:
        print_labelled(console, field.label, Text(field.text), label_width)


def print_next_commands(console: Console, commands: Sequence[tuple[str, str]], label_width: int = 0) -> None:
    """Print each command after its label. Omit commands that are too long, or that sanitizing would alter."""
    printable = [
        (label, command)
        for label, command in commands
        if len(command) <= MAX_COMMAND_LENGTH and escape_line(replace_controls(command)) == command
    ]
    label_width = max(label_width, _measure_labels(printable))
    for label, command in printable:
        prefix = f"  {label + ':':<{label_width + 1}} "
        # A terminal would break a long line inside a word. In a log, one line is easier to search and copy.
        text = _wrap_command(command, len(prefix), console.width) if console.is_terminal else command
        console.print(Text(prefix, style="dim").append(text, style="not dim"), soft_wrap=True)


def _wrap_command(command: str, column: int, width: int) -> str:
    """Break a command that starts in ``column`` between its words, with the shell's line continuation."""
    first, *parts = _COMMAND_PART.findall(command) or [""]
    lines = [" " * column + first]
    for left, part in zip(range(len(parts), 0, -1), parts, strict=True):
        continued = " " * (column + 2) + part
        # The console would escape a line that starts like a workflow command.
        if cell_len(f"{lines[-1]} {part}") + 2 * (left > 1) <= width or escape_line(continued) != continued:
            lines[-1] += f" {part}"
        else:
            lines.append(continued)
    return " \\\n".join(lines)[column:]


def _measure_labels(lines: Sequence[tuple[str, str]]) -> int:
    return max((len(line[0]) for line in lines), default=0)


def print_verdict(console: Console, summary: Summary) -> None:
    """Print the coloured verdict and the headline."""
    style = VERDICT_STYLES.get(summary.verdict) or VERDICT_STYLES[summary.verdict.rpartition(" ")[2]]
    line = Text().append(summary.verdict, style=style).append(f": {summary.headline}", style="bold")
    # The hanging indent also narrows the first line.
    print_wrapped(console, line, indent=0, hanging=2 if line.cell_len > console.width else 0)
