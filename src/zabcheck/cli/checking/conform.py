"""``zabcheck conform``: test Apache ZooKeeper against random traces of the model."""

import shlex
import sys
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from zabcheck.argument_types import IntegerParser
from zabcheck.checker.errors import UsageError
from zabcheck.checker.evaluation.evaluator import Evaluator
from zabcheck.checker.evaluation.selection import build_selection
from zabcheck.checks.search import prepare_query
from zabcheck.cli.arguments import CommandParser, add_option, format_command
from zabcheck.cli.exit_status import STATUS_BY_VERDICT, print_stderr, redraw_status_line
from zabcheck.cli.report_writer import ReportWriter, add_json_option, add_verbose_option
from zabcheck.cli.signals import InterruptHandler
from zabcheck.implementation.errors import ServerError
from zabcheck.implementation.local.apache import detect_release, find_installed_jar_dir
from zabcheck.model import shipped
from zabcheck.model.zookeeper.catalog.versions import FIXED, is_in_ranges
from zabcheck.reports.commands.conform import print_conformance, serialize_conformance, summarize_conformance
from zabcheck.reports.text.humanize import format_count, format_duration

if TYPE_CHECKING:
    import argparse

    from zabcheck.conformance.apache.campaign import ConformanceCampaign
    from zabcheck.conformance.apache.random_runs import ModelRun
    from zabcheck.conformance.apache.random_source import RandomRunSource
    from zabcheck.conformance.result import ConformanceResult

DESCRIPTION = """\
Test Apache ZooKeeper against random traces of the model zookeeper. Each trace draws its own bounds,
and is drawn again if it enters a known deviation of the model. Local servers replay it under a
debugger and then run until they are idle. Their state is compared with the model after every step.
A divergence points to an error in the model or the test harness, or to a bug that the model lacks.
Each divergence is confirmed by a second replay, and its trace is then shrunk."""

EPILOG = """\
Exit codes: 0 the servers matched the model in every trace, 1 they diverged, 2 usage or input error,
            3 inconclusive (interrupted, a host failure, or a divergence that did not recur)"""
# Number of progress lines printed when standard error is not a terminal.
PROGRESS_LOG_LINES = 10


def build_parser() -> CommandParser:
    parser = CommandParser("conform", DESCRIPTION, EPILOG)
    help_text = "the implementation to test (default and only choice: apache)"
    add_option(parser, "--on apache", help_text, choices=("apache",), default="apache")
    add_option(parser, "--jars DIR", "the jars of release 3.6 or later (default: Debian's zookeeper package)")
    add_option(parser, "--release NAME", "the release to model (default: the release of the jars)")
    add_option(parser, "--walks N", "number of random traces (default 20)", type=IntegerParser(1), default=20)
    add_option(
        parser, "--steps N", "maximum steps per trace (default 100)", type=IntegerParser(1), default=100
    )
    add_option(
        parser,
        "--seed S",
        "seed of the first trace, incremented for each later trace (default 0)",
        type=IntegerParser(0),
        default=0,
    )
    add_option(
        parser,
        "--reconfigurations N",
        "maximum membership changes per trace (default: drawn for each trace)",
        type=IntegerParser(0),
    )
    add_option(parser, "--keep-going", "continue after a divergence, and report one of each kind")
    add_json_option(parser)
    add_verbose_option(parser)
    return parser


def run(arguments: Sequence[str]) -> int:
    """Generate random runs of the model, replay them on Apache ZooKeeper, and return the exit status."""
    args = build_parser().parse(arguments)
    from zabcheck.conformance.apache.random_source import RandomRunSource

    release = args.release or detect_release(find_jars(args))
    modeled = make_evaluator({"release": release}, lambda: None).scope.release  # resolves an alias
    source = RandomRunSource(args.steps, _choose_reconfigurations(args, modeled))

    def generate_runs(poll: Callable[[], None]) -> Iterator[tuple[int, ModelRun]]:
        for seed in range(args.seed, args.seed + args.walks):
            yield seed, source.draw(seed, lambda bounds: make_evaluator(bounds | {"release": release}, poll))

    return run_campaign(args, generate_runs, args.walks, source)


def _choose_reconfigurations(args: argparse.Namespace, release: str) -> int | None:
    """Return the bound on membership changes, or None if each run may draw its own."""
    from zabcheck.conformance.apache.host_aliases import require_proxy_host

    if args.reconfigurations is not None:
        return int(args.reconfigurations)
    if release != FIXED and not is_in_ranges(release, "since 3.5.0"):  # it has no reconfig
        return 0
    try:
        require_proxy_host()
    except ServerError as error:
        if not args.quiet:
            print_stderr(f"zabcheck: note: the traces have no membership changes, because {error.message}")
        return 0
    return None


def find_jars(args: argparse.Namespace) -> Path:
    """Return the directory given by ``--jars``, or else that of the installed ZooKeeper package."""
    return Path(args.jars) if args.jars else find_installed_jar_dir()


def make_evaluator(scope: Mapping[str, Any], poll: Callable[[], None]) -> Evaluator:
    """Build an evaluator for the ``zookeeper`` model. It selects one cheap property, since none would mean all."""
    query = prepare_query(shipped("zookeeper"), scope)
    return Evaluator(
        query.model, query.varied_scope, build_selection(query.model, query.varied_scope, ("P1s",)), poll
    )


def run_campaign(
    args: argparse.Namespace,
    generate_runs: Callable[[Callable[[], None]], Iterable[tuple[int, ModelRun]]],
    run_count: int,
    source: RandomRunSource | None = None,
    stopped_early: Sequence[str] = (),
) -> int:
    """Replay runs on Apache ZooKeeper, report the divergences, and return the exit status.

    Args:
        args: the parsed command line.
        generate_runs: yields (seed, run) pairs. It must call its argument often, so that Ctrl-C takes effect.
        run_count: the number of runs that will be generated.
        source: what draws the runs. Without it they are stored runs, which are all replayed and never shrunk.
        stopped_early: see `ConformanceResult`; ``generate_runs`` fills it.
    """
    from zabcheck.conformance.apache.campaign import ConformanceCampaign
    from zabcheck.conformance.apache.cds_archive import ensure_archive

    writer, is_replay = ReportWriter(args), source is None
    campaign = ConformanceCampaign(
        _create_temp_dir,
        find_jars(args),
        (lambda *_: None) if args.quiet else CampaignProgress(run_count),
    )
    with InterruptHandler(quiet=args.quiet) as interrupts:
        listener = interrupts.wrap_listener(lambda _: None)
        listener(None)
        if not is_replay:
            ensure_archive(find_jars(args))
        keep_going = is_replay or args.keep_going
        campaign.replay_all(
            generate_runs(lambda: listener(None)), keep_going=keep_going, shrinks=not is_replay
        )
    redraw_status_line("")
    result = replace(campaign.build_result(run_count, source), stopped_early=tuple(stopped_early))
    if result.failed and not result.runs:
        raise UsageError(f"cannot run Apache ZooKeeper on this machine: {result.failed[0]}")
    summary = replace(
        summarize_conformance(result),
        next_commands=() if is_replay else tuple(_suggest_commands(args, result)),
    )
    writer.write_and_show(
        serialize_conformance(result), lambda console: print_conformance(console, result), brief=summary
    )
    return STATUS_BY_VERDICT[summary.verdict]


class CampaignProgress:
    """Progress display of a campaign: one redrawn line on a terminal, or a few lines in a log."""

    def __init__(self, run_count: int) -> None:
        self._run_count, self._started_at = run_count, time.monotonic()
        self._next_log_at = run_count / PROGRESS_LOG_LINES

    def __call__(self, campaign: ConformanceCampaign, message: str) -> None:
        """Print ``message`` if there is one, otherwise the progress and the estimated remaining time."""
        if message:
            redraw_status_line("")
            print_stderr(f"zabcheck: note: {message}")
            return
        done = campaign.runs + len(campaign.errors)
        remaining = format_duration((time.monotonic() - self._started_at) / done * (self._run_count - done))
        runs, steps = format_count(self._run_count, "trace"), format_count(campaign.steps, "step")
        line = f"{done:,} of {runs}, {steps}, {remaining} left"
        redraw_status_line(line)
        if done >= self._next_log_at and not sys.stderr.isatty():
            self._next_log_at += self._run_count / PROGRESS_LOG_LINES
            print_stderr(line)


def _suggest_commands(args: argparse.Namespace, result: ConformanceResult) -> Iterator[tuple[str, str]]:
    """Yield (label, command) for replaying the divergences, or for saving them if no file was written."""
    jars = ["--jars", args.jars] if args.jars else []
    if result.differences and args.json not in (None, "-", "/dev/stdout"):
        yield "Replay", shlex.join(["zabcheck", "replay", args.json, "--on", "apache", *jars])
    elif result.differences:
        yield "Save trace", format_command(args, "--json", "run.json")


@contextmanager
def _create_temp_dir() -> Iterator[Path]:
    """Yield a temporary directory for the server data of one run."""
    with tempfile.TemporaryDirectory(prefix="zabcheck-conform-") as name:
        yield Path(name)
