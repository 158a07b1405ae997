"""The commands that list: models, their properties and variants."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.scope import flag, options, typed
from zabcheck.cli.arguments import Parser, add
from zabcheck.cli.exit_status import Status
from zabcheck.cli.report_writer import Delivery, add_json
from zabcheck.model_loader import load

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

    from rich.console import Console

    from zabcheck.checker.dsl.model import Model

    Described = dict[str, Any]
    Entry = tuple[str, str, Iterable[str]]
    """A name, a few words beside it, and sentences below; empty ones are left out."""


def models(arguments: Sequence[str]) -> int:
    """Run ``zabcheck models``."""
    parser = Parser("models", "List the models that come with zabcheck, or describe one.")
    add(parser, "MODEL", "a model's name, or the path or dotted name of a .py file", nargs="?")
    add_json(parser)
    parsed = parser.read(arguments)
    delivery = Delivery(parsed)
    if parsed.model:
        model = load(parsed.model)
        title = f"{model.name}: {model.sentence}"
        delivery.deliver(_model(model), lambda console: _show_model(console, model), names=(title,))
        return Status.HOLDS
    from zabcheck.model import NAMES

    found = [_model(load(name)) for name in NAMES]
    entries = [
        (m["name"], "", (m["sentence"], " ".join(f"{o['option']} {o['default']}" for o in m["scope"])))
        for m in found
    ]
    delivery.deliver(found, lambda console: show_entries(console, entries), names=names_of(found))
    return Status.HOLDS


def names_of(found: Iterable[Described]) -> list[str]:
    """The names of what is listed."""
    return [each["name"] for each in found]


def properties(arguments: Sequence[str]) -> int:
    """Run ``zabcheck properties``."""

    def entry(p: Described) -> Entry:
        needs = f", needs {typed(p['needs'])}" if p["needs"] else ""
        return p["name"], p["kind"] + needs, (p["sentence"], *_more(p, "source", "catches"))

    return _list("properties", "List the properties of a model.", arguments, _properties, entry)


def variants(arguments: Sequence[str]) -> int:
    """Run ``zabcheck variants``."""

    def entry(v: Described) -> Entry:
        details = _more(v, "affects", "source", "caught_by", "harmless", "used_by")
        return v["name"], _format_label(v), (v["sentence"], *details)

    about = "List the variants of a model: known ambiguities, bugs and mutants."
    return _list("variants", about, arguments, _variants, entry)


def _list(
    command: str,
    about: str,
    arguments: Sequence[str],
    described: Callable[[Model[Any]], list[Described]],
    entry: Callable[[Described], Entry],
) -> int:
    """Print one kind of thing that a model has."""
    parser = Parser(command, about)
    add(parser, "MODEL", "a model's name, or the path or dotted name of a .py file")
    add_json(parser)
    parsed = parser.read(arguments)
    delivery = Delivery(parsed)
    model = load(parsed.model)
    found = described(model)
    entries = [entry(each) for each in found] or [(f"model {model.name} has no {command}", "", ())]
    delivery.deliver(found, lambda console: show_entries(console, entries), names=names_of(found))
    return Status.HOLDS


def _model(model: Model[Any]) -> Described:
    return {
        "name": model.name,
        "sentence": model.sentence,
        "scope": [
            {
                "option": flag(f.name),
                "help": f.metadata["help"],
                "default": f.default,
                "minimum": None if f.metadata["choices"] else f.metadata["minimum"],
                "choices": list(f.metadata["choices"]),
            }
            for f in options(model.scope)
        ],
        "transitions": [
            _plain(t, "name", "sentence", "fault", "fair")
            for t in model.transitions.values()
            if not t.is_constraint
        ],
        "constraints": [_plain(t, "name", "sentence") for t in model.transitions.values() if t.is_constraint],
        "properties": list(model.properties),
        "variants": list(model.variants),
        "harmless_variants": {v.name: v.harmless for v in model.variants.values() if v.harmless},
    }


def _properties(model: Model[Any]) -> list[Described]:
    return [
        _plain(p, "name", "sentence", "source", "needs")
        | {
            "kind": p.kind.value,
            "catches": [v.name for v in model.variants.values() if p.name in v.caught_by],
        }
        for p in model.properties.values()
    ]


def _variants(model: Model[Any]) -> list[Described]:
    keys = ("name", "sentence", "source", "caught_by", "affects", "needs", "harmless")
    switches = _find_switches(model)
    return [
        _plain(v, *keys) | {"switch": v.name in switches, "used_by": switches.get(v.name, ())}
        for v in model.variants.values()
    ]


def _find_switches(model: Model[Any]) -> dict[str, tuple[str, ...]]:
    """Map each variant that only sets a configuration switch to the bugs and mutants that use the setting."""
    if model.base.name != "zookeeper":
        return {}
    from zabcheck.model.zookeeper.variants import SWITCH_USERS

    return SWITCH_USERS


def _format_label(variant: Described) -> str:
    """Return the label of a variant that no property is expected to catch, or ``""``."""
    if variant["harmless"]:
        return "harmless by design"
    return "configuration switch" if variant["switch"] else ""


def _plain(each: object, *keys: str) -> Described:
    return {key: getattr(each, key) for key in keys}


def _more(described: Described, *keys: str) -> list[str]:
    """Lines for these keys, such as ``caught by: Agreement, TotalOrder``."""
    said = {key: described[key] for key in keys if described[key]}
    return [
        f"{key.replace('_', ' ')}: {each if isinstance(each, str) else ', '.join(each)}"
        for key, each in said.items()
    ]


def show_entries(console: Console, entries: Iterable[Entry]) -> None:
    """Print names with their words and sentences; a command stays on one line, to be copied."""
    from rich.text import Text

    from zabcheck.reports.tty.console import say

    for name, facts, lines in entries:
        title = Text(name, style="bold cyan")
        if facts:
            title.append(f"  {facts}", style="not bold dim")
        say(console, title, indent=0)
        for line in filter(None, lines):
            if line.startswith("zabcheck "):
                console.print(f"    {line}", soft_wrap=True)
            else:
                say(console, Text(line), indent=4)


def _show_model(console: Console, model: Model[Any]) -> None:
    from zabcheck.reports.tty.console import heading

    show_entries(console, [(model.name, "", [model.sentence])])
    scope = {o["option"]: f"{o['help']} (default {o['default']})" for o in _model(model)["scope"]}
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
        for v in _variants(model)
    }
    show_table(console, "Variants", labelled)
    if file := sys.modules[model.scope.__module__].__file__:
        heading(console, "Source")
        console.print(f"  {file}", soft_wrap=True, highlight=False)


def show_table(console: Console, title: str, rows: dict[str, str]) -> None:
    """Print names and sentences in two columns, if there are any."""
    from rich.text import Text

    from zabcheck.reports.tty.console import heading

    if rows:
        heading(console, title)
    wide = max(map(len, rows), default=0)
    for name, sentence in rows.items():
        lines = Text(sentence).wrap(console, max(console.width - wide - 4, 20)) or [Text()]
        for i, part in enumerate(lines):
            part.rstrip()
            line = Text("  ").append(f"{'' if i else name:<{wide}}", style="cyan").append("  ")
            console.print(line.append_text(part), no_wrap=True, crop=True)
