"""The listing commands ``zabcheck models``, ``properties`` and ``variants``."""

import shlex
import sys
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any

lazy from rich.text import Text

from zabcheck.checker.dsl.scope import format_flag, format_flags, list_options
from zabcheck.cli.arguments import CommandParser, add_option
from zabcheck.cli.exit_status import ExitStatus
from zabcheck.cli.report_writer import ReportWriter, add_json_option
from zabcheck.model import EXAMPLES, MODEL_NAMES, PRESETS, RECIPES, shipped
from zabcheck.model_loader import load_model
lazy from zabcheck.model.zookeeper import protocol
lazy from zabcheck.model.zookeeper.catalog.bugs import BUGS, MUTANTS
lazy from zabcheck.model.zookeeper.variants import SWITCH_USERS
lazy from zabcheck.reports.text.humanize import format_count
lazy from zabcheck.reports.tty.console import print_heading, print_wrapped

if TYPE_CHECKING:
    import argparse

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
    add_option(parser, "--verbose", "also list the model's transitions, properties and variants")
    add_json_option(parser)
    args = parser.parse(arguments)
    writer = ReportWriter(args)
    if args.model:
        model = load_model(args.model)
        title = f"{model.name}: {model.sentence}"
        writer.write_and_show(
            _describe_model(model), lambda console: _show_model(console, model, args), names=(title,)
        )
        return ExitStatus.HOLDS
    records = [_describe_model(shipped(name)) for name in MODEL_NAMES]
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

    description = "List a model's properties, with the variants that each one catches."
    args = _build_listing_parser("properties", description).parse(arguments)
    writer, model = ReportWriter(args), load_model(args.model)
    records = _describe_properties(model)
    entries = [*map(make_entry, records)] or [(f"model '{model.name}' has no properties", "", ())]
    writer.write_and_show(records, lambda console: show_entries(console, entries), names=list_names(records))
    return ExitStatus.HOLDS


def run_variants(arguments: Sequence[str]) -> int:
    """Run ``zabcheck variants``: list a model's variants."""

    def make_entry(v: JsonObject) -> ListingEntry:
        details = _format_details(v, "affects", "source", "caught_by", "harmless", "used_by")
        return v["name"], _format_label(v), (v["sentence"], *details)

    def show(console: Console) -> None:
        if not records:
            show_entries(console, [(f"model '{model.name}' has no variants", "", ())])
        elif args.verbose:
            show_entries(console, map(make_entry, records))
        else:
            _show_variants(console, model, shlex.quote(args.model))

    description = (
        "List a model's variants: known bugs, mutants, specification ambiguities and configuration switches."
    )
    parser = _build_listing_parser("variants", description)
    add_option(parser, "--verbose", "describe every variant, with the properties that catch it")
    args = parser.parse(arguments)
    writer, model = ReportWriter(args), load_model(args.model)
    records = _describe_variants(model)
    writer.write_and_show(records, show, names=list_names(records))
    return ExitStatus.HOLDS


def _build_listing_parser(command: str, description: str) -> CommandParser:
    parser = CommandParser(command, description)
    add_option(parser, "MODEL", MODEL_HELP)
    add_json_option(parser)
    return parser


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


def _is_zookeeper(model: Model[Any]) -> bool:
    return model.base.name == "zookeeper" and model.base is shipped("zookeeper")


def _find_switches(model: Model[Any]) -> dict[str, tuple[str, ...]]:
    """Map each variant that only sets a configuration switch to the bugs and mutants that use the setting."""
    if not _is_zookeeper(model):
        return {}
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


def _show_variants(console: Console, model: Model[Any], argument: str) -> None:
    """Print a row for each variant, grouped by the guarantee that it violates. Count ZooKeeper's bugs and switches."""
    rows = {
        variant.name: f"{variant.sentence} (harmless)" if variant.harmless else variant.sentence
        for variant in model.variants.values()
    }
    rest = "Add --verbose for the properties that catch each variant."
    if _is_zookeeper(model):
        switches = _find_switches(model)
        counted = {*switches, *(bug.name for bug in BUGS)}
        rows = {name: text for name, text in rows.items() if name not in counted}
        for mutant in MUTANTS:
            rows[mutant.name] = mutant.title + (" (harmless)" if model.variants[mutant.name].harmless else "")
        rest = (
            f"The other variants are {len(BUGS)} known bugs (see `zabcheck bugs`) and {len(switches)} switches, "
            "which each change one behavior. Add --verbose to describe them all."
        )
    tables = {}
    for name, label in model.glossary.labels.items():
        caught = [variant for variant in rows if name in model.variants[variant].caught_by]
        if caught and (entry := model.glossary.entries.get(name)) and entry.fault:
            tables[f"Can {entry.fault}; add --property {label}"] = {
                variant: rows.pop(variant) for variant in caught
            }
    tables["Other variants" if tables else "Variants"] = rows
    show_tables(console, f"Enable a variant with `zabcheck check {argument} --variant NAME`.", tables)
    _show_note(console, rest)


def _show_model(console: Console, model: Model[Any], args: argparse.Namespace) -> None:
    """Print a model's options and source files. Its other parts are counted, or listed with ``--verbose``."""
    show_entries(console, [(model.name, "", [model.sentence])])
    scope = {
        option["option"]: f"{option['help']} (default {option['default']})"
        for option in _describe_model(model)["scope"]
    }
    show_table(console, "Options", scope)
    transitions = [member for member in model.transitions.values() if not member.is_constraint]
    if args.verbose:
        for title, members in (
            ("Transitions", transitions),
            ("Constraints", [member for member in model.transitions.values() if member.is_constraint]),
            ("Properties", model.properties.values()),
        ):
            show_table(console, title, {member.name: member.sentence for member in members})
        labelled = {
            v["name"]: f"({label}) {v['sentence']}" if (label := _format_label(v)) else v["sentence"]
            for v in _describe_variants(model)
        }
        show_table(console, "Variants", labelled)
    if args.verbose or not _is_zookeeper(model):
        _show_source(console, model)
    if _is_zookeeper(model):
        _show_handlers(console)
    if not args.verbose:
        argument = shlex.quote(args.model)
        _show_note(
            console,
            f"The model has {format_count(len(transitions), 'transition')} (add --verbose), "
            f"{format_count(len(model.properties), 'property')} (`zabcheck properties {argument}`) and "
            f"{format_count(len(model.variants), 'variant')} (`zabcheck variants {argument}`).",
        )


def _show_source(console: Console, model: Model[Any]) -> None:
    """Print the files that define the model's options, transitions and properties."""
    files = (
        sys.modules[model.scope.__module__].__file__,
        *(
            each.where.rpartition(":")[0]
            for each in (*model.transitions.values(), *model.properties.values())
        ),
    )
    if paths := dict.fromkeys(str(Path(file).absolute()) for file in files if file):
        print_heading(console, "Source")
    for path in paths:
        console.print(Text(f"  {path}"), soft_wrap=True)


def _show_handlers(console: Console) -> None:
    """Print the files with ZooKeeper's protocol, which the model's transitions call."""
    print_heading(console, "Handlers")
    console.print(Text(f"  {Path(protocol.__file__).parent}/"), soft_wrap=True)
    _show_rows(console, protocol.HANDLER_FILES)


def _show_note(console: Console, note: str) -> None:
    console.print()
    print_wrapped(console, Text(note), indent=0)


def show_tables(console: Console, introduction: str, tables: dict[str, dict[str, str]]) -> None:
    """Print a sentence, then each of ``tables`` under its title."""
    print_wrapped(console, Text(introduction), indent=0)
    for title, rows in tables.items():
        show_table(console, title, rows)


def show_table(console: Console, title: str, rows: dict[str, str]) -> None:
    """Print a titled two-column table of names and descriptions, or nothing if ``rows`` is empty."""
    if rows:
        print_heading(console, title)
        _show_rows(console, rows)


def _show_rows(console: Console, rows: dict[str, str]) -> None:
    name_width = max(map(len, rows), default=0)
    for name, description in rows.items():
        lines = Text(description).wrap(console, max(console.width - name_width - 4, 20)) or [Text()]
        for i, part in enumerate(lines):
            part.rstrip()
            line = Text("  ").append(f"{'' if i else name:<{name_width}}", style="cyan").append("  ")
            console.print(line.append_text(part), no_wrap=True, crop=True)
