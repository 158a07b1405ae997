"""The JSON Schema of a gate file, for editors and validators: what the command line declares, said in another language.

Draft 7, which the editors' plugins for TOML read.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from zabcheck.format_versions import FORMAT_KEY, GATE_FILE, TOOL_KEY
from zabcheck.gate.expectation import EXPECTATION_PATTERNS
from zabcheck.gate.options import (
    RESERVED_OPTIONS,
    SUBJECT_KEYS,
    build_value_schema,
    collect_options,
    is_repeatable,
)
from zabcheck.model import MODEL_NAMES, ZOOKEEPER_MODELS, models

if TYPE_CHECKING:
    import argparse

    from zabcheck.checker.dsl.model import Model

Schema = dict[str, Any]

TABLE_DESCRIPTIONS = {
    "check": "a check of a model: options of `zabcheck check`; a list makes a check for each of its values",
    "validate": "recordings, each validated by itself: options of `zabcheck validate`",
}
MODEL_PATH_PATTERN = r"\.py$|/"
"""Of the words that mean a model, those that are paths."""


def build_gate_schema() -> Schema:
    """The schema, as ``docs/gate.schema.json`` has it."""
    tables: dict[str, Schema] = {
        command: {
            "description": TABLE_DESCRIPTIONS[command],
            "type": "array",
            "items": {"$ref": f"#/definitions/{command}"},
        }
        for command in SUBJECT_KEYS
    }
    tables["evidence"] = {
        "description": "the folder for pages, pictures and runs of what fails, relative to this file",
        "type": "string",
        "minLength": 1,
        "default": "zabcheck-evidence",
    }
    tables[FORMAT_KEY] = {
        "description": "the version of this file's format",
        "type": "integer",
        "minimum": 1,
        "maximum": GATE_FILE.version,
    }
    tables[TOOL_KEY] = {"description": "the zabcheck release that created this file", "type": "string"}
    return {
        "$schema": "http://json-schema.org/draft-07/schema#",
        "title": "zabcheck.toml",
        "description": "what `zabcheck gate` asks, and what is expected of each answer",
        "type": "object",
        "properties": tables,
        "additionalProperties": False,
        "anyOf": [
            {"required": [command], "properties": {command: {"minItems": 1}}} for command in SUBJECT_KEYS
        ],
        "definitions": {
            "check": _build_check_schema(),
            "validate": {
                **_build_table_schema("validate", {"type": "string"}),
                "additionalProperties": False,
            },
            **{
                name: part
                for model in models().values()
                for name, part in _build_model_definitions(model).items()
            },
        },
    }


def _build_table_schema(command: str, subject: Schema) -> Schema:
    forms = [
        {"type": "string", "pattern": f"^{pattern}$"} for pattern in EXPECTATION_PATTERNS[command].values()
    ]
    return {
        "type": "object",
        "required": [SUBJECT_KEYS[command], "expect"],
        "properties": {
            SUBJECT_KEYS[command]: _allow_matrix(subject),
            "expect": {"description": ", ".join(EXPECTATION_PATTERNS[command]), "anyOf": forms},
            **{key: _build_option_schema(option) for key, option in collect_options(command).items()},
        },
    }


def _build_check_schema() -> Schema:
    """A check; which other options there are depends on its models."""
    word = {"type": "string", "anyOf": [{"enum": list(MODEL_NAMES)}, {"pattern": MODEL_PATH_PATTERN}]}
    anything = _allow_repeatable_matrix({"type": ["boolean", "number", "string"]})
    ruled = [
        {
            "if": {
                "properties": {
                    "model": {"anyOf": [{"const": name}, {"type": "array", "contains": {"const": name}}]}
                }
            },
            "then": {"$ref": f"#/definitions/{name}"},
        }
        for name in ZOOKEEPER_MODELS
    ]
    others = {"not": {"enum": sorted(name.replace("_", "-") for name in RESERVED_OPTIONS)}}
    return {
        **_build_table_schema("check", word),
        "propertyNames": others,
        "additionalProperties": anything,
        "allOf": ruled,
    }


def _build_model_definitions(model: Model[Any]) -> dict[str, Schema]:
    """Definitions of what a model adds to a check: its scope, and the names of its properties and variants."""
    common, all_of_it = collect_options("check"), collect_options("check", model)
    names = {
        "property": [*model.properties, *model.glossary.former],
        "variant": list(model.variants),
    }
    kinds = {"property": "property", "variant": "variant", "bug": "variant"}
    return {
        **{f"{model.name}-{kind}": {"type": "string", "enum": known} for kind, known in names.items()},
        model.name: {
            "description": model.sentence,
            "properties": {
                **{
                    key: _allow_repeatable_matrix({"$ref": f"#/definitions/{model.name}-{kind}"})
                    for key, kind in kinds.items()
                },
                **{
                    key: _build_option_schema(option)
                    for key, option in all_of_it.items()
                    if key not in common
                },
            },
            "propertyNames": {"enum": ["model", "expect", *all_of_it]},
        },
    }


def _build_option_schema(option: argparse.Action) -> Schema:
    one = build_value_schema(option)
    described = _allow_repeatable_matrix(one) if is_repeatable(option) else _allow_matrix(one)
    return {"description": (option.help or "").replace("%%", "%"), **described}


def _allow_matrix(one: Schema) -> Schema:
    """A value, or a list that multiplies."""
    return {"anyOf": [one, {"type": "array", "items": one, "minItems": 1}]}


def _allow_repeatable_matrix(one: Schema) -> Schema:
    """A value of an option that can be given several times: in a list that multiplies, a list is one value."""
    each = {"anyOf": [one, {"type": "array", "items": one}]}
    return {"anyOf": [one, {"type": "array", "items": each, "minItems": 1}]}
