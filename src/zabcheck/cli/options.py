"""Options that several commands have."""

from __future__ import annotations

from contextlib import contextmanager
from typing import TYPE_CHECKING, Any

from zabcheck import api
from zabcheck.argument_types import memory, seconds, whole
from zabcheck.checker.errors import UsageError
from zabcheck.checker.suggestions import require_known
from zabcheck.cli.arguments import add, given_scope
from zabcheck.cli.exit_status import tell
from zabcheck.model import NAMES
from zabcheck.model_loader import load
from zabcheck.option_parsing import options_in

if TYPE_CHECKING:
    import argparse
    from collections.abc import Iterator

    from zabcheck.checker.dsl.model import Model
    from zabcheck.checker.exploration.query import Question
    from zabcheck.cli.arguments import Parser
    from zabcheck.traces.ingest.redaction import Names


@contextmanager
def needing_kazoo() -> Iterator[None]:
    """Say in one line what to install, if an import finds that kazoo, or what it needs, is not there."""
    try:
        yield
    except ModuleNotFoundError as error:
        raise UsageError(f"clients of real servers need {error.name}: pip install kazoo greenlet") from error


def add_question(parser: Parser) -> None:
    """Add the model, and the options for properties, variants and scope."""
    add(parser, "MODEL", "a model's name (zabcheck models), or the path or dotted name of a .py file")
    add(parser, "--property NAME...", "decide this property alone (repeatable; default: all)")
    text = "change the model: a known ambiguity, a bug or a mutant (zabcheck variants; repeatable)"
    add(parser, "--variant --bug NAME...", text)
    parser.reserve_scope()


def question(model: Model[Any], parsed: argparse.Namespace) -> Question:
    """The question that the arguments put to ``model``."""
    return api.question(model, given_scope(parsed), options_in(vars(parsed)), parsed.variant)


def add_written_model(parser: Parser) -> None:
    """Add the file of the model that a result is of."""
    add(parser, "--model FILE", "the .py file, where the result is of a model of your own", dest="of")


def written_model(file: str, name: str, path: str | None) -> Model[Any]:
    """The model that a result in ``file`` is of, by its ``name``, and by its own ``path`` if it is a user's."""
    if path is not None:
        model = load(path)
        if model.name != name:
            raise UsageError(f"--model: {path} makes model {model.name}, the result is of {name}")
        return model
    if name not in NAMES:
        raise UsageError(
            f"{file} is of model {name}, which does not come with zabcheck: name its file with --model"
        )
    return load(name)


def tell_remarks(asked: Question, parsed: argparse.Namespace) -> None:
    """Print on standard error what belongs to any answer, for a command whose result has no remarks."""
    for remark in () if parsed.quiet else asked.remarks:
        tell(f"zabcheck: {remark}")


def add_engine(group: argparse._ActionsContainer) -> None:
    """Add the choice of an engine."""
    add(group, "--engine", "default: native, where it was built", choices=("native", "interpreted"))


def add_memory(group: argparse._ActionsContainer) -> None:
    """Add the limit on memory."""
    add(group, "--max-memory SIZE", "memory of the process, such as 4G or 512M", type=memory)


def add_seconds(group: argparse._ActionsContainer) -> None:
    """Add the limit on time."""
    add(group, "--max-seconds S", "seconds from the start", type=seconds)


def add_limits(parser: Parser) -> None:
    """Add the limits of an exhaustive search."""
    limits = parser.add_argument_group("limits (reaching one makes the verdict incomplete)")
    add(limits, "--max-depth N", "levels; the initial states are the first", type=whole(1))
    add(limits, "--max-states N", "distinct states", type=whole(1))
    add_memory(limits)
    add_seconds(limits)


def add_recording(parser: Parser) -> None:
    """Add the files of a recording, and the release and ensemble that they may not tell."""
    add(parser, "PATH", "folders, files or archives", dest="paths", nargs="+")
    add(parser, "--release NAME", "the release of ZooKeeper (default: the one that the logs name)")
    add(parser, "--config FILE", "the zoo.cfg, if it does not lie with the rest")
    text = "write names such as host-1 and /path-1 for hosts, addresses, files, nodes, values, sessions and accounts"
    add(parser, "--redact", text)


def redaction(parsed: argparse.Namespace) -> Names | None:
    """The names for what identifies people and machines, if it is not to be written; the words typed have them too."""
    if not parsed.redact:
        return None
    from zabcheck.traces.ingest.redaction import Names

    names = Names()
    names.learn(parsed.paths)
    parsed.typed = [names.sentence(word) for word in parsed.typed]
    return names


def add_behaviour(parser: Parser, where: str = "") -> None:
    """Add the release and the bugs of servers that run; ``where`` says when a bug counts."""
    text = "do as this release of ZooKeeper does, its bugs included (default fixed: without known bugs)"
    add(parser, "--release NAME", text, default="fixed")
    add(parser, "--bug NAME...", f"{where}have this bug besides (zabcheck variants zookeeper; repeatable)")


def behaviour(parsed: argparse.Namespace) -> tuple[str, tuple[str, ...]]:
    """The release and the bugs that were asked for; a `UsageError` where there is no such."""
    from zabcheck.model.zookeeper import model
    from zabcheck.model.zookeeper.catalog.versions import known

    release, remark = known(parsed.release)
    if remark and not parsed.quiet:
        tell(f"zabcheck: {remark}")
    bugs = tuple(dict.fromkeys(parsed.bug))
    for name in bugs:
        require_known(name, model.variants, "variant", f"model {model.name}")
    return release, bugs
