"""Options that depend on the model: its scope is not known before the model is.

A command line is therefore read twice: once to find the model, then with the options of that model's scope.
"""

from __future__ import annotations

import argparse
import shlex
from typing import TYPE_CHECKING, Any, NoReturn

from zabcheck.api import accepts_zoo_cfg
from zabcheck.argument_types import MAX_INTEGER, IntegerParser
from zabcheck.checker.dsl.scope import format_flag, list_options
from zabcheck.checker.errors import UsageError
from zabcheck.checker.suggestions import suggest_name
from zabcheck.cli.exit_status import CommandExit
from zabcheck.cli.output import open_stdout
from zabcheck.model import MODEL_NAMES
from zabcheck.model_loader import is_model_path, load_model, resolve_dotted_name
from zabcheck.option_parsing import REPORTING_OPTIONS

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from _typeshed import SupportsWrite

    from zabcheck.checker.dsl.model import Model

SCOPE_PREFIX = "scope "
"""Prefix that keeps the names of scope options apart from ours in the parsed arguments."""
NON_QUERY_OPTIONS = (REPORTING_OPTIONS | {"workers", "max_memory", "data"}) - {"witness"}
"""The arguments, as they are parsed, that are no part of the question."""
MAX_LISTED_CHOICES = 10
"""The most choices that are listed where none of them was given."""


def add_option(group: argparse._ActionsContainer, usage: str, text: str, **more: Any) -> None:
    """Add an option or argument by its usage.

    ``--quiet`` is a switch, ``--json FILE`` has a value, ``--bug NAME...`` can be given several times, and ``MODEL`` is
    an argument.
    """
    names = [word for word in usage.split() if word.startswith("-")]
    value = usage.removeprefix(" ".join(names)).strip()
    if value:
        more["metavar"] = value.removesuffix("...")
    elif "choices" not in more:
        more["action"] = "store_true"
    if value.endswith("..."):
        more |= {"action": "append", "default": []}
    group.add_argument(*names or [more.pop("dest", value.lower())], help=text, **more)


class CommandParser(argparse.ArgumentParser):
    """An argument parser whose mistakes are one line, with a guess at what was meant."""

    def __init__(self, command: str, description: str, epilog: str = "") -> None:
        super().__init__(
            prog=f"zabcheck {command}",
            description=description,
            epilog=epilog,
            allow_abbrev=False,
            formatter_class=argparse.RawDescriptionHelpFormatter,
        )
        self._scope_group: argparse._ArgumentGroup | None = None
        add_option(
            self,
            "--quiet",
            "print the line with the verdict, or the names of a list, and errors, nothing else",
        )

    def reserve_scope_group(self) -> None:
        """Give the options of the scope this place in the help."""
        about = f"the bounds of the model ({self.prog} MODEL --help lists them)"
        self._scope_group = self.add_argument_group("scope", about)

    @property
    def takes_scope(self) -> bool:
        """True if the command takes the bounds of a model."""
        return self._scope_group is not None

    @property
    def option_actions(self) -> list[argparse.Action]:
        """The options, as they were added."""
        return [action for action in self._actions if action.option_strings]

    def error(self, message: str) -> NoReturn:
        """Raise a `UsageError` instead of printing the usage and leaving."""
        raise UsageError(f"{message.removeprefix('argument ')} (see {self.prog} --help)")

    def _check_value(self, action: argparse.Action, value: Any) -> None:
        """Refuse a word that is no choice; where there are many, such as releases, name the nearest alone."""
        choices = list(action.choices or ())
        if len(choices) > MAX_LISTED_CHOICES and value not in choices:
            raise argparse.ArgumentError(action, f"there is no {value}{suggest_name(str(value), choices)}")
        super()._check_value(action, value)

    def print_help(self, file: SupportsWrite[str] | None = None) -> None:
        """Print the help, to a pipe that may be closed."""
        with open_stdout() as stream:
            super().print_help(file or stream)

    def exit(self, status: int = 0, _message: str | None = None) -> NoReturn:
        """End the command without ending the process."""
        raise CommandExit(status)

    def parse(self, arguments: Sequence[str]) -> argparse.Namespace:
        """Parse everything, or complain about the first thing that is not known."""
        parsed, unknown = self.parse_known_args(arguments)
        if unknown:
            what = "option" if unknown[0].startswith("-") else "argument"
            name = unknown[0].split("=")[0]
            self.error(f"unknown {what} {name}{suggest_name(name, self._option_string_actions)}")
        parsed.typed = self._extract_query_words(arguments)
        if getattr(parsed, "model", None):
            parsed.model = resolve_dotted_name(parsed.model)
        return parsed

    def _extract_query_words(self, arguments: Sequence[str]) -> tuple[str, ...]:
        """The words of the command line without those that only say how to get the answer, and where to write it."""
        words, kept = iter(arguments), self.prog.split()
        for word in words:
            option, has_value, _ = word.partition("=")
            action = self._option_string_actions.get(option)
            value = [next(words, "")] if action and action.nargs != 0 and not has_value else []
            if action is None or action.dest not in NON_QUERY_OPTIONS:
                kept += [word, *value]
        return tuple(kept)

    def find_model_argument(self, arguments: Sequence[str]) -> str | None:
        """The first argument that is no option nor the value of one: the model.

        An option that is not known yet belongs to a scope and so has a value; when that value looks like a
        model, the option was a mistake, which is reported when the model is known.
        """
        words = iter(arguments)
        swallowed = []
        for word in words:
            if word == "--":
                return next(words, None)
            if not word.startswith("-") or word == "-":
                return word
            action = self._option_string_actions.get(word)
            if "=" not in word and (action is None or action.nargs != 0):
                value = next(words, "")
                if action is None:
                    swallowed.append(value)
        return next((value for value in swallowed if is_model_path(value) or value in MODEL_NAMES), None)

    def parse_and_load_model(self, arguments: Sequence[str]) -> tuple[Model[Any], argparse.Namespace]:
        """The model that ``arguments`` name, and the arguments read with the options of its scope."""
        word = self.find_model_argument(arguments)
        if word is None:
            self.parse(arguments)  # prints the help, or finds what is wrong
            self.error("which model?")
        model = load_model(word)
        return model, self.parse_for_model(model, arguments)

    def parse_for_model(self, model: Model[Any], arguments: Sequence[str]) -> argparse.Namespace:
        """The arguments, among them any word for ``model``, read with the options of its scope."""
        self.add_scope_options(model)
        return self.parse(arguments)

    def add_scope_options(self, model: Model[Any]) -> None:
        """Add the options of a model's scope."""
        group = self._scope_group or self.add_argument_group("scope")
        group.description = f"the bounds of {model.name}: {model.sentence}"
        for f in list_options(model.scope):
            words, known = f.metadata["choices"], f.metadata["known"]
            accepted: dict[str, Any] = (
                {
                    "metavar": "NAME",
                    **({"type": make_alias_validator(known)} if known else {"choices": words}),
                }
                if words
                else {
                    "type": IntegerParser(f.metadata["minimum"], f.metadata["maximum"] or MAX_INTEGER),
                    "metavar": "N",
                }
            )
            help_text = f"{f.metadata['help']} (default {f.default})".replace("%", "%%")
            try:
                group.add_argument(
                    format_flag(f.name), dest=SCOPE_PREFIX + f.name, help=help_text, **accepted
                )
            except argparse.ArgumentError as error:
                raise UsageError(
                    f"the scope of {model.name} has a field {f.name}, but {format_flag(f.name)} means something else: "
                    "rename the field"
                ) from error
        if accepts_zoo_cfg(model):
            text = "a zoo.cfg: its servers, observers, weights and groups (default: a majority decides)"
            add_option(group, "--quorum FILE", text, dest=f"{SCOPE_PREFIX}quorum")


def format_command(parsed: argparse.Namespace, *more: str) -> str:
    """The question as it was typed, with ``more`` options, to be pasted into a shell."""
    words = parsed.typed
    end = words.index("--") if "--" in words else len(words)
    return shlex.join([*words[:end], *more, *words[end:]])


def make_alias_validator(known: Callable[[str], object]) -> Callable[[str], str]:
    """The type of words of which some stand for others: one that is not ``known`` is refused where it was typed."""

    def read(word: str) -> str:
        try:
            known(word)
        except UsageError as error:
            raise argparse.ArgumentTypeError(str(error)) from None
        return word

    return read


def get_scope_overrides(parsed: argparse.Namespace) -> dict[str, int | str]:
    """The options of the scope that were typed, without the defaults."""
    return {
        name.removeprefix(SCOPE_PREFIX): value
        for name, value in vars(parsed).items()
        if name.startswith(SCOPE_PREFIX) and value is not None
    }
