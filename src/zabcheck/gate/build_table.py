"""The ``[[bugs]]`` table of a gate file, which tests ZooKeeper builds for known bugs."""

from contextlib import chdir
from pathlib import Path
from typing import TYPE_CHECKING, Any

from zabcheck.checker.errors import UsageError
from zabcheck.checker.suggestions import format_suggestion
from zabcheck.cli.checking.bugs import select_schedules
from zabcheck.implementation.local.jars import find_server_jar

if TYPE_CHECKING:
    from zabcheck.gate.config import GateTable

KEYS = ("jars", "bug", "expect")


def list_build_commands(table: GateTable) -> list[tuple[str, ...]]:
    """Return one command line for each build and bug of the table. Without ``bug``, all testable bugs are used."""
    for key in table.values:
        if key not in KEYS:
            raise table.make_error(
                key, "unknown key", format_suggestion(key, KEYS) or f"use {', '.join(KEYS)}"
            )
    for key, example in (("jars", "zookeeper-server/target"), ("expect", "not reproduced")):
        if key not in table.values:
            raise table.make_error(
                None, f"[[bugs]] is missing the key '{key}'", f'add a line such as {key} = "{example}"'
            )
    bugs = _resolve_bugs(table)
    return [("bugs", "--jars", jars, bug) for jars in _list_jar_dirs(table) for bug in bugs]


def _resolve_bugs(table: GateTable) -> list[str]:
    names = (
        _list_typed_values(table, "bug", (str, int), "a bug name or number") if "bug" in table.values else []
    )
    try:
        return list(dict.fromkeys(schedule.bug for schedule in select_schedules(list(map(str, names)))))
    except UsageError as error:
        raise table.make_error("bug", error.message, error.hint) from None


def _list_jar_dirs(table: GateTable) -> list[str]:
    """Return the table's directories. A wrong one is reported here once, and not by the check of every bug."""
    names = list(dict.fromkeys(_list_typed_values(table, "jars", (str,), "a directory name")))
    try:
        with chdir(table.path.parent):
            for name in names:
                find_server_jar(Path(name))
    except UsageError as error:
        raise table.make_error("jars", error.message, error.hint) from None
    return names


def _list_typed_values(table: GateTable, key: str, types: tuple[type, ...], expected: str) -> list[Any]:
    values = table.list_values(key)
    for value in values:
        if type(value) not in types or value == "":
            raise table.make_error(key, f"expected {expected} (or a list of these), got {value!r}")
    return values
