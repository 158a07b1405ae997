"""``zabcheck completion``: what a shell completes, as a script that it loads once.

All names are in the script, so that a key starts no process.
"""

from __future__ import annotations

import argparse
from importlib import import_module
from typing import TYPE_CHECKING, Any

import shtab

from zabcheck.checker.dsl.model import PropertyKind
from zabcheck.checker.dsl.scope import format_flag, list_options
from zabcheck.cli.arguments import CommandParser, add_option
from zabcheck.cli.commands import COMMANDS, get_entry_point
from zabcheck.cli.exit_status import ExitStatus
from zabcheck.cli.output import open_stdout
from zabcheck.cli.report_writer import add_json_option
from zabcheck.model import MODEL_NAMES, RECIPES, models

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping, Sequence

SHELLS = ("bash", "zsh", "fish")

DESCRIPTION = """\
Print what a shell needs to complete commands, options, and the names of models, releases,
bugs, variants and properties. Print it into a file that your shell loads:

  zabcheck completion bash > ~/.local/share/bash-completion/completions/zabcheck
  zabcheck completion zsh > ~/.zfunc/_zabcheck    (with fpath+=~/.zfunc before compinit)
  zabcheck completion fish > ~/.config/fish/completions/zabcheck.fish"""

MODEL_COMPLETER = {
    "bash": "_zabcheck_model",
    "zsh": "_zabcheck_model",
    "fish": "(_zabcheck_model)",
    "preamble": {
        "bash": f"""_zabcheck_model() {{
  compgen -W "{" ".join(MODEL_NAMES)}" -- "$1"
  compgen -f -X '!*.py' -- "$1"
  compgen -d -S / -- "$1"
}}""",
        "zsh": f"_zabcheck_model() {{ compadd {' '.join(MODEL_NAMES)}; _files -g '*.py' }}",
        "fish": f"""function _zabcheck_model
  printf '%s\\n' {" ".join(MODEL_NAMES)}
  __fish_complete_suffix .py
end""",
    },
}
"""The name of a model, or the path of a ``.py`` file."""
PATH_COMPLETERS = {"FILE": shtab.FILE, "PATH": shtab.FILE, "DIR": shtab.DIRECTORY, "MODEL": MODEL_COMPLETER}
"""The words that complete a value, by the name that the help gives it."""


LISTING_ARGUMENTS = {
    "models": "MODEL",
    "properties": "MODEL",
    "variants": "MODEL",
    "bugs": "BUG",
    "releases": "RELEASE",
}
"""The argument of the commands that list, whose options need no words here."""


def build_parser() -> CommandParser:
    """The argument of the command."""
    made = CommandParser("completion", DESCRIPTION)
    add_option(made, "SHELL", ", ".join(SHELLS), choices=SHELLS)
    return made


def run(arguments: Sequence[str]) -> int:
    """Run the command."""
    shell = build_parser().parse(arguments).shell
    script = shtab.complete(_build_root_parser(), shell)
    with open_stdout() as stream:
        stream.write(f"{script}\n")
    return ExitStatus.HOLDS


def _build_root_parser() -> argparse.ArgumentParser:
    """The command line as one parser, in which each argument knows its words."""
    whole = argparse.ArgumentParser("zabcheck")
    whole.add_argument("--version", action="store_true")
    commands = whole.add_subparsers()
    names = _collect_choices()
    for name, sentence in COMMANDS.items():
        made = _build_command_parser(name, sentence)
        for action in made._actions:  # noqa: SLF001 - as shtab reads them
            _set_completions(action, names.get(name, {}) | names[""])
        commands.add_parser(name, help=sentence, parents=[made], add_help=False)
    return whole


def _build_command_parser(name: str, sentence: str) -> CommandParser:
    """The parser of a command, with the bounds of all models where it takes those of one."""
    if name in LISTING_ARGUMENTS:
        made = CommandParser(name, sentence)
        add_option(made, LISTING_ARGUMENTS[name], "", nargs="?")
        add_json_option(made)
        return made
    maker: Callable[[], CommandParser] = import_module(get_entry_point(name)[0]).build_parser
    made = maker()
    if made.takes_scope:
        bounds = {format_flag(f.name): f for model in models().values() for f in list_options(model.scope)}
        for option, f in bounds.items():
            add_option(
                made,
                f"{option} N",
                f.metadata["help"].replace("%", "%%"),
                choices=f.metadata["choices"] or None,
            )
    return made


def _set_completions(action: argparse.Action, names: Mapping[str, Iterable[str]]) -> None:
    """Tell an argument what can be typed in its place."""
    word = str(action.metavar)
    known = [names[name] for name in (*action.option_strings, word) if name in names]
    if known:
        action.choices = sorted(known[0])
    elif word in PATH_COMPLETERS:
        action.complete = PATH_COMPLETERS[word]  # type: ignore[attr-defined]  # shtab looks for it


def _collect_choices() -> dict[str, dict[str, Iterable[str]]]:
    """The names that can be typed for an option or argument, of one command or (``""``) of all."""
    from zabcheck.cli import demo
    from zabcheck.model.abstract import MUTANTS
    from zabcheck.model.zookeeper.catalog.bugs import BUGS
    from zabcheck.model.zookeeper.catalog.releases import RELEASE_SWITCHES
    from zabcheck.model.zookeeper.scenarios import SCENARIOS

    known: dict[str, Any] = models()
    properties = {name for model in known.values() for name in model.properties}
    goals = {
        p.name for model in known.values() for p in model.properties.values() if p.kind is PropertyKind.GOAL
    }
    variants = {name for model in known.values() for name in model.variants}
    return {
        "": {
            "--property": properties,
            "--witness": goals,
            "--variant": variants,
            "--bug": variants,
            "--release": RELEASE_SWITCHES,
            "RELEASE": RELEASE_SWITCHES,
            "BUG": [bug.name for bug in BUGS],
            "--mutant": MUTANTS,
            "--recipe": RECIPES,
        },
        "demo": {"NAME": {*demo.RECORDING_DEMOS, *demo.BUG_DEMOS, *SCENARIOS}},
    }
