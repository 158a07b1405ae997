"""``zabcheck bugs``: list the known ZooKeeper bugs or, with ``--jars``, test a build for them."""

import sys
import tempfile
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING

from zabcheck.checker.errors import UsageError
from zabcheck.checker.exploration.problem import StopSearch
from zabcheck.cli.arguments import CommandParser, add_option
from zabcheck.cli.exit_status import STATUS_BY_VERDICT, print_stderr, redraw_status_line
from zabcheck.cli.output import open_empty_folder
from zabcheck.cli.releases import CATALOG_LIMIT, resolve_bugs, show_bugs
from zabcheck.cli.report_writer import (
    CI_FORMATS,
    ReportWriter,
    add_ci_report_options,
    add_json_option,
    add_verbose_option,
)
from zabcheck.cli.signals import InterruptHandler

if TYPE_CHECKING:
    import argparse

    from zabcheck.conformance.builds.fuzzy_snapshots import SnapshotSchedule
    from zabcheck.conformance.builds.result import ScheduleResult
    from zabcheck.conformance.builds.schedule import Schedule

    AnySchedule = Schedule | SnapshotSchedule

DESCRIPTION = f"""\
List the known bugs of the newest cataloged release by severity, or describe one. {CATALOG_LIMIT}

With --jars, test a build for the named bugs, or for all that have a schedule. Local servers run each
schedule of faults and delays under a debugger, or load the files that writes during a snapshot leave.
The result depends on what clients, disks and the servers' logs show, never on the version number."""

EPILOG = """\
Exit codes: 0 no bug was reproduced, 1 a bug was reproduced, 2 usage or input error,
            3 no bug was reproduced, but at least one is undecided"""

# The options that need --jars, by argparse destination.
BUILD_OPTIONS = ("data", "verbose", "github", *CI_FORMATS)


def build_parser() -> CommandParser:
    parser = CommandParser("bugs", DESCRIPTION, EPILOG)
    add_option(parser, "BUG", "a bug name, such as ZOOKEEPER-4643 or 4643 (default: all)", nargs="*")
    add_option(parser, "--all", "also list the bugs of earlier releases, as --json and --quiet always do")
    add_json_option(parser)
    group = parser.add_argument_group("testing a build")
    help_text = (
        "test the build in DIR: a release's lib directory, a Maven target directory or /usr/share/java"
    )
    add_option(group, "--jars DIR", help_text)
    add_option(group, "--data DIR", "keep the servers' logs and data in DIR, which must be empty or new")
    add_ci_report_options(group)
    add_verbose_option(group)
    return parser


def run(arguments: Sequence[str]) -> int:
    """Run ``zabcheck bugs`` and return the exit status."""
    args = build_parser().parse(arguments)
    if args.jars is not None:
        return _test_build(args)
    if given := [name for name in BUILD_OPTIONS if getattr(args, name)]:
        raise UsageError(f"--{given[0]} applies only to the test of a build", hint="add `--jars DIR`")
    if len(args.bug) > 1:
        raise UsageError(
            f"unexpected argument '{args.bug[1]}'", hint="name one bug, or add `--jars DIR` to test a build"
        )
    return show_bugs(next(iter(args.bug), None), ReportWriter(args), full=args.all)


def select_schedules(names: Sequence[str]) -> list[AnySchedule]:
    """Return the schedules of the named bugs in the given order, or of all bugs with the most harmful first."""
    from zabcheck.conformance.builds.fuzzy_snapshots import SNAPSHOT_SCHEDULES
    from zabcheck.conformance.builds.schedule import load_schedules
    from zabcheck.model.zookeeper.catalog.bugs import BUGS, UNMODELED
    from zabcheck.model.zookeeper.catalog.releases import sort_by_severity

    schedules: list[AnySchedule] = [*load_schedules(), *SNAPSHOT_SCHEDULES]
    testable = dict.fromkeys(schedule.bug for schedule in schedules)
    named = [bug for name in names for bug in resolve_bugs(name)]
    bugs = dict.fromkeys(bug.name for bug in named or sort_by_severity((*BUGS, *UNMODELED)))
    if names and (missing := [name for name in bugs if name not in testable]):
        raise UsageError(
            f"{missing[0]} has no schedule, so a build cannot be tested for it",
            hint=f"choose from {', '.join(name.removeprefix('ZOOKEEPER-') for name in testable)}",
        )
    return [schedule for name in bugs for schedule in schedules if schedule.bug == name]


def _test_build(args: argparse.Namespace) -> int:
    """Run the selected schedules on the build in ``--jars``, report the outcomes, and return the exit status."""
    from zabcheck.conformance.builds.build_result import BuildResult
    from zabcheck.implementation.local.jars import detect_release
    from zabcheck.model.zookeeper.catalog.bugs import BUGS, UNMODELED
    from zabcheck.reports.commands.bugs import build_suite, print_build, serialize_build, summarize_build

    if not args.jars:  # an unset shell variable must not select the working directory
        raise UsageError("--jars: the directory name is empty", hint="pass the directory with the jar files")
    schedules, writer = select_schedules(args.bug), ReportWriter(args)
    release = detect_release(Path(args.jars))
    results = _run_schedules(schedules, args)
    tested = {schedule.bug for schedule in schedules}
    result = BuildResult(
        release,
        args.jars,
        (*results, *(_make_undecided(schedule, "interrupted") for schedule in schedules[len(results) :])),
        summaries={(schedule.bug, schedule.variant): schedule.summary for schedule in schedules},
        untested=() if args.bug else tuple(bug.name for bug in (*BUGS, *UNMODELED) if bug.name not in tested),
        is_interrupted=len(results) < len(schedules),
        data=args.data,
    )
    summary = summarize_build(result)
    writer.write_and_show(
        serialize_build(result),
        lambda console: print_build(console, result),
        [build_suite(result)],
        brief=summary,
    )
    return STATUS_BY_VERDICT[summary.verdict]


def _run_schedules(schedules: Sequence[AnySchedule], args: argparse.Namespace) -> list[ScheduleResult]:
    """Run the schedules in order. After an interrupt, return the results of those that finished."""
    from zabcheck.conformance.apache.smoke_test import require_dependencies, require_working_build
    from zabcheck.conformance.builds.runner import run_schedule

    jars, results = Path(args.jars), list["ScheduleResult"]()
    with InterruptHandler(quiet=args.quiet) as interrupts, suppress(StopSearch), _clear_status_line():
        show: Callable[[str], None] = (lambda _: None) if args.quiet else redraw_status_line
        show("starting the servers")
        require_working_build(jars)
        report = interrupts.wrap_listener(show)
        for number, schedule in enumerate(schedules, 1):
            title = f"{number} of {len(schedules)}: {schedule.bug} ({schedule.variant})"
            report(title)
            if not args.quiet and not (sys.stderr and sys.stderr.isatty()):
                print_stderr(f"zabcheck: starting {title}")

            def on_step(done: int, total: int, title: str = title) -> None:
                report(f"{title}, {f'step {done + 1} of {total}' if done < total else 'judging'}")

            with _open_data_dir(schedule, args.data) as folder:
                try:
                    result = run_schedule(schedule, jars, folder, on_step)
                except UsageError as error:
                    if not results:
                        raise
                    result = _make_undecided(schedule, error.message)  # keep the earlier results
                require_dependencies(folder, jars)
            results.append(result)
    return results


def _make_undecided(schedule: AnySchedule, reason: str) -> ScheduleResult:
    """Return the result of a schedule that did not run."""
    from zabcheck.conformance.builds.result import Outcome, ScheduleResult

    return ScheduleResult(
        schedule.bug, schedule.variant, Outcome.UNDECIDED, (), 0, len(schedule.steps), None, reason, 0.0
    )


@contextmanager
def _clear_status_line() -> Iterator[None]:
    """Erase the progress line when the block ends, so that an error or the result starts on a clean line."""
    try:
        yield
    finally:
        redraw_status_line("")


@contextmanager
def _open_data_dir(schedule: AnySchedule, data: str | None) -> Iterator[Path]:
    """Yield an empty directory for the servers of one schedule: ``data/BUG/VARIANT``, or a temporary one."""
    with tempfile.TemporaryDirectory(prefix="zabcheck-bugs-") as temporary:
        name = str(Path(data, schedule.bug, schedule.variant)) if data else temporary
        with open_empty_folder(name, "--data") as folder:
            yield folder.resolve()
