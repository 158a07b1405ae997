"""``zabcheck run``: an ensemble on this machine."""

from __future__ import annotations

import asyncio
import re
from dataclasses import replace
from pathlib import Path
from tempfile import mkdtemp
from typing import TYPE_CHECKING

from zabcheck.argument_types import LARGEST, seconds, whole
from zabcheck.checker.dsl.scope import flag
from zabcheck.checker.errors import UsageError
from zabcheck.checker.suggestions import closest
from zabcheck.cli.arguments import Parser, add
from zabcheck.cli.ensemble.control_socket import claimed
from zabcheck.cli.ensemble.control_socket import tell as give
from zabcheck.cli.exit_status import Status
from zabcheck.cli.options import add_behaviour, behaviour
from zabcheck.cli.output import printing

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


def parser() -> Parser:
    """The options of the command."""
    made = Parser("run", DESCRIPTION, EPILOG)
    add(
        made, "--data DIR", "the folder; one that has an ensemble goes on (default: a new one, which is kept)"
    )
    add(made, "--servers N", "how many vote (default 3)", type=whole(2, 99))
    add(made, "--observers N", "how many do not (default 0)", type=whole(0, 99))
    text = "of the first server, the others count on (default 2181)"
    add(made, "--client-port PORT", text, type=whole(1, 65000))
    add(made, "--tick MS", "tickTime in milliseconds (default 500)", type=whole(10, 60_000))
    add(
        made,
        "--set KEY=VALUE...",
        "a line in the zoo.cfg of all servers, such as snapCount=1000 (repeatable)",
    )
    add_behaviour(made)
    add(made, "--tell ORDER", "give an order, such as 'kill leader', to the ensemble that runs in DIR")
    recipe = made.add_argument_group("recipes")
    add(recipe, "--recipe NAME", "let clients run this recipe (zabcheck models), or that of a .py file")
    add(recipe, "--clients N", "how many clients (default: as in the model)", type=whole(1, 99))
    add(recipe, "--variant NAME...", "with this known bug of the recipe (zabcheck variants; repeatable)")
    add(recipe, "--seconds S", "for so long (default 30)", type=seconds)
    add(recipe, "--seed N", "other faults (default 0)", type=whole(0, LARGEST))
    text = "on these servers, such as a:2181,b:2181, without faults, below one new node that is deleted then"
    add(recipe, "--hosts HOSTS", text)
    return made


def run(arguments: Sequence[str]) -> int:
    """Run the command."""
    parsed = parser().read(arguments)
    _require_sense(parsed)
    if parsed.tell is not None:
        if said := give(Path(parsed.data), parsed.tell):
            with printing() as stream:
                stream.write(f"{said}\n")
        return Status.HOLDS
    play = None
    if parsed.recipe is not None:
        from zabcheck.cli.ensemble.workload import Play

        play = Play(parsed)
        if parsed.hosts is not None:
            asyncio.run(play.attend(parsed.hosts, _folder(parsed)))
            return play.judge()
    from zabcheck.cli.ensemble.shell import Desk
    from zabcheck.implementation.local.ensemble import LocalEnsemble

    ensemble = LocalEnsemble(_layout(parsed))
    with claimed(ensemble.layout.folder) as orders:
        asyncio.run(Desk(ensemble, quiet=parsed.quiet).attend(orders, play))
    return play.judge() if play else Status.HOLDS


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


def _require_sense(parsed: Namespace) -> None:
    """Refuse options that need another one, or that say nothing beside another one."""
    if parsed.data == "":
        raise UsageError("--data: expected a folder, not an empty name; without --data, a new one is made")
    if parsed.data is None and parsed.tell is not None:
        raise UsageError("--tell needs the folder of the ensemble: --data DIR")
    if parsed.data is None and parsed.quiet:
        raise UsageError("--quiet does not say where a new folder is: name one with --data DIR")
    given = [name for name, value in vars(parsed).items() if value not in (None, [], False)]
    for name in ("clients", "variant", "seconds", "seed", "hosts"):
        if parsed.recipe is None and name in given:
            raise UsageError(f"--{name} needs a recipe: --recipe NAME, such as lock")
    for name in ("servers", "observers", "client_port", "tick", "set", "bug", "seed"):
        if parsed.hosts is not None and name in given:
            raise UsageError(f"{flag(name)} is about servers that are started here, not those of --hosts")
    if parsed.tell is not None and parsed.recipe is not None:
        raise UsageError("--tell gives an order to an ensemble that runs: leave --recipe out")


def _folder(parsed: Namespace) -> Path:
    """The folder for what clients note."""
    if not parsed.data:
        return Path(mkdtemp(prefix="zabcheck-"))
    folder = Path(parsed.data)
    try:
        folder.mkdir(parents=True, exist_ok=True)
        if any(folder.iterdir()):
            raise UsageError(f"{folder} is not empty; take another one, so that no old history is judged")
    except OSError as error:
        raise UsageError(f"cannot use {folder}: {error.strerror}") from error
    return folder


def _layout(parsed: Namespace) -> EnsembleLayout:
    """The ensemble in the folder, with what was asked for besides."""
    from zabcheck.implementation.local.layout import EnsembleLayout

    settings, (release, bugs) = tuple(map(_line, parsed.set)), behaviour(parsed)
    names = ("servers", "observers", "client_port", "tick")
    given = {name: value for name in names if (value := getattr(parsed, name)) is not None}
    there = EnsembleLayout.in_folder(Path(parsed.data)) if parsed.data else EnsembleLayout(Path())
    layout = replace(there, release=release, bugs=bugs, settings=settings, **given)
    layout.check_settings()
    return layout if parsed.data else replace(layout, folder=Path(mkdtemp(prefix="zabcheck-")))


def _line(setting: str) -> str:
    """A line of ``zoo.cfg`` that a server of ours follows."""
    from zabcheck.formats.config.java_properties import JavaProperty
    from zabcheck.implementation.unsupported_settings import FOLLOWED, unsupported

    key, equals, value = setting.partition("=")
    if not (key and equals and setting.isprintable()):
        raise UsageError(f"--set: expected KEY=VALUE, such as snapCount=1000, not {setting!r}")
    for line in unsupported([JavaProperty(key, value, "--set")]):
        raise line.refusal(f"our servers do not have that{closest(key, FOLLOWED)}")
    return f"{key}={value}".replace("\\", "\\\\")
