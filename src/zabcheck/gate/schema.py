"""Generates the JSON Schema of gate files from the command-line parsers.

The schema uses draft 7, which TOML editor plugins support.
"""

from typing import TYPE_CHECKING, Any

from zabcheck.format_versions import FORMAT_KEY, GATE_FILE, TOOL_KEY
from zabcheck.gate.config import FORMER_VACUOUS_KEY
from zabcheck.gate.expectation import EXPECTATION_PATTERNS
from zabcheck.gate.options import (
    SUBJECT_KEYS,
    build_value_schema,
    collect_options,
    collect_suite_options,
    get_reserved_options,
    is_repeatable,
)
from zabcheck.model import MODEL_NAMES, RESTART, ZOOKEEPER_MODELS, models, shipped

if TYPE_CHECKING:
    import argparse

    from zabcheck.checker.dsl.model import Model

Schema = dict[str, Any]

TABLE_DESCRIPTIONS = {
    "check": "a model check; keys are options of `zabcheck check`, and a list defines one check per value",
    "simulate": "random walks; keys are options of `zabcheck simulate`, and a list defines one check per value",
    "validate": "a validation of each matching recording; keys are options of `zabcheck validate`",
    "bugs": "a test of ZooKeeper builds with `zabcheck bugs --jars`; each build and bug is one check",
}
MODEL_PATH_PATTERN = r"\.py$|/"  # distinguishes a path from the name of a shipped model


def build_gate_schema() -> Schema:
    """Return the schema of ``zabcheck.toml``, as published in ``docs/gate.schema.json``."""
    tables: dict[str, Schema] = {
        command: {
            "description": TABLE_DESCRIPTIONS[command],
            "type": "array",
            "items": {"$ref": f"#/definitions/{command}"},
        }
        for command in TABLE_DESCRIPTIONS
    }
    tables["evidence"] = {
        "description": "the directory for the reports, diagrams and traces of failed checks, relative to this file",
        "type": "string",
        "minLength": 1,
        "default": "zabcheck-evidence",
    }
    tables[FORMER_VACUOUS_KEY] = {"description": "has no effect", "type": "boolean", "deprecated": True}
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
        "description": "the checks that `zabcheck gate` runs, each with its expected result",
        "type": "object",
        "properties": tables,
        "additionalProperties": False,
        "anyOf": [
            {"required": [command], "properties": {command: {"minItems": 1}}}
            for command in TABLE_DESCRIPTIONS
        ],
        "definitions": {
            "check": _build_search_schema("check", "expect", _build_suite_schema()),
            "simulate": _build_search_schema(
                "simulate", "walks", _restrict_to_model("simulate", "zookeeper")
            ),
            "validate": {
                **_build_table_schema("validate", {"type": "string"}),
                # With a model, any other key may be one of its scope options.
                "if": {"required": ["model"]},
                "then": {"propertyNames": {"not": {"enum": _list_reserved_keys("validate")}}},
                "else": {"propertyNames": {"enum": ["recordings", "expect", *collect_options("validate")]}},
            },
            "bugs": _build_bugs_schema(),
            **{
                name: definition
                for model in (*models().values(), shipped(RESTART))
                for name, definition in _build_model_definitions(model).items()
            },
        },
    }


def _build_table_schema(command: str, subject: Schema) -> Schema:
    """Return the schema of a ``command`` table, given the schema of one model or recording."""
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


def _build_bugs_schema() -> Schema:
    """Return the schema of a ``[[bugs]]`` table."""
    return {
        "type": "object",
        "required": ["jars", "expect"],
        "properties": {
            "jars": {
                "description": "the directory with the build's jars, relative to this file",
                **_allow_matrix({"type": "string", "minLength": 1}),
            },
            "bug": {
                "description": "a bug name or issue number (default: every bug with a schedule)",
                **_allow_matrix({"type": ["string", "integer"]}),
            },
            "expect": {"type": "string", "enum": list(EXPECTATION_PATTERNS["bugs"])},
        },
        "additionalProperties": False,
    }


def _list_reserved_keys(command: str) -> list[str]:
    return sorted(name.replace("_", "-") for name in get_reserved_options(command))


def _build_search_schema(command: str, required_key: str, without_model: Schema) -> Schema:
    """Return the schema of a ``[[check]]`` or ``[[simulate]]`` table, whose valid scope options depend on its model."""
    model_schema = {
        "type": "string",
        "anyOf": [{"enum": [*MODEL_NAMES, RESTART]}, {"pattern": MODEL_PATH_PATTERN}],
    }
    any_value = _allow_repeatable_matrix({"type": ["boolean", "number", "string"]})
    model_rules = [
        {
            "if": {
                "required": ["model"],
                "properties": {
                    "model": {"anyOf": [{"const": name}, {"type": "array", "contains": {"const": name}}]}
                },
            },
            "then": _restrict_to_model(command, name),
        }
        for name in (*ZOOKEEPER_MODELS, RESTART)
    ]
    allowed_names = {"not": {"enum": _list_reserved_keys(command)}}
    return {
        **_build_table_schema(command, model_schema),
        "required": [required_key],
        "propertyNames": allowed_names,
        "additionalProperties": any_value,
        "allOf": [*model_rules, {"if": {"required": ["model"]}, "else": without_model}],
    }


def _build_suite_schema() -> Schema:
    options = collect_suite_options()
    return {
        "description": "the standard suite",
        "properties": {"release": _build_option_schema(options["release"])},
        "propertyNames": {"enum": ["expect", *options]},
    }


def _restrict_to_model(command: str, name: str) -> Schema:
    """Return the schema of the keys and values that a ``command`` table may have with a shipped model."""
    return {
        "allOf": [{"$ref": f"#/definitions/{name}"}],
        "propertyNames": {"enum": ["model", "expect", *collect_options(command, shipped(name))]},
    }


def _build_model_definitions(model: Model[Any]) -> dict[str, Schema]:
    """Return the schema definitions of one model: its scope options, property names and variant names."""
    common, all_options = collect_options("check"), collect_options("check", model)
    names = {
        "property": model.glossary.add_labels(model.properties),
        "variant": list(model.variants),
    }
    kinds = {"property": "property", "variant": "variant", "bug": "variant"}
    return {
        **{f"{model.name}-{kind}": {"type": "string", "enum": values} for kind, values in names.items()},
        model.name: {
            "description": model.sentence,
            "properties": {
                **{
                    key: _allow_repeatable_matrix({"$ref": f"#/definitions/{model.name}-{kind}"})
                    for key, kind in kinds.items()
                },
                **{
                    key: _build_option_schema(option)
                    for key, option in all_options.items()
                    if key not in common
                },
            },
        },
    }


def _build_option_schema(option: argparse.Action) -> Schema:
    value_schema = build_value_schema(option)
    schema = _allow_repeatable_matrix(value_schema) if is_repeatable(option) else _allow_matrix(value_schema)
    return {"description": (option.help or "").replace("%%", "%"), **schema}


def _allow_matrix(value_schema: Schema) -> Schema:
    """Return a schema that accepts one value, or a non-empty matrix list of values."""
    return {"anyOf": [value_schema, {"type": "array", "items": value_schema, "minItems": 1}]}


def _allow_repeatable_matrix(value_schema: Schema) -> Schema:
    """Extend `_allow_matrix` for a repeatable option: a matrix entry may itself be a list of values."""
    entry = {"anyOf": [value_schema, {"type": "array", "items": value_schema}]}
    return {"anyOf": [value_schema, {"type": "array", "items": entry, "minItems": 1}]}
