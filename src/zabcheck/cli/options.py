"""Options shared by several commands, and the functions that interpret them."""

from __future__ import annotations

from contextlib import contextmanager
from typing import TYPE_CHECKING, Any

from zabcheck import api
from zabcheck.argument_types import IntegerParser, parse_memory, parse_seconds
from zabcheck.checker.errors import UsageError
from zabcheck.checker.suggestions import require_known
from zabcheck.cli.arguments import add_option, get_scope_overrides
from zabcheck.cli.exit_status import print_stderr
from zabcheck.model import MODEL_NAMES
from zabcheck.model_loader import load_model
from zabcheck.option_parsing import parse_search_options

if TYPE_CHECKING:
    import argparse
    from collections.abc import Iterator

    from zabcheck.checker.dsl.model import Model
    from zabcheck.checker.exploration.query import Query
    from zabcheck.cli.arguments import CommandParser
    from zabcheck.traces.ingest.redaction import Redactor


@contextmanager
def require_kazoo() -> Iterator[None]:
    """Turn a failed import of kazoo or its dependencies in the block into a `UsageError` with install advice."""
    try:
        yield
    except ModuleNotFoundError as error:
        raise UsageError(f"clients of real servers need {error.name}: pip install kazoo greenlet") from error


def add_query_options(parser: CommandParser) -> None:
    """Add the MODEL argument, ``--property``, ``--variant`` and the group for scope options."""
    add_option(parser, "MODEL", "a model's name (zabcheck models), or the path or dotted name of a .py file")
    add_option(parser, "--property NAME...", "decide this property alone (repeatable; default: all)")
    help_text = "change the model: a known ambiguity, a bug or a mutant (zabcheck variants; repeatable)"
    add_option(parser, "--variant --bug NAME...", help_text)
    parser.reserve_scope_group()


def build_query(model: Model[Any], args: argparse.Namespace) -> Query:
    """Build the query for ``model`` from the parsed scope, variants and search options."""
    return api.prepare_query(model, get_scope_overrides(args), parse_search_options(vars(args)), args.variant)


def add_model_file_option(parser: CommandParser) -> None:
    """Add ``--model FILE``, which locates the user-defined model that produced a stored result."""
    add_option(parser, "--model FILE", "the .py file, where the result is of a model of your own", dest="of")


def load_result_model(file: str, name: str, path: str | None) -> Model[Any]:
    """Load the model ``name`` that produced the result in ``file``: from ``path`` if given, else the built-in one."""
    if path is not None:
        model = load_model(path)
        if model.name != name:
            raise UsageError(f"--model: {path} makes model {model.name}, the result is of {name}")
        return model
    if name not in MODEL_NAMES:
        raise UsageError(
            f"{file} is of model {name}, which does not come with zabcheck: name its file with --model"
        )
    return load_model(name)


def print_remarks(query: Query, args: argparse.Namespace) -> None:
    """Print the query's remarks on standard error, for commands whose result does not include them."""
    for remark in () if args.quiet else query.remarks:
        print_stderr(f"zabcheck: {remark}")


def add_engine_option(group: argparse._ActionsContainer) -> None:
    """Add ``--engine``."""
    add_option(group, "--engine", "default: native, where it was built", choices=("native", "interpreted"))


def add_memory_limit(group: argparse._ActionsContainer) -> None:
    """Add ``--max-memory``."""
    add_option(group, "--max-memory SIZE", "memory of the process, such as 4G or 512M", type=parse_memory)


def add_time_limit(group: argparse._ActionsContainer) -> None:
    """Add ``--max-seconds``."""
    add_option(group, "--max-seconds S", "seconds from the start", type=parse_seconds)


def add_search_limits(parser: CommandParser) -> None:
    """Add the depth, state, memory and time limits of an exhaustive search."""
    limits = parser.add_argument_group("limits (reaching one makes the verdict incomplete)")
    add_option(limits, "--max-depth N", "levels; the initial states are the first", type=IntegerParser(1))
    add_option(limits, "--max-states N", "distinct states", type=IntegerParser(1))
    add_memory_limit(limits)
    add_time_limit(limits)


def add_recording_options(parser: CommandParser) -> None:
    """Add the PATH arguments of a recording, with ``--release``, ``--config`` and ``--redact``."""
    add_option(parser, "PATH", "folders, files or archives", dest="paths", nargs="+")
    add_option(parser, "--release NAME", "the release of ZooKeeper (default: the one that the logs name)")
    add_option(parser, "--config FILE", "the zoo.cfg, if it does not lie with the rest")
    help_text = (
        "write names such as host-1 and /path-1 "
        "for hosts, addresses, files, nodes, values, sessions and accounts"
    )
    add_option(parser, "--redact", help_text)


def prepare_redaction(args: argparse.Namespace) -> Redactor | None:
    """Return the pseudonym table for ``--redact``, or None without it. Also redacts ``args.query_words`` in place."""
    if not args.redact:
        return None
    from zabcheck.traces.ingest.redaction import Redactor

    names = Redactor()
    names.register_paths(args.paths)
    args.query_words = [names.redact_text(word) for word in args.query_words]
    return names


def add_release_options(parser: CommandParser, bug_help_prefix: str = "") -> None:
    """Add ``--release`` and ``--bug``, which select the behaviour of the reference server."""
    help_text = "do as this release of ZooKeeper does, its bugs included (default fixed: without known bugs)"
    add_option(parser, "--release NAME", help_text, default="fixed")
    add_option(
        parser,
        "--bug NAME...",
        f"{bug_help_prefix}have this bug besides (zabcheck variants zookeeper; repeatable)",
    )


def resolve_release_and_bugs(args: argparse.Namespace) -> tuple[str, tuple[str, ...]]:
    """Return the release and the distinct bug names given in ``args``, raising `UsageError` for unknown ones."""
    from zabcheck.model.zookeeper import model
    from zabcheck.model.zookeeper.catalog.versions import resolve_release

    release, remark = resolve_release(args.release)
    if remark and not args.quiet:
        print_stderr(f"zabcheck: {remark}")
    bugs = tuple(dict.fromkeys(args.bug))
    for name in bugs:
        require_known(name, model.variants, "variant", f"model {model.name}")
    return release, bugs
