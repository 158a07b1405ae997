"""Parses the gate file ``zabcheck.toml``, keeping line numbers for error messages."""

import glob
import re
import tomllib
from collections import Counter
from dataclasses import dataclass, field
from shlex import quote
from typing import TYPE_CHECKING, Any

from zabcheck import __version__
from zabcheck.checker.errors import UsageError
from zabcheck.checker.suggestions import format_suggestion
from zabcheck.format_versions import FORMAT_KEY, GATE_FILE, TOOL_KEY, FormatVersionError
from zabcheck.formats.text import decode, refuse_wide_text
from zabcheck.input_limits import GATE_FILE_SIZE, GATE_NESTING

if TYPE_CHECKING:
    from pathlib import Path

COMMANDS = ("check", "simulate", "validate", "bugs")
EVIDENCE_KEY = "evidence"  # the top-level key that names the evidence directory
FORMER_VACUOUS_KEY = "fail-on-vacuous"  # ignored; `--init` wrote it up to release 0.7.0
TABLE_HEADER_PATTERN = re.compile(r"\s*\[\[\s*(\w+)\s*\]\]")
KEY_PATTERN = re.compile(r"\s*\"?([\w-]+)\"?\s*=")
# Only locates a value that is known to be nested too deeply.
DEEP_LINE_PATTERN = re.compile(r"(?:[\[{][^\[\]{}]{0,40}){8}")
_KEY_PART = r"""[ \t]*+(?:[\w-]++|"(?:[^"\\\n]|\\.)*+"|'[^'\n]*+')[ \t]*+"""
LONG_KEY_PATTERN = re.compile(rf"(?:^|[\[{{,])(?:{_KEY_PART}\.){{{GATE_NESTING.maximum}}}", re.MULTILINE)
# No path is longer, and `glob` takes time quadratic in the number of unclosed brackets.
MAX_PATTERN_LENGTH = 4096


@dataclass(frozen=True)
class GateTable:
    """One table of a gate file, such as ``[[check]]``."""

    path: Path  # of the gate file
    command: str
    values: dict[str, Any]
    line: int = 1
    key_lines: dict[str, int] = field(default_factory=dict)

    def make_error(self, key: str | None, message: str, hint: str = "") -> UsageError:
        """Return an error that points at the line of ``key``, or at the table's header."""
        line = self.key_lines.get(key, self.line) if key else self.line
        return UsageError(f"{self.path}:{line}: {f'{key}: ' if key else ''}{message}", hint=hint)

    def list_values(self, key: str) -> list[Any]:
        """Return the matrix values of ``key``: the elements of a list, or else the single value."""
        value = self.values[key]
        if value == []:
            raise self.make_error(key, "an empty list defines no checks", "give at least one value")
        return value if isinstance(value, list) else [value]


@dataclass(frozen=True)
class GateFile:
    """A parsed gate file."""

    tables: list[GateTable]  # in file order
    evidence: str | None  # the evidence directory, relative to the gate file


def read_gate_file(path: Path) -> GateFile:
    """Read and validate a gate file. Every problem raises a `UsageError`, with a line number if the file exists."""
    try:
        text = _read_text(path)
        content = tomllib.loads(text)
        if _is_too_deep(content):
            raise RecursionError  # as `tomllib` does for deeper values
    except RecursionError:
        line_number = next(
            (n for n, line in enumerate(text.splitlines(), 1) if DEEP_LINE_PATTERN.search(line)), 1
        )
        raise UsageError(
            f"{path}:{line_number}: {GATE_NESTING.describe_excess('a value')}",
            hint="an option takes a value, a list of values, or a list of lists",
        ) from None
    except FileNotFoundError:
        command = (
            "zabcheck gate --init"
            if str(path) == "zabcheck.toml"
            else f"zabcheck gate --init {quote(str(path))}"
        )
        raise UsageError(f"gate file {path} does not exist", hint=f"create it with `{command}`") from None
    except tomllib.TOMLDecodeError as error:
        line = re.search(r"at line (\d+)", str(error))
        raise UsageError(
            f"{path}:{line[1] if line else max(text.count(chr(10)), 1)}: invalid TOML: {error}"
        ) from None
    except OSError as error:
        raise UsageError(f"{path}:1: cannot read the gate file: {error.strerror}") from None
    except UnicodeDecodeError:
        raise UsageError(f"{path}:1: the gate file is not UTF-8 text") from None
    except ValueError:  # from `int`, which limits the number of digits
        raise UsageError(f"{path}:1: invalid TOML: a number is too long") from None
    try:
        GATE_FILE.require_supported(content.pop(FORMAT_KEY, None))
    except FormatVersionError as error:
        raise UsageError(f"{path}:{_find_line(FORMAT_KEY, text)}: {error.message}", hint=error.hint) from None
    if not isinstance(content.pop(TOOL_KEY, ""), str):
        raise UsageError(
            f'{path}:{_find_line(TOOL_KEY, text)}: {TOOL_KEY} must be a string, such as "{__version__}"'
        )
    table_lines = _locate_tables(text)
    evidence = content.pop(EVIDENCE_KEY, None)
    if evidence is not None and not (isinstance(evidence, str) and evidence):
        raise UsageError(
            f"{path}:{_find_line(EVIDENCE_KEY, text)}: {EVIDENCE_KEY}: expected a directory name, got {evidence!r}"
        )
    content.pop(FORMER_VACUOUS_KEY, None)
    gate_tables = []
    for name, tables in content.items():
        if name not in COMMANDS:
            kind = "table" if isinstance(tables, (dict, list)) else "key"
            raise UsageError(
                f"{path}:{_find_line(name, text)}: unknown {kind} '{name}'",
                hint=format_suggestion(name, (*COMMANDS, EVIDENCE_KEY, *GATE_FILE.fields))
                or "options belong inside a [[check]], [[simulate]], [[validate]] or [[bugs]] table",
            )
        if not isinstance(tables, list) or not all(isinstance(table, dict) for table in tables):
            raise UsageError(
                f"{path}:{_find_line(name, text)}: '{name}' must be an array of tables",
                hint=f"start each table with [[{name}]], in double brackets",
            )
        gate_tables += [
            GateTable(path, name, values, *table_lines.get((name, occurrence), ()))
            for occurrence, values in enumerate(tables)
        ]
    if not gate_tables:
        raise UsageError(
            f"{path}:1: the gate file has no [[check]], [[simulate]], [[validate]] or [[bugs]] table",
            hint="`zabcheck gate --init example.toml` writes an example",
        )
    return GateFile(sorted(gate_tables, key=lambda table: table.line), evidence)


def _read_text(path: Path) -> str:
    """Read a gate file, which may be a pipe or a device, up to its size limit."""
    with path.open("rb") as file:
        content = file.read(GATE_FILE_SIZE.maximum + 1)
    refuse_wide_text(str(path), content)
    if len(content) > GATE_FILE_SIZE.maximum:
        raise UsageError(
            f"{path}:1: {GATE_FILE_SIZE.describe_excess('the file')}", hint="split it into several gate files"
        )
    text = decode(content, "strict").replace("\r\n", "\n").replace("\r", "\n")
    if LONG_KEY_PATTERN.search(text):  # `tomllib` takes quadratic time and memory for a dotted key
        raise UsageError(f"{path}:1: {GATE_NESTING.describe_excess('a dotted key')}")
    return text


def _is_too_deep(value: object, depth: int = 0) -> bool:
    """Return whether ``value``, which is inside ``depth`` lists and tables, is past the limit on nesting."""
    items = value.values() if isinstance(value, dict) else value if isinstance(value, list) else ()
    return depth > GATE_NESTING.maximum or any(_is_too_deep(item, depth + 1) for item in items)


def _find_line(name: str, text: str) -> int:
    """Return the number of the first line that starts with the key or table ``name``, or 1."""
    pattern = re.compile(rf"\s*+\[*\s*[\"']?{re.escape(name)}\b")
    return next((number for number, line in enumerate(text.splitlines(), 1) if pattern.match(line)), 1)


def _locate_tables(text: str) -> dict[tuple[str, int], tuple[int, dict[str, int]]]:
    """Map each table, by name and occurrence, to its line and the lines of its keys. `tomllib` reports neither."""
    table_lines: dict[tuple[str, int], tuple[int, dict[str, int]]] = {}
    key_lines: dict[str, int] = {}
    occurrences = Counter[str]()
    for number, line in enumerate(text.splitlines(), 1):
        if header := TABLE_HEADER_PATTERN.match(line):
            key_lines = {}
            table_lines[header[1], occurrences[header[1]]] = number, key_lines
            occurrences[header[1]] += 1
        elif key := KEY_PATTERN.match(line):
            key_lines.setdefault(key[1], number)
    return table_lines


def expand_pattern(pattern: str, folder: Path) -> list[str]:
    """Return the sorted matches of a glob pattern, which is absolute or relative to ``folder``."""
    if "\0" in pattern or len(pattern) > MAX_PATTERN_LENGTH:
        return []
    return sorted(glob.glob(pattern, root_dir=folder))  # noqa: PTH207 - it may be absolute
