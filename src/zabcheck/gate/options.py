"""The keys of a table, which are options of its command, and their values: read off the declarations of those.

Values are described in JSON Schema. The gate itself looks at the type alone: the command says the rest, and better.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from zabcheck.argument_types import LARGEST, MEMORY, memory, seconds, whole
from zabcheck.cli.checking import check
from zabcheck.cli.validation import validate
from zabcheck.option_parsing import REPORTING

if TYPE_CHECKING:
    import argparse

    from zabcheck.checker.dsl.model import Model

PARSERS = {"check": check.parser, "validate": validate.parser}
SUBJECTS = {"check": "model", "validate": "recordings"}
"""For each command, the key that says what it is asked about."""

NOT_OF_CHECKS = {*REPORTING, "help", "each", "follow"}
"""The options, as they are parsed, that the gate itself decides."""

TYPES: dict[str, tuple[type | tuple[type, ...], str]] = {
    "boolean": (bool, "true or false"),
    "integer": (int, "a whole number"),
    "number": ((int, float), "a number"),
    "string": (str, "a text"),
}
"""Types of JSON Schema in Python, and in words."""


def options(command: str, model: Model[Any] | None = None) -> dict[str, argparse.Action]:
    """The options of a command by their keys, with those of the scope of a model."""
    made = PARSERS[command]()
    if model is not None:
        made.add_scope(model)
    return {
        name.removeprefix("--"): action
        for action in made.declared
        for name in action.option_strings
        if action.dest not in NOT_OF_CHECKS
    }


def is_repeatable(option: argparse.Action) -> bool:
    """True if an option adds to its earlier values."""
    return isinstance(option.default, list)


def value(option: argparse.Action) -> dict[str, Any]:
    """The type of one value of an option, in JSON Schema."""
    if option.nargs == 0:
        return {"type": "boolean"}
    if option.choices:
        return {"type": "string", "enum": list(option.choices)}
    if isinstance(option.type, whole):
        most = {} if option.type.maximum == LARGEST else {"maximum": option.type.maximum}
        return {"type": "integer", "minimum": option.type.minimum, **most}
    if option.type is seconds:
        return {"type": "number", "exclusiveMinimum": 0}
    if option.type is memory:
        return {"type": "string", "pattern": f"^{MEMORY}$"}
    return {"type": "string"}


def is_of_type(given: object, name: str) -> bool:
    """True if a value has the type of this name; true and false are no numbers."""
    return isinstance(given, TYPES[name][0]) and isinstance(given, bool) == (name == "boolean")
