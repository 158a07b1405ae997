"""``zabcheck demo``: recordings of real ensembles, known bugs and worked examples, a word to type for each."""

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
from zabcheck.cli.arguments import Parser, add
from zabcheck.cli.exit_status import Status
from zabcheck.cli.listings import names_of, show_table
from zabcheck.cli.output import printing
from zabcheck.cli.report_writer import Delivery, add_detail, add_json, add_pictures
from zabcheck.reports.tty.console import console_for, say
from zabcheck.reports.tty.summary import Brief, show_next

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
class Shown:
    """Something to see that another command shows."""

    sentence: str
    command: str
    own: tuple[str, str]
    """a thing that the reader may have, and the command for that"""
    status: Status = Status.VIOLATED
    """the status that ``command`` ends with if all is as the sentence says"""


ARCHIVES = resources.files("zabcheck") / "recordings"
ENSEMBLE = ("the logs of your own servers", "zabcheck validate FOLDER")
RELEASE = ("your own release", "zabcheck releases 3.8.3")
CODE = ("your own code for kazoo", "zabcheck check my_lock.py")
STEPS = ("take the steps yourself", "zabcheck explore zookeeper")

RECORDINGS = {
    "lost-write": Shown(
        "ZooKeeper 3.9.4 tells a client that its write succeeded. One crash later, the write is gone.",
        "validate lost-write",
        ENSEMBLE,
    ),
    "returned-write": Shown(
        "Two servers of ZooKeeper 3.9.4 have discarded a write, and clients of the third still read it.",
        "validate returned-write",
        ENSEMBLE,
    ),
    "discarded-write": Shown(
        "As it should be: a write that only a crashed leader had is discarded when it returns.",
        "validate discarded-write",
        ENSEMBLE,
        Status.HOLDS,
    ),
}
"""The archives in ``zabcheck/recordings``."""
BUGS = {
    "trunc-of-committed": Shown(
        "The bug behind lost-write: a server is told to cut what was just committed. Open since 3.4.0.",
        "check zookeeper --bug trunc-of-committed",
        RELEASE,
    ),
    "ZOOKEEPER-1549": Shown(
        "The bug behind returned-write: the log is cut, the snapshot is not. Open since 3.5.0.",
        "check zookeeper --bug ZOOKEEPER-1549",
        RELEASE,
    ),
    "ZOOKEEPER-4643": Shown(
        "A server crashes between two writes to its disk, leads next, and lacks what was committed.",
        "check zookeeper --bug ZOOKEEPER-4643",
        RELEASE,
    ),
    "ZOOKEEPER-4646": Shown(
        "A server acknowledges what is not on its disk yet, and crashes: what a client read is gone.",
        "check zookeeper --bug ZOOKEEPER-4646",
        RELEASE,
    ),
    "lock-held-twice": Shown(
        "Two clients hold one lock, as Apache Curator once allowed (CURATOR-498).",
        "check lock --variant adopts-old-node --property MutualExclusion",
        CODE,
    ),
    "lock-held-by-nobody": Shown(
        "A client waits for its own lock for ever, as with kazoo 2.11 after a lost connection.",
        "check lock --variant finds-without-sync",
        CODE,
    ),
}


def parser() -> Parser:
    """The options of the command."""
    made = Parser("demo", DESCRIPTION, EPILOG)
    add(made, "NAME", "what to show", nargs="?")
    add_json(made)
    add_pictures(made.add_argument_group("to look at"), "what is shown")
    add_detail(made)
    return made


def run(arguments: Sequence[str]) -> int:
    """Run the command."""
    from zabcheck.model.zookeeper.scenarios import EXAMPLES

    parsed = parser().read(arguments)
    by_command = RECORDINGS | BUGS
    if parsed.name is None:
        return _list(Delivery(parsed))
    require_known(parsed.name, [*by_command, *EXAMPLES], "example", "zabcheck demo")
    return _show(by_command[parsed.name], parsed) if parsed.name in by_command else _play(parsed)


def _list(delivery: Delivery) -> Status:
    """List everything, in groups."""
    from zabcheck.model.zookeeper.scenarios import EXAMPLES

    if delivery.is_drawn:
        raise UsageError("which example? zabcheck demo lists them")
    groups = {
        title: {name: each.sentence for name, each in group.items()}
        for title, group in (
            ("Real ensembles of Apache ZooKeeper, recorded", RECORDINGS),
            ("Famous bugs, a shortest run of each", BUGS),
            ("Elections and recoveries, explained step by step", EXAMPLES),
        )
    }

    def show(console: Console) -> None:
        say(console, Text("zabcheck demo NAME shows one of these:"), indent=0)
        for title, sentences in groups.items():
            show_table(console, title, sentences)

    everything = [{"name": name, "sentence": s} for group in groups.values() for name, s in group.items()]
    delivery.deliver(everything, show, names=names_of(everything))
    return Status.HOLDS


def _show(shown: Shown, parsed: argparse.Namespace) -> int:
    """Run the command that shows it, between what one sees and what to type next."""
    from zabcheck.cli.checking import check
    from zabcheck.cli.validation import validate

    name, *words = shown.command.split()
    tells = not parsed.quiet and parsed.json not in ("-", "/dev/stdout")
    if parsed.name in RECORDINGS:
        _unpack(parsed.name)
    if tells:
        with printing() as stream:
            for line in (shown.sentence, f"$ zabcheck {shown.command}"):
                say(console_for(stream), Text(line), indent=0)
    status = {"check": check, "validate": validate}[name].run([*words, *_repeated(parsed)])
    if tells:
        with printing() as stream:
            stream.write("\n")
            show_next(console_for(stream), (shown.own,))
    return Status.HOLDS if status == shown.status else status or Status.VIOLATED


def check_paths(paths: CommandPaths) -> None:
    """Raise a `UsageError` if unpacking a recording would change an existing file."""
    for name in RECORDINGS.keys() & paths.positionals:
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


def _unpack(name: str) -> None:
    """Unpack a recording into a folder of its name."""
    archive = ARCHIVES / f"{name}.zip"
    try:
        with resources.as_file(archive) as path:
            shutil.unpack_archive(path)
    except OSError as error:
        raise UsageError(f"cannot unpack the recording into {name}: {error.strerror}") from error


def _repeated(parsed: argparse.Namespace) -> list[str]:
    """The options that were given, for another command that has them too."""
    files = [("json", parsed.json), ("html", parsed.html), *(("export", name) for name in parsed.export)]
    switches = [f"--{name}" for name in ("diagram", "quiet", "verbose") if getattr(parsed, name)]
    return [f"--{option}={file}" for option, file in files if file is not None] + switches


def _play(parsed: argparse.Namespace) -> Status:
    """Play a worked example."""
    from zabcheck.checker import play
    from zabcheck.model.zookeeper import model
    from zabcheck.model.zookeeper.scenarios import EXAMPLES
    from zabcheck.reports.html import page_of_performance
    from zabcheck.reports.json import performance_document
    from zabcheck.reports.tty.trace import show_performance

    delivery = Delivery(parsed)
    performance = play(model, EXAMPLES[parsed.name])

    def show(console: Console) -> None:
        show_performance(console, performance)
        console.print()
        show_next(console, (STEPS,))

    delivery.deliver(
        performance_document(performance),
        show,
        page=lambda: page_of_performance(performance),
        names=(Brief("holds" if performance.holds else "violated", performance.sentence).line,),
    )
    return Status.HOLDS if performance.holds else Status.VIOLATED
