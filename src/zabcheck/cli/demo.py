"""``zabcheck demo``: run a bundled example, which is a recording, a known bug or a scripted scenario."""

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from rich.text import Text

from zabcheck.checker.errors import UsageError
from zabcheck.checker.suggestions import require_known
from zabcheck.cli.arguments import CommandParser, add_option
from zabcheck.cli.exit_status import ExitStatus
from zabcheck.cli.listings import list_names, show_tables
from zabcheck.cli.output import open_stdout
from zabcheck.cli.report_writer import ReportWriter, add_diagram_options, add_json_option, add_verbose_option
from zabcheck.model_names import BuiltInName
from zabcheck.reports.tty.console import create_console, print_wrapped
from zabcheck.reports.tty.summary import print_next_commands
lazy from zabcheck.checker import play
lazy from zabcheck.cli.checking import check
lazy from zabcheck.cli.validation import validate
lazy from zabcheck.model.zookeeper import model
lazy from zabcheck.model.zookeeper.catalog.bugs import BUGS
lazy from zabcheck.model.zookeeper.presets.failover import LOST_WRITE_COMMAND
lazy from zabcheck.model.zookeeper.scenarios import SCENARIOS
lazy from zabcheck.reports.html import build_scenario_page
lazy from zabcheck.reports.json import serialize_scenario
lazy from zabcheck.reports.tty.trace import print_scenario, summarize_scenario
lazy from zabcheck.traces.ingest.bundled import load_bundled_files

if TYPE_CHECKING:
    import argparse

    from rich.console import Console

    from zabcheck.cli.paths import CommandPaths

DESCRIPTION = """\
Run a bundled example: a walkthrough of an election or a recovery, a recording of Apache ZooKeeper, a
synthetic incident, or a counterexample for a bug. Without NAME, list the main examples. A recording
is unpacked into the directory NAME, which you can then pass to other commands."""

EPILOG = """\
Exit codes: 0 the example gave its expected result, even if that is a violation or an outage,
            1 a different result, 2 usage error, 3 inconclusive, 4 an unexpected outage"""


@dataclass(frozen=True)
class CommandDemo:
    """A demo that runs another zabcheck command."""

    # The description shown in the listing; named like `Script.sentence`, since scenarios are listed too.
    sentence: str
    command: str
    # (label, command) suggested afterwards, for applying the same feature to the user's own system.
    next_step: tuple[str, str]
    expected_status: ExitStatus = ExitStatus.VIOLATED
    # Printed after the command's output.
    conclusion: str = ""


def _make_bug_demo(name: str, sentence: str) -> CommandDemo:
    return CommandDemo(sentence, f"check zookeeper --bug {name}", ("Releases", f"zabcheck bugs {name}"))


NEXT_VALIDATE = ("Your logs", "zabcheck validate DIRECTORY")
NEXT_CHECK = ("Your code", "zabcheck check my_lock.py")

# The examples in the short listing, each with one line.
FEATURED = {
    "leader-dies-after-c2": "commits survive although their COMMITs were lost",
    "orphan-discarded": "a proposal that a new epoch omits is discarded",
    "orphan-survives": "it is committed instead if that leader is re-elected",
    "startup-election": "with equal logs, the higher server id wins",
    "runtime-election": "in the same epoch, the higher zxid wins",
    "runtime-election-epoch": "a higher epoch wins over a higher zxid",
    "lost-write": "3.9.4 loses an acknowledged write",
    "returned-write": "one 3.9.4 server keeps a discarded write",
    "discarded-write": "3.8.0 correctly discards a leader-only proposal",
}

# Each recording and each incident has a zip archive in ``zabcheck/recordings``.
REAL_RECORDING_DEMOS = {
    "lost-write": CommandDemo(
        "ZooKeeper 3.9.4 acknowledges a write to a client, and loses the write when the leader crashes.",
        "validate lost-write",
        NEXT_VALIDATE,
    ),
    "returned-write": CommandDemo(
        "Two ZooKeeper 3.9.4 servers discard a write that clients of the third server still read.",
        "validate returned-write",
        NEXT_VALIDATE,
    ),
    "discarded-write": CommandDemo(
        "ZooKeeper 3.8.0 correctly discards a proposal that only a crashed leader had logged.",
        "validate discarded-write",
        NEXT_VALIDATE,
        ExitStatus.HOLDS,
    ),
    "lost-volume": CommandDemo(
        "After a power failure, one ZooKeeper 3.8.0 server lags, one has lost its volume, and one has a full disk.",
        "check restart --from lost-volume --repair 3",
        ("Your disks", "zabcheck check restart --from DIRECTORY"),
    ),
}
INCIDENTS = {
    "healthy": ("three servers elect a leader", ExitStatus.HOLDS),
    "no-quorum": ("two of three servers are not running", ExitStatus.OUTAGE),
    "firewall": ("all election connections time out", ExitStatus.OUTAGE),
    "unresolved": ("the peers' host names do not resolve", ExitStatus.OUTAGE),
    "promised-epoch": ("a server's epoch is ahead of the leader's", ExitStatus.OUTAGE),
    "wrong-id": ("a server's myid is not in zoo.cfg", ExitStatus.OUTAGE),
    "damaged-disk": ("a transaction log fails its CRC check", ExitStatus.OUTAGE),
    "full-disk": ("a follower runs out of disk space", ExitStatus.OUTAGE),
    "emptied": ("all servers restart without their data", ExitStatus.VIOLATED),
    "stopped": ("the ensemble is shut down normally", ExitStatus.HOLDS),
}
INCIDENT_DEMOS = {
    name: CommandDemo(f"Synthetic logs: {situation}.", f"validate {name}", NEXT_VALIDATE, status)
    for name, (situation, status) in INCIDENTS.items()
}
RECORDING_DEMOS = REAL_RECORDING_DEMOS | INCIDENT_DEMOS
_SENTENCE_BY_BUG = {
    "ZOOKEEPER-1549": "The open bug behind returned-write: TRUNC removes a transaction from the log but not from a "
    "snapshot.",
    "ZOOKEEPER-4643": "A server crashes after writing its epoch but before its history, then leads without a "
    "committed transaction.",
    "ZOOKEEPER-4646": "A follower acknowledges NEWLEADER before its history is on disk, and a crash loses a "
    "committed transaction.",
}
BUG_DEMOS = {
    **{name: _make_bug_demo(name, sentence) for name, sentence in _SENTENCE_BY_BUG.items()},
    "lock-held-twice": CommandDemo(
        "Two clients hold the same lock, as in Apache Curator's CURATOR-498.",
        "check lock --variant adopts-old-node --property MutualExclusion",
        NEXT_CHECK,
    ),
    "lock-held-by-nobody": CommandDemo(
        "A client waits forever behind its own lock znode, as kazoo 2.11 can after a lost connection.",
        "check lock --variant finds-without-sync",
        NEXT_CHECK,
    ),
}


def list_bug_demos() -> dict[str, CommandDemo]:
    """Return `BUG_DEMOS`, and a demo for each bug that zabcheck found."""
    # The bug's own bounds allow one crash, which only leaves the write on one disk. Losing it takes a second.
    lost_write = CommandDemo(
        "The bug behind lost-write: a leader truncates a committed transaction from a follower's log, and then "
        "crashes. Not reported upstream.",
        LOST_WRITE_COMMAND,
        ("Releases", "zabcheck bugs trunc-of-committed"),
        conclusion="The write is lost although the crashed leader's disk still has it. The new leader lacks it, so "
        "TRUNC or SNAP discards it when the old leader rejoins. `zabcheck demo lost-write` shows that on real servers.",
    )
    demos = {"trunc-of-committed": lost_write} | BUG_DEMOS
    return demos | {
        bug.name: _make_bug_demo(bug.name, f"{bug.title[0].upper()}{bug.title[1:]}.")
        for bug in BUGS
        if not bug.url and bug.name not in demos
    }


def build_parser() -> CommandParser:
    parser = CommandParser("demo", DESCRIPTION, EPILOG)
    add_option(parser, "NAME", "the example to run", nargs="?")
    add_option(parser, "--all", "list all examples, as --json and --quiet always do")
    add_json_option(parser)
    add_diagram_options(parser.add_argument_group("diagrams"), "the example's trace")
    add_verbose_option(parser)
    return parser


def run(arguments: Sequence[str]) -> int:
    """Run the named demo, or list all demos if none is named, and return the exit status."""
    args = build_parser().parse(arguments)
    command_demos = RECORDING_DEMOS | list_bug_demos()
    if args.name is None:
        return _list_demos(ReportWriter(args), full=args.all)
    require_known(args.name, [*command_demos, *SCENARIOS], "example", "`zabcheck demo`")
    return (
        _run_command_demo(command_demos[args.name], args)
        if args.name in command_demos
        else _run_scenario(args)
    )


def _list_demos(writer: ReportWriter, *, full: bool) -> ExitStatus:
    """List the featured demos by category, or with ``full`` all of them."""
    if writer.needs_diagram:
        raise UsageError(
            "--html, --export and --diagram require the name of an example",
            hint="run `zabcheck demo` to list the examples",
        )
    bug_demos = list_bug_demos()
    demos = {name: demo.sentence for name, demo in (RECORDING_DEMOS | bug_demos | SCENARIOS).items()}
    groups: dict[str, Collection[str]] = {
        "How Zab works (start here)": SCENARIOS,
        "Recordings of Apache ZooKeeper": REAL_RECORDING_DEMOS,
        "Incidents (synthetic logs)": INCIDENT_DEMOS,
        "Shortest counterexamples for bugs": bug_demos,
    }
    lines = demos | {name: situation for name, (situation, _) in INCIDENTS.items()} if full else FEATURED
    tables = {
        title: {name: lines[name] for name in lines if name in group} for title, group in groups.items()
    }

    def show(console: Console) -> None:
        show_tables(
            console, "Run an example with `zabcheck demo NAME`. Add `--html FILE` for a picture.", tables
        )
        if not full:
            console.print()
            more = f"{len(demos) - len(lines)} more (outages, known bugs, locks): `zabcheck demo --all`"
            print_wrapped(console, Text(more), indent=0)

    entries = [{"name": name, "sentence": sentence} for name, sentence in demos.items()]
    writer.write_and_show(entries, show, names=list_names(entries))
    return ExitStatus.HOLDS


def _run_command_demo(demo: CommandDemo, args: argparse.Namespace) -> int:
    """Run a demo's command between its description and a suggested next step.

    Returns 0 if the command exits with the expected status, even if that status is a violation.
    """
    name, *words = map(BuiltInName, demo.command.split())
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
            if demo.conclusion:
                print_wrapped(create_console(stream), Text(demo.conclusion), indent=0)
            print_next_commands(create_console(stream), (demo.next_step,))
    return ExitStatus.HOLDS if status == demo.expected_status else status or ExitStatus.VIOLATED


def check_paths(paths: CommandPaths) -> None:
    """Raise a `UsageError` if unpacking a recording would change an existing file or add to another directory."""
    for name in RECORDING_DEMOS.keys() & paths.positionals:
        files = _load_recording(name)
        hint = "run the demo in another directory"
        try:
            existing = {path for path in Path(name).rglob("*") if path.is_file()}
            changed = [path for path in files if path.is_file() and path.read_bytes() != files[path]]
        except OSError as error:
            raise _make_unpack_error(name, error) from error
        if changed:
            raise UsageError(
                f"refusing to overwrite '{changed[0]}', which differs from the example", hint=hint
            )
        # Names such as "firewall" are plausible for a user's own recording, which example files would contaminate.
        if existing - files.keys() and not all(path.is_file() for path in files):
            raise UsageError(
                f"refusing to unpack the example into '{name}', which contains other files", hint=hint
            )


def _load_recording(name: str) -> dict[Path, bytes]:
    """Return the files of a bundled recording, by their paths relative to the working directory."""
    return {Path(path): content for path, content in load_bundled_files(name).items()}


def _unpack_recording(name: str) -> None:
    """Unpack a bundled recording into the subdirectory ``name`` of the working directory."""
    try:
        for path, content in _load_recording(name).items():
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(content)
    except OSError as error:
        raise _make_unpack_error(name, error) from error


def _make_unpack_error(name: str, error: OSError) -> UsageError:
    return UsageError(
        f"cannot unpack the example into '{name}': {error.strerror}", hint="run the demo in another directory"
    )


def _forward_output_options(args: argparse.Namespace) -> list[str]:
    """Return the output options given to ``demo`` as arguments for the command that it runs."""
    files = [("json", args.json), ("html", args.html), *(("export", name) for name in args.export)]
    flags = [f"--{name}" for name in ("diagram", "quiet", "verbose") if getattr(args, name)]
    return [f"--{option}={file}" for option, file in files if file is not None] + flags


def _run_scenario(args: argparse.Namespace) -> ExitStatus:
    """Run a scripted scenario on the ``zookeeper`` model and print it step by step."""
    writer = ReportWriter(args)
    result = play(model, SCENARIOS[args.name])

    def show(console: Console) -> None:
        print_scenario(console, result)
        console.print()
        print_next_commands(console, (("Explore", f"zabcheck explore {args.name}"),))

    writer.write_and_show(
        serialize_scenario(result),
        show,
        page=lambda: build_scenario_page(result),
        names=(summarize_scenario(result).verdict_line,),
    )
    return ExitStatus.HOLDS if result.holds else ExitStatus.VIOLATED
