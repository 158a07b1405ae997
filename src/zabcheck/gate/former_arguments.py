"""Translates the former names in the command of a gate check, because gate files are stored data."""

from collections.abc import Collection, Sequence
from itertools import chain, pairwise
from typing import Any

from zabcheck.checker.dsl.scope import format_flag, read_choices
from zabcheck.former_names import (
    QUERY_VALUES,
    REVISION,
    translate_property,
    translate_query,
    translate_recording_property,
    translate_variants,
)
from zabcheck.model_loader import load_model
from zabcheck.model_names import BuiltInName

SCOPE_FLAGS = {format_flag(name): name for name in (REVISION, "release", "write_failures")}


def translate_command(command: Sequence[str]) -> tuple[str, ...]:
    """Return ``command`` with today's names. Its model is loaded only if the command may have a former one."""
    if format_flag(REVISION) not in command and QUERY_VALUES.isdisjoint(command):
        return tuple(command)
    model, options = load_model(_find_model(command)), _split_options(command)
    stored_scope: dict[str, Any] = {}
    stored_variants = []
    for option in options:
        match option:
            case ["--variant" | "--bug", name]:
                stored_variants.append(name)
                option[1:] = translate_variants([name], model.variants)
            case ["--property" | "--witness", name]:
                option[1] = translate_property(name, model.properties)
            case [flag, value] if flag in SCOPE_FLAGS:
                stored_scope[SCOPE_FLAGS[flag]] = 0 if value == "0" else value
    scope, _ = translate_query(stored_scope, stored_variants, read_choices(model.scope), model.variants)
    if scope != stored_scope:
        options = [option for option in options if SCOPE_FLAGS.get(option[0]) not in stored_scope]
        options += [[format_flag(name), str(value)] for name, value in scope.items()]
    return tuple(chain.from_iterable(options))


def translate_expected_property(command: str, name: str, properties: Collection[str]) -> str:
    """Return today's name of the property that a check expects, given the ``properties`` in its result."""
    if command == "validate":
        name = translate_recording_property(name, properties)
    return translate_property(name, properties)


def _split_options(command: Sequence[str]) -> list[list[str]]:
    """Split a command before each flag."""
    options: list[list[str]] = [[]]
    for word in command:
        if word.startswith("--"):
            options.append([])
        options[-1].append(word)
    return options


def _find_model(command: Sequence[str]) -> str:
    """Return the model of a command. The suite, walks without a model and recordings are those of ``zookeeper``."""
    default = BuiltInName("zookeeper")
    if command[0] == "validate":
        return dict(pairwise(command)).get("--model", default)
    return default if command[1].startswith("--") else command[1]
