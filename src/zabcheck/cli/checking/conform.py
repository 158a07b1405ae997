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

from zabcheck.api import question
from zabcheck.argument_types import whole
from zabcheck.checker.errors import UsageError
from zabcheck.checker.evaluation.evaluator import Evaluator
from zabcheck.checker.evaluation.selection import select
from zabcheck.cli.arguments import Parser, add, again
from zabcheck.cli.exit_status import STATUSES, redraw, tell
from zabcheck.cli.options import needing_kazoo
from zabcheck.cli.report_writer import Delivery, add_detail, add_json
from zabcheck.cli.signals import Interruption
from zabcheck.implementation.local.apache import installed, release_in
from zabcheck.model import shipped
from zabcheck.reports.commands.conform import brief_of_conformance, conformance_document, show_conformance
from zabcheck.reports.text.humanize import count, duration

if TYPE_CHECKING:
    import argparse
    from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence

    from zabcheck.conformance.apache.campaign import Campaign
    from zabcheck.conformance.apache.random_runs import Run
    from zabcheck.conformance.result import Conformance

DESCRIPTION = """\
Let unmodified servers of Apache ZooKeeper take random runs of model zookeeper, step by step, and
compare after each step what they have in memory and on disk with the model. A difference is a
mistake of the model, or a bug of ZooKeeper that nobody knew. The run is made as short as it can be."""

EPILOG = """\
exit status: 0 the servers did what the model says, 1 they did something else, 2 wrong usage,
             3 not decided (it was interrupted, or this machine could not take all runs)"""
BOUNDS = {
    "storage": "fine",
    "crashes": 2,
    "transactions": 2,
    "epochs": 5,
    "partitions": 1,
    "timeouts": 1,
    "write_failures": 1,
}
"""The bounds of the runs; the rest is as by default."""
BESIDES: tuple[Mapping[str, int | str], ...] = (
    {"write_failures": 2},
    {"election": "fine", "rounds": 6, "resets": 1},
    {"partitions": 2, "timeouts": 2},
    {"observers": 1, "write_failures": 1},
)
"""Further bounds, of one run after the other."""
CHANGES: tuple[Mapping[str, int | str], ...] = (
    {"change": "any"},
    {"change": "replace"},
    {"change": "role", "observers": 1},
    {"change": "remove"},
    {"change": "add", "change_by": "restart"},
)
"""The same, of runs in which the ensemble changes."""
LINES = 10
"""The lines of progress in a log."""


def parser() -> Parser:
    """The options of the command."""
    made = Parser("conform", DESCRIPTION, EPILOG)
    add(made, "--on apache", "whose servers", choices=("apache",), default="apache")
    add(made, "--jars DIR", "the jars of a release from 3.6 on (default: those of Debian's package)")
    add(made, "--release NAME", "the release that the model is of (default: that of the jars)")
    add(made, "--walks N", "runs (default 20)", type=whole(1), default=20)
    add(made, "--steps N", "steps of a run, at most (default 100)", type=whole(1), default=100)
    add(made, "--seed S", "of the first run; the others count on (default 0)", type=whole(0), default=0)
    add(
        made, "--reconfigurations N", "changes of the ensemble in a run (default 0)", type=whole(0), default=0
    )
    add(made, "--keep-going", "go on after a difference, and show one of each kind")
    add_json(made)
    add_detail(made)
    return made


def run(arguments: Sequence[str]) -> int:
    """Run the command."""
    parsed = parser().read(arguments)
    with needing_kazoo():
        from zabcheck.conformance.apache.random_runs import random_run
    release = parsed.release or release_in(jars_of(parsed))

    def runs(pause: Callable[[], None]) -> Iterator[tuple[int, Run]]:
        every = [evaluator(scope, pause) for scope in scopes(release, parsed.reconfigurations)]
        for seed in range(parsed.seed, parsed.seed + parsed.walks):
            yield seed, random_run(every[seed % len(every)], Random(seed), parsed.steps)

    selections = (
        evaluator(scope, lambda: None).selection for scope in scopes(release, parsed.reconfigurations)
    )
    possible = dict.fromkeys(each.name for selection in selections for each in selection.transitions)
    return conduct(parsed, runs, parsed.walks, possible=possible)


def scopes(release: str, reconfigurations: int) -> list[dict[str, Any]]:
    """The bounds of one run after the other."""
    common = BOUNDS | {"release": release, "reconfigurations": reconfigurations}
    return [{**common, **besides} for besides in (CHANGES if reconfigurations else BESIDES)]


def jars_of(parsed: argparse.Namespace) -> Path:
    """The folder with the jars of the servers."""
    return Path(parsed.jars) if parsed.jars else installed()


def evaluator(scope: Mapping[str, Any], pause: Callable[[], None]) -> Evaluator:
    """The evaluator of model ``zookeeper`` in a scope, with one property, which costs nothing."""
    asked = question(shipped("zookeeper"), scope)
    return Evaluator(asked.model, asked.varied, select(asked.model, asked.varied, ("P1s",)), pause)


def conduct(
    parsed: argparse.Namespace,
    runs: Callable[[Callable[[], None]], Iterable[tuple[int, Run]]],
    number: int,
    *,
    possible: Collection[str] = (),
    is_again: bool = False,
) -> int:
    """Let servers take a ``number`` of runs, and deliver what was found.

    ``runs`` is given a function to be called often. Those that ``is_again`` are short, and each is taken.
    """
    with needing_kazoo():
        from zabcheck.conformance.apache.campaign import Campaign
        from zabcheck.conformance.apache.cds_archive import keep

    delivery = Delivery(parsed)
    campaign = Campaign(_folder, jars_of(parsed), (lambda *_: None) if parsed.quiet else Progress(number))
    with Interruption(quiet=parsed.quiet) as interruption:
        listener = interruption.listening(lambda _: None)
        listener(None)
        if not is_again:
            keep(jars_of(parsed))
        goes_on = is_again or parsed.keep_going
        campaign.take(runs(lambda: listener(None)), goes_on=goes_on, shortens=not is_again)
    redraw("")
    found = campaign.result(number, possible)
    if found.failed and not found.runs:
        raise UsageError(f"this machine cannot run the servers: {found.failed[0]}")
    brief = replace(brief_of_conformance(found), next=() if is_again else tuple(_next(parsed, found)))
    delivery.deliver(
        conformance_document(found), lambda console: show_conformance(console, found), brief=brief
    )
    return STATUSES[brief.verdict]


class Progress:
    """A line that is written over on a terminal, and some lines in a log; a difference is told at once."""

    def __init__(self, number: int) -> None:
        self._number, self._begin = number, time.monotonic()
        self._next = number / LINES

    def __call__(self, campaign: Campaign, news: str) -> None:
        """Show how far it is."""
        if news:
            redraw("")
            tell(news)
            return
        done = campaign.runs + len(campaign.failed)
        left = duration((time.monotonic() - self._begin) / done * (self._number - done))
        line = f"{done:,} of {count(self._number, 'run')}, {count(campaign.steps, 'step')}, {left} left"
        redraw(line)
        if done >= self._next and not sys.stderr.isatty():
            self._next += self._number / LINES
            tell(line)


def _next(parsed: argparse.Namespace, found: Conformance) -> Iterator[tuple[str, str]]:
    """The command that lets servers take the run again in which they differ."""
    jars = ["--jars", parsed.jars] if parsed.jars else []
    if found.differences and parsed.json not in (None, "-", "/dev/stdout"):
        yield "take it again", shlex.join(["zabcheck", "replay", parsed.json, "--on", "apache", *jars])
    elif found.differences:
        yield "keep the run", again(parsed, "--json", "run.json")


@contextmanager
def _folder() -> Iterator[Path]:
    """The folder for what the servers of a run write."""
    with tempfile.TemporaryDirectory(prefix="zabcheck-conform-") as name:
        yield Path(name)
