"""The argument parser shared by all commands.

Each field of a model's scope is an option, so the options are unknown until the model is loaded. A command line is
therefore read in two passes: the first finds the model, and the second parses with that model's scope options.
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

# Prefix of the ``dest`` of scope options; it cannot collide with a command's own options.
SCOPE_PREFIX = "scope "
# The ``dest`` of options that affect resources or output but not the query; omitted from suggested commands.
NON_QUERY_OPTIONS = (REPORTING_OPTIONS | {"workers", "max_memory", "data"}) - {"witness"}
MAX_LISTED_CHOICES = 10


def add_option(group: argparse._ActionsContainer, usage: str, help_text: str, **settings: Any) -> None:
    """Add an option or positional argument whose form is given by a usage string.

    ``--quiet`` is a flag, ``--json FILE`` takes a value, ``--bug NAME...`` is repeatable, and ``MODEL`` is positional.
    """
    names = [word for word in usage.split() if word.startswith("-")]
    metavar = usage.removeprefix(" ".join(names)).strip()
    if metavar:
        settings["metavar"] = metavar.removesuffix("...")
    elif "choices" not in settings:
        settings["action"] = "store_true"
    if metavar.endswith("..."):
        settings |= {"action": "append", "default": []}
    group.add_argument(*names or [settings.pop("dest", metavar.lower())], help=help_text, **settings)


class CommandParser(argparse.ArgumentParser):
    """An argument parser that raises one-line errors with spelling suggestions and never exits the process."""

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
        """Create the group for scope options now, which fixes its position in the help."""
        description = f"the bounds of the model ({self.prog} MODEL --help lists them)"
        self._scope_group = self.add_argument_group("scope", description)

    @property
    def takes_scope(self) -> bool:
        """Whether the command accepts a model's scope options."""
        return self._scope_group is not None

    @property
    def option_actions(self) -> list[argparse.Action]:
        """The argparse actions of all options, excluding positional arguments, in declaration order."""
        return [action for action in self._actions if action.option_strings]

    def error(self, message: str) -> NoReturn:
        """Raise a `UsageError` instead of printing the usage and exiting."""
        raise UsageError(f"{message.removeprefix('argument ')} (see {self.prog} --help)")

    def _check_value(self, action: argparse.Action, value: Any) -> None:
        """Reject an invalid choice. For a long list, such as the releases, suggest only the closest match."""
        choices = list(action.choices or ())
        if len(choices) > MAX_LISTED_CHOICES and value not in choices:
            raise argparse.ArgumentError(action, f"there is no {value}{suggest_name(str(value), choices)}")
        super()._check_value(action, value)

    def print_help(self, file: SupportsWrite[str] | None = None) -> None:
        """Print the help, tolerating a closed pipe."""
        with open_stdout() as stream:
            super().print_help(file or stream)

    def exit(self, status: int = 0, _message: str | None = None) -> NoReturn:
        """Raise `CommandExit` instead of exiting the process."""
        raise CommandExit(status)

    def parse(self, arguments: Sequence[str]) -> argparse.Namespace:
        """Parse all arguments, raising `UsageError` for the first unknown one.

        The namespace gains ``query_words``, from which `format_command` builds suggested commands.
        """
        args, unknown = self.parse_known_args(arguments)
        if unknown:
            kind = "option" if unknown[0].startswith("-") else "argument"
            name = unknown[0].split("=")[0]
            self.error(f"unknown {kind} {name}{suggest_name(name, self._option_string_actions)}")
        args.query_words = self._extract_query_words(arguments)
        if getattr(args, "model", None):
            args.model = resolve_dotted_name(args.model)
        return args

    def _extract_query_words(self, arguments: Sequence[str]) -> tuple[str, ...]:
        """Return the command line without the options that affect only resources or output."""
        words, kept = iter(arguments), self.prog.split()
        for word in words:
            option, has_value, _ = word.partition("=")
            action = self._option_string_actions.get(option)
            value = [next(words, "")] if action and action.nargs != 0 and not has_value else []
            if action is None or action.dest not in NON_QUERY_OPTIONS:
                kept += [word, *value]
        return tuple(kept)

    def find_model_argument(self, arguments: Sequence[str]) -> str | None:
        """Return the first positional argument, which names the model, before the scope options are known.

        An unknown option is assumed to be a scope option and to take a value. If there is no positional argument but
        such a value looks like a model, return it, so that the second pass can report the mistyped option.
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
        """Load the model that ``arguments`` name, and return it with the parsed arguments, scope options included."""
        word = self.find_model_argument(arguments)
        if word is None:
            self.parse(arguments)  # prints the help, or raises a more specific error
            self.error("which model?")
        model = load_model(word)
        return model, self.parse_for_model(model, arguments)

    def parse_for_model(self, model: Model[Any], arguments: Sequence[str]) -> argparse.Namespace:
        """Parse ``arguments`` with the scope options of an already loaded model."""
        self.add_scope_options(model)
        return self.parse(arguments)

    def add_scope_options(self, model: Model[Any]) -> None:
        """Add one option for each field of the model's scope, and ``--quorum`` if the model supports it."""
        group = self._scope_group or self.add_argument_group("scope")
        group.description = f"the bounds of {model.name}: {model.sentence}"
        for field in list_options(model.scope):
            choices, resolve_alias = field.metadata["choices"], field.metadata["known"]
            settings: dict[str, Any] = (
                {
                    "metavar": "NAME",
                    **(
                        {"type": make_alias_validator(resolve_alias)}
                        if resolve_alias
                        else {"choices": choices}
                    ),
                }
                if choices
                else {
                    "type": IntegerParser(
                        field.metadata["minimum"], field.metadata["maximum"] or MAX_INTEGER
                    ),
                    "metavar": "N",
                }
            )
            help_text = f"{field.metadata['help']} (default {field.default})".replace("%", "%%")
            try:
                group.add_argument(
                    format_flag(field.name), dest=SCOPE_PREFIX + field.name, help=help_text, **settings
                )
            except argparse.ArgumentError as error:
                raise UsageError(
                    f"the scope of {model.name} has a field {field.name}, "
                    f"but {format_flag(field.name)} means something else: rename the field"
                ) from error
        if accepts_zoo_cfg(model):
            quorum_help = (
                "a zoo.cfg: its servers, observers, weights and groups (default: a majority decides)"
            )
            add_option(group, "--quorum FILE", quorum_help, dest=f"{SCOPE_PREFIX}quorum")


def format_command(args: argparse.Namespace, *extra: str) -> str:
    """Return the user's query as a shell-quoted command, with ``extra`` options inserted before any ``--``."""
    words = args.query_words
    end = words.index("--") if "--" in words else len(words)
    return shlex.join([*words[:end], *extra, *words[end:]])


def make_alias_validator(resolve: Callable[[str], object]) -> Callable[[str], str]:
    """Return an argparse type that accepts, unchanged, any value for which ``resolve`` raises no `UsageError`."""

    def validate(word: str) -> str:
        try:
            resolve(word)
        except UsageError as error:
            raise argparse.ArgumentTypeError(str(error)) from None
        return word

    return validate


def get_scope_overrides(args: argparse.Namespace) -> dict[str, int | str]:
    """Return the scope options given on the command line, by field name and without defaults."""
    return {
        name.removeprefix(SCOPE_PREFIX): value
        for name, value in vars(args).items()
        if name.startswith(SCOPE_PREFIX) and value is not None
    }
