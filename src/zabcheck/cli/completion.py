"""``zabcheck completion``: generate a shell completion script with shtab.

The script embeds every name, so completing a word starts no Python process.
"""

import argparse
from collections.abc import Callable, Iterable, Mapping, Sequence
from importlib import import_module
from typing import Any

import shtab

from zabcheck.checker.dsl.model import PropertyKind
from zabcheck.checker.dsl.scope import format_flag, list_options
from zabcheck.cli.arguments import CommandParser, add_option
from zabcheck.cli.commands import COMMANDS, get_entry_point
from zabcheck.cli.exit_status import ExitStatus
from zabcheck.cli.output import open_stdout
from zabcheck.cli.report_writer import add_json_option
from zabcheck.model import MODEL_NAMES, RECIPES, RESTART, models
lazy from zabcheck.cli import demo
lazy from zabcheck.model.abstract import MUTANTS
lazy from zabcheck.model.zookeeper.catalog.bugs import BUGS
lazy from zabcheck.model.zookeeper.catalog.releases import RELEASE_SWITCHES
lazy from zabcheck.model.zookeeper.scenarios import SCENARIOS

SHELLS = ("bash", "zsh", "fish")

DESCRIPTION = """\
Print a shell completion script for commands, options, and the names of models,
releases, bugs, variants and properties. Save the script where your shell loads
it, and generate it again after upgrading zabcheck:

  zabcheck completion bash > ~/.local/share/bash-completion/completions/zabcheck
  zabcheck completion zsh > ~/.zfunc/_zabcheck
  zabcheck completion fish > ~/.config/fish/completions/zabcheck.fish

For zsh, add `fpath+=~/.zfunc` to ~/.zshrc before `compinit`."""

_MODELS = (*MODEL_NAMES, RESTART)
# Completes the name of a built-in model or the path of a ``.py`` file.
MODEL_COMPLETER = {
    "bash": "_zabcheck_model",
    "zsh": "_zabcheck_model",
    "fish": "(_zabcheck_model)",
    "preamble": {
        "bash": f"""_zabcheck_model() {{
  compgen -W "{" ".join(_MODELS)}" -- "$1"
  compgen -f -X '!*.py' -- "$1"
  compgen -d -S / -- "$1"
}}""",
        "zsh": f"_zabcheck_model() {{ compadd {' '.join(_MODELS)}; _files -g '*.py' }}",
        "fish": f"""function _zabcheck_model
  printf '%s\\n' {" ".join(_MODELS)}
  __fish_complete_suffix .py
end""",
    },
}
# Keyed by metavar.
PATH_COMPLETERS = {"FILE": shtab.FILE, "PATH": shtab.FILE, "DIR": shtab.DIRECTORY, "MODEL": MODEL_COMPLETER}


# The listing commands expose no parser; this is the metavar of their positional argument.
LISTING_ARGUMENTS = {
    "models": "MODEL",
    "properties": "MODEL",
    "variants": "MODEL",
    "releases": "RELEASE",
}


def build_parser() -> CommandParser:
    parser = CommandParser("completion", DESCRIPTION)
    add_option(parser, "SHELL", "bash, zsh or fish", choices=SHELLS)
    return parser


def run(arguments: Sequence[str]) -> int:
    """Print the completion script for the requested shell."""
    shell = build_parser().parse(arguments).shell
    script = shtab.complete(_build_root_parser(), shell)
    with open_stdout() as stream:
        stream.write(f"{script}\n")
    return ExitStatus.HOLDS


def _build_root_parser() -> argparse.ArgumentParser:
    """Build one parser with every command as a subparser, annotated with completions for shtab."""
    root = argparse.ArgumentParser("zabcheck")
    root.add_argument("--version", action="store_true")
    commands = root.add_subparsers()
    choices = _collect_choices()
    for name, description in COMMANDS.items():
        parser = _build_command_parser(name, description)
        for action in parser._actions:  # noqa: SLF001 - shtab reads the same attribute
            _set_completions(action, choices.get(name, {}) | choices[""])
        commands.add_parser(name, help=description, parents=[parser], add_help=False)
    return root


def _build_command_parser(name: str, description: str) -> CommandParser:
    """Build a command's parser. If it takes a scope, add the scope options of all built-in models."""
    if name in LISTING_ARGUMENTS:
        parser = CommandParser(name, description)
        add_option(parser, LISTING_ARGUMENTS[name], "", nargs="?")
        add_json_option(parser)
        return parser
    build: Callable[[], CommandParser] = import_module(get_entry_point(name)[0]).build_parser
    parser = build()
    if parser.takes_scope:
        bounds = {
            format_flag(field.name): field
            for model in models().values()
            for field in list_options(model.scope)
        }
        for option, field in bounds.items():
            add_option(
                parser,
                f"{option} N",
                field.metadata["help"].replace("%", "%%"),
                choices=field.metadata["choices"] or None,
            )
    return parser


def _set_completions(action: argparse.Action, choices: Mapping[str, Iterable[str]]) -> None:
    """Set an argument's completions from ``choices``, keyed by option or metavar, or else to a path completer."""
    metavar = str(action.metavar)
    matches = [choices[name] for name in (*action.option_strings, metavar) if name in choices]
    if matches:
        action.choices = sorted(matches[0])
    elif metavar in PATH_COMPLETERS:
        action.complete = PATH_COMPLETERS[metavar]  # type: ignore[attr-defined]  # read by shtab


def _collect_choices() -> dict[str, dict[str, Iterable[str]]]:
    """Return the completions by command, then by option or metavar. The command ``""`` applies to all commands."""
    all_models: dict[str, Any] = models()
    properties = {name for model in all_models.values() for name in model.properties}
    goals = {
        p.name
        for model in all_models.values()
        for p in model.properties.values()
        if p.kind is PropertyKind.GOAL
    }
    variants = {name for model in all_models.values() for name in model.variants}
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
        "demo": {"NAME": {*demo.RECORDING_DEMOS, *demo.list_bug_demos(), *SCENARIOS}},
    }
