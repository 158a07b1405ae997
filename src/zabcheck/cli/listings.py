"""The commands that list: models, their properties and variants."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.scope import format_flag, format_flags, list_options
from zabcheck.cli.arguments import CommandParser, add_option
from zabcheck.cli.exit_status import ExitStatus
from zabcheck.cli.report_writer import ReportWriter, add_json_option
from zabcheck.model_loader import load_model

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

    from rich.console import Console

    from zabcheck.checker.dsl.model import Model

    JsonObject = dict[str, Any]
    ListingEntry = tuple[str, str, Iterable[str]]
    """A name, a few words beside it, and sentences below; empty ones are left out."""


def run_models(arguments: Sequence[str]) -> int:
    """Run ``zabcheck models``."""
    parser = CommandParser("models", "List the models that come with zabcheck, or describe one.")
    add_option(parser, "MODEL", "a model's name, or the path or dotted name of a .py file", nargs="?")
    add_json_option(parser)
    parsed = parser.parse(arguments)
    delivery = ReportWriter(parsed)
    if parsed.model:
        model = load_model(parsed.model)
        title = f"{model.name}: {model.sentence}"
        delivery.write_and_show(
            _describe_model(model), lambda console: _show_model(console, model), names=(title,)
        )
        return ExitStatus.HOLDS
    from zabcheck.model import MODEL_NAMES

    found = [_describe_model(load_model(name)) for name in MODEL_NAMES]
    entries = [
        (m["name"], "", (m["sentence"], " ".join(f"{o['option']} {o['default']}" for o in m["scope"])))
        for m in found
    ]
    delivery.write_and_show(found, lambda console: show_entries(console, entries), names=list_names(found))
    return ExitStatus.HOLDS


def list_names(found: Iterable[JsonObject]) -> list[str]:
    """The names of what is listed."""
    return [each["name"] for each in found]


def run_properties(arguments: Sequence[str]) -> int:
    """Run ``zabcheck properties``."""

    def entry(p: JsonObject) -> ListingEntry:
        needs = f", needs {format_flags(p['needs'])}" if p["needs"] else ""
        return p["name"], p["kind"] + needs, (p["sentence"], *_format_details(p, "source", "catches"))

    return _run_listing(
        "properties", "List the properties of a model.", arguments, _describe_properties, entry
    )


def run_variants(arguments: Sequence[str]) -> int:
    """Run ``zabcheck variants``."""

    def entry(v: JsonObject) -> ListingEntry:
        details = _format_details(v, "affects", "source", "caught_by", "harmless", "used_by")
        return v["name"], _format_label(v), (v["sentence"], *details)

    about = "List the variants of a model: known ambiguities, bugs and mutants."
    return _run_listing("variants", about, arguments, _describe_variants, entry)


def _run_listing(
    command: str,
    about: str,
    arguments: Sequence[str],
    described: Callable[[Model[Any]], list[JsonObject]],
    entry: Callable[[JsonObject], ListingEntry],
) -> int:
    """Print one kind of thing that a model has."""
    parser = CommandParser(command, about)
    add_option(parser, "MODEL", "a model's name, or the path or dotted name of a .py file")
    add_json_option(parser)
    parsed = parser.parse(arguments)
    delivery = ReportWriter(parsed)
    model = load_model(parsed.model)
    found = described(model)
    entries = [entry(each) for each in found] or [(f"model {model.name} has no {command}", "", ())]
    delivery.write_and_show(found, lambda console: show_entries(console, entries), names=list_names(found))
    return ExitStatus.HOLDS


def _describe_model(model: Model[Any]) -> JsonObject:
    return {
        "name": model.name,
        "sentence": model.sentence,
        "scope": [
            {
                "option": format_flag(f.name),
                "help": f.metadata["help"],
                "default": f.default,
                "minimum": None if f.metadata["choices"] else f.metadata["minimum"],
                "choices": list(f.metadata["choices"]),
            }
            for f in list_options(model.scope)
        ],
        "transitions": [
            _pick_attributes(t, "name", "sentence", "fault", "fair")
            for t in model.transitions.values()
            if not t.is_constraint
        ],
        "constraints": [
            _pick_attributes(t, "name", "sentence") for t in model.transitions.values() if t.is_constraint
        ],
        "properties": list(model.properties),
        "variants": list(model.variants),
        "harmless_variants": {v.name: v.harmless for v in model.variants.values() if v.harmless},
    }


def _describe_properties(model: Model[Any]) -> list[JsonObject]:
    return [
        _pick_attributes(p, "name", "sentence", "source", "needs")
        | {
            "kind": p.kind.value,
            "catches": [v.name for v in model.variants.values() if p.name in v.caught_by],
        }
        for p in model.properties.values()
    ]


def _describe_variants(model: Model[Any]) -> list[JsonObject]:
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


def _pick_attributes(each: object, *keys: str) -> JsonObject:
    return {key: getattr(each, key) for key in keys}


def _format_details(described: JsonObject, *keys: str) -> list[str]:
    """Lines for these keys, such as ``caught by: Agreement, TotalOrder``."""
    said = {key: described[key] for key in keys if described[key]}
    return [
        f"{key.replace('_', ' ')}: {each if isinstance(each, str) else ', '.join(each)}"
        for key, each in said.items()
    ]


def show_entries(console: Console, entries: Iterable[ListingEntry]) -> None:
    """Print names with their words and sentences; a command stays on one line, to be copied."""
    from rich.text import Text

    from zabcheck.reports.tty.console import print_wrapped

    for name, facts, lines in entries:
        title = Text(name, style="bold cyan")
        if facts:
            title.append(f"  {facts}", style="not bold dim")
        print_wrapped(console, title, indent=0)
        for line in filter(None, lines):
            if line.startswith("zabcheck "):
                console.print(f"    {line}", soft_wrap=True)
            else:
                print_wrapped(console, Text(line), indent=4)


def _show_model(console: Console, model: Model[Any]) -> None:
    from zabcheck.reports.tty.console import print_heading

    show_entries(console, [(model.name, "", [model.sentence])])
    scope = {o["option"]: f"{o['help']} (default {o['default']})" for o in _describe_model(model)["scope"]}
    show_table(console, "Scope", scope)
    steps = model.transitions.values()
    for title, found in (
        ("Transitions", [each for each in steps if not each.is_constraint]),
        ("Constraints", [each for each in steps if each.is_constraint]),
        ("Properties", model.properties.values()),
    ):
        show_table(console, title, {each.name: each.sentence for each in found})
    labelled = {
        v["name"]: f"({label}) {v['sentence']}" if (label := _format_label(v)) else v["sentence"]
        for v in _describe_variants(model)
    }
    show_table(console, "Variants", labelled)
    if file := sys.modules[model.scope.__module__].__file__:
        print_heading(console, "Source")
        console.print(f"  {file}", soft_wrap=True, highlight=False)


def show_table(console: Console, title: str, rows: dict[str, str]) -> None:
    """Print names and sentences in two columns, if there are any."""
    from rich.text import Text

    from zabcheck.reports.tty.console import print_heading

    if rows:
        print_heading(console, title)
    wide = max(map(len, rows), default=0)
    for name, sentence in rows.items():
        lines = Text(sentence).wrap(console, max(console.width - wide - 4, 20)) or [Text()]
        for i, part in enumerate(lines):
            part.rstrip()
            line = Text("  ").append(f"{'' if i else name:<{wide}}", style="cyan").append("  ")
            console.print(line.append_text(part), no_wrap=True, crop=True)
