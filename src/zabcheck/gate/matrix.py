"""The checks that a gate file describes: its tables, multiplied."""

from __future__ import annotations

import glob
import itertools
import re
from contextlib import chdir
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any

from zabcheck.checker.errors import UsageError
from zabcheck.checker.suggestions import closest
from zabcheck.cli.checking import check
from zabcheck.cli.options import question
from zabcheck.cli.validation import validate
from zabcheck.gate.expectation import Expectation, expectation
from zabcheck.gate.options import NOT_OF_CHECKS, SUBJECTS, TYPES, is_of_type, is_repeatable, options, value
from zabcheck.model_loader import is_path, load, spelled

if TYPE_CHECKING:
    import argparse
    from collections.abc import Iterable, Iterator

    from zabcheck.gate.config import Table
    from zabcheck.gate.resources import Part


@dataclass(frozen=True)
class Check:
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
    def words(self) -> tuple[str, ...]:
        """The arguments, as they may be told."""
        command, subject, *rest = self.command
        return (command, self.alias or subject, *rest)

    @property
    def title(self) -> str:
        """The command in a line."""
        return " ".join(self.words)

    def limited(self, part: Part) -> tuple[str, ...]:
        """The options that keep the command within its part of the pool."""
        workers = ("--workers", str(part.workers)) if self.command[0] == "check" else ()
        return workers if self.memory else (*workers, "--max-memory", str(part.memory))


def checks(tables: Iterable[Table], memory: int) -> list[Check]:
    """All checks, in the order of the file; each can be asked, as far as is known, and within so much memory."""
    found = [check for table in tables for check in _checks_of(table, memory)]
    redacted = dict.fromkeys(check.command[1] for check in found if "--redact" in check.command)
    aliases = {recording: f"recording-{number}" for number, recording in enumerate(redacted, 1)}
    return [replace(check, alias=aliases.get(check.command[1], "")) for check in found]


def _checks_of(table: Table, memory: int) -> Iterator[Check]:
    subject = SUBJECTS[table.command]
    for key in (subject, "expect"):
        if key not in table.values:
            raise _missing(table, key)
    try:
        expected = expectation(table.command, table.values["expect"])
    except UsageError as error:
        raise table.mistake("expect", str(error)) from None
    keys = [key for key in table.values if key not in (subject, "expect")]
    for what in _subjects(table, subject):
        known = _options(table, what)
        choices = [list(_choices(table, key, known)) for key in keys]
        for chosen in itertools.product(*choices):
            words = dict(zip(keys, chosen, strict=True))
            how = words.pop("workers", ())
            command = (table.command, what, *itertools.chain(*words.values()), *expected.arguments)
            parsed = _parsed(table, (*command, *how), expected)
            if parsed.max_memory and parsed.max_memory > memory:
                raise table.mistake("max-memory", f"more than the gate may use, which is {memory >> 20}M")
            workers = getattr(parsed, "workers", None) or 1
            yield Check(command, expected, table.line, workers, parsed.max_memory)


def _missing(table: Table, key: str) -> UsageError:
    """A complaint that a table lacks a key, or about the mistyped one that it has instead."""
    for other in table.values.keys() - options(table.command):
        if guess := closest(other, [key]):
            return table.mistake(other, f"unknown key{guess}")
    return table.mistake(None, f"[[{table.command}]] has no {key}")


def _each(table: Table, key: str) -> list[Any]:
    """The values that the value of a key multiplies into."""
    given = table.values[key]
    if given == []:
        raise table.mistake(key, "an empty list asks nothing")
    return given if isinstance(given, list) else [given]


def _subjects(table: Table, key: str) -> Iterator[str]:
    """The models; or the recordings, which are the paths that patterns match."""
    for given in _each(table, key):
        if not isinstance(given, str):
            raise table.mistake(key, f"a text is expected, or a list of them, not {given!r}")
        if key == "model":
            yield spelled(given, table.path.parent)
            continue
        matched = sorted(glob.glob(given, root_dir=table.path.parent))  # noqa: PTH207 - it may be absolute
        if not matched:
            raise table.mistake(key, f"nothing matches {given}")
        yield from matched


def _options(table: Table, what: str) -> dict[str, argparse.Action]:
    """The options that are known; of a model in a file, which its own process alone loads, not those of its scope."""
    try:
        return options(table.command, None if table.command == "validate" or is_path(what) else load(what))
    except UsageError as error:
        raise table.mistake("model", str(error)) from None


def _choices(table: Table, key: str, known: dict[str, argparse.Action]) -> Iterator[tuple[str, ...]]:
    """The words of a command line for each value of a key; an inner list is an option given several times."""
    if key.replace("-", "_") in NOT_OF_CHECKS:
        why = "a gate says what is expected, takes each recording by itself, and writes the reports"
        raise table.mistake(key, why)
    option = known.get(key)
    types = (value(option)["type"],) if option else tuple(TYPES)
    for choice in _each(table, key):
        several = isinstance(choice, list) and (option is None or is_repeatable(option))
        words: list[str] = []
        for each in choice if several else [choice]:
            if not any(is_of_type(each, name) for name in types):
                what = " or ".join(TYPES[name][1] for name in types)
                raise table.mistake(key, f"{what} is expected, or a list of such, not {each!r}")
            if each is not False:
                words += [f"--{key}"] if each is True else [f"--{key}", str(each)]
        yield tuple(words)


def _parsed(table: Table, command: tuple[str, ...], expected: Expectation) -> argparse.Namespace:
    """The command line, as the command understands it; what it would refuse is a mistake in the file."""
    words = command[1:]
    try:
        with chdir(table.path.parent):
            if table.command == "validate":
                return validate.parser().read(words)
            if is_path(words[0]):
                return check.parser().parse_known_args(words)[0]
            model, parsed = check.parser().for_model(words)
            question(model, parsed)
            return parsed
    except UsageError as error:
        said = str(error)
        named = {key: re.search(rf"--{re.escape(key)}(?![\w-])", said) for key in table.values}
        places = {key: found.start() for key, found in named.items() if found}
        # the first that is named: what comes later is a guess at what was meant
        key = min(places, key=places.__getitem__, default=None)
        if key is None and expected.name and expected.name in said:
            key = "expect"
        raise table.mistake(key, said) from None
