"""Expands the tables of a gate file into checks. List values form a matrix, with one check per combination."""

import itertools
import math
import re
from collections.abc import Iterable, Iterator
from contextlib import chdir, suppress
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from zabcheck.checker.errors import UsageError
from zabcheck.checker.exploration.problem import MAX_WORKERS
from zabcheck.checker.suggestions import format_suggestion
from zabcheck.checks.suite import make_model_error
from zabcheck.cli.checking import check, simulate
from zabcheck.cli.checking.suite import parse_suite
from zabcheck.cli.options import build_query
from zabcheck.cli.validation import validate
from zabcheck.gate.build_table import list_build_commands
from zabcheck.gate.config import expand_pattern
from zabcheck.gate.expectation import EXPECTATION_PATTERNS, NO_VIOLATION, Expectation, parse_expectation
from zabcheck.gate.former_arguments import translate_command
from zabcheck.gate.options import (
    JSON_TYPES,
    PARSERS,
    SINGLE_WALK_OPTIONS,
    SUBJECT_KEYS,
    build_value_schema,
    collect_options,
    collect_suite_options,
    get_reserved_options,
    has_json_type,
    is_repeatable,
)
from zabcheck.gate.process import runs_user_code
from zabcheck.input_limits import GATE_CHECKS
from zabcheck.model import shipped
from zabcheck.model_loader import is_model_path, load_model, resolve_dotted_name
from zabcheck.model_names import require_unambiguous
from zabcheck.traces.ingest.redaction import Redactor

if TYPE_CHECKING:
    import argparse

    from zabcheck.gate.config import GateTable
    from zabcheck.gate.resources import ResourceAllocation


@dataclass(frozen=True)
class GateCheck:
    """One command line that the gate runs, and its expected result."""

    command: tuple[str, ...]  # the arguments of `zabcheck`, except --workers
    expected: Expectation
    line: int  # of the table in the gate file
    workers: int = 1
    memory: int | None = None  # the check's own limit in bytes
    alias: str = ""  # replaces the path of a redacted recording in reports

    @property
    def display_arguments(self) -> tuple[str, ...]:
        """The arguments for reports, with a redacted recording's path replaced by its alias."""
        if not self.alias:
            return self.command
        return (self.command[0], self.alias, *Redactor().redact_arguments(self.command[2:]))

    @property
    def title(self) -> str:
        return " ".join(self.display_arguments)

    def format_limit_options(self, allocation: ResourceAllocation) -> tuple[str, ...]:
        """Return the options that limit the command to its allocated workers and memory."""
        if self.command[0] == "bugs":
            return ()
        workers = () if self.command[0] == "validate" else ("--workers", str(allocation.workers))
        # `simulate` has no memory limit.
        return (
            workers
            if self.memory or self.command[0] == "simulate"
            else (*workers, "--max-memory", str(allocation.memory))
        )


def expand_tables(tables: Iterable[GateTable], memory: int) -> list[GateCheck]:
    """Return all checks in file order. Raise `UsageError` for invalid options or a limit above ``memory`` bytes."""
    tables = list(tables)
    _require_bounded_matrix(tables)
    checks = [check for table in tables for check in _expand_table(table, memory)]
    redacted = dict.fromkeys(check.command[1] for check in checks if "--redact" in check.command)
    aliases = {recording: f"recording-{number}" for number, recording in enumerate(redacted, 1)}
    return [
        replace(check, alias=aliases.get(check.command[1], "")) if check.command[0] == "validate" else check
        for check in checks
    ]


def _require_bounded_matrix(tables: Iterable[GateTable]) -> None:
    """Count the checks without building them, and raise `UsageError` at the table that passes the limit."""
    total = 0
    for table in tables:
        total += _count_checks(table)
        if total > GATE_CHECKS.maximum:
            raise table.make_error(
                None,
                GATE_CHECKS.describe_excess("with this table, the file"),
                "each combination of list values is one check; use shorter lists or several gate files",
            )


def _count_checks(table: GateTable) -> int:
    """Return the number of checks in a table, or any number above the limit."""
    count = 0
    with suppress(KeyError, UsageError):  # reported, in file order, when the table is expanded
        if table.command == "bugs":
            return len(list_build_commands(table))
        subject_key = SUBJECT_KEYS[table.command]
        options = (key for key in table.values if key not in (subject_key, "expect"))
        combinations = math.prod(len(table.list_values(key)) for key in options)
        for _ in _expand_subjects(table, subject_key):
            count += combinations
            if count > GATE_CHECKS.maximum:
                break
    return count


def _read_expectation(table: GateTable) -> Expectation:
    try:
        return parse_expectation(table.command, table.values.get("expect", NO_VIOLATION))
    except UsageError as error:
        raise table.make_error("expect", error.message, error.hint) from None


def _expand_table(table: GateTable, memory: int) -> Iterator[GateCheck]:
    """Yield a validated check for each combination of the table's subjects and option values."""
    if table.command == "bugs":
        for build_command in list_build_commands(table):
            # Takes all workers and so runs alone: concurrent ensembles could choose the same free ports.
            yield GateCheck(build_command, _read_expectation(table), table.line, MAX_WORKERS)
        return
    _require_unambiguous_models(table)
    subject_key = SUBJECT_KEYS[table.command]
    if table.command == "check":
        _reject_walks(table)
    for key in (subject_key, "expect", *["walks"] * (table.command == "simulate")):
        if key not in table.values:
            _report_missing_key(table, key)
    expected = _read_expectation(table)
    if expected.name and table.command == "check" and subject_key not in table.values:
        raise table.make_error(
            "expect", 'the standard suite can only expect "holds"', 'add a line such as model = "failover"'
        )
    keys = [key for key in table.values if key not in (subject_key, "expect")]
    for subject in _expand_subjects(table, subject_key):
        options = _load_options(table, subject)
        choices = [list(_expand_option(table, key, options)) for key in keys]
        for combination in itertools.product(*choices):
            arguments = dict(zip(keys, combination, strict=True))
            worker_arguments = arguments.pop("workers", ())
            command: tuple[str, ...] = (
                table.command,
                *([] if subject is None else [subject]),
                *itertools.chain(*arguments.values()),
                *expected.arguments,
            )
            if not runs_user_code(command):  # only the check's own process loads a user's model
                command = translate_command(command)
            parsed = _parse_command(table, (*command, *worker_arguments), expected)
            max_memory = getattr(parsed, "max_memory", None)
            if max_memory and max_memory > memory:
                raise table.make_error(
                    "max-memory",
                    f"exceeds the gate's total limit of {memory >> 20}M",
                    "lower this value, or raise the total with `zabcheck gate --max-memory SIZE`",
                )
            workers = getattr(parsed, "workers", None) or 1
            yield GateCheck(command, expected, table.line, workers, max_memory)


def _require_unambiguous_models(table: GateTable) -> None:
    for model in table.list_values("model") if "model" in table.values else ():
        try:
            require_unambiguous(model, table.path.parent)
        except UsageError as error:
            raise table.make_error("model", error.message, error.hint) from None


def _reject_walks(table: GateTable) -> None:
    """Raise `UsageError` if a ``[[check]]`` table asks for walks. A user's model may have a bound of that name."""
    models = _expand_subjects(table, "model")
    if "walks" in table.values and not (
        "expect" in table.values and all(map(is_model_path, map(str, models)))
    ):
        raise table.make_error(
            "walks",
            "[[check]] searches exhaustively, and takes no random walks",
            f'start the table with [[simulate]], which expects "{NO_VIOLATION}" by default',
        )


def _report_missing_key(table: GateTable, key: str) -> None:
    """Raise `UsageError` if the table has a misspelling of ``key``, or needs that key."""
    for other in table.values.keys() - collect_options(table.command):
        if suggestion := format_suggestion(other, [key]):
            raise table.make_error(other, "unknown key", suggestion)
    examples = {"recordings": '"recordings/*"', "walks": "500"}
    if table.command != "simulate":
        examples["expect"] = f'"{next(iter(EXPECTATION_PATTERNS[table.command]))}"'
    if key in examples:
        raise table.make_error(
            None,
            f"[[{table.command}]] is missing the key '{key}'",
            f"add a line such as {key} = {examples[key]}",
        )


def _expand_subjects(table: GateTable, key: str) -> Iterator[str | None]:
    """Yield the table's models, or the recordings that its glob patterns match. ``None`` stands for no model."""
    if key == "model" and key not in table.values:
        yield None
        return
    for value in table.list_values(key):
        if not isinstance(value, str):
            raise table.make_error(key, f"expected a string or a list of strings, got {value!r}")
        if key == "model":
            yield resolve_dotted_name(value, table.path.parent)
            continue
        matched = expand_pattern(value, table.path.parent)
        if not matched:
            pattern = "the pattern" if table.values.get("redact") else f"'{value}'"
            raise table.make_error(
                key, f"no path matches {pattern}", "patterns are relative to the gate file"
            )
        yield from matched


def _load_options(table: GateTable, subject: str | None) -> dict[str, argparse.Action]:
    """Return the options that are valid for ``subject``, by key.

    A user's model is loaded only in the check's own process, so its scope options are not included.
    """
    if subject is None:
        is_suite = table.command == "check"
        return collect_suite_options() if is_suite else collect_options("simulate", shipped("zookeeper"))
    try:
        return collect_options(
            table.command,
            None if table.command == "validate" or is_model_path(subject) else load_model(subject),
        )
    except UsageError as error:
        raise table.make_error("model", error.message, error.hint) from None


def _expand_option(
    table: GateTable, key: str, options: dict[str, argparse.Action]
) -> Iterator[tuple[str, ...]]:
    """Yield the command-line arguments for each matrix value of ``key``. A nested list repeats the option."""
    if key.replace("-", "_") in get_reserved_options(table.command):
        reason = (
            "it applies to a single walk"
            if key in SINGLE_WALK_OPTIONS
            else "the gate validates each recording once and writes the reports itself"
        )
        raise table.make_error(key, "this option is not allowed in a gate file", f"remove the key; {reason}")
    option = options.get(key)
    types = (build_value_schema(option)["type"],) if option else tuple(JSON_TYPES)
    for choice in table.list_values(key):
        is_repeated = isinstance(choice, list) and (option is None or is_repeatable(option))
        arguments: list[str] = []
        for value in choice if is_repeated else [choice]:
            if not any(has_json_type(value, name) for name in types):
                expected_types = " or ".join(JSON_TYPES[name][1] for name in types)
                raise table.make_error(key, f"expected {expected_types} (or a list of these), got {value!r}")
            if key == "jvm-flags":  # argparse would take a separate value for an option
                arguments.append(f"--{key}={value}")
            elif value is not False:
                arguments += [f"--{key}"] if value is True else [f"--{key}", str(value)]
        yield tuple(arguments)


def _parse_command(table: GateTable, command: tuple[str, ...], expected: Expectation) -> argparse.Namespace:
    """Parse a check with the command's own parser, and attribute any usage error to a key of the table."""
    arguments = command[1:]
    try:
        with chdir(table.path.parent):
            if table.command == "validate":
                return validate.parse_without_user_code(arguments)
            if "model" in table.values and is_model_path(arguments[0]):
                return PARSERS[table.command]().parse_known_args(arguments)[0]
            if table.command == "simulate":
                return simulate.parse_query(arguments)[0]
            if "model" not in table.values:
                parsed, queries = parse_suite(check.build_parser(), arguments)
                if not queries:  # the list of a release's bugs never passes
                    raise make_model_error("--quorum")
                return parsed
            model, parsed = check.build_parser().parse_and_load_model(arguments)
            build_query(model, parsed)
            return parsed
    except UsageError as error:
        message = error.message
        matches = {key: re.search(rf"--{re.escape(key)}(?![\w-])", message) for key in table.values}
        positions = {key: match.start() for key, match in matches.items() if match}
        # Blame the first option in the message; later ones are spelling suggestions.
        key = min(positions, key=positions.__getitem__, default=None)
        if key is None and expected.name and expected.name in message:
            key = "expect"
        hint = error.hint.replace("'--", "'")  # a suggested key has no leading dashes
        raise table.make_error(key, message.removeprefix(f"--{key}: "), hint) from None
