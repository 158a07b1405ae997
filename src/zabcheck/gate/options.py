"""The valid keys and value types of gate tables, derived from the parsers of their commands.

Values are described in JSON Schema. The gate checks only their types and leaves further validation to the parsers.
"""

from typing import TYPE_CHECKING, Any

from zabcheck.argument_types import (
    MAX_INTEGER,
    MEMORY_PATTERN,
    IntegerParser,
    parse_memory,
    parse_seconds,
    parse_server_ids,
)
from zabcheck.cli.checking import check, simulate
from zabcheck.cli.validation import validate
from zabcheck.cli.validation.model_trace import parse_skew
from zabcheck.model import shipped
from zabcheck.option_parsing import REPORTING_OPTIONS

if TYPE_CHECKING:
    import argparse

    from zabcheck.checker.dsl.model import Model

PARSERS = {"check": check.build_parser, "simulate": simulate.build_parser, "validate": validate.build_parser}
SUBJECT_KEYS = {
    "check": "model",
    "simulate": "model",
    "validate": "recordings",
}  # the keys that hold each command's positional argument

# Options that the gate controls and tables may not set, by argparse destination.
RESERVED_OPTIONS = {*REPORTING_OPTIONS, "help", "each", "follow"}
# These need --follow. They are not reserved, because a model's scope may use their names.
FOLLOW_OPTIONS = {"jsonl", "silence"}
# These select or record a single walk. A model's scope may use their names in other tables.
SINGLE_WALK_OPTIONS = {"walk", "record"}

# Each JSON Schema type with its Python types and its description in error messages.
JSON_TYPES: dict[str, tuple[type | tuple[type, ...], str]] = {
    "boolean": (bool, "true or false"),
    "integer": (int, "an integer"),
    "number": ((int, float), "a number"),
    "string": (str, "a string"),
}


def get_reserved_options(command: str) -> set[str]:
    """Return the options that a ``command`` table may not set, by argparse destination."""
    return RESERVED_OPTIONS | SINGLE_WALK_OPTIONS if command == "simulate" else RESERVED_OPTIONS


def collect_options(command: str, model: Model[Any] | None = None) -> dict[str, argparse.Action]:
    """Return the options of ``command`` by table key, including the scope options of ``model``."""
    parser = PARSERS[command]()
    if model is not None:
        parser.add_scope_options(model)
    return {
        name.removeprefix("--"): action
        for action in parser.option_actions
        for name in action.option_strings
        if action.dest not in get_reserved_options(command) | FOLLOW_OPTIONS
    }


def collect_suite_options() -> dict[str, argparse.Action]:
    """Return the options of a ``[[check]]`` table without a model, which runs the standard suite."""
    return collect_options("check") | {"release": collect_options("check", shipped("zookeeper"))["release"]}


def is_repeatable(option: argparse.Action) -> bool:
    """Return whether ``option`` accumulates values when it is given several times."""
    return isinstance(option.default, list)


def build_value_schema(option: argparse.Action) -> dict[str, Any]:
    """Return the JSON Schema of a single value of ``option``."""
    if option.nargs == 0:
        return {"type": "boolean"}
    if option.choices:
        return {"type": "string", "enum": list(option.choices)}
    if isinstance(option.type, IntegerParser):
        maximum = {} if option.type.maximum == MAX_INTEGER else {"maximum": option.type.maximum}
        return {"type": "integer", "minimum": option.type.minimum, **maximum}
    if option.type is parse_seconds:
        return {"type": "number", "exclusiveMinimum": 0}
    if option.type is parse_server_ids:
        return {"type": "integer", "minimum": 0}
    if option.type is parse_skew:
        return {"type": "number", "minimum": 0}
    if option.type is parse_memory:
        return {"type": "string", "pattern": f"^{MEMORY_PATTERN}$"}
    return {"type": "string"}


def has_json_type(value: object, name: str) -> bool:
    """Return whether ``value`` has the JSON Schema type ``name``. Booleans do not count as numbers."""
    return isinstance(value, JSON_TYPES[name][0]) and isinstance(value, bool) == (name == "boolean")
