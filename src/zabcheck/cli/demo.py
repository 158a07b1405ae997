"""``zabcheck demo``: run a bundled example, which is a recording, a known bug or a scripted scenario."""

from __future__ import annotations

import shutil
from dataclasses import dataclass
from importlib import resources
from pathlib import Path
from typing import TYPE_CHECKING
from zipfile import ZipFile

from rich.text import Text

from zabcheck.checker.errors import UsageError
from zabcheck.checker.suggestions import require_known
from zabcheck.cli.arguments import CommandParser, add_option
from zabcheck.cli.exit_status import ExitStatus
from zabcheck.cli.listings import list_names, show_table
from zabcheck.cli.output import open_stdout
from zabcheck.cli.report_writer import ReportWriter, add_diagram_options, add_json_option, add_verbose_option
from zabcheck.reports.tty.console import create_console, print_wrapped
from zabcheck.reports.tty.summary import Summary, print_next_commands

if TYPE_CHECKING:
    import argparse
    from collections.abc import Sequence

    from rich.console import Console

    from zabcheck.cli.paths import CommandPaths

DESCRIPTION = """\
Show what zabcheck can show: recordings of real ensembles of Apache ZooKeeper, famous bugs step by
step, and worked examples of elections and recoveries. Without a name, list them. A recording is
unpacked into a folder of its name, so that other commands can be tried on it."""

EPILOG = """\
exit status: 0 all is as the list says, 1 something is not, 2 wrong usage, 3 not decided"""


@dataclass(frozen=True)
class CommandDemo:
    """A demo that runs another zabcheck command."""

    # The description shown in the listing; named like `Script.sentence`, since scenarios are listed too.
    sentence: str
    command: str
    # (label, command) suggested afterwards, for applying the same feature to the user's own system.
    next_step: tuple[str, str]
    expected_status: ExitStatus = ExitStatus.VIOLATED


ARCHIVES = resources.files("zabcheck") / "recordings"
NEXT_VALIDATE = ("the logs of your own servers", "zabcheck validate FOLDER")
NEXT_RELEASES = ("your own release", "zabcheck releases 3.8.3")
NEXT_CHECK = ("your own code for kazoo", "zabcheck check my_lock.py")
NEXT_EXPLORE = ("take the steps yourself", "zabcheck explore zookeeper")

# Each name has a zip archive in ``zabcheck/recordings``.
RECORDING_DEMOS = {
    "lost-write": CommandDemo(
        "ZooKeeper 3.9.4 tells a client that its write succeeded. One crash later, the write is gone.",
        "validate lost-write",
        NEXT_VALIDATE,
    ),
    "returned-write": CommandDemo(
        "Two servers of ZooKeeper 3.9.4 have discarded a write, and clients of the third still read it.",
        "validate returned-write",
        NEXT_VALIDATE,
    ),
    "discarded-write": CommandDemo(
        "As it should be: a write that only a crashed leader had is discarded when it returns.",
        "validate discarded-write",
        NEXT_VALIDATE,
        ExitStatus.HOLDS,
    ),
}
BUG_DEMOS = {
    "trunc-of-committed": CommandDemo(
        "The bug behind lost-write: a server is told to cut what was just committed. Open since 3.4.0.",
        "check zookeeper --bug trunc-of-committed",
        NEXT_RELEASES,
    ),
    "ZOOKEEPER-1549": CommandDemo(
        "The bug behind returned-write: the log is cut, the snapshot is not. Open since 3.5.0.",
        "check zookeeper --bug ZOOKEEPER-1549",
        NEXT_RELEASES,
    ),
    "ZOOKEEPER-4643": CommandDemo(
        "A server crashes between two writes to its disk, leads next, and lacks what was committed.",
        "check zookeeper --bug ZOOKEEPER-4643",
        NEXT_RELEASES,
    ),
    "ZOOKEEPER-4646": CommandDemo(
        "A server acknowledges what is not on its disk yet, and crashes: what a client read is gone.",
        "check zookeeper --bug ZOOKEEPER-4646",
        NEXT_RELEASES,
    ),
    "lock-held-twice": CommandDemo(
        "Two clients hold one lock, as Apache Curator once allowed (CURATOR-498).",
        "check lock --variant adopts-old-node --property MutualExclusion",
        NEXT_CHECK,
    ),
    "lock-held-by-nobody": CommandDemo(
        "A client waits for its own lock for ever, as with kazoo 2.11 after a lost connection.",
        "check lock --variant finds-without-sync",
        NEXT_CHECK,
    ),
}


def build_parser() -> CommandParser:
    parser = CommandParser("demo", DESCRIPTION, EPILOG)
    add_option(parser, "NAME", "what to show", nargs="?")
    add_json_option(parser)
    add_diagram_options(parser.add_argument_group("to look at"), "what is shown")
    add_verbose_option(parser)
    return parser


def run(arguments: Sequence[str]) -> int:
    """Run the named demo, or list all demos if none is named, and return the exit status."""
    from zabcheck.model.zookeeper.scenarios import SCENARIOS

    args = build_parser().parse(arguments)
    command_demos = RECORDING_DEMOS | BUG_DEMOS
    if args.name is None:
        return _list_demos(ReportWriter(args))
    require_known(args.name, [*command_demos, *SCENARIOS], "example", "zabcheck demo")
    return (
        _run_command_demo(command_demos[args.name], args)
        if args.name in command_demos
        else _run_scenario(args)
    )


def _list_demos(writer: ReportWriter) -> ExitStatus:
    """List the demos by category."""
    from zabcheck.model.zookeeper.scenarios import SCENARIOS

    if writer.needs_diagram:
        raise UsageError("which example? zabcheck demo lists them")
    groups = {
        title: {name: demo.sentence for name, demo in group.items()}
        for title, group in (
            ("Real ensembles of Apache ZooKeeper, recorded", RECORDING_DEMOS),
            ("Famous bugs, a shortest run of each", BUG_DEMOS),
            ("Elections and recoveries, explained step by step", SCENARIOS),
        )
    }

    def show(console: Console) -> None:
        print_wrapped(console, Text("zabcheck demo NAME shows one of these:"), indent=0)
        for title, descriptions in groups.items():
            show_table(console, title, descriptions)

    entries = [
        {"name": name, "sentence": description}
        for group in groups.values()
        for name, description in group.items()
    ]
    writer.write_and_show(entries, show, names=list_names(entries))
    return ExitStatus.HOLDS


def _run_command_demo(demo: CommandDemo, args: argparse.Namespace) -> int:
    """Run a demo's command between its description and a suggested next step.

    Returns 0 if the command exits with the expected status, even if that status is a violation.
    """
    from zabcheck.cli.checking import check
    from zabcheck.cli.validation import validate

    name, *words = demo.command.split()
    prints_text = not args.quiet and args.json not in ("-", "/dev/stdout")
    if args.name in RECORDING_DEMOS:
        _unpack_recording(args.name)
    if prints_text:
        with open_stdout() as stream:
            for line in (demo.sentence, f"$ zabcheck {demo.command}"):
                print_wrapped(create_console(stream), Text(line), indent=0)
    status = {"check": check, "validate": validate}[name].run([*words, *_forward_output_options(args)])
    if prints_text:
        with open_stdout() as stream:
            stream.write("\n")
            print_next_commands(create_console(stream), (demo.next_step,))
    return ExitStatus.HOLDS if status == demo.expected_status else status or ExitStatus.VIOLATED


def check_paths(paths: CommandPaths) -> None:
    """Raise a `UsageError` if unpacking a recording would change an existing file."""
    for name in RECORDING_DEMOS.keys() & paths.positionals:
        with (ARCHIVES / f"{name}.zip").open("rb") as stream, ZipFile(stream) as archive:
            for path in map(Path, archive.namelist()):
                try:
                    differs = path.is_file() and path.read_bytes() != archive.read(str(path))
                except OSError as error:
                    raise UsageError(f"cannot unpack the recording into {name}: {error.strerror}") from error
                if differs:
                    raise UsageError(
                        f"refusing to overwrite {path}: it differs from the demo's file; run the demo in another folder"
                    )


def _unpack_recording(name: str) -> None:
    """Unpack a bundled recording into the subdirectory ``name`` of the working directory."""
    archive = ARCHIVES / f"{name}.zip"
    try:
        with resources.as_file(archive) as path:
            shutil.unpack_archive(path)
    except OSError as error:
        raise UsageError(f"cannot unpack the recording into {name}: {error.strerror}") from error


def _forward_output_options(args: argparse.Namespace) -> list[str]:
    """Return the output options given to ``demo`` as arguments for the command that it runs."""
    files = [("json", args.json), ("html", args.html), *(("export", name) for name in args.export)]
    flags = [f"--{name}" for name in ("diagram", "quiet", "verbose") if getattr(args, name)]
    return [f"--{option}={file}" for option, file in files if file is not None] + flags


def _run_scenario(args: argparse.Namespace) -> ExitStatus:
    """Run a scripted scenario on the ``zookeeper`` model and print it step by step."""
    from zabcheck.checker import play
    from zabcheck.model.zookeeper import model
    from zabcheck.model.zookeeper.scenarios import SCENARIOS
    from zabcheck.reports.html import build_scenario_page
    from zabcheck.reports.json import serialize_scenario
    from zabcheck.reports.tty.trace import print_scenario

    writer = ReportWriter(args)
    result = play(model, SCENARIOS[args.name])

    def show(console: Console) -> None:
        print_scenario(console, result)
        console.print()
        print_next_commands(console, (NEXT_EXPLORE,))

    writer.write_and_show(
        serialize_scenario(result),
        show,
        page=lambda: build_scenario_page(result),
        names=(Summary("holds" if result.holds else "violated", result.sentence).verdict_line,),
    )
    return ExitStatus.HOLDS if result.holds else ExitStatus.VIOLATED
