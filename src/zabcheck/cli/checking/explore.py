"""``zabcheck explore``: go through a model, a counterexample or a recording in a browser."""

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
    """The options of the command, without those of any scope."""
    made = CommandParser("explore", DESCRIPTION, EPILOG)
    add_query_options(made)
    _add_port_option(made)
    add_model_file_option(made)
    add_option(made, "--of FILE", "alias of --model")
    add_time_limit(made.add_argument_group("limits (of each search for a state)"))
    return made


def _add_port_option(made: CommandParser) -> None:
    add_option(
        made,
        "--port N",
        f"0 is any that is free (default {DEFAULT_PORT})",
        type=IntegerParser(0, 65535),
        default=DEFAULT_PORT,
    )


def run(arguments: Sequence[str]) -> int:
    """Run the command."""
    made = build_parser()
    word = made.find_model_argument(arguments)
    if word is not None and _is_recording(word):
        answers, parsed = _load_recording_endpoints(arguments)
    else:
        answers, parsed = _load_model_endpoints(made, word, arguments)
    return _serve(answers, parsed.port, quiet=parsed.quiet)


def _is_recording(word: str) -> bool:
    """True if ``word`` is a file or folder that servers wrote, rather than a model or a result."""
    return not word.endswith((".py", ".json")) and word not in MODEL_NAMES and Path(word).exists()


def _load_model_endpoints(
    made: CommandParser, word: str | None, arguments: Sequence[str]
) -> tuple[Endpoints, argparse.Namespace]:
    """The questions about a model, and the options."""
    from zabcheck.checker.stepping.explorer import Explorer
    from zabcheck.explorer.model_endpoints import ModelEndpoints
    from zabcheck.reports.explorer.summary import serialize_violation_summary

    result = read_result(Path(word)) if word is not None and word.endswith(".json") else None
    if result is None:
        model, parsed = made.parse_and_load_model(arguments)
        if parsed.of:
            raise UsageError("--model goes with a result of check --json")
        asked = build_query(model, parsed)
    else:
        model = load_result_model(str(word), result.model, made.parse_known_args(arguments)[0].of)
        parsed = made.parse_for_model(model, arguments)
        scope, variants = result.scope | get_scope_overrides(parsed), (*result.variants, *parsed.variant)
        asked = api.prepare_query(model, scope, parse_search_options(vars(parsed)), variants)
    print_remarks(asked, parsed)
    explorer = Explorer(model, asked.scope, parsed.property, asked.variants)
    run = result.counterexample or result.witness if result else None
    start, root = (
        ((), 0)
        if run is None
        else (tuple(s.name for s in run.steps), explorer.stepper.find_initial_index(run.to_trace().initial))
    )
    if root is None:
        raise UsageError(
            f"{word}: the model has no initial state as in this result; it was of another version"
        )
    story = serialize_violation_summary(result.violation_summary, run.followed) if result and run else None
    return ModelEndpoints(
        explorer, asked.title, start, root, parsed.max_seconds or DEFAULT_SEARCH_SECONDS, story
    ), parsed


def _load_recording_endpoints(arguments: Sequence[str]) -> tuple[Endpoints, argparse.Namespace]:
    """The questions about a recording, and the options."""
    from zabcheck.explorer.recording_endpoints import RecordingEndpoints
    from zabcheck.traces.ingest.recording import open_recording
    from zabcheck.traces.validate import validate_recording

    made = CommandParser("explore", DESCRIPTION, EPILOG)
    add_recording_options(made)
    _add_port_option(made)
    add_time_limit(made.add_argument_group("limits"))
    parsed = made.parse(arguments)
    names = prepare_redaction(parsed)
    whole = open_recording(parsed.paths, parsed.release, parsed.config, redaction=names)
    paths = parsed.paths if names is None else map(names.redact_file_path, parsed.paths)
    outcome = validate_recording(whole, parse_limits(vars(parsed)))
    return RecordingEndpoints(" ".join(paths), whole, outcome), parsed


def _serve(answers: Endpoints, port: int, *, quiet: bool) -> ExitStatus:
    """Serve the page until somebody ends it."""
    from zabcheck.explorer.server import LOOPBACK, PageServer

    try:
        server = PageServer(answers, port)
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
            answers.closing.set()
            if not quiet:
                print_stderr("zabcheck: ended")
    return ExitStatus.HOLDS
