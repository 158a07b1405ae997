"""The checks that a gate file describes: its tables, multiplied."""

from __future__ import annotations

import glob
import itertools
import re
from contextlib import chdir
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any

from zabcheck.checker.errors import UsageError
from zabcheck.checker.suggestions import suggest_name
from zabcheck.cli.checking import check
from zabcheck.cli.options import build_query
from zabcheck.cli.validation import validate
from zabcheck.gate.expectation import Expectation, parse_expectation
from zabcheck.gate.options import (
    JSON_TYPES,
    RESERVED_OPTIONS,
    SUBJECT_KEYS,
    build_value_schema,
    collect_options,
    has_json_type,
    is_repeatable,
)
from zabcheck.model_loader import is_model_path, load_model, resolve_dotted_name

if TYPE_CHECKING:
    import argparse
    from collections.abc import Iterable, Iterator

    from zabcheck.gate.config import GateTable
    from zabcheck.gate.resources import Allocation


@dataclass(frozen=True)
class GateCheck:
    """One question, and what is expected."""

    command: tuple[str, ...]
    """the arguments of ``zabcheck``, without options that only say how to search"""
    expected: Expectation
    line: int
    """of the table in the file"""
    workers: int = 1
    memory: int | None = None
    """its own limit, if it has one"""
    alias: str = ""
    """the name of a recording that is not to be told"""

    @property
    def display_arguments(self) -> tuple[str, ...]:
        """The arguments, as they may be told."""
        command, subject, *rest = self.command
        return (command, self.alias or subject, *rest)

    @property
    def title(self) -> str:
        """The command in a line."""
        return " ".join(self.display_arguments)

    def format_limit_options(self, part: Allocation) -> tuple[str, ...]:
        """The options that keep the command within its part of the pool."""
        workers = ("--workers", str(part.workers)) if self.command[0] == "check" else ()
        return workers if self.memory else (*workers, "--max-memory", str(part.memory))


def expand_tables(tables: Iterable[GateTable], memory: int) -> list[GateCheck]:
    """All checks, in the order of the file; each can be asked, as far as is known, and within so much memory."""
    found = [check for table in tables for check in _expand_table(table, memory)]
    redacted = dict.fromkeys(check.command[1] for check in found if "--redact" in check.command)
    aliases = {recording: f"recording-{number}" for number, recording in enumerate(redacted, 1)}
    return [replace(check, alias=aliases.get(check.command[1], "")) for check in found]


def _expand_table(table: GateTable, memory: int) -> Iterator[GateCheck]:
    subject = SUBJECT_KEYS[table.command]
    for key in (subject, "expect"):
        if key not in table.values:
            raise _make_missing_key_error(table, key)
    try:
        expected = parse_expectation(table.command, table.values["expect"])
    except UsageError as error:
        raise table.make_error("expect", str(error)) from None
    keys = [key for key in table.values if key not in (subject, "expect")]
    for what in _expand_subjects(table, subject):
        known = _load_options(table, what)
        choices = [list(_expand_option(table, key, known)) for key in keys]
        for chosen in itertools.product(*choices):
            words = dict(zip(keys, chosen, strict=True))
            how = words.pop("workers", ())
            command = (table.command, what, *itertools.chain(*words.values()), *expected.arguments)
            parsed = _parse_command(table, (*command, *how), expected)
            if parsed.max_memory and parsed.max_memory > memory:
                raise table.make_error("max-memory", f"more than the gate may use, which is {memory >> 20}M")
            workers = getattr(parsed, "workers", None) or 1
            yield GateCheck(command, expected, table.line, workers, parsed.max_memory)


def _make_missing_key_error(table: GateTable, key: str) -> UsageError:
    """A complaint that a table lacks a key, or about the mistyped one that it has instead."""
    for other in table.values.keys() - collect_options(table.command):
        if guess := suggest_name(other, [key]):
            return table.make_error(other, f"unknown key{guess}")
    return table.make_error(None, f"[[{table.command}]] has no {key}")


def _list_values(table: GateTable, key: str) -> list[Any]:
    """The values that the value of a key multiplies into."""
    given = table.values[key]
    if given == []:
        raise table.make_error(key, "an empty list asks nothing")
    return given if isinstance(given, list) else [given]


def _expand_subjects(table: GateTable, key: str) -> Iterator[str]:
    """The models; or the recordings, which are the paths that patterns match."""
    for given in _list_values(table, key):
        if not isinstance(given, str):
            raise table.make_error(key, f"a text is expected, or a list of them, not {given!r}")
        if key == "model":
            yield resolve_dotted_name(given, table.path.parent)
            continue
        matched = sorted(glob.glob(given, root_dir=table.path.parent))  # noqa: PTH207 - it may be absolute
        if not matched:
            raise table.make_error(key, f"nothing matches {given}")
        yield from matched


def _load_options(table: GateTable, what: str) -> dict[str, argparse.Action]:
    """The options that are known; of a model in a file, which its own process alone loads, not those of its scope."""
    try:
        return collect_options(
            table.command, None if table.command == "validate" or is_model_path(what) else load_model(what)
        )
    except UsageError as error:
        raise table.make_error("model", str(error)) from None


def _expand_option(
    table: GateTable, key: str, known: dict[str, argparse.Action]
) -> Iterator[tuple[str, ...]]:
    """The words of a command line for each value of a key; an inner list is an option given several times."""
    if key.replace("-", "_") in RESERVED_OPTIONS:
        why = "a gate says what is expected, takes each recording by itself, and writes the reports"
        raise table.make_error(key, why)
    option = known.get(key)
    types = (build_value_schema(option)["type"],) if option else tuple(JSON_TYPES)
    for choice in _list_values(table, key):
        several = isinstance(choice, list) and (option is None or is_repeatable(option))
        words: list[str] = []
        for each in choice if several else [choice]:
            if not any(has_json_type(each, name) for name in types):
                what = " or ".join(JSON_TYPES[name][1] for name in types)
                raise table.make_error(key, f"{what} is expected, or a list of such, not {each!r}")
            if each is not False:
                words += [f"--{key}"] if each is True else [f"--{key}", str(each)]
        yield tuple(words)


def _parse_command(table: GateTable, command: tuple[str, ...], expected: Expectation) -> argparse.Namespace:
    """The command line, as the command understands it; what it would refuse is a mistake in the file."""
    words = command[1:]
    try:
        with chdir(table.path.parent):
            if table.command == "validate":
                return validate.build_parser().parse(words)
            if is_model_path(words[0]):
                return check.build_parser().parse_known_args(words)[0]
            model, parsed = check.build_parser().parse_and_load_model(words)
            build_query(model, parsed)
            return parsed
    except UsageError as error:
        said = str(error)
        named = {key: re.search(rf"--{re.escape(key)}(?![\w-])", said) for key in table.values}
        places = {key: found.start() for key, found in named.items() if found}
        # the first that is named: what comes later is a guess at what was meant
        key = min(places, key=places.__getitem__, default=None)
        if key is None and expected.name and expected.name in said:
            key = "expect"
        raise table.make_error(key, said) from None
