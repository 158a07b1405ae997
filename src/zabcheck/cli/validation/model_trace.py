"""The options of ``zabcheck validate --model``, which validates a trace against a model."""

from collections.abc import Sequence
from itertools import takewhile
from typing import TYPE_CHECKING, Any

from zabcheck.argument_types import parse_seconds
from zabcheck.checker.errors import UsageError
from zabcheck.cli.arguments import add_option

if TYPE_CHECKING:
    from zabcheck.cli.arguments import CommandParser

# By argparse destination.
MODEL_ONLY_OPTIONS = ("variant", "unlogged", "logged", "clock_skew")
# Options for recordings of ZooKeeper, with their defaults. A model's scope may use these names.
ENSEMBLE_ONLY_OPTIONS: dict[str, Any] = {
    "release": None,
    "config": None,
    "redact": False,
    "follow": False,
    "jsonl": False,
    "silence": None,
    "recipe": (),
    "consistency": None,
    "initial": None,
    "complete_history": False,
    "keep": None,
}


def add_model_options(parser: CommandParser) -> None:
    """Add ``--model`` and the options that depend on it."""
    group = parser.add_argument_group(
        "traces of a model", "With --model, each PATH is a step log, and the model's bounds are options too."
    )
    add_option(group, "--model MODEL", "validate against this Python file or built-in model")
    add_option(group, "--variant --bug NAME...", "enable this variant of the model (repeatable)")
    help_text = "the trace may omit steps of this action, or of `all`, so infer them (repeatable)"
    add_option(group, "--unlogged ACTION...", help_text)
    help_text = "the trace has every step of this action, or of `all`, even if it has none (repeatable)"
    add_option(group, "--logged ACTION...", help_text)
    help_text = "do not order lines of different nodes whose times differ by at most this much (default: 0)"
    add_option(group, "--clock-skew S", help_text, type=parse_skew)


def parse_skew(text: str) -> float:
    return 0 if text and not text.strip("0.") else parse_seconds(text)


def find_model_option(arguments: Sequence[str]) -> str | None:
    """Return the value of the last ``--model``, which must be known before the scope options can be parsed."""
    words, model = list(takewhile("--".__ne__, arguments)), None
    for word, following in zip(words, [*words[1:], "-"], strict=False):
        if word.startswith("--model="):
            model = word.removeprefix("--model=")
        elif word == "--model" and not following.startswith("-"):
            model = following
    return model


def reject_ensemble_options(parser: CommandParser, arguments: Sequence[str]) -> None:
    """Raise `UsageError` for an option that applies only to ZooKeeper, unless the model's scope has its name."""
    known = {name for action in parser.option_actions for name in action.option_strings}
    for word in takewhile("--".__ne__, arguments):
        name = word.partition("=")[0]
        if (
            name.startswith("--")
            and name[2:].replace("-", "_") in ENSEMBLE_ONLY_OPTIONS
            and name not in known
        ):
            raise UsageError(
                f"--model cannot be combined with {name}", hint=f"{name} applies to recordings of ZooKeeper"
            )
