"""``zabcheck explore``: browse a model, a counterexample or a recording in a web UI."""

from __future__ import annotations

import signal
from pathlib import Path
from typing import TYPE_CHECKING

from zabcheck import api
from zabcheck.argument_types import IntegerParser
from zabcheck.checker.errors import UsageError
from zabcheck.cli.arguments import CommandParser, add_option, get_scope_overrides
from zabcheck.cli.exit_status import ExitStatus, print_stderr
from zabcheck.cli.options import (
    add_model_file_option,
    add_query_options,
    add_recording_options,
    add_time_limit,
    build_query,
    load_result_model,
    prepare_redaction,
    print_remarks,
)
from zabcheck.model import MODEL_NAMES
from zabcheck.option_parsing import parse_limits, parse_search_options
from zabcheck.reports.result_reader import read_result

if TYPE_CHECKING:
    import argparse
    from collections.abc import Sequence

    from zabcheck.explorer.endpoints import Endpoints

DESCRIPTION = """\
Go through a model in a browser, step by step: what can be done in a state, what it changes, and
which properties are true there. The page is served on this machine alone. MODEL may also be a
result of check --json: then its counterexample, or its witness, is the run to go through. Or it is
a recording, as zabcheck validate takes it: then one goes through its events and the findings."""

EPILOG = """\
exit status: 0 ended by Ctrl-C or SIGTERM, 2 wrong usage, bad input, or a port that cannot be used"""

DEFAULT_PORT = 8642
DEFAULT_SEARCH_SECONDS = 10.0


def build_parser() -> CommandParser:
    """Build the parser for exploring a model or a result, without the model's scope options."""
    parser = CommandParser("explore", DESCRIPTION, EPILOG)
    add_query_options(parser)
    _add_port_option(parser)
    add_model_file_option(parser)
    add_option(parser, "--of FILE", "alias of --model")
    add_time_limit(parser.add_argument_group("limits (of each search for a state)"))
    return parser


def _add_port_option(parser: CommandParser) -> None:
    add_option(
        parser,
        "--port N",
        f"0 is any that is free (default {DEFAULT_PORT})",
        type=IntegerParser(0, 65535),
        default=DEFAULT_PORT,
    )


def run(arguments: Sequence[str]) -> int:
    """Serve the explorer for a model, a stored result or a recording until interrupted."""
    parser = build_parser()
    word = parser.find_model_argument(arguments)
    if word is not None and _is_recording(word):
        endpoints, args = _load_recording_endpoints(arguments)
    else:
        endpoints, args = _load_model_endpoints(parser, word, arguments)
    return _serve(endpoints, args.port, quiet=args.quiet)


def _is_recording(word: str) -> bool:
    """Return whether ``word`` names an existing path that is neither a model nor a JSON result."""
    return not word.endswith((".py", ".json")) and word not in MODEL_NAMES and Path(word).exists()


def _load_model_endpoints(
    parser: CommandParser, word: str | None, arguments: Sequence[str]
) -> tuple[Endpoints, argparse.Namespace]:
    """Return the explorer endpoints and the parsed arguments for ``word``, a model or a stored JSON result."""
    from zabcheck.checker.stepping.explorer import Explorer
    from zabcheck.explorer.model_endpoints import ModelEndpoints
    from zabcheck.reports.explorer.summary import serialize_violation_summary

    result = read_result(Path(word)) if word is not None and word.endswith(".json") else None
    if result is None:
        model, args = parser.parse_and_load_model(arguments)
        if args.of:
            raise UsageError("--model goes with a result of check --json")
        query = build_query(model, args)
    else:
        model = load_result_model(str(word), result.model, parser.parse_known_args(arguments)[0].of)
        args = parser.parse_for_model(model, arguments)
        scope, variants = result.scope | get_scope_overrides(args), (*result.variants, *args.variant)
        query = api.prepare_query(model, scope, parse_search_options(vars(args)), variants)
    print_remarks(query, args)
    explorer = Explorer(model, query.scope, args.property, query.variants)
    stored_trace = result.counterexample or result.witness if result else None
    start, root = (
        ((), 0)
        if stored_trace is None
        else (
            tuple(step.name for step in stored_trace.steps),
            explorer.stepper.find_initial_index(stored_trace.to_trace().initial),
        )
    )
    if root is None:
        raise UsageError(
            f"{word}: the model has no initial state as in this result; it was of another version"
        )
    summary = (
        serialize_violation_summary(result.violation_summary, stored_trace.followed)
        if result and stored_trace
        else None
    )
    return ModelEndpoints(
        explorer, query.title, start, root, args.max_seconds or DEFAULT_SEARCH_SECONDS, summary
    ), args


def _load_recording_endpoints(arguments: Sequence[str]) -> tuple[Endpoints, argparse.Namespace]:
    """Open and validate a recording, and return its explorer endpoints and the parsed arguments."""
    from zabcheck.explorer.recording_endpoints import RecordingEndpoints
    from zabcheck.traces.ingest.recording import open_recording
    from zabcheck.traces.validate import validate_recording

    parser = CommandParser("explore", DESCRIPTION, EPILOG)
    add_recording_options(parser)
    _add_port_option(parser)
    add_time_limit(parser.add_argument_group("limits"))
    args = parser.parse(arguments)
    names = prepare_redaction(args)
    recording = open_recording(args.paths, args.release, args.config, redaction=names)
    paths = args.paths if names is None else map(names.redact_file_path, args.paths)
    outcome = validate_recording(recording, parse_limits(vars(args)))
    return RecordingEndpoints(" ".join(paths), recording, outcome), args


def _serve(endpoints: Endpoints, port: int, *, quiet: bool) -> ExitStatus:
    """Serve the explorer on the loopback interface until Ctrl-C or SIGTERM."""
    from zabcheck.explorer.server import LOOPBACK, PageServer

    try:
        server = PageServer(endpoints, port)
    except OSError as error:
        raise UsageError(
            f"--port: cannot listen on {LOOPBACK}:{port}: {error.strerror}; --port 0 takes a free one"
        ) from error
    with server:
        signal.signal(signal.SIGTERM, signal.default_int_handler)
        try:
            print_stderr(f"zabcheck: exploring on {server.address} (Ctrl-C ends)")
            server.serve_forever()
        except KeyboardInterrupt:
            endpoints.closing.set()
            if not quiet:
                print_stderr("zabcheck: ended")
    return ExitStatus.HOLDS
