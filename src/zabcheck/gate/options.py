"""The keys of a table, which are options of its command, and their values: read off the declarations of those.

Values are described in JSON Schema. The gate itself looks at the type alone: the command says the rest, and better.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from zabcheck.argument_types import MAX_INTEGER, MEMORY_PATTERN, IntegerParser, parse_memory, parse_seconds
from zabcheck.cli.checking import check
from zabcheck.cli.validation import validate
from zabcheck.option_parsing import REPORTING_OPTIONS

if TYPE_CHECKING:
    import argparse

    from zabcheck.checker.dsl.model import Model

PARSERS = {"check": check.build_parser, "validate": validate.build_parser}
SUBJECT_KEYS = {"check": "model", "validate": "recordings"}
"""For each command, the key that says what it is asked about."""

RESERVED_OPTIONS = {*REPORTING_OPTIONS, "help", "each", "follow"}
"""The options, as they are parsed, that the gate itself decides."""

JSON_TYPES: dict[str, tuple[type | tuple[type, ...], str]] = {
    "boolean": (bool, "true or false"),
    "integer": (int, "a whole number"),
    "number": ((int, float), "a number"),
    "string": (str, "a text"),
}
"""Types of JSON Schema in Python, and in words."""


def collect_options(command: str, model: Model[Any] | None = None) -> dict[str, argparse.Action]:
    """The options of a command by their keys, with those of the scope of a model."""
    made = PARSERS[command]()
    if model is not None:
        made.add_scope_options(model)
    return {
        name.removeprefix("--"): action
        for action in made.option_actions
        for name in action.option_strings
        if action.dest not in RESERVED_OPTIONS
    }


def is_repeatable(option: argparse.Action) -> bool:
    """True if an option adds to its earlier values."""
    return isinstance(option.default, list)


def build_value_schema(option: argparse.Action) -> dict[str, Any]:
    """The type of one value of an option, in JSON Schema."""
    if option.nargs == 0:
        return {"type": "boolean"}
    if option.choices:
        return {"type": "string", "enum": list(option.choices)}
    if isinstance(option.type, IntegerParser):
        most = {} if option.type.maximum == MAX_INTEGER else {"maximum": option.type.maximum}
        return {"type": "integer", "minimum": option.type.minimum, **most}
    if option.type is parse_seconds:
        return {"type": "number", "exclusiveMinimum": 0}
    if option.type is parse_memory:
        return {"type": "string", "pattern": f"^{MEMORY_PATTERN}$"}
    return {"type": "string"}


def has_json_type(given: object, name: str) -> bool:
    """True if a value has the type of this name; true and false are no numbers."""
    return isinstance(given, JSON_TYPES[name][0]) and isinstance(given, bool) == (name == "boolean")
