"""``zabcheck replay``: replay a counterexample or witness on the model and on servers."""

import shlex
import tempfile
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from zabcheck.api import classify_check, validate
from zabcheck.checker.counterexample.replay import (
    build_violation_context,
    confirm_violation,
    describe_unknown_step,
    replay_steps,
    replay_trace,
)
from zabcheck.checker.dsl.scope import format_flags
from zabcheck.checker.errors import UsageError
from zabcheck.checker.evaluation.dict_order import restart_on_dict_order
from zabcheck.checker.exploration.query import collect_explicit_values
from zabcheck.checker.result import KnownBug, PropertyLabels
from zabcheck.checker.stepping.stepper import Stepper
from zabcheck.checks.root_cause import locate_root_cause
from zabcheck.checks.search import prepare_query
from zabcheck.cli.arguments import CommandParser, add_option, format_command
from zabcheck.cli.checking.stored_query import run_stored_query
from zabcheck.cli.checking.stored_result import predates_model, translate_result
from zabcheck.cli.exit_status import STATUS_BY_VERDICT, print_stderr
from zabcheck.cli.limits import with_limits
from zabcheck.cli.options import (
    add_model_file_option,
    add_search_limits,
    load_result_model,
    print_remarks,
    read_result_query,
)
from zabcheck.cli.output import open_empty_folder
from zabcheck.cli.report_writer import ReportWriter, add_json_option, add_verbose_option
from zabcheck.conformance.result import ServerReplayResult
from zabcheck.implementation.local.apache import ensemble_of, find_installed_jar_dir
from zabcheck.model import DISKS, shipped
from zabcheck.model.recipes.service import Coordination
from zabcheck.reports.result_reader import read_result
from zabcheck.reports.tty.watch_expressions import parse_watch_expressions, print_watch_values

if TYPE_CHECKING:
    import argparse

    from zabcheck.checker.counterexample.replay import ReplayedRun
    from zabcheck.checker.exploration.query import Query
    from zabcheck.checker.result import Trace
    from zabcheck.reports.result_reader import StoredDivergence, StoredResult
    from zabcheck.traces.results.outcome import Outcome

DESCRIPTION = """\
Replay the counterexample or witness in a JSON report of `zabcheck check` or `zabcheck simulate`.
If the trace no longer shows its violation, as after a fix to the model, repeat the stored search.
The result is inconclusive if the model does not define a step, or if an upgrade has disabled one.

A trace of the model zookeeper, failover or fle also runs on in-process reference servers, or on Apache
ZooKeeper with --on apache. The servers are compared with the model after every step, and their
recording is validated. A counterexample of a recipe runs with kazoo clients on a local ensemble."""

EPILOG = """\
Exit codes: 0 a complete search found no violation, or a witness reached its goal,
            1 a property is violated,
            2 usage or input error,
            3 inconclusive (a limit, a simulation, a step that the model cannot take, or servers that diverge)"""

GENERATED_START = (
    "the trace starts from generated data directories, which may be unreachable, "
    "and has no steps by which servers would write them"
)


def build_parser() -> CommandParser:
    parser = CommandParser("replay", DESCRIPTION, EPILOG)
    add_option(parser, "FILE", "a JSON report of check, simulate or conform")
    add_model_file_option(parser)
    help_text = "replay on the model of this release, without the stored variants (model zookeeper only)"
    add_option(parser, "--release NAME", help_text)
    help_text = "replay on Apache ZooKeeper under a debugger (model zookeeper only)"
    add_option(parser, "--on apache", help_text, choices=("apache",))
    help_text = "run Apache ZooKeeper from the jars in DIR (default with --on apache: Debian's package)"
    add_option(parser, "--jars DIR", help_text)
    add_option(parser, "--data DIR", "keep the servers' recording in DIR, which must be empty or new")
    help_text = (
        "print each change of an expression over the state, such as 'len(servers[1].to_log) > 0' (repeatable)"
    )
    add_option(parser, "--watch EXPR...", help_text)
    add_search_limits(parser)
    add_option(parser, "--no-cache", "do not read or write the cache if the search is repeated")
    add_json_option(parser)
    add_verbose_option(parser)
    return parser


@with_limits
def run(arguments: Sequence[str]) -> int:
    """Replay a stored trace on the model and, where supported, on servers, and return the exit status."""
    args = build_parser().parse(arguments)
    stored = read_result(Path(args.file))
    if stored.differences:
        translate_result(stored, shipped("zookeeper"))
        return _replay_divergences(stored.differences, args)
    writer = ReportWriter(args)
    model = load_result_model(args.file, stored.model, args.of, builtin=stored.builtin)
    is_outdated = args.release is None and predates_model(stored, model)
    translate_result(stored, model)
    stored_trace = stored.counterexample or stored.witness
    assert stored_trace is not None  # noqa: S101 - `read_result` rejects a file without a trace
    recorded = stored_trace.to_trace()
    parse_watch_expressions(recorded, args.watch)  # reject a mistyped expression before a long search
    recipe = model if isinstance(model, Coordination) else None
    is_zookeeper = model.base.name == "zookeeper" and model.base is shipped("zookeeper")
    if model.name == DISKS and model is shipped(DISKS):
        _skip_servers(GENERATED_START, args)
    for option, is_supported, supported_by in (
        ("data", recipe or is_zookeeper, "the model 'zookeeper' and recipes"),
        ("release", is_zookeeper, "the model 'zookeeper'"),
        ("on", is_zookeeper, "the model 'zookeeper'"),
        ("jars", recipe or is_zookeeper, "the model 'zookeeper' and recipes"),
    ):
        if getattr(args, option) is not None and not is_supported:
            raise UsageError(
                f"--{option} does not apply to the model '{model.name}'",
                hint=f"omit --{option}, which is only for {supported_by}",
            )
    query = classify_check(model).phases.restore(model, read_result_query(model, stored))
    unknown_step = describe_unknown_step(Stepper(model, query.varied_scope).evaluator, recorded)
    if args.release is not None:
        query = prepare_query(model, stored.scope | {"release": args.release})
        print_remarks(query, args)
    # A result stores every bound, so infer which ones the user had set.
    given = frozenset(collect_explicit_values(model, query.scope))
    query = replace(query, given=given, labels=PropertyLabels(query.labels | stored.property_labels))
    can_run_in_process = (
        is_zookeeper and not (args.on or args.jars) and _can_replay_in_process(query.varied_scope, args)
    )
    replayed = _replay_or_search(query, stored, recorded, args, unknown_step, is_outdated=is_outdated)
    server_result: ServerReplayResult | None = None
    outcome: Outcome | None = None
    if replayed.result.trace is None and replayed.result.search is None:
        pass  # servers cannot confirm a trace that the model has refused
    elif recipe and replayed.result.trace and not replayed.result.is_witness:
        server_result, outcome = _replay_with_kazoo(recipe, replayed, args)
    elif is_zookeeper and (args.on or args.jars):
        server_result, outcome = _replay_on_apache(replayed, args)
    elif can_run_in_process:
        from zabcheck.conformance.in_process.replay import replay_in_process

        with _open_data_dir(args) as folder:
            server_result = replay_in_process(replayed.evaluator, replayed.path, replayed.states, folder)
            outcome = validate(folder)
    from zabcheck.reports.commands.replay import print_replay, serialize_replay, summarize_replay

    subject, server_details = query.subject, (server_result, outcome, args.data)
    summary = summarize_replay(replayed.result, subject, server_result, outcome)
    writer.write_and_show(
        serialize_replay(replayed.result, *server_details),
        lambda console: print_replay(console, replayed.result, subject, *server_details),
        brief=replace(
            summary, next_commands=tuple(_suggest_commands(args, has_recording=outcome is not None))
        ),
    )
    if args.watch and not args.quiet:
        shown_trace = replayed.result.trace or recorded
        writer.show(
            lambda console: print_watch_values(
                console, shown_trace, parse_watch_expressions(shown_trace, args.watch)
            )
        )
    return STATUS_BY_VERDICT[summary.verdict]


def _replay_or_search(
    query: Query,
    stored: StoredResult,
    recorded: Trace,
    args: argparse.Namespace,
    unknown_step: str,
    *,
    is_outdated: bool,
) -> ReplayedRun:
    """Replay ``recorded``, and run the stored query again unless the trace still shows its violation.

    The returned path, which servers execute, is the new counterexample if the search found one.
    """
    model, scope = query.model, query.varied_scope
    replayed = restart_on_dict_order(lambda: confirm_violation(replay_trace(model, scope, recorded)))
    result = replace(replayed.result, labels=query.labels)
    if result.trace is None:
        result = replace(result, reason=unknown_step or result.reason, recorded=recorded)
    replayed = replace(replayed, result=result)
    # A search shows whether the user's change is a fix. After an upgrade, it would answer for another model.
    if result.trace is None and (unknown_step or (is_outdated and replayed.is_blocked)):
        return replayed
    if result.trace is not None and result.is_witness:
        return replayed
    if result.trace is not None and not replayed.is_unconfirmed:
        remarks = model.remarks_on(scope, build_violation_context(model, result.trace, query.variants))
        bugs = tuple(remark for remark in remarks if isinstance(remark, KnownBug))
        explained = locate_root_cause(query, result.trace, bugs)
        return replace(replayed, result=replace(result, trace=explained, known_bugs=bugs))
    if not (prop := model.properties[result.property]).is_applicable(scope):
        raise UsageError(
            f"{args.file}: property '{prop.name}' cannot be checked within the stored bounds",
            hint=f"run `zabcheck check` with `{format_flags(prop.needs)}`",
        )
    with _open_data_dir(args):  # reject an unusable --data before a long search
        pass
    search = run_stored_query(query, stored, result.property, args)
    if trace := search.counterexample or search.witness:
        replayed = replay_trace(model, scope, trace)
    result = replace(result, search=search, trace=trace, known_bugs=search.known_bugs)
    return replace(replayed, result=result)


def _replay_divergences(divergences: Sequence[StoredDivergence], args: argparse.Namespace) -> int:
    """Replay on Apache ZooKeeper the diverging runs that ``zabcheck conform`` stored."""
    if not (args.on or args.jars):
        raise UsageError(
            f"{args.file} is a report of `zabcheck conform`, which replays only on Apache ZooKeeper",
            hint="add `--on apache`",
        )
    if args.data is not None:
        raise UsageError("--data does not apply to a report of `zabcheck conform`", hint="omit --data")
    from zabcheck.cli.checking.conform import make_evaluator, run_campaign
    from zabcheck.conformance.apache.random_runs import ModelRun

    stopped_early: list[str] = []

    def generate_runs(poll: Callable[[], None]) -> Iterator[tuple[int, ModelRun]]:
        for divergence in divergences:
            overrides = {"release": args.release} if args.release else {}
            run_evaluator = make_evaluator(divergence.scope | overrides, poll)
            path, states, _, reason = replay_steps(run_evaluator, divergence.trace.to_trace())
            if reason:
                stopped_early.append(reason)
            yield divergence.seed, ModelRun(run_evaluator, tuple(path), tuple(states))

    return run_campaign(args, generate_runs, len(divergences), stopped_early=stopped_early)


def _suggest_commands(args: argparse.Namespace, *, has_recording: bool) -> Iterator[tuple[str, str]]:
    """Yield (label, command) for the follow-up commands to suggest after a replay."""
    yield "Full trace", format_command(args, "--verbose")
    if has_recording and args.data:
        yield "Validate", shlex.join(["zabcheck", "validate", args.data])
    elif has_recording:
        yield "Keep data", format_command(args, "--data", "servers")


@contextmanager
def _open_data_dir(args: argparse.Namespace) -> Iterator[Path]:
    """Yield an empty directory for server data: the one given by ``--data``, or a temporary one."""
    with (
        tempfile.TemporaryDirectory(prefix="zabcheck-replay-") as temporary,
        open_empty_folder(args.data or temporary, "--data") as folder,
    ):
        yield folder


def _replay_with_kazoo(
    model: Coordination, replayed: ReplayedRun, args: argparse.Namespace
) -> tuple[ServerReplayResult, Outcome | None]:
    """Replay a recipe's counterexample with kazoo clients on a local ensemble, and validate the recording."""
    from zabcheck.conformance.recipes.replay import (
        count_required_servers,
        explain_unsupported,
        replay_recipe,
    )

    if reason := explain_unsupported(model, replayed):
        return ServerReplayResult(0, reason), None
    with _open_data_dir(args) as folder:
        ensemble = ensemble_of(folder, count_required_servers(replayed), args.jars)
        try:
            ensemble.start()
            result = replay_recipe(model, replayed, ensemble)
        finally:
            ensemble.stop()
        return result, validate(folder)


def _replay_on_apache(replayed: ReplayedRun, args: argparse.Namespace) -> tuple[ServerReplayResult, Outcome]:
    """Replay a trace on Apache ZooKeeper under the debugger, and validate the recording."""
    from zabcheck.conformance.apache.replay import replay_counterexample

    jars = Path(args.jars) if args.jars else find_installed_jar_dir()
    with _open_data_dir(args) as folder:
        result = replay_counterexample(
            replayed.evaluator, replayed.path, replayed.states, folder, jars, replayed.result.trace
        )
        return result, validate(folder)


def _can_replay_in_process(scope: Any, args: argparse.Namespace) -> bool:
    """Return whether the in-process ensemble supports ``scope``. If not, print the reason, or raise with ``--data``."""
    from zabcheck.conformance.in_process.replay import explain_unsupported

    if reason := explain_unsupported(scope):
        _skip_servers(reason, args)
    return not reason


def _skip_servers(reason: str, args: argparse.Namespace) -> None:
    """Say why only the model replays the trace, or raise if an option needs servers."""
    for option in ("data", "on", "jars"):
        if getattr(args, option) is not None:
            raise UsageError(f"--{option} needs a replay on servers, but {reason}")
    if not args.quiet:
        print_stderr(f"zabcheck: note: replaying on the model only, because {reason}")
