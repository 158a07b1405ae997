"""``zabcheck explore``: go through a model, a counterexample or a recording in a browser."""

from __future__ import annotations

import signal
from pathlib import Path
from typing import TYPE_CHECKING

from zabcheck import api
from zabcheck.argument_types import whole
from zabcheck.checker.errors import UsageError
from zabcheck.cli.arguments import Parser, add, given_scope
from zabcheck.cli.exit_status import Status, tell
from zabcheck.cli.options import (
    add_question,
    add_recording,
    add_seconds,
    add_written_model,
    question,
    redaction,
    tell_remarks,
    written_model,
)
from zabcheck.model import NAMES
from zabcheck.option_parsing import limits_in, options_in
from zabcheck.reports.result_reader import read_result

if TYPE_CHECKING:
    import argparse
    from collections.abc import Sequence

    from zabcheck.explorer.endpoints import Answers

DESCRIPTION = """\
Go through a model in a browser, step by step: what can be done in a state, what it changes, and
which properties are true there. The page is served on this machine alone. MODEL may also be a
result of check --json: then its counterexample, or its witness, is the run to go through. Or it is
a recording, as zabcheck validate takes it: then one goes through its events and the findings."""

EPILOG = """\
exit status: 0 ended by Ctrl-C or SIGTERM, 2 wrong usage, bad input, or a port that cannot be used"""

PORT = 8642
SECONDS = 10.0


def parser() -> Parser:
    """The options of the command, without those of any scope."""
    made = Parser("explore", DESCRIPTION, EPILOG)
    add_question(made)
    _add_port(made)
    add_written_model(made)
    add(made, "--of FILE", "alias of --model")
    add_seconds(made.add_argument_group("limits (of each search for a state)"))
    return made


def _add_port(made: Parser) -> None:
    add(made, "--port N", f"0 is any that is free (default {PORT})", type=whole(0, 65535), default=PORT)


def run(arguments: Sequence[str]) -> int:
    """Run the command."""
    made = parser()
    word = made.model_word(arguments)
    if word is not None and _is_recording(word):
        answers, parsed = _of_recording(arguments)
    else:
        answers, parsed = _of_model(made, word, arguments)
    return _serve(answers, parsed.port, quiet=parsed.quiet)


def _is_recording(word: str) -> bool:
    """True if ``word`` is a file or folder that servers wrote, rather than a model or a result."""
    return not word.endswith((".py", ".json")) and word not in NAMES and Path(word).exists()


def _of_model(made: Parser, word: str | None, arguments: Sequence[str]) -> tuple[Answers, argparse.Namespace]:
    """The questions about a model, and the options."""
    from zabcheck.checker.stepping.explorer import Explorer
    from zabcheck.explorer.model_endpoints import Questions
    from zabcheck.reports.explorer.summary import story_document

    result = read_result(Path(word)) if word is not None and word.endswith(".json") else None
    if result is None:
        model, parsed = made.for_model(arguments)
        if parsed.of:
            raise UsageError("--model goes with a result of check --json")
        asked = question(model, parsed)
    else:
        model = written_model(str(word), result.model, made.parse_known_args(arguments)[0].of)
        parsed = made.given_model(model, arguments)
        scope, variants = result.scope | given_scope(parsed), (*result.variants, *parsed.variant)
        asked = api.question(model, scope, options_in(vars(parsed)), variants)
    tell_remarks(asked, parsed)
    explorer = Explorer(model, asked.scope, parsed.property, asked.variants)
    run = result.counterexample or result.witness if result else None
    start, root = (
        ((), 0)
        if run is None
        else (tuple(s.name for s in run.steps), explorer.walk.root_of(run.trace().initial))
    )
    if root is None:
        raise UsageError(
            f"{word}: the model has no initial state as in this result; it was of another version"
        )
    story = story_document(result.claim, run.followed) if result and run else None
    return Questions(explorer, asked.title, start, root, parsed.max_seconds or SECONDS, story), parsed


def _of_recording(arguments: Sequence[str]) -> tuple[Answers, argparse.Namespace]:
    """The questions about a recording, and the options."""
    from zabcheck.explorer.recording_endpoints import RecordedQuestions
    from zabcheck.traces.ingest.recording import open_recording
    from zabcheck.traces.validate import judge

    made = Parser("explore", DESCRIPTION, EPILOG)
    add_recording(made)
    _add_port(made)
    add_seconds(made.add_argument_group("limits"))
    parsed = made.read(arguments)
    names = redaction(parsed)
    whole = open_recording(parsed.paths, parsed.release, parsed.config, redaction=names)
    paths = parsed.paths if names is None else map(names.file, parsed.paths)
    outcome = judge(whole, limits_in(vars(parsed)))
    return RecordedQuestions(" ".join(paths), whole, outcome), parsed


def _serve(answers: Answers, port: int, *, quiet: bool) -> Status:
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
            tell(f"zabcheck: exploring on {server.address} (Ctrl-C ends)")
            server.serve_forever()
        except KeyboardInterrupt:
            answers.closing.set()
            if not quiet:
                tell("zabcheck: ended")
    return Status.HOLDS
