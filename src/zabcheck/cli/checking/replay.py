"""``zabcheck replay``: replay a counterexample in the model and on servers with real files."""

from __future__ import annotations

import shlex
import tempfile
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from zabcheck.api import prepare_query, validate
from zabcheck.checker.counterexample.replay import (
    build_violation_context,
    replay_steps,
    replay_trace,
    require_known_steps,
)
from zabcheck.checker.dsl.scope import format_flags
from zabcheck.checker.errors import UsageError
from zabcheck.checker.exploration.query import collect_explicit_values
from zabcheck.checker.result import KnownBug
from zabcheck.checker.stepping.stepper import Stepper
from zabcheck.cli.arguments import CommandParser, add_option
from zabcheck.cli.arguments import format_command as again_with
from zabcheck.cli.checking.stored_query import run_stored_query
from zabcheck.cli.exit_status import STATUS_BY_VERDICT, print_stderr
from zabcheck.cli.options import (
    add_model_file_option,
    add_search_limits,
    load_result_model,
    print_remarks,
    require_kazoo,
)
from zabcheck.cli.output import open_empty_folder
from zabcheck.cli.report_writer import ReportWriter, add_json_option, add_verbose_option
from zabcheck.conformance.result import ServerReplayResult
from zabcheck.implementation.local.apache import ensemble_of, find_installed_jar_dir
from zabcheck.model import shipped
from zabcheck.model.recipes.service import Coordination
from zabcheck.reports.result_reader import read_result
from zabcheck.reports.tty.watch_expressions import parse_watch_expressions, print_watch_values
from zabcheck.root_cause import locate_root_cause

if TYPE_CHECKING:
    import argparse
    from collections.abc import Callable, Iterator, Sequence

    from zabcheck.checker.counterexample.replay import ReplayedRun
    from zabcheck.checker.exploration.query import Query
    from zabcheck.checker.result import Trace
    from zabcheck.reports.result_reader import StoredDivergence, StoredResult
    from zabcheck.traces.results.outcome import Outcome

DESCRIPTION = """\
Replay the counterexample, or else the witness, that `zabcheck check MODEL --json FILE` wrote. If
the trace no longer applies to the current model, run the stored query again and report its result.
For zookeeper and its presets, an in-process ensemble with real files and packets also executes the trace.
It is compared with the model after every step, and its recording is validated. For a recipe,
kazoo clients execute the trace against a local ensemble."""

EPILOG = """\
exit status: 0 a complete search found no violation, or a witness reaches its goal,
             1 a property is violated,
             2 wrong usage or bad input, such as a step that the model does not define,
             3 inconclusive (a limit, a simulation, or servers that diverge from the model)"""


def build_parser() -> CommandParser:
    """The options of the command."""
    made = CommandParser("replay", DESCRIPTION, EPILOG)
    add_option(made, "FILE", "the JSON report of a check or a simulation")
    add_model_file_option(made)
    add_option(made, "--release NAME", "model zookeeper: take it with this release, without the bug")
    text = "model zookeeper: let unmodified servers of Apache ZooKeeper take it, step by step"
    add_option(made, "--on apache", text, choices=("apache",))
    add_option(made, "--jars DIR", "take it with Apache ZooKeeper's servers, which run from these jars")
    add_option(made, "--data DIR", "keep what the servers write in this empty folder")
    text = "print an expression over the state where it changes, such as 'len(servers[1].to_log) > 0' (repeatable)"
    add_option(made, "--watch EXPR...", text)
    add_search_limits(made)
    add_option(made, "--no-cache", "do not read or write any cache when the stored query runs again")
    add_json_option(made)
    add_verbose_option(made)
    return made


def run(arguments: Sequence[str]) -> int:
    """Run the command."""
    parsed = build_parser().parse(arguments)
    written = read_result(Path(parsed.file))
    if written.differences:
        return _replay_divergences(written.differences, parsed)
    delivery = ReportWriter(parsed)
    stored_trace = written.counterexample or written.witness
    assert stored_trace is not None  # noqa: S101 - `read_result` refuses a file without a run
    recorded = stored_trace.to_trace()
    parse_watch_expressions(recorded, parsed.watch)  # reject a mistyped expression before a long search
    model = load_result_model(parsed.file, written.model, parsed.of)
    recipe = model if isinstance(model, Coordination) else None
    is_zookeeper = model.base.name == "zookeeper" and model.base is shipped("zookeeper")
    for option, has_it, whose in (
        ("data", recipe or is_zookeeper, "model zookeeper and recipes have"),
        ("release", is_zookeeper, "model zookeeper has"),
        ("on", is_zookeeper, "model zookeeper has"),
        ("jars", recipe or is_zookeeper, "model zookeeper and recipes have"),
    ):
        if getattr(parsed, option) is not None and not has_it:
            raise UsageError(f"--{option}: only {whose} servers that take it, not {model.name}")
    asked = prepare_query(model, written.scope, variant=written.variants)
    require_known_steps(Stepper(model, asked.varied_scope).evaluator, recorded, parsed.file)
    if parsed.release is not None:
        asked = prepare_query(model, written.scope | {"release": parsed.release})
        print_remarks(asked, parsed)
    asked = replace(
        asked, given=frozenset(collect_explicit_values(model, asked.scope))
    )  # a file has all of them
    can_act = (
        is_zookeeper and not (parsed.on or parsed.jars) and _can_replay_in_process(asked.varied_scope, parsed)
    )
    again = _replay_or_search(asked, written, recorded, parsed)
    played: ServerReplayResult | None = None
    outcome: Outcome | None = None
    if recipe and again.result.trace and not again.result.is_witness:
        played, outcome = _replay_with_kazoo(recipe, again, parsed)
    elif is_zookeeper and (parsed.on or parsed.jars):
        played, outcome = _replay_on_apache(again, parsed)
    elif can_act:
        from zabcheck.conformance.in_process.replay import replay_in_process

        with _open_data_dir(parsed) as folder:
            played = replay_in_process(again.evaluator, again.path, again.states, folder)
            outcome = validate(folder)
    from zabcheck.reports.commands.replay import print_replay, serialize_replay, summarize_replay

    about, found = asked.subject, (played, outcome, parsed.data)
    brief = summarize_replay(again.result, about, played, outcome)
    delivery.write_and_show(
        serialize_replay(again.result, *found),
        lambda console: print_replay(console, again.result, about, *found),
        brief=replace(brief, next_commands=tuple(_suggest_commands(parsed, played))),
    )
    if parsed.watch and not parsed.quiet:
        run = again.result.trace or recorded
        delivery.show(
            lambda console: print_watch_values(console, run, parse_watch_expressions(run, parsed.watch))
        )
    return STATUS_BY_VERDICT[brief.verdict]


def _replay_or_search(
    query: Query, stored: StoredResult, recorded: Trace, parsed: argparse.Namespace
) -> ReplayedRun:
    """Replay ``recorded``, and run the stored query again unless the trace still shows its violation.

    The returned path, which servers execute, is the new counterexample if the search found one.
    """
    model, scope = query.model, query.varied_scope
    replayed = replay_trace(model, scope, recorded)
    result = replayed.result
    if result.trace is not None and result.is_witness:
        return replayed
    if result.trace is not None:
        remarks = model.remarks_on(scope, build_violation_context(model, result.trace, query.variants))
        bugs = tuple(remark for remark in remarks if isinstance(remark, KnownBug))
        explained = locate_root_cause(query, result.trace, bugs)
        return replace(replayed, result=replace(result, trace=explained, known_bugs=bugs))
    if not (prop := model.properties[result.property]).is_applicable(scope):
        raise UsageError(
            f"{parsed.file}: property {prop.name} cannot be checked in the stored scope: "
            f"run zabcheck check with {format_flags(prop.needs)}"
        )
    with _open_data_dir(parsed):  # reject an unusable --data before a long search
        pass
    search = run_stored_query(query, stored, result.property, parsed)
    if trace := search.counterexample or search.witness:
        replayed = replay_trace(model, scope, trace)
    result = replace(result, search=search, trace=trace, known_bugs=search.known_bugs)
    return replace(replayed, result=result)


def _replay_divergences(written: Sequence[StoredDivergence], parsed: argparse.Namespace) -> int:
    """Let real servers take the runs again in which they did something else than the model."""
    if not (parsed.on or parsed.jars):
        raise UsageError(f"{parsed.file} has runs that real servers took another way: add --on apache")
    if parsed.data is not None:
        raise UsageError("--data: only of a counterexample the files are kept")
    from zabcheck.cli.checking.conform import make_evaluator, run_campaign
    from zabcheck.conformance.apache.random_runs import ModelRun

    for each in written:
        require_known_steps(make_evaluator(each.scope, lambda: None), each.trace.to_trace(), parsed.file)

    def runs(pause: Callable[[], None]) -> Iterator[tuple[int, ModelRun]]:
        for each in written:
            given = {"release": parsed.release} if parsed.release else {}
            made = make_evaluator(each.scope | given, pause)
            path, states, _, reason = replay_steps(made, each.trace.to_trace())
            if reason:
                print_stderr(f"zabcheck: the model takes another way now: {reason}")
            yield each.seed, ModelRun(made, tuple(path), tuple(states))

    return run_campaign(parsed, runs, len(written), is_again=True)


def _suggest_commands(
    parsed: argparse.Namespace, played: ServerReplayResult | None
) -> Iterator[tuple[str, str]]:
    """The commands that one would type next, each after what it is good for."""
    yield "every step", again_with(parsed, "--verbose")
    if played and parsed.data:
        yield "what they recorded", shlex.join(["zabcheck", "validate", parsed.data])
    elif played:
        yield "keep their files", again_with(parsed, "--data", "servers")


@contextmanager
def _open_data_dir(parsed: argparse.Namespace) -> Iterator[Path]:
    """The folder for what servers write."""
    with (
        tempfile.TemporaryDirectory(prefix="zabcheck-replay-") as temporary,
        open_empty_folder(parsed.data or temporary, "--data") as folder,
    ):
        yield folder


def _replay_with_kazoo(
    model: Coordination, run: ReplayedRun, parsed: argparse.Namespace
) -> tuple[ServerReplayResult, Outcome | None]:
    """Let clients of real servers take the run of a recipe, and judge what the servers have recorded."""
    with require_kazoo():
        from zabcheck.conformance.recipes.replay import (
            count_required_servers,
            explain_unsupported,
            replay_recipe,
        )
    if why := explain_unsupported(model, run):
        return ServerReplayResult(0, why), None
    with _open_data_dir(parsed) as folder:
        ensemble = ensemble_of(folder, count_required_servers(run), parsed.jars)
        try:
            ensemble.start()
            played = replay_recipe(model, run, ensemble)
        finally:
            ensemble.stop()
        return played, validate(folder)


def _replay_on_apache(run: ReplayedRun, parsed: argparse.Namespace) -> tuple[ServerReplayResult, Outcome]:
    """Let unmodified servers take the run, holding their threads, and judge what they have written."""
    with require_kazoo():
        from zabcheck.conformance.apache.replay import replay_counterexample
    jars = Path(parsed.jars) if parsed.jars else find_installed_jar_dir()
    with _open_data_dir(parsed) as folder:
        played = replay_counterexample(run.evaluator, run.path, run.states, folder, jars)
        return played, validate(folder)


def _can_replay_in_process(scope: Any, parsed: argparse.Namespace) -> bool:
    """True if servers can take the run; if they cannot, the reason is said."""
    from zabcheck.conformance.in_process.replay import explain_unsupported

    why = explain_unsupported(scope)
    if why and parsed.data is not None:
        raise UsageError(f"--data: no servers take this run: {why}")
    if why and not parsed.quiet:
        print_stderr(f"zabcheck: no servers take this run: {why}")
    return not why
