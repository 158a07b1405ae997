"""``zabcheck completion``: what a shell completes, as a script that it loads once.

All names are in the script, so that a key starts no process.
"""

from __future__ import annotations

import argparse
from importlib import import_module
from typing import TYPE_CHECKING, Any

import shtab

from zabcheck.checker.dsl.model import Kind
from zabcheck.checker.dsl.scope import flag, options
from zabcheck.cli.arguments import Parser, add
from zabcheck.cli.commands import COMMANDS, place
from zabcheck.cli.exit_status import Status
from zabcheck.cli.output import printing
from zabcheck.cli.report_writer import add_json
from zabcheck.model import NAMES, RECIPES, models

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping, Sequence

SHELLS = ("bash", "zsh", "fish")

DESCRIPTION = """\
Print what a shell needs to complete commands, options, and the names of models, releases,
bugs, variants and properties. Print it into a file that your shell loads:

  zabcheck completion bash > ~/.local/share/bash-completion/completions/zabcheck
  zabcheck completion zsh > ~/.zfunc/_zabcheck    (with fpath+=~/.zfunc before compinit)
  zabcheck completion fish > ~/.config/fish/completions/zabcheck.fish"""

MODEL = {
    "bash": "_zabcheck_model",
    "zsh": "_zabcheck_model",
    "fish": "(_zabcheck_model)",
    "preamble": {
        "bash": f"""_zabcheck_model() {{
  compgen -W "{" ".join(NAMES)}" -- "$1"
  compgen -f -X '!*.py' -- "$1"
  compgen -d -S / -- "$1"
}}""",
        "zsh": f"_zabcheck_model() {{ compadd {' '.join(NAMES)}; _files -g '*.py' }}",
        "fish": f"""function _zabcheck_model
  printf '%s\\n' {" ".join(NAMES)}
  __fish_complete_suffix .py
end""",
    },
}
"""The name of a model, or the path of a ``.py`` file."""
PATHS = {"FILE": shtab.FILE, "PATH": shtab.FILE, "DIR": shtab.DIRECTORY, "MODEL": MODEL}
"""The words that complete a value, by the name that the help gives it."""


LISTS = {"models": "MODEL", "properties": "MODEL", "variants": "MODEL", "bugs": "BUG", "releases": "RELEASE"}
"""The argument of the commands that list, whose options need no words here."""


def parser() -> Parser:
    """The argument of the command."""
    made = Parser("completion", DESCRIPTION)
    add(made, "SHELL", ", ".join(SHELLS), choices=SHELLS)
    return made


def run(arguments: Sequence[str]) -> int:
    """Run the command."""
    shell = parser().read(arguments).shell
    script = shtab.complete(_everything(), shell)
    with printing() as stream:
        stream.write(f"{script}\n")
    return Status.HOLDS


def _everything() -> argparse.ArgumentParser:
    """The command line as one parser, in which each argument knows its words."""
    whole = argparse.ArgumentParser("zabcheck")
    whole.add_argument("--version", action="store_true")
    commands = whole.add_subparsers()
    names = _names()
    for name, sentence in COMMANDS.items():
        made = _parser(name, sentence)
        for action in made._actions:  # noqa: SLF001 - as shtab reads them
            _teach(action, names.get(name, {}) | names[""])
        commands.add_parser(name, help=sentence, parents=[made], add_help=False)
    return whole


def _parser(name: str, sentence: str) -> Parser:
    """The parser of a command, with the bounds of all models where it takes those of one."""
    if name in LISTS:
        made = Parser(name, sentence)
        add(made, LISTS[name], "", nargs="?")
        add_json(made)
        return made
    maker: Callable[[], Parser] = import_module(place(name)[0]).parser
    made = maker()
    if made.takes_scope:
        bounds = {flag(f.name): f for model in models().values() for f in options(model.scope)}
        for option, f in bounds.items():
            add(
                made,
                f"{option} N",
                f.metadata["help"].replace("%", "%%"),
                choices=f.metadata["choices"] or None,
            )
    return made


def _teach(action: argparse.Action, names: Mapping[str, Iterable[str]]) -> None:
    """Tell an argument what can be typed in its place."""
    word = str(action.metavar)
    known = [names[name] for name in (*action.option_strings, word) if name in names]
    if known:
        action.choices = sorted(known[0])
    elif word in PATHS:
        action.complete = PATHS[word]  # type: ignore[attr-defined]  # shtab looks for it


def _names() -> dict[str, dict[str, Iterable[str]]]:
    """The names that can be typed for an option or argument, of one command or (``""``) of all."""
    from zabcheck.cli import demo
    from zabcheck.model.abstract import MUTANTS
    from zabcheck.model.zookeeper.catalog.bugs import BUGS
    from zabcheck.model.zookeeper.catalog.releases import RELEASES
    from zabcheck.model.zookeeper.scenarios import EXAMPLES

    known: dict[str, Any] = models()
    properties = {name for model in known.values() for name in model.properties}
    goals = {p.name for model in known.values() for p in model.properties.values() if p.kind is Kind.GOAL}
    variants = {name for model in known.values() for name in model.variants}
    return {
        "": {
            "--property": properties,
            "--witness": goals,
            "--variant": variants,
            "--bug": variants,
            "--release": RELEASES,
            "RELEASE": RELEASES,
            "BUG": [bug.name for bug in BUGS],
            "--mutant": MUTANTS,
            "--recipe": RECIPES,
        },
        "demo": {"NAME": {*demo.RECORDINGS, *demo.BUGS, *EXAMPLES}},
    }
