"""The listing commands ``zabcheck models``, ``properties`` and ``variants``."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.scope import format_flag, format_flags, list_options
from zabcheck.cli.arguments import CommandParser, add_option
from zabcheck.cli.exit_status import ExitStatus
from zabcheck.cli.options import load_model_argument
from zabcheck.cli.report_writer import ReportWriter, add_json_option
from zabcheck.model import EXAMPLES, MODEL_NAMES, PRESETS, RECIPES
from zabcheck.model_loader import load_model

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

    from rich.console import Console

    from zabcheck.checker.dsl.model import Model

    JsonObject = dict[str, Any]
    # (name, label printed beside the name, detail lines). Empty strings are skipped.
    ListingEntry = tuple[str, str, Iterable[str]]

MODEL_HELP = "a built-in model, or the path or dotted module name of a .py file"
MODEL_GROUPS = {
    "ZooKeeper's protocols": (*PRESETS, "zookeeper", "zab"),
    "Client recipes": RECIPES,
    "Examples of other protocols": EXAMPLES,
}


def run_models(arguments: Sequence[str]) -> int:
    """Run ``zabcheck models``: list the built-in models, or describe one."""
    parser = CommandParser("models", "List the built-in models, or describe one.")
    add_option(parser, "MODEL", f"{MODEL_HELP} (default: list all built-in models)", nargs="?")
    add_json_option(parser)
    args = parser.parse(arguments)
    writer = ReportWriter(args)
    if args.model:
        model = load_model_argument(args.model)
        title = f"{model.name}: {model.sentence}"
        writer.write_and_show(
            _describe_model(model), lambda console: _show_model(console, model), names=(title,)
        )
        return ExitStatus.HOLDS
    records = [_describe_model(load_model(name)) for name in MODEL_NAMES]
    sentences = {record["name"]: record["sentence"] for record in records}
    tables = {title: {name: sentences[name] for name in names} for title, names in MODEL_GROUPS.items()}
    intro = "Run `zabcheck check NAME`, or `zabcheck models NAME` for a model's options."
    writer.write_and_show(
        records, lambda console: show_tables(console, intro, tables), names=list_names(records)
    )
    return ExitStatus.HOLDS


def list_names(records: Iterable[JsonObject]) -> list[str]:
    """Return the ``name`` of each record; ``--quiet`` prints only these."""
    return [record["name"] for record in records]


def run_properties(arguments: Sequence[str]) -> int:
    """Run ``zabcheck properties``: list a model's properties."""

    def make_entry(p: JsonObject) -> ListingEntry:
        needs = f", needs {format_flags(p['needs'])}" if p["needs"] else ""
        return p["name"], p["kind"] + needs, (p["sentence"], *_format_details(p, "source", "catches"))

    description = "List a model's properties, with the bugs and mutants that each one catches."
    return _run_listing("properties", description, arguments, _describe_properties, make_entry)


def run_variants(arguments: Sequence[str]) -> int:
    """Run ``zabcheck variants``: list a model's variants."""

    def make_entry(v: JsonObject) -> ListingEntry:
        details = _format_details(v, "affects", "source", "caught_by", "harmless", "used_by")
        return v["name"], _format_label(v), (v["sentence"], *details)

    description = (
        "List a model's variants: known bugs, mutants, specification ambiguities and configuration switches."
    )
    return _run_listing("variants", description, arguments, _describe_variants, make_entry)


def _run_listing(
    command: str,
    description: str,
    arguments: Sequence[str],
    describe: Callable[[Model[Any]], list[JsonObject]],
    make_entry: Callable[[JsonObject], ListingEntry],
) -> int:
    """Run a command that lists the records that ``describe`` returns for the model named in ``arguments``."""
    parser = CommandParser(command, description)
    add_option(parser, "MODEL", MODEL_HELP)
    add_json_option(parser)
    args = parser.parse(arguments)
    writer = ReportWriter(args)
    model = load_model_argument(args.model)
    records = describe(model)
    entries = [make_entry(record) for record in records] or [
        (f"model '{model.name}' has no {command}", "", ())
    ]
    writer.write_and_show(records, lambda console: show_entries(console, entries), names=list_names(records))
    return ExitStatus.HOLDS


def _describe_model(model: Model[Any]) -> JsonObject:
    """Return the JSON description of a model: its scope options, transitions, constraints, properties and variants."""
    return {
        "name": model.name,
        "sentence": model.sentence,
        "scope": [
            {
                "option": format_flag(field.name),
                "help": field.metadata["help"],
                "default": field.default,
                "minimum": None if field.metadata["choices"] else field.metadata["minimum"],
                "choices": list(field.metadata["choices"]),
            }
            for field in list_options(model.scope)
        ],
        "transitions": [
            _pick_attributes(transition, "name", "sentence", "fault", "fair")
            for transition in model.transitions.values()
            if not transition.is_constraint
        ],
        "constraints": [
            _pick_attributes(transition, "name", "sentence")
            for transition in model.transitions.values()
            if transition.is_constraint
        ],
        "properties": list(model.properties),
        "variants": list(model.variants),
        "harmless_variants": {v.name: v.harmless for v in model.variants.values() if v.harmless},
    }


def _describe_properties(model: Model[Any]) -> list[JsonObject]:
    """Return the JSON description of each property, with the variants that it catches."""
    return [
        _pick_attributes(p, "name", "sentence", "source", "needs")
        | {
            "kind": p.kind.value,
            "catches": [v.name for v in model.variants.values() if p.name in v.caught_by],
        }
        for p in model.properties.values()
    ]


def _describe_variants(model: Model[Any]) -> list[JsonObject]:
    """Return the JSON description of each variant, with the bugs that use it if it is a configuration switch."""
    keys = ("name", "sentence", "source", "caught_by", "affects", "needs", "harmless")
    switches = _find_switches(model)
    return [
        _pick_attributes(v, *keys) | {"switch": v.name in switches, "used_by": switches.get(v.name, ())}
        for v in model.variants.values()
    ]


def _find_switches(model: Model[Any]) -> dict[str, tuple[str, ...]]:
    """Map each variant that only sets a configuration switch to the bugs and mutants that use the setting."""
    if model.base.name != "zookeeper":
        return {}
    from zabcheck.model.zookeeper.variants import SWITCH_USERS

    return SWITCH_USERS


def _format_label(variant: JsonObject) -> str:
    """Return the label of a variant that no property is expected to catch, or ``""``."""
    if variant["harmless"]:
        return "harmless by design"
    return "configuration switch" if variant["switch"] else ""


def _pick_attributes(source: object, *keys: str) -> JsonObject:
    return {key: getattr(source, key) for key in keys}


def _format_details(record: JsonObject, *keys: str) -> list[str]:
    """Return a line such as ``Caught by: Agreement, TotalOrder`` for each of ``keys`` with a non-empty value."""
    present = {key: record[key] for key in keys if record[key]}
    return [
        f"{key.replace('_', ' ').capitalize()}: {value if isinstance(value, str) else ', '.join(value)}"
        for key, value in present.items()
    ]


def show_entries(console: Console, entries: Iterable[ListingEntry]) -> None:
    """Print each entry's name and label with its details indented below. Commands are never wrapped."""
    from rich.text import Text

    from zabcheck.reports.tty.console import print_wrapped

    for name, label, lines in entries:
        title = Text(name, style="bold cyan")
        if label:
            title.append(f"  {label}", style="not bold dim")
        print_wrapped(console, title, indent=0)
        for line in filter(None, lines):
            if line.startswith("zabcheck "):
                console.print(f"    {line}", soft_wrap=True)
            else:
                print_wrapped(console, Text(line), indent=4)


def _show_model(console: Console, model: Model[Any]) -> None:
    """Print a model's scope, transitions, constraints, properties, variants and source file."""
    from zabcheck.reports.tty.console import print_heading

    show_entries(console, [(model.name, "", [model.sentence])])
    scope = {
        option["option"]: f"{option['help']} (default {option['default']})"
        for option in _describe_model(model)["scope"]
    }
    show_table(console, "Options", scope)
    transitions = model.transitions.values()
    for title, members in (
        ("Transitions", [member for member in transitions if not member.is_constraint]),
        ("Constraints", [member for member in transitions if member.is_constraint]),
        ("Properties", model.properties.values()),
    ):
        show_table(console, title, {member.name: member.sentence for member in members})
    labelled = {
        v["name"]: f"({label}) {v['sentence']}" if (label := _format_label(v)) else v["sentence"]
        for v in _describe_variants(model)
    }
    show_table(console, "Variants", labelled)
    if file := sys.modules[model.scope.__module__].__file__:
        print_heading(console, "Source")
        console.print(f"  {file}", soft_wrap=True, highlight=False)


def show_tables(console: Console, introduction: str, tables: dict[str, dict[str, str]]) -> None:
    """Print a sentence, then each of ``tables`` under its title."""
    from rich.text import Text

    from zabcheck.reports.tty.console import print_wrapped

    print_wrapped(console, Text(introduction), indent=0)
    for title, rows in tables.items():
        show_table(console, title, rows)


def show_table(console: Console, title: str, rows: dict[str, str]) -> None:
    """Print a titled two-column table of names and descriptions, or nothing if ``rows`` is empty."""
    from rich.text import Text

    from zabcheck.reports.tty.console import print_heading

    if rows:
        print_heading(console, title)
    name_width = max(map(len, rows), default=0)
    for name, description in rows.items():
        lines = Text(description).wrap(console, max(console.width - name_width - 4, 20)) or [Text()]
        for i, part in enumerate(lines):
            part.rstrip()
            line = Text("  ").append(f"{'' if i else name:<{name_width}}", style="cyan").append("  ")
            console.print(line.append_text(part), no_wrap=True, crop=True)
