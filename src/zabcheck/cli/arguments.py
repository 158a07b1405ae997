"""The argument parser shared by all commands.

Each field of a model's scope is an option, so the options are unknown until the model is loaded. A command line is
therefore read in two passes: the first finds the model, and the second parses with that model's scope options.
"""

import argparse
import re
import shlex
import textwrap
from collections.abc import Callable, Iterable, Sequence
from copy import copy
from itertools import pairwise
from typing import TYPE_CHECKING, Any, NoReturn
lazy from difflib import get_close_matches

from zabcheck.api import CheckKind, classify_check
from zabcheck.argument_types import MAX_INTEGER, IntegerParser, parse_server_ids
from zabcheck.checker.dsl.scope import format_flag, list_options
from zabcheck.checker.errors import UsageError
from zabcheck.checker.suggestions import format_suggestion
from zabcheck.cli.exit_status import CommandExit
from zabcheck.cli.limits import run_phase
from zabcheck.cli.output import open_stdout
from zabcheck.model_loader import load_model, resolve_dotted_name
from zabcheck.option_parsing import REPORTING_OPTIONS
lazy from zabcheck.checks.search import accepts_zoo_cfg

if TYPE_CHECKING:
    from _typeshed import SupportsWrite

    from zabcheck.checker.dsl.model import Model

# Prefix of the ``dest`` of scope options; it cannot collide with a command's own options.
SCOPE_PREFIX = "scope "
# The ``dest`` of options that affect resources or output but not the query; omitted from suggested commands.
NON_QUERY_OPTIONS = (REPORTING_OPTIONS | {"workers", "max_memory", "data"}) - {"witness"}
MAX_LISTED_CHOICES = 10
ADVANCED = "advanced options"  # begins the titles of the groups that the help shows last
NO_BREAK_SPACE = "\xa0"  # textwrap does not break lines here
# Bounds that the shipped models name differently. Spelling suggestions cannot find these.
SYNONYMS = ({"--crashes", "--restarts"},)


# The usage and help of each of `RESTART_INPUTS`.
RESTART_OPTIONS = {
    "recording": ("--from --recording PATH", "the directory or archive with every server's data directory"),
    "down": ("--down N...", "what if this server stays down? (repeatable, or a list such as 1,2)"),
    "wipe": ("--wipe N...", "what if this server starts with an empty data directory?"),
    "restore": ("--restore N=DIR...", "what if this server starts from the backup in DIR?"),
    "repair": (
        "--repair N...",
        "what if this server's files are repaired, as in the plan?",
    ),
    "first": ("--first N...", "check only the order in which these servers start first, and show its trace"),
    "keep": (
        "--keep NAME",
        "if the plan asks: print the steps that give every server this folder's tree",
    ),
    "quorum": ("--quorum FILE", "a zoo.cfg with the server list in force (default: those in the recording)"),
    "jars": ("--jars DIR", "let the ZooKeeper build in DIR load a temporary copy of each disk (needs Java)"),
    "jvm_flags": (
        "--jvm-flags FLAGS",
        "options for that build's JVM, as in --jvm-flags='-Xmx8g -Djute.maxbuffer=N'",
    ),
}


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


class HelpFormatter(argparse.HelpFormatter):
    """The standard help layout, with a short usage line and with options and commands never split across lines."""

    def add_usage(
        self,
        usage: str | None,
        actions: Iterable[argparse.Action],
        groups: Iterable[argparse._MutuallyExclusiveGroup],  # noqa: ARG002 - the usage line omits optional arguments
        prefix: str | None = None,
    ) -> None:
        """Abbreviate all optional arguments to ``[options]``."""
        placeholder = argparse.Action(["options"], "options", nargs=0)
        required = [action for action in actions if action.required or not action.option_strings]
        super().add_usage(usage, [placeholder, *required], (), prefix)

    def _split_lines(self, text: str, width: int) -> list[str]:
        return _wrap_help(text, width)

    def _fill_text(self, text: str, width: int, indent: str) -> str:
        """Rewrap prose and the list of exit codes. Keep paragraphs with indented lines, such as examples, verbatim."""
        paragraphs = []
        for paragraph in re.split(r"\n\n|\n(?=Exit codes:)", text):
            if paragraph.startswith("Exit codes"):
                # A code stays with the first word of its meaning.
                codes = re.sub(r"(?<=[,;:] \d) ", NO_BREAK_SPACE, re.sub(r"\s+", " ", paragraph))
                lines = _wrap_help(codes, width - len(indent), hanging=len("Exit codes: "))
            elif re.search(r"^ ", paragraph, re.MULTILINE):
                lines = paragraph.splitlines()
            else:
                lines = _wrap_help(paragraph, width - len(indent))
            paragraphs.append("\n".join(indent + line for line in lines))
        return "\n\n".join(paragraphs)


def _wrap_help(text: str, width: int, hanging: int = 0) -> list[str]:
    """Wrap ``text`` without splitting a word or a command in backticks."""
    text = re.sub(r"`[^`]*`", lambda span: span[0].replace(" ", NO_BREAK_SPACE), re.sub(r"[ \n]+", " ", text))
    lines = textwrap.wrap(
        text, max(width, 1), subsequent_indent=" " * hanging, break_long_words=False, break_on_hyphens=False
    )
    return [line.replace(NO_BREAK_SPACE, " ") for line in lines]


class CommandParser(argparse.ArgumentParser):
    """An argument parser that raises `UsageError` with a hint and never exits the process."""

    def __init__(self, command: str, description: str, epilog: str = "") -> None:
        super().__init__(
            prog=f"zabcheck {command}",
            description=description,
            epilog=epilog,
            allow_abbrev=False,
            formatter_class=HelpFormatter,
        )
        self._scope_group: argparse._ArgumentGroup | None = None
        self._model_name = self._model_description = ""
        self._help_hint = f"see `{self.prog} --help`"
        add_option(
            self,
            "--quiet",
            "print only the verdict line (for a listing, only the names), warnings and errors",
        )

    def reserve_scope_group(self) -> None:
        """Create the group for scope options now, which fixes its position in the help."""
        description = f"Each model has its own options; see `{self.prog} MODEL --help`."
        self._scope_group = self.add_argument_group("bounds", description)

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
        # argparse takes a separate value with a leading dash for an option.
        hint = "join the value with =, as in --jvm-flags=-Xmx8g" if "--jvm-flags:" in message else None
        raise UsageError(message.removeprefix("argument "), hint=hint or self._help_hint)

    def _check_value(self, action: argparse.Action, value: Any) -> None:
        """Reject an invalid choice. For a long list, suggest only the closest match."""
        if action.choices is None or value in action.choices:
            return
        choices = [str(choice) for choice in action.choices]
        if len(choices) <= MAX_LISTED_CHOICES:
            hint = f"choose from {', '.join(choices)}"
        else:
            hint = format_suggestion(str(value), choices) or self._help_hint
        name = "/".join(action.option_strings) or action.metavar or action.dest
        raise UsageError(f"{name}: invalid value '{value}'", hint=hint)

    def format_help(self, formatter: argparse.HelpFormatter | None = None) -> str:
        """Return the help with the advanced options last. With a model, it opens with that model's common bounds."""
        shown = copy(self)
        groups = sorted(self._action_groups, key=lambda group: str(group.title).startswith(ADVANCED))
        if self._model_name:
            groups.sort(key=lambda group: group is not self._scope_group)
            shown.description = self._model_description
            shown.epilog = f"{self.description}\n\n{self.epilog}".strip()
        shown._action_groups = groups  # noqa: SLF001 - argparse has no public way to order the groups
        return argparse.ArgumentParser.format_help(shown, formatter)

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
            raise self._make_unknown_argument_error(unknown[0])
        args.query_words = self._extract_query_words(arguments)
        if getattr(args, "model", None):
            args.model = resolve_dotted_name(args.model)
        return args

    def _make_unknown_argument_error(self, word: str) -> UsageError:
        """Return the error for an unrecognized word, with a hint that names the option that was probably meant."""
        if not word.startswith("-"):
            return UsageError(f"unexpected argument '{word}'", hint=self._help_hint)
        name, known = word.partition("=")[0], self._option_string_actions
        for synonyms in SYNONYMS:
            if name in synonyms and (matches := synonyms & known.keys()):
                return UsageError(
                    f"model '{self._model_name}' has no option {name}",
                    hint=f"use {matches.pop()}; {self._help_hint}",
                )
        # The dashes that all options share would make unrelated names look similar.
        by_bare_name = {option.lstrip("-"): option for option in known}
        similar = get_close_matches(name.lstrip("-").casefold(), by_bare_name, n=1)
        hint = f"did you mean '{by_bare_name[similar[0]]}'?" if similar else self._help_hint
        return UsageError(f"unknown option '{name}'", hint=hint)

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

        An unknown option is assumed to be a scope option and to take a value.
        """
        words = iter(arguments)
        for word in words:
            if word == "--":
                return next(words, None)
            if not word.startswith("-") or word == "-":
                return word
            action = self._option_string_actions.get(word)
            if "=" not in word and (action is None or action.nargs != 0):
                next(words, None)
        return None

    def parse_and_load_model(self, arguments: Sequence[str]) -> tuple[Model[Any], argparse.Namespace]:
        """Load the model that ``arguments`` name, and return it with the parsed arguments, scope options included."""
        word = self.find_model_argument(arguments)
        if word is None:
            self.parse(arguments)  # prints the help, or raises a more specific error
            self.error("the following arguments are required: MODEL")
        self._help_hint = f"see `{self.prog} {shlex.quote(word)} --help`"
        # A scope option may validate its value with the model's code.
        return run_phase(
            "loading the model", lambda: (loaded := load_model(word), self.parse_for_model(loaded, arguments))
        )

    def parse_for_model(self, model: Model[Any], arguments: Sequence[str]) -> argparse.Namespace:
        """Parse ``arguments`` with the scope options of an already loaded model."""
        self.add_scope_options(model)
        return self.parse(arguments)

    def add_scope_options(self, model: Model[Any]) -> None:
        """Add one option for each field of the model's scope, and those for the files that the model reads."""
        self.set_defaults(check_kind=(kind := classify_check(model)))
        group = self._scope_group = self._scope_group or self.add_argument_group("bounds")
        group.title, group.description = f"bounds of {model.name}", None
        minor_group = self.add_argument_group(f"{ADVANCED} of {model.name}")
        self._model_name, self._model_description = model.name, model.sentence
        if kind is CheckKind.RESTART:
            for name, (usage, help_text) in RESTART_OPTIONS.items():
                parse = parse_server_ids if usage.endswith(" N...") else str
                add_option(group, usage, help_text, dest=SCOPE_PREFIX + name, type=parse)
        for field in list_options(model.scope):
            flag, metadata = format_flag(field.name), field.metadata
            settings: dict[str, Any] = {"metavar": "NAME" if metadata["choices"] else "N"}
            if not metadata["choices"]:
                settings["type"] = IntegerParser(metadata["minimum"], metadata["maximum"] or MAX_INTEGER)
            elif metadata["known"]:
                settings["type"] = make_alias_validator(metadata["known"], flag)
            else:
                # Without a metavar, argparse lists the choices.
                settings["choices"] = metadata["choices"]
                settings["metavar"] = "NAME" if len(metadata["choices"]) > MAX_LISTED_CHOICES else None
            help_text = f"{metadata['help']} (default: {field.default})".replace("%", "%%")
            section = minor_group if metadata.get("minor") else group
            try:
                section.add_argument(flag, dest=SCOPE_PREFIX + field.name, help=help_text, **settings)
            except argparse.ArgumentError as error:
                raise UsageError(
                    f"scope field '{field.name}' of model '{model.name}' conflicts with the built-in option {flag}",
                    hint="rename the field",
                ) from error
        if kind is CheckKind.SEARCH and accepts_zoo_cfg(model):
            quorum_help = (
                "take the voters, observers, weights and groups from this zoo.cfg, "
                "instead of --servers and --observers (default: majority quorums)"
            )
            add_option(minor_group, "--quorum FILE", quorum_help, dest=f"{SCOPE_PREFIX}quorum")


def format_command(args: argparse.Namespace, *extra: str, omit: str | None = None) -> str:
    """Return the user's query as a shell-quoted command, with ``extra`` options inserted before any ``--``.

    ``omit`` is an option to leave out, with its value.
    """
    pairs = pairwise(("", *args.query_words))
    words = [word for previous, word in pairs if omit not in (previous, word.partition("=")[0])]
    end = words.index("--") if "--" in words else len(words)
    return shlex.join([*words[:end], *extra, *words[end:]])


def make_alias_validator(resolve: Callable[[str], object], flag: str) -> Callable[[str], str]:
    """Return an argparse type that accepts, unchanged, any value for which ``resolve`` raises no `UsageError`."""

    def validate(word: str) -> str:
        try:
            resolve(word)
        except UsageError as error:
            raise UsageError(f"{flag}: {error.message}", hint=error.hint) from None
        return word

    return validate


def get_scope_overrides(args: argparse.Namespace) -> dict[str, int | str]:
    """Return the scope options given on the command line, by field name and without defaults."""
    return {
        name.removeprefix(SCOPE_PREFIX): value
        for name, value in vars(args).items()
        if name.startswith(SCOPE_PREFIX) and value not in (None, [])
    }
