"""``zabcheck run``: start a local ensemble, send it a command, or run a recipe workload."""

from __future__ import annotations

import asyncio
import re
from dataclasses import replace
from pathlib import Path
from tempfile import mkdtemp
from typing import TYPE_CHECKING

from zabcheck.argument_types import MAX_INTEGER, IntegerParser, parse_seconds
from zabcheck.checker.dsl.scope import format_flag
from zabcheck.checker.errors import UsageError
from zabcheck.checker.suggestions import suggest_name
from zabcheck.cli.arguments import CommandParser, add_option
from zabcheck.cli.ensemble.control_socket import bind_control_socket
from zabcheck.cli.ensemble.control_socket import send_command as give
from zabcheck.cli.exit_status import ExitStatus
from zabcheck.cli.options import add_release_options, resolve_release_and_bugs
from zabcheck.cli.output import open_stdout

if TYPE_CHECKING:
    from argparse import Namespace
    from collections.abc import Sequence

    from zabcheck.cli.paths import CommandPaths
    from zabcheck.implementation.local.layout import EnsembleLayout

DESCRIPTION = """\
Run an ensemble of ZooKeeper servers on this machine, a process each, and show their roles until
Ctrl-C, SIGTERM or `quit`. Everything that they write is in DIR, which `zabcheck validate DIR` can
be given at any time. On a terminal there is a prompt at which servers are killed, paused and
started, and links between them are cut and healed; `help` lists the orders. With --tell, an order
is given to the ensemble that runs in DIR, from another terminal or a script.

With --recipe, clients run a recipe on it, such as lock, while servers are killed and links cut; then
the ensemble stops, and what the clients and servers noted is judged."""

EPILOG = """\
exit status: 0 the ensemble was stopped, or has done what it was told, 2 too few servers could
             start for a first leader, or it could not do that; one line says why
with --recipe: 0 all that was noted conforms, 1 a property is violated, or a client waits for ever,
             2 the recipe has a mistake, or no server answers, 3 not decided"""


def build_parser() -> CommandParser:
    parser = CommandParser("run", DESCRIPTION, EPILOG)
    add_option(
        parser,
        "--data DIR",
        "the folder; one that has an ensemble goes on (default: a new one, which is kept)",
    )
    add_option(parser, "--servers N", "how many vote (default 3)", type=IntegerParser(2, 99))
    add_option(parser, "--observers N", "how many do not (default 0)", type=IntegerParser(0, 99))
    help_text = "of the first server, the others count on (default 2181)"
    add_option(parser, "--client-port PORT", help_text, type=IntegerParser(1, 65000))
    add_option(parser, "--tick MS", "tickTime in milliseconds (default 500)", type=IntegerParser(10, 60_000))
    add_option(
        parser,
        "--set KEY=VALUE...",
        "a line in the zoo.cfg of all servers, such as snapCount=1000 (repeatable)",
    )
    add_release_options(parser)
    add_option(
        parser, "--tell ORDER", "give an order, such as 'kill leader', to the ensemble that runs in DIR"
    )
    recipe = parser.add_argument_group("recipes")
    add_option(
        recipe, "--recipe NAME", "let clients run this recipe (zabcheck models), or that of a .py file"
    )
    add_option(
        recipe, "--clients N", "how many clients (default: as in the model)", type=IntegerParser(1, 99)
    )
    add_option(
        recipe, "--variant NAME...", "with this known bug of the recipe (zabcheck variants; repeatable)"
    )
    add_option(recipe, "--seconds S", "for so long (default 30)", type=parse_seconds)
    add_option(recipe, "--seed N", "other faults (default 0)", type=IntegerParser(0, MAX_INTEGER))
    help_text = (
        "on these servers, such as a:2181,b:2181, without faults, below one new node that is deleted then"
    )
    add_option(recipe, "--hosts HOSTS", help_text)
    return parser


def run(arguments: Sequence[str]) -> int:
    """Run an ensemble until it is stopped, or handle ``--tell`` or ``--recipe``, and return the exit status."""
    args = build_parser().parse(arguments)
    _check_option_conflicts(args)
    if args.tell is not None:
        if output := give(Path(args.data), args.tell):
            with open_stdout() as stream:
                stream.write(f"{output}\n")
        return ExitStatus.HOLDS
    runner = None
    if args.recipe is not None:
        from zabcheck.cli.ensemble.workload import WorkloadRunner

        runner = WorkloadRunner(args)
        if args.hosts is not None:
            asyncio.run(runner.run_on_hosts(args.hosts, _create_history_dir(args)))
            return runner.validate_and_report()
    from zabcheck.cli.ensemble.shell import EnsembleShell
    from zabcheck.implementation.local.ensemble import LocalEnsemble

    ensemble = LocalEnsemble(_build_layout(args))
    with bind_control_socket(ensemble.layout.folder) as control_socket:
        asyncio.run(EnsembleShell(ensemble, quiet=args.quiet).run(control_socket, runner))
    return runner.validate_and_report() if runner else ExitStatus.HOLDS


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
            f"--data: refusing to overwrite {foreign[0]}: zabcheck run did not write its zoo.cfg or myid; "
            "choose a new or empty folder"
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
        raise UsageError("--data: expected a folder, not an empty name; without --data, a new one is made")
    if args.data is None and args.tell is not None:
        raise UsageError("--tell needs the folder of the ensemble: --data DIR")
    if args.data is None and args.quiet:
        raise UsageError("--quiet does not say where a new folder is: name one with --data DIR")
    given = [name for name, value in vars(args).items() if value not in (None, [], False)]
    for name in ("clients", "variant", "seconds", "seed", "hosts"):
        if args.recipe is None and name in given:
            raise UsageError(f"--{name} needs a recipe: --recipe NAME, such as lock")
    for name in ("servers", "observers", "client_port", "tick", "set", "bug", "seed"):
        if args.hosts is not None and name in given:
            raise UsageError(
                f"{format_flag(name)} is about servers that are started here, not those of --hosts"
            )
    if args.tell is not None and args.recipe is not None:
        raise UsageError("--tell gives an order to an ensemble that runs: leave --recipe out")


def _create_history_dir(args: Namespace) -> Path:
    """Return an empty directory for the client history: the one given by ``--data``, or a new temporary one."""
    if not args.data:
        return Path(mkdtemp(prefix="zabcheck-"))
    folder = Path(args.data)
    try:
        folder.mkdir(parents=True, exist_ok=True)
        if any(folder.iterdir()):
            raise UsageError(f"{folder} is not empty; take another one, so that no old history is judged")
    except OSError as error:
        raise UsageError(f"cannot use {folder}: {error.strerror}") from error
    return folder


def _build_layout(args: Namespace) -> EnsembleLayout:
    """Return the layout of the ensemble in ``--data``, or of a new one, with the command line's overrides."""
    from zabcheck.implementation.local.layout import EnsembleLayout

    settings, (release, bugs) = tuple(map(_parse_setting, args.set)), resolve_release_and_bugs(args)
    names = ("servers", "observers", "client_port", "tick")
    overrides = {name: value for name in names if (value := getattr(args, name)) is not None}
    existing = EnsembleLayout.in_folder(Path(args.data)) if args.data else EnsembleLayout(Path())
    layout = replace(existing, release=release, bugs=bugs, settings=settings, **overrides)
    layout.check_settings()
    return layout if args.data else replace(layout, folder=Path(mkdtemp(prefix="zabcheck-")))


def _parse_setting(setting: str) -> str:
    """Convert ``--set KEY=VALUE`` to a zoo.cfg line, rejecting settings that the reference server lacks."""
    from zabcheck.formats.config.java_properties import JavaProperty
    from zabcheck.implementation.unsupported_settings import SUPPORTED_KEYS, find_unsupported_settings

    key, equals, value = setting.partition("=")
    if not (key and equals and setting.isprintable()):
        raise UsageError(f"--set: expected KEY=VALUE, such as snapCount=1000, not {setting!r}")
    for line in find_unsupported_settings([JavaProperty(key, value, "--set")]):
        raise line.make_error(f"our servers do not have that{suggest_name(key, SUPPORTED_KEYS)}")
    return f"{key}={value}".replace("\\", "\\\\")
