"""``zabcheck conform``: whether real servers do what the model says, in random runs."""

from __future__ import annotations

import shlex
import sys
import tempfile
import time
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from random import Random
from typing import TYPE_CHECKING, Any

from zabcheck.api import prepare_query
from zabcheck.argument_types import IntegerParser
from zabcheck.checker.errors import UsageError
from zabcheck.checker.evaluation.evaluator import Evaluator
from zabcheck.checker.evaluation.selection import build_selection
from zabcheck.cli.arguments import CommandParser, add_option, format_command
from zabcheck.cli.exit_status import STATUS_BY_VERDICT, print_stderr, redraw_status_line
from zabcheck.cli.options import require_kazoo
from zabcheck.cli.report_writer import ReportWriter, add_json_option, add_verbose_option
from zabcheck.cli.signals import InterruptHandler
from zabcheck.implementation.local.apache import detect_release, find_installed_jar_dir
from zabcheck.model import shipped
from zabcheck.reports.commands.conform import print_conformance, serialize_conformance, summarize_conformance
from zabcheck.reports.text.humanize import format_count, format_duration

if TYPE_CHECKING:
    import argparse
    from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence

    from zabcheck.conformance.apache.campaign import ConformanceCampaign
    from zabcheck.conformance.apache.random_runs import ModelRun
    from zabcheck.conformance.result import ConformanceResult

DESCRIPTION = """\
Let unmodified servers of Apache ZooKeeper take random runs of model zookeeper, step by step, and
compare after each step what they have in memory and on disk with the model. A difference is a
mistake of the model, or a bug of ZooKeeper that nobody knew. The run is made as short as it can be."""

EPILOG = """\
exit status: 0 the servers did what the model says, 1 they did something else, 2 wrong usage,
             3 not decided (it was interrupted, or this machine could not take all runs)"""
BASE_BOUNDS = {
    "storage": "fine",
    "crashes": 2,
    "transactions": 2,
    "epochs": 5,
    "partitions": 1,
    "timeouts": 1,
    "write_failures": 1,
}
"""The bounds of the runs; the rest is as by default."""
FAULT_BOUNDS: tuple[Mapping[str, int | str], ...] = (
    {"write_failures": 2},
    {"election": "fine", "rounds": 6, "resets": 1},
    {"partitions": 2, "timeouts": 2},
    {"observers": 1, "write_failures": 1},
)
"""Further bounds, of one run after the other."""
RECONFIG_BOUNDS: tuple[Mapping[str, int | str], ...] = (
    {"change": "any"},
    {"change": "replace"},
    {"change": "role", "observers": 1},
    {"change": "remove"},
    {"change": "add", "change_by": "restart"},
)
"""The same, of runs in which the ensemble changes."""
PROGRESS_LOG_LINES = 10
"""The lines of progress in a log."""


def build_parser() -> CommandParser:
    """The options of the command."""
    made = CommandParser("conform", DESCRIPTION, EPILOG)
    add_option(made, "--on apache", "whose servers", choices=("apache",), default="apache")
    add_option(made, "--jars DIR", "the jars of a release from 3.6 on (default: those of Debian's package)")
    add_option(made, "--release NAME", "the release that the model is of (default: that of the jars)")
    add_option(made, "--walks N", "runs (default 20)", type=IntegerParser(1), default=20)
    add_option(made, "--steps N", "steps of a run, at most (default 100)", type=IntegerParser(1), default=100)
    add_option(
        made,
        "--seed S",
        "of the first run; the others count on (default 0)",
        type=IntegerParser(0),
        default=0,
    )
    add_option(
        made,
        "--reconfigurations N",
        "changes of the ensemble in a run (default 0)",
        type=IntegerParser(0),
        default=0,
    )
    add_option(made, "--keep-going", "go on after a difference, and show one of each kind")
    add_json_option(made)
    add_verbose_option(made)
    return made


def run(arguments: Sequence[str]) -> int:
    """Run the command."""
    parsed = build_parser().parse(arguments)
    with require_kazoo():
        from zabcheck.conformance.apache.random_runs import generate_run
    release = parsed.release or detect_release(find_jars(parsed))

    def runs(pause: Callable[[], None]) -> Iterator[tuple[int, ModelRun]]:
        every = [make_evaluator(scope, pause) for scope in list_scopes(release, parsed.reconfigurations)]
        for seed in range(parsed.seed, parsed.seed + parsed.walks):
            yield seed, generate_run(every[seed % len(every)], Random(seed), parsed.steps)

    selections = (
        make_evaluator(scope, lambda: None).selection
        for scope in list_scopes(release, parsed.reconfigurations)
    )
    possible = dict.fromkeys(each.name for selection in selections for each in selection.transitions)
    return run_campaign(parsed, runs, parsed.walks, possible=possible)


def list_scopes(release: str, reconfigurations: int) -> list[dict[str, Any]]:
    """The bounds of one run after the other."""
    common = BASE_BOUNDS | {"release": release, "reconfigurations": reconfigurations}
    return [{**common, **besides} for besides in (RECONFIG_BOUNDS if reconfigurations else FAULT_BOUNDS)]


def find_jars(parsed: argparse.Namespace) -> Path:
    """The folder with the jars of the servers."""
    return Path(parsed.jars) if parsed.jars else find_installed_jar_dir()


def make_evaluator(scope: Mapping[str, Any], pause: Callable[[], None]) -> Evaluator:
    """The evaluator of model ``zookeeper`` in a scope, with one property, which costs nothing."""
    asked = prepare_query(shipped("zookeeper"), scope)
    return Evaluator(
        asked.model, asked.varied_scope, build_selection(asked.model, asked.varied_scope, ("P1s",)), pause
    )


def run_campaign(
    parsed: argparse.Namespace,
    runs: Callable[[Callable[[], None]], Iterable[tuple[int, ModelRun]]],
    number: int,
    *,
    possible: Collection[str] = (),
    is_again: bool = False,
) -> int:
    """Let servers take a ``number`` of runs, and deliver what was found.

    ``runs`` is given a function to be called often. Those that ``is_again`` are short, and each is taken.
    """
    with require_kazoo():
        from zabcheck.conformance.apache.campaign import ConformanceCampaign
        from zabcheck.conformance.apache.cds_archive import ensure_archive

    delivery = ReportWriter(parsed)
    campaign = ConformanceCampaign(
        _create_temp_dir, find_jars(parsed), (lambda *_: None) if parsed.quiet else CampaignProgress(number)
    )
    with InterruptHandler(quiet=parsed.quiet) as interruption:
        listener = interruption.wrap_listener(lambda _: None)
        listener(None)
        if not is_again:
            ensure_archive(find_jars(parsed))
        goes_on = is_again or parsed.keep_going
        campaign.replay_all(runs(lambda: listener(None)), goes_on=goes_on, shortens=not is_again)
    redraw_status_line("")
    found = campaign.build_result(number, possible)
    if found.failed and not found.runs:
        raise UsageError(f"this machine cannot run the servers: {found.failed[0]}")
    brief = replace(
        summarize_conformance(found),
        next_commands=() if is_again else tuple(_suggest_commands(parsed, found)),
    )
    delivery.write_and_show(
        serialize_conformance(found), lambda console: print_conformance(console, found), brief=brief
    )
    return STATUS_BY_VERDICT[brief.verdict]


class CampaignProgress:
    """A line that is written over on a terminal, and some lines in a log; a difference is told at once."""

    def __init__(self, number: int) -> None:
        self._run_count, self._started_at = number, time.monotonic()
        self._next_log_at = number / PROGRESS_LOG_LINES

    def __call__(self, campaign: ConformanceCampaign, news: str) -> None:
        """Show how far it is."""
        if news:
            redraw_status_line("")
            print_stderr(news)
            return
        done = campaign.runs + len(campaign.errors)
        left = format_duration((time.monotonic() - self._started_at) / done * (self._run_count - done))
        line = f"{done:,} of {format_count(self._run_count, 'run')}, {format_count(campaign.steps, 'step')}, {left} left"
        redraw_status_line(line)
        if done >= self._next_log_at and not sys.stderr.isatty():
            self._next_log_at += self._run_count / PROGRESS_LOG_LINES
            print_stderr(line)


def _suggest_commands(parsed: argparse.Namespace, found: ConformanceResult) -> Iterator[tuple[str, str]]:
    """The command that lets servers take the run again in which they differ."""
    jars = ["--jars", parsed.jars] if parsed.jars else []
    if found.differences and parsed.json not in (None, "-", "/dev/stdout"):
        yield "take it again", shlex.join(["zabcheck", "replay", parsed.json, "--on", "apache", *jars])
    elif found.differences:
        yield "keep the run", format_command(parsed, "--json", "run.json")


@contextmanager
def _create_temp_dir() -> Iterator[Path]:
    """The folder for what the servers of a run write."""
    with tempfile.TemporaryDirectory(prefix="zabcheck-conform-") as name:
        yield Path(name)
