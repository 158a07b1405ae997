"""``zabcheck run``: start a local ensemble, send it a command, or run a recipe workload."""

import asyncio
import re
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from tempfile import mkdtemp
from typing import TYPE_CHECKING

from zabcheck.argument_types import MAX_INTEGER, IntegerParser, parse_seconds
from zabcheck.checker.dsl.scope import format_flag
from zabcheck.checker.errors import UsageError
from zabcheck.checker.suggestions import format_suggestion
from zabcheck.cli.arguments import CommandParser, add_option
from zabcheck.cli.ensemble.control_socket import bind_control_socket, send_command
from zabcheck.cli.ensemble.server import add_insecure_option
from zabcheck.cli.exit_status import ExitStatus, print_stderr
from zabcheck.cli.options import add_release_options, resolve_release_and_bugs
from zabcheck.cli.output import print_lines
from zabcheck.cli.report_writer import add_json_option
lazy from zabcheck.cli.ensemble.function_workload import FunctionWorkload
lazy from zabcheck.cli.ensemble.shell import EnsembleShell
lazy from zabcheck.cli.ensemble.workload import WorkloadRunner
lazy from zabcheck.formats.config.java_properties import JavaProperty
lazy from zabcheck.implementation.local.ensemble import LocalEnsemble
lazy from zabcheck.implementation.local.layout import EnsembleLayout
lazy from zabcheck.implementation.security_settings import asks_for_security, refuse_security_settings
lazy from zabcheck.implementation.unsupported_settings import SUPPORTED_KEYS, find_unsupported_settings
lazy from zabcheck.model_loader import load_client_function

if TYPE_CHECKING:
    from argparse import Namespace

    from zabcheck.cli.ensemble.workload import Workload
    from zabcheck.cli.paths import CommandPaths

DESCRIPTION = """\
Start a local ensemble of reference servers, one process each, and print their
role changes until Ctrl-C, SIGTERM or `quit`. The servers write their data and
events to DIR; check them at any time with `zabcheck validate DIR`.

On a terminal, a prompt accepts commands that kill, pause and restart servers
and partition the network; `help` lists them. --tell sends the same commands
from another terminal or a script.

With --recipe, kazoo clients run a recipe such as lock under random faults. The
ensemble then stops, and the client and server histories are validated. A file
with a kazoo function work(client, me) runs in rounds, each with before() and
after(), until a round violates a property that `zabcheck check` checks."""

EPILOG = """\
Exit codes: 0 stopped normally, or the --tell command succeeded,
            2 usage error, failed command, or too few servers started

Exit codes with --recipe: 0 conforms, 1 violates a property or a client is stuck,
            2 usage error, invalid recipe or no server responds, 3 inconclusive,
            4 outage: no violation, but the ensemble or a server is unavailable"""


def build_parser() -> CommandParser:
    parser = CommandParser("run", DESCRIPTION, EPILOG)
    help_text = "directory of a new or existing ensemble (default: a new temporary directory, kept on exit)"
    add_option(parser, "--data DIR", help_text)
    add_option(parser, "--servers N", "number of voting servers (default: 3)", type=IntegerParser(2, 99))
    add_option(parser, "--observers N", "number of observers (default: 0)", type=IntegerParser(0, 99))
    help_text = "client port of server 1; the other servers use the following ports (default: 2181)"
    add_option(parser, "--client-port PORT", help_text, type=IntegerParser(1, 65000))
    add_option(parser, "--tick MS", "tickTime in milliseconds (default: 500)", type=IntegerParser(10, 60_000))
    help_text = "add a setting, such as snapCount=1000, to every server's zoo.cfg (repeatable)"
    add_option(parser, "--set KEY=VALUE...", help_text)
    add_release_options(parser)
    add_insecure_option(parser)
    add_option(
        parser, "--tell COMMAND", "send a command, such as 'kill leader', to the ensemble running in DIR"
    )
    recipe = parser.add_argument_group("recipes")
    add_option(
        recipe,
        "--recipe NAME",
        "run a recipe listed by `zabcheck models`, or a .py file with a recipe or a kazoo function",
    )
    add_option(
        recipe, "--clients N", "number of clients (default: the model's default)", type=IntegerParser(1, 99)
    )
    help_text = "enable a bug of the recipe, as listed by `zabcheck variants RECIPE` (repeatable)"
    add_option(recipe, "--variant NAME...", help_text)
    add_option(recipe, "--seconds S", "duration of the workload in seconds (default: 30)", type=parse_seconds)
    add_option(
        recipe, "--seed N", "seed for fault injection (default: 0)", type=IntegerParser(0, MAX_INTEGER)
    )
    for flag, faults in (("--losses N", "connection losses"), ("--expiries N", "session expiries")):
        help_text = (
            f"for a kazoo function: inject at most N {faults} per round, and no server faults "
            "(default: 1, or 0 with --hosts)"
        )
        add_option(recipe, flag, help_text, type=IntegerParser(0, 99))
    help_text = (
        "for a kazoo function: kill at most N clients per round with SIGKILL "
        "(default: 1, or 0 with --hosts, --losses or --expiries)"
    )
    add_option(recipe, "--crashes N", help_text, type=IntegerParser(0, 99))
    help_text = (
        "use existing servers, such as a:2181,b:2181, and inject no faults into them; "
        "the clients work under one new znode, which is deleted afterward"
    )
    add_option(recipe, "--hosts HOSTS", help_text)
    add_json_option(recipe)
    return parser


def run(arguments: Sequence[str]) -> int:
    """Run an ensemble until it is stopped, or handle ``--tell`` or ``--recipe``, and return the exit status."""
    args = build_parser().parse(arguments)
    _check_option_conflicts(args)
    if args.tell is not None:
        if output := send_command(Path(args.data), args.tell):
            print_lines(output.split("\n"))
        return ExitStatus.HOLDS
    runner = None
    if args.recipe is not None:
        runner = _create_workload(args)
        if args.hosts is not None:
            asyncio.run(runner.run_on_hosts(args.hosts, _create_history_dir(args)))
            return runner.validate_and_report()
    ensemble = LocalEnsemble(_build_layout(args))
    if args.insecure:
        print_stderr("zabcheck: warning: --insecure: authentication and TLS settings are not enforced")
    with bind_control_socket(ensemble.layout.folder) as control_socket:
        asyncio.run(EnsembleShell(ensemble, quiet=args.quiet).run(control_socket, runner))
    return runner.validate_and_report() if runner else ExitStatus.HOLDS


def _create_workload(args: Namespace) -> Workload:
    if work := load_client_function(args.recipe):
        return FunctionWorkload(args, work)
    return WorkloadRunner(args)


def check_paths(paths: CommandPaths) -> None:
    """Raise a `UsageError` if ``--data`` holds servers that this command did not create, such as collected evidence."""
    options = dict(paths.options)
    if not options.get("--data") or "--tell" in options:
        return
    folder = Path(options["--data"])
    try:
        foreign = [home for home in sorted(folder.glob("s[0-9]*")) if _is_foreign(home)]
    except OSError as error:
        raise UsageError(f"cannot use {folder}: {error.strerror}") from error
    if foreign:
        raise UsageError(
            f"--data: refusing to overwrite {foreign[0]}, whose zoo.cfg or myid was not written by `zabcheck run`",
            hint="choose a new or empty directory",
        )


def _is_foreign(home: Path) -> bool:
    """Return whether a server's folder has a configuration or identity that `EnsembleLayout` did not write."""
    config, myid = home / "zoo.cfg", home / "data" / "myid"
    if not home.name[1:].isdecimal():
        return False
    if not config.exists():
        return myid.exists() and myid.read_text(encoding="latin-1").strip() != home.name[1:]
    text = config.read_text(encoding="latin-1")
    # Only the end of dataDir is compared, because the folder may have been moved.
    lines = (rf"^dataDir=.*/{home.name}/data$", "^(?:clientPortAddress|dynamicConfigFile)=")
    return not all(re.search(line, text, re.MULTILINE) for line in lines)


def _check_option_conflicts(args: Namespace) -> None:
    """Raise a `UsageError` for options that conflict or that lack a required companion option."""
    if args.data == "":
        raise UsageError(
            "--data: the directory name is empty", hint="omit --data to use a temporary directory"
        )
    if args.data is None and args.tell is not None:
        raise UsageError(
            "--tell requires --data", hint="pass the directory of the running ensemble as --data DIR"
        )
    if args.data is None and args.quiet:
        raise UsageError(
            "--quiet requires --data, because the temporary directory's name would not be printed",
            hint="choose a directory with --data DIR",
        )
    given = [name for name, value in vars(args).items() if value not in (None, [], False)]
    client_faults = [name for name in ("losses", "expiries", "crashes") if getattr(args, name) is not None]
    given += client_faults
    for name in ("clients", "variant", "seconds", "seed", "hosts", "json", *client_faults):
        if args.recipe is None and name in given:
            raise UsageError(f"--{name} requires --recipe", hint="add a recipe, such as `--recipe lock`")
    for name in ("servers", "observers", "client_port", "tick", "set", "bug", "seed", "insecure"):
        if args.hosts is not None and name in given and not (name == "seed" and client_faults):
            raise UsageError(
                f"{format_flag(name)} cannot be used with --hosts",
                hint="remove it; it applies only to a local ensemble",
            )
    if args.tell is not None and args.recipe is not None:
        raise UsageError("--tell cannot be used with --recipe", hint="remove one of the two options")


def _create_history_dir(args: Namespace) -> Path:
    """Return an empty directory for the client history: the one given by ``--data``, or a new temporary one."""
    if not args.data:
        return Path(mkdtemp(prefix="zabcheck-"))
    folder = Path(args.data)
    try:
        folder.mkdir(parents=True, exist_ok=True)
        if any(folder.iterdir()):
            raise UsageError(
                f"{folder} is not empty", hint="choose an empty directory, so that only this run is validated"
            )
    except OSError as error:
        raise UsageError(f"cannot use {folder}: {error.strerror}") from error
    return folder


def _build_layout(args: Namespace) -> EnsembleLayout:
    """Return the layout of the ensemble in ``--data``, or of a new one, with the command line's overrides."""
    settings = tuple(_parse_setting(setting, insecure=args.insecure) for setting in args.set)
    release, bugs = resolve_release_and_bugs(args)
    names = ("servers", "observers", "client_port", "tick")
    overrides = {name: value for name in names if (value := getattr(args, name)) is not None}
    existing = EnsembleLayout.in_folder(Path(args.data)) if args.data else EnsembleLayout(Path())
    layout = replace(
        existing, release=release, bugs=bugs, settings=settings, insecure=args.insecure, **overrides
    )
    layout.check_settings()
    return layout if args.data else replace(layout, folder=Path(mkdtemp(prefix="zabcheck-")))


def _parse_setting(setting: str, *, insecure: bool = False) -> str:
    """Convert ``--set KEY=VALUE`` to a zoo.cfg line, rejecting settings that the reference server lacks."""
    key, equals, value = setting.partition("=")
    if not (key and equals and setting.isprintable()):
        raise UsageError(f"--set: expected KEY=VALUE, such as snapCount=1000, got {setting!r}")
    line = JavaProperty(key, value, "--set")
    if asks_for_security(line):
        if not insecure:
            refuse_security_settings(Path(), {key: line})
    elif find_unsupported_settings([line]):
        raise line.make_error(
            "the reference server does not support this setting",
            hint="" if key in SUPPORTED_KEYS else format_suggestion(key, SUPPORTED_KEYS),
        )
    return f"{key}={value}".replace("\\", "\\\\")
